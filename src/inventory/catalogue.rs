//! The catalogue: components that `[platform]` can install. Each is a folder in `playbooks/platform`, without any code.

mod git;
mod setting;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::Value as Json;

use super::Places;
use super::keys::{Class, Key};
use crate::diag::toml::{At, Table, Value};
use crate::model::platform::component::{Component, Download, Support, files};
use crate::model::value::image::ImageRef;
use crate::model::value::invalid::Invalid;
use crate::model::value::name::{Namespace, SetName};
use setting::Setting;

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
    /// Where its Secret belongs, if settings name files.
    pub namespace: Option<Namespace>,
    #[serde(default)]
    pub secret: SecretLayout,
    /// All images that it runs.
    pub images: Vec<ImageRef>,
    /// TCP and UDP ports that its pods need between nodes.
    #[serde(default)]
    ports: Vec<u16>,
    #[serde(default, rename = "download")]
    pub downloads: Vec<Download>,
    #[serde(default)]
    needs: Vec<Need>,
    /// Optional settings of which it needs at least one.
    #[serde(default, rename = "one-of")]
    one_of: Vec<String>,
    #[serde(default)]
    settings: BTreeMap<String, Setting>,
}

/// What a program expects of the component's Secret, if it reads that through the API.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SecretLayout {
    pub labels: BTreeMap<String, String>,
    /// Keys in the Secret, by setting. Settings with text are added to those that name files.
    pub keys: BTreeMap<String, String>,
}

/// Another component that must be in the inventory, and is applied first.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Need {
    component: SetName,
    /// A setting that makes it optional.
    unless: Option<String>,
    /// A value of that setting which doesn't.
    except: Option<String>,
    /// It's only applied first, if the inventory has it.
    #[serde(default)]
    optional: bool,
}

/// All components, by name.
///
/// # Panics
/// Never: a test reads them.
pub fn all() -> &'static [Offer] {
    static ALL: LazyLock<Vec<Offer>> = LazyLock::new(|| {
        let offer = |name: String| {
            let text = files::text(&format!("{name}/component.toml")).unwrap_or_default();
            let offer: Offer = toml::from_str(&text).unwrap_or_else(|why| panic!("{name}: {why}"));
            Offer { name, ..offer }
        };
        files::names().into_iter().map(offer).collect()
    });
    &ALL
}

pub fn find(name: &str) -> Option<&'static Offer> {
    all().iter().find(|offer| offer.name == name)
}

/// The inventory keys of all components.
pub fn keys() -> &'static [Key] {
    static KEYS: LazyLock<Vec<Key>> = LazyLock::new(|| all().iter().flat_map(Offer::keys).collect());
    &KEYS
}

