//! Generated trees of restores. Each restore goes back to any moment of any cluster so far, and the new cluster works on.
//!
//! A commit either opens a case or withdraws a right. As the real nodes do, a restored cluster first repeats the withdrawals
//! that the review has found.

use super::*;
use crate::backup::{
    dropped::{Histories, Review},
    lineage::{self, Lineage},
    outlook::outlook,
    restore,
};
use okno_storage::state::StateView;

const RESTORES: usize = 4;
const RIGHT: &str = "account/";

struct Cluster {
    id: Uuid,
    generation: u64,
    /// The first and the last entry that it can be restored to.
    first: u64,
    last: u64,
}

/// The entities that a review has listed, and the withdrawn rights that it has found.
#[derive(Default)]
struct Found {
    listed: BTreeSet<String>,
    withdrawn: BTreeSet<String>,
    unread: Vec<String>,
}

fn entities(view: &StateView, after: u64) -> BTreeSet<String> {
    let rows = view.journal(after, usize::MAX).unwrap();
    rows.into_iter().filter_map(|row| Some(row.entity?.as_str().to_owned())).collect()
}

impl Review for Found {
    fn compare(&mut self, histories: Histories, _: &mut dyn std::io::Write) -> Result<(), BackupError> {
        self.listed.extend(entities(&histories.latest, histories.reviewed));
        self.withdrawn.extend(
            entities(&histories.latest, histories.shared).into_iter().filter(|key| key.starts_with(RIGHT)),
        );
        Ok(())
    }
    fn unread(&mut self, reason: String) {
        self.unread.push(reason);
    }
    fn finish(&mut self, _: &mut dyn std::io::Write) -> Result<Vec<serde_json::Value>, BackupError> {
        Ok(Vec::new())
    }
}

impl Node {
    fn create(&mut self, key: &str) {
        let (mut made, tag) =
            (commit(key, self.index(), CommitId::NONE, BEGUN_MS), RecordTag { kind: 1, version: 1 });
        made.events = vec![Record { tag, body: "event".into() }];
        made.root = Some(Value { tag, body: Body::Inline("root".into()) });
        self.append(&[made]);
    }
}

/// Returns the number of restores.
pub(super) fn run(seed: u64) -> Result<usize, String> {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let (section, _server) = okno_bucket::stand_in::empty_place();
    crate::backup::system::LOCKS.set(crate::backup::system::Locks::Local);
    let is_encrypted = random.r#gen();
    let mut fixture = if random.gen_bool(0.15) {
        buckets::in_bucket(is_encrypted, &section)
    } else {
        Fixture::new(is_encrypted)
    };
    let mut clusters = vec![Cluster { id: CLUSTER, generation: 1, first: fixture.node.index(), last: 0 }];
    fixture.take();
    let (mut acknowledged, mut listed) = (BTreeSet::new(), BTreeSet::new());
    for round in 0..RESTORES {
        let own = clusters.last_mut().expect("one");
        let (folder, data) = (fixture.target.folder(own.id), fixture.node.work.clone());
        lineage::publish(&data, &folder).unwrap();
        let after = Lineage::open(&data, own.id).unwrap().map(|lineage| lineage.after);
        let mut archiver =
            Archiver::new(folder, own.generation, fixture.recipients.clone()).knowing(after, 0);
        for number in 0..random.gen_range(1..6) {
            let key = format!("{}{round}-{number}", if random.r#gen() { RIGHT } else { "case/" });
            fixture.node.create(&key);
            acknowledged.insert(key);
            archiver.turn(&fixture.node, &NoObserver).unwrap();
            if random.gen_bool(0.15) {
                fixture.take_in(&fixture.target.folder(own.id), own.generation);
            }
        }
        own.last = fixture.node.index();

        let from = clusters.choose(&mut random).expect("one");
        let (folder, index) = (fixture.target.folder(from.id), random.gen_range(from.first..=from.last));
        let until = if index == from.last { Until::End } else { Until::Index(index) };
        let data = fixture.root.join(format!("restored-{round}"));
        let plan = Plan { into: vec![(1, data.clone())], ..fixture.plan(&folder, until, "") };
        let (planned, mut found) =
            (outlook(&plan, &NoObserver).map(|outlook| outlook.end.index), Found::default());
        let restored = restore::run(&plan, &NoObserver, false, Some(&mut found)).map_err(|error| {
            format!("entry {index} of generation {} does not restore: {error}", from.generation)
        })?;
        ensure(restored.index == index && planned.ok() == Some(index), || {
            format!("entry {index} is not the one restored")
        })?;
        ensure(found.unread.is_empty(), || format!("{:?}", found.unread))?;

        fixture.node = Node::open(&data, &data.join("db"));
        let present = entities(&fixture.node.state.reader().view(), 0);
        found.withdrawn.difference(&present).for_each(|key| fixture.node.create(key));
        listed.extend(found.listed);
        for key in acknowledged.difference(&present) {
            ensure(!key.starts_with(RIGHT) || found.withdrawn.contains(key), || {
                format!("the withdrawn {key} returns")
            })?;
            ensure(listed.contains(key), || format!("{key} is neither present nor listed"))?;
        }
        clusters.push(Cluster {
            id: restored.cluster,
            generation: restored.generation,
            first: clusters[0].first,
            last: 0,
        });
    }
    Ok(RESTORES)
}
