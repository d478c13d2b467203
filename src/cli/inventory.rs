//! Which inventory a command uses.

use std::{
    env,
    ffi::OsString,
    fs,
    io::ErrorKind,
    ops::Deref,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::LazyLock,
};

use clap::Args;
use rustix::process::geteuid;

use super::hints;
use crate::{
    engine::Failure,
    error::{Error, ExitStatus},
    inventory::{self, Count, Draft},
    model::spec::cluster::ClusterSpec,
    shell,
    ui::print,
};

/// The file that commands find by themselves.
pub const NAME: &str = "kbootstrap.toml";

/// The inventory of a command: `-f FILE`, the word INVENTORY, or the one that kbootstrap finds. It can be used like its path.
#[derive(Debug, Clone, Args)]
pub struct Inventory {
    #[command(flatten)]
    option: InventoryOption,

    /// Same as --inventory
    #[arg(value_name = "INVENTORY", conflicts_with = "file")]
    inventory: Option<PathBuf>,
}

/// `-f FILE` alone, for commands that start with another word.
#[derive(Debug, Clone, Default, Args)]
pub struct InventoryOption {
    /// Inventory file; default: $KBOOTSTRAP_INVENTORY, or kbootstrap.toml in this folder or the nearest parent folder
    #[arg(long = "inventory", short = 'f', value_name = "FILE", help_heading = "Cluster options")]
    file: Option<PathBuf>,

    #[arg(from_global)]
    quiet: bool,
}

impl InventoryOption {
    pub fn of(file: Option<PathBuf>) -> Self {
        Self { file, quiet: true }
    }
}

impl From<InventoryOption> for Inventory {
    fn from(option: InventoryOption) -> Self {
        Self { option, inventory: None }
    }
}

impl Deref for Inventory {
    type Target = Path;

    fn deref(&self) -> &Path {
        self.named().or_else(|| FOUND.path().ok()).unwrap_or(Path::new(NAME))
    }
}

impl Inventory {
    /// The file on the command line.
    pub fn named(&self) -> Option<&Path> {
        self.inventory.as_deref().or(self.option.file.as_deref())
    }

    /// The file. If it's neither on the command line nor in the current folder, prints which one it is.
    ///
    /// # Errors
    /// No file was named or found.
    pub fn file(&self) -> Result<&Path, Error> {
        if self.named().is_none() {
            let path = FOUND.path()?.display();
            match &*FOUND {
                Found::Above(_) => self.say(&format!("Using {path}")),
                Found::Variable { .. } => self.say(&format!("Using {path}, set by KBOOTSTRAP_INVENTORY")),
                _ => {}
            }
        }
        name_in_messages(self);
        Ok(self)
    }

    /// For commands that can change machines: also names a file that was found in the current folder.
    ///
    /// # Errors
    /// The operator may mean another file: the one in the current folder instead of `$KBOOTSTRAP_INVENTORY`.
    pub fn for_changes(&self) -> Result<(), Error> {
        match &*FOUND {
            _ if self.named().is_some() => {}
            Found::Here => {
                let path = std::path::absolute(NAME).unwrap_or_else(|_| NAME.into());
                self.say(&format!("Using {}", path.display()));
            }
            Found::Variable { path, has_other: true } => {
                let path = path.display().to_string();
                return Err(Error::new("choose an inventory")
                    .cause(format!("KBOOTSTRAP_INVENTORY is {path}, but this folder has another {NAME}"))
                    .hint(format!("pass the one that you mean: -f {} or -f {NAME}", shell::quote(&path)))
                    .exit(ExitStatus::Usage));
            }
            _ => {}
        }
        Ok(())
    }

    fn say(&self, line: &str) {
        if !self.option.quiet {
            print::talk(line);
        }
    }

    /// The cluster that it describes.
    ///
    /// # Errors
    /// There is no file, or it has problems.
    pub fn spec(&self) -> Result<ClusterSpec, Failure> {
        Ok(inventory::load(self.file()?, env::home_dir().as_deref(), Count::Any)?)
    }

