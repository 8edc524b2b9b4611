//! Handlers of `okno.v1.FormService` that manage form templates and render sheets that are not stored
//! (tickets and consultations). A sheet is a filled form in HTML. Forms printed for a case are in `prints`.

pub(crate) mod application;
mod case_data;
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
    backend::{Backend, unexpected_reply},
    call::{Call, NodeCall, NodeRead, NodeWrite, WriteCall},
    failure::{Failure, Language, Result},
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

/// Returns a stamp with the caller and the current time, for use on the printed sheet only. The stored record
/// gets the leader's stamp.
pub(crate) fn now(call: &Call) -> Stamp {
    let caller = call.caller();
    Stamp {
        at_ms: call.platform.now_ms(),
        by: Principal { kind: caller.kind.name().to_owned(), id: caller.id.to_string() },
        workstation: String::new(),
        window: String::new(),
    }
}

fn check_lengths<const N: usize>(texts: [(&str, &str); N]) -> Result<()> {
    texts
        .into_iter()
        .try_for_each(|(field, text)| expect_len(field, text, TEXT_MAX))
        .map_err(Failure::Refused)
}

impl Backend {
    /// Resolves a user-typed service code against the catalogue. An empty code stays empty.
    pub(crate) fn resolve_service(&self, code: &str) -> Result<String> {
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
    fn resolve_template(&self, form: &str, service: &str) -> Result<(Form, String)> {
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
}

impl Call {
    /// Fails unless the caller is an administrator. Only administrators may make a node run a template of
    /// their choice.
    pub(crate) fn expect_administrator(&self) -> Result<()> {
        let caller = self.caller();
        let role = self.query.world().directory.person(&caller.id).map(|person| person.role);
        if caller.kind == Kind::Admin || (caller.kind == Kind::Operator && role == Some(Role::Administrator))
        {
            return Ok(());
        }
        self.record_denial(ACCESS_DENIED.code);
        Err(Failure::Refused(refuse(ACCESS_DENIED)))
    }

    /// Decodes an uploaded template and renders it with example data. Returns the template text and the
    /// sheet.
    async fn preview_template(&self, form: Form, saved: &[u8]) -> Result<(String, String)> {
        self.expect_administrator()?;
        let text = template_from(saved)?;
        let preview = self.run_template(move || form.preview(&text).map(|sheet| (text, sheet))).await?;
        preview.map_err(|error| template_invalid(&error))
    }

    /// Resolves an office code, and checks that the calling person or device belongs to that office.
    async fn caller_office(&self, office: &str) -> Result<String> {
        let office = self.resolve_office(office);
        self.expect_office(&office).await?;
        let own = match self.caller().kind {
            Kind::Kiosk | Kind::Workstation => {
                sees_office(&self.context, &self.query.world().directory, &office)
            }
            _ => self.scope()?.covers(&office),
        };
        if own {
            return Ok(office);
        }
        self.record_denial(OFFICE_FOREIGN.code);
        Err(Failure::Refused(refuse(OFFICE_FOREIGN).with("office", office)))
    }
}

impl WriteCall {
    /// Sends a command to the template or blank with this code, for one service or for all.
    pub(crate) async fn form_command(
        &self,
        (form, service): (&str, String),
        command: Command,
    ) -> Result<(u32, Option<v1::WriteMeta>)> {
        match self.command_to::<form::Form>(form_ref(form, &service), command).await? {
            (Reply::Version(version), meta) => Ok((version, meta)),
            (Reply::None, _) => Err(unexpected_reply()),
        }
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

async fn list_forms(call: NodeRead, message: v1::ListFormsRequest) -> Result<v1::ListFormsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let stored = call.blocking_read(|| call.query.snapshot()?.ids(okno_domain::entity::Kind::Form))?;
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
            let versions = call.form_versions(form, service)?;
            if service.is_empty() || !versions.is_empty() {
                forms.push(convert::summary(form, service, &versions, call.context.language));
            }
        }
        Ok::<_, Failure>(())
    })?;
    Ok(v1::ListFormsResponse { meta, forms })
}

