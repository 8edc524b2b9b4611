//! `okno-chaos`: injects faults into Okno and reports the results.

fn main() -> std::process::ExitCode {
    okno_program::start!();
    okno_chaos::run()
}
