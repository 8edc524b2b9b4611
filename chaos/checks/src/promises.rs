//! The standing promises, which every drill checks during its faults, and their results in a report.

use crate::report::Text;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Promise {
    Writes,
    Archive,
    Uploads,
    Doctor,
}

impl Promise {
    pub const ALL: [Self; 4] = [Self::Writes, Self::Archive, Self::Uploads, Self::Doctor];

    /// Returns the promise's name in reports.
    pub const fn id(self) -> &'static str {
        match self {
            Self::Writes => "writes",
            Self::Archive => "archive",
            Self::Uploads => "uploads",
            Self::Doctor => "doctor",
        }
    }

    pub fn title(self) -> Text {
        match self {
            Self::Writes => Text::new("Запись идёт, и ничего не теряется", "Writes go on, and none is lost"),
            Self::Archive => Text::new("Резервная копия не отстаёт", "The backup target keeps up"),
            Self::Uploads => Text::new("Файлы загружаются", "Uploads succeed"),
            Self::Doctor => Text::new(
                "Диагностика называет длительный сбой и затем снимает тревогу",
                "`doctor` names a lasting fault, and clears afterwards",
            ),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Kept,
    Broken,
    NotMeasured,
}

/// What one drill has found out about one promise.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PromiseResult {
    pub promise: Promise,
    pub verdict: Verdict,
    /// The longest wait or the largest lag while the promise bound, if it has such a figure and that was measured.
    pub worst_ms: Option<u64>,
    pub limit_ms: Option<u64>,
    /// The evidence, or the reason why there is none.
    pub detail: Text,
    /// When and why the promise did not bind.
    pub waivers: Vec<String>,
}

impl PromiseResult {
    /// Describes the result in a sentence without a full stop.
    pub fn text(&self) -> Text {
        let (title, detail) = (self.promise.title(), &self.detail);
        let (ru, en) = match self.verdict {
            Verdict::Kept => ("выполнено", "kept"),
            Verdict::Broken => ("НАРУШЕНО", "BROKEN"),
            Verdict::NotMeasured => ("не измерено", "not measured"),
        };
        let figures = self.worst_ms.zip(self.limit_ms).map(|(worst, limit)| {
            Text::new(
                format!("худшее значение {worst} мс при допустимых {limit} мс; "),
                format!("{worst} ms at worst, {limit} ms allowed; "),
            )
        });
        let figures = figures.unwrap_or_default();
        Text::new(
            format!("{}: {ru} ({}{})", title.ru, figures.ru, detail.ru),
            format!("{}: {en} ({}{})", title.en, figures.en, detail.en),
        )
    }
}
