//! Pulls images before they are needed.

use std::borrow::Cow;

use super::{Context, op};
use crate::{
    model::{run::plan::Verdict, spec::runtime::RuntimeKind, state::observe::Read, value::words::counted},
    shell,
};

const LIST: &str = ":images";
/// Asks the runtime directly, because crictl may not be configured yet. Doesn't wait for a socket without a listener, but for
/// a busy runtime: otherwise its images would seem to be missing.
const fn list(runtime: RuntimeKind) -> &'static str {
    match runtime {
        RuntimeKind::Containerd => {
            "grep -q ' /run/containerd/containerd.sock$' /proc/net/unix && ctr --connect-timeout 20s -n k8s.io images ls -q"
        }
        RuntimeKind::Docker => include_str!("images/docker.sh"),
    }
}

/// Time limit for all pulls together, enough for some hundred megabytes on a slow connection.
const PULL_S: u32 = 1800;

pub fn reads(runtime: RuntimeKind) -> Vec<Read> {
    vec![Read::Command { id: LIST.into(), script: list(runtime).into() }]
}

pub fn judge(images: &[String], context: &Context<'_>) -> Verdict {
    // No answer means that the runtime isn't running yet. Pulling existing images again does no harm.
    let there = context.seen.commands.get(LIST).filter(|answer| answer.code == 0);
    let there = there.map(|answer| String::from_utf8_lossy(&answer.stdout)).unwrap_or_default();
    let missing: Vec<&str> =
        images.iter().map(String::as_str).filter(|image| !there.lines().any(|line| line == listed(image))).collect();
    if missing.is_empty() {
        return Verdict::Satisfied;
    }
    let diff = missing.iter().map(|image| format!("+ {image}")).collect();
    let what = format!("pull {}", counted(missing.len(), "image"));
    let script = script(&missing, context.spec.runtime_of(context.node));
    op::change(diff, vec![op::node("image.pull", what, script, PULL_S)])
}

/// How containerd lists an image that was pulled with this name: if it has a digest, the tag is dropped.
fn listed(image: &str) -> Cow<'_, str> {
    let Some((name, digest)) = image.split_once('@') else { return image.into() };
    let end = name.rfind('/').unwrap_or(0);
    let tag = name[end..].find(':').map_or(name.len(), |tag| end + tag);
    format!("{}@{digest}", &name[..tag]).into()
}

