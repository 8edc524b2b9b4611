//! A data kind, which renders request fields as XML and parses XML into an answer for an officer to read.

use crate::{
    Error,
    error::one_line,
    module::{KindSpec, Local, Module, Serves},
    reading, tree,
};
use minijinja::{Value, value::Serde};
use okno_client::state::Answer;
use std::{path::Path, sync::Arc};

/// Metadata of the message being written, available to templates as `about`.
#[derive(Clone, Debug)]
pub struct MessageInfo {
    /// The SMEV message id, which is the same for every attempt.
    pub id: String,
    pub now: jiff::Timestamp,
    /// True if the message is marked as a SMEV test message.
    pub test: bool,
}

/// A parsed inbound request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incoming {
    /// The request's fields, as a JSON object of strings.
    pub fields: serde_json::Value,
    /// The request as an officer reads it.
    pub answer: Answer,
}

/// A kind of data.
#[derive(Debug)]
pub struct Kind {
    pub(crate) declared: KindSpec,
    pub(crate) module: Arc<Module>,
    with: Value,
}

impl Kind {
    pub(crate) fn new(declared: KindSpec, module: Arc<Module>) -> Self {
        Self { with: Value::from(Serde(&declared.connector.with)), declared, module }
    }

    pub fn code(&self) -> &str {
        &self.declared.code
    }

    /// The code of its module.
    pub fn module(&self) -> &str {
        &self.module.code
    }

    /// Its module's folder.
    pub fn folder(&self) -> &Path {
        &self.module.folder
    }

    /// Returns the XML namespace of the kind's requests and answers; empty for a local kind.
    pub fn namespace(&self) -> &str {
        &self.declared.connector.namespace
    }

    /// Returns the namespaces of the versions that the kind can use, the newest first. It uses the first whose
    /// schema is installed, or else the newest.
    pub fn namespaces(&self) -> &[String] {
        &self.declared.connector.namespaces
    }

    /// The local name of a request's root element.
    pub fn root(&self) -> &str {
        &self.declared.connector.root
    }

    /// Returns true if the kind is answered by [`Self::answer_locally`] and never sent to SMEV.
    pub fn is_local(&self) -> bool {
        self.declared.connector.local.is_some()
    }

    /// Returns true for a feed, whose answers no officer reads, so a refusal must be reported to an operator.
    pub fn is_feed(&self) -> bool {
        self.declared.connector.feed
    }

    /// Returns true if a request may be sent a second time, because that changes nothing at the authority.
    pub fn is_repeatable(&self) -> bool {
        self.declared.connector.repeatable || self.is_local()
    }

    /// Returns true if a request needs the sending official's own XML signature.
    pub fn needs_personal_signature(&self) -> bool {
        self.declared.connector.personal_signature
    }

    /// Returns true if outbound requests of this kind can be sent.
    pub fn can_request(&self) -> bool {
        self.declared.connector.request.is_some()
    }

    /// Returns how inbound requests of this kind are served, or `None` if there are none.
    pub fn serves(&self) -> Option<Serves> {
        self.declared.connector.serves
    }

    /// Returns the module's fictional request fields for this kind, which `module try` uses.
    pub fn sample(&self) -> serde_json::Value {
        serde_json::to_value(&self.declared.connector.sample).unwrap_or_default()
    }

    /// Returns true if the kind and the documents of its package have their schemas. Fails if a schema is broken or incomplete.
    pub fn has_schema(&self) -> Result<bool, Error> {
        for namespace in self.package_namespaces().chain([self.namespace()]) {
            if self.module.schemas.find(namespace)?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns true if the kind's module contains its schema.
    pub fn bundles_schema(&self) -> bool {
        self.module.schemas.is_own(self.namespace())
    }

    /// Renders the primary content of a request (one element, with no XML declaration) and validates it
    /// against the schema.
    pub fn request(&self, fields: &serde_json::Value, about: &MessageInfo) -> Result<String, Error> {
        self.check_fields(fields)?;
        self.write(
            self.template(&self.declared.connector.request, "request")?,
            self.namespace(),
            fields,
            about,
            Some(self.root()),
        )
        .map_err(|error| match error {
            // A feed's fields are generated, so the module is at fault and the message must wait until it is
            // fixed.
            Error::Fields(_) | Error::Invalid(_) if self.is_feed() => Error::at(self.folder(), error),
            _ => error,
        })
    }

    /// Checks that XML made elsewhere is the primary content of a request of this kind and conforms to the
    /// schema.
    pub fn check(&self, xml: &str) -> Result<(), Error> {
        let document = tree::parse(xml).map_err(Error::Fields)?;
        if !document.root_element().has_tag_name((self.namespace(), self.root())) {
            return Err(Error::Fields(format!("ожидается элемент {} из {}", self.root(), self.namespace())));
        }
        self.module.schemas.check(self.namespace(), xml)
    }

    /// Renders the primary content of the response to an inbound request.
    pub fn respond(&self, fields: &serde_json::Value, about: &MessageInfo) -> Result<String, Error> {
        self.write(
            self.template(&self.declared.connector.respond, "respond")?,
            self.namespace(),
            fields,
            about,
            None,
        )
    }

    /// Reads the primary content of an answer, of at most [`crate::XML_BYTES_MAX`].
    pub fn answer(&self, xml: &str) -> Result<Answer, Error> {
        self.answer_node(tree::parse(xml).map_err(Error::Unreadable)?.root_element())
    }

    /// Parses an answer like [`Self::answer`], from an element of an already parsed envelope.
    pub fn answer_node(&self, node: roxmltree::Node<'_, '_>) -> Result<Answer, Error> {
        Ok(self.parse_with(self.template(&self.declared.connector.answer, "answer")?, node)?.answer)
    }

    /// Parses the primary content of an inbound request.
    pub fn read(&self, xml: &str) -> Result<Incoming, Error> {
        self.read_node(tree::parse(xml).map_err(Error::Unreadable)?.root_element())
    }

    /// Parses an inbound request like [`Self::read`], from an element of an already parsed envelope.
    pub fn read_node(&self, node: roxmltree::Node<'_, '_>) -> Result<Incoming, Error> {
        self.parse_with(self.template(&self.declared.connector.read, "read")?, node)
    }

    /// Answers a local kind. The first call after an import reads the register from disk, which may take seconds.
    pub fn answer_locally(&self, fields: &serde_json::Value) -> Result<Answer, Error> {
        self.check_fields(fields)?;
        match self.declared.connector.local {
            Some(Local::Addresses) => {
                self.module.addresses.answer(fields["text"].as_str().unwrap_or_default())
            }
            None => Err(Error::Fields(format!("вид сведений {} запрашивается через СМЭВ", self.code()))),
        }
    }

    fn template<'a>(&self, name: &'a Option<String>, key: &str) -> Result<&'a str, Error> {
        name.as_deref()
            .ok_or_else(|| Error::Fields(format!("у вида сведений {} нет шаблона {key}", self.code())))
    }

