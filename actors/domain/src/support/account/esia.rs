//! Links an account to a person in ESIA, the state identity provider, and signs in through it (R-I8).

use super::{Account, AuthMethod, EsiaSignIn, Event, Holder, SignIn};
use crate::{
    entity::{Context, Refusal},
    refusal::{ACCOUNT_UNKNOWN, ESIA_NOT_ENOUGH, SIGN_IN_WRONG, refuse},
};

impl Account {
    /// Decides a sign-in through ESIA. It ignores a password lockout, so that someone guessing passwords
    /// cannot keep the holder out.
    pub(super) fn sign_in_by_esia(
        &self,
        sign_in: &EsiaSignIn,
        context: &Context<'_>,
    ) -> Result<Vec<Event>, Refusal> {
        let known =
            matches!(self.holder(), Some((Holder::Operator, id)) if context.directory.person(id).is_some());
        if !known || sign_in.oid == 0 || sign_in.oid != self.root.esia {
            return Err(refuse(SIGN_IN_WRONG));
        }
        if self.root.second_factor && !sign_in.with_second_factor {
            return Err(refuse(ESIA_NOT_ENOUGH));
        }
        if self.session(&sign_in.session, context.now_ms).is_some() {
            return Ok(Vec::new());
        }
        let way =
            if sign_in.with_second_factor { AuthMethod::EsiaWithSecondFactor } else { AuthMethod::Esia };
        let sign_in = SignIn {
            texted: false,
            record: 0,
            session: sign_in.session.clone(),
            address: sign_in.address.clone(),
            idle_ms: sign_in.idle_ms,
            code_period: None,
            recovery: None,
            browser: String::new(),
        };
        Ok(vec![self.signed_in(&sign_in, way, context)])
    }

    pub(super) fn link(&self, oid: u64) -> Result<Vec<Event>, Refusal> {
        if oid == self.root.esia {
            return Ok(Vec::new());
        }
        if self.is_device() {
            return Err(refuse(ACCOUNT_UNKNOWN));
        }
        let through = self.sessions().filter(|session| session.way != AuthMethod::Password);
        Ok(vec![Event::EsiaLinked { oid, ended: through.map(|session| session.id.clone()).collect() }])
    }
}
