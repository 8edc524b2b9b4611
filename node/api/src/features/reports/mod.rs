//! Handlers of `okno.v1.ReportService`. Reports are computed from facts, which each node derives from its own
//! copy of the event journal.

pub(crate) mod convert;
pub mod facts;
pub(crate) mod journal;
pub(crate) mod query;
pub(crate) mod settings;

pub use crate::sessions::now_ms;
use crate::{
    access::scope::Scope,
    call::{NodeCall, NodeRead},
    failure::{Failure, Language, Result},
    node_backend::NodeBackend,
    rpc::Routes,
    wire::{WireEnum, wire_enum},
};
use okno_infra::identity::Kind;
pub use query::{ResolvedQuery, visibility};

use okno_cluster::api::Proposer;
use okno_domain::{
    case::Case,
    reporting::{ENTITY_ID, Reporting, SettingKind},
};
use okno_proto::v1::{self};
use okno_reports::{
    Definition, View, Visibility, definition,
    files::{self, Format},
    labels::Labeler,
};
use okno_runtime::world::World;
use prost::Message;
use std::sync::Arc;

const PAGE: (u32, u32) = (50, 500);

fn labels(language: Language, world: &World) -> Labeler<'_> {
    Labeler {
        english: language == Language::English,
        catalogue: &world.catalogue,
        directory: &world.directory,
    }
}

/// Decodes a page position that consists of a single number.
fn position(after: Option<&[u8]>) -> Result<Option<u64>> {
    after
        .map(|bytes| bytes.try_into().map(u64::from_be_bytes).map_err(|_| Failure::page_token_stale()))
        .transpose()
}

impl NodeBackend {
    /// Returns the region's report settings (reports, plans, schedules and partners) as applied on this node.
    pub fn reporting(&self) -> Result<Arc<Reporting>> {
        let read = self.blocking_read(|| self.query.snapshot()?.entity::<Reporting>(ENTITY_ID))?;
        Ok(Arc::new(read.map(|read| read.value).unwrap_or_default()))
    }
}

impl NodeCall {
    /// Returns the offices and authorities whose facts the caller may see, and the region's report settings.
    fn report_visibility(&self) -> Result<(Visibility, Arc<Reporting>)> {
        let (caller, reporting) = (self.caller(), self.node.reporting()?);
        let mut sight = visibility(caller.kind, &caller.id, &self.query.world().directory, &reporting);
        if let Ok(Visibility::Some { offices, .. }) = &mut sight {
            offices.retain(|office| self.context.reaches(office));
        }
        Ok((sight.inspect_err(|denied| self.record_denial(denied.reason()))?, reporting))
    }

    /// Resolves a report query and runs `work` on it, off the request threads. The period is validated first,
    /// so an overlong one does not occupy a slot.
    async fn report<T: Send + 'static>(
        &self,
        query: Option<v1::ReportQuery>,
        work: impl FnOnce(&ResolvedQuery, &View, Labeler<'_>) -> Result<T> + Send + 'static,
    ) -> Result<(T, Option<v1::ReadMeta>)> {
        let query = query.unwrap_or_default();
        let (visibility, reporting) = self.report_visibility()?;
        let (world, language) = (self.query.world(), self.context.language);
        let period = query::period(&query.from, &query.to, &world.directory)?;
        let view = self.node.reports.view(self.node.cluster.applied_index()).await?;
        let meta = self.read_meta_at(view.index());
        let caller = self.caller().clone();
        let result = self.node.reports.run(&self.caller().principal, move || {
            let resolved = ResolvedQuery::new(query, period, &reporting, &world, visibility, Some(&view))?;
            query::expect_ratings_visible(
                caller.kind,
                &caller.id,
                &resolved.report,
                Some(period),
                &world.directory,
            )?;
            work(&resolved, &view, labels(language, &world))
        });
        Ok((result.await?, meta))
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

async fn list_reports(call: NodeRead, message: v1::ListReportsRequest) -> Result<v1::ListReportsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (visibility, reporting) = call.report_visibility()?;
    let info =
        |report: &Definition| convert::info(report, &visibility, call.context.language == Language::English);
    let (caller, world) = (call.caller(), call.query.world());
    let open = |report: &Definition| {
        query::expect_ratings_visible(caller.kind, &caller.id, report, None, &world.directory).is_ok()
    };
    let reports = call.blocking_read(|| {
        let own = reporting.settings(SettingKind::Report).filter_map(|one| Definition::parse(&one.text).ok());
        let shipped = definition::shipped().iter().map(|(report, _)| report.clone());
        Ok(shipped.chain(own).filter(open).map(|report| info(&report)).collect())
    })?;
    Ok(v1::ListReportsResponse { meta: call.read_meta(), reports })
}

async fn get_report(call: NodeRead, message: v1::GetReportRequest) -> Result<v1::GetReportResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let report = call.report(message.query, |resolved, view, labels| {
        let question = resolved.question();
        Ok(convert::report(&question, &question.compute(view)?, labels))
    });
    let (report, meta) = report.await?;
    Ok(v1::GetReportResponse { meta, ..report })
}

