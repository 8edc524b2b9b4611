//! Records the build's cargo profile, so that benchmark reports can state it.

use std::{
    env,
    error::Error,
    path::{Path, PathBuf},
};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=build.rs");
    let out = PathBuf::from(env::var("OUT_DIR")?);
    // Take the profile from `OUT_DIR` (`target/<profile>/build/<package>/<hash>/out`), because cargo's PROFILE only
    // distinguishes release from debug.
    let profile =
        out.ancestors().nth(4).and_then(Path::file_name).and_then(|n| n.to_str()).unwrap_or("unknown");
    println!("cargo:rustc-env=OKNO_PROFILE={profile}");
    Ok(())
}
