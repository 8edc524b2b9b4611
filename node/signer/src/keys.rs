//! Private keys: in a file, behind a command, or on a PKCS#11 token.
//!
//! Every signature from outside is verified against the certificate before it is used. A wrong PIN is never tried twice, because
//! tokens lock.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::PathBuf;

use std::sync::{Mutex, PoisonError};

use anyhow::{Context as _, Result, bail, ensure};
use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error, RvError};
use cryptoki::mechanism::{Mechanism, MechanismType, vendor_defined::VendorDefinedMechanism};
use cryptoki::object::{Attribute, ObjectClass, ObjectHandle};
use cryptoki::session::{Session, UserType};
use cryptoki::types::AuthPin;
use okno_signing::{Algorithm, Refusal};
use openssl::pkey::{PKey, Private};
use openssl::x509::X509;

use crate::gost::{self, failure};
use crate::settings::Token;

/// The longest content of a raw signature by a token, which hashes it itself. CMS signs only its short attributes.
const TOKEN_BYTES_MAX: u64 = 1 << 20;
/// The mechanisms of TC 26 that hash and sign by GOST R 34.10-2012, with 256 and 512 bits.
const MECHANISMS: [u64; 2] = [0xD432_1008, 0xD432_1009];

/// The loaded modules, which a process may initialise only once.
static MODULES: Mutex<BTreeMap<PathBuf, Pkcs11>> = Mutex::new(BTreeMap::new());
/// The digests of the PINs that have failed. They outlive a reload of the settings.
static REJECTED: Mutex<BTreeSet<[u8; 32]>> = Mutex::new(BTreeSet::new());

pub enum Secret {
    File(PKey<Private>),
    /// A program with its arguments.
    Command(Vec<String>),
    Token(Token, Mutex<Option<(Session, ObjectHandle)>>),
}

/// A private key with its certificate, and the issuers' certificates to include in CMS signatures.
pub struct Key {
    pub secret: Secret,
    pub certificate: X509,
    pub issuers: Vec<X509>,
}

impl Key {
    /// Returns the key itself, if it is in a file.
    pub fn private(&self) -> Result<&PKey<Private>> {
        match &self.secret {
            Secret::File(private) => Ok(private),
            _ => bail!("the key is not in a file"),
        }
    }

