# The entry point for developers and CI (docs/contributor/testing.md). On Debian and Ubuntu each target installs what it
# needs; elsewhere it lists what is missing.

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
DENY_VERSION := 0.19.0
DENY := $(TOOLS)/deny-$(DENY_VERSION)/bin/cargo-deny
BUF_VERSION := 1.75.0
BUF := $(TOOLS)/buf-$(BUF_VERSION)/bin/buf
AXE_VERSION := 4.14.1
AXE := $(TOOLS)/axe-core-$(AXE_VERSION)/axe.min.js
# MDN's compatibility data, and the parsers with which scripts/check-browsers.mjs reads scripts and styles.
COMPAT_VERSION := 8.1.9
TYPESCRIPT_VERSION := 5.9.3
CSS_TREE_VERSION := 3.2.1
COMPAT := $(TOOLS)/compat-$(COMPAT_VERSION)-$(TYPESCRIPT_VERSION)-$(CSS_TREE_VERSION)
FIREFOX_VERSIONS := 102 115
GECKODRIVER_VERSION := 0.33
FIREFOX_TESTS := test(/^browser::(day|kiosk|compatibility)::/)
PORTABLE := $(CARGO_TARGET_DIR)/portable
# Development programs that run on other hosts.
STANDALONE := $(CARGO_TARGET_DIR)/standalone
newest = $$(ls -t $(CARGO_TARGET_DIR)/$(1) | head -n 1)
NODE_DEB = $(call newest,debian/okno_*.deb)
OFFICE_DEB = $(call newest,debian/okno-office_*.deb)
# A cargo-nextest in the PATH is used if there is one; .config/nextest.toml names the oldest version that works.
NEXTEST_VERSION := 0.9.143
NEXTEST := $(or $(shell command -v cargo-nextest),$(TOOLS)/nextest-$(NEXTEST_VERSION)/bin/cargo-nextest)
MACHETE_VERSION := 0.9.1
MACHETE := $(TOOLS)/machete-$(MACHETE_VERSION)/bin/cargo-machete
RUFF_VERSION := 0.17.8
MYPY_VERSION := 2.5.0
FUZZ_VERSION := 0.13.2
FUZZ := $(TOOLS)/fuzz-$(FUZZ_VERSION)/bin/cargo-fuzz
FUZZ_SECONDS ?= 600
PYTHON_TOOLS := $(TOOLS)/ruff-$(RUFF_VERSION)-mypy-$(MYPY_VERSION)
MKDOCS := $(TOOLS)/mkdocs-$(firstword $(shell cksum scripts/manual/requirements.txt))
MANUAL := $(CARGO_TARGET_DIR)/manual
PACKAGE := python3 -B scripts/package.py --manual $(MANUAL)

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
DOCTESTS := okno-settings okno-domain
UNOPTIMISED_TESTS := env RUSTC_WRAPPER=$(CURDIR)/scripts/rustc-for-tests.sh
# End-to-end tests mostly wait, so more of them run than the host has cores (.config/nextest.toml). They run at the
# priority of a node's background threads, which other tests would otherwise starve.
CLUSTERS ?= $(shell echo $$((3 * $$(nproc))))
E2E := nice -n 10 $(NEXTEST) nextest run --test-threads $(CLUSTERS)
STAGE := bash scripts/stage.sh
# Cargo enables the features that dev-dependencies need only if a test or an example is among the targets. This tiny
# example makes a build of programs use the same dependencies as a build of tests.
TEST_FEATURES := --example version
# The programs that are packaged.
SHIPPED := -p okno-node -p okno-ctl -p okno-connectors -p okno-signer -p okno-smev -p okno-emulator -p okno-office -p okno-chaos
# Drills that continuous integration runs: none needs root.
DRILLS_CI := leader-lost kill-all leader-paused

# Python files that are older than the Python linters. Every other one is checked; tests are not type-checked.
PYTHON_UNCHECKED := scripts/bench.py scripts/figures.py scripts/queue-statistics.py tests/e2e/third_party.py \
	proto/examples/board.py proto/examples/open_cases.py proto/examples/upload.py
