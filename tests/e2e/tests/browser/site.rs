//! A visitor walks the public site on a phone without scripts, in the usual version and in the one for poor sight.

use super::{centre_with, home};
use okno_client::v1 as proto;
use okno_e2e::{
    browser::{Browser, key},
    people, queue, receipts,
};
use serde_json::json;

/// The limit of all that a first visit to a page loads, as it is transferred.
const VISIT_BYTES_MAX: u64 = 50_000;
const PHONE: (u32, u32) = (390, 900);

pub struct Walk {
    pub phone: Browser,
    /// The transferred size of the styles, scripts and images, which all pages share.
    shared_bytes: u64,
}

impl Walk {
    /// Opens a page in a fresh browser with scripts, and weighs everything that the page loads.
    pub async fn begin(address: &str) -> Self {
        // Browsers do not list the service worker among a page's resources, so it is fetched by its own name.
        const WEIGH: &str = "return fetch('/worker.js', { cache: 'no-store' }).then((got) => got.text())
            .then(() => new Promise((done) => {
                const sizes = new Map();
                new PerformanceObserver((seen) => {
                    seen.getEntries().forEach((one) => sizes.set(one.name, Math.max(one.transferSize, sizes.get(one.name) ?? 0)));
                    if (sizes.has(`${location.origin}/worker.js`)) done([...sizes.values()].reduce((sum, size) => sum + size));
                }).observe({ type: 'resource', buffered: true });
            }))";
        let phone = Browser::open().await;
        phone.go(address).await;
        phone.see(".masthead", "МФЦ Вымышленной области").await;
        let weight = phone.client.execute(WEIGH, Vec::new()).await.expect("the sizes");
        let shared_bytes = weight.as_u64().expect("a number");
        assert!(shared_bytes > 10_000, "{shared_bytes} bytes cannot include the script and the styles");
        Self { phone, shared_bytes }
    }

    /// Waits for a page, and checks its accessibility, width, weight and the origins of what it loads.
    pub async fn check(&self, css: &str, text: &str) {
        const FACTS: &str = "const named = [...document.querySelectorAll('[src], link')].map((one) => one.src ?? one.href);
            const loaded = performance.getEntriesByType('resource').map((one) => one.name);
            return {
                bytes: performance.getEntriesByType('navigation')[0].encodedBodySize,
                foreign: [...named, ...loaded].filter((address) => new URL(address).origin !== location.origin),
                fits: [document.documentElement, document.querySelector('main')].every((one) => one.scrollWidth <= one.clientWidth),
                scripted: typeof go !== 'undefined',
            }";
        let phone = &self.phone;
        phone.see(css, text).await;
        phone.until("the whole page", "return document.readyState === 'complete'", Vec::new()).await;
        let (facts, path) =
            (phone.client.execute(FACTS, Vec::new()).await.expect("facts"), phone.path().await);
        let own_bytes = facts["bytes"].as_u64().expect("a number");
        assert!(
            own_bytes > 0 && own_bytes + self.shared_bytes <= VISIT_BYTES_MAX,
            "{path}: {facts}, {}",
            self.shared_bytes
        );
        let found = json!([facts["foreign"], facts["fits"], facts["scripted"]]);
        assert_eq!(found, json!([[], true, false]), "{path}: {facts}");
        phone.is_accessible().await;
    }

    async fn submit(&self, name: &str, text: &str) {
        self.phone.fill(name, &format!("{text}{}", key::ENTER)).await;
    }

