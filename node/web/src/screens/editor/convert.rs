//! Converts between a service of the API and the typed [`Sheet`].

use super::{
    properties::Label,
    sheet::{Sheet, Values, new_code, one_line},
};
use crate::{
    screens::admin::fields::letter,
    ui::{labels::typed_sum, time},
};
use jiff::civil::Date;
use okno_application::{Form, kopecks};
use okno_client::v1;

impl Values {
    fn put_text(&mut self, key: &str, text: Option<&v1::Text>) {
        if let Some(text) = text {
            self.set(&format!("{key}.ru"), &text.ru);
            self.set(&format!("{key}.en"), &text.en);
        }
    }

    fn put_flag(&mut self, key: &str, flag: bool) {
        self.set(key, if flag { "1" } else { "" });
    }

    fn put_term(&mut self, key: &str, term: Option<&v1::Term>) {
        if let Some(term) = term {
            self.set(&format!("{key}.days"), &term.days.to_string());
            self.set(&format!("{key}.kind"), &term.kind.to_string());
        }
    }

    fn put_source(&mut self, key: &str, source: Option<&v1::Source>) {
        if let Some(source) = source {
            self.set(&format!("{key}.act"), &source.act);
            self.set(&format!("{key}.clause"), &source.clause);
            self.set(&format!("{key}.against"), &source.against);
            self.set(&format!("{key}.checked_on"), &time::day(&source.checked_on));
            self.put_flag(&format!("{key}.verified"), source.verified);
        }
    }
}

fn entry(code: &str, name: Option<&v1::Text>, more: impl FnOnce(&mut Values)) -> Values {
    let mut entry = Values::default();
    entry.set("code", code);
    entry.put_text("name", name);
    more(&mut entry);
    entry
}

fn payee_fields(payee: &mut v1::FeePayee) -> [(&'static str, &mut String); 9] {
    [
        ("fee.payee.name", &mut payee.name),
        ("fee.payee.inn", &mut payee.inn),
        ("fee.payee.kpp", &mut payee.kpp),
        ("fee.payee.account", &mut payee.account),
        ("fee.payee.bank", &mut payee.bank),
        ("fee.payee.bik", &mut payee.bik),
        ("fee.payee.bank_account", &mut payee.bank_account),
        ("fee.payee.kbk", &mut payee.kbk),
        ("fee.payee.oktmo", &mut payee.oktmo),
    ]
}

/// Returns the sheet of a new service, with the most common values.
pub fn blank() -> Sheet {
    let mut sheet = Sheet::default();
    for key in ["active", "representative", "receivers", "route"] {
        sheet.values.set(key, "1");
    }
    sheet.values.set("delivery.days", "0");
    sheet.values.set("ticket_group", "А");
    sheet
}

pub fn to_sheet(service: &v1::Service, form: Form) -> Sheet {
    let mut values = Values::default();
    values.put_text("name", service.name.as_ref());
    values.put_text("short_name", service.short_name.as_ref());
    values.set("synonyms", &service.synonyms.join("\n"));
    values.set("situations", &service.situations.join("\n"));
    values.set("registry_ids", &service.registry_ids.join("\n"));
    values.set("parent", &service.parent);
    values.put_flag("active", service.active);
    values.set("route", &service.route.max(v1::Route::Authority.into()).to_string());
    values.set("authority", service.authority.as_ref().map_or("", |authority| &authority.code));
    values.set("department", &service.department);
    values.set("ticket_group", &service.ticket_group);
    values.set("offices", &service.offices.join("\n"));
    values.put_term("execution", service.execution.as_ref());
    values.put_source("source", service.source.as_ref());
    values.put_term("transfer", service.transfer.as_ref());
    values.put_term("delivery", service.delivery.as_ref());
    values.put_source("delivery_source", service.delivery_source.as_ref());
    if let Some(storage) = &service.storage {
        values.put_term("storage.term", storage.term.as_ref());
        values.put_source("storage.source", storage.source.as_ref());
    }
    values.set("receivers", &service.receivers.iter().map(i32::to_string).collect::<Vec<_>>().join("\n"));
    values.put_flag("representative", service.representative);
    values.put_source("documents_source", service.documents_source.as_ref());
    if let Some(fee) = &service.fee {
        values.put_text("fee.name", fee.name.as_ref());
        values.set("fee.kopecks", &typed_sum(fee.kopecks));
        values.set("fee.legal_entity_kopecks", &fee.legal_entity_kopecks.map(typed_sum).unwrap_or_default());
        for (key, value) in payee_fields(&mut fee.payee.clone().unwrap_or_default()) {
            values.set(key, value);
        }
    }
    let roles = service.roles.iter().map(|role| {
        entry(&role.code, role.name.as_ref(), |entry| {
            entry.set("min", &role.min.to_string());
            entry.set("max", &if role.max == 0 { String::new() } else { role.max.to_string() });
        })
    });
    let documents = service.documents.iter().map(|document| {
        entry(&document.code, document.name.as_ref(), |entry| {
            entry.set("need", &document.need.to_string());
            entry.set("presentation", &document.presentation.to_string());
            entry.set("set", &document.set);
            entry.put_flag("returned", document.returned);
        })
    });
    let exemptions = service.fee.iter().flat_map(|fee| &fee.exemptions).map(|one| {
        let due = if one.kopecks == 0 { String::new() } else { typed_sum(one.kopecks) };
        entry(&one.code, one.name.as_ref(), |entry| entry.set("kopecks", &due))
    });
    let suspensions = service.suspension_reasons.iter().map(|reason| {
        entry(&reason.code, reason.name.as_ref(), |entry| {
            entry.put_term("longest", reason.longest.as_ref());
            entry.put_source("source", reason.source.as_ref());
        })
    });
    let grounds =
        |all: &[v1::Ground]| all.iter().map(|one| entry(&one.code, one.name.as_ref(), |_| {})).collect();
    let lists: [(&str, Vec<Values>); 6] = [
        ("roles", roles.collect()),
        ("documents", documents.collect()),
        ("fee.exemptions", exemptions.collect()),
        ("acceptance_grounds", grounds(&service.acceptance_grounds)),
        ("refusal_grounds", grounds(&service.refusal_grounds)),
        ("suspension_reasons", suspensions.collect()),
    ];
    Sheet { values, lists: lists.into_iter().map(|(key, entries)| (key.to_owned(), entries)).collect(), form }
}

/// Reads typed values, and records a problem for each one that is unreadable.
struct Reader<'a> {
    values: &'a Values,
    /// The path of the list entry that is read, with a trailing dot, or empty.
    path: String,
    today: Date,
    problems: Vec<v1::ServiceProblem>,
}

