//! The invariants of a generated history. Each restore names its backup and gets only the keys that were claimed.

use super::{steps::HOUR_MS, *};
use crate::{
    backup::{coverage::Span, files, inventory::Inventory, ledger::Pending, restore, tasks::BackupAlarm},
    standby::{control::Consent, member::Turn, site::Cut},
};

const STANDBY: Uuid = Uuid::from_u128(0x51);

impl World {
    fn restore(
        &mut self,
        folder: &Folder,
        backup: Option<&str>,
        until: Until,
        keys: &Identities,
    ) -> Result<Restored, BackupError> {
        let into = self.host.fixture().root.join("restored");
        crate::backup::target::remove(&into)?;
        let plan = Plan {
            folder,
            backup,
            until,
            identities: keys,
            cluster: Uuid::new_v4(),
            members: members(),
            into: vec![(1, into)],
            skip_software: false,
            accept_loss: false,
        };
        self.restores += 1;
        restore::run(&plan, &NoObserver, true, None)
    }

    fn restores(&mut self, folder: &Folder, found: &Inventory, span: &Span, index: u64) -> Verdict {
        let secrets: String = span.keys.iter().filter_map(|set| self.keys.get(set).cloned()).collect();
        let restored = self.restore(
            folder,
            Some(&span.backup),
            Until::Index(index),
            &Identities::parse(&secrets).unwrap_or_default(),
        );
        let restored =
            restored.map_err(|error| format!("entry {index} of {span:?} does not restore: {error}"))?;
        let own = self.model.get(&index).ok_or_else(|| format!("entry {index} is of a fork"))?;
        ensure((restored.chain, restored.digest) == (own.chain, own.digest), || {
            format!("entry {index} restores other data")
        })?;
        let time_ms = span.to.time_ms.filter(|_| index == span.to.index);
        ensure(time_ms.is_none_or(|ms| ms == own.time_ms), || format!("{span:?} ends at another time"))?;
        let pending = Pending::open(&self.host.fixture().root.join("restored")).unwrap().unwrap();
        let pending = Vec::from_iter(
            pending
                .files()
                .unwrap()
                .iter()
                .flat_map(|file| pending.records(file).unwrap())
                .map(|one| one.index),
        );
        let is_live = folder.path() == self.folder().path();
        let revived =
            self.erasures.iter().find(|erased| is_live && **erased > index && !pending.contains(erased));
        ensure(revived.is_none(), || format!("the erasure at {revived:?} is not repeated"))?;
        let is_backup = found.usable().any(|one| one.index == index);
        let is_kept = |id: &Id| self.model.range(index..).all(|(_, later)| later.scans.contains(id));
        let lost = own
            .scans
            .iter()
            .filter(|id| !self.lost.contains(*id))
            .filter(|id| is_backup || index <= found.files_to && is_kept(id));
        ensure(lost.into_iter().all(|id| !files::locations(folder, id).unwrap().is_empty()), || {
            format!("entry {index} lacks a scan")
        })
    }

    fn judge_folder(&mut self, folder: &Folder, choice: usize) -> Verdict {
        let found = Inventory::of(folder).unwrap();
        let spans = found.spans();
        for span in &spans {
            let within = span.from.index + choice as u64 % (span.to.index - span.from.index + 1);
            for index in BTreeSet::from([span.from.index, within, span.to.index]) {
                self.restores(folder, &found, span, index)?;
            }
            let next = span.to.index + 1;
            if spans.iter().all(|other| !(other.from.index..=other.to.index).contains(&next))
                && self.model.contains_key(&next)
            {
                let beyond = self.restore(folder, Some(&span.backup), Until::Index(next), &self.identities());
                ensure(beyond.is_err(), || format!("entry {next} restores, but is not claimed"))?;
            }
        }
        let default =
            self.restore(folder, None, Until::End, &self.identities()).map(|restored| restored.index);
        let claimed = spans
            .last()
            .map(|last| last.to.index)
            .filter(|_| found.loss_of_entries(0).is_none() && found.obstacle.is_none());
        ensure(default.as_ref().ok().copied() == claimed, || {
            format!("a default restore gives {default:?}, and {claimed:?} is claimed")
        })
    }

    /// Compares what the target and the copy claim with real restores. Changed bytes count only after a scrub.
    pub fn judge(&mut self, choice: usize) -> Verdict {
        self.scrub();
        self.judge_folder(&self.folder(), choice)?;
        self.copy.clone().map_or(Ok(()), |copy| self.judge_folder(&copy.folder(CLUSTER), choice))
    }

