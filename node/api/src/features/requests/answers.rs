//! Handlers that show an officer the status of a case's requests to authorities, and their answers.

use super::{convert, english, unknown};
use crate::{
    backend::Backend,
    call::{Call, NodeRead, ReadCall},
    failure::{Failure, Result},
    lookup::case_ref,
};
use okno_client::state::{Answer, Raw};
use okno_domain::{
    case::{Case, Exchange},
    channel::{Breaker, Mode},
    entity::RefusalClass,
    exchange::BodyRef,
};
use okno_proto::v1;

impl Backend {
    fn kind_exchange(&self, case: &Case, exchange: &Exchange, english: bool) -> Result<v1::KindExchange> {
        let mut view = convert::exchange(case, exchange, &self.query.world().catalogue, english);
        if view.state == "sent"
            && let Some(channel) = self.channel_head(&exchange.channel)?
        {
            if channel.root.mode == Mode::Paused {
                "paused".clone_into(&mut view.held);
            } else if !matches!(channel.root.account.breaker, Breaker::Closed { .. }) {
                "broken".clone_into(&mut view.held);
            }
        }
        Ok(view)
    }

    /// Returns a message body as a downloadable file, or `None` if the body is gone.
    fn body_file(&self, role: &str, name: &str, body: &BodyRef) -> Result<Option<v1::AnswerFile>> {
        Ok(self.body_bytes(body)?.map(|content| {
            let role = role.to_owned();
            // A message that exceeds the body size limit is stored in a file, which the body refers to.
            if let Some(raw) = serde_json::from_slice::<Raw>(&content).ok().filter(|raw| !raw.file.is_empty())
            {
                let name = format!("{name}.xml");
                return v1::AnswerFile { role, name, size: raw.size, file: raw.file, ..Default::default() };
            }
            let ending = match content.trim_ascii_start().first() {
                Some(b'<') => "xml",
                Some(b'{') => "json",
                _ => "txt",
            };
            v1::AnswerFile {
                role,
                name: format!("{name}.{ending}"),
                size: content.len() as u64,
                content,
                ..Default::default()
            }
        }))
    }
}

impl Call {
    /// Reads an authority's answer. Returns `None` if the body is no longer stored or is not a structured
    /// answer. The body of a large answer is abridged, and its `whole` field names a file with the full
    /// answer. If that file is too large to read here, the abridged answer is returned with `whole` still
    /// set.
    pub(crate) async fn read_answer(&self, body: &BodyRef) -> Result<Option<Answer>> {
        let parse = |bytes: &[u8]| {
            serde_json::from_slice::<Answer>(bytes).ok().filter(|one| *one != Answer::default())
        };
        let Some(brief) = self.body_bytes(body)?.and_then(|bytes| parse(&bytes)) else { return Ok(None) };
        let Ok(id) = crate::wire::file_id("whole", &brief.whole) else {
            return Ok(Some(brief));
        };
        match self.read_file_bytes(id).await {
            Ok((_, bytes)) => {
                let whole = tokio::task::block_in_place(|| parse(&bytes));
                Ok(Some(whole.map_or(brief, |whole| Answer { whole: String::new(), ..whole })))
            }
            Err(Failure::Refused(refusal)) if refusal.class != RefusalClass::PermissionDenied => {
                Ok(Some(brief))
            }
            Err(failure) => Err(failure),
        }
    }
}

pub(crate) async fn list(
    call: ReadCall,
    message: v1::ListKindRequestsRequest,
) -> Result<v1::ListKindRequestsResponse> {
    let id = case_ref(&message.case_id)?.id;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&id)?;
    let (case, world, english) = (&read.value, call.query.world(), english(&call.context));
    let mut requests = case
        .desk_requests()
        .map(|one| call.kind_exchange(case, one, english))
        .collect::<Result<Vec<_>, _>>()?;
    let letters = case.inbound_messages().filter(|one| world.catalogue.data_kind(&one.letter.kind).is_some());
    requests.extend(letters.map(|one| convert::letter(one, &world.catalogue, english)));
    Ok(v1::ListKindRequestsResponse { meta: call.read_meta_at(read.applied_index), requests })
}

pub(crate) async fn get(call: NodeRead, message: v1::GetAnswerRequest) -> Result<v1::GetAnswerResponse> {
    let (id, number) = (case_ref(&message.case_id)?.id, message.number);
    let call = call.read_barrier(message.read.as_ref()).await?;
    let read = call.readable_case(&id)?;
    let (case, world, english) = (&read.value, call.query.world(), english(&call.context));
    let mut view =
        v1::GetAnswerResponse { meta: call.read_meta_at(read.applied_index), page: 1, ..Default::default() };
    let body = if message.letter {
        let letter =
            case.inbound_messages().find(|one| one.number == number).ok_or_else(|| unknown(number))?;
        (view.request, view.forgotten) =
            (Some(convert::letter(letter, &world.catalogue, english)), letter.forgotten);
        Some(&letter.letter.body)
    } else {
        let exchange =
            case.desk_requests().find(|one| one.number == number).ok_or_else(|| unknown(number))?;
        (view.request, view.forgotten) =
            (Some(call.kind_exchange(case, exchange, english)?), exchange.forgotten);
        if let Some(((_, kind), fields)) =
            world.catalogue.data_kind(&exchange.kind).zip(call.sent_fields(exchange)?)
        {
            (view.asked, view.values) = (convert::field_rows(kind, &fields, english), kind.written(&fields));
            view.page = u32::try_from(fields.page()).unwrap_or(u32::MAX);
        }
        for (other, n) in exchange.others.iter().zip(1..) {
            view.files.extend(call.body_file("passed", &format!("message-{n}"), other)?);
        }
        exchange.answer.as_ref()
    };
    if let Some(body) = body {
        match call.read_answer(body).await? {
            Some(answer) => {
                // A message id shows that the request was sent. The first file is then the sent message, so
                // label it as the request.
                if let Some(left) = view.files.first_mut().filter(|_| !answer.message_id.is_empty()) {
                    (left.role, left.name) = ("sent".to_owned(), left.name.replace("message-1", "request"));
                }
                view.files.extend(convert::files(&answer));
                view.answer = Some(convert::answer(answer));
            }
            None => view.files.extend(call.body_file("received", "answer", body)?),
        }
    }
    Ok(view)
}
