# The tests that `make test` does not run, because they need root, outside servers, outside data or much time.

FIREFOX_TESTS := test(/^browser::(day|kiosk|compatibility)::/)
FUZZ_SECONDS ?= 600
WALKS ?= 100
CLIENTS := sh tests/clients/install.sh $(TOOLS)/package && $(TOOLS)/package/venv/bin/python -B tests/clients/extended.py $(BIN)
# An outside server refuses requests that are signed at another time than its own.
BUCKET_TESTS = env TEST_TIME=now $(NEXTEST) nextest run $(WORKSPACE) -E 'package(okno-bucket) | test(/(_|::)buckets?(_|::|$$)/) | test(every_claimed_moment)'

test-extended: check-manual chromium firefox check-bucket check-ceph check-vips check-asterisk check-dashboards check-stock-tools bench-clients check-packages check-deploy check-setup check-install walks variations $(if $(RELEASES),check-released) $(if $(DIR),vectors) ## the tests that need root, outside servers, other browsers or outside data
	@$(if $(RELEASES),,echo "test-extended: RELEASES is not set, so check-released did not run")
	@$(if $(DIR),,echo "test-extended: DIR is not set, so vectors did not run")
	$(if $(SERVICES),$(MAKE) real-services DIR="$(SERVICES)",@echo "test-extended: SERVICES is not set, so real-services did not run")

prove: SEED := $(shell date +%s)000000
prove: setup-drills build ## all fault tests with new seeds: every mutant, properties, 20,000 simulations, every drill (as root: some need it)
	$(BIN)/okno-chaos mutants --drills
	$(MAKE) test-crates SEED=$(SEED)
	$(BIN)/okno-chaos sim --from $(SEED) --seeds 20000
	$(BIN)/okno-chaos histories --from $(SEED) --seeds 20000
	OKNO_RECOVERY_SEEDS=$(SEED)..$$(($(SEED) + 2000)) cargo test $(call only,okno-ops) --lib every_claimed_moment
	$(BIN)/okno-chaos drill all --seed $(SEED) --wait 10s --report $(CACHE)/report

walks: setup-test build ## walk through the pages at random, under checks: make walks SEED=<first> WALKS=<count>
	$(BIN)/life walk $(SEED) $(WALKS)

variations: setup-test build ## play the journeys through every entrance, among changes, and with each read failing once
	$(BIN)/record-release vary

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

check-manual: manual ## ask the manual's search twenty questions in Chromium
	@sh scripts/setup.sh test
	python3 -B scripts/check_manual.py $(MANUAL)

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

check-stock-tools: setup-test build $(TOOLS)/grpcurl/bin/grpcurl ## run the manual's commands for Python, grpcurl, Go and Java (needs micromamba)
	@sh scripts/setup.sh stock
	export PATH="$$PATH:$(TOOLS)/grpcurl/bin"; $(CLIENTS) manuals

bench-clients: setup-test build ## run the Rust and Python clients at 128 kbit/s, and through nginx while nodes fail
	$(CLIENTS) slow_link balancer

real-services: setup-test build ## import real catalogues on three nodes and run every form: make real-services DIR=<folder>
	@test -d "$(DIR)" || { echo "make real-services DIR=<folder with kazan-forms.tar.gz and the lists of Kazan and Yugra>" >&2; exit 2; }
	$(BIN)/real-services "$(DIR)"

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

.PHONY: test-extended prove walks variations year chromium firefox check-manual check-bucket check-ceph check-vips check-asterisk \
	check-dashboards check-stock-tools bench-clients real-services vectors fuzz
