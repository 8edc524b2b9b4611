//! An administrator closes an office for a day.

use super::{centre_with, fill_all};
use okno_client::v1;
use okno_e2e::{accounts, pages::Tab, people, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closed_days_have_fields_of_their_own() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    let person = v1::OfficePerson {
        person_id: "berezina".into(),
        name: "Примеров Пример".into(),
        role: "administrator".into(),
        ..Default::default()
    };
    cluster.admin().call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    accounts::open(&cluster, "berezina").await;
    let admin = Tab::open(&cluster, 1);
    admin.sign_in("berezina").await;
    admin.go(&format!("/admin/queue?office={}", people::QUIET_OFFICE)).await;

    let day =
        jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC).date() + jiff::Span::new().days(40);
    let typed = day.strftime("%d.%m.%Y").to_string();
    fill_all(&admin, &[("#settings.closed_days.0", &typed), ("#settings.closed_days.1", "31.02")]);
    admin.press("Сохранить всё").await;
    admin.see("#trouble [data-field='settings.closed_days.1']", "Нужна дата");
    admin.back();
    fill_all(&admin, &[("#settings.closed_days.0", &typed), ("#settings.closed_days.1", "")]);
    admin.press("Сохранить всё").await;
    admin.see(".note.good", "Сохранено");
    assert_eq!(admin.value("settings.closed_days"), typed);
    admin.is_accessible().await;
    let request = v1::GetQueueSettingsRequest { office: people::QUIET_OFFICE.into(), ..Default::default() };
    let settings = cluster.admin().call(request).await.unwrap().settings.unwrap();
    assert_eq!(settings.closed_days, [day.to_string()]);
}
