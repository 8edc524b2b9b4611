//! What the program of an office's machine tells the pages that it serves.

use crate::server::Settings;
use std::time::SystemTime;
use tokio::sync::watch;

/// How the office and its line are. The pages show the newest; it may be sent as often as it changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OfficeNews {
    /// The office's code.
    pub office: String,
    /// Since when the machine answers by itself, by the office's clock. `None`: calls go to the cluster.
    pub alone_since: Option<SystemTime>,
    /// The office's clock when this was sent.
    pub now: Option<SystemTime>,
    /// The cluster answers.
    pub line_up: bool,
    /// Steps with cases and in the hall that the cluster does not have yet.
    pub things: u64,
    /// Files that the cluster does not have yet.
    pub files: u64,
    /// Case numbers at hand.
    pub numbers: u64,
    /// Open tasks of the office, as the cluster said last.
    pub tasks: u64,
    /// The machine was given up, or another took its place: it serves nothing.
    pub fenced: bool,
    /// It has been alone for longer than it may, and serves nothing until the line is back.
    pub too_long: bool,
}

/// The news as pages read them; on a node there are none.
#[derive(Clone)]
pub struct Line {
    news: Option<watch::Receiver<OfficeNews>>,
    /// As it was when this looked last.
    alone_since: Option<SystemTime>,
}

impl Line {
    pub fn of(settings: &Settings) -> Self {
        let news = settings.office.clone();
        Self { alone_since: news.as_ref().and_then(|news| news.borrow().alone_since), news }
    }

    /// Until there is news; on a node, never. True: the other side answers now. Its sequences, tokens and leases are not those of
    /// the side before, so whatever was followed must begin anew.
    pub async fn changed(&mut self) -> bool {
        if let Some(news) = &mut self.news
            && news.changed().await.is_ok()
        {
            let now = news.borrow_and_update().alone_since;
            return std::mem::replace(&mut self.alone_since, now) != now;
        }
        std::future::pending().await
    }

    /// Until the other side answers.
    pub async fn switched(&mut self) {
        while !self.changed().await {}
    }
}

impl Settings {
    /// `None`: these are a node's pages.
    pub(crate) fn news(&self) -> Option<OfficeNews> {
        self.office.as_ref().map(|news| news.borrow().clone())
    }

    /// Since when these pages are served from the office's copy, in milliseconds since the Unix epoch.
    pub(crate) fn alone_ms(&self) -> Option<i64> {
        self.office.as_ref()?.borrow().alone_since.map(millis)
    }

    /// Where a page may go on. That of an office's machine stays: the cluster does not know what the office did alone.
    pub(crate) fn others(&self) -> &[String] {
        if self.office.is_some() { &[] } else { &self.addresses }
    }
}

/// Since the Unix epoch.
pub fn millis(moment: SystemTime) -> i64 {
    jiff::Timestamp::try_from(moment).map_or(0, jiff::Timestamp::as_millisecond)
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    #[tokio::test]
    async fn only_another_side_is_a_switch() {
        let (tell, news) = watch::channel(OfficeNews::default());
        let addresses = vec!["https://n1.mfc.example".to_owned()];
        let settings = Settings { office: Some(news), addresses, ..Settings::default() };
        assert!(settings.others().is_empty());
        let mut line = Line::of(&settings);
        tell.send_modify(|news| news.things = 1);
        assert!(line.switched().now_or_never().is_none());
        for since in [Some(SystemTime::UNIX_EPOCH), Some(SystemTime::now()), None] {
            tell.send_modify(|news| news.alone_since = since);
            assert!(line.changed().await);
        }
    }
}
