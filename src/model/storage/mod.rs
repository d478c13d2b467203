//! Backups of the cluster, the bucket that they go to, and local volumes.

pub mod backup;
pub mod s3;
pub mod volume;
