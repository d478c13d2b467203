//! End-to-end tests with real machines and real Kubernetes in the lab (`tests/lab`). They need root, and take turns
//! ([`lab::Turn`]). [`chains`] has those that run for every change. To run one suite: `tests/run e2e MODULE --long`.

#[path = "../it/blocks.rs"]
mod blocks;
mod lab;
#[path = "../it/recording.rs"]
mod recording;

mod acceptance;
mod autoscale;
mod by_hand;
mod catalogue;
mod certs;
mod chains;
mod chaos;
mod charts;
mod conformance;
mod convert;
mod docker;
mod docs;
mod drift;
mod etcd_faults;
mod expiry;
mod faults;
mod firewall;
mod fixed;
mod formation;
mod half_done;
mod jump;
mod locks;
mod login;
mod machines;
mod maintenance;
mod monitoring;
mod networks;
mod nodes;
mod old_etcd;
mod online;
mod outages;
mod own_network;
mod platform;
mod policies;
mod production;
mod proxy;
mod refusals;
mod release_files;
mod releases;
mod resolvers;
mod restore;
mod rotate_ca;
mod runtime;
mod s3;
mod schedule;
mod secrets;
mod secrets_at_rest;
mod security;
mod shared_storage;
mod shop;
mod signing_key;
mod unknown;
mod upgrade;
mod vagrant;
mod versions;
mod volumes;
mod witness;

mod lab_cluster;
mod lab_down;
mod lab_faults;
mod lab_host;
mod lab_use;
mod lab_variants;
