//! A build of `okno` with fault injection, for cluster tests and drills. It is never packaged.
//!
//! - Documents with certain notes make their case panic (feature `test-faults`).
//! - The environment variable `OKNO_MUTANT` enables one mutant, which is an injected bug
//!   (`okno_storage::planted`). An unknown name is a usage error.
//! - `OKNO_NEXT_RELEASE` makes the process act as the next release. It supports one more feature level, and
//!   at that level writes data that this release cannot read (`okno_storage::level`).
//! - It counts its allocations, and answers the questions of `okno_node::probe`.

use okno_storage::mutants::{self, Mutant};
use std::{
    alloc::{GlobalAlloc, Layout},
    process::ExitCode,
    sync::atomic::Ordering,
};
use tikv_jemallocator::Jemalloc;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

struct Counting;

// SAFETY: both methods pass their arguments unchanged to jemalloc, which has the same contract.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        okno_node::probe::ALLOCATED.fetch_add(layout.size() as u64, Ordering::Relaxed);
        // SAFETY: see above.
        unsafe { Jemalloc.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: see above.
        unsafe { Jemalloc.dealloc(pointer, layout) }
    }
}

/// The environment variable that names the mutant (injected bug) to enable.
const MUTANT: &str = "OKNO_MUTANT";
/// The environment variable that, if not empty, makes the process act as the next release.
const NEXT_RELEASE: &str = "OKNO_NEXT_RELEASE";
/// The exit code for a usage error.
const USAGE: u8 = 2;

fn main() -> ExitCode {
    okno_program::start!();
    if let Err(message) = choose_mutant() {
        eprintln!("okno-faulty: {message}");
        return ExitCode::from(USAGE);
    }
    if std::env::var_os(NEXT_RELEASE).is_some_and(|value| !value.is_empty()) {
        mutants::be_next_release();
    }
    // Install the crypto provider first, because all TLS code uses the process-wide default.
    if okno_pki::ring_provider().install_default().is_err() {
        eprintln!("okno-faulty: another cryptography provider is installed");
        return ExitCode::FAILURE;
    }
    okno_node::cli::run()
}

fn choose_mutant() -> Result<(), String> {
    let name = match std::env::var(MUTANT) {
        Ok(name) if !name.is_empty() => name,
        Ok(_) | Err(std::env::VarError::NotPresent) => return Ok(()),
        Err(std::env::VarError::NotUnicode(_)) => return Err(format!("{MUTANT} is not text")),
    };
    let chosen = mutants::choose_by_name(&name).map_err(|unknown| {
        let known: Vec<_> = Mutant::ALL.iter().map(|mutant| mutant.name()).collect();
        format!("{MUTANT}={unknown} is no planted fault; known are {}", known.join(", "))
    })?;
    eprintln!("okno-faulty: planted fault {}", chosen.name());
    Ok(())
}
