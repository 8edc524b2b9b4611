//! Staff can act on what they see: they reach booked visitors, free an abandoned window, and take what a visitor has.

use super::{centre, centre_with, fill_all, find_service, officer, stored};
use okno_client::v1::{self, DeskState, TicketState};
use okno_e2e::{
    PATIENCE, accounts, desk, eventually,
    pages::{Request, Tab},
    people::{self, QUIET_OFFICE},
    queue,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn booked_visitors_of_a_closed_day_can_be_called_until_they_are_erased() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    let person = v1::OfficePerson {
        person_id: "ivina".into(),
        name: "Ивина Пример".into(),
        role: "call-operator".into(),
        ..Default::default()
    };
    cluster.admin().call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    accounts::open(&cluster, "ivina").await;
    let (operator, clerk) = (Tab::open(&cluster, 1), officer(&cluster, 1, 1).await);
    operator.sign_in("ivina").await;
    let bookings = async || {
        let list = v1::ListBookingsRequest { office: QUIET_OFFICE.into(), ..Default::default() };
        cluster.officer().call(list).await.unwrap().bookings
    };
    let choose_day = async |tab: &Tab, path: &str| {
        tab.go(&format!("{path}?service={}", people::SERVICE)).await;
        tab.click("nav.choices a:last-child").await;
    };

    choose_day(&operator, "/calls/tikhaya/apply").await;
    operator.is_accessible().await;
    let long = "Я".repeat(47);
    for (name, phone, fault) in [("", "12-34", "Нужен номер"), (long.as_str(), "9000000017", "длинно")]
    {
        fill_all(&operator, &[("name", name), ("phone", phone)]);
        operator.click(".slots button").await;
        operator.see_wrong(fault);
        operator.back();
    }
    assert_eq!(bookings().await, []);
    fill_all(&operator, &[("name", " Посетителев,  Пример"), ("phone", "8 (900) 000-00-17")]);
    operator.click(".slots button").await;
    operator.see("main", "Продиктуйте код");
    for (name, phone) in [("Соседова Зоя", "9000000018"), ("", "")] {
        choose_day(&clerk, "/desk/book").await;
        fill_all(&clerk, &[("name", name), ("phone", phone)]);
        clerk.click(".slots button").await;
    }
    assert!(!clerk.text("#bookings").contains("Соседова"), "nobody needs to call her yet");
    clerk.go("/today").await;
    clerk.see_not("#to-warn");

    let day = bookings().await.remove(0).booking.unwrap().day;
    queue::configure(&cluster, |settings| settings.closed_days = vec![day]).await;
    clerk.reload_until("#to-warn", "не состоятся: 3").await;
    clerk.click("#to-warn a").await;
    clerk.see("#bookings", "Посетителев Пример");
    clerk.see("#bookings a[href='tel:+79000000017']", "+7 900 000-00-17");
    clerk.see("#bookings a[href='tel:+79000000018']", "");
    clerk.see("#bookings", "телефон не записан");
    clerk.is_accessible().await;

    // The first caller also has a case, and asks for an erasure.
    let mut open = desk::open(QUIET_OFFICE, 1);
    let contact = Some(v1::Contact { phone: "+7 900 000-00-17".into(), ..Default::default() });
    open.applicants[0].kind = Some(v1::applicant::Kind::Person(v1::Person { contact, ..people::person(1) }));
    let record = cluster.officer().call(open).await.unwrap().case_id;
    eventually("the booking is found", PATIENCE, async || {
        let find = v1::FindPersonRecordsRequest { read: None, person: people::snils(1) };
        let copies = cluster.admin().call(find).await.unwrap().copies;
        if copies.iter().any(|copy| copy.kind == "booking" && !copy.kept) { Ok(()) } else { Err(copies) }
    })
    .await;
    let erase =
        v1::EraseRecordRequest { record, reason: "вх-1".into(), confirm_open: true, ..Default::default() };
    cluster.admin().call(erase).await.unwrap();
    clerk.reload_until("#bookings:not(:has([href='tel:+79000000017']))", "Соседова Зоя").await;
    assert!(!clerk.text("#bookings").contains("Посетителев"));
    assert_eq!(bookings().await.len(), 3, "the visits stay booked");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_head_closes_an_abandoned_window_and_its_visitor_is_called_first() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let (desk, office) = (cluster.officer(), || QUIET_OFFICE.to_owned());
    let mut tickets = Vec::new();
    for _ in 0..2 {
        let purpose = v1::VisitPurpose::CollectResult.into();
        let take = v1::TakeTicketRequest { office: office(), purpose, ..Default::default() };
        let ticket = desk.call(take).await.unwrap().ticket.unwrap();
        tickets.push(v1::TicketRef { day: ticket.day, number: ticket.number });
    }
    // The later visitor is served out of turn, so their own place is not the first.
    let (ticket, window) = (|| Some(tickets[1].clone()), || "1".to_owned());
    desk.call(v1::CallNumberRequest { meta: None, office: office(), ticket: ticket(), window: window() })
        .await
        .unwrap();
    desk.call(v1::BeginServiceRequest { meta: None, office: office(), ticket: ticket(), window: window() })
        .await
        .unwrap();
    let close = |returned_ticket| v1::CloseWindowRequest {
        meta: None,
        office: office(),
        window: window(),
        returned_ticket,
    };
    assert_eq!(desk.call(close(None)).await.unwrap_err().reason(), "WINDOW_BUSY");
    assert_eq!(desk.call(close(ticket())).await.unwrap_err().reason(), "ACCESS_DENIED", "only a head may");

    let (head, stale) = (Tab::open(&cluster, 1), Tab::open(&cluster, 1));
    for tab in [&head, &stale] {
        tab.sign_in(people::HEAD).await;
        tab.go("/head").await;
    }
    head.see("#window-1", "вернётся в начало очереди");
    let waits = head.text("#window-1 time");
    assert!(waits.ends_with('с') || waits.ends_with("мин"), "a duration names its unit: {waits}");
    head.is_accessible().await;
    head.press("Да, закрыть окно 1").await;
    head.see("#window-1", "Закрыто");
    head.see("#waiting", "2");
    let closed = queue::window(&desk, QUIET_OFFICE, "1").await;
    assert_eq!((closed.state(), closed.ticket.is_none()), (DeskState::Closed, true));
    let next = v1::CallNextRequest { meta: None, office: office(), window: "2".into() };
    assert_eq!(desk.call(next).await.unwrap().ticket.unwrap().number, tickets[1].number);

    // An outdated page does not take the visitor from the second window.
    stale.press("Да, закрыть окно 1").await;
    stale.see("#trouble[data-reason=WINDOW_OTHER]", "");
    assert_eq!(queue::window(&desk, QUIET_OFFICE, "2").await.ticket.unwrap().state(), TicketState::Called);

    // A called visitor returns too, and a window without one simply closes.
    head.go("/head").await;
    head.press("Да, закрыть окно 2").await;
    desk.call(v1::OpenWindowRequest { meta: None, office: office(), window: window() }).await.unwrap();
    head.go("/head").await;
    head.see("#waiting", "2");
    head.press("Да, закрыть окно 1").await;
    for window in ["1", "2"] {
        assert_eq!(queue::window(&desk, QUIET_OFFICE, window).await.state(), DeskState::Closed);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_licence_is_accepted_without_the_medical_certificate_and_the_memo_names_the_fee() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let clerk = officer(&cluster, 1, 1).await;
    for (service, sums) in
        [("mvd.driving-licence", ["4 000,00", "не взимается"]), ("mvd.passport", ["300,00", "1 500,00"])]
    {
        clerk.go(&format!("/consultation?print=1&service={service}")).await;
        let memo = clerk.printed_text().replace('\u{a0}', " ");
        assert!(sums.iter().all(|sum| memo.contains(sum)), "{memo}");
    }

    clerk.go("/reception").await;
    find_service(&clerk, "водительское удостоверение", "mvd.driving-licence").await;
    for (name, example) in [("document", "0000 000000"), ("birth_date", "31.12.2000"), ("phone", "+7 900")] {
        clerk.see(&format!("[name={name}][placeholder^='{example}']"), "");
    }
    fill_all(
        &clerk,
        &[
            ("document", "0000 000017"),
            ("last_name", "Примерова"),
            ("first_name", "Вера"),
            ("birth_date", "01.02.1990"),
            ("address", "Примерск, Мира 5-12"),
        ],
    );
    clerk.proceed().await;
    clerk.choose("a.reason", "expired");
    clerk.fill("a.licence", "00 00 000001");
    clerk.press("Категория B").await;
    clerk.press("Дальше: документы").await;
    clerk.click("[type=checkbox][name='doc.medical.taken']").await;
    clerk.press("Дальше: проверка").await;
    assert!(!clerk.text("nav.steps").contains("Оплата"), "no numbered step is skipped");
    let notes = clerk.page().all(".note").into_iter().filter(|note| note.html().contains("пла")).count();
    assert_eq!(notes, 1, "one warning of the unpaid fee: {:?}", clerk.page());
    clerk.click("#accept button").await;
    let (case, answers) = stored(&cluster, &clerk).await;
    assert!(answers.get("medical_number").is_none(), "{answers}");
    assert!(clerk.page().printed_text().contains("Нужно донести: Медицинское заключение"));
    assert_eq!(clerk.page().all(".after .onward button:not(#more *)").len(), 3);

    // A year of two digits is this century's.
    let until = okno_e2e::calendars::day(200);
    clerk.go(&format!("/cases/{}/corrections/term", case.case_id)).await;
    fill_all(&clerk, &[("until", &until.strftime("%-d.%-m.%y").to_string()), ("ground", "Письмо № 5")]);
    clerk.enter("until").await;
    let due = cluster.officer().case(&case.case_id).await.unwrap().deadline.unwrap().date;
    let later = (due.parse::<jiff::civil::Date>().unwrap() - until).get_days();
    assert!((0..15).contains(&later), "only days off move the deadline from {until} to {due}");

    clerk.send(Request::post("/language", &[("language", "en"), ("to", "/desk")])).await;
    clerk.go("/reception").await;
    find_service(&clerk, "driving licence", "mvd.driving-licence").await;
    clerk.see("label[for=snils]", "SNILS");
}
