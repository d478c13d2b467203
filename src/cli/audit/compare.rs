//! Compares what was read on the nodes with the checks.

use std::collections::BTreeSet;

use serde_json::Value;

use super::checks::{CHECKS, CONFIG, Check, Place, Wanted};
use crate::{
    model::{
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::observe::{ContentRead, FileSeen, Read, Seen},
    },
    render::{
        etcd::UNIT_PATH,
        static_pods::{
            Component::{self, ApiServer, Etcd},
            flags,
        },
        yaml,
    },
    ui::{AuditOutcome, AuditRow},
};

use Place::{Authorizers, Encryption, File, Files, Flag, Kubelet, Output};
use Wanted::{Among, AtLeast, Ciphers, Has, Is, IsNot, IsOrUnset, Lacks, Mode, Owner, Set, Unset};

/// Files with kubelet's flags, and the variable in each. It gets them in this order, and the last one counts.
const KUBELET_FLAGS: [(&str, &str); 2] =
    [("/var/lib/kubelet/kubeadm-flags.env", "KUBELET_KUBEADM_ARGS="), ("/etc/default/kubelet", "KUBELET_EXTRA_ARGS=")];

/// The name of the `AuthorizationConfiguration` in an observation.
const AUTHORIZERS: &str = "authorizers";

/// The files with flags or settings at this place. The first that exists counts.
fn sources(place: Place) -> Vec<String> {
    match place {
        Flag(Etcd) => vec![Etcd.manifest(), UNIT_PATH.to_owned()],
        Flag(component) => vec![component.manifest()],
        Authorizers => vec![ApiServer.manifest()],
        Kubelet(_) => vec![CONFIG.to_owned()],
        File | Files(_) | Encryption | Output(_) => Vec::new(),
    }
}

/// The command that lists mode, owner and path of everything in a folder whose name matches a pattern.
fn listing(folder: &str, pattern: &str) -> String {
    format!(r"find -L {folder} -name '{pattern}' -printf '%m %u:%g %p\n'")
}

/// What must be read on each node.
pub fn reads() -> BTreeSet<Read> {
    let file = |path| Read::File { path, content: ContentRead::Always };
    let command = |script: String| Read::Command { id: script.clone(), script };
    let of = |check: &Check| match check.place {
        File => vec![Read::File { path: check.key.to_owned(), content: ContentRead::Never }],
        Files(pattern) => vec![command(listing(check.key, pattern))],
        Output(script) => vec![command(script.to_owned())],
        place => sources(place).into_iter().map(file).collect(),
    };
    let flags = KUBELET_FLAGS.iter().map(|(path, _)| file((*path).to_owned()));
    let authorizers = Read::Command { id: AUTHORIZERS.to_owned(), script: include_str!("authorizers.sh").to_owned() };
    CHECKS.iter().flat_map(of).chain(flags).chain([authorizers]).collect()
}

/// What a check finds on a node.
struct Found {
    /// `None` if it isn't set.
    value: Option<String>,
    /// The flag and its file if it isn't set in the usual place, or one of several files.
    by: Option<String>,
}

impl Found {
    fn of(value: impl Into<String>) -> Self {
        Self { value: Some(value.into()), by: None }
    }

    fn text(&self) -> String {
        let value = self.value.as_deref().unwrap_or("not set");
        self.by.as_ref().map_or_else(|| value.to_owned(), |by| format!("{value} ({by})"))
    }
}

/// A file with settings that this node should have, but doesn't. Its checks can't run.
pub fn missing(node: &NodeSpec, seen: &Seen) -> Option<String> {
    let components = Component::ALL.into_iter().filter(|_| node.is_control_plane()).map(Flag);
    let mut all = [vec![CONFIG.to_owned()]].into_iter().chain(components.map(sources));
    all.find(|paths| paths.iter().all(|path| seen.text(path).is_none()))?.into_iter().next()
}

