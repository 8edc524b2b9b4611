//! Printed forms on real nodes: templates change, what was printed does not; bad templates hurt nobody.

use okno_client::{CallError, v1 as proto};
use okno_e2e::{
    PATIENCE,
    channel::{self, Policy},
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    members::oknoctl,
    people::{self, BUSY_OFFICE, QUIET_OFFICE as OFFICE, SERVICE},
    queue,
};
use proto::{advance_case_request::Step, copy_original::Of};
use sha2::{Digest, Sha256};
use std::fmt::Debug;

const MARKUP: &str = "<img src=x onerror=alert(1)>";
const SCAN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/samples/page.jpg");

async fn cluster() -> Cluster {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    cluster
}

fn reason<T: Debug>(outcome: Result<T, CallError>) -> String {
    outcome.expect_err("it is refused").reason().to_owned()
}

fn form(case: &str, form: &str) -> proto::PrintCaseFormRequest {
    proto::PrintCaseFormRequest { case_id: case.into(), form: form.into(), ..Default::default() }
}

/// Prints a form, retrying until the print is stored. On a busy machine, a receipt may be returned unstored
/// or before it has a number.
async fn print_stored(officer: &Desk, request: proto::PrintCaseFormRequest) -> (String, proto::CasePrint) {
    eventually("the sheet is kept", PATIENCE, async || {
        let made = officer.call(request.clone()).await.map_err(|error| error.to_string())?;
        made.print.map(|print| (made.sheet, print)).ok_or(made.not_kept)
    })
    .await
}

fn put(form: &str, template: impl Into<Vec<u8>>) -> proto::PutFormRequest {
    proto::PutFormRequest { form: form.into(), template: template.into().into(), ..Default::default() }
}

fn again(print: &proto::CasePrint) -> proto::GetSheetRequest {
    proto::GetSheetRequest { file: print.file.clone().unwrap().id, read: None }
}

/// A draft of somebody whose name is markup.
async fn strange_draft(officer: &Desk) -> String {
    let mut person = people::person(1);
    person.name.as_mut().unwrap().last_name = MARKUP.into();
    let applicants =
        vec![proto::Applicant { kind: Some(proto::applicant::Kind::Person(person)), ..Default::default() }];
    officer.call(proto::OpenCaseRequest { applicants, ..desk::open(OFFICE, 1) }).await.unwrap().case_id
}