impl<'a> Reader<'a> {
    fn problem(&mut self, key: &str, (ru, en): Label) {
        let message = Some(v1::Text { ru: ru.to_owned(), en: en.to_owned() });
        self.problems.push(v1::ServiceProblem {
            service: String::new(),
            field: format!("{}{key}", self.path),
            message,
        });
    }

    fn line(&self, key: &str) -> String {
        one_line(self.values.get(key))
    }

    fn flag(&self, key: &str) -> bool {
        !self.values.get(key).is_empty()
    }

    /// Reads the number of a chosen enum value. Nothing chosen means the first one, which the list displays.
    fn chosen(&self, key: &str) -> i32 {
        self.values.get(key).parse().unwrap_or(1)
    }

    fn text(&self, key: &str) -> v1::Text {
        v1::Text { ru: self.line(&format!("{key}.ru")), en: self.line(&format!("{key}.en")) }
    }

    fn required_text(&mut self, key: &str) -> Option<v1::Text> {
        let text = self.text(key);
        if text.ru.is_empty() {
            self.problem(&format!("{key}.ru"), ("Заполните это поле", "Fill in this field"));
        }
        Some(text)
    }

    fn parsed<T>(&mut self, key: &str, parse: impl Fn(&str) -> Option<T>, expected: Label) -> Option<T> {
        let typed = Some(self.values.get(key)).filter(|typed| !typed.is_empty())?;
        let value = parse(typed);
        if value.is_none() {
            self.problem(key, expected);
        }
        value
    }

    fn number(&mut self, key: &str) -> Option<u32> {
        let expected = ("Нужно целое число, например 10", "A whole number is needed, such as 10");
        self.parsed(key, |typed| typed.parse().ok(), expected)
    }

    fn money(&mut self, key: &str) -> Option<u64> {
        self.parsed(
            key,
            kopecks,
            ("Нужна сумма в рублях, например 350,50", "A sum is needed, such as 350.50"),
        )
    }

