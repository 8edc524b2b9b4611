//! Mistakes, batches and refusals at the desk leave true records.

use super::{at_window, attach, centre, fill_all, fill_application, find_service, numbered, officer, stored};
use crate::support::{centre::cases, sample};
use okno_client::v1;
use okno_e2e::{cluster::Cluster, desk, pages::Tab, people, queue};

async fn begin(clerk: &Tab, words: &str, service: &str) {
    clerk.go("/reception").await;
    find_service(clerk, words, service).await;
}

/// Opens the parked reception at the second window, and completes its applicant.
pub async fn resume_as_a_colleague(cluster: &Cluster) -> Tab {
    let colleague = at_window(cluster, 1, 2, people::HEAD).await;
    colleague.go("/reception/parked").await;
    colleague.press("Примерова").await;
    colleague.click("[type=checkbox][name=undocumented]").await;
    fill_all(
        &colleague,
        &[("birth_date", "01.02.1990"), ("birth_place", "г. Первоместо"), ("address", "Примерск")],
    );
    colleague.proceed().await;
    colleague.see("#application", "");
    colleague
}

/// Goes on from the application through the documents to the check.
async fn to_check(clerk: &Tab) {
    clerk.press("Дальше: документы").await;
    clerk.press("Дальше: проверка").await;
    clerk.see("#accept", "");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_passport_is_parked_corrected_and_owes_the_same_everywhere() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let clerk = officer(&cluster, 1, 1).await;
    begin(&clerk, "поменять паспорт", "mvd.passport").await;
    clerk.fill("last_name", "Примерова");
    // Without scripts, only a submitted step is saved.
    clerk.proceed().await;
    clerk.back();
    clerk.press("Отложить приём").await;
    clerk.menu("/desk").await;
    clerk.see("#parked-latest", "Паспорт");
    clerk.press("Примерова").await;

    // Two clerks open the parked reception. The slower one is told.
    let colleague = resume_as_a_colleague(&cluster).await;
    clerk.fill("first_name", "Вера");
    clerk.proceed().await;
    clerk.see("#trouble", "изменил коллега");

    let clerk = colleague;
    clerk.choose("a.reason", "lost");
    clerk.fill("a.loss", "Уронила в реку");
    clerk.press("Дальше: документы").await;
    clerk.see("#paying legend", "500,00");
    clerk.see_not("[name='doc.passport.form']");
    clerk.click("[type=checkbox][name='doc.photo.taken']").await;
    fill_all(&clerk, &[("fee_reference", "777"), ("fee_paid", "2000")]);
    clerk.press("Дальше: проверка").await;
    clerk.press("Напечатать заявление и согласие").await;
    assert_ne!(clerk.printed_text(), "");

    // The applicant finds a mistake while reading.
    clerk.click("#answers .change").await;
    clerk.fill("a.birth_place", "г. Второместо");
    to_check(&clerk).await;
    clerk.see("#serious", "После печати данные изменились");
    clerk.is_accessible().await;
    clerk.press("Напечатать заявление и согласие").await;
    assert_ne!(clerk.printed_text(), "");
    clerk.see_not("#serious");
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
    let receipt = clerk.printed_text().replace('\u{a0}', " ");
    for part in ["Нужно донести: Фотографии.", &due, "уплачено 2 000,00"] {
        assert!(receipt.contains(part), "{part}: {receipt}");
    }
    clerk.go("/cases").await;
    clerk.see("td", &format!("донести до {due}"));

    // Another mistake is found after the acceptance.
    clerk.go(&format!("/cases/{}/application", case.case_id)).await;
    fill_all(&clerk, &[("a.birth_place", "г. Третьеместо"), ("reason", "Опечатка в месте рождения")]);
    clerk.proceed().await;
    clerk.see("h1 .state", "Принято");
    clerk.go(&format!("/cases/{}/applicants", case.case_id)).await;
    let mut applicants = case.applicants.clone();
    let Some(v1::applicant::Kind::Person(person)) = &mut applicants[0].kind else { panic!("{case:?}") };
    person.contact.get_or_insert_default().phone = "9000000046".into();
    let meanwhile =
        v1::CorrectApplicantsRequest { case_id: case.case_id.clone(), applicants, ..Default::default() };
    cluster.officer().call(meanwhile).await.expect("a correction");
    clerk.fill("applicants[0].name.middle_name", "Ильинична");
    clerk.proceed().await;
    clerk.see("#trouble", "эти сведения изменили");
    clerk.go(&format!("/cases/{}", case.case_id)).await;
    clerk.see("[data-tabs] a", "Пошлина");
    clerk.press("Добавить ещё один платёж").await;
    fill_all(&clerk, &[("further_reference", "778"), ("further_paid", "100")]);
    clerk.click("#further-payment button").await;
    clerk.see("#fee dd", "777, 2");
    clerk.see("#fee dd", "778, 100,00");
    let request = v1::GetCaseHistoryRequest { case_id: case.case_id.clone(), ..Default::default() };
    assert!(
        format!("{:?}", cluster.officer().call(request).await.expect("a history"))
            .contains("corrected: Опечатка в месте рождения")
    );

    // A later claim on the same payment is disputed, until a clerk corrects it.
    let other =
        cluster.officer().call(desk::open(people::QUIET_OFFICE, 1)).await.expect("a case").case_id.clone();
    let record = |case_id: &str| v1::RecordFeeRequest {
        case_id: case_id.into(),
        reference: "777".into(),
        paid_kopecks: 400_000,
        ..Default::default()
    };
    cluster.officer().call(record(&other)).await.expect("a payment");
    clerk.go("/transfers").await;
    clerk.see("#disputes", "ещё не принято");
    clerk.go(&format!("/cases/{other}")).await;
    clerk.see(".dispute", "не зачтён");
    clerk.press("Сверить снова").await;
    clerk.see("main", "уже записан в другом деле");
    let no_payment = v1::RecordFeeRequest { case_id: other.clone(), ..Default::default() };
    cluster.officer().call(no_payment).await.expect("a correction");
    clerk.go(&format!("/cases/{}", case.case_id)).await;
    clerk.see("[data-tabs] a", "Пошлина");
    clerk.press("Заявление о возврате").await;
    let refund = clerk.printed_text();
    assert!(refund.contains("Прошу вернуть 600,00") && refund.contains("Примерова"), "{refund}");

    // After the application for a refund, no other case spends the payment.
    let refused = cluster.officer().call(record(&other)).await.expect_err("a refund claims it");
    assert_eq!(refused.reason(), "PAYMENT_CONFLICT");
    let (application, fee) = (Some(desk::open(people::QUIET_OFFICE, 3)), Some(record("")));
    let refused =
        cluster.officer().call(v1::SubmitApplicationRequest { application, fee, ..Default::default() }).await;
    assert_eq!(refused.expect_err("a refund claims it").reason(), "PAYMENT_CONFLICT");
    // A portal learns nothing about other cases, so the refusal comes when an officer checks its report.
    crate::api::outside::grant(&cluster, ("portal", "region"), None, "open-cases report-payments").await;
    let portal = cluster.desk("portal", "region");
    let ordered = portal.open(4).await.expect("a case");
    portal.call(record(&ordered)).await.expect("a report");
    let refused = cluster.officer().call(v1::RecordFeeRequest { checked: true, ..record(&ordered) }).await;
    assert_eq!(refused.expect_err("a refund claims it").reason(), "PAYMENT_CONFLICT");

    clerk.go("/status").await;
    fill_all(&clerk, &[("number", &case.number), ("code", &case.receipt_code)]);
    clerk.enter("code").await;
    clerk.see(".next", &format!("до {due}: Фотографии"));
    assert!(!clerk.text("main").contains("ничего не требуется"));

    // An attorney does not get the passport.
    make_ready(&cluster, &case.case_id).await;
    clerk.go(&format!("/handing-out/{}", case.case_id)).await;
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
    );
    clerk.click("[name=entitled]").await;
    clerk.click("[name=checked]").await;
    clerk.proceed().await;
    clerk.see("#trouble", "По доверенности его получить нельзя");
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
    let clerk = at_window(&cluster, 1, 1, people::HEAD).await;

    // The first reception takes the wrong service.
    begin(&clerk, "регистрация прав", people::SERVICE).await;
    clerk.choose("kind", "legal_entity");
    fill_all(
        &clerk,
        &[("inn", "9900000017"), ("organisation", "ООО «Учебный пример»"), ("last_name", "Примеров")],
    );
    clerk.proceed().await;
    fill_application(&clerk).await;
    attach(&clerk, "#add-doc.title.", &sample("again.png"));
    clerk.click("[id='add-doc.title.'] ~ button").await;
    clerk.press("Готово: к документам").await;
    clerk.see("[id='scan-doc.title.'] a", "");
    clerk.fill("fee_reference", "777");
    clerk.press("Дальше: проверка").await;
    clerk.click("#accept button").await;
    let (wrong, _) = stored(&cluster, &clerk).await;
    clerk.go(&format!("/cases/{}/corrections/annul", wrong.case_id)).await;
    clerk.fill("reason", "Не та услуга");
    clerk.click("main form.panel button").await;
    clerk.see("h1 .state", "Аннулировано");
    clerk.press("Перенести участников").await;
    find_service(&clerk, "выписка егрн", "rosreestr.extract").await;

    // A pasted list with a repeated line is refused by that line, and stays on the page.
    let mut objects = Vec::from_iter((1..=30).map(|n| format!("42:00:0000001:{n}")));
    clerk.choose("a.extract", "main");
    clerk.fill("#objects", &format!("{}\n{}", objects.join("\n"), objects[3]));
    clerk.press("Дальше: документы").await;
    clerk.see_wrong("Строка 31");
    clerk.back();
    clerk.fill("#objects", &objects.join("\n"));
    to_check(&clerk).await;
    clerk.click("#accept button").await;
    for case in cases(&cluster).await {
        numbered(&cluster, &case.case_id).await;
    }
    let (first, _) = stored(&cluster, &clerk).await;
    clerk.see("[data-print-now][data-key=F9]", "");
    let receipt = clerk.page().printed_text();
    clerk.go(&format!("/cases/{}/applicants", first.case_id)).await;
    clerk.fill("applicants[0].name", "ООО «Учебный образец»");
    clerk.proceed().await;
    clerk.see("h1 .state", "Принято");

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
    clerk.go(&format!("/handing-out/{}", first.case_id)).await;
    clerk.click("[name=comer]").await;
    clerk.fill("document", "паспорт 0000 000002");
    clerk.click("[name=checked]").await;
    clerk.proceed().await;
    let issued = clerk.printed_text();
    assert!(
        objects.iter().all(|object| issued.contains(object)) && issued.contains("Возвращены оригиналы"),
        "{issued}"
    );
    assert_eq!(cases(&cluster).await.iter().filter(|case| case.state() == v1::CaseState::Issued).count(), 30);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_visitor_turned_away_gets_a_written_refusal() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let clerk = officer(&cluster, 1, 1).await;
    begin(&clerk, "регистрация прав", people::SERVICE).await;
    fill_all(&clerk, &[("document", "0000 000001"), ("last_name", "Образцова"), ("first_name", "Анна")]);
    clerk.proceed().await;
    fill_application(&clerk).await;
    clerk.press("Дальше: проверка").await;
    clerk.press("Отказать в приёме").await;
    clerk.press("Да, отказать").await;
    clerk.see_wrong("Отметьте основание");
    clerk.is_accessible().await;
    clerk.back();
    clerk.press("Личность заявителя не установлена").await;
    clerk.fill("ground", "Паспорт <b>недействителен</b>");
    clerk.press("Да, отказать").await;
    clerk.see(".after", "В приёме отказано");
    clerk.see("[data-print-now][data-key=F9]", "");
    let notice = clerk.page().printed_text();
    assert!(
        notice.contains("в приёме документов") && notice.contains("Паспорт <b>недействителен</b>"),
        "{notice}"
    );
    assert!(notice.contains("Личность заявителя не установлена"), "{notice}");
    clerk.press("Открыть дело").await;
    clerk.see("h1 .state", "Отказано в приёме");
    clerk.see("[data-tabs] a", "Бланки");
    clerk.see("#prints table", "Уведомление об отказе");
}
