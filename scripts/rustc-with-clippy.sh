#!/usr/bin/env bash
# A RUSTC_WORKSPACE_WRAPPER that lints Okno's crates while it compiles them. Cargo passes the path of rustc first, as clippy expects.
# It needs bash for the same reason as rustc-for-tests.sh.
exec clippy-driver "$@" -D warnings
