//! Where downloads are kept.

use std::{env, path::PathBuf};

use crate::model::value::invalid::Invalid;

/// `$XDG_CACHE_HOME/kbootstrap`, by default in `~/.cache`.
pub fn folder() -> Result<PathBuf, Invalid> {
    let cache = env::var_os("XDG_CACHE_HOME").filter(|path| !path.is_empty()).map(PathBuf::from);
    let cache = cache.or_else(|| Some(env::home_dir()?.join(".cache")));
    Ok(cache.ok_or_else(|| Invalid::new("neither XDG_CACHE_HOME nor a home folder is set"))?.join("kbootstrap"))
}
