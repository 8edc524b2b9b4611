//! Handlers of `okno.v1.CatalogueService`, which loads and serves the catalogue of services and production
//! calendars.

pub(crate) mod convert;
pub(crate) mod definition;
mod editing;
mod search;

use crate::{
    backend::Backend,
    call::{Call, ReadCall},
    failure::{Failure, Result},
    rpc::Routes,
    wire::required,
};
use jiff::civil::Date;
use okno_application::Form;
use okno_domain::{
    access,
    catalogue::{Catalogue, Service, region_day},
    entity::{Refusal, RefusalClass},
    refusal::{ACCESS_DENIED, SERVICE_UNKNOWN, refuse},
    typed::{self, with_known},
};
use okno_proto::v1::{self};
use std::sync::Arc;

const PAGE: (u32, u32) = (50, 200);

impl Backend {
    /// Returns the application form of a service's edition. It has no fields if the edition has no form.
    pub(crate) fn service_form(&self, service: &Service) -> Result<Form> {
        Form::parse(&self.service_form_json(service)?).map_err(|problems| {
            tracing::error!(service = service.code, ?problems, "a stored application form is invalid");
            Failure::Internal { detail: "the application form cannot be read".into() }
        })
    }

    /// Returns the application form as it is stored, or an empty text if the edition has none.
    fn service_form_json(&self, service: &Service) -> Result<String> {
        let Some(body) = &service.details.form else { return Ok(String::new()) };
        let read = self.query.snapshot().and_then(|snapshot| snapshot.body(body));
        let bytes = read.map_err(|error| self.storage_failure(error))?;
        bytes.and_then(|bytes| String::from_utf8(bytes.to_vec()).ok()).ok_or_else(|| {
            tracing::error!(service = service.code, body = body.number, "an application form is missing");
            Failure::Internal { detail: "the application form cannot be read".into() }
        })
    }

    /// Returns the date that determines which editions are in force for a read that names no office.
    pub(crate) fn catalogue_day(&self) -> Date {
        region_day(&self.query.world().directory, self.wall_ms())
    }
}

impl Call {
    /// Fails unless the caller is an administrator or a service editor, and records the denial.
    pub(crate) fn expect_service_editor(&self) -> Result<()> {
        let caller = self.caller();
        if access::edits_services(caller.kind.name(), &caller.id, &self.query.world().directory) {
            return Ok(());
        }
        self.record_denial(ACCESS_DENIED.code);
        Err(Failure::Refused(refuse(ACCESS_DENIED)))
    }

    pub(crate) fn catalogue_with_meta(&self) -> (Option<v1::ReadMeta>, Arc<Catalogue>) {
        (self.read_meta(), self.query.world().catalogue.clone())
    }
}

/// Registers the handlers of `okno.v1.CatalogueService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().unary(get_service).unary(list_services).unary(list_service_summaries);
    routes.offline().unary(list_authorities).unary(get_calendar).unary(editing::export_service);
    routes.online().write(editing::load_catalogue).write(editing::publish_services);
    routes.online().unary(editing::check_catalogue);
}

pub(crate) fn unknown_service(catalogue: &Catalogue, code: &str) -> Failure {
    let unknown = Refusal { class: RefusalClass::NotFound, ..refuse(SERVICE_UNKNOWN) };
    let services = catalogue.services().map(|service| service.code.as_str());
    Failure::Refused(with_known(unknown, "service", code, services))
}

fn unknown_edition() -> Failure {
    Failure::not_found("У услуги нет такой редакции", "the service has no such edition", SERVICE_UNKNOWN.code)
}

