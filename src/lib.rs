//! kbootstrap creates and maintains highly available Kubernetes clusters on Ubuntu and Debian machines, over SSH.
//!
//! # How `kbootstrap up` runs
//!
//! ```text
//! kbootstrap.toml ──► ClusterSpec ─┐
//! playbooks/*.toml ─► Playbook ────┼─► steps per node ─┐
//!                                  │                   ├─► Plan ─► show ─► confirm ─► run ─► observe again
//! nodes ◄── one script each ──► Facts + Observations ──┘                               │
//! API   ◄── client over SSH ──► Cluster                                                └─► events ─► screen, journal, report
//! ```
//!
//! 1. `cli/up.rs` reads the options, `inventory` and `playbook` read the files. `plan::expand` makes the steps of each node.
//! 2. `engine` observes all machines (with `gather` and the parsers in `facts`) and the API (with `api`).
//! 3. `engine/workflows/up.rs` has `plan` compare the wanted state with the observed one. That asks `step`, `node` and `cluster`
//!    for a verdict on each step: satisfied, a change with its ops, or refused with a reason. All of this is pure: no clock, no
//!    files, no network.
//!    `plan::check` refuses a plan whose gates allow an unsafe order.
//! 4. `engine` takes the locks, observes again, asks the operator to confirm, and runs the plan. Ops on nodes run in batches
//!    (`exec`, over `transport`), ops on the API in `api::ops`. `ui` shows the events.
//! 5. `engine` observes once more. Any remaining difference is an error.
//!
//! The wanted state, the observed state, the plan and its effects are separate types. There is no state file: after a crash,
//! the same command observes the machines and continues.
//!
//! # Where each feature is
//!
//! Paths are in `src`, apart from those in `playbooks`. A command that changes a cluster also has a file in
//! `engine/workflows/`.
//!
//! | feature | start with | then |
//! | --- | --- | --- |
//! | up, plan | `cli/up.rs`, `cli/plan.rs`, `engine/workflows/up.rs` | `plan/build.rs`, `playbooks/up.toml`, `node/init.rs`, `node/join.rs`, `node/promote.rs` |
//! | preflight | `cli/preflight.rs`, `engine/preflight.rs` | `step/assert/`, `step/probe.rs` |
//! | packages, release files | `step/repository.rs`, `step/repository/source.rs` | `step/repository/files.rs`, `model/kubernetes/files.rs`, `step/packages.rs` |
//! | check --online | `cli/check/online.rs`, `platform/online.rs` | `platform/artifacts/needed.rs`, `platform/online/` |
//! | init, imports | `cli/init.rs` | `inventory/new.rs`, `inventory/import/` |
//! | SSH, ssh, exec | `cli/ssh.rs`, `cli/exec.rs` | `model/connection/`, `inventory/ssh_config.rs`, `transport/ssh/` |
//! | kubeconfig | `cli/kubeconfig.rs` | `api/credentials/` |
//! | status | `cli/status.rs` | `plan/damage.rs`, `api/state/`, `api/ops/condition.rs` |
//! | node, reset | `cli/node/`, `cli/reset.rs` | `plan/remove.rs`, `plan/fence.rs`, `plan/reset.rs`, `node/leave.rs`, `api/ops/leave.rs` |
//! | upgrade | `cli/upgrade.rs` | `plan/upgrade/`, `plan/roll/`, `node/upgrade/`, `api/maintenance/` |
//! | patch, reboot | `cli/maintain.rs` | `plan/patch.rs`, `plan/reboot.rs`, `plan/roll/`, `node/patch.rs`, `node/reboot.rs` |
//! | drains | `cli/drain.rs` | `model/kubernetes/drain.rs`, `api/ops/drain.rs` |
//! | etcd, witness | `cli/etcd/` | `plan/layout.rs`, `plan/repair.rs`, `plan/recover.rs`, `plan/convert/`, `plan/defrag.rs`, `node/etcd/`, `render/etcd.rs` |
//! | certificates | `cli/certs/` | `plan/expiry.rs`, `plan/renew.rs`, `plan/rotate/`, `pki/`, `node/renew.rs`, `node/rotate/` |
//! | encryption | `cli/secrets/` | `plan/encryption.rs`, `node/encryption.rs`, `api/ops/encryption.rs` |
//! | backup, restore | `cli/backup.rs`, `cli/restore.rs` | `model/storage/`, `plan/restore.rs`, `backup/`, `render/schedule.rs`, `node/restore.rs` |
//! | volumes | `cli/volume.rs` | `plan/volumes.rs`, `node/volumes.rs`, `render/volumes.rs`, `api/storage/` |
//! | API endpoint | `render/endpoint.rs`, `render/virtual_ip.rs` | `node/virtual_ip.rs` |
//! | pod network, DNS | `render/network/`, `render/coredns.rs` | `cluster/network.rs`, `cluster/coredns.rs` |
//! | firewall | `plan/firewall.rs`, `render/firewall.rs` | `facts/firewall.rs` |
//! | platform components | `cli/platform/` | `inventory/catalogue.rs`, `playbooks/platform/`, `platform/components.rs` |
//! | manifests, charts | `platform/manifests/`, `cluster/manifests.rs` | `platform/programs/helm.rs`, `api/platform/` |
//! | monitoring, logs | `cli/open.rs`, `cli/logs.rs` | `playbooks/platform/monitoring/`, `playbooks/platform/logs/`, `platform/servers/`, `node/metrics.rs` |
//! | GitOps | `playbooks/platform/gitops/` | `inventory/catalogue/git.rs` |
//! | policies | `playbooks/platform/policies/` | `model/platform/policies.rs` |
//! | hardening, audit | `cli/audit/` | `render/security.rs`, `node/policies.rs` |
//! | scan | `cli/scan.rs` | `model/platform/scan.rs`, `platform/programs/trivy.rs` |
//! | cost | `cli/cost.rs` | `plan/capacity/cost.rs`, `api/capacity/load.rs` |
//! | autoscale | `cli/autoscale.rs` | `plan/capacity/`, `model/capacity/`, `platform/programs/machines.rs`, `api/capacity/` |
//! | runs, report | `cli/runs.rs`, `cli/report.rs` | `engine/run/journal.rs`, `ui/report.rs` |
//!
//! # Where to add things
//!
//! | to add | start in |
//! | --- | --- |
//! | a command | `cli/NAME.rs` for its options, `engine/workflows/NAME.rs` for its runs, `plan/NAME.rs` for its plan |
//! | a step on every machine (a package, a file, a service) | `playbooks/up.toml`, without any code |
//! | a new type of step | `step/NAME.rs` |
//! | something that kubeadm, the kubelet or etcd need on a machine | `node/NAME.rs` |
//! | an object in the cluster | `cluster/NAME.rs`, with its YAML from `render/` |
//! | a component of the platform | `playbooks/platform/NAME/`, without any code |
//! | a source of manifests | `platform/` |
//! | an inventory key | `inventory/keys.rs`, then follow the compiler errors |
//! | a Kubernetes version | `model/kubernetes/release.rs`, and its checksums in `model/kubernetes/checksums.txt` |
//!
//! The modules below are listed in rows. Each may import only modules of the rows above it, which `tests/it/imports.rs` checks.

// row 1: pure types
pub mod model;
// row 2: errors, shell text, and reading files and YAML
pub mod diag;
pub mod error;
pub mod input;
pub mod shell;
pub mod yaml;
// row 3: parsers and renderers for inventories, playbooks, observations and files
pub mod facts;
pub mod inventory;
pub mod pki;
pub mod playbook;
pub mod render;
// row 4: playbook steps: how to observe each, and the ops that change it
pub mod step;
// row 5: objects in the Kubernetes API
pub mod cluster;
// row 6: Kubernetes on one machine
pub mod node;
// row 7: pure planning
pub mod plan;
// row 8: access to a node: observe, probe, or change it
pub mod transport;
// row 9: work on many nodes, and the manifests of the platform
pub mod backup;
pub mod exec;
pub mod gather;
pub mod platform;
// row 10: the Kubernetes API, and the ops that need it
pub mod api;
// row 11: lock, observe, plan, confirm, run, observe again
pub mod engine;

// row 12: output for people and programs
pub mod ui;
// row 13: the command line, one file per command
pub mod cli;
