//! Display labels for the API's values.

use super::Language;
use maud::{Html, html};
use okno_client::v1::{CaseState, Notice, Route, Text, TicketState, VisitPurpose};

pub fn role(l: Language, role: &str) -> &str {
    okno_text::Role::parse(role).map_or(role, |role| role.title(l))
}

/// Returns a catalogue text in the page's language, or in Russian if it has no English version.
pub fn text(l: Language, text: Option<&Text>) -> &str {
    text.map_or("", |text| if l == Language::English && !text.en.is_empty() { &text.en } else { &text.ru })
}

pub const ROUTES: [Route; 6] = [
    Route::Authority,
    Route::IssuedByAuthority,
    Route::Centre,
    Route::OnTheSpot,
    Route::Automatic,
    Route::ResultOnly,
];

pub fn route(l: Language, route: Route) -> &'static str {
    match route {
        Route::Authority | Route::Unspecified => {
            l.t("Решает ведомство, выдаёт МФЦ", "The authority decides, the centre issues")
        }
        Route::IssuedByAuthority => l.t("Решает и выдаёт ведомство", "The authority decides and issues"),
        Route::Centre => l.t("Решает и выдаёт МФЦ", "The centre decides and issues"),
        Route::OnTheSpot => l.t("Сразу на приёме", "On the spot"),
        Route::Automatic => {
            l.t("Автоматически, по ответам на запросы", "Automatic, from the answers to requests")
        }
        Route::ResultOnly => l.t("Только выдача результата", "Only handing out a result"),
    }
}

/// Returns true if the centre itself decides on the cases of this route.
pub const fn centre_decides(route: Route) -> bool {
    matches!(route, Route::Centre | Route::OnTheSpot | Route::Automatic)
}

pub fn purpose(l: Language, purpose: VisitPurpose) -> &'static str {
    match purpose {
        VisitPurpose::Apply => l.t("Подать документы", "Apply"),
        VisitPurpose::AskStatus => l.t("Узнать о ходе дела", "Ask about a case"),
        VisitPurpose::CollectResult => l.t("Получить результат", "Collect a result"),
        VisitPurpose::Other | VisitPurpose::Unspecified => l.t("Консультация и другое", "Advice and other"),
    }
}

pub fn ticket(l: Language, state: TicketState) -> &'static str {
    match state {
        TicketState::Waiting => l.t("Ждёт", "Waiting"),
        TicketState::Called => l.t("Вызван", "Called"),
        TicketState::InService => l.t("На приёме", "In service"),
        TicketState::Finished => l.t("Завершён", "Finished"),
        TicketState::PutOff => l.t("Отложен", "On hold"),
        TicketState::Closed => l.t("Закрыт", "Closed"),
        TicketState::Unspecified => "",
    }
}

/// Returns the short label of a case state for officers. Applicants get full sentences elsewhere.
pub fn case(l: Language, state: CaseState) -> &'static str {
    match state {
        CaseState::Draft => l.t("Черновик", "Draft"),
        CaseState::Accepted => l.t("Принято", "Accepted"),
        CaseState::Interagency => l.t("Межведомственные запросы", "Interagency requests"),
        CaseState::AtAuthority => l.t("В ведомстве", "At the authority"),
        CaseState::Suspended => l.t("Приостановлено", "Suspended"),
        CaseState::ResultReceived => l.t("Результат получен", "Result received"),
        CaseState::Refused => l.t("Отказ", "Refused"),
        CaseState::ReadyForIssue => l.t("Готово к выдаче", "Ready to hand out"),
        CaseState::Issued => l.t("Выдано", "Handed out"),
        CaseState::Withdrawn => l.t("Отозвано", "Withdrawn"),
        CaseState::Unclaimed => l.t("Не востребовано", "Unclaimed"),
        CaseState::Archived => l.t("В архиве", "Archived"),
        CaseState::Unspecified => "",
    }
}

/// Returns the label of a listed case's state. An annulled case has the state of a withdrawn one.
pub fn listed(l: Language, case: &okno_client::v1::CaseSummary) -> &'static str {
    match case.state() {
        _ if case.annulled => l.t("Аннулировано", "Annulled"),
        CaseState::Accepted if case.returned => l.t("Возвращено ведомством", "Returned by the authority"),
        CaseState::ReadyForIssue if case.refused => l.t("Отказ готов к выдаче", "Refusal ready to collect"),
        state => self::case(l, state),
    }
}

/// Formats kopecks as the value of an input: `350` or `350,50`.
pub fn typed_sum(kopecks: u64) -> String {
    match kopecks % 100 {
        0 => (kopecks / 100).to_string(),
        rest => format!("{},{rest:02}", kopecks / 100),
    }
}

/// Formats a case number in groups, as on the receipt: `100 0000 0018`.
pub fn number(number: &str) -> String {
    if number.len() != 11 || !number.is_ascii() {
        return number.to_owned();
    }
    format!("{} {} {}", &number[..3], &number[3..7], &number[7..])
}

/// Renders the cluster's active notices, for staff who need to know about a problem but cannot fix it.
pub fn notices(l: Language, active: &[Notice]) -> Html {
    html! {
        @for notice in active {
            p.notice data-kind=(notice.kind) { (if l == Language::English { &notice.text_en } else { &notice.text_ru }) }
        }
    }
}

/// Formats a sum in kopecks, such as `1 500,00 руб.` or `1 500.00 RUB`.
pub fn roubles(l: Language, kopecks: impl TryInto<i64>) -> String {
    let kopecks = kopecks.try_into().unwrap_or(i64::MAX);
    match l {
        Language::Russian => okno_client::money::roubles(kopecks),
        Language::English => okno_client::money::roubles_in_english(kopecks),
    }
}

/// Lists the names of the documents that a case lacks.
pub fn missing(l: Language, owed: &okno_client::v1::Obligations) -> Vec<&str> {
    owed.missing_documents.iter().map(|kind| text(l, kind.name.as_ref())).collect()
}
