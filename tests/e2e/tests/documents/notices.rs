//! Notices to the applicant, from a step to the mailbox and back into the case (R-C18).

use crate::support::region::{Region, rules};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    PATIENCE,
    cluster::{bare, sibling},
    desk::Desk,
    eventually,
    members::oknoctl,
    people,
};

/// Waits until the notices of a case have the expected states.
async fn wait_notices(desk: &Desk, case: &str, expected: &[&str]) -> Vec<proto::CaseNotice> {
    eventually(&format!("{expected:?}"), PATIENCE, async || {
        let request = proto::ListCaseNoticesRequest { read: None, case_id: case.into() };
        let notices = desk.call(request).await.map_err(|error| vec![error.to_string()])?.notices;
        let describe = |one: &proto::CaseNotice| {
            let detail = if one.detail.is_empty() { "" } else { "…" };
            format!("{} {} {} {}{detail}", one.occasion, one.way, one.state, one.why).trim().to_owned()
        };
        let found: Vec<_> = notices.iter().map(describe).collect();
        if found == expected { Ok(notices) } else { Err(found) }
    })
    .await
}

fn choice(case: &str, email: &str, phone: &str) -> proto::ChooseNoticesRequest {
    proto::ChooseNoticesRequest {
        meta: None,
        case_id: case.into(),
        email: email.into(),
        phone: phone.into(),
        call: String::new(),
        party_id: 0,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_step_sends_an_email_and_a_failing_gateway_blocks_nothing() {
    let mut region = Region::start().await;
    let (officer, portal) = (region.cluster.officer(), region.cluster.desk("portal", "region"));
    let step = async |case: &str, step| officer.step(case, step).await.expect("no notice hinders a step");
    let silent = officer.open(1).await.expect("a case");
    step(&silent, Step::Accept(Default::default())).await;

    // The SMS gateway is down, but the e-mail arrives and the case proceeds.
    region.gateway.answers(503, "на обслуживании");
    let case = portal.open(2).await.expect("a case");
    let wrong = portal.call(choice(&case, "", "8 3842 00-00-00")).await.expect_err("no mobile number");
    assert!(wrong.problem().details.contains_key("phone"), "{wrong:?}");
    portal.call(choice(&case, "Анна <anna@example.test>", "8 (900) 000-00-01")).await.expect("kept");
    step(&case, Step::Accept(Default::default())).await;
    let notices = wait_notices(&portal, &case, &["accepted mail sent", "accepted sms sending …"]).await;
    assert_eq!(notices[1].detail, "СМС-шлюз ответил ошибкой. Подробности: HTTP 503 на обслуживании");
    let email = region.exim.emails(1).await.remove(0);
    let number = officer.case(&case).await.expect("the case").number;
    assert_eq!(email.read("Subject").replace(' ', ""), format!("МФЦ:документыприняты,дело{number}"));
    assert_eq!(
        (email.read("Subject"), email.read("")),
        (notices[0].subject.clone(), notices[0].text.clone())
    );
    // An alias of the case id leaves in the ids of notices. It is the same under the next leader.
    let header = email.read("Message-ID");
    let alias = header.strip_prefix('<').and_then(|id| id.strip_suffix(".n1@example.ru>")).expect("an id");
    assert!(alias.len() == case.len() && alias != case, "{header}");
    let name = people::person(2).name.expect("a name").last_name;
    assert!(notices[0].text.contains(&name), "{}", notices[0].text);

    // Texts can change without a release. Templates that fail to render, or that put a name into an SMS, are
    // refused.
    let ready = "МФЦ: документы по делу {{ number }} готовы. {{ address or office }}";
    for bad in
        ["{{ name }}, готово", "{% for a in range(9999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}"]
    {
        let said = region.load(&rules().replace(ready, bad), &[]).await;
        assert!(said.error.contains("on.ready.sms"), "{said:?}");
        assert_eq!(said.refused(), "NOTICE_RULES_INVALID");
    }
    let own = rules().replace(ready, "Готово: {{ number }}");
    let preview = region.load(&own, &["--dry-run"]).await.result().expect("good");
    assert!(preview.to_string().contains("Готово: 42000000017"), "{preview}");
    let denied =
        officer.call(proto::LoadNoticeRulesRequest { meta: None, text: own.clone(), dry_run: true }).await;
    assert_eq!(denied.expect_err("no administrator").reason(), "ACCESS_DENIED");
    region.load(&own, &[]).await.result().expect("loaded");
    assert_eq!(oknoctl(&region.cluster, &["notify", "rules"]).await.answer["text"], own);

    // The result arrives while the gateway is still down, and the leader dies. Once the gateway is back, only
    // current notices are sent.
    step(&case, Step::SendToAuthority(Default::default())).await;
    step(&case, Step::ReceiveResult(Default::default())).await;
    step(&case, Step::MakeReady(Default::default())).await;
    let mut all = vec![
        "accepted mail sent",
        "accepted sms dropped outdated…",
        "ready mail sent",
        "ready sms sending …",
    ];
    wait_notices(&officer, &case, &all).await;
    let leader = region.cluster.leader().await;
    region.cluster.kill(leader);
    region.cluster.start_node(leader);
    region.cluster.wait_ready().await;
    region.gateway.answers(200, r#"{"status":"ok"}"#);
    all[3] = "ready sms sent";
    let notices = wait_notices(&officer, &case, &all).await;
    let text = format!("Готово: {number}");
    let asked: serde_json::Value =
        serde_json::from_str(&region.gateway.requests().pop().expect("one").body).expect("JSON");
    let id = notices[3].message_id.replace(&case, alias);
    let expected = serde_json::json!({ "to": "79000000001", "text": text, "id": id });
    assert_eq!((&asked["messages"][0], &notices[3].text), (&expected, &text));
    let order = proto::GetMessageBodyRequest {
        case_id: case.clone(),
        body: notices[3].bodies.first().cloned(),
        read: None,
    };
    let order = officer.call(order).await.expect("what the connector got is kept").body;
    assert!(!String::from_utf8_lossy(&order).contains(&name));

    // An e-mail goes to a nonexistent mailbox; then quiet hours begin for SMS.
    let chosen =
        oknoctl(&region.cluster, &["notify", "choose", &number, "--email", "gone@example.test"]).await;
    chosen.result().expect("kept");
    all.push("ready mail failed rejected…");
    assert!(wait_notices(&officer, &case, &all).await[4].detail.contains("no such mailbox"));
    let offset = people::offices()
        .into_iter()
        .find(|office| office.code == people::QUIET_OFFICE)
        .expect("there")
        .utc_offset_minutes;
    let hour = (jiff::Timestamp::now().as_second() / 60 + i64::from(offset)) / 60;
    let night = format!("[sms]\nquiet = '{}:00-{}:00'", hour % 24, (hour + 3) % 24);
    region.load(&own.replacen("[sms]", &night, 1), &[]).await.result().expect("loaded");
    officer.call(choice(&case, "", "+7 900 000-00-02")).await.expect("kept");
    all.push("ready sms waiting");
    let until = wait_notices(&officer, &case, &all).await[5].waits_until.expect("the morning");
    assert_eq!(until.seconds, (hour + 3) * 3600 - i64::from(offset) * 60);
    step(
        &case,
        Step::Issue(proto::IssueStep {
            received_by: "заявитель".into(), paper_copy: false, party_id: 0
        }),
    )
    .await;
    all[5] = "ready sms dropped outdated";
    wait_notices(&officer, &case, &all).await;

    let listed = oknoctl(&region.cluster, &["notify", "list", &silent]).await.result().expect("listed");
    assert!(listed["notices"].as_array().is_none_or(Vec::is_empty), "nothing without a choice: {listed}");
    assert_eq!(region.exim.emails(2).await.len(), 2);
    assert!(region.gateway.requests().iter().all(|asked| asked.body.contains("79000000001")));

    // The gateway accepts a message, but then reports that it did not arrive.
    region.load(&own, &[]).await.result().expect("loaded");
    region.gateway.answers(200, r#"{"status":"ok","id":17,"state":"expired"}"#);
    officer.call(choice(&silent, "", "+7 900 000-00-01")).await.expect("kept");
    let lost = wait_notices(&officer, &silent, &["accepted sms failed rejected…"]).await.remove(0);
    assert!(lost.delivery == "undelivered" && lost.detail.starts_with("Сообщение не дошло"), "{lost:?}");
    assert!(!lost.text.is_empty(), "the text that was sent is still shown");
    let query = region.gateway.requests().pop().expect("a query");
    assert!(query.head.starts_with("GET /v1/status?id=17 ") && !query.head.contains(&silent), "{query:?}");

    // Run the connector's self-checks, as an administrator would.
    for (options, code) in
        [(&["--check"][..], 0), (&["--try", "admin@example.test"], 0), (&["--try", "gone@example.test"], 2)]
    {
        let file = region.cluster.scratch().join("mail.toml");
        let output = bare(&sibling("okno-notify"))
            .arg("--config")
            .arg(file)
            .args(options)
            .output()
            .expect("it starts");
        assert_eq!(output.status.code(), Some(code), "{options:?}: {output:?}");
    }
    assert_eq!(region.exim.emails(3).await.len(), 3);
    for node in region.cluster.ids() {
        let log = region.cluster.log(node);
        assert!(
            !log.contains("@example.test") && !log.contains("9000000001"),
            "an address in the log of node {node}"
        );
    }
    region.cluster.assert_alike().await;
}
