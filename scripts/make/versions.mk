# The versions of the tools that tools.mk installs.

AXE_VERSION := 4.14.2
BUF_VERSION := 1.75.0
DENY_VERSION := 0.19.0
FIREFOX_VERSIONS := 102 115
FUZZ_VERSION := 0.13.2
GECKODRIVER_VERSION := 0.33
MACHETE_VERSION := 0.9.1
MYPY_VERSION := 2.5.0
NEXTEST_VERSION := 0.9.143
RUFF_VERSION := 0.17.9

# MDN's compatibility data, and the parsers with which scripts/check-browsers.mjs reads scripts and styles.
COMPAT_VERSION := 8.1.14
# The script uses the compiler's `lib/typescript.js`, which version 7 lacks.
TYPESCRIPT_VERSION := 6.0.3
CSS_TREE_VERSION := 3.2.1
