//! Signs what a kind sends besides its primary content: the package of generated documents, and the routing.

use crate::{
    Connector, Transient,
    envelope::{Attached, Package, Transport},
    xml::Invalid,
};
use okno_data_kinds::{Document, Envelope, zip_files};

/// The name of a package among a message's attachments.
const PACKAGE_NAME: &str = "package.zip";

impl Connector {
    /// Packs the documents into a ZIP archive, each with its detached signature in `NAME.sig`, and signs the archive.
    /// Returns `None` if there are no documents.
    pub(crate) async fn pack(&self, documents: Vec<Document>) -> Result<Option<Package>, Transient> {
        if documents.is_empty() {
            return Ok(None);
        }
        let (mut files, mut entries) = (Vec::new(), Vec::new());
        for Document { name, namespace, xml } in documents {
            let signature = self.signer.sign_cms(&self.key, xml.as_bytes()).await?;
            files.push((name.clone(), xml.into_bytes()));
            files.push((format!("{name}.sig"), signature));
            entries.push((name, namespace));
        }
        let bytes = zip_files(&files).map_err(|error| Transient(format!("Пакет не упакован: {error}")))?;
        let signature = self.signer.sign_cms(&self.key, &bytes).await?;
        let file = Attached {
            name: PACKAGE_NAME.to_owned(),
            media_type: "application/zip".to_owned(),
            signature,
            transport: Transport::Within(bytes),
        };
        Ok(Some(Package { file, entries }))
    }

    /// Returns the signed `Routing` element of the request with this id, or an empty string if the request has none.
    pub(crate) async fn route(
        &self,
        id: &str,
        envelope: &Envelope,
    ) -> Result<Result<String, Invalid>, Transient> {
        let Some(routing) = self.smev.writer().routing(id, envelope) else { return Ok(Ok(String::new())) };
        Ok(self.seal(&routing).await?.map(|xml| String::from_utf8_lossy(&xml).into_owned()))
    }
}
