//! Renders the pages and files of a scan, with the forms that edit them.

use super::edit::{LEFT, key};
use crate::{
    prelude::*,
    screens::{
        files::{self, SCANS, SIGNATURES},
        signing,
    },
    ui::counted,
};
use okno_client::v1::{FileRef, Scan, ScanSignature, SignatureCheck};

/// The maximum number of page thumbnails beside a document in a list.
const THUMBNAILS_MAX: usize = 4;

pub struct Editor<'a> {
    pub l: Language,
    pub scan: &'a Scan,
    /// The URL to which the editor's forms are posted.
    pub action: &'a str,
    /// True if files and pages can be changed.
    pub open: bool,
    /// True if signatures can be added.
    pub signs: bool,
    /// The id of the button that has the focus.
    pub at: &'a str,
}

/// Formats a scan's size as a page count, e.g. `3 страницы`, or as a file count if it has no pages.
pub fn extent(l: Language, scan: &Scan) -> String {
    let (count, russian, english) = match scan.pages.len() {
        0 => (scan.files.len(), ["файл", "файла", "файлов"], "file"),
        pages => (pages, ["страница", "страницы", "страниц"], "page"),
    };
    match l {
        Language::Russian => counted(count as u64, russian),
        Language::English => format!("{count} {english}{}", if count == 1 { "" } else { "s" }),
    }
}

/// Renders thumbnails of the first pages as a link to the whole scan.
pub fn thumbnails(l: Language, scan: &Scan, address: &str) -> Html {
    html! {
        a.glance href=(address) {
            span { @for page in scan.pages.iter().take(THUMBNAILS_MAX) {
                img src=(files::page_image_url(&page.file, page.page, page.turn, false)) alt="" loading="lazy";
            } }
            (extent(l, scan))
        }
    }
}

/// Renders a badge with the worst check result among a scan's signatures, or nothing if it has none.
pub fn signature_status(l: Language, scan: &Scan) -> Html {
    let has = |check: &SignatureCheck| {
        scan.signatures.iter().chain(&scan.certified).any(|one| one.check() == *check)
    };
    let worst =
        [SignatureCheck::Invalid, SignatureCheck::Unchecked, SignatureCheck::Valid].into_iter().find(has);
    html! { @if let Some(check) = worst { (signing::tag(l, check)) } }
}

pub fn download(file: &FileRef) -> Html {
    html! { a href=(files::link(file)) download { (file.name) } }
}

pub fn signature(l: Language, signature: &ScanSignature) -> Html {
    html! { @if let Some(file) = &signature.file { (download(file)) " " (signing::check_result(l, signature.check(), signature.finding.as_ref())) } }
}

impl Editor<'_> {
    /// Renders the editor. The script reloads its sections when an upload finishes.
    pub fn show(&self) -> Html {
        let l = self.l;
        html! {
            section #scan-pages.panel data-uploaded {
                h2 { (l.t("Страницы", "Pages")) }
                @if self.scan.pages.is_empty() { (empty_message(l.t("Страниц пока нет", "No pages yet"))) } @else {
                    ol.sheets-of-scan { @for place in 0..self.scan.pages.len() { (self.page(place)) } }
                }
                @if self.open {
                    (self.form(html! {
                        (files::button("add", "add", l.t("Добавить страницы", "Add pages"), "", SCANS, None))
                        " " small { (l.t("PDF, JPEG, PNG, TIFF, HEIC, WebP или BMP, можно несколько сразу и вместе с подписями. Пока они загружаются, можно работать дальше.", "PDF, JPEG, PNG, TIFF, HEIC, WebP or BMP, several at once and with their signatures. Work goes on while they are uploaded.")) }
                    }))
                }
            }
            section #scan-files.panel data-uploaded {
                h2 { (l.t("Файлы и подписи", "Files and signatures")) }
                @let composed = self.scan.whole.iter().filter(|whole| self.scan.files.iter().all(|file| file.id != whole.id));
                @if self.scan.files.is_empty() { (empty_message(l.t("Файлов пока нет", "No files yet"))) } @else {
                    table { tbody {
                        @for file in &self.scan.files { (self.file(file, self.open)) }
                        @for file in composed { (self.file(file, false)) }
                    } }
                }
            }
        }
    }

    fn form(&self, content: Html) -> Html {
        html! { form method="post" action=(self.action) enctype="multipart/form-data" data-at-once { (content) } }
    }

    fn page(&self, place: usize) -> Html {
        let (l, pages) = (self.l, &self.scan.pages);
        let (page, name) = (&pages[place], key(&pages[place]));
        let title = format!("{} {}", l.t("Страница", "Page"), place + 1);
        let button = |id: &str, value: Option<String>, sign: &str, words: &str| {
            let id = format!("{id}-{name}");
            html! {
                button.small id=(id) name="do" value=[&value] disabled[value.is_none()] autofocus[id == self.at]
                    title=(words) aria-label=(format!("{words}: {title}")) { (sign) }
            }
        };
        let before = place.checked_sub(1).map(|before| format!("before:{}", key(&pages[before])));
        let after = pages.get(place + 1).map(|next| format!("after:{}", key(next)));
        html! {
            li data-page=(name) data-turn=(page.turn) {
                a.sheet href=(files::page_image_url(&page.file, page.page, page.turn, true)) target="_blank" {
                    img src=(files::page_image_url(&page.file, page.page, page.turn, false)) alt=(title) loading="lazy";
                }
                p { (title) }
                @if self.open { (self.form(html! {
                    input type="hidden" name="page" value=(name);
                    div.handles {
                        (button("before", before, "←", l.t("Переставить раньше", "Move earlier")))
                        (button("left", Some(format!("turn:{}{LEFT}", (page.turn + 270) % 360)), "↺", l.t("Повернуть влево", "Turn left")))
                        (button("turn", Some(format!("turn:{}", (page.turn + 90) % 360)), "↻", l.t("Повернуть вправо", "Turn right")))
                        (button("after", after, "→", l.t("Переставить позже", "Move later")))
                        (button("remove", Some("remove".to_owned()), "×", l.t("Убрать", "Remove")))
                    }
                    (files::button("again", &format!("again-{name}"), l.t("Пересканировать", "Scan again"), &title, SCANS, None))
                })) }
            }
        }
    }

    fn file(&self, file: &FileRef, removable: bool) -> Html {
        let l = self.l;
        html! {
            tr {
                th scope="row" { (download(file)) br; small { (files::size(l, file.size))
                    @if file.pages == 0 { ", " (l.t("среди страниц не показан", "not shown among the pages")) }
                } }
                td { @for one in self.scan.signatures.iter().filter(|one| one.signs == file.id) { p { (signature(l, one)) } } }
                td.actions { (self.form(html! {
                    input type="hidden" name="file" value=(file.id);
                    @if self.signs {
                        (files::button("signature", &format!("signature-{}", file.id), l.t("Приложить подпись", "Attach a signature"), &file.name, SIGNATURES, None))
                    }
                    @if removable { " " button.small name="do" value="drop" { (l.t("Убрать", "Remove")) span.unseen { ": " (file.name) } } }
                })) }
            }
        }
    }
}
