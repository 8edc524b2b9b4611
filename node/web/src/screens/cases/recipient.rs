//! Who may collect a result: the form that names the recipient, and the checks of their identity and authority.

use super::applicant::{self, Label, Recipient};
use crate::{
    prelude::*,
    screens::reception::people::{capacity, mismatch},
};
use jiff::{ToSpan, civil::Date};
use okno_application::typed::{self, DateFault};
use okno_client::v1::{RepresentationBasis as Basis, applicant::Kind};

/// The capacities of a representative: the form's value and label, and the words before the document's number.
const BASES: [(Basis, &str, Label, Label); 4] = [
    (
        Basis::Attorney,
        "attorney",
        ("Представитель по доверенности", "Holder of a power of attorney"),
        ("доверенность", "power of attorney"),
    ),
    (
        Basis::Parent,
        "parent",
        ("Родитель", "Parent"),
        ("родитель, свидетельство о рождении", "parent, birth certificate"),
    ),
    (
        Basis::Guardian,
        "guardian",
        ("Опекун или попечитель", "Guardian or trustee"),
        ("опекун, акт о назначении", "guardian, act of appointment"),
    ),
    (
        Basis::Director,
        "director",
        ("Руководитель организации", "Head of the organisation"),
        ("руководитель, решение о назначении", "head, decision of appointment"),
    ),
];

/// A document with fewer digits was named without its number.
const DOCUMENT_DIGITS_MIN: usize = 4;
/// A last day with a two-digit year lies at most this many years ahead.
const VALIDITY_YEARS_MAX: i16 = 50;

/// The document by which a representative acts.
struct Mandate {
    basis: Basis,
    number: String,
    issued: Option<Date>,
    until: Option<Date>,
}

impl Mandate {
    fn of(party: &v1::Applicant) -> Option<Self> {
        let (basis, paper) = match party.kind.as_ref()? {
            Kind::AuthorisedRepresentative(one) => (one.basis(), &one.authority),
            Kind::ForeignEntityRepresentative(one) => (Basis::Attorney, &one.authority),
            _ => return None,
        };
        let paper = paper.clone().unwrap_or_default();
        Some(Self {
            basis,
            issued: typed::date(&paper.issued_on),
            until: typed::date(&paper.valid_until),
            number: paper.number,
        })
    }

    /// Returns the reason if the document has expired.
    fn expiry(&self, l: Language, today: Date) -> Option<String> {
        let last = capacity(self.basis).last_day(self.issued, self.until).filter(|last| *last < today)?;
        let words = match self.until {
            Some(_) => l.t("Срок полномочий истёк", "The authority ended on"),
            None => l.t(
                "Доверенность без срока действует год, он истёк",
                "A power of attorney without a term lasts a year, which ended on",
            ),
        };
        Some(format!("{words} {}", time::day(&last.to_string())))
    }

    fn written(&self, l: Language) -> String {
        let (russian, english) = BASES.iter().find(|one| one.0 == self.basis).unwrap_or(&BASES[0]).3;
        let number = self.number.trim_start_matches(['№', ' ']);
        let day = |word, day: Option<Date>| day.map(|day| format!("{word} {}", time::day(&day.to_string())));
        let parts = [
            Some(l.t(russian, english).to_owned()),
            (!number.is_empty()).then(|| format!("№ {number}")),
            day(l.t("от", "of"), self.issued),
            day(l.t("до", "until"), self.until),
        ];
        parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
    }
}

/// A person whom the case names.
pub struct Known {
    pub person: Recipient,
    /// The document by which a representative acts.
    pub mandate: Option<String>,
    /// Why that document no longer entitles them.
    pub obstacle: Option<String>,
    pub is_attorney: bool,
}

/// Returns a party's people, the representative first.
pub fn known(l: Language, party: &v1::Applicant, today: Date) -> Vec<Known> {
    let mut mandate = Mandate::of(party);
    let all = applicant::recipients(l, party).into_iter().map(|person| {
        let mandate = mandate.take();
        let obstacle = mandate.as_ref().and_then(|one| {
            one.expiry(l, today).or_else(|| mismatch(l, one.basis, party, today).map(str::to_owned))
        });
        let is_attorney =
            mandate.as_ref().is_some_and(|one| matches!(one.basis, Basis::Attorney | Basis::Unspecified));
        Known { person, mandate: mandate.map(|one| one.written(l)), obstacle, is_attorney }
    });
    all.filter(|one| !one.person.name.is_empty()).collect()
}

