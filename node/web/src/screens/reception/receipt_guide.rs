//! Explains the receipt to a reader of English. The receipt is a legal paper, so it stays Russian.

use super::service;
use crate::{prelude::*, screens::cases::catalogue::Catalogue};

/// Renders what the receipt says, by its Russian headings. It is empty on a Russian page.
pub async fn panel(signed: &SignedIn, case: &v1::Case) -> Html {
    let l = signed.l;
    if l != Language::English {
        return html! {};
    }
    let catalogue = match Catalogue::of(signed, case).await {
        Ok(catalogue) => catalogue,
        Err(error) => return error.unloaded("the receipt's explanation"),
    };
    let term =
        |english: &str, russian: &str| html! { dt { (english) " " small lang="ru" { "«" (russian) "»" } } };
    let taken = Vec::from_iter(case.documents.iter().map(|one| catalogue.document(&one.kind)));
    let missing = case.obligations.as_ref().map(|owed| labels::missing(l, owed)).unwrap_or_default();
    html! {
        section #receipt-guide.panel.unprinted {
            h2 { "What the receipt says" }
            p { "It is a legal paper, so it is in Russian. The applicant and you sign it, and the applicant keeps a copy." }
            dl {
                (term("Case number", "Номер дела")) dd { (labels::number(&case.number)) }
                (term("Code", "Код")) dd { "With the number, it opens the case's status on the public site." }
                (term("Service", "Услуга")) dd { (service::name(l, &catalogue.service)) }
                @if !taken.is_empty() { (term("Documents", "Документ")) dd { (taken.join("; ")) } }
                @if !missing.is_empty() { (term("Still to bring", "Нужно донести")) dd { (missing.join("; ")) } }
                @if let Some(deadline) = &case.deadline { (term("Ready by", "Результат будет готов до")) dd { (time::day(&deadline.date)) } }
            }
        }
    }
}