#[tokio::test]
async fn a_template_changes_and_what_was_printed_stays_byte_for_byte() {
    let mut cluster = cluster().await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let case = strange_draft(&officer).await;
    officer.add(&case, "№ 17 от 01.02.2026").await.unwrap();
    for early in ["receipt", "issue", "refusal", "paper-copy"] {
        assert_eq!(reason(officer.call(form(&case, early)).await), "FORM_NOT_DUE", "{early}");
    }
    assert_eq!(reason(officer.call(form(&case, "reciept")).await), "FORM_UNKNOWN");
    assert_eq!(reason(officer.call(form(&case, "ticket")).await), "FIELD_INVALID");
    officer.step(&case, Step::Accept(proto::AcceptStep {})).await.unwrap();

    let (first, print) = print_stored(&officer, form(&case, "receipt")).await;
    let read = officer.case(&case).await.unwrap();
    for words in
        [&read.receipt_code, "регистрация прав", "№ 17 от 01.02.2026", "Липова Вера", "Нужно донести"]
    {
        assert!(first.contains(words), "{words}: {first}");
    }
    assert!(first.contains("&lt;") && !first.to_lowercase().contains("<img"), "a name stays text: {first}");
    assert_eq!(print.file.as_ref().unwrap().id, hex::encode(Sha256::digest(&first)));
    assert_eq!((print.version, print.by.as_ref().unwrap().id.as_str()), (0, people::OFFICER));

    // Notepad's three encodings of the same text give one version.
    let text = "<h1>Новая расписка</h1>\r\n<p>Дело {{ number }}</p>\r\n{{ applicants[0].name }}\r\n";
    let wide = [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect();
    let old = text.chars().map(|ch| if ch.is_ascii() { ch as u8 } else { (ch as u32 - 0x350) as u8 });
    let (file, path) =
        (cluster.scratch().join("receipt.html"), |path: &std::path::Path| path.display().to_string());
    for saved in [old.collect(), wide, format!("\u{feff}{text}").into_bytes()] {
        std::fs::write(&file, saved).unwrap();
        assert_eq!(oknoctl(&cluster, &["form", "put", "Receipt", &path(&file)]).await.done()["version"], 1);
    }
    let (second, later) = print_stored(&officer, form(&case, "receipt")).await;
    assert!(second.contains(&format!("<h1>Новая расписка</h1>\n<p>Дело {}</p>", read.number)), "{second}");
    assert_eq!((later.number, later.version), (2, 1));
    let once = proto::PrintCaseFormRequest { once: true, ..form(&case, "receipt") };
    assert_eq!(print_stored(&officer, once.clone()).await, (second, later));
    let correct = proto::CorrectApplicantsRequest {
        case_id: case.clone(),
        applicants: vec![people::visitor(1)],
        ..Default::default()
    };
    officer.call(correct).await.unwrap();
    admin.call(put("receipt", "{{ applicants[0].name }}")).await.unwrap();
    let (corrected, _) = print_stored(&officer, once).await;
    assert!(
        corrected.contains(&people::person(1).name.unwrap().last_name),
        "the name is put right: {corrected}"
    );

    // A service can override the application form. A template that fails on a real case falls back to
    // another.
    let own = proto::PutFormRequest {
        service: SERVICE.into(),
        ..put("application", "своё {{ documents[0].name }}")
    };
    admin.call(own).await.unwrap();
    admin.call(put("application", "общее")).await.unwrap();
    let (sheet, application) = print_stored(&officer, form(&case, "application")).await;
    assert!(sheet.contains("своё") && application.of_service);
    let (sheet, application) =
        print_stored(&officer, form(&officer.open(2).await.unwrap(), "application")).await;
    assert!(sheet.contains("общее") && !application.of_service, "it has no documents");
    assert_eq!(admin.call(proto::ListFormsRequest::default()).await.unwrap().forms.len(), 19);

    oknoctl(&cluster, &["form", "reset", "receipt"]).await.done();
    let version = async |version| {
        admin.call(proto::GetFormRequest { form: "receipt".into(), version, ..Default::default() }).await
    };
    assert_eq!(version(None).await.unwrap().template, version(Some(0)).await.unwrap().template);
    assert_eq!(version(Some(1)).await.unwrap().template, text.replace('\r', ""));
    assert_eq!(reason(version(Some(4)).await), "FORM_UNKNOWN");

    // The scan of a signed form cannot be fetched as a printed form.
    let signed = oknoctl(&cluster, &["form", "signed", &read.number, "1", SCAN]).await.done();
    let scan = signed["print"]["signed"][0]["id"].as_str().unwrap().to_owned();
    assert_eq!(
        reason(officer.call(proto::GetSheetRequest { file: scan, read: None }).await),
        "PRINT_UNKNOWN"
    );
    let stranger = cluster.desk("operator", &people::writer(0));
    assert_eq!(reason(stranger.call(form(&case, "consent")).await), "OFFICE_FOREIGN");
    assert_eq!(reason(stranger.call(again(&print)).await), "FILE_UNKNOWN");

    cluster.kill_all();
    cluster.start_all();
    cluster.wait_ready().await;
    for node in cluster.ids() {
        let there = cluster.desk_at(node, "operator", people::OFFICER);
        assert_eq!(there.call(again(&print)).await.unwrap().sheet, first, "node {node}");
    }
    let out = cluster.scratch().join("again.html");
    oknoctl(&cluster, &["form", "again", &again(&print).file, "--out", &path(&out)]).await.done();
    assert_eq!(std::fs::read_to_string(out).unwrap(), first);
    cluster.assert_alike().await;
}

#[tokio::test]
async fn bad_templates_are_refused_and_a_receipt_prints_without_files() {
    let mut cluster = cluster().await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let endless = "<p>\n{% for a in range(99999) %}{% for b in range(99999) %}{% endfor %}{% endfor %}";
    for template in [endless, "<p>\n{{ nmber }}", "<p>\n<script>1</script>", "<p>\n{{ note | safe }}"] {
        let refused = admin.call(put("receipt", template)).await.expect_err(template);
        assert_eq!((refused.reason(), refused.problem().details["line"].as_str()), ("TEMPLATE_INVALID", "2"));
    }
    assert_eq!(reason(admin.call(put("receipt", "ы".repeat(30_000))).await), "TEMPLATE_INVALID");
    assert_eq!(
        reason(admin.call(put("receipt", std::fs::read(SCAN).unwrap()[..2_000].to_vec())).await),
        "FIELD_INVALID"
    );
    assert_eq!(reason(admin.call(put("receipt", " ")).await), "FIELD_INVALID");
    assert_eq!(reason(officer.call(put("receipt", "своя")).await), "ACCESS_DENIED");
    let preview = proto::PreviewFormRequest { form: "receipt".into(), template: endless.into() };
    assert_eq!(reason(officer.call(preview.clone()).await), "ACCESS_DENIED");

    // A flood of previews does not block an officer.
    let flood = futures::future::join_all((0..30).map(|_| admin.call(preview.clone())));
    let (flood, case) = tokio::join!(flood, channel::accepted_case(&officer, 1));
    assert!(flood.into_iter().all(|one| reason(one) == "TEMPLATE_INVALID"));
    let case = case.unwrap();
    let (_, consent) =
        print_stored(&cluster.desk_at(1, "operator", people::OFFICER), form(&case, "consent")).await;
    assert_eq!(consent.version, 0);

    let ticket =
        proto::RenderTicketRequest { office: OFFICE.into(), number: "Н007".into(), ..Default::default() };
    let kiosk = cluster.desk("kiosk", "hall-tikhaya");
    assert!(kiosk.call(ticket.clone()).await.unwrap().sheet.contains("<h1>Н007</h1>"));
    let foreign = proto::RenderTicketRequest { office: BUSY_OFFICE.into(), ..ticket };
    assert_eq!(reason(kiosk.call(foreign).await), "OFFICE_FOREIGN");
    let advice = proto::RenderConsultationRequest {
        office: OFFICE.into(),
        service: SERVICE.into(),
        ..Default::default()
    };
    assert!(officer.call(advice).await.unwrap().sheet.contains("обязательно"));

    // A node has lost the key of its files.
    std::fs::remove_file(cluster.entry(1).peer.key.with_file_name("files.key")).unwrap();
    cluster.kill(1);
    cluster.start_node(1);
    cluster.wait_ready().await;
    let there = cluster.desk_at(1, "operator", people::OFFICER);
    let made = eventually("a receipt", PATIENCE, async || there.call(form(&case, "receipt")).await).await;
    assert_eq!((made.print, made.not_kept.as_str()), (None, "FILES_UNAVAILABLE"));
    assert!(made.sheet.contains("Расписка о приёме документов"));
    assert_eq!(reason(there.once(form(&case, "application")).await), "FILES_UNAVAILABLE");
}

/// Tests certified paper copies of an extract and of a result (R-C8).
#[tokio::test]
async fn an_extract_and_a_result_are_given_on_paper_with_their_marks() {
    let cluster = cluster().await;
    let officer = cluster.officer();
    cluster.admin().call(channel::install(&channel::module(&Policy::default()))).await.unwrap();
    let (case, _) = channel::case_with_request(&officer, 1, "extract").await.unwrap();
    let copy = |of| {
        let (signer, certificate) = ("Регистраторов И. П.".into(), "00 11 22".into());
        let extract = matches!(of, Of::Answer(_));
        let original =
            proto::CopyOriginal { of: Some(of), extract, signer, certificate, valid: String::new() };
        proto::PrintCaseFormRequest { original: Some(original), ..form(&case, "paper-copy") }
    };
    assert_eq!(reason(officer.call(copy(Of::Answer(1))).await), "FIELD_INVALID", "nothing has come yet");
    let (connector, answer) = (channel::connector(&cluster, "egrn-1"), "<выписка>Обременений нет</выписка>");
    let verdict = channel::complete(&channel::pulled(&connector).await, answer.as_bytes());
    connector.call(channel::settle(vec![verdict])).await.unwrap();
    let (sheet, _) = print_stored(&officer, copy(Of::Answer(1))).await;
    let digest = hex::encode(Sha256::digest(answer));
    for words in [
        "выписка: Обременений нет",
        "не проверена",
        "настоящей выписки идентичны",
        "Регистраторов И. П.",
        "Липова",
        &digest,
    ] {
        assert!(sheet.contains(words), "{words}: {sheet}");
    }

    let document = officer.add(&case, "решение").await.unwrap();
    assert_eq!(reason(officer.call(copy(Of::Document(document))).await), "SCAN_MISSING");
    let scan =
        officer.client.upload_file(OFFICE, "решение.jpg", &std::fs::read(SCAN).unwrap()).await.unwrap();
    let files = vec![proto::NamedFile { id: scan.id.clone(), name: scan.name }];
    officer.call(proto::AddScanRequest { meta: None, case_id: case.clone(), document, files }).await.unwrap();
    let (sheet, _) = print_stored(&officer, copy(Of::Document(document))).await;
    assert!(
        sheet.contains("идентичен электронному документу") && sheet.matches("<img").count() == 1,
        "{sheet}"
    );
    assert_eq!(sheet.matches(&scan.id).count(), 2, "its picture and its digest");
    // A receipt must not list later documents as received at acceptance.
    let result = proto::AddDocumentRequest {
        kind: "result".into(), ..desk::document(&case, "выписка-итог")
    };
    officer.call(result).await.unwrap();
    let (sheet, _) = print_stored(&officer, form(&case, "receipt")).await;
    assert!(sheet.matches("(добавлен ").count() == 1 && !sheet.contains("выписка-итог"), "{sheet}");

    officer.step(&case, Step::SendToAuthority(Default::default())).await.unwrap();
    assert_eq!(reason(officer.call(form(&case, "refusal")).await), "FORM_NOT_DUE");
    let refusal = proto::ReceiveRefusalStep {
        reason: "Нет согласия супруга".into(),
        reference: "№ 5".into(),
        ..Default::default()
    };
    officer.step(&case, Step::ReceiveRefusal(refusal)).await.unwrap();
    let (sheet, _) = print_stored(&officer, form(&case, "refusal")).await;
    assert!(sheet.contains("в предоставлении услуги") && sheet.contains("Нет согласия супруга"), "{sheet}");
    let prints =
        officer.call(proto::ListPrintsRequest { case_id: case.clone(), read: None }).await.unwrap().prints;
    assert_eq!(
        prints.iter().map(|one| &one.form[..]).collect::<Vec<_>>(),
        ["paper-copy", "paper-copy", "receipt", "refusal"]
    );
}

#[tokio::test]
async fn a_receipt_is_made_anew_after_its_payment_or_term_is_corrected() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let case = officer.open(1).await.unwrap();
    officer.step(&case, Step::Accept(proto::AcceptStep {})).await.unwrap();
    let once = proto::PrintCaseFormRequest { once: true, ..form(&case, "receipt") };
    for reference in ["111111", "222222"] {
        let payment = proto::RecordFeeRequest {
            case_id: case.clone(),
            reference: reference.into(),
            paid_kopecks: 400_000,
            checked: true,
            ..Default::default()
        };
        officer.call(payment).await.unwrap();
        let (sheet, _) = print_stored(&officer, once.clone()).await;
        assert!(sheet.contains(&format!("платёж {reference}")), "{sheet}");
    }
    let extension = proto::ExtendTermRequest {
        case_id: case.clone(),
        length: Some(proto::extend_term_request::Length::Until(okno_e2e::calendars::day(60).to_string())),
        ground: "письмо ведомства".into(),
        ..Default::default()
    };
    okno_e2e::accounts::open(&cluster, people::HEAD).await;
    let (server, kind) = (cluster.desk("web", "pages"), proto::AccountKind::Operator);
    let head =
        okno_e2e::accounts::sign_in(&server, kind, people::HEAD, okno_e2e::accounts::PASSWORD).await.unwrap();
    let due: jiff::civil::Date = head.call(extension).await.unwrap().deadline.parse().unwrap();
    let (sheet, print) = print_stored(&officer, once.clone()).await;
    assert!(sheet.contains(&due.strftime("%d.%m.%Y").to_string()), "{sheet}");
    assert_eq!(print_stored(&officer, once).await, (sheet, print));
}
