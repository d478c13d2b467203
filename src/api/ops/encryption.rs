//! The encryption keys for Secrets: read from control planes, or generated.

use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use rand::CryptoRng;
use zeroize::Zeroizing;

use super::{ActionError, Actions, LateContent, os_rng};
use crate::api::Link;
use crate::model::run::op::Keys;
use crate::model::spec::encryption::{Key, KeyName, PATH};
use crate::model::value::hex::sha256;
use crate::model::value::name::NodeName;
use crate::model::value::secret::Secret;
use crate::render::encryption::{Provider, parse, text};
use crate::shell::wrap;
use crate::transport::{Limits, Script};

/// Length of a secretbox key in bytes.
const KEY_BYTES: usize = 32;

impl Actions {
    /// The key files for a node. They are read or generated once per run.
    pub(super) async fn encryption(&self, keys: Keys) -> Result<Vec<LateContent>, ActionError> {
        if keys == Keys::Present {
            let text = self.keys.get_or_try_init(|| self.present()).await?;
            return Ok(vec![LateContent::new("encryption/config.yaml", text.expose())]);
        }
        let steps = self.key_steps.get_or_try_init(async || {
            let files = read_all(&self.session.link).await?;
            let found = distinct(&files).map_err(|cause| ActionError::new("change the encryption keys", cause))?;
            let (old, new) =
                pair(keys, found).map_err(|cause| ActionError::new("change the encryption keys", cause))?;
            Ok(steps(old, new))
        });
        Ok(steps.await?.clone())
    }

    /// The key file that most control planes have. While a cluster is being created: the first control plane's file, or
    /// a new one.
    async fn present(&self) -> Result<Secret<String>, ActionError> {
        let link = &self.session.link;
        if let Some(leader) = &self.setup.forming {
            return Ok(match read(link, leader).await? {
                Some(text) => text,
                None => text(&[Provider::Key(make(1, &mut os_rng())), Provider::Identity]),
            });
        }
        let files = read_all(link).await?;
        let count = |text: &Secret<String>| files.iter().filter(|(_, other)| other == text).count();
        // On a tie the first one wins: the control plane that is tried first is the most likely to be healthy.
        let most = files.iter().map(|(_, text)| text).rev().max_by_key(|text| count(text)).cloned();
        most.ok_or_else(|| ActionError::new("read the encryption keys", "no control plane has any"))
    }
}

/// The key file of every control plane that has one. All must answer: a silent one may have a key that the others lack.
async fn read_all(link: &Link) -> Result<Vec<(NodeName, Secret<String>)>, ActionError> {
    let mut files = Vec::new();
    for node in link.nodes() {
        if let Some(text) = read(link, &node).await? {
            files.push((node, text));
        }
    }
    Ok(files)
}

/// A control plane's key file. `None` if it has none.
async fn read(link: &Link, node: &NodeName) -> Result<Option<Secret<String>>, ActionError> {
    let what = format!("read the encryption keys of {node}");
    let script = Script::new(wrap(&format!("[ ! -e {PATH} ] || cat {PATH}")));
    let output = link.look(node, &script, Limits::within(Duration::from_secs(15))).await;
    let output = output.map_err(|error| ActionError::new(&what, error))?;
    let stdout = Zeroizing::new(output.stdout);
    if !output.exit.is_success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(ActionError::new(&what, &output.exit).details(said.lines().map(String::from)));
    }
    let text = std::str::from_utf8(&stdout).map_err(|_| ActionError::new(&what, format!("{PATH} isn't text")))?;
    Ok((!text.is_empty()).then(|| Secret::new(text.to_owned())))
}

/// The key that every control plane encrypts with.
///
/// # Errors
/// If they encrypt with different keys, or one of them doesn't encrypt.
pub(super) async fn writing(link: &Link) -> Result<KeyName, ActionError> {
    let what = "find the current encryption key";
    let mut all: Vec<(NodeName, Option<KeyName>)> = Vec::new();
    for node in link.nodes() {
        let providers = match read(link, &node).await? {
            Some(text) => parse(text.expose()).map_err(|why| ActionError::new(what, format!("{node}: {why}")))?,
            None => Vec::new(),
        };
        let first = match providers.into_iter().next() {
            Some(Provider::Key(key)) => Some(key.name),
            Some(Provider::Identity) | None => None,
        };
        all.push((node, first));
    }
    match all.first() {
        Some((_, Some(key))) if all.iter().all(|(_, other)| other.as_ref() == Some(key)) => Ok(key.clone()),
        _ => {
            let told = all.iter().map(|(node, key)| match key {
                Some(key) => format!("{node} encrypts with {key}"),
                None => format!("{node} doesn't encrypt"),
            });
            Err(ActionError::new(what, "the control planes encrypt differently").details(told.collect::<Vec<_>>()))
        }
    }
}

/// Every key of these files once, the oldest first.
fn distinct(files: &[(NodeName, Secret<String>)]) -> Result<Vec<Key>, String> {
    let mut keys: Vec<Key> = Vec::new();
    for (node, file) in files {
        for provider in parse(file.expose()).map_err(|why| format!("{PATH} on {node}: {why}"))? {
            let Provider::Key(key) = provider else { continue };
            match keys.iter().find(|known| known.name == key.name) {
                Some(known) if *known == key => {}
                Some(_) => return Err(format!("{} on {node} differs from the one on other control planes", key.name)),
                None => keys.push(key),
            }
        }
    }
    keys.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(keys)
}

