//! Renders a chart with Helm 3.6 or newer. Helm never connects to the cluster.

use std::fs::{self, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt;
use std::path::{self, Path, PathBuf};
use std::process::{Command, Stdio};

use super::{complaint, output};
use crate::input;
use crate::model::platform::chart::{Chart, Origin, Published, Rendering, Values};
use crate::model::{
    platform::manifest::Source,
    value::{hex::sha256, invalid::Invalid},
};
use crate::platform::cache;
use crate::yaml::{self, Dialect};

pub fn render(rendering: &Rendering<'_>) -> Result<String, Invalid> {
    let Rendering { release, namespace, chart, kubernetes, apis } = rendering;
    let mut helm = Command::new("helm");
    helm.args(["template", release.as_str()]).arg(match &chart.origin {
        Origin::Local(path) => local(path)?,
        Origin::Published(published) => cached(published)?,
    });
    helm.args(["--namespace", namespace.as_str(), "--kube-version", &kubernetes.tag()]);
    helm.args(["--include-crds", "--skip-tests"]).args(apis.iter().map(|api| format!("--api-versions={api}")));
    // Helm gets copies: it would split a path at its commas, and values may be secrets, which don't belong in arguments.
    let copies = tempfile::Builder::new()
        .prefix("kbootstrap-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
        .map_err(unwritable)?;
    for (index, values) in chart.values.iter().enumerate() {
        let name = format!("values-{}.yaml", index + 1);
        fs::write(copies.path().join(&name), text(values)?).map_err(unwritable)?;
        helm.args(["--values", &name]);
    }
    output(helm.current_dir(copies.path())).map_err(|why| failed("template", &why, "correct the chart or its `values`"))
}

/// Helm would look for a missing path in the user's repositories.
fn local(chart: &Path) -> Result<PathBuf, Invalid> {
    fs::metadata(chart).and_then(|_| path::absolute(chart)).map_err(|why| {
        Invalid::new(format!("can't read {}: {why}", chart.display()))
            .hint("correct `chart`. For a chart from a repository, set `repository` and `version`, too")
    })
}

/// A version is downloaded once, so that `up` applies what `plan` has shown, and a repair doesn't depend on the repository.
fn cached(chart: &Published) -> Result<PathBuf, Invalid> {
    let file = archive(chart)?;
    let folder = file.parent().expect("it's in the cache");
    if file.is_file() {
        return Ok(file);
    }
    let partial = fs::create_dir_all(folder).and_then(|()| tempfile::tempdir_in(folder)).map_err(unwritable)?;
    let hint =
        "check its name and version. Without access to it, run `helm pull` elsewhere, and set `chart` to that file";
    output(pull(chart).current_dir(partial.path())).map_err(|why| failed("pull", &why, hint))?;
    let saved = fs::read_dir(partial.path()).map_err(unwritable)?.flatten().next();
    let saved = saved.ok_or_else(|| Invalid::new("`helm pull` has saved no file").hint(hint))?;
    fs::rename(saved.path(), &file).map_err(unwritable)?;
    Ok(file)
}

/// Downloads a chart even if it's in the cache. A copy that is there stays, because a plan may have shown it.
pub(crate) async fn download_again(chart: &Published) -> io::Result<()> {
    let file = archive(chart).map_err(io::Error::other)?;
    let folder = file.parent().expect("it's in the cache");
    let partial = fs::create_dir_all(folder).and_then(|()| tempfile::tempdir_in(folder)).map_err(io::Error::other)?;
    let mut helm = tokio::process::Command::from(pull(chart));
    let ended = helm.current_dir(partial.path()).stdin(Stdio::null()).kill_on_drop(true).output().await?;
    if !ended.status.success() {
        return Err(complaint(&ended.stderr, ended.status));
    }
    let saved = fs::read_dir(partial.path())?.flatten().next();
    let saved = saved.ok_or_else(|| io::Error::other("it has saved no file"))?;
    if file.is_file() { Ok(()) } else { fs::rename(saved.path(), &file) }
}

/// The command that downloads a chart into its current folder.
fn pull(chart: &Published) -> Command {
    let (reference, url) = chart.reference();
    let mut helm = Command::new("helm");
    helm.args(["pull", &reference, "--version", chart.version.as_str()]).args(url.map(|url| format!("--repo={url}")));
    helm
}

/// Where the download of a chart is kept.
fn archive(chart: &Published) -> Result<PathBuf, Invalid> {
    let name = sha256(format!("{} {} {}", chart.repository, chart.name, chart.version));
    path::absolute(cache::folder()?.join(format!("charts/{name}.tgz"))).map_err(unwritable)
}

/// Whether rendering it needs the network.
pub fn needs_download(source: &Source) -> bool {
    let Source::Chart(Chart { origin: Origin::Published(chart), .. }) = source else { return false };
    !archive(chart).is_ok_and(|file| file.is_file())
}

fn text(values: &Values) -> Result<String, Invalid> {
    let path = match values {
        Values::Table(table) => return Ok(table.expose().clone()),
        Values::File(path) => path,
    };
    let refused = |why: &dyn ToString| Invalid::new(format!("can't use {}: {}", path.display(), why.to_string()));
    let text = input::text(path, input::SETTINGS).map_err(|why| refused(&why).hint(why.way_out()))?;
    for document in yaml::documents(&text, Dialect::Manifest).map_err(|why| refused(&why).hint("correct its YAML"))? {
        if document.value.get("sops").is_some_and(|sops| sops.get("mac").is_some()) {
            let hint = "decrypt it with `sops --decrypt` into a file that Git ignores, and name that in `values`";
            return Err(refused(&"it's encrypted with SOPS").hint(hint));
        }
        if !document.value.is_null() && document.value.as_mapping().is_none() {
            return Err(
                refused(&"it has no keys").hint("write values as in the chart's values.yaml, such as `replicas: 2`")
            );
        }
    }
    Ok(text)
}

fn failed(command: &str, why: &io::Error, hint: &str) -> Invalid {
    if why.kind() == ErrorKind::NotFound {
        return Invalid::new("this chart needs Helm, which isn't installed")
            .hint("install Helm 3.6 or newer: https://helm.sh");
    }
    let why = why.to_string();
    // kbootstrap has no flag `--debug`.
    let lines = why
        .trim_start_matches("Error: ")
        .split("; ")
        .filter(|line| !line.is_empty() && !line.starts_with("Use --debug"));
    Invalid::new(format!("`helm {command}` failed: {}", lines.map(without_value).collect::<Vec<_>>().join("; ")))
        .hint(hint)
}

/// Helm quotes a value that breaks the YAML or the chart's schema. It may be a password.
fn without_value(line: &str) -> String {
    if let Some((before, _)) = line.split_once("unknown anchor") {
        return format!("{before}a value that starts with `*` needs quotes");
    }
    let field = line.split_once("': '").filter(|(before, _)| before.contains("- at '"));
    field.map_or_else(|| line.to_owned(), |(before, _)| format!("{before}': the value doesn't fit the chart's schema"))
}

fn unwritable(why: io::Error) -> Invalid {
    Invalid::new(format!("can't write a file for Helm: {why}"))
        .hint("check TMPDIR and XDG_CACHE_HOME, and their free space")
}
