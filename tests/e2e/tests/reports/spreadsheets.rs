//! What an administrator's scripts do with `oknoctl`: load plans and register entries from spreadsheets, and
//! create accounts.

use okno_client::v1::AccountKind;
use okno_e2e::{accounts, cluster::Cluster, members::oknoctl, people::QUIET_OFFICE, queue};
use serde_json::{Value, json};

async fn run(cluster: &Cluster, arguments: &[&str]) -> Value {
    oknoctl(cluster, arguments).await.result().unwrap_or_else(|error| panic!("{arguments:?}: {error}"))
}

fn saved(cluster: &Cluster, name: &str, text: &str) -> String {
    let path = cluster.file.context.with_file_name(name);
    std::fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

async fn plans_are_read_as_excel_saves_them(cluster: &Cluster) {
    for name in ["g1-plan-from-excel.csv", "g2-plan-title-and-total.csv", "g3-plan.xlsx"] {
        let file = format!("{}/data/plans/{name}", env!("CARGO_MANIFEST_DIR"));
        assert_eq!(run(cluster, &["report", "put", "plan", &file]).await["code"], "2026", "{name}");
        let stored = run(cluster, &["report", "files", "plan"]).await;
        let text = stored["settings"][0]["text"].as_str().unwrap().replace('"', "");
        assert_eq!(text.trim(), format!("2026-01;{QUIET_OFFICE};;1200"), "{name}");
        run(cluster, &["report", "remove", "plan", "2026"]).await;
    }
}

async fn an_import_of_entries_can_be_repeated(cluster: &Cluster) {
    let definition = "code = 'plots'\nname = «Участки»\n[[column]]\ncode = 'day'\nname = 'Выдано'\nkind = 'date'\n\
                      [[column]]\ncode = 'area'\nname = 'Площадь'\nkind = 'number'\n";
    let refused = oknoctl(cluster, &["register", "put", &saved(cluster, "plots.toml", definition)]).await;
    assert!(refused.error.contains("line 2: typographic quotation marks"), "{}", refused.error);
    run(cluster, &["register", "put", &saved(cluster, "plots.toml", &definition.replace(['«', '»'], "'"))])
        .await;

    let import = async |rows: &str| {
        let file = saved(cluster, "plots.csv", &format!("Участки;\nПлощадь;Выдано\n{rows}"));
        let output = oknoctl(cluster, &["register", "import", "plots", &file]).await;
        (output.code, output.answer["new"].clone(), output.answer["present"].clone())
    };
    assert_eq!(import("54,2;21.11.26\nмного;22.11.26").await, (2, Value::Null, Value::Null));
    assert_eq!(import("54,2;21.11.26").await, (0, json!(1), json!(0)));
    assert_eq!(import("54,20;21.11.2026\n1 200;22 ноя 26").await, (0, json!(1), json!(1)));
    let entries = run(cluster, &["register", "entries", "plots"]).await;
    let mut values: Vec<&Value> =
        entries["entries"].as_array().unwrap().iter().map(|entry| &entry["values"]).collect();
    values.sort_by_key(|values| values["day"].as_str());
    assert_eq!(
        values,
        [&json!({"area": "54.2", "day": "2026-11-21"}), &json!({"area": "1200", "day": "2026-11-22"})]
    );
}

async fn secrets_are_printed_in_json(cluster: &Cluster) {
    let server = cluster.desk("web", "pages");
    let add =
        ["account", "add", "obraztsova", "--name", "Образцова\r\nАнна\u{1b}", "--offices", QUIET_OFFICE];
    let person = run(cluster, &add).await;
    let password = person["password"].as_str().unwrap();
    let own = accounts::sign_in(&server, AccountKind::Operator, "obraztsova", password).await.unwrap();
    assert_eq!(own.call(okno_client::v1::GetSessionRequest {}).await.unwrap().name, "Образцова Анна");
    assert_eq!(person["replaced"], Value::Null);
    let replaced =
        run(cluster, &["account", "add", "obraztsova", "--name", "Другова Вера"]).await["replaced"]
            .to_string();
    assert!(
        replaced.contains("«Образцова Анна»") && replaced.contains("already had an account"),
        "{replaced}"
    );

    run(cluster, &["directory", "window", "put", QUIET_OFFICE, "77", "--stands", "desk-77"]).await;
    let device = run(cluster, &["account", "device", "workstation", "desk-77"]).await;
    let code = device["code"].as_str().unwrap().replace('-', "");
    accounts::sign_in(&server, AccountKind::Workstation, "desk-77", &code).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scripts_load_spreadsheets_and_create_accounts() {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    plans_are_read_as_excel_saves_them(&cluster).await;
    an_import_of_entries_can_be_repeated(&cluster).await;
    secrets_are_printed_in_json(&cluster).await;
}
