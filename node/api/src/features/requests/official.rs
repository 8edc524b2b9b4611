//! Adds an official's own XML signature to a request that its connector has returned for signing (R-I3).

use crate::{
    call::Call,
    failure::{Failure, Result},
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use okno_client::state::{EXTRAS, to_sign};
use okno_domain::case::{Case, RequestBody};
use okno_proto::v1;
use serde_json::{Value, json};

impl Call {
    /// Returns the body with the signed XML. It refuses a signature that is invalid or not the caller's own.
    pub(super) async fn signed_by_official(
        &self,
        case: &Case,
        input: &v1::KindRequest,
        mut body: RequestBody,
    ) -> Result<RequestBody> {
        let wrong = || {
            Failure::field(
                "signature",
                "этот запрос не ждёт подписи",
                "expected only for a request that was returned for signing",
            )
        };
        let returned =
            case.desk_requests().find(|one| one.number == input.again).and_then(|one| one.answer.as_ref());
        let details = self.read_answer(returned.ok_or_else(wrong)?).await?.ok_or_else(wrong)?.details;
        let (content, info) =
            details.get(to_sign::CONTENT).zip(details.get(to_sign::SIGNED_INFO)).ok_or_else(wrong)?;
        let signer = self.required_signer()?;
        // The plug-in writes a signature's bytes in reverse.
        let mut value = input.signature.to_vec();
        let mut verdict = signer.verify_raw(&input.certificate, info.as_bytes(), &value).await;
        if verdict.as_ref().is_err_and(|error| error.reason() == Some(okno_signing::Reason::Mismatch)) {
            value.reverse();
            verdict = signer.verify_raw(&input.certificate, info.as_bytes(), &value).await;
        }
        self.check_of(verdict, Some(&self.caller().id))?.expect_not_invalid().map_err(Failure::Refused)?;
        let signature = to_sign::signature(
            info,
            &BASE64_STANDARD.encode(value),
            &BASE64_STANDARD.encode(&input.certificate),
        );
        let mut fields: Value = serde_json::from_slice(&body.body.0).map_err(|_| wrong())?;
        (fields[EXTRAS]["content"], fields[EXTRAS]["signature"]) = (json!(content), json!(signature));
        body.body.0 = fields.to_string().into_bytes();
        Ok(body)
    }
}
