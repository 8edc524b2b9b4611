//! A person who reads two cases with any one method appears in both reports of the audit trail (R-S3).

use super::{call, fixture, requests::Values};
use okno_client::v1;
use okno_domain::method::{Disclosure, Method};
use okno_e2e::{PATIENCE, cluster::Cluster, desk, eventually, queue};
use prost_reflect::DescriptorPool;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_method_that_discloses_a_person_reaches_both_reports() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let objects = fixture::create(&cluster).await;
    let (admin, auditor) = (cluster.admin(), cluster.desk("auditor", "revizor"));
    let pool = DescriptorPool::decode(okno_proto::FILE_DESCRIPTOR_SET).unwrap();
    let (mut readers, mut refused) = (Vec::new(), Vec::new());
    for spec in
        Method::all().filter(|one| one.discloses == Disclosure::Person && one.callers.contains(&"operator"))
    {
        let (service, name) = spec.path[1..].split_once('/').unwrap();
        let method =
            pool.get_service_by_name(service).unwrap().methods().find(|one| one.name() == name).unwrap();
        let person = v1::OfficePerson {
            person_id: name.to_lowercase(),
            name: "Примеров Пример".into(),
            role: "head".into(),
            offices: objects.iter().map(|one| one.office.into()).collect(),
            position: None,
        };
        let principal = format!("operator/{}", person.person_id);
        admin.call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
        let channel =
            desk::channel(&cluster.file, &fixture::certificate(&cluster, &principal), cluster.entry(1));
        let mut answered = true;
        for objects in &objects {
            let mut request = Values::of(objects, "").request(&method.input());
            // A download need not say which case the file belongs to.
            if spec == Method::GetFileContent {
                request.clear_field_by_name("case_id");
            }
            answered &= call(&channel, &method, &request).await.refusal.is_none();
        }
        if answered { readers.push(principal) } else { refused.push(name) }
    }
    eventually("every reader in both reports", PATIENCE, async || {
        let unusual = v1::ListUnusualActivityRequest { period: None, cases_without_ticket: 1 };
        let (findings, mut missing) = (auditor.call(unusual).await.unwrap().findings, Vec::new());
        for principal in &readers {
            let request =
                v1::ListAffectedPeopleRequest { principal: principal.clone(), ..Default::default() };
            let v1::ListAffectedPeopleResponse { people, warnings, .. } =
                auditor.call(request).await.unwrap();
            let affected =
                people.iter().any(|one| one.name.contains(fixture::FOREIGN_PERSON) && !one.listed_only);
            let unusual = findings
                .iter()
                .any(|one| one.principal == *principal && one.pattern == "cases_without_ticket");
            // The fixture's complaints and register entries belong to no case, so the report must say that it lacks them.
            let is_caseless = principal.contains("complaint") || principal.contains("register");
            let is_reported = if is_caseless {
                warnings.iter().any(|text| text.contains("without a case"))
            } else {
                affected && unusual
            };
            if !is_reported {
                missing.push(format!("{principal}: affected {affected}, unusual {unusual}"));
            }
        }
        missing.is_empty().then_some(()).ok_or(missing)
    })
    .await;
    // The fixture has nothing that these methods show to a head.
    let unfed = "GetPrivacyRequest GetPersonExport RenderComplexReceipt GetAuthoritySet GetStatement SignStatement \
                 AskSigned CheckSignature CheckRequest AskKinds GetAnswer PrintPaymentDocument GetMessageBody";
    assert_eq!(refused.join(" "), unfed);
}
