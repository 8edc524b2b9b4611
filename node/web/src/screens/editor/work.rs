//! Work in progress on a service. It is a draft in the cluster that all editors share, so it survives a
//! reload and a change of node. Another draft lists the services that have one.

use super::{convert, sheet::Sheet};
use crate::{prelude::*, screens::cases::answers::parse_form};
use jiff::{ToSpan, civil::Date};
use okno_application::Form;
use serde::{Serialize, de::DeserializeOwned};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// How often a change is applied anew after somebody else, or the page's own autosave, changed the draft first.
const ATTEMPTS_MAX: usize = 4;
const INDEX: &str = "services";
/// The length of a title in the index, in characters.
const INDEX_TITLE_MAX: usize = 100;
/// The cluster deletes a draft that has not changed for this many days.
const RETENTION_DAYS: i64 = 30;

/// One published edition of a service.
pub struct Edition {
    pub service: v1::Service,
    pub sheet: Sheet,
    /// All editions of the service, oldest first.
    pub editions: Vec<v1::ServiceEdition>,
}

impl Edition {
    /// Reads an edition, or the one in force if `number` is `None`. Returns `None` for an unknown service.
    pub async fn read(signed: &SignedIn, code: &str, number: Option<u32>) -> PageResult<Option<Self>> {
        let request = v1::GetServiceRequest {
            read: None,
            code: code.to_owned(),
            edition: number,
            with_form: true,
            with_schema: false,
        };
        let found = match signed.call(request).await {
            Err(error) if error.is(reason::SERVICE_UNKNOWN) => return Ok(None),
            found => found?,
        };
        let service = found.service.unwrap_or_default();
        let sheet = convert::to_sheet(&service, parse_form(signed.l, &found.form_json)?);
        Ok(Some(Self { service, sheet, editions: found.editions }))
    }

