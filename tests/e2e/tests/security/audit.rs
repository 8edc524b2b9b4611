//! What people do is recorded, and only a security officer or an auditor finds it.

use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{PATIENCE, accounts, cluster::Cluster, desk::Desk, eventually, people, queue};

/// Waits for a record that `request` finds, with this action and method and with `subject` in its subject.
async fn recorded(
    reader: &Desk,
    request: &proto::ListAuditRecordsRequest,
    (action, method, subject): (&str, &str, &str),
) -> proto::AuditRecord {
    eventually(&format!("a record of {action} by {method} with {subject:?}"), PATIENCE, async || {
        let records = reader.call(request.clone()).await.map_err(|error| error.to_string())?.records;
        let wanted = |one: &&proto::AuditRecord| {
            one.action == action
                && one.method.ends_with(&format!("/{method}"))
                && one.subject.contains(subject)
        };
        records.iter().find(wanted).cloned().ok_or_else(|| format!("{records:?}"))
    })
    .await
}

fn by(principal: &str) -> proto::ListAuditRecordsRequest {
    proto::ListAuditRecordsRequest { principal: principal.into(), page_size: 500, ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rights_refusals_and_reads_leave_records_that_an_auditor_finds() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let (auditor, pages) = (cluster.desk("auditor", "revizor"), cluster.desk("web", "pages"));

    // An account is created, used and closed.
    accounts::hire(&cluster, "proverkin", "Проверкин Пример Примерович", "auditor").await;
    let kind = proto::AccountKind::Operator;
    let session = accounts::sign_in(&pages, kind, "proverkin", accounts::PASSWORD).await.unwrap();
    session.call(proto::SignOutRequest::default()).await.unwrap();
    assert!(accounts::sign_in(&pages, kind, "proverkin", "чужая догадка").await.is_err());
    let close = proto::CloseAccountRequest { meta: None, kind: kind.into(), id: "proverkin".into() };
    admin.call(close).await.unwrap();
    let put = ("rights_changed", "PutPerson", "person=proverkin role=auditor");
    let description = recorded(&auditor, &by("admin/dev"), put).await.description;
    assert!(description.contains("Проверкин Пример Примерович"), "{description}");
    for method in ["PutAccount", "CloseAccount"] {
        recorded(&auditor, &by("admin/dev"), ("rights_changed", method, "proverkin")).await;
    }
    for (action, method) in
        [("sign_in", "SignIn"), ("rights_changed", "SetPassword"), ("sign_out", "SignOut")]
    {
        recorded(&auditor, &by("Проверкин"), (action, method, "proverkin")).await;
    }
    recorded(&auditor, &by("web/pages"), ("denied", "SignIn", "SIGN_IN_WRONG")).await;
    recorded(&auditor, &by("proverkin"), ("denied", "SignIn", "SIGN_IN_WRONG")).await;
    assert!(accounts::sign_in(&pages, kind, "ne-imya-a-parol", "чужая догадка").await.is_err());

    // The leader refuses two changes.
    let case = officer.open(1).await.unwrap();
    officer.step(&case, Step::Accept(proto::AcceptStep {})).await.unwrap();
    let stranger = cluster.desk("operator", &people::writer(0));
    let withdraw = Step::Withdraw(proto::WithdrawStep { reason: "просто так".into() });
    stranger.step(&case, withdraw).await.unwrap_err();
    let password = "пароль для начальника".to_owned();
    let put = proto::PutAccountRequest { meta: None, kind: kind.into(), id: people::HEAD.into(), password };
    stranger.call(put).await.unwrap_err();
    recorded(&auditor, &by(&people::writer(0)), ("denied", "AdvanceCase", &case)).await;
    recorded(&auditor, &by(&people::writer(0)), ("denied", "PutAccount", "")).await;

    // A list is recorded with the case that it showed, and the applicant's СНИЛС finds the record.
    let office = proto::case_filter::OfficeFilter { office: people::QUIET_OFFICE.into(), state: 0 };
    let filter = Some(proto::CaseFilter { by: Some(proto::case_filter::By::Office(office)) });
    officer.call(proto::ListCasesRequest { filter, ..Default::default() }).await.unwrap();
    let of_person = proto::ListAuditRecordsRequest { person: people::snils(1), ..Default::default() };
    let listed = recorded(&auditor, &of_person, ("read", "ListCases", "")).await;
    assert_eq!(
        (listed.principal, &listed.cases[0].case_id),
        (format!("operator/{}", people::OFFICER), &case)
    );
    recorded(&auditor, &of_person, ("changed", "AdvanceCase", "step=accept")).await;

    let affected = |principal: &str| proto::ListAffectedPeopleRequest {
        principal: principal.into(),
        ..Default::default()
    };
    let found = auditor.call(affected(people::OFFICER)).await.unwrap();
    assert_eq!((found.cases, found.people.len()), (1, 1));
    assert!(found.people[0].name.starts_with("Посетителев") && found.people[0].changed);
    assert_eq!(
        auditor.call(affected(&people::writer(0))).await.unwrap().cases,
        0,
        "a refusal showed nothing"
    );

    officer.open(2).await.unwrap();
    eventually("two cases without a ticket", PATIENCE, async || {
        let request = proto::ListUnusualActivityRequest { period: None, cases_without_ticket: 1 };
        let findings = auditor.call(request).await.unwrap().findings;
        let found = findings.iter().any(|one| one.pattern == "cases_without_ticket" && one.count == 2);
        found.then_some(()).ok_or(findings)
    })
    .await;

    let holders = auditor.call(proto::ListRightsRequest::default()).await.unwrap().holders;
    let closed = holders.iter().find(|one| one.principal == "operator/proverkin").unwrap();
    assert_eq!((closed.role.as_str(), closed.account.as_str()), ("auditor", "closed"));

    assert_eq!(admin.call(by("")).await.unwrap_err().reason(), "METHOD_NOT_ALLOWED");
    let refused =
        recorded(&auditor, &by("admin/dev"), ("denied", "ListAuditRecords", "METHOD_NOT_ALLOWED")).await;
    assert_eq!(refused.principal, "admin/dev");
    let warnings = auditor.call(affected("nobody")).await.unwrap().warnings;
    assert!(
        warnings.iter().any(|text| text.contains("не найдена") || text.contains("No such account")),
        "{warnings:?}"
    );
    assert_eq!(officer.call(by("")).await.unwrap_err().reason(), "ACCESS_DENIED");
    let everything = format!("{:?}", auditor.call(by("")).await.unwrap().records);
    for secret in [
        accounts::PASSWORD,
        "чужая догадка",
        "пароль для начальника",
        "ne-imya-a-parol",
        "Посетителев",
        &people::snils(1),
    ] {
        assert!(!everything.contains(secret), "{secret} is in the trail");
    }
}
