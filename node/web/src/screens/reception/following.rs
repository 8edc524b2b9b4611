//! A reception follows its draft case. Colleagues may correct that case on its own pages, and the next submission must not undo that.
//!
//! After each submission, the draft notes a digest of every field as the case has it. Whenever the reception is opened, it takes the
//! fields that the case has changed since. Without a digest, the case wins. A batch follows its first case, and
//! the clerk is told before a submission overwrites what somebody has changed in a further one.

use super::{
    application, documents,
    draft::{ISSUING_OFFICE, Reception},
    fee, lookup, opening, parties, people,
    scans::Scans,
    service::Chosen,
    visits,
};
use crate::{prelude::*, ui::labels::typed_sum};
use okno_application::Answers;
use okno_client::v1::CaseState;
use std::collections::BTreeSet;

/// The draft's field that holds the [`Note`].
pub const NOTE: &str = "seen";
/// The prefixes of the fields that stand for an answer and for a document. The others are named as in the draft.
const ANSWER: &str = "answer.";
const DOCUMENT: &str = "document.";
/// The prefixes in a note of a field's digest, and of the checklist row that holds a document.
const DIGEST: &str = "was.";
const ROW: &str = "row.";
/// The prefix in a note of the digests of a further case.
const FURTHER: &str = "further.";
/// The fields in which the previous release noted what it had sent.
pub const EARLIER: [&str; 4] = ["submitted", "fee_sent", "fee_digest", "fee_other"];

/// What a reception knew about its cases when it last looked.
#[derive(Debug, Clone, Default)]
pub struct Note(Fields);

impl Note {
    pub fn of(draft: &Fields) -> Self {
        if draft.has(NOTE) {
            return Self(Fields::read(draft.get(NOTE).as_bytes()));
        }
        let sent = Fields::read(draft.get("fee_sent").as_bytes());
        let mut note = Self::default();
        note.0.put("payment", sent.get("reference"));
        note.0.put("assessed", sent.get("assessed"));
        note.0.put("other", draft.get("fee_other"));
        note
    }

    /// Returns the reference of the cases' payment that the reception's fields stand for.
    pub fn payment(&self) -> &str {
        self.0.get("payment")
    }

    /// Returns a digest of all that the cases have stored about their fee.
    pub fn fee_digest(&self) -> String {
        let noted = self.0.within(DIGEST);
        let fields = super::fee::FIELDS.map(|name| noted.get(name));
        crate::forms::digest(format!("{:?}", (fields, self.payment(), self.other_kopecks(), self.assessed())))
    }

    /// Returns the sum of the cases' other payments that count.
    pub fn other_kopecks(&self) -> u64 {
        self.0.get("other").parse().unwrap_or(0)
    }

    /// Returns the digest of the calculated fee that the reception has sent.
    pub fn assessed(&self) -> &str {
        self.0.get("assessed")
    }

    /// Returns the office that owns the cases, or an empty text before the first submission.
    pub fn office(&self) -> &str {
        self.0.get("office")
    }

    #[must_use]
    pub fn with_payment(mut self, reference: &str, assessed: &str) -> Self {
        self.0.put("payment", reference);
        self.0.put("assessed", assessed);
        self
    }

    #[must_use]
    pub fn with_other(mut self, kopecks: u64) -> Self {
        self.0.put("other", &kopecks.to_string());
        self
    }

    /// Returns the draft's field that holds this note.
    pub fn fields(&self) -> Fields {
        Fields::from_iter([(NOTE, String::from_utf8_lossy(&self.0.compact()))])
    }

    /// Returns the note for documents that came from these checklist rows.
    #[must_use]
    pub fn with_rows(mut self, numbers: &[u32], rows: &[String]) -> Self {
        self.0.retain(|name, _| !name.starts_with(ROW));
        numbers.iter().zip(rows).for_each(|(number, row)| self.0.put(&format!("{ROW}{number}"), row));
        self
    }

    /// Returns the note for the further cases of a batch, as a submission has left them.
    pub async fn with_further(mut self, reception: &Reception, now: &Snapshot) -> PageResult<Self> {
        self.0.retain(|name, _| !name.starts_with(FURTHER));
        for (n, case) in now.cases.iter().enumerate().skip(1) {
            let shared = shared_digest(reception, case).await?;
            self.0.put(&format!("{FURTHER}{n}"), &format!("{shared} {}", digest(&case.object)));
        }
        Ok(self)
    }

    /// Returns the names of the fields that a case has changed since this note.
    fn changed(&self, stated: &Fields) -> BTreeSet<String> {
        let noted = self.0.within(DIGEST);
        let names = noted.iter().chain(stated.iter()).map(|(name, _)| name);
        names.filter(|name| noted.get(name) != digest(stated.get(name))).map(str::to_owned).collect()
    }
}

