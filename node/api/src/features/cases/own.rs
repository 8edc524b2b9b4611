//! Lists the cases that a portal or connector reaches. Indexes propose cases, and [`Backend::visibility_of`] decides.

use super::{CASES_PAGE, cursor_bytes, cursor_from, filter_from, office_of, subject_of};
use crate::{
    access::grants::{Visibility, outside_rights},
    backend::Backend,
    call::ReadCall,
    failure::{Failure, Result},
};
use okno_domain::{
    case::{Case, copies::opener_key, ledger::List},
    level,
};
use okno_infra::identity::{Caller, Kind};
use okno_proto::v1;
use okno_runtime::{CaseFilter, ListCursor, query::Snapshot};
use okno_storage::error::StorageError;

/// The number of cases after which a page ends, even if it is short or empty.
const READ_MAX: usize = 2_000;

struct Listing<'a> {
    backend: &'a Backend,
    caller: &'a Caller,
    filter: Option<CaseFilter>,
    /// True if the list has only the cases that the caller has opened.
    only_own: bool,
}

impl Listing<'_> {
    /// Returns index ranges that together hold every case of the list.
    fn ranges(&self, snapshot: &Snapshot) -> Result<Vec<CaseFilter>, StorageError> {
        if self.only_own {
            return Ok(Vec::from_iter(
                opener_key(self.caller.kind.name(), &self.caller.id).map(CaseFilter::Applicant),
            ));
        }
        let (caller, directory) = (self.caller, self.backend.query.world().directory.clone());
        let (grant, wanted) = (outside_rights(caller, &directory), self.filter.as_ref().and_then(office_of));
        let is_indexed = directory.cases_level() >= level::LEDGERS;
        if !grant.map_or(caller.kind == Kind::Connector, |grant| grant.all_cases) {
            let mut channels = Vec::new();
            while caller.kind == Kind::Connector
                && let more = snapshot.channels(channels.last().map(String::as_str), READ_MAX)?
                && !more.is_empty()
            {
                channels.extend(more);
            }
            channels.retain(|channel| self.backend.query.channel_names(channel, &caller.id));
            if is_indexed || channels.is_empty() {
                let keys = channels.iter().map(|channel| List::Channel.key(channel));
                return Ok(keys
                    .chain(opener_key(caller.kind.name(), &caller.id))
                    .map(CaseFilter::Applicant)
                    .collect());
            }
        }
        let offices = directory.offices().map(|office| office.code.clone()).filter(|office| {
            wanted.is_none_or(|wanted| wanted == office)
                && grant.is_none_or(|grant| grant.covers_office(office))
        });
        Ok(match (&self.filter, grant.filter(|grant| is_indexed && !grant.services.is_empty())) {
            (Some(CaseFilter::State { state, .. }), limited)
                if limited.is_none() || !okno_runtime::office::CLOSED.contains(state) =>
            {
                offices.map(|office| CaseFilter::State { state: *state, office: Some(office) }).collect()
            }
            (_, Some(grant)) => {
                grant.services.iter().map(|code| CaseFilter::Applicant(List::Service.key(code))).collect()
            }
            _ => offices.map(CaseFilter::Office).collect(),
        })
    }

    fn row(&self, case: &Case) -> Option<v1::CaseSummary> {
        let (kind, id) = (self.caller.kind, &self.caller.id);
        if self.only_own && !case.is_opened_by(kind.name(), id) {
            return None;
        }
        let fits = self.filter.as_ref().and_then(office_of).is_none_or(|office| office == case.head().office)
            && !matches!(self.filter, Some(CaseFilter::State { state, .. }) if state != case.state());
        // As in a watch, a portal that no grant limits learns no foreign id.
        let in_scope = kind == Kind::Connector || case.is_opened_by(kind.name(), id);
        match self.backend.visibility_of(self.caller, case, in_scope) {
            Visibility::Shown if fits => Some(self.backend.outsider(self.caller)?.summary(case)),
            // A client that resynchronises must not take a blocked case for an erased one.
            Visibility::Blocked if matches!(self.filter, None | Some(CaseFilter::Number(_))) => {
                Some(v1::CaseSummary { case_id: case.id().to_owned(), ..Default::default() })
            }
            _ => None,
        }
    }

    /// Returns a page, and the position after it. That position never names a case that the page leaves out.
    fn page(
        &self,
        snapshot: &Snapshot,
        start: &ListCursor,
        size: usize,
    ) -> Result<(Vec<v1::CaseSummary>, Option<ListCursor>), StorageError> {
        if let Some(number @ CaseFilter::Number(_)) = &self.filter {
            let found = snapshot.list_cases(number, None, size)?.cases;
            return Ok((found.iter().filter_map(|read| self.row(&read.value)).collect(), None));
        }
        let (ranges, mut rows, mut after, mut read) = (self.ranges(snapshot)?, Vec::new(), start.clone(), 0);
        loop {
            let positions = snapshot.oldest_matches(&ranges, &after, size.max(read))?;
            if positions.is_empty() {
                return Ok((rows, None));
            }
            for position in positions {
                if read >= READ_MAX && position.key != after.key {
                    return Ok((rows, Some(ListCursor { entity: String::new(), ..position })));
                }
                rows.extend(
                    snapshot.entity::<Case>(&position.entity)?.and_then(|read| self.row(&read.value)),
                );
                (after, read) = (position, read + 1);
                if rows.len() == size {
                    return Ok((rows, Some(after)));
                }
            }
        }
    }
}

pub(super) async fn list(call: ReadCall, message: &v1::ListCasesRequest) -> Result<v1::ListCasesResponse> {
    let given = message.filter.as_ref().filter(|filter| filter.by.is_some());
    let (filter, canonical) = given.map(|given| filter_from(Some(given))).transpose()?.unzip();
    if !matches!(
        filter,
        None | Some(CaseFilter::Number(_) | CaseFilter::Office(_) | CaseFilter::State { .. })
    ) {
        return Err(Failure::field(
            "filter",
            "внешняя система отбирает дела только по number или office",
            "expected none, number or office: an outside system has no other filter",
        ));
    }
    let filter = filter.map(|own| call.before_barrier().resolve_filter(own));
    let only_own = message.only_own || filter.is_none() && call.before_barrier().earlier.list_only_own_cases;
    let mut binding =
        format!("{} {}", call.context().caller().principal, canonical.unwrap_or_default()).into_bytes();
    if message.only_own {
        binding.extend(b" own");
    }
    let page = call.page(message.page_size, CASES_PAGE, &binding, &message.page_token)?;
    let start = page.after.as_deref().map(cursor_from).transpose()?.unwrap_or_default();
    call.require_level(level::PARTIES).await?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let listing = Listing { backend: &call, caller: call.caller(), filter, only_own };
    if let Some(office) = listing.filter.as_ref().and_then(office_of) {
        call.expect_office(office).await?;
    }
    call.context.audit.access_granted();
    call.record_read(&listing.filter.as_ref().map_or("list own".to_owned(), subject_of))?;
    let meta = call.read_meta();
    let (cases, next) = call.blocking_read(|| listing.page(&call.query.snapshot()?, &start, page.size))?;
    let next_page_token = next.map(|next| call.next_page(&binding, &cursor_bytes(&next)));
    Ok(v1::ListCasesResponse {
        meta,
        cases,
        next_page_token: next_page_token.unwrap_or_default(),
        ..Default::default()
    })
}
