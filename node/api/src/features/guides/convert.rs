//! Converts guides between protobuf and domain types.

use crate::wire::timestamp;
use okno_domain::guide::{Article, ArticleKind, Guide};
use okno_proto::v1;

/// Converts a guide with the given articles, omitting its source text.
pub fn guide(guide: &Guide, articles: Vec<Article<'_>>) -> v1::Guide {
    let article = |article: Article<'_>| {
        let kind = match article.kind {
            ArticleKind::Scheme => v1::ArticleKind::Scheme,
            ArticleKind::Checklist => v1::ArticleKind::Checklist,
            ArticleKind::Answer => v1::ArticleKind::Answer,
            ArticleKind::ForApplicants => v1::ArticleKind::ForApplicants,
        };
        let lines = article.lines.into_iter().map(str::to_owned).collect();
        v1::GuideArticle { kind: kind.into(), title: article.title.to_owned(), lines }
    };
    v1::Guide {
        service: guide.service().to_owned(),
        text: String::new(),
        articles: articles.into_iter().map(article).collect(),
        revision: guide.head().revision,
        changed_at: timestamp(guide.head().changed_ms),
    }
}
