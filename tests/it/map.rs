//! `src/lib.rs` is the map of the code.

use std::path::Path;

#[test]
fn every_path_in_the_map_exists() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let lines = include_str!("../../src/lib.rs").lines().filter(|line| !line.contains("```"));
    let quoted = lines.flat_map(|line| line.split('`').skip(1).step_by(2));
    // Of a pattern such as `cli/NAME.rs`, only the folder exists.
    let paths: Vec<&str> = quoted.filter(|text| text.contains('/')).filter_map(|it| it.split("NAME").next()).collect();
    let exists = |path: &str| root.join("src").join(path).exists() || root.join(path).exists();
    let missing: Vec<&&str> = paths.iter().filter(|path| !exists(path)).collect();
    assert!(paths.len() > 100, "{} paths", paths.len());
    assert!(missing.is_empty(), "src/lib.rs names {missing:?}");
}
