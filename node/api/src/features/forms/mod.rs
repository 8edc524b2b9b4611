//! Handlers of `okno.v1.FormService` that manage form templates and render sheets that are not stored
//! (tickets and consultations). A sheet is a filled form in HTML. Forms printed for a case are in `prints`.

pub(crate) mod application;
pub(crate) mod convert;
mod copies;
mod fee;
pub(crate) mod parties;
pub(crate) mod prints;
mod readable;
pub mod renderer;
pub(crate) mod sheets;

use self::convert::{form_from, template_from, template_invalid};
pub(crate) use readable::STYLE;

use crate::{
    access::offices::sees_office,
    backend::{Backend, WriteRequest, unexpected_reply},
    failure::{Failure, Language},
    middleware::CallContext,
    node_backend::NodeBackend,
    rpc::Routes,
    written,
};
use okno_domain::{
    case::Stamp,
    directory::Role,
    entity::Principal,
    exchange::{Content, TEXT_MAX},
    form::{self, Command, Reply, form_ref},
    refusal::{ACCESS_DENIED, FORM_UNKNOWN, OFFICE_FOREIGN, SERVICE_UNKNOWN, refuse},
    typed::{self, with_known},
    validators::expect_len,
};
use okno_infra::identity::Kind;
use okno_proto::v1;
use okno_templates::{Form, data};
use std::sync::Arc;

/// Returns a stamp with the caller and the current time, for use on the printed sheet only. The stored record
/// gets the leader's stamp.
pub(crate) fn now(backend: &Backend, context: &CallContext) -> Stamp {
    let caller = context.caller();
    Stamp {
        at_ms: backend.platform.now_ms(),
        by: Principal { kind: caller.kind.name().to_owned(), id: caller.id.to_string() },
        workstation: String::new(),
        window: String::new(),
    }
}

fn check_lengths<const N: usize>(texts: [(&str, &str); N]) -> Result<(), Failure> {
    texts
        .into_iter()
        .try_for_each(|(field, text)| expect_len(field, text, TEXT_MAX))
        .map_err(Failure::Refused)
}

impl Backend {
    /// Fails unless the caller is an administrator. Only administrators may make a node run a template of
    /// their choice.
    pub(crate) fn expect_administrator(&self, context: &CallContext) -> Result<(), Failure> {
        let caller = context.caller();
        let role = self.query.world().directory.person(&caller.id).map(|person| person.role);
        if caller.kind == Kind::Admin || (caller.kind == Kind::Operator && role == Some(Role::Administrator))
        {
            return Ok(());
        }
        self.record_denial(context, ACCESS_DENIED.code);
        Err(Failure::Refused(refuse(ACCESS_DENIED)))
    }

    /// Resolves a user-typed service code against the catalogue. An empty code stays empty.
    pub(crate) fn resolve_service(&self, code: &str) -> Result<String, Failure> {
        let catalogue = self.query.world().catalogue.clone();
        let plain = typed::code(code);
        if plain.is_empty() {
            return Ok(plain);
        }
        match catalogue.service(code).or_else(|| catalogue.service(&plain)) {
            Some(service) => Ok(service.code.clone()),
            None => {
                let known = catalogue.services().map(|service| service.code.as_str());
                Err(Failure::Refused(with_known(refuse(SERVICE_UNKNOWN), "service", code, known)))
            }
        }
    }

    /// Resolves a request's form and service codes, which together identify a template.
    fn resolve_template(&self, form: &str, service: &str) -> Result<(Form, String), Failure> {
        let form = form_from(form)?;
        if form != Form::Application && !service.trim().is_empty() {
            return Err(Failure::field(
                "service",
                "свой шаблон у услуги может быть только для заявления",
                "only the application has templates by service",
            ));
        }
        Ok((form, self.resolve_service(service)?))
    }

    /// Decodes an uploaded template and renders it with example data. Returns the template text and the
    /// sheet.
    async fn preview_template(
        &self,
        context: &CallContext,
        form: Form,
        saved: &[u8],
    ) -> Result<(String, String), Failure> {
        self.expect_administrator(context)?;
        let text = template_from(saved)?;
        let preview = self.form_renderer.run(move || form.preview(&text).map(|sheet| (text, sheet))).await?;
        preview.map_err(|error| template_invalid(&error))
    }

    /// Sends a command to the template or blank with this code, for one service or for all.
    pub(crate) async fn form_command(
        &self,
        context: &CallContext,
        request: WriteRequest,
        (form, service): (&str, String),
        command: Command,
    ) -> Result<(u32, Option<v1::WriteMeta>), Failure> {
        match self.command_to::<form::Form>(context, request, form_ref(form, &service), command).await? {
            (Reply::Version(version), meta) => Ok((version, meta)),
            (Reply::None, _) => Err(unexpected_reply()),
        }
    }

    /// Resolves an office code, and checks that the calling person or device belongs to that office.
    async fn caller_office(&self, context: &CallContext, office: &str) -> Result<String, Failure> {
        let office = self.resolve_office(office);
        self.expect_office(context, &office).await?;
        let own = match context.caller().kind {
            Kind::Kiosk | Kind::Workstation => sees_office(context, &self.query.world().directory, &office),
            _ => self.scope(context)?.covers(&office),
        };
        if own {
            return Ok(office);
        }
        self.record_denial(context, OFFICE_FOREIGN.code);
        Err(Failure::Refused(refuse(OFFICE_FOREIGN).with("office", office)))
    }
}

