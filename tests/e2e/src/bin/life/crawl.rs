//! Finds a request for each route and for each method that lists something.

use crate::{
    catalogue,
    centre::{self, Centre},
    coverage,
    oracles::markers,
    script::Step,
    walk::Walk,
};
use okno_client::v1;
use okno_e2e::{
    calendars,
    pages::Request,
    people::{self, QUIET_OFFICE},
};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

#[derive(Default)]
pub struct Found {
    /// A role and its request, by the route and the role.
    pub pages: BTreeMap<String, (&'static str, Request)>,
    /// The steps that open a form and submit it, by its route.
    pub forms: BTreeMap<String, [Step; 2]>,
}

/// Follows each role's links, and guesses the addresses of the routes that have none.
pub async fn routes(centre: &mut Centre, walk: &Walk) -> Found {
    let staff = centre::STAFF
        .map(|(role, ..)| (role, "/"))
        .into_iter()
        .filter(|(role, _)| !["neighbour", "police"].contains(role));
    let homes = Vec::from_iter(
        [("applicant", "/public")].into_iter().chain(staff).chain([("kiosk", "/kiosk"), ("board", "/board")]),
    );
    let mut queue = VecDeque::from_iter(homes.iter().map(|(role, home)| (*role, Request::get(home), true)));
    queue.extend(
        walk.cases.iter().map(|case| ("head", Request::get(&format!("/cases/{}", case.case_id)), true)),
    );
    let query = format!("?office={QUIET_OFFICE}&q=выписка&find=Меткин&service={}", catalogue::EXTRACT);
    let mut guesses = Vec::from_iter(
        centre.coverage.routes.keys().filter_map(|route| route.strip_prefix("GET ")).map(str::to_owned),
    );
    let (mut found, mut tried, mut reached) = (Found::default(), BTreeSet::new(), BTreeSet::new());
    loop {
        // Each role visits its own menu. A deeper page is visited by the first role that finds it.
        while let Some((role, request, is_own)) = queue.pop_front() {
            let route = centre.coverage.route("GET", &request.target);
            if (reached.contains(&route) && !is_own) || !tried.insert((role, request.target.clone())) {
                continue;
            }
            let page = centre.send(role, request.clone()).await;
            if !coverage::is_served(&page) {
                continue;
            }
            let menu = walk
                .offers(&page, "header nav a")
                .into_iter()
                .filter(|offer| offer.form.is_none() && request.target == "/");
            queue.extend(menu.map(|offer| (role, offer.request, true)));
            for offer in walk.offers(&page, "a, img") {
                let Some((form, _)) = offer.form.as_ref().filter(|_| offer.request.body.is_some()) else {
                    queue.push_back((role, offer.request, false));
                    continue;
                };
                let file = form
                    .controls
                    .iter()
                    .find(|field| field.kind == "file")
                    .map(|field| format!(" | {}=?", field.name));
                let steps = [
                    format!("{role} open {}", request.target),
                    format!("{role} press {}{}", offer.name, file.unwrap_or_default()),
                ];
                found
                    .forms
                    .entry(centre.coverage.route("POST", &offer.request.target))
                    .or_insert(steps.map(|line| Step::parse(&line)));
            }
            found.pages.entry(format!("{route} as {role}")).or_insert((role, request));
            reached.insert(route);
        }
        let Some(path) = guesses.pop() else { return found };
        let parts = [
            ("{id}", walk.cases[0].case_id.as_str()),
            ("{code}", catalogue::EXTRACT),
            ("{number}", "1"),
            ("{document}", "1"),
        ];
        let path = parts.iter().fold(path, |path, (name, value)| path.replace(name, value));
        if !path.contains('{') && !path.starts_with("/esia") {
            queue.extend(
                homes.iter().map(|(role, _)| (*role, Request::get(&format!("{path}{query}")), false)),
            );
        }
    }
}

/// Returns a request for each method that lists or finds something, with its fields filled by their names.
pub fn questions(case: &v1::Case, person: u32) -> Vec<(String, Value)> {
    let day = calendars::day(0).to_string();
    let values = json!({
        "office": QUIET_OFFICE, "case_id": case.case_id, "case": case.case_id, "service": case.service, "channel": "smev", "day": day, "from": day,
        "to": day, "page_size": 20, "receipt": { "number": case.number, "code": case.receipt_code }, "register": "permits",
        "FindPersonRecords.person": people::snils(person), "FindCaseStatus.query": case.number, "FindIssuer.code": "420-001",
        "ListCases.filter": { "name": { "office": QUIET_OFFICE, "text": markers::surname(person) } }, "SearchRegion.filter": { "name": { "text": markers::surname(person) } },
        "ListWork.filter": { "office": QUIET_OFFICE }, "ListAffectedPeople.principal": "operator/sosnin", "ListAccounts.kind": 1,
        "ListReportSettings.kind": 1, "ListReadyCases.purpose": 1, "ListGuides.search": "выписка",
    });
    let mut all = Vec::new();
    for service in coverage::contracts().services().filter(|service| service.package_name() == "okno.v1") {
        for method in service
            .methods()
            .filter(|method| ["List", "Find", "Search"].iter().any(|verb| method.name().starts_with(verb)))
        {
            let value = |field: &str| {
                Some((
                    field.to_owned(),
                    values.get(format!("{}.{field}", method.name())).or(values.get(field))?.clone(),
                ))
            };
            let request = method.input().fields().filter_map(|field| value(field.name())).collect();
            all.push((format!("{}/{}", service.name(), method.name()), Value::Object(request)));
        }
    }
    all
}