PYTHON_FILES = $(filter-out $(PYTHON_UNCHECKED),$(wildcard $(shell git ls-files --cached --others --exclude-standard '*.py')))
PYTHON_TYPED = $(foreach file,$(PYTHON_FILES),$(if $(findstring /tests/,/$(file))$(findstring /test_,/$(file)),,$(file)))

# $(call cargo-install,ROOT,ARGUMENTS) installs a tool from crates.io. It is not optimised, because it runs for seconds.
cargo-install = CARGO_PROFILE_DEV_DEBUG=0 CARGO_TARGET_DIR=$(1)/target cargo install --debug --locked --root $(1) $(2) \
	&& rm -rf $(1)/target
# $(call install-tool,ROOT,NAME,VERSION) takes a tool ready-made from conda-forge where micromamba works, and compiles it otherwise.
install-tool = micromamba create --yes --quiet --prefix $(1) --override-channels -c conda-forge $(2)=$(3) >/dev/null 2>&1 \
	|| { $(call cargo-install,$(1),$(2)@$(3)); }

.PHONY: help env setup setup-drills build dist dist-measure run test prove bench bench-growth bench-day measure-operations \
	measure-queues measure-office lint fmt deny contracts docs links axe record deb check-deb vectors \
	setup-test check e2e setup-source dist-node test-extended check-deploy check-bucket check-ceph check-vips check-asterisk check-dashboards measure-bucket measure-standby check-released real-services unused python fuzz browsers chromium firefox
.PHONY: packaging portable packages rpm check-packages check-rpm check-systemd check-glibc check-image check-setup check-install

help: ## list the targets
	@awk -v groups='Run: run build manual env;Test: check e2e test test-extended;Before a commit: fmt lint docs' -f scripts/help.awk Makefile

env: ## print shell exports: the PATH for the built programs, and the variables for running cargo directly
	@echo 'export PATH="$(BIN):$$PATH"'
	@echo 'export CARGO_TARGET_DIR="$(CARGO_TARGET_DIR)" ROCKSDB_LIB_DIR="$(ROCKSDB_LIB_DIR)" RUSTFLAGS="$(RUSTFLAGS)"'
	@echo 'unset ROCKSDB_STATIC'
	@$(if $(JEMALLOC_OVERRIDE),echo 'export JEMALLOC_OVERRIDE="$(JEMALLOC_OVERRIDE)"')

setup: ## install what is needed to build and run Okno
	@command -v cargo >/dev/null || { echo "setup: cargo is missing. Install Rust 1.95 with rustup (https://rustup.rs)." >&2; exit 1; }
	@sh scripts/setup.sh
	@sh scripts/native.sh "$(ROCKSDB_LIB_DIR)" "$(ROCKSDB_SOURCE_BUILD)"
	@sh scripts/checkout.sh "$(CARGO_TARGET_DIR)"

setup-source: setup
	@sh scripts/rocksdb.sh "$(ROCKSDB_SOURCE_BUILD)"

setup-test: setup ## also install what the tests need: a browser, a spreadsheet, a mail server and more
	@sh scripts/setup.sh test

build: setup ## build every program in the development profile
	$(COMPILE) build $(WORKSPACE) --bins $(TEST_FEATURES)

dist: setup-source ## build the programs that are shipped and measured, optimised
	$(OPTIMISED) cargo build --locked --profile dist $(SHIPPED) --bins

dist-node: setup-source ## build only an optimised `okno`, incrementally and without link-time optimisation, for tuning
	$(WITH_BITCODE) CARGO_INCREMENTAL=1 CARGO_PROFILE_DIST_CODEGEN_UNITS=16 cargo build --locked --profile dist $(SHIPPED) --bin okno

# The pages link to the manual once it is built.
run: setup ## start three nodes on loopback, run a demo that kills the leader, and serve the pages
	@$(MAKE) manual </dev/null >$(CARGO_TARGET_DIR)/manual.log 2>&1 &
	$(COMPILE) build $(WORKSPACE) --bin okno --bin okno-signer --bin okno-state --bin okno-smev $(TEST_FEATURES)
	if [ -t 1 ]; then $(BIN)/okno dev; else $(BIN)/okno dev --once; fi

