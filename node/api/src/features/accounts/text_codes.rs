//! Sign-in codes by text message (R-S2). They are the codes that confirm a visitor's number.

use crate::{
    backend::WriteRequest,
    call::Call,
    failure::{Failure, Result},
    node_backend::NodeBackend,
};
use okno_domain::{
    entity::RefusalClass,
    queue::{GuestCommand, Reply, guests::ACCOUNT_ADDRESS},
    refusal::PHONE_CODE_VOID,
};

/// One person's exchange of a code. The queue of the person's first office keeps it.
pub(super) struct TextCodes<'a> {
    pub call: &'a Call,
    pub request: &'a WriteRequest,
    pub person: &'a str,
    pub phone: &'a str,
}

impl TextCodes<'_> {
    async fn give(&self, command: GuestCommand) -> Result<Reply> {
        let node = NodeBackend::of(self.call).ok_or_else(crate::platform::link_needed)?;
        let world = node.query.world();
        let own = world.directory.person(self.person).and_then(|person| person.offices.first());
        let office = own
            .or(world.directory.open_offices().next().map(|office| &office.code))
            .cloned()
            .unwrap_or_default();
        // The call's own id belongs to its command for the account.
        let request = WriteRequest { request_id: node.query.request_id(), ..self.request.clone() };
        Ok(self.call.with_request(request).guest_command(&office, command).await?.0)
    }

    /// Sends a code, and returns the refusal that asks for it.
    pub async fn ask(&self) -> Failure {
        let send = GuestCommand::SendCode {
            phone: self.phone.to_owned(),
            address: format!("{ACCOUNT_ADDRESS}{}", self.person),
        };
        let (russian, english) = match self.give(send).await {
            Ok(_) => ("Введите код из СМС", "the code from the text message is needed"),
            Err(failure) if failure.reason() == okno_domain::refusal::BOOKING_QUOTA.code => (
                "СМС не отправлено: исчерпан суточный лимит. Введите код из приложения или запасной код",
                "today's limit of text messages is reached: use the authenticator or a recovery code",
            ),
            Err(_) => (
                "СМС не отправлено. Введите код из приложения или запасной код",
                "no text message could be sent: use the authenticator or a recovery code",
            ),
        };
        Failure::refused(RefusalClass::FailedPrecondition, "SECOND_FACTOR_NEEDED", russian, english)
    }

    /// Uses up the code that was sent, and returns true if it is this one.
    pub async fn is_right(&self, code: &str) -> Result<bool> {
        if self.phone.is_empty()
            || code.chars().filter(char::is_ascii_digit).count() != 6
            || code.len() > 16
            || NodeBackend::of(self.call).is_none()
        {
            return Ok(false);
        }
        match self.give(GuestCommand::UseCode { phone: self.phone.to_owned(), code: code.to_owned() }).await {
            Ok(reply) => Ok(!matches!(reply, Reply::CodeWrong { .. })),
            Err(failure) if failure.reason() == PHONE_CODE_VOID.code => Ok(false),
            Err(failure) => Err(failure),
        }
    }
}
