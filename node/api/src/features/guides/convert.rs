//! Converts guides between protobuf and domain types.

use crate::{
    failure::Failure,
    wire::{Converted, actor, date_opt, date_text, deadline, from_wire, one_of, timestamp, to_wire},
};
use okno_domain::{
    case::ways::{Means, Way},
    catalogue::Deadline,
    complaint::{Complaint, Ground, Outcome, Standing},
    entry::{Entry, Value},
    guide::{Article, ArticleKind, Guide},
    register::{Column, Definition, Source, ValueKind},
    typed,
};
use okno_proto::v1;
use std::collections::BTreeMap;

/// Converts a guide with the given articles, omitting its source text.
pub fn guide(guide: &Guide, articles: Vec<Article<'_>>) -> v1::Guide {
    let article = |article: Article<'_>| {
        let kind = match article.kind {
            ArticleKind::Scheme => v1::ArticleKind::Scheme,
            ArticleKind::Checklist => v1::ArticleKind::Checklist,
            ArticleKind::Answer => v1::ArticleKind::Answer,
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