check: setup-test $(NEXTEST) ## unit, domain and repository tests; make check CRATE=<such as web> ONLY=<part of a test's name>
	$(UNOPTIMISED_TESTS) $(NEXTEST) nextest run $(ONLY) $(if $(CRATE),$(call only,$(addprefix okno-,$(CRATE:okno-%=%))) --tests,\
		$(WORKSPACE) --lib --test integration -E 'not binary_id(=okno-sim::integration)')

e2e test-e2e test-limits chromium firefox: export OKNO_AXE := $(AXE)
e2e test-e2e test-limits: export OKNO_FAULTY_BIN := $(BIN)/okno-faulty
e2e: setup-test build $(NEXTEST) $(AXE) ## end-to-end tests; make e2e AREA=<folder in tests/e2e/tests> ONLY=<part of a name>
	$(E2E) $(WORKSPACE) --test e2e $(if $(AREA),-E 'test(/^$(AREA)::/)') $(ONLY)

# End-to-end tests sometimes leave the processors idle, so the other tests are compiled beside them at the lowest priority, as
# is the target BESIDE. Both end before the stages that measure. A failed stage does not stop the others.
test: ## all tests, 1,000 simulator seeds and three drills; SEED=<number> replaces the commit's seed
	@echo "test: SEED=$(SEED)"
	@$(STAGE) programs $(MAKE) --no-print-directory test-programs
	@failed=; make="$(MAKE) --no-print-directory -o setup -o setup-test -o build -o test-programs SEED=$(SEED)"; \
	stages() { for name; do $(STAGE) $$name $$make $$name || failed="$$failed $$name"; done; }; \
	$(if $(BESIDE),chrt --idle 0 $(STAGE) $(BESIDE) $$make -k $(BESIDE) >$(CARGO_TARGET_DIR)/beside.log 2>&1 & beside=$$!;) \
	chrt --idle 0 $(STAGE) test-binaries $$make test-binaries & \
	stages test-e2e; \
	wait $$!; \
	stages test-crates test-doc test-simulator; \
	$(if $(BESIDE),wait $$beside || failed="$$failed $(BESIDE)"; cat $(CARGO_TARGET_DIR)/beside.log;) \
	stages test-limits test-drills; \
	[ -z "$$failed" ] || { echo "test: to repeat the failed stages: make -k$$failed SEED=$(SEED)" >&2; exit 1; }

.PHONY: test-programs test-binaries test-e2e test-crates test-doc test-simulator test-limits test-drills
# nextest gets a list of binaries, because it would otherwise wait for cargo's lock.
test-programs: setup-test $(NEXTEST) $(AXE)
	$(COMPILE) build $(WORKSPACE) --bins $(TEST_FEATURES) --test e2e
	$(NEXTEST) nextest list $(WORKSPACE) --test e2e --list-type binaries-only --message-format json >$(CARGO_TARGET_DIR)/e2e.json

test-binaries: setup-test
	$(UNOPTIMISED_TESTS) $(COMPILE) test $(WORKSPACE) --lib --test '*' --no-run --quiet

test-e2e: test-programs ## a stage of `test`: the end-to-end tests without limits on time or memory
	$(E2E) --binaries-metadata $(CARGO_TARGET_DIR)/e2e.json -E 'not group(limits)'

test-limits: test-programs ## a stage of `test`: the end-to-end tests with such limits, for an idle host
	$(E2E) --binaries-metadata $(CARGO_TARGET_DIR)/e2e.json -E 'group(limits)'

test-crates: test-binaries $(NEXTEST) ## a stage of `test`: the unit and integration tests of all crates
	$(NEXTEST) nextest run $(WORKSPACE) --lib --test '*' -E 'not binary(=e2e)'

test-doc: setup ## a stage of `test`: doctests
	cargo test $(call only,$(DOCTESTS)) --doc