    /// Visits a page of each kind, from the first page.
    async fn every_page(&self, case: &proto::Case) {
        let phone = &self.phone;
        self.check(".hero h1", "").await;
        self.submit("q", "регистрация прав на квартиру").await;
        let result = format!("[data-service='{}']", people::SERVICE);
        self.check(&format!("{result} a[href='/public/book?service={}']", people::SERVICE), "Записаться")
            .await;
        phone.click(&format!("{result} h2 a")).await;
        self.check("h2", "Возьмите с собой").await;
        phone.see(".facts", "₽").await;

        phone.click(".masthead nav a[href='/public/offices']").await;
        phone.see("h2", "Все офисы").await;
        self.submit("place", "в Дальнегорье").await;
        self.check("h2", "Ближайшие офисы").await;
        phone.see(".entry:first-child a[href='geo:56.5,87.25']", "Открыть на карте").await;
        let address = phone.client.current_url().await.expect("an address");
        assert_eq!(address.query(), None, "a visitor's place stays out of the address");
        phone.click(".entry:first-child h3 a").await;
        self.check(".halves a[href='tel:+70000000009']", "").await;

        phone.click(".masthead nav a[href='/status']").await;
        self.check("#number", "").await;
        phone.fill("number", &case.number).await;
        self.submit("code", "123").await;
        self.check("#trouble", "В коде 6 цифр").await;
        assert_eq!(phone.value("number").await, case.number, "a refusal keeps the form");
        self.submit("code", &case.receipt_code).await;
        self.check("#history li:first-child", "Вы получили документы").await;
        phone.see("#history li:last-child", "Мы приняли ваши документы").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_visitor_reads_the_site_on_a_phone_without_scripts() {
    // The second node's pages are its public listener.
    let cluster = centre_with(3, |cluster| {
        let pages = home(cluster, 2);
        let port = pages.rsplit(':').next().expect("a port");
        cluster.set_of(2, "web", "listen", "127.0.0.2:0");
        cluster.set_of(2, "web", "public_listen", format!("127.0.0.1:{port}"));
    })
    .await;
    queue::wait_level(&cluster).await;
    let details = proto::OfficeDetails {
        phone: "+7 000 000-00-09".into(),
        coordinates: "56.5, 87.25".into(),
        ..Default::default()
    };
    let office = proto::Office {
        code: "dalnegorye".into(),
        name: "МФЦ «Дальний»".into(),
        address: "Дальнегорье, ул. Примерная, 9".into(),
        region: "42".into(),
        time_zone: "Asia/Novokuznetsk".into(),
        details: Some(details),
        ..Default::default()
    };
    cluster
        .admin()
        .call(proto::PutOfficeRequest { meta: None, office: Some(office) })
        .await
        .expect("an office");
    let case = receipts::issued(&cluster.officer(), 1).await;
    for node in [1, 2] {
        let kiosk = cluster.desk_at(node, "kiosk", "hall-tikhaya");
        kiosk.tickets(people::QUIET_OFFICE).await.expect("the node has caught up");
    }

    let (staff, public) = (home(&cluster, 1), home(&cluster, 2));
    let walk = Walk::begin(&format!("{staff}/public")).await;
    let phone = &walk.phone;
    phone.go(&format!("{staff}/sign-in")).await;
    phone.see(".wordmark", "МФЦ Вымышленной области").await;
    phone.click("#to-site").await;
    phone.see(".hero h1", "").await;

    phone.block_scripts().await;
    phone.client.set_window_size(PHONE.0, PHONE.1).await.expect("a phone's screen");
    phone.go(&public).await;
    phone
        .until("the emblem", "return document.querySelector('.wordmark img').naturalWidth > 0", Vec::new())
        .await;
    walk.every_page(&case).await;

    phone.click(".wordmark").await;
    phone.click(".topics a[href$='=documents']").await;
    walk.check("h1", "Паспорт и документы").await;
    let markup = "\"><img id=planted src=x><script>document.title=1</script>";
    walk.submit("q", markup).await;
    walk.check("h1", "Услуги МФЦ").await;
    assert_eq!(phone.value("q").await, markup);
    phone
        .until("no planted element", "return !document.querySelector('#planted, main script')", Vec::new())
        .await;
    phone.go(&format!("{public}/public/services?q={}", "x".repeat(2_000))).await;
    walk.check("#trouble", "слишком длинный").await;

    phone.click(".wordmark").await;
    phone.see(".hero h1", "").await;
    phone.press("Для слабовидящих").await;
    walk.check(".options", "Размер шрифта").await;
    for (name, value) in [("size", 2), ("scheme", 2), ("spacing", 1), ("images", 1)] {
        phone.click(&format!("[name={name}][value='{value}']")).await;
    }
    phone.press("Применить").await;
    walk.every_page(&case).await;
    let look = "return [getComputedStyle(document.documentElement).fontSize, getComputedStyle(document.body).backgroundColor].join() === arguments[0]";
    phone.until("large white text on black", look, vec![json!("32px,rgb(0, 0, 0)")]).await;
    phone.see_not("img").await;
    phone.go(&format!("{public}/public")).await;
    let legible = "return document.querySelector('.masthead').offsetHeight < 300
        && getComputedStyle(document.querySelector('#q'), '::placeholder').color === 'rgb(255, 255, 255)'";
    phone.until("a low header and a white placeholder", legible, Vec::new()).await;
    phone
        .go(&format!("{public}/public/book?service={}&office={}", people::SERVICE, people::QUIET_OFFICE))
        .await;
    let inverted = "return getComputedStyle(document.querySelector('.days [aria-current]')).backgroundColor === 'rgb(255, 255, 255)'";
    phone.until("the chosen day in inverted colours", inverted, Vec::new()).await;
    phone.press("Для слабовидящих").await;
    phone.press("Вернуть обычную версию").await;
    phone.until("the usual version", look, vec![json!("16px,rgb(243, 246, 250)")]).await;
}
