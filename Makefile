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

# This is for the last edit, so a property gets only its first cases. `make test` runs all, as does a test that ONLY names.
check: setup-test $(NEXTEST) ## unit, domain and repository tests; make check CRATE=<such as web> ONLY=<part of a test's name>
	$(UNOPTIMISED_TESTS) $(if $(ONLY),,PROPTEST_CASES=16) $(NEXTEST) nextest run $(ONLY) $(if $(CRATE),$(call only,$(addprefix okno-,$(CRATE:okno-%=%))) --tests,\
		$(WORKSPACE) --lib --test integration -E 'not binary_id(=okno-sim::integration)')

e2e: setup-test build $(NEXTEST) $(AXE) ## end-to-end tests; make e2e AREA=<folder in tests/e2e/tests> ONLY=<part of a name>
	$(E2E) $(WORKSPACE) --test e2e $(if $(AREA),-E 'test(/^$(AREA)::/)') $(ONLY)

test: ## all tests, 1,000 simulator seeds and three drills; SEED=<number> replaces the commit's seed, and BESIDE=lint adds the linters
	@MAKE="$(MAKE)" bash scripts/run-stages.sh "$(SEED)" $(BESIDE)

fmt: ## format the sources
	cargo fmt --all

lint: clippy deny unused python browsers contracts links packaging ## formatting, clippy, licences, unused dependencies, Python files, browser compatibility, wire contracts, links and packaging
	cargo fmt --all --check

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
