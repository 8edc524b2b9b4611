#!/usr/bin/env bash
# A RUSTC_WRAPPER that compiles test binaries without optimisation, in a fifth of the time. Cargo cannot set the level for one target
# of a package. The libraries that a test binary links to keep their level.
# It needs bash, because dash drops variables such as CARGO_BIN_EXE_okno-scan-worker from the environment.
# With huge pages, rustc needs about a tenth less time. If cargo-nextest had this variable, the tests' nodes would read it too.
export MALLOC_CONF=thp:always,metadata_thp:always
case " $* " in
*" --test "*) exec "$@" -C opt-level=0 ;;
*) exec "$@" ;;
esac
