//! The order of a real desk: a reader fills in, the application is printed before it is accepted, and mistakes leave true records.

use super::{
    at_window, centre, home, officer,
    reception::{fill_all, find_service, stored},
};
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
pub async fn shot(browser: &Browser, name: &str) {
    if let Some(folder) = std::env::var_os("OKNO_SHOTS") {
        let path = std::path::Path::new(&folder).join(format!("reception-{name}.png"));
        std::fs::write(path, browser.client.screenshot().await.expect("a picture")).expect("a folder");
    }
}

async fn cases(cluster: &Cluster) -> Vec<v1::CaseSummary> {
    let by = v1::case_filter::By::Office(v1::case_filter::OfficeFilter {
        office: people::QUIET_OFFICE.into(),
        state: 0,
    });
    let request =
        v1::ListCasesRequest { filter: Some(v1::CaseFilter { by: Some(by) }), ..Default::default() };
    cluster.officer().call(request).await.expect("a list").cases.clone()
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
        (v1::FeeStatus::Paid, 30_000, 2)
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
async fn a_lost_passport_is_parked_corrected_and_owes_the_same_everywhere() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let (clerk, home) = (officer(&cluster, 1, 1).await, home(&cluster, 1));
    begin(&cluster, &clerk, "поменять паспорт", "mvd.passport").await;
    clerk.fill("last_name", "Примерова").await;
    clerk.press("Отложить приём").await;
    clerk.press("Примерова").await;

    // Two clerks open the parked reception. The slower one is told, and loses nothing.
    let colleague = at_window(&cluster, 1, 2, people::HEAD).await;
    colleague.go(&format!("{home}/reception/parked")).await;
    colleague.press("Примерова").await;
    colleague.click("[type=checkbox][name=undocumented]").await;
    fill_all(
        &colleague,
        &[("birth_date", "01.02.1990"), ("birth_place", "г. Первоместо"), ("address", "Примерск")],
    )
    .await;
    colleague.keys(key::CTRL_ENTER).await;
    colleague.see("#application", "").await;
    clerk.fill("first_name", "Вера").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#trouble", "изменил коллега").await;
    assert_eq!(clerk.value("first_name").await, "Вера");
    drop(clerk);

    let clerk = colleague;
    clerk.count_prints().await;
    clerk.choose("a.reason", "lost").await;
    clerk.fill("a.loss", "Уронила в реку").await;
    clerk.press("Дальше: документы").await;
    clerk.see("#paying legend", "500,00").await;
    clerk.see_not("[name='doc.passport.form']").await;
    clerk.click("[type=checkbox][name='doc.photo.taken']").await;
    fill_all(&clerk, &[("fee_reference", "777"), ("fee_paid", "2000")]).await;
    clerk.press("Дальше: проверка").await;
    clerk.press("Напечатать заявление и согласие").await;
    clerk.has_printed(1).await;

    // The applicant finds a mistake while reading.
    clerk.click("#answers .change").await;
    clerk.fill("a.birth_place", "г. Второместо").await;
    to_check(&clerk).await;
    clerk.see("#serious", "После печати данные изменились").await;
    clerk.is_accessible().await;
    shot(&clerk, "warnings").await;
    clerk.press("Напечатать заявление и согласие").await;
    clerk.has_printed(2).await;
    clerk.see_not("#serious").await;
    clerk.click("#accept button").await;
    let (case, answers) = stored(&cluster, &clerk).await;
    assert_eq!((answers["birth_place"].as_str(), cases(&cluster).await.len()), (Some("г. Второместо"), 1));
    let owed = case.obligations.clone().expect("obligations");
    assert_eq!(
        (case.fee.as_ref().map(|fee| fee.kopecks), owed.refundable_kopecks, owed.in_person),
        (Some(150_000), 50_000, true)
    );
    let due =
        owed.documents_due.parse::<jiff::civil::Date>().expect("a date").strftime("%d.%m.%Y").to_string();
    clerk.has_printed(3).await;
    let receipt = clerk.printed_text().await.replace('\u{a0}', " ");
    for part in ["Нужно донести: Фотографии.", &due, "уплачено 2 000,00"] {
        assert!(receipt.contains(part), "{part}: {receipt}");
    }
    clerk.go(&format!("{home}/cases")).await;
    clerk.see("td", &format!("донести до {due}")).await;

    // Another mistake is found after the acceptance.
    clerk.go(&format!("{home}/cases/{}/application", case.case_id)).await;
    fill_all(&clerk, &[("a.birth_place", "г. Третьеместо"), ("reason", "Опечатка в месте рождения")]).await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("h1 .state", "Принято").await;
    clerk.go(&format!("{home}/cases/{}/applicants", case.case_id)).await;
    let mut applicants = case.applicants.clone();
    let Some(v1::applicant::Kind::Person(person)) = &mut applicants[0].kind else { panic!("{case:?}") };
    person.contact.get_or_insert_default().phone = "9000000046".into();
    let meanwhile =
        v1::CorrectApplicantsRequest { case_id: case.case_id.clone(), applicants, ..Default::default() };
    cluster.officer().call(meanwhile).await.expect("a correction");
    clerk.fill("applicants[0].name.middle_name", "Ильинична").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#trouble", "эти сведения изменили").await;
    clerk.go(&format!("{home}/cases/{}", case.case_id)).await;
    clerk.tab("Пошлина").await;
    clerk.press("Добавить ещё один платёж").await;
    fill_all(&clerk, &[("further_reference", "778"), ("further_paid", "100")]).await;
    clerk.click("#further-payment button").await;
    clerk.see("#fee dd", "777, 778").await;
    let request = v1::GetCaseHistoryRequest { case_id: case.case_id.clone(), ..Default::default() };
    assert!(
        format!("{:?}", cluster.officer().call(request).await.expect("a history"))
            .contains("corrected: Опечатка в месте рождения")
    );
    clerk.count_prints().await;
    clerk.tab("Пошлина").await;
    clerk.press("Заявление о возврате").await;
    clerk.has_printed(1).await;
    let refund = clerk.printed_text().await;
    shot(&clerk, "refund").await;
    assert!(refund.contains("Прошу вернуть 600,00") && refund.contains("Примерова"), "{refund}");

    // Nothing is refunded while another case has the same sum of the same payment.
    let other =
        cluster.officer().call(desk::open(people::QUIET_OFFICE, 1)).await.expect("a case").case_id.clone();
    let record = |case_id: &str, paid_kopecks| v1::RecordFeeRequest {
        case_id: case_id.into(),
        reference: "777".into(),
        paid_kopecks,
        ..Default::default()
    };
    for id in [&case.case_id, &other] {
        cluster.officer().call(record(id, 500_000)).await.expect("a payment");
    }
    clerk.go(&format!("{home}/cases/{}", case.case_id)).await;
    clerk.tab("Пошлина").await;
    clerk.press("Заявление о возврате").await;
    clerk.see("#trouble", "зачтён в другом деле").await;

    clerk.go(&format!("{home}/status")).await;
    fill_all(&clerk, &[("number", &case.number), ("code", &case.receipt_code)]).await;
    clerk.keys(key::ENTER).await;
    clerk.see(".next", &format!("до {due}: Фотографии")).await;
    assert!(!clerk.text("main").await.contains("ничего не требуется"));

    // An attorney does not get the passport.
    make_ready(&cluster, &case.case_id).await;
    clerk.go(&format!("{home}/handing-out/{}", case.case_id)).await;
    clerk.click("#other").await;
    let yesterday = okno_e2e::calendars::day(-2).strftime("%d.%m.%Y").to_string();
    fill_all(
        &clerk,
        &[
            ("name", "Заменов Иван"),
            ("authority", "5"),
            ("issued_on", &yesterday),
            ("document", "0000 000777"),
        ],
    )
    .await;
    clerk.click("[name=entitled]").await;
    clerk.click("[name=checked]").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#trouble", "По доверенности его получить нельзя").await;
    assert!(cases(&cluster).await.iter().any(|case| case.state() == v1::CaseState::ReadyForIssue));
}

