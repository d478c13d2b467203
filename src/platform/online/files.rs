//! Files with pinned checksums.

use super::finding::{Finding, Kind, Problem, Status};
use super::http::{Http, garbled};
use crate::model::kubernetes::files::ReleaseFile;
use crate::model::platform::component::Download;
use crate::model::value::hex::Hex;

/// Where release files are published, each with its checksum next to it.
const UPSTREAM: [&str; 2] = ["https://dl.k8s.io/", "https://github.com/"];

pub(super) async fn check(http: &Http, file: &Download) -> Finding {
    let result = http.sha256(&file.url).await.and_then(|found| compare(found, file.sha256));
    Finding::of(Kind::File, &file.url, &result)
}

pub(super) async fn check_release(http: &Http, file: &ReleaseFile) -> Finding {
    let found = match release_checksum(http, &file.url).await {
        Ok(found) => found,
        Err(problem) => return Finding::problem(Kind::File, &file.url, problem),
    };
    if let Some(pinned) = file.sha256 {
        return Finding::of(Kind::File, &file.url, &compare(found, pinned));
    }
    let problem = Problem::failed("no checksum is pinned for it", "add its line to [repository.sha256]");
    let line = format!("\"{}\" = \"{found}\"", file.key);
    Finding { checksum_line: Some(line), ..Finding::problem(Kind::File, &file.url, problem) }
}

/// Release files are large, so upstream's own checksum is enough. A mirror may have a damaged copy next to the right checksum.
async fn release_checksum(http: &Http, url: &str) -> Result<Hex<32>, Problem> {
    if !UPSTREAM.iter().any(|upstream| url.starts_with(upstream)) {
        return http.sha256(url).await;
    }
    http.exists(url).await?;
    match http.get(&format!("{url}.sha256"), 4096).await {
        Ok(content) => {
            // Some projects write the file's name after the checksum.
            let text = String::from_utf8_lossy(&content);
            text.split_whitespace().next().unwrap_or_default().parse().map_err(|_| garbled("a checksum"))
        }
        Err(problem) if problem.status == Status::Failed => http.sha256(url).await,
        Err(problem) => Err(problem.at("its checksum")),
    }
}

fn compare(found: Hex<32>, pinned: Hex<32>) -> Result<(), Problem> {
    if found == pinned {
        return Ok(());
    }
    Err(Problem::failed(
        format!("wrong checksum: its SHA-256 is {found}, but {pinned} is pinned"),
        "either the pin is wrong, or the file has changed. Find out which before you use the file",
    ))
}