    fn term(&mut self, key: &str) -> Option<v1::Term> {
        Some(v1::Term {
            days: self.number(&format!("{key}.days"))?,
            kind: self.chosen(&format!("{key}.kind")),
        })
    }

    fn required_term(&mut self, key: &str) -> Option<v1::Term> {
        let days = format!("{key}.days");
        if !self.flag(&days) {
            self.problem(&days, ("Укажите число дней", "Give the number of days"));
        }
        self.term(key).or(Some(v1::Term { days: 0, kind: v1::DayKind::Working.into() }))
    }

    fn source(&mut self, key: &str) -> Option<v1::Source> {
        let verified = self.flag(&format!("{key}.verified"));
        let [act, clause, against] =
            ["act", "clause", "against"].map(|own| self.line(&format!("{key}.{own}")));
        let expected = ("Нужна дата, например 01.03.2026", "A date is needed, such as 01.03.2026");
        let checked = self.parsed(&format!("{key}.checked_on"), time::parse_date, expected);
        Some(v1::Source {
            act,
            clause,
            against,
            verified,
            checked_on: checked.unwrap_or(self.today).to_string(),
        })
    }

    /// Reads each entry of a list. `read` receives the entry's code and name.
    fn list<T>(
        &mut self,
        sheet: &'a Sheet,
        key: &str,
        read: impl Fn(&mut Self, String, Option<v1::Text>) -> T,
    ) -> Vec<T> {
        let mut all = Vec::new();
        for (n, entry) in sheet.entries(key).iter().enumerate() {
            (self.values, self.path) = (entry, format!("{key}.{n}."));
            let (code, name) = (self.line("code"), self.required_text("name"));
            all.push(read(self, code, name));
        }
        (self.values, self.path) = (&sheet.values, String::new());
        all
    }

    /// Reads the chosen authority, or the new one if its name is typed.
    fn authority(&mut self, known: &[v1::Authority]) -> v1::Authority {
        let (name, chosen) = (self.text("authority.name"), self.line("authority"));
        let named = |one: &&v1::Authority| {
            one.name.as_ref().is_some_and(|own| own.ru.to_lowercase() == name.ru.to_lowercase())
        };
        if let Some(existing) = known
            .iter()
            .find(named)
            .or_else(|| known.iter().find(|one| name.ru.is_empty() && one.code == chosen))
        {
            return existing.clone();
        }
        if name.ru.is_empty() {
            self.problem(
                "authority",
                ("Выберите ведомство или впишите новое", "Choose an authority or type a new one"),
            );
            return v1::Authority::default();
        }
        let short = Some(self.text("authority.short_name")).filter(|short| !short.ru.is_empty());
        let short = short.unwrap_or_else(|| name.clone());
        let code = new_code(&short.ru, '-', |code| known.iter().any(|one| one.code == code));
        v1::Authority { code, name: Some(name), short_name: Some(short) }
    }

    fn fee(&mut self, sheet: &'a Sheet) -> Option<v1::Fee> {
        let exemptions = self.list(sheet, "fee.exemptions", |entry, code, name| v1::FeeExemption {
            code,
            name,
            kopecks: entry.money("kopecks").unwrap_or_default(),
        });
        let (sum, legal_entity_kopecks) = (self.money("fee.kopecks"), self.money("fee.legal_entity_kopecks"));
        if legal_entity_kopecks.is_some() && !self.flag("fee.kopecks") {
            self.problem("fee.kopecks", ("Укажите и сумму для граждан", "Give the sum for citizens too"));
        }
        let kopecks = sum.filter(|sum| *sum > 0 || legal_entity_kopecks.is_some())?;
        let mut payee = v1::FeePayee::default();
        for (key, value) in payee_fields(&mut payee) {
            *value = self.line(key);
            if !key.ends_with(".name") && !key.ends_with(".bank") {
                value.retain(|digit| !digit.is_whitespace());
            }
        }
        let payee = self.values.has_under("fee.payee.").then_some(payee);
        Some(v1::Fee {
            name: self.required_text("fee.name"),
            kopecks,
            legal_entity_kopecks,
            exemptions,
            payee,
        })
    }
}

