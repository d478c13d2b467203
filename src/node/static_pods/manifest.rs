//! The manifest of a static pod, as kubeadm wrote it or somebody changed it.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use crate::{
    model::kubernetes::etcd_version::EtcdVersion,
    node::rotate::files::SIGNING,
    pki::is_bundle,
    render::{
        images,
        static_pods::{Component, flags_with, volumes},
        yaml::in_order,
    },
    step::{Context, diff},
    yaml::{self, Dialect, Mapping, Value},
};

/// A manifest with at least one container.
pub struct Manifest(Value);

impl Manifest {
    pub fn read(text: &str) -> Result<Self, String> {
        let mut manifest = Self(yaml::value(text, Dialect::Configuration).map_err(|error| error.to_string())?);
        match manifest.container().and_then(|container| container.get("command")) {
            Some(Value::Sequence(_)) => Ok(manifest),
            _ => Err("spec.containers[0].command isn't a list".to_owned()),
        }
    }

    fn container(&mut self) -> Option<&mut Mapping> {
        self.0.get_mut("spec")?.get_mut("containers")?.as_sequence_mut()?.first_mut()?.as_mapping_mut()
    }

    /// Adds a volume, given in kubeadm's format. Returns whether it was missing or different.
    pub fn mount(&mut self, wanted: &Json) -> bool {
        let mut mount = json!({"name": wanted["name"], "mountPath": wanted["mountPath"]});
        if wanted["readOnly"] == true {
            mount["readOnly"] = json!(true);
        }
        let kind = wanted["pathType"].as_str().unwrap_or_default();
        let volume = json!({"name": wanted["name"], "hostPath": {"path": wanted["hostPath"], "type": kind}});
        let container = self.container().expect("checked when it was read");
        // kubelet refuses a pod with two mounts at the same path, and many people have added such a volume by hand.
        if let Some(Value::Sequence(mounts)) = container.get_mut("volumeMounts") {
            let text = |mount: &Value, key: &str| mount.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
            let path = wanted["mountPath"].as_str().unwrap_or_default().trim_end_matches('/');
            mounts.retain(|other| {
                text(other, "name") == wanted["name"] || text(other, "mountPath").trim_end_matches('/') != path
            });
        }
        let mounted = put(container, "volumeMounts", &mount);
        let spec = self.0.get_mut("spec").and_then(Value::as_mapping_mut).expect("it has the container");
        put(spec, "volumes", &volume) || mounted
    }

    /// Sets the wanted flags, volumes and image, and returns what differed. Volumes that aren't wanted do no harm: they stay
    /// until kubeadm writes the manifest again.
    pub fn mend(&mut self, context: &Context<'_>, component: Component) -> Vec<String> {
        let name = component.name();
        let mut diff = Vec::new();
        for volume in volumes(context.spec, component).iter().filter(|volume| self.mount(volume)) {
            diff.push(format!("+ {name} volume {}", volume["hostPath"].as_str().unwrap_or_default()));
        }
        let container = self.container().expect("checked when it was read");
        let image = images::of_component(context.spec, component).to_string();
        let found = container.get("image").and_then(Value::as_str).unwrap_or_default().to_owned();
        // Another version of the same image is up to the upgrade, even an unfinished one.
        // So is another minor version of etcd from anywhere: it has rules.
        let minor = |image: &str| Some(EtcdVersion::of(image.rsplit(':').next()?)?.minor);
        let is_upgrade = component == Component::Etcd && minor(&found).zip(minor(&image)).is_some_and(|(a, b)| a != b);
        let other = untagged(&found) != untagged(&image) && !is_upgrade;
        // The flags must fit the etcd that runs here, which may still be the one from before an upgrade.
        let tag = if other { image.as_str() } else { found.as_str() }.rsplit(':').next().unwrap_or_default();
        let mut wanted = flags_with(context.spec, context.node, component, tag);
        if component == Component::ControllerManager && context.ca_crt.is_some_and(is_bundle) {
            wanted.insert("cluster-signing-cert-file".to_owned(), SIGNING.to_owned());
        }
        let command = container.get("command").and_then(Value::as_sequence).cloned().unwrap_or_default();
        let words: Vec<&str> = command.iter().filter_map(Value::as_str).collect();
        let mut there: BTreeMap<String, String> = BTreeMap::new();
        for word in words.iter().skip(1) {
            match word.strip_prefix("--") {
                Some(flag) => {
                    let (flag, value) = flag.split_once('=').unwrap_or((flag, "true"));
                    if there.insert(flag.to_owned(), value.to_owned()).is_some() {
                        diff.push(format!("- {name} --{flag} given twice"));
                    }
                }
                None => diff.push(format!("- {name} {word}")),
            }
        }
        for flag in component.historical() {
            if let Some(value) = there.get(*flag) {
                wanted.entry((*flag).to_owned()).or_insert_with(|| value.clone());
            }
        }
        diff.extend(diff::flags(name, &there, &wanted));
        if other {
            diff.push(diff::value(&format!("{name} image"), &found, &image));
        }
        let command = std::iter::once(name.to_owned())
            .chain(wanted.iter().map(|(flag, value)| format!("--{flag}={value}")))
            .map(Value::String);
        container.insert("command".into(), Value::Sequence(command.collect()));
        container.insert("image".into(), Value::String(if other { image } else { found }));
        diff
    }

    pub fn text(&self) -> String {
        in_order(&self.0)
    }
}

/// Puts an element into a list whose elements have names. Returns whether it was missing or different.
fn put(owner: &mut Mapping, list: &str, element: &Json) -> bool {
    let element = Value::from(element);
    let list = owner.entry(list.into()).or_insert_with(|| Value::Sequence(Vec::new()));
    let Value::Sequence(list) = list else { return false };
    match list.iter_mut().find(|other| other.get("name") == element.get("name")) {
        Some(other) if *other == element => return false,
        Some(other) => *other = element,
        None => list.push(element),
    }
    true
}

/// An image without its tag, which is what follows the last colon, unless that is a registry's port.
fn untagged(image: &str) -> &str {
    image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).map_or(image, |(name, _)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rewriting_keeps_the_meaning_of_values() {
        let text = "spec:\n  <<: {hostNetwork: yes}\n  containers:\n  - command: [etcd]\n    env: [{name: A, value: \"on\"}]\n  \
                    volumes: [{secret: {defaultMode: 0644}}]\n";
        let written = Manifest::read(text).unwrap().text();
        for line in ["\n  hostNetwork: true\n", " value: 'on'\n", " defaultMode: 420\n"] {
            assert!(written.contains(line), "{line} in {written}");
        }
    }
}
