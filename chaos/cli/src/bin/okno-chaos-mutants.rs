//! `okno-chaos-mutants`: `okno-chaos` built with the `mutants` feature.

fn main() -> std::process::ExitCode {
    okno_program::start!();
    okno_chaos::run()
}
