//! Logins for registries, from files in the format of Docker's `config.json`.

use std::collections::BTreeMap;
use std::path::Path;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use oci_client::secrets::RegistryAuth;
use serde_json::Value;

use crate::error::{Error, ExitStatus};
use crate::input;
use crate::inventory::credentials;
use crate::model::spec::mirror::ImagesSpec;
use crate::model::value::secret::Secret;

/// Logins by host.
pub(crate) type Logins = BTreeMap<String, RegistryAuth>;

/// The logins that nodes have for mirrors, and those in `extra` for other registries.
pub(crate) fn read(images: &ImagesSpec, extra: Option<&Path>) -> Result<Logins, Error> {
    let mirrors = images.hosts();
    let mut logins = extra.map(all_in).transpose()?.unwrap_or_default();
    // The operator's own login must not hide that nodes have none.
    logins.retain(|host, _| !mirrors.contains(host.as_str()));
    if let Some(path) = &images.credentials {
        let lines = credentials::logins(path, &mirrors)?;
        for (host, encoded) in lines.expose().lines().filter_map(|line| line.split_once(' ')) {
            let login = decode(encoded).ok_or_else(|| unreadable(path).cause(format!("that of {host} is invalid")))?;
            logins.insert(host.to_owned(), login);
        }
    }
    Ok(logins)
}

fn all_in(path: &Path) -> Result<Logins, Error> {
    let text = Secret::new(input::text(path, input::SETTINGS).map_err(|why| unreadable(path).cause(why))?);
    // The parser's error would quote a part of the file.
    let config: Value = serde_json::from_str(text.expose()).map_err(|_| unreadable(path).cause("it isn't JSON"))?;
    let mut logins = Logins::new();
    for (server, entry) in config["auths"].as_object().into_iter().flatten() {
        // `docker login` calls Docker Hub https://index.docker.io/v1/.
        let host = match server.trim_start_matches("https://").split('/').next().unwrap_or_default() {
            "docker.io" | "index.docker.io" => super::registry::DOCKER_HUB,
            host => host,
        };
        if let Some(login) = entry["auth"].as_str().and_then(decode) {
            logins.insert(host.to_owned(), login);
        }
    }
    if logins.is_empty() {
        return Err(unreadable(path).cause("it has none"));
    }
    Ok(logins)
}

fn decode(encoded: &str) -> Option<RegistryAuth> {
    let text = Secret::new(String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?);
    let (user, password) = text.expose().split_once(':')?;
    Some(RegistryAuth::Basic(user.to_owned(), password.to_owned()))
}

fn unreadable(path: &Path) -> Error {
    Error::new(format!("read logins of registries from {}", path.display()))
        .hint("`docker login` writes such a file, unless Docker uses a credential helper")
        .exit(ExitStatus::Usage)
}
