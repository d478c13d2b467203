//! The files with policies that API servers read when they start. Every change that starts an API server writes them first.

use crate::{
    model::{
        spec::cluster::ClusterSpec,
        state::observe::Read,
        value::{hex::sha256, mode::Mode},
    },
    render::security,
    step::{Context, write},
};

/// The name of the files' digests in an observation.
const DIGESTS: &str = "policies";

pub fn read() -> Read {
    let script = format!("sha256sum {}/*.yaml 2> /dev/null || :", security::POLICIES);
    Read::Command { id: DIGESTS.to_owned(), script }
}

/// The wanted files that this control plane lacks, or that have another content.
pub fn missing(context: &Context<'_>) -> Vec<String> {
    let Some(there) = context.seen.output(DIGESTS) else { return Vec::new() };
    let is_there = |path: &str, text: &str| {
        let line = format!("{}  {path}", sha256(text.as_bytes()));
        there.lines().any(|other| other == line)
    };
    let policies = security::policies(context.spec).into_iter();
    policies.filter(|policy| !is_there(&policy.path, &policy.text)).map(|policy| policy.path).collect()
}

/// Shell code that writes them. Files with other names stay, because older manifests use them.
pub fn write(spec: &ClusterSpec) -> String {
    let put = |policy: security::Policy| {
        write::put(&policy.path, write::Source::Text(&policy.text), Mode::PRIVATE, write::ROOT) + "\n"
    };
    security::policies(spec).into_iter().map(put).collect()
}
