//! Visitors book on a phone without scripts, come to the office, and meet the limits of booking.

use super::{centre, home, officer, site::Walk};
use crate::support::region::{Region, message};
use jiff::{Timestamp, ToSpan, tz::TimeZone};
use okno_client::v1 as proto;
use okno_e2e::{
    browser::{Browser, key},
    cluster::Cluster,
    people, queue, receipts,
};
use serde_json::json;

const TAPS_MAX: usize = 5;

/// Opens a phone without scripts, whose pages can be checked for accessibility, width and the 50 KB limit.
async fn phone_at(home: &str) -> Walk {
    let walk = Walk::begin(&format!("{home}/public")).await;
    walk.phone.client.set_window_size(390, 900).await.expect("a phone's screen");
    walk.phone.block_scripts().await;
    walk
}

async fn evaluate(browser: &Browser, script: &str) -> String {
    let found = browser.client.execute(script, Vec::new()).await.expect("a result");
    found.as_str().expect("a text").to_owned()
}

/// Types digits into a kiosk's field, as its scanner does.
async fn scan(kiosk: &Browser, field: &str, digits: &str) {
    kiosk
        .until(
            "the focus in the field",
            "return document.activeElement.id === arguments[0]",
            vec![json!(field)],
        )
        .await;
    kiosk.keys(format!("{digits}{}", key::ENTER)).await;
}

