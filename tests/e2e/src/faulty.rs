//! `okno-faulty`, the node with planted faults, for the tests that need one.

use std::path::PathBuf;
use std::process::Command;

/// `OKNO_FAULTY_BIN`, or built into the folder the tests were built into: nothing to do when it is there and fresh. The
/// whole workspace and all planted faults are named so that it is the same build as in `make test`.
pub fn faulty() -> PathBuf {
    if let Some(path) = std::env::var_os("OKNO_FAULTY_BIN") {
        return path.into();
    }
    let test = std::env::current_exe().expect("a running program has a file");
    let folder = test.ancestors().nth(2).expect("<target>/<profile>/deps/<test>");
    let profile = folder.file_name().and_then(|name| name.to_str()).expect("the folder of a profile");
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .args(["build", "--locked", "--workspace"])
        // The folder of the profile `dev` has another name.
        .args(["--profile", if profile == "debug" { "dev" } else { profile }])
        .args(["--features", "okno-node/test-faults,okno-chaos/mutants"])
        .args(["--bin", "okno-faulty"])
        // See `TEST_FEATURES` in the Makefile.
        .args(["--example", "version"])
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
        .env("CARGO_TARGET_DIR", folder.parent().expect("<target>/<profile>"));
    // What cargo tells a test of its package; some build scripts look at it, and would be run again here and the next time.
    for (name, _) in std::env::vars_os() {
        let told = |text: &str| ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|begin| text.starts_with(begin));
        if name.to_str().is_some_and(told) {
            cargo.env_remove(name);
        }
    }
    let status = cargo.status().expect("cargo can be started");
    assert!(status.success(), "okno-faulty could not be built");
    folder.join("okno-faulty")
}
