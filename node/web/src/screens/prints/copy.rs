//! Prints a paper copy of an electronic result or extract (R-C8). The officer chooses the original.

use super::{local_path, print_url};
use crate::{prelude::*, screens::scans::notes};
use okno_client::v1::copy_original::Of;

pub fn routes() -> Pages {
    Pages::new().route("/cases/{id}/copy", CLERKS, get_post(show, make))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct CopyForm {
    request: String,
    back: String,
    /// The chosen original: `document:3`, `answer:1` or `letter:2` (an inbound message).
    original: String,
    extract: String,
    signer: String,
    certificate: String,
    valid: String,
}

/// Lists the electronic documents received for a case, most likely first, as pairs of form value and label.
/// Documents that the applicant submitted at the window are excluded, because they are on paper. It also returns
/// notes on what a paper copy of them would not show.
async fn originals(signed: &SignedIn, case: &v1::Case) -> PageResult<(Vec<(String, String)>, Html)> {
    let (l, case_id) = (signed.l, case.case_id.clone());
    let (scans, exchanges) = tokio::try_join!(
        signed.call(v1::ListScansRequest { case_id: case_id.clone(), ..Default::default() }),
        signed.call(v1::ListExchangesRequest { case_id, read: None })
    )?;
    let accepted = case.steps.iter().find(|step| step.step == "accept").and_then(|step| step.time);
    let order = |time: Option<prost_types::Timestamp>| time.map(|time| (time.seconds, time.nanos));
    let (mut found, mut all_files) = (Vec::new(), Vec::new());
    // Of the files that came together, the first is the readable one.
    let mut documents = Vec::from_iter(&case.documents);
    documents.sort_by_key(|one| std::cmp::Reverse(order(one.added_at)));
    for document in
        documents.into_iter().filter(|one| order(one.added_at) > order(accepted) && !one.superseded)
    {
        let Some(scan) =
            scans.scans.iter().find(|scan| scan.document == document.number && !scan.files.is_empty())
        else {
            continue;
        };
        let kind = if document.kind == "result" {
            l.t("Результат", "Result")
        } else {
            l.t("Документ", "Document")
        };
        let files: Vec<_> = scan.files.iter().map(|file| file.name.as_str()).collect();
        let pages = format!("{} {}", l.t("страниц:", "pages:"), scan.pages.len());
        let label = format!("{kind} {}: {}, {pages}", document.reference, files.join(", "));
        found.push((format!("document:{}", document.number), label));
        all_files.extend_from_slice(&scan.files);
    }
    // A channel may only acknowledge a request, with an empty answer.
    let has_text = |body: Option<&v1::BodyReference>| body.is_some_and(|body| body.bytes > 0);
    for one in
        exchanges.exchanges.iter().rev().filter(|one| has_text(one.received.as_ref()) && !one.forgotten)
    {
        let outbound = case.interagency_requests.iter().find(|outbound| outbound.number == one.number);
        let subject = outbound.map_or("", |outbound| &outbound.subject);
        found.push((
            format!("answer:{}", one.number),
            format!("{}: {subject}", l.t("Ответ на запрос", "Answer")),
        ));
    }
    for one in exchanges.letters.iter().rev().filter(|one| has_text(one.body.as_ref()) && !one.forgotten) {
        let label = format!("{}: {}", l.t("Сообщение ведомства", "Letter"), one.subject);
        found.push((format!("letter:{}", one.number), label));
    }
    Ok((found, notes::extras(signed, &all_files).await))
}

async fn show(signed: SignedIn, Path(id): Path<String>, Query(told): Query<CopyForm>) -> PageResult<Html> {
    let l = signed.l;
    let case =
        signed.call(v1::GetCaseRequest { case_id: id.clone(), read: None }).await?.case.unwrap_or_default();
    let (originals, extras) = originals(&signed, &case).await?;
    let page = format!("/cases/{id}");
    let title = l.t("Бумажный экземпляр", "Paper copy");
    let content = html! {
        h1 { (title) }
        p.subject { a href=(page) { (l.t("Дело ", "Case ")) (labels::number(&case.number)) } " · " (case.service_name) }
        @if originals.is_empty() {
            (empty_message(l.t(
                "Электронных документов по делу не поступало. Файл результата добавляют на странице дела.",
                "No electronic document has come for this case. The file of a result is added on the case's page.",
            )))
        } @else {
            form.panel method="post" action=(format!("{page}/copy")) data-steps {
                (request())
                input type="hidden" name="back" value=(told.back);
                fieldset {
                    legend { (l.t("С какого документа", "Source document")) }
                    @for (n, (value, words)) in originals.iter().enumerate() {
                        label.one { input type="radio" name="original" value=(value) checked[n == 0] autofocus[n == 0]; (words) }
                    }
                }
                (extras)
                label.one { input type="checkbox" name="extract" value="1"; (l.t("Это выписка из информационной системы ведомства", "It is an extract from an authority's information system")) }
                p { (l.t(
                    "Сведения проверенной подписи «Окно» впишет само. Если на экземпляре их не окажется, проверьте подпись сами и введите их здесь или от руки.",
                    "Okno enters the details of a verified signature. If the copy lacks them, check the signature yourself, and enter them here or by hand.",
                )) }
                div.row {
                    (field(Field { name: "signer", label: l.t("Кому выдан сертификат", "Certificate holder"), ..Field::default() }))
                    (field(Field { name: "certificate", label: l.t("Серийный номер", "Serial number"), ..Field::default() }))
                    (field(Field { name: "valid", label: l.t("Срок действия", "Valid from and to"), ..Field::default() }))
                }
                button data-next { (l.t("Составить и напечатать", "Create and print")) " " kbd { "Ctrl+Enter" } }
            }
        }
    };
    Ok(page::full(&signed, title, content))
}

async fn make(signed: SignedIn, Path(id): Path<String>, Form(form): Form<CopyForm>) -> PageResult {
    let chosen = form.original.split_once(':').and_then(|(kind, number)| Some((kind, number.parse().ok()?)));
    let of = match chosen {
        Some(("document", number)) => Of::Document(number),
        Some(("answer", number)) => Of::Answer(number),
        Some(("letter", number)) => Of::Letter(number),
        _ => return Err(PageError::new(signed.l, signed.l.t("Выберите документ", "Choose the document"))),
    };
    let back = local_path(&form.back).map_or_else(|| format!("/cases/{id}"), str::to_owned);
    let CopyForm { request, extract, signer, certificate, valid, .. } = form;
    let request = v1::PrintCaseFormRequest {
        meta: forms::meta(&request, 0),
        case_id: id,
        form: "paper-copy".to_owned(),
        original: Some(v1::CopyOriginal {
            of: Some(of),
            extract: !extract.is_empty(),
            signer,
            certificate,
            valid,
        }),
        ..Default::default()
    };
    let print = signed.call(request).await?.print.unwrap_or_default();
    Ok(Redirect::to(&print_url(print.file.as_ref(), &back)).into_response())
}
