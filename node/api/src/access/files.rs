//! Decides which files a portal or connector gets. Lists of scans and downloads share [`Backend::gives_file`].

use super::grants::{Visibility, is_outside, outside_rights};
use crate::{
    backend::Backend,
    blobs::known::{FileInfo, in_transit, unknown},
    call::Call,
    failure::Result,
    lookup::case_ref,
};
use okno_domain::{
    case::Case,
    file::{FileId, Reader},
    method::Method,
};
use okno_infra::identity::Caller;

fn has_uploaded(caller: &Caller, file: &FileInfo) -> bool {
    file.readers.contains(&Reader::System(caller.kind.name().to_owned(), caller.id.to_string()))
}

impl Backend {
    /// Returns true if a portal or connector may download this file of the case.
    pub(crate) fn gives_file(&self, caller: &Caller, case: &Case, id: FileId) -> Result<bool> {
        let world = self.query.world();
        let grant = outside_rights(caller, &world.directory);
        if self.visibility_of(caller, case, true) != Visibility::Shown
            || grant.is_some_and(|grant| !grant.may_call(Method::GetFileContent))
        {
            return Ok(false);
        }
        let granted = grant.zip(self.reach(caller, case));
        if granted.is_some_and(|(grant, reach)| case.grants_file(id, grant, reach, self.dated(&world))) {
            return Ok(true);
        }
        let file = self.blocking_read(|| self.file_info(&id.0))?;
        Ok(case.holds_file(id) && file.is_some_and(|file| has_uploaded(caller, &file)))
    }

    /// Returns true if one of a file's cases gives it to the caller, false if they withhold even the caller's own
    /// upload, and `None` if they say nothing. `named` is a case that the caller says holds the file, or empty.
    pub(crate) fn cases_give_file(&self, caller: &Caller, id: FileId, named: &str) -> Result<Option<bool>> {
        // An office server's replica has no journal.
        if self.platform.office().is_some() {
            return Ok(None);
        }
        let named = (!named.is_empty()).then(|| case_ref(named)).transpose()?.map(|case| case.id);
        let mut verdict = None;
        for case in named.into_iter().chain(self.blocking_read(|| self.query.snapshot()?.cases_of_file(id))?)
        {
            let Some(case) = self.blocking_read(|| self.query.case(&case))?.map(|read| read.value) else {
                continue;
            };
            if self.gives_file(caller, &case, id)? {
                return Ok(Some(true));
            }
            let has_added = || {
                case.documents()
                    .any(|one| one.added_by.kind == caller.kind.name() && *one.added_by.id == *caller.id)
            };
            if case.holds_file(id) && (case.restrictions().is_blocked() || has_added()) {
                verdict = Some(false);
            }
        }
        Ok(verdict)
    }
}

impl Call {
    /// Like [`Self::file_readable`], for a call that discloses the file. Unlike a command that attaches an upload, it
    /// respects the cases that hold the same content.
    pub(crate) async fn file_downloadable(&self, id: FileId, case: &str) -> Result<FileInfo> {
        let caller = self.caller();
        if !is_outside(caller) {
            return self.file_readable(id).await;
        }
        self.wait_for_readers(id).await?;
        match self.cases_give_file(caller, id, case)? {
            None => self.file_readable(id).await,
            Some(true) => {
                self.context.audit.access_granted();
                self.blocking_read(|| self.file_info(&id.0))?.ok_or_else(in_transit)
            }
            Some(false) => {
                self.record_denial("FILE_UNKNOWN");
                Err(unknown())
            }
        }
    }
}
