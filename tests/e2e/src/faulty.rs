//! Provides `okno-faulty`, the node built with injected bugs, for the tests that need it.

use std::path::PathBuf;
use std::process::Command;

/// Returns the path of `okno-faulty`: `OKNO_FAULTY_BIN` if set, otherwise a build in the tests' own target
/// folder. It uses the same packages and features as `make test`, so an up-to-date binary is not rebuilt.
pub fn faulty() -> PathBuf {
    if let Some(path) = std::env::var_os("OKNO_FAULTY_BIN") {
        return path.into();
    }
    let folder = crate::cluster::programs_folder();
    let profile = folder.file_name().and_then(|name| name.to_str()).expect("the folder of a profile");
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .args(["build", "--locked", "--workspace"])
        // The folder of the profile `dev` has another name.
        .args(["--profile", if profile == "debug" { "dev" } else { profile }])
        .args(["--features", "okno-node/test-faults,okno-chaos/mutants"])
        .args(["--bin", "okno-faulty"])
        // See `TEST_FEATURES` in scripts/make/settings.mk.
        .args(["--example", "version"])
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
        .env("CARGO_TARGET_DIR", folder.parent().expect("<target>/<profile>"));
    // Remove the package variables that cargo sets for tests. Some build scripts depend on them and would
    // rerun, both now and in the next build.
    for (name, _) in std::env::vars_os() {
        let is_package_var =
            |text: &str| ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|begin| text.starts_with(begin));
        if name.to_str().is_some_and(is_package_var) {
            cargo.env_remove(name);
        }
    }
    let status = cargo.status().expect("cargo can be started");
    assert!(status.success(), "okno-faulty could not be built");
    folder.join("okno-faulty")
}
