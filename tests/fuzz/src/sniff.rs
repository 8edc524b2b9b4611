//! Properties of the detection of file types.

use okno_scans::{Content, sniff};

pub fn check(input: &[u8]) {
    let content = sniff(input);
    if matches!(content, Content::Jpeg | Content::Png | Content::Tiff | Content::Zip) {
        let with_tail = [input, b"\n%PDF-1.4\n1 0 obj\n<html></html>"].concat();
        assert_eq!(
            sniff(&with_tail),
            content,
            "what follows a picture or an archive does not change its type"
        );
    }
    assert_eq!(
        sniff(&[b"\x7fELF", input].concat()),
        Content::Program,
        "a program cannot pass for a document"
    );
}
