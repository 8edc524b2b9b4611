//! Tests of a standby and of the primary's lease, turn by turn on a real database and target.

mod planned;

use super::{BEGUN_MS, CLUSTER, Fixture, Node, buckets::in_bucket, commit, flip};
use crate::{
    backup::{
        NoObserver, archive,
        crypt::Identities,
        files::follow::FileArchiver,
        ledger::{Erased, Ledger, Pending},
        restore::Until,
        target::{Place, names},
        verify::{DbSnapshot, low_memory_options},
    },
    standby::{
        StandbySection, TOMBSTONE_PART,
        control::{self, Consent, Observed},
        files::FileFollower,
        local::{Promoted, Seat},
        member::{FILES_TURNS, Follower, Plan, RESEED_TURNS, Standby, Turn},
        offline,
        site::{Cut, Site},
        watch::{Gate, Own, Watch},
    },
};
use okno_storage::{
    commit::{Body, CommitId, PartChange, Record, RecordTag, Value},
    files::exists_in,
    identity::{FileIdentityMedium, Identity, IdentityRecord, Member},
};
use std::{fs, path::PathBuf, sync::Arc, time::Duration};
use uuid::Uuid;

const STANDBY: Uuid = Uuid::from_u128(0x51);
const OTHER: Uuid = Uuid::from_u128(0x52);
const SWITCHOVER: Consent = Consent { switchover: true, accept_loss: false, force: false };
/// A lease that ends between two turns, and (`LONG`) one that never ends within a test.
const SHORT: Duration = Duration::from_millis(1);
const LONG: Duration = Duration::from_secs(3_600);

/// One host of a standby.
pub(super) struct Host {
    data: PathBuf,
    standby: Arc<Standby>,
    pub follower: Follower,
    files: Option<FileFollower>,
}

impl Host {
    pub fn turn(&mut self) -> Turn {
        let turn = self.follower.turn();
        self.standby.files_turn(&mut self.files);
        self.standby.publish().expect("the target takes a report");
        turn
    }

    /// Turns until something happens, but no more often than any step needs.
    fn settle(&mut self) -> Turn {
        let mut turns = (0..2 * (RESEED_TURNS + FILES_TURNS)).map(|_| {
            std::thread::sleep(SHORT);
            self.turn()
        });
        turns.find(|turn| *turn != Turn::Continue).unwrap_or(Turn::Continue)
    }

    fn problem(&self) -> String {
        self.standby.report().problem.unwrap_or_default()
    }

    /// Stops a promoted host, and returns its identity.
    fn identity(self) -> IdentityRecord {
        let medium = FileIdentityMedium::new(self.data.join("identity")).expect("opens");
        Identity::open(Box::new(medium)).expect("it is a node").record().clone()
    }
}

impl Node {
    /// Commits the part that an erased record keeps.
    pub(super) fn bury(&mut self, key: &str) {
        let (mut made, tag) =
            (commit(key, self.index(), CommitId::NONE, BEGUN_MS), RecordTag { kind: 1, version: 1 });
        let value = || Some(Value { tag, body: Body::Inline("gone".into()) });
        (made.events, made.root) = (vec![Record { tag, body: "event".into() }], value());
        made.parts = vec![PartChange { part: TOMBSTONE_PART.into(), value: value() }];
        self.append(&[made]);
    }
}

impl Fixture {
    fn shared_place(&self) -> Place {
        match self.target.medium() {
            crate::backup::medium::Medium::Bucket(bucket) => bucket.clone().into(),
            crate::backup::medium::Medium::Directory => self.target.root().into(),
        }
    }

    pub(super) fn site(&self) -> Site {
        Site(self.folder())
    }

    /// Starts or restarts a member of a standby whose members are 11 to 13, and lets it catch up.
    fn host(&self, cluster: Uuid, node: u64) -> Host {
        self.host_with(cluster, node, |_| {})
    }

