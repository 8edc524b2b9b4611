//! Looks up display names in the service catalogue, so that pages never show raw codes.

use crate::{error::PageResult, ui::Language, visit::SignedIn};
use okno_client::v1;

/// All services of the catalogue, loaded for one request. A region has a few hundred.
pub struct Catalogue {
    l: Language,
    services: Vec<v1::Service>,
}

impl Catalogue {
    pub async fn load(signed: &SignedIn) -> PageResult<Self> {
        let mut services = Vec::new();
        let mut page_token = String::new();
        loop {
            let request = v1::ListServicesRequest { page_size: 200, page_token, ..Default::default() };
            let page = signed.call(request).await?;
            services.extend(page.services);
            page_token = page.next_page_token;
            if page_token.is_empty() {
                return Ok(Self { l: signed.l, services });
            }
        }
    }

    pub fn find(&self, code: &str) -> Option<&v1::Service> {
        self.services.iter().find(|service| service.code == code)
    }

    pub fn text<'a>(&self, text: Option<&'a v1::Text>) -> &'a str {
        let english = self.l == Language::English;
        text.map_or("", |text| if english && !text.en.is_empty() { &text.en } else { &text.ru })
    }

    /// Returns a service's name, or its code if the service is not in the catalogue.
    pub fn service<'a>(&'a self, code: &'a str) -> &'a str {
        self.find(code).map_or(code, |service| self.text(service.name.as_ref()))
    }

    /// Returns the name of one of a service's document kinds, or the code if it is unknown.
    pub fn document<'a>(&'a self, service: &str, code: &'a str) -> &'a str {
        let kinds = self.find(service).map_or(&[][..], |service| &service.documents);
        kinds.iter().find(|kind| kind.code == code).map_or(code, |kind| self.text(kind.name.as_ref()))
    }

    /// Returns the name of one of a service's suspension reasons, or the code if it is unknown.
    pub fn suspension<'a>(&'a self, service: &str, code: &'a str) -> &'a str {
        let reasons = self.find(service).map_or(&[][..], |service| &service.suspension_reasons);
        reasons.iter().find(|one| one.code == code).map_or(code, |one| self.text(one.name.as_ref()))
    }

    /// Returns the code and short name of every authority, sorted and without duplicates.
    pub fn authorities(&self) -> Vec<(&str, &str)> {
        let all = self.services.iter().filter_map(|service| service.authority.as_ref());
        let mut all: Vec<_> =
            all.map(|one| (one.code.as_str(), self.text(one.short_name.as_ref()))).collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Returns the short name of the authority named in an interagency request. The request holds a code, or
    /// free text for an authority outside the catalogue, which is returned unchanged.
    pub fn authority<'a>(&'a self, named: &'a str) -> &'a str {
        self.authorities().into_iter().find(|(code, _)| *code == named).map_or(named, |(_, name)| name)
    }
}
