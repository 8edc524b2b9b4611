//! Compares a plan with the catalogue and publishes the differences in batches. A service that the catalogue
//! refuses does not stop the others.

use crate::{
    Message, Options, Plan, Report, Severity,
    authorities::{self, Authorities},
    overlay::{Overlay, is_imported, is_taken_back, taken_back},
    plan::Draft,
    report::Notes,
};
use okno_client::{Call, CallError, CallOptions, Client, reason};
use okno_proto::v1::{self, ServiceDefinition};
use prost::Message as _;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum size of a batch, which leaves room below the request limit of 192 KiB.
const BATCH_BYTES_MAX: usize = 128 << 10;
const BATCH_SERVICES_MAX: usize = 100;

/// What becomes of the records that an earlier import stored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Mode {
    #[default]
    Import,
    /// Those that nobody has worked on give way to the file's.
    Replace,
    /// Those that nobody has worked on are taken back, and nothing is imported.
    Undo,
}

/// The calls that an import makes.
pub trait Catalogue: Sync {
    fn call<C: Call>(&self, request: C) -> impl Future<Output = Result<C::Response, CallError>> + Send;
}

/// The catalogue of a cluster.
pub struct Remote<'a> {
    pub client: &'a Client,
    /// The index of the only endpoint to call, if any.
    pub endpoint: Option<usize>,
}

impl Catalogue for Remote<'_> {
    async fn call<C: Call>(&self, request: C) -> Result<C::Response, CallError> {
        let options = CallOptions { endpoint: self.endpoint, ..CallOptions::default() };
        Ok(self.client.call_with(request, options).await?.response)
    }
}

/// A service that differs from the catalogue.
struct Change<'a> {
    draft: &'a Draft,
    definition: ServiceDefinition,
    assumed: Vec<Message>,
}

struct Import<'a, C> {
    catalogue: &'a C,
    report: Report,
    notes: Notes,
    /// The number of published services for which each value was assumed.
    assumed: BTreeMap<Message, usize>,
    /// The codes of the authorities that were added or completed.
    authorities: BTreeSet<String>,
    /// The new parents that a dry run has checked. Each batch of their variants must include them.
    unwritten: BTreeMap<String, ServiceDefinition>,
}

/// Imports a plan, or only checks it. Running it again continues an import that was interrupted.
pub async fn run(catalogue: &impl Catalogue, plan: &Plan, options: &Options, dry_run: bool) -> Report {
    let mut import = Import {
        catalogue,
        report: Report { dry_run, ..Report::default() },
        notes: plan.notes.clone(),
        assumed: BTreeMap::new(),
        authorities: BTreeSet::new(),
        unwritten: BTreeMap::new(),
    };
    let stopped = import.all(plan, options).await.err();
    for (Message { ru, en }, count) in import.assumed {
        let message = Message::new(format!("{ru} (услуг: {count})"), format!("{en} (services: {count})"));
        import.notes.add(Severity::Assumed, &Message::default(), message);
    }
    Report { stopped, notes: import.notes.0, authorities: import.authorities.len(), ..import.report }
}

/// Returns true if a refusal concerns the request's content, so that other services may still be accepted.
pub(crate) fn concerns_content(error: &CallError) -> bool {
    let reason = &error.problem().reason;
    let is_general = reason.contains("LEVEL") || reason == reason::LINE_NEEDED;
    // The gRPC codes are PERMISSION_DENIED, UNIMPLEMENTED and UNAUTHENTICATED.
    matches!(error, CallError::Refused(_))
        && !is_general
        && !matches!(error.problem().code as i32, 7 | 12 | 16)
}

