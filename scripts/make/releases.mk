# Records releases, and tests against them.

record: build $(BUF) ## record a release's contract, data and responses, on its commit: make record NAME=<short hash>
	BUF=$(BUF) BIN=$(BIN) sh scripts/record-release.sh $(NAME)

check-released: build ## open clusters that earlier releases wrote: make check-released RELEASES=<folder of .tar.zst files>
	@sh scripts/setup.sh extended
	sh scripts/check-released.sh $(BIN) "$(RELEASES)"

.PHONY: record check-released
