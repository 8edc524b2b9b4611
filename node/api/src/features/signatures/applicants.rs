//! An applicant's qualified certificate, in place of the withdrawn universal card (R-I14, R-C20).

use super::signer::{Expected, SignedContent};
use crate::{
    call::{Call, NodeCall},
    failure::{Failure, Result},
    wire::file_id,
};
use okno_domain::{
    case::signatures::{Check, Fault},
    directory::Role,
    file::FileId,
    typed::digits,
};
use okno_proto::v1::{self, SignedPerson};

/// Reads the subject of a qualified certificate. RFC 9215 defines its attributes.
pub(super) fn holder(certificate: &[u8]) -> SignedPerson {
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
        post: part("2.5.4.12"),
    }
}

impl Call {
    /// Returns the people who have made a signature and whether revocation was checked. Refuses unless it is valid now.
    async fn signed_by(&self, signature: &str, content: SignedContent) -> Result<(Vec<SignedPerson>, bool)> {
        let expected = Expected { content, officer: None, at_ms: None };
        let signers = self.signers_in(file_id("signature", signature)?, &expected).await?;
        if let Err(fault) = signers {
            Check::Invalid(fault).expect_not_invalid().map_err(Failure::Refused)?;
        }
        let signers = signers.unwrap_or_default();
        let found = Vec::from_iter(
            signers.iter().map(|one| holder(&one.certificate.0)).filter(|one| !one.snils.is_empty()),
        );
        if found.is_empty() {
            return Err(Failure::field(
                "signature",
                "в сертификате нет СНИЛС: он выдан не человеку",
                "expected a person's certificate, with a СНИЛС",
            ));
        }
        Ok((found, signers.iter().all(|one| one.revocation_checked)))
    }

    /// Refuses a signature unless one of the case's parties has made it.
    pub(crate) async fn expect_partys_signature(
        &self,
        case: &str,
        signs: FileId,
        signature: &str,
    ) -> Result<()> {
        self.read_barrier(None).await?;
        let case = self.unchecked_case(&crate::lookup::case_ref(case)?.id)?.value;
        self.check_case(&case)?;
        let (signers, _) = self.signed_by(signature, SignedContent::File(signs)).await?;
        if case.applicants().flat_map(|one| one.fields()).any(|(path, value)| {
            path.ends_with("snils") && signers.iter().any(|one| one.snils == digits(&value))
        }) {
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
    call: NodeCall,
    message: v1::ReadSignedRequest,
) -> Result<v1::ReadSignedResponse> {
    call.expect_role(&[Role::Officer, Role::Head])?;
    call.context.audit.access_granted();
    call.record_read("an applicant's certificate")?;
    let is_power = !message.power_of_attorney.is_empty();
    let bytes = if is_power {
        let id = file_id("power_of_attorney", &message.power_of_attorney)?;
        super::attorney::expect_size(call.file_readable(id).await?.file.size)?;
        call.read_file_bytes(id).await?.1
    } else {
        message.text.into_bytes()
    };
    let (signers, is_checked) =
        call.signed_by(&message.signature, SignedContent::Bytes(bytes.clone())).await?;
    let mut found = if is_power {
        let (today, signers) = (call.catalogue_day(), signers.clone());
        call.files.blocking(move || super::attorney::read(&bytes, &signers, today)).await??
    } else if let [signer] = &signers[..] {
        v1::ReadSignedResponse { signer: Some(signer.clone()), ..Default::default() }
    } else {
        return Err(Failure::field(
            "signature",
            "текст подписали несколько человек, а нужна подпись одного посетителя",
            "expected the signature of one person",
        ));
    };
    let is_company = found.signer.as_ref().is_some_and(|one| !one.organisation_inn.is_empty());
    let lacks_number = found.signer.as_ref().is_some_and(|named| {
        signers.iter().filter(|signer| signer.snils == named.snils).any(|signer| {
            [(&named.inn, &signer.inn), (&named.ogrn, &signer.ogrn), (&named.ogrnip, &signer.ogrnip)]
                .iter()
                .any(|(named, certified)| !named.is_empty() && certified.is_empty())
        })
    });
    let unchecked = [
        (
            lacks_number,
            "ИНН, ОГРН или ОГРНИП доверителя не проверен: в сертификате его нет. Сверьте номера с документами.",
            "The principal's ИНН, ОГРН or ОГРНИП is not checked, because the certificate lacks it. Compare it with the documents.",
        ),
        (!is_checked, "Отзыв сертификата не проверен.", "The certificate's revocation is not checked."),
        (
            is_company,
            "Право подписавшего действовать от имени организации не проверено. Сверьте его с выпиской из ЕГРЮЛ.",
            "The signer's right to act for the organisation is not checked. Compare it with an extract from ЕГРЮЛ.",
        ),
        (
            is_power,
            "Отзыв не проверен. Проверьте его по этому номеру в реестре доверенностей ФНС.",
            "Its revocation is not checked. Check this number in the tax service's registry.",
        ),
    ];
    found.unchecked = unchecked
        .into_iter()
        .filter(|one| one.0)
        .map(|(_, russian, english)| call.context.language.t(russian, english).to_owned())
        .collect();
    Ok(found)
}