    pub(super) fn host_with(&self, cluster: Uuid, node: u64, change: impl FnOnce(&mut Plan)) -> Host {
        let data = self.root.join(format!("{cluster}-{node}"));
        let members = (11..=13).map(|id| (id, format!("b{id}.test:7401"))).collect();
        let mut plan = Plan {
            seat: Seat { of: CLUSTER, cluster, node, members },
            place: self.shared_place(),
            data: data.clone(),
            identities: Identities::default(),
            files_key: self.root.join("files.key"),
            options: low_memory_options(),
            lease: Duration::ZERO,
            is_witness: false,
        };
        change(&mut plan);
        let (standby, follower) = Standby::open(plan).expect("the directory is a standby's");
        let mut host = Host { data, standby, follower, files: None };
        if host.turn() == Turn::Continue {
            host.turn();
        }
        host
    }

    pub(super) fn watch(&self, lease: Duration) -> Watch {
        Watch::open(&self.node.work, CLUSTER, StandbySection { lease, ..StandbySection::default() })
            .expect("opens")
    }

    /// Runs one turn of the primary's only node. With `closed`, it acknowledges the first fence.
    pub(super) fn beat(&self, watch: &Watch, now: Duration, closed: bool) {
        let applied = self.node.index();
        let (closed, chain) = (closed.then_some((1, applied)), hex::encode(self.node.state.position().chain));
        let own = || Own {
            node: 1,
            members: vec![1],
            applied,
            closed,
            closed_chain: chain.clone(),
            chain,
            is_forked: false,
        };
        watch.turn(&self.shared_place(), now, own).expect("the target is there");
    }

    /// Commits cases and archives them as a segment of their own.
    pub(super) fn work(&mut self, cases: u64) -> u64 {
        self.node.grow(cases);
        self.archiver().turn(&self.node, &NoObserver).expect("archived");
        self.node.index()
    }

    pub(super) fn promote(&self, standby: Uuid, consent: Consent) -> Result<bool, String> {
        let seen = self.site().read().expect("read");
        control::begin(&self.site(), &seen, standby, consent).map(|(_, own)| own).map_err(|e| e.to_string())
    }

    /// Returns the reason why the command would refuse a promotion while these hosts and this primary run.
    fn refusal(&self, hosts: &mut [Host], primary: Option<&Watch>, consent: Consent) -> String {
        let (site, standby) = (self.site(), hosts[0].standby.report().standby);
        let before = site.read().expect("read");
        std::thread::sleep(2 * SHORT);
        hosts.iter_mut().for_each(|host| assert_eq!(host.turn(), Turn::Continue));
        primary.into_iter().for_each(|watch| self.beat(watch, Duration::ZERO, false));
        let observed = Observed { before, after: site.read().expect("read") };
        observed.check(&site, standby, consent).err().map(|error| error.to_string()).unwrap_or_default()
    }

    /// Writes the erasure of a case to the ledger of `cluster`.
    pub(super) fn note_erasure(&self, cluster: Uuid, after: u64, index: u64, case: &str) {
        let (entity, ground, summary) = (format!("case/{case}"), "request".into(), serde_json::Value::Null);
        let erased = Erased { index, entity, at_ms: 0, ground, act: String::new(), summary };
        Ledger::on(&self.target, &[0; 32]).append(cluster, after, &[erased]).expect("written");
    }

    pub(super) fn segment(&self, number: usize) -> PathBuf {
        self.folder().archive(1).join(archive::segments(&self.folder(), 1).expect("listed")[number].text())
    }
}

fn backed_up(mut fixture: Fixture) -> Fixture {
    fixture.node.grow(50);
    fixture.take();
    fixture
}

