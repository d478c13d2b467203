//! `[repository]`

use std::collections::BTreeMap;

use super::ssh::path;
use crate::diag::Problem;
use crate::diag::toml::Table;
use crate::inventory::{Places, keys::elsewhere, raw::Repository};
use crate::model::kubernetes::files;
use crate::model::value::hex::Hex;
use crate::model::value::package::{RepositorySpec, Source};

pub(crate) fn repository(mut table: Table<'_>, places: &Places) -> Repository {
    let repository = Repository {
        source: table.choice("source", &[("packages", Source::Packages), ("files", Source::Files)]),
        url: table.parsed("url"),
        key_fingerprint: table.parsed("key-fingerprint"),
        key_url: table.parsed("key-url"),
        key_file: path(&mut table, "key-file", places),
        files_url: table.parsed("files-url"),
        sha256: table.table("sha256").map(|table| checksums(&table)).unwrap_or_default(),
    };
    let uses_files = repository.source.as_ref().is_some_and(|source| source.value == Source::Files);
    let mirror = repository.url.as_ref().filter(|url| url.value != RepositorySpec::default().url);
    if let Some(mirror) = mirror
        && uses_files
        && table.find(&["files-url"]).is_none()
    {
        let text = "`url` is a mirror of packages, so nodes would download release files from the internet";
        let hint = "set `files-url` to your mirror of the release files, or remove `url`";
        table.document().push(Problem::at(mirror.span.clone(), text).hint(hint));
    }
    if let Some(files_url) = &repository.files_url
        && mirror.is_some()
        && table.find(&["source"]).is_none()
    {
        let problem = Problem::at(files_url.span.clone(), "`files-url` has no effect, because `url` selects packages");
        table.document().push(problem.hint("set `source` to \"files\" or \"packages\""));
    }
    table.finish(elsewhere);
    repository
}

fn checksums(table: &Table<'_>) -> BTreeMap<String, Hex<32>> {
    let mut checksums = BTreeMap::new();
    for (key, value) in table.entries() {
        if let Err(why) = files::check_key(key.value) {
            table.document().push(Problem::at(key.span, why.message()).maybe_hint(why.way_out()));
        } else if let Some(checksum) = value.parsed() {
            checksums.insert(key.value.to_owned(), checksum.value);
        }
    }
    checksums
}
