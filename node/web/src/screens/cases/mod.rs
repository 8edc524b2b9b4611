//! The pages for cases after reception: searching, performing steps, correcting applicants' data and handing
//! out results (R-C1, R-C2, R-C6).

pub mod answers;
mod applicant;
pub mod catalogue;
mod correct;
pub mod documents;
pub mod fee;
pub mod find;
mod from_answer;
mod handing_out;
mod history;
mod internal;
mod issued;
pub mod list;
mod page;
pub mod papers;
mod parties;
mod progress;
mod recipient;
mod remarks;
pub mod results;
mod step_forms;
mod steps;
mod summary;
mod task_pages;
pub mod tasks;

pub use page::title;

use crate::prelude::*;
use std::collections::BTreeMap;

pub fn routes() -> Pages {
    Pages::new()
        .merge(list::routes())
        .merge(page::routes())
        .merge(steps::routes())
        .merge(task_pages::routes())
        .merge(documents::routes())
        .merge(correct::routes())
        .merge(answers::routes())
        .merge(from_answer::routes())
        .merge(fee::routes())
        .merge(papers::routes())
        .merge(results::routes())
        .merge(internal::routes())
        .merge(handing_out::routes())
        .merge(issued::routes())
}

pub async fn case(signed: &SignedIn, id: &str) -> PageResult<v1::Case> {
    let answer = signed.call(v1::GetCaseRequest { case_id: id.to_owned(), ..Default::default() }).await?;
    Ok(answer.case.unwrap_or_default())
}

/// Takes a step with all that it means for other cases. A node of the previous release can take it only for one case.
pub async fn take_step(signed: &SignedIn, request: v1::TakeStepRequest) -> PageResult<()> {
    match signed.call(request.clone()).await {
        Err(error) if error.is(reason::METHOD_UNKNOWN) && request.with_case_ids.is_empty() => signed
            .call(v1::AdvanceCaseRequest { meta: request.meta, ..request.advance.unwrap_or_default() })
            .await
            .map(drop),
        taken => taken.map(drop),
    }
}

/// Returns the UTC offset of a case's office, in minutes. For an office where the user does not work, it is
/// that of the user's first office.
pub fn offset(signed: &SignedIn, office: &str) -> i32 {
    let own = signed.me.works_in.iter().find(|own| own.code == office);
    own.or(signed.me.works_in.first()).map_or(0, |office| office.utc_offset_minutes)
}

/// Fetches the names of an office's people by id. On failure it returns an empty map, and pages show the ids.
pub async fn people(signed: &SignedIn, office: &str) -> BTreeMap<String, String> {
    let request = v1::ListPeopleRequest { office: office.to_owned(), page_size: 500, ..Default::default() };
    let people = signed.call(request).await.map(|answer| answer.people).unwrap_or_default();
    people.into_iter().map(|person| (person.person_id, person.name)).collect()
}