#[test]
fn a_standby_follows_a_directory_or_a_bucket_and_a_switchover_loses_nothing() {
    let (section, _server) = okno_bucket::stand_in::empty_place();
    for mut fixture in [Fixture::new(false), in_bucket(false, &section)] {
        let (early, removed) = (fixture.node.upload("early"), fixture.node.upload("removed"));
        let mut fixture = backed_up(fixture);
        let (mut one, mut late) = (fixture.host(STANDBY, 11), fixture.host(STANDBY, 12));
        while one.standby.files_turn(&mut one.files) {}
        assert!(exists_in(&one.data, &early) && exists_in(&one.data, &removed));
        fixture.node.remove(&removed);
        let new = fixture.node.upload("new");
        let index = fixture.work(30);
        one.turn();
        assert_eq!((one.standby.report().index, one.standby.report().files_missing), (index, 1));
        assert_eq!(one.standby.reader().unwrap().view().digest().unwrap(), fixture.node.digest());
        fixture.follow(&mut FileArchiver::default(), 1);
        one.turn();
        assert!(exists_in(&one.data, &new) && !exists_in(&one.data, &removed));

        let watch = fixture.watch(LONG);
        fixture.beat(&watch, Duration::ZERO, false);
        assert_eq!(fixture.promote(STANDBY, SWITCHOVER), Ok(true));
        fixture.node.grow(5);
        assert_eq!((one.turn(), one.turn()), (Turn::Continue, Turn::Continue), "the primary has not closed");
        fixture.beat(&watch, Duration::ZERO, true);
        assert!(matches!(watch.gate(Duration::ZERO), Gate::Fenced(fenced) if fenced.cut.is_none()));
        assert_eq!(
            (one.turn(), one.turn()),
            (Turn::Continue, Turn::Continue),
            "the archive lacks its last entries"
        );
        let cut = fixture.work(0);
        assert_eq!(one.settle(), Turn::Promoted);
        assert_eq!(fixture.site().read().unwrap().cuts[&STANDBY], Cut::Lossless(cut));

        // The old site's timers commit more, and a member that was away must not take that.
        fixture.work(7);
        assert_eq!(late.settle(), Turn::Promoted);
        let (one, late) = (one.identity(), late.identity());
        assert_eq!((one.cluster, one.synced_index, one.later.generation), (STANDBY, cut, 10));
        assert_eq!((late.node_id, late.synced_index, &late.pins), (12, cut, &one.pins));
        fixture.beat(&watch, Duration::ZERO, true);
        assert!(
            matches!(fixture.watch(Duration::ZERO).gate(LONG), Gate::Fenced(fenced) if fenced.cut == Some(cut))
        );
    }
}

#[test]
fn only_a_cluster_with_a_standby_needs_its_target() {
    let (fixture, second) = (backed_up(Fixture::new(false)), Duration::from_secs(1));
    let (lease, watch) = (10 * second, fixture.watch(10 * second));
    assert_eq!(watch.gate(LONG), Gate::Open, "the target has never been read");
    fixture.beat(&watch, Duration::ZERO, false);
    assert_eq!((watch.gate(LONG), watch.health(LONG).known), (Gate::Open, 0));
    assert!(!fixture.folder().path().join("site").exists());

    let _host = fixture.host(STANDBY, 11);
    fixture.beat(&watch, second, false);
    assert_eq!((watch.gate(lease), watch.health(second).silent.len()), (Gate::Open, 0));
    assert!(matches!(watch.gate(second + lease), Gate::Unconfirmed(_)));
    assert_eq!(watch.health(LONG).silent.len(), 3);
    assert!(watch.health(second).behind[0].contains("member 11"), "the fixture's commits are old");
    assert!(matches!(fixture.watch(lease).gate(second), Gate::Unconfirmed(_)), "a restart gives no lease");
    assert_eq!(fixture.watch(Duration::ZERO).gate(LONG), Gate::Open);

    fs::remove_dir_all(fixture.folder().path().join("site")).unwrap();
    fixture.beat(&watch, second, false);
    assert_eq!(watch.health(LONG).known, 1, "an emptied target ends no standby");
    control::forget(&fixture.site(), STANDBY).unwrap();
    fixture.beat(&watch, second, false);
    assert_eq!((watch.gate(LONG), fixture.watch(lease).gate(LONG)), (Gate::Open, Gate::Open));
}

