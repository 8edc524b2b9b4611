//! The fields of a request, as the browser sent them.

use crate::{
    error::{PageError, PageResult},
    ui::Language,
};
use axum::{
    Form,
    extract::{FromRequest, Request, rejection::FormRejection},
};
use okno_client::v1;
use serde::Deserialize;
use std::str::FromStr;

/// The names and values of a posted form or of a query, in form order. A name may occur more than once.
#[derive(Debug, Clone, Deserialize, Default)]
#[serde(transparent)]
pub struct Posted(pub Vec<(String, String)>);

impl Posted {
    /// Returns a field's values, trimmed.
    pub fn all<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(own, _)| own == name).map(|(_, value)| value.trim())
    }

    /// Returns a field's first value, or an empty string if the field is missing.
    pub fn get(&self, name: &str) -> &str {
        self.all(name).next().unwrap_or_default()
    }

    /// Like [`Self::get`], for a field of a request.
    pub fn text(&self, name: &str) -> String {
        self.get(name).to_owned()
    }

    /// Returns the values of a group of checkboxes.
    pub fn texts(&self, name: &str) -> Vec<String> {
        self.all(name).filter(|value| !value.is_empty()).map(str::to_owned).collect()
    }

    /// Returns a text of several lines, without the carriage returns that browsers add.
    pub fn lines(&self, name: &str) -> String {
        self.get(name).replace("\r\n", "\n")
    }

    /// Like [`Self::lines`], but refuses an empty field.
    pub fn required(&self, l: Language, name: &str) -> PageResult<String> {
        if !self.is_set(name) {
            return Err(wrong(l, name, l.t("Заполните это поле", "Fill in this field")));
        }
        Ok(self.lines(name))
    }

    /// Returns a number that the page itself has put into the form, or zero. For a typed one, use [`Self::typed_number`].
    pub fn number<T: FromStr + Default>(&self, name: &str) -> T {
        self.get(name).parse().unwrap_or_default()
    }

    /// Returns a whole number, or `None` if the field is empty. Refuses any other text.
    pub fn typed_number<T: FromStr>(&self, l: Language, name: &str) -> PageResult<Option<T>> {
        let number = self.is_set(name).then(|| self.get(name).parse()).transpose();
        number.map_err(|_| wrong(l, name, l.t("Нужно целое число", "Enter a whole number")))
    }

    /// Returns a typed date in ISO 8601, or an empty string if the field is empty. Refuses any other text.
    pub fn day(&self, l: Language, name: &str) -> PageResult<String> {
        if self.is_set(name) { iso_date(l, name, self.get(name)) } else { Ok(String::new()) }
    }

    /// Like [`Self::day`], for dates between commas or semicolons.
    pub fn days(&self, l: Language, name: &str) -> PageResult<Vec<String>> {
        let typed = self.all(name).flat_map(|all| all.split([',', ';'])).map(str::trim);
        typed.filter(|text| !text.is_empty()).map(|text| iso_date(l, name, text)).collect()
    }

    /// Returns true if a field was sent, even an empty one.
    pub fn has(&self, name: &str) -> bool {
        self.all(name).next().is_some()
    }

    /// Returns true if a field is not empty, such as a ticked checkbox or a given confirmation.
    pub fn is_set(&self, name: &str) -> bool {
        !self.get(name).is_empty()
    }

    /// Returns the request metadata for the form's first call.
    pub fn meta(&self) -> Option<v1::RequestMeta> {
        super::meta(self.get("request"), 0)
    }
}

fn iso_date(l: Language, name: &str, text: &str) -> PageResult<String> {
    let date = okno_application::typed::short_date(text).map(|date| date.to_string());
    date.ok_or_else(|| wrong(l, name, l.t("Здесь ожидается дата: ДД.ММ.ГГГГ", "Enter a date: DD.MM.YYYY")))
}

fn wrong(l: Language, name: &str, text: &str) -> PageError {
    PageError::new(l, l.t("Проверьте отмеченные поля", "Check the marked fields")).with_field(name, text)
}

impl<S: Send + Sync> FromRequest<S> for Posted {
    type Rejection = FormRejection;

    async fn from_request(request: Request, state: &S) -> Result<Self, FormRejection> {
        Ok(Form::from_request(request, state).await?.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_values_are_read_or_refused_beside_their_field() {
        let l = Language::English;
        let fields =
            [("day", " 1.2.2027 "), ("days", "1.2.2027; 2027-03-04,"), ("count", "7"), ("bad", "31.2.2027")];
        let form = Posted(fields.map(|(name, text)| (name.to_owned(), text.to_owned())).into());
        assert_eq!(form.day(l, "day").unwrap(), "2027-02-01");
        assert_eq!(form.days(l, "days").unwrap(), ["2027-02-01", "2027-03-04"]);
        assert_eq!(form.typed_number(l, "count"), Ok(Some(7)));
        assert_eq!(form.typed_number::<u32>(l, "absent"), Ok(None));
        assert_eq!(form.day(l, "absent").unwrap(), "");
        for error in
            [form.day(l, "bad").err(), form.days(l, "bad").err(), form.typed_number::<u32>(l, "bad").err()]
        {
            assert!(error.unwrap().fields.contains_key("bad"));
        }
        assert!(form.required(l, "absent").unwrap_err().fields.contains_key("absent"));
    }
}
