//! Fetches web pages as a signed-in browser does.

use okno_application::Form;
use okno_client::v1;
use okno_e2e::{PATIENCE, accounts, cluster::Cluster, people};
use std::{io, net::SocketAddr};

const BODY_BYTES_MAX: usize = 8 << 20;
const EDITOR: &str = "metodist";

/// One node's pages, with the sessions of an officer and of a service editor.
pub struct Pages {
    pub node: u64,
    client: okno_http::Client,
    host: String,
    pub officer: String,
    editor: String,
}

impl Pages {
    pub async fn sign_in(cluster: &Cluster) -> Self {
        accounts::open(cluster, people::OFFICER).await;
        accounts::hire(cluster, EDITOR, "Образцова Мария Примеровна", "editor").await;
        let session = async |id: &str| {
            let request = v1::SignInRequest {
                kind: v1::AccountKind::Operator.into(),
                id: id.to_owned(),
                password: accounts::PASSWORD.to_owned(),
                secret: accounts::secret(),
                ..Default::default()
            };
            cluster.desk("web", "pages").call(request).await.expect("signed in").session
        };
        let node = cluster.leader().await;
        let entry = cluster.entry(node);
        let host = entry.pages.trim_start_matches("http://").to_owned();
        let port = host.rsplit(':').next().and_then(|port| port.parse().ok()).expect("the pages have a port");
        let client = okno_http::Client::plain(SocketAddr::new(entry.health.ip(), port));
        Self { node, client, host, officer: session(people::OFFICER).await, editor: session(EDITOR).await }
    }

    /// Returns a page's size on the wire, and its HTML.
    pub async fn get(&self, session: &str, path: &str) -> Result<(usize, String), String> {
        let request = http::Request::get(path)
            .header("host", &self.host)
            .header("cookie", format!("okno-session={session}"))
            .header("accept-encoding", "gzip");
        let request = request.body(Default::default()).map_err(|error| error.to_string())?;
        let response =
            self.client.fetch(request, PATIENCE, BODY_BYTES_MAX).await.map_err(|error| error.to_string())?;
        if response.status() != http::StatusCode::OK {
            return Err(format!("{path}: {}", response.status()));
        }
        let body = &response.body()[..];
        let html = match response.headers().contains_key("content-encoding") {
            true => io::read_to_string(flate2::read::GzDecoder::new(body)),
            false => io::read_to_string(body),
        };
        Ok((body.len(), html.map_err(|error| error.to_string())?))
    }

    /// Fetches a form's trial page, checks that it has the form's labels, and returns its size on the wire.
    pub async fn form(&self, code: &str, form_json: &str) -> Result<usize, String> {
        let (size, html) = self.get(&self.editor, &format!("/services/{code}/try")).await?;
        let form = Form::parse(form_json).map_err(|problems| format!("{problems:?}"))?;
        let text = visible_text(&html);
        match form.fields.iter().find(|field| !text.contains(&without_spaces(&field.label))) {
            Some(field) => Err(format!("the page lacks the field {}", field.name)),
            None => Ok(size),
        }
    }
}

pub fn without_spaces(text: &str) -> String {
    text.replace(char::is_whitespace, "")
}

/// Returns the text of an HTML document without tags and white space.
pub fn visible_text(html: &str) -> String {
    let text: String =
        html.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text)).collect();
    let entities = [
        ("&quot;", "\""),
        ("&#x27;", "'"),
        ("&#39;", "'"),
        ("&#x2f;", "/"),
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&nbsp;", ""),
        ("&amp;", "&"),
    ];
    entities.iter().fold(without_spaces(&text), |text, (entity, letter)| text.replace(entity, letter))
}
