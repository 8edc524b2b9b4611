//! Handlers of `okno.v1.MarkService`. Visitors' quality ratings are submitted individually, but can be read
//! only as aggregates (R-I11).

use crate::{
    access::grants::{not_granted, outside_rights},
    backend::{Backend, unexpected_reply},
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Language, Result},
    features::applicants::{ReceiptLimiters, verify_receipt},
    middleware::CallContext,
    rpc::Routes,
    wire::date,
};
use okno_domain::{
    case::Case,
    catalogue::{self, Catalogue, rating::QUESTIONS_MAX},
    directory::{Directory, Office, Role},
    entity::{Entity, EntityRef, Kind},
    grant::Grant,
    number::CaseNumber,
    rating::{CRITERIA, Command, ForwardStatus, Mark, RatedCase, RatingRow, Rules},
    refusal::{
        ACCESS_DENIED, MARK_CASE_UNKNOWN, MARK_CODE_NEEDED, MARK_OFFICE_FOREIGN, OFFICE_FOREIGN,
        OFFICE_UNKNOWN, Reason, refuse,
    },
    time::plus_days,
    typed::with_known,
};
use okno_infra::identity;
use okno_proto::v1::{self};
use std::{collections::BTreeMap, sync::Arc};

/// The maximum number of days in a summary.
const DAYS_MAX: i32 = 366;
/// A group with fewer ratings than this shows only their count, because the head of the office could identify
/// the visitors.
const GROUP_SIZE_MIN: u64 = 3;
/// The maximum size in bytes of a submitted phone number, question or answer.
const INPUT_BYTES_MAX: usize = 200;
/// The maximum number of warnings about one rules file.
const WARNINGS_MAX: usize = 50;

fn refused(reason: Reason) -> Failure {
    Failure::Refused(refuse(reason))
}

fn check_length(field: &str, text: &str) -> Result<()> {
    if text.len() > INPUT_BYTES_MAX {
        return Err(Failure::field(field, "слишком длинно", "expected at most 200 bytes"));
    }
    Ok(())
}

impl Backend {
    fn case_to_rate(&self, number: &str) -> Result<(Case, CaseNumber)> {
        let number = number.parse().map_err(|_| refused(MARK_CASE_UNKNOWN))?;
        Ok((self.case_by_number(number)?.ok_or_else(|| refused(MARK_CASE_UNKNOWN))?, number))
    }

    fn rating_warnings(&self, rules: &Rules) -> Result<Vec<String>> {
        let world = self.query.world();
        let mut warnings = Vec::new();
        if !rules.channel.is_empty() {
            if self.channel_head(&rules.channel)?.is_none() {
                warnings.push(format!("channel {} is not installed: marks wait until it is", rules.channel));
            }
            let unlisted =
                world.directory.offices().filter(|office| !rules.offices.contains_key(&office.code));
            warnings.extend(
                unlisted.map(|office| format!("office {} is not listed: its marks wait", office.code)),
            );
        }
        let offices = rules.offices.keys().filter(|code| world.directory.office(code).is_none());
        warnings.extend(offices.map(|code| format!("the directory has no office {code}")));
        let services = rules.services.keys().filter(|code| world.catalogue.service(code).is_none());
        warnings.extend(services.map(|code| format!("the catalogue has no service {code}")));
        warnings.truncate(WARNINGS_MAX);
        Ok(warnings)
    }
}

impl Call {
    /// Returns the case that a receipt entitles the caller to rate. At a kiosk of the case's own office the
    /// number is enough, because a scanner reads nothing else, unless the office requires the code. Other
    /// callers must always give the receipt's code.
    async fn case_of_receipt(
        &self,
        tries: &ReceiptLimiters,
        receipt: Option<&v1::Receipt>,
    ) -> Result<(Case, CaseNumber)> {
        let caller = self.caller();
        if caller.kind != identity::Kind::Kiosk {
            return verify_receipt(self, tries, receipt).await;
        }
        let (case, number) = self.case_to_rate(receipt.map_or("", |receipt| &receipt.number))?;
        let world = self.query.world();
        let own = |office: &Office| office.kiosks.iter().any(|kiosk| **kiosk == *caller.id);
        if !case.working_offices().any(|office| world.directory.office(office).is_some_and(own)) {
            self.record_denial(MARK_OFFICE_FOREIGN.code);
            return Err(refused(MARK_OFFICE_FOREIGN));
        }
        if !world.directory.queue_settings(&case.head().office).rating_needs_code {
            return Ok((case, number));
        }
        // A kiosk asks for the code after this refusal, which is no failed attempt.
        if receipt.is_none_or(|receipt| receipt.code.trim().is_empty()) {
            return Err(refused(MARK_CODE_NEEDED));
        }
        verify_receipt(self, tries, receipt).await
    }
}

