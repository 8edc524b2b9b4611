//! The state of a reception in progress: the fields as typed, stored in the cluster as a draft (R-C1).
//!
//! A draft is named after its ticket, so an officer who takes over the ticket continues with the same draft.
//! Invariants:
//! - A form applies only to the reception for which it was rendered (`base`), so a forgotten tab cannot
//!   restore data after the acceptance.
//! - The draft's `key` names its case, so every attempt to store it, on any node and by any officer, reaches the same case.
//! - After the acceptance only the case id remains, so a repeated attempt finds its receipt.

use super::following;
use crate::{prelude::*, screens::desk, server::App, visit::AuthRejection};
use axum::extract::{FromRef, FromRequestParts};
use http::request::Parts;
use sha2::{Digest, Sha256};
use std::sync::Arc;

/// The draft's bookkeeping fields, which a form cannot overwrite.
const RESERVED: [&str; 15] = [
    "asked_for",
    "base",
    "turn",
    "by",
    "case",
    "opened",
    "opened_all",
    "printed",
    "fee_reused",
    "fee_slip",
    "scans",
    following::NOTE,
    super::fee::EXEMPTION_FOR,
    super::shares::CARRIED,
    super::shares::DROPPED,
];

fn is_reserved(name: &str) -> bool {
    RESERVED.contains(&name) || following::EARLIER.contains(&name)
}

/// The field with the office in which the applicant collects the result.
pub const ISSUING_OFFICE: &str = "issuing_office";

/// The feature level that adds application forms, parties, routes and fees.
const SERVICES_LEVEL: u32 = 9;

/// Returns true if the cluster takes the fields and calls of [`SERVICES_LEVEL`].
pub fn has_services_level(signed: &SignedIn) -> bool {
    signed.me.feature_level >= SERVICES_LEVEL
}

/// The data that every reception form submits.
#[derive(Debug, Deserialize)]
pub struct StepForm {
    #[serde(default)]
    pub request: String,
    /// The identifier of the reception for which the form was rendered.
    #[serde(default)]
    pub base: String,
    /// The request id of the last step submitted before the form was rendered. It identifies stale autosaves.
    #[serde(default)]
    pub turn: String,
    /// The step to go to without validating. If empty, the form goes to the next step provided that it is
    /// valid.
    #[serde(default)]
    pub go: String,
    /// The position of the party whose fields the form holds; empty for the first party and for other steps.
    #[serde(default)]
    pub party: String,
    #[serde(flatten)]
    pub fields: Fields,
}

/// An extractor for the reception that a request refers to: the one named by `?of=`, or else that of the
/// visitor at this window.
pub struct Reception {
    pub signed: SignedIn,
    pub l: Language,
    pub office: v1::Office,
    /// The draft's name: the ticket, such as `2026-12-22:А015`, or `own:lipova` for a reception without a
    /// ticket. One that a closed office has left to this one begins with that office's code and a slash.
    pub name: String,
    pub fields: Fields,
    /// The fields as currently stored in the cluster.
    stored: Fields,
    /// The identifier (see [`Self::base`]) and case id of the last finished reception with this name.
    done: Option<(String, String)>,
    revision: u64,
}

#[derive(Debug, Deserialize, Default)]
#[serde(default)]
struct DraftQuery {
    of: String,
}

impl<S> FromRequestParts<S> for Reception
where
    Arc<App>: FromRef<S>,
    S: Send + Sync,
{
    type Rejection = AuthRejection;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, AuthRejection> {
        let signed = SignedIn::from_request_parts(parts, state).await?;
        let of =
            Query::<DraftQuery>::try_from_uri(&parts.uri).map(|Query(query)| query.of).unwrap_or_default();
        let mut reception = Self::open(signed, of).await.map_err(AuthRejection::Error)?;
        following::follow(&mut reception).await.map_err(AuthRejection::Error)?;
        super::shares::follow(&mut reception).await.map_err(AuthRejection::Error)?;
        super::fee::follow_payer(&mut reception).await.map_err(AuthRejection::Error)?;
        Ok(reception)
    }
}

/// Returns the ticket of the visitor who is at this workstation's window.
pub async fn visitor(signed: &SignedIn) -> PageResult<Option<v1::Ticket>> {
    if signed.window().is_empty() {
        return Ok(None);
    }
    let window = signed.window().to_owned();
    let request =
        v1::ListDesksRequest { office: signed.office()?.code.clone(), window, ..Default::default() };
    Ok(signed.call(request).await?.desks.into_iter().find_map(|desk| desk.ticket))
}