#[test]
fn a_promotion_is_refused_unless_it_is_safe() {
    let fixture = backed_up(Fixture::new(false));
    let mut hosts = [fixture.host(STANDBY, 11), fixture.host(STANDBY, 12)];
    let mut check = |running: usize, primary: Option<&Watch>, consent| {
        fixture.refusal(&mut hosts[..running], primary, consent)
    };
    let (plain, force) = (Consent::default(), Consent { force: true, ..Consent::default() });
    assert!(check(2, None, plain).contains("has noticed the standby"));
    assert_eq!(check(2, None, force), "");
    let (leased, unleased) = (fixture.watch(LONG), fixture.watch(Duration::ZERO));
    assert!(check(2, Some(&leased), force).contains("the old site is alive"));
    assert_eq!((check(2, Some(&leased), SWITCHOVER), check(2, None, plain)), (String::new(), String::new()));
    assert!(check(1, None, force).contains("member 12 is not running"));
    assert_eq!(check(2, Some(&unleased), SWITCHOVER), "");
    assert!(check(2, None, plain).contains("has no standby.lease"));

    // The members keep the rule too, in case the primary stops answering after the command's check.
    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    assert_eq!(hosts[0].settle(), Turn::Continue);
    assert!(hosts[0].problem().contains("the primary has not closed"), "{}", hosts[0].problem());
    assert_eq!(fixture.promote(STANDBY, force), Ok(false));
    assert_eq!(hosts[0].settle(), Turn::Promoted);
}

#[test]
fn of_two_promotions_one_wins_and_it_can_be_cancelled_until_the_cut() {
    let fixture = backed_up(Fixture::new(false));
    let (mut one, mut other) = (fixture.host(STANDBY, 11), fixture.host(OTHER, 11));
    let (watch, site) = (fixture.watch(SHORT), fixture.site());
    fixture.beat(&watch, Duration::ZERO, false);
    let seen = site.read().unwrap();
    assert!(control::choose_standby(&seen, None).unwrap_err().to_string().contains("--to"));
    assert!(control::begin(&site, &seen, STANDBY, SWITCHOVER).unwrap().1);
    let lost = control::begin(&site, &seen, OTHER, SWITCHOVER).unwrap_err().to_string();
    assert!(lost.contains("is promoted already"), "{lost}");
    assert_eq!(other.settle(), Turn::Continue);
    assert!(other.problem().contains("is promoted instead"), "{}", other.problem());

    fixture.beat(&watch, Duration::ZERO, false);
    control::forget(&site, STANDBY).unwrap();
    fixture.beat(&watch, Duration::ZERO, false);
    assert_eq!((watch.gate(Duration::ZERO), one.settle()), (Gate::Open, Turn::Continue));
    assert!(one.problem().contains("forgotten"), "{}", one.problem());

    fixture.promote(OTHER, SWITCHOVER).unwrap();
    assert_eq!(other.settle(), Turn::Promoted);
    assert!(control::forget(&site, OTHER).unwrap_err().to_string().contains("has taken over already"));
}

