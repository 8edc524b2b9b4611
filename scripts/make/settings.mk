# The folders, flags and commands that all builds share.

# One target folder for all clones. A set CARGO_TARGET_DIR is honoured.
CACHE ?= $(if $(XDG_CACHE_HOME),$(XDG_CACHE_HOME),$(HOME)/.cache)/okno
export CARGO_TARGET_DIR ?= $(CACHE)/target
export CARGO_TERM_COLOR ?= auto
# Development builds link ready-made libraries from NATIVE (scripts/native.sh). A set ROCKSDB_LIB_DIR is honoured.
ROCKSDB_VERSION := $(shell sed -n '/^name = "librocksdb-sys"$$/{n;s/^version = "\(.*\)"$$/\1/p;}' Cargo.lock)
NATIVE := $(CACHE)/native/$(ROCKSDB_VERSION)
export ROCKSDB_LIB_DIR ?= $(NATIVE)
# By default, rustc runs thin link-time optimisation inside each optimised crate. The profile's key `lto` would also turn that
# off, but cargo then recompiles the dependencies that build scripts share whenever other targets are selected.
DEV_RUSTFLAGS := -Clto=off -Clink-arg=-Wl,-rpath,$(ROCKSDB_LIB_DIR)
# These LLVM passes remove most of the overhead of unoptimised code, in a fraction of the compile time of `opt-level = 1`.
DEV_RUSTFLAGS += -Cpasses=inline,sroa,instsimplify,simplifycfg
OWN_RUSTFLAGS := $(filter-out $(DEV_RUSTFLAGS),$(RUSTFLAGS))
export RUSTFLAGS := $(strip $(OWN_RUSTFLAGS) $(DEV_RUSTFLAGS))
ifneq ($(shell command -v apt-get),)
export JEMALLOC_OVERRIDE := $(ROCKSDB_LIB_DIR)/libjemalloc_pic.a
endif
# Programs that are shipped or measured contain both libraries, compiled from their sources.
ROCKSDB_SOURCE_BUILD := $(CACHE)/rocksdb/$(ROCKSDB_VERSION)
FROM_SOURCE := env -u JEMALLOC_OVERRIDE RUSTFLAGS="$(OWN_RUSTFLAGS)" ROCKSDB_LIB_DIR="$(ROCKSDB_SOURCE_BUILD)" ROCKSDB_STATIC=1
# Builds in the profile `dist` keep bitcode, from which `okno` is optimised as a whole.
WITH_BITCODE := $(FROM_SOURCE) RUSTFLAGS="$(strip $(OWN_RUSTFLAGS) -Cembed-bitcode=yes)"
OPTIMISED := $(WITH_BITCODE) RUSTC_WRAPPER=$(CURDIR)/scripts/rustc-for-dist.sh
BIN := $(CARGO_TARGET_DIR)/debug
DIST := $(CARGO_TARGET_DIR)/dist
TOOLS := $(CACHE)/tools
MANUAL := $(CARGO_TARGET_DIR)/manual

# The commit that `--version` reports. Only each program's main.rs reads it, so a new commit recompiles no library.
ifndef SOURCE_COMMIT
export SOURCE_COMMIT := $(shell git describe --always --dirty --abbrev=7 --exclude '*' 2>/dev/null)
endif

# The seed of generated tests. It derives from the commit, so that a second run repeats the first.
SEED ?= $(shell printf %d 0x$$(git rev-parse HEAD 2>/dev/null | cut -c 1-8)0)
export PROPTEST_RNG_SEED = $(SEED)

# All development builds use one profile and one feature set, so that each crate is compiled once. They contain the
# mutants (injected bugs), which stay off until a test or drill selects one in `okno-faulty`. `make dist` has none.
FAULTS := --features okno-node/test-faults,okno-chaos/mutants
FEATURES := $(FAULTS) --features okno-proto/used-stubs-only
WORKSPACE := --locked --workspace $(FEATURES)
# $(call only,CRATES) selects some crates, and reuses the build of the whole workspace (tests/features).
only = --locked $(addprefix -p ,okno-features $(1)) $(FEATURES)
# With huge pages, rustc needs about a tenth less time. A node would read this variable too, so only compilers get it.
COMPILE := env MALLOC_CONF=thp:always,metadata_thp:always cargo
UNOPTIMISED_TESTS := env RUSTC_WRAPPER=$(CURDIR)/scripts/rustc-for-tests.sh
# Cargo enables the features that dev-dependencies need only if a test or an example is among the targets. This tiny
# example makes a build of programs use the same dependencies as a build of tests.
TEST_FEATURES := --example version
# The programs that are packaged.
SHIPPED := -p okno-node -p okno-ctl -p okno-connectors -p okno-signer -p okno-smev -p okno-emulator -p okno-office -p okno-chaos
