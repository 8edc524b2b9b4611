//! Tables whose headers, rows and values invite a wrong guess. The named files are in `tests/e2e/data/imports`.

use super::*;
use crate::{Certainty, Halt, Mapping, Mode, tests::sample};
use okno_proto::v1;
use rand::{Rng as _, SeedableRng as _, seq::SliceRandom as _};

const CASE: &str = "Номер дела;Офис;Услуга;Дата приёма;Состояние;Срок;Заявитель";
const ROW: &str = "П-1;tikhaya;fns.inn;14.12.2026;принято;20.01.2027;Образцов Иван Петрович";

fn mapped(table: Table, bytes: &[u8], mapping: &str) -> Result<Plan, Halt> {
    let mut known = Known::default();
    for code in ["tikhaya", "second"] {
        known.add_office(v1::Office { code: code.into(), utc_offset_minutes: 420, ..Default::default() });
    }
    known.add_service(&v1::ServiceSummary { code: "fns.inn".into(), ..Default::default() });
    Plan::of_upload(table, bytes, &known, &Mapping::parse(mapping.as_bytes()).unwrap(), Mode::Import)
}

/// Describes each stored row as `title=value;`, each rejected one as `!row`, and adds all messages.
fn told(plan: &Plan) -> String {
    let preview = &plan.reading().preview;
    let row = |at: usize| {
        String::from_iter(preview.iter().map(|(title, values)| format!("{title}={};", values[at])))
    };
    let rows = (0..plan.rows.len().min(5)).map(row);
    let lines = plan.report.lines.iter().map(|line| {
        let messages = Vec::from_iter(line.messages.iter().map(|one| one.ru.as_str())).join(". ");
        format!("{}{} {messages}", if line.fate == Fate::Rejected { "!" } else { "#" }, line.row)
    });
    Vec::from_iter(rows.chain(lines).chain(plan.report.notes.iter().map(|one| one.ru.clone()))).join("\n")
}

/// Checks the number of stored rows, and texts that must appear or, after a `¬`, must not.
fn check(table: Table, input: &str, stored: usize, expected: &[&str]) -> Vec<String> {
    let bytes = if input.contains('\n') { input.into() } else { sample(input) };
    let (text, count) = mapped(table, &bytes, "")
        .map_or_else(|halt| (halt.message.ru, 0), |plan| (told(&plan), plan.rows.len()));
    let is_met = |one: &&&str| {
        one.strip_prefix('¬').map_or_else(|| text.contains(**one), |absent| !text.contains(absent))
    };
    let unmet: Vec<_> = expected.iter().filter(|one| !is_met(one)).collect();
    Vec::from_iter(
        (count != stored || !unmet.is_empty())
            .then(|| format!("{input}: {count} rows, {unmet:?} in\n{text}\n")),
    )
}

#[test]
fn names_are_split_as_meant_and_an_export_keeps_their_parts() {
    let names = |bytes: &[u8]| format!("{:?}", mapped(Table::Cases, bytes, "").unwrap().rows);
    let name = |last: &str, first: &str| format!("last_name: {last:?}, first_name: {first:?}");
    let read = names(
        include_str!("../../../../tests/inputs/t3-names.csv")
            .replace("rosreestr.rights", "fns.inn")
            .as_bytes(),
    );
    for words in [
        name("Ден", "Олег"),
        name("Пробный", "Олег"),
        name("Пробная", "Анна Мария"),
        name("Неизвестный", "Олег"),
        "LegalEntity { name: \"Казначейство".into(),
    ] {
        assert!(read.contains(&words), "{words} in {read}");
    }

    for (typed, words) in [("Ао Мин Ли", name("Ао", "Мин")), ("АО Мин Ли", "LegalEntity".into())]
    {
        let read = names(format!("{CASE}\n{}", ROW.replace("Образцов Иван Петрович", typed)).as_bytes());
        assert!(read.contains(&words), "{words} in {read}");
    }

    let (mut export, all) = (
        Export::template(Table::Cases),
        [("Образцов", "Иван"), ("Гарсия Лопес", "Хуан"), ("Ли", "Ильич"), ("Пробная", "Анна Мария")],
    );
    for (last, first) in all {
        let name =
            Some(v1::PersonName { last_name: last.into(), first_name: first.into(), ..Default::default() });
        let mut cells = applicant::write(v1::Applicant {
            kind: Some(v1::applicant::Kind::Person(v1::Person { name, ..Default::default() })),
            role: String::new(),
        });
        cells.extend(
            [
                ("old_number", last),
                ("office", "tikhaya"),
                ("service", "fns.inn"),
                ("accepted_on", "14.12.2026"),
                ("state", "принято"),
            ]
            .map(|(name, text)| (name, text.to_owned())),
        );
        export.add(cells);
    }
    let read = names(&export.to_bytes(FileFormat::Csv).unwrap());
    assert!(all.iter().all(|(last, first)| read.contains(&name(last, first))), "{read}");
}

