//! Downloads the inventory's charts, and renders them to learn their images.

use std::io::ErrorKind;

use futures::future::join_all;

use super::finding::{Finding, Kind, Problem};
use super::http::timed_out;
use crate::diag::Problems;
use crate::model::platform::chart::Published;
use crate::model::platform::manifest::UserSet;
use crate::model::spec::cluster::ClusterSpec;
use crate::model::value::{name::SetName, timeout::Timeout};
use crate::platform::artifacts::needed::chart_of;
use crate::platform::programs::{Installed, download_again, needs_download};
use crate::platform::{components, manifests};

pub(super) struct Rendered {
    pub sets: Vec<UserSet>,
    pub findings: Vec<Finding>,
}

/// `sets` has the manifests that could be rendered offline.
pub(super) async fn download_and_render(spec: &ClusterSpec, mut sets: Vec<UserSet>, timeout: Timeout) -> Rendered {
    let charts = spec.manifests.iter().filter_map(chart_of);
    let mut findings = join_all(charts.map(|chart| check(chart, timeout))).await;
    let own: Vec<_> = spec.components.iter().map(|component| components::render(component, Some(spec))).collect();
    for entry in &spec.manifests {
        let is_rendered = |name: &SetName| sets.iter().any(|set| set.name == *name);
        if let Some(path) = entry.source.paths().into_iter().find(|path| !path.exists()) {
            let message = format!("its images are unknown, because {} doesn't exist", path.display());
            let problem = Problem::unknown(message, "run the check on a machine that has this file");
            findings.push(Finding::problem(Kind::Manifest, entry.name.as_str(), problem));
        } else if !is_rendered(&entry.name) && !needs_download(&entry.source) {
            // New charts are added one at a time, so that a broken one doesn't hide the images of the others.
            let entries = spec.manifests.iter().filter(|other| other.name == entry.name || is_rendered(&other.name));
            match manifests::read(&own, &entries.cloned().collect::<Vec<_>>(), spec.kubernetes(), &Installed) {
                Ok(more) => sets = more,
                Err(problems) => findings.extend(problems.iter().flat_map(Problems::located).map(|located| {
                    let problem =
                        Problem::failed(located.message, located.hint.unwrap_or("correct the chart's `values`"));
                    Finding::problem(Kind::Manifest, located.file, problem)
                })),
            }
        }
    }
    Rendered { sets, findings }
}

/// Asks Helm, because it has the user's repositories and logins.
async fn check(chart: &Published, timeout: Timeout) -> Finding {
    let result = match tokio::time::timeout(timeout.duration(), download_again(chart)).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(why)) if why.kind() == ErrorKind::NotFound => {
            Err(Problem::unknown("Helm isn't installed", "install Helm 3 or 4: https://helm.sh"))
        }
        Ok(Err(why)) => Err(explain(&why.to_string())),
        Err(_) => Err(timed_out(timeout)),
    };
    Finding::of(Kind::Chart, &format!("{} {} from {}", chart.name, chart.version, chart.repository), &result)
}

/// Helm has one exit status for all errors. Only its text shows that a server has answered.
fn explain(complaint: &str) -> Problem {
    let message = format!("`helm pull` failed: {complaint}");
    if [" not found in ", ": not found", "404 Not Found", " : 404 "].iter().any(|words| complaint.contains(words)) {
        return Problem::failed(message, "check the chart's name, version and repository");
    }
    Problem::unknown(message, "check Helm's access to the repository, or run the same command later")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::online::Status;

    #[test]
    fn a_missing_index_fails_in_the_words_of_any_server() {
        assert!(explain("failed to fetch http://a/index.yaml : 404 File not found").status == Status::Failed);
    }
}
