//! `frozen-client CONTEXT CASE` is an officer's program, written against `okno-client` of release 98415a4. It adds a
//! document to an accepted case, stores a file, sends a request and prints its answer.
//!
//! Never change this file. If it stops compiling or working, so do users' programs. It names all fields and variants of
//! the library's own types on purpose; only generated types may gain more.

#[cfg(feature = "stubs")]
mod stubs;

use okno_client::{
    Answer, Call, CallError, CallOptions, CaseWatch, Class, Client, Context, Effect, OnBehalf, PATHS,
    Problem, Settings, TlsFiles, WithCall, new_request_id, v1, with_call,
};
use std::{error::Error, path::Path, time::Duration};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

struct EffectOf;

impl WithCall for EffectOf {
    type Output = Effect;

    fn with<C: Call>(self) -> Effect {
        C::EFFECT
    }
}

fn connect(context: &str) -> Result<Client> {
    let mut context = Context::load(Path::new(context))?;
    assert!(context.assume("operator"));
    let Settings {
        endpoints,
        tls: TlsFiles { ca, cert, key },
        cluster,
        workstation,
        attempt_timeout,
        route,
        start,
        ..
    } = context.settings()?;
    let (tls, deadline, language) = (TlsFiles { ca, cert, key }, Duration::from_secs(60), None);
    let settings =
        Settings { endpoints, tls, cluster, workstation, deadline, attempt_timeout, route, start, language };
    let [session, address, workstation] = Default::default();
    Ok(Client::new(settings)?.on_behalf(OnBehalf { session, address, language: "en".into(), workstation }))
}

fn describe(error: CallError) -> String {
    let class = match error.class() {
        Class::Refused => "refused",
        Class::NotApplied | Class::Unknown => "failed",
    };
    let (CallError::Refused(problem) | CallError::NotApplied(problem) | CallError::Unknown(problem)) = error;
    let Problem {
        reason,
        code,
        message: _,
        details: _,
        violations: _,
        retry_after: _,
        request_id: _,
        attempts: _,
    } = *problem;
    format!("{class}: {code:?} {reason}")
}

async fn add_twice(client: &Client, case: &str) -> Result<()> {
    let document = v1::AddDocumentRequest {
        meta: Some(v1::RequestMeta { request_id: new_request_id().to_string(), ..Default::default() }),
        case_id: case.into(),
        kind: "other".into(),
        form: v1::DocumentForm::Copy.into(),
        sheets: 1,
        reference: "frozen".into(),
        ..Default::default()
    };
    for _ in 0..2 {
        let options = CallOptions { deadline: None, endpoint: None, once: false };
        let Answer { response, attempts: _, endpoint: _ } =
            client.call_with(document.clone(), options).await?;
        println!("document {}", response.document_number);
    }
    Ok(())
}

async fn ask(client: &Client, case: &str) -> Result<()> {
    let mut watch =
        CaseWatch::new(client.clone(), v1::WatchCasesRequest { case_id: case.into(), ..Default::default() });
    watch.next().await?;
    assert!(!watch.resume_token().is_empty());
    let mut request =
        v1::AskChannelsRequest { case_id: case.into(), code: "extract".into(), ..Default::default() };
    request.bodies.push(v1::AskBody {
        subject: "extract".into(),
        body: "question".into(),
        ..Default::default()
    });
    client.call(request).await?;
    loop {
        watch.next().await?;
        let listed =
            client.call(v1::ListExchangesRequest { case_id: case.into(), ..Default::default() }).await?;
        if let body @ Some(_) = listed.response.exchanges[0].received.clone() {
            let read = client
                .call(v1::GetMessageBodyRequest { case_id: case.into(), body, ..Default::default() })
                .await?;
            println!("answer {}", String::from_utf8_lossy(&read.response.body));
            return Ok(());
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let [_, context, case] = &Vec::from_iter(std::env::args())[..] else {
        return Err("usage: CONTEXT CASE".into());
    };
    let client = connect(context)?;
    assert!(PATHS.iter().all(|(path, effect)| with_call(path, EffectOf) == Some(*effect)));
    let unknown = v1::GetCaseRequest { case_id: new_request_id().to_string(), ..Default::default() };
    println!("{}", client.call(unknown).await.err().map(describe).unwrap_or_default());
    add_twice(&client, case).await?;
    let file = client.upload_file("tikhaya", "note.xml", b"<?xml version='1.0'?><note/>").await?;
    println!("file {}", String::from_utf8(client.download_file(&file.id).await?.1)?);
    ask(&client, case).await
}
