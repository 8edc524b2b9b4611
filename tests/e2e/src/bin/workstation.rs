//! Runs a simulated workstation as its own process, so that a test can kill or pause it
//! ([`okno_drills::programs::workstation`]).

fn main() -> std::process::ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    okno_drills::programs::workstation::run(&arguments)
}
