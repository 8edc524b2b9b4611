//! An authority's employee, a call-centre operator and the director start from their own first pages, and a head
//! enters an absence.

use super::{centre_with, home};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{accounts, browser::Browser, office, people, queue};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_regional_role_does_its_work() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    for (id, role) in [
        ("berezina", "administrator"),
        ("yasenev", "editor"),
        ("ivina", "call-operator"),
        ("kedrova", "director"),
    ] {
        let person = proto::OfficePerson {
            person_id: id.into(),
            name: "Примеров Пример".into(),
            role: role.into(),
            ..Default::default()
        };
        cluster.admin().call(proto::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
        accounts::open(&cluster, id).await;
    }
    let desk = cluster.officer();
    let id = desk.open(1).await.unwrap();
    desk.step(&id, Step::Accept(proto::AcceptStep {})).await.unwrap();
    desk.step(&id, Step::SendToAuthority(proto::SendToAuthorityStep { register_number: "7".into() }))
        .await
        .unwrap();
    let case = office::receipt(&desk, &id, Duration::ZERO).await.unwrap().case;
    let (home, b) = (home(&cluster, 1), Browser::open().await);

    b.sign_in(&home, "berezina").await;
    b.go(&format!("{home}/admin/people/one?id=yasenev")).await;
    b.choose("person.role", "authority").await;
    b.choose("person.position.authority", "rosreestr").await;
    b.press("Сохранить").await;
    b.see(".note.good", "Примеров").await;
    b.go(&format!("{home}/admin/offices/one?code=tikhaya")).await;
    b.fill("office.details.phone", "12-34").await;
    b.click("form[action='/admin/offices/one'] button").await;
    b.see("body", "здесь ошибка").await;
    b.fill("office.details.phone", "8 (000) 000-00-01").await;
    b.click("form[action='/admin/offices/one'] button").await;
    b.see(".note.good", "МФЦ").await;

    b.sign_in(&home, "yasenev").await;
    b.see("#sent", "реестр № 7").await;
    b.is_accessible().await;
    b.click("#sent a").await;
    b.press("Подтвердить получение").await;
    b.click("#confirm").await;
    b.click("#received a").await;
    b.press("Внести результат").await;
    b.fill("reference", "№ 1").await;
    super::scans::choose(&b, "#file", &[super::scans::sample("page.jpg")]).await;
    b.is_accessible().await;
    b.click("#confirm").await;
    b.see("main", "Комплектов в работе нет").await;
    let scans =
        desk.call(proto::ListScansRequest { case_id: id.clone(), ..Default::default() }).await.unwrap().scans;
    assert_eq!(scans[0].files[0].name, "page.jpg");

    desk.step(&id, Step::MakeReady(Default::default())).await.unwrap();
    b.sign_in(&home, "ivina").await;
    b.fill("q", &case.number).await;
    b.press("Найти дело").await;
    b.see("#found", "000-00-01").await;
    b.is_accessible().await;
    b.press("Записать на выдачу").await;
    b.click("nav.choices a:last-child").await;
    b.see("nav.choices a:last-child[aria-current]", "").await;
    b.click(".slots button").await;
    b.see("main", "Продиктуйте код").await;
    let list = proto::ListBookingsRequest { office: people::QUIET_OFFICE.into(), ..Default::default() };
    let booked = desk.call(list).await.unwrap().bookings.remove(0);
    assert_eq!(booked.purpose(), proto::VisitPurpose::CollectResult);
    let booking = booked.booking.unwrap();
    b.go(&format!("{home}/calls/tikhaya/apply?q=паспорт")).await;
    b.see("#services", "аспорт").await;
    b.is_accessible().await;
    b.fill("day", &booking.day).await;
    b.fill("code", &booking.code).await;
    b.press("Отменить запись").await;
    b.see("main", "Запись отменена").await;

    b.sign_in(&home, "kedrova").await;
    b.see("#network tbody a", "1").await;
    b.is_accessible().await;
    b.click("#network tbody a").await;
    b.click(&format!("main a[href='/cases/{id}']")).await;
    b.see("#history", "Ведомство подтвердило получение").await;
    b.menu("/head/reports").await;
    b.see("h1", "Отчёты").await;

    b.sign_in(&home, people::HEAD).await;
    b.menu("/head/absences").await;
    b.choose("person", people::OFFICER).await;
    b.choose("substitute", people::HEAD).await;
    b.fill("last_day", "31.02.2030").await;
    b.press("Сохранить").await;
    b.see("body", "Такой даты нет").await;
    b.fill("last_day", &booking.day).await;
    b.press("Сохранить").await;
    b.see("#absences", "сейчас отсутствует").await;
    b.is_accessible().await;
    b.press("Удалить").await;
    b.see("main", "Все на месте").await;
}
