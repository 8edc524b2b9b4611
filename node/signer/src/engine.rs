//! Loads OpenSSL's GOST engine into this process only.
//!
//! OpenSSL loads engines from the file that `OPENSSL_CONF` names. That variable crashes programs that bundle
//! their own OpenSSL, so operators are not asked to set it. Instead the program re-executes itself with the
//! variable pointing at a pipe.

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use anyhow::{Context as _, Result, bail};
use openssl::hash::MessageDigest;

const REEXEC_ENV: &str = "OKNO_SIGNER_ENGINE_ASKED";
const CONFIGURATION: &str = "openssl_conf = all\n[all]\nengines = engines\n[engines]\ngost = gost\n[gost]\nengine_id = gost\ndefault_algorithms = ALL\ninit = 1\n";

/// Makes the GOST algorithms available. Call it first in `main`: it may re-execute the process (keeping its
/// id) and replaces its standard input.
pub fn enter() -> Result<()> {
    if std::env::var_os(REEXEC_ENV).is_none() {
        let (reader, mut writer) = std::io::pipe()?;
        writer.write_all(CONFIGURATION.as_bytes())?;
        drop(writer);
        let mut again = Command::new(std::env::current_exe()?);
        again
            .args(std::env::args_os().skip(1))
            .env(REEXEC_ENV, "1")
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
