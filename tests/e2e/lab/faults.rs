//! Faults for the lab's nodes. Each method returns when the fault is in place.

use super::Lab;

impl Lab {
    /// Freezes a node: its connections stay open, but nothing responds.
    pub fn pause(&self, node: &str) {
        self.lab("pause", &[node]).success();
    }

    pub fn resume(&self, node: &str) {
        self.lab("resume", &[node]).success();
    }

    /// Drops all packets to and from the node.
    pub fn cut(&self, node: &str) {
        self.lab("cut", &[node]).success();
    }

    /// Drops packets between the two. `other` can be `lab`, where kbootstrap and the services run.
    pub fn cut_from(&self, node: &str, other: &str) {
        self.lab("cut", &[node, "--from", other]).success();
    }

    /// Reconnects the node everywhere.
    pub fn heal(&self, node: &str) {
        self.lab("heal", &[node]).success();
    }

    /// Powers a node off immediately. Its disk stays.
    pub fn kill(&self, node: &str) {
        self.lab("kill", &[node]).success();
    }

    /// Boots a node that is off, and waits for SSH.
    pub fn start(&self, node: &str) {
        self.lab("start", &[node]).success();
    }

    /// Fills the node's disk completely.
    pub fn fill(&self, node: &str) {
        self.lab("fill", &[node]).success();
    }

    pub fn unfill(&self, node: &str) {
        self.lab("fill", &[node, "--undo"]).success();
    }

    /// Gives the node a new disk, and boots it.
    pub fn wipe(&self, node: &str) {
        self.lab("wipe", &[node]).success();
    }

    /// Wipes all nodes, and puts back the inventory from before the cluster, which has no `ca-sha256`.
    pub fn start_over(&self, inventory: &str) {
        self.nodes().iter().for_each(|node| self.wipe(node));
        self.edit_inventory(|_| inventory.to_owned());
    }

    /// Saves the disks of all nodes as `name`. The nodes are off while it copies.
    pub fn save(&self, name: &str) {
        self.lab("save", &[name]).success();
    }

    /// Restores the disks that were saved as `name`, and boots all nodes.
    pub fn restore(&self, name: &str) {
        self.lab("restore", &[name]).success();
    }
}
