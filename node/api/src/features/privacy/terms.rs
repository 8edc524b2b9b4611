//! Retention terms with their preview, and the settings.

use super::{Also, records::record_proto, scan_deadline};
use crate::{
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Language, Result},
    node_backend::NodeBackend,
};
use okno_domain::{
    catalogue::Catalogue,
    directory::{self, Command, Directory},
    entity::{EntityRef, Kind},
    privacy::{Period, Policy, RecordClass, RetentionRule, Settings, request::RequestKind},
    refusal::{RETENTION_UNCONFIRMED, refuse},
    time::DAY_MS,
    typed,
};
use okno_proto::v1;
use okno_runtime::{
    personal::{Record, scope_name},
    query::privacy::RetentionScan,
};
use std::{sync::Arc, time::Instant};

/// How far ahead a preview looks.
const SOON_MS: i64 = 30 * DAY_MS;
const EXAMPLES_MAX: usize = 20;

fn directory_ref() -> EntityRef {
    EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() }
}

fn term(rule: &RetentionRule, catalogue: &Catalogue, language: Language) -> v1::RetentionTerm {
    v1::RetentionTerm {
        kind: rule.class.name().to_owned(),
        scope: rule.scope.clone(),
        term: rule.period.map(|period| period.to_string()).unwrap_or_default(),
        term_text: rule.period.map(|period| period.text(language == Language::Russian)).unwrap_or_default(),
        scope_name: scope_name(catalogue, rule.class == RecordClass::Entry, &rule.scope),
    }
}

pub(super) fn request_kind(path: &str, name: &str) -> Result<RequestKind> {
    RequestKind::parse(name).ok_or_else(|| {
        let known = RequestKind::ALL.map(RequestKind::name).join(", ");
        Failure::field(path, &format!("ожидается одно из: {known}"), &format!("expected one of {known}"))
    })
}

impl NodeBackend {
    /// Reads a rule as people type it, and checks its scope.
    fn rule_from(&self, term: Option<v1::RetentionTerm>) -> Result<RetentionRule> {
        let (term, world) = (term.unwrap_or_default(), self.query.world());
        let class = RecordClass::parse(&term.kind).ok_or_else(|| {
            let known = RecordClass::ALL.map(RecordClass::name).join(", ");
            Failure::field(
                "kind",
                &format!("ожидается одно из: {known}"),
                &format!("expected one of {known}"),
            )
        })?;
        let period = (!term.term.trim().is_empty()).then(|| Period::parse(&term.term));
        let scope = term.scope.trim();
        let meant = match class {
            _ if scope.is_empty() => None,
            RecordClass::Entry => {
                typed::resolve(scope, world.catalogue.registers().map(|one| one.code.as_str()))
            }
            _ => typed::resolve(scope, world.catalogue.services().map(|one| one.code.as_str())),
        };
        let period = period.transpose().map_err(Failure::Refused)?;
        let rule = RetentionRule { class, scope: meant.unwrap_or(scope).to_owned(), period };
        world.directory.privacy().check(&rule, &world.catalogue).map_err(Failure::Refused)?;
        Ok(rule)
    }
}

impl Call {
    /// Counts the records that `rule` would erase earlier than the present terms do. With `first_only`, it stops at
    /// the first one that is due.
    fn preview_rule(
        &self,
        node: &NodeBackend,
        rule: &RetentionRule,
        first_only: bool,
    ) -> Result<v1::PreviewRetentionTermResponse> {
        let (world, now_ms, until) = (self.query.world(), self.wall_ms(), scan_deadline(&self.context));
        let (mut new, none) = (world.directory.privacy().clone(), Policy::default());
        // Paused terms erase nothing, and setting one resumes all of them.
        let resumes = rule.period.is_some() && new.is_paused(node.cluster.origin().0);
        let (old, classes) = match resumes {
            true => (&none, RecordClass::ALL.to_vec()),
            false => (world.directory.privacy(), vec![rule.class]),
        };
        new.put(&Arc::new(rule.clone()));
        let mut found = v1::PreviewRetentionTermResponse {
            meta: self.read_meta(),
            term: Some(term(rule, &world.catalogue, self.context.language)),
            short: rule.period.is_some_and(|period| period.is_short(rule.class)),
            ..Default::default()
        };
        let (mut scan, mut examples) = (RetentionScan::new(&new, &classes), Vec::new());
        self.blocking_read(|| {
            while new != *old && !scan.is_done() && (!first_only || found.due_now == 0) {
                if Instant::now() >= until {
                    found.partial = true;
                    break;
                }
                for record in scan.step(&self.query.snapshot()?, &new, now_ms + SOON_MS)? {
                    let due = new.is_over(record.age(), now_ms);
                    if old.is_over(record.age(), if due { now_ms } else { now_ms + SOON_MS }) {
                        continue;
                    }
                    match (due, record.suspended) {
                        (true, true) => found.held += 1,
                        (true, false) => {
                            found.due_now += 1;
                            examples.extend((examples.len() < EXAMPLES_MAX).then_some(record.entity));
                        }
                        (false, suspended) => found.due_soon += u64::from(!suspended),
                    }
                }
            }
            let examples = Record::load_all(&self.query.snapshot()?, examples)?;
            found.examples = examples.iter().map(|record| record_proto(record, &world.catalogue)).collect();
            Ok(())
        })?;
        found.needs_confirmation = found.short || found.partial || found.due_now > 0;
        Ok(found)
    }
}

