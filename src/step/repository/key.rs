//! Makes the key that a node should have from all copies of it.
//!
//! Upstream renews a key by publishing it with a later expiry date, but not for every minor version (kubernetes/release#3818).
//! So kbootstrap fetches several copies and merges them. The node fetches them, because it may have a mirror or proxy that the
//! operator's machine can't use, and kbootstrap verifies them.

use std::collections::BTreeSet;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use time::{OffsetDateTime, macros::format_description};

use super::{EXPLAIN, Paths, TRY, paths};
use crate::{
    facts::openpgp::{
        PublicKey,
        document::{self, Document},
    },
    model::{
        run::{
            plan::{Notice, Refusal},
            step::{ReleaseFiles, Repository},
        },
        state::observe::{CommandSeen, FileSeen, Read, Seen},
        value::package::{BUILD_SERVICE_KEY, RepositorySpec},
    },
    shell,
};

/// How long before its expiry to look for a newer copy of the key.
const SOON_S: i64 = 30 * 24 * 3600;

/// How many lines a node may print besides those about single copies.
const OTHER_LINES: usize = 5;

fn id(repository: &Repository) -> String {
    format!("repository.{}.key", repository.name)
}

/// Where an observation has the key that all nodes have found together.
fn shared_id(repository: &Repository) -> String {
    format!("repository.{}.shared-key", repository.name)
}

/// Adds the copies that all nodes have found to the observation of each, so that a slow node doesn't miss a renewal. No node is
/// believed: only what the key itself has signed is kept.
pub(crate) fn share_copies(repository: &Repository, nodes: &mut [&mut Seen]) {
    let keyring = paths(repository).keyring;
    // Most nodes have the same copies, and verifying them takes time.
    let mut known = BTreeSet::new();
    let different = nodes.iter().filter(|seen| known.insert((seen.output(&id(repository)), seen.text(&keyring))));
    let keys = different.filter_map(|seen| Copies::of(repository, seen)?.newest().ok());
    let Some(key) = keys.reduce(|all, key| all.merged(&key)) else { return };
    for seen in nodes {
        seen.commands.insert(shared_id(repository), CommandSeen { code: 0, stdout: key.packets() });
    }
}

/// Fetches the published copies, unless the node has this source line, and the stamp shows that its copy is valid for long.
pub fn read(repository: &Repository, paths: &Paths, line: &str) -> Read {
    let mut index = String::new();
    let mut kubernetes = String::new();
    if let ReleaseFiles::Fallback(version) = repository.release_files {
        index = format!("{}InRelease", repository.url());
        kubernetes = version.to_string();
    }
    let script = shell::file(
        include_str!("key.sh"),
        &[
            ("kb_index", &index),
            ("kb_kubernetes", &kubernetes),
            ("kb_stamp", &paths.stamp),
            ("kb_keyring", &paths.keyring),
            ("kb_list", &paths.list),
            ("kb_line", &line.trim_end()),
            ("kb_fingerprint", &repository.fingerprint),
            ("kb_soon_s", &SOON_S),
            ("kb_file_expires", &from_file(repository).ok().flatten().map_or(0, |key| until(&key))),
            ("kb_urls", &repository.key_urls.join(" ")),
            ("kb_search", &repository.search_urls.join(" ")),
        ],
    );
    let script = [&repository.proxy, include_str!("expiry.sh"), EXPLAIN, TRY, &script].concat();
    Read::Command { id: id(repository), script }
}

/// Parses a copy of the repository's key. The error names the place that it's from.
fn parse(repository: &Repository, place: &str, content: &[u8]) -> Result<PublicKey, String> {
    let key = PublicKey::parse(content).map_err(|why| format!("{place}: {why}"))?;
    if key.fingerprint == repository.fingerprint {
        return Ok(key);
    }
    Err(format!("the key at {place} is {}, but {} is expected", key.fingerprint, repository.fingerprint))
}

/// The operator's copy, if the inventory names one.
fn from_file(repository: &Repository) -> Result<Option<PublicKey>, String> {
    let Some(file) = &repository.key_file else { return Ok(None) };
    let place = file.path.display().to_string();
    let content = file.content.as_ref().map_err(|why| format!("{place}: {why}"))?;
    parse(repository, &place, content).map(Some)
}

