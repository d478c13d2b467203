//! Checks whether the components of the new version accept their flags.

use crate::{
    model::run::op::Op,
    render::{
        images,
        static_pods::{Component, flags},
    },
    shell::{quote, words},
    step::{Context, op},
};

const TRY_S: u32 = 180;

/// Asks each new component of a control plane for its version, with all flags of its manifest: it reports removed flags
/// and feature gates before it prints the version. The image is only mounted, and nothing is started.
pub fn try_flags(context: &Context<'_>) -> Op {
    let mut commands = vec![include_str!("flags.sh").to_owned()];
    for component in Component::ALL {
        let image = images::of_component(context.spec, component).to_string();
        let all = flags(context.spec, context.node, component);
        let all: Vec<String> = all.iter().map(|(flag, value)| format!("--{flag}={value}")).collect();
        commands.push(format!("kb_try {} {} {}", quote(&image), component.name(), words(&all)));
    }
    let script = commands.join("\n");
    op::node("flags.try", "check that the new components accept their flags".to_owned(), script, TRY_S)
}
