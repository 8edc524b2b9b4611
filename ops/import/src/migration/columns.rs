//! The four tables, their columns, and the headers under which other systems keep them.

use crate::{Message, standing};
use okno_tables::Column;
use std::sync::LazyLock;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Table {
    Offices,
    Staff,
    Cases,
    Bookings,
}

/// A column. Its name is the API's field where there is one.
#[derive(Debug, Clone)]
pub(super) struct Field {
    pub name: &'static str,
    /// The patterns of [`okno_tables::Column::headers`]. The first is the title that an export writes.
    pub headers: &'static [&'static str],
    pub kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Text,
    /// A date or time, which is read from a cell's value and not from what it displays.
    Moment,
    /// A part of another column's value. It is read, but not written.
    Part,
}

const fn text(name: &'static str, headers: &'static [&'static str]) -> Field {
    Field { name, headers, kind: Kind::Text }
}

const fn moment(name: &'static str, headers: &'static [&'static str]) -> Field {
    Field { name, headers, kind: Kind::Moment }
}

const fn part(name: &'static str, headers: &'static [&'static str]) -> Field {
    Field { name, headers, kind: Kind::Part }
}

const OFFICE: Field = text(
    "office",
    &[
        "Офис",
        "мфц",
        "филиал",
        "отделение",
        "наименование офиса",
        "подразделение мфц",
        "~подразделение",
        "~отдел",
        "office",
    ],
);
const OFFICE_CODE: Field = part("office_code", &["Код офиса", "код мфц", "office code"]);
/// These three say that a record no longer counts.
const STATUS: Field = part("status", standing::STATUS);
const ENDED: Field = part("ended", standing::ENDED);
const ACTIVE: Field = part("active", standing::ACTIVE);
const SERVICE: Field = text("service", &["Услуга", "наименование услуги", "название услуги", "service"]);
const SERVICE_CODE: Field = text("service_code", &["Код услуги", "service code"]);
const PHONE: Field = text("phone", &["Телефон", "тел", "номер телефона", "контактный телефон", "phone"]);
const EMAIL: Field =
    text("email", &["Электронная почта", "эл почта", "почта", "адрес почты", "e mail", "email"]);
const ADDRESS: Field = text("address", &["Адрес", "фактический адрес", "address"]);
const INN: Field = text("inn", &["ИНН", "inn"]);
const KPP: Field = text("kpp", &["КПП", "kpp"]);
const OGRN: Field = text("ogrn", &["ОГРН", "огрнип", "ogrn"]);
const LAST_NAME: Field = part("last_name", &["Фамилия", "last name"]);
const FIRST_NAME: Field = part("first_name", &["Имя", "first name"]);
const MIDDLE_NAME: Field = part("middle_name", &["Отчество", "middle name"]);

const OFFICES: &[Field] = &[
    text("code", &["Код", "код офиса", "номер офиса", "code"]),
    text("name", &["Название", "наименование", "офис", "мфц", "name"]),
    ADDRESS,
    text("region", &["Код региона", "регион", "region"]),
    text("time_zone", &["Часовой пояс", "пояс", "time zone"]),
    PHONE,
    EMAIL,
    text("coordinates", &["Координаты", "coordinates"]),
    text("legal_name", &["Юридическое лицо", "наименование юр*", "организация", "legal name"]),
    INN,
    KPP,
    OGRN,
    text("legal_address", &["Юридический адрес", "юр адрес", "адрес юр*", "legal address"]),
    text("founder", &["Учредитель", "founder"]),
    part("latitude", &["Широта", "latitude"]),
    part("longitude", &["Долгота", "longitude"]),
    STATUS,
    ENDED,
    ACTIVE,
];

const STAFF: &[Field] = &[
    text("id", &["Логин", "учётная запись", "имя пользователя", "имя входа", "идентификатор", "login", "id"]),
    text("name", &["ФИО", "ф и о", "фамилия имя", "сотрудник", "name"]),
    LAST_NAME,
    FIRST_NAME,
    MIDDLE_NAME,
    text("role", &["Роль", "role"]),
    text("post", &["Должность", "post"]),
    text("offices", &["Офисы", "офис", "код офиса", "мфц", "филиал", "отделение", "office*"]),
    text("authority", &["Ведомство", "authority"]),
    text("department", &["Отдел ведомства", "подразделение ведомства", "department"]),
    STATUS,
    ENDED,
    ACTIVE,
];

const CASES: &[Field] = &[
    text(
        "old_number",
        &[
            "Номер дела",
            "номер",
            "номер заявлени*",
            "номер заявк*",
            "номер дела мфц",
            "номер обращения",
            "n дела",
            "n заяв*",
            "n обращения",
            "рег номер",
            "рег n",
            "регистр* номер",
            "регистр* n",
            "прежний номер",
            "старый номер",
            "вх n",
            "входящий n",
            "old number",
            "case number",
            "number",
        ],
    ),
    OFFICE,
    SERVICE,
    SERVICE_CODE,
    moment(
        "accepted_on",
        &[
            "Дата приёма",
            "дата регистрации",
            "дата подачи",
            "дата обращения",
            "дата принятия",
            "день приёма",
            "принято",
            "~дата создания",
            "~created at",
            "accepted",
        ],
    ),
    text("state", &["Состояние", "статус", "текущ* статус", "~этап", "state", "status"]),
    moment("state_since", &["Дата состояния", "дата статуса", "дата приостан*", "state since"]),
    moment(
        "deadline",
        &[
            "Срок",
            "срок исполнения",
            "срок оказания",
            "план* дата",
            "план* срок",
            "контрольн* срок",
            "контрольн* дата",
            "deadline",
        ],
    ),
    moment("decide_by", &["Решить до", "decide by"]),
    moment("suspended_until", &["Приостановлено до", "срок приостан*", "suspended until"]),
    moment("keep_until", &["Хранить до", "срок хранения", "keep until"]),
    text("reason", &["Причина", "основание", "reason"]),
    text(
        "officer",
        &[
            "Сотрудник",
            "ответственный",
            "исполнитель",
            "специалист",
            "фио сотрудника",
            "фио специалиста",
            "фио исполнителя",
            "~принял",
            "~оператор",
            "officer",
        ],
    ),
    text(
        "applicant",
        &[
            "Заявитель",
            "заявители",
            "фио",
            "фио заявителя",
            "ф и о",
            "фамилия имя",
            "наименование заявителя",
            "applicant",
        ],
    ),
    LAST_NAME,
    FIRST_NAME,
    MIDDLE_NAME,
    text("applicant_kind", &["Вид заявителя", "тип заявителя", "applicant kind"]),
    moment("birth_date", &["Дата рождения", "birth date"]),
    text("snils", &["СНИЛС", "номер снилс", "snils"]),
    text("identity_kind", &["Вид документа", "тип документа", "identity kind"]),
    text(
        "identity",
        &["Серия и номер", "серия номер", "паспорт", "номер паспорта", "номер документа", "identity"],
    ),
    part("series", &["Серия", "series"]),
    text("citizenship", &["Гражданство", "страна", "citizenship"]),
    INN,
    KPP,
    OGRN,
    PHONE,
    EMAIL,
    ADDRESS,
    text("on_portal", &["Есть на Госуслугах", "on portal"]),
    text("note", &["Примечание", "комментарий", "note"]),
    text("new_number", &["Номер в Окне", "new number"]),
    // Without this column, a row's ordinal could pass for the case's number.
    part("ordinal", &["№ п/п", "номер п", "номер пп", "номер порядку", "номер строки"]),
    OFFICE_CODE,
    part("ended", &["Удалено", "удал*", "пометка удаления", "аннулирован*", "deleted"]),
];

const PARTIES: &[Field] = &[
    text("others", &["Другие заявители", "созаявител*", "второй заявитель", "заявитель 2"]),
    text(
        "representative",
        &["Представитель", "фио представителя", "представитель заявителя", "representative"],
    ),
    text("representative_snils", &["СНИЛС представителя", "снилс представитель"]),
    text("representative_phone", &["Телефон представителя", "телефон представитель"]),
    part("representative_last", &["Фамилия представителя", "фамилия представитель"]),
    part("representative_first", &["Имя представителя", "имя представитель"]),
    part("representative_middle", &["Отчество представителя", "отчество представитель"]),
];

const BOOKINGS: &[Field] = &[
    OFFICE,
    moment("day", &["Дата", "дата приёма", "дата визита", "дата и время", "день", "day", "date"]),
    moment("time", &["Время", "время приёма", "time"]),
    SERVICE,
    SERVICE_CODE,
    text("purpose", &["Цель", "purpose"]),
    text("code", &["Код записи", "код", "пин", "номер записи", "code"]),
    text("reference", &["Посетитель", "заявитель", "фио", "ф и о", "фамилия имя", "reference"]),
    text("category", &["Льготная категория", "category"]),
    OFFICE_CODE,
    LAST_NAME,
    FIRST_NAME,
    MIDDLE_NAME,
    STATUS,
    ENDED,
    ACTIVE,
];

impl Table {
    /// The tables in the order in which a region imports them.
    pub const ALL: [Self; 4] = [Self::Offices, Self::Staff, Self::Cases, Self::Bookings];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Offices => "offices",
            Self::Staff => "staff",
            Self::Cases => "cases",
            Self::Bookings => "bookings",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|table| table.name() == name)
    }

    pub fn title(self) -> Message {
        match self {
            Self::Offices => Message::new("Офисы", "Offices"),
            Self::Staff => Message::new("Сотрудники", "Staff"),
            Self::Cases => Message::new("Открытые дела", "Open cases"),
            Self::Bookings => Message::new("Предварительная запись", "Bookings"),
        }
    }

    pub(super) fn fields(self) -> &'static [Field] {
        static WITH_PARTY: LazyLock<Vec<Field>> = LazyLock::new(|| {
            let plain = super::applicant::plain_fields()
                .map(|field| text(field.path, std::slice::from_ref(&field.label.0)));
            CASES.iter().cloned().chain(plain).chain(PARTIES.iter().cloned()).collect()
        });
        match self {
            Self::Offices => OFFICES,
            Self::Staff => STAFF,
            Self::Cases => &WITH_PARTY,
            Self::Bookings => BOOKINGS,
        }
    }

    /// Returns the columns, each with the index of its field.
    pub(super) fn columns(self) -> Vec<Column<usize>> {
        let column = |(key, field): (usize, &Field)| Column {
            key,
            headers: field.headers,
            about: self.subject(field.name),
        };
        self.fields().iter().enumerate().map(column).collect()
    }

    /// Returns the words that a column's header may add without changing its meaning.
    fn subject(self, name: &str) -> &'static str {
        match (self, name) {
            (_, "status" | "ended" | "active") => {
                "дата признак запис визит дело дела сотрудник учетн пользовател офис мфц"
            }
            (Self::Offices, "email") => "офис мфц филиал учреждени адрес электронн почт",
            (Self::Offices, "region") => "код номер субъект рф",
            (Self::Offices, "legal_name" | "legal_address" | "inn" | "kpp" | "ogrn") => {
                "офис мфц учреждени организаци юридическ лица"
            }
            (Self::Offices, _) => {
                "офис мфц филиал отделени подразделен учреждени центр справочн номер места нахождени"
            }
            (_, "office" | "offices" | "office_code") => {
                "наименовани названи приема подачи работы офис мфц филиал сотрудник"
            }
            (Self::Staff, _) => "сотрудник работник специалист пользовател оператор отчество",
            (_, "service" | "service_code") => "услуг мфц",
            (Self::Bookings, "day" | "time") => "приема визит посещени начала",
            (Self::Bookings, "code" | "purpose") => "запис бронировани подтверждени визит посещени обращени",
            (Self::Bookings, _) => "заявител посетител клиент отчество",
            (_, "old_number") => "дело дела заявлени заявк обращени входящ внутренн",
            (_, "deadline") => {
                "дата исполнени оказани предоставлени рассмотрени готовност окончан выда результат регламент услуг дела"
            }
            (_, "accepted_on" | "state" | "state_since" | "note") => {
                "время дело дела делу заявлени заявк обращени запрос услуг документ мфц"
            }
            (_, "suspended_until" | "keep_until" | "reason") => {
                "отказ приостан результат документ услуг дела"
            }
            (_, "officer") => {
                "фио мфц приема принял приняв ответственн сотрудник специалист исполнител оператор документ"
            }
            (_, "applicant" | "others") => {
                "заявител клиент граждан фио отчество наименовани организаци лица физическ юридическ"
            }
            (_, "representative") => "фио законн",
            (_, "address") => {
                "заявител клиент регистраци проживани жительств места почтов юридическ организаци"
            }
            (_, "email") => "заявител клиент адрес электронн почт",
            (_, "identity" | "identity_kind" | "series") => "заявител паспорт документ удостоверя личност",
            _ if name.starts_with("representative") => "номер",
            _ => "заявител клиент граждан организаци лица физическ юридическ номер",
        }
    }

    /// Returns the column that may stand for another one.
    pub(super) fn substitute(name: &str) -> &str {
        match name {
            "office" => "office_code",
            "service" => "service_code",
            "applicant" | "name" => "last_name",
            _ => name,
        }
    }

    /// Returns the columns by which a sheet is recognised as this table.
    pub(super) const fn required(self) -> &'static [&'static str] {
        match self {
            Self::Offices => &["code", "name"],
            Self::Staff => &["id", "role"],
            Self::Cases => &["old_number", "office", "accepted_on", "state"],
            Self::Bookings => &["office", "day"],
        }
    }

    /// Returns the title of the column that an API path such as `office.details.inn` belongs to.
    pub(super) fn column(self, path: &str) -> Option<&'static str> {
        let field = path.rsplit('.').find_map(|name| self.fields().iter().find(|field| field.name == name));
        field.map(|field| field.headers[0])
    }
}
