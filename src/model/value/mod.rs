//! Checked values that all other types are made of: names, addresses, paths, images, packages and secrets.

pub mod hex;
pub mod image;
pub mod invalid;
pub mod mask;
pub mod mode;
pub mod name;
pub mod net;
pub mod package;
pub mod path;
pub mod secret;
pub mod timeout;
pub mod words;
