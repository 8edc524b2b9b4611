//! The demo's start page, which signs a browser in as any role or device. The process of `okno dev` serves it on
//! loopback, so a node has no such route. Browsers do not scope cookies by port, so the nodes receive those set here.

mod page;

use crate::{
    demo::{self, PASSWORD},
    fixtures,
    prepare::PAGES_DOMAIN,
};
use anyhow::{Context, Result};
use axum::{
    Router,
    extract::{Path, State},
    http::{StatusCode, header::SET_COOKIE},
    response::{AppendHeaders, IntoResponse, Redirect, Response},
    routing::get,
};
use maud::Html;
use okno_client::{Client, v1::AccountKind};
use okno_text::Language;
use std::{net::Ipv4Addr, sync::Arc};
use tokio::net::TcpListener;

pub struct Entrance {
    pub admin: Client,
    /// A client with the certificate of the pages.
    pub pages: Client,
    /// The address of the first node's pages.
    pub home: String,
    pub l: Language,
}

/// The entrance, and its own port.
type Shared = State<(Arc<Entrance>, u16)>;

impl Entrance {
    /// Serves the page until the runtime ends, and returns its address.
    pub async fn serve(self) -> Result<String> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.context("listening on loopback")?;
        let port = listener.local_addr()?.port();
        let first = Redirect::to(&format!("/{}", self.l.tag()));
        let router = Router::new()
            .route("/", get(async || first))
            .route("/{language}", get(show))
            .route("/{language}/{who}", get(enter))
            .with_state((Arc::new(self), port));
        tokio::spawn(axum::serve(listener, router).into_future());
        Ok(format!("http://{PAGES_DOMAIN}:{port}"))
    }

    async fn enrol(&self, kind: AccountKind, id: &str) -> Result<String> {
        let code = okno_client::new_code(12);
        demo::put_account(&self.admin, kind, id, &code).await?;
        demo::sign_in(&self.pages, kind, id, &code).await
    }

    /// Returns the first page of a person or device, and the cookies that it needs.
    async fn admit(&self, l: Language, who: &str) -> Result<(String, Vec<String>)> {
        let language = format!("okno-language={}; Path=/", l.tag());
        let device = match who {
            "kiosk" => Some((AccountKind::Kiosk, fixtures::STORY_KIOSK)),
            "board" => Some((AccountKind::Board, fixtures::STORY_BOARD)),
            _ => None,
        };
        // A browser is one device for each host name, so the kiosk and the board have names of their own.
        if let Some((kind, id)) = device {
            let key = format!("okno-device={}; Path=/; HttpOnly", self.enrol(kind, id).await?);
            let port = self.home.rsplit(':').next().unwrap_or_default();
            return Ok((format!("http://{who}.localhost:{port}/{who}"), vec![key, language]));
        }
        let window = [fixtures::STORY_OFFICER, fixtures::HEAD].iter().position(|id| *id == who);
        let key = match window {
            Some(n) => {
                self.enrol(AccountKind::Workstation, &format!("ws-{}-{}", fixtures::STORY_OFFICE, n + 1))
                    .await?
            }
            None => String::new(),
        };
        let session = demo::sign_in(&self.pages, AccountKind::Operator, who, PASSWORD).await?;
        let secrets = [("session", session), ("device", key)];
        let secrets = secrets.map(|(name, value)| format!("okno-{name}={value}; Path=/; HttpOnly"));
        let cookies =
            secrets.into_iter().chain([language]).map(|own| format!("{own}; Domain={PAGES_DOMAIN}"));
        let page = match who {
            fixtures::STORY_OFFICER => "/desk",
            fixtures::HEAD => "/head",
            _ => "/",
        };
        Ok((format!("{}{page}", self.home), cookies.collect()))
    }
}

async fn enter(State((entrance, _)): Shared, Path((tag, who)): Path<(String, String)>) -> Response {
    let l = Language::from_header(Some(tag.as_bytes()));
    match entrance.admit(l, &who).await {
        Ok((page, cookies)) => {
            (AppendHeaders(cookies.into_iter().map(|own| (SET_COOKIE, own))), Redirect::to(&page))
                .into_response()
        }
        Err(error) => {
            (StatusCode::CONFLICT, format!("{}: {error:#}", l.t("Войти не удалось", "Signing in failed")))
                .into_response()
        }
    }
}

async fn show(State((entrance, port)): Shared, Path(tag): Path<String>) -> Html {
    page::render(Language::from_header(Some(tag.as_bytes())), &entrance.home, port)
}
