//! Mirrors of image registries: a `hosts.toml` for each registry. containerd reads these files whenever it pulls an image, so
//! nothing restarts.

use std::collections::BTreeMap;

use crate::{
    model::{
        run::{
            op::{Late, Op},
            plan::{Change, Verdict},
            step::{Content, File},
        },
        spec::mirror::{ImagesSpec, Mirror, RegistryName},
        state::observe::{ContentRead, Read},
        value::mode::Mode,
    },
    render::{
        HEADER,
        containerd::{self, CA_PATH, REGISTRIES},
    },
    shell::{self, quote},
    step::{Context, diff, file, op, write},
};

const THERE: &str = "image-mirrors";

pub fn reads() -> Vec<Read> {
    vec![
        Read::Command { id: THERE.to_owned(), script: include_str!("mirrors/read.sh").to_owned() },
        Read::File { path: CA_PATH.to_owned(), content: ContentRead::Always },
    ]
}

pub fn judge(context: &Context<'_>) -> Verdict {
    let Some(output) = context.seen.output(THERE) else {
        return Verdict::Unknown(format!("{REGISTRIES} wasn't read"));
    };
    let there = files(&output);
    let images = &context.spec.images;
    if let Some(refusal) = unusable(images) {
        // Nodes that have their mirrors keep them.
        let all = images.mirrors.keys().all(|registry| there.contains_key(registry));
        return if all { Verdict::Satisfied } else { refusal };
    }
    let ca = File {
        path: CA_PATH.to_owned(),
        content: images.ca_pem.clone().map_or(Content::Absent, Content::Text),
        mode: Mode::PUBLIC,
        owner: write::ROOT.to_owned(),
    };
    let mut all = match file::judge(&ca, context) {
        Verdict::Satisfied => Change::default(),
        Verdict::Change(change) => change,
        other => return other,
    };
    for (registry, mirror) in &images.mirrors {
        let wanted = wanted(images, mirror);
        let found = there.get(registry).map_or("", String::as_str);
        if found != wanted {
            all.diff.push(format!("~ images of {registry}: pulled from {mirror}"));
            all.diff.extend(diff::private_lines(found, &wanted));
            all.ops.push(put(images, registry, mirror));
        }
    }
    let unwanted = |(registry, text): &(&RegistryName, &String)| {
        !images.mirrors.contains_key(*registry) && text.starts_with(HEADER)
    };
    for (registry, _) in there.iter().filter(unwanted) {
        all.diff.push(format!("- images of {registry}: no longer pulled from a mirror"));
        let script = format!("rm -f {}", quote(&path(registry)));
        all.ops.push(op::node("mirror.remove", format!("remove the mirror of {registry}"), script, op::QUICK_S));
    }
    if all.diff.is_empty() { Verdict::Satisfied } else { Verdict::Change(all) }
}

fn path(registry: &RegistryName) -> String {
    format!("{REGISTRIES}/{registry}/hosts.toml")
}

/// The `hosts.toml` files on a node, from the output of `read.sh`.
fn files(output: &str) -> BTreeMap<RegistryName, String> {
    let mut files: BTreeMap<RegistryName, String> = BTreeMap::new();
    for line in output.lines() {
        let below = line.strip_prefix(REGISTRIES).and_then(|rest| rest.strip_prefix('/'));
        let Some((name, text)) = below.and_then(|rest| rest.split_once("/hosts.toml:")) else { continue };
        if let Ok(registry) = RegistryName::new(name) {
            let file = files.entry(registry).or_default();
            file.push_str(text);
            file.push('\n');
        }
    }
    files
}

/// The wanted file as `read.sh` prints it: with the digest of the login.
fn wanted(images: &ImagesSpec, mirror: &Mirror) -> String {
    let digest = images.logins.as_ref().and_then(|logins| logins.get(mirror.host()));
    let login = digest.map(|digest| format!("Authorization = \"Basic {digest}\"\n")).unwrap_or_default();
    containerd::hosts(images, mirror) + &login
}

fn put(images: &ImagesSpec, registry: &RegistryName, mirror: &Mirror) -> Op {
    let (host, inputs) = match images.credentials {
        Some(_) => (mirror.host(), vec![Late::RegistryLogins]),
        None => ("", Vec::new()),
    };
    let script = shell::file(
        include_str!("mirrors/write.sh"),
        &[("kb_text", &containerd::hosts(images, mirror)), ("kb_host", &host), ("kb_path", &path(registry))],
    );
    op::node_with("mirror.write", format!("pull images of {registry} from {mirror}"), script, op::QUICK_S, inputs)
}

