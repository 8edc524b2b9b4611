//! The entry point of `oknoctl`. The implementation is in `okno_ctl::cli`.

use std::process::ExitCode;

const _: () = assert!(
    okno_program::version::FEATURE_LEVEL == okno_storage::level::FEATURE_LEVEL,
    "raise FEATURE_LEVEL in libs/program/src/version.rs together with the store's"
);

fn main() -> ExitCode {
    okno_program::start!();
    okno_ctl::cli::main()
}
