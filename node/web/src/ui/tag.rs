//! Status tags. The colour only repeats what the text says.

use maud::{Html, html};
use okno_client::v1::CaseState;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tag {
    Plain,
    Good,
    Soon,
    Late,
    Over,
}

impl Tag {
    pub fn of(self, text: &str) -> Html {
        html! { span.tag.good[self == Self::Good].soon[self == Self::Soon].late[self == Self::Late].needless[self == Self::Over] { (text) } }
    }

    pub const fn for_case(state: CaseState) -> Self {
        match state {
            CaseState::ResultReceived | CaseState::ReadyForIssue => Self::Good,
            CaseState::Issued | CaseState::Withdrawn | CaseState::Archived => Self::Over,
            _ => Self::Plain,
        }
    }
}
