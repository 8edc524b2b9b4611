//! A real browser for tests of pages. `driver` chooses and starts it.
//!
//! Everything waits for what it names, up to [`PATIENCE`], because pages are drawn when the cluster has answered.

mod driver;

pub use driver::{is_firefox, use_whole_browser};

use self::driver::{DevTools, Driver, Mouse};
use crate::{PATIENCE, cluster::Cluster, eventually};
use fantoccini::{Client, ClientBuilder, Locator, elements::Element};
use serde_json::{Value, json};
use std::{
    path::PathBuf,
    sync::OnceLock,
    time::{Duration, Instant},
};

/// A JavaScript expression for all elements that match a CSS selector, in the page and in its embedded
/// printed form.
const ALL: &str = "[document, document.querySelector('[data-sheet]')?.contentDocument]
    .flatMap(within => [...within?.querySelectorAll(arguments[0]) ?? []])";
const POLL: Duration = Duration::from_millis(50);
/// A JavaScript function that tells whether an element is displayed. Firefox 102 has no `checkVisibility`.
const SHOWN: &str = "(one => one.checkVisibility?.()
    ?? (one.getClientRects().length > 0 && !one.closest('details:not([open]) > :not(summary)')))";

pub struct Browser {
    pub client: Client,
    driver: Driver,
}

/// Keys as WebDriver writes them.
pub mod key {
    pub const ENTER: char = '\u{E007}';
    pub const DOWN: char = '\u{E015}';
    pub const CTRL_ENTER: &str = "\u{E009}\u{E007}";
    pub const F2: char = '\u{E032}';
    pub const F7: char = '\u{E037}';
    pub const F8: char = '\u{E038}';
    pub const F9: char = '\u{E039}';
    pub const F10: char = '\u{E03A}';
}

impl Browser {
    /// A fresh browser without cookies, 1280×1024.
    pub async fn open() -> Self {
        let (driver, options) = Driver::start(1280, 1024);
        let connector = hyper_util::client::legacy::connect::HttpConnector::new();
        let client = ClientBuilder::new(connector)
            .capabilities(options)
            .connect(&format!("http://127.0.0.1:{}", driver.port))
            .await
            .expect("a browser");
        Self { client, driver }
    }

    pub async fn go(&self, address: &str) {
        self.client.goto(address).await.unwrap_or_else(|error| panic!("{address}: {error}"));
    }

    /// Keeps Chromium from loading script files. Pages have no inline scripts, so they then run none, while the
    /// test's own scripts and `axe-core` still work.
    pub async fn block_scripts(&self) {
        for (name, parameters) in
            [("Network.enable", json!({})), ("Network.setBlockedURLs", json!({ "urls": ["*.js"] }))]
        {
            self.client.issue_cmd(DevTools(name, parameters)).await.expect("Chromium's DevTools");
        }
    }

    /// The path the browser is at.
    pub async fn path(&self) -> String {
        self.client.current_url().await.map(|url| url.path().to_owned()).unwrap_or_default()
    }

    // ---- Inspecting the page ----

    /// Waits for an element, by CSS, that shows this text (empty: any).
    pub async fn see(&self, css: &str, text: &str) {
        let script =
            format!("return {ALL}.some(one => {SHOWN}(one) && one.innerText.includes(arguments[1]))");
        self.until(&format!("{css} with {text:?}"), &script, vec![json!(css), json!(text)]).await;
    }

    pub async fn see_not(&self, css: &str) {
        let script = format!("return ![...document.querySelectorAll(arguments[0])].some({SHOWN})");
        self.until(&format!("no {css}"), &script, vec![json!(css)]).await;
    }

