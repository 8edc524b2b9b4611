//! Restricts templates to the subset of Jinja for which minijinja's fuel really bounds time and memory.
//!
//! Fuel in minijinja 3 is charged for instructions, bytes of text and items that filters visit. It does not
//! cover:
//! - Compilation. Constants are folded for free (`1 in [0] * 99999999`), and a chain like `a.a.a…` is
//!   compiled recursively.
//! - Repeated or concatenated lists. They are lazy and free until one is materialised (`a + a`, forty times).
//! - Nested containers. Comparing them is charged only for the first level, and dropping them is recursive.
//!
//! A template therefore cannot build containers other than flat lists of constants, and its tags are limited
//! in length and number. It also cannot turn off escaping.

use crate::Error;

/// The maximum number of tags in a template. It is limited because `elif` chains are compiled recursively.
const TAGS_MAX: usize = 2_000;
/// The maximum number of tokens in a tag, which bounds the depth of an expression.
const TOKENS_MAX: usize = 200;
const STATEMENTS: &[&str] =
    &["if", "elif", "else", "endif", "for", "endfor", "set", "endset", "macro", "endmacro", "include"];
const FILTERS: &[&str] = &[
    "barcode",
    "capitalize",
    "default",
    "first",
    "grouped",
    "int",
    "join",
    "last",
    "length",
    "lines",
    "list",
    "lower",
    "payment_qr",
    "qr",
    "rejectattr",
    "replace",
    "selectattr",
    "split",
    "string",
    "title",
    "trim",
    "upper",
];
/// The keywords that are followed by an expression. A bracket after one is neither a call nor an index.
const OPERATORS: &[&str] = &["if", "elif", "else", "in", "and", "or", "not", "for", "set", "include"];
/// Forbidden names that can hold other values, or let a loop or macro hold itself.
const CONTAINER_NAMES: &[&str] = &["namespace", "dict", "debug", "changed", "varargs", "kwargs", "caller"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Token<'a> {
    Word(&'a str),
    /// A number or a quoted string.
    Constant {
        number: bool,
    },
    Punct(u8),
}

/// The construct that an opening bracket starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bracket {
    Call,
    Group,
    List,
}

/// Rejects a template that goes beyond the allowed subset. Invalid Jinja is left to minijinja, which reports
/// it better.
pub fn check(source: &str) -> Result<(), Error> {
    let bytes = source.as_bytes();
    let (mut at, mut tags) = (0, 0);
    while let Some(pair) = bytes.get(at..at + 2) {
        at = match pair {
            b"{#" => source[at + 2..].find("#}").map_or(bytes.len(), |end| at + end + 4),
            b"{{" | b"{%" => {
                tags += 1;
                let statement = pair == b"{%";
                let (tokens, end) = tokens(source, at + 2, if statement { b"%}" } else { b"}}" });
                let fault = if tags > TAGS_MAX {
                    Err((format!("больше {TAGS_MAX} вставок"), format!("more than {TAGS_MAX} tags")))
                } else {
                    check_tag(&tokens, statement)
                };
                fault.map_err(|(ru, en)| Error::at(source, at, ru, en))?;
                end
            }
            _ => at + 1,
        };
    }
    Ok(())
}

/// Tokenises the tag whose contents start at `at`, skipping whitespace control markers. Returns the tokens
/// and the offset of the tag's end.
fn tokens<'a>(source: &'a str, mut at: usize, close: &[u8]) -> (Vec<Token<'a>>, usize) {
    let bytes = source.as_bytes();
    let mut found = Vec::new();
    at += usize::from(matches!(bytes.get(at), Some(b'-' | b'+')));
    while let Some(&byte) = bytes.get(at) {
        let mark = usize::from(matches!(byte, b'-' | b'+'));
        if bytes[at + mark..].starts_with(close) {
            return (found, at + mark + close.len());
        }
        let from = at;
        at += 1;
        if byte == b'"' || byte == b'\'' {
            while let Some(&inner) = bytes.get(at) {
                at += if inner == b'\\' { 2 } else { 1 };
                if inner == byte {
                    break;
                }
            }
            found.push(Token::Constant { number: false });
        } else if byte.is_ascii_digit() {
            at += bytes[at..].iter().take_while(|next| next.is_ascii_digit()).count();
            found.push(Token::Constant { number: true });
        } else if byte.is_ascii_alphabetic() || byte == b'_' {
            at +=
                bytes[at..].iter().take_while(|next| next.is_ascii_alphanumeric() || **next == b'_').count();
            found.push(Token::Word(&source[from..at]));
        } else if !byte.is_ascii_whitespace() {
            found.push(Token::Punct(byte));
        }
    }
    (found, bytes.len())
}