test-simulator: build ## a stage of `test`: 1,000 simulator seeds from SEED on
	$(BIN)/okno-chaos sim --from $(SEED) --seeds 1000

test-drills: setup-test build ## a stage of `test`: three drills, for an idle host
	$(BIN)/okno-chaos drill --seed $(SEED) $(DRILLS_CI)

test-extended: check-manual chromium firefox check-bucket check-ceph check-vips check-asterisk check-dashboards check-stock-tools bench-clients check-packages check-deploy check-setup check-install $(if $(RELEASES),check-released) $(if $(DIR),vectors) ## the tests that need root, outside servers, other browsers or outside data
	@$(if $(RELEASES),,echo "test-extended: RELEASES is not set, so check-released did not run")
	@$(if $(DIR),,echo "test-extended: DIR is not set, so vectors did not run")
	$(if $(SERVICES),$(MAKE) real-services DIR="$(SERVICES)",@echo "test-extended: SERVICES is not set, so real-services did not run")

.PHONY: walks year
WALKS ?= 100
walks: setup-test build ## walk through the pages at random, under checks: make walks SEED=<first> WALKS=<count>
	$(BIN)/life walk $(SEED) $(WALKS)

# The year runs at the priority of the node's backups, which it would otherwise starve.
year: setup-test build ## run one office for 13 simulated months, report what grew, and restore it
	nice -n 10 $(BIN)/life year

chromium: setup-test build $(NEXTEST) $(AXE) ## the browser tests in the whole Chromium instead of its headless shell
	OKNO_BROWSER=chromium $(E2E) $(WORKSPACE) --test e2e -E 'test(/^browser::/)'

firefox: setup-test build $(NEXTEST) $(AXE) $(FIREFOX_VERSIONS:%=$(TOOLS)/firefox-%/installed) ## the main browser tests in old versions of Firefox (needs micromamba)
	@sh scripts/setup.sh firefox
	set -e; for version in $(FIREFOX_VERSIONS); do \
		OKNO_BROWSER=firefox PATH="$(TOOLS)/firefox-$$version/bin/FirefoxApp:$$PATH:$(TOOLS)/firefox-$$version/bin" \
			$(NEXTEST) nextest run $(WORKSPACE) --test e2e -E '$(FIREFOX_TESTS)'; done

$(TOOLS)/firefox-%/installed:
	@command -v micromamba >/dev/null || { echo "firefox: micromamba is missing; see https://mamba.readthedocs.io" >&2; exit 1; }
	rm -rf $(@D)
	micromamba create --yes --quiet --prefix $(@D) --override-channels -c conda-forge firefox=$* geckodriver=$(GECKODRIVER_VERSION)
	touch $@

# An outside server refuses requests that are signed at another time than its own.
BUCKET_TESTS = env TEST_TIME=now $(NEXTEST) nextest run $(WORKSPACE) -E 'package(okno-bucket) | test(/(_|::)buckets?(_|::|$$)/)'
check-bucket: setup-test build $(NEXTEST) ## run the tests of buckets against SeaweedFS from conda-forge, on loopback
	@sh scripts/setup.sh extended
	sh scripts/with-seaweedfs.sh $(TOOLS)/seaweedfs $(BUCKET_TESTS)

check-ceph: setup-test build $(NEXTEST) ## run the tests of buckets against Debian's radosgw, on loopback
	@sh scripts/setup.sh ceph
	sh scripts/with-radosgw.sh $(BUCKET_TESTS)

check-vips: build ## decode pictures with vips 8.12, as Ubuntu 22.04 has it (as root; needs micromamba)
	sh scripts/check-vips.sh $(BIN)/okno 8.12.2

check-asterisk: ## run the shipped dial plan on Debian's Asterisk, on loopback (as root; needs a Debian mirror)
	@sh scripts/setup.sh asterisk
	python3 scripts/check_asterisk.py $(TOOLS)/asterisk-$(or $(SUITE),bullseye)

check-dashboards: build ## run every query of the dashboards in Debian's Prometheus, which scrapes the demo on loopback
	@sh scripts/setup.sh dashboards
	python3 scripts/check_dashboards.py $(BIN)

