//! Reading of paginated lists from the cluster.

/// Fetches all pages of a list, e.g. `every!(signed.call, ListPeopleRequest { office: code.clone() },
/// people)`. The field expressions are evaluated again for each page. Use it for lists short enough for a
/// person to read, not for archives.
macro_rules! every {
    ($who:ident.$call:ident, $Request:ident { $($field:ident: $value:expr),* $(,)? }, $items:ident) => {{
        let (mut all, mut page_token) = (Vec::new(), String::new());
        loop {
            let request = okno_client::v1::$Request {
                $($field: $value,)*
                // Every list call allows this page size.
                page_size: 200,
                page_token,
                ..Default::default()
            };
            let page = $who.$call(request).await?;
            all.extend(page.$items);
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break all;
            }
        }
    }};
}
pub(crate) use every;
