//! The files in `src/node` import each other in one direction only.

use std::collections::{BTreeMap, BTreeSet};

use crate::imports::{paths, sources};

/// For each module, the modules that it imports.
type Graph = BTreeMap<String, BTreeSet<String>>;

/// The module of a file: `node::upgrade` for `node/upgrade/mod.rs`.
fn module_of(file: &str) -> String {
    file.trim_end_matches(".rs").trim_end_matches("/mod").replace('/', "::")
}

/// A path in a module's code, as seen from the crate's root.
fn absolute(module: &str, path: &str) -> String {
    let mut parts: Vec<&str> = module.split("::").collect();
    for part in path.split("::") {
        match part {
            "crate" => parts.clear(),
            "super" => parts.truncate(parts.len() - 1),
            "self" => {}
            part => parts.push(part),
        }
    }
    parts.join("::")
}

/// A name that is imported through a re-export counts for the file that re-exports it.
fn graph(files: &BTreeMap<String, String>) -> Graph {
    let imported = |module: &String, code: &str| {
        let all: Vec<String> = paths(code).iter().map(|path| path.trim_end_matches("::self").to_owned()).collect();
        let found = all.iter().filter_map(|path| {
            // After `use super::etcd`, `etcd::guard` is `super::etcd::guard`.
            let first = format!("::{}", path.split("::").next()?);
            let parent = all.iter().find_map(|used| used.strip_suffix(&first)).unwrap_or("self");
            let path = absolute(module, &format!("{parent}::{path}")) + "::";
            files.keys().rfind(|other| path.starts_with(&format!("{other}::"))).cloned()
        });
        found.filter(|other| other != module).collect()
    };
    files.iter().map(|(module, code)| (module.clone(), imported(module, code))).collect()
}

/// The modules that lie in cycles, or between them.
fn cycles(mut graph: Graph) -> Graph {
    loop {
        let before = graph.clone();
        graph.retain(|module, imports| {
            imports.retain(|other| before.contains_key(other));
            !imports.is_empty() && before.values().any(|others| others.contains(module))
        });
        if graph == before {
            return graph;
        }
    }
}

#[test]
fn files_in_node_have_no_import_cycles() {
    let files = sources().into_iter().filter(|source| source.module == "node");
    let graph = graph(&files.map(|source| (module_of(&source.path), source.code)).collect());
    assert!(graph.values().flatten().count() > 100, "imports are found");
    let cycles = cycles(graph);
    assert!(cycles.is_empty(), "move what they share to a file that imports none of them: {cycles:#?}");
}

#[test]
fn cycles_are_found() {
    let found = |last: &str| -> Vec<String> {
        let files = [("n", "use a::A;"), ("n::a", "pub use b::B;"), ("n::a::b", "crate::n::c::f()"), ("n::c", last)];
        cycles(graph(&files.map(|(module, code)| (module.to_owned(), code.to_owned())).into())).into_keys().collect()
    };
    assert!(found("pub(super) fn f() {}").is_empty());
    assert_eq!(found("use super::{a::{self, B}};"), ["n::a", "n::a::b", "n::c"]);
    assert_eq!(found("use super::a::b::B;"), ["n::a::b", "n::c"]);
    assert_eq!(found("use crate::n; n::a::b::f()"), ["n", "n::a", "n::a::b", "n::c"]);
}
