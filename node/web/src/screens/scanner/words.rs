//! What the clerk is told about a scan: its progress, its result, and what to do about a fault.

use super::batch::{Batch, Stop};
use crate::{prelude::*, screens::reception::documents::sheets, ui::counted};
use http::StatusCode;
use okno_escl::{Problem, Source};

/// The numbers of files that the scanner has sent, and that are stored.
#[derive(Debug, Default)]
pub struct Progress {
    pub scanned: u32,
    pub stored: u32,
}

impl Progress {
    pub fn text(&self, l: Language) -> String {
        if self.scanned == 0 {
            return l.t("Ждём сканер…", "Waiting for the scanner…").to_owned();
        }
        format!(
            "{} {}, {} {}.",
            l.t("Отсканировано:", "Scanned:"),
            self.scanned,
            l.t("сохранено:", "stored:"),
            self.stored
        )
    }
}

/// Says what has gone wrong with a scanner, and what to do.
pub fn problem(l: Language, problem: &Problem) -> &'static str {
    match problem {
        Problem::Unreachable(_) => l.t(
            "Сканер не отвечает. Проверьте, что он включён и подключён к сети; если не поможет, сообщите администратору.",
            "The scanner does not answer. Check that it is on and connected; if that does not help, tell an administrator.",
        ),
        Problem::Certificate(_) => l.t(
            "У сканера не тот сертификат, который указал администратор. Сообщите ему.",
            "The scanner's certificate is not the one that the administrator has listed. Tell them.",
        ),
        Problem::NotAScanner(_) => l.t(
            "По указанному адресу отвечает не сканер, или на нём выключен eSCL. Сообщите администратору.",
            "What answers at the listed address is not a scanner, or its eSCL is off. Tell an administrator.",
        ),
        Problem::Busy => l.t(
            "Сканер занят. Дождитесь, пока он закончит, и нажмите кнопку снова.",
            "The scanner is busy. Wait until it has finished, and press the button again.",
        ),
        Problem::FeederEmpty => l.t(
            "В лотке нет бумаги. Положите листы до упора или выберите «Со стекла».",
            "The feeder is empty. Push the sheets in fully, or choose “The glass”.",
        ),
        Problem::Jam => l.t(
            "Бумага замялась. Откройте крышку лотка, осторожно выньте лист и уберите скрепки.",
            "The paper is jammed. Open the feeder's cover, take the sheet out carefully, and remove any staples.",
        ),
        Problem::Misfeed => l.t(
            "Сканер не смог взять лист или взял несколько сразу. Разделите и выровняйте листы, и проверьте последнюю страницу скана.",
            "The scanner took no sheet, or several at once. Separate and straighten the sheets, and check the scan's last page.",
        ),
        Problem::CoverOpen => l.t("Крышка сканера открыта. Закройте её до щелчка.", "The scanner's cover is open. Close it until it clicks."),
        Problem::NoSource(Source::Duplex) => l.t(
            "Этот сканер не сканирует с двух сторон. Выберите другой способ в списке «Откуда сканировать».",
            "This scanner does not scan both sides. Choose another way under “Scan from”.",
        ),
        Problem::NoSource(Source::Feeder) => {
            l.t("У этого сканера нет лотка. Выберите «Со стекла».", "This scanner has no feeder. Choose “The glass”.")
        }
        Problem::NoSource(Source::Glass) => {
            l.t("У этого сканера нет стекла. Положите листы в лоток.", "This scanner has no glass. Put the sheets into the feeder.")
        }
        Problem::Stopped => l.t("Сканер остановился раньше последнего листа.", "The scanner stopped before the last sheet."),
        Problem::TooLarge(_) => l.t(
            "Сканер прислал слишком большой файл. Сканируйте по несколько листов или попросите администратора уменьшить разрешение.",
            "The scanner sent too large a file. Scan a few sheets at a time, or ask an administrator to lower the resolution.",
        ),
        Problem::Failed(_) => l.t(
            "Сканер сообщил об ошибке. Посмотрите на его экран и повторите; если не поможет, сообщите администратору.",
            "The scanner reported an error. Look at its display and try again; if that does not help, tell an administrator.",
        ),
    }
}

