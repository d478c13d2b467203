//! The program as a user runs it. These tests use neither the network nor other machines.

mod acceptance;
mod backup;
mod blocks;
mod check;
mod distribution;
mod docs;
mod files;
mod help;
mod history;
mod imports;
mod init;
mod inventory;
mod kbootstrap;
mod language;
mod memory;
mod never_panics;
mod node;
mod platform;
mod playbook;
mod recorder;
mod recording;
mod reference;
mod shell;
mod ssh;
mod unreachable;
mod vagrant;
