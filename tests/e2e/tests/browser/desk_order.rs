//! The order of a real desk: a reader fills in, and the application is printed before it is accepted.

use super::{
    centre, home, officer,
    reception::{fill_all, find_service, stored},
};
use crate::support::centre::cases;
use okno_client::v1;
use okno_e2e::{
    accounts,
    browser::{Browser, key},
    cluster::Cluster,
    desk, people, queue,
    rig::Rig,
};

/// The lines of the made-up passport 0000 000045 of Образцова Анна Петровна, born on 03.02.1981 and issued by 420-001.
const ZONE: [&str; 2] =
    ["PNRUSOBRAZCOVA<<ANNA<PETROVNA<<<<<<<<<<<<<<<", "0000000457RUS8102036F<<<<<<<0010310420001<20"];
const ISSUER: &str = "Отделом внутренних дел Образцового района";

/// Saves a screenshot if `OKNO_SHOTS` names a folder.
async fn shot(browser: &Browser, name: &str) {
    if let Some(folder) = std::env::var_os("OKNO_SHOTS") {
        let path = std::path::Path::new(&folder).join(format!("reception-{name}.png"));
        std::fs::write(path, browser.client.screenshot().await.expect("a picture")).expect("a folder");
    }
}

async fn begin(cluster: &Cluster, clerk: &Browser, words: &str, service: &str) {
    clerk.go(&format!("{}/reception", home(cluster, 1))).await;
    find_service(clerk, words, service).await;
}

/// Goes on from the application through the documents to the check.
async fn to_check(clerk: &Browser) {
    clerk.press("Дальше: документы").await;
    clerk.press("Дальше: проверка").await;
    clerk.see("#accept", "").await;
}

/// Counts what a clerk does with the keyboard alone.
struct Counted<'a> {
    clerk: &'a Browser,
    keys: usize,
    typed: usize,
    pages: Vec<String>,
}