pub(super) fn stop(l: Language, stop: &Stop) -> String {
    match stop {
        Stop::Scanner(own) => problem(l, own).to_owned(),
        Stop::Upload(error) => format!("{} {}", l.t("Страница не сохранилась.", "A page was not stored."), cause(l, error)),
        Stop::Full => l
            .t(
                "В одном документе не больше 100 файлов, а каждая страница со сканера — это файл. Остальное добавьте отдельным документом.",
                "A document has at most 100 files, and each scanned page is a file. Add the rest as another document.",
            )
            .to_owned(),
    }
}

/// Returns an error's text as a sentence. The usual text for an unavailable cluster promises a retry, which is over.
fn cause(l: Language, error: &PageError) -> String {
    if error.status == StatusCode::SERVICE_UNAVAILABLE {
        return l.t("Система сейчас не отвечает.", "The system does not answer now.").to_owned();
    }
    format!("{}.", error.text.trim_end_matches('.'))
}

pub(super) fn not_placed(l: Language, error: &PageError) -> String {
    let what = l.t("Не удалось приложить скан.", "The scan could not be attached.");
    let advice =
        l.t("Проверьте страницы документа и повторите.", "Check the document's pages and try again.");
    format!("{what} {} {advice}", cause(l, error))
}

pub(super) fn interrupted(l: Language) -> &'static str {
    l.t(
        "Сканирование прервалось. Проверьте страницы документа.",
        "Scanning was interrupted. Check the document's pages.",
    )
}

/// Says what was scanned, what was left out, and where to go on after a fault.
pub(super) fn summary(l: Language, batch: &Batch) -> String {
    let mut said: Vec<String> = batch.stop.iter().map(|own| stop(l, own)).collect();
    let pages = batch.pages.len() as u64;
    if pages > 0 {
        let pages = match l {
            Language::Russian => counted(pages, ["страница", "страницы", "страниц"]),
            Language::English => format!("{pages} {}", if pages == 1 { "page" } else { "pages" }),
        };
        let what = match batch.from_glass {
            true => l.t("Отсканировано со стекла:", "Scanned from the glass:"),
            false => l.t("Отсканировано:", "Scanned:"),
        };
        said.push(format!("{what} {}, {pages}.", sheets(l, batch.sheets)));
    }
    for (count, what) in [
        (batch.blank, l.t("Убрано пустых страниц:", "Blank pages dropped:")),
        (
            batch.repeated,
            l.t("Не добавлено точных повторов уже имеющихся страниц:", "Exact repeats of pages, not added:"),
        ),
    ] {
        said.extend((count > 0).then(|| format!("{what} {count}.")));
    }
    match &batch.stop {
        None if pages == 0 => said.push(
            l.t(
                "Ничего не добавлено. Проверьте, той ли стороной лежит бумага.",
                "Nothing was added. Check which side of the paper faces the scanner.",
            )
            .to_owned(),
        ),
        Some(Stop::Scanner(_) | Stop::Upload(_)) if pages > 0 => said.push(format!(
            "{} {} {}",
            l.t(
                "Эти листы сохранены. Положите остальные, начиная с листа",
                "These sheets are kept. Load the rest, from sheet"
            ),
            batch.sheets + 1,
            l.t("этой стопки, и нажмите кнопку снова.", "of this stack, and press the button again.")
        )),
        _ => {}
    }
    said.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_accounts_for_every_page() {
        let batch = Batch { pages: vec![Default::default(); 3], sheets: 2, blank: 1, ..Batch::default() };
        let said = |batch: &Batch| summary(Language::Russian, batch);
        assert_eq!(said(&batch), "Отсканировано: 2 листа, 3 страницы. Убрано пустых страниц: 1.");
        let jammed = said(&Batch { stop: Some(Stop::Scanner(Problem::Jam)), ..batch.clone() });
        assert!(jammed.starts_with("Бумага замялась.") && jammed.contains("начиная с листа 3 "), "{jammed}");
        assert!(said(&Batch { pages: Vec::new(), ..batch }).contains("страниц: 1. Ничего не добавлено."));
    }
}
