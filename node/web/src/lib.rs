//! Okno's web interface: the server-rendered pages that staff and visitors of a centre use (R-W1).
//!
//! This crate is a client of the public gRPC API and knows nothing else about Okno. Each call carries the
//! session of the person at the browser, and the cluster decides what that person may do. A node serves the
//! pages itself, and an office server can run the same crate in the office's local network.
//!
//! Code map:
//! - `listener`: connections, TLS, and their limits.
//! - `server`, `routing`, `roles`: headers, routes, and who may use them.
//! - `prelude`: the page kit, which every screen imports.
//! - `site`: the browser's address, host name and scheme behind proxies, and the origin check.
//! - `browsers`: the oldest supported browsers.
//! - `assets`: the script, the service worker and the style sheet.
//! - `brand`, `look`: the region's name, emblem and colours, and how the layouts get them.
//! - `visit`: identifies the person or device behind a request.
//! - `error`: displays failed calls.
//! - `forms`: declared forms, posted and stored fields, request ids and secrets.
//! - `ui`: the page layout and its components, in Russian and English.
//! - `live`: a page's WebSocket, which carries live updates and renews the workstation's lease.
//! - `hall`: the queue state shared by all open pages of an office.
//! - `office`: the status that an office server reports to its pages.
//! - `service_search`: the search of services, their life situations, and icons.
//! - `screens`: one module per screen.
//!
//! Invariants:
//! - User input is always treated as text. `maud` escapes it, and it has no other path into a page.
//! - A form carries the request id of its action, so a second click, a second tab or a retry performs the
//!   action only once.
//! - Pages work without JavaScript. With it, they fail over to another node when theirs dies.

mod alive;
mod assets;
mod brand;
mod browsers;
mod error;
mod forms;
mod hall;
mod listener;
mod live;
mod look;
mod manual;
mod office;
mod prelude;
mod roles;
mod routing;
mod screens;
mod server;
mod service_search;
mod site;
mod tls;
mod ui;
mod visit;

pub use brand::{Brand, Emblem};
pub use listener::{Limits, Listening, listen};
pub use office::{OfficeClock, OfficeStatus};
pub use okno_data_kinds::gar::Register as AddressRegister;
pub use screens::board::voice::{check_voice, recorded_words};
pub use server::{Remote, Settings, serve};
pub use tls::TlsFiles;

/// Returns axum's description of the screens' routes, from which tests learn the paths and their methods.
pub fn describe_routes() -> String {
    format!("{:?}", screens::routes().into_router())
}
