//! Lists the records of a case, a person or a caller.

use super::{Inquiry, PAGE, Permits, audit_case, describe, period_ms, short, timestamp};
use crate::{
    call::NodeCall,
    case_numbers::NamedCase,
    failure::{Failure, Result},
};
use okno_domain::{
    people::{NameQuery, applicant_key},
    typed,
};
use okno_infra::security_log::{
    Action, Record,
    trail::{Filter, Position},
};
use okno_proto::v1;
use okno_runtime::CaseFilter;
use prost::Message;
use std::{
    collections::{BTreeSet, HashMap},
    ops::ControlFlow,
    time::Instant,
};

/// A page ends early once its records name this many cases, each of which is loaded for its number.
const CASES_PER_PAGE: usize = 2_000;
/// The maximum number of one person's cases that an inquiry covers.
const CASES_PER_PERSON: usize = 1_000;
/// The number of files beyond which an inquiry covers no further case's files.
const FILES_MAX: usize = 2_000;

pub(super) async fn list(
    call: NodeCall,
    permits: Permits,
    mut message: v1::ListAuditRecordsRequest,
) -> Result<v1::ListAuditRecordsResponse> {
    let (token, size) = (std::mem::take(&mut message.page_token), std::mem::take(&mut message.page_size));
    let canonical = message.encode_to_vec();
    let page = call.page(size, PAGE, &canonical, &token)?;
    let mut filter = Filter {
        actions: actions(&message.actions)?,
        time_ms: Some(period_ms(message.period.as_ref())?),
        before: page.after.as_deref().map(position_from).transpose()?,
        ..Filter::default()
    };
    let (meta, audit) = (call.read_meta(), call.context.audit.clone());
    let work = move |inquiry: &mut Inquiry| {
        filter.principal = inquiry.principal(&message.principal)?;
        let (case, person) = (short("case", &message.case)?, short("person", &message.person)?);
        if !person.is_empty() {
            let hashes = inquiry.backend.search_hashes(person);
            audit.note_search(hashes.clone());
            filter.keys = Some(inquiry.cases_of_person(person)?.into_iter().chain(hashes).collect());
        }
        if !case.is_empty() {
            let id = inquiry.case_id(case)?;
            let matches = filter.keys.as_ref().is_none_or(|keys| keys.contains(&id));
            filter.keys = Some(matches.then_some(id).into_iter().collect());
        }
        if let Some(keys) = &mut filter.keys {
            let files = inquiry.files_of(keys)?;
            keys.extend(files);
        }
        inquiry.page(&filter, page.size)
    };
    let ((records, next), warnings) = Inquiry::run(&call, &permits, None, work).await?;
    let next = next.map(|next| call.next_page(&canonical, &position_bytes(next)));
    Ok(v1::ListAuditRecordsResponse { meta, records, next_page_token: next.unwrap_or_default(), warnings })
}

fn actions(names: &[String]) -> Result<Vec<Action>> {
    let parse = |name: &String| {
        Action::parse(&name.trim().to_lowercase().replace('-', "_")).ok_or_else(|| {
            let known = Action::ALL.map(Action::name).join(", ");
            Failure::field(
                "actions",
                &format!("ожидается одно из: {known}"),
                &format!("expected one of {known}"),
            )
        })
    };
    Ok(names.iter().map(parse).collect::<Result<BTreeSet<_>, _>>()?.into_iter().collect())
}

fn position_bytes(position: Position) -> Vec<u8> {
    [position.time_ms, position.node, position.sequence].map(u64::to_be_bytes).concat()
}

fn position_from(bytes: &[u8]) -> Result<Position> {
    let mut numbers = bytes.chunks(8).map(|chunk| chunk.try_into().ok().map(u64::from_be_bytes));
    let mut next = || numbers.next().flatten().ok_or_else(Failure::page_token_stale);
    Ok(Position { time_ms: next()?, node: next()?, sequence: next()? })
}

impl Inquiry {
    fn ids(&self, filter: &CaseFilter, limit: usize) -> Result<Vec<String>> {
        let found = self.backend.query.list_cases(filter, None, limit);
        let found = found.map_err(|error| self.backend.storage_failure(error))?;
        Ok(found.cases.iter().map(|case| case.value.id().to_owned()).collect())
    }

    /// Returns the id of the case that `text` names by id or number.
    fn case_id(&self, text: &str) -> Result<String> {
        match self.backend.named_case("case", text, |_| false)? {
            NamedCase::Id(id) | NamedCase::Erased(id) => Ok(id),
            NamedCase::Unknown => {
                Err(Failure::field("case", "дела с таким номером нет", "no case has this number"))
            }
        }
    }

