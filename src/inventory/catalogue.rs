//! The catalogue: components that `[platform]` can install. Each is a folder in `playbooks/platform`, without any code.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use rust_embed::Embed;
use serde::Deserialize;
use serde_json::Value as Json;

use super::keys::{Class, Key};
use crate::diag::toml::{At, Table, Value};
use crate::model::component::{Component, Download, Support};
use crate::model::image::ImageRef;
use crate::model::invalid::Invalid;
use crate::model::name::Email;
use crate::model::net::AddressRange;
use crate::model::package::BaseUrl;
use crate::model::path::AbsPath;

#[derive(Embed)]
#[folder = "playbooks/platform"]
struct Files;

/// A component in the catalogue: its `component.toml`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Offer {
    /// The name of its folder, and its key in `[platform]`.
    #[serde(skip)]
    pub name: String,
    /// What it's for.
    pub title: String,
    pub version: String,
    kubernetes: Support,
    /// All images that it runs.
    pub images: Vec<ImageRef>,
    /// TCP and UDP ports that its pods need between nodes.
    #[serde(default)]
    ports: Vec<u16>,
    #[serde(default, rename = "download")]
    downloads: Vec<Download>,
    #[serde(default)]
    settings: BTreeMap<String, Setting>,
}

/// What users can set. `${NAME}` in the component's YAML stands for the value.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Setting {
    title: String,
    #[serde(rename = "type")]
    kind: Kind,
    /// Without a default, users must set it, unless it's optional.
    default: Option<Json>,
    /// Without a value, files that use it are left out.
    #[serde(default)]
    optional: bool,
    /// Another setting, without which this one has no effect.
    needs: Option<String>,
}

impl Setting {
    fn is_required(&self) -> bool {
        self.default.is_none() && !self.optional
    }
}

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    Addresses,
    Boolean,
    Email,
    Path,
    Url,
}

impl Kind {
    /// Whether the value has this type. If not, that's a problem.
    fn accepts(self, value: &Value<'_>) -> bool {
        match self {
            Self::Addresses => {
                let parts = value.array();
                if value.json() == Some(Json::Array(Vec::new())) {
                    value.refuse(&Invalid::new("it needs at least one range of addresses"));
                }
                parts.iter().filter_map(Value::parsed::<AddressRange>).count() == parts.len()
            }
            Self::Boolean => value.boolean().is_some(),
            Self::Email => value.parsed::<Email>().is_some(),
            Self::Path => value.parsed::<AbsPath>().is_some(),
            Self::Url => value.parsed::<BaseUrl>().is_some(),
        }
    }
}

/// All components, by name.
///
/// # Panics
/// Never: a test reads them.
pub fn all() -> &'static [Offer] {
    static ALL: LazyLock<Vec<Offer>> = LazyLock::new(|| {
        let offer = |path: &str| {
            let name = path.strip_suffix("/component.toml")?.to_owned();
            let offer: Offer = toml::from_str(&text(path)).unwrap_or_else(|why| panic!("{path}: {why}"));
            Some(Offer { name, ..offer })
        };
        Files::iter().filter_map(|path| offer(&path)).collect()
    });
    &ALL
}

fn text(path: &str) -> String {
    let file = Files::get(path).unwrap_or_else(|| panic!("{path} is in the catalogue"));
    String::from_utf8_lossy(&file.data).into_owned()
}

/// The inventory keys of all components.
pub fn keys() -> &'static [Key] {
    static KEYS: LazyLock<Vec<Key>> = LazyLock::new(|| all().iter().flat_map(Offer::keys).collect());
    &KEYS
}

/// The components that `[platform]` names.
pub fn chosen(table: &mut Table<'_>) -> Vec<At<Component>> {
    all().iter().filter_map(|offer| offer.chosen(&table.value(&offer.name)?)).collect()
}

