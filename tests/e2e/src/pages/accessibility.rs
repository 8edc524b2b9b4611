//! Runs `axe-core` on the page that a [`Tab`] already has. All tabs of a test share one browser, which never navigates.

use super::{Page, Tab};
use crate::browser::Browser;
use serde_json::json;
use std::{
    cell::RefCell,
    rc::{Rc, Weak},
};
use tokio::sync::OnceCell;

/// Displays a page with the node's style sheets, its typed values, and all its folded and conditional parts. The
/// pages' own script marks the tabs and puts a refusal into its form.
const DISPLAY: &str = "const [html, forms, refusal, sent] = arguments;
    const parse = (text) => new DOMParser().parseFromString(text, 'text/html');
    const page = parse(html), root = document.documentElement;
    const each = (css, change) => page.querySelectorAll(css).forEach(change);
    forms.forEach((controls, index) => controls.forEach(([name, value, checked]) => {
        for (const field of page.forms[index].querySelectorAll(`[name='${name}']:not([type=hidden], [type=file], button)`)) {
            if (!['checkbox', 'radio'].includes(field.type)) field.value = value;
            else if (field.value === value) field.checked = checked;
        }
    }));
    each('noscript', (one) => one.remove());
    each('details:not(.menu)', (one) => { one.open = true; });
    each('[data-when]', (one) => { one.hidden = false; });
    each('[data-refresh]', (one) => one.removeAttribute('data-refresh'));
    root.getAttributeNames().filter((name) => name !== 'class').forEach((name) => root.removeAttribute(name));
    for (const { name, value } of page.documentElement.attributes) root.setAttribute(name, value);
    const links = (of) => [...of.querySelectorAll('link[rel=stylesheet]')];
    const names = (of) => links(of).map((link) => link.getAttribute('href')).join();
    const wanted = names(page) === names(document) ? [] : links(page);
    if (wanted.length) links(document).forEach((link) => link.remove());
    document.querySelectorAll('title, meta').forEach((one) => one.remove());
    document.head.append(...page.head.querySelectorAll('title, meta'), ...wanted);
    document.body.replaceWith(page.body);
    restoreTab();
    if (refusal) trouble(document.forms[sent], parse(refusal).querySelector('#trouble'));
    return Promise.all(wanted.map((link) => new Promise((loaded, failed) => {
        link.onload = () => loaded();
        link.onerror = () => failed(new Error(link.href));
    })))";

/// A browser that starts at the first check and ends with the last tab.
#[derive(Default)]
pub(super) struct Viewer(OnceCell<Browser>);

impl Viewer {
    pub(super) fn shared() -> Rc<Self> {
        thread_local!(static SHARED: RefCell<Weak<Viewer>> = const { RefCell::new(Weak::new()) });
        let viewer = SHARED.with_borrow(Weak::upgrade).unwrap_or_default();
        SHARED.set(Rc::downgrade(&viewer));
        viewer
    }

    async fn display(&self, page: &Page, refusal: Option<(&Page, usize)>) -> &Browser {
        let start = async || {
            let browser = Browser::open().await;
            browser.go(page.url.join("/sign-in").expect("a path").as_str()).await;
            browser
        };
        let browser = self.0.get_or_init(start).await;
        let forms = page.forms.iter().map(|form| {
            let usable = form.controls.iter().filter(|one| one.usable);
            Vec::from_iter(usable.map(|one| json!([one.name, one.value, one.checked])))
        });
        let (refusal, sent) = refusal.map(|(refusal, sent)| (refusal.source(), sent)).unzip();
        let arguments = vec![json!(page.source()), forms.collect(), json!(refusal), json!(sent)];
        browser.client.execute(DISPLAY, arguments).await.expect("the page is displayed");
        browser
    }
}

impl Tab {
    /// Returns the violations that `axe-core` finds on a page of this tab's node.
    pub async fn violations(&self, page: &Page) -> Vec<String> {
        self.viewer.display(page, None).await.violations().await
    }

    /// Asserts that the page passes `axe-core`. After a refusal, it checks the form with the messages in it.
    pub async fn is_accessible(&self) {
        let page = self.page();
        let browser = match self.refused_form() {
            Some((previous, sent)) => self.viewer.display(&previous, Some((&page, sent))).await,
            None => self.viewer.display(&page, None).await,
        };
        browser.is_accessible_as(page.url.path()).await;
    }

    /// Like [`Tab::is_accessible`], in a window of this size.
    pub async fn is_accessible_at(&self, width: u32, height: u32) {
        let window = &self.viewer.display(&self.page(), None).await.client;
        window.set_window_size(width, height).await.expect("a window");
        self.is_accessible().await;
        window.set_window_size(1280, 1024).await.expect("a window");
    }
}