    fn check_fields(&self, fields: &serde_json::Value) -> Result<(), Error> {
        if !fields.is_object() {
            return Err(Error::Fields("ожидается объект JSON".to_owned()));
        }
        let given = |name: &str| match &fields[name] {
            serde_json::Value::Null => false,
            serde_json::Value::String(text) => !text.trim().is_empty(),
            serde_json::Value::Array(list) => !list.is_empty(),
            _ => true,
        };
        if let Some(field) = self.declared.field.iter().find(|field| field.required && !given(&field.name)) {
            return Err(Error::Fields(format!("не заполнено поле {}", field.name)));
        }
        let one_of = &self.declared.one_of;
        if !one_of.is_empty() && one_of.iter().filter(|name| given(name)).count() != 1 {
            return Err(Error::Fields(format!("нужно ровно одно из полей {}", one_of.join(", "))));
        }
        Ok(())
    }

    pub(crate) fn context(&self, namespace: &str) -> Vec<(&'static str, Value)> {
        vec![
            ("settings", self.module.settings.clone()),
            ("with", self.with.clone()),
            ("ns", Value::from(namespace)),
            ("root", Value::from(self.root())),
        ]
    }

    /// Renders an XML template, in which `ns` is `namespace`.
    pub(crate) fn render(
        &self,
        name: &str,
        namespace: &str,
        fields: &serde_json::Value,
        about: &MessageInfo,
    ) -> Result<String, Error> {
        let zone = format!("{:+03}:00", self.module.offset.seconds() / 3600);
        let now = format!("{:.3}{zone}", self.module.offset.to_datetime(about.now));
        let about = serde_json::json!({ "id": about.id, "now": now, "zone": zone, "test": about.test });
        let mut context = self.context(namespace);
        context.extend([("fields", Value::from(Serde(fields))), ("about", Value::from(Serde(&about)))]);
        self.module.templates.write(name, Value::from_pairs(context))
    }

    /// Renders one element of `namespace`, and validates it against the schema.
    pub(crate) fn write(
        &self,
        name: &str,
        namespace: &str,
        fields: &serde_json::Value,
        about: &MessageInfo,
        root: Option<&str>,
    ) -> Result<String, Error> {
        let xml = self.render(name, namespace, fields, about)?;
        let broken = |message: String| Error::at(&self.folder().join(name), message);
        {
            let document =
                tree::parse(&xml).map_err(|message| broken(format!("it makes no XML: {message}")))?;
            let made = document.root_element().tag_name();
            let named = made.namespace() == Some(namespace) && root.is_none_or(|root| root == made.name());
            if !named || document.root_element().range().len() != xml.len() {
                let expected = root.unwrap_or("one element");
                return Err(broken(format!(
                    "it should make {expected} of {namespace}, and nothing around it"
                )));
            }
        }
        self.module.schemas.check(namespace, &xml)?;
        Ok(xml)
    }

    fn parse_with(&self, name: &str, node: roxmltree::Node<'_, '_>) -> Result<Incoming, Error> {
        let found = node.tag_name().namespace().unwrap_or_default();
        if found != self.namespace() {
            return Err(Error::Version {
                expected: self.namespace().to_owned(),
                found: one_line(found, 200),
            });
        }
        let schema = self.module.schemas.element(self.namespace(), node.tag_name().name());
        let xml = (tree::of(node).map_err(Error::Unreadable)?, schema.as_deref());
        reading::read(&self.module.templates, name, self.context(self.namespace()), xml)
    }
}
