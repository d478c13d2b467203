//! What runs on a cluster: components, manifests and charts, and what they report.

pub mod chart;
pub mod component;
pub mod manifest;
pub mod policies;
pub mod scan;
pub mod server;
