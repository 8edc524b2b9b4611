//! Says what loading calendars would do to a region, so that one slip in a file does not change all of its deadlines.

use super::{Catalogue, Load, Part, model::Calendar};
use crate::{
    directory::Directory,
    entity::Refusal,
    refusal::{CALENDAR_UNCONFIRMED, CATALOGUE_INVALID, refuse},
};
use jiff::civil::Date;
use std::collections::BTreeSet;

/// The month and day of each holiday in Labour Code 112, part 1.
pub(crate) const STATUTORY: [(i8, i8); 14] = [
    (1, 1),
    (1, 2),
    (1, 3),
    (1, 4),
    (1, 5),
    (1, 6),
    (1, 7),
    (1, 8),
    (2, 23),
    (3, 8),
    (5, 1),
    (5, 9),
    (6, 12),
    (11, 4),
];
/// The number of them that a national calendar may lack after a confirmation, because the law may change.
const DROPPED_MAX: usize = 2;

#[derive(Debug)]
pub struct CalendarReview {
    /// The catalogue with the new calendars, if any of them changes it.
    pub after: Option<Catalogue>,
    /// What must be confirmed, in Russian and in English.
    pub risks: Vec<(String, String)>,
    pub warnings: Vec<(String, String)>,
}

impl CalendarReview {
    pub fn expect_no_risk(&self) -> Result<(), Refusal> {
        let Some((ru, en)) = self.risks.first() else { return Ok(()) };
        Err(Refusal {
            text_ru: format!("Каталог не изменён. {ru}. Если так и нужно, подтвердите загрузку"),
            text_en: format!("The catalogue is unchanged. {en}. If that is meant, confirm the load"),
            ..refuse(CALENDAR_UNCONFIRMED)
        })
    }
}

impl Catalogue {
    /// Reviews the calendars of a valid load. It refuses a national calendar without the statutory holidays.
    pub fn review_calendars(
        &self,
        load: &Load,
        directory: &Directory,
        today: Date,
    ) -> Result<CalendarReview, Refusal> {
        let mut review = CalendarReview { after: None, risks: Vec::new(), warnings: Vec::new() };
        let changed =
            || load.calendars.iter().filter(|new| self.calendar(new.year, &new.region) != Some(new.as_ref()));
        if changed().next().is_none() {
            return Ok(review);
        }
        let mut after = self.clone();
        changed().for_each(|calendar| after.put(Part::Calendar(calendar.clone())));
        let regions: BTreeSet<&str> = directory.offices().map(|office| office.region.as_str()).collect();
        for Calendar { year, region, .. } in changed().map(AsRef::as_ref) {
            let days = STATUTORY.iter().filter_map(|(month, day)| Date::new(*year, *month, *day).ok());
            let dropped = days.filter(|day| region.is_empty() && after.is_working_day(*day, "") == Ok(true));
            let dropped: Vec<_> = dropped.map(|day| day.strftime("%d.%m").to_string()).collect();
            let (ru, en) = (
                format!(
                    "В общероссийском календаре на {year} год нет праздников по статье 112 ТК РФ: {}",
                    dropped.join(", ")
                ),
                format!(
                    "The national calendar of {year} lacks holidays of Labour Code 112: {}",
                    dropped.join(", ")
                ),
            );
            if dropped.len() > DROPPED_MAX {
                return Err(Refusal {
                    text_ru: format!("{ru}. Если это календарь региона, впишите строку region"),
                    text_en: format!("{en}. If it is a region's calendar, add its line `region`"),
                    ..refuse(CATALOGUE_INVALID)
                });
            }
            review.risks.extend((!dropped.is_empty()).then_some((ru, en)));
            if !region.is_empty() && !regions.contains(region.as_str()) {
                let all = Vec::from_iter(regions.iter().copied().filter(|one| !one.is_empty())).join(", ");
                review.warnings.push((
                    format!(
                        "Календарь региона «{region}» не относится ни к одному офису. Регионы офисов: {all}"
                    ),
                    format!(
                        "The calendar of region «{region}» applies to no office. The offices' regions: {all}"
                    ),
                ));
            }
        }
        for region in regions {
            let counts = |catalogue: &Self, service| {
                catalogue
                    .day_type(today, region)
                    .and_then(|_| catalogue.service_deadlines(service, today, region))
            };
            let mut services = self.services().filter(|service| service.active);
            if let Some(cause) =
                services.find_map(|service| counts(self, service).ok().and(counts(&after, service).err()))
            {
                let Refusal { text_ru, text_en, .. } = cause.into();
                review.risks.push((
                    format!("Остановится приём. {text_ru}"),
                    format!("Reception would stop. {text_en}"),
                ));
            }
        }
        Ok(CalendarReview { after: Some(after), ..review })
    }
}