pub fn fields(l: Language, parties: &[v1::Applicant], today: Date) -> Html {
    let people: Vec<_> = parties.iter().flat_map(|party| known(l, party, today)).collect();
    let first = people.iter().position(|one| one.obstacle.is_none());
    let text = |name, label, hint| field(Field { name, label, hint, ..Field::default() });
    html! {
        fieldset {
            legend { (l.t("Кто пришёл", "Who came")) }
            @for (n, one) in people.iter().enumerate() {
                label.one {
                    input type="radio" name="comer" value=(n) required autofocus[first == Some(n)] disabled[one.obstacle.is_some()];
                    (one.person.name) " " small { (one.person.document) @if let Some(mandate) = &one.mandate { " · " (mandate) } }
                    @if let Some(obstacle) = &one.obstacle { " " span.tag.late { (obstacle) } }
                }
            }
            label.one { input #other type="radio" name="comer" value="other" required; (l.t("Другой представитель или новая доверенность", "Another representative, or a new power of attorney")) }
        }
        div data-when="comer" data-equals=r#"["other"]"# {
            div.row {
                (text("name", l.t("Фамилия, имя, отчество", "Full name"), ""))
                (choice("basis", l.t("Кем приходится заявителю", "Capacity"), "", BASES.map(|(_, value, label, _)| (value, l.t(label.0, label.1)))))
            }
            div.row {
                (text("authority", l.t("Номер документа", "Number of the document"), l.t("Доверенности, свидетельства о рождении или акта о назначении", "The power of attorney, birth certificate or act of appointment")))
                (text("issued_on", l.t("Дата выдачи", "Date of issue"), ""))
                (text("valid_until", l.t("Действует до", "Valid until"), l.t("Если срок указан", "If it states a term")))
            }
            label.one { input type="checkbox" name="entitled" value="1"; (l.t("Полномочия проверены: документ даёт право получить результат за заявителя", "Authority checked: the document entitles them to collect for the applicant")) }
        }
        (text("document", l.t("Документ, удостоверяющий личность", "Identity document"), l.t("Вид, серия и номер. Оставьте пустым, если он указан рядом с именем", "Kind, series and number. Leave it empty if it is shown beside the name")))
        label.one { input type="checkbox" name="checked" value="1" required; (l.t("Личность проверена по документу", "Identity checked against the document")) }
    }
}

/// The input of [`fields`].
#[derive(Debug, Deserialize, Default)]
#[serde(default)]
pub struct RecipientForm {
    /// The index into the people whom the case names, or `other` for someone else.
    comer: String,
    name: String,
    basis: String,
    authority: String,
    issued_on: String,
    valid_until: String,
    entitled: String,
    document: String,
    checked: String,
}

impl RecipientForm {
    /// Validates the form and describes the recipient for the receipt: name, identity document and authority.
    /// The receipt is Russian in any clerk's language. With `in_person`, an attorney is refused.
    pub fn received_by(
        &self,
        l: Language,
        parties: &[v1::Applicant],
        in_person: bool,
        today: Date,
    ) -> PageResult<String> {
        let Known { person, mandate, obstacle, is_attorney } = match self.comer.as_str() {
            "other" => self.newcomer(l, parties, today)?,
            index => {
                let chosen = |language| {
                    let mut people = parties.iter().flat_map(|party| known(language, party, today));
                    let found = index.parse().ok().and_then(|index| people.nth(index));
                    found.ok_or_else(|| PageError::new(l, l.t("Отметьте, кто пришёл", "Say who came")))
                };
                Known { obstacle: chosen(l)?.obstacle, ..chosen(Language::Russian)? }
            }
        };
        if in_person && is_attorney {
            return Err(PageError::new(l, crate::screens::rules::in_person(l)));
        }
        if let Some(obstacle) = obstacle {
            return Err(PageError::new(l, obstacle));
        }
        let document = match self.document.trim() {
            "" if person.document.contains(char::is_numeric) => person.document.as_str(),
            shown if shown.matches(char::is_numeric).count() >= DOCUMENT_DIGITS_MIN => shown,
            _ => {
                let message = l
                    .t("Впишите вид, серию и номер документа", "Type the document's kind, series and number");
                return Err(PageError::new(l, "").with_field("document", message));
            }
        };
        if self.checked.is_empty() {
            return Err(PageError::new(l, l.t("Сначала проверьте личность", "Check the identity first")));
        }
        let mandate = mandate.map(|mandate| format!(", {mandate}")).unwrap_or_default();
        Ok(format!("{}, {document}{mandate}", person.name))
    }

