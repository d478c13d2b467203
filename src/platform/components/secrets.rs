//! The Secret of a component, with the content of the files that its settings name.

use serde_json::{Map, Value, json};

use crate::error::{Error, ExitStatus};
use crate::input;
use crate::inventory::{catalogue, credentials};
use crate::model::platform::component::{Component, Content, SecretFile};
use crate::model::{connection::host_key::HostKey, value::secret::Secret};
use crate::transport::unattended_key_problem;

/// Its name, in the namespace of the component.
pub const SECRET: &str = "settings";

/// The object; `None` if no setting names a file.
pub fn object(component: &Component) -> Result<Option<Value>, Error> {
    let offer = catalogue::find(component.name.as_str()).filter(|_| !component.secrets.is_empty());
    let Some(offer) = offer else { return Ok(None) };
    let mut data = Map::new();
    for (key, setting) in entries(component) {
        let value = match component.secrets.iter().find(|file| file.key == setting) {
            Some(file) => Value::from(read(component, file)?.expose().as_str()),
            None => component.settings[setting].clone(),
        };
        data.insert(key.to_owned(), value);
    }
    let mut metadata = json!({"name": SECRET, "namespace": offer.namespace});
    if !offer.secret.labels.is_empty() {
        metadata["labels"] = json!(offer.secret.labels);
    }
    Ok(Some(json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data})))
}

/// The keys of the Secret, each with the setting that fills it.
pub fn entries(component: &Component) -> Vec<(&str, &str)> {
    let renamed = catalogue::find(component.name.as_str()).map(|offer| &offer.secret.keys);
    let mut entries = Vec::new();
    for (setting, value) in &component.settings {
        let key = renamed.and_then(|keys| keys.get(setting));
        if component.secrets.iter().any(|file| file.key == *setting) || (key.is_some() && value.is_string()) {
            entries.push((key.unwrap_or(setting).as_str(), setting.as_str()));
        }
    }
    entries
}

/// The content of a file. Errors never quote it.
pub fn read(component: &Component, file: &SecretFile) -> Result<Secret<String>, Error> {
    let SecretFile { key, path, content } = file;
    let failed =
        || Error::new(format!("read `{}.{key}` from {}", component.name, path.display())).exit(ExitStatus::Usage);
    let text = Secret::new(input::text(path, input::SETTINGS).map_err(|why| failed().hint(why.way_out()).cause(why))?);
    let line = text.expose().trim();
    let is_url = || line.parse::<http::Uri>().is_ok_and(|url| matches!(url.scheme_str(), Some("http" | "https")));
    let (why, hint) = match content {
        Content::Certificates => match credentials::certificates(path) {
            Some(pem) => return Ok(pem.into()),
            None => {
                ("it has no complete certificates, or it has a key", "save only CA certificates there, in PEM format")
            }
        },
        _ if line.is_empty() => ("it's empty", "if a program writes it, run that again"),
        Content::SshKey => match unattended_key_problem(unix_lines(line).expose()) {
            None => return Ok(unix_lines(line)),
            Some(why) => (why, "create a key for this cluster alone with `ssh-keygen -t ed25519 -N '' -f deploy-key`"),
        },
        Content::KnownHosts if is_known_hosts(line) => return Ok(unix_lines(line)),
        Content::KnownHosts => (
            "it has no host keys, or a line that isn't a host, a key type and a key",
            "save the output of `ssh-keyscan` for the server there, and compare its fingerprints with the published ones",
        ),
        _ if line.contains(char::is_control) => ("it has more than one line", "save only the value there"),
        Content::Url if !is_url() => ("it has no URL", "save only the URL there, with `https://` and without quotes"),
        Content::Word if line.contains(' ') => ("it has more than one word", "save only the token there"),
        Content::Url | Content::Line | Content::Word => return Ok(line.to_owned().into()),
    };
    Err(failed().cause(why).hint(hint))
}

/// Go's SSH client refuses the whole file if one line is invalid.
fn is_known_hosts(text: &str) -> bool {
    let is_entry = |line: &str| {
        let before_key = if line.starts_with('@') { 2 } else { 1 };
        line.split_whitespace().skip(before_key).collect::<Vec<_>>().join(" ").parse::<HostKey>().is_ok()
    };
    let mut entries = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')).peekable();
    entries.peek().is_some() && entries.all(is_entry)
}

/// OpenSSH refuses a key with the line ends of Windows, or without the last one.
fn unix_lines(text: &str) -> Secret<String> {
    Secret::new(text.lines().flat_map(|line| [line, "\n"]).collect())
}
