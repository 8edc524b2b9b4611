//! The properties of a service, arranged in the editor's pages. This one table drives the inputs, the
//! difference between editions and the links from errors. A key is the property's path in `okno.v1.Service`.

pub use okno_application::party::Label;

/// The values of a list of options, with their labels. A value of an enum is its number in the contract.
pub type Options = &'static [(&'static str, Label)];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Line,
    /// A long text without line breaks.
    Long,
    /// Several values, one per line.
    Lines,
    Flag,
    One(Options),
    Many(Options),
    Route,
    Authority,
    Offices,
    Situations,
    /// Several facts of the service's questions.
    Facts,
    /// Several of the service's documents.
    Documents,
    /// One of the service's roles.
    Role,
}

pub struct Property {
    pub key: &'static str,
    pub kind: Kind,
    pub label: Label,
    pub hint: Label,
}

/// Properties that are displayed together. Their keys start with `prefix`.
pub struct Group {
    pub title: Label,
    pub prefix: &'static str,
    pub properties: &'static [Property],
    /// True if the group is rarely needed, and therefore collapsed.
    pub folded: bool,
}

/// A list of entries, each with a generated code and a page of its own.
pub struct List {
    pub key: &'static str,
    pub title: Label,
    pub groups: &'static [Group],
    /// The values of a new entry.
    pub defaults: &'static [(&'static str, &'static str)],
}

/// One page of the editor.
pub struct Section {
    pub slug: &'static str,
    pub title: Label,
    pub groups: &'static [Group],
    pub lists: &'static [List],
}

/// Returns every property of the groups with its group and its full key.
pub fn keyed(groups: &'static [Group]) -> impl Iterator<Item = (&'static Group, &'static Property, String)> {
    groups.iter().flat_map(|group| {
        group.properties.iter().map(move |one| (group, one, format!("{}{}", group.prefix, one.key)))
    })
}

const fn plain(key: &'static str, kind: Kind, ru: &'static str, en: &'static str) -> Property {
    Property { key, kind, label: (ru, en), hint: ("", "") }
}

const fn line(key: &'static str, ru: &'static str, en: &'static str) -> Property {
    plain(key, Kind::Line, ru, en)
}

impl Property {
    const fn hint(self, ru: &'static str, en: &'static str) -> Self {
        Self { hint: (ru, en), ..self }
    }
}

const fn group(title: Label, prefix: &'static str, properties: &'static [Property]) -> Group {
    Group { title, prefix, properties, folded: false }
}

const fn folded(title: Label, prefix: &'static str, properties: &'static [Property]) -> Group {
    Group { title, prefix, properties, folded: true }
}

const DAYS: Options = &[("1", ("рабочие", "working")), ("2", ("календарные", "calendar"))];

const RECEIVERS: Options = &[
    ("1", ("Гражданин России", "Russian citizen")),
    ("2", ("Иностранец или лицо без гражданства", "Foreigner or stateless person")),
    ("3", ("Индивидуальный предприниматель", "Sole trader")),
    ("4", ("Юридическое лицо", "Legal entity")),
    ("5", ("Иностранная организация", "Foreign entity")),
];

const NEEDS: Options = &[
    ("1", ("обязателен", "required")),
    ("2", ("по обстоятельствам", "if it applies")),
    ("3", ("можно запросить в ведомстве", "can be requested from an authority")),
];

const PRESENTATIONS: Options = &[
    ("1", ("оригинал", "original")),
    ("2", ("копия", "copy")),
    ("3", ("оригинал и копия", "original and copy")),
    ("4", ("оригинал или копия", "original or copy")),
];

const SETS: Options = &[
    ("", ("если документ обязателен", "if the document is required")),
    ("required", ("всегда", "always")),
    ("with_scan", ("всегда, со сканом", "always, with a scan")),
    ("never", ("никогда", "never")),
];

const DAY_KIND: Property = plain("kind", Kind::One(DAYS), "Какие дни", "Kind of days");
const TERM: &[Property] = &[line("days", "Дней", "Days"), DAY_KIND];
const OPTIONAL_TERM: &[Property] =
    &[line("days", "Дней", "Days").hint("Пусто — срок не установлен", "Empty: there is no term"), DAY_KIND];

const SOURCE: &[Property] = &[
    plain("act", Kind::Long, "Правовой акт", "Legal act"),
    line("clause", "Статья или пункт", "Article or clause"),
    line("against", "По какому источнику сверено", "Checked against"),
    line("checked_on", "Дата сверки", "Checked on").hint("Пусто — сегодня", "Empty: today"),
    plain("verified", Kind::Flag, "Подтверждено текстом акта", "Verified against the act"),
];

const NAME: Property = plain("name.ru", Kind::Long, "Название", "Name");
const NAME_EN: Property = line("name.en", "Название по-английски", "Name in English");
const UNTITLED: Label = ("", "");
const GROUND: &[Group] = &[group(UNTITLED, "", &[NAME, NAME_EN])];

