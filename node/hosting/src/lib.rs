//! Configures the web server from the `[web]` settings, for nodes and office servers. This crate keeps the API from
//! importing the pages, so that a change to a page does not recompile it.

use okno_api::web::{check_esia, settings::WebSection, site::SiteSection};
use okno_infra::tls::Finding;
use okno_pki::{Role, diagnostics, now};
use okno_settings::Colour;
use okno_web::Brand;
use std::path::{Path, PathBuf};

/// Checks the files that the settings name, before the server starts.
pub fn check_files(web: &WebSection) -> Vec<Finding> {
    let voice = server_settings(web).board_voice.and_then(|folder| {
        let text = format!("web.board_voice: {} {}", folder.display(), okno_web::check_voice(&folder)?);
        Some(Finding { fault: false, text })
    });
    let emblem = brand(&web.site).emblem.and_then(|file| {
        let detail = okno_web::Emblem::read(&file).err()?;
        Some(Finding::fault(format!("web.site.emblem: {}: {detail}", file.display())))
    });
    check_certificates(web).into_iter().chain(voice).chain(emblem).collect()
}

/// Checks the certificate files that the settings name.
pub fn check_certificates(web: &WebSection) -> Vec<Finding> {
    check_esia(web).chain(check_certificate(web)).collect()
}

fn check_certificate(web: &WebSection) -> Vec<Finding> {
    let Some(files) = server_settings(web).tls else { return Vec::new() };
    let chain = match files.chain() {
        Ok(chain) => chain,
        Err(detail) => return vec![Finding::fault(format!("web.certificate: {detail}"))],
    };
    let remarks = |hosts: &[String]| diagnostics(&chain, Role::Server { hosts }, now());
    let found = remarks(&[]);
    // `addresses` lists all nodes, so the certificate needs to match only one of them.
    let hosts: Vec<String> = web.hosts().map(str::to_owned).collect();
    let own = hosts.iter().any(|host| remarks(std::slice::from_ref(host)).len() == found.len());
    let found = if own { found } else { remarks(&hosts) };
    found
        .into_iter()
        .map(|remark| Finding::from_remark("web.certificate", &web.certificate, remark))
        .collect()
}

/// Converts the `[web]` section to the web server's settings.
pub fn server_settings(web: &WebSection) -> okno_web::Settings {
    let files = || okno_web::TlsFiles { certificate: web.certificate.clone(), key: web.key.clone() };
    okno_web::Settings {
        addresses: web.addresses.clone(),
        domain: web.domain.clone(),
        public_address: web.public_address.clone(),
        proxies: web.proxy_addresses(),
        accept_unacknowledged: web.accept_unacknowledged,
        correct_whole_batch: web.correct_whole_batch,
        esia: web.esia.is_enabled(),
        address_register: (!web.address_register.as_os_str().is_empty())
            .then(|| okno_web::AddressRegister::at(Some(web.address_register.clone())).into()),
        board_voice: (!web.board_voice.as_os_str().is_empty()).then(|| web.board_voice.clone()),
        manual: Some(web.manual.clone()).filter(|own| !own.as_os_str().is_empty()).or_else(packaged_manual),
        brand: brand(&web.site),
        office: None,
        public: false,
        limits: okno_web::Limits {
            connections_max: web.connections_max,
            per_address_max: web.connections_per_address_max,
        },
        tls: (!web.certificate.as_os_str().is_empty()).then(files),
    }
}

/// Each package has the name of its main program.
fn packaged_manual() -> Option<PathBuf> {
    Some(Path::new("/usr/share").join(std::env::current_exe().ok()?.file_name()?).join("manual"))
}

/// Returns the settings of the public listener. Its pages know no other node and set cookies for their own host
/// only, because applicants cannot reach the staff's addresses.
pub fn public_settings(web: &WebSection) -> okno_web::Settings {
    okno_web::Settings {
        addresses: [web.public_address.clone()].into_iter().filter(|address| !address.is_empty()).collect(),
        domain: String::new(),
        public: true,
        limits: okno_web::Limits {
            connections_max: web.public_connections_max,
            per_address_max: web.public_connections_per_address_max,
        },
        ..server_settings(web)
    }
}

fn brand(site: &SiteSection) -> Brand {
    Brand {
        name: site.name.trim().to_owned(),
        name_en: site.name_en.trim().to_owned(),
        tagline: site.tagline.trim().to_owned(),
        emblem: (!site.emblem.as_os_str().is_empty()).then(|| site.emblem.clone()),
        colour: Colour::parse(&site.colour).ok(),
        accent: Colour::parse(&site.accent).ok(),
        phone: site.phone.trim().to_owned(),
        email: site.email.trim().to_owned(),
        address: site.address.trim().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use okno_domain::queue::spoken;
    use std::collections::BTreeSet;

    #[test]
    fn boards_have_a_recording_of_every_announced_word() {
        let recorded: BTreeSet<&str> = okno_web::recorded_words().collect();
        let letters = ('А'..='Я').chain(['Ё']).chain('A'..='Z').cycle();
        for (number, letter) in (0..1_000).zip(letters) {
            let call = spoken::call(&format!("{letter}{number:03}"), "1").to_lowercase();
            for word in call.split([' ', ',']).filter(|word| !word.is_empty()) {
                assert!(recorded.contains(word), "scripts/board-voice.sh lacks {word:?}");
            }
        }
    }
}
