//! Matches ticket numbers as people type them: `А015`, `№ a-15` in Latin letters, or just `15`.

use okno_proto::v1::Ticket;

/// Returns the number on the visitor's paper, which an external queue system may have printed.
pub fn printed(ticket: &Ticket) -> &str {
    if ticket.outside_number.is_empty() { &ticket.number } else { &ticket.outside_number }
}

/// Returns the tickets whose number matches the typed text. A number without a prefix matches tickets with
/// any prefix.
pub fn find<'a>(tickets: &'a [Ticket], typed: &str) -> Vec<&'a Ticket> {
    let plain = |text: &str| String::from_iter(text.chars().filter(|ch| ch.is_alphanumeric()).map(russian));
    let is_printed = |one: &&Ticket| !one.outside_number.is_empty() && plain(printed(one)) == plain(typed);
    // An external system may use a number again.
    if let Some(newest) =
        tickets.iter().filter(is_printed).max_by_key(|one| one.taken_at.map(|at| at.seconds))
    {
        return vec![newest];
    }
    let Some((letter, number)) = parts(typed) else { return Vec::new() };
    let is = |ticket: &&Ticket| {
        parts(&ticket.number).is_some_and(|own| own.1 == number && (letter.is_none() || letter == own.0))
    };
    tickets.iter().filter(is).collect()
}

/// Splits a ticket number into its optional prefix and its number. Returns `None` if the text is not a ticket
/// number.
fn parts(text: &str) -> Option<(Option<char>, u32)> {
    let text: String = text.chars().filter(|letter| letter.is_alphanumeric()).collect();
    let letter = text.chars().next().filter(|letter| letter.is_alphabetic());
    let digits = letter.and_then(|letter| text.strip_prefix(letter)).unwrap_or(&text);
    Some((letter.map(russian), digits.parse().ok()?))
}

/// Maps a Latin letter to the Cyrillic one that looks the same or, failing that, shares its key.
fn russian(letter: char) -> char {
    let letter = letter.to_uppercase().next().unwrap_or(letter);
    let on_key = || okno_text::russian_layout(&letter.to_string()).to_uppercase().chars().next();
    okno_text::look_alike(letter).or_else(on_key).filter(|_| letter.is_ascii_alphabetic()).unwrap_or(letter)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_found_however_they_are_typed() {
        let tickets =
            ["А015", "П015", "С002"].map(|number| Ticket { number: number.to_owned(), ..Ticket::default() });
        let found = |typed| -> Vec<&str> {
            find(&tickets, typed).into_iter().map(|ticket| ticket.number.as_str()).collect()
        };
        for typed in ["А015", "а 15", "a-015", "A15", " № А015 "] {
            assert_eq!(found(typed), ["А015"], "{typed}");
        }
        assert_eq!(found("g15"), ["П015"], "the key of П");
        assert_eq!(found("c2"), ["С002"]);
        assert_eq!(found("2"), ["С002"]);
        assert_eq!(found("15"), ["А015", "П015"], "both may be meant");
        for typed in ["", "А", "115", "Б015", "aq-15"] {
            assert!(found(typed).is_empty(), "{typed}");
        }
    }
}
