//! Converts guides between protobuf and domain types.

use crate::wire::{timestamp, to_wire, wire_enum};
use okno_domain::guide::{Article, ArticleKind, Guide};
use okno_proto::v1;

wire_enum! { ArticleKind = v1::ArticleKind { Scheme, Checklist, Answer, ForApplicants } }

/// Converts a guide with the given articles, omitting its source text.
pub fn guide(guide: &Guide, articles: Vec<Article<'_>>) -> v1::Guide {
    let article = |article: Article<'_>| {
        let lines = article.lines.into_iter().map(str::to_owned).collect();
        v1::GuideArticle { kind: to_wire(&article.kind), title: article.title.to_owned(), lines }
    };
    v1::Guide {
        service: guide.service().to_owned(),
        text: String::new(),
        articles: articles.into_iter().map(article).collect(),
        revision: guide.head().revision,
        changed_at: timestamp(guide.head().changed_ms),
    }
}
