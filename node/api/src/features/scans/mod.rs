//! Handlers of `okno.v1.ScanService`, which attaches files and signatures to a case's documents and arranges
//! their pages.

pub(crate) mod convert;
mod envelopes;
pub mod pictures;

use self::convert::turn_from;
use crate::{
    backend::unexpected_reply,
    call::{Call, NodeWrite, ReadCall, WriteCall},
    failure::{Failure, Result},
    features::signatures::signer::{Expected, SignedContent},
    lookup::case_ref,
    rpc::Routes,
    wire::{file_id, file_ref},
};
use okno_domain::{
    case::{
        Case, Command, Reply,
        scans::{Action, Change, Check, FILES_MAX, PAGES_MAX, Scan},
    },
    entity::EntityRef,
    file::{FileId, FileRef},
    refusal::{CASE_LIMIT, SCAN_CHANGED, SCAN_MISSING, refuse},
};
use okno_proto::v1;

/// The document that a call changes, and the revision of its scan that the caller saw.
#[derive(Clone)]
struct ScanTarget {
    case: EntityRef,
    document: u32,
    revision: Option<u32>,
}

impl ScanTarget {
    fn of(case_id: &str, document: u32) -> Result<Self> {
        Ok(Self { case: case_ref(case_id)?, document, revision: None })
    }
}

/// Refuses an overlong list before any of its items is looked up.
pub(crate) fn at_most(field: &str, count: usize, limit: usize) -> Result<()> {
    if count > limit {
        return Err(Failure::Refused(
            refuse(CASE_LIMIT).with(field, format!("at most {limit} in a document")),
        ));
    }
    Ok(())
}

impl Call {
    pub(crate) async fn resolve_files(&self, files: &[v1::NamedFile]) -> Result<Vec<FileRef>> {
        at_most("files", files.len(), FILES_MAX)?;
        let mut named = Vec::with_capacity(files.len());
        for (n, file) in files.iter().enumerate() {
            let found = self.resolve_file(&file.id, &file.name).await;
            named.push(found.map_err(|failure| failure.within(&format!("files[{n}]")))?);
        }
        Ok(named)
    }

    pub(crate) async fn resolve_signature(&self, file: Option<&v1::NamedFile>) -> Result<FileRef> {
        let file = file.ok_or_else(|| Failure::field("signature", "обязательное поле", "required"))?;
        let file = self.resolve_file(&file.id, &file.name).await?;
        if envelopes::inner_name(&file).is_some() {
            return Err(Failure::Refused(okno_domain::entity::Refusal {
text_ru: "Здесь нужна отсоединённая подпись. Подпись с документом внутри добавляют как сам документ".to_owned(),
text_en: "A detached signature is needed here. Add one with the document inside as the document itself".to_owned(),
..refuse(okno_domain::refusal::SIGNATURE_EXPECTED).with("found", file.media.name()) }));
        }
        Ok(file)
    }

    /// Returns a document's current scan and the office of its case.
    async fn current_scan(&self, target: &ScanTarget) -> Result<(Scan, String)> {
        self.read_barrier(None).await?;
        let case = self.unchecked_case(&target.case.id)?.value;
        self.check_case(&case)?;
        let office = case.head().office.clone();
        let missing = || Failure::Refused(refuse(SCAN_MISSING).with("document", target.document.to_string()));
        Ok((case.scan(target.document).ok_or_else(missing)?.clone(), office))
    }

    async fn compose(&self, scan: &Scan, office: &str) -> Result<FileRef> {
        if let Some(whole) = scan.whole() {
            return Ok(whole.clone());
        }
        let with_file = |page: &okno_domain::case::scans::Page| {
            Some((scan.files.get(usize::from(page.file))?.clone(), page.page, page.turn))
        };
        let pages: Vec<_> = scan.pages.iter().filter_map(with_file).collect();
        self.compose_pages(office, &format!("документ-{}.pdf", scan.document), &pages).await
    }
}

