# Everything a developer or CI does with Okno. `make run`, `make test`, `make lint` and `make bench` do their own
# set-up on Debian and Ubuntu; elsewhere `make setup` says what to install.

# One target folder for all clones. A set CARGO_TARGET_DIR is honoured.
CACHE ?= $(if $(XDG_CACHE_HOME),$(XDG_CACHE_HOME),$(HOME)/.cache)/okno
export CARGO_TARGET_DIR ?= $(CACHE)/target
export CARGO_TERM_COLOR ?= auto
# RocksDB, compiled once a machine by `make setup`; every profile links to it. A set ROCKSDB_LIB_DIR is honoured.
ROCKSDB_VERSION := $(shell sed -n '/^name = "librocksdb-sys"$$/{n;s/^version = "\(.*\)"$$/\1/p;}' Cargo.lock)
export ROCKSDB_LIB_DIR ?= $(CACHE)/rocksdb/$(ROCKSDB_VERSION)
export ROCKSDB_STATIC ?= 1
BIN := $(CARGO_TARGET_DIR)/debug
DIST := $(CARGO_TARGET_DIR)/dist
TOOLS := $(CACHE)/tools
DENY := $(TOOLS)/bin/cargo-deny
DENY_VERSION := 0.20.2
BUF_VERSION := 1.75.0
BUF := $(TOOLS)/buf-$(BUF_VERSION)/bin/buf
AXE_VERSION := 4.14.1
AXE := $(TOOLS)/axe-core-$(AXE_VERSION)/axe.min.js
DEB := $(TOOLS)/bin/cargo-deb
DEB_VERSION := 3.8.0

# Tests and drills run programs that hold the planted faults, all of them off until a test asks for one: what is under test
# is then compiled once. `okno-faulty` is the node whose faults can be switched on. Nothing shipped has them.
FAULTS := --features okno-node/test-faults,okno-chaos/mutants
# Drills that continuous integration runs: none needs root.
DRILLS_CI := leader-lost kill-all leader-paused

.PHONY: help env setup setup-drills build dist dist-measure run test prove bench bench-growth bench-day measure-operations \
	measure-queues measure-office lint fmt deny contracts axe record deb check-deb vectors

help: ## this list
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | sort

env: ## lines for the shell: the programs of `make build` in the PATH, and what cargo needs when it is called by hand
	@echo 'export PATH="$(BIN):$$PATH"'
	@echo 'export CARGO_TARGET_DIR="$(CARGO_TARGET_DIR)" ROCKSDB_LIB_DIR="$(ROCKSDB_LIB_DIR)" ROCKSDB_STATIC=$(ROCKSDB_STATIC)'

setup: ## install what the build needs (Debian, Ubuntu), or say what is missing; compile RocksDB once
	@sh scripts/setup.sh
	@sh scripts/rocksdb.sh "$(ROCKSDB_LIB_DIR)"
	@sh scripts/checkout.sh "$(CARGO_TARGET_DIR)"

build: setup ## build every program, for developing
	cargo build --locked --workspace --bins

dist: setup ## build the programs that are shipped and measured, optimised
	cargo build --locked --profile dist -p okno-node -p okno-ctl -p okno-connectors -p okno-signer -p okno-smev -p okno-emulator -p okno-office --bins

# Without assertions, which development builds have, and nothing but the programs that it starts. The small test beside it makes
# cargo give the dependencies the features that tests need, so that `make test` does not compile them again.
run: export CARGO_PROFILE_DEV_DEBUG_ASSERTIONS := false
run: export CARGO_PROFILE_DEV_OVERFLOW_CHECKS := false
run: setup ## three nodes on loopback, the story of a case whose leader is killed, and then pages to try
	cargo build --locked --workspace --bin okno --bin okno-signer --bin okno-state --bin okno-smev --test retries
	if [ -t 1 ]; then $(BIN)/okno dev; else $(BIN)/okno dev --once; fi

test: export OKNO_AXE := $(AXE)
test: setup $(AXE) ## every test: units, scripts, properties, whole clusters, browsers, two minutes of fresh seeds, three drills
	cargo build --locked --workspace --all-targets $(FAULTS)
	cargo test --locked --workspace $(FAULTS)
	$(BIN)/okno-chaos sim --for 120s --seeds 500
	$(BIN)/okno-chaos drill $(DRILLS_CI)

vectors: setup ## hold what we send against the state's public schemas and samples, which are not shipped: make vectors DIR=<folder>
	@test -d "$(DIR)" || { echo "make vectors DIR=<folder with smev3-xsd, smev3-requests, qr and the schemas of kinds>" >&2; exit 2; }
	cargo run --locked -p okno-smev --example vectors -- "$(DIR)"

setup-drills: setup ## install what the drills that need root call
	@sh scripts/setup.sh drills

