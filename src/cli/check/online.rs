//! The options of `kbootstrap check --online`.

use std::path::PathBuf;

use crate::cli::Output;
use crate::engine::Failure;
use crate::error::{Error, ExitStatus};
use crate::model::kubernetes::files::ARCHITECTURES;
use crate::model::platform::manifest::UserSet;
use crate::model::spec::cluster::ClusterSpec;
use crate::model::value::timeout::Timeout;
use crate::platform::online::{self, Options, Report, Status};
use crate::playbook;

#[derive(Debug, clap::Args)]
pub(super) struct Online {
    /// Also check that the images, packages, files and charts of this inventory can be downloaded
    #[arg(long)]
    online: bool,

    /// The architectures of the nodes, separated by commas
    #[arg(long, requires = "online", value_delimiter = ',', value_parser = ARCHITECTURES, default_value = "amd64")]
    arch: Vec<String>,

    /// How long to wait for each answer of a server
    #[arg(long, requires = "online", value_name = "DURATION", default_value = "30s")]
    timeout: Timeout,

    /// Logins for private images, in the format of Docker's config.json
    #[arg(long, requires = "online", value_name = "FILE")]
    credentials: Option<PathBuf>,

    /// Don't use the inventory's proxy, for example if only nodes can reach it
    #[arg(long, requires = "online")]
    ignore_proxy: bool,
}

impl Online {
    /// Checks the downloads, if that is wanted.
    pub(super) fn run(
        &self,
        spec: &ClusterSpec,
        sets: Vec<UserSet>,
        output: &Output,
    ) -> Result<Option<Report>, Failure> {
        if !self.online {
            return Ok(None);
        }
        let playbook = match &spec.playbook {
            Some(folder) => playbook::load(folder)?,
            None => playbook::builtin(),
        };
        let mut architectures = self.arch.clone();
        architectures.sort();
        architectures.dedup();
        output.say(&format!("Checking downloads for --arch {}", architectures.join(",")));
        let options = Options {
            architectures,
            timeout: self.timeout,
            ignore_proxy: self.ignore_proxy,
            credentials: self.credentials.clone(),
        };
        let runtime = tokio::runtime::Runtime::new().map_err(|why| Error::new("start").cause(why))?;
        let report = runtime.block_on(online::check(spec, &playbook, sets, &options));
        // DNS lookups can't be cancelled, and would delay the result.
        runtime.shutdown_background();
        Ok(Some(report?))
    }
}

pub(super) fn exit_status(report: &Report) -> ExitStatus {
    match report.status {
        Status::Ok => ExitStatus::Done,
        Status::Unknown => ExitStatus::Partial,
        Status::Failed => ExitStatus::Failed,
    }
}
