//! The entry point of `oknoctl`. The implementation is in `okno_ctl::cli`.

use std::process::ExitCode;

fn main() -> ExitCode {
    okno_ctl::cli::main()
}