impl Counted<'_> {
    /// Presses a key, and waits for what it leads to.
    async fn key(&mut self, key: impl Into<String>, then: &str) {
        self.clerk.keys(key).await;
        self.clerk.see(then, "").await;
        self.keys += 1;
        self.pages.push(self.clerk.path().await);
        self.pages.dedup();
    }

    async fn text(&mut self, text: &str) {
        self.clerk.keys(text).await;
        self.typed += text.chars().count();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_commonest_reception_needs_few_keys_and_is_printed_before_it_is_accepted() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let mut earlier = people::person(1);
    let passport = earlier.identity.as_mut().expect("a passport");
    (passport.issuer_code, passport.issued_by) = ("420-001".into(), ISSUER.into());
    let applicants =
        vec![v1::Applicant { kind: Some(v1::applicant::Kind::Person(earlier)), ..Default::default() }];
    // Nobody has checked what a portal's draft says.
    let order = v1::OpenCaseRequest { applicants: applicants.clone(), ..desk::open(people::QUIET_OFFICE, 1) };
    cluster.desk("portal", "region").call(order).await.expect("a draft");
    let issuer = v1::FindIssuerRequest { code: "420-001".into(), ..Default::default() };
    assert_eq!(cluster.officer().call(issuer).await.expect("an answer").name, "");

    cluster
        .officer()
        .call(v1::OpenCaseRequest { applicants, ..desk::open(people::QUIET_OFFICE, 1) })
        .await
        .expect("a case");
    cluster
        .desk("kiosk", "hall-tikhaya")
        .take_ticket(people::QUIET_OFFICE, "mvd.passport")
        .await
        .expect("a ticket");
    let clerk = officer(&cluster, 1, 1).await;
    clerk.keys(key::F8).await;
    clerk.see("#strip [data-key=F2]", "").await;
    clerk.count_prints().await;

    let mut desk = Counted { clerk: &clerk, keys: 0, typed: 0, pages: vec![clerk.path().await] };
    desk.key(key::F2, "#strip .ticket[data-state=called]").await;
    desk.key(key::F8, "[name=document]:focus").await;
    clerk.keys(format!("{}{}{}{}", ZONE[0], key::ENTER, ZONE[1], key::ENTER)).await;
    clerk.see("[name=names_checked]:focus", "").await;
    // A browser's toolbars leave 881 of the screen's 1024 lines. The headless shell has no toolbars.
    let fits = "const bottom = (name) => document.querySelector(`#applicant ${name}`).getBoundingClientRect().bottom;
        const bar = document.querySelector('#applicant .onward').offsetHeight;
        return bottom('[name=email]') + scrollY + bar <= 881 && bottom('.onward') <= innerHeight + 1";
    shot(&clerk, "applicant").await;
    clerk.until("the fields and the next button within 1280×1024", fits, Vec::new()).await;
    clerk.is_accessible().await;
    desk.key(key::ENTER, "[name=birth_place]:focus").await;
    desk.text("г. Примерск").await;
    desk.key(key::ENTER, "[name=phone]:focus").await;
    desk.text("9000000045").await;
    desk.key(key::ENTER, "[name=address]:focus").await;
    desk.text("Примерск, Образцовая 7-12").await;
    desk.key(key::CTRL_ENTER, "[name='a.reason']:focus").await;
    desk.key(key::DOWN, "#application").await;
    desk.key(key::CTRL_ENTER, "[name=fee_reference]:focus").await;
    desk.text("18800000000000000017").await;
    desk.key(key::ENTER, "[name=fee_checked]:focus").await;
    desk.key(" ", "[name=fee_checked]:checked").await;
    shot(&clerk, "documents").await;
    desk.key(key::CTRL_ENTER, "#accept button:focus").await;
    desk.key(key::F7, "iframe.sheet").await;
    clerk.has_printed(1).await;
    shot(&clerk, "check").await;
    let printed = clerk.printed_text().await;
    assert!(
        printed.contains(ISSUER)
            && printed.contains("Достижение 20 или 45 лет")
            && !printed.contains("Заявление (оригинал"),
        "{printed}"
    );
    assert!(cases(&cluster).await.iter().all(|case| case.state() == v1::CaseState::Draft));
    desk.key(key::ENTER, ".after").await;
    clerk.has_printed(2).await;
    shot(&clerk, "receipt").await;
    assert!(clerk.printed_text().await.contains("оплачено"));
    let (case, answers) = stored(&cluster, &clerk).await;
    desk.key(key::F10, "#strip [data-key=F2]").await;

    println!("{} keys, {} characters, pages {:?}", desk.keys, desk.typed, desk.pages);
    assert!(
        desk.keys <= 15 && desk.typed <= 80 && desk.pages[1..].len() <= 6,
        "{} keys, {} characters, {:?}",
        desk.keys,
        desk.typed,
        desk.pages
    );
    let Some(v1::applicant::Kind::Person(person)) = &case.applicants[0].kind else { panic!("{case:?}") };
    let (name, passport) =
        (person.name.clone().expect("a name"), person.identity.clone().expect("a passport"));
    assert_eq!(
        [name.last_name, name.middle_name, person.birth_date.clone()],
        ["Образцова", "Петровна", "1981-02-03"]
    );
    assert_eq!(
        [passport.series, passport.number, passport.issued_on, passport.issued_by],
        ["0000", "000045", "2001-03-10", ISSUER]
    );
    assert_eq!((&answers["address"]["house"], &answers["address"]["flat"]), (&"7".into(), &"12".into()));
    let fee = case.fee.expect("a fee");
    assert_eq!(
        (fee.status(), fee.paid_kopecks, cases(&cluster).await.len()),
        (v1::FeeStatus::Paid, 30_000, 3)
    );

    // A new passport of the same person gets nothing of the old one, and a wrong check digit is named.
    begin(&cluster, &clerk, "поменять паспорт", "mvd.passport").await;
    clerk.fill("document", &ZONE.concat().replace("0457", "0467")).await;
    clerk.see("#known .note", "онтрольн").await;
    fill_all(&clerk, &[("document", "0000 000099"), ("snils", &people::person(1).snils)]).await;
    clerk.see("[name=last_name].filled", "").await;
    assert_eq!([clerk.value("issued_by").await, clerk.value("issuer_code").await], ["", ""]);
    clerk.fill("issuer_code", "420001").await;
    clerk.see("[name=issued_by].filled", "").await;
    assert_eq!(clerk.value("issued_by").await, ISSUER);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_portal_account_closes_only_on_the_answer_of_esia() {
    let (cluster, _rig) = Rig::start(1).await;
    accounts::open(&cluster, people::OFFICER).await;
    let (person_id, snils) = (people::OFFICER.into(), "12345678964".into());
    cluster.admin().call(v1::PutSignatoryRequest { meta: None, person_id, snils }).await.expect("a СНИЛС");

    let clerk = officer(&cluster, 1, 1).await;
    begin(&cluster, &clerk, "забыл пароль", "portal.account").await;
    let person = [
        ("document", "0000 000001"),
        ("issued_on", "03.02.2025"),
        ("snils", "112-233-445 95"),
        ("last_name", "Образцова"),
        ("first_name", "Анна"),
        ("birth_date", "02.01.1990"),
        ("phone", "9000000001"),
    ];
    fill_all(&clerk, &person).await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.choose("a.action", "restore").await;
    to_check(&clerk).await;
    clerk.press("Напечатать заявление и согласие").await;
    clerk.see("iframe.sheet", "").await;

    let case_id = cases(&cluster).await[0].case_id.clone();
    let step = Some(v1::advance_case_request::Step::CompleteOnTheSpot(Default::default()));
    let early = cluster.officer().call(v1::AdvanceCaseRequest { meta: None, case_id, step }).await;
    assert!(format!("{:?}", early.expect_err("nothing went to ESIA")).contains("ASK_UNSATISFIED"));

    clerk.press("Отправить запрос").await;
    clerk.see("#exchange .good", "Доступ восстановлен").await;
    shot(&clerk, "esia").await;

    // The answer does not count for a telephone that was not sent.
    for (phone, offer) in [("9000000002", "Отправить запрос"), ("9000000001", "Оказать услугу")]
    {
        clerk.click("#answers .change").await;
        clerk.fill("a.phone", phone).await;
        to_check(&clerk).await;
        clerk.see("#accept button", offer).await;
    }
    clerk.press("Оказать услугу").await;
    let (case, _) = stored(&cluster, &clerk).await;
    assert_eq!((case.state(), case.interagency_requests.len()), (v1::CaseState::Issued, 1));
    assert!(case.reference.contains("Доступ восстановлен"), "{}", case.reference);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_page_has_one_main_button_in_view_and_errors_link_to_their_fields() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let clerk = officer(&cluster, 1, 1).await;
    let leads_with = async |label: &str| {
        let script = "scrollTo(0, 0);
            const main = [...document.querySelectorAll('button, .button')].filter((one) =>
                one.offsetParent && getComputedStyle(one).color === 'rgb(255, 255, 255)' && !one.closest('header, details:not([open])'));
            return main.length === 1 && main[0].textContent.includes(arguments[0]) && main[0].getBoundingClientRect().bottom <= innerHeight";
        clerk.until(&format!("only the main button {label}"), script, vec![label.into()]).await;
    };
    clerk.go(&format!("{}/desk", home(&cluster, 1))).await;
    leads_with("Открыть окно").await;
    clerk.press("Открыть окно").await;
    leads_with("Вызвать следующего").await;

    begin(&cluster, &clerk, "Государственная регистрация прав", people::SERVICE).await;
    fill_all(&clerk, &[("document", "0000 000017"), ("last_name", "Образцова"), ("first_name", "Анна")])
        .await;
    fill_all(&clerk, &[("birth_date", "31.02.1990"), ("phone", "нет такого")]).await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#trouble a", "Дата рождения").await;
    shot(&clerk, "errors").await;
    clerk.is_accessible().await;
    clerk.click("#trouble [data-field=phone] a").await;
    clerk
        .until("the focus in the telephone", "return document.activeElement.name === 'phone'", Vec::new())
        .await;
    fill_all(&clerk, &[("birth_date", "02.01.1990"), ("phone", "9000000001")]).await;
    clerk.keys(key::CTRL_ENTER).await;
    super::reception::fill_application(&clerk).await;
    clerk.press("Дальше: проверка").await;
    leads_with("Принять документы").await;
    shot(&clerk, "review").await;
    clerk.click("#accept button").await;
    leads_with("Напечатать расписку").await;
    shot(&clerk, "receipt").await;
}
