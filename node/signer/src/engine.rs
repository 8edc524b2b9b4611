//! Loads OpenSSL's GOST engine into this process only.
//!
//! OpenSSL loads engines from the file that `OPENSSL_CONF` names. That variable crashes programs that bundle
//! their own OpenSSL, so operators are not asked to set it. Instead the program re-executes itself with the
//! variable pointing at a pipe. It does not if the system's own settings already load an engine, as Astra Linux's do.

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use anyhow::{Context as _, Result, bail};
use openssl::hash::MessageDigest;
use openssl::pkey::Id;
use openssl::pkey_ctx::PkeyCtx;

const REEXEC_ENV: &str = "OKNO_SIGNER_ENGINE_ASKED";
const CONFIGURATION: &str = "openssl_conf = all\n[all]\nengines = engines\n[engines]\ngost = gost\n[gost]\nengine_id = gost\ndefault_algorithms = ALL\ninit = 1\n";

/// Makes the GOST algorithms available. Call it first in `main`: it may re-execute the process (keeping its
/// id) and replaces its standard input.
pub fn enter() -> Result<()> {
    if is_loaded() {
        return Ok(());
    }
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
    bail!(
        "OpenSSL's GOST engine is missing. Install it (Debian, Ubuntu: `apt install libengine-gost-openssl`; \
         Astra: `libgost-astra`; ALT, RED OS: `openssl-gost-engine`), or name the folder of gost.so in OPENSSL_ENGINES"
    )
}

/// Keys are tested too, because some GOST providers have only the digests.
fn is_loaded() -> bool {
    /// OpenSSL's `NID_id_GostR3410_2012_256`.
    const KEY_TYPE: i32 = 979;
    openssl::init();
    MessageDigest::from_name("md_gost12_256").is_some_and(|digest| openssl::hash::hash(digest, b"").is_ok())
        && PkeyCtx::new_id(Id::from_raw(KEY_TYPE)).is_ok()
}
