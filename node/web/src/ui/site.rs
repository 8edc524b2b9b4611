//! The components of the public site: its header and footer, links and pagination.
//! `docs/contributor/web-pages.md` shows how to use them.

use super::{Language, page::visitors};
use crate::{look::Look, screens::sight, service_search::icon};
use maud::{Html, html};

/// Renders a page of the site. `class` is `public` for a wide page, and `applicant` for one column with a form.
pub fn page(l: Language, title: &str, class: &str, content: Html) -> Html {
    let lost = l.t(
        "Нет связи. Проверьте интернет: страница обновится сама.",
        "No connection. Check the internet: the page goes on by itself.",
    );
    visitors(l, title, class, None, lost, content)
}

/// Builds the address of a page of the site, which carries the language. It omits empty parameters.
pub fn link(l: Language, path: &str, params: &[(&str, &str)]) -> String {
    let language = [("lang", l.t("", "en"))];
    let params: Vec<_> = params.iter().chain(&language).filter(|(_, value)| !value.is_empty()).collect();
    // Encoding string pairs cannot fail.
    let query = serde_urlencoded::to_string(params).unwrap_or_default();
    if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") }
}

/// Returns the same address in another language.
fn in_language(l: Language, address: &str) -> String {
    let (path, query) = address.split_once('?').unwrap_or((address, ""));
    let params: Vec<(String, String)> = serde_urlencoded::from_str(query).unwrap_or_default();
    let params = params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    link(l, path, &params.filter(|(name, _)| *name != "lang").collect::<Vec<_>>())
}

/// Renders the hidden field that keeps the language when a form under `/public` is sent.
pub fn language_field(l: Language) -> Html {
    html! { @if l == Language::English { input type="hidden" name="lang" value="en"; } }
}

/// Renders a telephone number as a link that dials it. An extension or a second number is only displayed.
pub fn telephone(number: &str) -> Html {
    let first =
        number.trim().chars().take_while(|sign| sign.is_ascii_digit() || "+-–() \u{a0}".contains(*sign));
    let dialled: String = first.filter(|sign| sign.is_ascii_digit() || *sign == '+').collect();
    html! { @if dialled.is_empty() { (number) } @else { a href={ "tel:" (dialled) } { (number) } } }
}

/// Renders the region's emblem and name.
pub(super) fn wordmark(l: Language, look: &Look) -> Html {
    let tagline = &look.identity.brand.tagline;
    html! {
        img src=(look.emblem()) alt="";
        span {
            strong { (look.name(l)) }
            @if !tagline.is_empty() && l == Language::Russian { " " small { (tagline) } }
        }
    }
}

/// Renders the region's emblem and name with an office's name, for a kiosk or a board.
pub fn hall_name(l: Language, office: &str) -> Html {
    let look = Look::current();
    html! { div.wordmark { img src=(look.emblem()) alt=""; span { strong { (office) } " " small { (look.name(l)) } } } }
}

pub(super) fn header(l: Language, look: &Look) -> Html {
    let path = look.address.split('?').next().unwrap_or_default();
    let sections = [
        ("/public/services", l.t("Услуги", "Services")),
        ("/public/offices", l.t("Офисы", "Offices")),
        ("/status", l.t("Статус дела", "Case status")),
    ];
    let back = if path == sight::PATH { "" } else { look.address.as_str() };
    let other = l.other();
    html! {
        header.masthead {
            a.skip href="#main" { (l.t("К содержанию", "Skip to the content")) }
            div.switches {
                a href=(link(l, sight::PATH, &[("to", back)])) rel="nofollow" { (icon("eye")) (l.t("Для слабовидящих", "Low vision")) }
                form method="post" action="/language" {
                    input type="hidden" name="to" value=(in_language(other, &look.address));
                    button.plain name="language" value=(other.tag()) lang=(other.tag()) { (l.t("English", "По-русски")) }
                }
            }
            a.wordmark href=(link(l, "/public", &[])) { (wordmark(l, look)) }
            nav aria-label=(l.t("Разделы", "Sections")) {
                @for (own, words) in sections {
                    a href=(link(l, own, &[])) aria-current=[path.starts_with(own).then_some("true")] { (words) }
                }
            }
        }
    }
}