    /// Reads the latest edition, which need not be in force yet.
    pub async fn latest(signed: &SignedIn, code: &str) -> PageResult<Option<Self>> {
        let Some(current) = Self::read(signed, code, None).await? else { return Ok(None) };
        match current.editions.last() {
            Some(last) if !last.in_force_from.is_empty() || last.edition != current.service.edition => {
                Self::read(signed, code, Some(last.edition)).await
            }
            _ => Ok(Some(current)),
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draft {
    pub sheet: Sheet,
    /// The edition on which the changes are based, or `None` for a new service.
    pub base: Option<u32>,
    /// The id of the request that created a new service, by which a resubmitted form is recognized.
    pub created_by: String,
}

pub struct Work {
    pub code: String,
    pub draft: Draft,
    /// True if there are unpublished changes. Otherwise `draft` is the latest edition.
    pub in_progress: bool,
    pub revision: u64,
}

impl Work {
    /// Returns the work in progress, else the latest edition, else `None`.
    pub async fn find(signed: &SignedIn, code: &str) -> PageResult<Option<Self>> {
        let (draft, revision) = get::<Draft>(signed, &draft_name(code)).await?;
        let in_progress = draft.is_some();
        let draft = match draft {
            Some(draft) => Some(draft),
            None => Edition::latest(signed, code).await?.map(|latest| Draft {
                sheet: latest.sheet,
                base: Some(latest.service.edition),
                created_by: String::new(),
            }),
        };
        Ok(draft.map(|draft| Self { code: code.to_owned(), draft, in_progress, revision }))
    }

    pub async fn load(signed: &SignedIn, code: &str) -> PageResult<Self> {
        Self::find(signed, code).await?.ok_or_else(|| PageError::not_found(signed.l))
    }

    pub fn sheet(&self) -> &Sheet {
        &self.draft.sheet
    }

    pub fn form(&self) -> &Form {
        &self.draft.sheet.form
    }

    /// Returns the address of one of the service's pages, such as `/form`.
    pub fn url(&self, page: &str) -> String {
        format!("/services/{}{page}", self.code)
    }
}

/// Applies a change to a service's work in progress, and starts that work if there is none.
pub async fn change<T>(
    signed: &SignedIn,
    code: &str,
    edit: impl Fn(&mut Draft) -> PageResult<T>,
) -> PageResult<T> {
    let mut attempts = 1;
    loop {
        let work = Work::load(signed, code).await?;
        let mut draft = work.draft.clone();
        let result = edit(&mut draft)?;
        if draft == work.draft {
            return Ok(result);
        }
        match save(signed, code, &draft, work.revision).await {
            Err(error) if error.is(reason::DRAFT_CHANGED) && attempts < ATTEMPTS_MAX => attempts += 1,
            saved => return saved.map(|()| result),
        }
    }
}

/// Stores a draft that was read at `revision`. The index is written first, so that no draft is missing from it.
pub async fn save(signed: &SignedIn, code: &str, draft: &Draft, revision: u64) -> PageResult<()> {
    let title = draft.sheet.title().chars().take(INDEX_TITLE_MAX).collect();
    update_index(signed, code, Some(Started { title, changed: today().to_string() })).await?;
    put(signed, &draft_name(code), draft, revision).await
}

pub async fn discard(signed: &SignedIn, code: &str) -> PageResult<()> {
    let meta = forms::meta(&forms::new_id(), 0);
    signed.call(v1::RemoveDraftRequest { meta, office: String::new(), name: draft_name(code) }).await?;
    update_index(signed, code, None).await
}

/// A service with work in progress, as the index lists it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Started {
    pub title: String,
    /// The day of the last change, in ISO 8601.
    pub changed: String,
}

pub type Index = BTreeMap<String, Started>;

/// Returns the services with work in progress, by code.
pub async fn index(signed: &SignedIn) -> PageResult<Index> {
    Ok(read_index(signed).await?.0)
}

async fn read_index(signed: &SignedIn) -> PageResult<(Index, u64)> {
    let (index, revision) = get::<Index>(signed, INDEX).await?;
    let (mut index, oldest) =
        (index.unwrap_or_default(), today().saturating_sub(RETENTION_DAYS.days()).to_string());
    index.retain(|_, started| started.changed >= oldest);
    Ok((index, revision))
}

async fn update_index(signed: &SignedIn, code: &str, started: Option<Started>) -> PageResult<()> {
    let mut attempts = 1;
    loop {
        let (mut index, revision) = read_index(signed).await?;
        if index.get(code) == started.as_ref() {
            return Ok(());
        }
        index.remove(code);
        index.extend(started.clone().map(|started| (code.to_owned(), started)));
        match put(signed, INDEX, &index, revision).await {
            Err(error) if error.is(reason::DRAFT_CHANGED) && attempts < ATTEMPTS_MAX => attempts += 1,
            saved => return saved,
        }
    }
}

/// Returns the date in UTC, because an editor belongs to no office.
pub fn today() -> Date {
    time::today(0)
}

/// Returns the name of a service's draft. A code alone can be as long as a name may be, so it is hashed.
fn draft_name(code: &str) -> String {
    format!("service:{}", hex::encode(&Sha256::digest(code.as_bytes())[..16]))
}

async fn get<T: DeserializeOwned>(signed: &SignedIn, name: &str) -> PageResult<(Option<T>, u64)> {
    if !signed.has_editions() {
        return Ok((None, 0));
    }
    let found =
        signed.call(v1::GetDraftRequest { read: None, office: String::new(), name: name.to_owned() }).await?;
    if found.text.is_empty() {
        return Ok((None, found.revision));
    }
    let unreadable = signed.l.t(
        "Черновик сохранён другой версией системы и здесь не читается",
        "The draft was saved by another version of the system and cannot be read here",
    );
    let value = serde_json::from_slice(&found.text).map_err(|_| PageError::new(signed.l, unreadable))?;
    Ok((Some(value), found.revision))
}

async fn put(signed: &SignedIn, name: &str, value: &impl Serialize, revision: u64) -> PageResult<()> {
    let text = serde_json::to_vec(value).map_err(|error| PageError::new(signed.l, error.to_string()))?.into();
    // Every change is safe to apply twice, so each attempt has a request id of its own.
    let meta = forms::meta(&forms::new_id(), 0);
    signed
        .call(v1::PutDraftRequest { meta, office: String::new(), name: name.to_owned(), text, revision })
        .await
        .map(drop)
}