.PHONY: check-stock-tools bench-clients
CLIENTS := sh tests/clients/install.sh $(TOOLS)/package && $(TOOLS)/package/venv/bin/python -B tests/clients/extended.py $(BIN)
check-stock-tools: setup-test build $(TOOLS)/grpcurl/bin/grpcurl ## run the manual's commands for Python, grpcurl, Go and Java (needs micromamba)
	@sh scripts/setup.sh stock
	export PATH="$$PATH:$(TOOLS)/grpcurl/bin"; $(CLIENTS) manuals

$(TOOLS)/grpcurl/bin/grpcurl:
	micromamba create --yes --quiet --prefix $(TOOLS)/grpcurl --override-channels -c conda-forge grpcurl

bench-clients: setup-test build ## run the Rust and Python clients at 128 kbit/s, and through nginx while nodes fail
	$(CLIENTS) slow_link balancer

real-services: setup-test build ## import real catalogues on three nodes and run every form: make real-services DIR=<folder>
	@test -d "$(DIR)" || { echo "make real-services DIR=<folder with kazan-forms.tar.gz and the lists of Kazan and Yugra>" >&2; exit 2; }
	$(BIN)/real-services "$(DIR)"

check-released: build ## open clusters that earlier releases wrote: make check-released RELEASES=<folder of .tar.zst files>
	@sh scripts/setup.sh extended
	sh scripts/check-released.sh $(BIN) "$(RELEASES)"

$(TOOLS)/nextest-$(NEXTEST_VERSION)/bin/cargo-nextest:
	$(call install-tool,$(TOOLS)/nextest-$(NEXTEST_VERSION),cargo-nextest,$(NEXTEST_VERSION))

vectors: setup-test ## validate outgoing messages against the state's public schemas and samples, which are not shipped: make vectors DIR=<folder>
	@test -d "$(DIR)" || { echo "make vectors DIR=<folder with smev3-xsd, smev3-requests, qr and the schemas of kinds>" >&2; exit 2; }
	$(COMPILE) build $(WORKSPACE) --example vectors --bin okno-signer
	scripts/check-stamps.sh $(BIN)/okno-signer "$(DIR)/registries/timestamps"
	$(BIN)/examples/vectors "$(DIR)"

fuzz: $(FUZZ) ## fuzz one parser for ten minutes: make fuzz ONLY=<name of a file in tests/fuzz/targets>
	@test -f "tests/fuzz/targets/$(ONLY).rs" || { echo "make fuzz ONLY=<ber, mtom, sniff, typed or xml>" >&2; exit 2; }
	mkdir -p $(CACHE)/corpus/$(ONLY)
	$(FUZZ) run --fuzz-dir tests/fuzz --dev --sanitizer none --features libfuzzer fuzz-$(ONLY) $(CACHE)/corpus/$(ONLY) -- \
		-dict=tests/fuzz/dictionaries/$(ONLY).dict -max_total_time=$(FUZZ_SECONDS) -timeout=10

$(FUZZ):
	$(call cargo-install,$(TOOLS)/fuzz-$(FUZZ_VERSION),cargo-fuzz@$(FUZZ_VERSION))

setup-drills: setup-test ## install the tools for the drills that need root
	@sh scripts/setup.sh drills

prove: SEED := $(shell date +%s)000000
prove: setup-drills build ## all fault tests with new seeds: every mutant, properties, 20,000 simulations, every drill (as root: some need it)
	$(BIN)/okno-chaos mutants --drills
	$(MAKE) test-crates SEED=$(SEED)
	$(BIN)/okno-chaos sim --from $(SEED) --seeds 20000
	$(BIN)/okno-chaos histories --from $(SEED) --seeds 20000
	OKNO_RECOVERY_SEEDS=$(SEED)..$$(($(SEED) + 2000)) cargo test $(call only,okno-ops) --lib every_claimed_moment
	$(BIN)/okno-chaos drill all --seed $(SEED) --wait 10s --report $(CACHE)/report