/// The result of each check that applies to any of these nodes.
pub fn rows(spec: &ClusterSpec, nodes: &[(&str, &Seen)]) -> Vec<AuditRow> {
    let row = |check: &Check| {
        let found: Vec<(&str, Found)> =
            nodes.iter().filter_map(|(node, seen)| Some((*node, check.found(seen)?))).collect();
        if found.is_empty() {
            return None;
        }
        let differs = |(_, found): &&(&str, Found)| !check.wanted.fits(found.value.as_deref());
        let text = |(node, found): &(&str, Found)| ((*node).to_owned(), found.text());
        let found: Vec<(String, String)> = found.iter().filter(differs).map(text).collect();
        let outcome = match (found.is_empty(), check.reason.filter(|_| !check.is_asked_for(spec))) {
            (true, _) => AuditOutcome::Passed,
            (false, Some(reason)) => AuditOutcome::Accepted(reason),
            (false, None) => AuditOutcome::Failed,
        };
        let nodes: Vec<&str> = found.iter().map(|(node, _)| node.as_str()).collect();
        let fix = (outcome == AuditOutcome::Failed).then(|| check.fix(&nodes.join(",")));
        Some(AuditRow { id: check.id, setting: check.setting(), outcome, found, fix })
    };
    CHECKS.iter().filter_map(row).collect()
}

impl Check {
    /// Whether the inventory has settings that pass this check. Then a node has no reason to deviate.
    fn is_asked_for(&self, spec: &ClusterSpec) -> bool {
        let Flag(component) = self.place else { return false };
        spec.control_planes()
            .all(|node| self.wanted.fits(flags(spec, node, component).get(self.key).map(String::as_str)))
    }

    /// What is checked, and what it should be.
    fn setting(&self) -> String {
        let key = match self.place {
            Flag(component) => format!("{} --{}", component.name(), self.key),
            Authorizers => format!("{} --{}", ApiServer.name(), self.key),
            Kubelet(_) => format!("kubelet {}", self.key.trim_start_matches('/').replace('/', ".")),
            File | Encryption | Output(_) => self.key.to_owned(),
            Files(pattern) => format!("{}/{pattern}", self.key),
        };
        match self.wanted {
            Set => format!("{key} is set"),
            Unset => format!("{key} is not set"),
            Is(value) => format!("{key} is {value}"),
            IsOrUnset(value) => format!("{key} is {value} or not set"),
            IsNot(value) => format!("{key} is not {value}"),
            Has(value) => format!("{key} has {value}"),
            Lacks(value) => format!("{key} doesn't have {value}"),
            AtLeast(value) => format!("{key} is at least {value}"),
            Among(all) => format!("{key} is {}", all.join(" or ")),
            Ciphers => format!("{key} has only strong ciphers"),
            Mode(mode) => format!("{key} has mode {mode:04o} or less"),
            Owner(owner) => format!("{key} belongs to {owner}"),
        }
    }

    /// What to do if it fails on these nodes.
    fn fix(&self, nodes: &str) -> String {
        let path = self.key;
        let change = match self.wanted {
            Mode(mode) => format!("chmod {mode:04o}"),
            Owner(owner) => format!("chown {owner}"),
            _ => {
                let tables = match self.place {
                    Kubelet(_) => "[security], [override.kubelet], or /etc/default/kubelet on the node",
                    Output(_) => "[override.kube-proxy]",
                    _ => "[security] or [override.cluster]",
                };
                return format!("run `kbootstrap up`. If it still fails, change {tables}");
            }
        };
        let command = match self.place {
            Files(pattern) => format!("find -L {path} -name '{pattern}' -exec {change} {{}} +"),
            _ => format!("{change} {path}"),
        };
        format!("run `kbootstrap exec --on {nodes} -- {command}`")
    }

    /// `None` if the node has no such program or file.
    fn found(&self, seen: &Seen) -> Option<Found> {
        match self.place {
            File => match seen.files.get(self.key)? {
                FileSeen::File { mode, owner, group, .. } | FileSeen::Directory { mode, owner, group } => {
                    Some(Found::of(self.of_file(&format!("{mode:o}"), &format!("{owner}:{group}"))))
                }
                FileSeen::Absent | FileSeen::Link { .. } | FileSeen::Other => None,
            },
            Files(pattern) => {
                let listed = seen.output(&listing(self.key, pattern))?;
                let files = listed.lines().filter_map(|line| {
                    let (mode, rest) = line.split_once(' ')?;
                    let (owner, path) = rest.split_once(' ')?;
                    Some(Found { value: Some(self.of_file(mode, owner)), by: Some(path.to_owned()) })
                });
                // One that differs, if there is any.
                files.reduce(|first, next| if self.wanted.fits(first.value.as_deref()) { next } else { first })
            }
            Encryption => {
                let file = seen.facts.kubernetes.encryption.as_ref()?.file.as_ref()?;
                file.providers.first().map(Found::of)
            }
            Output(script) => {
                let output = seen.output(script)?;
                Some(output.trim()).filter(|text| !text.is_empty()).map(Found::of)
            }
            Flag(_) | Kubelet(_) | Authorizers => {
                let text = sources(self.place).iter().find_map(|path| seen.text(path))?;
                let (value, overridden) = match self.place {
                    Kubelet(name) => (field(&text, self.key), kubelet_flag(seen, name)),
                    Authorizers => (flag(&text, self.key), authorizers(seen)),
                    _ => (flag(&text, self.key), None),
                };
                Some(overridden.unwrap_or(Found { value, by: None }))
            }
        }
    }