/// A file on the operator's machine that can't be used.
fn unusable(images: &ImagesSpec) -> Option<Verdict> {
    if let (Some(path), None) = (&images.ca, &images.ca_pem) {
        let reason = format!("can't read the CA certificates of the mirrors from {}", path.display());
        return Some(op::refused(reason, "`images.ca` must name a file with certificates in PEM format, without keys"));
    }
    if let (Some(path), None) = (&images.credentials, &images.logins) {
        let hosts: Vec<&str> = images.hosts().into_iter().collect();
        let reason = format!("can't read the logins for {} from {}", hosts.join(", "), path.display());
        let hint = "`images.credentials` must name a file in the format of Docker's config.json that has a login for \
                    each mirror; `docker login` doesn't write it there if it uses a credential helper";
        return Some(op::refused(reason, hint));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::{
            state::observe::{CommandSeen, FileSeen},
            value::hex::sha256,
        },
        step::testing::{World, change, kinds, reason, script, sh_with},
    };

    const LOGIN: &str = "bWU6cGFzc3dvcmQ=";

    /// A node with these files in its folder, which stands for containerd's.
    fn world(folder: &std::path::Path) -> World {
        let mut world = World::live("w1");
        world.seen.files.insert(CA_PATH.into(), FileSeen::Absent);
        let Read::Command { id, script } = reads().remove(0) else { panic!() };
        let here = folder.to_str().unwrap();
        let stdout = sh_with(&script.replace(REGISTRIES, here), &[]).unwrap().replace(here, REGISTRIES);
        world.seen.commands.insert(id, CommandSeen { code: 0, stdout: stdout.into_bytes() });
        world
    }

    fn is_satisfied(world: &World) -> bool {
        matches!(world.judge("w1", judge), Verdict::Satisfied)
    }

    fn mirrored(world: &mut World) {
        let images = &mut world.spec.images;
        let mirror = "https://registry.example.com/hub".parse().unwrap();
        images.mirrors.insert("docker.io".parse().unwrap(), mirror);
        images.credentials = Some("/home/operator/.docker/config.json".into());
        images.logins = Some([("registry.example.com".into(), sha256(LOGIN.as_bytes()))].into());
    }

    #[test]
    fn a_mirror_is_written_with_its_login_and_removed_again() {
        let folder = tempfile::tempdir().unwrap();
        let here = folder.path().to_str().unwrap();
        let hosts = folder.path().join("docker.io/hosts.toml");
        let mut before = world(folder.path());
        assert!(is_satisfied(&before));
        mirrored(&mut before);
        let written = change(before.judge("w1", judge));
        assert_eq!((kinds(&written), written.late()), (vec!["mirror.write"], vec![Late::RegistryLogins]));
        assert!(written.diff.contains(&"+ Authorization = ***".to_owned()), "{:?}", written.diff);
        std::fs::write(folder.path().join("logins"), format!("other {LOGIN}x\nregistry.example.com {LOGIN}\n"))
            .unwrap();
        sh_with(&script(&written, 0).replace(REGISTRIES, here), &[("KB_IN", here)]).unwrap();
        let text = std::fs::read_to_string(&hosts).unwrap();
        let wanted = format!(
            "{HEADER}server = \"https://registry.example.com/v2/hub\"\ncapabilities = [\"pull\", \"resolve\"]\n\
             override_path = true\n\n[host]\n\n[header]\nAuthorization = \"Basic {LOGIN}\"\n"
        );
        assert_eq!(text, wanted);

        let mut after = world(folder.path());
        let answer = String::from_utf8_lossy(&after.seen.commands[THERE].stdout).into_owned();
        assert!(!answer.contains(LOGIN), "{answer}");
        let removed = change(after.judge("w1", judge));
        assert_eq!(kinds(&removed), ["mirror.remove"]);
        mirrored(&mut after);
        assert!(is_satisfied(&after));
        after.spec.images.logins = Some([("registry.example.com".into(), sha256(b"new"))].into());
        assert_eq!(kinds(&change(after.judge("w1", judge))), ["mirror.write"]);

        sh_with(&script(&removed, 0).replace(REGISTRIES, here), &[]).unwrap();
        assert!(!hosts.exists());
    }

    #[test]
    fn files_of_others_stay_unless_their_registry_gets_a_mirror() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("docker.io")).unwrap();
        std::fs::write(folder.path().join("docker.io/hosts.toml"), "server = \"https://mine\"").unwrap();
        let mut world = world(folder.path());
        assert!(is_satisfied(&world));
        mirrored(&mut world);
        assert!(change(world.judge("w1", judge)).diff.contains(&"- server = ***".to_owned()));
    }

    /// Another operator may not have the logins.
    #[test]
    fn a_missing_file_matters_only_to_new_nodes() {
        let folder = tempfile::tempdir().unwrap();
        let mut world = world(folder.path());
        mirrored(&mut world);
        world.spec.images.logins = None;
        assert!(reason(world.judge("w1", judge)).contains("the logins for registry.example.com"));
        let there = format!("{REGISTRIES}/docker.io/hosts.toml:{HEADER}").into_bytes();
        world.seen.commands.get_mut(THERE).unwrap().stdout = there;
        assert!(is_satisfied(&world));
    }
}
