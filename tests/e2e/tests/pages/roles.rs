//! An authority's employee, a call-centre operator and the director start from their own first pages, and a head
//! enters an absence.

use super::{attach, centre_with};
use crate::support::sample;
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{accounts, office, pages::Tab, people, queue};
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
    let tab = Tab::open(&cluster, 1);

    tab.sign_in("berezina").await;
    tab.go("/admin/people/one?id=yasenev").await;
    tab.choose("person.role", "authority");
    tab.choose("person.position.authority", "rosreestr");
    tab.press("Сохранить").await;
    tab.see(".note.good", "Примеров");
    tab.go("/admin/offices/one?code=tikhaya").await;
    tab.fill("office.details.phone", "12-34");
    tab.click("form[action='/admin/offices/one'] button").await;
    tab.see("body", "здесь ошибка");
    tab.back();
    tab.fill("office.details.phone", "8 (000) 000-00-01");
    tab.click("form[action='/admin/offices/one'] button").await;
    tab.see(".note.good", "МФЦ");

    tab.sign_in("yasenev").await;
    tab.see("#sent", "реестр № 7");
    tab.is_accessible().await;
    tab.click("#sent a").await;
    tab.press("Подтвердить получение").await;
    tab.click("#confirm").await;
    tab.click("#received a").await;
    tab.press("Внести результат").await;
    tab.fill("reference", "№ 1");
    attach(&tab, "#file", &sample("page.jpg"));
    tab.is_accessible().await;
    tab.click("#confirm").await;
    tab.see("main", "Комплектов в работе нет");
    let scans =
        desk.call(proto::ListScansRequest { case_id: id.clone(), ..Default::default() }).await.unwrap().scans;
    assert_eq!(scans[0].files[0].name, "page.jpg");

    desk.step(&id, Step::MakeReady(Default::default())).await.unwrap();
    tab.sign_in("ivina").await;
    tab.fill("q", &case.number);
    tab.press("Найти дело").await;
    tab.see("#found", "000-00-01");
    tab.is_accessible().await;
    tab.press("Записать на выдачу").await;
    tab.click("nav.choices a:last-child").await;
    tab.see("nav.choices a:last-child[aria-current]", "");
    tab.click(".slots button").await;
    tab.see("main", "Продиктуйте код");
    let list = proto::ListBookingsRequest { office: people::QUIET_OFFICE.into(), ..Default::default() };
    let booked = desk.call(list).await.unwrap().bookings.remove(0);
    assert_eq!(booked.purpose(), proto::VisitPurpose::CollectResult);
    let booking = booked.booking.unwrap();
    tab.go("/calls/tikhaya/apply?q=паспорт").await;
    tab.see("#services", "аспорт");
    tab.is_accessible().await;
    tab.fill("day", &booking.day);
    tab.fill("code", &booking.code);
    tab.press("Отменить запись").await;
    tab.see("main", "Запись отменена");

    tab.sign_in("kedrova").await;
    tab.see("#network tbody a", "1");
    tab.is_accessible().await;
    tab.click("#network tbody a").await;
    tab.click(&format!("main a[href='/cases/{id}']")).await;
    tab.see("#history", "Ведомство подтвердило получение");
    tab.menu("/head/reports").await;
    tab.see("h1", "Отчёты");

    tab.sign_in(people::HEAD).await;
    tab.menu("/head/absences").await;
    tab.choose("person", people::OFFICER);
    tab.choose("substitute", people::HEAD);
    tab.fill("last_day", "31.02.2030");
    tab.press("Сохранить").await;
    tab.see("body", "Такой даты нет");
    tab.back();
    tab.fill("last_day", &booking.day);
    tab.press("Сохранить").await;
    tab.see("#absences", "сейчас отсутствует");
    tab.is_accessible().await;
    tab.press("Удалить").await;
    tab.see("main", "Все на месте");
}