#[test]
fn a_gap_or_damage_is_reported_and_healed_by_a_backup_or_accepted() {
    for is_removed in [true, false] {
        let mut fixture = backed_up(Fixture::new(false));
        let spoil =
            |path: PathBuf| if is_removed { fs::remove_file(path).unwrap() } else { flip(&path, 300) };
        let mut host = fixture.host(STANDBY, 11);
        let whole = fixture.work(10);
        fixture.work(10);
        fixture.work(10);
        spoil(fixture.segment(1));
        assert_eq!((host.settle(), host.standby.report().index), (Turn::Continue, whole));
        let expected = if is_removed { "a gap in the archive" } else { "does not match its SHA-256" };
        assert!(host.problem().contains(expected), "{}", host.problem());
        fixture.take();
        assert_eq!(host.settle(), Turn::Reseeded);
        drop(host);
        let whole = fixture.work(10);
        let mut host = fixture.host(STANDBY, 11);
        assert_eq!((host.problem(), host.standby.report().index), (String::new(), whole));

        fixture.beat(&fixture.watch(SHORT), Duration::ZERO, false);
        fixture.work(10);
        fixture.work(10);
        spoil(fixture.segment(archive::segments(&fixture.folder(), 1).unwrap().len() - 2));
        fixture.promote(STANDBY, SWITCHOVER).unwrap();
        assert_eq!(host.settle(), Turn::Continue);
        assert!(host.problem().contains(expected), "{}", host.problem());
        fixture.promote(STANDBY, Consent { accept_loss: true, ..SWITCHOVER }).unwrap();
        assert_eq!(host.settle(), Turn::Promoted);
        assert_eq!(host.identity().synced_index, whole);
    }
}

#[test]
fn an_interrupted_promotion_ends_alike_and_a_lost_directory_never_becomes_that_node_again() {
    let mut fixture = backed_up(Fixture::new(false));
    let mut host = fixture.host(STANDBY, 11);
    fixture.beat(&fixture.watch(SHORT), Duration::ZERO, false);
    fixture.work(10);
    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    host.turn();
    drop(host);
    let mut host = fixture.host(STANDBY, 11);
    assert_eq!(host.settle(), Turn::Promoted);
    let (data, identity) = (host.data.clone(), host.identity());

    // This is the state after a crash just before the last step.
    fs::remove_file(data.join("identity")).unwrap();
    assert_eq!(fixture.host(STANDBY, 11).identity(), identity);
    assert_eq!(Promoted::open(&data, STANDBY).unwrap().unwrap().cut, Cut::At(fixture.node.index()));

    fs::remove_dir_all(&data).unwrap();
    let mut host = fixture.host(STANDBY, 11);
    assert_eq!(host.settle(), Turn::Continue);
    assert!(host.problem().contains("a node id dies with its data"), "{}", host.problem());
}

#[test]
fn a_promoted_node_repeats_only_the_erasures_that_its_data_lacks() {
    let mut fixture = backed_up(Fixture::new(false));
    let ledger = Ledger::on(&fixture.target, &[0; 32]);
    fixture.node.bury("case/old");
    fixture.note_erasure(OTHER, 0, 7, "old");
    fixture.note_erasure(OTHER, 7, 9, "unknown");
    fixture.note_erasure(CLUSTER, 0, fixture.node.index(), "old");
    let cut = fixture.work(10);
    let mut host = fixture.host(STANDBY, 11);
    fixture.beat(&fixture.watch(SHORT), Duration::ZERO, false);
    fixture.note_erasure(CLUSTER, cut - 10, cut + 1, "late");
    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    assert_eq!(host.settle(), Turn::Promoted);
    let pending = Pending::open(&host.data).unwrap().expect("erasures are pending");
    assert_eq!((pending.add(&ledger).unwrap(), pending.is_warm()), (0, true));
    let records = pending.files().unwrap().into_iter().flat_map(|file| pending.records(&file).unwrap());
    assert_eq!(records.map(|record| record.entity).collect::<Vec<_>>(), ["case/unknown", "case/late"]);
}

#[test]
fn a_rehearsal_leaves_the_target_as_it_was() {
    let mut fixture = backed_up(Fixture::new(true));
    let index = fixture.work(20);
    let stored = || fixture.target.medium().stats(fixture.target.root()).unwrap();
    let (before, spare) = (stored(), fixture.root.join("spare"));
    let member = || Member { node_id: 1, peer_address: "127.0.0.1:7401".into() };
    let rehearse =
        || offline::rehearse(&fixture.folder(), &fixture.identities, &spare, member(), &NoObserver);
    let rehearsed = rehearse().unwrap();
    assert_eq!((rehearsed.cluster.index, rehearsed.replayed, stored()), (index, 20, before));
    assert_eq!(DbSnapshot::open(&spare.join("db")).unwrap().founding.0, rehearsed.cluster.seat.cluster);
    assert!(!names(&spare).unwrap().contains(&"promoted.json".to_owned()));
    assert!(rehearse().unwrap_err().to_string().contains("is not empty"));
    assert!(fixture.host(STANDBY, 11).problem().contains("set standby.identity"));
}

