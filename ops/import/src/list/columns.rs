//! The columns of lists of services and of authorities, and the headers under which people keep them.

use crate::standing;
use okno_tables::Column;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Key {
    Name,
    Variant,
    Short,
    English,
    Code,
    Id,
    RowNumber,
    Parent,
    Authority,
    Department,
    Term,
    WorkingTerm,
    Act,
    Group,
    Fee,
    Synonyms,
    Situations,
    RegistryIds,
    Documents,
    Receivers,
    Form,
    TermUnit,
    EntityFee,
    Status,
    Ended,
    Active,
}

const fn column(key: Key, headers: &'static [&'static str]) -> Column<Key> {
    let about = match key {
        Key::Term | Key::WorkingTerm => {
            "услуг предоставлени оказани исполнени рассмотрени максимальн общий регламент орган ведомств заявлени"
        }
        Key::Fee => {
            "услуг предоставлени оказани размер сумма пошлин оплат фл физ физическ физлиц лиц лица граждан"
        }
        Key::EntityFee => "услуг предоставлени оказани размер сумма оплат лиц лица",
        Key::TermUnit => "срок измерени",
        Key::Authority => {
            "услуг предоставл оказыв исполнительн власти местного самоуправлени наименовани названи орган ведомств оив огв омсу"
        }
        Key::Documents => "услуг предоставлени получени необходим перечень список заявител",
        Key::Receivers => "услуг круг",
        Key::Department => "наименовани названи ведомств орган структурн ответственн",
        Key::Act => "услуг регламент реквизиты наименовани",
        _ => "услуг предоставл оказыв мфц",
    };
    Column { key, headers, about }
}

/// The words for the subject of a list of authorities.
const BODY: &str = "орган ведомств оив огв омсу учреждени власти";

const SHORT: Column<Key> = column(
    Key::Short,
    &[
        "Краткое наименование",
        "short",
        "short name",
        "кратк*",
        "сокращ*",
        "наименование кратк*",
        "аббревиатура",
    ],
);
const ROW_NUMBER: Column<Key> = column(Key::RowNumber, &["№ п/п", "n", "no", "номер п", "n п", "пп"]);

/// The headers of a list of services. docs/administrator/import.md lists the main ones.
pub(super) const SERVICES: [Column<Key>; 26] = [
    column(
        Key::Name,
        &[
            "Наименование услуги",
            "service",
            "services",
            "service name",
            "name",
            "title",
            "caption",
            "услуга",
            "услуги",
            "наименование",
            "название",
            "наименование услуг*",
            "название услуг*",
            "полное наименование",
            "полное название",
            "государственн* услуг*",
            "муниципальн* услуг*",
            "перечень услуг",
        ],
    ),
    column(
        Key::Variant,
        &[
            "Подуслуга",
            "variant",
            "subservice",
            "вариант*",
            "подуслуг*",
            "наименование подуслуг*",
            "наименование вариант*",
            "цель обращения",
        ],
    ),
    SHORT,
    column(
        Key::English,
        &["Название на английском", "name en", "english", "наименование английск*", "название английск*"],
    ),
    column(Key::Code, &["Код", "code", "service code", "код услуги"]),
    column(Key::Id, &["Идентификатор", "id", "service id", "ид"]),
    ROW_NUMBER,
    column(
        Key::Parent,
        &["Основная услуга", "parent", "parent id", "родител*", "код родител*", "код основной услуги"],
    ),
    column(
        Key::Authority,
        &[
            "Ведомство",
            "authority",
            "agency",
            "орган",
            "огв",
            "оив",
            "омсу",
            "организация",
            "наименование орган*",
            "наименование орган* услуг*",
            "наименование ведомства",
            "ответственн* орган*",
            "уполномоченн* орган*",
            "поставщик",
        ],
    ),
    column(Key::Department, &["Подразделение", "department", "отдел"]),
    column(Key::Term, &["Срок", "term", "days", "сроки"]),
    column(
        Key::WorkingTerm,
        &[
            "Срок в рабочих днях",
            "term working",
            "working days",
            "срок раб*",
            "сроки раб*",
            "срок р д",
            "срок рд",
        ],
    ),
    column(Key::Act, &["НПА", "act", "регламент", "административный регламент", "нормативн* акт*"]),
    column(Key::Group, &["Буква талонов", "ticket group", "letter", "буква", "группа талон*"]),
    column(
        Key::Fee,
        &[
            "Госпошлина",
            "fee",
            "пошлина",
            "государственная пошлина",
            "плата",
            "стоимость",
            "размер платы",
            "размер пошлины",
            "размер госпошлины",
        ],
    ),
    column(Key::Synonyms, &["Синонимы", "synonyms", "ключевые слова"]),
    column(Key::Situations, &["Жизненные ситуации", "situations", "life situations", "жизненная ситуация"]),
    column(
        Key::RegistryIds,
        &[
            "Код ФРГУ",
            "registry",
            "фргу",
            "id фргу",
            "идентификатор фргу",
            "реестровый номер",
            "номер реестр*",
        ],
    ),
    column(Key::Documents, &["Документы", "documents", "перечень документов", "необходимые документы"]),
    column(
        Key::Receivers,
        &[
            "Заявители",
            "receivers",
            "applicants",
            "получатели",
            "категори* заявител*",
            "категори* получател*",
        ],
    ),
    column(Key::Form, &["Файл", "form", "form schema", "schema", "file", "схема"]),
    column(
        Key::TermUnit,
        &[
            "Единица срока",
            "ед изм*",
            "единиц* изм*",
            "тип дней",
            "вид дней",
            "тип срока",
            "term type",
            "term unit",
        ],
    ),
    column(
        Key::EntityFee,
        &[
            "Госпошлина ЮЛ",
            "госпошлина юр*",
            "пошлина юл",
            "пошлина юр*",
            "плата юл",
            "плата юр*",
            "стоимость юл",
            "стоимость юр*",
        ],
    ),
    column(Key::Status, standing::STATUS),
    column(Key::Ended, standing::ENDED),
    column(Key::Active, standing::ACTIVE),
];

pub(super) const AUTHORITIES: [Column<Key>; 3] = [
    Column {
        key: Key::Name,
        headers: &[
            "name",
            "full name",
            "authority",
            "наименование",
            "название",
            "полное",
            "ведомство",
            "орган",
            "организация",
        ],
        about: BODY,
    },
    Column {
        about: "орган ведомств оив огв омсу учреждени власти наименовани названи", ..SHORT
    },
    ROW_NUMBER,
];
