//! An inventory that a command edits: read, changed in memory and written back as a whole, unless the file changed meanwhile.

use std::fs::{self, File};
use std::io::Write;
use std::net::IpAddr;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::{Path, PathBuf};

use super::{Count, NewNode, Places, Refusal, edit, file, parse_counting};
use crate::error::{Error, ExitStatus};
use crate::input::{self, Form};
use crate::model::kubernetes::version::KubeVersion;
use crate::model::spec::ca::CaDigest;
use crate::model::spec::cluster::ClusterSpec;
use crate::model::storage::backup::Schedule;
use crate::model::value::name::{Host, NodeName};
use crate::model::value::net::Families;

/// The text of an inventory: as it was read, and with the changes.
#[derive(Clone, Debug)]
pub struct Draft {
    path: PathBuf,
    /// The folder that relative paths in it refer to.
    folder: PathBuf,
    original: String,
    text: String,
    /// The file keeps its encoding and line ends.
    form: Form,
}

impl Draft {
    /// Reads the file.
    ///
    /// # Errors
    /// The file can't be read or isn't writable.
    pub fn open(path: &Path) -> Result<Self, Refusal> {
        let (original, form) = file::read(path)?;
        let folder = path.parent().map(Path::to_path_buf).unwrap_or_default();
        // Edit the target of a symlink, not the link.
        let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        if let Err((why, hint)) = can_replace(&path) {
            return Err(Refusal::Unreadable(failed(&path).cause(why).hint(hint).exit(ExitStatus::Usage)));
        }
        Ok(Self { path, folder, text: original.clone(), original, form })
    }

    /// The cluster that the text describes now.
    ///
    /// # Errors
    /// Everything that is wrong with the text.
    pub fn spec(&self, home: Option<&Path>) -> Result<ClusterSpec, Refusal> {
        let places = Places { folder: self.folder.clone(), home: home.map(Path::to_path_buf) };
        let mut name = self.path.display().to_string();
        if self.text != self.original {
            // The line numbers are not those of the file on disk.
            name.push_str(" (with the pending changes)");
        }
        parse_counting(&name, &self.text, &places, Count::Any).map_err(|problems| Refusal::Invalid(Box::new(problems)))
    }

    /// Adds a node.
    ///
    /// # Errors
    /// The text has no list of nodes.
    pub fn add(&mut self, node: &NewNode) -> Result<(), Error> {
        self.change(edit::add(&self.text, node))
    }

    /// Removes a node if it exists.
    ///
    /// # Errors
    /// As [`add`](Self::add).
    pub fn remove(&mut self, name: &NodeName) -> Result<(), Error> {
        self.change(edit::remove(&self.text, name))
    }

    /// Sets a node's `address`.
    ///
    /// # Errors
    /// There is no such node.
    pub fn readdress(&mut self, name: &NodeName, address: &Host) -> Result<(), Error> {
        self.change(edit::readdress(&self.text, name, address))
    }

    /// Sets a node's `node-ip`.
    ///
    /// # Errors
    /// There is no such node.
    pub fn set_node_ips(&mut self, name: &NodeName, ips: &Families<IpAddr>) -> Result<(), Error> {
        self.change(edit::set_node_ips(&self.text, name, ips))
    }

    /// Sets or removes the backup schedule.
    ///
    /// # Errors
    /// The text has an unexpected structure.
    pub fn schedule(&mut self, schedule: Option<&Schedule>) -> Result<(), Error> {
        self.change(edit::schedule(&self.text, schedule))
    }

    /// Sets the Kubernetes version.
    ///
    /// # Errors
    /// The text has an unexpected structure.
    pub fn kubernetes(&mut self, version: KubeVersion) -> Result<(), Error> {
        self.change(edit::kubernetes(&self.text, version))
    }

    /// Records the cluster's CA.
    ///
    /// # Errors
    /// The text has an unexpected structure.
    pub fn ca(&mut self, digests: &[CaDigest]) -> Result<(), Error> {
        self.change(edit::ca(&self.text, digests))
    }

    /// Sets the etcd layout to `service`.
    ///
    /// # Errors
    /// The text has an unexpected structure.
    pub fn etcd_service(&mut self) -> Result<(), Error> {
        self.change(edit::etcd_service(&self.text))
    }

    /// Marks a worker as etcd's witness.
    ///
    /// # Errors
    /// There is no such node.
    pub fn witness(&mut self, name: &NodeName) -> Result<(), Error> {
        self.change(edit::witness(&self.text, name))
    }

    fn change(&mut self, text: Result<String, String>) -> Result<(), Error> {
        self.text = text.map_err(|why| failed(&self.path).cause(why))?;
        Ok(())
    }

    /// Whether [`save`](Self::save) has anything to write.
    pub fn is_changed(&self) -> bool {
        self.text != self.original
    }

