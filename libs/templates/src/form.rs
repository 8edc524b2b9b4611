//! The list of printed forms.

use crate::{Error, complaint, complex, examples, render_html};

macro_rules! forms {
    ($($Form:ident $code:literal $ru:literal $en:literal;)+) => {
        /// A kind of printed document.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Form {
            $(#[doc = $en] $Form,)+
        }

        impl Form {
            pub const ALL: &'static [Self] = &[$(Self::$Form,)+];

            /// Returns the form's code, as used in the API and in stored records.
            pub const fn code(self) -> &'static str {
                match self { $(Self::$Form => $code,)+ }
            }

            /// Returns the form's Russian and English names.
            pub const fn names(self) -> (&'static str, &'static str) {
                match self { $(Self::$Form => ($ru, $en),)+ }
            }

            /// Returns the default template shipped with this release.
            pub const fn shipped(self) -> &'static str {
                match self { $(Self::$Form => include_str!(concat!("../templates/", $code, ".html")),)+ }
            }
        }
    };
}

forms! {
    Ticket "ticket" "Талон очереди" "Queue ticket";
    Receipt "receipt" "Расписка о приёме" "Receipt of acceptance";
    Issue "issue" "Расписка о выдаче" "Receipt of issue";
    Application "application" "Заявление" "Application";
    Consent "consent" "Согласие на обработку персональных данных" "Consent to data processing";
    Consultation "consultation" "Памятка о консультации" "Consultation";
    TransferRegister "transfer-register" "Реестр передачи" "Transfer register";
    UnclaimedRegister "unclaimed-register" "Реестр невостребованных результатов" "Register of unclaimed results";
    PaperCopy "paper-copy" "Бумажный экземпляр электронного документа" "Paper copy of an electronic document";
    Refusal "refusal" "Уведомление об отказе" "Notice of refusal";
    Payment "payment" "Платёжный документ" "Payment document";
    Fee "fee" "Квитанция на оплату" "Payment slip for the fee";
    Refund "refund" "Заявление о возврате платы" "Application for a refund";
    ComplexReceipt "complex-receipt" "Комплексный запрос и расписка" "Complex request and receipt";
    ComplaintReceipt "complaint-receipt" "Расписка о приёме жалобы" "Acknowledgement of a complaint";
    ComplaintAnswer "complaint-answer" "Ответ на жалобу" "Answer to a complaint";
    Papers "papers" "Акт передачи документов" "Act of a move of papers";
    Withdrawal "withdrawal" "Заявление об отзыве" "Request to withdraw an application";
}

impl Form {
    pub fn parse(code: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|form| form.code() == code)
    }

    /// Returns true if the form is printed for one case, with [`crate::data::Case`] as its data.
    pub const fn is_of_case(self) -> bool {
        !matches!(
            self,
            Self::Ticket
                | Self::Consultation
                | Self::TransferRegister
                | Self::UnclaimedRegister
                | Self::Payment
                | Self::ComplexReceipt
                | Self::ComplaintReceipt
                | Self::ComplaintAnswer
        )
    }

    /// Renders the template `source` with sample data for this form.
    pub fn preview(self, source: &str) -> Result<String, Error> {
        match self {
            Self::Ticket => render_html(source, &examples::ticket()),
            Self::Consultation => render_html(source, &examples::consultation()),
            Self::TransferRegister | Self::UnclaimedRegister => render_html(source, &examples::register()),
            Self::Payment => render_html(source, &examples::payment()),
            Self::ComplexReceipt => render_html(source, &complex::example()),
            Self::ComplaintReceipt | Self::ComplaintAnswer => render_html(source, &complaint::example()),
            Self::Receipt
            | Self::Issue
            | Self::Application
            | Self::Consent
            | Self::PaperCopy
            | Self::Fee
            | Self::Refund
            | Self::Papers
            | Self::Withdrawal
            | Self::Refusal => render_html(source, &examples::case(self)),
        }
    }
}