    /// Returns the cases, in all offices, of the person whose number, telephone or name is `text`.
    fn cases_of_person(&mut self, text: &str) -> Result<BTreeSet<String>> {
        let world = self.backend.query.world();
        let offices = || world.directory.offices().map(|office| office.code.clone());
        // The wider filters read every name of every office, so they are used only if the others find nobody.
        let (mut filters, mut wider) = (Vec::new(), Vec::new());
        if text.contains(char::is_numeric) {
            let numbers =
                std::iter::once(typed::applicant_number(text)).chain(typed::applicant_numbers(text));
            filters.extend(numbers.filter_map(|number| applicant_key(&number)).map(CaseFilter::Applicant));
            if let Some(phone) = typed::phone_key(&typed::phone(text)) {
                filters.extend(
                    world
                        .directory
                        .index_offices()
                        .into_iter()
                        .map(|office| CaseFilter::Phone { office, phone: phone.clone() }),
                );
            }
        } else if let Some(name) = NameQuery::parse(text) {
            filters.extend(
                world
                    .directory
                    .index_offices()
                    .into_iter()
                    .map(|office| CaseFilter::Name { office, name: name.clone() }),
            );
            wider.extend(
                offices().map(|office| CaseFilter::Name { office, name: name.clone().in_any_part() }),
            );
        } else {
            let english = "expected a name, a telephone number, СНИЛС or a document's number";
            return Err(Failure::field(
                "person",
                "ожидается фамилия, телефон, СНИЛС или номер документа",
                english,
            ));
        }
        let mut cases = BTreeSet::new();
        for (at, filter) in filters.iter().chain(&wider).enumerate() {
            if at == filters.len() && !cases.is_empty() {
                break;
            }
            cases.extend(self.ids(filter, CASES_PER_PERSON)?);
            if cases.len() >= CASES_PER_PERSON || Instant::now() >= self.scan_until {
                self.partial = true;
                break;
            }
        }
        if cases.is_empty() {
            self.notices.push(self.language.t(
                "Дела такого человека не найдены. Сверьте номер; имя вводите начиная с фамилии.",
                "No case of such a person was found. Check the number, or type the last name first.",
            ));
        }
        Ok(cases)
    }

    /// Returns the keys under which reads of the scans and printed forms of `cases` are recorded.
    fn files_of(&mut self, cases: &[String]) -> Result<BTreeSet<String>> {
        let mut files = BTreeSet::new();
        for id in cases {
            if files.len() >= FILES_MAX {
                self.partial = true;
                break;
            }
            let Some(case) = self.case(id)? else { continue };
            let printed = case.prints().flat_map(|print| print.signed.iter().chain([&print.sheet.file]));
            let all = case.scans().flat_map(|scan| scan.referenced()).chain(printed);
            files.extend(all.map(|file| file.id.entity().to_string()));
        }
        Ok(files)
    }

    /// Returns a page of records, and the position after which the next page starts.
    fn page(&mut self, filter: &Filter, size: usize) -> Result<(Vec<v1::AuditRecord>, Option<Position>)> {
        let (mut found, mut cases, mut more) = (Vec::<Record>::new(), 0, false);
        if filter.keys.as_ref().is_none_or(|keys| !keys.is_empty()) {
            self.scan_with_denials(filter, size + 1, |record| {
                more = found.len() == size || cases >= CASES_PER_PAGE;
                if more {
                    return ControlFlow::Break(());
                }
                cases += record.event.cases.len();
                found.push(record);
                ControlFlow::Continue(())
            })?;
        }
        let last = found.last().filter(|_| more);
        let next =
            last.map(|last| Position { time_ms: last.time_ms, node: last.node, sequence: last.sequence });
        let (world, mut known) = (self.backend.query.world(), HashMap::new());
        let wanted: BTreeSet<&String> = filter.keys.iter().flatten().collect();
        let mut records = Vec::new();
        for Record { node, sequence, time_ms, mut event } in found {
            // The cases that the inquiry is about come first.
            event.cases.sort_by_key(|id| !wanted.contains(id));
            for id in &event.cases {
                if !known.contains_key(id) {
                    known.insert(id.clone(), audit_case(id, self.case(id)?.as_ref()));
                }
            }
            let principal = describe::principal(&event.principal).to_owned();
            records.push(v1::AuditRecord {
                node,
                sequence,
                at: timestamp(describe::happened_ms(&event).unwrap_or(time_ms)),
                action: event.action().name().to_owned(),
                principal_name: describe::name(&principal, &world.directory),
                description: describe::record(&event, &world.directory, self.language),
                cases: event.cases.iter().filter_map(|id| known.get(id).cloned()).collect(),
                principal,
                remote: describe::address(&event.remote),
                method: event.method,
                subject: event.subject,
                office: event.office,
            });
        }
        Ok((records, next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_and_typed_actions_are_read() {
        let position = Position { time_ms: 1, node: 2, sequence: 3 };
        assert_eq!(position_from(&position_bytes(position)), Ok(position));
        assert!(position_from(&[0; 23]).is_err());
        assert_eq!(actions(&[" Sign-In".into(), "sign_in".into()]), Ok(vec![Action::SignIn]));
        assert!(actions(&["opened".into()]).is_err());
    }
}
