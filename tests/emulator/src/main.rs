//! The program `okno-state`.

use anyhow::Context;
use clap::Parser;
use okno_emulator::gost;
use okno_emulator::server::{Bound, Options};
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

/// Number of threads that verify and sign concurrently.
const WORKERS: usize = 16;
const REEXEC_ENV: &str = "OKNO_STATE_HAS_ENGINE";

fn main() -> ExitCode {
    okno_program::start!();
    match run(&Options::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("okno-state: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(options: &Options) -> anyhow::Result<()> {
    // OpenSSL finds its engine only through the environment, so re-exec with `OPENSSL_CONF` set for this
    // process only, unless the system's own settings load an engine.
    if std::env::var_os(REEXEC_ENV).is_none() && !gost::is_loaded() {
        let (conf, mut writer) = std::io::pipe()?;
        writer.write_all(gost::OPENSSL_CONF.as_bytes())?;
        drop(writer);
        let mut again = Command::new(std::env::current_exe()?);
        again.args(std::env::args_os().skip(1)).env(REEXEC_ENV, "1").env("OPENSSL_CONF", "/dev/stdin");
        return Err(again.stdin(conf).exec().into());
    }
    tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false).init();
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.max_blocking_threads(WORKERS).enable_all().build()?.block_on(async {
        let bound = Bound::new(options).await?;
        let line = format!("{}\n", bound.addresses());
        print!("{line}");
        if let Some(file) = &options.ready {
            std::fs::write(file, line).with_context(|| format!("--ready {}", file.display()))?;
        }
        Ok(bound.serve().await?)
    })
}