bench: dist ## compare Okno with etcd: durable writes and linearizable reads at 1, 64 and 256 clients; 20 minutes
	@sh scripts/setup.sh bench
	sh scripts/etcd.sh $(TOOLS)/etcd-3.5
	python3 scripts/bench.py --etcd etcd --etcd $(TOOLS)/etcd-3.5/etcd $(DIST) versus

bench-growth: dist-measure ## measure writes, memory and background work with 100,000 and 1,000,000 cases on disk
	$(DIST)/measure archive

bench-day: dist ## replay an hour of a large region's day in 15 minutes
	@sh scripts/setup.sh python
	python3 scripts/bench.py $(DIST) day --visitors 10000 --cases 6000

dist-measure: setup-source setup-test ## build the shipped programs and the measurement tools, optimised
	$(OPTIMISED) cargo build --locked --profile dist $(SHIPPED) -p okno-e2e -p okno-bench -p okno-runtime --bins --example call_next

measure-operations: dist-measure ## measure maintenance, backups and restores: 30 minutes on an idle host
	sh scripts/measure-operations.sh $(DIST)

measure-standby: dist-measure ## measure the loss of a site with 1,000,000 cases
	$(DIST)/measure standby

measure-bucket: dist-measure ## measure opening scans and replacing a member with 2 GB in SeaweedFS
	@sh scripts/setup.sh extended
	sh scripts/with-seaweedfs.sh $(TOOLS)/seaweedfs $(DIST)/measure bucket

measure-queues: dist-measure ## measure queues, boards, channels and timers: 40 minutes on an idle host
	sh scripts/measure-queues-channels.sh $(DIST)

.PHONY: measure-lists
measure-lists: setup-source ## measure filtered lists over 1,000,000 cases: 3 minutes
	$(OPTIMISED) cargo run --locked --profile dist -p okno-node --example list_cost

measure-office: dist-measure ## measure an office on a slow or broken link: 15 minutes on an idle host, as root
	$(DIST)/measure office

# Clippy has its own target folder, so that it neither waits for a build nor makes one wait. It checks all stubs.
lint: setup deny unused python browsers contracts links packaging ## formatting, clippy, licences, unused dependencies, Python files, browser compatibility, wire contracts, links and packaging
	cargo fmt --all --check
	$(COMPILE) clippy --locked --workspace $(FAULTS) --features okno-frozen/stubs --target-dir $(CARGO_TARGET_DIR)/lint --all-targets -- -D warnings

unused: $(MACHETE) ## find unused dependencies
	$(MACHETE)

$(MACHETE):
	$(call install-tool,$(TOOLS)/machete-$(MACHETE_VERSION),cargo-machete,$(MACHETE_VERSION))

python: $(PYTHON_TOOLS)/installed ## lint and type-check Python files
	$(if $(PYTHON_FILES),$(PYTHON_TOOLS)/bin/ruff check --no-cache $(PYTHON_FILES))
	$(if $(strip $(PYTHON_TYPED)),$(PYTHON_TOOLS)/bin/mypy --check-untyped-defs --cache-dir $(CACHE)/mypy $(PYTHON_TYPED))

$(PYTHON_TOOLS)/installed:
	@sh scripts/setup.sh python
	python3 -m venv --clear $(PYTHON_TOOLS)
	$(PYTHON_TOOLS)/bin/pip install --quiet --disable-pip-version-check ruff==$(RUFF_VERSION) mypy==$(MYPY_VERSION)
	touch $@

browsers: $(COMPAT) ## check scripts and styles against the oldest supported browsers
	@sh scripts/setup.sh node
	node scripts/check-browsers.mjs $(COMPAT)