async fn get_service(call: ReadCall, message: v1::GetServiceRequest) -> Result<v1::GetServiceResponse> {
    let code = typed::code(required("code", &message.code)?);
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, catalogue) = call.catalogue_with_meta();
    let latest = catalogue.service(&code).ok_or_else(|| unknown_service(&catalogue, &code))?;
    let service = match message.edition {
        Some(edition) => catalogue.edition(&code, edition).ok_or_else(unknown_edition)?,
        // A service that has not begun yet has only its pending edition.
        None => catalogue.service_on(&code, call.catalogue_day()).unwrap_or(latest),
    };
    let (form_json, editions) = if message.with_form {
        (call.service_form_json(service)?, catalogue.editions(&code).map(convert::edition).collect())
    } else {
        (String::new(), Vec::new())
    };
    let form = (message.with_schema && service.details.form.is_some())
        .then(|| call.service_form(service))
        .transpose()?;
    Ok(v1::GetServiceResponse {
        schema_json: form
            .as_ref()
            .map(|form| okno_application::json_schema(form).to_string())
            .unwrap_or_default(),
        example_json: form
            .map(|form| serde_json::Value::Object(okno_application::example(&form)).to_string())
            .unwrap_or_default(),
        meta,
        service: Some(convert::service(service, &catalogue)),
        catalogue_version: catalogue.version(),
        form_json,
        editions,
    })
}

async fn list_services(call: ReadCall, message: v1::ListServicesRequest) -> Result<v1::ListServicesResponse> {
    let page = call.page(message.page_size, PAGE, b"", &message.page_token)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, catalogue) = call.catalogue_with_meta();
    let in_force = catalogue.services_on(call.catalogue_day());
    let (found, next_page_token) = call.page_by_text(&page, b"", in_force, |service| &service.code);
    Ok(v1::ListServicesResponse {
        meta,
        services: found
            .into_iter()
            .map(|service| v1::Service {
                active: catalogue.takes_cases(service, call.catalogue_day()),
                ..convert::service(service, &catalogue)
            })
            .collect(),
        catalogue_version: catalogue.version(),
        next_page_token,
    })
}

async fn list_service_summaries(
    call: ReadCall,
    message: v1::ListServiceSummariesRequest,
) -> Result<v1::ListServiceSummariesResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, catalogue) = call.catalogue_with_meta();
    let today = call.catalogue_day();
    // The list also changes when an edition takes effect. The time tells apart equal versions after a restore.
    let tag = format!("{}-{}-{today}", catalogue.version(), catalogue.loaded().0);
    let all = || catalogue.services().map(|latest| convert::summary(latest, &catalogue, today)).collect();
    if !message.query.trim().is_empty() {
        let services = search::find(&tag, all, &message.query)?;
        return Ok(v1::ListServiceSummariesResponse { meta, tag: String::new(), services });
    }
    let services = if tag == message.known_tag { Vec::new() } else { all() };
    Ok(v1::ListServiceSummariesResponse { meta, tag, services })
}

async fn list_authorities(
    call: ReadCall,
    message: v1::ListAuthoritiesRequest,
) -> Result<v1::ListAuthoritiesResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, catalogue) = call.catalogue_with_meta();
    Ok(v1::ListAuthoritiesResponse {
        meta,
        authorities: catalogue.authorities().map(convert::authority).collect(),
        agreements: catalogue.authorities().filter_map(convert::agreement).collect(),
    })
}

async fn get_calendar(call: ReadCall, message: v1::GetCalendarRequest) -> Result<v1::GetCalendarResponse> {
    let year =
        i16::try_from(message.year).ok().filter(|year| (1900..=2200).contains(year)).ok_or_else(|| {
            Failure::field("year", "ожидается год от 1900 до 2200", "expected a year from 1900 to 2200")
        })?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, catalogue) = call.catalogue_with_meta();
    let calendar = catalogue.calendar(year, &message.region).ok_or_else(|| {
        Failure::not_found(
            "Производственный календарь этого года не загружен",
            "no production calendar of this year is loaded",
            "CALENDAR_YEAR_MISSING",
        )
    })?;
    let (working_days, ..) = calendar.counts();
    Ok(v1::GetCalendarResponse {
        meta,
        calendar: Some(convert::calendar(calendar, u32::from(working_days))),
        catalogue_version: catalogue.version(),
    })
}
