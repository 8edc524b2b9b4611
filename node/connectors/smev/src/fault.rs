//! SMEV's faults, and what is done about each.

use crate::xml;
use roxmltree::Node;

const XSI: &str = "http://www.w3.org/2001/XMLSchema-instance";
/// Maximum characters of SMEV's fault text that are passed on.
const TEXT_MAX: usize = 1_000;

/// The action to take for a message to which SMEV responded with a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reaction {
    /// Resend the same bytes with backoff, without a limit on attempts.
    Repeat,
    /// SMEV already has the message.
    Taken,
    /// Resend as a new message with a new id, with backoff and without a limit on attempts.
    Anew,
    /// Reject the request and notify the officer.
    Reject,
    /// Make the message a dead letter, which waits for an operator.
    Operator,
    /// Ignore a failed acknowledgement; the message may be redelivered.
    Ignore,
}

/// The reaction and Russian description of each fault, by name. A `SignatureVerificationFault` is looked up
/// by the name inside it.
const TABLE: &[(&str, Reaction, &str)] = &[
    ("SMEVFailure", Reaction::Repeat, "Сбой в СМЭВ"),
    ("DestinationOverflow", Reaction::Repeat, "Очередь получателя в СМЭВ переполнена"),
    ("MessageIsAlreadySent", Reaction::Taken, "Сообщение уже принято"),
    ("StaleMessageId", Reaction::Anew, "Номер сообщения устарел, или неверно идут часы"),
    ("EndOfLifeReached", Reaction::Anew, "Истёк срок жизни сообщения"),
    ("QuoteLimitExceeded", Reaction::Anew, "Исчерпана квота на файлы в СМЭВ"),
    ("AttachmentSizeLimitExceeded", Reaction::Reject, "Вложения слишком велики, уменьшите их"),
    ("InvalidContent", Reaction::Reject, "СМЭВ не принял содержимое запроса"),
    ("InvalidMessageIdFormat", Reaction::Operator, "Ошибка программы обмена"),
    ("AttachmentContentMiscoordination", Reaction::Operator, "Ошибка программы обмена"),
    ("TransactionCodeInvalid", Reaction::Operator, "Ошибка программы обмена"),
    ("IncorrectResponseContentType", Reaction::Operator, "Ошибка программы обмена"),
    ("AccessDenied", Reaction::Operator, "Нет доступа к виду сведений"),
    ("PersonalAccessDenied", Reaction::Operator, "У подписавшего нет доступа к виду сведений"),
    ("RecipientIsNotFound", Reaction::Operator, "СМЭВ не нашёл получателя"),
    ("BusinessDataTypeIsNotSupported", Reaction::Operator, "Вид сведений не зарегистрирован в СМЭВ"),
    ("UnknownMessageType", Reaction::Operator, "Вид сведений не зарегистрирован в СМЭВ"),
    // These three certificate faults affect every message. Retrying means that the messages are sent
    // automatically once the certificate is fixed.
    ("SenderIsNotRegistered", Reaction::Anew, "Наш сертификат не зарегистрирован в СМЭВ"),
    ("CertificateIsNotFound", Reaction::Anew, "СМЭВ не знает наш сертификат"),
    ("CertificateIsExpired", Reaction::Anew, "Срок действия нашего сертификата истёк"),
    ("TargetMessageIsNotFound", Reaction::Ignore, "Подтверждать нечего"),
    ("SignatureVerificationFault", Reaction::Operator, "СМЭВ не принял нашу подпись"),
    ("PoorSOAPEnvelopeFormat", Reaction::Operator, "СМЭВ не принял нашу подпись"),
    ("NoSignatureFound", Reaction::Operator, "СМЭВ не принял нашу подпись"),
    ("IncorrectSignatureTarget", Reaction::Operator, "СМЭВ не принял нашу подпись"),
    ("SignatureIsInvalid", Reaction::Operator, "СМЭВ не принял нашу подпись"),
    // The adapter's own faults, as smev-service-adapter-faults.xsd describes them.
    ("SystemFault", Reaction::Repeat, "Сбой адаптера СМЭВ"),
    ("SyncFault", Reaction::Repeat, "Адаптер СМЭВ не дождался ответа"),
    ("ValidationFault", Reaction::Operator, "Адаптер СМЭВ не принял запрос"),
];

