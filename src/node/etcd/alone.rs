//! Creates the data of an etcd cluster with one member, before that member starts: an empty one, or from a snapshot.

use crate::{
    model::spec::etcd::EtcdLayout,
    render::{self, etcd, images, static_pods::Component},
    shell,
    step::Context,
};

/// The shell functions that run etcd's programs in `$kb_bin` for this node's member.
pub fn functions(context: &Context<'_>) -> String {
    let owner = match context.spec.etcd {
        EtcdLayout::Stacked => String::new(),
        EtcdLayout::Service => format!("{0}:{0}", etcd::USER),
    };
    let functions = shell::file(
        include_str!("alone/functions.sh"),
        &[("kb_name", &context.node.name), ("kb_data", &context.spec.etcd.data_folder()), ("kb_owner", &owner)],
    );
    shell::assign(&[("kb_peer", &etcd::peer_url(context.node))]) + &functions + "\n"
}

/// The [`functions`], with the programs of the wanted image.
pub fn of_image(context: &Context<'_>) -> String {
    let image = images::of_component(context.spec, Component::Etcd);
    functions(context) + &shell::file(include_str!("alone/image.sh"), &[("kb_image", &image)]) + "\n"
}

/// Shell code that creates an empty etcd.
pub fn found(context: &Context<'_>) -> String {
    of_image(context) + include_str!("alone/found.sh")
}

/// Shell code that creates an etcd from `etcd.db` in a folder, for below the [`functions`].
pub fn from_snapshot(context: &Context<'_>, folder: &str) -> String {
    let create = shell::file(include_str!("alone/from_snapshot.sh"), &[("kb_restore", &folder)]);
    render::snapshot::etcdutl(&context.spec.image_repository) + &create + "\n"
}
