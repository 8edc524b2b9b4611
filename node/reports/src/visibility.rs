//! Visibility: which facts a caller may see in reports. Also parses the file that grants a partner
//! organisation access.

use crate::{
    definition::OneOrMany,
    dimension::{Base, Dimension, Filter},
    error::{expect_code, from_toml, invalid_file},
};
use okno_domain::{catalogue::Catalogue, directory::Directory, entity::Refusal};
use serde::Deserialize;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Visibility {
    All,
    /// The caller sees the facts of these offices, plus the facts of these authorities in any office.
    Some {
        offices: Vec<String>,
        authorities: Vec<String>,
    },
}

impl Visibility {
    /// Returns true if the caller may see officers. A caller with access by authority may not, because it
    /// sees into offices that are not its own.
    pub fn sees_officers(&self) -> bool {
        !matches!(self, Self::Some { authorities, .. } if !authorities.is_empty())
    }

    /// Returns true if the caller may see any facts of this office.
    pub fn includes_office(&self, office: &str) -> bool {
        match self {
            Self::All => true,
            Self::Some { offices, authorities } => {
                !authorities.is_empty() || offices.iter().any(|own| own == office)
            }
        }
    }

    /// Returns the filters that implement this visibility. A fact is visible if it passes any of them; an
    /// empty list means that all facts are.
    pub(crate) fn filters(&self) -> Vec<Filter> {
        let Self::Some { offices, authorities } = self else { return Vec::new() };
        let filter = |(base, keys): (Base, &Vec<String>)| Filter {
            dimension: Dimension::of(base),
            keys: keys.clone(),
        };
        [(Base::Office, offices), (Base::Authority, authorities)].map(filter).into()
    }
}

/// A partner's grant: the offices and authorities that the certificate `partner/<code>` may see.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Partner {
    pub code: String,
    pub offices: Vec<String>,
    pub authorities: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    code: String,
    #[serde(default)]
    offices: OneOrMany,
    #[serde(default)]
    authorities: OneOrMany,
}

impl Partner {
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        let file: FileV1 = from_toml(text)?;
        expect_code("code", &file.code)?;
        let this =
            Self { code: file.code, offices: file.offices.list(), authorities: file.authorities.list() };
        if this.offices.is_empty() && this.authorities.is_empty() {
            return Err(invalid_file(
                "offices",
                "назовите офисы или ведомства (authorities)",
                "name offices or authorities",
            ));
        }
        Ok(this)
    }

    /// Checks that every office and authority in the grant exists.
    pub fn check(&self, catalogue: &Catalogue, directory: &Directory) -> Result<(), Refusal> {
        let office =
            self.offices.iter().find(|code| directory.office(code).is_none()).map(|code| ("offices", code));
        let authority = self.authorities.iter().find(|code| catalogue.authority(code).is_none());
        match office.or(authority.map(|code| ("authorities", code))) {
            Some((location, code)) => {
                Err(invalid_file(location, &format!("нет «{code}»"), &format!("there is no «{code}»")))
            }
            None => Ok(()),
        }
    }

    pub fn visibility(self) -> Visibility {
        Visibility::Some { offices: self.offices, authorities: self.authorities }
    }
}
