//! The leader's task that takes the steps which need no officer (R-C11, R-C17; `docs/administrator/automatic.md`).
//!
//! It has no state: an index lists the cases with an open task, and a case refuses a command for a task that has ended.

mod result;

use crate::{failure::Failure, node_backend::NodeBackend};
use okno_client::state::Answer;
use okno_cluster::api::Proposer as _;
use okno_domain::{
    case::{
        self, Case,
        automation::{Command, Task},
        fill::FillContext,
        kinds::KindsRequest,
        ledger::{List, claims::Standing},
    },
    catalogue::SendOrder,
    entity::EntityRef,
    registry::AnyCommand,
    rows::Table,
};
use okno_infra::alarms::{Duty, Outcome};
use okno_runtime::{CallResult, CaseFilter};
use okno_signing::Signer;
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The pause after a round in which a case failed, such as while the signer is down.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The number of cases read per round. Incomplete applications stay in the index, so the next round continues after them.
const PAGE: usize = 50;
const STEP_TIMEOUT: Duration = Duration::from_secs(20);
const NO_MODULE: &str = "Модуль запроса не установлен: сообщите администратору";

struct Worker {
    backend: Arc<NodeBackend>,
    /// The name of the signer's key for results.
    key: String,
}

/// Why a task cannot be done.
#[derive(Debug)]
enum Halt {
    /// The cause is temporary. The text is for the log.
    Later(String),
    /// An officer must take over. The text is for that officer.
    Officer(String),
}

impl From<Failure> for Halt {
    fn from(failure: Failure) -> Self {
        Self::Later(failure.reason().to_owned())
    }
}

impl From<okno_signing::Error> for Halt {
    fn from(error: okno_signing::Error) -> Self {
        match error.reason().filter(|reason| !reason.passes()) {
            Some(reason) => Self::Officer(format!(
                "Подпись результата недействительна ({reason}): сообщите администратору"
            )),
            None => Self::Later(error.to_string()),
        }
    }
}

/// Does the open tasks whenever this node is the leader. Returns when the node stops.
pub async fn run(backend: Arc<NodeBackend>, key: String) {
    let (stop, worker) = (backend.stop.clone(), Worker { backend, key });
    let work = async {
        // Every step of a page may run into its time limit.
        const DUTY: Duty =
            Duty { within: STEP_TIMEOUT.saturating_mul(2 * PAGE as u32), ..Duty::new("automatic steps") };
        worker.backend.alarms.progress(DUTY);
        // `pass` is the outcome of all pages since the first.
        let (mut after, mut pass) = (None, Ok(()));
        loop {
            let is_leader = worker.backend.cluster.role().leading_term().is_some();
            let page = if is_leader { worker.round(&mut after).await } else { Ok(()) };
            let pause = if page.is_err() { RETRY_INTERVAL } else { POLL_INTERVAL };
            pass = page.and(pass);
            if !is_leader || after.is_none() || pass.is_err() {
                worker.backend.alarms.report(DUTY, if is_leader { (&pass).into() } else { Outcome::Idle });
            }
            if after.is_none() {
                pass = Ok(());
            }
            worker.backend.alarms.sleep(DUTY, pause).await;
        }
    };
    stop.run_until_cancelled(work).await;
}

impl Worker {
    /// Handles the next page of the index. One case's failure does not hold up the others, and the last one is returned.
    async fn round(&self, after: &mut Option<String>) -> Result<(), String> {
        let page = self
            .backend
            .query
            .snapshot()
            .and_then(|view| view.entities_in(Table::CaseForAutomation, after.as_deref(), PAGE));
        let page = page.map_err(|error| error.to_string())?;
        *after = page.get(PAGE - 1).map(ToString::to_string);
        let mut outcome = self.judge_claims().await;
        for target in page {
            let done = tokio::time::timeout(3 * STEP_TIMEOUT, self.handle(target)).await;
            outcome = done.unwrap_or_else(|_| Err("a step took too long".to_owned())).and(outcome);
        }
        outcome
    }

    /// Judges the claims that no call has judged, such as those of an office that was offline.
    async fn judge_claims(&self) -> Result<(), String> {
        let (backend, filter) = (&self.backend, CaseFilter::Applicant(List::Claimed.key("")));
        let page = backend.query.list_cases(&filter, None, PAGE).map_err(|error| error.to_string())?;
        let (mut outcome, deadline) = (Ok(()), Instant::now() + STEP_TIMEOUT);
        for read in page.cases {
            let judged = backend.judge_payments(read.value.id(), backend.query.request_id(), deadline).await;
            outcome = judged.map(drop).map_err(|failure| failure.reason().to_owned()).and(outcome);
        }
        outcome
    }

