//! Tells the officer, before a document is certified or copied, what its pages do not show: files that cannot be drawn, and the
//! signatures and attachments inside PDFs.

use super::view::download;
use crate::prelude::*;
use futures::{StreamExt, stream};
use okno_client::CallOptions;
use std::time::{Duration, Instant};

/// How long the page waits for all PDFs to be read. The node continues and caches the results for the next visit.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of PDFs that are read at once.
const READS_MAX: usize = 2;

/// Renders the reason why a document with files that cannot be drawn cannot be certified.
pub fn undrawn(l: Language, scan: &v1::Scan) -> Html {
    html! {
        p #scan-undrawn.note {
            (l.t("Заверить документ нельзя: на страницах нет файлов ", "The document cannot be certified: its pages do not show "))
            @for (at, file) in scan.undrawn.iter().enumerate() { @if at > 0 { ", " } (download(file)) }
            ". "
            (l.t(
                "Сохраните их как PDF или JPEG и загрузите вместо прежних либо приложите отдельным документом.",
                "Save these files as PDF or JPEG and upload them instead, or make them a separate document.",
            ))
        }
    }
}

/// Renders a note on each of the files that is a PDF and has an embedded signature or attachments.
pub async fn extras(signed: &SignedIn, files: &[v1::FileRef]) -> Html {
    let (l, began) = (signed.l, Instant::now());
    let read = |file: v1::FileRef| async move {
        let Some(left) = READ_TIMEOUT.checked_sub(began.elapsed()) else { return (file, None) };
        let request = v1::GetFileRequest { id: file.id.clone(), with_extras: true, ..Default::default() };
        let options = CallOptions { deadline: Some(left), ..CallOptions::default() };
        let answer = signed.client.call_with(request, options).await;
        (file, answer.ok().and_then(|answer| answer.response.extras))
    };
    let pdfs = files.iter().filter(|file| file.media_type == "application/pdf");
    let reads: Vec<_> = pdfs.cloned().map(read).collect();
    let found: Vec<_> = stream::iter(reads).buffered(READS_MAX).collect().await;
    let unread = found.iter().filter(|(_, extras)| extras.is_none()).count();
    html! {
        @for (file, extras) in found.iter().filter_map(|(file, extras)| Some((file, extras.as_ref()?))) {
            @if extras.has_signature {
                p.note { (download(file)) ": " (l.t(
                    "в файле есть электронная подпись. Она действует только в этом исходном файле; в собранном PDF остаётся лишь её штамп.",
                    "the file has an electronic signature. It counts only in this original file; a composed PDF keeps just its stamp.",
                )) }
            }
            @if extras.attachments > 0 {
                p.note { (download(file)) ": " (l.t("в файле есть вложения", "the file has attachments")) " (" (extras.attachments) "). " (l.t(
                    "Они сохраняются и в собранном PDF, но на страницах и на бумаге их нет.",
                    "A composed PDF keeps them, but neither the pages nor a paper copy show them.",
                )) }
            }
        }
        @if unread > 0 {
            p.note { (l.t(
                "Не удалось узнать, есть ли внутри PDF подписи и вложения: обновите страницу. Такая подпись действует только в исходном файле.",
                "It is not known yet whether the PDFs have signatures or attachments: reload the page. Such a signature counts only in the original file.",
            )) }
        }
    }
}
