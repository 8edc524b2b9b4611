//! The measures that a report can show. Each one defines which facts it counts and how it aggregates them.
//! `docs/administrator/reports.md` documents the same definitions for users.

use crate::FactKind;
use okno_domain::time::{DAY_MS, MINUTE_MS};
use serde::Deserialize;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Unit {
    Count,
    Percent,
    Minutes,
    Days,
    Number,
}

impl Unit {
    /// Converts a fact's raw value (milliseconds, for durations) to this unit.
    pub fn of(self, value: i64) -> f64 {
        match self {
            Self::Minutes => value as f64 / MINUTE_MS as f64,
            Self::Days => value as f64 / DAY_MS as f64,
            Self::Count | Self::Percent | Self::Number => value as f64,
        }
    }

    /// Returns the number of decimal places to display.
    pub const fn digits(self) -> usize {
        match self {
            Self::Count => 0,
            Self::Percent | Self::Minutes | Self::Days => 1,
            Self::Number => 2,
        }
    }
}

/// Selects a subset of the facts of one kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subset {
    All,
    /// The facts that have a `value`.
    Valued,
    Good,
    /// The facts that have a `value` and are not `good`.
    Bad,
    Outcome(&'static str),
    /// The cases completed within half their time limit.
    Quick,
    /// The facts whose `value` is within these minutes. The lower bound is included.
    Minutes(i64, i64),
}

/// Selects which numeric field of a fact to aggregate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ValueField {
    Value,
    Second,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Aggregation {
    Count,
    /// The percentage of the selected facts that also match this subset.
    Share(Subset),
    Average(ValueField),
    /// A percentile: the smallest value that the given percentage of the facts does not exceed.
    Percentile(ValueField, u32),
    /// A percentile rounded up to the bound of its histogram bucket, as in the queue's statistics.
    Bucket(ValueField, u32),
    /// The planned number of cases, taken from the region's plans instead of from facts.
    Plan,
}

#[derive(Debug, PartialEq, Eq)]
pub struct MeasureDef {
    pub code: &'static str,
    pub ru: &'static str,
    pub en: &'static str,
    pub unit: Unit,
    pub kind: FactKind,
    pub(crate) among: Subset,
    pub(crate) how: Aggregation,
}

macro_rules! figures {
    ($($code:literal $kind:ident $among:expr, $how:expr, $unit:ident $ru:literal $en:literal;)+) => {
        pub const ALL: &[MeasureDef] = &[$(MeasureDef {
            code: $code, ru: $ru, en: $en, unit: Unit::$unit, kind: FactKind::$kind, among: $among, how: $how,
        },)+];
    };
}

use Aggregation::{Average, Bucket, Count, Percentile, Plan, Share};
use Subset::{All, Bad, Good, Outcome, Quick, Valued};
use ValueField::{Second, Value};