const NAMES: Section = Section {
    slug: "names",
    title: ("Название", "Names"),
    groups: &[
        group(
            UNTITLED,
            "",
            &[
                plain("name.ru", Kind::Long, "Полное название", "Full name"),
                line("short_name.ru", "Краткое название", "Short name").hint(
                    "Для списков и киоска. Пусто — полное",
                    "For lists and the kiosk. Empty: the full name",
                ),
                plain("synonyms", Kind::Lines, "Как услугу называют посетители", "What visitors call it"),
                plain("situations", Kind::Situations, "Жизненные ситуации", "Life situations").hint(
                    "Разделы сайта и терминала. Ничего не отмечено — по словам названия",
                    "Sections of the site and the kiosk. Nothing ticked: by the words of the name",
                ),
                plain("registry_ids", Kind::Lines, "Номера в федеральном реестре", "Federal registry ids"),
                line("parent", "Код основной услуги", "Code of the main service")
                    .hint("Только для варианта другой услуги", "Only for a variant of another service"),
                plain("active", Kind::Flag, "Приём открыт", "Applications are accepted"),
            ],
        ),
        folded(
            ("По-английски", "In English"),
            "",
            &[
                line("name.en", "Полное название", "Full name"),
                line("short_name.en", "Краткое название", "Short name"),
            ],
        ),
    ],
    lists: &[],
};

const PROVIDER: Section = Section {
    slug: "provider",
    title: ("Кто оказывает", "Provider"),
    groups: &[
        group(
            UNTITLED,
            "",
            &[
                plain("route", Kind::Route, "Маршрут", "Route"),
                plain(
                    "signed_decision",
                    Kind::Flag,
                    "Решение МФЦ должно быть подписано",
                    "The centre's decision must be signed",
                ),
                plain(
                    "electronic_result",
                    Kind::Flag,
                    "Заявитель может скачать подписанный результат",
                    "The applicant may download the signed result",
                ),
                line("result_kinds", "Результат — ответ на запрос", "The answer to a request is the result")
                    .hint(
                        "Коды видов сведений через запятую. Обычно пусто",
                        "Codes of data kinds between commas. Usually empty",
                    ),
                plain("authority", Kind::Authority, "Ведомство", "Authority"),
                line("department", "Подразделение ведомства", "Department"),
                line("ticket_group", "Буква талонов", "Ticket letter")
                    .hint("Одна русская буква, кроме У, С, Р и П", "One Russian letter except У, С, Р and П"),
            ],
        ),
        folded(
            ("Новое ведомство, если нужного нет в списке", "A new authority, if the list lacks it"),
            "authority.",
            &[NAME, line("short_name.ru", "Краткое название", "Short name"), NAME_EN],
        ),
        folded(
            ("Где принимают", "Where it is offered"),
            "",
            &[plain("offices", Kind::Offices, "Офисы", "Offices")
                .hint("Ничего не отмечено — во всех", "Nothing ticked: all offices")],
        ),
    ],
    lists: &[],
};

const TERMS: Section = Section {
    slug: "terms",
    title: ("Сроки", "Terms"),
    groups: &[
        group(("Срок оказания услуги", "Term of the service"), "execution.", TERM),
        folded(("Основание срока оказания", "Source of the service's term"), "source.", SOURCE),
        group(("Срок передачи дела в ведомство", "Term for passing the case on"), "transfer.", OPTIONAL_TERM),
        group(("Срок доставки результата в офис", "Term for delivering the result"), "delivery.", TERM),
        folded(("Основание срока доставки", "Source of the delivery term"), "delivery_source.", SOURCE),
        group(("Срок хранения результата", "Term for keeping the result"), "storage.term.", OPTIONAL_TERM),
        folded(("Основание срока хранения", "Source of the keeping term"), "storage.source.", SOURCE),
    ],
    lists: &[],
};

const PARTIES: Section = Section {
    slug: "parties",
    title: ("Заявители", "Applicants"),
    groups: &[group(
        UNTITLED,
        "",
        &[
            plain("receivers", Kind::Many(RECEIVERS), "Кто может обратиться", "Who may apply"),
            plain("representative", Kind::Flag, "Можно через представителя", "A representative may apply"),
        ],
    )],
    lists: &[List {
        key: "roles",
        title: ("Роли участников", "Roles of the parties"),
        groups: &[group(
            UNTITLED,
            "",
            &[
                NAME,
                NAME_EN,
                line("min", "Участников не меньше", "Fewest parties"),
                line("max", "Участников не больше", "Most parties")
                    .hint("Пусто — сколько угодно", "Empty: any number"),
            ],
        )],
        defaults: &[("min", "1")],
    }],
};