/// Returns the closed offices whose successor is `office`.
pub fn inherited<'a>(signed: &'a SignedIn, office: &'a str) -> impl Iterator<Item = &'a str> {
    signed.me.works_in.iter().filter(move |own| own.successor == office).map(|own| own.code.as_str())
}

impl Reception {
    pub async fn open(signed: SignedIn, of: String) -> PageResult<Self> {
        let name = match of.is_empty() {
            false => of,
            true => visitor(&signed)
                .await?
                .map_or_else(|| format!("own:{}", signed.me.id), |ticket| desk::name(&ticket)),
        };
        let (l, office) = (signed.l, signed.office()?.clone());
        let mut opened = Self {
            signed,
            l,
            office,
            name,
            fields: Fields::default(),
            stored: Fields::default(),
            done: None,
            revision: 0,
        };
        opened.load().await?;
        Ok(opened)
    }

    /// Returns the office that stores the reception's drafts, and the draft's name there.
    pub fn place(&self) -> (String, String) {
        let inherited = self
            .name
            .split_once('/')
            .filter(|(office, _)| inherited(&self.signed, &self.office.code).any(|own| own == *office));
        let (office, name) = inherited.unwrap_or((&self.office.code, &self.name));
        (office.to_owned(), name.to_owned())
    }

    async fn load(&mut self) -> PageResult<()> {
        let (office, name) = self.place();
        let request = v1::GetDraftRequest { office, name, ..Default::default() };
        let draft = self.signed.call(request).await?;
        self.revision = draft.revision;
        self.fields = Fields::read(&draft.text);
        self.stored = self.fields.clone();
        self.done = None;
        if self.fields.has("case") {
            let done = std::mem::take(&mut self.fields);
            self.done = Some((done.get("base").to_owned(), done.get("case").to_owned()));
        }
        Ok(())
    }

    /// Returns the visitor's ticket, if the reception has one.
    pub fn ticket(&self) -> Option<v1::TicketRef> {
        desk::reference(&self.name).filter(|ticket| ticket.day != "own" && !ticket.day.contains('/'))
    }

    /// Returns the URL of one of this reception's steps.
    pub fn path(&self, step: &str) -> String {
        let of = serde_urlencoded::to_string([("of", &self.name)]).unwrap_or_default();
        format!("/reception/{step}?{of}")
    }

    pub fn redirect(&self, step: &str) -> Response {
        Redirect::to(&self.path(step)).into_response()
    }

    /// Returns the URL of the applicant step for the party at this position.
    pub fn party_path(&self, n: usize) -> String {
        if n == 0 { self.path("applicant") } else { format!("{}&party={n}", self.path("applicant")) }
    }

    pub fn redirect_to_party(&self, n: usize) -> Response {
        Redirect::to(&self.party_path(n)).into_response()
    }

    pub fn today(&self) -> jiff::civil::Date {
        time::today(self.office.utc_offset_minutes)
    }

    /// Returns true if the cluster takes batches.
    pub fn has_batches(&self) -> bool {
        self.signed.has_level(10)
    }

    pub fn has_ledgers(&self) -> bool {
        self.signed.has_level(crate::visit::LEDGERS_LEVEL)
    }

    pub fn has_services_level(&self) -> bool {
        has_services_level(&self.signed)
    }

    /// Returns the identifier that distinguishes this reception from earlier ones with the same name. It
    /// changes when a reception ends.
    pub fn base(&self) -> String {
        match self.fields.get("base") {
            "" => self.revision.to_string(),
            base => base.to_owned(),
        }
    }

    /// Renders the hidden fields that every reception form carries.
    pub fn hidden(&self) -> Html {
        html! {
            (request())
            input type="hidden" name="base" value=(self.base());
            input type="hidden" name="turn" value=(self.fields.get("turn"));
        }
    }