fn digest(text: &str) -> String {
    if text.is_empty() { String::new() } else { forms::digest(text).chars().take(8).collect() }
}

fn changed_at(case: &v1::Case) -> String {
    case.changed_at.map(|time| format!("{}.{}", time.seconds, time.nanos)).unwrap_or_default()
}

pub fn party_fields(applicants: &[v1::Applicant]) -> Fields {
    let mut fields = Fields::from_iter([("parties", applicants.len().to_string())]);
    for (n, party) in applicants.iter().enumerate() {
        fields.merge(people::write(party).under(&parties::prefix(n)));
    }
    fields
}

/// Returns the digest of what a reception makes the same in all cases of a batch.
async fn shared_digest(reception: &Reception, case: &v1::Case) -> PageResult<String> {
    let documents = Vec::from_iter(case.documents.iter().map(|one| (&one.kind, &one.reference, &one.note)));
    let mut answers = String::new();
    if case.has_answers {
        let request = v1::GetAnswersRequest { case_id: case.case_id.clone(), read: None };
        answers = reception.signed.call(request).await?.answers_json.replace(&case.object, "");
    }
    let issuer = case.location.as_ref().map_or(&case.office, |own| &own.issuing_office);
    Ok(digest(&format!("{:?} {documents:?} {answers} {issuer}", party_fields(&case.applicants).text())))
}

/// A reception's cases as they are now.
pub struct Snapshot {
    /// The first case, followed by the others of its batch.
    pub cases: Vec<v1::Case>,
    answers: Answers,
    edition: u32,
}

impl Snapshot {
    pub async fn read(reception: &Reception) -> PageResult<Self> {
        Self::beside(reception, visits::case(&reception.signed, reception.fields.get("opened")).await?).await
    }

    async fn beside(reception: &Reception, first: v1::Case) -> PageResult<Self> {
        let (mut answers, mut edition) = (Answers::new(), 0);
        if first.has_answers {
            let found = reception
                .signed
                .call(v1::GetAnswersRequest { case_id: first.case_id.clone(), read: None })
                .await?;
            (answers, edition) = (
                crate::screens::cases::answers::parse(reception.l, &found.form_json, &found.answers_json)?.1,
                found.edition,
            );
        }
        let mut cases = vec![first];
        for id in reception.fields.get("opened_all").split_whitespace().skip(1) {
            cases.push(visits::case(&reception.signed, id).await?);
        }
        Ok(Self { cases, answers, edition })
    }

    fn own_documents(&self) -> impl Iterator<Item = &v1::Document> {
        self.cases[0]
            .documents
            .iter()
            .filter(|one| one.added_by.as_ref().is_some_and(|by| by.kind == "operator"))
    }

    /// Returns every field as the cases have it.
    fn stated(&self, paid: &fee::Paid) -> Fields {
        let first = &self.cases[0];
        let mut fields = party_fields(&first.applicants);
        fields.merge(Fields::from_iter(
            self.answers.iter().map(|(name, value)| (format!("{ANSWER}{name}"), value.to_string())),
        ));
        fields.merge(Fields::from_iter(
            self.own_documents()
                .map(|one| (format!("{DOCUMENT}{}", one.number), format!("{:?}", documents::entry(one)))),
        ));
        let issuer =
            first.location.as_ref().map(|own| &own.issuing_office).filter(|own| **own != first.office);
        fields.put(ISSUING_OFFICE, issuer.map_or("", String::as_str));
        fields.put("fee_exemption", first.fee.as_ref().map_or("", |fee| &fee.exemption));
        if let Some(own) = &paid.own {
            fields.put("fee_reference", &own.reference);
            fields.put("fee_paid", &typed_sum(own.paid_kopecks));
            fields.put("fee_checked", if own.checked { "1" } else { "" });
        }
        fields
    }

    /// Returns the draft's fields that note this state.
    pub fn noted(&self, reception: &Reception, mut note: Note) -> Fields {
        let paid = fee::Paid::of(reception, &self.cases, note.payment());
        note.0.retain(|name, _| !name.starts_with(DIGEST));
        note.0.merge(Fields::from_iter(
            self.stated(&paid).iter().map(|(name, text)| (format!("{DIGEST}{name}"), digest(text))),
        ));
        note.0.put("payment", paid.own.as_ref().map_or("", |own| &own.reference));
        note.0.put("other", &paid.other.to_string());
        note.0.put("office", &self.cases[0].office);
        note.0.put("changed_at", &changed_at(&self.cases[0]));
        let mut fields = Fields::from_iter(EARLIER.map(|name| (name, "")));
        fields.merge(note.fields());
        if reception.signed.has_level(crate::visit::CLAIMS_LEVEL) && !reception.signed.visit.is_offline() {
            fields.set("fee_reused", paid.disputed);
        }
        fields
    }
}

