//! Looks up display names in the service catalogue, so that pages never show raw codes.

use crate::{
    prelude::*,
    screens::names::{self, Names},
};

struct Authorities {
    l: Language,
    all: Vec<v1::Authority>,
}

impl Authorities {
    async fn load(signed: &SignedIn) -> PageResult<Self> {
        Ok(Self {
            l: signed.l,
            all: signed.call(v1::ListAuthoritiesRequest { read: None }).await?.authorities,
        })
    }

    /// Returns the short name of an authority. A request to an authority outside the catalogue holds free
    /// text instead of a code, which is returned unchanged.
    fn name<'a>(&'a self, named: &'a str) -> &'a str {
        let known = self.all.iter().find(|one| one.code == named);
        known.map_or(named, |one| labels::text(self.l, one.short_name.as_ref()))
    }
}

/// The names of all services and authorities, for lists of cases.
pub struct Titles {
    services: Names,
    authorities: Authorities,
}

impl Titles {
    pub async fn load(signed: &SignedIn) -> PageResult<Self> {
        let (services, authorities) =
            tokio::try_join!(names::service_titles(&signed.visit), Authorities::load(signed))?;
        Ok(Self { services, authorities })
    }

    /// Returns a service's title, or its code if the service is not in the catalogue.
    pub fn service<'a>(&'a self, code: &'a str) -> &'a str {
        names::named(&self.services, code)
    }

    pub fn authority<'a>(&'a self, named: &'a str) -> &'a str {
        self.authorities.name(named)
    }
}

/// What the catalogue says about one case: its edition of the service, and the authorities.
pub struct Catalogue {
    /// It is empty if the catalogue lacks the service.
    pub service: v1::Service,
    authorities: Authorities,
}

/// Returns the edition of the service that a case belongs to. A case from below feature level 9 has none.
pub fn edition_of(case: &v1::Case) -> Option<u32> {
    (case.route() != v1::Route::Unspecified).then_some(case.edition)
}

impl Catalogue {
    pub async fn of(signed: &SignedIn, case: &v1::Case) -> PageResult<Self> {
        let request = v1::GetServiceRequest {
            code: case.service.clone(),
            edition: edition_of(case),
            ..Default::default()
        };
        let (found, authorities) = tokio::join!(signed.call(request), Authorities::load(signed));
        let service = match found {
            Err(error) if error.is(reason::SERVICE_UNKNOWN) => None,
            found => found?.service,
        };
        Ok(Self { service: service.unwrap_or_default(), authorities: authorities? })
    }

    pub fn text<'a>(&self, text: Option<&'a v1::Text>) -> &'a str {
        labels::text(self.authorities.l, text)
    }

    /// Returns the name of one of the service's document kinds, or the code if it is unknown.
    pub fn document<'a>(&'a self, code: &'a str) -> &'a str {
        let kind = self.service.documents.iter().find(|kind| kind.code == code);
        kind.map_or(code, |kind| self.text(kind.name.as_ref()))
    }

    /// Returns the name of a paper, which the cluster gives only in Russian.
    pub fn paper<'a>(&'a self, paper: &'a v1::Paper) -> &'a str {
        let mut names = self.service.documents.iter().filter_map(|kind| kind.name.as_ref());
        match names.find(|name| name.ru == paper.name) {
            Some(name) => self.text(Some(name)),
            None if paper.document == 0 => self.authorities.l.t(&paper.name, "The result"),
            None => &paper.name,
        }
    }

    /// Returns the name of one of the service's suspension reasons, or the code if it is unknown.
    pub fn suspension<'a>(&'a self, code: &'a str) -> &'a str {
        let reason = self.service.suspension_reasons.iter().find(|one| one.code == code);
        reason.map_or(code, |one| self.text(one.name.as_ref()))
    }

    /// Returns the name of one of the service's party roles, or the code if it is unknown.
    pub fn role<'a>(&'a self, code: &'a str) -> &'a str {
        let role = self.service.roles.iter().find(|one| one.code == code);
        role.map_or(code, |one| self.text(one.name.as_ref()))
    }

    /// Returns the short names of all authorities.
    pub fn authorities(&self) -> impl Iterator<Item = &str> {
        // The chosen name is stored and printed, so it is Russian for any clerk.
        self.authorities
            .all
            .iter()
            .map(|one| crate::ui::labels::text(Language::Russian, one.short_name.as_ref()))
    }

    pub fn authority<'a>(&'a self, named: &'a str) -> &'a str {
        self.authorities.name(named)
    }
}
