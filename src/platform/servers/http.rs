//! One request through a tunnel.

use std::time::Duration;

use bytes::Bytes;
use http::{Request, header::HOST};
use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::{Body, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;

use crate::transport::{TransportError, Tunnel};

/// VictoriaLogs gives up on a query after 30 s, and then says so.
const ANSWER: Duration = Duration::from_secs(45);
/// The most that is kept in memory, in bytes.
pub const LARGEST: usize = 16 << 20;

#[derive(Debug, thiserror::Error)]
pub enum HttpError {
    #[error(transparent)]
    Transport(#[from] TransportError),
    #[error("{}", std::error::Error::source(.0).map_or(.0.to_string(), ToString::to_string))]
    Http(hyper::Error),
    #[error("no answer within {} s", .0.as_secs())]
    Timeout(Duration),
    #[error("{1}")]
    Refused(http::StatusCode, String),
    #[error("its answer can't be read: {0}")]
    Unreadable(String),
}

impl From<hyper::Error> for HttpError {
    fn from(error: hyper::Error) -> Self {
        Self::Http(error)
    }
}

/// Opens a connection. It ends when the result and the bodies of its answers are dropped.
pub async fn connect<B>(tunnel: &Tunnel) -> Result<SendRequest<B>, HttpError>
where
    B: Body<Data: Send, Error: std::error::Error + Send + Sync> + Send + 'static,
{
    let (stream, lease) = tunnel.open().await?;
    let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(async move {
        // The sender gets its errors, too.
        let _ = connection.await;
        drop(lease);
    });
    Ok(sender)
}

/// Returns the body of a successful answer.
pub async fn get(tunnel: &Tunnel, path: &str, query: &[(&str, &str)]) -> Result<Incoming, HttpError> {
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(query).finish();
    let request =
        Request::get(format!("{path}?{query}")).header(HOST, tunnel.to().to_string()).body(Empty::<Bytes>::new());
    let request = request.map_err(|why| HttpError::Refused(http::StatusCode::BAD_REQUEST, why.to_string()))?;
    let mut sender = connect(tunnel).await?;
    let asked = async {
        let (head, body) = sender.send_request(request).await?.into_parts();
        if head.status.is_success() {
            return Ok(body);
        }
        let said: String = String::from_utf8_lossy(&whole(body).await?).trim().chars().take(1000).collect();
        Err(HttpError::Refused(head.status, if said.is_empty() { head.status.to_string() } else { said }))
    };
    tokio::time::timeout(ANSWER, asked).await.map_err(|_| HttpError::Timeout(ANSWER))?
}

pub async fn whole(body: Incoming) -> Result<Bytes, HttpError> {
    let all = Limited::new(body, LARGEST).collect().await;
    Ok(all.map_err(|why| HttpError::Unreadable(why.to_string()))?.to_bytes())
}