async fn list_report_facts(
    call: NodeRead,
    mut message: v1::ListReportFactsRequest,
) -> Result<v1::ListReportFactsResponse> {
    let (read, token) = (message.read.take(), std::mem::take(&mut message.page_token));
    let size = std::mem::take(&mut message.page_size);
    let filter = message.encode_to_vec();
    let page = call.page(size, PAGE, &filter, &token)?;
    let skip = position(page.after.as_deref())?.unwrap_or(0);
    let v1::ListReportFactsRequest { query, column, keys, .. } = message;
    let call = call.read_barrier(read.as_ref()).await?;
    let (reader, caller) = (call.query.clone(), call.caller().clone());
    let opened = call.report(query, move |resolved, view, labels| {
        // A receipt's code can be derived from the case id, so ids go only to callers who may read the case
        // anyway.
        let with_ids = caller.kind != Kind::Partner;
        if with_ids {
            Scope::of(caller.kind, &caller.id, labels.directory)?;
        }
        let place = resolved.report.drill_down_column(&column).map_err(Failure::Refused)?;
        let opened = resolved.question().drill_down(view, place, &keys, skip, page.size)?;
        let mut facts = Vec::new();
        for (fact, value) in &opened.facts {
            let mut item = convert::fact(fact, *value, labels);
            if !item.case_id.is_empty() {
                let case = reader.snapshot().and_then(|cases| cases.entity::<Case>(&item.case_id));
                let case = case.map_err(|error| okno_reports::Error::Journal(error.to_string()))?;
                let number = case.and_then(|case| case.value.head().public_number());
                item.case_number = number.map(|number| number.to_string()).unwrap_or_default();
            }
            if !with_ids {
                (item.case_id, item.complaint_id) = Default::default();
            }
            facts.push(item);
        }
        Ok((facts, opened.total, convert::column(&resolved.report.columns[place], labels.english)))
    });
    let ((facts, total, column), meta) = opened.await?;
    let next = Some(skip + facts.len() as u64).filter(|next| *next < total);
    let next = next.map(|next| call.next_page(&filter, &next.to_be_bytes()));
    Ok(v1::ListReportFactsResponse {
        meta,
        facts,
        total,
        next_page_token: next.unwrap_or_default(),
        column: Some(column),
    })
}

wire_enum! { Format = v1::ReportFormat { Xlsx, Csv, PlainCsv }, Unspecified => Xlsx }

async fn get_report_file(
    call: NodeRead,
    message: v1::GetReportFileRequest,
) -> Result<v1::GetReportFileResponse> {
    let format = Format::from_number(message.format)
        .ok_or_else(|| Failure::field("format", "такого формата нет", "there is no such format"))?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let file = call.report(message.query, move |resolved, view, labels| {
        let question = resolved.question();
        Ok(files::write(format, &question, &question.compute(view)?, labels)?)
    });
    let (file, meta) = file.await?;
    let media_type = file.media_type.to_owned();
    Ok(v1::GetReportFileResponse { meta, name: file.name, media_type, content: file.content.into() })
}