impl WriteCall {
    /// Applies a change to a scan, and returns the new revision.
    async fn change_scan(&self, target: ScanTarget, act: Action) -> Result<(u32, Option<v1::WriteMeta>)> {
        self.change_checked(target, act, Check::Unchecked).await
    }

    /// Verifies a signature and attaches it to the file that it signs. If `certifies` is set, the signature
    /// must be the caller's own.
    async fn submit_signature(
        &self,
        target: ScanTarget,
        (signs, signature): (FileId, Option<&v1::NamedFile>),
        certifies: bool,
    ) -> Result<(Option<v1::WriteMeta>, i32)> {
        let signature = self.resolve_signature(signature).await?;
        let officer = certifies.then_some(self.request.principal.id.as_str());
        let against = Expected { content: SignedContent::File(signs), officer, at_ms: None };
        let check = match self.check_submitted(&signature, against).await {
            // If the signed file is unknown, skip the signature check. The case entity then decides whether
            // that file belongs to this document.
            Err(failure) if failure.reason() == "FILE_UNKNOWN" => Check::Unchecked,
            other => other?,
        };
        let (found, _) = crate::features::signatures::convert::check(&check, self.context.language);
        let act =
            if certifies { Action::Certify { signs, signature } } else { Action::Sign { signs, signature } };
        let (_, meta) = self.change_checked(target, act, check).await?;
        Ok((meta, found.into()))
    }

    async fn change_checked(
        &self,
        ScanTarget { case, document, revision }: ScanTarget,
        act: Action,
        check: Check,
    ) -> Result<(u32, Option<v1::WriteMeta>)> {
        let case_bytes_max = self.files.settings.case_bytes_max.as_u64();
        let command = Command::Scan(Box::new(Change { document, revision, case_bytes_max, act, check }));
        match self.command_to::<Case>(case, command).await? {
            (Reply::Scanned { revision }, meta) => Ok((revision, meta)),
            _ => Err(unexpected_reply()),
        }
    }
}

/// Registers the handlers of `okno.v1.ScanService`.
pub fn routes(routes: &mut Routes) {
    routes
        .offline()
        .write(add_scan)
        .write(arrange_scan)
        .write(compose_scan)
        .write(attach_signature)
        .unary(list_scans);
    routes.online().write(certify_scan);
}

async fn add_scan(call: WriteCall, message: v1::AddScanRequest) -> Result<v1::AddScanResponse> {
    let target = ScanTarget::of(&message.case_id, message.document)?;
    if message.files.is_empty() {
        return Err(Failure::field("files", "обязательное поле", "required"));
    }
    let mut files = call.resolve_files(&message.files).await?;
    let opened = call.open_envelopes(&target, &mut files).await?;
    let (revision, meta) = call.change_scan(target.clone(), Action::Add(files)).await?;
    call.attach_opened(&call.request, &target, opened).await?;
    Ok(v1::AddScanResponse { meta, revision })
}

async fn arrange_scan(call: WriteCall, message: v1::ArrangeScanRequest) -> Result<v1::ArrangeScanResponse> {
    let revision = Some(message.revision).filter(|revision| *revision != 0);
    let target = ScanTarget { revision, ..ScanTarget::of(&message.case_id, message.document)? };
    if let Some(reason) = &message.discard_reason {
        let (revision, meta) =
            call.change_scan(target, Action::Discard { reason: okno_domain::typed::line(reason) }).await?;
        return Ok(v1::ArrangeScanResponse { meta, revision });
    }
    at_most("pages", message.pages.len(), PAGES_MAX)?;
    at_most("without", message.without.len(), FILES_MAX)?;
    let page = |(at, page): (usize, &v1::ScanPage)| {
        let file = file_id(&format!("pages[{at}].file"), &page.file)?;
        Ok((file, page.page, turn_from(&format!("pages[{at}].turn"), page.turn)?))
    };
    let mut pages: Vec<_> = message.pages.iter().enumerate().map(page).collect::<Result<_>>()?;
    let mut without: Vec<_> =
        message.without.iter().map(|id| file_id("without", id)).collect::<Result<_, _>>()?;
    let mut more = call.resolve_files(&message.more).await?;
    let opened = call.open_envelopes(&target, &mut more).await?;
    for (file, _) in &opened {
        without.retain(|id| *id != file.id);
        if pages.iter().all(|page| page.0 != file.id) {
            pages.extend((1..=file.pages).map(|page| (file.id, page, 0)));
        }
    }
    let act = Action::Arrange { pages, without, more };
    let (revision, meta) = call.change_scan(target.clone(), act).await?;
    call.attach_opened(&call.request, &target, opened).await?;
    Ok(v1::ArrangeScanResponse { meta, revision })
}

