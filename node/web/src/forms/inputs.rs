//! A form that declares its fields once, for rendering, reading, keeping what was typed, and placing errors.

use crate::prelude::*;
use okno_client::Call;

/// Declares the inputs of a struct's fields, in the order of the page. An input is posted under its field's name.
macro_rules! inputs {
    ($l:expr, $Struct:ty { $($name:ident: $input:expr),+ $(,)? }) => {
        Inputs::<$Struct> { l: $l, all: vec![$((stringify!($name), $input, |own| &mut own.$name)),+] }
    };
}
pub(crate) use inputs;

/// A field's value as the texts that a form shows and posts.
pub trait Value {
    fn texts(&self) -> Vec<String>;
    /// Returns `None` if the texts are no such value.
    fn read(&mut self, texts: Vec<String>) -> Option<()>;
}

macro_rules! values {
    ($($Type:ty),+) => { $(impl Value for $Type {
        fn texts(&self) -> Vec<String> {
            Vec::from_iter((*self != Self::default()).then(|| self.to_string()))
        }

        fn read(&mut self, texts: Vec<String>) -> Option<()> {
            *self = texts.first().map_or(Some(Self::default()), |text| text.parse().ok())?;
            Some(())
        }
    })+ };
}
values!(String, bool, i32, u32);

impl Value for Option<u32> {
    fn texts(&self) -> Vec<String> {
        self.iter().map(u32::to_string).collect()
    }

    fn read(&mut self, texts: Vec<String>) -> Option<()> {
        *self = texts.first().map(|text| text.parse()).transpose().ok()?;
        Some(())
    }
}

impl Value for Vec<String> {
    fn texts(&self) -> Vec<String> {
        self.clone()
    }

    fn read(&mut self, texts: Vec<String>) -> Option<()> {
        *self = texts;
        Some(())
    }
}

/// The values that an input offers, with their labels.
pub type Options = Vec<(String, String)>;

#[derive(PartialEq, Eq)]
pub enum Control {
    Line,
    Digits,
    /// An ISO 8601 date, which is shown and read as people write it.
    Day,
    /// Such dates between commas.
    Days,
    Rows(u8),
    Flag,
    One(Options),
    Many(Options),
}

impl Control {
    pub fn label(self, russian: &'static str, english: &'static str) -> Input {
        Input { control: self, label: (russian, english), hint: ("", ""), required: false, shown: true }
    }
}

pub struct Input {
    control: Control,
    label: (&'static str, &'static str),
    hint: (&'static str, &'static str),
    required: bool,
    shown: bool,
}

impl Input {
    pub fn hint(self, russian: &'static str, english: &'static str) -> Self {
        Self { hint: (russian, english), ..self }
    }

    pub fn required(self) -> Self {
        Self { required: true, ..self }
    }

    /// Leaves the input out of the page, and its field as it is, unless the condition holds.
    pub fn only_if(self, shown: bool) -> Self {
        Self { shown, ..self }
    }

    fn render(&self, l: Language, name: &str, texts: &[String]) -> Html {
        let (label, hint) = (l.t(self.label.0, self.label.1), l.t(self.hint.0, self.hint.1));
        let value = &texts.concat();
        let line = Field { name, label, value, hint, required: self.required, ..Field::default() };
        match &self.control {
            Control::Line => field(line),
            Control::Digits => field(Field { digits: true, ..line }),
            Control::Day | Control::Days => field(Field {
                value: &Vec::from_iter(texts.iter().map(|day| time::day(day))).join(", "),
                ..line
            }),
            Control::One(all) => {
                choice(name, label, value, all.iter().map(|(own, words)| (&**own, &**words)))
            }
            Control::Rows(rows) => html! { div.field {
                label for=(name) { (label) }
                textarea id=(name) name=(name) autocomplete="off" rows=(rows) required[self.required] { (value) }
                @if !hint.is_empty() { small { (hint) } }
            } },
            Control::Flag => html! { div.field {
                label.one { input id=(name) type="checkbox" name=(name) value="true" checked[!value.is_empty()]; (label) }
            } },
            // A value that is no longer offered stays, so that saving does not drop it unnoticed.
            Control::Many(all) => html! { fieldset {
                legend { (label) } small { (hint) }
                @let gone = texts.iter().filter(|text| all.iter().all(|(own, _)| own != *text));
                div.boxes { @for (own, words) in all.iter().map(|(own, words)| (own, words)).chain(gone.map(|own| (own, own))) {
                    label { input type="checkbox" name=(name) value=(own) checked[texts.contains(own)]; (words) }
                } }
            } },
        }
    }

