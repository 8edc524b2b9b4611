//! A service's rules: edited and tried by staff, and asked on the public site.

use super::centre;
use okno_client::v1;
use okno_e2e::{accounts, pages::Tab, queue};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_site_says_what_to_bring_and_to_pay_and_the_editor_changes_that() {
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let visitor = Tab::open(&cluster, 1);
    visitor.go("/public/services/mvd.passport").await;
    visitor.see(".checklist", "Паспорт или иной документ");
    visitor.choose("w", "reason=lost");
    visitor.press("Показать мои документы").await;
    visitor.see(".facts", "500");
    assert!(!visitor.text(".checklist").contains("Паспорт или иной документ"));
    visitor.is_accessible_at(390, 844).await;

    accounts::hire(&cluster, "osinina", "Осинина Ольга Примеровна", "editor").await;
    let editor = Tab::open(&cluster, 1);
    editor.sign_in("osinina").await;
    editor.go("/services/mvd.passport/edit/rules").await;
    editor.fill("add.rules", "Утрата подешевле");
    editor.press("Сохранить").await;
    editor.press("Утрата подешевле").await;
    editor.click("[name=when][value='reason=lost']").await;
    editor.fill("fee_kopecks", "100");
    editor.is_accessible().await;
    editor.press("Сохранить").await;
    editor.see(".tree", "Паспорт утрачен");
    editor.go("/services/mvd.passport/edit/rules?check=1").await;
    editor.see("#problems", "Противоречит правилу");
    editor.press("Утрата подешевле").await;
    editor.click("[name=when][value='reason=lost']").await;
    editor.click("[name=when][value='reason=error']").await;
    editor.press("Сохранить").await;
    editor.see(".tree", "Ошибка в паспорте");
    editor.go("/services/mvd.passport/try").await;
    editor.press("Заполнить примером").await;
    editor.see("[name='a.address.locality'][value*='Примерск']", "");
    editor.choose("a.reason", "error");
    editor.press("Проверить ответы").await;
    editor.see("#consequences", "100,00");
    editor.see_not("#problems");

    // A client that does not know rules publishes the service again, and they stay.
    let read = v1::GetServiceRequest { code: "mvd.passport".into(), with_form: true, ..Default::default() };
    let found = cluster.admin().call(read.clone()).await.expect("the service");
    let before = found.service.clone().expect("a service");
    let service =
        Some(v1::Service { rules: Vec::new(), department: "Новый отдел".into(), ..before.clone() });
    let services =
        vec![v1::ServiceDefinition { service, form_json: found.form_json.clone(), ..Default::default() }];
    assert_eq!(
        cluster
            .admin()
            .call(v1::PublishServicesRequest { services, ..Default::default() })
            .await
            .expect("an edition")
            .changed,
        1
    );
    assert_eq!(
        cluster.admin().call(read).await.expect("the service").service.clone().expect("a service").rules,
        before.rules
    );
}