    pub fn follow(&mut self) {
        let identities = self.identities();
        let host = self.standby.get_or_insert_with(|| {
            self.host.fixture().host_with(STANDBY, 11, |plan| plan.identities = identities)
        });
        if host.turn() == Turn::Reseeded {
            self.standby = None;
        }
    }

    /// Switches over, and checks that "lossless" is true.
    fn switch_over(&mut self) -> Verdict {
        let (Some(mut host), fixture) = (self.standby.take(), self.host.fixture()) else { return Ok(()) };
        let watch = fixture.watch(Duration::from_secs(3_600));
        fixture.beat(&watch, Duration::ZERO, false);
        fixture.promote(STANDBY, Consent { switchover: true, ..Consent::default() })?;
        fixture.beat(&watch, Duration::ZERO, true);
        host.follower.turn();
        let Some(Cut::Lossless(cut)) = fixture.site().read().unwrap().cuts.get(&STANDBY).copied() else {
            return Ok(());
        };
        let own = fixture.node.state.position();
        let is_kept =
            cut >= own.index && self.model.get(&own.index).is_some_and(|entry| entry.chain == own.chain);
        ensure(is_kept, || format!("a switchover at {cut} is called lossless"))
    }

    /// Ends the faults, and checks that the node repairs what it can and names the rest.
    pub fn finish(&mut self) -> Verdict {
        self.judge(self.model.len())?;
        if self.is_reverted {
            return self.switch_over();
        }
        self.host.told().failed = None;
        for _ in 0..2 {
            self.commit();
            self.check();
            self.archive(0);
        }
        self.host.told().now_ms += HOUR_MS / 12;
        self.nodes.values().for_each(|node| node.tasks.check());
        let (found, alarms) = (Inventory::of(&self.folder()).unwrap(), self.host.told().alarms.clone());
        let last =
            found.spans().pop().filter(|last| last.to.index == self.index() && found.loss(0).is_none());
        let last = last
            .ok_or_else(|| format!("the newest entry cannot be restored: {:?}, {alarms:?}", found.loss(0)))?;
        let own =
            BTreeSet::from_iter(Some(self.host.fixture().recipients.name()).filter(|name| name != "plain"));
        ensure(last.keys == own, || "the key in the settings is not enough".to_owned())?;
        self.restores(&self.folder(), &found, &last, last.to.index)?;
        let is_true = |((_, kind), text): (&(u64, BackupAlarm), &String)| {
            *kind == BackupAlarm::Target
                || text.contains("vanished")
                || text.contains("is unreadable") && !text.contains("@eaDir")
                || text.contains("pull")
        };
        ensure(alarms.iter().all(is_true), || format!("an alarm stays: {alarms:?}"))?;
        self.switch_over()?;
        self.host.told().now_ms += 13 * HOUR_MS;
        self.commit();
        self.check();
        let newest = self.folder().newest().unwrap();
        ensure(newest.is_some_and(|newest| newest.index == self.index()), || {
            "no backup was taken when one was due".to_owned()
        })?;
        let scans = Inventory::listed(&self.folder(), &NoObserver).unwrap().loss(0);
        ensure(scans.is_none(), || format!("a backup leaves a loss: {scans:?}"))?;
        self.outlive_policy()
    }

    /// Lets the policy's two days pass, and one more for a scan that no record knew. Nothing older may be left then.
    fn outlive_policy(&mut self) -> Verdict {
        let (folder, index) = (self.folder(), self.index());
        let found = Inventory::of(&folder).unwrap();
        if self.removed.is_empty() && found.usable().count() == found.backups.len() {
            return Ok(());
        }
        for _ in 0..3 {
            self.take(Step::PassDay, 0)?;
        }
        let mut left = folder.backup_ids().unwrap();
        left.retain(|id| Manifest::order(id).0 <= index);
        let segments = archive::all_segments(&folder, 1).unwrap();
        left.extend(segments.iter().filter(|name| name.to <= index).map(|name| name.text()));
        let scans =
            self.removed.difference(&self.scans).flat_map(|id| files::locations(&folder, id).unwrap());
        left.extend(scans.map(|path| path.display().to_string()));
        ensure(left.is_empty(), || format!("something outlives the policy: {left:?}"))
    }
}
