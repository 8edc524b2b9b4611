# The parts of `make lint`.

ALL_STUBS := $(FAULTS) --features okno-frozen/stubs
# Python files that are older than the Python linters. Every other one is checked; tests are not type-checked.
PYTHON_UNCHECKED := scripts/bench.py scripts/figures.py scripts/queue-statistics.py tests/e2e/third_party.py \
	proto/examples/board.py proto/examples/open_cases.py proto/examples/upload.py
PYTHON_FILES = $(filter-out $(PYTHON_UNCHECKED),$(wildcard $(shell git ls-files --cached --others --exclude-standard '*.py')))
PYTHON_TYPED = $(foreach file,$(PYTHON_FILES),$(if $(findstring /tests/,/$(file))$(findstring /test_,/$(file)),,$(file)))

ifeq ($(BESIDE),lint)
# `make test BESIDE=lint` compiles nearly everything anyway, so clippy is its compiler, and a warning fails the build. What is left are
# the examples, and the frozen client with all stubs.
export RUSTC_WORKSPACE_WRAPPER := $(CURDIR)/scripts/rustc-with-clippy.sh
clippy: test-programs test-binaries
	$(COMPILE) build $(WORKSPACE) --examples
	$(COMPILE) build --locked --workspace $(ALL_STUBS) --bin frozen-client $(TEST_FEATURES)
else
# Clippy has its own target folder, so that it neither waits for a build nor makes one wait.
clippy: setup
	$(COMPILE) clippy --locked --workspace $(ALL_STUBS) --target-dir $(CARGO_TARGET_DIR)/lint --all-targets -- -D warnings
endif

unused: $(MACHETE) ## find unused dependencies
	$(MACHETE)

python: $(PYTHON_TOOLS)/installed ## lint and type-check Python files
	$(if $(PYTHON_FILES),$(PYTHON_TOOLS)/bin/ruff check --no-cache $(PYTHON_FILES))
	$(if $(strip $(PYTHON_TYPED)),$(PYTHON_TOOLS)/bin/mypy --check-untyped-defs --cache-dir $(CACHE)/mypy $(PYTHON_TYPED))

browsers: $(COMPAT) ## check scripts and styles against the oldest supported browsers
	@sh scripts/setup.sh node
	node scripts/check-browsers.mjs $(COMPAT)

deny: $(DENY)
	$(DENY) --all-features check bans licenses sources
	@if timeout 60 $(DENY) fetch db >/dev/null 2>&1; then $(DENY) check --disable-fetch advisories; \
	else echo "lint: the advisory database is out of reach from here; advisories were not checked"; fi

# Clients and nodes of every release must understand today's contracts.
contracts: $(BUF)
	$(BUF) lint proto
	@set -e; for release in proto/released/*.binpb; do \
		echo "$(BUF) breaking proto --against $$release"; $(BUF) breaking proto --against "$$release"; done
	$(BUF) build proto -o '-#format=json' | python3 scripts/api-reference.py --check

links: ## find dead links, unlisted pages and incomplete translations in the manuals
	@sh scripts/setup.sh python
	python3 -B -m unittest discover -q -s scripts -p test_manuals.py
	python3 scripts/manuals.py check
	python3 -B scripts/manual_site.py check
	python3 -B scripts/translations.py

packaging: setup ## test the packaging scripts and the description of the packages
	@sh scripts/setup.sh python
	python3 -B -m unittest discover -q -s scripts -p test_package.py

.PHONY: clippy unused python browsers deny contracts links packaging
