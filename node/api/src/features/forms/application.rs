//! The answers on a printed application, and the preview of an application with made-up data.

use super::sheets;
use crate::{
    backend::Backend,
    call::NodeRead,
    failure::{Failure, Result},
};
use okno_application::{Answers, Problem};
use okno_domain::case::Case;
use okno_proto::v1;
use okno_templates::{Form, data, examples};

/// The maximum number of made-up parties in a preview.
const EXAMPLE_PARTIES_MAX: usize = 10;

/// An application form with its answers.
#[derive(Debug, Default)]
pub(crate) struct Application {
    pub form: okno_application::Form,
    pub answers: Answers,
}

impl Application {
    /// Adds the answers to a case's template data.
    pub fn add_to(&self, case: &mut data::Case) {
        for line in okno_application::lines(&self.form, &self.answers, false) {
            case.answer.extend(line.value.clone().map(|value| (line.path.clone(), value)));
            case.answers.push(data::AnswerLine {
                path: line.path,
                depth: line.depth,
                label: line.label,
                heading: line.value.is_none(),
                value: line.value.unwrap_or_default(),
            });
        }
    }

    /// Returns a made-up case with these answers and one party for each role, given by its code and name.
    pub fn example(&self, service: data::Service, roles: Vec<(String, String)>) -> data::Case {
        let party = |(role_code, role)| data::Applicant { role, role_code, ..examples::applicant() };
        let roles = if roles.is_empty() { vec![Default::default()] } else { roles };
        let sample = examples::case(Form::Application);
        let mut case = data::Case {
            office: sample.office,
            number: sample.number,
            accepted: sample.accepted,
            printed: sample.printed,
            documents: sample.documents,
            service,
            applicants: roles.into_iter().take(EXAMPLE_PARTIES_MAX).map(party).collect(),
            ..Default::default()
        };
        self.add_to(&mut case);
        case
    }
}

impl Backend {
    /// Returns a case's answers with the form that they were given to. Both are empty if it has none.
    pub(crate) fn application_of(&self, case: &Case) -> Result<Application> {
        let Some((edition, answers)) = self.case_answers(case)? else { return Ok(Application::default()) };
        let world = self.query.world();
        let service = world.catalogue.edition(&case.head().service, edition.number);
        let service =
            service.ok_or_else(|| Failure::Internal { detail: "a case's edition is missing".into() })?;
        Ok(Application { form: self.service_form(service)?, answers })
    }
}

fn invalid(field: &str, problem: &Problem) -> Failure {
    let named = |text: &str| {
        if problem.label.is_empty() { text.to_owned() } else { format!("{}: {text}", problem.label) }
    };
    Failure::field(field, &named(&problem.ru), &named(&problem.en))
}

/// Renders the application of a definition. Only its form must be valid, so that an unfinished service can be
/// tried.
pub(crate) async fn preview(
    call: NodeRead,
    message: v1::PreviewApplicationRequest,
) -> Result<v1::PreviewApplicationResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.expect_service_editor()?;
    let definition = message.definition.unwrap_or_default();
    let form = okno_application::Form::parse(&definition.form_json).map_err(|problems| {
        invalid("definition.form_json", &problems.into_iter().next().unwrap_or_default())
    })?;
    let answers = match message.answers_json.trim() {
        "" => okno_application::example(&form),
        json => okno_application::parse_answers(json).map_err(|problem| invalid("answers_json", &problem))?,
    };
    let russian = |text: Option<v1::Text>| text.unwrap_or_default().ru;
    let (draft, world) = (definition.service.unwrap_or_default(), call.query.world());
    let authority = draft.authority.unwrap_or_default();
    let known = world.catalogue.authority(&authority.code).map(|known| known.name.ru.clone());
    let service = data::Service {
        name: russian(draft.name),
        authority: known.unwrap_or_else(|| russian(authority.name)),
        department: draft.department,
        ..sheets::service(&world.catalogue, &draft.code)
    };
    let roles = draft.roles.into_iter().map(|role| (role.code, russian(role.name))).collect();
    let document = |kind: v1::DocumentKind| data::Document {
        name: russian(kind.name),
        form: "оригинал".to_owned(),
        sheets: 1,
        ..Default::default()
    };
    let required = draft.documents.into_iter().filter(|kind| kind.need() == v1::DocumentNeed::Required);
    let case = data::Case {
        documents: required.map(document).collect(),
        ..Application { form, answers }.example(service, roles)
    };
    // A code that is not in the catalogue has no template, and may not even be a valid entity id.
    let code = world.catalogue.service(&draft.code).map_or("", |service| service.code.as_str());
    Ok(v1::PreviewApplicationResponse { sheet: call.render_form(Form::Application, code, case).await?.html })
}
