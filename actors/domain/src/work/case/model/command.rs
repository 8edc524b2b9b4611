//! What a command carries, whichever variant it is.

use crate::case::{Command, FormAnswers, Opening, Step, exchanges::RequestBody, ledger};

impl Command {
    /// Returns the command as it counts in an offline office, where nobody can check a payment.
    #[must_use]
    pub fn offline(mut self) -> Self {
        match &mut self {
            Self::RecordFee(record) => record.checked = false,
            Self::Ledger(own) => {
                if let ledger::Command::Pay(change) = &mut **own {
                    change.payment.checked = false;
                }
            }
            Self::Submit(submission) => submission.fee.iter_mut().for_each(|record| record.checked = false),
            _ => {}
        }
        self
    }

    /// Returns the opening of a command that may create its case.
    pub fn opening(&self) -> Option<&Opening> {
        match self {
            Self::Open(opening) => Some(opening),
            Self::Submit(submission) => Some(&submission.opening),
            _ => None,
        }
    }

    /// Returns the step that the command takes as its caller's own.
    pub fn step(&self) -> Option<&Step> {
        match self {
            Self::Advance { step } => Some(step),
            Self::Ledger(own) if let ledger::Command::Step { step, .. } = &**own => Some(step),
            _ => None,
        }
    }

    /// Returns the bodies of the requests that the command sends.
    pub(crate) fn bodies(&self) -> &[RequestBody] {
        match self {
            Self::Ask { bodies, .. } => bodies,
            Self::SendSet(dispatch) => &dispatch.bodies,
            Self::AskSigned(asked) => &asked.ask.bodies,
            Self::AskKinds(asked) => &asked.bodies,
            Self::Automate(own) if let crate::case::automation::Command::Accept(asked) = &**own => {
                &asked.bodies
            }
            _ => &[],
        }
    }

    /// Returns the answers that the command carries.
    pub fn answers(&self) -> Option<&FormAnswers> {
        match self {
            Self::Open(_) | Self::Submit(_) => self.opening()?.answers.as_ref(),
            Self::PutAnswers(answers) => Some(answers),
            Self::CorrectApplicants { refilled: Some(refilled), .. } => Some(&refilled.answers),
            _ => None,
        }
    }
}