pub(super) async fn get_policy(
    call: NodeRead,
    message: v1::GetPrivacyPolicyRequest,
) -> Result<v1::GetPrivacyPolicyResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Auditors).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let (policy, settings) = (world.directory.privacy(), world.directory.privacy().settings());
    let days = |kind: RequestKind| (kind.name().to_owned(), u32::from(settings.request_term(kind).days));
    Ok(v1::GetPrivacyPolicyResponse {
        meta,
        terms: policy.rules().map(|rule| term(rule, &world.catalogue, call.context.language)).collect(),
        paused: policy.is_paused(call.node.cluster.origin().0),
        settings: Some(v1::PrivacySettings {
            operator_name: settings.operator_name.clone(),
            operator_address: settings.operator_address.clone(),
            operator_inn: settings.operator_inn.clone(),
            processor: settings.processor.clone(),
            request_days: RequestKind::ALL.map(days).into(),
        }),
    })
}

pub(super) async fn put_settings(
    call: NodeWrite,
    message: v1::PutPrivacySettingsRequest,
) -> Result<v1::PutPrivacySettingsResponse> {
    call.read_barrier(None).await?;
    call.enter_privacy(Also::Nobody).await?;
    let given = message.settings.unwrap_or_default();
    let mut settings = Settings {
        operator_name: typed::line(&given.operator_name),
        operator_address: typed::line(&given.operator_address),
        operator_inn: typed::digits(given.operator_inn.trim()),
        processor: typed::line(&given.processor),
        ..Settings::default()
    };
    for (name, days) in &given.request_days {
        let (kind, days) = (request_kind("request_days", name)?, u16::try_from(*days).unwrap_or(u16::MAX));
        settings.request_days.extend((days != kind.default_term().days).then_some((kind, days)));
    }
    let command = Command::PutPrivacySettings(Box::new(settings));
    let (_, meta) = call.command_to::<Directory>(directory_ref(), command).await?;
    Ok(v1::PutPrivacySettingsResponse { meta })
}

pub(super) async fn preview(
    call: NodeRead,
    message: v1::PreviewRetentionTermRequest,
) -> Result<v1::PreviewRetentionTermResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.enter_privacy(Also::Nobody).await?;
    call.preview_rule(&call.node, &call.node.rule_from(message.term)?, false)
}

pub(super) async fn put(
    call: NodeWrite,
    message: v1::PutRetentionTermRequest,
) -> Result<v1::PutRetentionTermResponse> {
    call.read_barrier(None).await?;
    call.enter_privacy(Also::Nobody).await?;
    let rule = call.node.rule_from(message.term)?;
    // The directory refuses a short term itself, but only a scan shows what is due.
    if !message.confirmed {
        let found = call.preview_rule(&call.node, &rule, true)?;
        if found.due_now > 0 || found.partial {
            let details = if found.partial { "could not all be checked" } else { "would be erased at once" };
            return Err(Failure::Refused(refuse(RETENTION_UNCONFIRMED).with("records", details)));
        }
    }
    let command = Command::PutRetention { rule, confirmed: message.confirmed };
    let (_, meta) = call.command_to::<Directory>(directory_ref(), command).await?;
    Ok(v1::PutRetentionTermResponse { meta })
}