/// Takes what others have changed in the reception's draft case. The clerk's open pages are then out of date, as after a colleague's step.
pub async fn follow(reception: &mut Reception) -> PageResult<()> {
    let mut note = Note::of(&reception.fields);
    let first = match reception.fields.get("opened") {
        "" => return Ok(()),
        id => match visits::case(&reception.signed, id).await {
            // No submission reaches such a case either, and the clerk must still be able to break the reception off.
            Err(error) if visits::is_out_of_reach(&error) => return Ok(()),
            found => found?,
        },
    };
    let is_followed = first.state() == CaseState::Draft && first.service == reception.fields.get("service");
    if !is_followed || note.0.get("changed_at") == changed_at(&first) {
        return Ok(());
    }
    let now = Snapshot::beside(reception, first).await?;
    let stated = now.stated(&fee::Paid::of(reception, &now.cases, note.payment()));
    let (changed, mut draft) = (note.changed(&stated), reception.fields.clone());
    if !changed.is_empty() {
        let chosen = Chosen::of(reception).await?;
        let answers = application::valid(&draft, &chosen.service, &chosen.form);
        take_fields(reception, &mut draft, &note, &stated, &changed, &chosen.service);
        // The case has judged whose exemption it has.
        draft.put(fee::EXEMPTION_FOR, "");
        take_answers(&mut draft, answers, &now, &changed, &chosen.service);
        lookup::fill_blanks(&mut draft, &reception.fields, &chosen.service, &chosen.form);
        take_documents(reception, &mut draft, &mut note, &now, &changed, &chosen.service).await?;
        if now.cases[0].ledger.as_ref().is_some_and(|ledger| ledger.answers_outdated) {
            draft.put(application::UNCONFIRMED, "1");
        }
    }
    let names = BTreeSet::from_iter(draft.iter().chain(reception.fields.iter()).map(|(name, _)| name));
    let taken = names.into_iter().filter(|name| draft.get(name) != reception.fields.get(name));
    let mut changes = Fields::from_iter(taken.map(|name| (name, draft.get(name))));
    if !changes.is_empty() {
        changes.set("turn", forms::new_id());
        changes.set("by", opening::BY_CASE);
    }
    now.noted(reception, note).iter().for_each(|(name, text)| changes.set(name, text));
    reception.record_fields(changes).await
}

/// Refuses a submission once if it would overwrite what somebody has changed in a further case of the batch.
pub async fn expect_further_unchanged(reception: &mut Reception) -> PageResult<()> {
    let mut note = Note::of(&reception.fields);
    if !reception.fields.has("opened") || note.0.within(FURTHER).iter().next().is_none() {
        return Ok(());
    }
    let (now, mut objects) = (Snapshot::read(reception).await?, Vec::new());
    for (n, case) in now.cases.iter().enumerate().skip(1).filter(|(_, case)| case.state() == CaseState::Draft)
    {
        let (name, shared) = (format!("{FURTHER}{n}"), shared_digest(reception, case).await?);
        let Some((noted, object)) = note.0.get(&name).split_once(' ') else { continue };
        // An interrupted submission, or a correction of the whole batch, leaves the case like the first.
        if object != digest(&case.object)
            || shared != noted && shared != shared_digest(reception, &now.cases[0]).await?
        {
            objects.push(case.object.as_str());
            note.0.put(&name, "");
        }
    }
    if objects.is_empty() {
        return Ok(());
    }
    reception.record_fields(note.fields()).await?;
    let (l, objects) = (reception.l, objects.join(", "));
    let advice = l.t(
        "Посмотрите, что изменилось, и внесите то же в этот приём: при повторе он заменит эти изменения своими данными.",
        "See what has changed, and enter the same in this reception: a repeat replaces those changes by its own data.",
    );
    let changed = l.t("Коллега изменил дела этого приёма", "A colleague has changed cases of this reception");
    Err(PageError::new(l, format!("{changed}: {objects}. {advice}")))
}

/// Returns true if the clerk has typed somebody else over the party that the field `name` belongs to.
fn is_replaced(name: &str, draft: &Fields, stated: &Fields, changed: &BTreeSet<String>) -> bool {
    let count = stated.get("parties").parse().unwrap_or(0);
    let prefix = (1..count).map(parties::prefix).find(|prefix| name.starts_with(prefix)).unwrap_or_default();
    let (typed, stored) = (draft.within(&prefix), stated.within(&prefix));
    let is_changed = |own: &str| changed.contains(&format!("{prefix}{own}"));
    if typed.get("kind") == "legal_entity" {
        let inn = okno_application::typed::inn_of_entity(typed.get("inn"));
        return !is_changed("inn") && inn.as_deref() != Some(stored.get("inn"));
    }
    let document = |party: &Fields| {
        ["applicant.document.series", "applicant.document.number"].map(|source| people::fill(party, source))
    };
    !is_changed("document") && document(&typed) != document(&stored)
}

