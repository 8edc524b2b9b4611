//! `okno.v1.ReportService`.
//!
//! - `asked`: from what was typed to a question · `settings`: the region's files · `journal`: checking and exporting

mod asked;
mod journal;
mod settings;

pub use asked::{Asked, now_ms, sight};

use super::backend::Backend;
use crate::{
    convert::reports as convert,
    failure::{Failure, Language},
    front::CallContext,
    identity::Kind,
    services::scope::Scope,
};
use okno_cluster::api::Proposer;
use okno_domain::{
    case::Case,
    reporting::{ENTITY_ID, Reporting, Sort},
};
use okno_proto::v1::{self, report_service_server::ReportService};
use okno_reports::{
    Definition, Sight, View, definition,
    files::{self, Format},
    words::Words,
};
use okno_runtime::world::World;
use prost::Message;
use std::sync::Arc;
use tonic::{Request, Response, Status};

pub struct Reports(pub Arc<Backend>);

const PAGE: (u32, u32) = (50, 500);

fn words(language: Language, world: &World) -> Words<'_> {
    Words { english: language == Language::English, catalogue: &world.catalogue, directory: &world.directory }
}

/// A position of a page: one number.
fn position(after: Option<&[u8]>) -> Result<Option<u64>, Failure> {
    after
        .map(|bytes| bytes.try_into().map(u64::from_be_bytes).map_err(|_| Failure::page_token_stale()))
        .transpose()
}

impl Backend {
    pub fn figures(&self) -> &crate::keepers::reports::Figures {
        &self.ground.member().figures
    }

    /// The region's files, as applied.
    pub fn reporting(&self) -> Result<Arc<Reporting>, Failure> {
        let read = self.long_read(|| self.query.snapshot()?.entity::<Reporting>(ENTITY_ID))?;
        Ok(Arc::new(read.map(|read| read.value).unwrap_or_default()))
    }

    /// Makes the read fresh enough, and tells what the caller sees.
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

    /// Answers a question by `work`, away from the threads that serve. A period that is too long takes nobody's turn.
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
        let period = asked::period(&query.from, &query.to, &world.directory)?;
        let view = self.figures().view(self.cluster().applied_index()).await?;
        let meta = self.read_meta_at(view.index());
        let caller = context.caller().clone();
        let answer = self.figures().run(move || {
            let asked = Asked::new(query, period, &reporting, &world, sight, Some(&view))?;
            asked::expect_marks_open(caller.kind, &caller.id, &asked.report, Some(period), &world.directory)?;
            work(&asked, &view, words(language, &world))
        });
        Ok((answer.await?, meta))
    }
}

#[tonic::async_trait]
impl ReportService for Reports {
    async fn list_reports(
        &self,
        request: Request<v1::ListReportsRequest>,
    ) -> Result<Response<v1::ListReportsResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::ListReportsRequest| async move {
            let (sight, reporting) = backend.report_sight(&context, message.read.as_ref()).await?;
            let info =
                |report: &Definition| convert::info(report, &sight, context.language == Language::English);
            let (caller, world) = (context.caller(), backend.query.world());
            let open = |report: &Definition| {
                asked::expect_marks_open(caller.kind, &caller.id, report, None, &world.directory).is_ok()
            };
            let reports = backend.long_read(|| {
                let own =
                    reporting.settings(Sort::Report).filter_map(|one| Definition::parse(&one.text).ok());
                let shipped = definition::shipped().iter().map(|(report, _)| report.clone());
                Ok(shipped.chain(own).filter(open).map(|report| info(&report)).collect())
            })?;
            Ok(v1::ListReportsResponse { meta: backend.read_meta(), reports })
        };
        self.0.handle(request, handler).await
    }

    async fn get_report(
        &self,
        request: Request<v1::GetReportRequest>,
    ) -> Result<Response<v1::GetReportResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::GetReportRequest| async move {
            let report =
                backend.report(&context, message.read.as_ref(), message.query, |asked, view, words| {
                    let question = asked.question();
                    Ok(convert::report(&question, &question.answer(view)?, words))
                });
            let (report, meta) = report.await?;
            Ok(v1::GetReportResponse { meta, ..report })
        };
        self.0.handle(request, handler).await
    }

    async fn list_report_facts(
        &self,
        request: Request<v1::ListReportFactsRequest>,
    ) -> Result<Response<v1::ListReportFactsResponse>, Status> {
        let handler = |backend: Arc<Backend>,
                       context: CallContext,
                       mut message: v1::ListReportFactsRequest| async move {
            let (read, token) = (message.read.take(), std::mem::take(&mut message.page_token));
            let size = std::mem::take(&mut message.page_size);
            let filter = message.encode_to_vec();
            let page = backend.page(&context, size, PAGE, &filter, &token)?;
            let skip = position(page.after.as_deref())?.unwrap_or(0);
            let v1::ListReportFactsRequest { query, column, keys, .. } = message;
            let (reader, caller) = (backend.query.clone(), context.caller().clone());
            let opened = backend.report(&context, read.as_ref(), query, move |asked, view, words| {
                // A case's id gives the code on its receipt: it is for those who may read the case anyway.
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
        };
        self.0.handle(request, handler).await
    }

    async fn get_report_file(
        &self,
        request: Request<v1::GetReportFileRequest>,
    ) -> Result<Response<v1::GetReportFileResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::GetReportFileRequest| async move {
            let format = match v1::ReportFormat::try_from(message.format) {
                Ok(v1::ReportFormat::Unspecified | v1::ReportFormat::Xlsx) => Format::Xlsx,
                Ok(v1::ReportFormat::Csv) => Format::Csv,
                Ok(v1::ReportFormat::PlainCsv) => Format::PlainCsv,
                Err(_) => {
                    return Err(Failure::field("format", "такого формата нет", "there is no such format"));
                }
            };
            let file =
                backend.report(&context, message.read.as_ref(), message.query, move |asked, view, words| {
                    let question = asked.question();
                    Ok(files::write(format, &question, &question.answer(view)?, words)?)
                });
            let (file, meta) = file.await?;
            let media_type = file.media_type.to_owned();
            Ok(v1::GetReportFileResponse { meta, name: file.name, media_type, content: file.content.into() })
        };
        self.0.handle(request, handler).await
    }

    async fn check_figures(
        &self,
        request: Request<v1::CheckFiguresRequest>,
    ) -> Result<Response<v1::CheckFiguresResponse>, Status> {
        self.0.handle(request, journal::check).await
    }

    async fn list_journal_lines(
        &self,
        request: Request<v1::ListJournalLinesRequest>,
    ) -> Result<Response<v1::ListJournalLinesResponse>, Status> {
        self.0.handle(request, journal::lines).await
    }

    async fn put_report_setting(
        &self,
        request: Request<v1::PutReportSettingRequest>,
    ) -> Result<Response<v1::PutReportSettingResponse>, Status> {
        self.0.handle(request, settings::put).await
    }

    async fn list_report_settings(
        &self,
        request: Request<v1::ListReportSettingsRequest>,
    ) -> Result<Response<v1::ListReportSettingsResponse>, Status> {
        self.0.handle(request, settings::list).await
    }
}
