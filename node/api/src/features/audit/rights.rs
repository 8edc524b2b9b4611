//! Reports the rights of every person, device and granted certificate.

use super::{Inquiry, PAGE, Permits};
use crate::{call::NodeRead, failure::Result, features::access, wire::timestamp};
use okno_domain::account::Account;
use okno_proto::v1;
use okno_storage::error::StorageError;
use std::collections::BTreeMap;

const DAY_MS: i64 = 24 * 3_600 * 1_000;
/// The number of accounts or channels that are read at once.
const BATCH: usize = 1_000;

/// The holders of rights by principal, each with the time since which its open account has been unused.
#[derive(Default)]
struct Holders(BTreeMap<String, (v1::HolderRights, Option<i64>)>);

impl Holders {
    fn entry(&mut self, kind: &str, id: &str) -> &mut (v1::HolderRights, Option<i64>) {
        self.0.entry(format!("{kind}/{id}")).or_insert_with_key(|principal| {
            (
                v1::HolderRights {
                    principal: principal.clone(),
                    account: "none".into(),
                    ..Default::default()
                },
                None,
            )
        })
    }

    fn add_account(&mut self, account: &Account) {
        let Some((holder, id)) = account.holder() else { return };
        let (rights, idle_since) = self.entry(holder.name(), id);
        rights.account = if account.is_open() { "open" } else { "closed" }.into();
        rights.second_factor = account.is_open() && account.head().second_factor;
        rights.used_at = account.last_used_ms().and_then(timestamp);
        *idle_since = account.is_open().then(|| account.last_used_ms().unwrap_or(account.head().opened_ms));
    }
}

pub(super) async fn list(
    call: NodeRead,
    permits: Permits,
    message: v1::ListRightsRequest,
) -> Result<v1::ListRightsResponse> {
    // `Inquiry::run` passes the barrier.
    let call = call.before_barrier();
    let filter = message.unused_days.to_be_bytes();
    let page = call.page(message.page_size, PAGE, &filter, &message.page_token)?;
    let meta = call.read_meta();
    let work =
        |inquiry: &mut Inquiry| inquiry.holders().map_err(|error| inquiry.backend.storage_failure(error));
    let (holders, _) = Inquiry::run(call, &permits, message.read.as_ref(), work).await?;
    let before = call.wall_ms() - i64::from(message.unused_days) * DAY_MS;
    let wanted = holders.0.into_values().filter_map(|(rights, idle_since)| {
        (message.unused_days == 0 || idle_since.is_some_and(|since| since <= before)).then_some(rights)
    });
    let (holders, next_page_token) = call.page_by_text(&page, &filter, wanted, |one| &one.principal);
    let mode = access::convert::mode(call.query.world().directory.is_strict());
    Ok(v1::ListRightsResponse { meta, holders, next_page_token, mode: mode.into() })
}

impl Inquiry {
    fn holders(&self) -> Result<Holders, StorageError> {
        let (query, mut holders) = (&self.backend.query, Holders::default());
        let world = query.world();
        let directory = &world.directory;
        for person in directory.people() {
            let (rights, _) = holders.entry("operator", &person.id);
            (rights.name, rights.role) = (person.name.clone(), person.role.name().to_owned());
            rights.offices.clone_from(&person.offices);
        }
        for office in directory.offices() {
            let workstations =
                directory.windows(&office.code).map(|window| ("workstation", &window.workstation));
            for (kind, id) in office.kiosks.iter().map(|kiosk| ("kiosk", kiosk)).chain(workstations) {
                if !id.is_empty() {
                    holders.entry(kind, id).0.offices.push(office.code.clone());
                }
            }
        }
        for grant in directory.grants().map(access::convert::grant) {
            let (rights, _) = holders.entry(&grant.kind, &grant.id);
            if rights.offices.is_empty() {
                rights.offices.clone_from(&grant.offices);
            }
            rights.grant = Some(grant);
        }
        let mut after = None;
        loop {
            let found = query.accounts(None, after.as_deref(), BATCH)?;
            found.accounts.iter().for_each(|account| holders.add_account(account));
            after = found.next;
            if after.is_none() {
                break;
            }
        }
        let snapshot = query.snapshot()?;
        loop {
            let codes = snapshot.channels(after.as_deref(), BATCH)?;
            for code in &codes {
                for connector in
                    snapshot.channel_head(code)?.iter().flat_map(|head| &head.settings.connectors)
                {
                    holders.entry("connector", connector).0.channels.push(code.clone());
                }
            }
            if codes.len() < BATCH {
                return Ok(holders);
            }
            after = codes.last().cloned();
        }
    }
}
