//! Properties of the MTOM reader.

use bytes::Bytes;
use okno_mtom::Parts;

const CONTENT_TYPE: &str = "multipart/related; boundary=\"b\"; start=\"<root>\"";
const DELIMITER: &[u8] = b"\r\n--b";

pub fn check(input: &[u8]) {
    // The input as a body, as a content type and as a reference.
    let (body, text) = (Bytes::copy_from_slice(input), String::from_utf8_lossy(input));
    for content_type in [CONTENT_TYPE, "multipart/related; boundary=b", &text] {
        if let Ok(parts) = Parts::of(content_type, &body) {
            // Decoding quoted-printable text turns each LF into CRLF.
            let most = 2 * input.len();
            assert!(parts.envelope.len() <= most);
            assert!(parts.part(&format!("cid:{text}")).is_none_or(|part| part.len() <= most));
        }
    }

    // The input as the content of two parts. A sender chooses a boundary that the content lacks.
    if [b"\r\n", input].concat().windows(DELIMITER.len()).any(|window| window == DELIMITER) {
        return;
    }
    let part = |id: &str| [format!("--b\r\nContent-ID: <{id}>\r\n\r\n").as_bytes(), input, b"\r\n"].concat();
    let body = Bytes::from([part("a@b"), part("root"), b"--b--".to_vec()].concat());
    let parts = Parts::of(CONTENT_TYPE, &body).expect("the body is valid");
    assert_eq!(parts.envelope, input);
    assert_eq!(parts.part("cid:a%40b").map(|part| &part[..]), Some(input));
    assert!(Parts::of(CONTENT_TYPE, &body.slice(..body.len() - 1)).is_err(), "a truncated body is refused");
}
