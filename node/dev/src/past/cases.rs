//! Opens the cases of the past, and carries out their plans.

use super::{
    plans::{self, Act, Demand, Plan},
    post,
    region::Forms,
    stage::{Stage, employee, principal},
};
use crate::{fixtures, residents::Resident};
use anyhow::{Context, Result, anyhow, ensure};
use okno_application::{Answers, documents::APPLICATION, rules};
use okno_domain::{
    case::{
        Addressee, AnswerNotes, Case, Command, DocumentForm, DocumentHandling, FeeRecord, FormAnswers,
        Opening, Step, amend,
        authority::AuthorityAction,
        complex,
        ledger::{
            self,
            custody::{Holder, Item},
            rehearsal::{self, Cases as _},
        },
        notices::Addresses,
    },
    catalogue::{Service, Term},
    entity::Principal,
    exchange::Content,
    ids, kinds,
    people::{Applicant, Person},
    queue::TicketRef,
    rating::{self, Mark, RatedCase},
    time::local_date,
};
use rand::{Rng, seq::SliceRandom};
use std::collections::{BTreeMap, VecDeque};

/// The number of the first applicant. The story's background clients have lower ones.
const FIRST_RESIDENT: u32 = 500_000;
/// The person who takes an applicant's place.
const REPLACEMENT: &str = "Путаницына Ольга Образцовна";
/// The time that a clerk takes for one act.
const ACT_MS: i64 = 10_000;
/// The authority for which `fixtures::AUTHORITY_CLERK` works.
const STAFFED_AUTHORITY: &str = "mvd";

/// A case, and what is left of its plan.
struct Planned {
    id: String,
    office: &'static str,
    service: &'static str,
    applicant: Resident,
    /// The clerk who works on the case.
    clerk: Principal,
    acts: VecDeque<Act>,
}

/// The cases of the past. A case's place in this list is its handle.
pub struct Cases {
    all: Vec<Planned>,
    forms: Forms,
    /// The last payment for each service.
    receipts: BTreeMap<&'static str, FeeRecord>,
    pub for_courier: Vec<String>,
}

/// Where and with whom a case begins.
pub struct Reception {
    pub office: &'static str,
    pub clerk: Principal,
    pub is_from_portal: bool,
    pub ticket: Option<TicketRef>,
}

impl Cases {
    pub fn new(forms: Forms) -> Self {
        Self { all: Vec::new(), forms, receipts: BTreeMap::new(), for_courier: Vec::new() }
    }

    pub fn count(&self) -> usize {
        self.all.len()
    }

    /// Opens a case, and follows its plan as far as that goes today.
    pub fn open(&mut self, stage: &mut Stage, plan: Plan, reception: Reception) -> Result<()> {
        let number = FIRST_RESIDENT + u32::try_from(self.all.len())?;
        let applicant = plan.name.map_or_else(|| Resident::new(number), |name| Resident::named(name, number));
        self.open_for(stage, applicant, plan, reception)
    }

    fn open_for(
        &mut self,
        stage: &mut Stage,
        applicant: Resident,
        plan: Plan,
        reception: Reception,
    ) -> Result<()> {
        let Reception { office, clerk, is_from_portal, ticket } = reception;
        let (world, service) = (stage.world(), plan.demand.service);
        let party = Applicant::Person(applicant.in_command());
        let edition =
            world.catalogue.service(service).with_context(|| format!("there is no service {service}"))?;
        let answers = self.answers(edition, plan.demand, &party)?;
        let by = if is_from_portal { principal("portal", "gosuslugi") } else { clerk.clone() };
        let id = ids::case_id(&by, stage.leader.request_id());
        let opening = Opening { ticket, answers: Some(answers), ..Opening::new(office, service, [party]) };
        stage.give::<Case>(&by, &id, opening.into())?;
        if is_from_portal {
            stage.give::<Case>(&by, &id, document(APPLICATION, DocumentHandling::Taken))?;
        }
        self.all.push(Planned { id, office, service, applicant, clerk, acts: plan.acts.into() });
        self.follow(stage, self.all.len() - 1)
    }

