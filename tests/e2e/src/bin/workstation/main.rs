//! Runs a client as its own process, so that a test can kill, pause or measure it: a simulated workstation
//! ([`okno_drills::programs::workstation`]), or with `--driver CONTEXT` the bare library.

mod driver;

fn main() -> std::process::ExitCode {
    match &*Vec::from_iter(std::env::args().skip(1)) {
        [flag, context] if flag == "--driver" => driver::run(context.as_ref()),
        arguments => okno_drills::programs::workstation::run(arguments),
    }
}
