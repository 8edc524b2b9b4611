//! A client for the pages that runs no scripts. It checks content at a fraction of a browser's cost.
//!
//! A [`Session`] sends requests, a [`Page`] is a parsed response with its [`Form`]s, and a [`Tab`] has the verbs of
//! [`crate::browser::Browser`].

mod accessibility;
mod form;
mod page;
mod session;
mod tab;

pub use form::{Control, Form};
pub use page::{Page, text_of};
pub use session::{Request, Session};
pub use tab::Tab;
