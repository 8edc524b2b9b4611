//! The fields of a request, as the browser sent them.

use axum::{
    Form,
    extract::{FromRequest, Request, rejection::FormRejection},
};
use okno_client::v1;
use serde::Deserialize;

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

    pub fn number<T: std::str::FromStr + Default>(&self, name: &str) -> T {
        self.get(name).parse().unwrap_or_default()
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

impl<S: Send + Sync> FromRequest<S> for Posted {
    type Rejection = FormRejection;

    async fn from_request(request: Request, state: &S) -> Result<Self, FormRejection> {
        Ok(Form::from_request(request, state).await?.0)
    }
}