const DOCUMENTS: Section = Section {
    slug: "documents",
    title: ("Документы", "Documents"),
    groups: &[folded(
        ("Основание списка документов", "Source of the list of documents"),
        "documents_source.",
        SOURCE,
    )],
    lists: &[List {
        key: "documents",
        title: ("Документы заявителя", "The applicant's documents"),
        groups: &[group(
            UNTITLED,
            "",
            &[
                NAME,
                NAME_EN,
                plain("need", Kind::One(NEEDS), "Нужен ли", "Need"),
                plain("presentation", Kind::One(PRESENTATIONS), "В каком виде", "Form"),
                plain("returned", Kind::Flag, "Предъявляется и возвращается", "Shown and returned"),
                plain(
                    "set",
                    Kind::One(SETS),
                    "Входит в комплект для ведомства",
                    "Part of the authority's set",
                ),
            ],
        )],
        defaults: &[("need", "1"), ("presentation", "1")],
    }],
};

const FEE: Section = Section {
    slug: "fee",
    title: ("Пошлина", "Fee"),
    groups: &[
        group(
            UNTITLED,
            "fee.",
            &[
                line("kopecks", "Сумма, руб.", "Sum, roubles")
                    .hint("Пусто — услуга бесплатна", "Empty: the service is free"),
                line(
                    "legal_entity_kopecks",
                    "Сумма для юридических лиц, руб.",
                    "Sum for legal entities, roubles",
                )
                .hint("Пусто — та же", "Empty: the same"),
                line(
                    "assessed_above",
                    "Пошлину считает специалист, если сумма в заявлении выше, руб.",
                    "A clerk calculates the fee if a sum in the application exceeds, roubles",
                ),
                plain("name.ru", Kind::Long, "Назначение платежа", "Purpose of the payment"),
                line("name.en", "Назначение платежа по-английски", "Purpose in English"),
            ],
        ),
        folded(
            ("Реквизиты для квитанции", "Bank details for the payment document"),
            "fee.payee.",
            &[
                line("name", "Получатель", "Payee"),
                line("inn", "ИНН", "INN"),
                line("kpp", "КПП", "КПП"),
                line("account", "Счёт получателя", "Payee's account"),
                line("bank", "Банк", "Bank"),
                line("bik", "БИК", "БИК"),
                line("bank_account", "Счёт банка", "Bank's account"),
                line("kbk", "КБК", "КБК"),
                line("oktmo", "ОКТМО", "ОКТМО"),
            ],
        ),
    ],
    lists: &[List {
        key: "fee.exemptions",
        title: ("Льготы", "Exemptions"),
        groups: &[group(
            UNTITLED,
            "",
            &[
                NAME,
                NAME_EN,
                line("kopecks", "Остаётся заплатить, руб.", "Sum still due, roubles")
                    .hint("Пусто — полное освобождение", "Empty: nothing is due"),
            ],
        )],
        defaults: &[],
    }],
};

const COLLECTORS: Options = &[
    ("", ("как обычно", "as usual")),
    ("in_person", ("лично или законный представитель", "in person, or a parent or guardian")),
    ("anybody", ("также по доверенности", "also an attorney")),
];

const RULES: Section = Section {
slug: "rules",
title: ("Правила", "Rules"),
groups: &[],
lists: &[List {
key: "rules",
title: ("Правила (верхнее главнее)", "Rules (the upper one wins)"),
groups: &[group(UNTITLED, "", &[
NAME,
NAME_EN,
plain("when", Kind::Facts, "Когда", "When").hint(
"По каждому отмеченному вопросу должен подойти один из отмеченных ответов. Ничего не отмечено — всегда",
"For each ticked question, one of its ticked answers must hold. Nothing ticked: always",
),
plain("require", Kind::Documents, "Нужно принести", "Required documents"),
plain("waive", Kind::Documents, "Не нужно приносить", "Waived documents"),
line("fee_kopecks", "Пошлина, руб.", "Fee, roubles").hint("Пусто — обычная", "Empty: the usual one"),
plain("payer", Kind::Role, "Кто платит", "Who pays"),
plain("collect", Kind::One(COLLECTORS), "Кто получает результат", "Who collects the result"),
plain("requests", Kind::Lines, "Коды запросов, один из которых должен быть исполнен", "Codes of the requests of which one must be answered"),
])],
defaults: &[],
}],
};

const GROUNDS: Section = Section {
    slug: "grounds",
    title: ("Основания", "Grounds"),
    groups: &[],
    lists: &[
        List {
            key: "acceptance_grounds",
            title: ("Основания для отказа в приёме", "Grounds for refusing to accept"),
            groups: GROUND,
            defaults: &[],
        },
        List {
            key: "refusal_grounds",
            title: ("Основания для отказа в услуге", "Grounds for refusing the service"),
            groups: GROUND,
            defaults: &[],
        },
        List {
            key: "suspension_reasons",
            title: ("Основания для приостановления", "Grounds for suspension"),
            groups: &[
                group(UNTITLED, "", &[NAME, NAME_EN]),
                group(("Наибольший срок", "Longest suspension"), "longest.", OPTIONAL_TERM),
                folded(("Чем установлено", "Source"), "source.", SOURCE),
            ],
            defaults: &[],
        },
    ],
};

pub const SECTIONS: &[Section] = &[NAMES, PROVIDER, TERMS, PARTIES, DOCUMENTS, FEE, RULES, GROUNDS];
