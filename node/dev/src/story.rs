//! The story: one visitor's case from the ticket to the archive, narrated step by step (R-Q1, R-Q4, R-Q6,
//! R-C1, R-C2).

use crate::{
    application,
    client::DemoClient,
    fixtures,
    ledger::Ledger,
    prints,
    terminal::{Terminal, tr},
};
use anyhow::{Context, Result, bail};
use okno_client::v1 as proto;
use proto::advance_case_request::Step;
use std::time::{Duration, Instant};

/// The pause between steps, which lets the user read along.
const PAUSE: Duration = Duration::from_millis(350);
const NOTICEABLE: Duration = Duration::from_millis(200);
/// How long to wait for a ticket and its case to be linked. They exchange messages, which usually takes one
/// commit, but longer during a failover.
const LINK_TIMEOUT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(20);

pub struct Story<'a> {
    pub terminal: &'a Terminal,
    pub kiosk: &'a DemoClient,
    pub officer: &'a DemoClient,
    pub ledger: &'a Ledger,
    pub service: &'a proto::Service,
    /// A prefix that distinguishes this run's document references from those of earlier runs in the same
    /// directory.
    pub run: &'a str,
    /// The directory in which the application and the receipt are saved.
    pub folder: &'a std::path::Path,
}

impl Story<'_> {
    /// Performs and narrates all steps of the story. Returns the case id.
    pub async fn play(&self) -> Result<String> {
        let (office, window) = (fixtures::STORY_OFFICE, fixtures::STORY_WINDOW);
        let (t, l) = (self.terminal, self.terminal.l);
        self.officer.clear_window(office, window, self.ledger).await.context("clearing the window")?;

        let begun = Instant::now();
        let ticket = self
            .kiosk
            .take_ticket(self.ledger, office, &self.service.code)
            .await
            .context("taking a ticket")?;
        let (number, service) = (&ticket.number, t.name(self.service.name.as_ref()));
        self.tell(
            Terminal::step,
            begun,
            &tr!(
                t,
                "Анна Образцова берёт талон {number} на услугу «{service}»",
                "Anna Obraztsova takes ticket {number} for “{service}”"
            ),
        )
        .await;

        let begun = Instant::now();
        self.call(office, window, &ticket).await?;
        self.tell(
            Terminal::detail,
            begun,
            &tr!(t, "Талон {number} вызван к окну {window}", "Ticket {number} is called to window {window}"),
        )
        .await;
        let begun = Instant::now();
        self.officer.begin_service(self.ledger, &ticket, window).await.context("beginning to serve")?;
        self.tell(Terminal::detail, begun, l.t("Посетительница у окна, приём начат", "She is at the window"))
            .await;

        let answers = application::example(self.officer, &self.service.code).await?;
        let begun = Instant::now();
        let case = self
            .officer
            .open_case(self.ledger, office, &self.service.code, fixtures::visitor(), Some(&ticket), &answers)
            .await
            .context("opening the case")?;
        self.tell(Terminal::step, begun, &tr!(t, "Открыто дело {case}", "Her case is opened: {case}")).await;
        self.link(&case, &ticket).await?;
        application::show(self.terminal, self.officer, &case).await?;
        self.documents(&case).await?;
        self.fee(&case).await?;

        self.accept(&case).await?;
        prints::application(self.terminal, self.officer, &case, self.folder).await?;
        prints::receipt(self.terminal, self.officer, &case, self.folder).await?;
        let begun = Instant::now();
        self.officer.finish_service(self.ledger, &ticket, window).await.context("finishing to serve")?;
        self.tell(
            Terminal::detail,
            begun,
            &tr!(t, "Приём по талону {number} окончен", "The visit of ticket {number} ends"),
        )
        .await;

        let number = self.interagency(&case).await?;
        self.step(
            &case,
            Step::InteragencyAnswered(proto::InteragencyAnsweredStep {
                number,
                answer: "сведения подтверждены".into(),
            }),
            l.t("Пришёл межведомственный ответ: сведения подтверждены", "The other agency confirms the data"),
        )
        .await?;
        self.step(
            &case,
            Step::SendToAuthority(Default::default()),
            l.t("Комплект передан в ведомство", "The papers go to the authority"),
        )
        .await?;
        self.suspension(&case).await?;
        let result = proto::ReceiveResultStep {
            reference: format!("результат {}", self.run),
            note: String::new(),
        };
        self.step(&case, Step::ReceiveResult(result), l.t("Результат услуги получен", "The result arrives"))
            .await?;
        self.step(
            &case,
            Step::MakeReady(proto::MakeReadyStep { note: String::new() }),
            l.t("Дело готово к выдаче", "The case is ready to be handed out"),
        )
        .await?;
        let issue = proto::IssueStep {
            received_by: "Образцова Анна Вымысловна".into(),
            paper_copy: false,
            party_id: 0,
        };
        self.step(&case, Step::Issue(issue), l.t("Результат выдан заявительнице", "She collects the result"))
            .await?;
        self.step(&case, Step::Archive(proto::ArchiveStep {}), l.t("Дело в архиве", "The case is archived"))
            .await?;
        Ok(case)
    }

    /// Calls tickets until it reaches the visitor's. Tickets left waiting by an earlier run in this directory
    /// are served first.
    async fn call(&self, office: &str, window: &str, ticket: &proto::Ticket) -> Result<()> {
        loop {
            let called = self
                .officer
                .call_next(self.ledger, office, window)
                .await
                .context("calling the next visitor")?;
            if called.number == ticket.number && called.day == ticket.day {
                return Ok(());
            }
            self.officer.begin_service(self.ledger, &called, window).await.context("beginning to serve")?;
            self.officer.finish_service(self.ledger, &called, window).await.context("finishing to serve")?;
        }
    }

    /// Waits until the ticket and the case are linked to each other.
    async fn link(&self, case: &str, ticket: &proto::Ticket) -> Result<()> {
        let give_up_at = Instant::now() + LINK_TIMEOUT;
        loop {
            let read = self.officer.get_case(case).await.context("reading the case")?;
            match read.ticket_link.as_str() {
                "linked" => break,
                "pending" if Instant::now() < give_up_at => tokio::time::sleep(POLL).await,
                "pending" => {
                    bail!("case {case} and ticket {} did not meet within {LINK_TIMEOUT:?}", ticket.number)
                }
                refused => bail!("the queue refused ticket {} of case {case}: {refused}", ticket.number),
            }
        }
        self.terminal.detail(
            self.terminal.l.t("Талон и дело знают друг о друге", "The ticket and the case are linked"),
        );
        Ok(())
    }

    async fn documents(&self, case: &str) -> Result<()> {
        let (t, documents) = (self.terminal, self.service.documents.iter());
        let required = documents.filter(|document| document.need() == proto::DocumentNeed::Required);
        let mut kinds: Vec<(&str, &str)> =
            required.map(|document| (document.code.as_str(), t.name(document.name.as_ref()))).collect();
        if kinds.is_empty() {
            kinds.push(("other", t.l.t("Заявление", "Application")));
        }
        for (number, (kind, name)) in kinds.iter().enumerate() {
            let begun = Instant::now();
            let reference = format!("{}/{}", self.run, number + 1);
            self.officer
                .add_document(self.ledger, case, kind, &reference)
                .await
                .context("adding a document")?;
            self.tell(
                Terminal::detail,
                begun,
                &tr!(t, "Документ принят: {name}", "A document is added: {name}"),
            )
            .await;
        }
        Ok(())
    }

    /// Records the payment of the fee, if the service has one.
    async fn fee(&self, case: &str) -> Result<()> {
        let Some(fee) = self.officer.get_case(case).await.context("reading the fee")?.fee else {
            return Ok(());
        };
        let begun = Instant::now();
        self.officer.pay_fee(self.ledger, case, fee.kopecks).await.context("recording the fee")?;
        let sum = okno_client::money::roubles(i64::try_from(fee.kopecks)?);
        self.tell(
            Terminal::detail,
            begun,
            &tr!(self.terminal, "Пошлина уплачена и проверена: {sum}", "The fee is paid and checked: {sum}"),
        )
        .await;
        Ok(())
    }

    async fn accept(&self, case: &str) -> Result<()> {
        let begun = Instant::now();
        let accepted = self
            .officer
            .advance(self.ledger, case, Step::Accept(proto::AcceptStep {}))
            .await
            .context("accepting the documents")?;
        let deadline = accepted.deadline.context("an accepted case has no deadline")?;
        let (t, date, why) = (self.terminal, deadline.date, deadline.provisional);
        let note = if why.is_empty() {
            why
        } else {
            tr!(t, " (предварительно: {why})", " (provisional: {why})")
        };
        self.tell(
            Terminal::step,
            begun,
            &tr!(
                t,
                "Документы приняты, срок — {date}{note}",
                "Her documents are accepted, and the deadline is {date}{note}"
            ),
        )
        .await;
        Ok(())
    }

    async fn interagency(&self, case: &str) -> Result<u32> {
        let begun = Instant::now();
        let request = proto::RequestInteragencyStep {
            authority: self
                .service
                .authority
                .as_ref()
                .map(|authority| authority.code.clone())
                .unwrap_or_default(),
            subject: "сведения о регистрации".into(),
            ..Default::default()
        };
        let response = self
            .officer
            .advance(self.ledger, case, Step::RequestInteragency(request))
            .await
            .context("sending an interagency request")?;
        let number = response.interagency_number;
        self.tell(
            Terminal::detail,
            begun,
            &tr!(
                self.terminal,
                "Направлен межведомственный запрос № {number}",
                "Interagency request {number} is sent"
            ),
        )
        .await;
        Ok(number)
    }

    /// Suspends and resumes the case, if its service defines a suspension reason.
    async fn suspension(&self, case: &str) -> Result<()> {
        let Some(reason) = self.service.suspension_reasons.first() else { return Ok(()) };
        let begun = Instant::now();
        let suspend = proto::SuspendStep { reason: reason.code.clone(), term: None };
        self.officer.advance(self.ledger, case, Step::Suspend(suspend)).await.context("suspending")?;
        let (t, why) = (self.terminal, self.terminal.name(reason.name.as_ref()));
        self.tell(Terminal::detail, begun, &tr!(t, "Приостановлено: {why}", "The case is suspended: {why}"))
            .await;
        let resume = proto::ResumeStep { note: "причина устранена".into() };
        self.step(case, Step::Resume(resume), t.l.t("Возобновлено: причина устранена", "The case is resumed"))
            .await
    }

    async fn step(&self, case: &str, step: Step, text: &str) -> Result<()> {
        let begun = Instant::now();
        let is_main = matches!(step, Step::SendToAuthority(_) | Step::Issue(_));
        self.officer.advance(self.ledger, case, step).await.with_context(|| format!("step {text:?}"))?;
        self.tell(if is_main { Terminal::step } else { Terminal::detail }, begun, text).await;
        Ok(())
    }

    /// Prints a step, with its time if that was long enough to notice, and pauses.
    async fn tell(&self, print: fn(&Terminal, &str), begun: Instant, text: &str) {
        let (t, time) = (self.terminal, self.terminal.since(begun));
        match begun.elapsed() < NOTICEABLE {
            true => print(t, text),
            false => print(t, &tr!(t, "{text} — ждали {time}", "{text} (after a wait of {time})")),
        }
        tokio::time::sleep(PAUSE).await;
    }
}
