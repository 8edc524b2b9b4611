# Builds the shipped programs and their packages, and checks them.

PORTABLE := $(CARGO_TARGET_DIR)/portable
# Development programs that run on other hosts.
STANDALONE := $(CARGO_TARGET_DIR)/standalone
newest = $$(ls -t $(CARGO_TARGET_DIR)/$(1) | head -n 1)
NODE_DEB = $(call newest,debian/okno_*.deb)
OFFICE_DEB = $(call newest,debian/okno-office_*.deb)
PACKAGE := python3 -B scripts/package.py --manual $(MANUAL)

dist: setup-source ## build the programs that are shipped and measured, optimised
	$(OPTIMISED) cargo build --locked --profile dist $(SHIPPED) --bins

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
	python3 -B scripts/deploy/check.py --root $(CACHE)/deploy/root --restore $(CACHE)/deploy/old $(CACHE)/deploy/new
	$(if $(EARLIER),install -D -m 0644 "$(EARLIER)" $(CACHE)/deploy/released/okno_released.deb)
	$(if $(EARLIER),python3 -B scripts/deploy/check.py --root $(CACHE)/deploy/root --released $(CACHE)/deploy/released $(CACHE)/deploy/new)

check-setup: build ## run the set-up and the demo in a clean root of Debian 13 (as root; needs a Debian mirror)
	@sh scripts/setup.sh roots
	SUITE=$(or $(SUITE),trixie) sh scripts/packages/check-setup.sh $(BIN) $(ROCKSDB_LIB_DIR)

check-install: setup-source ## install the last commit with `cargo install --git`, and run the demo without the sources
	$(FROM_SOURCE) sh scripts/packages/check-install.sh

.PHONY: dist portable packages deb rpm check-packages check-deb check-rpm check-systemd check-glibc check-image \
	check-deploy check-setup check-install
