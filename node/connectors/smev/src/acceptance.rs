//! `okno-smev acceptance`: sends each installed kind's sample as a test message, and writes a protocol. It needs no cluster.

use crate::{
    Connector, Transient,
    envelope::Queue,
    ids,
    receive::{VerifiedMessage, fingerprint},
    received::{self, Signed},
    send::Stop,
    soap::{self, Authenticity, Receipt},
    xml,
};
use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use okno_client::{state::Extras, v1::AnswerEffect};
use okno_data_kinds::{Kind, MessageInfo};
use std::{
    collections::BTreeSet,
    net::ToSocketAddrs as _,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// Sends the sample of each installed kind as a test message, and writes a protocol
#[derive(Debug, clap::Args)]
pub struct Options {
    /// The address of SMEV's test environment. No address of the settings is used
    #[arg(long)]
    pub url: String,
    /// A new folder for the protocol and the messages
    #[arg(long, value_name = "FOLDER")]
    pub into: PathBuf,
    /// The signer's key that stands for an official, for the kinds that need such a signature
    #[arg(long, value_name = "KEY")]
    pub official_key: Option<String>,
    /// How long to wait for the answers
    #[arg(long, default_value_t = 600)]
    pub wait_seconds: u64,
    /// Sends only this kind, or the kinds of this module. It may be repeated
    #[arg(long = "kind", value_name = "CODE")]
    pub kinds: Vec<String>,
}

impl Options {
    /// Returns true if `--url` names this address, however it spells the host or ends the path.
    pub fn names(&self, other: &str) -> bool {
        let (Ok(own), Ok(other)) = (self.url.parse::<http::Uri>(), other.parse::<http::Uri>()) else {
            return false;
        };
        let places = |url: &http::Uri| {
            let (host, port) = (
                url.host().unwrap_or_default(),
                url.port_u16().unwrap_or(if url.scheme_str() == Some("https") { 443 } else { 80 }),
            );
            let resolved =
                (host, port).to_socket_addrs().into_iter().flatten().map(|address| address.to_string());
            BTreeSet::from_iter(resolved.chain([format!("{}:{port}", host.to_lowercase())]))
        };
        own.path().trim_end_matches('/') == other.path().trim_end_matches('/')
            && !places(&own).is_disjoint(&places(&other))
    }
}

/// One kind's part of the protocol.
struct Trial {
    kind: String,
    id: String,
    lines: Vec<String>,
    /// The verdict, which is `None` while the answer is awaited.
    passed: Option<bool>,
}

impl Trial {
    fn end(&mut self, passed: bool, text: &str) {
        self.lines.push(format!(
            "Итог: {}. {}",
            if passed { "пройдено" } else { "НЕ ПРОЙДЕНО" },
            xml::one_line(text, 500)
        ));
        self.passed = Some(passed);
    }

    fn keep(&mut self, folder: &Path, (what, ending): (&str, &str), bytes: &[u8]) -> Result<()> {
        let name = format!("{}.{ending}", self.kind);
        self.lines.push(format!(
            "{what}: {:.0}, файл {name}, SHA-256 {}",
            Timestamp::now(),
            fingerprint(bytes)
        ));
        std::fs::write(folder.join(&name), bytes).context(name)
    }
}

impl Connector {
    /// Returns the numbers of kinds that passed and that were tried.
    pub async fn accept(&self, options: &Options) -> Result<(usize, usize)> {
        let folder = &options.into;
        ensure!(!folder.exists(), "{} exists already", folder.display());
        let (certificate, kinds) = (self.signer.certificate(&self.key).await?, self.kinds.current());
        let is_named = |kind: &Kind, code: &String| kind.code() == code || kind.module() == code;
        for code in &options.kinds {
            ensure!(
                kinds.iter().any(|kind| kind.can_request() && is_named(kind, code)),
                "--kind: there is no request {code}"
            );
        }
        let is_chosen =
            |kind: &Kind| options.kinds.is_empty() || options.kinds.iter().any(|code| is_named(kind, code));
        std::fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
        let (began, mut trials, mut unofficial) = (Timestamp::now(), Vec::new(), 0);
        for kind in kinds.iter().filter(|kind| {
            is_chosen(kind) && kind.can_request() && !self.smev.folders.contains_key(kind.code())
        }) {
            let about =
                MessageInfo { id: ids::fresh(Timestamp::now(), true), now: Timestamp::now(), test: true };
            let schema = match kind.has_schema() {
                Ok(true) if kind.bundles_schema() => "НЕ ГОСУДАРСТВЕННЫЙ формат: схема из модуля",
                Ok(true) => "схема установлена",
                _ => "схема НЕ УСТАНОВЛЕНА",
            };
            unofficial += usize::from(kind.bundles_schema() || !kind.has_schema().unwrap_or(false));
            let lines = vec![
                format!("Формат: {} ({schema})", kind.namespace()),
                format!("Идентификатор сообщения: {}", about.id),
            ];
            let mut trial = Trial { kind: kind.code().to_owned(), id: about.id.clone(), lines, passed: None };
            match self.sample(kind, &about, options).await {
                Err(Stop::Later(Transient(why)) | Stop::Reject(why) | Stop::Operator(why)) => {
                    trial.end(false, &why)
                }
                Ok(envelope) => {
                    trial.keep(folder, ("Запрос", "request.xml"), &envelope)?;
                    match self.send("SendRequest", &about.id, envelope).await {
                        Ok(Receipt::Taken) => {}
                        Ok(Receipt::Fault(fault, _)) => trial.end(false, &fault.describe()),
                        Err(why) => trial.end(false, &why.0),
                    }
                }
            }
            trials.push(trial);
        }
        let (until, mut problem) =
            (Instant::now() + Duration::from_secs(options.wait_seconds), String::new());
        while Instant::now() < until && trials.iter().any(|trial| trial.passed.is_none()) {
            let mut taken = self.take_answer(Queue::Responses, &mut trials, folder).await;
            if matches!(taken, Ok(false)) && self.smev.has_statuses() {
                taken = self.take_answer(Queue::Statuses, &mut trials, folder).await;
            }
            match taken {
                Ok(true) => continue,
                Ok(false) => {}
                Err(error) => problem = format!("Последняя ошибка: {error:#}"),
            }
            tokio::time::sleep(Duration::from_millis(self.smev.poll_ms)).await;
        }
        trials
            .iter_mut()
            .filter(|trial| trial.passed.is_none())
            .for_each(|trial| trial.end(false, &format!("Ответ не пришёл. {problem}")));
        let passed = trials.iter().filter(|trial| trial.passed == Some(true)).count();
        let failed = Vec::from_iter(
            trials.iter().filter(|trial| trial.passed != Some(true)).map(|trial| trial.kind.as_str()),
        );
        let holder = okno_pki::subject_attributes(&certificate);
        let [name, ogrn] = ["2.5.4.3", "1.2.643.100.1"].map(|oid| holder.get(oid).map_or("", String::as_str));
        let mut text = format!(
            "ПРОТОКОЛ проверки видов сведений\n\nУчастник: {name}, ОГРН {ogrn}\nНачало: {began:.0}\nОкончание: {:.0}\nАдрес: {}\nПрограмма: okno-smev {}\n\
             Сертификат системы, SHA-256: {}\nПройдено: {passed} из {}. Не пройдены: {}\nНе проверено по государственной схеме: {unofficial}\n\
             Все запросы помечены как тестовые. Входящие запросы и вложения ответов не проверялись.\n",
            Timestamp::now(),
            options.url,
            env!("CARGO_PKG_VERSION"),
            fingerprint(&certificate),
            trials.len(),
            if failed.is_empty() { "нет".to_owned() } else { failed.join(", ") }
        );
        trials
            .iter()
            .for_each(|trial| text += &format!("\n{}\n  {}\n", trial.kind, trial.lines.join("\n  ")));
        std::fs::write(folder.join("protocol.txt"), text + "\nПроверку провёл: ______________________\n")?;
        Ok((passed, trials.len()))
    }

    async fn sample(
        &self,
        kind: &Kind,
        about: &MessageInfo,
        options: &Options,
    ) -> Result<bytes::Bytes, Stop> {
        let (fields, mut extras) = (kind.sample(), Extras::default());
        if kind.needs_personal_signature() {
            let key = options.official_key.as_ref().ok_or_else(|| {
                Stop::Operator("Нужна подпись сотрудника: укажите --official-key".to_owned())
            })?;
            extras.content =
                kind.request(&fields, about).map_err(|error| Stop::Operator(error.in_russian()))?;
            let info = xml::parse(extras.content.as_bytes())
                .and_then(|document| crate::dsig::signed_info(document.root_element()));
            let info = info.map_err(|why| Stop::Operator(why.0))?;
            extras.signature = crate::dsig::signature(
                &info,
                &self.signer.sign_raw(key, info.as_bytes()).await?,
                &self.signer.certificate(key).await?,
            );
        }
        self.build(about, kind, (&fields, &extras), &[]).await
    }

    /// Fetches one message, and returns true if there was one. Somebody else's is not acknowledged, so SMEV delivers it again.
    async fn take_answer(&self, queue: Queue, trials: &mut [Trial], folder: &Path) -> Result<bool> {
        let reply = self.call(&self.smev.writer().get(queue, Timestamp::now())).await?;
        let parts = soap::parts(&reply)?;
        let document = xml::parse(&parts.envelope)?;
        let answer =
            received::body(&document, queue.operation())?.map_err(|fault| Transient(fault.describe()))?;
        let Some(signed) = Signed::of_queue(answer, queue)? else { return Ok(false) };
        let Some(trial) = trials.iter_mut().find(|trial| trial.id.eq_ignore_ascii_case(&signed.original()))
        else {
            return Ok(false);
        };
        let (id, by) = match self.verify(signed, || ()).await? {
            Authenticity::Genuine(verified) => (signed.id(), verified.name),
            Authenticity::Undecided { why, .. } | Authenticity::Forged(why) => {
                if trial.passed.is_none() {
                    trial.keep(folder, ("Ответ", "response"), &reply.body)?;
                    trial.end(false, &format!("Подпись ответа не принята: {}", why.0));
                }
                return Ok(false);
            }
        };
        match self.interpret(
            VerifiedMessage { reply: &reply, parts: &parts, signed, id: &id, by: &by },
            &trial.kind,
        ) {
            _ if trial.passed.is_some() => {}
            Ok((AnswerEffect::Progress, _)) => {}
            read => {
                trial.keep(folder, ("Ответ", "response"), &reply.body)?;
                trial.lines.push(format!("Подпись ответа верна: {by}"));
                if signed
                    .element
                    .descendants()
                    .any(|node| node.tag_name().name().ends_with("AttachmentHeader"))
                {
                    trial.lines.push("Вложения ответа и их подписи НЕ ПРОВЕРЯЛИСЬ".to_owned());
                }
                let (effect, text) = read.map_or_else(
                    |why| (AnswerEffect::Reject, why),
                    |(effect, answer)| (effect, answer.summary),
                );
                trial.end(effect == AnswerEffect::Complete, &text);
            }
        }
        if !id.is_empty() {
            self.acknowledge(&id, true).await?;
        }
        Ok(true)
    }
}
