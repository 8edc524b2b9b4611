//! Determines the offices of workstations, kiosks and hall boards.
//!
//! A workstation belongs to the office of its window, and a kiosk to the offices that list it. A board belongs
//! to the offices that list it, or else to the office in its name: `board-<office>` or `board-<office>-<n>`.
//! Releases before feature level 9 did not bind boards, so a board may belong to no office.

use super::{Directory, Office};
use crate::holder::Holder;

fn is_named_for(board: &str, office: &str) -> bool {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let rest = board.strip_prefix("board-").and_then(|rest| rest.strip_prefix(office));
    rest.is_some_and(|rest| rest.is_empty() || rest.strip_prefix('-').is_some_and(is_number))
}

impl Directory {
    fn codes_where(&self, matches: impl Fn(&Office) -> bool) -> Vec<&str> {
        self.offices().filter(|office| matches(office)).map(|office| office.code.as_str()).collect()
    }

    fn offices_listing_board(&self, id: &str) -> Vec<&str> {
        self.codes_where(|office| office.boards.iter().any(|board| board == id))
    }

    /// Returns the codes of the offices that a person or device belongs to.
    pub fn offices_of(&self, holder: Holder, id: &str) -> Vec<&str> {
        match holder {
            Holder::Operator => {
                self.person(id).into_iter().flat_map(|person| &person.offices).map(String::as_str).collect()
            }
            Holder::Workstation => {
                self.window_of(id).map(|window| window.office.as_str()).into_iter().collect()
            }
            Holder::Kiosk => self.codes_where(|office| office.kiosks.iter().any(|kiosk| kiosk == id)),
            Holder::Board => match self.offices_listing_board(id) {
                listing if listing.is_empty() => self.codes_where(|office| is_named_for(id, &office.code)),
                listing => listing,
            },
        }
    }

    /// Returns the offices whose hall a board may display, or `None` if it may display any. Outside strict
    /// mode the board's name does not restrict this, because a released board displays the office that was
    /// chosen on it.
    pub fn halls_of_board(&self, id: &str) -> Option<Vec<&str>> {
        let offices = if self.is_strict() {
            self.offices_of(Holder::Board, id)
        } else {
            self.offices_listing_board(id)
        };
        Some(offices).filter(|offices| !offices.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    fn region(strict: bool) -> Directory {
        let mut directory = Directory::default();
        directory.root.strict = strict;
        for (code, boards) in
            [("north", vec![]), ("northern", vec![]), ("south", vec!["tv", "board-north-2"])]
        {
            let boards = boards.into_iter().map(str::to_owned).collect();
            let office = Office { code: code.into(), boards, ..Office::default() };
            directory.offices.insert(code.into(), Arc::new(office));
        }
        directory
    }

    #[test]
    fn a_board_belongs_to_the_office_that_lists_it_or_else_to_the_one_in_its_name() {
        let region = region(true);
        for (board, office) in [
            ("tv", Some("south")),
            ("board-north-2", Some("south")),
            ("board-north", Some("north")),
            ("board-north-1", Some("north")),
            ("board-northern-12", Some("northern")),
            ("board-north-east", None),
            ("hall", None),
        ] {
            assert_eq!(region.halls_of_board(board), office.map(|office| vec![office]), "{board}");
        }
    }

    #[test]
    fn after_an_upgrade_only_a_listed_board_is_limited_to_its_hall() {
        let region = region(false);
        assert_eq!(region.halls_of_board("board-north"), None);
        assert_eq!(region.offices_of(Holder::Board, "board-north"), ["north"]);
        assert_eq!(region.halls_of_board("tv"), Some(vec!["south"]));
    }
}
