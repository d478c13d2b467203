//! The Secret of a component, with the content of the files that its settings name.

use serde_json::{Map, Value, json};

use crate::error::{Error, ExitStatus};
use crate::input;
use crate::inventory::{catalogue, credentials};
use crate::model::component::{Component, Content, SecretFile};
use crate::model::secret::Secret;

/// Its name, in the namespace of the component.
pub const SECRET: &str = "settings";

/// The object; `None` if no setting names a file.
pub fn object(component: &Component) -> Result<Option<Value>, Error> {
    let entry = |file: &SecretFile| Ok((file.key.clone(), read(component, file)?.expose().as_str().into()));
    let data = component.secrets.iter().map(entry).collect::<Result<Map<String, Value>, Error>>()?;
    let namespace = catalogue::find(component.name.as_str()).and_then(|offer| offer.namespace.as_ref());
    let metadata = json!({"name": SECRET, "namespace": namespace});
    Ok((!data.is_empty())
        .then(|| json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data})))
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
        _ if line.contains(char::is_control) => ("it has more than one line", "save only the value there"),
        Content::Url if !is_url() => ("it has no URL", "save only the URL there, with `https://` and without quotes"),
        Content::Word if line.contains(' ') => ("it has more than one word", "save only the token there"),
        Content::Url | Content::Line | Content::Word => return Ok(line.to_owned().into()),
    };
    Err(failed().cause(why).hint(hint))
}