impl Offer {
    fn keys(&'static self) -> Vec<Key> {
        // They live as long as the catalogue.
        let key = |path: String, default, doc| Key { path: path.leak(), class: Class::Live, default, doc };
        let setting = |(name, setting): (&String, &'static Setting)| {
            let none = if setting.optional { "none" } else { "" };
            let default = setting.default.as_ref().map_or(none, |value| &*value.to_string().leak());
            key(format!("platform.{}.{name}", self.name), default, &setting.title)
        };
        let own = key(format!("platform.{}", self.name), "false", &self.title);
        [own].into_iter().chain(self.settings.iter().map(setting)).collect()
    }

    /// The component if it's wanted: `true`, or a table of settings.
    fn chosen(&'static self, given: &Value<'_>) -> Option<At<Component>> {
        let mut table = given.as_table();
        if table.is_none() && !given.boolean()?.value {
            return None;
        }
        let mut values = self.defaults();
        for (name, setting) in &self.settings {
            match table.as_mut().and_then(|table| table.value(name)) {
                Some(value) if setting.kind.accepts(&value) => {
                    if let Some(needed) = &setting.needs
                        && table.as_mut().is_some_and(|table| table.value(needed).is_none())
                    {
                        let why = Invalid::new(format!("it has no effect without `{needed}`"));
                        value.refuse(&why.hint(format!("set `{needed}`, too")));
                    }
                    values.extend(value.json().map(|value| (name.as_str(), value)));
                }
                None if setting.is_required() => {
                    let why = Invalid::new(format!("it needs `{name}`"));
                    given.refuse(&why.hint(format!("`{name}`: {}", setting.title)));
                }
                _ => {}
            }
        }
        if let Some(table) = table {
            table.finish(|_| self.settings.is_empty().then(|| format!("{} has no settings", self.name)));
        }
        Some(At { value: self.component(&values), span: given.span() })
    }

    /// The component with its default settings. What users must set remains `${NAME}`.
    pub fn by_default(&self) -> Component {
        self.component(&self.defaults())
    }

    fn defaults(&self) -> BTreeMap<&str, Json> {
        self.settings.iter().filter_map(|(name, setting)| Some((name.as_str(), setting.default.clone()?))).collect()
    }

    fn component(&self, values: &BTreeMap<&str, Json>) -> Component {
        let folder = format!("{}/", self.name);
        let files = Files::iter().filter(|path| path.starts_with(&folder) && path.ends_with(".yaml"));
        // No other setting is a list.
        let ranges = values.values().filter_map(Json::as_array).flatten();
        let files = files.map(|path| (path.to_string(), text(&path)));
        let is_left_out = |yaml: &str| {
            self.settings.iter().any(|(name, setting)| {
                setting.optional && !values.contains_key(name.as_str()) && yaml.contains(&placeholder(name))
            })
        };
        let files = files.filter(|(_, yaml)| !is_left_out(yaml));
        Component {
            name: self.name.parse().expect("the name of a folder in the catalogue"),
            version: self.version.clone(),
            kubernetes: self.kubernetes,
            files: files.map(|(path, yaml)| (path, filled(&yaml, values))).collect(),
            downloads: self.downloads.clone(),
            ports: self.ports.clone(),
            addresses: ranges.filter_map(|range| range.as_str()?.parse().ok()).collect(),
        }
    }
}

/// What stands for a setting's value.
fn placeholder(name: &str) -> String {
    format!("${{{name}}}")
}

