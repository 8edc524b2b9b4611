//! Line icons for life situations and for the kiosk's buttons, drawn on a grid of 24 by 24.

use maud::{Html, html};

/// Renders the icon of a life situation's code, or one of `apply`, `collect`, `status`, `question`, `booking`,
/// `rate`, `place`, `eye`, `phone` and `search`. It is decorative, has the class `icon`, and takes the colour and size of the text.
pub fn icon(name: &str) -> Html {
    html! {
        svg.icon viewBox="0 0 24 24" width="1.5em" height="1.5em" fill="none" stroke="currentColor" stroke-width="1.6"
            stroke-linecap="round" stroke-linejoin="round" aria-hidden="true" {
            path d=(outline(name)) {}
        }
    }
}

fn outline(name: &str) -> &'static str {
    match name {
        "documents" => "M5 2h12a2 2 0 0 1 2 2v16a2 2 0 0 1-2 2H5zM9 10a3 3 0 1 0 6 0a3 3 0 1 0-6 0M9 17h6",
        "moving" | "place" => {
            "M12 22s7-7 7-13a7 7 0 0 0-14 0c0 6 7 13 7 13zM9.5 9a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0"
        }
        "family" => {
            "M5 6a3 3 0 1 0 6 0a3 3 0 1 0-6 0M3 21v-4a5 5 0 0 1 10 0v4M16 12a2 2 0 1 0 4 0a2 2 0 1 0-4 0M15 21v-1a3 3 0 0 1 6 0v1"
        }
        "benefits" => "M3 7h18v13H3zM3 7l13-4 1 4M21 11h-5v5h5",
        "property" => "M2 12l10-9 10 9M5 10v11h14V10M10 21v-6h4v6",
        "land" => "M2 21h20M7 21V3h3v18M2 7h20L10 3M18 7v5M16 12h4v4h-4z",
        "transport" => "M3 17v-5l3-7h12l3 7v5zM3 11h18M5 17v3h3v-3M16 17v3h3v-3M6 14h2M16 14h2",
        "pension" => {
            "M9 4a2 2 0 1 0 4 0a2 2 0 1 0-4 0M10 9l-2 6 3 3v4M8 15l-2 7M10 9l3 4h3M16 13a1.5 1.5 0 0 1 3 0v9"
        }
        "health" => "M9 3h6v6h6v6h-6v6H9v-6H3V9h6z",
        "work" => "M3 8h18v12H3zM9 8V4h6v4M3 13h18M12 12v3",
        "money" => "M9 21V3h5a4.5 4.5 0 0 1 0 9H6M6 16h8",
        "business" => "M2 10l3-6h14l3 6zM4 10v11h16V10M7 21v-7h4v7M14 14h3v3h-3z",
        "certificates" => "M5 2h9l5 5v15H5zM14 2v5h5M8 12h8M8 15h8M8 18h5",
        "portal" => "M3 4h18v12H3zM8 21h8M12 16v5M9 10l2 2 4-4",
        "nature" => "M12 2l5 7h-3l6 8H4l6-8H7zM12 17v5",
        "loss" => "M9 12h6v9H9zM6 21h12M12 2c-3 4-2 7 0 7s3-3 0-7z",
        "apply" => "M13 22H5V2h14v8M8 7h8M8 11h5M18 14v8M14 18h8",
        "collect" => "M3 14v7h18v-7M12 3v13M7 11l5 5 5-5",
        "status" => "M2 12a10 10 0 1 0 20 0a10 10 0 1 0-20 0M12 6v6l4 3",
        "question" => "M2 12a10 10 0 1 0 20 0a10 10 0 1 0-20 0M9 9a3 3 0 1 1 4 2.8c-1 .4-1 1-1 2.2M12 17v.5",
        "booking" => "M3 5h18v16H3zM3 10h18M8 2v5M16 2v5M9 15l2 2 4-4",
        "rate" => "M12 2l3 7 7 .5-5.5 5 2 7.5-6.5-4-6.5 4 2-7.5L2 9.5 9 9z",
        "eye" => "M2 12q10-14 20 0-10 14-20 0zM9 12a3 3 0 1 0 6 0a3 3 0 1 0-6 0",
        "phone" => "M7 3h10v18H7zM11 18h2",
        "search" => "M3 10a7 7 0 1 0 14 0a7 7 0 1 0-14 0M15 15l7 7",
        _ => "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_search::SITUATIONS;
    use std::collections::BTreeSet;

    #[test]
    fn every_life_situation_has_its_own_icon() {
        let outlines: BTreeSet<_> = SITUATIONS.iter().map(|situation| outline(situation.code)).collect();
        assert_eq!(outlines.len(), SITUATIONS.len());
    }
}
