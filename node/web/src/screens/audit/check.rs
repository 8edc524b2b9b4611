//! Shows whether the serving node's copy of the audit trail is complete.

use super::{enter, frame};
use crate::prelude::*;

pub(super) async fn show(signed: SignedIn) -> PageResult<Html> {
    let (l, offset) = (signed.l, enter(&signed).await?);
    let found = signed.call(v1::CheckAuditTrailRequest { verify: false }).await?;
    let sound = found.logs.iter().all(|log| log.problems.is_empty());
    let verdict = match sound {
        true => l.t("Нарушений в журнале не обнаружено.", "No problem with the trail is known."),
        false => l.t(
            "Журнал повреждён или неполон. Сообщите инженеру эксплуатации.",
            "The trail is damaged or incomplete. Tell the operator.",
        ),
    };
    let content = html! {
        (note(l, sound, verdict))
        table #logs {
            (columns(l, &[
                Column::Text("Узел", "Node"), Column::Text("Первая запись", "First record"), Column::Text("Последняя запись", "Last record"),
                Column::Number("Последний номер", "Last number"), Column::Number("Заверено до номера", "Committed up to"), Column::Text("Нарушения", "Problems"),
            ]))
            tbody { @for log in &found.logs { tr {
                th scope="row" { (log.node) }
                td { (time::moment(log.first_at.as_ref(), offset)) } td { (time::moment(log.last_at.as_ref(), offset)) }
                td.number { (log.last_sequence) } td.number { (log.committed_sequence) }
                td { @if log.problems.is_empty() { (l.t("нет", "none")) } @else { (log.problems.join("; ")) } }
            } } }
        }
        @if let Some(backlog) = found.siem_backlog { p { (l.t("Ждут отправки в SIEM: ", "Waiting for the SIEM: ")) (backlog) } }
    };
    Ok(frame(&signed, "/audit/check", content))
}
