//! Properties of the BER and CMS reader.

use okno_ber::{Item, armor, cms};

pub fn check(input: &[u8]) {
    if let Some(item) = Item::read(input) {
        assert!(input.starts_with(item.whole));
        assert_eq!(Item::read(item.whole), Some(item), "what follows a value does not matter");
        assert_eq!(Item::read(&item.whole[..item.whole.len() - 1]), None, "a truncated value is refused");
        if let Some(parts) = item.parts(item.tag) {
            assert_eq!(parts.iter().map(|part| part.whole).collect::<Vec<_>>().concat(), item.body);
        }
    }
    if cms::SignedData::read(input).is_some_and(|signed| signed.conforms) {
        assert!(cms::begins_signed_data(input), "a valid signature is recognised by its beginning");
    }
    if let Some(signed) = cms::SignedData::read(input).filter(|signed| signed.conforms) {
        let detached = signed.detached(signed.signers.body);
        let again = cms::SignedData::read(&detached).expect("a detached signature is one");
        assert_eq!(
            (again.signers.body, again.certificates, again.document()),
            (signed.signers.body, signed.certificates, None)
        );
        let twice = cms::merged(&detached.repeat(2)).expect("two signatures are merged");
        if let Some(twice) = cms::SignedData::read(&twice) {
            assert_eq!(twice.signers.body, signed.signers.body.repeat(2), "no signer is lost");
        }
        assert!(signed.document().is_none_or(|document| document.len() < input.len()));
    }
    for ber in [armor::decode(input), armor::decode_standalone(input)].into_iter().flatten() {
        assert!(ber.len() <= input.len());
        assert!(cms::merged(&ber).is_none_or(|merged| merged == *ber || cms::begins_signed_data(&merged)));
        assert_eq!(armor::decode(&ber).as_deref(), Some(&*ber), "binary input is not decoded again");
    }
}
