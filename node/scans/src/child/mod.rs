//! The worker process that parses files. It runs one job and exits.

mod archive;
mod blank;
mod draw;
mod emptiness;
mod limits;
mod pdf;
mod picture;
mod program;
mod sandbox;
mod signature;
pub mod sniff;
mod xml;

use crate::{
    Content, Kind, Limits, Others, Page, Recognised, Refusal, Size,
    wire::{self, Answer, Job, JobRequest},
};
use pdf::{Composed, Source};
use picture::Pictures;
use std::{
    collections::BTreeMap,
    io::{self, BufRead, Read, Write},
    process::ExitCode,
};

/// What pages are converted for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// They are rendered and discarded.
    Drawing(Size),
    /// They are stored, with the attachments of their files.
    Document,
    /// They become the background of a filled blank, which has no form fields.
    Blank,
}

/// Why a job has no result.
enum Fault {
    Refused(Refusal),
    Io(io::Error),
}

impl From<Refusal> for Fault {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::OutOfMemory => Refusal::TooMuchMemory.into(),
            _ => Self::Io(error),
        }
    }
}

/// Does the job that a [`crate::Worker`] sends to standard input. Call it from `main`, before any thread is started.
pub fn serve() -> ExitCode {
    let (answer, bytes) = match work(&mut io::stdin().lock()) {
        Ok(done) => done,
        Err(Fault::Refused(Refusal::Damaged { is })) => {
            (Answer::Refused(picture::samples::blame(is)), Vec::new())
        }
        Err(Fault::Refused(refusal)) => (Answer::Refused(refusal), Vec::new()),
        Err(Fault::Io(error)) => (Answer::Failed(error.to_string()), Vec::new()),
    };
    let send = || -> io::Result<()> {
        let mut output = io::stdout().lock();
        serde_json::to_writer(&mut output, &answer)?;
        output.write_all(b"\n")?;
        output.write_all(&bytes)?;
        output.flush()
    };
    if send().is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn work(input: &mut impl BufRead) -> Result<(Answer, Vec<u8>), Fault> {
    let mut line = String::new();
    input.read_line(&mut line)?;
    let JobRequest { limits, counted, job } = serde_json::from_str(&line).map_err(io::Error::from)?;
    limits::enter(&limits)?;
    sandbox::enter().map_err(io::Error::other)?;
    let made = match job {
        Job::Recognise { name, others } => {
            let recognised = recognise(&wire::read_file(input)?, &name, others, &limits)?;
            return Ok((Answer::Recognised(recognised), Vec::new()));
        }
        Job::Draw { number, turn, size } => {
            let page = [Page { file: 0, number, turn }];
            draw::draw(&compose(input, (1, &counted), &page, Purpose::Drawing(size), &limits)?, size)?
        }
        Job::IsEmpty { number } => {
            let page = [Page { file: 0, number, turn: 0 }];
            let pdf = compose(input, (1, &counted), &page, Purpose::Drawing(Size::Full), &limits)?;
            vec![u8::from(draw::is_empty(&pdf)?)]
        }
        Job::Compose { files, pages } => {
            compose(input, (files, &counted), &pages, Purpose::Document, &limits)?
        }
        Job::CheckDecoders => {
            serde_json::to_vec(&picture::samples::undecodable()).map_err(io::Error::from)?
        }
        Job::Extras => {
            let extras = Source::open(&wire::read_file(input)?, limits.pages)?.extras();
            serde_json::to_vec(&extras).map_err(io::Error::from)?
        }
        Job::SignedRanges => {
            let ranges = Source::open(&wire::read_file(input)?, limits.pages)?.signed_ranges();
            serde_json::to_vec(&ranges).map_err(io::Error::from)?
        }
        Job::LaterChanges(lengths) => {
            let bytes = wire::read_file(input)?;
            let latest = Source::open(&bytes, limits.pages)?;
            let changes =
                lengths.into_iter().map(|length| pdf::later_change(&bytes, length, &latest, limits.pages));
            serde_json::to_vec(&changes.collect::<Result<Vec<_>, _>>()?).map_err(io::Error::from)?
        }
        Job::InspectBlank => {
            serde_json::to_vec(&blank::inspect(&wire::read_file(input)?)?).map_err(io::Error::from)?
        }
        Job::FillBlank(overlay) => {
            let (pages, pdf) = blank::fill(&wire::read_file(input)?, overlay)?;
            [serde_json::to_vec(&pages).map_err(io::Error::from)?, b"\n".to_vec(), pdf].concat()
        }
    };
    Ok((Answer::Made(made.len() as u64), made))
}

/// Returns the kind of a picture format, or `None` for any other content.
fn picture_kind(is: Content) -> Option<Kind> {
    Some(match is {
        Content::Jpeg => Kind::Jpeg,
        Content::Png => Kind::Png,
        Content::Tiff => Kind::Tiff,
        Content::Heif => Kind::Heif,
        Content::Avif => Kind::Avif,
        Content::Webp => Kind::Webp,
        Content::Bmp => Kind::Bmp,
        Content::Gif => Kind::Gif,
        _ => return None,
    })
}

fn recognise(bytes: &[u8], name: &str, others: Others, limits: &Limits) -> Result<Recognised, Fault> {
    if bytes.is_empty() {
        return Err(Refusal::Empty.into());
    }
    let is = sniff::content(bytes);
    if let Some(named) = sniff::by_extension(name).filter(|named| sniff::is_misleading(*named, is)) {
        return Err(Refusal::Misnamed { named, is }.into());
    }
    let (kind, pages) = match (is, picture_kind(is)) {
        (_, Some(kind)) => (kind, Pictures::open(bytes, is, None, limits)?.check()?),
        (Content::Pdf, _) => (Kind::Pdf, pdf::check(bytes, limits.pages)?),
        (Content::Signature, _) => (Kind::Signature, signature::check(bytes).map(|()| 0)?),
        (Content::Xml, _) => (Kind::Xml, xml::check(bytes).map(|()| 0)?),
        (Content::Zip, _) => (Kind::Other, archive::check(bytes).map(|()| 0)?),
        _ => (Kind::Other, 0),
    };
    if kind == Kind::Other && others == Others::Refused {
        return Err(Refusal::Unknown { is }.into());
    }
    Ok(Recognised { kind, pages })
}

/// Composes pages into one PDF. Only one input file is in memory at a time, besides the pages already added.
fn compose(
    input: &mut impl Read,
    (files, counted): (usize, &[u32]),
    pages: &[Page],
    purpose: Purpose,
    limits: &Limits,
) -> Result<Vec<u8>, Fault> {
    let mut composed = Composed::new();
    // The new page for each place in `pages`.
    let mut made = BTreeMap::new();
    for file in 0..files {
        let bytes = wire::read_file(input)?;
        let own = || pages.iter().copied().enumerate().filter(|(_, page)| page.file == file);
        match sniff::content(&bytes) {
            _ if own().next().is_none() => {}
            Content::Pdf => {
                let (places, own): (Vec<usize>, Vec<Page>) = own().unzip();
                let ids = composed.copy(&Source::open(&bytes, limits.pages)?, &own, purpose)?;
                made.extend(places.into_iter().zip(ids));
            }
            is if picture_kind(is).is_some() => {
                let pictures = Pictures::open(&bytes, is, counted.get(file).copied(), limits)?;
                for (number, picture) in
                    pictures.convert(&own().map(|(_, page)| page.number).collect(), purpose)?
                {
                    let uses = || own().filter(|(_, page)| page.number == number);
                    let ids = composed.picture(picture, uses().map(|(_, page)| page.turn));
                    made.extend(uses().map(|(place, _)| place).zip(ids));
                }
            }
            _ => return Err(Refusal::NoSuchPage { pages: 0 }.into()),
        }
    }
    if made.len() != pages.len() {
        return Err(io::Error::other("a page of a file that was not sent").into());
    }
    Ok(composed.finish(&made.into_values().collect::<Vec<_>>())?)
}
