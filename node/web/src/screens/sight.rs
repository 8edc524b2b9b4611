//! The version of visitors' pages for people with poor sight (ГОСТ Р 52872): the size and spacing of text, colour
//! schemes, and hiding images. The choice is kept in a cookie, which only the style sheet of [`crate::look`] reads.

use super::sign_in::local_path;
use crate::{prelude::*, ui::site, visit};
use http::HeaderMap;

pub const PATH: &str = "/public/sight";

/// One choice: its Russian and English labels, and its style rules.
type Choice = (&'static str, &'static str, &'static str);

struct Question {
    field: &'static str,
    russian: &'static str,
    english: &'static str,
    choices: &'static [Choice],
}

/// Cookies hold positions in these lists, so a new choice goes at the end.
const QUESTIONS: [Question; 4] = [
    Question {
        field: "size",
        russian: "Размер шрифта",
        english: "Text size",
        choices: &[
            ("Обычный", "Usual", ""),
            ("Крупный", "Large", ":root[data-site]{font-size:150%}"),
            ("Очень крупный", "Very large", ":root[data-site]{font-size:200%}"),
        ],
    },
    Question {
        field: "scheme",
        russian: "Цвета",
        english: "Colours",
        choices: &[
            ("Обычные", "Usual", ""),
            ("Чёрным по белому", "Black on white", ".site{--pen:#000;--paper:#fff}"),
            ("Белым по чёрному", "White on black", ".site{--pen:#fff;--paper:#000;color-scheme:dark}"),
            ("Тёмно-синим по голубому", "Navy on light blue", ".site{--pen:#063462;--paper:#9dd1ff}"),
        ],
    },
    Question {
        field: "spacing",
        russian: "Интервалы между буквами и строками",
        english: "Spacing of letters and lines",
        choices: &[
            ("Обычные", "Usual", ""),
            (
                "Увеличенные",
                "Wide",
                ".site,.site *{letter-spacing:.12em!important;word-spacing:.16em;line-height:1.7!important}",
            ),
        ],
    },
    Question {
        field: "images",
        russian: "Изображения",
        english: "Images",
        choices: &[
            ("Показывать", "Show", ""),
            ("Скрыть", "Hide", ".site :is(img,.icon){display:none!important}"),
        ],
    },
];
/// The positions of the text size, the colour scheme and the spacing among the questions.
const SIZE: usize = 0;
const SCHEME: usize = 1;
const SPACING: usize = 2;

/// The position of the chosen answer to each question.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sight([usize; 4]);

impl Sight {
    /// What the form suggests at first: large black text on white.
    const SUGGESTED: Self = Self([1, 1, 0, 0]);

    /// Returns the browser's choice, or `None` if it uses the usual version.
    pub fn of(headers: &HeaderMap) -> Option<Self> {
        Self::parse(visit::cookie(headers, visit::SIGHT)?)
    }

    fn parse(text: &str) -> Option<Self> {
        let chosen: Vec<usize> = text.splitn(5, '.').map(|one| one.parse().ok()).collect::<Option<_>>()?;
        let chosen: [usize; 4] = chosen.try_into().ok()?;
        QUESTIONS.iter().zip(chosen).all(|(question, at)| at < question.choices.len()).then_some(Self(chosen))
    }

    pub fn style(self) -> String {
        let scheme = if self.0[SCHEME] == 0 { "" } else { include_str!("../../assets/style/schemes.css") };
        let is_large = self.0[SIZE] > 0 || self.0[SPACING] > 0;
        let large = if is_large { include_str!("../../assets/style/large.css") } else { "" };
        QUESTIONS
            .iter()
            .zip(self.0)
            .map(|(question, at)| question.choices[at].2)
            .chain([large, scheme])
            .collect()
    }
}

pub fn routes() -> Pages {
    Pages::new().route(PATH, ANYONE, get_post(show, choose))
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct SightForm {
    /// The page to return to.
    to: String,
    lang: String,
    size: String,
    scheme: String,
    spacing: String,
    images: String,
    /// Any text if the reader returns to the usual version.
    usual: String,
}

impl SightForm {
    fn way_back(&self) -> &str {
        Some(local_path(&self.to)).filter(|path| *path != "/").unwrap_or("/public")
    }
}

async fn show(headers: HeaderMap, Query(query): Query<SightForm>) -> Html {
    let l = if query.lang == "en" { Language::English } else { Language::Russian };
    let chosen = Sight::of(&headers).unwrap_or(Sight::SUGGESTED);
    let title = l.t("Версия для слабовидящих", "Low vision settings");
    let content = html! {
        h1 { (title) }
        p.lead { (l.t("Выберите, как вам удобнее читать. Настройки сохранятся в этом браузере.", "Choose how you prefer to read. This browser will remember it.")) }
        // The target makes the browser load the next page whole, with its style sheet.
        form method="post" action=(PATH) target="_self" {
            input type="hidden" name="to" value=(query.way_back());
            @for (question, chosen) in QUESTIONS.iter().zip(chosen.0) {
                fieldset.options {
                    legend { (l.t(question.russian, question.english)) }
                    @for (at, choice) in question.choices.iter().enumerate() {
                        label { input type="radio" name=(question.field) value=(at) checked[at == chosen]; (l.t(choice.0, choice.1)) }
                    }
                }
            }
            div.more {
                button { (l.t("Применить", "Apply")) }
                button.second name="usual" value="yes" { (l.t("Вернуть обычную версию", "Return to the usual version")) }
            }
        }
    };
    site::page(l, title, "applicant", content)
}

async fn choose(visit: Visit, Form(form): Form<SightForm>) -> Response {
    let chosen = Sight::parse(&format!("{}.{}.{}.{}", form.size, form.scheme, form.spacing, form.images));
    let cookie =
        chosen.filter(|_| form.usual.is_empty()).map(|sight| sight.0.map(|at| at.to_string()).join("."));
    let mut response = Redirect::to(form.way_back()).into_response();
    visit.set_sight_cookie(&mut response, &cookie.unwrap_or_default());
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_choices_reach_the_style_sheet() {
        let style = Sight::parse("2.2.0.1").unwrap().style();
        assert!(
            style.contains("font-size:200%")
                && style.contains("--paper:#000")
                && style.contains("var(--pen)")
        );
        assert_eq!(Sight::parse("0.0.0.0").unwrap().style(), "");
        for wrong in ["", "1.1.0", "1.1.0.0.0", "3.0.0.0", "1.1.0.}body{"] {
            assert_eq!(Sight::parse(wrong), None, "{wrong}");
        }
    }
}