/// Takes the changed fields of the parties and of the fee.
fn take_fields(
    reception: &Reception,
    draft: &mut Fields,
    note: &Note,
    stated: &Fields,
    changed: &BTreeSet<String>,
    service: &v1::Service,
) {
    // The case has the typed fields in their normal form, which is no change.
    let mut normal = parties::read(reception.l, service, draft, reception.today())
        .map_or_else(|_| draft.clone(), |all| party_fields(&all));
    let payment = fee::Payment::of(reception.paying(), service, draft).unwrap_or_default();
    normal.put("fee_exemption", draft.get("fee_exemption"));
    normal.put("fee_paid", &typed_sum(payment.paid));
    normal.put("fee_checked", draft.get("fee_checked"));
    // The clerk may have typed another payment since, which will replace the noted one.
    let has_other_payment =
        draft.has("fee_reference") && !fee::is_same(draft.get("fee_reference"), note.payment());
    let is_field = |name: &&String| !name.starts_with(ANSWER) && !name.starts_with(DOCUMENT);
    for name in changed.iter().filter(is_field) {
        let is_same = match name.as_str() {
            "fee_reference" | "fee_paid" | "fee_checked" if has_other_payment => true,
            "fee_reference" => fee::is_same(draft.get(name), stated.get(name)),
            ISSUING_OFFICE => draft.get(name) == stated.get(name),
            "parties" | "fee_exemption" | "fee_paid" | "fee_checked" => normal.get(name) == stated.get(name),
            _ => {
                normal.get(name) == stated.get(name) || is_replaced(name, &reception.fields, stated, changed)
            }
        };
        if !is_same {
            draft.put(name, stated.get(name));
        }
    }
    // A sum or a tick means nothing once a colleague has removed its payment.
    if !draft.has("fee_reference") && reception.fields.has("fee_reference") {
        draft.retain(|name, _| !["fee_paid", "fee_checked"].contains(&name));
    }
}

/// Takes the changed answers. `normal` are the draft's answers, if they are complete.
fn take_answers(
    draft: &mut Fields,
    normal: Option<Answers>,
    now: &Snapshot,
    changed: &BTreeSet<String>,
    service: &v1::Service,
) {
    let is_same_edition = draft.get("edition") == now.edition.to_string();
    let own = normal.or_else(|| application::typed(draft, service)).unwrap_or_default();
    let mut answers = if is_same_edition { own.clone() } else { now.answers.clone() };
    let names = Vec::from_iter(changed.iter().filter_map(|name| name.strip_prefix(ANSWER)));
    if names.iter().all(|name| own.get(*name) == now.answers.get(*name)) {
        return;
    }
    for name in names {
        match now.answers.get(name) {
            Some(value) => answers.insert(name.to_owned(), value.clone()),
            None => answers.remove(name),
        };
    }
    draft.merge(application::holding(draft, &service.code, now.edition, answers));
}

/// Unticks the rows whose documents have left the case, and gives each added or corrected document a row.
async fn take_documents(
    reception: &Reception,
    draft: &mut Fields,
    note: &mut Note,
    now: &Snapshot,
    changed: &BTreeSet<String>,
    service: &v1::Service,
) -> PageResult<()> {
    let scans = Scans::of(reception).await?;
    for number in changed.iter().filter_map(|name| name.strip_prefix(DOCUMENT)) {
        let (key, document) =
            (format!("{ROW}{number}"), now.own_documents().find(|one| one.number.to_string() == number));
        let (row, rows) = (note.0.get(&key).to_owned(), note.0.within(ROW));
        let is_free = |own: &str| own == row || rows.iter().all(|(_, taken)| taken != own);
        let checklist = documents::rows(service, draft, &scans);
        let same = document
            .and_then(|one| checklist.iter().find(|own| is_free(&own.field) && own.holds(reception.l, one)));
        if let Some(same) = same {
            note.0.put(&key, &same.field);
            continue;
        }
        // The previous release has sent this one, and the clerk has edited its row since.
        if reception.fields.get("submitted").split(' ').any(|own| own == number) {
            continue;
        }
        draft.merge(documents::without(service, draft, &row));
        note.0.put(&key, "");
        if let Some(document) = document {
            let (row, fields) = documents::placed(reception.l, service, draft, &scans, (&row, document));
            draft.merge(fields);
            note.0.put(&key, &row);
        }
    }
    Ok(())
}