fn script(images: &[&str], runtime: RuntimeKind) -> String {
    shell::file(include_str!("images/pull.sh"), &[("kb_images", &images.join(" ")), ("kb_runtime", &runtime)])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::CommandSeen,
        step::testing::{World, change, programs, sh_with},
    };

    #[test]
    fn an_image_with_a_digest_is_found_without_its_tag() {
        let mut world = World::bare();
        let stdout = b"r:5000/a/b@sha256:01\nr:5000/a/c:1\nr:5000/a/d:1\n".to_vec();
        world.seen.commands.insert(LIST.into(), CommandSeen { code: 0, stdout });
        let images = ["r:5000/a/b:v1@sha256:01", "r:5000/a/b@sha256:01", "r:5000/a/c:1"].map(String::from);
        assert!(matches!(world.judge("w1", |context| judge(&images, context)), Verdict::Satisfied));
        let other = ["r:5000/a/d:1@sha256:02".to_owned()];
        assert_eq!(change(world.judge("w1", |context| judge(&other, context))).diff, ["+ r:5000/a/d:1@sha256:02"]);
    }

    /// Docker leaves out the name of its own registry.
    #[test]
    fn images_of_docker_have_the_same_names_as_those_of_containerd() {
        let folder = tempfile::tempdir().unwrap();
        let answer = r#"[{"Id":"sha256:01","Labels":{"a":"b:c"},"RepoDigests":["r.example/a@sha256:02"],"RepoTags":
            ["flannel/flannel:v1","busybox:1.36","r:5000/a/b:1"]},{"Id":"sha256:03","RepoDigests":null,"RepoTags":[]}]"#;
        let answer = answer.replace("\n            ", "");
        let path = programs(folder.path(), &[("curl", &format!("echo '{answer}'"))]);
        let found = sh_with(list(RuntimeKind::Docker), &[("PATH", &path)]).unwrap();
        let wanted =
            ["r.example/a@sha256:02", "docker.io/flannel/flannel:v1", "docker.io/library/busybox:1.36", "r:5000/a/b:1"];
        assert_eq!(found.lines().collect::<Vec<_>>(), wanted);
    }

    #[test]
    fn pulls_all_and_names_what_failed() {
        let folder = tempfile::tempdir().unwrap();
        let body = "case $2 in b/gone:1) echo 'rpc: not found' >&2; exit 1;; c/flaky:1) [ \"$(grep -c flaky \"${0%/*}/log\")\" -ge 3 ];; esac";
        let log = "echo \"$*\" >> \"${0%/*}/log\"";
        let path = programs(folder.path(), &[("crictl", &format!("{log}\n{body}")), ("sleep", ":")]);
        let script = script(&["a/a:1", "b/gone:1", "c/flaky:1"], RuntimeKind::Containerd);
        let error = sh_with(&script, &[("PATH", &path)]).unwrap_err();
        assert_eq!(error, "could not pull b/gone:1:\nrpc: not found\n");
        let log = std::fs::read_to_string(folder.path().join("log")).unwrap();
        let asked = |name: &str| log.lines().filter(|line| line.contains(name)).count();
        assert_eq!((asked("a/a:1"), asked("b/gone:1"), asked("c/flaky:1")), (1, 1, 3));
    }

    /// The error output if each pull of the image fails with these words.
    fn failure(image: &str, runtime: RuntimeKind, words: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let path = programs(folder.path(), &[("crictl", &format!("echo '{words}' >&2; exit 1")), ("sleep", ":")]);
        sh_with(&script(&[image], runtime), &[("PATH", &path)]).unwrap_err()
    }

    #[test]
    fn a_rate_limit_is_explained() {
        let head = "unexpected status from HEAD request to https://r.example/v2/a/b/manifests/1: 429 Too Many Requests";
        let said = failure("docker.io/a/b:1", RuntimeKind::Containerd, head);
        assert!(said.contains(head) && said.contains("Docker Hub limits pulls"), "{said}");
        assert!(said.ends_with("add a mirror of docker.io under [images.mirrors]\n"), "{said}");

        // Docker can't use mirrors.
        let said = failure("docker.io/a/b:1", RuntimeKind::Docker, "Error response from daemon: toomanyrequests: no");
        assert!(said.contains("Docker Hub limits pulls") && said.contains("docker login docker.io"), "{said}");
        assert!(!said.contains("mirror"), "{said}");

        let said = failure("quay.io/a/b:1", RuntimeKind::Containerd, head);
        assert!(said.contains("quay.io limits pulls") && !said.contains("Docker Hub"), "{said}");
        let said = failure("docker.io/a/b:1", RuntimeKind::Containerd, "blob sha256:0429ab: connection reset");
        assert!(!said.contains("limit"), "{said}");
    }

    #[test]
    fn preflight_says_what_to_do_about_a_blocked_or_limiting_registry() {
        let said = |url: &str, curl: &str| {
            let folder = tempfile::tempdir().unwrap();
            let path = programs(folder.path(), &[("curl", curl)]);
            let values = shell::assign(&[("kb_urls", &url), ("kb_ca", &""), ("kb_login_proxy", &"")]);
            let any_file = folder.path().join("curl");
            let script = include_str!("probe/registry.sh")
                .replace("/etc/ssl/certs/ca-certificates.crt", any_file.to_str().unwrap());
            sh_with(&format!("{values}{script}"), &[("PATH", &path)]).unwrap_err()
        };
        assert!(said("https://ghcr.io/v2/", "exit 28").contains("flannel's images come from there: allow ghcr.io"));
        assert!(!said("https://registry.k8s.io/v2/", "exit 28").contains("flannel"));
        assert!(said("https://registry-1.docker.io/v2/", "echo 429").contains("[images.mirrors]"));
    }
}
