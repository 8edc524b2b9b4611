//! Handlers of `okno.v1.ReportService`. Reports are computed from facts, which each node derives from its own
//! copy of the event journal.

pub(crate) mod convert;
pub mod facts;
pub(crate) mod journal;
pub(crate) mod query;
pub(crate) mod settings;

use crate::{
    access::scope::Scope,
    failure::{Failure, Language},
    middleware::CallContext,
    node_backend::NodeBackend,
    rpc::Routes,
};
use okno_infra::identity::Kind;
pub use query::{Asked, now_ms, sight};

use okno_cluster::api::Proposer;
use okno_domain::{
    case::Case,
    reporting::{ENTITY_ID, Reporting, Sort},
};
use okno_proto::v1::{self};
use okno_reports::{
    Definition, Sight, View, definition,
    files::{self, Format},
    labels::Words,
};
use okno_runtime::world::World;
use prost::Message;
use std::sync::Arc;

const PAGE: (u32, u32) = (50, 500);

fn words(language: Language, world: &World) -> Words<'_> {
    Words { english: language == Language::English, catalogue: &world.catalogue, directory: &world.directory }
}

/// Decodes a page position that consists of a single number.
fn position(after: Option<&[u8]>) -> Result<Option<u64>, Failure> {
    after
        .map(|bytes| bytes.try_into().map(u64::from_be_bytes).map_err(|_| Failure::page_token_stale()))
        .transpose()
}

impl NodeBackend {
    /// Returns the region's report settings (reports, plans, schedules and partners) as applied on this node.
    pub fn reporting(&self) -> Result<Arc<Reporting>, Failure> {
        let read = self.long_read(|| self.query.snapshot()?.entity::<Reporting>(ENTITY_ID))?;
        Ok(Arc::new(read.map(|read| read.value).unwrap_or_default()))
    }

    /// Waits for the read point, and returns the facts' visibility for the caller together with the report
    /// settings.
    async fn report_sight(
        &self,
        context: &CallContext,
        read: Option<&v1::ReadOptions>,
    ) -> Result<(Sight, Arc<Reporting>), Failure> {
        self.read_point(context, read).await?;
        let (caller, reporting) = (context.caller(), self.reporting()?);
        let sight = sight(caller.kind, &caller.id, &self.query.world().directory, &reporting);
        Ok((sight.inspect_err(|denied| self.record_denial(context, denied.reason()))?, reporting))
    }

    /// Resolves a report query and runs `work` on it, off the request threads. The period is validated first,
    /// so an overlong one does not occupy a slot.
    async fn report<T: Send + 'static>(
        &self,
        context: &CallContext,
        read: Option<&v1::ReadOptions>,
        query: Option<v1::ReportQuery>,
        work: impl FnOnce(&Asked, &View, Words<'_>) -> Result<T, Failure> + Send + 'static,
    ) -> Result<(T, Option<v1::ReadMeta>), Failure> {
        let query = query.unwrap_or_default();
        let (sight, reporting) = self.report_sight(context, read).await?;
        let (world, language) = (self.query.world(), context.language);
        let period = query::period(&query.from, &query.to, &world.directory)?;
        let view = self.reports.view(self.cluster.applied_index()).await?;
        let meta = self.read_meta_at(view.index());
        let caller = context.caller().clone();
        let answer = self.reports.run(move || {
            let asked = Asked::new(query, period, &reporting, &world, sight, Some(&view))?;
            query::expect_marks_open(caller.kind, &caller.id, &asked.report, Some(period), &world.directory)?;
            work(&asked, &view, words(language, &world))
        });
        Ok((answer.await?, meta))
    }
}

/// Registers the handlers of `okno.v1.ReportService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .unary(list_reports)
        .unary(get_report)
        .unary(list_report_facts)
        .unary(get_report_file)
        .unary(journal::check)
        .unary(journal::lines)
        .unary(settings::put)
        .unary(settings::list);
}

