//! What the staff's pages share: roles, error pages, the search, and the way back from a slip.

use super::{centre, officer};
use crate::support::sale;
use okno_client::v1::{self, advance_case_request::Step};
use okno_e2e::{pages::Request, people, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_search_forgives_mistakes_and_names_the_party_that_matched() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let mut buyer = people::visitor(2);
    let Some(v1::applicant::Kind::Person(person)) = &mut buyer.kind else { panic!("a person") };
    let name = person.name.as_mut().unwrap();
    [name.last_name, name.first_name, name.middle_name] =
        ["Опечаткина", "Наталия", "Юрьевна"].map(String::from);
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/reception").await;
    super::find_service(&clerk, "регистрация прав", people::SERVICE).await;
    super::fill_all(
        &clerk,
        &[("document", "0000 000001"), ("last_name", "Образцова"), ("first_name", "Анна")],
    );
    clerk.proceed().await;
    super::fill_application(&clerk).await;
    clerk.proceed().await;
    clerk.proceed().await;
    let (first, answers) = super::stored(&cluster, &clerk).await;
    let request = v1::OpenCaseRequest {
        office: people::QUIET_OFFICE.into(),
        service: people::SERVICE.into(),
        applicants: vec![people::visitor(1), buyer],
        answers_json: answers.to_string().replace(":1234", ":1235"),
        ..Default::default()
    };
    let second = cluster.officer().call(request).await.unwrap().case_id;
    let search = async |text: &str| {
        clerk.menu("/today").await;
        clerk.fill("sought", text);
        clerk.enter("sought").await;
        let page = clerk.page();
        Vec::from_iter(
            page.all("#found th a").iter().map(|link| link.attr("href").unwrap().replace("/cases/", "")),
        )
    };
    for (text, is_similar) in [
        ("Опечаткина", false),
        ("Опечаткина Н.Ю.", false),
        ("Опечаткина НЮ", false),
        ("Опичаткина", true),
        ("Jgtxfnrbyf", true),
        ("Опечаткина Наталья", true),
        ("Опечаткина 29.02.1980", true),
        ("Опичаткина Н.Ю. 1980 г.р.", true),
    ] {
        assert_eq!(search(text).await, [&*second], "{text}");
        clerk.see(".matched", "Опечаткина Наталия Юрьевна");
        assert_eq!(clerk.page().has("#found .note", "похожие"), is_similar, "{text}");
    }
    assert_eq!(search("77:01:0001001:1234").await, [&*first.case_id]);
    assert_eq!(search("Опечаткина Вера").await, [""; 0]);
    search(&first.number).await;
    clerk.see("#summary", "Кто что должен");
    clerk.see("#summary", "Заявителю осталось заплатить");
    clerk.is_accessible().await;
    let payment =
        v1::CasePayment { reference: "777".into(), paid_kopecks: 100, total_kopecks: 100, checked: true };
    let part = v1::PutPaymentRequest {
        case_id: first.case_id.clone(),
        payment: Some(payment),
        ..Default::default()
    };
    cluster.officer().call(part).await.unwrap();
    search(&first.number).await;
    clerk.see("#summary", "оплачена не полностью");
    clerk.see("#fee", "оплачена не полностью");

    let request = v1::GetServiceRequest { code: people::SERVICE.into(), ..Default::default() };
    let ground = cluster.officer().call(request).await.unwrap().service.unwrap().suspension_reasons.remove(0);
    for step in [
        Step::Accept(Default::default()),
        Step::SendToAuthority(Default::default()),
        Step::Suspend(v1::SuspendStep { reason: ground.code, term: None }),
    ] {
        cluster.officer().step(&second, step).await.unwrap();
    }
    clerk.go(&format!("/cases/{second}")).await;
    clerk.see("#summary", &ground.name.unwrap().ru);
    for step in [
        Step::Resume(v1::ResumeStep { note: "причина устранена".into() }),
        Step::ReceiveResult(v1::ReceiveResultStep { reference: "1".into(), ..Default::default() }),
        Step::MakeReady(Default::default()),
    ] {
        cluster.officer().step(&second, step).await.unwrap();
    }
    for (text, path) in
        [("Опичаткина", "/handing-out".to_owned()), ("Опечаткина", format!("/handing-out/{second}"))]
    {
        clerk.menu("/handing-out").await;
        clerk.fill("find", text);
        clerk.enter("find").await;
        assert_eq!(clerk.path(), path, "only an exact name opens the hand-out");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slips_have_a_way_back_and_every_refusal_is_a_page() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let (clerk, desk) = (officer(&cluster, 1, 1).await, cluster.officer());
    for (path, status, text) in [
        ("/complaints/dcfb9847-ec9e", 400, "Ссылка или форма неполная"),
        ("/desk?booked=", 400, "Ссылка или форма неполная"),
        ("/desk/finish", 405, "так не открывается"),
        ("/admin/calendar", 422, "не для вашей роли"),
        ("/head", 422, "не для вашей роли"),
        ("/desk/bookings?day=31.02", 422, "Нужна дата"),
    ] {
        assert_eq!(clerk.go(path).await.status, status, "{path}");
        clerk.see("#trouble", text);
        clerk.see("header nav", "Дела");
    }
    clerk.send(Request::post("/head/absences/remove", &[])).await;
    clerk.see("#trouble", "не для вашей роли");

    let (office, window) = (|| people::QUIET_OFFICE.to_owned(), || "1".to_owned());
    for _ in 0..2 {
        let purpose = v1::VisitPurpose::Apply.into();
        desk.call(v1::TakeTicketRequest {
            office: office(),
            purpose,
            service: people::SERVICE.into(),
            ..Default::default()
        })
        .await
        .unwrap();
    }
    let call = async || {
        let called = desk.call(v1::CallNextRequest { meta: None, office: office(), window: window() }).await;
        called.unwrap().ticket.map(|one| v1::TicketRef { day: one.day, number: one.number })
    };
    let (ticket, outcome) = (call().await, v1::VisitOutcome::NoShow.into());
    desk.call(v1::FinishServiceRequest {
        meta: None,
        office: office(),
        window: window(),
        ticket: ticket.clone(),
        outcome,
    })
    .await
    .unwrap();
    clerk.menu("/desk").await;
    clerk.press("Неявки").await;
    clerk.is_accessible().await;
    clerk.press("Вернуть на прежнее место").await;
    assert_eq!(call().await, ticket);
    let day = ticket.unwrap().day;
    let counted = desk
        .call(v1::GetQueueStatisticsRequest { read: None, office: office(), from: day.clone(), to: day })
        .await;
    assert_eq!(counted.unwrap().all.unwrap_or_default().visits, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_group_of_variants_is_narrowed_by_the_beginnings_of_their_names() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let admin = cluster.admin();
    let plain = sale::plain(&admin, "address", v1::Route::Authority).await;
    let named = |name: &str| Some(v1::Text { ru: name.into(), en: String::new() });
    let heading =
        v1::Service {
            name: named("Адреса"), documents: plain.documents[..1].to_vec(), ..plain.clone()
        };
    sale::publish(&admin, heading, String::new()).await;
    for n in 0..14 {
        let name = format!("Адрес для {} № {n}", ["гаража", "дома & бани"][n % 2]);
        let (code, parent) = (format!("address.{n}"), "address".to_owned());
        sale::publish(
            &admin,
            v1::Service { code, parent, name: named(&name), ..plain.clone() },
            String::new(),
        )
        .await;
    }
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/reception").await;
    super::find_service(&clerk, "Адреса", "address").await;
    clerk.see_not("#services li");
    clerk.is_accessible().await;
    clerk.click("#branches li:last-child a").await;
    assert_eq!(clerk.page().all("#services li").len(), 7);
    clerk.click("[name=service][value='address.13']").await;
    clerk.see("main", "Адрес для дома & бани № 13");
}