/// The node's copy of the key and the published ones.
pub struct Copies<'a> {
    repository: &'a Repository,
    /// The node's clock, which apt uses.
    now: i64,
    /// The node's copy.
    pub own: Option<PublicKey>,
    offered: Vec<PublicKey>,
    /// What the search for a renewed copy has found.
    found: Vec<PublicKey>,
    /// Why other copies can't be used.
    problems: Vec<String>,
    /// Whether something else is published in the place of the key.
    has_wrong_key: bool,
    /// The key that all nodes have found together.
    shared: Option<&'a [u8]>,
    /// Why the search is incomplete.
    pub(super) search_failure: Option<String>,
    /// The repository's signed index.
    pub(super) index: Option<Vec<u8>>,
    /// Whether the node's apt refuses the format of the index's signature.
    pub(super) format_is_refused: bool,
}

impl<'a> Copies<'a> {
    /// `None` if the key wasn't checked.
    pub fn of(repository: &'a Repository, seen: &'a Seen) -> Option<Self> {
        let paths = paths(repository);
        let answer = seen.output(&id(repository))?;
        let own = match seen.files.get(&paths.keyring) {
            Some(FileSeen::File { content: Some(content), .. }) => parse(repository, &paths.keyring, content).ok(),
            _ => None,
        };
        #[expect(clippy::cast_possible_truncation, reason = "seconds since 1970")]
        let now = seen.facts.clock.unix as i64;
        let mut copies = Self {
            repository,
            now,
            own,
            offered: Vec::new(),
            found: Vec::new(),
            problems: Vec::new(),
            has_wrong_key: false,
            shared: seen.commands.get(&shared_id(repository)).map(|shared| shared.stdout.as_slice()),
            search_failure: None,
            index: None,
            format_is_refused: false,
        };
        // Verifying takes time, and a node could send any number of copies.
        for line in answer.lines().take(2 * repository.key_urls.len() + repository.search_urls.len() + OTHER_LINES) {
            match *line.splitn(3, ' ').collect::<Vec<_>>() {
                ["key", index, text] => {
                    let content = STANDARD.decode(text).unwrap_or_default();
                    match index.parse().ok().and_then(|index: usize| repository.key_urls.get(index)) {
                        Some(url) => match parse(repository, url, &content) {
                            Ok(key) => copies.offered.push(key),
                            Err(why) => {
                                copies.has_wrong_key = true;
                                copies.problems.push(why);
                            }
                        },
                        None => copies.found.extend(parse(repository, "", &content).ok()),
                    }
                }
                ["failed", ..] => {
                    copies.problems.push(format!("failed to fetch {}", line.trim_start_matches("failed ")));
                }
                ["unsearched", ..] => copies.search_failure = Some(line.trim_start_matches("unsearched ").to_owned()),
                ["index", text] => copies.index = STANDARD.decode(text).ok(),
                ["format-refused"] => copies.format_is_refused = true,
                _ => {}
            }
        }
        Some(copies)
    }

    /// One key with the self-signatures of all copies. It may have expired.
    ///
    /// # Errors
    /// There is no copy, or the operator's file isn't this key.
    pub(super) fn newest(&self) -> Result<PublicKey, Refusal> {
        let given = from_file(self.repository).map_err(|why| {
            Refusal::new(
                format!("can't use `key-file` of [repository]: {why}"),
                "set it to a file with only the repository's public key, such as a Release.key, or remove it",
            )
        })?;
        let from = self.repository.url();
        let mut usual = self.own.iter().chain(&self.offered).chain(&given);
        let Some(first) = usual.next() else {
            let mut hint =
                "check that the node can reach the repository, or set `url` and `key-fingerprint` in [repository]"
                    .to_owned();
            if self.repository.release_files != ReleaseFiles::Never {
                hint += ". To install without it, set `source = \"files\"` there";
            }
            return Err(Refusal::new(format!("no signing key for {from}: {}", self.problems.join("; ")), hint));
        };
        let mut key = usual.fold(first.clone(), PublicKey::merged);
        let copy = |content: &[u8]| parse(self.repository, "", content).ok();
        if let Some(known) = self.repository.known_key.map(str::as_bytes).and_then(copy) {
            key = key.merged(&known);
        }
        let shared = self.shared.filter(|_| until(&key) <= self.now + SOON_S).and_then(copy);
        // Only a renewal counts, so that a plan doesn't depend on which other places have answered.
        let renewed = self.found.iter().chain(&shared).map(|copy| key.clone().merged(copy)).max_by_key(until);
        if let Some(renewed) = renewed.filter(|renewed| until(renewed) > until(&key)) {
            key = renewed;
        }
        Ok(key)
    }