async fn list_reports(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::ListReportsRequest,
) -> Result<v1::ListReportsResponse, Failure> {
    let (sight, reporting) = backend.report_sight(&context, message.read.as_ref()).await?;
    let info = |report: &Definition| convert::info(report, &sight, context.language == Language::English);
    let (caller, world) = (context.caller(), backend.query.world());
    let open = |report: &Definition| {
        query::expect_marks_open(caller.kind, &caller.id, report, None, &world.directory).is_ok()
    };
    let reports = backend.long_read(|| {
        let own = reporting.settings(Sort::Report).filter_map(|one| Definition::parse(&one.text).ok());
        let shipped = definition::shipped().iter().map(|(report, _)| report.clone());
        Ok(shipped.chain(own).filter(open).map(|report| info(&report)).collect())
    })?;
    Ok(v1::ListReportsResponse { meta: backend.read_meta(), reports })
}

async fn get_report(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::GetReportRequest,
) -> Result<v1::GetReportResponse, Failure> {
    let report = backend.report(&context, message.read.as_ref(), message.query, |asked, view, words| {
        let question = asked.question();
        Ok(convert::report(&question, &question.answer(view)?, words))
    });
    let (report, meta) = report.await?;
    Ok(v1::GetReportResponse { meta, ..report })
}

async fn list_report_facts(
    backend: Arc<NodeBackend>,
    context: CallContext,
    mut message: v1::ListReportFactsRequest,
) -> Result<v1::ListReportFactsResponse, Failure> {
    let (read, token) = (message.read.take(), std::mem::take(&mut message.page_token));
    let size = std::mem::take(&mut message.page_size);
    let filter = message.encode_to_vec();
    let page = backend.page(&context, size, PAGE, &filter, &token)?;
    let skip = position(page.after.as_deref())?.unwrap_or(0);
    let v1::ListReportFactsRequest { query, column, keys, .. } = message;
    let (reader, caller) = (backend.query.clone(), context.caller().clone());
    let opened = backend.report(&context, read.as_ref(), query, move |asked, view, words| {
        // A receipt's code can be derived from the case id, so ids go only to callers who may read the case
        // anyway.
        let with_ids = caller.kind != Kind::Partner;
        if with_ids {
            Scope::of(caller.kind, &caller.id, words.directory)?;
        }
        let place = asked.report.opening(&column).map_err(Failure::Refused)?;
        let opened = asked.question().open(view, place, &keys, skip, page.size)?;
        let mut facts = Vec::new();
        for (fact, value) in &opened.facts {
            let mut told = convert::fact(fact, *value, words);
            if !told.case_id.is_empty() {
                let case = reader.snapshot().and_then(|cases| cases.entity::<Case>(&told.case_id));
                let case = case.map_err(|error| okno_reports::Error::Journal(error.to_string()))?;
                let number = case.and_then(|case| case.value.head().shown_number());
                told.case_number = number.map(|number| number.to_string()).unwrap_or_default();
            }
            if !with_ids {
                (told.case_id, told.complaint_id) = Default::default();
            }
            facts.push(told);
        }
        Ok((facts, opened.total, convert::column(&asked.report.columns[place], words.english)))
    });
    let ((facts, total, column), meta) = opened.await?;
    let next = Some(skip + facts.len() as u64).filter(|next| *next < total);
    let next = next.map(|next| backend.next_page(&context, &filter, &next.to_be_bytes()));
    Ok(v1::ListReportFactsResponse {
        meta,
        facts,
        total,
        next_page_token: next.unwrap_or_default(),
        column: Some(column),
    })
}

async fn get_report_file(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::GetReportFileRequest,
) -> Result<v1::GetReportFileResponse, Failure> {
    let format = match v1::ReportFormat::try_from(message.format) {
        Ok(v1::ReportFormat::Unspecified | v1::ReportFormat::Xlsx) => Format::Xlsx,
        Ok(v1::ReportFormat::Csv) => Format::Csv,
        Ok(v1::ReportFormat::PlainCsv) => Format::PlainCsv,
        Err(_) => {
            return Err(Failure::field("format", "такого формата нет", "there is no such format"));
        }
    };
    let file = backend.report(&context, message.read.as_ref(), message.query, move |asked, view, words| {
        let question = asked.question();
        Ok(files::write(format, &question, &question.answer(view)?, words)?)
    });
    let (file, meta) = file.await?;
    let media_type = file.media_type.to_owned();
    Ok(v1::GetReportFileResponse { meta, name: file.name, media_type, content: file.content.into() })
}
