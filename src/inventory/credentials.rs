//! Passwords in the operator's files, read when they are needed and never stored: the S3 access key, in the format of the AWS
//! CLI, and the logins of registries, in that of Docker.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use serde_json::Value;
use x509_parser::pem::Pem;

use crate::error::{Error, ExitStatus};
use crate::input;
use crate::model::{
    storage::volume::KeyFiles,
    value::{hex::sha256, secret::Secret},
};

/// The key in the form that nodes use: key id and secret, one per line.
///
/// # Errors
/// The file can't be read or contains no key.
pub fn read(path: &Path) -> Result<Secret<String>, Error> {
    let failed = || {
        Error::new(format!("read the S3 access key from {}", path.display()))
            .hint("the file needs two lines: aws_access_key_id = … and aws_secret_access_key = …")
            .exit(ExitStatus::Usage)
    };
    let text = Secret::new(input::text(path, input::SETTINGS).map_err(|why| failed().cause(why))?);
    key(text.expose()).ok_or_else(|| failed().cause("it contains no key"))
}

/// SHA-256 (hex) of what [`read`] returns; `None` if it fails.
pub fn digest(path: &Path) -> Option<String> {
    Some(sha256(read(path).ok()?.expose()))
}

/// The password and the access key for backups of volumes, in the form that nodes use.
pub fn of_volumes(files: &KeyFiles) -> [Result<Secret<String>, Error>; 2] {
    [password(&files.password), read(&files.credentials)]
}

/// restic ignores white space around it, too.
fn password(path: &Path) -> Result<Secret<String>, Error> {
    let failed = || {
        Error::new(format!("read the password for backups of volumes from {}", path.display()))
            .hint("if there are backups, only their password opens them. Otherwise, create one with `openssl rand -hex 32`")
            .exit(ExitStatus::Usage)
    };
    let text = Secret::new(input::text(path, input::SETTINGS).map_err(|why| failed().cause(why))?);
    match text.expose().trim() {
        line if line.len() < 16 || line.contains('\n') => {
            Err(failed().cause("it must be one line of at least 16 characters"))
        }
        line => Ok(Secret::new(format!("{line}\n"))),
    }
}

/// The logins of these registries: one line for each, with the host, then user and password in base64.
///
/// # Errors
/// The file can't be read, or doesn't have all of them.
pub fn logins(path: &Path, hosts: &BTreeSet<&str>) -> Result<Secret<String>, Error> {
    let failed = || Error::new(format!("read logins of registries from {}", path.display())).exit(ExitStatus::Usage);
    let text = Secret::new(input::text(path, input::SETTINGS).map_err(|why| failed().cause(why))?);
    // The cause would quote a part of the file.
    let config: Value = serde_json::from_str(text.expose()).map_err(|_| failed().cause("it isn't JSON"))?;
    let mut lines = Secret::new(String::new());
    for host in hosts {
        let login = config["auths"][host]["auth"].as_str().filter(|login| {
            !login.is_empty() && login.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte))
        });
        let login = login.ok_or_else(|| failed().cause(format!("it has no login for {host}")))?;
        lines = Secret::new(format!("{}{host} {login}\n", lines.expose()));
    }
    Ok(lines)
}

/// By host, the SHA-256 (hex) of each login; `None` if [`logins`] fails.
pub fn login_digests(path: &Path, hosts: &BTreeSet<&str>) -> Option<BTreeMap<String, String>> {
    let logins = logins(path, hosts).ok()?;
    let lines = logins.expose().lines().filter_map(|line| line.split_once(' '));
    Some(lines.map(|(host, login)| (host.to_owned(), sha256(login))).collect())
}

/// A file with CA certificates in PEM format; `None` if it has none, an incomplete one, or a key.
pub fn certificates(path: &Path) -> Option<String> {
    let text = input::verbatim(path, input::SETTINGS).ok()?;
    let valid = Pem::iter_from_buffer(text.as_bytes()).all(|pem| pem.is_ok_and(|pem| pem.parse_x509().is_ok()));
    (valid && text.contains("-----BEGIN CERTIFICATE-----") && !text.contains("PRIVATE KEY")).then_some(text)
}

/// The content of a file that should be a public signing key.
///
/// # Errors
/// It can't be read, or it isn't a small, regular file.
pub fn signing_key(path: &Path) -> Result<Vec<u8>, String> {
    let file = fs::metadata(path).map_err(|why| why.to_string())?;
    if !file.is_file() || file.len() > 64 << 10 {
        return Err("this is not a file of at most 64 KiB".to_owned());
    }
    fs::read(path).map_err(|why| why.to_string())
}

/// If there are several sections, the first one counts.
fn key(text: &str) -> Option<Secret<String>> {
    let value = |wanted: &str| {
        text.lines().find_map(|line| {
            let (name, value) = line.split_once('=')?;
            let value = value.trim();
            let plain = value.bytes().all(|byte| byte.is_ascii_graphic());
            (name.trim() == wanted && plain && !value.is_empty()).then_some(value)
        })
    };
    Some(Secret::new(format!("{}\n{}\n", value("aws_access_key_id")?, value("aws_secret_access_key")?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_logins_of_the_mirrors_are_read() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.json");
        let text = r#"{"auths": {"a.example": {"auth": "YTpi"}, "b.example": {"auth": "Yjpj"}, "c.example": {}}}"#;
        fs::write(&path, text).unwrap();
        let found = |hosts: &[&str]| logins(&path, &hosts.iter().copied().collect());
        assert_eq!(found(&["b.example"]).unwrap().expose(), "b.example Yjpj\n");
        for missing in ["c.example", "d.example"] {
            assert!(found(&["a.example", missing]).is_err(), "{missing}");
        }
        fs::write(&path, "SECRET").unwrap();
        assert!(!found(&["a.example"]).unwrap_err().to_string().contains("SECRET"));
    }

    /// An API server doesn't start with half a certificate.
    #[test]
    fn ca_certificates_are_complete_and_without_a_key() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("ca.crt");
        let found = |text: &str| {
            fs::write(&path, text).unwrap();
            certificates(&path)
        };
        let key = rcgen::KeyPair::generate().unwrap();
        let pem = rcgen::CertificateParams::default().self_signed(&key).unwrap().pem();
        let with_remark = format!("# our CA\n{pem}");
        assert_eq!(found(&with_remark), Some(with_remark.clone()));
        let half = pem[..pem.len() / 2].to_owned();
        for bad in [String::new(), half, format!("{pem}{}", key.serialize_pem())] {
            assert_eq!(found(&bad), None);
        }
    }

    #[test]
    fn s3_key_needs_id_and_secret() {
        let text = "[default]\naws_access_key_id = ID\naws_secret_access_key=a/b+c=\n[other]\naws_access_key_id = X\n";
        assert_eq!(key(text).unwrap().expose(), "ID\na/b+c=\n");
        for none in ["", "aws_access_key_id = ID", "aws_access_key_id =\naws_secret_access_key = x"] {
            assert!(key(none).is_none(), "{none}");
        }
    }
}
