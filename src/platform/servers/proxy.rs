//! Passes a browser's requests through a tunnel.
//!
//! The servers have no login and accept requests from any web site. So this refuses what other sites make the browser send.

use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use http::header::{HOST, ORIGIN};
use http::{HeaderMap, Request, Response, StatusCode};
use http_body_util::{Either, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::SendRequest;
use hyper::{server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;

use super::http::{HttpError, connect};
use crate::transport::Tunnel;

/// Serves one connection.
///
/// # Errors
/// Only those of the cluster's side: browsers close connections at any time.
pub async fn serve(local: TcpStream, tunnel: &Tunnel) -> Result<(), String> {
    let (kept, failure) = (&tokio::sync::Mutex::new(None), &Mutex::new(Ok(())));
    let service = service_fn(|request: Request<Incoming>| async move {
        let text =
            |status, text: String| Response::builder().status(status).body(Either::Right(Full::new(Bytes::from(text))));
        if !is_own(request.headers()) {
            return text(StatusCode::FORBIDDEN, "kbootstrap serves only pages of localhost\n".to_owned());
        }
        match pass(request, tunnel, &mut *kept.lock().await).await {
            Ok(answer) => Ok(answer.map(Either::Left)),
            Err(why) => {
                *failure.lock().unwrap_or_else(PoisonError::into_inner) = Err(why.to_string());
                text(StatusCode::BAD_GATEWAY, "kbootstrap can't reach the pod: see its output\n".to_owned()).map(
                    |mut answer| {
                        answer.headers_mut().insert(http::header::CONNECTION, http::HeaderValue::from_static("close"));
                        answer
                    },
                )
            }
        }
    });
    let _ = http1::Builder::new().serve_connection(TokioIo::new(local), service).await;
    failure.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

async fn pass(
    request: Request<Incoming>,
    tunnel: &Tunnel,
    kept: &mut Option<SendRequest<Incoming>>,
) -> Result<Response<Incoming>, HttpError> {
    // The server closes idle connections.
    let mut sender = match kept.take() {
        Some(mut sender) => {
            if sender.ready().await.is_ok() {
                sender
            } else {
                connect(tunnel).await?
            }
        }
        None => connect(tunnel).await?,
    };
    let answer = sender.send_request(request).await?;
    *kept = Some(sender);
    Ok(answer)
}

/// Another site sends its origin, or its own name if it has pointed that at 127.0.0.1.
fn is_own(headers: &HeaderMap) -> bool {
    let Some(host) = headers.get(HOST).and_then(|host| host.to_str().ok()) else { return false };
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    ["localhost", "127.0.0.1"].contains(&name)
        && headers.get(ORIGIN).is_none_or(|origin| *origin == format!("http://{host}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_sites_are_refused() {
        let is_own = |host: &str, origin: Option<&str>| {
            let headers = [(HOST, host)].into_iter().chain(origin.map(|origin| (ORIGIN, origin)));
            is_own(&headers.map(|(name, value)| (name, value.parse().unwrap())).collect())
        };
        assert!(is_own("localhost:9090", None) && is_own("127.0.0.1:1", Some("http://127.0.0.1:1")));
        assert!(!is_own("localhost.example.com:9090", None));
        for origin in ["https://example.com", "http://localhost:3000", "null"] {
            assert!(!is_own("localhost:9090", Some(origin)), "{origin}");
        }
    }
}
