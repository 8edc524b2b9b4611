//! Requests at the officer's desk, over gRPC and `oknoctl`, through connector and emulator (R-C5, R-I3, R-I7, R-I8, R-I16, R-I17).

use okno_client::{CallError, v1};
use okno_e2e::{
    channel,
    cluster::{Cluster, bare, sibling},
    desk::{self, Desk},
    eventually, people,
    rig::{ANSWERED_WITHIN, Rig},
};
use serde_json::json;
use std::io::Write;
use v1::advance_case_request::Step;

/// UINs for the emulator, where the next-to-last digit sets the status: 1,500 of 4,000 roubles paid; fully
/// paid; unknown.
const PARTLY_PAID: &str = "18810000000000000060";
const PAID: &str = "18810000000000000079";
const UNKNOWN: &str = "18810000000000000095";

fn request(kind: &str, values: &[(&str, &str)]) -> v1::KindRequest {
    let values = values.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    v1::KindRequest { kind: kind.into(), values: values.collect(), ..Default::default() }
}

fn reason<T: std::fmt::Debug>(result: Result<T, CallError>) -> String {
    result.unwrap_err().reason().to_owned()
}

fn oknoctl(cluster: &Cluster, words: &str) -> Result<String, String> {
    let mut command = bare(&sibling("oknoctl"));
    let output = command.arg("--config").arg(&cluster.file.context).args(words.split(' ')).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    if output.status.success() { Ok(text) } else { Err(text) }
}

/// An officer with a case.
struct OfficerCase {
    officer: Desk,
    case: String,
}

impl OfficerCase {
    async fn send(&self, requests: Vec<v1::KindRequest>, sequential: bool) -> Result<Vec<u32>, CallError> {
        let ask = v1::AskKindsRequest { meta: None, case_id: self.case.clone(), requests, sequential };
        Ok(self.officer.call(ask).await?.requests)
    }

    fn wanted(&self, number: u32) -> v1::GetAnswerRequest {
        v1::GetAnswerRequest { case_id: self.case.clone(), number, ..Default::default() }
    }

    async fn ended(&self, number: u32) -> v1::GetAnswerResponse {
        eventually(&format!("the end of request {number}"), ANSWERED_WITHIN, async || {
            let told = self.officer.call(self.wanted(number)).await.map_err(|error| error.to_string())?;
            let request = told.request.clone().unwrap();
            if request.ended_at.is_some() { Ok(told) } else { Err(format!("{request:?}")) }
        })
        .await
    }

    async fn answer(&self, number: u32) -> v1::AuthorityAnswer {
        let told = self.ended(number).await;
        told.answer.unwrap_or_else(|| panic!("no answer: {:?}", told.request))
    }

    async fn asks(&self, request: v1::KindRequest) -> v1::AuthorityAnswer {
        self.answer(self.send(vec![request], false).await.unwrap()[0]).await
    }

    async fn proposed(&self) -> Vec<v1::RequestProposal> {
        let request = v1::ProposeRequestsRequest { read: None, case_id: self.case.clone() };
        self.officer.call(request).await.unwrap().proposals
    }

    async fn pay(&self, number: u32, uin: &str) -> Result<v1::PrintPaymentDocumentResponse, CallError> {
        let (case_id, uin) = (self.case.clone(), uin.to_owned());
        self.officer.call(v1::PrintPaymentDocumentRequest { meta: None, case_id, number, uin }).await
    }
}