    /// Returns a digest of the stored fields, which changes whenever they do. The draft's own revision number
    /// cannot be used, because an offline office counts it differently. The digest omits the bookkeeping, and the
    /// issuing office, which is chosen on the page that carries the digest and is submitted with it.
    pub fn revision(&self) -> String {
        let mut reviewed = self.stored.clone();
        // A page of the previous release has a revision without `answers_for`.
        reviewed.retain(|name, _| {
            ![ISSUING_OFFICE, "key", "answers_for"].contains(&name)
                && (name == super::shares::CARRIED || !is_reserved(name))
        });
        hex::encode(&Sha256::digest(reviewed.text())[..8])
    }

    /// Returns the id of the case that the reception `base` has already produced. It is empty if the reception was parked.
    pub fn finished_case(&self, base: &str) -> Option<&str> {
        self.done.as_ref().filter(|(done, _)| done == base).map(|(_, case)| case.as_str())
    }

    /// Returns true if the reception got its service from the ticket, and nobody has entered anything since.
    pub fn has_only_service(&self) -> bool {
        self.fields.has("service")
            && self
                .fields
                .iter()
                .all(|(name, _)| ["base", "by", "key", "scans", "service", "step"].contains(&name))
    }

    pub const fn has_finished_one(&self) -> bool {
        self.done.is_some()
    }

    /// Fails if a form was rendered for a different reception, which has ended.
    pub fn check_base(&self, base: &str) -> PageResult<()> {
        // Accept any form at revision 0, where no draft is known. An office's replica omits removed drafts,
        // so it cannot tell that a reception has ended.
        if self.base() == base || self.revision == 0 {
            return Ok(());
        }
        let russian = "Этот приём уже закончен. Обновите страницу, чтобы начать новый.";
        Err(PageError::new(
            self.l,
            self.l.t(russian, "This reception is over. Reload the page to begin a new one."),
        ))
    }

    /// Saves a submitted step's fields. After a concurrent change it merges and retries: this form wins for
    /// its own fields, and the other fields are retained.
    ///
    /// `step` is the submission's request id. It is recorded so that an earlier autosave, delayed by an
    /// unresponsive node, is ignored.
    pub async fn save(&mut self, base: &str, step: &str, fields: Fields) -> PageResult<()> {
        loop {
            self.fields.set("turn", step);
            match self.save_once(base, fields.clone()).await {
                Err(error) if error.is(reason::DRAFT_CHANGED) => self.load().await?,
                done => return done,
            }
        }
    }

    /// Saves a form's fields in a single attempt. Fails with `DRAFT_CHANGED` if the draft was changed
    /// concurrently.
    pub async fn save_once(&mut self, base: &str, mut fields: Fields) -> PageResult<()> {
        self.check_base(base)?;
        fields.retain(|name, _| !is_reserved(name));
        super::fee::keep_unseen(self.signed.l, &self.stored, &mut fields)?;
        // Strip the control characters that scanners and word processors leave behind. All fields are
        // single-line, since the answers are JSON.
        fields.values_mut().for_each(|text| text.retain(|letter| !letter.is_control()));
        let before = self.stored.clone();
        self.fields.merge(fields);
        if self.fields == before {
            return Ok(());
        }
        self.fields.set("base", base);
        // An erasure follows this name to the scans.
        self.fields.set("scans", super::scans::uploads(self));
        self.fields.set("by", self.signed.me.id.clone());
        self.put().await
    }

    /// Fails if a form belongs to an ended reception, or if a colleague has taken a step since it was rendered. In the second case
    /// the typed input stays on the page, and submitting it again saves it.
    pub async fn check_form(&mut self, form: &StepForm) -> PageResult<()> {
        self.check_base(&form.base)?;
        if self.fields.get("turn") == form.turn || ["", &self.signed.me.id].contains(&self.fields.get("by")) {
            return Ok(());
        }
        self.record([("by", self.signed.me.id.clone())]).await?;
        Err(PageError::new(self.l, self.l.t(
"Этот приём только что изменил коллега. Обновите страницу, чтобы увидеть его данные, или нажмите кнопку ещё раз, чтобы записать свои.",
"A colleague has just changed this reception. Reload the page to see the change, or press the button again to save your own input.",
)))
    }

    pub fn changed(&self) -> PageError {
        let russian = "Данные изменили в другом окне. Обновите страницу и проверьте их ещё раз.";
        PageError::new(
            self.l,
            self.l.t(russian, "Somebody has changed this. Reload the page and check it again."),
        )
    }