/// Replaces `${NAME}` by values as JSON, which is also YAML. The file has the quotes around text, so that it can add to it.
fn filled(yaml: &str, values: &BTreeMap<&str, Json>) -> String {
    let fill = |part: &str| {
        let known = part.split_once('}').and_then(|(name, rest)| Some((values.get(name)?, rest)));
        let Some((value, rest)) = known else { return format!("${{{part}") };
        let json = value.to_string();
        let bare = json.strip_prefix('"').and_then(|json| json.strip_suffix('"')).unwrap_or(&json);
        format!("{bare}{rest}")
    };
    let mut parts = yaml.split("${");
    parts.next().map(str::to_owned).into_iter().chain(parts.map(fill)).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::inventory::{Places, parse};
    use crate::model::{manifest::UserSet, release::Release};
    use crate::platform::{manifests, programs::Installed};

    fn read(component: Component) -> Result<Vec<UserSet>, Vec<crate::diag::Problems>> {
        manifests::read(&[component], &[], Release::latest().kubernetes, &Installed)
    }

    #[test]
    fn every_component_is_valid_and_lists_its_images() {
        assert!(!all().is_empty());
        for offer in all() {
            let component = offer.by_default();
            let read = read(component.clone());
            let sets = read.unwrap_or_else(|problems| panic!("{}", problems[0].render(false)));
            assert!(!sets[0].objects.is_empty(), "{}", offer.name);
            let yaml: String = component.files.iter().map(|(_, yaml)| yaml.as_str()).collect();
            for image in yaml.lines().filter_map(|line| line.split_once("image: ")).map(|(_, image)| image) {
                assert!(offer.images.iter().any(|listed| listed.as_str() == image), "{}: {image}", offer.name);
            }
            for (name, setting) in &offer.settings {
                assert_eq!(yaml.contains(&placeholder(name)), setting.is_required(), "{}: {name}", offer.name);
            }
        }
    }

    /// A node can use the service accounts of its pods. With these permissions, a compromised worker could take over the cluster:
    /// a new pod can have any account and run on any node, and a new Secret can ask for any account's token.
    #[test]
    fn powerful_pods_run_only_on_control_planes() {
        let powers = [("pods", "create"), ("secrets", "create"), ("mutatingwebhookconfigurations", "patch")];
        let has = |list: &Json, text: &str| list.as_array().is_some_and(|list| list.iter().any(|one| one == text));
        let is_powerful =
            |rule: &Json| powers.iter().any(|(what, may)| has(&rule["resources"], what) && has(&rule["verbs"], may));
        let mut found = Vec::new();
        for offer in all() {
            let sets = read(offer.by_default()).unwrap();
            let objects = || sets[0].objects.iter().map(|manifest| &manifest.object);
            let is_granted = |binding: &Json| {
                let role = objects().find(|role| {
                    role["kind"] == binding["roleRef"]["kind"] && role["metadata"]["name"] == binding["roleRef"]["name"]
                });
                role.and_then(|role| role["rules"].as_array()).is_some_and(|rules| rules.iter().any(is_powerful))
            };
            for pod in objects().map(|object| &object["spec"]["template"]["spec"]) {
                let account = &pod["serviceAccountName"];
                if objects().any(|binding| binding["subjects"][0]["name"] == *account && is_granted(binding)) {
                    assert_eq!(pod["nodeSelector"], json!({"node-role.kubernetes.io/control-plane": ""}), "{account}");
                    found.extend(account.as_str().map(str::to_owned));
                }
            }
        }
        found.sort();
        assert_eq!(found, ["cert-manager", "cert-manager-cainjector", "cert-manager-webhook", "local-storage"]);
    }

    #[test]
    fn values_are_put_into_the_yaml() {
        let values = [("path", json!("/a \"b\"")), ("list", json!(["x"])), ("on", json!(true))].into();
        let yaml = "a: \"${path}/c\"\nb: ${list}\nc: \"${on}\"\nd: ${PATH}\n";
        assert_eq!(filled(yaml, &values), "a: \"/a \\\"b\\\"/c\"\nb: [\"x\"]\nc: \"true\"\nd: ${PATH}\n");
    }

    #[test]
    fn values_stay_text() {
        let values = [("a", json!("${b}")), ("b", json!("on"))].into();
        assert_eq!(filled("- \"${a}\"\n- \"${b}\"\n", &values), "- \"${b}\"\n- \"on\"\n");
        for offer in all() {
            let files = Files::iter().filter(|path| path.starts_with(&format!("{}/", offer.name)));
            let yaml: String = files.filter(|path| path.ends_with(".yaml")).map(|path| text(&path)).collect();
            for (name, _) in offer.settings.iter().filter(|(_, setting)| !matches!(setting.kind, Kind::Addresses)) {
                for (before, _) in yaml.lines().filter_map(|line| line.split_once(&placeholder(name))) {
                    assert_eq!(before.matches('"').count() % 2, 1, "{}: {name} needs quotes", offer.name);
                }
            }
        }
    }

    #[test]
    fn files_need_the_optional_settings_that_they_use() {
        let offer = all().iter().find(|offer| offer.name == "certificates").unwrap();
        let has_acme = |component: Component| component.files.iter().any(|(path, _)| path.ends_with("/acme.yaml"));
        assert!(!has_acme(offer.by_default()));
        let mut values = offer.defaults();
        values.insert("acme-email", json!("ops@example.com"));
        assert!(has_acme(offer.component(&values)));
    }

    fn components(platform: &str) -> Result<Vec<String>, String> {
        let text = format!(
            "[cluster]\nname = \"a\"\nkubernetes = \"1.31.13\"\n[platform]\n{platform}\n[[node]]\nname = \"a\"\n\
             address = \"10.0.0.1\"\nrole = \"control-plane\"\n"
        );
        let spec = parse("x.toml", &text, &Places::default()).map_err(|problems| problems.render(false))?;
        Ok(spec.components.iter().map(|component| component.name.to_string()).collect())
    }

    #[test]
    fn the_inventory_names_components() {
        assert_eq!(components(""), Ok(vec![]));
        assert_eq!(components("metrics-server = false"), Ok(vec![]));
        for wanted in ["metrics-server = true", "metrics-server = {}", "[platform.metrics-server]"] {
            assert_eq!(components(wanted), Ok(vec!["metrics-server".to_owned()]));
        }
        assert_eq!(components("local-storage = { path = \"/srv\" }"), Ok(vec!["local-storage".to_owned()]));
        let balanced = "load-balancer.addresses = [\"10.0.0.200-10.0.0.220\"]";
        assert_eq!(components(balanced), Ok(vec!["load-balancer".to_owned()]));
        let issuers = "certificates = { acme-email = \"ops@example.com\", acme-server = \"https://example.com/acme\" }";
        assert_eq!(components(issuers), Ok(vec!["certificates".to_owned()]));
        let refused = |platform| components(platform).unwrap_err();
        assert!(refused("certificates.acme-email = \"ops\"").contains("`ops` is not an email address"));
        assert!(refused("certificates.acme-server = \"acme\"").contains("not a valid URL"));
        let alone = refused("certificates.acme-server = \"https://example.com/acme\"");
        assert!(alone.contains("it has no effect without `acme-email`"), "{alone}");
        assert!(refused("load-balancer = true").contains("it needs `addresses`"));
        assert!(refused("load-balancer.addresses = [\"10.0.0.200\", \"a-b\"]").contains("`a-b` is not a range"));
        let nodes = refused("load-balancer.addresses = [\"10.0.0.0-10.0.0.9\"]");
        assert!(nodes.contains("load-balancer would give 10.0.0.1 to a Service, but a node has it"), "{nodes}");
        let pods = refused("load-balancer.addresses = [\"10.244.3.0/24\"]");
        assert!(pods.contains("the IPs of load-balancer overlap pod-cidr 10.244.0.0/16"), "{pods}");
        assert!(refused("local-storage.path = \"srv\"").contains("paths on nodes start with `/`"));
        assert!(refused("local-storage.default = 1").contains("whether volumes use it"));
        assert!(refused("metricserver = true").contains("did you mean `metrics-server`?"));
        assert!(refused("grafana = true").contains("`metrics-server`"));
        assert!(refused("metrics-server = \"yes\"").contains("expected `true` or `false`"));
        assert!(refused("metrics-server.path = \"/a\"").contains("metrics-server has no settings"));
        let twice = "metrics-server = true\n[[platform.manifests]]\nname = \"metrics-server\"\npath = \"a\"";
        assert!(refused(twice).contains("two sets of manifests are called metrics-server"));
    }
}
