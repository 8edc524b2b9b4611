//! Tells an officer what else a saved change has caused.

use crate::prelude::*;

fn wording(l: Language, warning: &str) -> Option<&'static str> {
    Some(match warning.split(' ').next()? {
        reason::DETAILS_INHERITED => l.t(
            "У нового участника остались документ, дата рождения или контакты прежнего. Исправьте их, если они не его.",
            "The new party has the old one's document, date of birth or contacts. Correct them unless they are its own.",
        ),
        reason::PAYMENT_REUSED => l.t(
            "Один из платежей этого дела уже записан в другом деле. Проверьте его на вкладке «Пошлина». Если он общий, впишите всю его сумму и долю каждого дела.",
            "Another case has one of this case's payments too. The Fee tab says which.",
        ),
        reason::EXEMPTION_REMOVED => l.t(
            "Плательщик сменился, поэтому льгота снята.",
            "The payer has changed, so the exemption was removed.",
        ),
        reason::COMPLEX_UNCORRECTED => l.t(
            "В других делах комплексного запроса остались прежние сведения. Исправьте их и там, а потом напечатайте расписку.",
            "Other cases of the complex request keep the earlier details. Correct those too, and then print the receipt.",
        ),
        reason::PAYER_CHANGED => l.t(
            "Плательщик сменился, а в деле записан прежний платёж. Проверьте его на вкладке «Пошлина».",
            "The payer has changed, and the case keeps the earlier payment. Check it on the Fee tab.",
        ),
        reason::PARTY_REPLACED => l.t(
            "Участник сменился. Выберите уведомления заново. В заявлении остались прежние ответы: исправьте их, прежде чем печатать.",
            "A party has changed. Choose the notices again. The application still has the earlier answers: correct them before you print it.",
        ),
        _ => return None,
    })
}

/// Leads to `next`, through a page with the warnings if there are any.
pub fn then(signed: &SignedIn, warnings: &[String], next: &str) -> Response {
    let l = signed.l;
    let texts: Vec<_> = warnings.iter().filter_map(|warning| wording(l, warning)).collect();
    if texts.is_empty() {
        return Redirect::to(next).into_response();
    }
    let title = l.t("Сохранено", "Saved");
    let content = html! {
        h1 { (title) }
        @for text in texts { (note(l, false, text)) }
        p { a.button href=(next) autofocus { (l.t("Вернуться к делу", "Return to the case")) } }
    };
    page::full(signed, title, content).into_response()
}