/// Maps the codes at the start of fault texts to names, for faults that have no name.
const CODES: &[(&str, &str)] = &[
    ("SMEV-100", "SignatureVerificationFault"),
    ("SMEV-300", "InvalidMessageIdFormat"),
    ("SMEV-301", "MessageIsAlreadySent"),
    ("SMEV-403", "InvalidContent"),
    ("SMEV-501", "TargetMessageIsNotFound"),
    ("SMEV-600", "DestinationOverflow"),
];

/// A fault reported by SMEV.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// The fault's name; empty if it has none.
    pub name: String,
    /// SMEV's description of the fault.
    pub text: String,
}

impl Fault {
    /// Parses a `soap:Fault`.
    pub fn of_soap(fault: Node<'_, '_>) -> Self {
        let detail = xml::child(fault, "detail").and_then(|detail| detail.first_element_child());
        Self::of(
            detail.map_or("", |detail| detail.tag_name().name()),
            xml::text_of(fault, "faultstring"),
            detail,
        )
    }

    /// Parses an `AsyncProcessingStatus`, taking the name from the type or code of its `SmevFault`.
    pub fn of_status(status: Node<'_, '_>) -> Self {
        let detail = xml::child(status, "SmevFault");
        let name = detail
            .and_then(|detail| detail.attribute((XSI, "type")))
            .and_then(|name| name.rsplit(':').next());
        let name = name.filter(|name| *name != "SmevFault").unwrap_or_default();
        Self::of(name, xml::text_of(status, "StatusDetails"), detail)
    }

    /// Parses the adapter's `ErrorMessage`, which has a fault of SMEV or one of its own.
    pub(crate) fn of_adapter(message: Node<'_, '_>) -> Self {
        let detail = xml::child(message, "fault");
        let mut fault = Self::of("", xml::text_of(message, "details"), detail);
        if fault.name.is_empty() {
            let kind = detail
                .and_then(|detail| detail.attribute((XSI, "type"))?.rsplit(':').next())
                .unwrap_or_default();
            let named =
                TABLE.iter().map(|(name, ..)| *name).find(|name| fault.text.contains(name) || *name == kind);
            named.unwrap_or_default().clone_into(&mut fault.name);
        }
        fault
    }

    fn of(name: &str, mut text: String, detail: Option<Node<'_, '_>>) -> Self {
        let inner =
            detail.map(|detail| xml::text_of(detail, "SignatureVerificationFault")).unwrap_or_default();
        let mut name = if inner.is_empty() { name } else { &inner };
        for part in detail.iter().flat_map(Node::children).filter(Node::is_element).take(16) {
            let (label, part_text) = (part.tag_name().name(), xml::one_line(&xml::text(part), TEXT_MAX));
            // `Code` names a server of SMEV, and `Description` usually repeats the text after a code.
            if label == "Description" && part_text.contains(&text) {
                text = part_text;
            } else if !matches!(label, "Code" | "SignatureVerificationFault") && !text.contains(&part_text) {
                text = format!("{text} {label}: {part_text}");
            }
        }
        if name.is_empty() {
            let code = detail.map(|detail| xml::text_of(detail, "Code"));
            let is_quoted =
                |known: &str| text.contains(known) || code.iter().any(|code| code.contains(known));
            let by_code = CODES.iter().find(|(known, _)| is_quoted(known)).map(|(_, name)| *name);
            let by_name = TABLE.iter().map(|(name, ..)| *name).find(|name| code.as_deref() == Some(*name));
            name = by_name.or(by_code).unwrap_or_default();
        }
        Self { name: xml::one_line(name, 64), text: xml::one_line(&text, TEXT_MAX) }
    }

    fn row(&self) -> Option<&(&'static str, Reaction, &'static str)> {
        TABLE.iter().find(|(name, ..)| *name == self.name)
    }

    /// Returns the reaction to this fault, or `None` if the fault is unknown.
    pub fn reaction(&self) -> Option<Reaction> {
        self.row().map(|(_, reaction, _)| *reaction)
    }

    /// Returns a description in Russian for users.
    pub fn describe(&self) -> String {
        let meaning = self.row().map_or("СМЭВ ответил ошибкой", |(.., meaning)| meaning);
        let name = if self.name.is_empty() { String::new() } else { format!(" ({})", self.name) };
        format!("{meaning}{name}. {}", self.text).trim_end().to_owned()
    }
}
