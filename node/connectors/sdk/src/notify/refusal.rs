//! Decides whom a mail server's refusal concerns.
//!
//! The enhanced status codes of RFC 3463 are not enough. Yandex reports an unknown mailbox as 5.7.1, the code of
//! policy, and Mail.ru reports both an unknown mailbox and spam as a bare 550. The words of the reply decide first.

/// Phrases, in lower case, with which servers say that the recipient's mailbox does not exist or is closed.
const NO_MAILBOX: [&str; 11] = [
    "no such user",
    "no such mailbox",
    "user unknown",
    "unknown user",
    "user not found",
    "invalid mailbox",
    "mailbox does not exist",
    "mailbox is disabled",
    "bad recipient address",
    "recipient verification failed",
    "policy rejection on the target address",
];
/// Beginnings of words that blame the sender's reputation.
const SPAM: [&str; 4] = ["spam", "blacklist", "blocklist", "dnsbl"];
/// Beginnings of words that blame the sender's account, address or domain.
const SENDER: [&str; 8] = ["5.7.", "relay", "sender", "authenticat", "dmarc", "spf", "dkim", "ratelimit"];

/// Why a mail server did not take a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Refusal {
    NoMailbox,
    /// Any other permanent refusal of this recipient or message, such as a full mailbox.
    Message,
    Spam,
    Sender,
    Temporary,
}

impl Refusal {
    /// Classifies a 5xx reply. Servers often report problems with the sender only at the recipient's step.
    pub fn of(code: &str, text: &str) -> Self {
        let lower = text.to_lowercase();
        // An address may contain any word.
        let words: Vec<_> = lower.split_whitespace().filter(|word| !word.contains('@')).collect();
        let text = words.join(" ");
        let mentions = |prefixes: &[&str]| {
            words.iter().any(|word| prefixes.iter().any(|prefix| word.starts_with(prefix)))
        };
        // "Sender address rejected: user not found" is about our own mailbox.
        let no_mailbox = NO_MAILBOX.iter().any(|phrase| text.contains(phrase)) && !mentions(&["sender"]);
        if no_mailbox || words.iter().any(|word| ["5.1.1", "5.1.2", "5.1.3"].contains(word)) {
            Self::NoMailbox
        } else if mentions(&SPAM) {
            Self::Spam
        } else if code.starts_with("53") || mentions(&SENDER) {
            Self::Sender
        } else {
            Self::Message
        }
    }

    /// Returns true if another attempt is useless. What an administrator can fix is retried.
    pub const fn is_final(self) -> bool {
        matches!(self, Self::NoMailbox | Self::Message)
    }

    /// Returns what officers read.
    pub const fn sentence(self) -> &'static str {
        match self {
            Self::NoMailbox => "Такого почтового ящика нет, или он закрыт",
            Self::Message => "Почтовый сервер отклонил письмо",
            Self::Spam => "Почтовый сервер считает письма МФЦ спамом",
            Self::Sender => "Почтовый сервер не принимает письма от МФЦ",
            Self::Temporary => "Почтовый сервер временно не принимает письмо",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Refusal;

    #[test]
    fn the_replies_of_yandex_and_mail_ru_blame_the_right_party() {
        for (reply, expected) in [
            // Yandex.
            ("550 5.7.1 No such user! 1700000000-AbCdEf", Refusal::NoMailbox),
            ("550 5.7.1 Policy rejection on the target address", Refusal::NoMailbox),
            ("554 5.7.1 Message rejected under suspicion of SPAM; https://ya.cc/1IrBc", Refusal::Spam),
            ("553 5.7.1 Sender address rejected: not owned by auth user.", Refusal::Sender),
            ("553 5.7.1 Sender address rejected: user not found", Refusal::Sender),
            ("552 5.2.2 Mailbox size limit exceeded", Refusal::Message),
            // Mail.ru.
            (
                "550 spam message rejected. Please visit http://help.mail.ru/notspam-support/errors",
                Refusal::Spam,
            ),
            (
                "550 Message was not accepted -- invalid mailbox.  Local mailbox spam@mail.ru is unavailable: user not found",
                Refusal::NoMailbox,
            ),
            ("550 non-local recipient verification failed", Refusal::NoMailbox),
            ("550 not local sender over smtp", Refusal::Sender),
            // Other servers.
            ("550 5.1.1 User unknown in relay recipient table", Refusal::NoMailbox),
            ("550 relay not permitted", Refusal::Sender),
            ("530 Must issue a STARTTLS command first", Refusal::Sender),
            ("550 <sender@example.test> is over quota", Refusal::Message),
        ] {
            assert_eq!(Refusal::of(&reply[..3], &reply[4..]), expected, "{reply}");
        }
    }
}
