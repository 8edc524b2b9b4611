//! Brings the GOST engine into this process, and into no other.
//!
//! OpenSSL loads engines from the file that `OPENSSL_CONF` names. Programs with an OpenSSL of their own crash on that
//! variable, so nobody is asked to set it: the program starts itself anew with the variable, and the file is a pipe.

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use anyhow::{Context as _, Result, bail};
use openssl::hash::MessageDigest;

const ENTERED: &str = "OKNO_SIGNER_ENGINE_ASKED";
const CONFIGURATION: &str = "openssl_conf = all\n[all]\nengines = engines\n[engines]\ngost = gost\n[gost]\nengine_id = gost\ndefault_algorithms = ALL\ninit = 1\n";

/// Returns once GOST algorithms are there. Call it first in `main`: it may replace the process by itself (the id stays),
/// and takes its standard input.
pub fn enter() -> Result<()> {
    if std::env::var_os(ENTERED).is_none() {
        let (reader, mut writer) = std::io::pipe()?;
        writer.write_all(CONFIGURATION.as_bytes())?;
        drop(writer);
        let mut again = Command::new(std::env::current_exe()?);
        again
            .args(std::env::args_os().skip(1))
            .env(ENTERED, "1")
            .env("OPENSSL_CONF", "/dev/stdin")
            .stdin(reader);
        return Err(again.exec()).context("cannot start anew with the GOST engine");
    }
    openssl::init();
    if MessageDigest::from_name("md_gost12_256")
        .is_none_or(|digest| openssl::hash::hash(digest, b"").is_err())
    {
        bail!(
            "OpenSSL's GOST engine is missing. Install it (Debian, Ubuntu, Astra: `apt install libengine-gost-openssl`; \
             ALT, RED OS: `openssl-gost-engine`), or name the folder of gost.so in OPENSSL_ENGINES"
        );
    }
    Ok(())
}