async fn get_form(call: NodeRead, message: v1::GetFormRequest) -> Result<v1::GetFormResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (form, service) = call.resolve_template(&message.form, &message.service)?;
    let (meta, versions) = (call.read_meta(), call.form_versions(form, &service)?);
    let text = match message.version {
        None => call.templates(form, &service)?.into_iter().next().map(|(.., text)| text),
        Some(0) => None,
        Some(number) => {
            let unknown = refuse(FORM_UNKNOWN).with("version", format!("0 to {}", versions.len()));
            let version = versions.iter().find(|version| version.number == number);
            call.form_text(version.ok_or(Failure::Refused(unknown))?)?
        }
    };
    Ok(v1::GetFormResponse {
        meta,
        form: Some(convert::summary(form, &service, &versions, call.context.language)),
        template: text.unwrap_or_else(|| form.shipped().to_owned()),
        versions: versions.iter().map(convert::version).collect(),
    })
}

async fn preview_form(call: NodeCall, message: v1::PreviewFormRequest) -> Result<v1::PreviewFormResponse> {
    let (template, sheet) = call.preview_template(form_from(&message.form)?, &message.template).await?;
    Ok(v1::PreviewFormResponse { sheet, template })
}

async fn put_form(call: NodeWrite, message: v1::PutFormRequest) -> Result<v1::PutFormResponse> {
    // Catch up before refusing, because this node may not have applied the service or the administrator yet.
    call.read_barrier(None).await?;
    let (form, service) = call.resolve_template(&message.form, &message.service)?;
    let (text, _) = call.preview_template(form, &message.template).await?;
    let command = Command::Put { text: Content(text.into_bytes()), note: message.note, seen: message.seen };
    let (version, meta) = call.form_command((form.code(), service), command).await?;
    Ok(v1::PutFormResponse { meta, version })
}

async fn reset_form(call: NodeWrite, message: v1::ResetFormRequest) -> Result<v1::ResetFormResponse> {
    call.read_barrier(None).await?;
    let (form, service) = call.resolve_template(&message.form, &message.service)?;
    let (version, meta) = call.form_command((form.code(), service), Command::Reset).await?;
    Ok(v1::ResetFormResponse { meta, version })
}

async fn render_ticket(call: Call, message: v1::RenderTicketRequest) -> Result<v1::RenderTicketResponse> {
    let v1::RenderTicketRequest { office, number, service, ahead, taken_at, wait, place_url } = message;
    check_lengths([("number", &number), ("service", &service), ("ahead", &ahead), ("wait", &wait)])?;
    if place_url.len() > 200 {
        return Err(Failure::field("place_url", "слишком длинно", "expected at most 200 bytes"));
    }
    let office = call.caller_office(&office).await?;
    let directory = call.query.world().directory.clone();
    let taken_ms = taken_at.map_or(now(&call).at_ms, |time| time.seconds.saturating_mul(1_000));
    let ticket = data::Ticket {
        office: sheets::office(&directory, &office),
        taken_at: written::moment(&directory, &office, taken_ms),
        english: matches!(call.context.language, Language::English),
        number,
        service,
        ahead,
        wait,
        place_url,
    };
    Ok(v1::RenderTicketResponse { sheet: call.render_form(Form::Ticket, "", ticket).await?.html })
}

async fn render_consultation(
    call: Call,
    message: v1::RenderConsultationRequest,
) -> Result<v1::RenderConsultationResponse> {
    check_lengths([("note", &message.note)])?;
    let office = call.caller_office(&message.office).await?;
    let (service, world) = (call.resolve_service(&message.service)?, call.query.world());
    let consultation = data::Consultation {
        office: sheets::office(&world.directory, &office),
        number: if message.number == 0 { String::new() } else { message.number.to_string() },
        printed: sheets::act(&world.directory, &office, &now(&call)),
        service: sheets::service(&world.catalogue, &service),
        documents: world.catalogue.service(&service).map(sheets::needed).unwrap_or_default(),
        fees: world.catalogue.service(&service).map(fee::prices).unwrap_or_default(),
        note: message.note,
    };
    let sheet = call.render_form(Form::Consultation, "", consultation).await?.html;
    Ok(v1::RenderConsultationResponse { sheet })
}
