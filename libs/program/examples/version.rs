//! The smallest program with Okno's `--version`. The Makefile also builds it to select the features of a test build
//! (see `TEST_FEATURES` there).

use clap::Parser;

#[derive(Parser)]
#[command(name = "version", version = okno_program::version::text())]
struct Arguments;

fn main() {
    okno_program::start!();
    Arguments::parse();
}
