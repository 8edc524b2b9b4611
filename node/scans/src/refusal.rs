//! The reasons for refusing a file, with messages that tell the user what to do.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A file's format, as detected from its first bytes or implied by its extension.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Content {
    Pdf,
    Jpeg,
    Png,
    Tiff,
    Heif,
    Avif,
    Webp,
    Bmp,
    Gif,
    Signature,
    /// CMS with the signed document inside.
    Envelope,
    Xml,
    /// A ZIP archive, including docx, xlsx and odt.
    Zip,
    OldOffice,
    Program,
    WebPage,
    Text,
    Unknown,
}

impl Content {
    /// Returns the format's name in Russian and in English.
    fn labels(self) -> (&'static str, &'static str) {
        match self {
            Self::Pdf => ("документ PDF", "a PDF document"),
            Self::Jpeg => ("изображение JPEG", "a JPEG picture"),
            Self::Png => ("изображение PNG", "a PNG picture"),
            Self::Tiff => ("изображение TIFF", "a TIFF picture"),
            Self::Heif => ("изображение HEIC", "a HEIC picture"),
            Self::Avif => ("изображение AVIF", "an AVIF picture"),
            Self::Webp => ("изображение WebP", "a WebP picture"),
            Self::Bmp => ("изображение BMP", "a BMP picture"),
            Self::Gif => ("изображение GIF", "a GIF picture"),
            Self::Signature => ("откреплённая подпись", "a detached signature"),
            Self::Envelope => ("подпись с документом внутри", "a signature with the document inside"),
            Self::Xml => ("документ XML", "an XML document"),
            Self::Zip => ("архив ZIP или офисный документ", "a ZIP archive or an office document"),
            Self::OldOffice => ("документ Word или Excel", "a Word or Excel document"),
            Self::Program => ("программа", "a program"),
            Self::WebPage => ("веб-страница", "a web page"),
            Self::Text => ("простой текст", "plain text"),
            Self::Unknown => ("данные неизвестного вида", "data of an unknown kind"),
        }
    }
}

/// The reason that a file is refused. Retrying does not help, except after a missing program is installed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    Empty,
    /// The file's extension promises a document, and its content is none.
    Misnamed {
        named: Content,
        is: Content,
    },
    /// The file is not a scan, signature or XML, and the caller accepts nothing else.
    Unknown {
        is: Content,
    },
    /// A PDF that opens only with a password.
    Encrypted,
    /// The file is a decompression bomb: it unpacks to far more than any real document.
    Inflates,
    TooManyPages {
        most: u32,
    },
    Damaged {
        is: Content,
    },
    /// A variant of the format that cannot be drawn; `what` names the format.
    Unsupported {
        what: String,
    },
    TooSlow,
    TooMuchMemory,
    /// The result is larger than [`crate::Limits::output`].
    TooLarge,
    NoSuchPage {
        pages: u32,
    },
    /// A blank is in another format than PDF.
    NotPdf {
        is: Content,
    },
    /// The file is an XFA form, whose pages only Adobe's programs can draw.
    Xfa,
    /// The file is a PDF portfolio, whose documents are attachments instead of pages.
    Portfolio,
    /// The host lacks a program that this file needs.
    MissingProgram {
        program: String,
        package: String,
    },
    /// The host's decoder also fails on the built-in sample of this format.
    UnfitDecoder {
        format: String,
    },
}

