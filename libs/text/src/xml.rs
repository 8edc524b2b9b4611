//! The limits that every reader of XML from outside checks before it parses.

/// Limit on element nesting. The deepest known answer, an EGRUL extract, has about twenty levels.
pub const DEPTH_MAX: usize = 100;
/// Limit on an element's attributes and on the namespaces in scope, because a parser's work is quadratic in them.
pub const ATTRIBUTES_MAX: usize = 256;

/// What a document has beyond the limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Excess {
    DocumentType,
    Shape,
}

impl Excess {
    /// Returns the cause in Russian and in English.
    pub fn texts(self) -> (String, String) {
        match self {
            Self::DocumentType => {
                ("DTD и сущности не принимаются".to_owned(), "it has a document type".to_owned())
            }
            Self::Shape => (
                format!("вложенность больше {DEPTH_MAX} или больше {ATTRIBUTES_MAX} атрибутов"),
                format!(
                    "elements lie more than {DEPTH_MAX} deep, or have more than {ATTRIBUTES_MAX} attributes"
                ),
            ),
        }
    }
}

/// Checks the depth and attribute limits before a tree is built. Malformed XML is left to the parser.
pub fn check_limits(mut rest: &str) -> Result<(), Excess> {
    // The number of namespace declarations in scope for each open element.
    let mut open: Vec<usize> = Vec::new();
    while let Some((_, tag)) = rest.split_once('<') {
        let skipped = [("!--", "-->"), ("![CDATA[", "]]>"), ("?", "?>"), ("/", ">")];
        if let Some((inner, end)) =
            skipped.into_iter().find_map(|(start, end)| Some((tag.strip_prefix(start)?, end)))
        {
            if end == ">" {
                open.pop();
            }
            rest = inner.split_once(end).map_or("", |(_, after)| after);
            continue;
        }
        if tag.starts_with('!') {
            return Err(Excess::DocumentType);
        }
        let (mut attributes, mut declared) = (0, open.last().copied().unwrap_or(0));
        rest = tag;
        while let Some(at) = rest.find(['>', '"', '\'']) {
            let (before, delimiter, after) = (&rest[..at], char::from(rest.as_bytes()[at]), &rest[at + 1..]);
            rest = after;
            if delimiter == '>' {
                if !before.ends_with('/') {
                    open.push(declared);
                }
                break;
            }
            attributes += 1;
            if attributes > ATTRIBUTES_MAX {
                break;
            }
            declared += usize::from(before.contains("xmlns:"));
            rest = after.split_once(delimiter).map_or("", |(_, after)| after);
        }
        if open.len() > DEPTH_MAX || attributes.max(declared) > ATTRIBUTES_MAX {
            return Err(Excess::Shape);
        }
    }
    Ok(())
}
