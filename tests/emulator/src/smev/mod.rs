//! The six operations of SMEV 3. A call is checked in this order: envelope, signature, sender, id, schema,
//! files, duplicate.

pub mod fault;
mod files;
pub mod hub;
pub mod message;
pub mod mtom;
mod queue;
pub mod schemas;

use crate::control::{Action, Loss, Operation};
use crate::gost::{self, CertStatus, Certificate};
use crate::server::Emulator;
use crate::xml::{self, child, text};
use crate::{dsig, providers};
use fault::Fault;
use hub::Received;
use message::Payload;
use roxmltree::{Document, Node};

const SOAP: &str = "http://schemas.xmlsoap.org/soap/envelope/";
const TYPES: &str = "urn://x-artefacts-smev-gov-ru/services/message-exchange/types/";
/// A message id older than this is stale. One more than `ID_AHEAD_MAX_S` in the future indicates a wrong
/// clock.
const ID_AGE_MAX_S: i64 = 48 * 3600;
const ID_AHEAD_MAX_S: i64 = 3600;
const RECORDED_XML_MAX: usize = 16 << 10;

/// The children of the signed parts, in the order of the schema.
const OF_REQUEST: &str = "MessageID ReferenceMessageID TransactionCode NodeID EOL b:MessagePrimaryContent \
    PersonalSignature b:AttachmentHeaderList b:RefAttachmentHeaderList BusinessProcessMetadata TestMessage";
const OF_RESPONSE: &str = "MessageID To b:MessagePrimaryContent PersonalSignature b:AttachmentHeaderList \
    b:RefAttachmentHeaderList RequestRejected RequestStatus AsyncProcessingStatus";

/// The version of the SMEV envelope schema. Each call is answered in the version that it used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Version(&'static str);

impl Version {
    pub const NEWEST: Self = Self("1.3");

    fn of(namespace: &str) -> Option<Self> {
        let version = namespace.strip_prefix(TYPES)?;
        ["1.1", "1.2", "1.3"].into_iter().find(|known| *known == version).map(Self)
    }

    /// Returns a namespace of this version; `part` is empty, `basic/` or `faults/`.
    pub fn namespace(self, part: &str) -> String {
        format!("{TYPES}{part}{}", self.0)
    }

    /// Returns `xmlns` attributes that make the types the default namespace and bind the basic types to `b`.
    pub fn declarations(self) -> String {
        format!("xmlns=\"{}\" xmlns:b=\"{}\"", self.namespace(""), self.namespace("basic/"))
    }
}

/// A response, sent with HTTP status 200, or 500 for a fault.
pub struct Reply {
    pub fault: bool,
    xml: String,
    /// The MTOM parts, each with its `Content-ID`.
    parts: Vec<(String, Vec<u8>)>,
}

impl Reply {
    pub fn envelope(header: &str, body: &str) -> String {
        format!("<soap:Envelope xmlns:soap=\"{SOAP}\">{header}<soap:Body>{body}</soap:Body></soap:Envelope>")
    }

    fn soap(body: &str) -> Self {
        Self { fault: false, xml: Self::envelope("", body), parts: Vec::new() }
    }

    /// Returns the content type and the body. SMEV frames even an empty queue as multipart, but not a fault. With
    /// `plain`, only a response that has parts is multipart.
    pub fn framed(self, plain: bool) -> (String, Vec<u8>) {
        if self.parts.is_empty() && (plain || self.fault) {
            return ("text/xml; charset=UTF-8".into(), self.xml.into_bytes());
        }
        mtom::join(&self.xml, &self.parts)
    }
}

/// Serves one call. `None`: the connection is to break.
pub fn serve(emulator: &Emulator, action: &str, content_type: &str, body: &[u8]) -> Option<Reply> {
    let mut call = Call { emulator, version: Version::NEWEST, record: Received::default(), loss: None };
    let outcome = call.serve(action, content_type, body);
    if call.loss.is_some() {
        emulator.hub.lock().counts.lost += 1;
        return None;
    }
    Some(outcome.unwrap_or_else(|fault| {
        tracing::info!(operation = ?call.record.operation, id = call.record.id, fault.name, fault.why, "refused");
        emulator.hub.lock().refused(call.record, &fault);
        Reply { fault: true, ..Reply::soap(&fault.xml(call.version)) }
    }))
}