async fn compose_scan(call: WriteCall, message: v1::ComposeScanRequest) -> Result<v1::ComposeScanResponse> {
    let target = ScanTarget::of(&message.case_id, message.document)?;
    let (scan, office) = call.current_scan(&target).await?;
    let act = Action::Composed(call.compose(&scan, &office).await?);
    let seen = ScanTarget { case: target.case.clone(), revision: Some(scan.revision), ..target };
    let (revision, meta) = call.change_scan(seen, act).await?;
    // Read the stored PDF back, because a concurrent call may have recorded its own first, or this call may
    // be a retry that got a stored reply.
    let (scan, _) = call.current_scan(&target).await?;
    let whole = scan.whole().filter(|_| scan.revision == revision);
    let changed = || Failure::Refused(refuse(SCAN_CHANGED).with("revision", scan.revision.to_string()));
    Ok(v1::ComposeScanResponse { meta, whole: Some(file_ref(whole.ok_or_else(changed)?)) })
}

async fn attach_signature(
    call: WriteCall,
    message: v1::AttachSignatureRequest,
) -> Result<v1::AttachSignatureResponse> {
    let target = ScanTarget::of(&message.case_id, message.document)?;
    let signs = file_id("signs", &message.signs)?;
    if message.by_party {
        let signature = message.signature.as_ref().map_or("", |named| &named.id);
        call.expect_partys_signature(&message.case_id, signs, signature).await?;
    }
    let (meta, check) = call.submit_signature(target, (signs, message.signature.as_ref()), false).await?;
    Ok(v1::AttachSignatureResponse { meta, check })
}

async fn certify_scan(call: NodeWrite, message: v1::CertifyScanRequest) -> Result<v1::CertifyScanResponse> {
    let target = ScanTarget::of(&message.case_id, message.document)?;
    let signs = file_id("signs", &message.signs)?;
    let (meta, check) = call.submit_signature(target, (signs, message.signature.as_ref()), true).await?;
    Ok(v1::CertifyScanResponse { meta, check })
}

async fn list_scans(call: ReadCall, message: v1::ListScansRequest) -> Result<v1::ListScansResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let case = call.readable_case(&target.id)?;
    let mut response =
        v1::ListScansResponse { meta: call.read_meta_at(case.applied_index), ..Default::default() };
    for scan in case.value.scans() {
        let whole = convert::scan(&case.value, scan, call.context.language);
        let Some(reader) = call.outsider(call.caller()) else {
            response.scans.push(whole);
            continue;
        };
        let mut withheld = Vec::new();
        for file in scan.referenced() {
            if !call.gives_file(call.caller(), &case.value, file.id)? {
                withheld.push(file.id.to_string());
            }
        }
        let has_none = !withheld.is_empty() && withheld.len() == scan.referenced().count();
        // An outsider's view of the case omits the documents of a revoked decision.
        if has_none
            && case.value.documents().any(|one| one.number == scan.document && case.value.is_superseded(one))
        {
            continue;
        }
        if !withheld.is_empty() {
            response.withheld_documents.push(scan.document);
        }
        if !has_none || call.earlier.list_withheld_files {
            response.scans.push(reader.scan(whole, &withheld));
        }
    }
    Ok(response)
}
