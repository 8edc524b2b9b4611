//! The official's own XML signature of a request that the authority takes only signed (R-I3).

use crate::prelude::*;
use okno_client::state::to_sign;
use sha2::{Digest, Sha256};

/// Renders the form that signs a returned request, or `None` for any other answer.
pub fn form(l: Language, case: &str, number: u32, answer: &v1::AuthorityAnswer) -> Option<Html> {
    let (content, info) =
        answer.details.get(to_sign::CONTENT).zip(answer.details.get(to_sign::SIGNED_INFO))?;
    Some(html! { section.panel {
        h2 { (l.t("Ведомство требует вашу подпись", "The authority needs your signature")) }
        details { summary { (l.t("Текст запроса", "The request's text")) } pre #statement lang="ru" { (content) } }
        a #to-sign hidden href=(crate::screens::signing::embedded(info)) {}
        form.signing #official method="post" action=(format!("/cases/{case}/answers/{number}/sign")) {
            (request())
            input type="hidden" name="signs" value=(hex::encode(Sha256::digest(info)));
            input type="hidden" name="raw"; input type="hidden" name="holder";
            div.plug-in { p { button type="button" data-plug-in { (l.t("Подписать через КриптоПро и отправить", "Sign by CryptoPro and send")) } } }
        }
    } })
}

/// The signature and the certificate are hexadecimal.
#[derive(Deserialize)]
pub struct Signed {
    request: String,
    raw: String,
    holder: String,
}

pub async fn send(
    signed: SignedIn,
    Path((case_id, again)): Path<(String, u32)>,
    Form(form): Form<Signed>,
) -> PageResult<Redirect> {
    let [signature, certificate] = [form.raw, form.holder].map(|text| hex::decode(text).unwrap_or_default());
    if signature.is_empty() {
        return Err(PageError::new(signed.l, signed.l.t("Запрос не подписан", "The request is not signed")));
    }
    let requests = vec![v1::KindRequest {
        again,
        signature: signature.into(),
        certificate: certificate.into(),
        ..Default::default()
    }];
    let ask = v1::AskKindsRequest {
        meta: forms::meta(&form.request, 0),
        case_id: case_id.clone(),
        requests,
        sequential: false,
    };
    let number = signed.call(ask).await?.requests.first().copied().unwrap_or(again);
    Ok(Redirect::to(&format!("/cases/{case_id}/answers/{number}")))
}
