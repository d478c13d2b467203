//! If the administrator's certificate has expired, commands that need the API say so.

use crate::api::Api;
use crate::hostile::{Cluster, INVENTORY, Machine};

#[test]
fn errors_name_the_expired_certificate() {
    let mut api = Api::start(|_| None);
    api.expire_admin();
    let mut cluster = Cluster::new();
    for name in ["cp1", "cp2", "cp3"] {
        cluster.add(api.joined(Machine::control_plane(name)));
    }
    // The first two take their hints from the certificates on the nodes, and these machines have none.
    for (command, hints) in [
        ("status", false),
        ("preflight", false),
        ("etcd members", true),
        ("backup --recipient age198y43p4f4pzpd0rsrdqthhhk6e7sujmguyyfkvwts049vusj6clsfe9mdt", true),
    ] {
        let words: Vec<&str> = command.split(' ').chain(["-f", INVENTORY]).collect();
        let ran = cluster.run(&words).to_string();
        assert!(ran.contains("the certificate in admin.conf expired on 2020-02-03"), "{ran}");
        assert!(!hints || ran.contains("kbootstrap certs renew"), "{ran}");
    }
}