pub(super) fn footer(l: Language, look: &Look) -> Html {
    let brand = &look.identity.brand;
    html! {
        footer.colophon {
            div {
                p { strong { (look.name(l)) } }
                @if !brand.address.is_empty() { p { (brand.address) } }
            }
            @if !brand.phone.is_empty() || !brand.email.is_empty() {
                div {
                    p { (l.t("Справочная служба", "Help line")) }
                    @if !brand.phone.is_empty() { p.hotline { (telephone(&brand.phone)) } }
                    @if !brand.email.is_empty() { p { a href={ "mailto:" (brand.email) } { (brand.email) } } }
                }
            }
            ul {
                li { a href=(link(l, "/mark", &[])) { (l.t("Оценка качества", "Rate our work")) } }
                li { a href=(link(l, "/public/figures", &[])) { (l.t("Цифры и открытые данные", "Numbers and open data")) } }
                li { a href=(link(l, "/open", &[])) { (l.t("Открытые реестры", "Public registers")) } }
            }
        }
    }
}

/// One page of a long list.
pub struct Paged<'a, T> {
    pub items: &'a [T],
    number: usize,
    count: usize,
}

impl<'a, T> Paged<'a, T> {
    /// Selects the page that `asked` names, counted from 1. Any other text selects the nearest page.
    pub fn of(all: &'a [T], size: usize, asked: &str) -> Self {
        let count = all.len().div_ceil(size).max(1);
        let number = asked.parse::<usize>().unwrap_or(1).clamp(1, count);
        Self { items: all.chunks(size).nth(number - 1).unwrap_or_default(), number, count }
    }

    /// Renders links to the first, the last and the neighbouring pages, or nothing if there is one page.
    pub fn links(&self, l: Language, path: &str, params: &[(&str, &str)]) -> Html {
        let to = |number: usize| {
            let number = number.to_string();
            link(l, path, &[params, [("page", number.as_str())].as_slice()].concat())
        };
        let (own, count) = (self.number, self.count);
        html! {
            @if count > 1 {
                nav.pager aria-label=(l.t("Страницы", "Pages")) {
                    @if own > 1 { a href=(to(own - 1)) rel="prev" { (l.t("Назад", "Previous")) } }
                    @for number in 1..=count {
                        @if number == 1 || number == count || number.abs_diff(own) <= 1 {
                            a href=(to(number)) aria-current=[(number == own).then_some("page")] { (number) }
                        } @else if number.abs_diff(own) == 2 { span { "…" } }
                    }
                    @if own < count { a href=(to(own + 1)) rel="next" { (l.t("Вперёд", "Next")) } }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn switching_the_language_keeps_the_other_parameters() {
        let english = in_language(Language::English, "/public/services?q=a%26b");
        assert_eq!(english, "/public/services?q=a%26b&lang=en");
        assert_eq!(in_language(Language::Russian, &english), "/public/services?q=a%26b");
    }

    #[test]
    fn any_page_number_selects_a_page() {
        let all: Vec<u32> = (0..45).collect();
        let first = |asked: &str| Paged::of(&all, 20, asked).items[0];
        assert_eq!(["", "0", "2", "3", "99", "-1"].map(first), [0, 0, 20, 40, 40, 0]);
        let empty = Paged::<u32>::of(&[], 20, "2");
        assert!(empty.items.is_empty() && empty.links(Language::Russian, "/", &[]).into_string().is_empty());
    }

    #[test]
    fn an_extension_is_not_dialled() {
        assert!(telephone("+7 (000) 000-00-01, доб. 12").into_string().contains("\"tel:+70000000001\""));
        assert_eq!(telephone("<нет>").into_string(), "&lt;нет&gt;");
    }
}
