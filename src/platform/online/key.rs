//! The signing key of an apt repository, from the places where nodes look for it.

use futures::future::join_all;
use time::{Duration, OffsetDateTime};

use super::finding::{Finding, Kind, Problem, Status};
use super::http::Http;
use crate::facts::openpgp::PublicKey;
use crate::model::run::step::Repository;

const LARGEST_KEY: usize = 64 << 10;
/// How long before its expiry nodes search for a renewed copy.
const SOON: Duration = Duration::days(30);

#[derive(Default)]
pub(super) struct Copies {
    /// All copies with the pinned fingerprint, merged.
    pub key: Option<PublicKey>,
    /// The usual places that gave no answer, and the operator's file if it's unusable.
    pub unusable: Vec<Finding>,
    /// The usual places that have no file.
    missing: Vec<String>,
    /// The usual places that have something else than this key.
    wrong: Vec<String>,
    /// The places that gave no answer in the search for a renewed copy.
    unsearched: Vec<String>,
}

pub(super) async fn fetch(http: &Http, repository: &Repository) -> Copies {
    let mut copies = Copies::default();
    if let Some(file) = &repository.key_file
        && let Err(why) = file.content.clone().and_then(|content| copies.add(repository, &content))
    {
        let problem = Problem::failed(why, "correct `key-file` in [repository], or remove it");
        copies.unusable.push(Finding::problem(Kind::Key, &file.path.display().to_string(), problem));
    }
    let answers = join_all(repository.key_urls.iter().map(|url| http.get(url, LARGEST_KEY))).await;
    for (url, answer) in repository.key_urls.iter().zip(answers) {
        match answer.map(|content| copies.add(repository, &content)) {
            Ok(Ok(())) => {}
            Ok(Err(why)) => copies.wrong.push(format!("{url}: {why}")),
            Err(problem) if problem.status == Status::Failed => copies.missing.push(problem.at(url).message),
            Err(problem) => copies.unusable.push(Finding::problem(Kind::Key, url, problem)),
        }
    }
    // As on nodes, the built-in copy only adds to others. It doesn't count if the inventory pins another key.
    if copies.key.is_some()
        && let Some(known) = repository.known_key
    {
        let _ = copies.add(repository, known.as_bytes());
    }
    if copies.expires_within(SOON).is_some() {
        let answers = join_all(repository.search_urls.iter().map(|url| http.get(url, LARGEST_KEY))).await;
        for (url, answer) in repository.search_urls.iter().zip(answers) {
            match answer {
                // Most of these places don't have the key, which is no problem.
                Ok(content) => drop(copies.add(repository, &content)),
                Err(problem) if problem.status == Status::Failed => {}
                Err(_) => copies.unsearched.push(url.clone()),
            }
        }
    }
    copies
}

impl Copies {
    fn add(&mut self, repository: &Repository, content: &[u8]) -> Result<(), String> {
        let copy = PublicKey::parse(content).map_err(|why| why.to_string())?;
        if copy.fingerprint != repository.fingerprint {
            return Err(format!("this is another key, {}", copy.fingerprint));
        }
        self.key = Some(self.key.iter().fold(copy, PublicKey::merged));
        Ok(())
    }

    /// The day on which the key expires, if that is before the end of this period.
    fn expires_within(&self, period: Duration) -> Option<time::Date> {
        let expiry = OffsetDateTime::from_unix_timestamp(self.key.as_ref()?.expires()?).ok()?;
        (expiry <= OffsetDateTime::now_utc() + period).then(|| expiry.date())
    }

    /// Describes the key's expiry, if it has expired and no place has a wrong one.
    pub(super) fn only_expired(&self) -> Option<String> {
        self.expired().filter(|_| self.wrong.is_empty())
    }

    fn expired(&self) -> Option<String> {
        let day = self.expires_within(Duration::ZERO)?;
        let text = format!("expired on {day}, and no renewed copy was found");
        match self.unsearched.first() {
            None => Some(text),
            Some(url) => Some(format!("{text} (the search is incomplete, because {url} didn't answer)")),
        }
    }

    pub(super) fn finding(&self, repository: &Repository) -> Finding {
        let finding = Finding::of(Kind::Key, &repository.fingerprint, &self.verdict());
        match self.expires_within(SOON) {
            Some(day) if finding.status == Status::Ok => finding.with_note(format!("it expires on {day}")),
            _ => finding,
        }
    }

    fn verdict(&self) -> Result<(), Problem> {
        let mut reasons = Vec::new();
        let hint = if let Some(expired) = self.expired() {
            reasons.push(format!("it {expired}"));
            "name a renewed copy with `key-url`. For Kubernetes, you can also set `key-file` or `source = \"files\"` in [repository]"
        } else if self.key.is_none() {
            reasons.push("no copy was found".to_owned());
            reasons.extend_from_slice(&self.missing);
            "check the repository's URL and the key's fingerprint"
        } else {
            return Ok(());
        };
        reasons.extend_from_slice(&self.wrong);
        if self.wrong.is_empty() && (!self.unsearched.is_empty() || !self.unusable.is_empty()) {
            return Err(Problem::unknown(reasons.join("; "), hint));
        }
        Err(Problem::failed(reasons.join("; "), hint))
    }
}