    /// Signs the content and returns the raw signature s‖r.
    pub fn sign(&self, content: &mut dyn Read) -> Result<Vec<u8>, Refusal> {
        let algorithm = gost::algorithm_in(&self.certificate)?;
        let (digest, made) = match &self.secret {
            Secret::File(private) => return gost::sign(private, content),
            Secret::Command(line) => crate::command::sign(line, algorithm, content)?,
            Secret::Token(token, session) => {
                let mut bytes = Vec::new();
                content.take(TOKEN_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(failure)?;
                if bytes.len() as u64 > TOKEN_BYTES_MAX {
                    return Err(Refusal::new(
                        okno_signing::Reason::TooLarge,
                        "a token signs at most 1 MiB raw",
                    ));
                }
                (gost::digest(algorithm, &mut &bytes[..])?, token.sign(session, algorithm, &bytes))
            }
        };
        let made = made.map_err(|error| failure(format!("{error:#}")))?;
        // Tools differ in byte order.
        let length = made.len();
        let orders = [made.clone(), made.into_iter().rev().collect()];
        let fitting = orders.into_iter().find(|one| gost::verify(&self.certificate, &digest, one).is_ok());
        fitting.ok_or_else(|| {
            if length == 2 * digest.len() {
return failure("its signature does not fit the certificate: the key is another one, or the tool hashes by itself and needs `{content}`");
}
failure(format!(
                "its signature does not fit the certificate: it has {length} bytes, of {} expected",
                2 * digest.len()
            ))
        })
    }
}

impl Token {
    fn open(&self) -> Result<(Session, ObjectHandle)> {
        let mut modules = MODULES.lock().unwrap_or_else(PoisonError::into_inner);
        if !modules.contains_key(&self.module) {
            let module = Pkcs11::new(&self.module)
                .with_context(|| format!("cannot load {}", self.module.display()))?;
            module.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK))?;
            modules.insert(self.module.clone(), module);
        }
        let module = &modules[&self.module];
        let mut slots = module.get_slots_with_token()?.into_iter();
        let found = slots.find_map(|slot| {
            module
                .get_token_info(slot)
                .ok()
                .filter(|info| info.label() == self.token)
                .map(|info| (slot, info))
        });
        let (slot, info) = found.with_context(|| format!("there is no token `{}`", self.token))?;
        ensure!(
            !info.user_pin_final_try() && !info.user_pin_locked(),
            "the token has at most one try left: sign in with its own tool first"
        );
        let pin = okno_settings::read_text(&self.pin_file, 1_024)
            .with_context(|| format!("cannot read {}", self.pin_file.display()))?;
        let pin = pin.trim_end_matches(['\r', '\n']);
        ensure!(!pin.is_empty(), "`pin_file` is empty");
        let (mark, wrong) = (
            openssl::sha::sha256(format!("{}\0{pin}", self.token).as_bytes()),
            "the PIN is wrong, and is not tried again: correct `pin_file`",
        );
        let mut rejected = REJECTED.lock().unwrap_or_else(PoisonError::into_inner);
        ensure!(!rejected.contains(&mark), wrong);
        let session = module.open_ro_session(slot)?;
        match session.login(UserType::User, Some(&AuthPin::new(pin.into()))) {
            Ok(()) | Err(Error::Pkcs11(RvError::UserAlreadyLoggedIn, _)) => {}
            Err(Error::Pkcs11(
                RvError::PinIncorrect | RvError::PinInvalid | RvError::PinLenRange | RvError::PinExpired,
                _,
            )) => {
                rejected.insert(mark);
                bail!(wrong);
            }
            Err(error) => return Err(error.into()),
        }
        let mut wanted = vec![Attribute::Class(ObjectClass::PRIVATE_KEY)];
        let mut name = format!("label `{}`", self.label);
        if let Some(id) = &self.id {
            wanted.push(Attribute::Id(
                hex::decode(id.replace([':', ' '], "")).context("`id` must be hexadecimal")?,
            ));
            name = format!("id {id}");
        } else {
            wanted.push(Attribute::Label(self.label.clone().into_bytes()));
        }
        match session.find_objects(&wanted)?[..] {
            [key] => Ok((session, key)),
            ref keys => bail!(
                "the token has {} private keys with the {name}: set the `id` that `pkcs11-tool --list-objects` shows",
                keys.len()
            ),
        }
    }

    /// Signs in the open session. After a failure, such as a token that was pulled out, the next call opens another.
    fn sign(
        &self,
        open: &Mutex<Option<(Session, ObjectHandle)>>,
        algorithm: Algorithm,
        content: &[u8],
    ) -> Result<Vec<u8>> {
        let mut open = open.lock().unwrap_or_else(PoisonError::into_inner);
        let (session, key) = open.take().map_or_else(|| self.open(), Ok)?;
        let is_short = algorithm == Algorithm::Gost256;
        // Only the shorter mechanism has a parameter: the digest's OID in DER.
        let mut oid = [6, 8, 0, 0, 0, 0, 0, 0, 0, 0_u8];
        oid[2..].copy_from_slice(&gost::digest_oid(algorithm));
        let kind = MechanismType::new_vendor_defined(MECHANISMS[usize::from(!is_short)])?;
        let mechanism = Mechanism::VendorDefined(VendorDefinedMechanism::new(kind, is_short.then_some(&oid)));
        let made = session
            .sign(&mechanism, key, content)
            .context("the token does not sign by GOST R 34.10-2012 with this key")?;
        *open = Some((session, key));
        Ok(made)
    }
}