/// Registers the handlers of `okno.v1.FormService`.
pub fn routes(routes: &mut Routes) {
    routes
        .offline()
        .write(prints::print)
        .unary(prints::list)
        .unary(prints::get)
        .write(prints::attach_signed)
        .unary(render_ticket)
        .unary(render_consultation);
    routes
        .online()
        .unary(list_forms)
        .unary(get_form)
        .unary(preview_form)
        .unary(application::preview)
        .write(put_form)
        .write(reset_form);
}

async fn list_forms(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::ListFormsRequest,
) -> Result<v1::ListFormsResponse, Failure> {
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let (meta, world) = (backend.read_meta(), backend.query.world());
    let stored = backend.blocking_read(|| backend.query.snapshot()?.ids(okno_domain::entity::Kind::Form))?;
    let own = stored
        .iter()
        .filter_map(|id| id.split_once(':'))
        .filter(|(form, service)| {
            *form == Form::Application.code() && world.catalogue.service(service).is_some()
        })
        .map(|(_, service)| (Form::Application, service));
    let mut forms = Vec::new();
    // This blocks, because it reads the store once for each form.
    tokio::task::block_in_place(|| {
        for (form, service) in Form::ALL.iter().map(|form| (*form, "")).chain(own) {
            let versions = backend.form_versions(form, service)?;
            if service.is_empty() || !versions.is_empty() {
                forms.push(convert::summary(form, service, &versions, context.language));
            }
        }
        Ok::<_, Failure>(())
    })?;
    Ok(v1::ListFormsResponse { meta, forms })
}

async fn get_form(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::GetFormRequest,
) -> Result<v1::GetFormResponse, Failure> {
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let (form, service) = backend.resolve_template(&message.form, &message.service)?;
    let (meta, versions) = (backend.read_meta(), backend.form_versions(form, &service)?);
    let text = match message.version {
        None => backend.templates(form, &service)?.into_iter().next().map(|(.., text)| text),
        Some(0) => None,
        Some(number) => {
            let unknown = refuse(FORM_UNKNOWN).with("version", format!("0 to {}", versions.len()));
            let version = versions.iter().find(|version| version.number == number);
            backend.form_text(version.ok_or(Failure::Refused(unknown))?)?
        }
    };
    Ok(v1::GetFormResponse {
        meta,
        form: Some(convert::summary(form, &service, &versions, context.language)),
        template: text.unwrap_or_else(|| form.shipped().to_owned()),
        versions: versions.iter().map(convert::version).collect(),
    })
}

async fn preview_form(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::PreviewFormRequest,
) -> Result<v1::PreviewFormResponse, Failure> {
    let (template, sheet) =
        backend.preview_template(&context, form_from(&message.form)?, &message.template).await?;
    Ok(v1::PreviewFormResponse { sheet, template })
}

async fn put_form(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::PutFormRequest,
) -> Result<v1::PutFormResponse, Failure> {
    // Catch up before refusing, because this node may not have applied the service or the administrator yet.
    backend.read_barrier(&context, None).await?;
    let (form, service) = backend.resolve_template(&message.form, &message.service)?;
    let (text, _) = backend.preview_template(&context, form, &message.template).await?;
    let command = Command::Put { text: Content(text.into_bytes()), note: message.note, seen: message.seen };
    let (version, meta) = backend.form_command(&context, request, (form.code(), service), command).await?;
    Ok(v1::PutFormResponse { meta, version })
}

async fn reset_form(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::ResetFormRequest,
) -> Result<v1::ResetFormResponse, Failure> {
    backend.read_barrier(&context, None).await?;
    let (form, service) = backend.resolve_template(&message.form, &message.service)?;
    let (version, meta) =
        backend.form_command(&context, request, (form.code(), service), Command::Reset).await?;
    Ok(v1::ResetFormResponse { meta, version })
}

async fn render_ticket(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::RenderTicketRequest,
) -> Result<v1::RenderTicketResponse, Failure> {
    let v1::RenderTicketRequest { office, number, service, ahead, taken_at, wait, place_url } = message;
    check_lengths([("number", &number), ("service", &service), ("ahead", &ahead), ("wait", &wait)])?;
    if place_url.len() > 200 {
        return Err(Failure::field("place_url", "слишком длинно", "expected at most 200 bytes"));
    }
    let office = backend.caller_office(&context, &office).await?;
    let directory = backend.query.world().directory.clone();
    let taken_ms = taken_at.map_or(now(&backend, &context).at_ms, |time| time.seconds.saturating_mul(1_000));
    let ticket = data::Ticket {
        office: sheets::office(&directory, &office),
        taken_at: written::moment(&directory, &office, taken_ms),
        english: matches!(context.language, Language::English),
        number,
        service,
        ahead,
        wait,
        place_url,
    };
    Ok(v1::RenderTicketResponse { sheet: backend.render_form(Form::Ticket, "", ticket).await?.html })
}

async fn render_consultation(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::RenderConsultationRequest,
) -> Result<v1::RenderConsultationResponse, Failure> {
    check_lengths([("note", &message.note)])?;
    let office = backend.caller_office(&context, &message.office).await?;
    let (service, world) = (backend.resolve_service(&message.service)?, backend.query.world());
    let consultation = data::Consultation {
        office: sheets::office(&world.directory, &office),
        number: if message.number == 0 { String::new() } else { message.number.to_string() },
        printed: sheets::act(&world.directory, &office, &now(&backend, &context)),
        service: sheets::service(&world.catalogue, &service),
        documents: world.catalogue.service(&service).map(sheets::needed).unwrap_or_default(),
        note: message.note,
    };
    let sheet = backend.render_form(Form::Consultation, "", consultation).await?.html;
    Ok(v1::RenderConsultationResponse { sheet })
}
