//! The virtual IP on a control plane: keepalived, and the address in the API server's certificate.

use std::net::{IpAddr, SocketAddr};

use super::{certificates, kubeadm};
use crate::{
    model::{
        run::{
            op::Op,
            plan::{Change, Verdict},
            step::{Content, File, Service, ServiceState, Watch},
        },
        state::{
            facts::Link,
            observe::{ContentRead, Read, Seen},
        },
        value::{mode::Mode, net::Cidr},
    },
    pki,
    render::virtual_ip::{self as render, CHECK_PATH, CONFIG_PATH, UNIT, UNIT_PATH},
    shell,
    step::{Context, file, op, service, write},
};

const PATHS: [&str; 3] = [CONFIG_PATH, CHECK_PATH, UNIT_PATH];
const CERTIFICATE: &str = "/etc/kubernetes/pki/apiserver.crt";

pub fn reads() -> Vec<Read> {
    let files = PATHS.map(|path| Read::File { path: path.to_owned(), content: ContentRead::Always });
    let unknown = PATHS.map(|path| Watch { path: path.to_owned(), wanted: None });
    [files.into(), service::reads(&unit(unknown.into())), vec![certificates::read()]].concat()
}

fn unit(watches: Vec<Watch>) -> Service {
    Service { unit: UNIT.to_owned(), state: ServiceState::Running, watches, reload: true, check: None }
}

/// The preflight check: the address is in the subnet, and no other machine has it.
pub fn judge_free(context: &Context<'_>) -> Verdict {
    let Some(ip) = context.spec.endpoint.virtual_ip else { return Verdict::Satisfied };
    // Another check refuses a node without its own IP.
    if let Some(link) = link(context, ip).filter(|link| !is_on(link, ip)) {
        return op::refused(
            format!("the virtual IP {ip} isn't in the subnet of {} ({})", link.name, link.addresses.join(", ")),
            "choose a free IP in the subnet that all control planes share. Without one, use your own load balancer",
        );
    }
    if context.seen.facts.has_address(&ip) && !is_configured(context.seen, ip) {
        return op::refused(
            format!("this machine already has the virtual IP {ip}, but not from kbootstrap"),
            "stop the program that holds it, such as your own keepalived or kube-vip, or choose another IP",
        );
    }
    // The holder checks itself.
    let is_control_plane = |name| context.spec.node(name).is_some_and(|node| node.is_control_plane());
    let is_held = context.facts.iter().any(|(name, facts)| is_control_plane(name) && facts.has_address(&ip));
    if is_held || is_configured(context.seen, ip) {
        return Verdict::Satisfied;
    }
    let script =
        shell::file(include_str!("virtual_ip/free.sh"), &[("kb_ip", &ip), ("kb_address", &SocketAddr::new(ip, 9))]);
    Verdict::Probe(vec![op::node("probe.virtual-ip", format!("check that {ip} is free"), script, 30)])
}

/// Whether the node's keepalived is set up for this address.
pub fn is_configured(seen: &Seen, ip: IpAddr) -> bool {
    seen.text(CONFIG_PATH).is_some_and(|text| text.contains(&format!(" {ip}/")))
}

/// The node gives the address up, and doesn't take it again.
pub fn stop() -> Op {
    op::node("virtual-ip.stop", "stop keepalived", disable(), op::QUICK_S)
}

fn disable() -> String {
    format!("if [ -e {UNIT_PATH} ]; then systemctl -q disable --now {UNIT}; fi")
}

pub fn judge(context: &Context<'_>) -> Verdict {
    let Some(ip) = context.spec.endpoint.virtual_ip else { return removal(context) };
    // The name goes into keepalived's configuration.
    let is_plain = |link: &&Link| link.name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    let Some(link) = link(context, ip).filter(is_plain) else {
        return op::refused(
            format!("no network interface can have the virtual IP {ip}"),
            "check `node-ip` of this node",
        );
    };
    let texts = [render::config(context.spec, context.node, ip, &link.name), render::check(), render::unit(ip)];
    let wanted = PATHS.into_iter().zip(texts.map(Content::Text));
    let (mut verdicts, mut watches) = (vec![certificate(context, ip)], Vec::new());
    for (path, content) in wanted.map(|(path, content)| (path.to_owned(), content)) {
        watches.push(Watch { path: path.clone(), wanted: Some(content.clone()) });
        verdicts.push(file::judge(&File { path, content, mode: Mode::PUBLIC, owner: write::ROOT.to_owned() }, context));
    }
    verdicts.push(service::judge(&unit(watches), context));
    let mut all = Change::default();
    for verdict in verdicts {
        match verdict {
            Verdict::Satisfied => {}
            Verdict::Change(change) => {
                all.diff.extend(change.diff);
                all.ops.extend(change.ops);
                all.disrupts = all.disrupts.or(change.disrupts);
            }
            other => return other,
        }
    }
    if all.ops.is_empty() { Verdict::Satisfied } else { Verdict::Change(all) }
}

