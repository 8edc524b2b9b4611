//! The entrance's page: the roles, what to try in each, and a sample visitor.

use crate::{demo::PASSWORD, fixtures};
use maud::{DOCTYPE, Html, html};
use okno_text::{Language, Role};

/// The id and role of a person, and what to try in Russian and in English.
type Suggestion = (&'static str, Role, &'static str, &'static str);

const STAFF: [Suggestion; 8] = [
    (
        fixtures::STORY_OFFICER,
        Role::Officer,
        "Начните здесь. Откройте окно, вызовите посетителя и примите заявление по образцу ниже. Потом откройте «Сегодня»: в каждой очереди работы есть дело.",
        "Start here. Open your window, call a visitor, and take an application with the sample below. Then open Today, where each queue of work has a case.",
    ),
    (
        fixtures::HEAD,
        Role::Head,
        "Посмотрите очередь и отчёты за месяц. Ответьте на жалобу и разберите спорный платёж Двойникова.",
        "See the queue and the month's reports. Answer the complaint, and settle the disputed payment of Двойников.",
    ),
    (
        fixtures::DIRECTOR,
        Role::Director,
        "Сравните два центра и постройте отчёт за прошлые недели.",
        "Compare the two centres, and chart a report of the past weeks.",
    ),
    (
        fixtures::ADMINISTRATOR,
        Role::Administrator,
        "Добавьте сотрудника, измените часы работы или срок услуги.",
        "Add an employee, or change the opening hours or a service's time limit.",
    ),
    (
        fixtures::CALL_OPERATOR,
        Role::CallOperator,
        "Найдите дела по паспорту 0000 000001 и запишите звонящего на приём.",
        "Find the cases of passport 0000 000001, and book a visit for the caller.",
    ),
    (
        fixtures::COURIER,
        Role::Courier,
        "Заберите реестр для Росреестра и отметьте, кто его принял.",
        "Pick up the register for the land registry, and record who took it.",
    ),
    (
        fixtures::AUTHORITY_CLERK,
        Role::Authority,
        "Подтвердите получение комплекта и внесите результат или отказ.",
        "Confirm that a set has arrived, and enter a result or a refusal.",
    ),
    (
        fixtures::SECURITY_OFFICER,
        Role::Security,
        "Найдите в журнале, кто входил и чьи дела открывал.",
        "Search the audit trail for who signed in, and whose cases they opened.",
    ),
];

/// The number from which the sample visitor's СНИЛС derives. No resident of the demo has it.
const SAMPLE_NUMBER: u32 = 777_777;

/// Returns the labels and values of a visitor who has never come, as a reception's fields take them.
fn sample_visitor(l: Language) -> [(&'static str, String); 9] {
    [
        (l.t("Паспорт", "Passport"), format!("0000 {SAMPLE_NUMBER}")),
        (l.t("Фамилия", "Last name"), "Новичкова".into()),
        (l.t("Имя", "First name"), "Алиса".into()),
        (l.t("Отчество", "Patronymic"), "Примеровна".into()),
        (l.t("Дата рождения", "Date of birth"), "12.04.1991".into()),
        (l.t("Место рождения", "Place of birth"), crate::residents::BIRTH_PLACE.into()),
        (l.t("Телефон", "Telephone"), "+7 900 000-00-00".into()),
        (l.t("СНИЛС", "Insurance number (SNILS)"), fixtures::snils(SAMPLE_NUMBER)),
        (l.t("Адрес", "Address"), "г. Вымышленск, ул. Тихая, д. 5, кв. 12".into()),
    ]
}

/// Returns the address, the browser's tab, the title and the suggestion of each place for visitors.
fn places(l: Language, home: &str, port: u16) -> [(String, &'static str, &'static str, &'static str); 4] {
    let tag = l.tag();
    [
        (
            format!("http://kiosk.localhost:{port}/{tag}/kiosk"),
            "kiosk",
            l.t("Терминал выдачи талонов", "Ticket kiosk"),
            l.t("Возьмите талон: он появится у специалиста.", "Take a ticket. The clerk sees it at once."),
        ),
        (
            format!("http://board.localhost:{port}/{tag}/board"),
            "board",
            l.t("Табло", "Hall board"),
            l.t(
                "Держите его рядом, когда вызываете посетителя.",
                "Keep it in view while you call a visitor.",
            ),
        ),
        (
            format!("{home}/public?lang={tag}"),
            "site",
            l.t("Сайт и запись на приём", "The public site and booking"),
            l.t(
                "Запишитесь на приём или проверьте дело по расписке.",
                "Book a visit, or check a case by its receipt.",
            ),
        ),
        (
            format!("{home}/open?lang={tag}"),
            "site",
            l.t("Открытые реестры", "Open registers"),
            l.t("Посмотрите, что видно без входа.", "See what anybody can read without signing in."),
        ),
    ]
}

/// Renders the page. `home` is the address of a node's pages, and `port` is the entrance's own.
pub fn render(l: Language, home: &str, port: u16) -> Html {
    let (tag, other, title) = (l.tag(), l.other().tag(), l.t("Okno: учебный МФЦ", "The Okno demo"));
    let people = fixtures::people();
    let name =
        |id: &str| people.iter().find(|person| person.person_id == id).map_or("", |person| &person.name);
    html! { (DOCTYPE) html lang=(tag) {
        head {
            meta charset="utf-8"; meta name="viewport" content="width=device-width"; title { (title) }
            style { (Html::from_already_escaped_const(include_str!("page.css"))) }
        }
        body {
            header { div {
                a href={ "/" (other) } lang=(other) { (l.t("English", "По-русски")) }
                h1 { (title) }
                p {
                    (l.t(
                        "Все люди и дела вымышлены. Ссылка выполняет вход; чтобы сменить роль, вернитесь сюда. Пароль у всех: ",
                        "All people and cases are made up. A link signs you in; come back here to change the role. Everybody's password is ",
                    ))
                    code { (PASSWORD) }
                }
            } }
            main {
                h2 { (l.t("Сотрудники", "Staff")) }
                ul.cards #staff { @for (id, role, ru, en) in STAFF {
                    li.first[role == Role::Officer] {
                        h3 { a href={ "/" (tag) "/" (id) } target="okno" { (role.title(l)) } }
                        small { span lang="ru" { (name(id)) } br; (l.t("вход: ", "signs in as ")) (id) }
                        p { (l.t(ru, en)) }
                    }
                } }
                h2 { (l.t("Образец посетителя: скопируйте в форму приёма", "A sample visitor to copy into the reception's form")) }
                dl #sample { @for (label, value) in sample_visitor(l) { div { dt { (label) } dd lang="ru" { (value) } } } }
                h2 { (l.t("Посетители", "Visitors")) }
                ul.cards { @for (address, tab, title, suggestion) in places(l, home, port) {
                    li { h3 { a href=(address) target=(tab) { (title) } } p { (suggestion) } }
                } }
            }
        }
    } }
}