    /// The property of a file that this check is about.
    fn of_file(&self, mode: &str, owner: &str) -> String {
        if matches!(self.wanted, Owner(_)) { owner.to_owned() } else { format!("{mode:0>4}") }
    }
}

/// The types in the API server's `AuthorizationConfiguration`, if it has one.
fn authorizers(seen: &Seen) -> Option<Found> {
    let file: Value = yaml::read(&seen.output(AUTHORIZERS)?).ok()?;
    let types: Vec<&str> = file["authorizers"].as_array()?.iter().filter_map(|one| one["type"].as_str()).collect();
    Some(Found { value: Some(types.join(",")), by: Some("--authorization-config".to_owned()) })
}

/// A flag of kubelet, if it's set.
fn kubelet_flag(seen: &Seen, name: &str) -> Option<Found> {
    KUBELET_FLAGS.iter().rev().find_map(|(path, variable)| {
        let text = seen.text(path)?;
        let flags = text.lines().rev().find_map(|line| line.trim_start().strip_prefix(variable))?;
        // `--name value` is the same as `--name=value`.
        let flags: Vec<String> = flags.split(" --").map(|flag| flag.trim_end().replacen(' ', "=", 1)).collect();
        Some(Found { value: Some(flag(&flags.join(" --"), name)?), by: Some(format!("--{name} in {path}")) })
    })
}

/// The value of a flag in a manifest or unit, where each flag is a word. The last one counts, and one without a value is
/// `true`.
fn flag(text: &str, name: &str) -> Option<String> {
    text.split_whitespace().rev().find_map(|word| {
        let flag = word.trim_matches(['"', '\'']).strip_prefix("--")?;
        let (flag, value) = flag.split_once('=').unwrap_or((flag, "true"));
        (flag == name).then(|| value.to_owned())
    })
}

/// The value of a field in a YAML document. Lists and tables are written as in flags: `a,b` and `a=1,b=2`.
fn field(text: &str, pointer: &str) -> Option<String> {
    let text_of = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    match yaml::read::<Value>(text).ok()?.pointer(pointer)? {
        Value::Null => None,
        Value::Array(list) => Some(list.iter().map(text_of).collect::<Vec<_>>().join(",")),
        Value::Object(map) => {
            let pair = |(key, value): (&String, &Value)| format!("{key}={}", text_of(value));
            Some(map.iter().map(pair).collect::<Vec<_>>().join(","))
        }
        value => Some(text_of(value)),
    }
}

impl Wanted {
    fn fits(self, found: Option<&str>) -> bool {
        let has = |value: &str| found.is_some_and(|found| found.split(',').any(|element| element == value));
        match self {
            Set => found.is_some_and(|found| !found.is_empty()),
            Unset => found.is_none(),
            Is(value) | Owner(value) => found == Some(value),
            IsOrUnset(value) => found.is_none_or(|found| found == value),
            IsNot(value) => found != Some(value),
            Has(value) => has(value),
            Lacks(value) => !has(value),
            AtLeast(least) => found.and_then(|found| found.parse::<u32>().ok()).is_some_and(|found| found >= least),
            Among(all) => found.is_some_and(|found| all.contains(&found)),
            Ciphers => found.is_some_and(|found| found.split(',').all(is_strong)),
            Mode(most) => {
                found.and_then(|found| u32::from_str_radix(found, 8).ok()).is_some_and(|mode| mode & !most == 0)
            }
        }
    }
}

/// Whether a cipher suite has forward secrecy and detects changes of the encrypted data.
fn is_strong(suite: &str) -> bool {
    !suite.starts_with("TLS_RSA_") && (suite.contains("_GCM_") || suite.contains("_POLY1305"))
}

#[cfg(test)]
mod tests;