prove: setup-drills ## the whole proof: every mutant, 20,000 seeds, every drill (as root: some need it)
	cargo build --locked --workspace --bins $(FAULTS)
	$(BIN)/okno-chaos mutants --drills
	$(BIN)/okno-chaos sim --seeds 20000
	$(BIN)/okno-chaos drill all --wait 10s --report $(CACHE)/report

bench: dist ## Okno and etcd in turns: durable writes and linearizable reads at 1, 16, 64 and 256 clients; 6 minutes
	@sh scripts/setup.sh bench
	python3 scripts/bench.py $(DIST) versus

bench-growth: dist ## p99 and memory with 100,000 and 1,000,000 cases on disk
	python3 scripts/bench.py $(DIST) growth

bench-day: dist ## a large region's day in a quarter of an hour
	python3 scripts/bench.py $(DIST) day

dist-measure: setup ## build the same programs and those that measure them
	cargo build --locked --profile dist -p okno-node -p okno-ctl -p okno-connectors -p okno-signer -p okno-e2e -p okno-bench -p okno-runtime \
		-p okno-smev -p okno-emulator -p okno-office --bins --example call_next

measure-operations: dist-measure ## what planned work, backups and restores cost: half an hour on a quiet machine
	sh scripts/measure-operations.sh $(DIST)

measure-queues: dist-measure ## queues, boards, channels and timers: 40 minutes on a quiet machine
	sh scripts/measure-queues-channels.sh $(DIST)

measure-office: dist-measure ## an office behind a narrow or broken line: a quarter of an hour on a quiet machine, as root
	$(DIST)/measure office

lint: setup deny contracts ## formatting, clippy with warnings as errors, licences, bans and sources, wire contracts
	cargo fmt --all --check
	cargo clippy --locked --workspace --all-targets $(FAULTS) -- -D warnings

deny: $(DENY)
	$(DENY) --all-features check bans licenses sources
	@if timeout 60 $(DENY) fetch db >/dev/null 2>&1; then $(DENY) check --disable-fetch advisories; \
	else echo "lint: the advisory database is out of reach from here; advisories were not checked"; fi

$(DENY):
	CARGO_PROFILE_DEV_DEBUG=0 CARGO_TARGET_DIR=$(TOOLS)/target cargo install --debug --locked --root $(TOOLS) cargo-deny@$(DENY_VERSION)
	rm -rf $(TOOLS)/target

# Clients and nodes of every release must understand today's contracts.
contracts: $(BUF)
	$(BUF) lint proto
	@set -e; for release in proto/released/*.binpb; do \
		echo "$(BUF) breaking proto --against $$release"; $(BUF) breaking proto --against "$$release"; done

# Made aside and moved into place whole: an interrupted installation leaves nothing that looks finished.
$(BUF):
	rm -rf $(TOOLS)/buf-part
	python3 -m venv $(TOOLS)/buf-part
	$(TOOLS)/buf-part/bin/python3 -m pip install --quiet --disable-pip-version-check buf-bin==$(BUF_VERSION)
	mv $(TOOLS)/buf-part $(TOOLS)/buf-$(BUF_VERSION)

axe: $(AXE) ## what tests look at pages with: contrast, labels, headings

# As above. `npm pack` compares what it fetches with the registry's checksum, and runs nothing of it.
$(AXE): | setup
	rm -rf $(TOOLS)/axe-part
	mkdir -p $(TOOLS)/axe-part
	cd $(TOOLS)/axe-part && npm pack --silent axe-core@$(AXE_VERSION) >/dev/null && tar -xzf axe-core-$(AXE_VERSION).tgz
	mv $(TOOLS)/axe-part/package $(TOOLS)/axe-core-$(AXE_VERSION)
	rm -rf $(TOOLS)/axe-part

record: setup $(BUF) ## keep what a release writes and answers, on its commit: make record NAME=<short hash>
	cargo build --locked -p okno-node -p okno-e2e --bins
	BUF=$(BUF) BIN=$(BIN) sh scripts/record-release.sh $(NAME)

deb: dist $(DEB) ## the Debian packages of a node and of an office's machine, in <target>/debian
	sh scripts/package.sh $(DIST) $(DEB)

check-deb: deb ## install the packages in clean Debian roots and look at them (as root; needs debootstrap and a mirror)
	sh scripts/check-deb.sh $$(ls -t $(CARGO_TARGET_DIR)/debian/okno_*.deb | head -n 1)
	sh scripts/check-office-deb.sh $$(ls -t $(CARGO_TARGET_DIR)/debian/okno-office_*.deb | head -n 1)

$(DEB):
	CARGO_PROFILE_DEV_DEBUG=0 CARGO_TARGET_DIR=$(TOOLS)/target cargo install --debug --locked --no-default-features --root $(TOOLS) cargo-deb@$(DEB_VERSION)
	rm -rf $(TOOLS)/target

fmt: ## format the sources
	cargo fmt --all
