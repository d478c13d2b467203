//! Searches in VictoriaLogs.

use http_body_util::BodyExt;
use hyper::body::Incoming;

use super::http::{self, HttpError, LARGEST};
use crate::model::server::LogRow;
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

/// The results of a search, as they arrive.
pub struct Rows {
    body: Incoming,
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
        Ok(Rows { body: http::get(tunnel, path, &query).await?, rest: Vec::new() })
    }
}

impl Rows {
    /// The next rows; `None` after the last.
    ///
    /// # Errors
    /// The answer was cut off, or a line of it isn't a row.
    pub async fn next(&mut self) -> Result<Option<Vec<LogRow>>, HttpError> {
        match self.body.frame().await.transpose()? {
            Some(frame) => self.rest.extend(frame.data_ref().into_iter().flatten()),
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
