//! The worker process that parses files. It runs one job and exits.

mod archive;
mod blank;
mod draw;
mod limits;
mod pdf;
mod picture;
mod sandbox;
mod signature;
mod sniff;
mod tiff;

use crate::{
    Content, Kind, Limits, Others, Page, Recognised, Refusal,
    wire::{self, Answer, Job, JobRequest},
};
use pdf::Composed;
use std::{
    io::{self, BufRead, Read, Write},
    process::ExitCode,
};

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
    let JobRequest { limits, job } = serde_json::from_str(&line).map_err(io::Error::from)?;
    limits::enter(&limits)?;
    sandbox::enter().map_err(io::Error::other)?;
    let made = match job {
        Job::Recognise { name, others } => {
            let recognised = recognise(&wire::read_file(input)?, &name, others, &limits)?;
            return Ok((Answer::Recognised(recognised), Vec::new()));
        }
        Job::Draw { number, turn, size } => {
            let mut composed = Composed::new();
            let page = add(&mut composed, &wire::read_file(input)?, &[Page { file: 0, number, turn }])?;
            draw::draw(&composed.finish(&page)?, size)?
        }
        Job::Compose { files, pages } => compose(input, files, &pages)?,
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

fn recognise(bytes: &[u8], name: &str, others: Others, limits: &Limits) -> Result<Recognised, Refusal> {
    if bytes.is_empty() {
        return Err(Refusal::Empty);
    }
    let is = sniff::content(bytes);
    if let Some(named) = sniff::by_extension(name).filter(|named| !sniff::is_compatible(*named, is)) {
        return Err(Refusal::Misnamed { named, is });
    }
    let (kind, pages) = match is {
        Content::Pdf => (Kind::Pdf, pdf::check(bytes, limits.pages)?),
        Content::Tiff => (Kind::Tiff, tiff::check(bytes, limits.pages)?),
        Content::Jpeg => (Kind::Jpeg, picture::check_jpeg(bytes, true).map(|()| 1)?),
        Content::Png => (Kind::Png, picture::decode_png(bytes).map(|_| 1)?),
        Content::Signature => (Kind::Signature, signature::check(bytes).map(|()| 0)?),
        Content::Xml if sniff::declares_entities(bytes) => return Err(Refusal::Inflates),
        Content::Xml => (Kind::Xml, 0),
        Content::Zip => (Kind::Other, archive::check(bytes).map(|()| 0)?),
        _ => (Kind::Other, 0),
    };
    if kind == Kind::Other && others == Others::Refused {
        return Err(Refusal::Unknown { is });
    }
    Ok(Recognised { kind, pages })
}

/// Composes pages into one PDF. Only one input file is in memory at a time, besides the pages already added.
fn compose(input: &mut impl Read, files: usize, pages: &[Page]) -> Result<Vec<u8>, Fault> {
    let mut composed = Composed::new();
    let mut order = vec![None; pages.len()];
    for file in 0..files {
        let bytes = wire::read_file(input)?;
        let (places, own): (Vec<usize>, Vec<Page>) =
            pages.iter().copied().enumerate().filter(|(_, page)| page.file == file).unzip();
        for (place, id) in places.into_iter().zip(add(&mut composed, &bytes, &own)?) {
            order[place] = Some(id);
        }
    }
    let order: Option<Vec<_>> = order.into_iter().collect();
    Ok(composed.finish(&order.ok_or_else(|| io::Error::other("a page of a file that was not sent"))?)?)
}

/// Adds pages of one file to `composed` and returns their object ids.
fn add(composed: &mut Composed, bytes: &[u8], pages: &[Page]) -> Result<Vec<lopdf::ObjectId>, Refusal> {
    let is = sniff::content(bytes);
    if is == Content::Pdf {
        return composed.copy(&pdf::open(bytes)?, pages);
    }
    let one = |page: &Page| {
        let picture = match is {
            Content::Tiff => tiff::page(bytes, page.number)?,
            Content::Jpeg if page.number == 1 => picture::jpeg(bytes)?,
            Content::Png if page.number == 1 => picture::png(bytes)?,
            Content::Jpeg | Content::Png => return Err(Refusal::NoSuchPage { pages: 1 }),
            _ => return Err(Refusal::NoSuchPage { pages: 0 }),
        };
        Ok(composed.picture(picture, page.turn))
    };
    pages.iter().map(one).collect()
}
