//! An officer signs in with a code that comes by text message (R-S2).

use super::{booking::message, home};
use crate::support::region::Region;
use okno_client::v1;
use okno_e2e::{
    PATIENCE,
    accounts::{self, PASSWORD},
    browser::Browser,
    eventually,
    people::OFFICER,
};

const PHONE: &str = "9000000011";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_code_by_text_message_is_needed_and_works_once() {
    let region = Region::start().await;
    let (b, home) = (Browser::open().await, home(&region.cluster, 1));
    accounts::open(&region.cluster, OFFICER).await;
    b.sign_in(&home, OFFICER).await;
    b.go(&format!("{home}/account/second-factor")).await;
    b.fill("phone", &format!("8 {PHONE}")).await;
    b.fill("password", PASSWORD).await;
    b.click("main form[action$=second-factor] button").await;
    b.see("main", "Введите код из СМС").await;
    let first: String = message(&region, PHONE, "код подтверждения ").await.chars().take(6).collect();
    b.fill("code", &first).await;
    b.fill("password", PASSWORD).await;
    b.click("main form[action$=second-factor] button").await;
    b.see("main", "при входе нужен код").await;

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