    /// Stores what was posted, or says what is wrong with it.
    fn read(&self, l: Language, mut typed: Vec<&str>, value: &mut dyn Value) -> Result<(), &'static str> {
        if self.control == Control::Days {
            typed = typed.into_iter().flat_map(|all| all.split([',', ';'])).map(str::trim).collect();
        }
        typed.retain(|text| !text.is_empty());
        if self.required && typed.is_empty() {
            return Err(l.t("Заполните это поле", "Fill in this field"));
        }
        let text = |text: &str| match self.control {
            Control::Day | Control::Days => okno_text::date(text).map(|day| day.to_string()),
            _ => Some(text.replace("\r\n", "\n")),
        };
        let texts = typed.into_iter().map(text).collect::<Option<_>>();
        let texts = texts.ok_or(l.t("Здесь ожидается дата: ДД.ММ.ГГГГ", "This needs a date: DD.MM.YYYY"))?;
        value.read(texts).ok_or(l.t("Нужно целое число", "This needs a whole number"))
    }
}

type Place<T> = fn(&mut T) -> &mut dyn Value;

/// See [`inputs!`].
pub struct Inputs<T> {
    pub l: Language,
    pub all: Vec<(&'static str, Input, Place<T>)>,
}

impl<T: Default + PartialEq> Inputs<T> {
    fn shown(&self) -> impl Iterator<Item = &(&'static str, Input, Place<T>)> {
        self.all.iter().filter(|(_, input, _)| input.shown)
    }

    fn render_under(&self, prefix: &str, mut values: T) -> Html {
        html! { @for (name, input, place) in self.shown() {
            (input.render(self.l, &format!("{prefix}{name}"), &place(&mut values).texts()))
        } }
    }

    fn read_under(&self, prefix: &str, posted: &Posted, mut values: T) -> PageResult<T> {
        let mut error =
            PageError::new(self.l, self.l.t("Проверьте отмеченные поля", "Check the marked fields"));
        for (name, input, place) in self.shown() {
            let name = format!("{prefix}{name}");
            if let Err(text) = input.read(self.l, posted.all(&name).collect(), place(&mut values)) {
                error = error.with_field(&name, text);
            }
        }
        if error.fields.is_empty() { Ok(values) } else { Err(error) }
    }

    pub fn render(&self, values: T) -> Html {
        self.render_under("", values)
    }

    /// Renders the whole form, with `rest` after the inputs. The script keeps what is typed in it over a reload.
    pub fn form(&self, action: &str, values: T, rest: Html) -> Html {
        html! { form method="post" action=(action) data-keep { (request()) (self.render(values)) (rest) } }
    }

    /// Returns `values` with the posted fields.
    pub fn read(&self, posted: &Posted, values: T) -> PageResult<T> {
        self.read_under("", posted, values)
    }

    /// Renders a row of inputs for each item of a list, and some empty ones.
    pub fn render_rows(&self, list: &str, mut items: Vec<T>, spare: usize) -> Html {
        items.resize_with(items.len() + spare, T::default);
        html! { @for (n, item) in items.into_iter().enumerate() { div.row { (self.render_under(&format!("{list}.{n}."), item)) } } }
    }

    /// Reads the rows that are not empty. Such a row must be whole.
    pub fn read_rows(&self, list: &str, posted: &Posted) -> PageResult<Vec<T>> {
        let mut items = Vec::new();
        for prefix in (0..).map(|n| format!("{list}.{n}.")) {
            let names = Vec::from_iter(self.shown().map(|(name, ..)| format!("{prefix}{name}")));
            if !names.iter().any(|name| posted.has(name)) {
                break;
            }
            let item = self.read_under(&prefix, posted, T::default())?;
            match names.iter().find(|name| !posted.is_set(name)) {
                None => items.push(item),
                Some(_) if item == T::default() => {}
                Some(name) => {
                    let text = self
                        .l
                        .t("Заполните это поле или очистите строку", "Fill in this field, or clear the row");
                    return Err(PageError::new(self.l, "").with_field(name, text));
                }
            }
        }
        Ok(items)
    }
}

impl<T: Call + Default + PartialEq> Inputs<T> {
    /// Sends the request with the posted fields and the form's id. The refusal of a field is shown beside it.
    pub async fn send(self, signed: &SignedIn, posted: &Posted, request: T) -> PageResult<T::Response> {
        let mut request = self.read(posted, request)?;
        if let Some(meta) = request.request_meta() {
            *meta = posted.meta().unwrap_or_default();
        }
        signed.call(request).await.map_err(PageError::placed)
    }
}