impl Refusal {
    /// Returns a stable code for programs.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Empty => "empty",
            Self::Misnamed { .. } => "misnamed",
            Self::Unknown { .. } => "unknown",
            Self::Encrypted => "encrypted",
            Self::Inflates => "inflates",
            Self::TooManyPages { .. } => "too_many_pages",
            Self::Damaged { .. } => "damaged",
            Self::Unsupported { .. } => "unsupported",
            Self::TooSlow => "too_slow",
            Self::TooMuchMemory => "too_much_memory",
            Self::TooLarge => "too_large",
            Self::NoSuchPage { .. } => "no_such_page",
            Self::NotPdf { .. } => "not_pdf",
            Self::Xfa => "xfa",
            Self::Portfolio => "portfolio",
            Self::MissingProgram { .. } | Self::UnfitDecoder { .. } => "missing_program",
        }
    }

    /// Returns the message for the officer in Russian; `Display` gives it in English.
    pub fn russian(&self) -> String {
        match self {
            Self::Empty => "Файл пуст. Отсканируйте документ ещё раз.".into(),
            Self::Misnamed { named, is } => format!(
                "По имени это {}, а на самом деле — {}. Получите документ заново или выберите другой файл.",
                named.labels().0,
                is.labels().0
            ),
            Self::Unknown { is } => {
                format!("Это {}. Принимаются PDF, JPEG, PNG, TIFF, HEIC, WebP, BMP, XML и файлы подписи.", is.labels().0)
            }
            Self::Encrypted => "PDF защищён паролем. Нужен файл без пароля.".into(),
            Self::Inflates => {
                "Файл распаковывается в несоразмерно большой объём. Такой файл принять нельзя.".into()
            }
            Self::TooManyPages { most } => {
                format!("Слишком много страниц: можно не больше {most}. Разделите документ на части.")
            }
            Self::Damaged { is } => {
                format!(
                    "Файл повреждён или обрезан ({}). Получите или отсканируйте его ещё раз. Если он открывается в другой программе, сохраните его из неё как PDF или JPEG.",
                    is.labels().0
                )
            }
            Self::Unsupported { what } => {
                format!(
                    "Эта разновидность формата не поддерживается ({what}). Сохраните скан как PDF или JPEG."
                )
            }
            Self::TooSlow => "Файл не удалось разобрать за отведённое время. Разделите его на части.".into(),
            Self::TooMuchMemory => {
                "Для разбора файла не хватило отведённой памяти. Отсканируйте с меньшим разрешением.".into()
            }
            Self::TooLarge => "Документ получается слишком большим. Разделите его на части.".into(),
            Self::NoSuchPage { pages } => format!("Такой страницы нет: страниц в файле — {pages}."),
            Self::NotPdf { is } => format!("Это {}. Сохраните бланк как PDF.", is.labels().0),
            Self::Xfa => {
                "Это форма XFA: её показывает только Adobe Reader. Напечатайте её там в обычный PDF и загрузите его.".into()
            }
            Self::Portfolio => {
                "Это портфолио PDF: документы вложены в него файлами. Извлеките их в Adobe Reader и загрузите по отдельности.".into()
            }
            Self::UnfitDecoder { format } => format!(
                "Программа на сервере не читает формат {format}; дело не в файле. Сохраните скан как PDF и сообщите администратору."
            ),
            Self::MissingProgram { program, package } => format!(
                "На сервере нет программы {program} (пакет {package}), без неё этот файл не прочитать. Сообщите администратору."
            ),
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => write!(out, "the file is empty: scan the paper again"),
            Self::Misnamed { named, is } => write!(
                out,
                "the name says {}, but the file is {}: get the document again or choose another file",
                named.labels().1,
                is.labels().1
            ),
            Self::Unknown { is } => {
                write!(
                    out,
                    "the file is {}: PDF, JPEG, PNG, TIFF, HEIC, WebP, BMP, XML and signatures are taken",
                    is.labels().1
                )
            }
            Self::Encrypted => write!(out, "the PDF is encrypted with a password: one without is needed"),
            Self::Inflates => write!(out, "the file unpacks to far more than a document does"),
            Self::TooManyPages { most } => write!(out, "more than {most} pages: divide the document"),
            Self::Damaged { is } => {
                write!(
                    out,
                    "the file ({}) is damaged or cut short: get or scan it again, or save it as PDF or JPEG from a program that opens it",
                    is.labels().1
                )
            }
            Self::Unsupported { what } => {
                write!(
                    out,
                    "this variant of the format is not supported ({what}): save the scan as PDF or JPEG"
                )
            }
            Self::TooSlow => write!(out, "the file could not be read in the time allowed: divide it"),
            Self::TooMuchMemory => {
                write!(out, "the file could not be read in the memory allowed: scan at a lower resolution")
            }
            Self::TooLarge => write!(out, "the document would be too large: divide it"),
            Self::NoSuchPage { pages } => write!(out, "no such page: the file has {pages}"),
            Self::NotPdf { is } => write!(out, "the file is {}: save the blank as PDF", is.labels().1),
            Self::Xfa => write!(out, "the file is an XFA form: print it to a plain PDF in Adobe Reader"),
            Self::Portfolio => {
                write!(out, "the file is a PDF portfolio: extract its documents and upload them separately")
            }
            Self::UnfitDecoder { format } => {
                write!(out, "the server's decoder reads no {format} file: update it, or save the scan as PDF")
            }
            Self::MissingProgram { program, package } => {
                write!(out, "the server lacks the program {program}: install the package {package}")
            }
        }
    }
}

impl std::error::Error for Refusal {}
