//! What an office's machine asks a node, and what it is told. Both ways are compressed: the line may have 256 kbit/s.

use crate::codec::{self, CodecError};
use bincode::Options;
use bytes::Bytes;
use flate2::{Compression, read::DeflateDecoder, write::DeflateEncoder};
use okno_domain::{
    exchange::Content,
    outpost::{Block, Command, Keeping, Pass, Telling, Verdict},
};
use okno_storage::commit::{COMMIT_BYTES_MAX, EntityKey, Record, RequestKey};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::io::{Read, Write};

/// Largest ask when unpacked, in bytes.
const ASK_BYTES_MAX: u64 = 2 * COMMIT_BYTES_MAX as u64 + 16;
/// Largest answer, packed or not, in bytes: a change of the whole catalogue fits many times.
pub const SAID_BYTES_MAX: u64 = 16 * 1024 * 1024;
/// First byte of an answer. A program reads the forms of all releases before it.
const SAID_FORM: u8 = 1;

/// One question. The machine has one under way at a time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Ask {
    /// Takes an invitation; the pass's generation is not looked at. `code` is the SHA-256 of the code.
    Claim {
        code: [u8; 32],
        pass: Pass,
        secret: Content,
    },
    /// `written` is `None` from a machine that has not opened its disk: it is told the secret.
    Attach {
        pass: Pass,
        written: Option<u64>,
    },
    Tell(Box<Telling>),
    /// What has changed. With `wait`, the node holds an answer without news back for [`super::PULL_WAIT_MS`].
    Pull {
        pass: Pass,
        place: Option<Place>,
        wait: bool,
    },
}

/// An ask with what its program says of itself.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Asked {
    /// The highest feature level that the program knows.
    pub knows: u32,
    pub ask: Ask,
}

impl Ask {
    pub fn pass(&self) -> &Pass {
        match self {
            Self::Claim { pass, .. } | Self::Attach { pass, .. } | Self::Pull { pass, .. } => pass,
            Self::Tell(telling) => &telling.pass,
        }
    }

    /// As it travels, in the forms of a feature level. `None`: too large.
    pub fn encode(self, level: u32) -> Option<Bytes> {
        let asked = Asked { knows: okno_storage::level::known(), ask: self };
        pack(Vec::new(), &codec::encode_wire_at(level, &asked).ok()?)
    }
}

impl Asked {
    /// An error: these bytes are no ask that this program knows.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode_wire(&unpack(bytes, ASK_BYTES_MAX)?)
    }

    /// What the office's outpost is to decide before the answer is read. Giving it twice does no harm.
    pub fn command(&self) -> Option<Command> {
        Some(match self.ask.clone() {
            Ask::Claim { code, pass, secret } => Command::Claim { code, pass, secret },
            Ask::Attach { pass, written } => Command::Attach { pass, written, knows: self.knows },
            Ask::Tell(telling) => Command::Tell(telling),
            Ask::Pull { .. } => return None,
        })
    }
}

/// How far a copy has come.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// The cluster's generation: after a restore, indexes mean other things.
    pub origin: u64,
    /// The journal is followed behind this index.
    pub index: u64,
    /// What was there before it is still being fetched.
    pub filling: Option<Filling>,
}

/// How far the first fetch has come.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Filling {
    pub(super) stage: usize,
    /// The last entity looked at.
    pub(super) after: Option<EntityKey>,
    /// For cases, the key of its row; for a large entity, the name of its next part.
    pub(super) key: Vec<u8>,
}

/// An entity, or what has changed of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Piece {
    pub entity: EntityKey,
    /// What the copy had of it goes.
    pub whole: bool,
    /// With the index of its last commit; `None`: it is not there.
    pub root: Option<(u64, Record)>,
    /// `None`: the part is gone.
    pub parts: Vec<(Bytes, Option<Record>)>,
    pub bodies: Vec<(u64, Record)>,
}

/// A request that the cluster has carried out. It travels with its change, or a caller who repeats it in the office would have
/// it done twice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Answered {
    pub key: RequestKey,
    pub hash: [u8; 32],
    pub reply: Record,
}

/// A stretch of the office's share of the state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    /// The copy begins anew.
    pub(super) fresh: bool,
    pub(super) pieces: Vec<Piece>,
    pub(super) answered: Vec<Answered>,
    pub place: Place,
    /// With the frames before it, this is the share as of `place.index`. Only then are they applied.
    pub level: bool,
}

impl Frame {
    /// It is the first of a fetch of the whole share.
    pub const fn is_fresh(&self) -> bool {
        self.fresh
    }

    /// A machine that waits is told at once.
    pub fn is_news(&self) -> bool {
        !self.level || self.fresh || !self.pieces.is_empty() || !self.answered.is_empty()
    }
}

/// What the cluster knows of the machine that asks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standing {
    pub verdict: Verdict,
    /// The machine's own; after a claim, the one that it has got.
    pub generation: u64,
    /// The cluster's generation, and the index at which all this was true.
    pub origin: u64,
    pub index: u64,
    pub level: u32,
    /// The node's clock, milliseconds since the Unix epoch.
    pub now_ms: i64,
    /// Sequence of the last entry taken; `None`: the machine is to go by its own.
    pub told: Option<u64>,
    pub keeping: Keeping,
    pub blocks: Vec<Block>,
    pub tasks_open: u32,
}

/// A node's answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Said {
    pub standing: Standing,
    pub frame: Option<Frame>,
    /// What the disk's key is made from.
    pub secret: Option<Content>,
}

impl Said {
    /// `None`: larger than [`SAID_BYTES_MAX`].
    pub fn encode(&self) -> Option<Bytes> {
        pack(vec![SAID_FORM], &plain().serialize(self).ok()?)
    }

    /// An error: these bytes are no answer that this program knows.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let packed =
            bytes.strip_prefix(&[SAID_FORM]).ok_or_else(|| malformed("not an answer of a known form"))?;
        read(&unpack(packed, SAID_BYTES_MAX)?)
    }
}

/// For what holds the domain's types only as records, and so has the same form at every feature level.
pub(super) fn plain() -> impl Options {
    bincode::DefaultOptions::new().with_varint_encoding().with_limit(SAID_BYTES_MAX)
}

pub(super) fn read<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    plain().deserialize(bytes).map_err(malformed)
}

fn malformed(detail: impl ToString) -> CodecError {
    CodecError::Malformed { kind: 0, detail: detail.to_string() }
}

fn pack(head: Vec<u8>, bytes: &[u8]) -> Option<Bytes> {
    let mut packer = DeflateEncoder::new(head, Compression::default());
    packer.write_all(bytes).ok()?;
    packer.finish().ok().map(Bytes::from)
}

fn unpack(bytes: &[u8], bytes_max: u64) -> Result<Vec<u8>, CodecError> {
    let mut unpacked = Vec::new();
    DeflateDecoder::new(bytes).take(bytes_max + 1).read_to_end(&mut unpacked).map_err(malformed)?;
    if unpacked.len() as u64 > bytes_max {
        return Err(malformed(format!("more than {bytes_max} bytes when unpacked")));
    }
    Ok(unpacked)
}