async fn make_ready(cluster: &Cluster, id: &str) {
    use v1::advance_case_request::Step;
    for step in [
        Step::SendToAuthority(Default::default()),
        Step::ReceiveResult(Default::default()),
        Step::MakeReady(Default::default()),
    ] {
        cluster
            .officer()
            .call(v1::AdvanceCaseRequest { meta: None, case_id: id.to_owned(), step: Some(step) })
            .await
            .expect("a step");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn thirty_extracts_have_one_receipt_and_one_hand_out_and_a_wrong_service_is_moved() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let (clerk, home) = (at_window(&cluster, 1, 1, people::HEAD).await, home(&cluster, 1));
    let page = cluster.scratch().join("page.png");
    std::fs::write(&page, clerk.client.screenshot().await.expect("a picture")).expect("a file");

    // The first reception takes the wrong service.
    begin(&cluster, &clerk, "регистрация прав", people::SERVICE).await;
    clerk.choose("kind", "legal_entity").await;
    fill_all(
        &clerk,
        &[("inn", "9900000017"), ("organisation", "ООО «Учебный пример»"), ("last_name", "Примеров")],
    )
    .await;
    clerk.keys(key::CTRL_ENTER).await;
    super::reception::fill_application(&clerk).await;
    let input =
        clerk.client.find(fantoccini::Locator::Css("[id='add-doc.title.']")).await.expect("the file's input");
    input.send_keys(page.to_str().expect("a path")).await.expect("a file");
    clerk.see("[id='scan-doc.title.'] a", "").await;
    clerk.fill("fee_reference", "777").await;
    clerk.press("Дальше: проверка").await;
    clerk.click("#accept button").await;
    let (wrong, _) = stored(&cluster, &clerk).await;
    clerk.go(&format!("{home}/cases/{}/corrections/annul", wrong.case_id)).await;
    clerk.fill("reason", "Не та услуга").await;
    clerk.click("main form.panel button").await;
    clerk.see("h1 .state", "Аннулировано").await;
    clerk.press("Перенести участников").await;
    clerk.fill("q", "выписка егрн").await;
    clerk.click("[name=service][value='rosreestr.extract']").await;

    // A pasted list with a repeated line is refused by that line, and stays on the page.
    let mut objects = Vec::from_iter((1..=30).map(|n| format!("42:00:0000001:{n}")));
    clerk.choose("a.extract", "main").await;
    let paste = "document.querySelector('#objects').value = arguments[0]; return true";
    clerk.until("the list", paste, vec![format!("{}\n{}", objects.join("\n"), objects[3]).into()]).await;
    clerk.press("Дальше: документы").await;
    clerk.see("#application .wrong", "Строка 31").await;
    clerk.until("the list", paste, vec![objects.join("\n").into()]).await;
    to_check(&clerk).await;
    clerk.click("#accept button").await;
    let (first, _) = stored(&cluster, &clerk).await;
    clerk.count_prints().await;
    clerk.keys(key::F9).await;
    clerk.has_printed(1).await;
    let receipt = clerk.printed_text().await;
    shot(&clerk, "batch").await;
    clerk.go(&format!("{home}/cases/{}/applicants", first.case_id)).await;
    clerk.fill("applicants[0].name", "ООО «Учебный образец»").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("h1 .state", "Принято").await;

    let batch = Vec::from_iter(cases(&cluster).await.into_iter().filter(|case| !case.annulled));
    let mut found = Vec::from_iter(batch.iter().map(|case| case.object.clone()));
    found.sort();
    objects.sort();
    assert_eq!(found, objects);
    for case in &batch {
        assert!(receipt.replace([' ', '\u{a0}'], "").contains(&case.number), "{}: {receipt}", case.number);
        let scans = cluster
            .officer()
            .call(v1::ListScansRequest { case_id: case.case_id.clone(), ..Default::default() })
            .await
            .expect("scans");
        assert_eq!(
            (case.applicant.as_str(), scans.scans.len()),
            ("ООО «Учебный образец»", 1),
            "the scan has moved, and the correction has reached every case"
        );
        make_ready(&cluster, &case.case_id).await;
    }
    clerk.go(&format!("{home}/handing-out/{}", first.case_id)).await;
    clerk.count_prints().await;
    clerk.click("[name=comer]").await;
    clerk.fill("document", "паспорт 0000 000002").await;
    clerk.click("[name=checked]").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.has_printed(1).await;
    let issued = clerk.printed_text().await;
    assert!(
        objects.iter().all(|object| issued.contains(object)) && issued.contains("Возвращены оригиналы"),
        "{issued}"
    );
    assert_eq!(cases(&cluster).await.iter().filter(|case| case.state() == v1::CaseState::Issued).count(), 30);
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
