//! The settings of the browser pages. Nodes and office servers both serve pages.

pub mod esia;
pub mod settings;
pub mod site;

use self::settings::WebSection;
use okno_infra::tls::Finding;

/// Checks the files that the settings of ESIA name.
pub fn check_esia(web: &WebSection) -> impl Iterator<Item = Finding> {
    esia::certificates(&web.esia).err().into_iter().chain(esia::proxy(&web.esia).err()).map(Finding::fault)
}