/// The components that `[platform]` names.
pub(super) fn chosen(table: &mut Table<'_>, places: &Places) -> Vec<At<Component>> {
    let is_wanted = |given: &Value<'_>| given.as_table().is_some() || given.boolean().is_some_and(|it| it.value);
    let given = |offer: &'static Offer| Some((offer, table.value(&offer.name).filter(is_wanted)?));
    let wanted: Vec<(&Offer, Value<'_>)> = all().iter().filter_map(given).collect();
    let names: Vec<&str> = wanted.iter().map(|(offer, _)| offer.name.as_str()).collect();
    wanted.iter().map(|(offer, given)| At { value: offer.chosen(given, &names, places), span: given.span() }).collect()
}

impl Offer {
    fn keys(&'static self) -> Vec<Key> {
        // They live as long as the catalogue.
        let key = |path: String, default, doc| Key { path: path.leak(), class: Class::Live, default, doc };
        let setting = |(name, setting): (&String, &'static Setting)| {
            let none = if setting.optional || setting.choices().is_some() { "none" } else { "" };
            let default = setting.default.as_ref().map_or(none, |value| &*value.to_string().leak());
            key(format!("platform.{}.{name}", self.name), default, &setting.title)
        };
        let own = key(format!("platform.{}", self.name), "false", &self.title);
        let doc = "entries of [[platform.manifests]] to apply first, such as a storage driver";
        let needs = self.takes_needs().then(|| key(format!("platform.{}.needs", self.name), "none", doc));
        [own].into_iter().chain(self.settings.iter().map(setting)).chain(needs).collect()
    }

    /// Whether it needs this other component, if the inventory has that.
    pub fn needs(&self, name: &SetName) -> bool {
        self.needs.iter().any(|need| need.component == *name)
    }

    /// Whether this setting belongs to another choice than the component's.
    pub fn ignores(&self, setting: &str, component: &Component) -> bool {
        self.settings.get(setting).is_some_and(|it| it.applies(&self.settings, component) == Some(false))
    }

    /// Whether users can replace what it needs with something of their own.
    fn takes_needs(&self) -> bool {
        self.needs.iter().any(|need| need.unless.is_some())
    }

    /// The component for `true`, or for a table of settings. `wanted` are all components of the inventory.
    fn chosen(&'static self, given: &Value<'_>, wanted: &[&str], places: &Places) -> Component {
        let mut table = given.as_table();
        let value = |name: &'static String| Some((name.as_str(), table.as_mut()?.value(name)?));
        let values: BTreeMap<&str, Value<'_>> = self.settings.keys().filter_map(value).collect();
        let mut component = self.by_default();
        // Choices are read before the settings that belong to them.
        let (common, special): (Vec<_>, Vec<_>) = self.settings.iter().partition(|(_, it)| it.choices().is_none());
        for (name, setting) in common.into_iter().chain(special) {
            let applies = setting.applies(&self.settings, &component);
            let with = setting.choices().map(|choices| format!(" with {choices}")).unwrap_or_default();
            if applies == Some(false) {
                component.settings.insert(name.clone(), Json::Null);
                if let Some(value) = values.get(name.as_str()) {
                    value.refuse(&Invalid::new(format!("it only has an effect{with}")).hint("remove it"));
                }
                continue;
            }
            let Some(value) = values.get(name.as_str()) else {
                if self.one_of.contains(name) {
                    component.settings.insert(name.clone(), Json::Null);
                } else if setting.is_required() && applies.is_some() {
                    let why = Invalid::new(format!("it needs `{name}`{with}"));
                    given.refuse(&why.hint(format!("`{name}`: {}", setting.title)));
                }
                continue;
            };
            for needed in setting.needs.iter().filter(|needed| !values.contains_key(needed.as_str())) {
                let why = Invalid::new(format!("it has no effect without `{needed}`"));
                value.refuse(&why.hint(format!("set `{needed}`, too")));
            }
            setting.check_protocol(value, &values);
            setting.read(name, value, places, &mut component);
        }
        if !self.one_of.is_empty() && !self.one_of.iter().any(|name| values.contains_key(name.as_str())) {
            let hint = format!("set `{}`", self.one_of.join("` or `"));
            given.refuse(&Invalid::new("it has no effect without settings").hint(hint));
        }
        for Need { component: needed, unless, except, optional } in &self.needs {
            let other = unless.as_deref().and_then(|setting| values.get(setting));
            if wanted.contains(&needed.as_str()) {
                component.needs.push(needed.clone());
            } else if !optional && other.is_none_or(|value| except.is_some() && value.as_text() == except.as_deref()) {
                let or =
                    unless.as_ref().map(|setting| format!(", or set `{}.{setting}`", self.name)).unwrap_or_default();
                let why = Invalid::new(format!("it needs the component {needed}"));
                given.refuse(&why.hint(format!("add `{needed} = true` to [platform]{or}")));
            }
        }
        if let Some(mut table) = table {
            if self.takes_needs() {
                component.needs.extend(table.one_or_more("needs").into_iter().map(|it| it.value));
            }
            table.finish(|_| self.settings.is_empty().then(|| format!("{} has no settings", self.name)));
        }
        component
    }

    /// The component with its default settings. What users must set is `${NAME}`.
    ///
    /// # Panics
    /// Never: a test does this with all of them.
    pub fn by_default(&self) -> Component {
        let value = |(name, setting): (&String, &Setting)| {
            let is_needed = !setting.optional || self.one_of.first() == Some(name);
            let missing = if is_needed { setting.placeholder(name) } else { Json::Null };
            (name.clone(), setting.default.clone().unwrap_or(missing))
        };
        Component {
            name: self.name.parse().expect("the name of a folder in the catalogue"),
            version: self.version.clone(),
            kubernetes: self.kubernetes,
            settings: self.settings.iter().map(value).collect(),
            secrets: Vec::new(),
            needs: Vec::new(),
            downloads: self.downloads.clone(),
            ports: self.ports.clone(),
            addresses: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::inventory::{Places, parse};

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

    #[test]
    fn settings_have_types() {
        let with = |setting: &str| components(&format!("local-storage = true\nmonitoring = {{ {setting} }}"));
        assert!(with("retention = '2w', disk-gib = 20, storage-class = 'fast.example', slack-url-file = 'a'").is_ok());
        let mail = "email-to = 'a@example.com', email-from = 'b@example.com'";
        assert!(with(&format!("{mail}, smtp-server = '[fd00::1]:25'")).is_ok());
        for (setting, why) in [
            ("retention = '15'", "isn't a number of hours, days, weeks or years"),
            ("retention = '23h'", "at least one day"),
            ("retention = '101y'", "at most 100 years"),
            ("disk-gib = '10Gi'", "expected an integer"),
            ("disk-gib = 1", "is not between 2 and"),
            ("storage-class = 'Fast'", "Fast"),
            ("slack-url-file = 'https://example.com/T0'", "save the URL in a file"),
            ("slack-url-file = ['a', 'b']", "expected a string"),
            (mail, "no effect without `smtp-server`"),
            (&format!("{mail}, smtp-server = 'example.com'"), "must end with a port"),
            ("smtp-user = \"a\\nb\"", "one line"),
        ] {
            let refused = with(setting).unwrap_err();
            assert!(refused.contains(why), "{setting}: {refused}");
        }
    }

    #[test]
    fn settings_belong_to_choices() {
        let with = |settings: &str| components(&format!("dns = {{ {settings} }}"));
        let aws = "provider = 'route53', access-key-id-file = 'a', secret-access-key-file = 'b'";
        assert_eq!(with(&format!("{aws}, zones = ['a.example', 'b.example']")), Ok(vec!["dns".to_owned()]));
        for (more, why) in [
            ("zones = []", "at least one name"),
            ("zones = 'a.example'", "expected a list"),
            ("zones = ['10.0.0.1']", "is an IP"),
            ("zones = ['a.example', 'a.example']", "is listed twice"),
            ("zones = ['a.example'], zone-type = 'privat'", "did you mean `private`?"),
            ("zones = ['a.example'], tsig-key = 'a'", "it only has an effect with `provider = \"rfc2136\"`"),
        ] {
            let refused = with(&format!("{aws}, {more}")).unwrap_err();
            assert!(refused.contains(why), "{more}: {refused}");
        }
        let missing = with("provider = 'rfc2136', zones = ['a.example']").unwrap_err();
        assert!(missing.contains("it needs `server` with `provider = \"rfc2136\"`"), "{missing}");
        assert!(!missing.contains("access-key"), "{missing}");
        let unknown = with("provider = 'cloudflare', zones = ['a.example'], tsig-key = 'a'").unwrap_err();
        assert!(unknown.contains("known values: rfc2136, route53"), "{unknown}");
        assert!(!unknown.contains("it needs") && !unknown.contains("an effect"), "{unknown}");
    }

    #[test]
    fn settings_of_a_repository_fit_its_protocol() {
        let refused = |settings: &str| components(&format!("gitops = {{ {settings} }}")).unwrap_err();
        let (ssh, https) = ("repository = 'git@example.com:a'", "repository = 'https://example.com/a'");
        assert!(refused(ssh).contains("SSH needs `key-file`"));
        assert!(refused(&format!("{ssh}, key-file = 'a'")).contains("SSH needs `known-hosts-file`"));
        assert!(refused(&format!("{ssh}, token-file = 'a'")).contains("only with HTTPS"));
        assert!(refused(&format!("{https}, key-file = 'a'")).contains("only with SSH"));
        let login = refused("repository = 'https://me:hunter2@example.com/a'");
        assert!(login.contains("a login in the URL") && !login.contains("hunter2"), "{login}");
    }

    #[test]
    fn policies_leave_our_namespaces_alone() {
        assert!(
            components("policies = { registries = ['ghcr.io/a', 'example.com:5000'], isolate = ['shop'] }").is_ok()
        );
        for (policies, why) in [
            ("true", "set `registries` or `isolate`"),
            ("{ isolate = ['kube-system'] }", "so that repairs always work"),
            ("{ registries = ['nginx'] }", "is not a registry"),
            ("{ registries = ['ghcr.io/a/*'] }", "is not an image repository"),
        ] {
            let refused = components(&format!("policies = {policies}")).unwrap_err();
            assert!(refused.contains(why), "{policies}: {refused}");
        }
    }

    #[test]
    fn the_pod_network_is_never_isolated() {
        let own = "[network]\nkind = 'none'\n\
                   [[platform.manifests]]\nname = 'a'\npath = 'a'\nnamespace = 'net'\nphase = 'pod-network'";
        for name in ["net", "calico-system"] {
            let policies = format!("policies.isolate = ['{name}']");
            assert!(components(&policies).is_ok());
            let refused = components(&format!("{policies}\n{own}")).unwrap_err();
            assert!(refused.contains("the pod network runs there"), "{refused}");
        }
    }

    #[test]
    fn components_need_others() {
        let alone = components("logs = true").unwrap_err();
        assert!(alone.contains("add `local-storage = true` to [platform], or set `logs.storage-class`"), "{alone}");
        assert!(components("logs.storage-class = 'fast'").is_ok());
        assert!(components("logs.storage-class = 'local'").is_err());
        let after = |entry: &str| {
            components(&format!(
                "logs = {{ storage-class = 'fast', needs = 'csi' }}\n[[platform.manifests]]\npath = 'a'\n{entry}"
            ))
        };
        assert!(after("name = 'csi'").is_ok());
        assert!(after("name = 'web'").unwrap_err().contains("logs needs csi, but no entry has this name"));
        assert!(
            after("name = 'csi'\nneeds = 'logs'").unwrap_err().contains("no component or earlier entry is called logs")
        );
    }
}