figures! {
    "accepted" Accepted All, Count, Count "Принято" "Accepted";
    "plan" Accepted All, Plan, Count "План" "Plan";
    "issued" Issued All, Count, Count "Выдано" "Issued";
    "refusals" Refused All, Count, Count "Отказы ведомств" "Refusals";
    "withdrawn" Withdrawn All, Count, Count "Отозвано" "Withdrawn";
    "declined" Declined All, Count, Count "Отказано в приёме" "Not taken";
    "overdue" Overdue All, Count, Count "Просрочено" "Overdue";
    "procedures_missed" ProcedureMissed All, Count, Count "Нарушено сроков процедур" "Missed terms of procedures";
    "consultations" Consultation All, Count, Count "Консультации" "Consultations";
    "consultation_p90" Consultation All, Percentile(Value, 90), Minutes "90 % консультаций до, мин" "90 % of consultations within, min";
    "consultation_quick_share" Consultation Valued, Share(Subset::Minutes(0, 5)), Percent "Быстро (до 5 минут), %" "Quick (under 5 minutes), %";
    "consultation_slow_share" Consultation Valued, Share(Subset::Minutes(15, 24 * 60)), Percent "Медленно (от 15 минут), %" "Slow (from 15 minutes), %";
    "done" Done All, Count, Count "Исполнено" "Done";
    "done_late" Done Bad, Count, Count "Исполнено позже срока" "Done late";
    "done_average" Done All, Average(Value), Days "В среднем, дней" "Average, days";
    "done_p50" Done All, Percentile(Value, 50), Days "Половина за, дней" "Half within, days";
    "done_p90" Done All, Percentile(Value, 90), Days "90 % за, дней" "90 % within, days";
    "done_in_time_share" Done All, Share(Good), Percent "В срок, %" "In time, %";
    "quick_share" Done All, Share(Quick), Percent "Быстро (за половину срока), %" "Quick (half the term), %";
    "slow_share" Done All, Share(Bad), Percent "Медленно (позже срока), %" "Slow (after the term), %";
    "lay_average" Issued All, Average(Value), Days "Ждало выдачи, дней" "Lay until issue, days";
    "storage_over" StorageOver All, Count, Count "Истёк срок хранения" "Storage term over";
    "unclaimed" Unclaimed All, Count, Count "Не востребовано" "Unclaimed";
    "claimed_later" Issued Bad, Count, Count "Выдано из невостребованных" "Claimed later";
    "requests" Requested All, Count, Count "Направлено запросов" "Requests";
    "answers" Answered Good, Count, Count "Получено ответов" "Answers";
    "requests_failed" Answered Bad, Count, Count "Закрыто без ответа" "Ended unanswered";
    "answer_average" Answered Good, Average(Value), Days "Ответ в среднем, дней" "Average answer, days";
    "answer_p90" Answered Good, Percentile(Value, 90), Days "90 % ответов за, дней" "90 % of answers within, days";
    "visits" Visit All, Count, Count "Посетители" "Visitors";
    "served" Visit Outcome("served"), Count, Count "Обслужено" "Served";
    "did_not_come" Visit Outcome("did-not-come"), Count, Count "Не подошли" "Did not come";
    "left" Visit Outcome("left"), Count, Count "Ушли" "Left";
    "unserved" Visit Outcome("unserved"), Count, Count "Не успели принять" "Unserved";
    "called" Visit Valued, Count, Count "Вызвано" "Called";
    "wait_in_norm" Visit Good, Count, Count "Ждали не дольше нормы" "Waited within the norm";
    "wait_over_norm" Visit Bad, Count, Count "Ждали дольше нормы" "Waited beyond the norm";
    "wait_in_norm_share" Visit Valued, Share(Good), Percent "В пределах нормы, %" "Within the norm, %";
    "wait_average" Visit All, Average(Value), Minutes "Ожидание в среднем, мин" "Average wait, min";
    "wait_p90" Visit All, Bucket(Value, 90), Minutes "90 % ждали до, мин" "90 % waited up to, min";
    "service_average" Visit All, Average(Second), Minutes "Приём в среднем, мин" "Average service, min";
    "service_p90" Visit All, Bucket(Second, 90), Minutes "90 % приёмов до, мин" "90 % served within, min";
    "complaints" Complaint All, Count, Count "Поступило жалоб" "Complaints";
    "complaints_ended" ComplaintEnded All, Count, Count "Рассмотрено" "Ended";
    "complaints_upheld" ComplaintEnded Outcome("upheld"), Count, Count "Удовлетворено" "Upheld";
    "complaints_partly" ComplaintEnded Outcome("partly-upheld"), Count, Count "Удовлетворено частично" "Partly upheld";
    "complaints_rejected" ComplaintEnded Outcome("rejected"), Count, Count "Отклонено" "Rejected";
    "complaints_forwarded" ComplaintEnded Outcome("forwarded"), Count, Count "Перенаправлено" "Forwarded";
    "complaints_late" ComplaintEnded Bad, Count, Count "Рассмотрено позже срока" "Ended late";
    "marks" Rating All, Count, Count "Оценок" "Ratings";
    "mark_average" Rating All, Average(Value), Number "Средняя оценка" "Average rating";
    "mark_good_share" Rating All, Share(Good), Percent "Оценок 4 и 5, %" "Ratings of 4 and 5, %";
}

pub fn find(code: &str) -> Option<&'static MeasureDef> {
    ALL.iter().find(|def| def.code == code)
}

impl MeasureDef {
    /// Returns true if the measure is computed from facts, and false if it comes from plans.
    pub fn counts_facts(&self) -> bool {
        self.how != Plan
    }

    /// Returns true if the measure can be drilled down to its facts. Ratings cannot, so that nobody learns
    /// who gave which rating (R-I11).
    pub fn has_drill_down(&self) -> bool {
        self.counts_facts() && self.kind != FactKind::Rating
    }
}
