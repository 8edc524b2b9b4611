//! Properties of the parsers that Okno implements itself. Each module has a `check` that panics if an input
//! breaks one. The tests run it on seeded combinations of the tokens in `dictionaries/`, and `make fuzz` runs
//! it under libFuzzer with the same tokens.

pub mod ber;
pub mod mtom;
pub mod sniff;
pub mod typed;
pub mod xml;

#[cfg(test)]
mod tests {
    use proptest::{
        collection::vec,
        prelude::{any, prop_oneof},
        sample::select,
        test_runner::{Config, RngSeed, TestRunner},
    };

    /// Reads a dictionary of libFuzzer: quoted tokens, in which `\xNN` is a byte.
    fn tokens(dictionary: &str) -> Vec<Vec<u8>> {
        let token = |quoted: &str| {
            let mut pieces = quoted[1..quoted.len() - 1].split("\\x");
            let mut bytes = pieces.next().unwrap().as_bytes().to_vec();
            for piece in pieces {
                bytes.push(u8::from_str_radix(&piece[..2], 16).unwrap());
                bytes.extend(piece[2..].bytes());
            }
            bytes
        };
        dictionary.lines().filter(|line| line.starts_with('"')).map(token).collect()
    }

    fn holds(check: fn(&[u8]), dictionary: &str) {
        let piece = prop_oneof![9 => select(tokens(dictionary)), 1 => vec(any::<u8>(), 1..3)];
        let config = Config {
            cases: 5_000,
            rng_seed: RngSeed::Fixed(36),
            failure_persistence: None,
            ..Config::default()
        };
        let result = TestRunner::new(config).run(&vec(piece, 0..12), |pieces| {
            check(&pieces.concat());
            Ok(())
        });
        assert_eq!(result, Ok(()));
    }

    #[test]
    fn ber_values_lie_within_their_input() {
        holds(super::ber::check, include_str!("../dictionaries/ber.dict"));
    }

    #[test]
    fn mtom_parts_arrive_unchanged() {
        holds(super::mtom::check, include_str!("../dictionaries/mtom.dict"));
    }

    #[test]
    fn the_first_bytes_decide_the_type_of_a_binary_file() {
        holds(super::sniff::check, include_str!("../dictionaries/sniff.dict"));
    }

    #[test]
    fn the_limits_of_xml_agree_with_the_parser() {
        holds(super::xml::check, include_str!("../dictionaries/xml.dict"));
    }

    #[test]
    fn typed_values_are_stable_once_normalised() {
        holds(super::typed::check, include_str!("../dictionaries/typed.dict"));
    }
}
