//! The verbs of a scripted journey. Nothing changes a loaded page, so only [`Tab::reload_until`] waits.

use super::{
    Control, Form, Page, Request, Session,
    form::CONTROLS,
    page::{selector, text_of},
};
use crate::{PATIENCE, accounts, cluster::Cluster, eventually};
use okno_client::v1::AccountKind;
use scraper::ElementRef;
use std::{cell::RefCell, rc::Rc};

pub struct Tab {
    pub session: Rc<Session>,
    /// The previous page and the current one, with what was typed into them.
    pages: RefCell<Vec<Page>>,
}

impl Tab {
    /// Opens a browser without cookies.
    pub fn open(cluster: &Cluster, node: u64) -> Self {
        Self { session: Session::new(cluster, node).into(), pages: RefCell::default() }
    }

    /// Sends a request, and fails on a [`Page::defect`].
    pub async fn send(&self, request: Request) -> Page {
        let page = self.session.send(request).await;
        assert_eq!(page.defect(), None);
        let previous = self.pages.borrow_mut().pop();
        self.pages.replace(previous.into_iter().chain([page.clone()]).collect());
        page
    }

    pub async fn go(&self, target: &str) -> Page {
        self.send(Request::get(target)).await
    }

    /// Returns to the previous page, as a person without scripts does after a refusal.
    pub fn back(&self) {
        self.pages.borrow_mut().pop();
    }

    pub fn page(&self) -> Page {
        self.pages.borrow().last().expect("a page is open").clone()
    }

    pub fn path(&self) -> String {
        self.page().url.path().to_owned()
    }

    #[track_caller]
    pub fn see(&self, css: &str, text: &str) {
        assert!(self.page().has(css, text), "expected {css} with {text:?} in {:?}", self.page());
    }

    #[track_caller]
    pub fn see_not(&self, css: &str) {
        assert!(!self.page().has(css, ""), "expected no {css} in {:?}", self.page());
    }

    pub async fn reload_until(&self, css: &str, text: &str) {
        let url = self.page().url;
        eventually(&format!("{css} with {text:?}"), PATIENCE, async || {
            let page = self.go(url.as_str()).await;
            if page.has(css, text) { Ok(()) } else { Err(page) }
        })
        .await;
    }

    pub fn text(&self, css: &str) -> String {
        self.page().text(css)
    }

    pub fn value(&self, name: &str) -> String {
        self.control(name, |one| one.name == name, |form, index| form.controls[index].value.clone())
    }

    /// Applies `action` to the first control that `is_meant` accepts.
    fn control<T>(
        &self,
        what: &str,
        is_meant: impl Fn(&Control) -> bool,
        action: impl FnOnce(&mut Form, usize) -> T,
    ) -> T {
        let mut pages = self.pages.borrow_mut();
        let page = pages.last_mut().expect("a page is open");
        match page.forms.iter_mut().find_map(|form| Some((form.controls.iter().position(&is_meant)?, form))) {
            Some((index, form)) => action(form, index),
            None => panic!("expected the control {what} in {page:?}"),
        }
    }

    /// Replaces the text of the field with this name or `#id`.
    pub fn fill(&self, name: &str, text: &str) {
        self.control(name, |one| is_named(one, name), |form, index| form.controls[index].value = text.into());
    }

    /// Selects an option of the list with this name or `#id`.
    pub fn choose(&self, name: &str, value: &str) {
        let is_meant =
            |one: &Control| is_named(one, name) && one.options.iter().any(|option| option == value);
        self.control(&format!("{name}={value}"), is_meant, |form, index| {
            form.controls[index].value = value.into()
        });
    }

    /// Adds a file to the input with this name or `#id`.
    pub fn attach(&self, name: &str, file: &str, content: &[u8]) {
        let file = (file.to_owned(), content.to_vec());
        self.control(name, |one| is_named(one, name), |form, index| form.controls[index].files.push(file));
    }

    /// Clicks the first link, button, box or label that matches a selector.
    pub async fn click(&self, css: &str) {
        let page = self.page();
        self.activate(&page, *page.all(css).first().unwrap_or_else(|| panic!("expected {css} in {page:?}")))
            .await;
    }

    /// Clicks the link, button or label that contains this text.
    pub async fn press(&self, label: &str) {
        let page = self.page();
        let found = page.all("a, button, label").into_iter().find(|one| text_of(*one).contains(label));
        self.activate(&page, found.unwrap_or_else(|| panic!("expected {label:?} in {page:?}"))).await;
    }

    /// Presses Enter in the field with this name or `#id`, which clicks the first button of its form.
    pub async fn enter(&self, name: &str) {
        let form = self.control(name, |one| is_named(one, name), |form, _| form.clone());
        let none = Control { place: usize::MAX, ..Control::default() };
        self.submit(&form, form.controls.iter().find(|one| one.kind == "submit").unwrap_or(&none)).await;
    }

    async fn activate(&self, page: &Page, element: ElementRef<'_>) {
        if let Some(target) = element.attr("href") {
            if !target.starts_with('#') {
                self.go(page.url.join(target).expect("a link is a URL").as_str()).await;
            }
            return;
        }
        let is_meant = |one: ElementRef<'_>| match (element.value().name(), element.attr("for")) {
            ("label", Some(id)) => one.attr("id") == Some(id),
            ("label", None) => {
                one.attr("type") != Some("hidden") && one.ancestors().any(|around| around == *element)
            }
            _ => one == element,
        };
        let place = page.documents[0].select(&selector(CONTROLS)).position(is_meant);
        let pressed = self.control(
            &element.html(),
            |one| Some(one.place) == place,
            |form, index| {
                if form.controls[index].is_tick() {
                    form.tick(index);
                    return None;
                }
                assert_eq!(
                    form.controls[index].kind,
                    "submit",
                    "without scripts, nothing happens at {}",
                    element.html()
                );
                Some((form.clone(), index))
            },
        );
        if let Some((form, index)) = pressed {
            self.submit(&form, &form.controls[index]).await;
        }
    }

    async fn submit(&self, form: &Form, button: &Control) {
        assert_eq!(form.missing(button).map(|field| &field.name), None, "a required field is empty");
        self.send(form.request(button)).await;
    }

    /// Signs in with the password of `accounts`.
    pub async fn sign_in(&self, id: &str) {
        self.go("/sign-in").await;
        self.fill("name", id);
        self.fill("password", accounts::PASSWORD);
        self.enter("password").await;
        assert!(!self.path().starts_with("/sign-in"), "{id} is not signed in: {:?}", self.page());
    }

    /// Enrols this browser as a kiosk, board or workstation.
    pub async fn enrol(&self, cluster: &Cluster, kind: &str, id: &str) {
        let holder = AccountKind::from_str_name(&format!("ACCOUNT_KIND_{}", kind.to_uppercase()))
            .expect("a kind of device");
        let code = accounts::secret()[..12].to_uppercase();
        accounts::put(cluster, holder, id, &code).await;
        self.go(&format!("/device?kind={kind}&name={id}&code={code}")).await;
        self.click("main form button").await;
        assert!(!self.path().starts_with("/device"), "{id} is not enrolled: {:?}", self.page());
    }
}

fn is_named(control: &Control, name: &str) -> bool {
    let id = control.attributes.get("id").map(String::as_str);
    control.usable && name.strip_prefix('#').map_or(control.name == name, |wanted| id == Some(wanted))
}
