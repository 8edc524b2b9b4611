//! The binary `okno`: see `okno_node::cli`.

use std::process::ExitCode;

/// The global allocator. A node makes many small allocations from several threads for months, and jemalloc
/// fragments less than the system allocator.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    okno_program::record_commit!();
    // Install the crypto provider first, because all TLS code uses the process-wide default.
    if rustls::crypto::ring::default_provider().install_default().is_err() {
        eprintln!("okno: another cryptography provider is installed");
        return ExitCode::FAILURE;
    }
    okno_node::cli::run()
}
