//! The command lines of vips. Before version 8.12, which Astra Linux 1.7 and other old systems do not have, vips lacks
//! `--fail-on` and reads only named files. Before 8.14 it lacks the suffix `.pnm`. A command that
//! such a version rejects is repeated in the older form.

use crate::{
    child::{
        Fault,
        program::{self, MemoryFile, Outcome, Output},
    },
    host::{VIPS, VIPSHEADER},
};

/// The form in which vips writes pixels. A transparent picture is laid on white, at any bit depth.
#[derive(Clone, Copy)]
pub enum Format {
    Lossless,
    Lossy,
}

impl Format {
    /// Returns the suffix, the saver and its options.
    fn parts(self) -> (&'static str, &'static str, &'static [&'static str]) {
        match self {
            Self::Lossless => ("pnm", "ppmsave", &["strip", "background=65535"]),
            Self::Lossy => ("jpg", "jpegsave", &["strip", "background=65535", "Q=88", "optimize-coding"]),
        }
    }

    /// Returns vips's name for standard output in this format.
    pub fn target(self) -> String {
        let (suffix, _, options) = self.parts();
        format!(".{suffix}[{}]", options.join(","))
    }
}

/// Decodes `file` with a loader such as `pngload`, whose `options` have the form `name=value`.
pub fn decode(
    loader: &str,
    options: &[&str],
    format: Format,
    file: &MemoryFile,
    to: Output,
) -> Result<Outcome, Fault> {
    let run = |start: [String; 3], flags: &[&str]| {
        let flags: Vec<String> = flags.iter().map(|flag| format!("--{flag}")).collect();
        let arguments: Vec<&str> = start.iter().chain(&flags).map(String::as_str).collect();
        program::run(VIPS, &arguments, file, to)
    };
    let flags = [&["access=sequential", "fail-on=error"], options].concat();
    let into = |target| run([format!("{loader}_source"), "[descriptor=0]".into(), target], &flags);
    let decoded = into(format.target())?;
    // Version 8.16 converts CMYK only for a target that is always in colour.
    if !decoded.succeeded() && decoded.mentions(&["one or three bands"]) {
        return into(format.target().replace(".pnm", ".ppm"));
    }
    let too_old = ["unknown action", "unknown option --fail-on", "is not a known target format"];
    if decoded.succeeded() || !decoded.mentions(&too_old) {
        return Ok(decoded);
    }
    // `fail` would also make libjpeg's warnings fatal, and the caller judges those.
    let strictness: &[&str] = if loader == "jpegload" { &[] } else { &["fail"] };
    let source = format!("/dev/stdin[{}]", [&["access=sequential"], strictness, options].concat().join(","));
    let (_, saver, flags) = format.parts();
    run([saver.into(), source, "/dev/stdout".into()], flags)
}

/// Lists the header fields of the image with this number.
pub fn header(index: u32, file: &MemoryFile) -> Result<Outcome, Fault> {
    let page = if index == 0 { String::new() } else { format!("[page={index}]") };
    let run = |name: &str| program::run(VIPSHEADER, &["-a", &format!("{name}{page}")], file, Output::Piped);
    let header = run("stdin")?;
    // Version 8.12 crashes on this name, and older ones take it for a file.
    if header.code.is_none() || header.mentions(&["file \"stdin\""]) { run("/dev/stdin") } else { Ok(header) }
}