    /// Does a round's work on every case. Returns the cases whose applicants come today, with their offices.
    pub fn round(&mut self, stage: &mut Stage) -> Result<Vec<(&'static str, usize)>> {
        let mut coming = Vec::new();
        for case in 0..self.all.len() {
            if self.all[case].acts.pop_front_if(|act| *act == Act::Wait).is_some() {
                self.follow(stage, case)?;
            }
            if self.all[case].acts.front() == Some(&Act::Collect) {
                coming.push((self.all[case].office, case));
            }
        }
        Ok(coming)
    }

    /// Hands the result to an applicant who has come for it.
    pub fn hand_out(&mut self, stage: &mut Stage, case: usize, clerk: &Principal) -> Result<()> {
        let own = &mut self.all[case];
        own.acts.pop_front();
        let step = Step::Issue { received_by: own.applicant.name.clone(), paper_copy: false };
        stage.give::<Case>(clerk, &own.id, Command::Advance { step })?;
        self.follow(stage, case)
    }

    /// Takes a case's acts until its plan waits for a round or for the applicant.
    fn follow(&mut self, stage: &mut Stage, case: usize) -> Result<()> {
        while let Some(act) = self.all[case].acts.pop_front_if(|act| !matches!(act, Act::Wait | Act::Collect))
        {
            stage.wait(ACT_MS)?;
            self.act(stage, case, act)
                .with_context(|| format!("{act:?} for {}", self.all[case].applicant.name))?;
        }
        Ok(())
    }