impl Emulator {
    /// Returns the key with which SMEV signs now.
    fn smev_key(&self) -> &gost::Key {
        self.keys.smev_next.as_ref().filter(|_| self.hub.lock().rotated).unwrap_or(&self.keys.smev)
    }
}

struct Call<'a> {
    emulator: &'a Emulator,
    version: Version,
    record: Received,
    loss: Option<Loss>,
}

fn bad_envelope(why: impl Into<String>) -> Fault {
    Fault::new("PoorSOAPEnvelopeFormat", why)
}

fn invalid(why: impl Into<String>) -> Fault {
    Fault::new("InvalidContent", why)
}

fn check_id(id: &str) -> Result<(), Fault> {
    let made = message::made_at(id)
        .ok_or_else(|| Fault::new("InvalidMessageIdFormat", "нужен UUID версии 1, строчными"))?;
    if (-ID_AHEAD_MAX_S..ID_AGE_MAX_S).contains(&(jiff::Timestamp::now().as_second() - made.as_second())) {
        return Ok(());
    }
    Err(Fault::new("StaleMessageId", format!("идентификатор создан {made}")))
}

impl Call<'_> {
    fn serve(&mut self, action: &str, content_type: &str, body: &[u8]) -> Result<Reply, Fault> {
        let parts = mtom::split(content_type, body).ok_or_else(|| bad_envelope("MIME не читается"))?;
        let source = std::str::from_utf8(parts.envelope).map_err(|_| bad_envelope("не UTF-8"))?;
        let document = Document::parse(source).map_err(|error| bad_envelope(error.to_string()))?;
        let envelope = Some(document.root_element()).filter(|root| root.has_tag_name((SOAP, "Envelope")));
        let body = envelope.and_then(|root| root.children().find(|node| node.has_tag_name((SOAP, "Body"))));
        let call =
            body.and_then(|body| body.first_element_child()).ok_or_else(|| bad_envelope("нет soap:Body"))?;
        let namespace = call.tag_name().namespace().unwrap_or_default();
        self.version =
            Version::of(namespace).ok_or_else(|| bad_envelope(format!("неизвестно: {namespace}")))?;
        let (operation, part, signed) = match call.tag_name().name() {
            "SendRequestRequest" => (Operation::SendRequest, "", "SenderProvidedRequestData"),
            "SendResponseRequest" => (Operation::SendResponse, "", "SenderProvidedResponseData"),
            "GetResponseRequest" => (Operation::GetResponse, "basic/", "MessageTypeSelector"),
            "GetRequestRequest" => (Operation::GetRequest, "basic/", "MessageTypeSelector"),
            "AckRequest" => (Operation::Ack, "basic/", "AckTargetMessage"),
            "GetStatusRequest" if self.version.0 != "1.1" => (Operation::GetStatus, "basic/", "Timestamp"),
            other => return Err(bad_envelope(format!("нет операции {other}"))),
        };
        self.record.operation = operation;
        if action.trim_matches('"') != format!("urn:{operation:?}") {
            return Err(bad_envelope(format!("SOAPAction должен быть urn:{operation:?}")));
        }
        let data = call.first_element_child();
        let data = data.filter(|data| data.has_tag_name((self.version.namespace(part).as_str(), signed)));
        let data = data.ok_or_else(|| invalid(format!("первым должен стоять {signed}")))?;
        self.record.id = text(data, "MessageID").chars().take(64).collect();
        self.caller(call, data)?;
        self.inject_fault(source)?;
        if matches!(operation, Operation::SendRequest | Operation::SendResponse) {
            check_id(&self.record.id)?;
        }
        if parts.files.is_empty()
            && let Some(objection) = self.emulator.schemas.first_error(call)
        {
            return Err(invalid(objection));
        }
        match operation {
            Operation::SendRequest | Operation::SendResponse => self.send(call, data, &parts),
            Operation::Ack => {
                self.record.id = data.text().unwrap_or_default().trim().chars().take(64).collect();
                let accepted = !matches!(data.attribute("accepted"), Some("false" | "0"));
                self.emulator.hub.lock().acknowledge(&self.record.id, accepted)?;
                Ok(Reply::soap(&format!("<AckResponse {}/>", self.version.declarations())))
            }
            _ => self.get(data),
        }
    }

    /// Applies any scripted loss or fault to this call.
    fn inject_fault(&mut self, source: &str) -> Result<(), Fault> {
        let operation = self.record.operation;
        let order = self.emulator.hub.lock().rules.take(source, |what| match what {
            Action::Lose { what, on } if *on == operation => Some(Ok(*what)),
            Action::Fault { fault, on } if *on == operation => fault::named(fault).map(Err),
            _ => None,
        });
        self.loss = order.and_then(Result::ok);
        match order {
            Some(Err(name)) => Err(Fault::new(name, format!("{name}: так велено эмулятору"))),
            Some(Ok(Loss::Request)) => Err(Fault::new("SMEVFailure", "потеряно")),
            _ => Ok(()),
        }
    }

    /// Verifies a signature and its certificate. Returns the certificate, or `None` if it is the registered
    /// system's.
    fn signer(&self, holder: Option<Node<'_, '_>>, of: Node<'_, '_>) -> Result<Option<Certificate>, Fault> {
        let keys = &self.emulator.keys;
        let other =
            dsig::verify(holder, of, Some(&keys.system)).map_err(|flaw| Fault::new(flaw.name, flaw.why))?;
        match keys.status(other.as_ref().unwrap_or(&keys.system)) {
            CertStatus::Good => Ok(other),
            CertStatus::Expired => Err(Fault::new("CertificateIsExpired", "срок сертификата истёк")),
            CertStatus::Revoked => Err(Fault::new("CertificateIsNotFound", "сертификат отозван")),
            CertStatus::Foreign => {
                Err(Fault::new("CertificateIsNotFound", "сертификат выдан неизвестным центром"))
            }
        }
    }

    fn caller(&self, call: Node<'_, '_>, data: Node<'_, '_>) -> Result<(), Fault> {
        match self.signer(child(call, "CallerInformationSystemSignature"), data)? {
            None => Ok(()),
            Some(_) => {
                Err(Fault::new("SenderIsNotRegistered", "система с этим сертификатом не зарегистрирована"))
            }
        }
    }

    fn get(&self, selector: Node<'_, '_>) -> Result<Reply, Fault> {
        let (operation, emulator) = (self.record.operation, self.emulator);
        let time = match operation {
            Operation::GetStatus => selector.text().unwrap_or_default(),
            _ => text(selector, "Timestamp"),
        };
        time.parse::<jiff::Timestamp>().map_err(|_| invalid("Timestamp: не время"))?;
        let kind = (text(selector, "NamespaceURI"), text(selector, "RootElementLocalName"));
        let message = emulator.hub.lock().next(operation, Some(kind).filter(|kind| !kind.0.is_empty()));
        Ok(match message {
            None => Reply::soap(&format!("<{operation:?}Response {}/>", self.version.declarations())),
            Some(message) if operation == Operation::GetStatus => {
                message.deliver_status(self.version, &emulator.keys, emulator.smev_key())?
            }
            Some(message) => {
                message.deliver(self.version, &emulator.keys, emulator.smev_key(), &emulator.entity)?
            }
        })
    }

    /// Checks the names, namespaces and order of a signed part's children, which needs no schemas.
    fn check_order(&self, data: Node<'_, '_>, order: &str) -> Result<(), Fault> {
        let basic = self.version.namespace("basic/");
        let mut rest = order.split(' ').peekable();
        for element in data.children().filter(Node::is_element) {
            let name = match element.tag_name() {
                tag if tag.namespace() == Some(&basic) => format!("b:{}", tag.name()),
                tag if tag.namespace() == data.tag_name().namespace() => tag.name().to_owned(),
                tag => format!("{tag:?}"),
            };
            while rest.next_if(|expected| *expected != name).is_some() {}
            rest.peek().ok_or_else(|| invalid(format!("элемент {name} не на своём месте")))?;
        }
        Ok(())
    }

    fn send(
        &mut self,
        call: Node<'_, '_>,
        data: Node<'_, '_>,
        parts: &mtom::Parts<'_>,
    ) -> Result<Reply, Fault> {
        let emulator = self.emulator;
        let request = self.record.operation == Operation::SendRequest;
        self.check_order(data, if request { OF_REQUEST } else { OF_RESPONSE })?;
        let now = jiff::Timestamp::now();
        if text(data, "EOL").parse::<jiff::Timestamp>().is_ok_and(|end| end < now) {
            return Err(Fault::new("EndOfLifeReached", "срок жизни сообщения истёк"));
        }
        let primary = child(data, "MessagePrimaryContent").and_then(|holder| holder.first_element_child());
        let instead = || child(data, "RequestRejected").or_else(|| child(data, "RequestStatus"));
        let content = primary.or_else(instead).ok_or_else(|| invalid("нет содержимого"))?;
        if let Some(holder) = child(data, "PersonalSignature") {
            self.signer(Some(holder), content)?;
            self.record.personal_signature = true;
        }
        self.record.namespace = content.tag_name().namespace().unwrap_or_default().into();
        self.record.root = content.tag_name().name().into();
        self.record.xml = xml::transform(content).map_err(invalid)?;
        self.record.xml.truncate(self.record.xml.floor_char_boundary(RECORDED_XML_MAX));
        self.record.test = child(data, "TestMessage").is_some();
        self.record.files = files::check(emulator, call, data, parts)?;
        let objection = primary.and_then(|primary| emulator.schemas.first_error(primary));
        if request {
            let charges = emulator.hub.lock().charges;
            let payload = match objection {
                Some(objection) => Payload::Smev("requestIsRejectedBySmev", objection),
                None => providers::egrn::answer(content, &emulator.keys)
                    .or_else(|| providers::answer(content, charges))
                    .ok_or_else(|| {
                        Fault::new(
                            "BusinessDataTypeIsNotSupported",
                            format!("нет вида сведений {:?}", content.tag_name()),
                        )
                    })?,
            };
            let mut hub = emulator.hub.lock();
            hub.accept(&self.record)?;
            hub.answer(&self.record, payload, &emulator.store);
        } else {
            objection.map_or(Ok(()), |objection| Err(invalid(objection)))?;
            let to = gost::decode_base64(text(data, "To")).unwrap_or_default();
            let to: serde_json::Value = serde_json::from_slice(&to).unwrap_or_default();
            let request_id = to["mid"]
                .as_str()
                .ok_or_else(|| Fault::new("RecipientIsNotFound", "To — не ReplyTo запроса"))?;
            self.record.answers = request_id.into();
            emulator.hub.lock().accept(&self.record)?;
        }
        let (kind, status) = if request { ("REQUEST", "request") } else { ("RESPONSE", "response") };
        let (operation, spaces) = (self.record.operation, self.version.declarations());
        let metadata = format!(
            "<MessageMetadata {spaces} Id=\"SIGNED_BY_SMEV\"><MessageId>{}</MessageId><MessageType>{kind}</MessageType>\
             <SendingTimestamp>{}</SendingTimestamp><Status>{status}IsQueued</Status></MessageMetadata>",
            self.record.id,
            xml::now(),
        );
        Ok(Reply::soap(&format!(
            "<{operation:?}Response {spaces}>{metadata}<SMEVSignature>{}</SMEVSignature></{operation:?}Response>",
            dsig::sign(&metadata, emulator.smev_key())?
        )))
    }
}
