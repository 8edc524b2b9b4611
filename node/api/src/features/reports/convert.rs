//! Converts reports and their facts to protobuf.

use crate::wire::{timestamp, to_wire, wire_enum};
use okno_proto::v1;
use okno_reports::{
    Definition, Fact, FactKind, ReportRequest, Table, Visibility,
    compute::Row,
    definition::{self, Chart, Column},
    dimension::{Base, Dimension, resolve_authority},
    labels::Labeler,
    measure::Unit,
};

wire_enum! { Unit = v1::ReportUnit { Count, Percent, Minutes, Days, Number } }

pub fn column(column: &Column, english: bool) -> v1::ReportColumn {
    v1::ReportColumn {
        code: column.code.clone(),
        title: column.title.of(english).to_owned(),
        unit: to_wire(&column.unit),
        opens: column.drill_down(),
        charted: column.charted,
    }
}

fn dimension(dimension: &Dimension, english: bool) -> v1::ReportDimension {
    v1::ReportDimension { code: dimension.code.clone(), title: dimension.title.of(english).to_owned() }
}

wire_enum! { Chart = v1::ReportChart { Bars, Lines, Heat }, Unspecified = None }

pub fn info(report: &Definition, visibility: &Visibility, english: bool) -> v1::ReportInfo {
    let offered =
        report.applicable_dimensions().filter(|one| one.base != Base::Officer || visibility.sees_officers());
    v1::ReportInfo {
        code: report.code.clone(),
        title: report.title.of(english).to_owned(),
        about: report.about.of(english).to_owned(),
        shipped: definition::shipped().iter().any(|(shipped, _)| shipped.code == report.code),
        columns: report.columns.iter().map(|one| column(one, english)).collect(),
        group: report.group.iter().map(|one| one.code.clone()).collect(),
        dimensions: offered.map(|one| dimension(one, english)).collect(),
        chart: to_wire(&report.chart),
    }
}

/// Converts a computed report, leaving `meta` unset.
pub fn report(question: &ReportRequest<'_>, table: &Table, labels: Labeler<'_>) -> v1::GetReportResponse {
    let row = |row: &Row| {
        let keys = question.group.iter().zip(&row.keys);
        v1::ReportRow {
            keys: keys
                .map(|(of, key)| v1::ReportKey { key: key.clone(), label: labels.label(of, key) })
                .collect(),
            cells: row.cells.iter().map(|value| v1::ReportCell { value: *value }).collect(),
            corrections: row.corrections,
        }
    };
    let corrections = table.corrections.iter().map(|(day, (facts, last_ms))| v1::ReportCorrection {
        day: day.to_string(),
        facts: *facts,
        last_at: timestamp(*last_ms),
    });
    v1::GetReportResponse {
        meta: None,
        report: Some(info(question.report, question.visibility, labels.english)),
        from: question.period.from.to_string(),
        to: question.period.to.to_string(),
        group: question.group.iter().map(|one| dimension(one, labels.english)).collect(),
        rows: table.rows.iter().map(row).collect(),
        total: Some(row(&table.total)),
        corrections: corrections.collect(),
    }
}

/// Converts a fact, leaving `case_number` unset.
pub fn fact(fact: &Fact, value: Option<f64>, labels: Labeler<'_>) -> v1::ReportFact {
    let key = |base, key: &str| Some(v1::ReportKey { key: key.to_owned(), label: labels.name(base, key) });
    let authority = match fact.authority.as_str() {
        "" => labels.catalogue.service(&fact.service).map_or("", |service| &service.authority),
        typed => resolve_authority(labels.catalogue, typed),
    };
    let mut message = v1::ReportFact {
        kind: fact.kind.name().to_owned(),
        day: fact.day.to_string(),
        at: timestamp(fact.at_ms),
        index: fact.index,
        office: key(Base::Office, &fact.office),
        service: key(Base::Service, &fact.service),
        officer: key(Base::Officer, &fact.officer),
        authority: key(Base::Authority, authority),
        detail: key(Base::Detail, &fact.detail),
        value,
        late: fact.late,
        ..Default::default()
    };
    let subject = match fact.kind {
        FactKind::Visit | FactKind::Consultation => &mut message.ticket,
        FactKind::Complaint | FactKind::ComplaintEnded => &mut message.complaint_id,
        _ => &mut message.case_id,
    };
    subject.clone_from(&fact.subject);
    message
}