    pub(super) fn has_expired(&self, key: &PublicKey) -> bool {
        until(key) <= self.now
    }

    /// Why it isn't proven that the repository has this key and its signature.
    pub(super) fn doubt(&self, key: &PublicKey) -> Option<&'static str> {
        match &self.index {
            _ if self.has_wrong_key => Some("a published key is wrong"),
            None => Some("the repository's InRelease can't be downloaded"),
            Some(index) if !is_signed(index, key) => Some("the repository's InRelease has a wrong signature"),
            Some(_) => None,
        }
    }

    /// The key for the node's keyring.
    ///
    /// # Errors
    /// There is no copy, the key has expired, or the operator's file isn't this key.
    pub fn merged(&self) -> Result<PublicKey, Refusal> {
        let key = self.newest()?;
        if !self.has_expired(&key) {
            return Ok(key);
        }
        let url = self.repository.url();
        let reason = format!("the signing key of {url} expired on {}, and {}", day(until(&key)), self.no_later_copy());
        if let (ReleaseFiles::Fallback(_), Some(doubt)) = (self.repository.release_files, self.doubt(&key)) {
            return Err(Refusal::new(
                format!("{reason}. Release files aren't used instead, because {doubt}"),
                "check the node's proxy and DNS. To install without this repository, set `source = \"files\"` in [repository]",
            ));
        }
        let hint = "packages can't be installed until the key is renewed: then run the same command again";
        Err(Refusal::new(reason, format!("{hint}{}", self.other_ways())))
    }

    /// Warns if the key expires soon.
    pub fn notice(&self) -> Option<Notice> {
        let (text, hint) = match self.merged() {
            Ok(key) if until(&key) > self.now + SOON_S => return None,
            Ok(key) => (
                format!(
                    "the signing key of {} expires on {}, and {}",
                    self.repository.url(),
                    day(until(&key)),
                    self.no_later_copy()
                ),
                format!(
                    "run `kbootstrap up` again when the key is renewed: it installs it on the nodes{}",
                    self.other_ways()
                ),
            ),
            Err(Refusal { reason, hint, .. }) => (reason, hint),
        };
        Some(Notice { node: None, text, hint: Some(hint) })
    }

    fn no_later_copy(&self) -> String {
        let problems = self.problems.join("; ");
        let result = match (self.offered.is_empty(), problems.is_empty()) {
            (true, _) => format!("no other copy is available: {problems}"),
            (false, true) => "the repository has no renewed copy".to_owned(),
            (false, false) => format!("the repository has no renewed copy; {problems}"),
        };
        match &self.search_failure {
            Some(why) => format!("{result}; the search in other places failed: {why}"),
            None => result,
        }
    }

    /// The end of a hint: how to supply a renewed copy.
    fn other_ways(&self) -> String {
        // Only the inventory's repository is searched.
        if self.repository.search_urls.is_empty() {
            return ". If it's published elsewhere, change `key-url` of the playbook's step".to_owned();
        }
        let ways = ". To install without the key, set `source = \"files\"` in [repository]. If you have a renewed copy, set \
                    `key-file` or `key-url` there";
        if self.repository.fingerprint == RepositorySpec::default().key_fingerprint.as_str() {
            return format!("{ways}. The newest one is at {BUILD_SERVICE_KEY}");
        }
        ways.to_owned()
    }
}

/// apt can't tell whether a signature is right once it has refused the key's date or the signature's format.
fn is_signed(index: &[u8], key: &PublicKey) -> bool {
    Document::inline(index).is_some_and(|index| matches!(index.verify(key), document::Verdict::Good { .. }))
}

/// When a key expires (Unix time); a date in the far future if it never does.
pub fn until(key: &PublicKey) -> i64 {
    key.expires().unwrap_or(NEVER)
}

/// The last second of the year 9999.
const NEVER: i64 = 253_402_300_799;

/// `2026-12-29`, or `never`.
pub fn day(unix: i64) -> String {
    let day = OffsetDateTime::from_unix_timestamp(unix).ok().filter(|_| unix != NEVER);
    day.and_then(|day| day.format(format_description!("[year]-[month]-[day]")).ok()).unwrap_or("never".to_owned())
}