    fn act(&mut self, stage: &mut Stage, case: usize, act: Act) -> Result<()> {
        let (own, world) = (&self.all[case], stage.world());
        let service = world.catalogue.service(own.service).context("the service has gone")?;
        let reference = format!("№ 00-{:04}", case + 1);
        let step = match act {
            Act::Wait | Act::Collect => return Ok(()),
            Act::TakeDocuments => return own.take_documents(stage, service, 0),
            Act::TakeSomeDocuments => return own.take_documents(stage, service, 1),
            Act::Pay => {
                let unpaid = stage.read::<Case>(&own.id)?.balance(world.at(stage.now_ms())).unpaid;
                if unpaid == 0 {
                    return Ok(());
                }
                let reference = format!("{}", 7_000_001 + case);
                let receipt =
                    FeeRecord { reference, paid_kopecks: unpaid, checked: true, ..Default::default() };
                self.receipts.insert(own.service, receipt.clone());
                return own.pay(stage, receipt);
            }
            Act::PayWithUsedReceipt => {
                return own
                    .pay(stage, self.receipts.get(own.service).context("nobody has paid yet")?.clone());
            }
            Act::AskForNotices => return own.ask_for_notices(stage, own.applicant.email()),
            Act::AskForLostNotices => return own.ask_for_notices(stage, post::UNKNOWN_ADDRESS.to_owned()),
            Act::ClearBirthDate => {
                let person = Person { birth_date: None, ..own.applicant.in_command() };
                return own.correct(stage, person, "дату рождения не удалось прочесть");
            }
            Act::CorrectPassport => {
                let mut person = own.applicant.in_command();
                person.identity.as_mut().context("no passport")?.issued_by = "Примерным отделом".into();
                return own.correct(stage, person, "опечатка в том, кем выдан паспорт");
            }
            Act::ReplaceApplicant => {
                let person = Resident::named(REPLACEMENT, FIRST_RESIDENT - 1).in_command();
                return own.correct(stage, person, "услуга нужна не ему, а супруге");
            }
            Act::ChooseOtherCentre => {
                return own.give(stage, Command::ChooseIssuer { office: fixtures::BUSY_OFFICE.into() });
            }
            Act::OrderExtract => {
                let acts = vec![Act::WaitFor(case), Act::TakeDocuments, Act::Pay, Act::Accept];
                let plan = Plan { demand: plans::EXTRACT, name: None, acts };
                let (office, clerk) = (own.office, own.clerk.clone());
                let reception = Reception { office, clerk, is_from_portal: false, ticket: None };
                return self.open_for(stage, own.applicant.clone(), plan, reception);
            }
            Act::WaitFor(first) => return own.wait_for(stage, &self.all[first].id),
            Act::Annul => {
                let command = amend::Action::Annul.because("выбрана не та услуга");
                return stage.give::<Case>(&employee(fixtures::HEAD), &own.id, command).map(drop);
            }
            Act::AwaitCourier => {
                self.for_courier.push(own.id.clone());
                return Ok(());
            }
            Act::Confirm if service.authority != STAFFED_AUTHORITY => return Ok(()),
            Act::Confirm => return own.as_authority(stage, AuthorityAction::Receive),
            Act::ReturnForCorrection => {
                let reason = "в заявлении место рождения не такое, как в паспорте".into();
                return own.as_authority(stage, AuthorityAction::Return { reason });
            }
            Act::Suspend => {
                let step = Step::Suspend { reason: "registrar".into(), term: None };
                let needed = "принести согласие супруга, заверенное нотариусом".into();
                return own.give(stage, ledger::Command::Step { step, ticks: None, needed }.into());
            }
            Act::BringFurtherPaper => return own.give(stage, document("consent", DocumentHandling::Taken)),
            Act::LoseResult => {
                let (items, note) = (vec![Item::Result], "результата нет на его полке".into());
                let lost = ledger::Command::Move { items, to: Holder::Lost, note, seen: None, twin: 0 };
                return own.give(stage, lost.into());
            }
            Act::AskApplicant => Step::RequestInternal {
                addressee: Addressee::Applicant,
                subject: "согласие супруга".into(),
                term: Term::working(3),
            },
            Act::Rate => return own.rate(stage),
            Act::Accept => Step::Accept,
            Act::Request => Step::RequestInteragency {
                authority: service.authority.clone(),
                subject: "сведения о регистрации по месту жительства".into(),
            },
            Act::Send => Step::SendToAuthority { register_number: String::new() },
            Act::Result => Step::ReceiveResult { reference, note: String::new() },
            Act::Refusal => Step::ReceiveRefusal {
                reason: "сведения в заявлении не подтвердились".into(),
                reference,
            },
            Act::Prepare => {
                Step::MakeReady { note: format!("Шкаф {}, полка {}", case % 2 + 1, case % 5 + 1) }
            }
            Act::Withdraw => Step::Withdraw { reason: "сделка не состоялась".into() },
            Act::MarkUnclaimed => Step::MarkUnclaimed,
            Act::Archive => Step::Archive,
        };
        own.give(stage, Command::Advance { step })
    }

    /// Fills in a service's form as a reception does: from the applicant's details, and otherwise with the form's example.
    fn answers(&self, service: &Service, demand: Demand, party: &Applicant) -> Result<FormAnswers> {
        let (form, stored) = self
            .forms
            .get(&service.code)
            .zip(service.details.form.as_ref())
            .context("the service has no form")?;
        let own =
            Answers::from_iter(demand.answers.iter().map(|(name, value)| ((*name).into(), (*value).into())));
        let detail = |source: &str| kinds::of_applicant(party, source.strip_prefix("applicant.")?);
        let mut answers = okno_application::example(form);
        answers.retain(|name, _| {
            form.fields.iter().any(|field| field.name == *name && (field.required || name == "object"))
        });
        answers.extend(okno_application::prefill(form, &detail, &own));
        let validated = okno_application::validate(form, &answers);
        ensure!(validated.problems.is_empty(), "the form of {}: {:?}", service.code, validated.problems);
        let answers = validated.answers;
        let object = form.object_path().and_then(|path| rules::answer_at(&answers, &path)?.as_str());
        let object = object.unwrap_or_default().to_owned();
        let notes = AnswerNotes { facts: rules::answer_facts(form, &answers), object, reason: String::new() };
        Ok(FormAnswers { form: stored.sha256, json: Content(serde_json::to_vec(&answers)?), notes })
    }
}

