//! The verbs of a scripted journey. Nothing changes a loaded page, so only [`Tab::reload_until`] waits.

use super::{
    Control, Form, Page, Request, Session,
    accessibility::Viewer,
    form::CONTROLS,
    page::{ancestry, selector, text_of},
};
use crate::{PATIENCE, accounts, cluster::Cluster, eventually};
use okno_client::v1::AccountKind;
use scraper::ElementRef;
use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

pub struct Tab {
    pub session: Rc<Session>,
    /// The previous page and the current one, with what was typed into them.
    pages: RefCell<Vec<Page>>,
    /// The index of the previous page's form that led to the current page.
    sent: Cell<Option<usize>>,
    pub(super) viewer: Rc<Viewer>,
}

impl Tab {
    /// Opens a browser without cookies.
    pub fn open(cluster: &Cluster, node: u64) -> Self {
        Self::with(Session::new(cluster, node))
    }

    /// Opens a browser without cookies on the pages of an office's server.
    pub fn in_office(server: &crate::office::OfficeServer) -> Self {
        Self::with(Session::at(server.web, server.pages.parse().expect("the server has pages")))
    }

    fn with(session: Session) -> Self {
        Self {
            session: session.into(),
            pages: RefCell::default(),
            sent: Cell::default(),
            viewer: Viewer::shared(),
        }
    }

    /// Sends a request, and fails on a [`Page::defect`].
    pub async fn send(&self, request: Request) -> Page {
        let page = self.session.send(request).await;
        assert_eq!(page.defect(), None);
        self.sent.set(None);
        let previous = self.pages.borrow_mut().pop();
        self.pages.replace(previous.into_iter().chain([page.clone()]).collect());
        page
    }

    pub async fn go(&self, target: &str) -> Page {
        self.send(Request::get(target)).await
    }

    /// Returns to the previous page, as a person without scripts does after a refusal. Its input stays, and its forms
    /// get new request ids, because a browser loads the page again.
    pub fn back(&self) {
        let mut pages = self.pages.borrow_mut();
        pages.pop();
        self.sent.set(None);
        let forms = &mut pages.last_mut().expect("there is a previous page").forms;
        for id in forms.iter_mut().flat_map(|form| &mut form.controls).filter(|one| one.name == "request") {
            id.value = crate::desk::request_id().to_string();
        }
    }

    /// If the current page is a refusal, returns the previous page and the index of the refused form.
    pub(super) fn refused_form(&self) -> Option<(Page, usize)> {
        let sent = self.sent.get().filter(|_| self.page().status >= 400)?;
        Some((self.pages.borrow()[0].clone(), sent))
    }

    /// Asserts that the form was refused with this message about one of its fields.
    #[track_caller]
    pub fn see_wrong(&self, text: &str) {
        let Some((previous, sent)) = self.refused_form() else { return self.see("form .wrong", text) };
        let page = self.page();
        let note = page.all("#trouble [data-field]").into_iter().find(|note| text_of(*note).contains(text));
        let field = note.and_then(|note| note.attr("data-field"));
        let is_known = previous.forms[sent].controls.iter().any(|one| Some(one.name.as_str()) == field);
        assert!(is_known, "expected {text:?} about a field of the form in {page:?}");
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

    /// Returns the text of the form that this page prints as soon as it opens.
    #[track_caller]
    pub fn printed_text(&self) -> String {
        self.see("[data-sheet][data-print]", "");
        self.page().printed_text()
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

    /// Appends text to the first field that matches a selector.
    pub fn type_into(&self, css: &str, text: &str) {
        let page = self.page();
        let field = page.all(css).first().copied();
        let place = page.documents[0].select(&selector(CONTROLS)).position(|one| Some(one) == field);
        let is_meant = |one: &Control| one.usable && Some(one.place) == place;
        self.control(css, is_meant, |form, index| form.controls[index].value.push_str(text));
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

    /// Clicks the first link, button, box, option or label that matches a selector.
    pub async fn click(&self, css: &str) {
        let page = self.page();
        self.activate(&page, *page.all(css).first().unwrap_or_else(|| panic!("expected {css} in {page:?}")))
            .await;
    }

    /// Clicks the link, button, summary or label that contains this text. [`Tab::menu`] reaches the header's lists.
    pub async fn press(&self, label: &str) {
        let page = self.page();
        let all = page.all(":is(a, button, summary, label):not(header details *)");
        let found = all.into_iter().find(|one| text_of(*one).contains(label));
        self.activate(&page, found.unwrap_or_else(|| panic!("expected {label:?} in {page:?}"))).await;
    }

    /// Presses Enter in the field with this name or `#id`, which clicks the first button of its form.
    pub async fn enter(&self, name: &str) {
        let form = self.control(name, |one| is_named(one, name), |form, _| form.clone());
        let none = Control { place: usize::MAX, ..Control::default() };
        self.submit(&form, form.controls.iter().find(|one| one.kind == "submit").unwrap_or(&none)).await;
    }

    /// Clicks the button that Ctrl+Enter stands for.
    pub async fn proceed(&self) {
        self.click("[data-next]").await;
    }

    /// Follows the menu's item for this path.
    pub async fn menu(&self, path: &str) {
        self.click(&format!("header nav a[href='{path}']")).await;
    }

    /// From a case's page, opens the confirmation of the step with this label.
    pub async fn begin_step(&self, label: &str) {
        let page = self.page();
        let found = page.all("#steps a").into_iter().find(|one| text_of(*one) == label);
        self.activate(&page, found.unwrap_or_else(|| panic!("expected {label:?} in {page:?}"))).await;
        self.see("#confirm", "");
    }

    /// Confirms the step, which leads to the case's page.
    pub async fn confirm(&self) {
        self.click("#confirm").await;
        self.see("#steps", "");
    }

    /// Takes a step that needs no input.
    pub async fn step(&self, label: &str) {
        self.begin_step(label).await;
        self.confirm().await;
    }

    async fn activate(&self, page: &Page, element: ElementRef<'_>) {
        if let Some(target) = element.attr("href") {
            if !target.starts_with('#') {
                self.go(page.url.join(target).expect("a link is a URL").as_str()).await;
            }
            return;
        }
        // All folded parts count as open.
        if element.value().name() == "summary" {
            return;
        }
        let is_meant = |one: ElementRef<'_>| match (element.value().name(), element.attr("for")) {
            ("label", Some(id)) => one.attr("id") == Some(id),
            ("label", None) => {
                one.attr("type") != Some("hidden") && one.ancestors().any(|around| around == *element)
            }
            ("option", _) => ancestry(element).any(|around| around == one),
            _ => one == element,
        };
        let place = page.documents[0].select(&selector(CONTROLS)).position(is_meant);
        let pressed = self.control(
            &element.html(),
            |one| Some(one.place) == place,
            |form, index| {
                if element.value().name() == "option" {
                    form.controls[index].value = element.attr("value").expect("an option's value").into();
                    return None;
                }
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
        let first = |form: &Form| form.controls.first().map(|one| one.place);
        let index = self.page().forms.iter().position(|one| first(one) == first(form));
        self.send(form.request(button)).await;
        self.sent.set(index);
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
