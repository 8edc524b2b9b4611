# Records releases, and tests against them.

record: build $(BUF) ## record a release's contract, data and journeys with its own programs: make record NAME=<short hash>
	@test -n "$(NAME)" || { echo "make record NAME=<the short hash of a commit from CHANGELOG.md>" >&2; exit 2; }
	programs=$$(sh scripts/build-release.sh "$(CACHE)/releases" "$(NAME)") && \
		BUF=$(BUF) BIN=$(BIN) RELEASE=$${programs%/bin} sh scripts/record-release.sh $(NAME)

release-programs: ## build a release's programs from its commit into the cache, and print their folder: make release-programs RELEASE=<commit>
	@test -n "$(RELEASE)" || { echo "make release-programs RELEASE=<a commit from CHANGELOG.md>" >&2; exit 2; }
	@sh scripts/build-release.sh "$(CACHE)/releases" "$(RELEASE)"

check-released: build ## open clusters that earlier releases wrote: make check-released RELEASES=<folder of .tar.zst files>
	@sh scripts/setup.sh extended
	sh scripts/check-released.sh $(BIN) "$(RELEASES)"

.PHONY: record release-programs check-released
