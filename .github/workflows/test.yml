# Runs the stages of `make test`, and `make lint`, as separate jobs (docs/contributor/testing.md).
name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  stage:
    strategy:
      fail-fast: false
      matrix:
        target: [lint, test-e2e, test-crates, test-doc, test-simulator, test-limits, test-drills]
    runs-on: ubuntu-latest
    container:
      image: rust:1.100-bookworm
      options: --init
    timeout-minutes: 120
    env:
      CARGO_INCREMENTAL: 0
      CARGO_TARGET_DIR: /tmp/target
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make ${{ matrix.target }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.target }}
          path: /tmp/target/failed-tests
          if-no-files-found: ignore