#[test]
fn a_member_that_was_promoted_alone_fences_the_others_later_or_names_the_conflict() {
    for is_contested in [false, true] {
        let fixture = backed_up(Fixture::new(false));
        let (alone, mut other) = (fixture.host(STANDBY, 11), fixture.host(STANDBY, 12));
        let (data, watch) = (alone.data.clone(), fixture.watch(SHORT));
        let promote = || offline::promote_alone::<crate::backup::BackupError>(&data, |_, _, _| Ok(()));
        assert!(promote().unwrap_err().to_string().contains("in use"));
        drop(alone);
        assert_eq!(promote().unwrap().index, fixture.node.index());
        fixture.beat(&watch, Duration::ZERO, false);
        if is_contested {
            fixture.promote(STANDBY, SWITCHOVER).unwrap();
            assert_eq!(other.settle(), Turn::Promoted);
        }
        let conflict = Promoted::open(&data, STANDBY).unwrap().unwrap().announce(&fixture.target).unwrap();
        assert_eq!(conflict.is_some(), is_contested, "{conflict:?}");
        fixture.beat(&watch, Duration::ZERO, false);
        assert!(matches!(watch.gate(Duration::ZERO), Gate::Fenced(fenced) if fenced.cut.is_some()));
        if !is_contested {
            assert_eq!(other.settle(), Turn::Continue);
            assert!(other.problem().contains("promoted alone"), "{}", other.problem());
        }
    }
}

#[test]
fn the_old_site_stays_closed_if_its_fence_was_deleted_with_its_folder() {
    let fixture = backed_up(Fixture::new(false));
    let mut host = fixture.host(STANDBY, 11);
    fixture.beat(&fixture.watch(SHORT), Duration::ZERO, false);
    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    assert_eq!(host.settle(), Turn::Promoted);
    assert!(control::restore_warnings(&fixture.site().read().unwrap())[0].contains("was promoted"));
    fs::remove_dir_all(fixture.folder().path()).unwrap();
    let returned = fixture.watch(LONG);
    returned.turn(&fixture.shared_place(), Duration::ZERO, Own::default).unwrap_err();
    assert!(matches!(returned.gate(Duration::ZERO), Gate::Unconfirmed(why) if why.contains("as a cluster")));
}

#[test]
fn a_standby_is_not_promoted_beside_a_restored_cluster() {
    let fixture = backed_up(Fixture::new(false));
    let mut hosts = [fixture.host(STANDBY, 11), fixture.host(STANDBY, 12)];
    let (watch, plain) = (fixture.watch(LONG), Consent::default());
    fixture.beat(&watch, Duration::ZERO, false);
    let restored = fixture.restore(Until::End, "restored").unwrap();
    assert!(control::restore_warnings(&fixture.site().read().unwrap())[0].contains("does not protect"));
    // The target's clock takes no part.
    let claim = fixture.target.root().join(format!("restored/{}", restored.cluster));
    fs::File::open(claim).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    let expected = format!("cluster {} was restored", restored.cluster);
    assert!(fixture.refusal(&mut hosts, None, SWITCHOVER).contains(&expected));
    assert_eq!(fixture.refusal(&mut hosts, None, Consent { force: true, ..plain }), "");
    fixture.beat(&watch, Duration::ZERO, false);
    assert_eq!(fixture.refusal(&mut hosts, None, plain), "", "it was a trial, because the primary went on");

    let mut backup = crate::backup::manifest::readable(&fixture.folder()).unwrap().remove(0);
    (backup.cluster, backup.generation) = (restored.cluster, restored.generation);
    let (place, (text, sum)) =
        (fixture.target.folder(backup.cluster).backups().join(&backup.id), backup.encode());
    fixture.target.medium().create(&place.join(crate::backup::manifest::FILE), &text).unwrap();
    fixture.target.medium().create(&place.join(crate::backup::manifest::SUM), &sum).unwrap();
    assert!(fixture.refusal(&mut hosts, None, plain).contains(&expected), "it takes backups");
}

