//! The properties of a service. Exported files, comparisons and the editor all read this description.

use Shape::{Date, Enum, Enums, Flag, Line, Lines, List, Money, Number, Section, Table};
use okno_proto::{fields::Fields, v1};

#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Property {
    /// The key in catalogue files.
    pub key: &'static str,
    /// The path in `okno.v1.Service`. It continues the parent's path unless it begins with a slash.
    path: &'static str,
    /// The Russian name.
    pub label: &'static str,
    pub shape: Shape,
    /// The TOML value that a file omits.
    pub omitted: &'static str,
    /// True for a table that must be there.
    pub required: bool,
}

#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Shape {
    Line,
    Lines,
    Flag,
    Number,
    /// A sum in kopecks.
    Money,
    Date,
    /// The function returns a number's name in the contract, without the enum's prefix.
    Enum(fn(i32) -> Option<&'static str>),
    Enums(fn(i32) -> Option<&'static str>),
    Table(&'static [Property]),
    /// A table that has a header of its own in a file.
    Section(&'static [Property]),
    List(&'static [Property]),
}

macro_rules! names {
    ($Enum:ident, $prefix:literal) => {
        |number| v1::$Enum::try_from(number).ok()?.as_str_name().strip_prefix($prefix)
    };
}

const CODE: Property = of("code", "код", Line);
const TEXT: Shape = Table(&[of("ru", "по-русски", Line), of("en", "по-английски", Line)]);
const NAME: Property = of("name", "название", TEXT).required();
const DAYS: Property = of("days", "дней", Number);
const KIND: Property = of("kind", "какие дни", Enum(names!(DayKind, "DAY_KIND_")));
const KOPECKS: Property = of("kopecks", "копеек", Money);
const ACT: Shape = Table(&[
    of("act", "акт", Line),
    of("clause", "пункт", Line),
    of("checked", "проверено", Date).at("checked_on"),
    of("against", "по чему проверено", Line),
    of("verified", "подтверждено", Flag),
]);
const SOURCE: Property = of("source", "основание", ACT).required();
const DOCUMENT: &[Property] = &[
    CODE,
    NAME,
    of("need", "нужен ли", Enum(names!(DocumentNeed, "DOCUMENT_NEED_"))),
    of("form", "в каком виде", Enum(names!(DocumentPresentation, "DOCUMENT_PRESENTATION_")))
        .at("presentation"),
    of("set", "в комплекте", Line),
    of("returned", "возвращается", Flag).omitting("false"),
];
const ROLE: &[Property] = &[CODE, NAME, of("min", "не меньше", Number), of("max", "не больше", Number)];
const RULE: &[Property] = &[
    CODE,
    NAME,
    of("when", "условия", Lines),
    of("require", "нужны документы", Lines),
    of("waive", "не нужны документы", Lines),
    of("fee_kopecks", "пошлина, копеек", Money),
    of("payer", "кто платит", Line),
    of("requests", "запросы", Lines),
    of("collect", "кто получает", Line),
];
const SUSPENSION: &[Property] = &[CODE, NAME, of("longest", "не дольше", Table(&[DAYS, KIND])), SOURCE];
const PAYEE: &[Property] = &[
    of("name", "название", Line),
    of("inn", "ИНН", Line),
    of("kpp", "КПП", Line),
    of("account", "счёт", Line),
    of("bank", "банк", Line),
    of("bik", "БИК", Line),
    of("bank_account", "счёт банка", Line),
    of("kbk", "КБК", Line),
    of("oktmo", "ОКТМО", Line),
];
const FEE: &[Property] = &[
    NAME,
    KOPECKS,
    of("legal_entity_kopecks", "копеек для юридических лиц", Money),
    of("assessed_above", "расчёт специалистом выше, копеек", Money),
    of("exemptions", "льготы", List(&[CODE, NAME, KOPECKS])),
    of("payee", "реквизиты", Section(PAYEE)),
];

pub const AUTHORITY: &[Property] =
    &[CODE, NAME, of("short", "кратко", TEXT).at("short_name"), of("registry_id", "номер в реестре", Line)];

/// The properties of a service besides its application form, in the order of an exported file.
pub const SERVICE: &[Property] = &[
    CODE,
    of("in_force_from", "действует с", Date),
    NAME,
    of("short_name", "краткое название", TEXT),
    of("parent", "основная услуга", Line),
    of("synonyms", "синонимы", Lines),
    of("situations", "жизненные ситуации", Lines),
    of("registry_ids", "номера в реестре", Lines),
    of("authority", "ведомство", Line).at("authority.code"),
    of("department", "подразделение", Line),
    of("offices", "офисы", Lines),
    of("group", "буква талонов", Line).at("ticket_group"),
    of("active", "приём открыт", Flag),
    of("route", "маршрут", Enum(names!(Route, "ROUTE_"))).omitting("\"authority\""),
    of("signed_decision", "решение подписывается", Flag).omitting("false"),
    of("electronic_result", "результат можно скачать", Flag).omitting("false"),
    of("result_kinds", "результат — ответ на запрос", Line),
    of("receivers", "кому", Enums(names!(ReceiverKind, "RECEIVER_KIND_"))),
    of("representative", "через представителя", Flag),
    of("roles", "роли", List(ROLE)),
    of("execution", "срок исполнения", Table(&[DAYS, KIND])).required(),
    SOURCE,
    of("transfer", "срок передачи", Table(&[DAYS, KIND])),
    of("delivery", "доставка", Table(&[DAYS, KIND, SOURCE.at("/delivery_source")])).required(),
    of("storage", "хранение результата", Table(&[DAYS, KIND, SOURCE.at("/storage.source")]))
        .at("storage.term"),
    of("documents", "документы", List(DOCUMENT)),
    of("rules", "правила", List(RULE)),
    of("documents_source", "основание списка документов", ACT).required(),
    of("acceptance_grounds", "основания отказа в приёме", List(&[CODE, NAME])),
    of("refusal_grounds", "основания отказа", List(&[CODE, NAME])),
    of("suspensions", "приостановления", List(SUSPENSION)).at("suspension_reasons"),
    of("fee", "пошлина", Section(FEE)),
];

const fn of(key: &'static str, label: &'static str, shape: Shape) -> Property {
    Property { key, path: key, label, shape, omitted: "", required: false }
}

impl Property {
    const fn at(self, path: &'static str) -> Self {
        Self { path, ..self }
    }

    const fn omitting(self, omitted: &'static str) -> Self {
        Self { omitted, ..self }
    }

    const fn required(self) -> Self {
        Self { required: true, ..self }
    }

    pub fn path(&self, parent: &str) -> String {
        match self.path.strip_prefix('/') {
            Some(whole) => whole.to_owned(),
            None if parent.is_empty() => self.path.to_owned(),
            None => format!("{parent}.{}", self.path),
        }
    }

    pub const fn members(&self) -> &'static [Self] {
        if let Table(members) | Section(members) | List(members) = self.shape { members } else { &[] }
    }
}

/// Returns the paths of the items of the list at `path`.
pub fn items(message: &dyn Fields, path: &str) -> impl Iterator<Item = String> {
    (0..).map(move |index: usize| format!("{path}.{index}")).take_while(|item| message.field(item).is_some())
}
