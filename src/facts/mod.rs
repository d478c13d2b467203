//! Facts and readers. Each file has a read-only shell snippet and a pure parser for its output.
//!
//! All snippets for a node run in one script and write to one stream of [`section`]s. Starting processes is what takes time, so
//! a single `grep` reads all small files ([`texts`]), a single `find` the metadata of all files, and so on. Everything else
//! uses shell built-ins. `gather` handles the transfer.
//!
//! Unknown is not absent: only the message "no such file or directory" means that something is absent. Any other problem is a
//! [`error::FactError`], and then the whole observation of the node is unknown.

pub mod backups;
pub mod boot;
pub mod clock;
pub mod commands;
pub mod control_plane;
pub mod disks;
pub mod encryption;
pub mod error;
pub mod etcd_member;
pub mod files;
pub mod firewall;
pub mod hardware;
pub mod identity;
pub mod kubernetes;
pub mod links;
pub mod listing;
pub mod modules;
pub mod openpgp;
pub mod os;
pub mod packages;
pub mod ports;
pub mod runs;
pub mod section;
pub mod sysctls;
pub mod texts;
pub mod units;
pub mod updates;
pub mod volumes;
