//! Parses cadastral numbers and geographic coordinates as people write them.

use super::{decimal, normalise};

/// Parses a cadastral number, such as `16:50:011234:567`: district, area, block and object.
pub fn cadastral_number(text: &str) -> Option<String> {
    let plain = |letter: char| match letter {
        'O' | 'o' | 'О' | 'о' => '0',
        'З' | 'з' => '3',
        'I' | 'l' => '1',
        // The Russian layout has «Ж» on the key of the colon.
        ';' | 'Ж' | 'ж' | '∶' | '.' | '-' => ':',
        other => other,
    };
    let text = normalise(text);
    let text: String = text.trim_matches(['№', ' ', '.', ',', ';']).chars().map(plain).collect();
    let parts: Vec<String> = if text.contains(':') {
        text.split(':').map(|part| part.trim().to_owned()).collect()
    } else {
        text.split_whitespace().map(str::to_owned).collect()
    };
    let lengths = [2..=2, 2..=2, 6..=7, 1..=10];
    let valid = parts.len() == lengths.len()
        && parts.iter().zip(lengths).all(|(part, length)| {
            length.contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit())
        });
    valid.then(|| parts.join(":"))
}

/// Parses pairs of latitude and longitude in degrees, with decimal points or commas, and returns them as
/// `55.7963, 49.1088; 55.797, 49.1102`.
pub fn coordinates(text: &str) -> Option<String> {
    let mut text = normalise(text).to_lowercase();
    for mark in ["с. ш.", "в. д.", "с.ш.", "в.д."] {
        text = text.replace(mark, " ");
    }
    let mut numbers = Vec::new();
    for word in text.split([' ', ';', '°', '(', ')']) {
        let word = word.trim_matches([',', 'n', 'e']);
        let parts: Vec<&str> = word.split(',').collect();
        match parts[..] {
            [""] => {}
            _ if word.contains('.') => numbers.extend(parts.iter().map(|part| decimal(part))),
            [_] | [_, _] => numbers.push(decimal(word)),
            [a, b, c, d] => numbers.extend([decimal(&format!("{a}.{b}")), decimal(&format!("{c}.{d}"))]),
            _ => return None,
        }
    }
    let numbers: Vec<String> = numbers.into_iter().collect::<Option<_>>()?;
    // Degrees, minutes and seconds would pass for several points.
    if numbers.len() > 2
        && !text.contains(';')
        && numbers.iter().filter(|one| !one.contains('.')).count() * 2 >= numbers.len()
    {
        return None;
    }
    let within = |number: &str, limit: f64| number.parse::<f64>().is_ok_and(|degrees| degrees.abs() <= limit);
    let points = numbers.chunks(2).map(|point| match point {
        [latitude, longitude] if within(latitude, 90.0) && within(longitude, 180.0) => {
            Some(format!("{latitude}, {longitude}"))
        }
        _ => None,
    });
    Some(points.collect::<Option<Vec<_>>>()?.join("; ")).filter(|points| !points.is_empty())
}
