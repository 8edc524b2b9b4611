//! People are recorded as their documents name them, by the same rules on the command line and at the reception.

use super::centre;
use crate::pages::{fill_application, find_service, officer};
use okno_client::v1::{self as proto, applicant::Kind};
use okno_e2e::{
    browser::Browser,
    cluster::{Cluster, bare, sibling},
    people, queue,
};
use serde_json::Value;

/// Returns what `oknoctl` prints for an officer.
fn oknoctl(cluster: &Cluster, arguments: &[&str]) -> String {
    let output =
        bare(&sibling("oknoctl")).arg("--config").arg(&cluster.file.context).args(arguments).output();
    let output = output.expect("oknoctl can be started");
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

async fn foreigner(cluster: &Cluster, case: &str) -> proto::ForeignPerson {
    match cluster.officer().case(case).await.expect("the case").applicants.remove(0).kind {
        Some(Kind::ForeignPerson(person)) => person,
        other => panic!("{other:?}"),
    }
}

fn parts(person: &proto::ForeignPerson) -> [&str; 3] {
    let name = person.name.as_ref().expect("a name");
    [&name.last_name, &name.first_name, &name.middle_name]
}

async fn files_are_taken_as_they_are(cluster: &Cluster) {
    for (file, name, born) in [
        ("e1-no-surname", ["", "Примеркумар", ""], ""),
        ("e2-year-of-birth-only", ["Пробов", "", ""], "00.00.1950"),
        ("e3-name-parts", ["Ван", "Ли", ""], ""),
    ] {
        let path = format!("{}/data/people/{file}.json", env!("CARGO_MANIFEST_DIR"));
        let open =
            ["case", "open", "--office", people::QUIET_OFFICE, "--service", "fns.inn", "--applicant", &path];
        let opened = oknoctl(cluster, &[&["-o", "json"], &open[..]].concat());
        assert!(!opened.contains("FIELD_DOUBTFUL"), "{opened}");
        let opened: Value = serde_json::from_str(&opened).expect("JSON");
        let case = opened["case_id"].as_str().expect("an id");
        let person = foreigner(cluster, case).await;
        assert_eq!((parts(&person), person.birth_date.as_str()), (name, born));
        let print = proto::PrintCaseFormRequest {
            case_id: case.into(),
            form: "application".into(),
            ..Default::default()
        };
        let sheet = cluster.officer().call(print).await.expect("the application").sheet;
        assert!(sheet.contains(name.join(" ").trim()) && sheet.contains(born), "{sheet}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn foreigners_are_recorded_as_their_passports_name_them() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    files_are_taken_as_they_are(&cluster).await;

    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/reception").await;
    find_service(&clerk, "Государственная регистрация прав", people::SERVICE).await;
    clerk.choose("kind", "foreign_person");
    clerk.choose("document_kind", "foreign_passport");
    for (name, text) in [
        ("document", "C0000000L"),
        ("last_name", "Ghj,jd"),
        ("first_name", "Али"),
        ("middle_name", "пример угли"),
        ("birth_date", "1982"),
        ("citizenship", "Кыргызстан"),
        ("issued_on", "01.01.1975"),
        ("phone", "+84 912 000 000"),
    ] {
        clerk.fill(name, text);
    }
    clerk.proceed().await;
    clerk.see_wrong("раньше даты рождения");
    clerk.back();
    clerk.fill("issued_on", "01.03.2020");
    clerk.proceed().await;
    fill_application(&clerk).await;
    clerk.proceed().await;
    clerk.see(".doubt", "«Пробов»");
    clerk.see(".brought", "C0000000L от 01.03.2020");
    clerk.is_accessible().await;

    // The clerk corrects the name and the passport, and the list of documents follows.
    clerk.click(".doubt a").await;
    clerk.fill("last_name", "Пробин-Примеров");
    clerk.fill("document", "C0000001L");
    clerk.proceed().await;
    fill_application(&clerk).await;
    clerk.proceed().await;
    clerk.see(".brought", "C0000001L от 01.03.2020");
    clerk.see_not(".doubt");
    clerk.click("#accept button").await;
    clerk.reload_until("#case-number", "").await;
    let (number, path) = (clerk.text("#case-number"), clerk.path());
    let case = path.split('/').nth(2).expect("the path of a receipt");
    let person = foreigner(&cluster, case).await;
    assert_eq!(parts(&person), ["Пробин-Примеров", "Али", "Пример угли"]);
    assert_eq!((person.birth_date.as_str(), person.citizenship.as_str()), ("00.00.1982", "KGZ"));
    assert_eq!(person.contact.expect("a telephone").phone, "+84 912 000 000");
    let found =
        oknoctl(&cluster, &["case", "list", "--office", people::QUIET_OFFICE, "--name", "примеров али"]);
    assert!(found.contains(case), "{found}");

    // A correction after the acceptance reaches the row too, and a long receipt names the case on every sheet.
    let desk = cluster.officer();
    for n in 0..35 {
        desk.add(case, &format!("Справка {n}")).await.expect("a document");
    }
    clerk.go(&format!("/cases/{case}/applicants")).await;
    clerk.fill("applicants[0].identity.number", "C0000002L");
    clerk.proceed().await;
    clerk.see("#applicants", "C0000002L");
    clerk.go(&path).await;
    clerk.see("article.receipt td", "C0000002L от 01.03.2020");

    // Only a browser can divide this receipt into sheets.
    let (browser, home) = (Browser::open().await, &cluster.entry(1).pages);
    browser.sign_in(home, people::OFFICER).await;
    browser.go(&format!("{home}{path}")).await;
    browser.see(".okno-label", &format!("Дело № {number}, лист 1 из ")).await;
    browser.see(".okno-sheet + .okno-sheet .okno-label", &format!("Дело № {number}, лист 2 из ")).await;
    browser.see(".okno-sheet + .okno-sheet .signatures", "Документы сдал(а)").await;
}
