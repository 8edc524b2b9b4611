//! Renders a one-page PDF with poppler's `pdftoppm`: as a JPEG, or to see whether it is empty.

use super::{
    Fault, emptiness,
    program::{self, MemoryFile, Output},
};
use crate::{Content, Refusal, Size, host::PDFTOPPM};

pub fn draw(pdf: &[u8], size: Size) -> Result<Vec<u8>, Fault> {
    let side = match size {
        Size::Small => "240",
        Size::Full => "1754",
        Size::Print => "3508",
    };
    let quality = "quality=75,optimize=y";
    let arguments = ["-q", "-singlefile", "-cropbox", "-jpeg", "-jpegopt", quality, "-scale-to", side, "-"];
    let drawn = program::run(PDFTOPPM, &arguments, &MemoryFile::of(pdf)?, Output::Piped)?;
    if drawn.succeeded() && drawn.output.starts_with(b"\xff\xd8") {
        Ok(drawn.output)
    } else {
        Err(Refusal::Damaged { is: Content::Pdf }.into())
    }
}

pub fn is_empty(pdf: &[u8]) -> Result<bool, Fault> {
    let arguments = ["-q", "-singlefile", "-cropbox", "-gray", "-scale-to", "1754", "-"];
    let drawn = program::run(PDFTOPPM, &arguments, &MemoryFile::of(pdf)?, Output::Piped)?;
    let judged = emptiness::is_blank(&drawn.output).filter(|_| drawn.succeeded());
    judged.ok_or_else(|| Refusal::Damaged { is: Content::Pdf }.into())
}
