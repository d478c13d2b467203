//! Searches in VictoriaLogs.

use std::io::{self, Read, Seek, Write};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{BoxStream, StreamExt, TryStreamExt};
use http_body_util::BodyExt;
use hyper::body::Incoming;

use super::http::{self, HttpError, LARGEST};
use crate::model::platform::server::LogRow;
use crate::transport::Tunnel;

pub struct Search<'a> {
    /// In LogsQL.
    pub query: &'a str,
    /// How far to look back, such as `2h`.
    pub since: Option<&'a str>,
    /// How many of the newest lines; 0 for all.
    pub limit: usize,
    /// Whether to wait for new lines.
    pub follow: bool,
}

/// The results of a search.
pub struct Rows {
    body: Pieces,
    rest: Vec<u8>,
}

impl Search<'_> {
    /// # Errors
    /// VictoriaLogs doesn't answer, or it refuses the query.
    pub async fn start(&self, tunnel: &Tunnel) -> Result<Rows, HttpError> {
        let limit = self.limit.to_string();
        let mut query = vec![("query", self.query)];
        query.extend(self.since.map(|since| (if self.follow { "start_offset" } else { "start" }, since)));
        query.extend((!self.follow && self.limit > 0).then_some(("limit", limit.as_str())));
        let path = if self.follow { "/select/logsql/tail" } else { "/select/logsql/query" };
        let body = pieces(http::get(tunnel, path, &query).await?);
        Ok(Rows { body: if self.follow { body } else { saved(body).await? }, rest: Vec::new() })
    }
}

/// Whether VictoriaLogs refuses new lines because its disk is too full. Its pod stays ready then.
pub(crate) async fn is_full(tunnel: &Tunnel) -> Result<bool, HttpError> {
    const WITHIN: Duration = Duration::from_secs(10);
    let request = async { http::whole(http::get(tunnel, "/metrics", &[]).await?).await };
    let metrics = tokio::time::timeout(WITHIN, request).await.map_err(|_| HttpError::Timeout(WITHIN))??;
    is_read_only(&String::from_utf8_lossy(&metrics))
}

fn is_read_only(metrics: &str) -> Result<bool, HttpError> {
    const METRIC: &str = "vl_storage_is_read_only";
    let line = metrics.lines().find(|line| line.split(['{', ' ']).next() == Some(METRIC));
    match line.and_then(|line| line.rsplit(' ').next()) {
        Some("0") => Ok(false),
        Some("1") => Ok(true),
        _ => Err(HttpError::Unreadable(format!("it has no value for {METRIC}"))),
    }
}

type Pieces = BoxStream<'static, Result<Bytes, HttpError>>;

fn pieces(body: Incoming) -> Pieces {
    body.into_data_stream().map_err(HttpError::from).boxed()
}

/// Takes the whole answer into a file first. The SSH stream can't be slowed down, and would end if a pager stops reading.
async fn saved(mut body: Pieces) -> Result<Pieces, HttpError> {
    let failed = |why: io::Error| HttpError::Unreadable(format!("temporary file: {why}"));
    let mut file = tempfile::tempfile().map_err(failed)?;
    while let Some(piece) = body.try_next().await? {
        file.write_all(&piece).map_err(failed)?;
    }
    file.rewind().map_err(failed)?;
    let read = std::iter::from_fn(move || {
        let mut piece = Vec::new();
        match (&file).take(64 << 10).read_to_end(&mut piece) {
            Ok(0) => None,
            read => Some(read.map(|_| piece.into()).map_err(failed)),
        }
    });
    Ok(futures::stream::iter(read).boxed())
}

impl Rows {
    /// The next rows; `None` after the last.
    ///
    /// # Errors
    /// The answer was cut off, or a line of it isn't a row.
    pub async fn next(&mut self) -> Result<Option<Vec<LogRow>>, HttpError> {
        match self.body.try_next().await? {
            Some(piece) => self.rest.extend_from_slice(&piece),
            None if self.rest.is_empty() => return Ok(None),
            None => self.rest.push(b'\n'),
        }
        take_rows(&mut self.rest).map(Some)
    }
}

/// Removes all complete lines. An error that VictoriaLogs finds late is a line of text.
fn take_rows(bytes: &mut Vec<u8>) -> Result<Vec<LogRow>, HttpError> {
    let rest = bytes.split_off(bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1));
    if rest.len() > LARGEST {
        return Err(HttpError::Unreadable(format!("a line is longer than {} MiB", LARGEST >> 20)));
    }
    let whole = std::mem::replace(bytes, rest);
    let row =
        |line: &str| serde_json::from_str(line).map_err(|_| HttpError::Unreadable(line.chars().take(300).collect()));
    String::from_utf8_lossy(&whole).lines().filter(|line| !line.is_empty()).map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_metric_tells_whether_the_store_is_full() {
        let metrics = |value| format!("vl_partitions 1\nvl_storage_is_read_only{{path=\"/data\"}} {value}\n");
        assert!(is_read_only(&metrics(1)).unwrap());
        assert!(!is_read_only(&metrics(0)).unwrap());
        assert!(is_read_only("vl_partitions 0\n").is_err());
    }

    #[test]
    fn rows_may_arrive_in_pieces() {
        let mut bytes = b"{\"_msg\":\"a\xff\"}\n{\"_msg\":".to_vec();
        assert_eq!(take_rows(&mut bytes).unwrap()[0]["_msg"], "a\u{fffd}");
        assert!(take_rows(&mut bytes).unwrap().is_empty());
        bytes.extend(b"\"b\"}\n");
        assert_eq!(take_rows(&mut bytes).unwrap()[0]["_msg"], "b");
        assert!(take_rows(&mut b"out of memory\n".to_vec()).unwrap_err().to_string().contains("out of memory"));
        assert!(take_rows(&mut vec![b'a'; LARGEST + 1]).is_err());
    }
}
