# The stages of `make test`.

DOCTESTS := okno-settings okno-domain
# End-to-end tests mostly wait, so more of them run than the host has cores (.config/nextest.toml). They run at the
# priority of a node's background threads, which other tests would otherwise starve.
CLUSTERS ?= $(shell echo $$((3 * $$(nproc))))
E2E := nice -n 10 $(NEXTEST) nextest run --test-threads $(CLUSTERS)
# They cut no power, so their folders are in memory (scripts/run-test.sh) if the host has room there, and lets programs run from there.
export TEST_FOLDERS ?= $(shell findmnt -nbo AVAIL,OPTIONS /dev/shm 2>/dev/null | awk '$$1 > 10e9 && $$2 !~ /noexec/ { print "/dev/shm"; exit }')
# Drills that continuous integration runs: none needs root.
DRILLS_CI := leader-lost kill-all leader-paused

e2e test-e2e test-limits chromium firefox: export OKNO_AXE := $(AXE)
e2e test-e2e test-limits: export OKNO_FAULTY_BIN := $(BIN)/okno-faulty

# nextest gets a list of binaries, because it would otherwise wait for cargo's lock.
AS_LIST := --list-type binaries-only --message-format json
test-programs: setup-test $(NEXTEST) $(AXE)
	$(COMPILE) build $(WORKSPACE) --bins $(TEST_FEATURES) --test e2e
	$(NEXTEST) nextest list $(WORKSPACE) --test e2e $(AS_LIST) >$(CARGO_TARGET_DIR)/e2e.json

test-binaries: setup-test $(NEXTEST)
	$(UNOPTIMISED_TESTS) $(COMPILE) test $(WORKSPACE) --lib --test '*' --no-run --quiet
	$(NEXTEST) nextest list $(WORKSPACE) --lib --test '*' $(AS_LIST) >$(CARGO_TARGET_DIR)/crates.json

test-e2e: test-programs ## a stage of `test`: the end-to-end tests without limits on time or memory
	$(E2E) --binaries-metadata $(CARGO_TARGET_DIR)/e2e.json -E 'not group(limits)'

test-limits: test-programs ## a stage of `test`: the end-to-end tests with such limits, one at a time
	$(E2E) --binaries-metadata $(CARGO_TARGET_DIR)/e2e.json -E 'group(limits)'

# Some of these tests wait for timers, so one more runs than the host has cores.
test-crates: test-binaries ## a stage of `test`: the unit and integration tests of all crates
	$(NEXTEST) nextest run --test-threads $$(($$(nproc) + 1)) --binaries-metadata $(CARGO_TARGET_DIR)/crates.json -E 'not binary(=e2e)'

test-doc: setup ## a stage of `test`: doctests
	cargo test $(call only,$(DOCTESTS)) --doc

test-simulator: build ## a stage of `test`: 1,000 simulator seeds from SEED on
	$(BIN)/okno-chaos sim --from $(SEED) --seeds 1000

test-drills: setup-test build ## a stage of `test`: three drills, for an idle host
	$(BIN)/okno-chaos drill --seed $(SEED) $(DRILLS_CI)

.PHONY: test-programs test-binaries test-e2e test-limits test-crates test-doc test-simulator test-drills
