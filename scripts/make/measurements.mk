# Measures optimised programs (docs/operator/performance.md).

dist-node: setup-source ## build only an optimised `okno`, incrementally and without link-time optimisation, for tuning
	$(WITH_BITCODE) CARGO_INCREMENTAL=1 CARGO_PROFILE_DIST_CODEGEN_UNITS=16 cargo build --locked --profile dist $(SHIPPED) --bin okno

dist-measure: setup-source setup-test ## build the shipped programs and the measurement tools, optimised
	$(OPTIMISED) cargo build --locked --profile dist $(SHIPPED) -p okno-e2e -p okno-bench -p okno-runtime --bins --example call_next

bench: dist ## compare Okno with etcd: writes and reads at 1, 64 and 256 clients, failover and overload; 40 minutes
	@sh scripts/setup.sh bench
	sh scripts/etcd.sh $(TOOLS)/etcd-3.5
	for part in versus failover overload; do \
		python3 -B scripts/bench.py --etcd etcd --etcd $(TOOLS)/etcd-3.5/etcd $(DIST) $$part || exit; \
	done

bench-growth: dist-measure ## measure writes, memory and background work with 100,000 and 1,000,000 cases on disk
	$(DIST)/measure archive

bench-day: dist ## replay an hour of a large region's day in 15 minutes
	@sh scripts/setup.sh python
	python3 -B scripts/bench.py $(DIST) day --visitors 10000 --cases 6000

measure-operations: dist-measure ## measure maintenance, backups and restores: 30 minutes on an idle host
	sh scripts/measure-operations.sh $(DIST)

measure-standby: dist-measure ## measure the loss of a site with 1,000,000 cases
	$(DIST)/measure standby

measure-bucket: dist-measure ## measure opening scans and replacing a member with 2 GB in SeaweedFS
	@sh scripts/setup.sh extended
	sh scripts/with-seaweedfs.sh $(TOOLS)/seaweedfs $(DIST)/measure bucket

measure-recovery-point: setup-drills build ## measure what a restore lacks while a node has a fault, on a directory and on SeaweedFS (as root)
	@sh scripts/setup.sh extended
	sh scripts/with-seaweedfs.sh $(TOOLS)/seaweedfs $(BIN)/measure recovery-point

measure-queues: dist-measure ## measure queues, boards, channels and timers: 40 minutes on an idle host
	sh scripts/measure-queues-channels.sh $(DIST)

measure-lists: setup-source ## measure filtered lists over 1,000,000 cases: 3 minutes
	$(OPTIMISED) cargo run --locked --profile dist -p okno-node --example list_cost

measure-office: dist-measure ## measure an office on a slow or broken link: 15 minutes on an idle host, as root
	$(DIST)/measure office

.PHONY: dist-node dist-measure bench bench-growth bench-day measure-operations measure-standby measure-bucket \
	measure-recovery-point measure-queues measure-lists measure-office
