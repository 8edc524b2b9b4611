//! Handlers of `okno.v1.NoticeService`, which notifies applicants by e-mail, SMS and telephone (R-C18).

pub(crate) mod convert;

use self::convert::SentText;
use crate::{
    backend::{Backend, unexpected_reply},
    call::{NodeWrite, ReadCall, WriteCall},
    failure::{Failure, Result},
    lookup::case_ref,
    rpc::Routes,
};
use okno_domain::{
    case::{
        self, Case,
        notices::{Addresses, DeliveryReport, NOTICES_MAX, Notice, NoticeStatus},
    },
    catalogue::{self, Catalogue},
    entity::{EntityRef, Kind},
    notice::Rules,
    typed,
};
use okno_proto::v1::{self};
use std::{collections::BTreeSet, sync::Arc};

/// The maximum size in bytes of a pasted address, which may include a display name.
const ADDRESS_BYTES_MAX: usize = 1_024;

impl Backend {
    /// Returns the subject and text of a sent notice, as the connector reported them.
    fn sent_text(&self, notice: &Notice) -> Result<SentText> {
        let sent = notice.fate == NoticeStatus::Sent || notice.report == DeliveryReport::Undelivered;
        let answer = notice.answer.as_ref().filter(|_| sent && !notice.forgotten);
        let bytes = answer.map(|body| self.body_bytes(body)).transpose()?.flatten();
        Ok(bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default())
    }

    fn missing_channels(&self, rules: &Rules) -> Result<Vec<String>> {
        let mut missing = Vec::new();
        for code in rules.routes.values().map(|route| &route.channel).collect::<BTreeSet<_>>() {
            if self.channel_head(code)?.is_none() {
                missing.push(code.clone());
            }
        }
        Ok(missing)
    }
}

/// Registers the handlers of `okno.v1.NoticeService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().write(choose_notices).unary(list_case_notices).unary(get_notice_rules);
    routes.online().write(load_notice_rules);
}

async fn choose_notices(
    call: WriteCall,
    message: v1::ChooseNoticesRequest,
) -> Result<v1::ChooseNoticesResponse> {
    let target = case_ref(&message.case_id)?;
    for (field, text) in [("email", &message.email), ("phone", &message.phone), ("call", &message.call)] {
        if text.len() > ADDRESS_BYTES_MAX {
            return Err(Failure::field(field, "слишком длинно", "expected at most 1,024 bytes"));
        }
    }
    let to = Addresses {
        email: typed::email(&message.email),
        phone: message.phone.trim().to_owned(),
        call: message.call.trim().to_owned(),
        party: message.party_id,
    };
    let command = case::Command::ChooseNotices(Box::new(to));
    let (_, meta) = call.command_to::<Case>(target, command).await?;
    Ok(v1::ChooseNoticesResponse { meta })
}

async fn list_case_notices(
    call: ReadCall,
    message: v1::ListCaseNoticesRequest,
) -> Result<v1::ListCaseNoticesResponse> {
    let id = case_ref(&message.case_id)?.id;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&id)?;
    let case = &read.value;
    let notices = case.notices().map(|notice| Ok(convert::notice(&id, notice, call.sent_text(notice)?)));
    Ok(v1::ListCaseNoticesResponse {
        meta: call.read_meta_at(read.applied_index),
        choice: case.choice().map(|choice| convert::choice(case, choice)),
        choices: case.choices().into_iter().map(|choice| convert::choice(case, choice)).collect(),
        notices: notices.collect::<Result<_>>()?,
        ways: convert::contact_methods(call.query.world().catalogue.notice_rules()),
        full: case.notices().any(|notice| notice.number >= NOTICES_MAX),
    })
}

async fn load_notice_rules(
    call: NodeWrite,
    message: v1::LoadNoticeRulesRequest,
) -> Result<v1::LoadNoticeRulesResponse> {
    call.read_barrier(None).await?;
    call.expect_administrator()?;
    let rules = Arc::new(Rules::read(&message.text).map_err(Failure::Refused)?);
    // The leader may run the previous release, which does not support notices by telephone.
    call.require_level(rules.level()).await?;
    let to_check = Arc::clone(&rules);
    let examples = call.run_template(move || convert::examples(&to_check)).await??;
    let missing_channels = call.missing_channels(&rules)?;
    if message.dry_run {
        return Ok(v1::LoadNoticeRulesResponse { meta: None, changed: false, examples, missing_channels });
    }
    let target = EntityRef { kind: Kind::Catalogue, id: catalogue::ENTITY_ID.to_owned() };
    let command = catalogue::Command::LoadNotices(rules);
    match call.command_to::<Catalogue>(target, command).await? {
        (catalogue::Reply::Loaded { changed, .. }, meta) => {
            Ok(v1::LoadNoticeRulesResponse { meta, changed: changed > 0, examples, missing_channels })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn get_notice_rules(
    call: ReadCall,
    message: v1::GetNoticeRulesRequest,
) -> Result<v1::GetNoticeRulesResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let rules = world.catalogue.notice_rules();
    let text = rules.filter(|_| message.with_text).map(|rules| rules.source.clone());
    Ok(v1::GetNoticeRulesResponse {
        meta,
        ways: convert::contact_methods(rules),
        text: text.unwrap_or_default(),
    })
}
