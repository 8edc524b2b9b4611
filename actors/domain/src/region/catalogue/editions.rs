//! The editions of a service. An edition never changes after it is published.
//!
//! An edition is in force from its first day until a later edition takes effect. A service has at most one
//! pending edition, because a publication replaces an edition whose first day has not come yet.

use super::{
    Catalogue, Service,
    check::{Checker, Fault, quoted},
    entity::Load,
};
use crate::{
    checked::Checked,
    directory::Directory,
    entity::Refusal,
    exchange::BodyRef,
    refusal::{EDITION_ASSUMED, SERVICE_INACTIVE, SERVICE_UNKNOWN, refuse},
    time::local_date,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of editions of a service: one a week for twenty years.
pub const EDITIONS_MAX: u32 = 1_000;
/// The UTC offset of a region that has no office yet: Moscow time.
const DEFAULT_OFFSET_MINUTES: i32 = 180;

/// An edition with a number from 1, as it is stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edition {
    pub service: Arc<Service>,
    pub published_on: Date,
    /// True if this edition's commit stored its form. Otherwise it has no form or shares an earlier one.
    pub stores_form: bool,
}

impl Edition {
    /// Returns the form that this edition's commit stored.
    pub fn stored_form(&self) -> Option<&BodyRef> {
        self.service.details.form.as_ref().filter(|_| self.stores_form)
    }
}

/// What the author of a publication assumes about a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expected {
    /// The code is not taken.
    Absent,
    /// The latest edition has this number.
    Edition(u32),
}

/// All editions of one service.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct History {
    /// Edition 0: the record that was loaded below feature level 9.
    pub original: Option<Arc<Service>>,
    /// The later editions, ordered by number.
    pub editions: Vec<Edition>,
}

impl History {
    pub fn put(&mut self, edition: Edition) {
        match self.position(edition.service.details.edition) {
            Ok(at) => self.editions[at] = edition,
            Err(at) => self.editions.insert(at, edition),
        }
    }

    fn position(&self, number: u32) -> Result<usize, usize> {
        self.editions.binary_search_by_key(&number, |edition| edition.service.details.edition)
    }

    pub fn stored(&self, number: u32) -> Option<&Edition> {
        self.editions.get(self.position(number).ok()?)
    }

    pub fn latest(&self) -> Option<&Service> {
        self.editions.last().map(|edition| &*edition.service).or(self.original.as_deref())
    }

    fn on(&self, day: Date) -> Option<&Service> {
        // An edition takes effect only if its first day comes before the next one is published.
        let mut until = day;
        for edition in self.editions.iter().rev() {
            if edition.service.details.in_force_from.is_none_or(|from| from <= until) {
                return Some(&edition.service);
            }
            until = day.min(edition.published_on);
        }
        self.original.as_deref()
    }
}

/// Returns the region's date: the date that has begun in all of its offices.
pub fn region_day(directory: &Directory, now_ms: i64) -> Date {
    let offset = directory.offices().map(|office| office.utc_offset_minutes).min();
    local_date(now_ms, offset.unwrap_or(DEFAULT_OFFSET_MINUTES))
}

/// The catalogue at a moment. A draft follows the edition that is in force then, so every reader of a case's service takes this.
#[derive(Clone, Copy)]
pub struct Dated<'a> {
    pub catalogue: &'a Catalogue,
    pub directory: &'a Directory,
    pub now_ms: i64,
}

impl<'a> Dated<'a> {
    /// Returns an office's local date.
    pub fn today(self, office: &str) -> Date {
        local_date(self.now_ms, self.directory.office(office).map_or(0, |office| office.utc_offset_minutes))
    }

    /// Returns the edition of a service that is in force at an office.
    pub fn in_force(self, office: &str, service: &str) -> Option<&'a Service> {
        self.catalogue.service_on(service, self.today(office))
    }
}

impl std::ops::Deref for Dated<'_> {
    type Target = Catalogue;

    fn deref(&self) -> &Catalogue {
        self.catalogue
    }
}

/// Returns true if two editions differ at most in their number, their first day and where the form is stored.
fn same_content(one: &Service, other: &Service) -> bool {
    let content = |service: &Service| {
        let mut service = service.clone();
        (service.details.edition, service.details.in_force_from) = (0, None);
        let form = service.details.form.take().map(|form| form.sha256);
        (service, form)
    };
    content(one) == content(other)
}

impl Catalogue {
    /// Returns the edition of a service that is in force on `day`, if there is one.
    pub fn service_on(&self, code: &str, day: Date) -> Option<&Service> {
        self.history(code)?.on(day)
    }

    /// Returns the editions that are in force on `day`, ordered by code.
    pub fn services_on(&self, day: Date) -> impl Iterator<Item = &Service> {
        self.histories().filter_map(move |history| history.on(day))
    }

    /// Returns an edition of a service by its number.
    pub fn edition(&self, code: &str, edition: u32) -> Option<&Service> {
        let history = self.history(code)?;
        match edition {
            0 => history.original.as_deref(),
            number => history.stored(number).map(|edition| &*edition.service),
        }
    }

