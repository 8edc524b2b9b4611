//! The invariants of search, export and erasure. They trace people's unique values through the raw store.

use super::Invariant::{Erased, Exported, Found, Identity};
use crate::histories::{
    cluster::IN_MEMORY,
    region::{EXEMPTION, HOME, REGISTER, Resident},
    world::{Request, World},
};
use memchr::memmem::Finder;
use okno_domain::{
    case::Case,
    entity::{EntityRef, Kind},
    entry::{Entry, entry_id},
    erasure::Ground,
    people::applicant_key,
    privacy::PrivacyRequest,
    queue::Queue,
    transfer::Transfer,
};
use okno_runtime::{
    personal::{Content, Personal, matches_of},
    work::entity_ref,
};
use okno_storage::{
    engine::{Cf, Read},
    error::StorageError,
    keys,
};
use std::{collections::BTreeSet, ops::ControlFlow};

const STATE: [Cf; 2] = [Cf::Entity, Cf::Row];
const STORE: [Cf; 6] = [Cf::Entity, Cf::Row, Cf::Journal, Cf::Outbox, Cf::Timer, Cf::Request];

/// What an erasure must not destroy, and what it must.
pub struct Before {
    kept: BTreeSet<String>,
    sheets: Vec<String>,
}

impl World {
    pub fn personal<T>(&self, query: impl FnOnce(Personal<'_>) -> Result<T, StorageError>) -> T {
        query(Personal {
            snapshot: &self.cluster.snapshot(),
            world: &self.cluster.world(),
            level: self.cluster.level(),
            in_time: &|| true,
        })
        .expect(IN_MEMORY)
    }

    pub fn registers(&self) -> Vec<Transfer> {
        self.transfers.iter().filter_map(|id| self.cluster.read(id)).collect()
    }

    /// Returns a row that has one of the values in its key or its bytes.
    fn row_with(&self, families: &[Cf], values: impl IntoIterator<Item: AsRef<[u8]>>) -> Option<String> {
        let (mut all, mut starts) = (Vec::new(), Vec::new());
        for family in families {
            let mut append = |key: &[u8], bytes: &[u8]| {
                starts.push((all.len(), family));
                all.extend_from_slice(key);
                all.extend_from_slice(bytes);
                ControlFlow::Continue(())
            };
            self.cluster.engine.scan(*family, &[], keys::END, &mut append).expect(IN_MEMORY);
        }
        values.into_iter().find_map(|value| {
            let at = Finder::new(&value).find(&all)?;
            let (start, family) = starts[starts.partition_point(|(start, _)| *start <= at) - 1];
            let row = String::from_utf8_lossy(&all[start..at.min(start + 160)])
                .replace(|letter: char| !letter.is_ascii_graphic(), "");
            Some(format!("{} in {family:?} {row}", String::from_utf8_lossy(value.as_ref())))
        })
    }

    /// Reads the journal, and returns a search for the entities whose events have a text.
    pub(super) fn journals(&self) -> impl Fn(&str) -> BTreeSet<EntityRef> + use<> {
        let rows = self.cluster.store.reader().view().journal(0, usize::MAX).expect(IN_MEMORY);
        move |text| {
            let finder = Finder::new(text);
            let found =
                rows.iter().filter(|row| row.events.iter().any(|event| finder.find(&event.body).is_some()));
            found.filter_map(|row| entity_ref(row.entity.as_ref()?)).collect()
        }
    }

    pub fn check_search(&mut self) {
        let people: BTreeSet<_> = self.cases.iter().flat_map(|tracked| tracked.people.clone()).collect();
        let people =
            Vec::from_iter(people.into_iter().chain([Resident::RELATIVE]).filter(|_| self.has_rules()));
        let journals_with = self.journals();
        for person in people {
            let naming = journals_with(&person.snils());
            let awaits_raise =
                self.has_early_request && self.cluster.level() < okno_domain::level::DELIVERIES;
            if person == Resident::RELATIVE && (naming.is_empty() || awaits_raise) {
                continue;
            }
            let found = self.personal(|data| data.find(&person.snils()));
            let is_found = |record: &EntityRef| {
                found.partial || found.records.iter().any(|one| one.record.entity == *record)
            };
            let missed = naming.into_iter().find(|one| one.kind == Kind::Case && !is_found(one));
            self.expect(missed.is_none(), Found, "the search misses a case", &person);
            let names =
                Vec::from_iter(found.records.iter().filter(|one| !one.doubtful).map(|one| one.party.name()));
            let complaints = self.cases.iter().filter_map(|one| {
                Some((
                    self.cluster.read::<okno_domain::complaint::Complaint>(&one.complaint)?,
                    one.complaint.clone(),
                ))
            });
            let mut own = complaints.filter(|(one, _)| {
                one.head().recorded.iter().any(|own| names.contains(&own.lodged.complainant))
            });
            let has_all = own.all(|(_, id)| is_found(&EntityRef { kind: Kind::Complaint, id }));
            self.expect(has_all, Found, "the search misses a complaint", &person);
            let queue = self.cluster.read::<Queue>(HOME);
            let listed =
                found.copies.iter().filter(|copy| copy.kind() == "booking" && copy.kept.is_none()).count();
            let booked = queue
                .iter()
                .flat_map(Queue::bookings)
                .filter(|one| one.reference.contains(&person.phone()))
                .count();
            self.expect(
                found.records.is_empty() || booked == listed,
                Found,
                "the search misses a booking",
                &person,
            );
        }
    }

    pub fn check_export(&mut self, Request { id, person, .. }: &Request) {
        let request: PrivacyRequest = self.cluster.read(id).expect(IN_MEMORY);
        let found = matches_of(&self.cluster.snapshot(), &request).expect(IN_MEMORY);
        let records = self.personal(|data| data.export(&found));
        let all = format!("{records:?}");
        let mut others = Resident::in_cases()
            .filter(|other| other != person)
            .flat_map(|other| other.markers().into_iter().chain([other.last_name().into()]));
        let foreign = others.find(|value| all.contains(value));
        self.expect(foreign.is_none(), Identity, "an export has another person's data", &(person, &foreign));
        for one in &found {
            let Content::Case(case) = &one.record.content else { continue };
            let Some(tracked) = self.cases.iter().find(|tracked| tracked.id == case.id()) else { continue };
            let record = records.iter().find(|record| record.title == one.record.title());
            let (stored, shown) =
                (format!("{case:?}"), format!("{record:?}").replace("малоимущим", EXEMPTION));
            let texts = tracked.texts.iter().map(String::as_str).chain([EXEMPTION]);
            let absent: Vec<_> = texts
                .filter(|text| stored.contains(text) && !shown.contains(text))
                .map(str::to_owned)
                .collect();
            let (withheld, is_party) = (
                record.map_or(0, |record| record.withheld),
                case.applicants().any(|own| Resident::of(own) == *person),
            );
            self.expect(
                shown.contains(&person.snils()),
                Exported,
                "an export lacks the person's own data",
                &person,
            );
            self.expect(
                !is_party || absent.len() <= withheld,
                Exported,
                "an export neither shows nor counts a text",
                &(&absent, withheld),
            );
        }
    }

    fn has_held_case(&self, register: &Transfer) -> bool {
        register.lines().iter().any(|line| {
            self.cluster.read::<Case>(&line.case).is_some_and(|case| case.restrictions().suspends_term())
        })
    }

    fn signed_registers(&self) -> impl Iterator<Item = Transfer> {
        self.registers()
            .into_iter()
            .filter(|register| register.head().handed.is_some() && register.print().is_some())
    }

    /// Returns the namesake's values, and the evidence of the cases that are on hold.
    fn kept(&self) -> BTreeSet<String> {
        let namesake =
            Resident::NAMESAKE.markers().into_iter().filter(|value| self.row_with(&STATE, [value]).is_some());
        let sheets = self
            .signed_registers()
            .filter(|register| self.has_held_case(register))
            .map(|register| register.id().to_owned());
        let held = self
            .cases
            .iter()
            .filter_map(|tracked| tracked.seen.as_ref())
            .filter(|case| case.restrictions().hold.is_some());
        let entries = held
            .map(|case| entry_id(REGISTER, case.id()))
            .filter(|id| self.cluster.read::<Entry>(id).is_some());
        namesake.chain(sheets).chain(entries).collect()
    }

    pub fn before_erasure(&self) -> Before {
        let names_case =
            |register: &Transfer| register.lines().iter().any(|line| line.case == self.cases[self.slot].id);
        Before {
            kept: self.kept(),
            sheets: self
                .signed_registers()
                .filter(names_case)
                .map(|register| register.id().to_owned())
                .collect(),
        }
    }

    pub fn check_erasure(&mut self, before: &Before, ground: Ground) {
        self.cluster.pass(0);
        self.cluster.redact();
        let lost = &before.kept - &self.kept();
        self.expect(lost.is_empty(), Erased, "an erasure destroys a namesake's or a held record", &lost);
        if ground == Ground::Term || self.cases[self.slot].is_old {
            return;
        }
        self.spoiled_sheets.extend(before.sheets.iter().cloned());
        let elsewhere: BTreeSet<_> =
            self.cases.iter().filter(|one| !one.is_erased).flat_map(|one| one.people.clone()).collect();
        let mut gone = &(&self.cases[self.slot].people - &elsewhere) - &self.twinned;
        // The other parties have not asked, so their own bookings and drafts stay.
        gone.retain(|one| {
            !self.visitors.contains(one) || self.requests.last().is_some_and(|request| request.person == *one)
        });
        let hashes = gone.iter().filter_map(|one| applicant_key(&one.snils())).map(Vec::from);
        let left = self.row_with(
            &STORE,
            gone.iter().flat_map(|one| one.markers()).map(String::into_bytes).chain(hashes),
        );
        // The cluster does not know yet whom an offline office has added to the case.
        self.expect(
            left.is_none() || self.cluster.is_cut,
            Erased,
            "an erased person stays in the store",
            &left,
        );
    }

    /// Checks that nothing has brought an erased case's texts back.
    pub fn check_erased(&mut self) {
        let texts: Vec<_> = self
            .cases
            .iter()
            .filter(|one| one.is_erased && !one.is_old)
            .flat_map(|one| one.texts.clone())
            .collect();
        if !texts.is_empty() {
            self.cluster.redact();
            let left = self.row_with(&STORE, texts);
            self.expect(left.is_none(), Erased, "a text of an erased case stays in the store", &left);
        }
    }

    pub fn check_sheets(&mut self) {
        let mut spoiled = self.spoiled_sheets.iter().filter_map(|id| self.cluster.read::<Transfer>(id));
        let left = spoiled.find(|register| register.print().is_some() && !self.has_held_case(register));
        self.expect(
            left.is_none(),
            Erased,
            "a sheet with an erased person stays",
            &left.as_ref().map(Transfer::id),
        );
    }
}