/// The network interface with the node's IP of the same family.
fn link<'a>(context: &Context<'a>, ip: IpAddr) -> Option<&'a Link> {
    context.seen.facts.link_with(&render::own_ip(context.node, ip)?)
}

fn is_on(link: &Link, ip: IpAddr) -> bool {
    link.addresses.iter().any(|address| Cidr::around(address).is_some_and(|subnet| subnet.contains(ip)))
}

/// kubeadm gives a new control plane a certificate with the address. A running one gets another certificate.
fn certificate(context: &Context<'_>, ip: IpAddr) -> Verdict {
    let said = context.seen.output(certificates::ASKED).unwrap_or_default();
    let found = certificates::files(&said).find(|(path, _)| *path == CERTIFICATE).and_then(|(_, found)| found.ok());
    if !context.seen.facts.kubernetes.is_whole_control_plane() || found.is_none_or(|found| found.ips.contains(&ip)) {
        return Verdict::Satisfied;
    }
    if context.ca_crt.is_some_and(pki::is_bundle) {
        return op::refused(
            "the API server needs a certificate for the virtual IP, but the cluster's CAs are being rotated",
            "finish the rotation first: `kbootstrap certs rotate-ca`",
        );
    }
    let config = shell::function("kb_write_config", &kubeadm::config_file(context));
    let script = kubeadm::no_token() + &config + &shell::file(include_str!("virtual_ip/certificate.sh"), &[]);
    let issue = op::node("certs.api-server", "issue the API server's certificate again", script, op::QUICK_S);
    op::change(vec![format!("~ {CERTIFICATE}: also valid for {ip}")], vec![issue])
}

fn removal(context: &Context<'_>) -> Verdict {
    if !PATHS.iter().any(|path| context.seen.has_file(path)) {
        return Verdict::Satisfied;
    }
    let script = [
        disable(),
        format!("rm -f {} {}/{UNIT}", PATHS.join(" "), write::STAMPS),
        "systemctl daemon-reload".to_owned(),
    ];
    Verdict::Change(Change {
        diff: vec![format!("- {UNIT}")],
        ops: vec![op::node("virtual-ip.remove", "stop keepalived", script.join("\n"), op::QUICK_S)],
        disrupts: Some("clients can no longer use the virtual IP".to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::FileSeen,
        step::testing::{World, change, kinds, reason},
    };

    fn world(ip: Option<&str>) -> World {
        let mut world = World::live("cp1");
        world.spec.endpoint.virtual_ip = ip.map(|ip| ip.parse().unwrap());
        world.seen.facts.links =
            vec![Link { name: "ens3".into(), addresses: vec!["10.0.0.11/24".into()], ..Link::default() }];
        world.seen.files.extend(PATHS.map(|path| (path.to_owned(), FileSeen::Absent)));
        world
    }

    #[test]
    fn address_must_be_in_the_subnet_and_free() {
        assert!(reason(world(Some("10.0.1.10")).judge("cp1", judge_free)).contains("isn't in the subnet of ens3"));
        let mut world = world(Some("10.0.0.10"));
        assert!(matches!(world.judge("cp1", judge_free), Verdict::Probe(_)));
        let holder = Link { addresses: vec!["10.0.0.10/32".into()], ..Link::default() };
        world.facts.values_mut().next().unwrap().links.push(holder.clone());
        assert!(matches!(world.judge("cp2", judge_free), Verdict::Satisfied));
        world.seen.facts.links.push(holder);
        assert!(reason(world.judge("cp1", judge_free)).contains("not from kbootstrap"));
        world.file(CONFIG_PATH, " 10.0.0.10/32");
        assert!(matches!(world.judge("cp1", judge_free), Verdict::Satisfied));
    }

    #[test]
    fn keepalived_comes_and_goes_with_the_key() {
        let added = change(world(Some("10.0.0.10")).judge("cp1", judge));
        assert_eq!((kinds(&added).last(), added.disrupts.as_ref()), (Some(&"service.run"), None));
        let mut world = world(None);
        assert!(matches!(world.judge("cp1", judge), Verdict::Satisfied));
        world.file(UNIT_PATH, "");
        assert_eq!(kinds(&change(world.judge("cp1", judge))), ["virtual-ip.remove"]);
    }
}