impl<C: Catalogue> Import<'_, C> {
    async fn all(&mut self, plan: &Plan, options: &Options) -> Result<(), CallError> {
        let present = self.catalogue.call(v1::ListAuthoritiesRequest::default()).await?.authorities;
        let mut authorities = Authorities::new(present, &plan.authorities);
        if plan.drafts.is_empty() && options.mode != Mode::Undo {
            return self.load_authorities(plan, &mut authorities).await;
        }
        let present = self.catalogue.call(v1::ListServiceSummariesRequest::default()).await?.services;
        let codes: BTreeSet<&str> = present.iter().map(|service| service.code.as_str()).collect();
        let today = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC).date();
        let mut overlay = Overlay { options, authorities, present: &present, today };
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for draft in &plan.drafts {
            let exists = codes.contains(draft.service.code.as_str());
            if plan.names_authorities && draft.authority.is_empty() && options.authority.is_none() {
                self.notes.not_taken(
                    &draft.place,
                    "в строке нет ведомства: впишите его или задайте ведомство для всего импорта",
                    "the row has no authority: fill it in, or give --authority",
                );
                continue;
            }
            let editions =
                if exists { self.editions(&draft.service.code, options.mode).await? } else { Vec::new() };
            let existing = editions.first();
            let (definition, assumed) = match editions.as_slice() {
                _ if options.mode == Mode::Undo => (self.undone(draft, &editions, &mut overlay), Vec::new()),
                [latest, earlier @ ..]
                    if is_taken_back(latest)
                        || (options.mode == Mode::Replace
                            && is_imported(latest)
                            && earlier.iter().all(is_taken_back)) =>
                {
                    let (fresh, assumed) = overlay.apply(draft, None);
                    let is_same =
                        fresh.service.iter().zip(&latest.service).all(|(new, old)| is_same_service(new, old))
                            && fresh.form_json == latest.form_json;
                    let replaced = ServiceDefinition {
                        create: false,
                        seen_edition: latest.seen_edition,
                        rules_stated: true,
                        ..fresh
                    };
                    ((!is_same).then_some(replaced), assumed)
                }
                _ => {
                    let (definition, assumed) = overlay.apply(draft, existing);
                    (Some(definition).filter(|new| Some(new) != existing), assumed)
                }
            };
            let Some(definition) = definition else {
                self.report.unchanged.push(draft.service.code.clone());
                self.report.forms += usize::from(draft.form.is_some());
                continue;
            };
            let definition = dated(definition, &today.to_string());
            let size = definition.encoded_len()
                + self.unwritten.get(&draft.service.parent).map_or(0, |one| one.encoded_len());
            // Parents are published before their variants.
            let is_first_variant =
                |last: &Change<'_>| last.draft.service.parent.is_empty() && !draft.service.parent.is_empty();
            if bytes + size > BATCH_BYTES_MAX
                || batch.len() == BATCH_SERVICES_MAX
                || batch.last().is_some_and(is_first_variant)
            {
                self.publish(std::mem::take(&mut batch), &overlay.authorities).await?;
                bytes = 0;
            }
            bytes += size;
            batch.push(Change { draft, definition, assumed });
        }
        self.publish(batch, &overlay.authorities).await
    }

    /// Returns the definition that takes a service's import back, if there is anything to take back.
    fn undone(
        &mut self,
        draft: &Draft,
        editions: &[ServiceDefinition],
        overlay: &mut Overlay<'_>,
    ) -> Option<ServiceDefinition> {
        let mut agrees = |edition: &ServiceDefinition| {
            !is_taken_back(edition) && overlay.apply(draft, Some(edition)).0 == *edition
        };
        match editions {
            [latest] if is_imported(latest) => Some(taken_back(latest.clone())),
            [latest, before] if agrees(latest) && !agrees(before) => Some(ServiceDefinition {
                seen_edition: latest.seen_edition,
                rules_stated: true,
                ..before.clone()
            }),
            [latest, _] if !is_taken_back(latest) && (is_imported(latest) || !agrees(latest)) => {
                let ru = "услуга оставлена: её последняя редакция не из этого файла";
                self.notes.not_taken(
                    &draft.place,
                    ru,
                    "the service was kept: its latest edition is not from this file",
                );
                None
            }
            _ => None,
        }
    }

    /// Fetches a service's latest edition, which may not be in force yet, and the one before it if the mode needs that.
    async fn editions(&self, code: &str, mode: Mode) -> Result<Vec<ServiceDefinition>, CallError> {
        let request = v1::GetServiceRequest { code: code.to_owned(), with_form: true, ..Default::default() };
        let found = self.catalogue.call(request.clone()).await?;
        let current = found.service.as_ref().map(|service| service.edition);
        let mut numbers: Vec<_> = found.editions.iter().rev().map(|one| Some(one.edition)).collect();
        numbers.resize(numbers.len().clamp(1, if mode == Mode::Import { 1 } else { 2 }), current);
        let mut editions = Vec::new();
        for edition in numbers {
            let v1::GetServiceResponse { service, form_json, .. } = if edition == current {
                found.clone()
            } else {
                self.catalogue.call(v1::GetServiceRequest { edition, ..request.clone() }).await?
            };
            editions.push(ServiceDefinition {
                rules_stated: false,
                service,
                form_json,
                seen_edition: edition,
                create: false,
            });
        }
        Ok(editions)
    }

    async fn publish(&mut self, batch: Vec<Change<'_>>, authorities: &Authorities) -> Result<(), CallError> {
        let mut waiting = vec![batch];
        while let Some(mut batch) = waiting.pop() {
            if batch.is_empty() {
                continue;
            }
            let parents: BTreeSet<&String> =
                batch.iter().map(|change| &change.draft.service.parent).collect();
            let parents = parents.into_iter().filter_map(|code| self.unwritten.get(code));
            let services = parents.chain(batch.iter().map(|change| &change.definition)).cloned().collect();
            let request = v1::PublishServicesRequest { meta: None, services, dry_run: self.report.dry_run };
            let problems = match self.catalogue.call(request).await {
                Ok(answer) => answer.problems,
                Err(error) if concerns_content(&error) => {
                    let text = error.problem().to_string();
                    vec![v1::ServiceProblem { message: crate::plan::russian(&text), ..Default::default() }]
                }
                Err(error) => return Err(error),
            };
            if problems.is_empty() {
                batch.into_iter().for_each(|change| self.taken(change, authorities));
                continue;
            }
            let size = batch.len();
            batch.retain(|change| {
                let own = problems.iter().filter(|one| size == 1 || one.service == change.draft.service.code);
                let own: Vec<Message> = own.map(message).collect();
                own.iter()
                    .for_each(|one| self.notes.add(Severity::NotTaken, &change.draft.place, one.clone()));
                own.is_empty()
            });
            // If the refusal names no service, halving the batch finds it.
            if batch.len() == size {
                waiting.push(batch.split_off(size / 2));
            }
            waiting.push(batch);
        }
        Ok(())
    }

    fn taken(&mut self, Change { draft, definition, assumed }: Change<'_>, authorities: &Authorities) {
        let codes = if definition.create { &mut self.report.created } else { &mut self.report.changed };
        codes.push(draft.service.code.clone());
        self.report.forms += usize::from(draft.form.is_some());
        assumed.into_iter().for_each(|message| *self.assumed.entry(message).or_default() += 1);
        let authority = definition.service.iter().flat_map(|service| &service.authority);
        self.authorities
            .extend(authority.map(|one| one.code.clone()).filter(|code| authorities.is_new(code)));
        if self.report.dry_run && definition.create && draft.service.parent.is_empty() {
            // The parent's form does not matter to its variants.
            self.unwritten.insert(
                draft.service.code.clone(),
                ServiceDefinition { form_json: String::new(), ..definition },
            );
        }
    }

    /// Stores a list of authorities that comes without services.
    async fn load_authorities(
        &mut self,
        plan: &Plan,
        authorities: &mut Authorities,
    ) -> Result<(), CallError> {
        for listed in &plan.authorities {
            let Some(record) = authorities.record(listed) else { continue };
            let files = vec![authorities::to_file(&record)];
            let loaded = if self.report.dry_run {
                self.catalogue.call(v1::CheckCatalogueRequest { files, ..Default::default() }).await.map(drop)
            } else {
                self.catalogue.call(v1::LoadCatalogueRequest { files, ..Default::default() }).await.map(drop)
            };
            match loaded {
                Ok(()) => drop(self.authorities.insert(record.code)),
                Err(error) if concerns_content(&error) => {
                    self.notes.add(
                        Severity::NotTaken,
                        &listed.place,
                        Message::plain(&error.problem().message),
                    );
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// Returns true if two services agree in everything that a source can say.
fn is_same_service(new: &v1::Service, old: &v1::Service) -> bool {
    let stated = |one: &v1::Service| {
        let names = [&one.name, &one.short_name].map(|text| text.clone().unwrap_or_default());
        let texts = [&one.parent, &one.department, &one.ticket_group].map(String::clone);
        let lists = [&one.synonyms, &one.situations, &one.registry_ids].map(Vec::clone);
        let documents =
            Vec::from_iter(one.documents.iter().map(|document| (document.code.clone(), document.need)));
        let fee = one.fee.as_ref().map(|fee| (fee.kopecks, fee.legal_entity_kopecks));
        let authority = one.authority.as_ref().map(|authority| authority.code.clone());
        (names, texts, lists, documents, fee, authority, one.execution, one.active, one.receivers.clone())
    };
    stated(new) == stated(old)
}

/// Makes a change take effect at once if it is based on the edition in force. A change to a planned edition keeps
/// that edition's date.
fn dated(mut definition: ServiceDefinition, today: &str) -> ServiceDefinition {
    if let Some(service) =
        definition.service.as_mut().filter(|service| service.in_force_from.as_str() <= today)
    {
        service.in_force_from.clear();
    }
    definition
}

fn message(problem: &v1::ServiceProblem) -> Message {
    let v1::Text { ru, en } = problem.message.clone().unwrap_or_default();
    let en = if en.is_empty() { ru.clone() } else { en };
    Message::new(ru, en).about(&problem.field)
}
