//! The section `[web.site]`: how the region presents itself on the pages.

use okno_settings::{Colour, InvalidSetting, section};
use std::path::PathBuf;

/// The maximum length of each text, in characters. Longer ones would not fit a phone's header or footer.
const NAME_CHARS_MAX: usize = 80;
const TEXT_CHARS_MAX: usize = 200;

section! {
    /// The region's name, emblem, colours and contacts on the pages (docs/administrator/site.md). Give every node
    /// and office server the same values.
    pub struct SiteSection {
        /// The name in the header and footer, of at most 80 characters. If empty, visitors see a general one.
        name: String = String::new();
        /// The name on English pages. If empty, `name` is used.
        name_en: String = String::new();
        /// A line below the name on Russian pages, of at most 80 characters.
        tagline: String = String::new();
        /// A PNG or SVG file of at most 20 KiB, which is read at the start. An SVG file must have no scripts and
        /// refer to no other file.
        emblem: PathBuf = PathBuf::new();
        /// The colour of links and buttons, e.g. "#0d4cd3". It needs a contrast of 4.5:1 with the page. If empty, it
        /// is blue.
        colour: String = String::new();
        /// The colour of the stripe above the header. It carries no text, so it may be light. If empty, `colour` is
        /// used.
        accent: String = String::new();
        /// The telephone number of the region's help line.
        phone: String = String::new();
        /// The e-mail address for visitors' questions.
        email: String = String::new();
        /// The postal address in the footer.
        address: String = String::new();
    }
    check = sound;
}

fn sound(site: &SiteSection) -> Result<(), InvalidSetting> {
    for (key, text, most) in [
        ("name", &site.name, NAME_CHARS_MAX),
        ("name_en", &site.name_en, NAME_CHARS_MAX),
        ("tagline", &site.tagline, NAME_CHARS_MAX),
        ("phone", &site.phone, NAME_CHARS_MAX),
        ("email", &site.email, NAME_CHARS_MAX),
        ("address", &site.address, TEXT_CHARS_MAX),
    ] {
        if text.chars().count() > most || text.contains(char::is_control) {
            return Err(InvalidSetting::new(key, format!("expected one line of at most {most} characters")));
        }
    }
    let email = site.email.trim();
    if !email.is_empty() && (!email.contains('@') || email.contains([' ', '?', ',', ':'])) {
        return Err(InvalidSetting::new("email", "expected one address, such as \"help@mfc.example\""));
    }
    if !site.colour.is_empty() {
        Colour::parse_readable(&site.colour).map_err(|detail| InvalidSetting::new("colour", detail))?;
    }
    if !site.accent.is_empty() {
        Colour::parse(&site.accent).map_err(|detail| InvalidSetting::new("accent", detail))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_site_setting_is_refused_by_its_key() {
        let none = SiteSection::default;
        assert_eq!(sound(&SiteSection { accent: "#ffff00".into(), ..none() }), Ok(()));
        for (site, key) in [
            (SiteSection { colour: "#ffff00".into(), ..none() }, "colour"),
            (SiteSection { accent: "gold".into(), ..none() }, "accent"),
            (SiteSection { name: "я".repeat(81), ..none() }, "name"),
            (SiteSection { email: "нет".into(), ..none() }, "email"),
        ] {
            assert_eq!(sound(&site).unwrap_err().key, key);
        }
    }
}