/// The old key, if there is one, and the new key, found or generated.
fn pair(keys: Keys, found: Vec<Key>) -> Result<(Option<Key>, Key), String> {
    let count = found.len();
    let mut found = found.into_iter();
    match (keys, found.next(), found.next()) {
        (Keys::First, None, None) => Ok((None, make(1, &mut os_rng()))),
        (Keys::First, Some(first), None) => Ok((None, first)),
        (Keys::Next, Some(old), None) => {
            let new = make(old.name.generation + 1, &mut os_rng());
            Ok((Some(old), new))
        }
        (Keys::Next, Some(old), Some(new)) if count == 2 => Ok((Some(old), new)),
        _ => Err(format!("the control planes have {count} keys, but no step of a key change leaves that many")),
    }
}

fn make(generation: u32, rng: &mut impl CryptoRng) -> Key {
    let mut bytes = Zeroizing::new([0_u8; KEY_BYTES]);
    rng.fill_bytes(&mut bytes[..]);
    let name = KeyName::new(generation, &sha256(&bytes[..]));
    Key { name, secret: Secret::new(BASE64_STANDARD.encode(&bytes[..])) }
}

/// The key files for all steps from the old key (or none) to the new one.
fn steps(old: Option<Key>, new: Key) -> Vec<LateContent> {
    let file = |name: &str, keys: &[Provider]| LateContent::new(format!("encryption/{name}.yaml"), text(keys).expose());
    let (new, plain) = (Provider::Key(new), Provider::Identity);
    match old.map(Provider::Key) {
        None => vec![file("second", &[plain.clone(), new.clone()]), file("first", &[new, plain])],
        Some(old) => vec![
            file("before", &[old.clone(), plain.clone()]),
            file("second", &[old.clone(), new.clone(), plain.clone()]),
            file("first", &[new.clone(), old, plain.clone()]),
            file("only", &[new, plain]),
        ],
    }
}

#[cfg(test)]
mod tests {
    use rand::{SeedableRng, rngs::StdRng};

    use super::*;
    use crate::model::spec::encryption::Shape;

    fn key(generation: u32) -> Key {
        make(generation, &mut StdRng::seed_from_u64(generation.into()))
    }

    fn shape(file: &LateContent) -> Shape {
        let text = String::from_utf8(file.content.expose().clone()).unwrap();
        let words: Vec<String> = parse(&text)
            .unwrap()
            .iter()
            .map(|provider| match provider {
                Provider::Identity => "identity".to_owned(),
                Provider::Key(key) => key.name.to_string(),
            })
            .collect();
        Shape::of(&words).unwrap()
    }

    #[test]
    fn keys_have_32_bytes_and_are_named_by_digest() {
        let key = key(1);
        let bytes = BASE64_STANDARD.decode(key.secret.expose()).unwrap();
        assert_eq!(bytes.len(), 32);
        assert_eq!(key.name.to_string(), format!("key1-{}", &sha256(&bytes)[..8]));
        assert_ne!(make(1, &mut os_rng()).secret, make(1, &mut os_rng()).secret);
    }

    #[test]
    fn each_step_has_its_own_order_of_keys() {
        let (one, two) = (key(1), key(2));
        let shapes: Vec<Shape> = steps(None, one.clone()).iter().map(shape).collect();
        assert_eq!(shapes, [Shape::Second(one.name.clone()), Shape::First(one.name.clone())]);
        let shapes: Vec<Shape> = steps(Some(one.clone()), two.clone()).iter().map(shape).collect();
        let (old, new) = (one.name, two.name);
        assert_eq!(
            shapes,
            [
                Shape::First(old.clone()),
                Shape::OldNew(old.clone(), new.clone()),
                Shape::NewOld(old, new.clone()),
                Shape::First(new)
            ]
        );
    }

    /// A key that a control plane may already have is never generated again.
    #[test]
    fn keys_of_an_interrupted_run_are_reused() {
        let node = |at: usize| format!("cp{}", at + 1).parse::<NodeName>().unwrap();
        let found = |files: &[&LateContent]| {
            let text = |file: &LateContent| Secret::new(String::from_utf8(file.content.expose().clone()).unwrap());
            distinct(&files.iter().enumerate().map(|(at, file)| (node(at), text(file))).collect::<Vec<_>>())
        };
        let (one, two) = (key(1), key(2));
        let all = steps(Some(one.clone()), two.clone());
        for files in [[&all[0], &all[1]], [&all[1], &all[2]], [&all[2], &all[3]]] {
            assert_eq!(pair(Keys::Next, found(&files).unwrap()).unwrap(), (Some(one.clone()), two.clone()));
        }
        assert_eq!(pair(Keys::Next, found(&[&all[0]]).unwrap()).unwrap().1.name.generation, 2);
        let on = steps(None, one.clone());
        assert_eq!(pair(Keys::First, found(&[&on[0]]).unwrap()).unwrap(), (None, one));
        assert!(pair(Keys::First, found(&[&all[1]]).unwrap()).is_err());
        assert!(pair(Keys::Next, Vec::new()).is_err());
        let other = Key { secret: Secret::new(BASE64_STANDARD.encode([0_u8; 32])), ..two };
        let strange = steps(Some(key(1)), other);
        assert!(found(&[&all[1], &strange[1]]).unwrap_err().contains("cp2"));
    }
}