    async fn handle(&self, target: EntityRef) -> Result<(), String> {
        let found = tokio::task::block_in_place(|| self.backend.query.case(&target.id))
            .map_err(|error| error.to_string())?;
        let Some(case) = found.map(|read| read.value) else { return Ok(()) };
        let Some(task) = case.task(self.backend.dated(&self.backend.query.world())) else { return Ok(()) };
        let group = task.group();
        let command = match task {
            Task::Accept => self.with_filling(&case, |filling| self.request(filling)).map(Command::Accept),
            Task::Finish(exchange) => {
                self.result(&case, exchange).await.map(|files| Command::Finish { group, files })
            }
        };
        let command = match command {
            Ok(command) => command,
            Err(Halt::Officer(reason)) => Command::Stop { group, reason },
            Err(Halt::Later(why)) => return Err(why),
        };
        let command = AnyCommand::Case(case::Command::Automate(Box::new(command)));
        match self.backend.internal_command(target, command, "", STEP_TIMEOUT).await {
            CallResult::Done { .. } => Ok(()),
            CallResult::Refused(refusal) => Err(refusal.reason),
            CallResult::NotApplied { reason, .. } | CallResult::Unknown { reason } => Err(reason),
        }
    }

    fn signer(&self) -> Result<&Signer, Halt> {
        let signer = self.backend.signer().filter(|_| !self.key.is_empty());
        signer.ok_or_else(|| {
            Halt::Officer("На сервере не настроена подпись результатов: сообщите администратору".to_owned())
        })
    }

    fn with_filling<T>(
        &self,
        case: &Case,
        read: impl FnOnce(&FillContext<'_>) -> Result<T, Halt>,
    ) -> Result<T, Halt> {
        let (world, answers) = (self.backend.query.world(), self.backend.flat_answers(case)?);
        read(&FillContext {
            case,
            case_id: case.id(),
            applicant: 0,
            officer: "",
            officer_snils: "",
            now_ms: self.backend.platform.now_ms(),
            catalogue: &world.catalogue,
            directory: &world.directory,
            answers: &answers,
        })
    }

    /// Halts unless the application, the request and its answer are about the same person or thing.
    fn expect_own_subject(
        &self,
        case: &Case,
        exchange: &case::Exchange,
        answer: &Answer,
    ) -> Result<(), Halt> {
        let body = self.backend.body_bytes(&exchange.body)?.unwrap_or_default();

        self.with_filling(case, |filling| {
            let (_, kind) = filling
                .catalogue
                .data_kind(&exchange.kind)
                .ok_or_else(|| Halt::Officer(NO_MODULE.to_owned()))?;
            if let Some(label) = kind.differs_from_application(&body, filling) {
                return Err(Halt::Officer(format!("Запрос расходится с заявлением в поле «{}»", label.ru)));
            }
            if kind.finds_namesake(&answer.details, filling) {
                return Err(Halt::Officer("В ответе другой СНИЛС или ИНН, чем у заявителя".to_owned()));
            }
            match self.backend.differing_field(exchange, answer)? {
                Some(label) => Err(Halt::Officer(format!("Ответ расходится с запросом в поле «{label}»"))),
                None => Ok(()),
            }
        })
    }

    /// Returns the request of the first of the service's result kinds that the application fills in completely.
    fn request(&self, filling: &FillContext<'_>) -> Result<KindsRequest, Halt> {
        self.signer()?;
        if self.backend.as_judged(filling.case.clone())?.has_claim(Standing::Disputed) {
            return Err(Halt::Officer("Этот платёж уже записан в другом деле: проверьте оплату".to_owned()));
        }
        let (case, catalogue) = (filling.case, filling.dated());
        let (mut kinds, mut obstacle) = (Vec::new(), NO_MODULE.to_owned());
        for code in case.service(catalogue).into_iter().flat_map(|service| service.details.result_kinds()) {
            match case.requestable(code, catalogue) {
                Ok(kind) => kinds.push(kind),
                Err(refusal) if catalogue.data_kind(code).is_some() => obstacle = refusal.text_ru,
                Err(_) => {}
            }
        }
        let ready =
            kinds.iter().find_map(|(_, kind)| Some((kind, kind.request(&BTreeMap::new(), filling).ok()?)));
        let (kind, fields) = ready.ok_or_else(|| {
            Halt::Officer(
                match kinds.first().and_then(|(_, kind)| kind.request(&BTreeMap::new(), filling).err()) {
                    None => obstacle,
                    Some(errors) => format!(
                        "Сведений заявления не хватает для запроса, или в них ошибка. {}",
                        errors.refusal().text_ru
                    ),
                },
            )
        })?;
        Ok(KindsRequest {
            kinds: vec![kind.code.clone()],
            bodies: vec![kind.body(&fields)],
            order: SendOrder::Parallel,
        })
    }
}
