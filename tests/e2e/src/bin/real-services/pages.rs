//! Fetches web pages as a signed-in browser does.

use okno_application::Form;
use okno_e2e::{
    accounts,
    cluster::Cluster,
    pages::{Page, Request, Tab, text_of},
    people,
};

const EDITOR: &str = "metodist";

/// One node's pages, with the sessions of an officer and of a service editor.
pub struct Pages {
    pub node: u64,
    pub officer: Tab,
    editor: Tab,
}

impl Pages {
    pub async fn sign_in(cluster: &Cluster) -> Self {
        accounts::open(cluster, people::OFFICER).await;
        accounts::hire(cluster, EDITOR, "Образцова Мария Примеровна", "editor").await;
        let node = cluster.leader().await;
        let (officer, editor) = (Tab::open(cluster, node), Tab::open(cluster, node));
        officer.sign_in(people::OFFICER).await;
        editor.sign_in(EDITOR).await;
        Self { node, officer, editor }
    }

    /// Fetches a form's trial page, checks that it has the form's labels, and returns its size on the wire.
    pub async fn form(&self, code: &str, form_json: &str) -> Result<usize, String> {
        let page = get(&self.editor, &format!("/services/{code}/try")).await?;
        let form = Form::parse(form_json).map_err(|problems| format!("{problems:?}"))?;
        let text = without_spaces(&page.text("body"));
        match form.fields.iter().find(|field| !text.contains(&without_spaces(&field.label))) {
            Some(field) => Err(format!("the page lacks the field {}", field.name)),
            None => Ok(page.wire_bytes),
        }
    }
}

/// Fetches a compressed page. A redirect counts as an error.
pub async fn get(tab: &Tab, path: &str) -> Result<Page, String> {
    let headers = vec![("accept-encoding", "gzip".to_owned())];
    let page = tab.session.send(Request { headers, stops: true, ..Request::get(path) }).await;
    if page.status == 200 { Ok(page) } else { Err(format!("{path}: {}", page.status)) }
}

pub fn without_spaces(text: &str) -> String {
    text.replace(char::is_whitespace, "")
}

/// Returns the text of an HTML document without tags and white space.
pub fn visible_text(html: &str) -> String {
    without_spaces(&text_of(scraper::Html::parse_document(html).root_element()))
}
