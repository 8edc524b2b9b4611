//! The page kit. `docs/contributor/adding.md` shows a whole page.

pub(crate) use crate::{
    error::{PageError, PageResult, optional},
    forms::{self, Fields, Posted},
    roles::*,
    routing::{Pages, get, get_post, post},
    screens::{lists::every, url_with},
    ui::{
        Language, labels, page,
        parts::{Field, action_form, choice, empty_message, field, flag, note, request, text_area},
        table::{Column, columns},
        tag::Tag,
        time,
    },
    visit::{SignedIn, Visit},
};
pub(crate) use axum::{
    Form,
    extract::{Path, Query},
    response::{IntoResponse, Redirect, Response},
};
pub(crate) use maud::{Html, html};
pub(crate) use okno_client::{reason, v1};
pub(crate) use serde::Deserialize;
