//! The directory's retention terms and its settings for personal data.

use super::{Directory, Event, Part, limit};
use crate::{
    entity::{Context, Refusal},
    refusal::{RETENTION_UNCONFIRMED, refuse},
    retention::{Policy, RecordClass, RetentionRule, Settings},
};
use std::sync::Arc;

/// The maximum number of retention rules, which is more than two for each service of a large region.
const RULES_MAX: usize = 10_000;
pub(super) const GENERATION_PART: &str = "privacy:generation";
pub(super) const SETTINGS_PART: &str = "privacy:settings";

impl Directory {
    pub fn privacy(&self) -> &Policy {
        &self.privacy
    }

    pub(super) fn put_retention(
        &self,
        rule: &RetentionRule,
        confirmed: bool,
        context: &Context<'_>,
    ) -> Result<Vec<Event>, Refusal> {
        self.privacy.check(rule, context.catalogue)?;
        let existing = self.privacy.rule(rule.class, &rule.scope);
        let generation = context.fence.generation;
        let resumes = rule.period.is_some() && self.privacy.generation != Some(generation);
        let mut events = Vec::from_iter(resumes.then_some(Event::TermsConfirmed { generation }));
        if existing.and_then(|existing| existing.period) == rule.period {
            return Ok(events);
        }
        if let Some(short) = rule.period.filter(|period| period.is_short(rule.class) && !confirmed) {
            return Err(refuse(RETENTION_UNCONFIRMED)
                .with("term", format!("{} is unusually short", short.text(false))));
        }
        limit("retention terms", self.privacy.rules().count(), RULES_MAX, existing.is_some())?;
        events.push(Event::RetentionPut(Arc::new(rule.clone())));
        Ok(events)
    }

    pub(super) fn put_privacy_settings(&self, settings: &Settings) -> Result<Vec<Event>, Refusal> {
        settings.check()?;
        let event = || Event::PrivacySettingsPut(Arc::new(settings.clone()));
        Ok(self.unless_same(self.privacy.settings.as_deref(), settings, event))
    }

    /// Returns the part named `retention:<key>`.
    pub(super) fn retention_part(&self, key: &str) -> Option<Part> {
        let (class, scope) = key.split_once(':')?;
        self.privacy.rule(RecordClass::parse(class)?, scope).cloned().map(Part::Retention)
    }
}
