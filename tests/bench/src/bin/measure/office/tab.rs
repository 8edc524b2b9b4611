//! A minimal simulated browser tab. It follows redirects, submits the page's forms and holds the live
//! connection.

use futures::StreamExt;
use okno_e2e::{PATIENCE, eventually, office::OfficeServer};
use std::{
    cell::{Cell, RefCell},
    net::SocketAddr,
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

const REDIRECTIONS_MAX: usize = 5;
/// A slow page is measured, so this limit only ends a run that hangs.
const PAGE_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Debug, Clone)]
pub struct Tab {
    address: SocketAddr,
    host: String,
    cookies: String,
    pub path: String,
    pub page: String,
    /// The queue's strip, as the page's connection has drawn it last. Clones share it.
    strip: Rc<RefCell<String>>,
    /// The latency of each navigation, from the click to the loaded page.
    pub waits: Vec<Duration>,
}

impl Tab {
    /// Creates a tab with the session cookies of a person (may be empty) and a device.
    pub fn new(server: &OfficeServer, person: &str, device: &str) -> Self {
        Self {
            address: server.web,
            host: server.pages.trim_start_matches("http://").to_owned(),
            cookies: format!("okno-session={person}; okno-device={device}"),
            path: String::new(),
            page: String::new(),
            strip: Rc::default(),
            waits: Vec::new(),
        }
    }

    /// Returns the target of a redirection, if there is one, and the body.
    async fn send(&self, method: &str, path: &str, body: &str) -> (Option<String>, String) {
        let request = http::Request::builder()
            .method(method)
            .uri(path)
            .header("host", &self.host)
            .header("origin", format!("http://{}", self.host))
            .header("cookie", &self.cookies)
            .header("content-type", "application/x-www-form-urlencoded");
        let response = okno_e2e::http::send(self.address, request, body, PAGE_TIMEOUT).await.expect("pages");
        let status = response.status();
        assert!(status.is_success() || status.is_redirection(), "{method} {path} {body}: {response:?}");
        let location = response.headers().get("location");
        (location.map(|next| String::from_utf8_lossy(next.as_bytes()).into_owned()), response.into_body())
    }

    async fn follow(&mut self, method: &str, path: &str, body: &str) {
        let began = Instant::now();
        path.clone_into(&mut self.path);
        let mut answer = self.send(method, path, body).await;
        for _ in 0..REDIRECTIONS_MAX {
            let Some(next) = answer.0 else { break };
            answer = self.send("GET", &next, "").await;
            self.path = next;
        }
        self.page = answer.1;
        self.waits.push(began.elapsed());
    }

    pub async fn go(&mut self, path: &str) {
        self.follow("GET", path, "").await;
    }

    /// Sends a form that needs nothing of the page.
    pub async fn post(&mut self, path: &str, fields: &[(&str, &str)]) {
        let request = okno_client::new_request_id().to_string();
        self.follow("POST", path, &encoded(&[("request".to_owned(), request)], fields)).await;
    }

    /// Sends the page's first form whose address begins so, with what was typed into it.
    pub async fn submit(&mut self, action: &str, typed: &[(&str, &str)]) {
        let (action, fields) = self.form(action);
        self.follow("POST", &action, &encoded(&fields, typed)).await;
    }

    /// Presses a button of the strip, as soon as it is there.
    pub async fn press(&mut self, action: &str) {
        self.page = eventually(action, PATIENCE, async || {
            let strip = self.strip.borrow().clone();
            if strip.contains(action) { Ok(strip) } else { Err(strip) }
        })
        .await;
        self.submit(action, &[]).await;
    }

    /// Saves a form as a draft, as the page's script does during typing.
    pub async fn save_draft(&self, action: &str, typed: &[(&str, &str)]) {
        let (action, fields) = self.form(action);
        let of = action.split_once('?').map_or("", |(_, query)| query);
        self.send("POST", &format!("/reception/draft?{of}"), &encoded(&fields, typed)).await;
    }

    fn form(&self, begin: &str) -> (String, Vec<(String, String)>) {
        let found = self.page.split("<form").skip(1).find_map(|form| {
            let action = attribute(form, "action").filter(|action| action.starts_with(begin))?;
            (attribute(form, "method")? == "post").then_some((action, form.split("</form>").next()?))
        });
        let (action, form) =
            found.unwrap_or_else(|| panic!("no form {begin} at {}: {}", self.path, self.page));
        let inputs = form.split("<input").skip(1).filter_map(|input| {
            let tag = input.split('>').next()?;
            let ticked = !matches!(attribute(tag, "type").as_deref(), Some("checkbox" | "radio"))
                || tag.contains(" checked");
            ticked.then_some((attribute(tag, "name")?, attribute(tag, "value").unwrap_or_default()))
        });
        let choices = form.split("<select").skip(1).filter_map(|select| {
            let options = select.split("</select>").next()?.split("<option").skip(1);
            let chosen =
                options.clone().find(|option| option.contains(" selected")).or(options.clone().next())?;
            Some((attribute(select, "name")?, attribute(chosen, "value")?))
        });
        (action, inputs.chain(choices).collect())
    }

    /// Holds a page's WebSocket, reconnecting when it closes. Counts connections and messages.
    pub async fn live(&self, path: &str, opened: &Cell<u32>, messages: &Cell<u32>) {
        loop {
            let mut request = format!("ws://{}{path}", self.host).into_client_request().expect("an address");
            request.headers_mut().insert("origin", format!("http://{}", self.host).parse().expect("plain"));
            request.headers_mut().insert("cookie", self.cookies.parse().expect("plain"));
            let stream = TcpStream::connect(self.address).await.expect("pages");
            let (mut socket, _) =
                tokio_tungstenite::client_async(request, stream).await.expect("a connection");
            opened.set(opened.get() + 1);
            // Reading answers the server's pings.
            while let Some(Ok(message)) = socket.next().await {
                let Ok(update) = serde_json::from_slice::<serde_json::Value>(&message.into_data()) else {
                    continue;
                };
                messages.set(messages.get() + 1);
                if let Some(strip) = update["parts"]["strip"].as_str() {
                    self.strip.replace(strip.to_owned());
                }
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}

/// Returns an attribute of the tag inside which `text` begins.
fn attribute(text: &str, name: &str) -> Option<String> {
    let (_, rest) = text.split('>').next()?.split_once(&format!(" {name}=\""))?;
    Some(rest.split('"').next()?.replace("&quot;", "\"").replace("&amp;", "&"))
}

fn encoded(fields: &[(String, String)], typed: &[(&str, &str)]) -> String {
    let kept = fields.iter().filter(|(name, _)| typed.iter().all(|(other, _)| other != name));
    url::form_urlencoded::Serializer::new(String::new()).extend_pairs(kept).extend_pairs(typed).finish()
}