    /// The same, or `None` if no file was named or found.
    ///
    /// # Errors
    /// The file can't be read, or has problems.
    pub fn spec_if_any(&self) -> Result<Option<ClusterSpec>, Failure> {
        if self.is_missing() { Ok(None) } else { self.spec().map(Some) }
    }

    /// Whether no file was named or found.
    pub fn is_missing(&self) -> bool {
        self.named().is_none() && matches!(*FOUND, Found::Nowhere)
    }

    /// The file for changes.
    ///
    /// # Errors
    /// There is no file, or it can't be read or written.
    pub fn draft(&self) -> Result<Draft, Failure> {
        Ok(Draft::open(self.file()?)?)
    }
}

/// Makes commands in messages name this inventory, unless they would use it anyway.
pub fn name_in_messages(path: &Path) {
    let has_other = matches!(*FOUND, Found::Variable { has_other: true, .. });
    if has_other || !FOUND.path().is_ok_and(|found| is_same(found, path)) {
        print::name_inventory(&shell::quote(&path.display().to_string()), hints::with_inventory);
    }
}

/// The inventory if the command line names none. Neither the environment nor the current folder changes during a run.
static FOUND: LazyLock<Found> =
    LazyLock::new(|| Found::search(env::var_os("KBOOTSTRAP_INVENTORY"), &env::current_dir().unwrap_or_default()));

#[derive(Debug, PartialEq, Eq)]
enum Found {
    /// Set by `$KBOOTSTRAP_INVENTORY`.
    Variable {
        path: PathBuf,
        /// Whether the current folder has another one.
        has_other: bool,
    },
    /// In the current folder.
    Here,
    /// In a parent folder.
    Above(PathBuf),
    /// In a parent folder, but other users can change it.
    Unsafe(PathBuf),
    Nowhere,
}

impl Found {
    fn search(variable: Option<OsString>, here: &Path) -> Self {
        if let Some(path) = variable.filter(|path| !path.is_empty()) {
            let (path, other) = (PathBuf::from(path), here.join(NAME));
            let has_other = exists(&other) && !is_same(&path, &other);
            return Self::Variable { path, has_other };
        }
        match here.ancestors().map(|folder| folder.join(NAME)).find(|path| exists(path)) {
            None => Self::Nowhere,
            // The user chose this folder.
            Some(path) if path.parent() == Some(here) => Self::Here,
            Some(path) if is_unsafe(&path) => Self::Unsafe(path),
            Some(path) => Self::Above(path),
        }
    }

    /// # Errors
    /// There is none, or it can't be trusted.
    fn path(&self) -> Result<&Path, Error> {
        let failed = || Error::new("find the inventory").exit(ExitStatus::Usage);
        match self {
            Self::Variable { path, .. } | Self::Above(path) => Ok(path),
            Self::Here => Ok(Path::new(NAME)),
            Self::Unsafe(path) => {
                let file = shell::quote(&path.display().to_string());
                let folder = shell::quote(&path.parent().unwrap_or(path).display().to_string());
                Err(failed().cause(format!("other users can change {} or its folder", path.display())).hint(format!(
                    "if you trust it, pass it with -f {file}, or protect it: chmod go-w {folder} {file}"
                )))
            }
            Self::Nowhere => Err(failed()
                .cause(format!("there is no {NAME} in this folder or its parent folders"))
                .hint("create one with `kbootstrap init`, or pass yours with -f FILE")),
        }
    }
}

/// Whether there is an entry, even if it can't be read or is a broken link. A file further up would be another cluster's.
fn exists(path: &Path) -> bool {
    !fs::symlink_metadata(path).is_err_and(|why| why.kind() == ErrorKind::NotFound)
}

/// Whether both paths lead to the same file.
fn is_same(one: &Path, other: &Path) -> bool {
    one == other || fs::canonicalize(one).is_ok_and(|one| fs::canonicalize(other).is_ok_and(|other| one == other))
}