    /// Writes the changes atomically. Does nothing if there are none.
    ///
    /// # Errors
    /// The file changed since it was read, or can't be written.
    pub fn save(&mut self) -> Result<(), Error> {
        if !self.is_changed() {
            return Ok(());
        }
        let write = |why: std::io::Error| failed(&self.path).cause(why);
        let now = input::verbatim(&self.path, input::SETTINGS).map_err(|why| failed(&self.path).cause(why))?;
        if now != self.original {
            return Err(failed(&self.path)
                .cause("the file was changed in the meantime and was not overwritten")
                .hint("run the same command again"));
        }
        let folder = self.path.parent().unwrap_or(Path::new("."));
        let mut draft = tempfile::Builder::new().prefix(".kbootstrap-").tempfile_in(folder).map_err(write)?;
        // toml_edit writes only one kind of line ending.
        let text = match self.original.contains("\r\n") {
            true => self.text.replace("\r\n", "\n").replace('\n', "\r\n"),
            false => self.text.clone(),
        };
        draft.write_all(&self.form.encode(&text)).map_err(write)?;
        let there = fs::metadata(&self.path).map_err(write)?;
        draft.as_file().set_permissions(there.permissions()).map_err(write)?;
        // Under sudo, keep the file's owner.
        let _ = fchown(draft.as_file(), Some(there.uid()), Some(there.gid()));
        draft.as_file().sync_all().map_err(write)?;
        draft.persist(&self.path).map_err(|error| write(error.error))?;
        // Make the rename durable. File systems that can't sync a folder don't need it.
        let _ = File::open(folder).and_then(|folder| folder.sync_all());
        self.text.clone_from(&text);
        self.original = text;
        Ok(())
    }
}

/// Whether the file can be replaced; if not, why and what to do. Commands check this before they change machines.
fn can_replace(path: &Path) -> Result<(), (String, &'static str)> {
    let by_hand = "make it writable, or edit it by hand and run `kbootstrap up`";
    let Ok(there) = fs::metadata(path) else { return Ok(()) };
    if there.permissions().readonly() {
        return Err(("the file is read-only".to_owned(), by_hand));
    }
    let folder = path.parent().unwrap_or(Path::new("."));
    if fs::metadata(folder).is_ok_and(|folder| folder.dev() != there.dev()) {
        return Err(("the file itself is a mount".to_owned(), "mount its folder into the container instead"));
    }
    match tempfile::Builder::new().prefix(".kbootstrap-").tempfile_in(folder) {
        Ok(_) => Ok(()),
        Err(why) => Err((format!("its folder isn't writable: {why}"), by_hand)),
    }
}

fn failed(path: &Path) -> Error {
    Error::new(format!("update {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "[cluster]\nname = \"lab\"\nkubernetes = \"1.30.14\"\n\n[[node]]\nname = \"cp1\"\naddress = \"10.0.0.1\"\nrole = \"control-plane\"\n\n[[node]]\nname = \"w1\"\naddress = \"10.0.0.2\"\nrole = \"worker\"\n";

    fn draft(folder: &tempfile::TempDir) -> Draft {
        let path = folder.path().join("inventory.toml");
        fs::write(&path, TEXT).unwrap();
        Draft::open(&path).unwrap()
    }

    #[test]
    fn changes_are_saved_without_temporary_files() {
        let folder = tempfile::tempdir().unwrap();
        let mut draft = draft(&folder);
        draft.remove(&"w1".parse().unwrap()).unwrap();
        assert_eq!(draft.spec(None).unwrap().nodes.len(), 1);
        draft.save().unwrap();
        assert!(!fs::read_to_string(&draft.path).unwrap().contains("w1"));
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        draft.save().unwrap();
    }

    #[test]
    fn problems_refer_to_the_pending_changes() {
        let folder = tempfile::tempdir().unwrap();
        let mut draft = draft(&folder);
        draft.readdress(&"w1".parse().unwrap(), &"10.0.0.1".parse().unwrap()).unwrap();
        let Err(Refusal::Invalid(problems)) = draft.spec(None) else { panic!("two nodes have one address") };
        assert!(problems.file().ends_with("inventory.toml (with the pending changes)"), "{}", problems.file());
    }

    #[test]
    fn changes_by_others_are_not_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let mut draft = draft(&folder);
        draft.readdress(&"w1".parse().unwrap(), &"10.0.0.3".parse().unwrap()).unwrap();
        let theirs = format!("{TEXT}# theirs\n");
        fs::write(&draft.path, &theirs).unwrap();
        assert!(draft.save().unwrap_err().to_string().contains("was changed in the meantime"));
        assert_eq!(fs::read_to_string(&draft.path).unwrap(), theirs);
    }

    #[test]
    fn a_read_only_file_is_refused_before_anything_else() {
        let folder = tempfile::tempdir().unwrap();
        let path = draft(&folder).path;
        let mut permissions = fs::metadata(&path).unwrap().permissions();
        permissions.set_readonly(true);
        fs::set_permissions(&path, permissions).unwrap();
        let Err(Refusal::Unreadable(error)) = Draft::open(&path) else { panic!("it was opened") };
        assert_eq!(error.exit_status(), ExitStatus::Usage);
    }
}
