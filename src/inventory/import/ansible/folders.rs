//! `group_vars/` and `host_vars/` beside an inventory.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::vars::{VAULT, Vars};
use crate::input;
use crate::inventory::import::{value, within};
use crate::inventory::new::NewInventory;
use crate::model::value::invalid::Invalid;

/// Of the files for one name, Ansible reads only the first in this order.
const ENDINGS: [&str; 4] = ["", ".yml", ".yaml", ".json"];
/// How deep the folder of one group or host may be. This ends loops of links.
const DEPTH: usize = 16;
/// How many files and folders it may have.
const FILES: usize = 10_000;

/// One of the two folders. Files are read when a node needs them.
pub struct Folder {
    /// The inventory's folder.
    base: PathBuf,
    name: &'static str,
    /// The entries that were not read so far.
    unread: BTreeSet<String>,
    read: BTreeMap<String, Vec<Rc<Vars>>>,
}

impl Folder {
    /// Lists the folder, which may be missing.
    ///
    /// # Errors
    /// It can't be read.
    pub fn open(base: Option<&Path>, name: &'static str) -> Result<Self, Invalid> {
        let path = base.map(|base| base.join(name)).filter(|path| path.is_dir());
        let unread = path.as_deref().map(entries).transpose()?.unwrap_or_default();
        Ok(Self { base: base.map(Path::to_owned).unwrap_or_default(), name, unread, read: BTreeMap::new() })
    }

    /// The variables of a group or a host. Later ones override earlier ones.
    ///
    /// # Errors
    /// One of its files can't be read.
    pub fn vars(&mut self, owner: &str, new: &mut NewInventory) -> Result<Vec<Rc<Vars>>, Invalid> {
        if let Some(vars) = self.read.get(owner) {
            return Ok(vars.clone());
        }
        let Some(entry) = ENDINGS.iter().find_map(|ending| self.unread.take(&format!("{owner}{ending}"))) else {
            return Ok(Vec::new());
        };
        let (mut files, mut vars) = (Vec::new(), Vec::new());
        self.find(Path::new(self.name).join(entry), 0, &mut files, &mut 0, new)?;
        for file in files {
            let shown = file.display().to_string();
            let at = |why: Invalid| within(&shown, &why);
            let text = input::text(&self.base.join(file), input::SETTINGS);
            let text = text.map_err(|why| at(Invalid::new(why.to_string()).hint(why.way_out())))?;
            if text.starts_with(VAULT) {
                new.note(format!("{shown} was not imported: it's encrypted with Ansible Vault"));
                continue;
            }
            // People add their own values at the end of kubespray's samples, and Ansible only warns.
            let mapping = value::mapping(&text).or_else(|why| {
                let noted = |_: &_| new.note(format!("{shown}: {why}; the last value counts, as in Ansible"));
                value::lenient_mapping(&text).inspect(noted).map_err(at)
            })?;
            vars.push(Rc::new(Vars::from_iter(mapping).in_file(shown)));
        }
        self.read.insert(owner.to_owned(), vars.clone());
        Ok(vars)
    }

    /// Adds a file, or the files in a folder in the order of their names.
    fn find(
        &self,
        path: PathBuf,
        depth: usize,
        files: &mut Vec<PathBuf>,
        seen: &mut usize,
        new: &mut NewInventory,
    ) -> Result<(), Invalid> {
        *seen += 1;
        if depth > DEPTH || *seen > FILES {
            let why = format!("{}: there are more than {DEPTH} levels of folders or {FILES} files", path.display());
            return Err(Invalid::new(why).hint("check whether a link leads back to its own folder"));
        }
        let ending = path.extension().filter(|_| depth > 0).map(|ending| format!(".{}", ending.display()));
        let full = self.base.join(&path);
        if full.is_dir() && ending.is_none() {
            return entries(&full)?.iter().try_for_each(|name| self.find(path.join(name), depth + 1, files, seen, new));
        }
        if full.is_file() && ENDINGS.contains(&ending.as_deref().unwrap_or_default()) {
            files.push(path);
        } else {
            new.note(format!("{} was not imported: Ansible doesn't read it", path.display()));
        }
        Ok(())
    }

    /// Notes the entries that no node has needed.
    pub fn note_rest(self, new: &mut NewInventory) {
        for entry in self.unread {
            new.note(format!("{}/{entry} was not imported: by this inventory, it applies to no node", self.name));
        }
    }
}

/// The names in a folder, without hidden files and the backups of editors.
fn entries(folder: &Path) -> Result<BTreeSet<String>, Invalid> {
    let entries = fs::read_dir(folder).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.map_err(|why| Invalid::new(format!("{}: {why}", folder.display())))?;
    let names = entries.iter().map(|entry| entry.file_name().to_string_lossy().into_owned());
    Ok(names.filter(|name| !name.starts_with('.') && !name.ends_with('~')).collect())
}
