//! An applicant's qualified certificate, in place of the withdrawn universal card (R-I14, R-C20).

use super::signer::{Expected, SignedContent};
use crate::{
    backend::Backend, failure::Failure, middleware::CallContext, node_backend::NodeBackend, wire::file_id,
};
use okno_domain::{
    case::signatures::{Check, Fault},
    directory::Role,
    file::FileId,
    typed::digits,
};
use okno_proto::v1::{self, SignedPerson};
use std::sync::Arc;

/// Reads the subject of a qualified certificate. RFC 9215 defines its attributes.
fn holder(certificate: &[u8]) -> SignedPerson {
    let all = okno_pki::subject_attributes(certificate);
    let part = |oid: &str| okno_domain::typed::line(all.get(oid).map_or("", String::as_str));
    let (given, inn) = (part("2.5.4.42"), part("1.2.643.3.131.1.1"));
    let (first_name, middle_name) = given.split_once(' ').unwrap_or((&given, ""));
    // Older certificates give an organisation's ИНН as a person's, with two zeros before it.
    let (inn, older) = inn.strip_prefix("00").map_or((&*inn, ""), |own| ("", own));
    SignedPerson {
        name: Some(v1::PersonName {
            last_name: part("2.5.4.4"),
            first_name: first_name.to_owned(),
            middle_name: middle_name.to_owned(),
        }),
        snils: part("1.2.643.100.3"),
        inn: inn.to_owned(),
        ogrnip: part("1.2.643.100.5"),
        organisation: part("2.5.4.10"),
        organisation_inn: Some(part("1.2.643.100.4"))
            .filter(|own| !own.is_empty())
            .unwrap_or_else(|| older.to_owned()),
        ogrn: part("1.2.643.100.1"),
        kpp: String::new(),
    }
}

impl Backend {
    /// Returns who has made a signature, and refuses unless it is valid now.
    async fn signed_by(
        self: &Arc<Self>,
        context: &CallContext,
        signature: &str,
        content: SignedContent,
    ) -> Result<SignedPerson, Failure> {
        let (_, file) = self.read_file_bytes(context, file_id("signature", signature)?).await?;
        let (der, expected) = (
            okno_signing::signature_der(&file).unwrap_or_default(),
            Expected { content, officer: None, at_ms: None },
        );
        let verdict = self.verify_in_time(context, self.required_signer()?, &der, &expected).await?;
        let found = verdict.as_ref().map(|verified| holder(&verified.certificate.0)).unwrap_or_default();
        self.check_of(verdict, None)?.expect_not_invalid().map_err(Failure::Refused)?;
        if found.snils.is_empty() {
            return Err(Failure::field(
                "signature",
                "в сертификате нет СНИЛС: он выдан не человеку",
                "expected a person's certificate, with a СНИЛС",
            ));
        }
        Ok(found)
    }

    /// Refuses a signature unless one of the case's parties has made it.
    pub(crate) async fn expect_partys_signature(
        self: &Arc<Self>,
        context: &CallContext,
        case: &str,
        signs: FileId,
        signature: &str,
    ) -> Result<(), Failure> {
        self.read_barrier(context, None).await?;
        let case = self.unchecked_case(context, &crate::lookup::case_ref(case)?.id)?.value;
        self.check_case(context, &case)?;
        let snils = self.signed_by(context, signature, SignedContent::File(signs)).await?.snils;
        if case
            .applicants()
            .flat_map(|one| one.fields())
            .any(|(path, value)| path.ends_with("snils") && digits(&value) == snils)
        {
            return Ok(());
        }
        Check::Invalid(Fault::NotOwn).expect_not_invalid().map_err(|refusal| {
            let (text_ru, text_en) = (
                "Подпись не принята: СНИЛС в сертификате не совпадает со СНИЛС участников дела".to_owned(),
                "The certificate's СНИЛС is not that of any party".to_owned(),
            );
            Failure::Refused(okno_domain::entity::Refusal { text_ru, text_en, ..refusal })
        })
    }
}

pub(super) async fn read_signed(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::ReadSignedRequest,
) -> Result<v1::ReadSignedResponse, Failure> {
    let backend = backend.shared();
    backend.expect_role(&context, &[Role::Officer, Role::Head])?;
    context.audit.access_granted();
    backend.record_read(&context, "an applicant's certificate")?;
    if message.power_of_attorney.is_empty() {
        let signer = backend
            .signed_by(&context, &message.signature, SignedContent::Bytes(message.text.into_bytes()))
            .await?;
        return Ok(v1::ReadSignedResponse { signer: Some(signer), ..Default::default() });
    }
    let (_, bytes) =
        backend.read_file_bytes(&context, file_id("power_of_attorney", &message.power_of_attorney)?).await?;
    let signer = backend.signed_by(&context, &message.signature, SignedContent::Bytes(bytes.clone())).await?;
    super::attorney::read(&bytes, &signer, backend.catalogue_day())
}
