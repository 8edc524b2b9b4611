//! The reasons why a file cannot be read as a table, in Russian and in English.

use crate::{BYTES_MAX, CELLS_MAX, COLUMNS_MAX, LARGE, UNPACKED_MAX};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the file has no data")]
    Empty,
    #[error("the file is larger than {} MB: split it", BYTES_MAX >> 20)]
    TooLarge,
    #[error("the unpacked workbook is larger than {} MB: split it", UNPACKED_MAX >> 20)]
    UnpackedTooLarge,
    #[error("the file has more than {CELLS_MAX} cells: split it, or delete the values far from the table")]
    TooManyCells,
    #[error("cell {0} is beyond the limit of {1} rows and {COLUMNS_MAX} columns: delete it")]
    CellOutOfRange(String, usize),
    #[error(
        "the formula in cell {0} has no saved result: open the file in a spreadsheet program, recalculate and save it"
    )]
    Uncalculated(String),
    #[error("the workbook is protected by a password: save it without one")]
    Encrypted,
    #[error("the file's format is {0}: save the table as XLSX, ODS or CSV")]
    NotATable(&'static str),
    #[error("the file is no table, or its encoding is unknown: save it as XLSX or as CSV in UTF-8")]
    Encoding,
    #[error("line {0} has an invisible NUL character: retype that line's text")]
    Nul(usize),
    #[error("a quotation mark in row {0} is never closed")]
    UnclosedQuote(u32),
    #[error("the file is damaged or incomplete: open it and save it again ({0})")]
    Damaged(String),
    #[error("the file has more than {} MB or {} cells, or unpacks to too much: split it", (BYTES_MAX * LARGE) >> 20, CELLS_MAX * LARGE)]
    BeyondLarge,
}

impl Error {
    pub(crate) fn damaged(cause: impl std::fmt::Display) -> Self {
        Self::Damaged(cause.to_string().chars().take(200).collect())
    }

    /// Returns the message in Russian. `Display` gives it in English.
    pub fn russian(&self) -> String {
        match self {
            Self::Empty => "в файле нет данных".to_owned(),
            Self::TooLarge => format!("файл больше {} МБ: разделите его", BYTES_MAX >> 20),
            Self::UnpackedTooLarge => {
                format!("в распакованном виде книга больше {} МБ: разделите её", UNPACKED_MAX >> 20)
            }
            Self::TooManyCells => {
                format!(
                    "в файле больше {CELLS_MAX} ячеек: разделите его или удалите значения вдали от таблицы"
                )
            }
            Self::CellOutOfRange(cell, rows) => {
                format!("ячейка {cell} лежит за пределом в {rows} строк и {COLUMNS_MAX} столбцов: удалите её")
            }
            Self::Uncalculated(cell) => format!(
                "у формулы в ячейке {cell} не сохранён результат: откройте файл в редакторе таблиц, пересчитайте и сохраните"
            ),
            Self::BeyondLarge => format!(
                "в файле больше {} МБ или {} ячеек, или он слишком велик в распакованном виде: разделите его",
                (BYTES_MAX * LARGE) >> 20,
                CELLS_MAX * LARGE
            ),
            Self::Encrypted => "книга защищена паролем: сохраните её без пароля".to_owned(),
            Self::NotATable(format) => {
                format!("формат файла — {format}: сохраните таблицу как XLSX, ODS или CSV")
            }
            Self::Encoding => {
                "это не таблица, или её кодировка неизвестна: сохраните файл как XLSX или как CSV в UTF-8"
                    .to_owned()
            }
            Self::Nul(line) => {
                format!("в строке {line} есть невидимый нулевой символ (NUL): наберите её текст заново")
            }
            Self::UnclosedQuote(row) => format!("в строке {row} не закрыта кавычка"),
            Self::Damaged(cause) => {
                format!("файл повреждён или скопирован не целиком: откройте его и сохраните заново ({cause})")
            }
        }
    }
}