$(COMPAT):
	@sh scripts/setup.sh node
	rm -rf $(TOOLS)/compat-part
	set -e; for package in @mdn/browser-compat-data@$(COMPAT_VERSION) typescript@$(TYPESCRIPT_VERSION) css-tree@$(CSS_TREE_VERSION); do \
		folder=$(TOOLS)/compat-part/$$(basename "$${package%@*}"); mkdir -p "$$folder"; \
		(cd "$$folder" && tar -xzf "$$(npm pack --silent "$$package")" --strip-components=1 && rm ./*.tgz); done
	mv $(TOOLS)/compat-part $@

deny: $(DENY)
	$(DENY) --all-features check bans licenses sources
	@if timeout 60 $(DENY) fetch db >/dev/null 2>&1; then $(DENY) check --disable-fetch advisories; \
	else echo "lint: the advisory database is out of reach from here; advisories were not checked"; fi

$(DENY):
	$(call install-tool,$(TOOLS)/deny-$(DENY_VERSION),cargo-deny,$(DENY_VERSION))

# Clients and nodes of every release must understand today's contracts.
contracts: $(BUF)
	$(BUF) lint proto
	@set -e; for release in proto/released/*.binpb; do \
		echo "$(BUF) breaking proto --against $$release"; $(BUF) breaking proto --against "$$release"; done
	$(BUF) build proto -o '-#format=json' | python3 scripts/api-reference.py --check

docs: $(BUF) ## regenerate the API reference from the comments in proto/okno/v1
	$(BUF) build proto -o '-#format=json' | python3 scripts/api-reference.py

.PHONY: manual check-manual
manual: $(MKDOCS)/installed ## build the manual as a site with a search, in <target>/manual
	rm -rf $(MANUAL)
	PYTHONDONTWRITEBYTECODE=1 python3 scripts/manual_site.py build $(MKDOCS)/bin/mkdocs $(MANUAL)
	@echo "manual: open file://$(abspath $(MANUAL))/index.html"

check-manual: manual ## ask the manual's search twenty questions in Chromium
	@sh scripts/setup.sh test
	python3 -B scripts/check_manual.py $(MANUAL)

$(MKDOCS)/installed:
	@sh scripts/setup.sh python
	python3 -m venv --clear $(MKDOCS)
	$(MKDOCS)/bin/pip install --quiet --disable-pip-version-check --only-binary :all: -r scripts/manual/requirements.txt
	touch $@

.PHONY: pictures
pictures: setup-test build ## regenerate the manuals' pictures from the demo
	python3 -B scripts/pictures.py $(BIN)

links: ## find dead links, unlisted pages and incomplete translations in the manuals
	@sh scripts/setup.sh python
	python3 -B -m unittest discover -q -s scripts -p test_manuals.py
	python3 scripts/manuals.py check
	python3 -B scripts/manual_site.py check
	python3 -B scripts/translations.py

packaging: setup ## test the packaging scripts and the description of the packages
	@sh scripts/setup.sh python
	python3 -B -m unittest discover -q -s scripts -p test_package.py

# The tool is installed in a temporary folder and then renamed, so an interrupted installation never looks complete.
$(BUF):
	@sh scripts/setup.sh python
	rm -rf $(TOOLS)/buf-part
	python3 -m venv $(TOOLS)/buf-part
	$(TOOLS)/buf-part/bin/python3 -m pip install --quiet --disable-pip-version-check buf-bin==$(BUF_VERSION)
	mv $(TOOLS)/buf-part $(TOOLS)/buf-$(BUF_VERSION)

axe: $(AXE) ## install axe-core, which checks the contrast, labels and headings of pages

# This also uses a temporary folder. `npm pack` verifies the registry's checksum and runs none of the package's code.
$(AXE): | setup-test
	rm -rf $(TOOLS)/axe-part
	mkdir -p $(TOOLS)/axe-part
	cd $(TOOLS)/axe-part && npm pack --silent axe-core@$(AXE_VERSION) >/dev/null && tar -xzf axe-core-$(AXE_VERSION).tgz
	mv $(TOOLS)/axe-part/package $(TOOLS)/axe-core-$(AXE_VERSION)
	rm -rf $(TOOLS)/axe-part

record: build $(BUF) ## record a release's contract, data and responses, on its commit: make record NAME=<short hash>
	BUF=$(BUF) BIN=$(BIN) sh scripts/record-release.sh $(NAME)

# These programs have their own compilers, and therefore their own target folder and RocksDB.
portable: ## build the shipped programs against glibc 2.28, optimised (needs micromamba)
	@sh scripts/setup.sh
	@sh scripts/checkout.sh "$(PORTABLE)"
	$(OPTIMISED) CARGO_TARGET_DIR="$(PORTABLE)" ROCKSDB_LIB_DIR="$(CACHE)/rocksdb-portable/$(ROCKSDB_VERSION)" \
		sh scripts/build-portable.sh $(TOOLS)/portable $(PORTABLE)/programs dist $(SHIPPED) --bins

packages: deb rpm ## build the packages of the node and the office server in both formats

deb rpm: manual portable ## build the packages in one format, in <target>/debian or <target>/rpm
	@sh scripts/setup.sh packages
	$(PACKAGE) --format $@ $(PORTABLE)/programs $(CARGO_TARGET_DIR)

check-packages: check-deb check-rpm check-systemd check-glibc check-image ## run all checks of the packages (as root; needs a Debian mirror)

check-deb: deb ## install, upgrade and remove the .deb packages in clean roots of Debian 11 and 12; EARLIER=<a released .deb>
	@sh scripts/setup.sh roots
	SUITE=bullseye sh scripts/packages/check-deb.sh $(NODE_DEB)
	sh scripts/packages/check-deb.sh $(NODE_DEB) $(EARLIER)
	sh scripts/packages/check-office-deb.sh $(OFFICE_DEB)

check-rpm: rpm ## install, upgrade and remove the .rpm packages in a clean root, and run the demo there
	@sh scripts/setup.sh roots
	sh scripts/packages/check-rpm.sh $(call newest,rpm/okno-[0-9]*.rpm) $(call newest,rpm/okno-office-*.rpm)

check-systemd: deb ## run the packaged units under systemd, with user namespaces disabled
	@sh scripts/setup.sh roots
	sh scripts/packages/check-systemd.sh $(NODE_DEB) $(OFFICE_DEB)

check-glibc: deb ## run the packaged programs and the demo on glibc 2.28
	@sh scripts/setup.sh roots
	sh scripts/packages/check-glibc.sh $(TOOLS)/portable $(NODE_DEB) $(OFFICE_DEB)

check-image: deb ## build the container image, and run the demo in it
	@sh scripts/setup.sh roots
	sh scripts/packages/check-image.sh $(NODE_DEB)

check-deploy: setup-test setup-source manual ## run the playbooks on containers (as root; needs a Debian mirror); OLD=<programs to upgrade from>, EARLIER=<a released .deb>
	@sh scripts/setup.sh packages
	@sh scripts/setup.sh roots
	@sh scripts/checkout.sh "$(STANDALONE)"
	$(FROM_SOURCE) cargo build $(WORKSPACE) --bins --target-dir $(STANDALONE)
	rm -rf $(CACHE)/deploy/old $(CACHE)/deploy/new
	$(PACKAGE) --fast --this-system $(or $(OLD),$(STANDALONE)/debug) $(CACHE)/deploy/old
	$(PACKAGE) --fast --this-system --release 2 $(STANDALONE)/debug $(CACHE)/deploy/new
	python3 -B scripts/deploy/check.py --root $(CACHE)/deploy/root $(CACHE)/deploy/old $(CACHE)/deploy/new
	$(if $(EARLIER),install -D -m 0644 "$(EARLIER)" $(CACHE)/deploy/released/okno_released.deb)
	$(if $(EARLIER),python3 -B scripts/deploy/check.py --root $(CACHE)/deploy/root --released $(CACHE)/deploy/released $(CACHE)/deploy/new)

check-setup: build ## run the set-up and the demo in a clean root of Debian 13 (as root; needs a Debian mirror)
	@sh scripts/setup.sh roots
	SUITE=$(or $(SUITE),trixie) sh scripts/packages/check-setup.sh $(BIN) $(ROCKSDB_LIB_DIR)

check-install: setup-source ## install the last commit with `cargo install --git`, and run the demo without the sources
	$(FROM_SOURCE) sh scripts/packages/check-install.sh

fmt: ## format the sources
	cargo fmt --all
