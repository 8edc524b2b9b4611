//! The command line of Okno; everything is in `okno_ctl::cli`.

use std::process::ExitCode;

fn main() -> ExitCode {
    okno_ctl::cli::main()
}
