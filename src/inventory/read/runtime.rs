//! `[runtime]`

use std::{fs::File, io, path::Path};

use sha2::{Digest, Sha256};

use super::ssh::path;
use crate::diag::toml::{At, Table};
use crate::inventory::{Places, keys::elsewhere, raw::Runtime};
use crate::model::spec::runtime::{CriDockerd, RuntimeKind, Source};
use crate::model::value::hex::Hex;

pub fn runtime(mut table: Table<'_>, places: &Places) -> Runtime {
    let runtime = Runtime {
        kind: table.choice("kind", &RuntimeKind::WORDS),
        package: table.parsed("package"),
        version: table.parsed("version"),
        cri_dockerd: cri_dockerd(&mut table, places),
    };
    table.finish(elsewhere);
    runtime
}

fn cri_dockerd(table: &mut Table<'_>, places: &Places) -> Option<At<CriDockerd>> {
    let (value, sha256) = (table.value("cri-dockerd"), table.parsed::<Hex<32>>("cri-dockerd-sha256"));
    if sha256.is_some() {
        table.need("cri-dockerd", "the URL or file that has this digest");
    }
    let value = value?;
    table.need("cri-dockerd-sha256", "the digest of that file, as `sha256sum` prints it");
    let text = value.text()?;
    let source = if text.value.contains("://") {
        Source::Url(value.parsed()?.value)
    } else {
        let path = path(table, "cri-dockerd", places)?;
        Source::File { sha256: digest(&path).map_err(|why| why.to_string()), path }
    };
    let sha256 = sha256?.value;
    Some(text.map(|_| CriDockerd { source, sha256 }))
}

fn digest(path: &Path) -> io::Result<Hex<32>> {
    // A device or a pipe may never end.
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("not a regular file"));
    }
    let mut sha256 = Sha256::new();
    io::copy(&mut File::open(path)?, &mut sha256)?;
    Ok(Hex(sha256.finalize().into()))
}
