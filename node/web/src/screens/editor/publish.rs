//! Publishing a service's work in progress as a new edition, after a check and a look at the difference.

use super::{
    Choices, convert, difference, frame, problems,
    sheet::Sheet,
    work::{self, Edition, Work},
};
use crate::prelude::*;

pub fn routes() -> Pages {
    Pages::new().route("/services/{code}/publish", EDITORS, get_post(show, publish)).route(
        "/services/{code}/merge",
        EDITORS,
        post(merge),
    )
}

/// Returns the sheet as it would read after publishing, so that a mere respelling is no difference.
fn normalized(work: &Work, choices: &Choices) -> Sheet {
    let (service, problems) =
        convert::to_service(&work.code, work.sheet(), &choices.authorities, work::today());
    if !problems.is_empty() {
        return work.sheet().clone();
    }
    let mut sheet = convert::to_sheet(&service, work.form().clone());
    if let Some(new) = service.authority.filter(|own| !choices.authorities.contains(own)) {
        sheet.values.put("authority", &new.name.unwrap_or_default().ru);
    }
    sheet
}

/// Returns the sheet of the edition on which the work is based.
async fn base_sheet(editor: &SignedIn, code: &str, base: u32) -> PageResult<Sheet> {
    Ok(Edition::read(editor, code, Some(base)).await?.map(|base| base.sheet).unwrap_or_default())
}

