//! Sample registers and guides, so that the pages of a development cluster have content to show.

use anyhow::Result;
use okno_client::{
    Client,
    v1::{self, ColumnKind, ColumnSource},
};

const SERVICE: &str = "rosreestr.rights";

/// The sample guides, as pairs of service code and text. An empty code denotes the general guide.
const GUIDES: [(&str, &str); 3] = [
    (
        "",
        "# Заявителю: Можно ли прийти без записи? (пример)
Да, талон выдаёт терминал у входа. Тех, кто записан, вызывают в их время.

# Вопрос: Как пожаловаться? (пример)
Жалобу примут в любом окне. Её рассмотрят за 15 рабочих дней, а на отказ в приёме документов — за 5.",
    ),
    (
        SERVICE,
        "# Схема: Регистрация прав (вымышленный пример)
1. Специалист принимает заявление и документы, выдаёт расписку.
2. На следующий рабочий день дело уходит в орган по реестру.
3. Результат возвращается в офис и ждёт заявителя.

# Проверить: При приёме (пример)
- Пришли все стороны сделки или их представители
- В договоре и в паспорте одни и те же имена
- В документах нет подчисток и записей карандашом

# Вопрос: Когда платить пошлину? (пример)
До подачи заявления или сразу после неё. Квитанцию приносить не нужно.",
    ),
    (
        "sfr.snils",
        "# Вопрос: Выдают ли зелёную карточку? (пример)
Нет, вместо неё выдают уведомление с тем же номером.",
    ),
];

fn column(code: &str, name: &str, kind: ColumnKind, source: ColumnSource) -> v1::RegisterColumn {
    let (code, name) = (code.to_owned(), name.to_owned());
    v1::RegisterColumn { code, name, kind: kind.into(), source: source.into(), ..Default::default() }
}

/// Adds the samples that are missing. Changes that a user made in an earlier run are preserved.
pub async fn fill(admin: &Client) -> Result<()> {
    for (service, text) in GUIDES {
        let present =
            admin.call(v1::GetGuideRequest { read: None, service: service.into() }).await?.response.guide;
        if present.unwrap_or_default().revision == 0 {
            admin
                .call(v1::PutGuideRequest {
                    service: service.into(),
                    text: text.into(),
                    ..Default::default()
                })
                .await?;
        }
    }
    if !admin.call(v1::ListRegistersRequest::default()).await?.response.registers.is_empty() {
        return Ok(());
    }
    let buildings = v1::Register {
        code: "buildings".into(),
        name: "Исторические здания Вымышленска".into(),
        public: true,
        columns: vec![
            column("name", "Здание", ColumnKind::Text, ColumnSource::Unspecified),
            column("address", "Адрес", ColumnKind::Text, ColumnSource::Unspecified),
            column("year", "Год постройки", ColumnKind::Number, ColumnSource::Unspecified),
        ],
        ..Default::default()
    };
    let rights = v1::Register {
        code: "rights".into(),
        name: "Результаты регистрации прав".into(),
        services: vec![SERVICE.into()],
        columns: vec![
            column("day", "Получен", ColumnKind::Date, ColumnSource::ResultDate),
            column("who", "Заявитель", ColumnKind::Text, ColumnSource::ApplicantName),
            column("result", "Результат", ColumnKind::Text, ColumnSource::ResultReference),
        ],
        ..Default::default()
    };
    for register in [buildings, rights] {
        admin.call(v1::PutRegisterRequest { meta: None, register: Some(register) }).await?;
    }
    for values in
        [["Дом купца Примерова", "ул. Тихая, 3", "1897"], ["Пожарная каланча", "наб. Речная, 1", "1911"]]
    {
        let values = ["name", "address", "year"]
            .map(str::to_owned)
            .into_iter()
            .zip(values.map(str::to_owned))
            .collect();
        let office = crate::fixtures::STORY_OFFICE.into();
        admin
            .call(v1::AddRegisterEntryRequest { meta: None, register: "buildings".into(), office, values })
            .await?;
    }
    Ok(())
}
