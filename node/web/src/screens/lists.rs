//! Reading of paginated lists from the cluster.

/// Fetches all pages of a list, e.g. `every!(signed.call, ListPeopleRequest { office: code.clone() },
/// people)`. Use it for lists short enough for a person to read, not for archives.
macro_rules! every {
    ($who:ident.$call:ident, $Request:ident { $($field:ident: $value:expr),* $(,)? }, $items:ident) => {{
        // Every list call allows this page size.
        let request = okno_client::v1::$Request { $($field: $value,)* page_size: 200, ..Default::default() };
        let (mut all, mut pager) = (Vec::new(), okno_client::pager::Pager::new(request));
        while let Some(page) = pager.next(|request| $who.$call(request)).await? {
            all.extend(page.$items);
        }
        all
    }};
}
pub(crate) use every;
