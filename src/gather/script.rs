//! Compiles one observation script per node from the pieces in `facts`. Pure.
//!
//! The answer is one line, `NONCE observed 0 BASE64`, whatever banners and profiles print around it. A single `base64` process
//! encodes all sections.

use super::ask::Ask;
use crate::{
    facts::{
        clock, commands, control_plane, disks, encryption, etcd_member, files, firewall, hardware, identity,
        kubernetes, links, listing, modules, os, packages, ports, runs,
        section::{self, END},
        sysctls, texts, units,
    },
    shell,
};

/// Name of the frame.
pub const FRAME: &str = "observed";

/// The section with `/etc/kubernetes/admin.conf`.
pub const ADMIN_CONF: &str = "admin.conf";

/// The complete script. The nonce is random hex, new for each run of a script.
pub fn compile(ask: &Ask, nonce: &str) -> String {
    let parts = [
        ("kb_begin_clock", clock::begin()),
        ("kb_end_clock", clock::end()),
        ("kb_has_control_plane", control_plane::condition()),
        ("kb_ask_control_plane", control_plane::command()),
        ("kb_read_all", reads(ask)),
    ];
    let functions: String = parts.iter().map(|(name, body)| shell::function(name, body)).collect();
    let look = shell::file(
        include_str!("script.sh"),
        &[
            ("kb_nonce", &nonce),
            ("kb_frame", &FRAME),
            ("kb_control_plane_section", &control_plane::NAME),
            ("kb_end_section", &END),
        ],
    );
    shell::wrap(&[section::prelude(nonce), functions, look].join("\n"))
}

fn reads(ask: &Ask) -> String {
    let own = [os::TEXTS, identity::TEXTS, hardware::TEXTS, firewall::TEXTS, kubernetes::TEXTS, runs::TEXTS];
    let sysctls: Vec<String> = ask.sysctls.iter().map(|name| sysctls::path(name)).collect();
    let texts = own.into_iter().flatten().copied().chain(sysctls.iter().map(String::as_str));
    let admin_conf = match ask.admin_conf {
        true => {
            format!("[ ! -e /etc/kubernetes/admin.conf ] || {{ cat /etc/kubernetes/admin.conf; _s {ADMIN_CONF} $?; }}")
        }
        false => String::new(),
    };
    let parts = [
        texts::command(texts),
        os::command(),
        listing::command(),
        encryption::command(),
        etcd_member::command(),
        runs::command(),
        disks::command(),
        links::command(),
        ports::command(),
        firewall::command(),
        units::command(names(&ask.units)),
        packages::command(names(&ask.packages)),
        modules::command(names(&ask.modules)),
        files::command(&ask.files),
        commands::command(ask.commands.iter().map(|(_, script)| script.as_str())),
        admin_conf,
    ];
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    parts.join("\n")
}

/// The names in the form that the facts use.
pub fn names(set: &std::collections::BTreeSet<String>) -> impl Iterator<Item = &str> {
    set.iter().map(String::as_str)
}