    /// Reads a representative whom the case does not name.
    fn newcomer(&self, l: Language, parties: &[v1::Applicant], today: Date) -> PageResult<Known> {
        let wrong = |field: &str, message: &str| PageError::new(l, "").with_field(field, message);
        let date = |field, text: &str, latest| {
            typed::date_until(text, latest).ok_or_else(|| {
                wrong(field, l.t("Впишите дату, например 01.02.2026", "Type a date, such as 01.02.2026"))
            })
        };
        let parts =
            typed::person_name(typed::split_name(&typed::line(&self.name)).each_ref().map(String::as_str));
        let name = typed::line(&parts.join(" "));
        if name.is_empty() {
            return Err(wrong("name", l.t("Впишите, кто получает", "Type the recipient's name")));
        }
        let basis = BASES.iter().find(|one| one.1 == self.basis).unwrap_or(&BASES[0]).0;
        // The capacity must fit at least one party. `None` is the least value.
        if let Some(reason) = parties.iter().map(|party| mismatch(l, basis, party, today)).min().flatten() {
            return Err(wrong("basis", reason));
        }
        let number = self.authority.trim().to_owned();
        if number.is_empty() {
            return Err(wrong(
                "authority",
                l.t("Впишите номер или «б/н», если его нет", "Type the number, or «б/н» if it has none"),
            ));
        }
        let issued = date("issued_on", &self.issued_on, today)?;
        if let Some((russian, english)) = DateFault::of_past(issued, today).map(DateFault::message) {
            return Err(wrong("issued_on", l.t(russian, english)));
        }
        let until = match typed::optional(&self.valid_until) {
            "" => None,
            text => Some(date("valid_until", text, today.saturating_add(VALIDITY_YEARS_MAX.years()))?),
        };
        let mandate = Mandate { basis, number, issued: Some(issued), until };
        if let Some(reason) = mandate.expiry(l, today) {
            return Err(wrong("valid_until", &reason));
        }
        if self.entitled.is_empty() {
            return Err(PageError::new(
                l,
                l.t("Проверьте полномочия и отметьте это", "Check the authority and tick the box"),
            ));
        }
        Ok(Known {
            person: Recipient { name, ..Recipient::default() },
            mandate: Some(mandate.written(Language::Russian)),
            obstacle: None,
            is_attorney: basis == Basis::Attorney,
        })
    }

    /// Returns the position of the party for whom the recipient came, unless they are new to the case.
    pub fn position(&self, l: Language, parties: &[v1::Applicant], today: Date) -> Option<usize> {
        parties
            .iter()
            .enumerate()
            .flat_map(|(at, party)| known(l, party, today).into_iter().map(move |_| at))
            .nth(self.comer.parse().ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEWCOMER: &str =
        "comer=other&name=примеров  иван&document=паспорт 0000 000002&checked=1&authority=№ 5";

    /// Returns a child who comes of age on 1 June 2026, and whose representative is Образцова.
    fn party(basis: Basis, valid_until: &str) -> v1::Applicant {
        let child = v1::Person { birth_date: "2008-06-01".into(), ..Default::default() };
        let child = v1::Applicant { kind: Some(Kind::Person(child)), ..Default::default() };
        let one = v1::AuthorisedRepresentative {
            name: Some(v1::PersonName { last_name: "Образцова".into(), ..Default::default() }),
            identity: Some(v1::IdentityDocument { number: "000001".into(), ..Default::default() }),
            authority: Some(v1::PowerOfAttorney { valid_until: valid_until.into(), ..Default::default() }),
            principal: Some(Box::new(child)),
            basis: basis.into(),
            ..Default::default()
        };
        v1::Applicant { kind: Some(Kind::AuthorisedRepresentative(Box::new(one))), ..Default::default() }
    }

    /// Returns the receipt's line, or else the message or the name of the wrong field.
    fn outcome(party: v1::Applicant, today: &str, form: &str) -> String {
        let form: RecipientForm = serde_urlencoded::from_str(form).expect("a form");
        let read = form.received_by(Language::Russian, &[party], false, today.parse().expect("a date"));
        read.unwrap_or_else(|error| error.fields.into_keys().next().unwrap_or(error.text))
    }

    #[test]
    fn a_known_representative_collects_until_the_authority_ends() {
        let attorney = |today, form| outcome(party(Basis::Attorney, "2026-05-31"), today, form);
        let form = "comer=0&checked=1";
        assert!(attorney("2026-05-31", form).ends_with("000001, доверенность до 31.05.2026"));
        assert_eq!(attorney("2026-06-01", form), "Срок полномочий истёк 31.05.2026");
        assert_eq!(attorney("2026-05-31", "comer=0"), "Сначала проверьте личность");
        assert_eq!(attorney("2026-05-31", "comer=0&checked=1&document=паспорт"), "document");
        assert_eq!(attorney("2026-05-31", "comer=7&checked=1"), "Отметьте, кто пришёл");
        let parent = |today| outcome(party(Basis::Parent, ""), today, form);
        assert!(parent("2026-05-31").starts_with("Образцова, "));
        assert!(parent("2026-06-01").contains("уже есть 18 лет"));
    }

    #[test]
    fn a_new_representative_needs_a_valid_document() {
        let read = |form: &str| outcome(party(Basis::Parent, ""), "2026-06-01", form);
        assert_eq!(read("comer=other"), "name");
        assert_eq!(read("comer=other&name=Примеров"), "authority");
        for (more, expected) in [
            ("", "issued_on"),
            ("issued_on=02.06.2026", "issued_on"),
            ("issued_on=31.05.2025", "valid_until"),
            ("issued_on=1.1.26&valid_until=31.05.26", "valid_until"),
            ("issued_on=1.1.20&valid_until=1.1.30", "Проверьте полномочия и отметьте это"),
            ("basis=parent", "basis"),
            ("basis=director", "basis"),
            (
                "issued_on=1.6.25&entitled=1",
                "Примеров Иван, паспорт 0000 000002, доверенность № 5 от 01.06.2025",
            ),
        ] {
            assert_eq!(read(&format!("{NEWCOMER}&{more}")), expected, "{more}");
        }
    }
}
