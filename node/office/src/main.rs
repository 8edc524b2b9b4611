//! The binary `okno-office`: see `okno_office::cli`.

use std::process::ExitCode;

/// jemalloc fragments less than the system allocator under months of small allocations from several threads.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    okno_program::start!();
    // This must come first, because all TLS code uses the process-wide provider.
    if okno_pki::ring_provider().install_default().is_err() {
        eprintln!("okno-office: another cryptography provider is installed");
        return ExitCode::FAILURE;
    }
    okno_office::cli::run()
}
