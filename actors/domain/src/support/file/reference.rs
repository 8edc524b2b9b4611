//! The messages that hold and release a file.

use crate::{entity::Send, message::Message};

pub use crate::file_ref::{FileId, FileRef, Media, NAME_MAX, plain_name};

/// The beginning of [`case_readers`]. No office has such a code.
pub(super) const CASE_READERS: &str = "*case/";

/// Returns the message that adds a reference to a file and lets the officers of `office` read it. Answered by
/// [`Message::FileNoted`].
pub fn held(id: FileId, office: &str) -> Send {
    Send { target: id.entity(), message: Message::FileHeld { office: office.to_owned() } }
}

/// Returns the name that stands, in place of an office, for whoever reads the case at the time of a read.
pub fn case_readers(case: &str) -> String {
    format!("{CASE_READERS}{case}")
}

/// Returns the messages that let another office read a held file. They leave its references as they are.
pub fn shared(id: FileId, office: &str) -> [Send; 2] {
    [held(id, office), released(id)]
}

/// Returns the message that removes one reference added by [`held`]. Answered by [`Message::FileNoted`].
pub fn released(id: FileId) -> Send {
    Send { target: id.entity(), message: Message::FileReleased }
}
