//! An administrator's routine without TOML: the calendar, an agreement and the texts of notices.

use super::{centre_with, fill_all, officer};
use okno_client::v1;
use okno_e2e::{accounts, pages::Tab, people, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forms_store_a_calendar_an_agreement_and_a_notice() {
    let cluster = centre_with(1, |cluster| cluster.set("web", "second_factor", Vec::<String>::new())).await;
    queue::wait_level(&cluster).await;
    accounts::hire(&cluster, "berezina", "Березина Анна Примеровна", "administrator").await;
    let (admin, tab, other) = (cluster.admin(), Tab::open(&cluster, 1), Tab::open(&cluster, 1));
    for one in [&tab, &other] {
        one.sign_in("berezina").await;
    }

    let calendar = async || {
        admin
            .call(v1::GetCalendarRequest { year: 2027, ..Default::default() })
            .await
            .unwrap()
            .calendar
            .unwrap()
    };
    let before = calendar().await;
    tab.go("/admin/calendar?year=2027").await;
    tab.is_accessible().await;
    tab.press("Показать изменения").await;
    tab.see("main", "Без изменений: 1");
    for (fields, expected) in [
        ([("moved.8.from", "09.08.2027"), ("moved.8.to", "")], "очистите строку"),
        ([("moved.8.from", "09.08.2027"), ("moved.8.to", "10.08.2027")], "только субботу или воскресенье"),
        ([("moved.8.from", "7 августа 2027"), ("working_days", "246")], "получается 247"),
        ([("act", "Постановление \"1\"\\"), ("working_days", "247")], "10.08.2027"),
    ] {
        tab.back();
        fill_all(&tab, &fields);
        tab.press("Показать изменения").await;
        tab.see("main", expected);
    }
    other.go("/admin/calendar?year=2027").await;
    other.fill("short_days", "");
    other.press("Показать изменения").await;
    tab.click("main form button").await;
    other.click("main form button").await;
    other.see("#trouble", "эти сведения изменили");
    let after = calendar().await;
    assert_eq!(
        after.moved,
        [before.moved, vec![v1::MovedDay { from: "2027-08-07".into(), to: "2027-08-10".into() }]].concat()
    );
    assert_eq!((after.holidays, after.short_days), (before.holidays, before.short_days));
    assert_eq!(
        after.source.map(|own| (own.act, own.verified)),
        Some(("Постановление \"1\"\\".into(), false))
    );

    let (desk, office, window) = (cluster.officer(), people::QUIET_OFFICE.to_owned(), "1".to_owned());
    let (purpose, service) = (v1::VisitPurpose::Apply.into(), people::SERVICE.into());
    desk.call(v1::TakeTicketRequest { office: office.clone(), purpose, service, ..Default::default() })
        .await
        .unwrap();
    for one in [&tab, &other] {
        one.menu("/admin/agreements").await;
        one.press("Росреестр").await;
    }
    tab.is_accessible().await;
    fill_all(&tab, &[("number", "12-С"), ("last_day", "31.12.2020"), ("transfer_days", "2")]);
    tab.click(&format!("[name=services][value='{}']", people::SERVICE)).await;
    tab.press("PDF").await;
    tab.press("Сохранить").await;
    tab.see("#agreements", "истекло");
    assert_eq!(cluster.officer().open(1).await.unwrap_err().reason(), "AGREEMENT_BROKEN");
    let clerk = officer(&cluster, 1, 1).await;
    let call = v1::CallNextRequest { meta: None, office: office.clone(), window: window.clone() };
    let ticket =
        desk.call(call).await.unwrap().ticket.map(|one| v1::TicketRef { day: one.day, number: one.number });
    desk.call(v1::BeginServiceRequest { meta: None, office, window, ticket }).await.unwrap();
    clerk.go("/reception").await;
    clerk.reload_until("#closed", "истекло соглашение").await;
    other.fill("number", "13");
    other.press("Сохранить").await;
    other.see("#trouble", "кто-то другой");
    tab.press("Росреестр").await;
    tab.fill("last_day", "");
    tab.press("Сохранить").await;
    let expected = v1::Agreement {
        number: "12-С".into(),
        services: vec![people::SERVICE.into()],
        transfer_days: Some(2),
        transfer_kind: v1::DayKind::Working.into(),
        formats: vec!["pdf".into()],
        ..Default::default()
    };
    assert_eq!(
        admin.call(v1::ListAuthoritiesRequest::default()).await.unwrap().agreements["rosreestr"],
        expected
    );

    let shipped = crate::support::region::rules();
    admin
        .call(v1::LoadNoticeRulesRequest { meta: None, text: shipped.clone(), dry_run: false })
        .await
        .unwrap();
    let rules =
        async || admin.call(v1::GetNoticeRulesRequest { read: None, with_text: true }).await.unwrap().text;
    tab.menu("/admin/notices").await;
    tab.press("Документы приняты").await;
    for (text, fault) in [("{{ name }}, ждите", "подстановки"), ("Дело {номер} принято", "двойных")]
    {
        tab.fill("sms", text);
        tab.press("Сохранить").await;
        tab.see("[data-field=sms]", fault);
        tab.back();
    }
    tab.fill("sms", "Ждите до {{ deadline }}");
    tab.press("Сохранить").await;
    tab.see("#examples", "Ждите до ");
    tab.is_accessible().await;
    assert_eq!(rules().await, shipped.replace("МФЦ: дело {{ number }} принято, срок до", "Ждите до"));
    for (occasion, input, text, fault) in
        [("booking-code", "sms", "Ваш код", "не получит код"), ("ready", "subject", "", "и тема, и текст")]
    {
        let before = rules().await;
        tab.go(&format!("/admin/notices/{occasion}")).await;
        tab.fill(input, text);
        tab.press("Сохранить").await;
        tab.see(&format!("[data-field={input}]"), fault);
        assert_eq!(rules().await, before);
    }
    for text in ["Дело \"выдано\"", ""] {
        tab.go("/admin/notices/issued").await;
        tab.fill("sms", text);
        tab.press("Сохранить").await;
        assert_eq!((tab.value("sms"), rules().await.contains("выдано")), (text.into(), !text.is_empty()));
    }
}