/// Whether others than this user and root can change the file or its folder. They could add machines and keys of their choice,
/// and get the password for sudo.
fn is_unsafe(path: &Path) -> bool {
    let me = geteuid().as_raw();
    let text = |path| fs::read_to_string(path).unwrap_or_default();
    let others_write = |data: fs::Metadata| {
        let group_writes =
            data.mode() & 0o020 != 0 && !is_only_member(me, data.gid(), &text("/etc/passwd"), &text("/etc/group"));
        ![0, me].contains(&data.uid()) || data.mode() & 0o002 != 0 || group_writes
    };
    let is_open = |path: &Path| fs::metadata(path).is_ok_and(others_write);
    is_open(path) || path.parent().is_some_and(is_open)
}

/// Whether a group has only this user. Ubuntu creates such a group for each one, and lets it write.
fn is_only_member(user: u32, group: u32, passwd: &str, groups: &str) -> bool {
    /// The field `wanted` of all lines that have this number in the field `key`.
    fn fields(text: &str, key: usize, number: u32, wanted: usize) -> Vec<&str> {
        let lines = text.lines().filter(|line| line.split(':').nth(key) == Some(&number.to_string()));
        lines.filter_map(|line| line.split(':').nth(wanted)).collect()
    }
    user != 0 && fields(groups, 2, group, 3) == [""] && fields(passwd, 3, group, 2) == [user.to_string()]
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    /// A folder with an inventory that only this user can change, and an empty folder `below` in it.
    fn folder() -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("below")).unwrap();
        fs::write(folder.path().join(NAME), "").unwrap();
        change_mode(&folder.path().join(NAME), 0o644);
        folder
    }

    fn change_mode(path: &Path, mode: u32) {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    }

    #[test]
    fn the_nearest_inventory_is_found() {
        let folder = folder();
        let (above, below) = (folder.path().join(NAME), folder.path().join("below"));
        let found = || Found::search(None, &below);
        assert_eq!(found(), Found::Above(above.clone()));
        fs::write(below.join(NAME), "").unwrap();
        assert_eq!(found(), Found::Here);
        fs::remove_file(below.join(NAME)).unwrap();
        fs::remove_file(above).unwrap();
        assert_eq!(found(), Found::Nowhere);
    }

    #[test]
    fn the_variable_comes_first() {
        let folder = folder();
        let search = |variable: &Path| Found::search(Some(variable.into()), folder.path());
        let (here, other) = (folder.path().join(NAME), folder.path().join("other.toml"));
        assert_eq!(search(&other), Found::Variable { path: other, has_other: true });
        assert_eq!(search(&here), Found::Variable { path: here, has_other: false });
        assert_eq!(search(Path::new("")), Found::Here);
    }

    /// Further up, there may be the inventory of another cluster.
    #[test]
    fn a_broken_link_ends_the_search() {
        let folder = folder();
        let below = folder.path().join("below");
        symlink("nowhere", below.join(NAME)).unwrap();
        assert_eq!(Found::search(None, &below), Found::Here);
    }

    #[test]
    fn others_cannot_plant_an_inventory_in_a_parent_folder() {
        // Other users may have a group of their own.
        let by_group = [(0o770, 0o644), (0o700, 0o664)].into_iter().filter(|_| geteuid().is_root());
        for (folder_mode, file_mode) in [(0o1777, 0o644), (0o700, 0o646)].into_iter().chain(by_group) {
            let folder = folder();
            change_mode(folder.path(), folder_mode);
            change_mode(&folder.path().join(NAME), file_mode);
            let found = Found::search(None, &folder.path().join("below"));
            assert_eq!(found, Found::Unsafe(folder.path().join(NAME)));
            assert!(found.path().unwrap_err().report().contains("pass it with -f /"));
            assert_eq!(Found::search(None, folder.path()), Found::Here, "the user chose this folder");
        }
    }

    #[test]
    fn only_the_group_of_the_user_may_write() {
        let passwd = "ana:x:1000:1000:::\nbob:x:1001:1001:::\ncat:x:1002:1001:::\ndan:x:1003:1003:::\n";
        let groups = "ana:x:1000:\nbob:x:1001:\ndan:x:1003:ana\n";
        let alone = [1000, 1001, 1003, 1004].map(|id| is_only_member(id, id, passwd, groups));
        assert_eq!(alone, [true, false, false, false]);
    }
}