fn about(case: &Case) -> Result<Box<RatedCase>> {
    RatedCase::of(case).map(Box::new).ok_or_else(|| refused(MARK_CASE_UNKNOWN))
}

fn target(case: &Case) -> EntityRef {
    EntityRef { kind: Kind::Mark, id: case.id().to_owned() }
}

/// Returns the offices that the caller's summary covers. Heads see their own offices, auditors see all, and
/// other staff are denied.
fn offices_of<'a>(
    context: &CallContext,
    directory: &'a Directory,
    requested: &str,
) -> Result<Vec<&'a Office>> {
    let caller = context.caller();
    let own = match directory.person(&caller.id) {
        _ if caller.kind != identity::Kind::Operator => None,
        Some(person) if matches!(person.role, Role::Auditor | Role::Director) => None,
        Some(person) if person.role == Role::Head => Some(&person.offices),
        _ => return Err(refused(ACCESS_DENIED)),
    };
    let visible =
        |office: &&Office| own.is_none_or(|own| own.contains(&office.code)) && context.reaches(&office.code);
    if requested.trim().is_empty() {
        return Ok(directory.offices().filter(visible).collect());
    }
    let known = directory.offices().map(|office| office.code.as_str());
    let unknown = || Failure::Refused(with_known(refuse(OFFICE_UNKNOWN), "office", requested, known));
    let office = directory.office_typed(requested).ok_or_else(unknown)?;
    if visible(&office) { Ok(vec![office]) } else { Err(refused(OFFICE_FOREIGN)) }
}

#[derive(Default)]
struct Tally {
    cases: u64,
    /// The number of ratings, indexed by criterion and then by score.
    counts: [[u64; 5]; 5],
}

impl Tally {
    fn add(&mut self, listed: &RatingRow<'_>) {
        self.cases += 1;
        for (counts, rating) in self.counts.iter_mut().zip(listed.marks) {
            if let Some(count) = usize::from(rating).checked_sub(1).and_then(|at| counts.get_mut(at)) {
                *count += 1;
            }
        }
    }

    fn to_proto(&self, code: &str, name: &str) -> v1::MarkTally {
        let one = |(criterion, counts): (&str, [u64; 5])| v1::CriterionTally {
            criterion: criterion.to_owned(),
            counts: counts.to_vec(),
        };
        let criteria =
            CRITERIA.into_iter().zip(self.counts).filter(|_| self.cases >= GROUP_SIZE_MIN).map(one);
        v1::MarkTally {
            code: code.into(),
            name: name.into(),
            cases: self.cases,
            criteria: criteria.collect(),
        }
    }
}

/// Registers the handlers of `okno.v1.MarkService`.
pub fn routes(routes: &mut Routes, tries: ReceiptLimiters) {
    routes.online().write(bring_mark).unary(get_mark_summary).write(load_mark_rules).unary(get_mark_rules);
    routes.online().with(tries).unary(check_mark).write(give_mark);
}

async fn check_mark(
    call: NodeRead,
    tries: ReceiptLimiters,
    message: v1::CheckMarkRequest,
) -> Result<v1::CheckMarkResponse> {
    call.require_level(okno_domain::level::STATE).await?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let (case, number) = call.case_of_receipt(&tries, message.receipt.as_ref()).await?;
    let rating = call.blocking_read(|| call.query.snapshot()?.entity::<Mark>(case.id()))?;
    let rating = rating.map_or_else(|| Mark::empty(case.id()), |read| read.value);
    let (about, rules) = (about(&case)?, world.catalogue.rating_rules());
    rating.check(&about, rules).map_err(Failure::Refused)?;
    let survey = rules.is_some_and(|rules| rules.forwards(&about.service));
    Ok(v1::CheckMarkResponse { meta, number: number.to_string(), survey })
}

async fn give_mark(
    call: NodeWrite,
    tries: ReceiptLimiters,
    message: v1::GiveMarkRequest,
) -> Result<v1::GiveMarkResponse> {
    check_length("phone", &message.phone)?;
    call.read_barrier(None).await?;
    let (case, _) = call.case_of_receipt(&tries, message.receipt.as_ref()).await?;
    let v1::QualityMarks { time, queue, staff, comfort, information } = message.marks.unwrap_or_default();
    let marks =
        [time, queue, staff, comfort, information].map(|rating| u8::try_from(rating).unwrap_or(u8::MAX));
    let command = Command::Give { about: about(&case)?, marks, phone: message.phone };
    let (_, meta) = call.command_to::<Mark>(target(&case), command).await?;
    Ok(v1::GiveMarkResponse { meta })
}

