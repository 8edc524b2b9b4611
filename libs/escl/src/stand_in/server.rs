//! The stand-in scanner's HTTP side: the eSCL resources, and a page on which a person loads paper.

use super::{
    Fault, Sheet,
    device::{Device, Next},
    paper,
};
use axum::{
    Router,
    body::{Body, Bytes},
    extract::{Path, Request, State},
    middleware::map_request_with_state,
    response::{Html, IntoResponse, Redirect, Response},
    routing::{delete, get, post},
};
use futures::{StreamExt, stream};
use http::{StatusCode, header};
use parking_lot::Mutex;
use std::{io, sync::Arc};

type Shared = Arc<Mutex<Device>>;

const CHUNK_BYTES: usize = 4_096;
/// The stack that the page's buttons load.
const STACK: [Sheet; 3] = [Sheet::TwoSided, Sheet::OneSided, Sheet::TwoSided];
const BUTTONS: [(&str, &str); 4] = [
    ("load", "Положить три листа (у второго пустой оборот)"),
    ("jam", "Положить три листа и замять бумагу после двух страниц"),
    ("open", "Открыть крышку"),
    ("clear", "Вынуть бумагу и закрыть крышку"),
];

pub fn router(device: Shared) -> Router {
    let xml = |text: String| ([(header::CONTENT_TYPE, "text/xml")], text);
    Router::new()
        .route("/", get(panel))
        .route("/panel/{button}", post(press))
        .route(
            "/eSCL/ScannerCapabilities",
            get(async move |device: State<Shared>| xml(device.lock().capabilities())),
        )
        .route("/eSCL/ScannerStatus", get(async move |device: State<Shared>| xml(device.lock().status())))
        .route("/eSCL/ScanJobs", post(create))
        .route(
            "/eSCL/ScanJobs/{job}",
            delete(async |device: State<Shared>, Path(job): Path<u64>| device.lock().delete(job)),
        )
        .route("/eSCL/ScanJobs/{job}/NextDocument", get(next))
        .route(
            "/eSCL/ScanJobs/{job}/ErrorDetails",
            get(async |device: State<Shared>| device.lock().error_details()),
        )
        .layer(map_request_with_state(device.clone(), count))
        .with_state(device)
}

async fn count(device: State<Shared>, request: Request) -> Request {
    device.lock().requests += 1;
    request
}

async fn create(device: State<Shared>, ticket: Bytes) -> Result<Response, StatusCode> {
    let location = device.lock().create(&ticket)?;
    Ok((StatusCode::CREATED, [(header::LOCATION, location)]).into_response())
}

async fn next(device: State<Shared>, Path(job): Path<u64>) -> Result<Response, StatusCode> {
    let (next, chunked) = {
        let mut device = device.lock();
        (device.next(job), device.habits.chunked)
    };
    let (format, sides) = match next {
        Next::File(format, sides) => (format, sides),
        Next::Status(status) => return Err(status),
        Next::Broken => {
            // Yielding lets the server send the first bytes before the error closes the connection.
            let pieces =
                stream::iter([Ok(vec![0xff, 0xd8]), Err(io::Error::other("a jam"))]).then(async |piece| {
                    tokio::task::yield_now().await;
                    piece
                });
            return Ok(Body::from_stream(pieces).into_response());
        }
    };
    let drawn = tokio::task::spawn_blocking(move || paper::file(format, &sides)).await;
    let (bytes, media_type) = drawn.ok().and_then(Result::ok).ok_or(StatusCode::INTERNAL_SERVER_ERROR)?;
    let body = if chunked {
        let pieces: Vec<io::Result<Vec<u8>>> =
            bytes.chunks(CHUNK_BYTES).map(|piece| Ok(piece.to_vec())).collect();
        Body::from_stream(stream::iter(pieces))
    } else {
        Body::from(bytes)
    };
    Ok(([(header::CONTENT_TYPE, media_type)], body).into_response())
}

async fn panel(device: State<Shared>) -> Html<String> {
    let device = device.lock();
    let fault = match device.fault() {
        Some(Fault::Jam | Fault::DoubleFeed) => "Бумага замялась.",
        Some(Fault::CoverOpen) => "Крышка открыта.",
        None => "",
    };
    let buttons = BUTTONS.map(|(name, text)| {
        format!("<form method=post action=/panel/{name}><p><button>{text}</button></form>")
    });
    Html(format!(
        "<!DOCTYPE html><html lang=ru><meta charset=utf-8><title>Учебный сканер</title><h1>Учебный сканер</h1>\
         <p>Листов в лотке: {}. На стекле всегда лежит страница. {fault}</p>{}",
        device.sheets(),
        buttons.concat()
    ))
}

async fn press(device: State<Shared>, Path(button): Path<String>) -> Result<Redirect, StatusCode> {
    let mut device = device.lock();
    match button.as_str() {
        "load" => device.load(&STACK),
        "jam" => {
            device.load(&STACK);
            device.fail_after(2, Fault::Jam);
        }
        "open" => device.fail_after(0, Fault::CoverOpen),
        "clear" => device.load(&[]),
        _ => return Err(StatusCode::NOT_FOUND),
    }
    Ok(Redirect::to("/"))
}
