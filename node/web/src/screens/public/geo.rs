//! Where offices are (R-I20): their coordinates, distances, and the choice of the nearest ones.

use crate::prelude::*;

/// The Earth's mean radius.
const RADIUS_KM: f64 = 6_371.0;
/// The words of an address that name no place.
const GENERIC: [&str; 22] = [
    "г",
    "город",
    "с",
    "село",
    "п",
    "пос",
    "поселок",
    "пгт",
    "д",
    "дом",
    "деревня",
    "ул",
    "улица",
    "пр",
    "проспект",
    "пер",
    "переулок",
    "наб",
    "набережная",
    "район",
    "область",
    "мфц",
];

/// A point in degrees of WGS 84.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Point {
    pub latitude: f64,
    pub longitude: f64,
}

impl Point {
    /// Parses one pair of latitude and longitude as people write it.
    pub fn parse(text: &str) -> Option<Self> {
        let text = okno_application::typed::coordinates(text)?;
        let (latitude, longitude) = text.split_once(", ")?;
        Some(Self { latitude: latitude.parse().ok()?, longitude: longitude.parse().ok()? })
    }

    pub fn of(office: &v1::PublishedOffice) -> Option<Self> {
        Self::parse(&office.coordinates)
    }

    /// Returns the address that opens the point in a phone's map (RFC 5870).
    pub fn uri(self) -> String {
        format!("geo:{},{}", self.latitude, self.longitude)
    }

    /// Returns the great-circle distance, by the haversine formula.
    fn kilometres_to(self, other: Self) -> f64 {
        let haversine = |degrees: f64| (degrees.to_radians() / 2.0).sin().powi(2);
        let parallels = self.latitude.to_radians().cos() * other.latitude.to_radians().cos();
        let sum = haversine(other.latitude - self.latitude)
            + parallels * haversine(other.longitude - self.longitude);
        2.0 * RADIUS_KM * sum.sqrt().min(1.0).asin()
    }
}

/// Returns the offices that have coordinates with their distances in kilometres, the nearest first.
pub fn nearest(offices: &[v1::PublishedOffice], from: Point) -> Vec<(&v1::PublishedOffice, f64)> {
    let measured = offices.iter().filter_map(|office| Some((office, from.kilometres_to(Point::of(office)?))));
    let mut measured: Vec<_> = measured.collect();
    measured.sort_by(|one, other| one.1.total_cmp(&other.1));
    measured
}

fn words(text: &str) -> Vec<String> {
    let text = text.to_lowercase().replace('ё', "е");
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    words
        .filter(|word| word.contains(char::is_alphabetic) && !GENERIC.contains(word))
        .map(str::to_owned)
        .collect()
}

/// Returns 2 for the same word, 1 for its beginning or another ending, and 0 otherwise.
fn likeness(typed: &str, known: &str) -> usize {
    let shared = typed.chars().zip(known.chars()).take_while(|(one, other)| one == other).count();
    let letters = typed.chars().count();
    if typed == known {
        2
    } else {
        usize::from(shared >= 3 && shared + 2 >= letters && (shared > 3 || shared == letters))
    }
}

/// Returns the offices whose name or address matches a typed town or street, the best match first. The offices
/// nearest to that one follow, because the visitor's street may have no office of its own.
pub fn around<'a>(offices: &'a [v1::PublishedOffice], place: &str) -> Vec<&'a v1::PublishedOffice> {
    let typed = words(place);
    let score = |office: &v1::PublishedOffice| -> usize {
        let known = words(&format!("{} {}", office.name, office.address));
        typed.iter().map(|word| known.iter().map(|one| likeness(word, one)).max().unwrap_or(0)).sum()
    };
    let mut scored: Vec<_> = offices.iter().map(|office| (score(office), office)).collect();
    let best = scored.iter().map(|(score, _)| *score).max().unwrap_or(0);
    scored.retain(|(score, _)| *score > 0 && *score == best);
    let mut found: Vec<_> = scored.into_iter().map(|(_, office)| office).collect();
    if let Some(centre) = found.iter().find_map(|office| Point::of(office)) {
        let others = nearest(offices, centre).into_iter().map(|(office, _)| office);
        let others: Vec<_> =
            others.filter(|office| found.iter().all(|own| own.code != office.code)).collect();
        found.extend(others);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offices() -> [v1::PublishedOffice; 4] {
        let all = [
            ("far", "г. Дальнегорье, ул. Тихая, 5", "57, 86"),
            ("quiet", "г. Вымышленск, ул. Тихая, 1", "55, 86"),
            ("river", "г. Вымышленск, наб. Речная, 7", "55.1, 86"),
            ("unmapped", "с. Берёзки", ""),
        ];
        all.map(|(code, address, coordinates)| v1::PublishedOffice {
            code: code.into(),
            address: address.into(),
            coordinates: coordinates.into(),
            ..Default::default()
        })
    }

    #[test]
    fn offices_are_ordered_by_distance() {
        let offices = offices();
        let found = nearest(&offices, Point::parse("56,1 86,0").unwrap());
        let found: Vec<_> = found.iter().map(|(office, km)| (office.code.as_str(), km.round())).collect();
        assert_eq!(found, [("far", 100.0), ("river", 111.0), ("quiet", 122.0)]);
        let [west, east] = [179.5, -179.5].map(|longitude| Point { latitude: 0.0, longitude });
        assert_eq!(west.kilometres_to(east).round(), 111.0);
        for wrong in ["", "NaN, NaN", "95, 40", "55, 86; 56, 87"] {
            assert_eq!(Point::parse(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_typed_place_finds_its_office_and_then_the_neighbours() {
        let offices = offices();
        let codes =
            |place: &str| around(&offices, place).iter().map(|one| one.code.clone()).collect::<Vec<_>>();
        assert_eq!(codes("в Вымышленске на улице Речной, 12"), ["river", "quiet", "far"]);
        assert_eq!(codes("дальн"), ["far", "river", "quiet"]);
        assert_eq!(codes("БЕРЕЗКИ"), ["unmapped"]);
        assert!(codes("ул. Неизвестная, 1").is_empty() && codes("").is_empty());
    }
}
