# The entry point for developers and CI (docs/contributor/testing.md). On Debian and Ubuntu each target installs what it
# needs; elsewhere it lists what is missing. The daily targets are here, and `make help` lists all.

.DEFAULT_GOAL := help
include $(patsubst %,scripts/make/%.mk,settings versions tools stages lint extended releases packaging measurements)

# The pages link to the manual once it is built.
run: setup ## start three nodes on loopback, run a demo that kills the leader, and serve the pages
	@$(MAKE) manual </dev/null >$(CARGO_TARGET_DIR)/manual.log 2>&1 &
	$(COMPILE) build $(WORKSPACE) --bin okno --bin okno-signer --bin okno-state --bin okno-smev $(TEST_FEATURES)
	if [ -t 1 ]; then $(BIN)/okno dev; else $(BIN)/okno dev --once; fi

build: setup ## build every program in the development profile
	$(COMPILE) build $(WORKSPACE) --bins $(TEST_FEATURES)

check: setup-test $(NEXTEST) ## unit, domain and repository tests; make check CRATE=<such as web> ONLY=<part of a test's name>
	$(UNOPTIMISED_TESTS) $(NEXTEST) nextest run $(ONLY) $(if $(CRATE),$(call only,$(addprefix okno-,$(CRATE:okno-%=%))) --tests,\
		$(WORKSPACE) --lib --test integration -E 'not binary_id(=okno-sim::integration)')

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

fmt: ## format the sources
	cargo fmt --all

# Clippy has its own target folder, so that it neither waits for a build nor makes one wait. It checks all stubs.
lint: setup deny unused python browsers contracts links packaging ## formatting, clippy, licences, unused dependencies, Python files, browser compatibility, wire contracts, links and packaging
	cargo fmt --all --check
	$(COMPILE) clippy --locked --workspace $(FAULTS) --features okno-frozen/stubs --target-dir $(CARGO_TARGET_DIR)/lint --all-targets -- -D warnings

docs: $(BUF) ## regenerate the API reference from the comments in proto/okno/v1
	$(BUF) build proto -o '-#format=json' | python3 scripts/api-reference.py

manual: $(MKDOCS)/installed ## build the manual as a site with a search, in <target>/manual
	rm -rf $(MANUAL)
	PYTHONDONTWRITEBYTECODE=1 python3 scripts/manual_site.py build $(MKDOCS)/bin/mkdocs $(MANUAL)
	@echo "manual: open file://$(abspath $(MANUAL))/index.html"

pictures: setup-test build ## regenerate the manuals' pictures from the demo
	python3 -B scripts/pictures.py $(BIN)

env: ## print shell exports: the PATH for the built programs, and the variables for running cargo directly
	@echo 'export PATH="$(BIN):$$PATH"'
	@echo 'export CARGO_TARGET_DIR="$(CARGO_TARGET_DIR)" ROCKSDB_LIB_DIR="$(ROCKSDB_LIB_DIR)" RUSTFLAGS="$(RUSTFLAGS)"'
	@echo 'unset ROCKSDB_STATIC'
	@$(if $(JEMALLOC_OVERRIDE),echo 'export JEMALLOC_OVERRIDE="$(JEMALLOC_OVERRIDE)"')

help: ## list the targets
	@awk -v groups='Run: run build manual env;Test: check e2e test test-extended;Before a commit: fmt lint docs' -f scripts/help.awk $(MAKEFILE_LIST)

.PHONY: run build check e2e test fmt lint docs manual pictures env help