async fn show(editor: SignedIn, Path(code): Path<String>) -> PageResult<Html> {
    let l = editor.l;
    let title = l.t("Публикация", "Publication");
    let (work, choices, current) = tokio::try_join!(
        Work::load(&editor, &code),
        Choices::load(&editor),
        Edition::read(&editor, &code, None)
    )?;
    if !work.in_progress {
        let content = empty_message(l.t("Неопубликованных правок нет.", "There are no unpublished changes."));
        return Ok(frame(&editor, &work, "/publish", title, content));
    }
    let problems = problems::check(&editor, &work, &choices).await?;
    let latest = Edition::latest(&editor, &code)
        .await?
        .filter(|latest| Some(latest.service.edition) != work.draft.base);
    let conflict = match (&latest, work.draft.base) {
        (None, _) => None,
        (Some(latest), Some(base)) => Some(html! {
            (note(l, false, l.t(
                "Пока вы правили услугу, вышла её новая редакция. Ваши правки целы. Объедините их с ней: где правили оба, останется ваше, а если оба правили заявление, оно останется вашим целиком.",
                "A new edition was published while you were editing. Your changes are safe. Merge them with it: where both changed a value yours stays, and if both changed the form, all of it stays yours.",
            )))
            h2 { (l.t("Что изменили другие", "What others changed")) }
            (difference::table(l, &difference::compare(l, &base_sheet(&editor, &code, base).await?, &latest.sheet, &choices)))
            form.buttons method="post" action=(work.url("/merge")) { button { (l.t("Объединить с моими правками", "Merge with my changes")) } }
        }),
        (Some(_), None) => Some(html! {
            (note(l, false, l.t(
                "Этот код уже заняла другая услуга. Скопируйте черновик под другим кодом, а этот отмените.",
                "Another service has taken this code. Copy the draft under another code, and discard this one.",
            )))
            a.button href=(url_with("/services/new", &[("from", &code)])) { (l.t("Сделать копию", "Make a copy")) }
        }),
    };
    let before = current.as_ref().map(|current| current.sheet.clone()).unwrap_or_default();
    let planned =
        current.iter().filter_map(|current| current.editions.last()).map(|last| last.in_force_from.as_str());
    let planned = planned.filter(|from| *from > work::today().to_string().as_str()).map(time::day).next();
    let content = html! {
        (problems::list(l, &work, &problems))
        @if let Some(conflict) = conflict { div #conflict { (conflict) } }
        @else if problems.is_empty() {
            form #publish.panel method="post" action=(work.url("/publish")) {
                (request())
                input type="hidden" name="revision" value=(work.revision);
                p { (l.t("Ошибок нет. Уже принятые дела останутся на своей редакции.", "There are no errors. Accepted cases stay on their edition.")) }
                @if planned.is_some() { p { (l.t("Черновик основан на редакции, которая ещё не вступила в силу.", "The draft is based on an edition that is not in force yet.")) } }
                (field(Field { name: "from", label: l.t("Действует с", "In force from"), value: planned.as_deref().unwrap_or_default(), hint: l.t("ДД.ММ.ГГГГ. Пусто — сразу", "DD.MM.YYYY. Empty: at once"), ..Field::default() }))
                button { (l.t("Опубликовать", "Publish")) }
            }
        }
        h2 { (if current.is_some() { l.t("Отличия от действующей редакции", "Difference from the edition in force") } else { l.t("Что будет в услуге", "What the service will have") }) }
        div #difference { (difference::table(l, &difference::compare(l, &before, &normalized(&work, &choices), &choices))) }
    };
    Ok(frame(&editor, &work, "/publish", title, content))
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct Publication {
    request: String,
    /// The revision of the draft that the page displayed.
    revision: u64,
    from: String,
}

async fn publish(editor: SignedIn, Path(code): Path<String>, Form(posted): Form<Publication>) -> PageResult {
    let l = editor.l;
    let (work, choices) = tokio::try_join!(Work::load(&editor, &code), Choices::load(&editor))?;
    let done = Redirect::to(&work.url("?published=1")).into_response();
    let again = Redirect::to(&work.url("/publish")).into_response();
    if !work.in_progress {
        // The form was resubmitted, or a colleague was faster. The overview shows the editions either way.
        work::discard(&editor, &code).await?;
        return Ok(Redirect::to(&work.url("")).into_response());
    }
    if work.revision != posted.revision {
        return Err(PageError::new(l, l.t(
            "Черновик изменился, пока эта страница была открыта. Обновите её и посмотрите отличия ещё раз.",
            "The draft has changed while this page was open. Reload it and look at the difference again.",
        )));
    }
    let wrong_date = |text: &str| PageError::new(l, "").with_field("from", text);
    let from = Some(posted.from.trim()).filter(|from| !from.is_empty());
    let from = from.map(|from| {
        time::parse_date(from).ok_or_else(|| {
            wrong_date(l.t("Нужна дата, например 01.03.2027", "A date is needed, such as 01.03.2027"))
        })
    });
    let (mut definition, problems) = problems::definition(&work, &choices);
    if !problems.is_empty() {
        return Ok(again);
    }
    definition.service.get_or_insert_default().in_force_from =
        from.transpose()?.map(|from| from.to_string()).unwrap_or_default();
    (definition.seen_edition, definition.create) = (work.draft.base, work.draft.base.is_none());
    let request = v1::PublishServicesRequest {
        meta: forms::meta(&posted.request, 0),
        services: vec![definition],
        dry_run: false,
    };
    let refusal = match editor.call(request).await {
        Ok(answer) if answer.problems.is_empty() => None,
        Ok(answer) => {
            let placed = problems::place_all(l, work.sheet(), &answer.problems);
            let texts = placed.iter().map(|one| format!("{}: {}", one.label, one.message));
            Some(PageError::new(l, texts.collect::<Vec<_>>().join(". ")))
        }
        Err(error) => Some(error),
    };
    if let Some(refusal) = refusal {
        let newer = Edition::latest(&editor, &code)
            .await?
            .filter(|latest| Some(latest.service.edition) != work.draft.base);
        let Some(newer) = newer else { return Err(refusal) };
        // An equal edition is this form's own, published before its node failed. Another one must be merged.
        if newer.sheet != normalized(&work, &Choices::load(&editor).await?) {
            return Ok(again);
        }
    }
    work::discard(&editor, &code).await?;
    Ok(done)
}

async fn merge(editor: SignedIn, Path(code): Path<String>) -> PageResult {
    let work = Work::load(&editor, &code).await?;
    if let (Some(base), Some(latest)) = (work.draft.base, Edition::latest(&editor, &code).await?) {
        let before = base_sheet(&editor, &code, base).await?;
        work::change(&editor, &code, |draft| {
            if draft.base == Some(base) {
                draft.sheet.merge(&before, &latest.sheet);
                draft.base = Some(latest.service.edition);
            }
            Ok(())
        })
        .await?;
    }
    Ok(Redirect::to(&work.url("/publish")).into_response())
}
