//! A directory of checkpoints that somebody outside the cluster keeps. A region that rewrites its journal can sign
//! new checkpoints, but it cannot replace these.
//!
//! ```text
//! <number>-<generation>.json   the signed text
//! <number>-<generation>.sig    the node's signature, as `openssl dgst` expects it
//! <number>-<generation>.pem    the node's certificate chain
//! <number>-<generation>.p7s    the GOST signature, if there is one
//! ```
//!
//! A restore to an earlier moment reuses numbers, so the name includes the generation. The text is written last, and
//! is never replaced.

use crate::{Anchors, Checkpoint, Error, Hash, Signed};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// The length of a line in a PEM file.
const PEM_LINE: usize = 64;

#[derive(Debug)]
pub struct Deposit {
    directory: PathBuf,
    /// The number and generation of every deposited checkpoint.
    held: BTreeSet<(u64, u64)>,
}

fn io_error(path: &Path) -> impl Fn(io::Error) -> Error + '_ {
    move |source| Error::Io { path: path.to_owned(), source }
}

fn parse_name(name: &str) -> Option<(u64, u64)> {
    let (number, generation) = name.strip_suffix(".json")?.split_once('-')?;
    Some((number.parse().ok()?, generation.parse().ok()?))
}

fn pem(der: &[u8]) -> String {
    let lines: String =
        der.chunks(PEM_LINE / 4 * 3).map(|line| BASE64_STANDARD.encode(line) + "\n").collect();
    format!("-----BEGIN CERTIFICATE-----\n{lines}-----END CERTIFICATE-----\n")
}

impl Deposit {
    /// Opens an existing directory.
    pub fn open(directory: &Path) -> Result<Self, Error> {
        let mut held = BTreeSet::new();
        for entry in fs::read_dir(directory).map_err(io_error(directory))? {
            held.extend(entry.map_err(io_error(directory))?.file_name().to_str().and_then(parse_name));
        }
        Ok(Self { directory: directory.to_owned(), held })
    }

    /// Returns the number of the newest checkpoint of the newest generation, or 0 if the deposit is empty.
    pub fn newest(&self) -> u64 {
        let newest = self.held.iter().max_by_key(|(number, generation)| (*generation, *number));
        newest.map_or(0, |(number, _)| *number)
    }

    fn path(&self, (number, generation): (u64, u64), extension: &str) -> PathBuf {
        self.directory.join(format!("{number:08}-{generation}.{extension}"))
    }

    fn hash(&self, name: (u64, u64)) -> Result<Hash, Error> {
        let path = self.path(name, "json");
        fs::read(&path).map(|text| Hash::of(&text)).map_err(io_error(&path))
    }

    /// Returns the generations that have a checkpoint with this number.
    fn generations(&self, number: u64) -> impl Iterator<Item = u64> {
        self.held.range((number, 0)..=(number, u64::MAX)).map(|(_, generation)| *generation)
    }

    /// Returns true if the deposit holds this checkpoint. Fails if it holds another one in its place.
    pub fn holds(&self, signed: &Signed) -> Result<bool, Error> {
        let Checkpoint { number, generation, .. } = signed.read()?;
        if !self.held.contains(&(number, generation)) {
            return Ok(false);
        }
        if self.hash((number, generation))? == signed.hash() {
            return Ok(true);
        }
        Err(Error::Changed(format!(
            "checkpoint {number} of generation {generation} differs from the deposited one: the journal was rewritten, \
             or the deposit belongs to another cluster"
        )))
    }

    /// Returns true if the deposit has a checkpoint of another generation with the same number. One of the two was
    /// given up by a restore.
    pub fn has_rival(&self, checkpoint: &Checkpoint) -> bool {
        self.generations(checkpoint.number).any(|generation| generation != checkpoint.generation)
    }

    /// Verifies a checkpoint and stores it. The one before it must already be here. Returns false if the deposit
    /// already holds it.
    pub fn add(&mut self, signed: &Signed, anchors: &Anchors) -> Result<bool, Error> {
        if self.holds(signed)? {
            return Ok(false);
        }
        let (checkpoint, _) = anchors.verify::<Checkpoint>(signed)?;
        let mut linked = checkpoint.number == 1 && checkpoint.previous.is_none();
        let before = checkpoint.number.saturating_sub(1);
        for generation in self.generations(before) {
            linked |= Some(self.hash((before, generation))?) == checkpoint.previous;
        }
        if !linked {
            let number = checkpoint.number;
            return Err(Error::Changed(format!(
                "checkpoint {number} does not follow a deposited checkpoint"
            )));
        }
        let name = (checkpoint.number, checkpoint.generation);
        let chain: String = signed.certificates.iter().map(|certificate| pem(&certificate.0)).collect();
        self.write(name, "pem", chain.as_bytes())?;
        self.write(name, "sig", &signed.signature.0)?;
        if let Some(gost) = &signed.gost {
            self.write(name, "p7s", &gost.0)?;
        }
        self.write(name, "json", signed.text.as_bytes())?;
        File::open(&self.directory)
            .and_then(|folder| folder.sync_all())
            .map_err(io_error(&self.directory))?;
        self.held.insert(name);
        Ok(true)
    }

    fn write(&self, name: (u64, u64), extension: &str, bytes: &[u8]) -> Result<(), Error> {
        let (temporary, path) = (self.path(name, "new"), self.path(name, extension));
        let mut file = File::create(&temporary).map_err(io_error(&temporary))?;
        file.write_all(bytes).and_then(|()| file.sync_all()).map_err(io_error(&temporary))?;
        fs::rename(&temporary, &path).map_err(io_error(&path))
    }
}