#[test]
fn a_working_site_does_not_close_for_a_standby_with_a_used_id_or_far_behind() {
    let mut fixture = backed_up(Fixture::new(false));
    fs::create_dir(fixture.target.folder(OTHER).path()).unwrap();
    let (watch, anyway) = (fixture.watch(LONG), Consent { switchover: true, accept_loss: true, force: true });
    let refusal =
        fixture.refusal(&mut [fixture.host(OTHER, 11), fixture.host(OTHER, 12)], Some(&watch), anyway);
    assert!(refusal.contains("was used before") && !refusal.contains("--accept-loss"), "{refusal}");
    assert_eq!(watch.gate(Duration::ZERO), Gate::Open);

    // These entries are not archived, and the fixture's earlier commits are old.
    fixture.node.grow(5);
    fixture.beat(&watch, Duration::ZERO, false);
    let mut hosts = [fixture.host(STANDBY, 11), fixture.host(STANDBY, 12)];
    assert!(fixture.refusal(&mut hosts, Some(&watch), SWITCHOVER).contains("s behind"));
    fixture.work(0);
    assert_eq!(fixture.refusal(&mut hosts, Some(&watch), SWITCHOVER), "");
}

#[test]
fn a_scan_from_just_before_a_members_start_is_awaited_without_an_alarm() {
    let mut fixture = backed_up(Fixture::new(false));
    let new = fixture.node.upload("new");
    fixture.work(1);
    let mut host = fixture.host(STANDBY, 11);
    while host.standby.files_turn(&mut host.files) {}
    assert_eq!((host.standby.report().files_missing, host.standby.report().files_problem), (1, None));
    fixture.follow(&mut FileArchiver::default(), 1);
    host.turn();
    assert!(exists_in(&host.data, &new) && host.standby.report().files_missing == 0);
}

#[test]
fn a_member_before_a_gap_knows_the_later_erasures_without_the_target() {
    let mut fixture = backed_up(Fixture::new(false));
    let mut host = fixture.host(STANDBY, 11);
    fixture.work(10);
    let end = fixture.work(10);
    fs::remove_file(fixture.segment(0)).unwrap();
    fixture.note_erasure(CLUSTER, 0, end, "late");
    assert_eq!(host.settle(), Turn::Continue);
    let data = host.data.clone();
    drop(host);
    let promoted = offline::promote_alone::<crate::backup::BackupError>(&data, |_, _, _| Ok(())).unwrap();
    assert_eq!((promoted.index, promoted.erasures), (end - 20, 1));
}

#[test]
fn a_member_that_goes_back_to_the_cut_repeats_the_erasures_that_it_had() {
    let mut fixture = backed_up(Fixture::new(false));
    let cut = fixture.work(10);
    fixture.node.bury("case/late");
    let end = fixture.work(0);
    fixture.note_erasure(CLUSTER, 0, end, "late");
    let mut host = fixture.host(STANDBY, 11);
    fixture.promote(STANDBY, SWITCHOVER).unwrap();
    fixture.site().cut(STANDBY, Cut::At(cut)).unwrap();
    assert_eq!(host.settle(), Turn::Reseeded);
    drop(host);
    let mut host = fixture.host(STANDBY, 11);
    assert_eq!(host.settle(), Turn::Promoted);
    assert_eq!(Pending::open(&host.data).unwrap().unwrap().counts().unwrap(), [(CLUSTER, 1)].into());
}
