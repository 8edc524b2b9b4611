//! A clerk at window 1 of the quiet office, who uses the pages without scripts.

use okno_client::v1::{self, AccountKind};
use okno_e2e::{PATIENCE, accounts, cluster::Cluster, people::OFFICER};
use std::net::SocketAddr;

pub struct Clerk {
    client: okno_http::Client,
    origin: String,
    cookies: String,
}

#[derive(Debug)]
pub struct Page {
    pub path: String,
    pub status: u16,
    pub html: String,
}

fn attribute(tag: &str, name: &str) -> Option<String> {
    let value = tag.split('>').next()?.split_once(&format!(" {name}=\""))?.1.split('"').next()?;
    Some(value.replace("&quot;", "\"").replace("&amp;", "&"))
}

impl Clerk {
    pub async fn sign_in(cluster: &Cluster) -> Self {
        let (device, code) = ("ws-tikhaya-1", accounts::secret()[..12].to_uppercase());
        accounts::open(cluster, OFFICER).await;
        accounts::put(cluster, AccountKind::Workstation, device, &code).await;
        let mut cookies = Vec::new();
        for (cookie, kind, id, password) in [
            ("okno-session", AccountKind::Operator, OFFICER, accounts::PASSWORD),
            ("okno-device", AccountKind::Workstation, device, &code),
        ] {
            let request = v1::SignInRequest {
                kind: kind.into(),
                id: id.into(),
                password: password.into(),
                secret: accounts::secret(),
                ..Default::default()
            };
            cookies.push(format!(
                "{cookie}={}",
                cluster.desk("web", "pages").call(request).await.unwrap().session
            ));
        }
        let node = cluster.entry(1);
        let address =
            SocketAddr::new(node.health.ip(), node.pages.rsplit(':').next().unwrap().parse().unwrap());
        Self {
            client: okno_http::Client::plain(address),
            origin: node.pages.clone(),
            cookies: cookies.join("; "),
        }
    }

    /// Posts the fields, and follows the redirects.
    pub async fn post(&self, path: &str, fields: &[(&str, &str)]) -> Page {
        let mut body =
            Some(url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish());
        let mut path = path.to_owned();
        for _ in 0..5 {
            let request = http::Request::builder()
                .method(if body.is_some() { "POST" } else { "GET" })
                .uri(&path)
                .header("host", self.origin.trim_start_matches("http://"))
                .header("origin", &self.origin)
                .header("cookie", &self.cookies)
                .header("content-type", "application/x-www-form-urlencoded");
            let request = request.body(body.take().unwrap_or_default().into()).unwrap();
            let response = self.client.fetch(request, PATIENCE, 8 << 20).await.unwrap();
            let Some(next) = response.headers().get("location") else {
                let html = String::from_utf8_lossy(response.body()).into_owned();
                return Page { path, status: response.status().as_u16(), html };
            };
            path = next.to_str().unwrap().to_owned();
        }
        panic!("too many redirects at {path}");
    }

    /// Submits the page's form whose action starts with `action`, with its hidden, ticked and required boxes and the typed fields.
    pub async fn submit(&self, page: &Page, action: &str, typed: &[(&str, &str)]) -> Page {
        let is_meant = |form: &&str| {
            form.contains("method=\"post\"")
                && attribute(form, "action").is_some_and(|own| own.starts_with(action))
        };
        let mut forms = page.html.split("<form").filter_map(|rest| Some(rest.split_once("</form>")?.0));
        let form = forms.find(is_meant).unwrap_or_else(|| panic!("no form {action}: {page:?}"));
        let inputs = form.split("<input").skip(1).filter_map(|rest| rest.split('>').next());
        let sent = inputs.filter(|tag| match attribute(tag, "type").as_deref() {
            Some("checkbox") => tag.contains(" checked") || tag.contains(" required"),
            Some("radio") => tag.contains(" checked"),
            _ => true,
        });
        let own = Vec::from_iter(sent.filter_map(|tag| attribute(tag, "name").zip(attribute(tag, "value"))));
        let fields =
            own.iter().map(|(name, value)| (name.as_str(), value.as_str())).chain(typed.iter().copied());
        self.post(&attribute(form, "action").unwrap(), &Vec::from_iter(fields)).await
    }
}