#[test]
fn each_sample_gives_its_right_result() {
    use Table::{Bookings, Cases, Offices};
    let applicant = "Заявитель=Образцов Иван Петрович;";
    let samples: &[(Table, &str, usize, &[&str])] = &[
        (Cases, "a1-representative.csv", 1, &[applicant, "Представитель=Примерова Анна;", "¬;СНИЛС="]),
        (Cases, "a2-user-name.csv", 1, &[applicant, "не переносятся: «Имя пользователя»"]),
        (
            Cases,
            "a3-authority-inn.csv",
            1,
            &["=физическое лицо;", "СНИЛС=112-233-445 95;", "рождения=03.02.1990;", "¬Адрес=", "¬ИНН="],
        ),
        (
            Cases,
            "a4-two-row-header.xlsx",
            1,
            &[applicant, "СНИЛС=112-233-445 95;", "«Принял / ФИО» → «Сотрудник»"],
        ),
        (Cases, "a5-passport-number.csv", 1, &["Номер дела=П-6;", "Серия и номер=0000 123458;"]),
        (Bookings, "a6-time-created.csv", 1, &["Дата=17.03.2027;Время=10:00;"]),
        (Offices, "a7-offices.csv", 1, &["Название=МФЦ на Садовой;", "Адрес=ул. Садовая, 1;"]),
        (Cases, "d1-two-tables.csv", 3, &["Телефон=89000000001;"]),
        (Cases, "d2-other-order.csv", 2, &["¬Заявитель=Примерова"]),
        (Cases, "d3-continued-sheet.xlsx", 1, &["!1 Над строкой нет заголовка", "!2 Над"]),
        (Cases, "d4-hidden.xlsx", 4, &["строки скрыты, но тоже прочитаны: 3", "Старое: Лист скрыт"]),
        (Cases, "d5-no-header.csv", 0, &["!2 Есть значение в столбце H"]),
        (Bookings, "d6-cancelled.csv", 0, &["!2 Статус «Отменена»"]),
        (
            Cases,
            "e1-people.csv",
            5,
            &[
                "Другие заявители=Образцова Анна Ильинична;",
                "¬Заявитель=Иван",
                "района;Вид заявителя=юридическое лицо;",
                "¬иностранный",
                "!6 Дата рождения «3/4/1990»: непонятно",
                "#7 Дата рождения: нулевая дата",
            ],
        ),
        (
            Cases,
            "e2-null.csv",
            2,
            &["Заявитель=Образцов Иван;Вид заявителя=физическое лицо;", "¬NULL", "¬\\N"],
        ),
        (
            Cases,
            "e3-dropped.csv",
            2,
            &[
                "СНИЛС «112-233-445 95»: не переносится",
                "«0000 123456»: не",
                "«03.02.1990»: не",
                "#3 ИНН «990000000362»: не",
            ],
        ),
        (
            Cases,
            "e4-formats.xls",
            1,
            &["Номер дела=000223;", "=0301 012345;", "!3 Номер дела «2026-12-01»: редактор"],
        ),
        (Cases, "e5-1904.xlsx", 2, &["М-2;Офис=tikhaya;Код услуги=fns.inn;Дата приёма=14.12.2026;"]),
        (Bookings, "e6-times.csv", 2, &["Время=13:30;", "Время=14:30;"]),
        (Offices, "e7-zones.csv", 3, &["«+4»: понят как сдвиг от UTC", "знак обратный", "Телефон=122;"]),
        (
            Cases,
            "g1-other-headers.csv",
            1,
            &["Номер дела=ПВД-1;Офис=tikhaya;", "14.12.2026;Состояние=готово к выдаче;", applicant],
        ),
        (
            Cases,
            "g2-database-values.csv",
            3,
            &["Т-1;Офис=tikhaya;Код услуги=fns.inn;Дата приёма=14.12.2026;"],
        ),
        (Cases, "g3-html.xls", 0, &["HTML"]),
    ];
    let failures = Vec::from_iter(
        samples.iter().flat_map(|(table, name, stored, expected)| check(*table, name, *stored, expected)),
    );
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn the_neighbours_of_the_samples_are_read_alike() {
    use Table::{Bookings, Cases, Offices, Staff};
    let more = |headers: &str, cells: &str| format!("{CASE};{headers}\n{ROW};{cells}");
    let visit = |day: &str, time: &str| format!("Офис;Дата;Время\ntikhaya;{day};{time}");
    let inputs: &[(Table, String, usize, &[&str])] = &[
        (Cases, more("Телефон сотрудника;Дата рождения ребёнка;Адрес доставки", "89000000001;01.02.2020;Склад"), 1, &["¬Телефон=", "¬рождения=", "¬Адрес="]),
        (Cases, more("Заявитель: телефон;Адрес электронной почты", "89000000001;a@example.test"), 1, &["Телефон=8900", "почта=a@", "¬ПРОВЕРЬТЕ"]),
        (Cases, more("Телефон домашний", "89000000001"), 1, &["Телефон=8900", "ПРОВЕРЬТЕ"]),
        (Cases, more("Телефон подтверждён", "да"), 1, &["¬Телефон="]),
        (Cases, more("Адрес регистрации;Адрес проживания", "Примерск;Образцово"), 0, &["претендуют"]),
        (Cases, more("Адрес регистрации;Адрес проживания", "Примерск;Примерск"), 1, &["Адрес=Примерск;"]),
        (Cases, more("Адрес;Адрес проживания", "Примерск;Образцово"), 1, &["Адрес=Примерск;", "подходит и другой"]),
(Cases, more("Хранить до", "01.02.2027"), 1, &["в этом состоянии не переносится"]),
        (Cases, format!(";{CASE}\n0;{ROW}"), 1, &["не переносятся: «[A]»"]),
        (Cases, format!("{ROW}\n{CASE}\n{}", ROW.replace("П-1", "П-2")), 1, &["!1 Над строкой"]),
        (Cases, format!("Реестр дел;;;;Выгрузил администратор\n{CASE}\n{ROW}\n\nВторой офис\n{CASE}\n{}", ROW.replace("П-1", "П-2")), 2, &["¬!"]),
        (Cases, format!(";;;;;;;Представитель;\n{CASE};ФИО;СНИЛС\n{ROW};Примерова Анна;112-233-445 95"), 1, &["Представитель=Примерова Анна;", "¬;СНИЛС="]),
        (Cases, format!("{CASE}\n{}", ROW.replace("14.12.2026", "2026-12-14T20:30:00Z")), 1, &["приёма=15.12.2026;"]),
        (Bookings, visit("16.03.2027", "10:00-10:15"), 1, &["Время=10:00;"]),
        (Cases, more("ФИО ребёнка;Дата рождения;СНИЛС заявителя", "Образцова Анна;01.11.2026;112-233-445 95"), 1, &["«Дата рождения», хотя стоит после", "¬«СНИЛС», хотя"]),
        (Cases, format!("НомерДела;Подразделение;Услуга;ДатаПриема;Этап;Срок;Заявитель\n{}", ROW.replace("принято", "готово")), 1, &["Дата состояния: не указана"]),
        (Cases, format!("{CASE}\n{}", ROW.replace("Образцов Иван Петрович", "Заявитель не указан")), 0, &["не заполнено"]),
        (Staff, "Логин;ФИО;Роль;Статус;is_blocked\na;А;курьер;Отключен;f\nb;Б;курьер;Стажёр;f\nc;В;курьер;;t\nd;Г (уволена);курьер;;".into(), 1, &["#3 Статус «Стажёр»: ПРОВЕРЬТЕ"]),
        (Bookings, visit("16.03.2027", "10:00"), 1, &["не свободное ли"]),
        (Bookings, visit("16.03.2027", "12:30 AM"), 1, &["Время=00:30;"]),
        (Bookings, visit("2027-03-16 22:00:00+03", ""), 1, &["Дата=17.03.2027;Время=02:00;"]),
        (Bookings, visit("16.03.2027", "2:30 вечера"), 0, &["нужно время"]),
        (Offices, "Код;Название;Пояс;Телефон\nMFC.01;Первый;МСК;8 900 000-00-01, 8 900 000-00-02".into(), 1, &["Телефон=8 900 000-00-01;", "только первый", "офису с сервером"]),
        (Staff, "Логин;ФИО;Роль;Офис;Дата увольнения\na;Первая;специалист;tikhaya;\na;Первая;специалист;second;\nb;Вторая;специалист;tikhaya;01.02.2020".into(), 1, &["Офисы=tikhaya; second;", "!4 "]),
    ];
    let failures = Vec::from_iter(
        inputs.iter().flat_map(|(table, text, stored, expected)| check(*table, text, *stored, expected)),
    );
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_mapping_explains_an_unfamiliar_table() {
    let table = format!(
        "Шифр;Точка;Предмет;Когда;Фаза;До;Кто\n{}\n{}",
        ROW.replace("принято", "В работе"),
        ROW.replace("принято", "Дубль")
    );
    let halt = mapped(Table::Cases, table.as_bytes(), "").unwrap_err();
    let mut mapping = halt.reading.mapping(&Mapping::default());
    for (header, target) in table.lines().next().unwrap().split(';').zip(CASE.split(';')) {
        assert_eq!(mapping.columns.insert(header.into(), target.into()).as_deref(), Some("-"));
    }
    let saved = mapped(Table::Cases, table.as_bytes(), &mapping.to_toml())
        .unwrap()
        .reading()
        .mapping(&mapping)
        .to_toml();
    let saved = saved
        .replace("\"В работе\" = \"?\"", "\"В работе\" = \"в ведомстве\"")
        .replace("\"Дубль\" = \"?\"", "\"Дубль\" = \"-\"");
    let plan = mapped(Table::Cases, table.as_bytes(), &saved).unwrap();
    assert!(
        told(&plan).contains("Состояние=передано в ведомство;") && plan.report.count(Fate::Ignored) == 1,
        "{}",
        told(&plan)
    );
    assert!(
        mapped(Table::Cases, table.as_bytes(), "columns = { \"Кто\" = \"Никто\" }")
            .unwrap_err()
            .message
            .ru
            .contains("«Никто»")
    );
}

/// Each column: the headers that people give it, and its value in a row.
const COLUMNS: [(&[&str], &str); 11] = [
    (
        &[
            "Номер дела",
            "Рег. №",
            "№ заявления",
            "Номер обращения",
            "Номер дела в АИС",
            "Регистрационный номер",
        ],
        "П-%",
    ),
    (&["Офис", "МФЦ", "Наименование МФЦ", "Филиал", "Код МФЦ"], "tikhaya"),
    (&["Услуга", "Наименование услуги", "Код услуги", "Наименование государственной услуги"], "fns.inn"),
    (&["Дата приёма", "Дата регистрации", "Дата подачи заявления", "Дата приёма документов"], "1%.12.2026"),
    (&["Состояние", "Статус", "Текущий статус", "Статус дела"], "принято"),
    (&["Срок", "Срок исполнения", "Плановая дата выдачи", "Контрольный срок"], "2%.01.2027"),
    (&["Заявитель", "ФИО", "ФИО заявителя", "Ф.И.О.", "Фамилия, имя, отчество"], "Образцов Иван Петрович"),
    (&["СНИЛС", "СНИЛС заявителя", "Заявитель.СНИЛС"], "112-233-445 95"),
    (&["Телефон", "Контактный телефон", "Тел.", "Номер телефона заявителя"], "8900000000%"),
    (&["Адрес", "Адрес регистрации", "Адрес места жительства"], "Примерск, %"),
    (&["Дата рождения", "Дата рождения заявителя"], "0%.02.1990"),
];
/// Columns about other subjects, and then the rivals of real ones.
const DECOYS: [(&str, &str); 16] = [
    ("Имя пользователя", "operator"),
    ("ИНН ведомства", "9900000024"),
    ("Адрес объекта", "Склад"),
    ("Телефон МФЦ", "89000000099"),
    ("ФИО ребёнка", "Образцова Анна"),
    ("Дата рождения ребёнка", "01.01.2020"),
    ("СНИЛС супруга", "999-000-017 23"),
    ("Номер талона", "А17"),
    ("Статус оплаты", "готово"),
    ("Срок действия паспорта", "01.01.2030"),
    ("Офис выдачи", "second"),
    ("Дата выдачи паспорта", "01.01.2010"),
    ("Номер", "7"),
    ("Дата создания", "01.12.2026"),
    ("Адрес проживания", "Образцово"),
    ("Дата обращения", "02.12.2026"),
];

#[test]
fn shuffled_renamed_and_decoy_columns_give_the_same_records_or_stop() {
    let table = |columns: &[(&str, &str)]| {
        let row = |number: u8| {
            Vec::from_iter(columns.iter().map(|(_, value)| value.replace('%', &number.to_string()))).join(";")
        };
        format!(
            "{}\n{}",
            Vec::from_iter(columns.iter().map(|(header, _)| *header)).join(";"),
            [1, 2, 3].map(row).join("\n")
        )
    };
    let right =
        mapped(Table::Cases, table(&COLUMNS.map(|(headers, value)| (headers[0], value))).as_bytes(), "")
            .unwrap()
            .rows;
    assert_eq!(right.len(), 3);
    let mut stopped = 0;
    for seed in 0..300 {
        let mut random = rand::rngs::StdRng::seed_from_u64(seed);
        let mut columns =
            COLUMNS.map(|(headers, value)| (*headers.choose(&mut random).unwrap(), value)).to_vec();
        let decoys = DECOYS.iter().filter(|_| seed % 3 > 0 && random.gen_bool(0.25));
        columns.extend(decoys.collect::<Vec<_>>());
        columns.shuffle(&mut random);
        let text = table(&columns);
        match mapped(Table::Cases, text.as_bytes(), "") {
            Ok(plan) => assert!(plan.rows == right, "{text}\n{}", told(&plan)),
            Err(halt) => {
                assert!(
                    columns.len() > COLUMNS.len() && halt.reading.with(Certainty::Contested).count() > 1,
                    "{text}: {halt:?}"
                );
                stopped += 1;
            }
        }
    }
    assert!((1..150).contains(&stopped), "{stopped}");
}
