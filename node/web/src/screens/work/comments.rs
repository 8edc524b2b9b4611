//! Comments: their section on the case page, and the unread ones on the first page.

use super::{can_write, table::title, team::Team};
use crate::{prelude::*, screens::cases};

fn body(l: Language, comment: &v1::CaseComment, offset: i32) -> Html {
    html! {
        p.comment { (comment.text) }
        small {
            (comment.author_name) ", " (time::moment(comment.written_at.as_ref(), offset))
            @if !comment.addressee.is_empty() {
                " · " (l.t("кому: ", "to: ")) (comment.addressee_name) " · "
                @if comment.read_at.is_some() { (l.t("прочитано", "read")) } @else { (l.t("не прочитано", "unread")) }
            }
        }
    }
}

fn read_button(l: Language, case_id: &str, comment: &v1::CaseComment, on_first_page: bool) -> Html {
    let fields = html! {
        input type="hidden" name="comment" value=(comment.number);
        input type="hidden" name="on_first_page" value=(on_first_page.to_string());
    };
    action_form(
        &format!("/cases/{case_id}/comments/read"),
        l.t("Отметить прочитанным", "Mark as read"),
        "",
        "small",
        fields,
    )
}

pub fn section(signed: &SignedIn, case: &v1::Case, comments: &[v1::CaseComment], team: &Team) -> Html {
    let (l, duties) = (signed.l, team.duties_of(&signed.me.id));
    html! {
        section #comments.panel {
            h2 { (l.t("Комментарии", "Comments")) }
            @if !comments.is_empty() { ul.comments { @for comment in comments { li {
                div { (body(l, comment, cases::offset(signed, &case.office))) }
                @if can_write(signed) && !case.blocked && comment.read_at.is_none() && duties.contains(&comment.addressee) { (read_button(l, &case.case_id, comment, false)) }
            } } } }
            @if can_write(signed) && !case.blocked {
                form method="post" action=(format!("/cases/{}/comments", case.case_id)) {
                    (request())
                    div.field {
                        label for="comment-text" { (l.t("Новый комментарий", "New comment")) }
                        textarea #comment-text name="comment_text" autocomplete="off" rows="2" required aria-describedby="comment-hint" {}
                        small #comment-hint { (l.t("До 1000 знаков. Его видят только сотрудники.", "Up to 1,000 characters. Only staff see it.")) }
                    }
                    div.assign {
                        div.field {
                            label for="comment-to" { (l.t("Кому показать на первой странице", "Show on the first page of")) }
                            select #comment-to name="comment_to" { option value="" { (l.t("Никому", "Nobody")) } (team.options(l)) }
                        }
                        button { (l.t("Добавить комментарий", "Add the comment")) }
                    }
                }
            }
        }
    }
}

pub fn unread(signed: &SignedIn, found: &v1::ListUnreadCommentsResponse, offset: i32) -> Html {
    let l = signed.l;
    html! { @if !found.comments.is_empty() {
        section #unread.panel {
            h2 { (l.t("Вам написали", "Comments for you")) }
            ul.comments { @for one in &found.comments { @if let (Some(case), Some(comment)) = (&one.case, &one.comment) { li {
                div {
                    a href=(format!("/cases/{}#comments", case.case_id)) { (title(l, &case.number)) " · " (case.applicant) }
                    (body(l, comment, offset))
                }
                @if can_write(signed) { (read_button(l, &case.case_id, comment, true)) }
            } } } }
            @if found.truncated { p { (l.t("Более ранние появятся, когда вы отметите эти.", "Earlier ones appear when you have marked these.")) } }
        }
    } }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct NewComment {
    request: String,
    comment_text: String,
    comment_to: String,
}

pub async fn add(signed: SignedIn, Path(id): Path<String>, Form(form): Form<NewComment>) -> PageResult {
    let l = signed.l;
    let wrong = |text: &str| {
        PageError::new(l, l.t("Комментарий не добавлен.", "The comment was not added."))
            .with_field("comment_text", text)
    };
    if form.comment_text.trim().is_empty() {
        return Err(wrong(l.t("Напишите текст.", "Write the text.")));
    }
    let meta = forms::meta(&form.request, 0);
    let request = v1::AddCommentRequest {
        meta,
        case_id: id.clone(),
        text: form.comment_text,
        addressee: form.comment_to,
    };
    match signed.call(request).await {
        Err(error) if error.is(reason::FIELD_TOO_LONG) => {
            Err(wrong(l.t("Сократите текст до 1000 знаков.", "Shorten the text to 1,000 characters.")))
        }
        outcome => outcome.map(|_| page::saved(&format!("/cases/{id}#comments")).into_response()),
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct ReadComment {
    request: String,
    comment: u32,
    on_first_page: bool,
}

pub async fn mark_read(
    signed: SignedIn,
    Path(id): Path<String>,
    Form(form): Form<ReadComment>,
) -> PageResult {
    let back = if form.on_first_page { "/today".to_owned() } else { format!("/cases/{id}#comments") };
    signed
        .call(v1::MarkCommentReadRequest {
            meta: forms::meta(&form.request, 0),
            case_id: id,
            number: form.comment,
        })
        .await?;
    Ok(Redirect::to(&back).into_response())
}
