//! The story: one visitor's case from the ticket to the archive, narrated step by step (R-Q1, R-Q4, R-Q6,
//! R-C1, R-C2).

use crate::{
    application,
    client::DemoClient,
    fixtures,
    ledger::Ledger,
    prints,
    terminal::{Terminal, decimal},
};
use anyhow::{Context, Result, bail};
use okno_client::v1 as proto;
use okno_text::counted;
use proto::advance_case_request::Step;
use std::time::{Duration, Instant};

/// The pause between steps, which lets the user read along.
const PAUSE: Duration = Duration::from_millis(350);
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
        let say = |text: String| self.terminal.step(&text);
        self.officer.clear_window(office, window, self.ledger).await.context("clearing the window")?;

        let begun = Instant::now();
        let ticket = self
            .kiosk
            .take_ticket(self.ledger, office, &self.service.code)
            .await
            .context("taking a ticket")?;
        say(format!(
            "Анна Образцова берёт талон {} на услугу «{}»{}",
            ticket.number,
            russian(self.service.name.as_ref()),
            delay_suffix(begun)
        ));
        self.pause().await;

        let begun = Instant::now();
        self.call(office, window, &ticket).await?;
        say(format!("Талон {} вызван к окну {window}{}", ticket.number, delay_suffix(begun)));
        self.pause().await;
        let begun = Instant::now();
        self.officer.begin_service(self.ledger, &ticket, window).await.context("beginning to serve")?;
        say(format!("Посетительница у окна, приём начат{}", delay_suffix(begun)));
        self.pause().await;

        let answers = application::example(self.officer, &self.service.code).await?;
        let begun = Instant::now();
        let case = self
            .officer
            .open_case(self.ledger, office, &self.service.code, fixtures::visitor(), Some(&ticket), &answers)
            .await
            .context("opening the case")?;
        say(format!("Открыто дело {case}{}", delay_suffix(begun)));
        self.pause().await;
        self.link(&case, &ticket).await?;
        application::show(self.terminal, self.officer, &case).await?;
        self.documents(&case).await?;
        self.fee(&case).await?;

        self.accept(&case).await?;
        prints::application(self.terminal, self.officer, &case, self.folder).await?;
        prints::receipt(self.terminal, self.officer, &case, self.folder).await?;
        let begun = Instant::now();
        self.officer.finish_service(self.ledger, &ticket, window).await.context("finishing to serve")?;
        say(format!("Приём по талону {} окончен{}", ticket.number, delay_suffix(begun)));
        self.pause().await;

        let number = self.interagency(&case).await?;
        self.step(
            &case,
            Step::InteragencyAnswered(proto::InteragencyAnsweredStep {
                number,
                answer: "сведения подтверждены".into(),
            }),
            "Пришёл межведомственный ответ: сведения подтверждены",
        )
        .await?;
        let register = Step::SendToAuthority(proto::SendToAuthorityStep { register_number: "Р-1".into() });
        self.step(&case, register, "Комплект передан в ведомство по реестру Р-1").await?;
        self.suspension(&case).await?;
        let result = proto::ReceiveResultStep {
            reference: format!("результат {}", self.run),
            note: String::new(),
        };
        self.step(&case, Step::ReceiveResult(result), "Результат услуги получен").await?;
        self.step(
            &case,
            Step::MakeReady(proto::MakeReadyStep { note: String::new() }),
            "Дело готово к выдаче",
        )
        .await?;
        let issue = proto::IssueStep {
            received_by: "Образцова Анна Вымысловна".into(),
            paper_copy: false,
            party_id: 0,
        };
        self.step(&case, Step::Issue(issue), "Результат выдан заявительнице").await?;
        self.step(&case, Step::Archive(proto::ArchiveStep {}), "Дело в архиве").await?;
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
        self.terminal.step(&format!("Талон {} и дело знают друг о друге", ticket.number));
        Ok(())
    }

    async fn documents(&self, case: &str) -> Result<()> {
        let documents = self.service.documents.iter();
        let required = documents.filter(|document| document.need() == proto::DocumentNeed::Required);
        let mut kinds: Vec<(&str, &str)> =
            required.map(|document| (document.code.as_str(), russian(document.name.as_ref()))).collect();
        if kinds.is_empty() {
            kinds.push(("other", "Заявление"));
        }
        for (number, (kind, name)) in kinds.iter().enumerate() {
            let begun = Instant::now();
            let reference = format!("{}-story-{number}", self.run);
            self.officer
                .add_document(self.ledger, case, kind, &reference)
                .await
                .context("adding a document")?;
            self.terminal.step(&format!("Документ принят: {name}{}", delay_suffix(begun)));
            self.pause().await;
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
        self.terminal.step(&format!("Пошлина уплачена и проверена: {sum}{}", delay_suffix(begun)));
        self.pause().await;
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
        let suffix = if deadline.provisional.is_empty() {
            String::new()
        } else {
            format!(" (предварительно: {})", deadline.provisional)
        };
        self.terminal.step(&format!(
            "Документы приняты, срок — {}{suffix}{}",
            deadline.date,
            delay_suffix(begun)
        ));
        self.pause().await;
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
        self.terminal.step(&format!(
            "Направлен межведомственный запрос № {}{}",
            response.interagency_number,
            delay_suffix(begun)
        ));
        self.pause().await;
        Ok(response.interagency_number)
    }

    /// Suspends and resumes the case, if its service defines a suspension reason.
    async fn suspension(&self, case: &str) -> Result<()> {
        let Some(reason) = self.service.suspension_reasons.first() else { return Ok(()) };
        let begun = Instant::now();
        let suspend = proto::SuspendStep { reason: reason.code.clone(), term: None };
        self.officer.advance(self.ledger, case, Step::Suspend(suspend)).await.context("suspending")?;
        let days = reason.longest.as_ref().map(|term| counted(term.days.into(), ["день", "дня", "дней"]));
        let days = days.map(|days| format!(", на {days}")).unwrap_or_default();
        self.terminal.step(&format!(
            "Приостановлено: {}{days}{}",
            russian(reason.name.as_ref()),
            delay_suffix(begun)
        ));
        self.pause().await;
        let resume = proto::ResumeStep { note: "причина устранена".into() };
        self.step(case, Step::Resume(resume), "Возобновлено: причина устранена").await
    }

    async fn step(&self, case: &str, step: Step, text: &str) -> Result<()> {
        let begun = Instant::now();
        self.officer.advance(self.ledger, case, step).await.with_context(|| format!("step {text:?}"))?;
        self.terminal.step(&format!("{text}{}", delay_suffix(begun)));
        self.pause().await;
        Ok(())
    }

    async fn pause(&self) {
        tokio::time::sleep(PAUSE).await;
    }
}

fn russian(text: Option<&proto::Text>) -> &str {
    text.map(|text| text.ru.as_str()).unwrap_or_default()
}

/// Formats the time since `begun` as a suffix for a line. Returns an empty string if the delay is too short
/// to notice.
fn delay_suffix(begun: Instant) -> String {
    let seconds = begun.elapsed().as_secs_f64();
    if seconds < 0.2 { String::new() } else { format!(" — ждали {} с", decimal(seconds, 2)) }
}
