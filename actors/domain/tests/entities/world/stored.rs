//! An entity as the test world stores it, and the checks of each commit.

use super::{decode, encode};
use okno_domain::{
    entity::{Entity, EventMeta, Kind, Row},
    queue,
};
use std::{
    any::Any,
    collections::{BTreeMap, BTreeSet},
};

/// An entity's state together with its encoded root and parts.
#[derive(Debug, Clone)]
pub struct Stored<E: Entity> {
    pub state: E,
    root: Vec<u8>,
    parts: BTreeMap<String, StoredPart<E>>,
    pub events: usize,
}

/// Every commit checks all parts, so what follows from a part's bytes is worked out only when they are written.
#[derive(Debug, Clone)]
struct StoredPart<E: Entity> {
    bytes: Vec<u8>,
    decoded: E::Part,
    rows: Vec<Row>,
}

impl<E: Entity> StoredPart<E> {
    fn of(state: &E, name: &str) -> Option<Self> {
        let bytes = encode(&state.part(name)?);
        Some(Self { decoded: decode(&bytes), bytes, rows: state.rows(Some(name)) })
    }
}

impl<E: Entity> Stored<E> {
    pub fn new(id: &str) -> Self {
        Self::found(E::empty(id), std::iter::empty())
    }

    /// Stores an entity with these parts, as if an older binary had written it.
    pub(super) fn found(state: E, parts: impl Iterator<Item = String>) -> Self {
        let part = |name: String| StoredPart::of(&state, &name).map(|part| (name, part));
        Self { root: encode(&state.root()), parts: parts.filter_map(part).collect(), state, events: 0 }
    }

    /// Folds and stores a decision's events, and checks the invariants.
    pub fn commit(&mut self, id: &str, events: &[E::Event], meta: &EventMeta) {
        let mut touched = Vec::new();
        let mut encoded = Vec::new();
        for event in events {
            let bytes = encode(event);
            let again: E::Event = decode(&bytes);
            assert_eq!(&again, event, "an event changes in the journal");
            self.state.evolve(&again, meta);
            self.events += 1;
            touched.extend(E::touched(event));
            encoded.push(bytes);
        }
        if !events.is_empty() {
            self.root = encode(&self.state.root());
        }
        for name in &touched {
            match StoredPart::of(&self.state, name) {
                Some(part) => self.parts.insert(name.clone(), part),
                None => self.parts.remove(name),
            };
            let shared =
                name.starts_with("document:") || (name.starts_with("ticket:") && E::KIND == Kind::Queue);
            // A redrive does not use the first event variant, so its message is stored twice.
            let moved = encoded.iter().any(|event| event.starts_with(&[0; 4]));
            let shared = shared || (name.starts_with("message:") && moved);
            let erases = |event: &E::Event| {
                matches!((event as &dyn Any).downcast_ref(), Some(queue::Event::NotesErased(_)))
            };
            if shared
                && !events.iter().any(erases)
                && let Some(StoredPart { bytes, .. }) = self.parts.get(name)
            {
                let stands =
                    encoded.iter().any(|event| event.windows(bytes.len()).any(|window| window == bytes));
                assert!(stands, "the bytes of {name} stand in no event");
            }
        }
        self.check_parts(id);
        self.check_rows();
    }

    fn check_parts(&self, id: &str) {
        let parts = self.parts.iter().map(|(name, part)| (name.clone(), part.decoded.clone())).collect();
        let loaded = E::load(id, decode(&self.root), parts);
        assert_eq!(loaded, self.state, "loaded from rows is not what was folded");
        let mut bytes = Vec::new();
        for (name, stored) in &self.parts {
            let part =
                self.state.part(name).unwrap_or_else(|| panic!("{name} is gone, and no event named it"));
            bytes.clear();
            bincode::serialize_into(&mut bytes, &part).expect("what the domain makes can be encoded");
            assert_eq!(bytes, stored.bytes, "{name} changed, and no event named it");
            let rows = self.state.rows(Some(name));
            assert_eq!(rows, stored.rows, "the rows of {name} changed, and no event named it");
        }
    }

    fn check_rows(&self) {
        let of_root = self.state.rows(None);
        let of_parts = self.parts.iter().map(|(name, part)| (name.as_str(), &part.rows));
        let mut distinct = BTreeSet::new();
        for (name, rows) in of_parts.chain([("the root", &of_root)]) {
            // Only cases are indexed by values that their parts may have in common.
            let twice = rows.iter().find(|row| E::KIND == Kind::Case && !distinct.insert(*row));
            assert_eq!(twice, None, "{name} has a row of another part");
            let most = if name.starts_with("applicant:") { 51 } else { 9 };
            assert!(rows.len() <= most, "{name} has more rows than it may");
        }
    }

    pub fn rows(&self) -> BTreeMap<Option<String>, Vec<Row>> {
        let parts = self.parts.keys().map(|name| (Some(name.clone()), self.state.rows(Some(name))));
        parts.chain([(None, self.state.rows(None))]).collect()
    }

    /// Loads the entity from the parts in these name ranges. Also returns the parts' names.
    pub fn subset(&self, id: &str, ranges: &[(String, String)]) -> (E, Vec<String>) {
        let within = |name: &String| ranges.iter().any(|(from, to)| from <= name && name < to);
        let parts: Vec<_> = self.parts.iter().filter(|(name, _)| within(name)).collect();
        let names = parts.iter().map(|(name, _)| (*name).clone()).collect();
        let parts = parts.into_iter().map(|(name, part)| (name.clone(), part.decoded.clone())).collect();
        (E::load(id, decode(&self.root), parts), names)
    }

    /// Returns the encoded size of the root, which is written with every commit.
    pub fn root_bytes(&self) -> usize {
        self.root.len()
    }
}
