//! The keys that spare a search the names of a whole office, and a list the cases of the whole region.

use super::{KeyDay, Row, Table, case_by_name, case_by_office_prefix, last_time};
use crate::people::NameKey;
use std::collections::BTreeSet;

/// The office under which names and telephones are listed once more for the region. No office has this code.
pub const ALL_OFFICES: &str = "*";
const FRAGMENT_LETTERS: usize = 8;
/// The number of an applicant's fragments above which their names are listed whole.
const FRAGMENTS_MAX: usize = 32;

fn fragment(office: &str, text: &str, skipped: usize) -> Vec<u8> {
    [
        case_by_office_prefix(office),
        String::from_iter(text.chars().skip(skipped).take(FRAGMENT_LETTERS)).into_bytes(),
    ]
    .concat()
}

/// Builds an applicant's [`Table::CaseByFragment`] rows: office ‖ the letters from every second position of a name on ‖ applicant.
/// Long names, and those in an office that only holds the paper, get a zero byte and their [`Table::CaseByName`] key instead.
pub fn case_by_fragments(office: &str, is_own: bool, names: &[NameKey], applicant: u8) -> Vec<Row> {
    let parts = || names.iter().flatten().map(|part| (part, part.chars().count()));
    let fragments = parts().flat_map(|(part, letters)| {
        (0..letters.saturating_sub(1)).step_by(2).map(move |at| fragment(office, part, at))
    });
    let mut keys = BTreeSet::from_iter(fragments.map(|key| [key, vec![0, applicant]].concat()));
    if !is_own
        || keys.len() > FRAGMENTS_MAX
        || parts().any(|(_, letters)| letters >= crate::typed::NAME_KEY_MAX)
    {
        keys = names
            .iter()
            .map(|name| [vec![0], case_by_name(office, name, 0, applicant).key].concat())
            .collect();
    }
    keys.into_iter().map(|key| Row { table: Table::CaseByFragment, key }).collect()
}

/// Returns two prefixes, one of which every name with this word inside has. The word needs three letters.
pub fn fragment_prefixes(office: &str, word: &str) -> [Vec<u8>; 2] {
    [0, 1].map(|skipped| fragment(office, word, skipped))
}

pub fn whole_names_prefix(office: &str) -> Vec<u8> {
    [vec![0], case_by_office_prefix(office)].concat()
}

/// Extracts the opening time from a [`Table::CaseByName`] or [`Table::CaseByPhone`] key without its entity suffix.
pub fn opened_in(key: &[u8]) -> Option<i64> {
    Some(!last_time(key.split_last()?.1)?)
}

/// Builds a [`Table::CaseAtAuthority`] row. Use [`case_by_office_prefix`] for a service's prefix.
pub fn case_at_authority(service: &str, due: KeyDay, opened_ms: i64) -> Row {
    Row {
        table: Table::CaseAtAuthority,
        key: [&case_by_office_prefix(service)[..], &due.0, &opened_ms.to_be_bytes()].concat(),
    }
}
