//! The office's queues of work: their names, their counts on the first page, and the counts in the menu.

use super::Filter;
use crate::{prelude::*, ui::menu};
use okno_client::v1::WorkQueue as Queue;

/// The number at which the cluster stops counting.
const COUNT_MAX: u32 = 100;

/// The queues of unfinished cases in the order of the first page, each with its name in addresses.
pub const LISTED: [(Queue, &str); 9] = [
    (Queue::Inbox, "inbox"),
    (Queue::Correct, "correct"),
    (Queue::Call, "call"),
    (Queue::Prepare, "results"),
    (Queue::Decide, "decide"),
    (Queue::Send, "accepted"),
    (Queue::EndStorage, "storage"),
    (Queue::Dispute, "disputes"),
    (Queue::Accept, "drafts"),
];

pub const fn label(l: Language, queue: Queue) -> &'static str {
    match queue {
        Queue::Inbox => l.t("Электронные заявления", "Electronic applications"),
        Queue::Accept => l.t("Приём не закончен", "Unfinished receptions"),
        Queue::Correct => l.t("Исправить", "To correct"),
        Queue::Send => l.t("Передать", "To send"),
        Queue::Decide => l.t("Принять решение", "To decide"),
        Queue::Prepare => l.t("Подготовить к выдаче", "To prepare for collection"),
        Queue::Call => l.t("Позвонить", "To call"),
        Queue::EndStorage => l.t("Хранение истекло", "Storage has expired"),
        Queue::Dispute => l.t("Спорные платежи", "Disputed payments"),
        Queue::Return => l.t("Вернуть оригиналы", "Originals to return"),
        Queue::Unspecified => "",
    }
}

/// The office's counts. They are `None` if the node is of a release and has no queues, and empty below feature level 12.
#[derive(Default)]
pub struct Counts(Option<v1::CountWorkResponse>);

impl Counts {
    pub async fn load(signed: &SignedIn) -> PageResult<Self> {
        match signed.call(v1::CountWorkRequest { read: None, office: signed.office()?.code.clone() }).await {
            Err(error) if error.is(reason::METHOD_UNKNOWN) => Ok(Self::default()),
            counted => Ok(Self(Some(counted?))),
        }
    }

    /// Returns the number of cases in a queue, if it is known.
    fn of(&self, queue: Queue) -> Option<u32> {
        self.0.as_ref()?.queues.iter().find(|one| one.queue() == queue).map(|one| one.cases)
    }

    /// Returns false if a queue's list would be empty, or the node cannot give it.
    pub fn may_list(&self, queue: Queue) -> bool {
        self.0.is_some() && self.of(queue) != Some(0)
    }

    fn sum(&self, queues: &[Queue]) -> u32 {
        queues.iter().filter_map(|queue| self.of(*queue)).sum()
    }

    /// Renders a link to each queue that has cases.
    pub fn links(&self, l: Language) -> Html {
        let listed = LISTED.map(|(queue, name)| {
            let filter = Filter { queue: name.to_owned(), order: "deadline".to_owned(), ..Filter::default() };
            (queue, if queue == Queue::Inbox { "/inbox".to_owned() } else { filter.address() })
        });
        let all = listed.into_iter().chain([(Queue::Return, "/handing-out#paper-work".to_owned())]);
        let filled = Vec::from_iter(
            all.filter_map(|(queue, path)| Some((queue, path, self.of(queue).filter(|cases| *cases > 0)?))),
        );
        html! { @if !filled.is_empty() {
            nav #queues aria-label=(l.t("Очереди работы офиса", "The office's queues of work")) {
                @for (queue, path, cases) in filled { a href=(path) { strong { (written(cases)) } " " (label(l, queue)) } }
            }
        } }
    }

    /// Returns the content of each of the menu's counts, by its element's id.
    pub fn in_menu(&self, signed: &SignedIn) -> Vec<(&'static str, String)> {
        let complaints =
            if signed.is(Role::Head) { self.0.as_ref().map_or(0, |counted| counted.complaints) } else { 0 };
        let of_page = |path: &str| match path {
            "/today" => {
                self.sum(&[Queue::Correct, Queue::Call, Queue::Prepare, Queue::Decide, Queue::Dispute])
            }
            "/transfers" => self.sum(&[Queue::Send, Queue::EndStorage]),
            "/handing-out" => self.sum(&[Queue::Return]),
            "/inbox" => self.sum(&[Queue::Inbox]),
            "/complaints" => complaints,
            _ => 0,
        };
        let shown = |(id, cases)| (id, if cases == 0 { String::new() } else { written(cases) });
        menu::counts(signed.role(), of_page).into_iter().map(shown).collect()
    }
}

fn written(cases: u32) -> String {
    if cases < COUNT_MAX { cases.to_string() } else { format!("{}+", COUNT_MAX - 1) }
}
