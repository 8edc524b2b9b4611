//! How staff share the work on a case (R-C13): a head's assignment, comments, and the rows of work lists.
//!
//! None of this appears on a receipt, so preconditions of offline actions ignore it. The commands need the cluster.

use crate::{
    access,
    case::{
        Case, Numbered, Reply, check,
        decide::{done, known},
        get, part_name,
        procedures::Procedure,
        put,
    },
    directory::{Person, Role},
    entity::{Context, Decision, PartName, Refusal, Row},
    level,
    refusal::{CASE_LIMIT, COLLEAGUE_UNKNOWN, FIELD_INVALID, refuse},
    rows::{self, KeyDay, WorkFacts},
    typed::with_known,
    validators::expect_line,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of comments per case. With [`COMMENT_CHARS_MAX`], it bounds their share of the case's size.
pub const COMMENTS_MAX: u32 = 100;
/// The maximum number of comments that the system writes besides. An index row holds a comment's number in one byte.
const OWN_COMMENTS_MAX: usize = 150;
/// The maximum length of a comment, in characters.
pub const COMMENT_CHARS_MAX: usize = 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Assigns the case. `expected` is the officer whom the head saw on it. The reply is [`Reply::TakenOver`].
    Assign {
        officer: String,
        expected: Option<String>,
        even_if_absent: bool,
    },
    /// Adds a comment. `addressee` may be empty.
    Comment {
        text: String,
        addressee: String,
    },
    MarkRead {
        comment: u32,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// A case from below feature level 9 has its rows for work lists from now on.
    Indexed,
    Commented(Arc<Comment>),
    CommentRead {
        comment: u32,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    /// The record of [`Event::Indexed`], named `indexed:0001`.
    Indexed,
    /// A comment, named e.g. `comment:0001`.
    Comment(Arc<Comment>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comment {
    /// The comment's number within the case, from 1.
    pub number: u32,
    pub text: String,
    pub at_ms: i64,
    /// The author's id in the directory. It is empty if the comment has a cause.
    pub author: String,
    /// The addressee's id in the directory, or empty.
    pub addressee: String,
    pub read_ms: Option<i64>,
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub cause: Option<Cause>,
}

/// Why the system itself wrote a comment. A case has at most one comment with each cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// The last day of a procedure has come.
    Due(Procedure),
    Missed(Procedure),
    /// The case needs an officer after all. `group` is the request group for its result, or 0 if none was sent.
    Stopped {
        group: u32,
    },
}

/// The state that the events of this module build.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Work {
    indexed: bool,
    comments: Numbered<Comment>,
}

impl Event {
    pub(crate) fn touched(&self) -> Vec<PartName> {
        match self {
            Self::Indexed => vec![part_name("indexed", 1), part_name("officer", 1)],
            Self::Commented(comment) if matches!(comment.cause, Some(Cause::Stopped { .. })) => {
                vec![part_name("comment", comment.number), part_name("officer", 1)]
            }
            Self::Commented(comment) => vec![part_name("comment", comment.number)],
            Self::CommentRead { comment } => vec![part_name("comment", *comment)],
        }
    }
}

impl Work {
    pub(crate) fn apply(&mut self, event: &Event, time_ms: i64) {
        match event {
            Event::Indexed => self.load(Part::Indexed),
            Event::Commented(comment) => self.load(Part::Comment(Arc::clone(comment))),
            Event::CommentRead { comment } => {
                if let Some((_, own)) = self.comments.iter_mut().find(|(number, _)| number == comment) {
                    Arc::make_mut(own).read_ms = Some(time_ms);
                }
            }
        }
    }

    pub(crate) fn load(&mut self, part: Part) {
        match part {
            Part::Indexed => self.indexed = true,
            Part::Comment(comment) => put(&mut self.comments, comment.number, comment),
        }
    }

    pub(crate) fn part(&self, kind: &str, number: u32) -> Option<Part> {
        match kind {
            "comment" => get(&self.comments, number).cloned().map(Part::Comment),
            _ => (self.indexed && number == 1).then_some(Part::Indexed),
        }
    }

    pub(crate) fn part_names(&self) -> impl Iterator<Item = PartName> {
        let comments = self.comments.iter().map(|(number, _)| part_name("comment", *number));
        comments.chain(self.indexed.then(|| part_name("indexed", 1)))
    }

    /// Returns the index row of a comment that awaits its addressee.
    fn comment_row(&self, number: u8) -> Option<Row> {
        let comment = get(&self.comments, number.into())?;
        let unread = !comment.addressee.is_empty() && comment.read_ms.is_none();
        unread.then(|| rows::comment_unread(&comment.addressee, comment.at_ms, number))
    }
}

impl Case {
    /// Returns the comments, oldest first.
    pub fn comments(&self) -> impl ExactSizeIterator<Item = &Comment> {
        self.work.comments.iter().map(|(_, comment)| comment.as_ref())
    }

    /// Returns true if the officer part has the rows for work lists. A case with an edition was opened or accepted
    /// at feature level 9, and has had them since.
    fn has_work_rows(&self) -> bool {
        self.root.edition.is_some() || self.work.indexed
    }

    /// Returns the event that gives an older case its rows for work lists, if it lacks them and `level` allows them.
    pub fn missing_work_rows(&self, level: u32) -> Option<crate::case::Event> {
        (!self.has_work_rows() && level::allows(level, level::SERVICES))
            .then_some(crate::case::Event::Work(Event::Indexed))
    }

    /// Returns what work lists filter the case by.
    pub fn work_facts(&self) -> WorkFacts<'_> {
        let due = self.root.due.as_ref().filter(|_| self.state().term_runs());
        WorkFacts {
            deadline: KeyDay::of(due.map(|due| due.deadlines.ready.date)),
            transfer: KeyDay::of(self.running_transfer_due()),
            service: self.root.service.as_bytes(),
            officer: self.officer_id().as_bytes(),
            home: &[],
        }
    }

    /// Returns the last day for passing the case on, while that is awaited and the case is not suspended.
    pub fn running_transfer_due(&self) -> Option<Date> {
        self.transfer_due().filter(|_| self.awaits_transfer() && self.state().term_runs())
    }

    /// Returns a part's rows in the tables of work lists and of unread comments. Every event that changes the case's
    /// state, [`Case::work_facts`] or holding office must touch the officer part.
    pub(crate) fn work_rows(&self, part: &str) -> Vec<Row> {
        match (part.split_once(':'), &self.root.opened) {
            (Some(("comment", number)), _) => {
                self.work.comment_row(number.parse().unwrap_or(0)).into_iter().collect()
            }
            (Some(("officer", _)), Some(opened)) if self.listed && self.has_work_rows() => {
                let (home, holder) = (self.root.office.as_str(), self.holding_office());
                let row = |office: &str, home: &str| {
                    let facts = WorkFacts { home: home.as_bytes(), ..self.work_facts() };
                    rows::case_for_work(self.state(), office, opened.at_ms, &facts)
                };
                let others = [
                    (holder != home).then(|| row(holder, home)),
                    self.next_task().map(|_| rows::case_for_automation()),
                ];
                [row(home, "")].into_iter().chain(others.into_iter().flatten()).collect()
            }
            _ => Vec::new(),
        }
    }

    pub(crate) fn authorise_work(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        known(self)?;
        let office = self.acting_office(context);
        match command {
            Command::Assign { .. } => access::head_of(context, office),
            Command::Comment { .. } | Command::MarkRead { .. } => access::officer_of(context, office),
        }
    }

    pub(crate) fn decide_work(
        &self,
        command: &Command,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        let event = match command {
            Command::Assign { officer, expected, even_if_absent } => {
                return self.assign(officer, expected.as_deref(), *even_if_absent, context);
            }
            Command::Comment { text, addressee } => Some(self.add_comment(text, addressee, context)?),
            Command::MarkRead { comment } => self.mark_read(*comment, context)?,
        };
        Ok(done(event.map(crate::case::Event::Work).into_iter().collect(), Reply::None))
    }

    /// Returns the person with this id, who must be able to work on the case.
    pub(crate) fn colleague<'a>(
        &self,
        field: &str,
        id: &str,
        context: &Context<'a>,
    ) -> Result<&'a Person, Refusal> {
        expect_line(field, id, check::LINE_MAX)?;
        let works_here =
            |person: &&Person| self.working_offices().any(|office| person.works_on_cases_in(office));
        context.directory.person(id).filter(works_here).ok_or_else(|| {
            let colleagues = context.directory.people().filter(works_here).map(|person| person.id.as_str());
            with_known(refuse(COLLEAGUE_UNKNOWN), field, id, colleagues)
        })
    }

    fn add_comment(&self, text: &str, addressee: &str, context: &Context<'_>) -> Result<Event, Refusal> {
        self.restrictions().expect_unblocked()?;
        // A browser counts a line break as one character, but sends two.
        let text = text.trim().replace("\r\n", "\n");
        check::required("text", &text, COMMENT_CHARS_MAX)?;
        if !addressee.is_empty() {
            self.colleague("addressee", addressee, context)?;
        }
        if self.comments().filter(|comment| comment.cause.is_none()).count() >= COMMENTS_MAX as usize {
            return Err(refuse(CASE_LIMIT).with("comments", format!("at most {COMMENTS_MAX}")));
        }
        Ok(Event::Commented(Arc::new(Comment {
            number: self.next_comment(),
            cause: None,
            text,
            at_ms: context.now_ms,
            author: context.origin.principal.id.clone(),
            addressee: addressee.to_owned(),
            read_ms: None,
        })))
    }

    fn next_comment(&self) -> u32 {
        self.work.comments.last().map_or(1, |(last, _)| last + 1)
    }

    pub(crate) fn has_comment(&self, cause: Cause) -> bool {
        self.comments().any(|comment| comment.cause == Some(cause))
    }

    /// Returns true if the system may still remind anybody. The rest of its comments is reserved for [`Cause::Stopped`].
    pub(crate) fn may_remind(&self) -> bool {
        self.comments().filter(|comment| comment.cause.is_some()).count()
            + (crate::case::INTERAGENCY_MAX as usize)
            < OWN_COMMENTS_MAX
    }

    /// Returns a comment of the system. If its addressee cannot work on the case, it goes to a head, preferably one who is present.
    pub(crate) fn own_comment(
        &self,
        cause: Cause,
        text: &str,
        addressee: &str,
        context: &Context<'_>,
    ) -> crate::case::Event {
        let (office, directory) = (self.holding_office(), context.directory);
        let head = || {
            let heads =
                directory.people().filter(|one| one.role == Role::Head && one.works_on_cases_in(office));
            heads.min_by_key(|one| directory.absence_on(&one.id, check::today(office, context)).is_some())
        };
        // Ignored: the head gets what an addressee cannot.
        let person = self.colleague("", addressee, context).ok().or_else(head);
        crate::case::Event::Work(Event::Commented(Arc::new(Comment {
            number: self.next_comment(),
            text: text.chars().take(COMMENT_CHARS_MAX).collect(),
            at_ms: context.now_ms,
            author: String::new(),
            addressee: person.map_or(self.officer_id(), |person| &person.id).to_owned(),
            read_ms: None,
            cause: Some(cause),
        })))
    }

    fn mark_read(&self, number: u32, context: &Context<'_>) -> Result<Option<Event>, Refusal> {
        let comment = get(&self.work.comments, number)
            .ok_or_else(|| refuse(FIELD_INVALID).with("number", "the number of a comment on this case"))?;
        let caller = &context.origin.principal.id;
        let absence =
            context.directory.absence_on(&comment.addressee, check::today(&self.root.office, context));
        if comment.addressee != *caller && absence.is_none_or(|absence| absence.substitute != *caller) {
            return Err(access::denied(context).with("expected", "the addressee or their substitute"));
        }
        Ok(comment.read_ms.is_none().then_some(Event::CommentRead { comment: number }))
    }
}
