//! Okno's pages: what people at a centre see and touch, rendered on the server (R-W1).
//!
//! This crate is a client of the public contract and knows nothing else of Okno: each call carries the session of whoever sits at
//! the browser, and the cluster decides what that person may do. A node serves the pages itself; the same crate can run in an
//! office's own network.
//!
//! Code map
//! - `server` listener, TLS, headers, routes · `assets` the script, the worker and the style
//! - `visit` who is at the browser · `trouble` how a call without a result is shown · `forms` ids and fields of forms
//! - `ui` the frame of a page and its parts, in both languages
//! - `live` the open connection of a page: what changes on it, and the workstation's lease · `hall` what pages of an office share
//! - `office` what the program of an office's machine tells its pages
//! - `screens` one module per screen
//!
//! Rules
//! - Whatever people type is text: `maud` escapes it, and there is no other way into a page.
//! - A form carries the request id of what it does, so that a second click, a second tab or a repeated request does it once.
//! - Pages work without the script as well; with it, they go on at another node when theirs dies.

mod assets;
mod forms;
mod hall;
mod live;
mod office;
mod screens;
mod server;
mod tls;
mod trouble;
mod ui;
mod visit;

pub use office::OfficeNews;
pub use server::{Remote, Settings, listen, serve};
pub use tls::TlsFiles;
