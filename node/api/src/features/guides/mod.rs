//! Handlers of `okno.v1.GuideService`. A guide is a set of reference articles about one service, or about the
//! work in general.

pub(crate) mod convert;

use crate::{
    backend::Backend,
    call::{NodeWrite, ReadCall},
    failure::{Failure, Result},
    paging::{cursor_bytes, cursor_from},
    rpc::Routes,
};
use okno_domain::{
    catalogue::Catalogue,
    entity::{EntityRef, Kind},
    guide::{self, Article, Command, GENERAL, Guide},
    refusal::{SERVICE_UNKNOWN, refuse},
    register::words::Asked,
    typed::{self, with_known},
};
use okno_proto::v1::{self};

/// The default and maximum page sizes. They are small because a guide can be 64 KiB.
const PAGE: (u32, u32) = (20, 50);
/// The limit of all published articles, which leaves room for the services in the same response.
const PUBLISHED_BYTES_MAX: usize = 6 << 20;

/// Returns the guide id for a user-typed service code. An empty code means the general guide.
fn guide_id(catalogue: &Catalogue, service: &str) -> Result<String> {
    if service.trim().is_empty() {
        return Ok(GENERAL.to_owned());
    }
    let known = || catalogue.services().map(|service| service.code.as_str());
    let unknown = || Failure::Refused(with_known(refuse(SERVICE_UNKNOWN), "service", service, known()));
    typed::resolve(service, known()).map(str::to_owned).ok_or_else(unknown)
}

/// Returns the articles that contain all search words. The service's name counts as part of each article.
fn matching_articles<'a>(guide: &'a Guide, search: &Asked, catalogue: &Catalogue) -> Vec<Article<'a>> {
    let name = catalogue.service(guide.service()).map_or("", |service| &service.name.ru);
    let mut articles = guide::articles(&guide.head().text).unwrap_or_default();
    articles.retain(|article| {
        search.finds([name, article.title].into_iter().chain(article.lines.iter().copied()))
    });
    articles
}

/// Returns the guides' articles for applicants, as many as fit into one response beside the services.
pub(crate) fn published(backend: &Backend) -> Result<Vec<v1::Guide>> {
    let (mut all, mut after, mut bytes) = (Vec::new(), None, 0);
    loop {
        let page = backend
            .blocking_read(|| backend.query.snapshot()?.guides(after.as_ref(), PAGE.1 as usize, |_| true))?;
        for (_, guide) in &page.items {
            let mut articles = guide::articles(&guide.head().text).unwrap_or_default();
            articles.retain(|article| article.kind == guide::ArticleKind::ForApplicants);
            bytes += articles
                .iter()
                .flat_map(|article| article.lines.iter().chain([&article.title]))
                .map(|text| text.len())
                .sum::<usize>();
            all.extend(
                (!articles.is_empty() && bytes <= PUBLISHED_BYTES_MAX)
                    .then(|| convert::guide(guide, articles)),
            );
        }
        after = page.next;
        if after.is_none() {
            if bytes > PUBLISHED_BYTES_MAX {
                tracing::warn!(bytes, "the articles for applicants are too long, and some are not published");
            }
            return Ok(all);
        }
    }
}

/// Registers the handlers of `okno.v1.GuideService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().unary(get_guide).unary(list_guides);
    routes.online().write(put_guide);
}

async fn put_guide(call: NodeWrite, message: v1::PutGuideRequest) -> Result<v1::PutGuideResponse> {
    // Catch up before refusing an unknown service, because this node may lag.
    call.read_barrier(None).await?;
    let id = guide_id(&call.query.world().catalogue, &message.service)?;
    let command = Command::Put { text: message.text, revision: message.revision };
    let target = EntityRef { kind: Kind::Guide, id };
    let (reply, meta) = call.command_to::<Guide>(target, command).await?;
    Ok(v1::PutGuideResponse { meta, revision: reply.revision, articles: reply.articles })
}

async fn get_guide(call: ReadCall, message: v1::GetGuideRequest) -> Result<v1::GetGuideResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let id = guide_id(&world.catalogue, &message.service)?;
    let guide = match call.blocking_read(|| call.query.snapshot()?.entity::<Guide>(&id))? {
        Some(read) => {
            let articles = matching_articles(&read.value, &Asked::default(), &world.catalogue);
            v1::Guide { text: read.value.head().text.clone(), ..convert::guide(&read.value, articles) }
        }
        None => v1::Guide { service: if id == GENERAL { String::new() } else { id }, ..Default::default() },
    };
    Ok(v1::GetGuideResponse { meta, guide: Some(guide) })
}

async fn list_guides(call: ReadCall, message: v1::ListGuidesRequest) -> Result<v1::ListGuidesResponse> {
    let filter = message.search.as_bytes();
    let page = call.page(message.page_size, PAGE, filter, &message.page_token)?;
    let after = page.after.as_deref().map(cursor_from).transpose()?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, world) = (call.read_meta(), call.query.world());
    let search = Asked::parse(&message.search).without_endings();
    let (guides, next) = call.blocking_read(|| {
        let wanted = |guide: &Guide| !matching_articles(guide, &search, &world.catalogue).is_empty();
        let page = call.query.snapshot()?.guides(after.as_ref(), page.size, wanted)?;
        let to_proto = |(_, guide): &(String, Guide)| {
            convert::guide(guide, matching_articles(guide, &search, &world.catalogue))
        };
        Ok((page.items.iter().map(to_proto).collect(), page.next))
    })?;
    let next = next.map(|next| call.next_page(filter, &cursor_bytes(&next)));
    Ok(v1::ListGuidesResponse { meta, guides, next_page_token: next.unwrap_or_default() })
}
