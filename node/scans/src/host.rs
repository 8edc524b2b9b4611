//! What the worker needs from its host: the programs that decode files, a font, and Landlock.

use std::{env, os::unix::fs::PermissionsExt, path::Path};

/// A program of the distribution that the worker runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Program {
    pub name: &'static str,
    /// The Debian package that has the program.
    pub package: &'static str,
}

pub const PDFTOPPM: Program = Program { name: "pdftoppm", package: "poppler-utils" };
pub const QPDF: Program = Program { name: "qpdf", package: "qpdf" };
pub const VIPS: Program = Program { name: "vips", package: "libvips-tools" };
pub const VIPSHEADER: Program = Program { name: "vipsheader", package: "libvips-tools" };
pub const BMPTOPNM: Program = Program { name: "bmptopnm", package: "netpbm" };
pub const TIFF2RGBA: Program = Program { name: "tiff2rgba", package: "libtiff-tools" };

/// The paths of DejaVu Sans in Debian, RED OS 7, Fedora, Arch and ALT. The sandbox allows reading below `/usr`.
pub const FONT_PATHS: [&str; 5] = [
    "/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf",
    "/usr/share/fonts/dejavu/DejaVuSans.ttf",
    "/usr/share/fonts/dejavu-sans-fonts/DejaVuSans.ttf",
    "/usr/share/fonts/TTF/DejaVuSans.ttf",
    "/usr/share/fonts/ttf/dejavu/DejaVuSans.ttf",
];

/// Describes each thing that this host lacks for processing scans, for the operator.
pub fn missing_on_host() -> Vec<String> {
    missing(&search_path(), &FONT_PATHS, has_landlock())
}

/// Describes each program and font that this host lacks.
pub fn missing_programs() -> Vec<String> {
    missing(&search_path(), &FONT_PATHS, true)
}

fn search_path() -> std::ffi::OsString {
    env::var_os("PATH").unwrap_or_else(|| "/usr/bin:/bin".into())
}

fn missing(path: &std::ffi::OsStr, fonts: &[&str], has_landlock: bool) -> Vec<String> {
    let is_installed = |program: &Program| {
        let mut files = env::split_paths(path).filter_map(|folder| folder.join(program.name).metadata().ok());
        files.any(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
    };
    let programs = [PDFTOPPM, QPDF, VIPS, VIPSHEADER, BMPTOPNM, TIFF2RGBA].into_iter();
    let mut missing: Vec<String> = programs
        .filter(|program| !is_installed(program))
        .map(|Program { name, package }| {
            format!(
                "the program {name} (package {package}) is missing, so the files that need it are refused"
            )
        })
        .collect();
    if !fonts.iter().any(|font| Path::new(font).is_file()) {
        missing.push("the font DejaVu Sans is missing, so official blanks cannot be filled in".into());
    }
    if !has_landlock {
        missing.push("Landlock is unavailable, so decoders can read whatever the server's user can".into());
    }
    missing
}

/// Returns true if the kernel can confine the worker.
#[allow(unsafe_code)]
pub fn has_landlock() -> bool {
    /// The flag `LANDLOCK_CREATE_RULESET_VERSION`.
    const VERSION: libc::c_uint = 1;
    // SAFETY: with this flag the call takes a null pointer and only returns a number.
    unsafe { libc::syscall(libc::SYS_landlock_create_ruleset, std::ptr::null::<u8>(), 0_usize, VERSION) > 0 }
}

#[cfg(test)]
mod tests {
    use super::{FONT_PATHS, missing};

    #[test]
    fn missing_programs_and_landlock_are_named() {
        assert_eq!(missing("/usr/bin".as_ref(), &FONT_PATHS, true), [""; 0]);
        let all = missing("/nonexistent".as_ref(), &[], false).join("\n");
        for name in [
            "vips (package libvips-tools)",
            "qpdf",
            "pdftoppm",
            "bmptopnm",
            "tiff2rgba",
            "DejaVu",
            "Landlock",
        ] {
            assert!(all.contains(name), "{name}: {all}");
        }
    }
}
