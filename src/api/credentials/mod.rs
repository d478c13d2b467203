//! Kubeconfigs and client certificates, for kbootstrap and for people.

pub(super) mod admin_conf;
pub(super) mod kubeconfig;
pub(super) mod user_certificate;