impl Planned {
    fn give(&self, stage: &mut Stage, command: Command) -> Result<()> {
        stage.give::<Case>(&self.clerk, &self.id, command).map(drop)
    }

    fn correct(&self, stage: &mut Stage, person: Person, reason: &str) -> Result<()> {
        let (applicants, reason) = (vec![Applicant::Person(person).into()], reason.to_owned());
        self.give(
            stage,
            Command::CorrectApplicants {
                applicants,
                reason,
                refilled: None,
                ids: Vec::new(),
                clears_contacts: false,
            },
        )
    }

    fn wait_for(&self, stage: &mut Stage, first: &str) -> Result<()> {
        let (request, today) =
            ([stage.read::<Case>(first)?], local_date(stage.now_ms(), fixtures::OFFSET_MINUTES));
        let membership =
            stage.read::<Case>(&self.id)?.membership_in(&request, &[first.to_owned()], false, today);
        let membership = membership.map_err(|refusal| anyhow!("the complex request: {refusal:?}"))?;
        self.give(stage, Command::Complex(complex::Command::Join(Box::new(membership))))
    }

    fn as_authority(&self, stage: &mut Stage, action: AuthorityAction) -> Result<()> {
        let command = Command::Authority(Box::new(action));
        stage.give::<Case>(&employee(fixtures::AUTHORITY_CLERK), &self.id, command).map(drop)
    }

    /// Lists the documents that the service's rules require, except the last `forgotten`.
    fn take_documents(&self, stage: &mut Stage, service: &Service, forgotten: usize) -> Result<()> {
        let owed = stage.read::<Case>(&self.id)?.owed_documents(service);
        for kind in &owed[..owed.len().saturating_sub(forgotten)] {
            let is_shown = service.details.returned_documents.contains(&kind.code);
            let handling = if is_shown { DocumentHandling::Shown } else { DocumentHandling::Taken };
            self.give(stage, document(&kind.code, handling))?;
        }
        Ok(())
    }

    /// Records a payment, and compares it with other cases' payments as a node does.
    fn pay(&self, stage: &mut Stage, receipt: FeeRecord) -> Result<()> {
        self.give(stage, Command::RecordFee(Box::new(receipt)))?;
        let case = stage.read::<Case>(&self.id)?;
        let claimants = stage.leader.snapshot()?.claimants(&case)?;
        for (id, verdict) in case.plan_verdicts(&claimants, stage.world().at(stage.now_ms())) {
            stage.give::<Case>(&rehearsal::node(), &id, verdict)?;
        }
        Ok(())
    }

    fn ask_for_notices(&self, stage: &mut Stage, email: String) -> Result<()> {
        let party = stage.read::<Case>(&self.id)?.parties().first().context("a case has a party")?.id;
        self.give(stage, Command::ChooseNotices(Box::new(Addresses { email, party, ..Default::default() })))
    }

    fn rate(&self, stage: &mut Stage) -> Result<()> {
        let case = stage.read::<Case>(&self.id)?;
        let about = Box::new(RatedCase {
            office: self.office.into(),
            service: self.service.into(),
            officer: case.officer_id().to_owned(),
            accepted_ms: case.head().due.as_ref().context("the case was never accepted")?.accepted_ms,
            issued_ms: Some(stage.now_ms()),
        });
        // A visitor's scores lie close to each other.
        let lowest = *[5, 5, 5, 4, 4, 4, 3].choose(&mut stage.random).unwrap_or(&5);
        let marks = std::array::from_fn(|_| stage.random.gen_range(lowest..=5));
        let command = rating::Command::Give { about, marks, phone: String::new() };
        stage.give::<Mark>(&principal("web", "pages"), &self.id, command).map(drop)
    }
}

fn document(kind: &str, handling: DocumentHandling) -> Command {
    let (kind, form, (reference, note)) = (kind.to_owned(), DocumentForm::Original, Default::default());
    Command::AddDocument { kind, form, sheets: 1, reference, note, handling }
}
