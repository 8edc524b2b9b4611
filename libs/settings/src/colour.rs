//! The colours that settings give to pages, and the check of their contrast.

/// The least contrast of text that WCAG 2 allows at level AA.
const CONTRAST_MIN: f64 = 4.5;
/// The background of pages, `--ground` in `base.css`.
const GROUND: Colour = Colour([0xf3, 0xf6, 0xfa]);

/// A colour in sRGB.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Colour([u8; 3]);

impl Colour {
    /// Parses `#0d4cd3` or `#04d`.
    pub fn parse(text: &str) -> Result<Self, String> {
        let digits = text.trim().strip_prefix('#').unwrap_or_default();
        let digits: String = if digits.len() == 3 {
            digits.chars().flat_map(|digit| [digit; 2]).collect()
        } else {
            digits.into()
        };
        let mut channels = [0; 3];
        hex::decode_to_slice(digits, &mut channels)
            .map_err(|_| "expected a colour such as \"#0d4cd3\"".to_owned())?;
        Ok(Self(channels))
    }

    /// Parses a colour for links and buttons. If it is too light, the error suggests a darker shade.
    pub fn parse_readable(text: &str) -> Result<Self, String> {
        let colour = Self::parse(text)?;
        if colour.contrast() >= CONTRAST_MIN {
            return Ok(colour);
        }
        let mut shades = (1..=100).map(|percent| colour.mixed(0, percent));
        let darker = shades.find(|shade| shade.contrast() >= CONTRAST_MIN).unwrap_or(Self([0; 3]));
        Err(format!(
            "expected a darker colour, such as \"{darker}\": its contrast with the page is {:.1}:1, and text needs {CONTRAST_MIN}:1",
            (colour.contrast() * 10.0).floor() / 10.0
        ))
    }

    /// Returns the relative luminance, as WCAG 2 defines it.
    fn luminance(self) -> f64 {
        let [red, green, blue] = self.0.map(|channel| {
            let share = f64::from(channel) / 255.0;
            if share <= 0.04045 { share / 12.92 } else { ((share + 0.055) / 1.055).powf(2.4) }
        });
        0.2126 * red + 0.7152 * green + 0.0722 * blue
    }

    /// Returns the contrast ratio with the background of pages.
    fn contrast(self) -> f64 {
        let (own, ground) = (self.luminance() + 0.05, GROUND.luminance() + 0.05);
        own.max(ground) / own.min(ground)
    }

    /// Mixes in `percent` of a grey: 0 is black and 255 is white.
    #[must_use]
    pub fn mixed(self, grey: u16, percent: u16) -> Self {
        let mix = |channel: u8| (u16::from(channel) * (100 - percent) + grey * percent) / 100;
        Self(self.0.map(|channel| u8::try_from(mix(channel)).unwrap_or(u8::MAX)))
    }
}

impl std::fmt::Display for Colour {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "#{}", hex::encode(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_light_colour_is_refused_with_a_shade_that_passes() {
        assert_eq!(Colour::parse_readable(" #0D4CD3").unwrap().to_string(), "#0d4cd3");
        assert_eq!(Colour::parse("#04d"), Ok(Colour([0, 0x44, 0xdd])));
        for wrong in ["", "red", "#12345", "#яя", "#000;}body{display:none"] {
            assert!(Colour::parse(wrong).is_err(), "{wrong}");
        }
        for light in ["#ee3f58", "#ffff00", "#ffffff"] {
            let refusal = Colour::parse_readable(light).unwrap_err();
            assert!(Colour::parse_readable(refusal.split('"').nth(1).unwrap()).is_ok(), "{refusal}");
        }
    }
}