fn values(answer: &v1::AuthorityAnswer) -> String {
    let rows = answer.sections.iter().flat_map(|section| &section.rows);
    rows.map(|row| format!("{}: {}\n", row.label, row.value)).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fee_is_looked_up_in_all_six_ways_and_a_payment_document_is_printed() {
    let (cluster, rig) = Rig::start(3).await;
    let officer = cluster.officer();
    let work = OfficerCase { case: officer.open(7).await.unwrap(), officer };
    let case = &work.case;

    // The service has a fee, and the case knows the payer: nothing is typed.
    let needed: Vec<_> = work.proposed().await.into_iter().filter(|one| !one.reason.is_empty()).collect();
    let [fee] = needed.as_slice() else { panic!("{needed:?}") };
    assert_eq!(
        (fee.kind.as_ref().unwrap().code.as_str(), fee.ready, fee.asked),
        ("gmp.payments-by-payer", true, 0)
    );
    assert!(
        oknoctl(&cluster, &format!("ask propose {case}")).unwrap().contains("паспорт 0000 000007, СНИЛС 999")
    );
    assert!(oknoctl(&cluster, &format!("ask send {case} --needed")).unwrap().contains("requests 1;"));
    let paid = work.answer(1).await;
    let [payment] = paid.payments.as_slice() else { panic!("{paid:?}") };
    assert_eq!((payment.amount, payment.purpose.as_str()), (30_000, "Учебная пошлина за выдачу паспорта"));
    assert_eq!(payment.payer.as_ref().unwrap().document, "паспорт 0000 000007");
    assert!(payment.date.parse::<jiff::civil::Date>().is_ok() && !paid.signed_by.is_empty(), "{paid:?}");
    let sent = rig.received().await[0]["xml"].as_str().unwrap().to_owned();
    let snils: String = people::snils(7).chars().filter(char::is_ascii_digit).collect();
    assert!(
        sent.contains(">1010000000000000000007<") && sent.contains(&format!(">11400000000{snils}<")),
        "{sent}"
    );
    assert!(oknoctl(&cluster, &format!("ask send {case} --needed")).unwrap().contains("nothing is left"));

    // One typo makes the whole batch of requests fail.
    let mistyped = request("gmp.charges-by-uin", &[("uin", "18810000000000000002")]);
    let refused = work.send(vec![request("gmp.charges-by-payer", &[]), mistyped], false).await.unwrap_err();
    assert!(refused.problem().message.contains("check digits agree"), "{refused:?}");
    assert!(oknoctl(&cluster, &format!("ask send {case} gmp.charges-by-uin uin=1 --dry-run")).is_err());

    let uin = |kind, uin| request(kind, &[("uin", uin)]);
    let others = vec![
        request("gmp.charges-by-payer", &[]),
        request("gmp.reconciliation-by-payer", &[]),
        uin("gmp.charges-by-uin", PARTLY_PAID),
        uin("gmp.payments-by-uin", PARTLY_PAID),
        uin("gmp.reconciliation-by-uin", PAID),
        uin("gmp.charges-by-uin", UNKNOWN),
    ];
    assert_eq!(work.send(others, false).await.unwrap(), [2, 3, 4, 5, 6, 7]);
    let charges = work.answer(2).await.charges;
    assert_eq!(
        charges.iter().map(|one| one.standing.as_str()).collect::<Vec<_>>(),
        ["due", "paid", "annulled"]
    );
    assert_eq!(work.answer(3).await.charges.iter().map(|one| one.reconciled).collect::<Vec<_>>(), [3, 1, 3]);
    assert_eq!(work.answer(4).await.charges[0].to_pay, 250_000);
    assert_eq!(work.answer(5).await.payments[0].amount, 150_000);
    assert!(values(&work.answer(6).await).contains("Состояние: сквитировано"));
    let nothing = work.ended(7).await;
    assert_eq!(
        (nothing.request.unwrap().state.as_str(), nothing.answer.unwrap().outcome.as_str()),
        ("answered", "no-data")
    );
    let printed_text = oknoctl(&cluster, &format!("ask show {case} 4")).unwrap().replace('\u{a0}', " ");
    assert!(
        printed_text.contains("4 000,00 руб., to pay 2 500,00 руб.")
            && printed_text.contains("Учебное ведомство"),
        "{printed_text}"
    );

    // Only what is owed is printed, and the sheet stays with the case.
    let printed = work.pay(4, PARTLY_PAID).await.unwrap();
    for words in
        ["2\u{a0}500,00", PARTLY_PAID, "03100643000000019900", "18810806000010003110", "class=\"qr\""]
    {
        assert!(printed.sheet.contains(words), "{words}: {}", printed.sheet);
    }
    let file = printed.print.unwrap().file.unwrap().id;
    assert_eq!(
        work.officer.call(v1::GetSheetRequest { read: None, file }).await.unwrap().sheet,
        printed.sheet
    );
    for charge in &charges[1..] {
        assert_eq!(reason(work.pay(2, &charge.uin).await), "FORM_NOT_DUE", "{charge:?}");
    }
    assert_eq!(reason(work.pay(2, PARTLY_PAID).await), "FIELD_INVALID");
    assert!(
        oknoctl(&cluster, &format!("ask payment {case} 2 {}", charges[0].uin)).unwrap().contains("Извещение")
    );

    // A hundred charges are more than a body holds, and there is a next page.
    rig.order(json!({ "do": "charges", "count": 130 })).await;
    let first = work.asks(v1::KindRequest { again: 2, ..Default::default() }).await;
    assert_eq!((first.charges.len(), first.more, first.cut), (100, true, false));
    oknoctl(&cluster, &format!("ask again {case} 8 --next-page")).unwrap();
    let second = work.ended(9).await;
    assert_eq!((second.page, second.answer.as_ref().unwrap().charges.len()), (2, 30));
    assert!(work.pay(8, &first.charges[99].uin).await.is_ok());

    // Others' officers see nothing of it; an auditor reads, and prints nothing.
    let elsewhere = desk::open(people::BUSY_OFFICE, 8);
    let foreign = cluster.desk("portal", "region").call(elsewhere).await.unwrap().case_id;
    let wanted = v1::GetAnswerRequest { case_id: foreign, ..work.wanted(1) };
    assert_eq!(reason(work.officer.call(wanted).await), "OFFICE_FOREIGN");
    assert!(cluster.admin().call(work.wanted(8)).await.unwrap().answer.is_some());
}

/// Imports an address register with one house.
fn import_addresses(rig: &Rig) {
    let live = "ISACTUAL='1' ISACTIVE='1'";
    let ids = |n: u32| format!("ID='{n}' OBJECTID='{n}' OBJECTGUID='00000000-0000-4000-8000-{n:012}'");
    let places = [(1, "обл", "Примерная"), (2, "г", "Примерск"), (3, "ул", "Тихая")];
    let places =
        places.map(|(n, kind, name)| format!("<OBJECT {} NAME='{name}' TYPENAME='{kind}' {live}/>", ids(n)));
    let within =
        [1, 2, 3, 4].map(|n| format!("<ITEM ID='{n}' OBJECTID='{n}' PARENTOBJID='{}' ISACTIVE='1'/>", n - 1));
    let tables = [
        ("AS_HOUSE_TYPES", "<T ID='2' SHORTNAME='д.'/>".to_owned()),
        ("AS_ADDHOUSE_TYPES", String::new()),
        ("42/AS_ADDR_OBJ", places.concat()),
        ("42/AS_HOUSES", format!("<HOUSE {} HOUSENUM='5' HOUSETYPE='2' {live}/>", ids(4))),
        ("42/AS_ADM_HIERARCHY", within.concat()),
    ];
    let tables =
        tables.map(|(name, records)| (format!("{name}_20261201_0a.XML"), format!("<ALL>{records}</ALL>")));
    let mut zip = zip::ZipWriter::new(std::fs::File::create(rig.keys.join("gar_xml.zip")).unwrap());
    for (name, text) in [("version.txt".to_owned(), "2026.12.01".to_owned())].into_iter().chain(tables) {
        zip.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(text.as_bytes()).unwrap();
    }
    zip.finish().unwrap();
    let mut import = bare(&std::path::absolute(sibling("okno-smev")).unwrap());
    import
        .current_dir(&rig.keys)
        .args("--config smev.toml addresses import gar_xml.zip --region 42".split(' '));
    let output = import.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_case_queries_registers_accounts_addresses_and_other_centres() {
    let mut cluster = Cluster::prepare(3);
    let mut rig = Rig::prepare(&cluster, &[]).await;
    rig.set("kinds", "addresses", "gar");
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    rig.connect(&cluster).await;
    import_addresses(&rig);
    let officer = cluster.officer();
    let work = OfficerCase { case: channel::accepted_case(&officer, 9).await.unwrap(), officer };
    let case = &work.case;

    // In order: the second waits for the first, and goes on after "no data".
    rig.order(json!({ "do": "hold" })).await;
    let extracts =
        vec![request("fns.egrul", &[("inn", "7799990000")]), request("fns.egrul", &[("inn", "9900000017")])];
    work.send(extracts.clone(), true).await.unwrap();
    rig.counted("requests", 1).await;
    assert_eq!(work.officer.call(work.wanted(2)).await.unwrap().request.unwrap().state, "planned");
    assert_eq!(reason(work.send(extracts[..1].to_vec(), false).await), "ASK_OPEN");
    rig.order(json!({ "do": "attach", "way": "inline", "bytes": 3000, "matching": "9900000017" })).await;
    rig.order(json!({ "do": "release" })).await;
    assert_eq!(work.answer(1).await.outcome, "no-data");
    let extract = work.ended(2).await;
    assert!(values(extract.answer.as_ref().unwrap()).contains("УЧЕБНЫЙ ПРИМЕР"));
    let original =
        Some(v1::CopyOriginal { of: Some(v1::copy_original::Of::Answer(2)), ..Default::default() });
    let copy = v1::PrintCaseFormRequest {
        case_id: case.clone(),
        form: "paper-copy".into(),
        original,
        ..Default::default()
    };
    let (sheet, answer) = (work.officer.call(copy).await.unwrap().sheet, extract.answer.clone().unwrap());
    let row = answer.sections.iter().flat_map(|one| &one.rows).find(|row| row.value == "9900000017").unwrap();
    assert!(
        sheet.contains(&format!("{}: 9900000017", row.label))
            && sheet.contains("МФЦ, верна")
            && !sheet.contains("sections"),
        "{sheet}"
    );
    for (role, words) in [("sent", "FNSVipULRequest"), ("received", "FNSVipULResponse"), ("attachment", "")] {
        let place = extract.files.iter().position(|file| file.role == role).expect(role) + 1;
        let saved = cluster.scratch().join(role);
        oknoctl(&cluster, &format!("ask show {case} 2 --file {place} --out {}", saved.display())).unwrap();
        let bytes = std::fs::read(saved).unwrap();
        assert_eq!(bytes.len() as u64, extract.files[place - 1].size, "{role}");
        assert!(String::from_utf8_lossy(&bytes).contains(words), "{role}");
    }

    // The applicant's account: only what the case does not know is typed.
    let own = [("phone", "8 900 000-00-09"), ("operator_snils", "112-233-445 95")];
    let unknown = work.send(vec![request("esia.confirm", &own)], false).await.unwrap_err();
    assert_eq!(unknown.reason(), "FIELD_INVALID");
    assert!(format!("{unknown:?}").contains("operator_snils"), "{unknown:?}");
    let (person_id, snils) = (people::OFFICER.into(), "123-456-789 64".into());
    cluster.admin().call(v1::PutSignatoryRequest { meta: None, person_id, snils }).await.unwrap();
    let registered = work.asks(request("esia.register", &[own[0], own[1], ("gender", "мужской")])).await;
    assert_eq!(registered.summary, "Учётная запись зарегистрирована");
    let sent = rig.received().await.pop().unwrap()["xml"].as_str().unwrap().to_owned();
    assert!(sent.contains(">Посетителев<") && sent.contains("+7(900)0000009"), "{sent}");
    assert!(sent.contains("SnilsOperator>123-456-789 64<"), "the officer's own, whatever is typed: {sent}");
    let found = work.asks(request("esia.find", &own)).await;
    assert_eq!(found.summary, "Учётная запись найдена: упрощённая");
    let oid = found.sections[0].rows[0].value.as_str();
    let upgrade = [own[0], ("oid", oid), ("gender", "M"), ("birth_place", "г. Примерск")];
    assert_eq!(work.asks(request("esia.upgrade", &upgrade)).await.summary, "Учётная запись подтверждена");
    assert_eq!(work.asks(request("esia.confirm", &own)).await.summary, "Учётная запись подтверждена");
    assert_eq!(work.asks(request("esia.restore", &own)).await.summary, "Доступ восстановлен");
    let refused = work.asks(request("esia.restore", &[own[0], own[1], ("number", "009999")])).await;
    assert_eq!(
        (refused.outcome.as_str(), refused.summary.as_str()),
        ("refused", "ЕСИА отказала: Документ не прошёл проверку")
    );

    let address = work.asks(request("gar.address", &[("text", "примерск тихая 5")])).await;
    assert!(values(&address).contains("00000000-0000-4000-8000-000000000004"), "{address:?}");

    // The result goes to another centre with its scan, and one comes from there.
    work.officer.step(case, Step::SendToAuthority(Default::default())).await.unwrap();
    let result = v1::ReceiveResultStep { reference: "Выписка № 15".into(), ..Default::default() };
    work.officer.step(case, Step::ReceiveResult(result)).await.unwrap();
    let document = work.officer.add(case, "результат").await.unwrap();
    let page = include_bytes!("../../samples/page.jpg");
    let scan = work.officer.client.upload_file(people::QUIET_OFFICE, "результат.jpg", page).await.unwrap();
    let files = vec![v1::NamedFile { id: scan.id, name: scan.name }];
    work.officer
        .call(v1::AddScanRequest { meta: None, case_id: case.clone(), document, files })
        .await
        .unwrap();
    let typed = [("to", "MFC99"), ("outcome", "result"), ("document", &document.to_string())];
    assert_eq!(work.asks(request("mfc.result", &typed)).await.summary, "Другой МФЦ принял результат");
    let (sent, number) = (rig.received().await.pop().unwrap(), work.officer.case(case).await.unwrap().number);
    let xml = sent["xml"].as_str().unwrap();
    assert!(xml.contains("Выписка № 15") && xml.contains(&number), "{xml}");
    assert_eq!(sent["files"].as_array().map(Vec::len), Some(1), "{}", sent["files"]);
    rig.order(json!({ "do": "send-result", "number": number })).await;
    let letter = v1::GetAnswerRequest { letter: true, ..work.wanted(1) };
    let came =
        eventually("a letter", ANSWERED_WITHIN, async || work.officer.call(letter.clone()).await).await;
    assert!(values(&came.answer.unwrap()).contains("Учебная справка выдана"));
    assert!(oknoctl(&cluster, &format!("ask list {case}")).unwrap().contains("letter 1"));

    // A region adds a module of its own, and the shipped ones stay as they are.
    let before = work.proposed().await;
    let module = "format = 1\n[module]\ncode = 'archive'\ntitle = { ru = 'Архив', en = 'Archive' }\nchannel = 'smev'\n\
        [[kind]]\ncode = 'archive.birth'\ntitle = { ru = 'Рождение', en = 'Birth' }\n\
        [[kind.propose]]\nreason = { ru = 'Нужно всегда', en = 'Always' }";
    let file = cluster.scratch().join("module.toml");
    let install = |text: &str| {
        std::fs::write(&file, text).unwrap();
        oknoctl(&cluster, &format!("channel install {}", file.display()))
    };
    assert!(install(&module.replace("'smev'", "'smew'")).unwrap_err().contains("CHANNEL_UNKNOWN"));
    assert!(
        install(&module.replace("archive.birth", "fns.egrul")).unwrap_err().contains("of the module fns")
    );
    assert!(install(module).unwrap().contains("archive: 1 kinds of data are installed"));
    let (own, shipped): (Vec<_>, Vec<_>) =
        work.proposed().await.into_iter().partition(|one| one.reason == "Always");
    assert_eq!((own.len(), shipped), (1, before));
}
