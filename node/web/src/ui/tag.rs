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
    /// Returns the class that gives an element this colour.
    pub const fn class(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Good => "good",
            Self::Soon => "soon",
            Self::Late => "late",
            Self::Over => "needless",
        }
    }

    pub fn of(self, text: &str) -> Html {
        html! { span class={ "tag" @if self != Self::Plain { " " (self.class()) } } { (text) } }
    }

    /// Returns the colour of a case's state: green for a result, red for a refusal, amber where the case has stopped, and grey at its end.
    pub const fn for_case(state: CaseState, is_refused: bool, is_returned: bool) -> Self {
        match state {
            CaseState::Issued | CaseState::Withdrawn | CaseState::Archived => Self::Over,
            CaseState::Suspended | CaseState::Unclaimed => Self::Soon,
            _ if is_returned => Self::Soon,
            _ if is_refused => Self::Late,
            CaseState::ResultReceived | CaseState::ReadyForIssue => Self::Good,
            _ => Self::Plain,
        }
    }
}