    /// Stores bookkeeping fields, whatever else has changed meanwhile. It stores nothing if the reception has ended.
    pub async fn record<const N: usize>(&mut self, marks: [(&str, String); N]) -> PageResult<()> {
        self.record_fields(Fields::from_iter(marks)).await
    }

    pub async fn record_fields(&mut self, marks: Fields) -> PageResult<()> {
        let base = self.base();
        loop {
            self.fields.merge(marks.clone());
            if self.fields == self.stored {
                return Ok(());
            }
            let own = self.fields.clone();
            match self.put().await {
                Err(error) if error.is(reason::DRAFT_CHANGED) => self.load().await?,
                done => return done,
            }
            if self.base() != base {
                self.fields = own;
                return Ok(());
            }
        }
    }

    /// Copies the draft to another name. `scans` is the name of its scans draft,
    /// which stays where it is.
    pub async fn copy_to(&self, name: String, scans: String) -> PageResult<()> {
        let mut fields = self.fields.clone();
        fields.set("scans", scans);
        let (office, text) = (self.place().0, fields.compact().into());
        match self.signed.call(v1::PutDraftRequest { meta: None, office, name, text, revision: 0 }).await {
            // An interrupted attempt has made the copy.
            Err(error) if error.is(reason::DRAFT_CHANGED) => Ok(()),
            done => done.map(drop),
        }
    }

    /// Deletes the draft.
    pub async fn remove(&self, request: &str) -> PageResult<()> {
        let (office, name) = self.place();
        let request = v1::RemoveDraftRequest { meta: forms::meta(request, 0), office, name };
        self.signed.call(request).await.map(drop)
    }

    /// Replaces the draft's contents with the id of the case that it produced. The quota of drafts exempts exactly this form
    /// (`okno_domain::draft::is_finished`).
    pub async fn finish(&mut self, case: &str) -> PageResult<()> {
        // A parked reception keeps its scans. Otherwise nothing would lead an erasure to them.
        let has_scans = !case.is_empty() && super::scans::Scans::of(self).await? != Default::default();
        let removal = has_scans.then(|| super::scans::removal(self));
        self.mark_finished(case).await?;
        if let Some(removal) = removal {
            // If this fails, the scans draft expires like any other draft.
            let _ = self.signed.call(removal).await;
        }
        Ok(())
    }

    async fn mark_finished(&mut self, case: &str) -> PageResult<()> {
        let base = self.base();
        while self.base() == base && self.done.is_none() {
            self.fields = Fields::default();
            self.fields.set("base", &*base);
            self.fields.set("case", case);
            match self.put().await {
                Err(error) if error.is(reason::DRAFT_CHANGED) => self.load().await?,
                done => return done,
            }
        }
        Ok(())
    }

    /// Stores the fields if the draft is still at the revision that was read. This condition alone makes a
    /// repeated call harmless.
    async fn put(&mut self) -> PageResult<()> {
        let (office, name) = self.place();
        let request = v1::PutDraftRequest {
            meta: None,
            office,
            name,
            text: self.fields.compact().into(),
            revision: self.revision,
        };
        self.revision = self.signed.call(request).await?.revision;
        self.stored = self.fields.clone();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_come_back_as_they_were_typed() {
        let mut fields = Fields::default();
        fields.merge(Fields::from_iter([
            ("last_name".to_owned(), " <img src=x onerror=alert(1)>&a=b".to_owned()),
            ("rep_snils".to_owned(), "=1+1".to_owned()),
            ("answers".to_owned(), r#"{"доля":"50%25"}"#.to_owned()),
            ("inn".to_owned(), String::new()),
        ]));
        assert_eq!(Fields::read(&fields.text()), fields, "the released pages wrote this form");
        assert_eq!(Fields::read(&fields.compact()), fields);
        assert!(!fields.has("inn"), "an empty field is none");
        assert_eq!(fields.get("last_name"), "<img src=x onerror=alert(1)>&a=b");
        assert_eq!(fields.within("rep_").under("rep_").get("rep_snils"), "=1+1");
    }

    #[test]
    fn an_unticked_box_is_empty_and_the_last_of_its_name_counts() {
        let sent = |text: &str| serde_urlencoded::from_str::<StepForm>(text).expect("a form").fields;
        assert_eq!(sent("base=7&doc.on=&doc.on=1").get("doc.on"), "1");
        assert_eq!(sent("base=7&doc.on=").get("doc.on"), "");
    }
}