/// Builds the service from a sheet. It is complete only if no problems are returned.
pub fn to_service(
    code: &str,
    sheet: &Sheet,
    authorities: &[v1::Authority],
    today: Date,
) -> (v1::Service, Vec<v1::ServiceProblem>) {
    let values = &sheet.values;
    let mut read = Reader { values, path: String::new(), today, problems: Vec::new() };
    let service = v1::Service {
        code: code.to_owned(),
        name: read.required_text("name"),
        short_name: Some(read.text("short_name")).filter(|short| *short != v1::Text::default()),
        synonyms: values.lines("synonyms"),
        situations: values.lines("situations"),
        registry_ids: values.lines("registry_ids"),
        parent: read.line("parent").to_lowercase(),
        active: read.flag("active"),
        route: read.chosen("route"),
        authority: Some(read.authority(authorities)),
        department: read.line("department"),
        ticket_group: letter(values.get("ticket_group")),
        offices: values.lines("offices"),
        execution: read.required_term("execution"),
        source: read.source("source"),
        transfer: read.term("transfer"),
        delivery: read.required_term("delivery"),
        delivery_source: read.source("delivery_source"),
        storage: read
            .term("storage.term")
            .map(|term| v1::Storage { term: Some(term), source: read.source("storage.source") }),
        receivers: values.lines("receivers").iter().filter_map(|kind| kind.parse().ok()).collect(),
        representative: read.flag("representative"),
        roles: read.list(sheet, "roles", |entry, code, name| v1::PartyRole {
            code,
            name,
            min: entry.number("min").unwrap_or_default(),
            max: entry.number("max").unwrap_or_default(),
        }),
        documents: read.list(sheet, "documents", |entry, code, name| v1::DocumentKind {
            code,
            name,
            need: entry.chosen("need"),
            presentation: entry.chosen("presentation"),
            set: entry.line("set"),
            returned: entry.flag("returned"),
        }),
        documents_source: read.source("documents_source"),
        fee: read.fee(sheet),
        acceptance_grounds: read.list(sheet, "acceptance_grounds", |_, code, name| v1::Ground { code, name }),
        refusal_grounds: read.list(sheet, "refusal_grounds", |_, code, name| v1::Ground { code, name }),
        suspension_reasons: read.list(sheet, "suspension_reasons", |entry, code, name| {
            v1::SuspensionReason {
                code,
                name,
                longest: entry.term("longest"),
                source: entry.source("source"),
            }
        }),
        ..Default::default()
    };
    (service, read.problems)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::screens::editor::properties::{Group, Kind, SECTIONS, keyed};

    const TODAY: Date = jiff::civil::date(2026, 12, 22);

    /// Gives every property a valid value.
    fn fill(values: &mut Values, groups: &'static [Group]) {
        for (_, property, key) in keyed(groups).filter(|(group, ..)| group.prefix != "authority.") {
            let value = match property.kind {
                Kind::One(options) | Kind::Many(options) => options[1].0,
                _ if key.ends_with("checked_on") => "01.03.2026",
                _ if key.ends_with("kopecks") => "350,50",
                _ => "1",
            };
            values.set(&key, value);
        }
    }

    #[test]
    fn every_property_reaches_the_service_and_comes_back() {
        let mut sheet = Sheet::default();
        for section in SECTIONS {
            fill(&mut sheet.values, section.groups);
            for list in section.lists {
                sheet.add_entry(list, "Пример");
                fill(&mut sheet.entries_mut(list.key)[0], list.groups);
            }
        }
        let authority = v1::Authority { code: "1".into(), ..Default::default() };
        let (service, problems) = to_service("example", &sheet, &[authority], TODAY);
        assert_eq!(problems, []);
        assert_eq!(service.fee.as_ref().map(|fee| fee.kopecks), Some(35_050));
        assert_eq!(to_sheet(&service, Form::default()), sheet);
    }

    #[test]
    fn unreadable_values_are_named_and_a_new_authority_gets_a_code() {
        let mut sheet = blank();
        for (key, value) in [
            ("name.ru", "Справка\r\nо примере"),
            ("authority.name.ru", "Комитет примеров"),
            ("execution.days", "десять"),
            ("fee.kopecks", "много"),
        ] {
            sheet.values.set(key, value);
        }
        let (service, problems) = to_service("example", &sheet, &[], TODAY);
        let fields: Vec<_> = problems.iter().map(|problem| problem.field.as_str()).collect();
        assert_eq!(fields, ["execution.days", "fee.kopecks"]);
        assert_eq!(service.name.expect("a name").ru, "Справка о примере");
        assert_eq!(service.authority.expect("an authority").code, "komitet-primerov");
        assert!(!service.source.expect("a source").verified);
    }
}