async fn bring_mark(call: NodeWrite, message: v1::BringMarkRequest) -> Result<v1::BringMarkResponse> {
    check_length("phone", &message.phone)?;
    if message.answers.len() > QUESTIONS_MAX {
        return Err(Failure::field("answers", "не больше 16 ответов", "expected at most 16"));
    }
    for (question, answer) in &message.answers {
        check_length("answers", question).and(check_length("answers", answer))?;
    }
    call.read_barrier(None).await?;
    let (case, _) = call.case_to_rate(&message.number)?;
    // The rules name the connectors that rate any case by its number, so only a grant's limits apply.
    let covers = |grant: &Grant| grant.covers(&case.head().office, &case.head().service);
    if !outside_rights(call.caller(), &call.query.world().directory).is_none_or(covers) {
        return Err(not_granted());
    }
    let command = Command::Bring { about: about(&case)?, answers: message.answers, phone: message.phone };
    let (_, meta) = call.command_to::<Mark>(target(&case), command).await?;
    Ok(v1::BringMarkResponse { meta })
}

async fn get_mark_summary(
    call: NodeRead,
    message: v1::GetMarkSummaryRequest,
) -> Result<v1::GetMarkSummaryResponse> {
    let days = (date("from", &message.from)?, date("to", &message.to)?);
    if days.1 < days.0 || days.1 >= plus_days(days.0, DAYS_MAX) {
        let russian = "конец периода не раньше начала, и не больше 366 дней";
        return Err(Failure::field("to", russian, "expected 1 to 366 days"));
    }
    let call = call.read_barrier(message.read.as_ref()).await?;
    let world = call.query.world();
    let offices = offices_of(&call.context, &world.directory, &message.office)
        .inspect_err(|failure| call.record_denial(failure.reason()))?;
    let mut answer = v1::GetMarkSummaryResponse { meta: call.read_meta(), ..Default::default() };
    let (mut total, mut services) = (Tally::default(), BTreeMap::<String, Tally>::new());
    call.blocking_read(|| {
        let snapshot = call.query.snapshot()?;
        for office in offices {
            let mut own = Tally::default();
            snapshot.each_rating(&office.code, days, |listed| {
                for tally in [&mut total, &mut own, services.entry(listed.service.into()).or_default()] {
                    tally.add(&listed);
                }
                match listed.status {
                    ForwardStatus::LocalOnly => answer.kept_only += 1,
                    ForwardStatus::Waiting => answer.waiting += 1,
                    ForwardStatus::Passed => answer.passed += 1,
                    ForwardStatus::Failed => answer.failed += 1,
                }
            })?;
            answer.offices.push(own.to_proto(&office.code, &office.name));
        }
        Ok(())
    })?;
    let english = call.context.language == Language::English;
    let name = |code: &str| world.catalogue.service(code).map_or("", |service| service.name.of(english));
    answer.services = services.iter().map(|(code, tally)| tally.to_proto(code, name(code))).collect();
    answer.total = Some(total.to_proto("", ""));
    Ok(answer)
}

async fn load_mark_rules(
    call: NodeWrite,
    message: v1::LoadMarkRulesRequest,
) -> Result<v1::LoadMarkRulesResponse> {
    call.read_barrier(None).await?;
    call.expect_administrator()?;
    let rules = Rules::read(&message.text).map_err(Failure::Refused)?;
    let warnings = call.rating_warnings(&rules)?;
    if message.dry_run {
        return Ok(v1::LoadMarkRulesResponse { meta: None, changed: false, warnings });
    }
    let target = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.to_owned() };
    let command = catalogue::Command::LoadMarks(Arc::new(rules));
    match call.command_to::<Catalogue>(target, command).await? {
        (catalogue::Reply::Loaded { changed, .. }, meta) => {
            Ok(v1::LoadMarkRulesResponse { meta, changed: changed > 0, warnings })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn get_mark_rules(
    call: NodeRead,
    message: v1::GetMarkRulesRequest,
) -> Result<v1::GetMarkRulesResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let text = world.catalogue.rating_rules().map(|rules| rules.source.clone()).unwrap_or_default();
    Ok(v1::GetMarkRulesResponse { meta, text })
}
