//! S3 servers in the lab, with the bucket `backups`. They only accept requests that are signed with [`KEY`].

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::{Lab, asset, build_assets};

pub const ADDRESS: &str = "10.77.0.1:9000";
pub const KEY: [&str; 2] = ["KEYID", "se/cr+et-of-the-bucket"];

/// It's stopped when dropped.
pub struct Server(Child);

impl Server {
    /// It only accepts uploads, and keeps them as files in `objects`.
    pub fn for_uploads(lab: &Lab) -> Self {
        let folder = lab.folder().join("objects");
        fs::create_dir_all(&folder).expect("made");
        Self::start(lab, folder.as_os_str())
    }

    /// It has all of the API, and keeps the objects in memory.
    pub fn whole(lab: &Lab) -> Self {
        Self::start(lab, "memory".as_ref())
    }

    fn start(lab: &Lab, folder: &OsStr) -> Self {
        Self(command(lab, folder).stdout(Stdio::null()).spawn().expect("it starts"))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The server's program. It keeps the objects in a folder, or in `memory`.
pub(crate) fn command(lab: &Lab, folder: &OsStr) -> Command {
    build_assets(&["s3"]);
    let mut command = lab.command(asset("s3", "s3"));
    command.arg(ADDRESS).arg(folder).args(KEY);
    command
}

/// [`KEY`] in the format of `~/.aws/credentials`.
pub(crate) fn credentials() -> String {
    let [id, secret] = KEY;
    format!("[default]\naws_access_key_id = {id}\naws_secret_access_key = {secret}\n")
}

/// `[backup.s3]`. Writes the file with its key.
pub fn table(lab: &Lab) -> String {
    fs::write(lab.folder().join("s3-account"), credentials()).expect("written");
    format!(
        "[backup.s3]\nendpoint = 'http://{ADDRESS}'\nbucket = 'backups'\nprefix = 'lab/'\ncredentials = 's3-account'\n"
    )
}

/// Gets an object below the prefix.
pub fn download(lab: &Lab, name: &str, to: &Path) {
    let (url, to) = (format!("http://{ADDRESS}/backups/lab/{name}"), to.display().to_string());
    let signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"];
    lab.run("curl", &[&signed[..], &["-fsS", "--noproxy", "*", "-u", &KEY.join(":"), "-o", &to, &url]].concat())
        .success();
}
