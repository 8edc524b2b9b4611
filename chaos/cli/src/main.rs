//! `okno-chaos`: injects faults into Okno and reports the results.

fn main() -> std::process::ExitCode {
    okno_program::record_commit!();
    okno_chaos::run()
}