    /// Waits until a script returns true.
    pub async fn until(&self, what: &str, script: &str, arguments: Vec<Value>) {
        let until = Instant::now() + PATIENCE;
        loop {
            // A page that is being replaced answers with an error.
            if let Ok(Value::Bool(true)) = self.client.execute(script, arguments.clone()).await {
                return;
            }
            if Instant::now() > until {
                panic!(
                    "expected {what} at {}; the page shows {}",
                    self.path().await,
                    self.text("body").await
                );
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Returns the text of the first element that matches a selector, or an empty string if there is none.
    pub async fn text(&self, css: &str) -> String {
        self.eval_text(&format!("return {ALL}[0]?.innerText"), css).await
    }

    /// Returns the value of the named form field.
    pub async fn value(&self, name: &str) -> String {
        let css = format!("[name=\"{name}\"]");
        self.eval_text("return document.querySelector(arguments[0])?.value", &css).await
    }

    async fn eval_text(&self, script: &str, css: &str) -> String {
        let answer = self.client.execute(script, vec![json!(css)]).await;
        answer.ok().and_then(|text| text.as_str().map(str::to_owned)).unwrap_or_default()
    }

    /// Waits until the browser has saved a download with this name and content, and then deletes it.
    pub async fn has_saved(&self, name: &str, content: &[u8]) {
        let (folder, file) = (self.driver.downloads(), self.driver.downloads().join(name));
        eventually(&format!("the download of {name}"), PATIENCE, async || {
            if std::fs::read(&file).is_ok_and(|saved| saved == content) {
                return Ok(());
            }
            Err(std::fs::read_dir(&folder).map(Iterator::collect::<Vec<_>>))
        })
        .await;
        std::fs::remove_file(file).expect("our own folder");
    }

    /// Returns the accessibility violations that `axe-core` finds on the current page, such as low contrast
    /// or unlabelled fields. It checks all of the page's tabs.
    pub async fn violations(&self) -> Vec<String> {
        const RUN: &str = "const closed = [...document.querySelectorAll('.tab.closed')];
            const close = (yes) => closed.forEach((tab) => tab.classList.toggle('closed', yes));
            close(false);
            return axe.run(document, { resultTypes: ['violations'], selectors: false }).finally(() => close(true)).then((found) =>
            found.violations.flatMap((rule) => rule.nodes.map((node) =>
                `${rule.id} (${rule.help}): ${node.html.slice(0, 200)}: ${node.failureSummary}`)))";
        // A form being submitted is dimmed and its page is about to be replaced, so wait for it.
        self.see_not("form[aria-busy]").await;
        // `axe-core` stays loaded until the browser navigates to another page.
        let there = self.client.execute("return 'axe' in window", Vec::new()).await;
        if !matches!(there, Ok(Value::Bool(true))) {
            // Through DevTools, loading it for each page costs less.
            let loaded = match is_firefox() {
                true => self.client.execute(axe(), Vec::new()).await,
                false => {
                    self.client.issue_cmd(DevTools("Runtime.evaluate", json!({ "expression": axe() }))).await
                }
            };
            loaded.expect("axe-core can be run");
        }
        let found = self.client.execute(RUN, Vec::new()).await.expect("axe-core looks at every page");
        serde_json::from_value(found).expect("texts")
    }

    /// Asserts that [`Browser::violations`] finds nothing. If `OKNO_SHOTS` names a folder, it also saves a
    /// screenshot there for manual review.
    pub async fn is_accessible(&self) {
        self.is_accessible_as(&self.path().await).await;
    }

    pub(crate) async fn is_accessible_as(&self, path: &str) {
        let violations = self.violations().await;
        if let Some(folder) = std::env::var_os("OKNO_SHOTS") {
            let file = PathBuf::from(folder).join(format!("page{}.png", path.replace('/', "-")));
            std::fs::write(file, self.client.screenshot().await.expect("a picture"))
                .expect("a folder for pictures");
        }
        assert!(violations.is_empty(), "{path}: {}", violations.join("\n"));
    }

    // ---- Interacting with the page ----

    /// Clicks the first visible element that matches a selector.
    pub async fn click(&self, css: &str) {
        self.click_at(css, Locator::Css(css)).await;
    }

    /// Clicks the link, button, summary or label that contains this text.
    pub async fn press(&self, label: &str) {
        const KINDS: &str = "self::a or self::button or self::summary or self::label";
        let path = format!("//*[{KINDS}][contains(normalize-space(.), \"{label}\")]");
        self.click_at(label, Locator::XPath(&path)).await;
    }

    /// Selects an option of the named list.
    pub async fn choose(&self, name: &str, value: &str) {
        self.click(&format!("[name='{name}'] option[value='{value}']")).await;
    }

    /// Opens a tab of a case's page.
    pub async fn tab(&self, title: &str) {
        self.see_not("form[aria-busy]").await;
        self.click_at(title, Locator::XPath(&format!("//*[@data-tabs]/a[.='{title}']"))).await;
    }

    /// Follows the menu's item for this path.
    pub async fn menu(&self, path: &str) {
        self.follow(&format!("//header//nav//a[@href='{path}']")).await;
    }

    /// From a case's page, opens the confirmation of the step with this label.
    pub async fn begin_step(&self, label: &str) {
        self.follow(&format!("//*[@id='steps']//a[.='{label}']")).await;
        self.see("#confirm", "").await;
    }

    /// Confirms the step and waits for the case's page.
    pub async fn confirm(&self) {
        self.click("#confirm").await;
        self.see("#steps", "").await;
    }

    /// Takes a step that needs no input.
    pub async fn step(&self, label: &str) {
        self.begin_step(label).await;
        self.confirm().await;
    }

    /// Clicks the link with this XPath, after opening the list that hides it, if there is one.
    async fn follow(&self, link: &str) {
        let script = "return !document.querySelector('form[aria-busy]')
            && document.evaluate(arguments[0], document, null, XPathResult.BOOLEAN_TYPE).booleanValue";
        self.until(link, script, vec![json!(link)]).await;
        let list = format!("{link}/ancestor::details[not(@open)]/summary");
        if self.client.find(Locator::XPath(&list)).await.is_ok() {
            self.click_at(&list, Locator::XPath(&list)).await;
        }
        self.click_at(link, Locator::XPath(link)).await;
    }

    async fn click_at(&self, what: &str, place: Locator<'_>) {
        let until = Instant::now() + PATIENCE;
        loop {
            let failure = match self.find_visible(place).await {
                None => "it is not in sight".to_owned(),
                Some(element) => match element.click().await {
                    Ok(()) => return,
                    // Nothing was clicked: the element was replaced a moment ago, or takes no clicks yet, as at a kiosk.
                    Err(error) => {
                        // The driver does not scroll to an element that lies under the sticky strip, as a user would.
                        // The script fails if the element was replaced, which the next round handles.
                        let script = "arguments[0].scrollIntoView({ block: 'center' })";
                        let _ = self.client.execute(script, vec![json!(element)]).await;
                        error.to_string()
                    }
                },
            };
            if Instant::now() > until {
                let page = self.text("body").await;
                panic!("clicking {what} at {}: {failure}; the page shows {page}", self.path().await);
            }
            tokio::time::sleep(POLL).await;
        }
    }

    async fn find_visible(&self, place: Locator<'_>) -> Option<Element> {
        for element in self.client.find_all(place).await.unwrap_or_default() {
            if element.is_displayed().await.unwrap_or(false) {
                return Some(element);
            }
        }
        None
    }

    /// Double-clicks an element, as some users do by habit.
    pub async fn double_click(&self, css: &str) {
        self.see(css, "").await;
        // A kiosk ignores taps briefly after a screen change, so that a second tap does not hit the next
        // screen. Wait until it accepts them.
        let script = "const box = document.querySelector(arguments[0]).getBoundingClientRect();
            const hit = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2);
            return !!hit?.closest(arguments[0])";
        self.until(&format!("{css} that takes clicks"), script, vec![json!(css)]).await;
        // The page may replace the element meanwhile, so the mouse goes to its place.
        let script = "const box = document.querySelector(arguments[0]).getBoundingClientRect();
            return [box.x + box.width / 2, box.y + box.height / 2].map(Math.round)";
        let centre = self.client.execute(script, vec![json!(css)]).await.expect("seen a moment ago");
        let to = json!({ "type": "pointerMove", "origin": "viewport", "x": centre[0], "y": centre[1] });
        let [down, up] = ["pointerDown", "pointerUp"].map(|kind| json!({ "type": kind, "button": 0 }));
        self.client.issue_cmd(Mouse(json!([to, down, up, down, up]))).await.expect("two clicks");
    }

    /// Clicks an element slowly: a script runs to its end between pressing and releasing the mouse button.
    pub async fn click_during(&self, css: &str, script: &str) {
        self.see(css, "").await;
        let element = self.find_visible(Locator::Css(css)).await.expect("seen a moment ago");
        let to = json!({ "type": "pointerMove", "origin": element, "x": 0, "y": 0 });
        let [down, up] = ["pointerDown", "pointerUp"].map(|kind| json!({ "type": kind, "button": 0 }));
        self.client.issue_cmd(Mouse(json!([to, down]))).await.expect("a press");
        self.client.execute(script, Vec::new()).await.expect("the script runs");
        self.client.issue_cmd(Mouse(json!([up]))).await.expect("a release");
    }

    /// Clears the named field and types text into it.
    pub async fn fill(&self, name: &str, text: &str) {
        let css = format!("[name=\"{name}\"]");
        self.see(&css, "").await;
        let field = self.find_visible(Locator::Css(&css)).await.expect("seen a moment ago");
        field.clear().await.expect("a field");
        field.send_keys(text).await.expect("a field");
    }

    /// Types keys where the focus is.
    pub async fn keys(&self, keys: impl Into<String>) {
        let at = self.client.active_element().await.expect("something has the focus");
        at.send_keys(&keys.into()).await.expect("keys");
    }

    /// Signs in with the password of `accounts`.
    pub async fn sign_in(&self, home: &str, id: &str) {
        self.go(&format!("{home}/sign-in")).await;
        self.fill("name", id).await;
        self.fill("password", crate::accounts::PASSWORD).await;
        self.keys(key::ENTER).await;
        self.until("the first page", "return !location.pathname.startsWith('/sign-in')", Vec::new()).await;
    }

    /// Enrols this browser as a kiosk, board or workstation.
    pub async fn enrol(&self, cluster: &Cluster, home: &str, kind: &str, id: &str) {
        use okno_client::v1::AccountKind;
        let holder = match kind {
            "kiosk" => AccountKind::Kiosk,
            "board" => AccountKind::Board,
            _ => AccountKind::Workstation,
        };
        let code = crate::accounts::secret()[..12].to_uppercase();
        crate::accounts::put(cluster, holder, id, &code).await;
        self.go(&format!("{home}/device?kind={kind}&name={id}&code={code}")).await;
        self.click("main form button").await;
        self.until("its first page", "return !location.pathname.startsWith('/device')", Vec::new()).await;
    }

    /// Replaces the page's print dialog, which nobody could answer, with a stub that counts prints and
    /// records their text.
    pub async fn count_prints(&self) {
        let script = "window.printed = 0;
            const count = (within) => {
                if (within) within.print = () => { window.printed += 1; window.paper = within.document.body.innerText; };
            };
            count(window);
            count(document.querySelector('[data-sheet]')?.contentWindow);
            document.addEventListener('load', (event) => count(event.target.contentWindow), true)";
        self.client.execute(script, Vec::new()).await.expect("a page");
    }

    /// Returns the text of the last printed document.
    pub async fn printed_text(&self) -> String {
        self.eval_text("return window.paper", "").await
    }

    /// Waits until the page has printed so many times since [`Browser::count_prints`].
    pub async fn has_printed(&self, times: u32) {
        let script = "return window.printed === arguments[0]";
        self.until(&format!("{times} printed"), script, vec![json!(times)]).await;
    }
}

/// The source of `axe-core`, from where `make` puts it.
fn axe() -> &'static str {
    static SOURCE: OnceLock<String> = OnceLock::new();
    SOURCE.get_or_init(|| {
        let path = std::env::var_os("OKNO_AXE").map(PathBuf::from).or_else(usual_axe);
        let path = path.expect("axe-core is missing: `make axe` installs it, OKNO_AXE names another place");
        std::fs::read_to_string(&path)
            .unwrap_or_else(|error| panic!("{}: {error}: `make axe` installs it", path.display()))
    })
}

/// The newest one in the folder of tools, for tests that are run by hand.
fn usual_axe() -> Option<PathBuf> {
    let folder = |name: &str| std::env::var_os(name).map(PathBuf::from);
    let cache = folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache")))?;
    let tools = std::fs::read_dir(cache.join("okno/tools")).ok()?.filter_map(Result::ok);
    let found = tools.filter(|entry| entry.file_name().to_string_lossy().starts_with("axe-core-"));
    found.map(|entry| entry.path().join("axe.min.js")).filter(|path| path.is_file()).max()
}
