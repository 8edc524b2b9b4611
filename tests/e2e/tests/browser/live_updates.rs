//! A page that updates itself loses no click. These tests call the page's own functions, to deliver an update at the worst
//! moment.

use super::*;
use serde_json::Value;

/// Fills the page with a part that updates itself, and a link below it.
const LAY_OUT: &str = "window.layOut = (html) => {
    $('main').innerHTML = `<div id=part data-follow=/nodes data-then-page>${html}</div><a id=link href=/account>x</a>`;
};";

async fn clerk(cluster: &Cluster) -> Browser {
    let clerk = Browser::open().await;
    clerk.sign_in(&home(cluster, 1), people::OFFICER).await;
    clerk.go(&format!("{}/cases", home(cluster, 1))).await;
    run(&clerk, LAY_OUT).await;
    clerk
}

async fn run(clerk: &Browser, script: &str) -> Value {
    clerk
        .client
        .execute(&format!("return (async () => {{ {script} }})()"), Vec::new())
        .await
        .expect("it runs")
}

async fn link_is_followed(clerk: &Browser) {
    clerk.until("the link's page", "return location.pathname === '/account'", Vec::new()).await;
}

#[tokio::test]
async fn a_deferred_update_does_not_put_its_buttons_on_the_next_page() {
    let cluster = centre(1).await;
    let script = "layOut('<form aria-busy=true></form>');
        put('part', 'request 3');
        layOut('request 4');
        flush();
        await pause(0);
        return $('#part').innerText";
    assert_eq!(run(&clerk(&cluster).await, script).await, "request 4");
}

#[tokio::test]
async fn an_update_does_not_move_a_link_from_under_a_pressed_pointer() {
    let cluster = centre(1).await;
    let clerk = clerk(&cluster).await;
    run(&clerk, "layOut('old')").await;
    clerk.click_during("#part", "put('part', 'new')").await;
    clerk.see("#part", "new").await;
    clerk.click_during("#link", "put('part', '<p>a line</p>'.repeat(5))").await;
    link_is_followed(&clerk).await;
}

#[tokio::test]
async fn a_reload_after_an_answer_does_not_cancel_a_followed_link() {
    let cluster = centre(1).await;
    let clerk = clerk(&cluster).await;
    let script = "layOut('<i data-awaited></i>');
        const [reloaded, own] = [follow($('#part')), fetch];
        window.fetch = (path, options) => (path === '/account' ? reloaded.then(() => own(path, options)) : own(path, options));
        $('#link').click()";
    run(&clerk, script).await;
    link_is_followed(&clerk).await;
}