    /// Returns the edition that was in force on a past day, before later ones were published. It is unknown for a day before the first.
    pub(crate) fn service_as_of(&self, code: &str, day: Date) -> Checked<&Service> {
        let Some(mut history) = self.history(code).cloned() else { return Checked::No };
        history.editions.retain(|edition| edition.published_on <= day);
        match history.on(day).and_then(|service| self.edition(code, service.details.edition)) {
            Some(service) => Checked::Yes(service),
            None => Checked::Unknown(refuse(EDITION_ASSUMED)),
        }
    }

    /// Returns the edition for a day before a service's first publication: the first one, with the corrections that were published
    /// on the same day and name no later first day.
    pub(crate) fn earliest_edition(&self, code: &str, day: Date) -> Option<&Service> {
        let editions = &self.history(code)?.editions;
        let first = editions.first()?;
        let is_correction = |one: &&Edition| {
            one.published_on == first.published_on
                && one.service.details.in_force_from.is_none_or(|from| from <= day)
        };
        Some(&editions.iter().rfind(is_correction).unwrap_or(first).service)
    }

    /// Returns all editions of a service, oldest first.
    pub fn editions(&self, code: &str) -> impl Iterator<Item = &Service> {
        self.history(code).into_iter().flat_map(|history| {
            let later = history.editions.iter().map(|edition| &*edition.service);
            history.original.as_deref().into_iter().chain(later)
        })
    }

    /// Returns the edition under which `office` takes new applications on `day`, or refuses if it takes none.
    pub fn offered(
        &self,
        code: &str,
        (directory, office): (&crate::directory::Directory, &str),
        day: Date,
    ) -> Result<&Service, Refusal> {
        let latest = self.service(code).ok_or_else(|| refuse(SERVICE_UNKNOWN).with("service", code))?;
        let inactive = || refuse(SERVICE_INACTIVE).with("service", code);
        let Some(service) = self.service_on(code, day) else {
            let from = latest.details.in_force_from.unwrap_or(day);
            return Err(Refusal {
                text_ru: format!("Приём по этой услуге начнётся {}", from.strftime("%d.%m.%Y")),
                text_en: format!("New cases are accepted for this service from {from}"),
                ..inactive().with("in_force_from", from.to_string())
            });
        };
        if !service.active {
            return Err(inactive());
        }
        if !service.is_offered_in(office) {
            return Err(Refusal {
                text_ru: "Этот офис не оказывает эту услугу".to_owned(),
                text_en: "This office does not offer this service".to_owned(),
                ..inactive().with("office", office)
            });
        }
        if let Some(contract) = directory.office(office).and_then(|office| office.details.contract.as_ref()) {
            contract.expect_covers("Договор с привлекаемой организацией", service, day)?;
        }
        if let Some(agreement) = self.agreement(service) {
            agreement.contract.expect_covers("Соглашение с ведомством", service, day)?;
        }
        Ok(service)
    }

    /// Returns true if publishing `service` on `today` would change nothing.
    ///
    /// The content that is in force cancels a pending edition only if the author has seen that edition, so
    /// loading the same files again never does.
    pub(super) fn has_edition(&self, service: &Service, today: Date, saw_latest: bool) -> bool {
        let Some(latest) = self.service(&service.code) else { return false };
        let pending = |service: &Service| service.details.in_force_from.filter(|from| *from > today);
        if pending(latest).is_none() {
            return same_content(latest, service);
        }
        let in_force = self.service_on(&service.code, today).filter(|_| !saw_latest);
        (same_content(latest, service) && pending(latest) == pending(service))
            || in_force.is_some_and(|in_force| same_content(in_force, service))
    }
}

/// Returns the faults that a service may have only if it is unchanged: a past first day or a removed office.
pub(super) fn check_new(
    load: &Load,
    changed: &[usize],
    present: &Catalogue,
    directory: &Directory,
    today: Date,
) -> Vec<Fault> {
    let mut checker = Checker::default();
    for &n in changed {
        let service = &load.services[n];
        checker.under(format!("service[{n}]"), |checker| {
            if let Some(from) = service.details.in_force_from.filter(|from| *from < today) {
                let ru = "Изменение не может вступить в силу задним числом: укажите сегодняшнюю или более позднюю дату";
                checker.fault("in_force_from", ru, format!("{today} or a later date"), from);
            }
            for (m, office) in service.details.offices.iter().enumerate() {
                if directory.office(office).is_none() {
                    let ru = format!("Офиса {} нет в справочнике", quoted(office));
                    checker.fault(&format!("offices[{m}]"), ru, "the code of an office", quoted(office));
                }
            }
            if present.service(&service.code).is_some_and(|latest| latest.details.edition >= EDITIONS_MAX) {
                let ru = format!("У услуги уже {EDITIONS_MAX} редакций: создайте её копию с другим кодом");
                let expected = format!("a service with fewer than {EDITIONS_MAX} editions");
                checker.fault("code", ru, expected, quoted(&service.code));
            }
        });
    }
    checker.faults
}
