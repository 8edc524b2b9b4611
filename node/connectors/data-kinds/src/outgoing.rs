//! What a kind sends besides the primary content: the optional elements of the SMEV envelope, and a package of
//! generated documents. Both go with the kind's requests or, if it sends none, with its responses.

use crate::{Error, Kind, MessageInfo, tree};
use std::io::{Cursor, Write as _};

/// Limits that SMEV's schemas set: on the values of one kind of routing, and on the characters of such a value and of a
/// transaction code.
const ROUTES_MAX: usize = 1_000;
const ROUTE_CHARS_MAX: usize = 500;
const TRANSACTION_CHARS_MAX: usize = 1_500;

/// The optional elements of an envelope. An empty value is omitted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Envelope {
    /// `ReferenceMessageID`: the id of the first message of a chain.
    pub reference: String,
    pub transaction_code: String,
    /// The XML of the elements of `BusinessProcessMetadata`, each of which declares its namespaces.
    pub process: String,
    /// The mnemonics of the recipients, for dynamic routing.
    pub recipients: Vec<String>,
    /// The values for routing by identifiers.
    pub identifiers: Vec<String>,
    /// The `NamespaceUri` of every attachment.
    pub files_namespace: String,
    /// True if the package's header lists its documents in `Archive`.
    pub lists_archive: bool,
    /// The code and the description of a `RequestStatus`, which replaces the content of a response.
    pub status: Option<(i32, String)>,
}

/// A generated document of a package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Document {
    /// The file's name in the archive.
    pub name: String,
    pub namespace: String,
    /// The file's text, with its XML declaration.
    pub xml: String,
}

impl Kind {
    /// Renders the optional elements of the envelope. They are empty if the kind has no template for them.
    pub fn envelope(&self, fields: &serde_json::Value, about: &MessageInfo) -> Result<Envelope, Error> {
        let Some(name) = &self.declared.connector.envelope else { return Ok(Envelope::default()) };
        let xml = self.render(name, self.namespace(), fields, about)?;
        parse_envelope(&xml).map_err(|error| match error {
            Error::Setup(why) => Error::at(&self.folder().join(name), why),
            error => error,
        })
    }

    /// Returns the namespaces of the documents of the kind's package.
    pub fn package_namespaces(&self) -> impl Iterator<Item = &str> {
        self.declared.connector.package.iter().map(|entry| entry.namespace.as_str())
    }

    /// Renders the documents of the kind's package, and validates each against its schema. The list is empty if the
    /// kind has no package.
    pub fn package(&self, fields: &serde_json::Value, about: &MessageInfo) -> Result<Vec<Document>, Error> {
        let mut documents = Vec::new();
        for entry in &self.declared.connector.package {
            let xml = self.write(&entry.template, &entry.namespace, fields, about, None)?;
            documents.push(Document {
                name: entry.name.clone(),
                namespace: entry.namespace.clone(),
                xml: format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>{xml}"),
            });
        }
        Ok(documents)
    }
}

/// Packs named files into a ZIP archive.
pub fn zip_files(files: &[(String, Vec<u8>)]) -> std::io::Result<Vec<u8>> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in files {
        archive.start_file(name.as_str(), zip::write::SimpleFileOptions::default())?;
        archive.write_all(bytes)?;
    }
    Ok(archive.finish()?.into_inner())
}

fn limited(name: &str, text: String, most: usize) -> Result<String, Error> {
    if text.chars().count() > most {
        return Err(Error::Fields(format!("в {name} больше {most} знаков")));
    }
    Ok(text)
}

/// Reads the output of an envelope template. A mistake of the template is an [`Error::Setup`].
fn parse_envelope(xml: &str) -> Result<Envelope, Error> {
    let document = tree::parse(xml).map_err(|why| Error::Setup(format!("it makes no XML: {why}")))?;
    let mut envelope = Envelope::default();
    for node in document.root_element().children().filter(roxmltree::Node::is_element) {
        let (name, text) = (node.tag_name().name(), node.text().unwrap_or_default().trim().to_owned());
        match name {
            "ReferenceMessageID" | "DynamicValue" | "IdentifierValue" if text.is_empty() => {}
            "ReferenceMessageID" => {
                let wrong = |_| Error::Fields("идентификатор прежнего сообщения должен быть UUID".to_owned());
                envelope.reference = uuid::Uuid::try_parse(&text).map_err(wrong)?.to_string();
            }
            "TransactionCode" => envelope.transaction_code = limited(name, text, TRANSACTION_CHARS_MAX)?,
            "DynamicValue" => envelope.recipients.push(limited(name, text, ROUTE_CHARS_MAX)?),
            "IdentifierValue" => envelope.identifiers.push(limited(name, text, ROUTE_CHARS_MAX)?),
            "NamespaceUri" => envelope.files_namespace = text,
            "Archive" => envelope.lists_archive = true,
            "BusinessProcessMetadata" => {
                for part in node.children().filter(roxmltree::Node::is_element) {
                    let own = &xml[part.range()];
                    let is_whole =
                        tree::parse(own).is_ok_and(|own| own.root_element().tag_name().namespace().is_some());
                    if !is_whole {
                        return Err(Error::Setup(format!(
                            "each element of {name} must declare its namespace"
                        )));
                    }
                    envelope.process.push_str(own);
                }
            }
            "RequestStatus" => {
                let code = node.attribute("code").and_then(|code| code.parse().ok());
                let code = code.ok_or_else(|| Error::Setup(format!("{name} needs a number in `code`")))?;
                envelope.status = Some((code, text));
            }
            _ => return Err(Error::Setup(format!("an envelope has no element {name}"))),
        }
    }
    if envelope.recipients.len().max(envelope.identifiers.len()) > ROUTES_MAX {
        return Err(Error::Fields(format!("получателей больше {ROUTES_MAX}")));
    }
    Ok(envelope)
}
