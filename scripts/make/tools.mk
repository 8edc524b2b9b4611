# Installs system packages and tools. Each tool has a folder in the cache, named after its version.

AXE := $(TOOLS)/axe-core-$(AXE_VERSION)/axe.min.js
BUF := $(TOOLS)/buf-$(BUF_VERSION)/bin/buf
COMPAT := $(TOOLS)/compat-$(COMPAT_VERSION)-$(TYPESCRIPT_VERSION)-$(CSS_TREE_VERSION)
DENY := $(TOOLS)/deny-$(DENY_VERSION)/bin/cargo-deny
FUZZ := $(TOOLS)/fuzz-$(FUZZ_VERSION)/bin/cargo-fuzz
MACHETE := $(TOOLS)/machete-$(MACHETE_VERSION)/bin/cargo-machete
MKDOCS := $(TOOLS)/mkdocs-$(firstword $(shell cksum scripts/manual/requirements.txt))
PYTHON_TOOLS := $(TOOLS)/ruff-$(RUFF_VERSION)-mypy-$(MYPY_VERSION)
# A cargo-nextest in the PATH is used if there is one; .config/nextest.toml names the oldest version that works.
NEXTEST := $(or $(shell command -v cargo-nextest),$(TOOLS)/nextest-$(NEXTEST_VERSION)/bin/cargo-nextest)

# $(call cargo-install,ROOT,ARGUMENTS) installs a tool from crates.io. It is not optimised, because it runs for seconds.
cargo-install = CARGO_PROFILE_DEV_DEBUG=0 CARGO_TARGET_DIR=$(1)/target cargo install --debug --locked --root $(1) $(2) \
	&& rm -rf $(1)/target
# $(call install-tool,ROOT,NAME,VERSION) takes a tool ready-made from conda-forge where micromamba works, and compiles it otherwise.
install-tool = micromamba create --yes --quiet --prefix $(1) --override-channels -c conda-forge $(2)=$(3) >/dev/null 2>&1 \
	|| { $(call cargo-install,$(1),$(2)@$(3)); }

setup: ## install what is needed to build and run Okno
	@command -v cargo >/dev/null || { echo "setup: cargo is missing. Install Rust 1.100 with rustup (https://rustup.rs)." >&2; exit 1; }
	@sh scripts/setup.sh
	@sh scripts/native.sh "$(ROCKSDB_LIB_DIR)" "$(ROCKSDB_SOURCE_BUILD)"
	@sh scripts/checkout.sh "$(CARGO_TARGET_DIR)"

setup-source: setup
	@sh scripts/rocksdb.sh "$(ROCKSDB_SOURCE_BUILD)"

setup-test: setup ## also install what the tests need: a browser, a spreadsheet, a mail server and more
	@sh scripts/setup.sh test

setup-drills: setup-test ## install the tools for the drills that need root
	@sh scripts/setup.sh drills

$(TOOLS)/nextest-$(NEXTEST_VERSION)/bin/cargo-nextest:
	$(call install-tool,$(TOOLS)/nextest-$(NEXTEST_VERSION),cargo-nextest,$(NEXTEST_VERSION))

$(DENY):
	$(call install-tool,$(TOOLS)/deny-$(DENY_VERSION),cargo-deny,$(DENY_VERSION))

$(MACHETE):
	$(call install-tool,$(TOOLS)/machete-$(MACHETE_VERSION),cargo-machete,$(MACHETE_VERSION))

$(FUZZ):
	$(call cargo-install,$(TOOLS)/fuzz-$(FUZZ_VERSION),cargo-fuzz@$(FUZZ_VERSION))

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

$(COMPAT):
	@sh scripts/setup.sh node
	rm -rf $(TOOLS)/compat-part
	set -e; for package in @mdn/browser-compat-data@$(COMPAT_VERSION) typescript@$(TYPESCRIPT_VERSION) css-tree@$(CSS_TREE_VERSION); do \
		folder=$(TOOLS)/compat-part/$$(basename "$${package%@*}"); mkdir -p "$$folder"; \
		(cd "$$folder" && tar -xzf "$$(npm pack --silent "$$package")" --strip-components=1 && rm ./*.tgz); done
	mv $(TOOLS)/compat-part $@

$(PYTHON_TOOLS)/installed:
	@sh scripts/setup.sh python
	python3 -m venv --clear $(PYTHON_TOOLS)
	$(PYTHON_TOOLS)/bin/pip install --quiet --disable-pip-version-check ruff==$(RUFF_VERSION) mypy==$(MYPY_VERSION)
	touch $@

$(MKDOCS)/installed:
	@sh scripts/setup.sh python
	python3 -m venv --clear $(MKDOCS)
	$(MKDOCS)/bin/pip install --quiet --disable-pip-version-check --only-binary :all: -r scripts/manual/requirements.txt
	touch $@

$(TOOLS)/firefox-%/installed:
	@command -v micromamba >/dev/null || { echo "firefox: micromamba is missing; see https://mamba.readthedocs.io" >&2; exit 1; }
	rm -rf $(@D)
	micromamba create --yes --quiet --prefix $(@D) --override-channels -c conda-forge firefox=$* geckodriver=$(GECKODRIVER_VERSION)
	touch $@

$(TOOLS)/grpcurl/bin/grpcurl:
	micromamba create --yes --quiet --prefix $(TOOLS)/grpcurl --override-channels -c conda-forge grpcurl

.PHONY: setup setup-source setup-test setup-drills axe