/// Gives the quiet office one seat per slot, and opens it around the clock on the next days, even if they are holidays.
async fn follow_windows(cluster: &Cluster, closed_day: Option<&str>) {
    let today = Timestamp::now().to_zoned_datetime(TimeZone::UTC).date();
    let days = today
        .series(1.day())
        .take(9)
        .map(|day| day.to_string())
        .filter(|day| Some(day.as_str()) != closed_day);
    let days = days.map(|day| proto::OpenDay { day, opens_minute: 0, closes_minute: 24 * 60 }).collect();
    queue::configure(cluster, |settings| {
        settings.rating_needs_code = Some(true);
        settings.special_days = Some(proto::SpecialDays { days });
        settings.closed_days = closed_day.into_iter().map(str::to_owned).collect();
        settings.booking = Some(proto::BookingSettings {
            by_windows: Some(true),
            walk_in_percent: Some(70),
            ..Default::default()
        });
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_visitor_goes_from_the_search_to_the_rating_while_a_node_dies() {
    let mut cluster = centre(3).await;
    follow_windows(&cluster, None).await;
    let case = receipts::accepted(&cluster.officer(), 1, "").await;
    receipts::make_ready(&cluster.officer(), &case).await;
    // The doomed node is the leader, and the visitor begins at its pages.
    let doomed = cluster.leader().await;
    let survivor = doomed % 3 + 1;
    let (first, second) = (home(&cluster, doomed), home(&cluster, survivor));

    let walk = phone_at(&first).await;
    let phone = &walk.phone;
    phone.go(&format!("{first}/public")).await;
    phone.fill("q", &format!("регистрация прав на квартиру{}", key::ENTER)).await;
    let result = format!("a[href='/public/book?service={}']", people::SERVICE);
    let office = format!("[data-office={}] a.button", people::QUIET_OFFICE);
    // Each tap, and what it must lead to.
    let taps = [
        (result.as_str(), "h1", "В каком офисе"),
        (office.as_str(), ".days button:nth-of-type(6)", ""),
        (".days button:nth-of-type(3)", ".days button:nth-of-type(3)[aria-current]", ""),
        (".slots button:nth-of-type(41)", "#confirm", ""),
        ("#confirm", "h1", "Вы записаны"),
    ];
    assert!(taps.len() <= TAPS_MAX);
    for (target, css, text) in taps {
        if target == "#confirm" {
            // The form goes to another node, as it would behind a load balancer.
            cluster.kill(doomed);
            cluster.leader().await;
            let form = evaluate(phone, "return document.querySelector('#confirm').form.outerHTML").await;
            phone.go(&format!("{second}/public")).await;
            let put = "document.querySelector('main').innerHTML = arguments[0]";
            phone.client.execute(put, vec![json!(form)]).await.expect("the form");
        }
        phone.click(target).await;
        walk.check(css, text).await;
    }
    phone.see("#when", "10:00").await;
    let calendar =
        evaluate(phone, "return fetch(document.querySelector('[download]').href).then((got) => got.text())")
            .await;
    assert!(calendar.starts_with("BEGIN:VCALENDAR\r\n") && calendar.contains("T030000Z\r\n"), "{calendar}");
    assert!(calendar.contains(&format!("\r\nURL:{second}/public/booking/")), "{calendar}");
    phone.press("Перенести запись").await;
    walk.check("h1", "На какое время").await;
    phone.click(".slots button:last-of-type").await;
    walk.check("h1", "Запись перенесена").await;
    phone.see("#when", "23:45").await;
    phone.see(".visit .note", "новый код").await;
    phone.press("Отменить запись").await;
    phone.press("Да, отменить").await;
    walk.check("h1", "Запись отменена").await;

    // The visit for the finished case is booked through the same pages, for the earliest time.
    phone.go(&format!("{second}/status")).await;
    phone.fill("number", &case.number).await;
    phone.fill("code", &format!("{}{}", case.receipt_code, key::ENTER)).await;
    phone.click("form[action='/status/times'] button").await;
    phone.click(".slots button").await;
    phone.click("#confirm").await;
    walk.check("h1", "Вы записаны").await;
    let code = phone.text(".visit .code").await;

    let (clerk, hall) = tokio::join!(officer(&cluster, survivor, 1), Browser::open());
    clerk.keys(key::F8).await;
    clerk.see("#strip [data-key=F2]", "").await;
    hall.enrol(&cluster, &second, "kiosk", "hall-tikhaya").await;
    hall.click("a[href='/kiosk/status']").await;
    scan(&hall, "number", &case.number).await;
    scan(&hall, "code", &case.receipt_code).await;
    hall.see(".instead", "Взять талон на выдачу").await;
    hall.see("#case", &case.number[7..]).await;
    hall.is_accessible().await;
    hall.go(&format!("{second}/kiosk/booking")).await;
    hall.count_prints().await;
    scan(&hall, "code", &code).await;
    hall.see(".slip .expected", "").await;
    hall.is_accessible().await;
    let number = hall.text(".slip .ticket").await;
    let place =
        evaluate(&hall, "return new URL(document.querySelector('.slip .follow').dataset.url).pathname").await;
    phone.go(&format!("{second}{place}")).await;
    walk.check(".place", &number).await;
    phone.see(".expected", "").await;
    hall.enrol(&cluster, &second, "board", "board-tikhaya").await;
    hall.go(&format!("{second}/board?office={}", people::QUIET_OFFICE)).await;
    hall.see("#waiting", &number).await;
    hall.is_accessible().await;

    clerk.see("#tickets th", "по записи").await;
    assert!(!clerk.text("#tickets").await.contains("льгота"));
    clerk.keys(key::F2).await;
    clerk.see("#strip .ticket[data-state=called]", &number).await;
    clerk.keys(key::F8).await;
    clerk.click("[name=comer]").await;
    clerk.press("Личность проверена").await;
    assert_eq!(clerk.path().await, format!("/handing-out/{}", case.case_id));
    clerk.count_prints().await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("article.receipt h1", "Расписка о выдаче").await;

    hall.enrol(&cluster, &second, "kiosk", "hall-tikhaya").await;
    hall.click("a[href='/kiosk/mark']").await;
    scan(&hall, "number", &case.number).await;
    scan(&hall, "code", &case.receipt_code).await;
    for name in ["time", "queue", "staff", "comfort", "information"] {
        hall.click(&format!("label:has([name={name}][value='5'])")).await;
    }
    hall.press("Отправить оценку").await;
    hall.see("h1", "Спасибо").await;
}

/// Chooses the third day's first time, and returns the code that the number receives.
async fn choose(region: &Region, phone: &Browser, node: u64, number: &str) -> String {
    let home = home(&region.cluster, node);
    phone
        .go(&format!("{home}/public/book?service={}&office={}", people::SERVICE, people::QUIET_OFFICE))
        .await;
    phone.click(".days button:nth-of-type(3)").await;
    phone.see(".days button:nth-of-type(3)[aria-current]", "").await;
    phone.fill("phone", number).await;
    phone.click(".slots button").await;
    phone.see("[name=sms]", "").await;
    message(region, number, "код подтверждения ").await.chars().take(6).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn booking_withstands_a_race_a_script_a_wrong_code_and_a_closed_day() {
    /// Books each time of the shown day in turn, and returns each answer's text.
    const BOOK_ALL: &str = "const form = document.querySelector('form.times');
        return (async () => {
            const answers = [];
            for (const slot of [...form.querySelectorAll('[name=slot]')].filter((_, index) => index % 8 === 0)) {
                const body = new URLSearchParams(new FormData(form));
                body.set('slot', slot.value);
                body.set('request', body.get('request').slice(0, -2) + answers.length.toString(16).padStart(2, '0'));
                const page = await (await fetch('/public/book/confirm', { method: 'POST', body })).text();
                answers.push(page.includes('Вы записаны') ? '+' : page.includes('слишком много записей') ? '-' : '?');
            }
            return answers.join('');
        })()";
    let region = Region::start().await;
    let cluster = &region.cluster;
    follow_windows(cluster, None).await;

    // Two people hold the same slot's form, at different nodes, and confirm at once.
    let site = home(cluster, 1);
    let walks = tokio::join!(phone_at(&site), phone_at(&site));
    let (one, other) = (&walks.0.phone, &walks.1.phone);
    let numbers = ["9000000001", "9000000002"];
    let codes = tokio::join!(choose(&region, one, 1, numbers[0]), choose(&region, other, 3, numbers[1]));
    let day = evaluate(one, "return document.querySelector('[name=day]').value").await;
    one.fill("sms", if codes.0 == "000000" { "000001" } else { "000000" }).await;
    one.click("#confirm").await;
    walks.0.check("small.wrong", "Код не подходит").await;
    one.fill("sms", &codes.0).await;
    other.fill("sms", &codes.1).await;
    tokio::join!(one.click("#confirm"), other.click("#confirm"));
    for phone in [one, other] {
        phone
            .until(
                "the answer",
                "return !document.querySelector('#confirm') && !!document.querySelector('h1')",
                Vec::new(),
            )
            .await;
    }
    let (won, lost, number) = if one.text("h1").await.contains("Вы записаны") {
        (&walks.0, &walks.1, numbers[0])
    } else {
        (&walks.1, &walks.0, numbers[1])
    };
    let (winner, loser) = (&won.phone, &lost.phone);
    winner.see("h1", "Вы записаны").await;
    lost.check(".note", "это время уже недоступно").await;
    assert!(message(&region, number, "вы записаны на").await.contains("/public/booking/"));

    follow_windows(cluster, Some(&day)).await;
    message(&region, number, "не состоится").await;
    winner.client.refresh().await.expect("the page");
    won.check("h1", "Приём не состоится").await;
    winner.press("Перенести запись").await;
    winner.see(".slots button", "").await;
    winner.see_not(&format!(".days [value='{day}']")).await;

    // Without a gateway, only the address bounds a script. It already holds the booking above.
    let rules = crate::support::region::rules().replace("[on.booking-code]\nsms =", "#");
    region.load(&rules, &[]).await.result().expect("rules without the code");
    loser
        .go(&format!(
            "{}/public/book?service={}&office={}",
            home(cluster, 3),
            people::SERVICE,
            people::QUIET_OFFICE
        ))
        .await;
    loser.click(".days button:nth-of-type(4)").await;
    loser.see(".days button:nth-of-type(4)[aria-current]", "").await;
    loser.see_not("[name=phone]").await;
    assert_eq!(evaluate(loser, BOOK_ALL).await, "++++--------");
}