/// Returns true if the tokens start with a number that no filter, attribute, index or call turns into
/// something else.
fn is_bare_number(tokens: &[Token<'_>]) -> bool {
    match tokens {
        [Token::Constant { number: true }] => true,
        [Token::Constant { number: true }, Token::Punct(punct), ..] => !b"|.[(".contains(punct),
        [Token::Constant { number: true }, Token::Word(word), ..] => OPERATORS.contains(word),
        _ => false,
    }
}

/// Validates one tag. The error holds the Russian and English messages.
fn check_tag(tokens: &[Token<'_>], statement: bool) -> Result<(), (String, String)> {
    let fault = |ru: &str, en: &str| Err((ru.to_owned(), en.to_owned()));
    let unknown = |word: &str, known: &[&str]| {
        let known = known.join(", ");
        Err((
            format!("«{word}» здесь нет; есть: {known}"),
            format!("there is no \"{word}\" here, only: {known}"),
        ))
    };
    let containers = || {
        fault(
            "свой список может состоять только из чисел и текстов в кавычках; словарей и кортежей нет",
            "a list of your own holds numbers and quoted texts only; there are no maps and no tuples",
        )
    };
    if let (true, Some(Token::Word(word))) = (statement, tokens.first())
        && !STATEMENTS.contains(word)
    {
        return unknown(word, STATEMENTS);
    }
    let mut open = Vec::new();
    for (place, token) in tokens.iter().enumerate().take(TOKENS_MAX) {
        let before = place.checked_sub(1).map(|before| tokens[before]);
        let follows_name = matches!(before, Some(Token::Word(word)) if !OPERATORS.contains(&word));
        // In `x is eq [a]` and `x is eq (a, a)`, the bracket starts the test's argument.
        let follows_test = matches!(
            tokens[..place],
            [.., Token::Word("is"), Token::Word(_)]
                | [.., Token::Word("is"), Token::Word("not"), Token::Word(_)]
        );
        let is_index = (follows_name && !follows_test) || matches!(before, Some(Token::Punct(b')' | b']')));
        match *token {
            Token::Constant { .. } => {}
            Token::Punct(b',' | b']') if open.last() == Some(&Bracket::List) => {
                if *token == Token::Punct(b']') {
                    open.pop();
                }
            }
            _ if open.last() == Some(&Bracket::List) => return containers(),
            Token::Word(word) if before == Some(Token::Punct(b'|')) && !FILTERS.contains(&word) => {
                return unknown(word, FILTERS);
            }
            Token::Word(word) if CONTAINER_NAMES.contains(&word) => {
                return Err((format!("«{word}» здесь нет"), format!("there is no \"{word}\" here")));
            }
            Token::Punct(b'(') => open.push(if follows_name { Bracket::Call } else { Bracket::Group }),
            Token::Punct(b'[') => open.push(if is_index { Bracket::Group } else { Bracket::List }),
            Token::Punct(b')' | b']') => drop(open.pop()),
            Token::Punct(b',') if open.last() != Some(&Bracket::Call) => return containers(),
            Token::Punct(b'{' | b'}') => {
                return fault(
                    "вставка не закрыта, или в ней словарь",
                    "the tag is not closed, or holds a map",
                );
            }
            Token::Punct(b'*') => {
                return fault(
                    "умножения нет; повторяйте циклом",
                    "there is no multiplying; repeat by a loop",
                );
            }
            Token::Punct(b'+') if !is_bare_number(&tokens[place + 1..]) => {
                return fault(
                    "после «+» может стоять только число; тексты соединяет «~»",
                    "only a number may follow \"+\"; texts are joined by \"~\"",
                );
            }
            Token::Word(_) | Token::Punct(_) => {}
        }
    }
    if tokens.len() > TOKENS_MAX {
        return fault("слишком длинное выражение", "the expression is too long");
    }
    // With an unclosed bracket, minijinja would keep parsing what this check has treated as plain text.
    if !open.is_empty() {
        return fault("скобка не закрыта", "a bracket is not closed");
    }
    Ok(())
}
