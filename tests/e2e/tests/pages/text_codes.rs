//! An officer signs in with a code that comes by text message (R-S2).

use crate::support::region::{Region, message};
use okno_client::v1;
use okno_e2e::{
    PATIENCE,
    accounts::{self, PASSWORD},
    cluster::Cluster,
    eventually,
    pages::Tab,
    people::OFFICER,
};

const PHONE: &str = "9000000011";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_code_by_text_message_is_needed_and_works_once() {
    let region = Region::start_on(Cluster::prepare(1)).await;
    let tab = Tab::open(&region.cluster, 1);
    accounts::open(&region.cluster, OFFICER).await;
    tab.sign_in(OFFICER).await;
    tab.go("/account/second-factor").await;
    tab.fill("phone", &format!("8 {PHONE}"));
    tab.fill("password", PASSWORD);
    tab.click("main form[action$=second-factor] button").await;
    tab.see("main", "Введите код из СМС");
    tab.back();
    let first: String = message(&region, PHONE, "код подтверждения ").await.chars().take(6).collect();
    tab.fill("code", &first);
    tab.fill("password", PASSWORD);
    tab.click("main form[action$=second-factor] button").await;
    tab.see("main", "при входе нужен код");

    let pages = region.cluster.desk("web", "pages");
    let sign_in = async |password: &str, code: &str| {
        let request = v1::SignInRequest {
            id: OFFICER.into(),
            password: password.into(),
            code: code.into(),
            secret: accounts::secret(),
            ..Default::default()
        };
        pages.call(request).await.map_or_else(|error| error.reason().to_owned(), |_| "signed in".to_owned())
    };
    let codes = || {
        let bodies = region.gateway.requests().into_iter().map(|request| request.body);
        Vec::from_iter(
            bodies.filter_map(|body| Some(body.split_once("код подтверждения ")?.1[..6].to_owned())),
        )
    };
    assert_eq!(sign_in("не тот пароль", "").await, "SIGN_IN_WRONG");
    assert_eq!(sign_in(PASSWORD, &first).await, "SIGN_IN_WRONG");
    assert_eq!(sign_in(PASSWORD, "").await, "SECOND_FACTOR_NEEDED");
    let code = eventually("the second code", PATIENCE, async || codes().get(1).cloned().ok_or("none")).await;
    assert_eq!(sign_in(PASSWORD, &code).await, "signed in");
    assert_eq!(sign_in(PASSWORD, &code).await, "SIGN_IN_WRONG");
    assert_eq!(codes().len(), 2);
}
