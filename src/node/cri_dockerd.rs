//! The user's own cri-dockerd, from a mirror or from the operator's machine.

use crate::{
    model::{
        run::{op::Late, plan::Verdict},
        spec::runtime::Source,
        state::observe::Read,
    },
    render::{cri_dockerd, proxy},
    shell,
    step::{Context, op},
};

const LIST: &str = ":cri-dockerd";
const INSTALL_S: u32 = 600;

pub fn reads() -> Vec<Read> {
    vec![Read::Command { id: LIST.into(), script: "printf '%s\\n' /opt/kbootstrap/cri-dockerd-*".into() }]
}

pub fn judge(context: &Context<'_>) -> Verdict {
    let Some(own) = &context.spec.runtime.cri_dockerd else { return Verdict::Satisfied };
    let Some(list) = context.seen.commands.get(LIST) else { return Verdict::Unknown("the check didn't run".into()) };
    let program = cri_dockerd::program(context.spec);
    if String::from_utf8_lossy(&list.stdout).lines().any(|line| line == program) {
        return Verdict::Satisfied;
    }
    if let Some(problem) = own.file_problem() {
        return op::refused(problem, "correct `cri-dockerd` or `cri-dockerd-sha256` under [runtime]");
    }
    let (from, url, inputs) = match &own.source {
        Source::Url(url) => (url.as_str(), url.as_str(), Vec::new()),
        Source::File { .. } => ("this machine", "", vec![Late::CriDockerd]),
    };
    let install = shell::file(
        include_str!("cri_dockerd/install.sh"),
        &[("kb_url", &url), ("kb_sha256", &own.sha256), ("kb_program", &program)],
    );
    let script = proxy::exports(context.spec) + &install;
    let op = op::node_with("cri-dockerd.install", "install cri-dockerd", script, INSTALL_S, inputs);
    op::change(vec![format!("+ {program}, from {from}")], vec![op])
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::*;
    use crate::{
        inventory::{self, Places},
        model::{state::observe::CommandSeen, value::hex::sha256},
        step::testing::{World, change, programs, reason, script, sh, sh_with},
    };

    const PROGRAM: &str = "#!/bin/sh\necho 0.3.24\n";

    /// The verdict for a node that has these programs, with an inventory in this folder.
    fn verdict(folder: &Path, source: &str, digest: &str, installed: &str) -> Verdict {
        let text = format!(
            "[cluster]\nname = 'a'\nkubernetes = '1.30'\n[ssh]\nuser = 'a'\n\
             [runtime]\nkind = 'docker'\ncri-dockerd = '{source}'\ncri-dockerd-sha256 = '{digest}'\n\
             [[node]]\nname = 'a'\naddress = '10.0.0.1'\nrole = 'control-plane'\n"
        );
        let mut world = World::bare();
        world.spec.runtime =
            inventory::parse("a", &text, &Places { folder: folder.into(), home: None }).unwrap().runtime;
        world.seen.commands.insert(LIST.into(), CommandSeen { code: 0, stdout: installed.into() });
        world.judge("w1", judge)
    }

    /// Installs `file` from a mirror. Returns the programs that the node has afterwards.
    fn downloaded(folder: &Path, digest: &str) -> (Result<String, String>, Vec<String>) {
        let at = folder.to_str().unwrap();
        let path = programs(folder, &[("curl", &format!("cp {at}/file {at}/cri-dockerd")), ("dpkg", "echo arm64")]);
        let install = change(verdict(folder, "https://mirror.example/c.tgz", digest, ""));
        let script = script(&install, 0).replace("/opt/kbootstrap", &format!("{at}/opt"));
        let ran = sh_with(&script, &[("PATH", &path), ("KB_IN", at)]);
        let installed = fs::read_dir(folder.join("opt")).into_iter().flatten();
        (ran, installed.map(|entry| fs::read_to_string(entry.unwrap().path()).unwrap()).collect())
    }

    #[test]
    fn archives_and_plain_programs_are_installed() {
        for pack in ["cp d/cri-dockerd file", "tar -czf file --transform s,^d,cri-dockerd, d/cri-dockerd"] {
            let folder = tempfile::tempdir().unwrap();
            sh(&format!("cd {}; mkdir d; printf '{PROGRAM}' > d/cri-dockerd; {pack}", folder.path().display()))
                .unwrap();
            let digest = sha256(fs::read(folder.path().join("file")).unwrap());
            assert_eq!(downloaded(folder.path(), &digest), (Ok(String::new()), vec![PROGRAM.to_owned()]), "{pack}");
        }
    }

    #[test]
    fn another_file_and_a_program_that_does_not_run_are_not_installed() {
        let broken = "#!/bin/sh\necho 'Exec format error' >&2; exit 126\n";
        for (digest, words) in [(sha256("other"), "but cri-dockerd-sha256 is"), (sha256(broken), "format error\nthis")]
        {
            let folder = tempfile::tempdir().unwrap();
            fs::write(folder.path().join("file"), broken).unwrap();
            let (ran, installed) = downloaded(folder.path(), &digest);
            assert!(ran.as_ref().is_err_and(|error| error.contains(words)) && installed.is_empty(), "{ran:?}");
        }
    }

    #[test]
    fn the_operators_file_is_checked_if_a_node_needs_it() {
        let folder = tempfile::tempdir().unwrap();
        let digest = sha256(PROGRAM);
        let of = |installed: &str| verdict(folder.path(), "file", &digest, installed);
        assert!(reason(of("")).contains("/file: No such file"));
        assert!(matches!(of(&format!("/opt/kbootstrap/cri-dockerd-{digest}\n")), Verdict::Satisfied));
        fs::write(folder.path().join("file"), "other").unwrap();
        assert!(reason(of("")).ends_with(&format!("not {digest}")));
        fs::write(folder.path().join("file"), PROGRAM).unwrap();
        assert_eq!(change(of("/opt/kbootstrap/cri-dockerd-0.3.24\n")).late(), [Late::CriDockerd]);
    }
}
