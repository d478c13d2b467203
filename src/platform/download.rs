//! Manifests that projects publish for their components. Each file is downloaded once, and verified whenever it's read.

use std::{fs, io, process::Command};

use sha2::{Digest, Sha256};

use super::cache;
use crate::{
    error::Error,
    model::{platform::component::Download, value::hex::Hex},
};

/// The published manifests, as they are applied.
///
/// # Errors
/// The file can't be downloaded, or it has changed.
pub fn manifests(download: &Download) -> Result<String, Error> {
    Ok(without_cas(&read_or_download(download)?))
}

/// Controllers put their own CAs into webhooks and definitions. The published placeholders would replace them in each run.
fn without_cas(yaml: &str) -> String {
    // Definitions may also describe a field with this name, on the lines below it.
    yaml.split_inclusive('\n').filter(|line| !line.trim_start().starts_with("caBundle: ")).collect()
}

fn read_or_download(download: &Download) -> Result<String, Error> {
    let failed = || Error::new(format!("download {}", download.url));
    let folder = cache::folder().map_err(|why| failed().cause(why))?;
    let path = folder.join(format!("{}.yaml", download.sha256));
    if let Some(yaml) = fs::read(&path).ok().and_then(|bytes| verified(bytes, download)) {
        return Ok(yaml);
    }
    let by_hand = || format!("without internet access, download it elsewhere and save it as {}", path.display());
    let bytes = fetch(&download.url).map_err(|why| failed().cause(why).hint(by_hand()))?;
    let yaml = verified(bytes, download).ok_or_else(|| {
        failed()
            .cause(format!("its SHA-256 is not {}", download.sha256))
            .hint("the file was changed after its release, or on its way to you. Find out why before you use it")
    })?;
    // If the file can't be saved, or only a part of it, the next run downloads it again.
    let _ = fs::create_dir_all(&folder).and_then(|()| fs::write(&path, &yaml));
    Ok(yaml)
}

/// The file's text if it has the right digest.
fn verified(bytes: Vec<u8>, download: &Download) -> Option<String> {
    let digest: Hex<32> = Hex(Sha256::digest(&bytes).into());
    if digest == download.sha256 { String::from_utf8(bytes).ok() } else { None }
}

/// Downloads with curl, which uses the proxy and the CAs that this machine is configured for.
fn fetch(url: &str) -> io::Result<Vec<u8>> {
    let mut curl = Command::new("curl");
    curl.args(["--fail", "--silent", "--show-error", "--location", "--proto", "=https", "--max-time", "60", url]);
    let ended = curl.output().map_err(|why| io::Error::other(format!("can't run curl: {why}")))?;
    match ended.status.success() {
        true => Ok(ended.stdout),
        false => Err(io::Error::other(String::from_utf8_lossy(&ended.stderr).trim().to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_file_is_used() {
        let download = Download { url: String::new(), sha256: Hex(Sha256::digest("a: 1\n").into()) };
        assert_eq!(verified("a: 1\n".into(), &download).unwrap(), "a: 1\n");
        assert_eq!(verified("a: 2\n".into(), &download), None);
    }

    #[test]
    fn published_cas_are_left_out() {
        let published = "clientConfig:\n  caBundle: Cg==\n  service: {}\nproperties:\n  caBundle:\n    type: string\n";
        assert_eq!(without_cas(published), published.replace("  caBundle: Cg==\n", ""));
    }
}
