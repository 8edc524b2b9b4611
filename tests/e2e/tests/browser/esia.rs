//! Signing in through ESIA, in both generations of the protocol (R-I8).

use super::home;
use okno_e2e::{accounts, browser::Browser, cluster::Cluster, members::oknoctl, people, rig::Rig};
use serde_json::json;
use std::process::Command;

/// The ESIA ids of the emulator's users. `NAMESAKE` has the same name as `ANNA`.
const ANNA: &str = "1000000001";
const OTHER: &str = "1000000002";
const NAMESAKE: &str = "1000000004";

/// Node 1 speaks the current generation, the others the older one.
async fn centre() -> (Cluster, Rig) {
    let mut cluster = Cluster::prepare(3);
    let rig = Rig::prepare(&cluster, &[]).await;
    cluster.set("web", "second_factor", vec!["administrator"]);
    let script = "openssl x509 -in system.pem -outform der | openssl dgst -engine gost -md_gost12_256 -r";
    let hash =
        Command::new("sh").args(["-c", script]).current_dir(&rig.keys).output().expect("a shell").stdout;
    let hash = String::from_utf8_lossy(&hash[..64]).into_owned();
    for node in cluster.ids() {
        let esia = json!({
            "url": format!("http://{}", rig.http),
            "client_id": okno_e2e::rig::ESIA_CLIENT,
            "redirect_uri": format!("{}/esia/back", home(&cluster, node)),
            "generation": if node == 1 { 2 } else { 1 },
            "client_certificate_hash": hash,
            "certificates": [rig.keys.join("smev.pem"), rig.keys.join("esia.pem")],
        });
        cluster.set_of(node, "web", "esia", toml::Value::try_from(esia).expect("plain values"));
    }
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    okno_e2e::queue::wait_level(&cluster).await;
    accounts::open(&cluster, people::OFFICER).await;
    (cluster, rig)
}

/// Starts signing in through ESIA and clicks `choice` on ESIA's page.
async fn visit(browser: &Browser, home: &str, choice: &str) {
    browser.go(&format!("{home}/sign-in?to=/account")).await;
    browser.press("Войти через Госуслуги").await;
    browser.click(choice).await;
}

fn person(oid: &str) -> String {
    format!("#person-{oid}")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_officer_links_her_account_and_nobody_else_gets_in_by_it() {
    let (cluster, mut rig) = centre().await;
    let (current, older) = (home(&cluster, 1), home(&cluster, 2));
    let browser = Browser::open().await;
    visit(&browser, &current, &person(ANNA)).await;
    browser.see("main", "не привязана").await;
    browser.see("main strong", ANNA).await;
    browser.is_accessible().await;

    browser.sign_in(&current, people::OFFICER).await;
    browser.go(&format!("{current}/account")).await;
    browser.press("Привязать").await;
    browser.click(&person(ANNA)).await;
    for (password, then) in [("не тот пароль", "не подходит"), (accounts::PASSWORD, ANNA)]
    {
        browser.see("h1", "Привязать Госуслуги").await;
        browser.fill("password", password).await;
        browser.press("Привязать").await;
        browser.see("main", then).await;
    }
    browser.is_accessible().await;

    for home in [&current, &older] {
        browser.client.delete_all_cookies().await.unwrap();
        visit(&browser, home, &person(NAMESAKE)).await;
        browser.see("main strong", NAMESAKE).await;
        visit(&browser, home, &person(ANNA)).await;
        browser.see("main", "Привязана запись").await;
    }
    // Unlinking the ESIA account ends her session.
    assert_eq!(oknoctl(&cluster, &["account", "esia", people::OFFICER, "--unlink"]).await.code, 0);
    browser.go(&format!("{older}/account")).await;
    browser.see("h1", "Вход").await;
    assert_eq!(oknoctl(&cluster, &["account", "esia", people::OFFICER, ANNA]).await.code, 0);

    for lie in [
        "wrong-signature",
        "foreign-key",
        "alg-none",
        "other-audience",
        "other-issuer",
        "other-state",
        "expired",
    ] {
        rig.order(json!({"do": "esia-lie", "lie": lie})).await;
        visit(&browser, &current, &person(ANNA)).await;
        browser.see("main", "не прошёл проверку").await;
    }
    visit(&browser, &current, "#deny").await;
    browser.see("main", "отменён").await;
    browser
        .go(&format!("{current}/esia/back?code=somebodys&state=00000000-0000-4000-8000-000000000000"))
        .await;
    browser.see("main", "не в этом браузере").await;

    // An ESIA user links to only one account, and ESIA does not bypass the second factor.
    accounts::hire(&cluster, "keeper", "Примерова Вера", "administrator").await;
    assert_eq!(oknoctl(&cluster, &["account", "esia", "keeper", ANNA]).await.reason, "ESIA_TAKEN");
    assert_eq!(oknoctl(&cluster, &["account", "esia", "keeper", OTHER]).await.code, 0);
    visit(&browser, &current, &person(OTHER)).await;
    browser.see("main", "войдите по паролю").await;

    rig.kill_signer();
    browser.go(&format!("{current}/sign-in")).await;
    browser.press("Войти через Госуслуги").await;
    browser.see("main", "сейчас не работает").await;
    browser.sign_in(&current, people::OFFICER).await;
}
