//! An applicant downloads a signed result. A receipt may be lost or copied, so this also takes a code that is sent to the
//! applicant's own number.

use super::{ReceiptLimiters, as_portal, verify_receipt};
use crate::{
    attempts::address_key,
    backend::WriteRequest,
    blobs::RangeReader,
    call::{Call, NodeWrite},
    failure::{Failure, Result},
    lookup::case_ref,
    node_backend::NodeBackend,
};
use okno_domain::{
    case::{Case, Command},
    catalogue::Dated,
    file::FileRef,
    level,
    queue::{GuestCommand, Reply},
    refusal::{PHONE_CODE_WRONG, RESULT_NOT_ELECTRONIC, refuse},
    validators::expect_len,
};
use okno_proto::v1;
use std::{
    collections::BTreeSet,
    io::{Cursor, Write as _},
    sync::Arc,
};

/// The maximum size of a result, which must fit one response.
const RESULT_BYTES_MAX: u64 = 15 << 20;
/// The maximum length of a typed number or code.
const TYPED_MAX: usize = 40;

/// Returns the files that an applicant may download.
pub(super) fn files<'a>(case: &'a Case, catalogue: Dated<'_>) -> Result<Vec<&'a FileRef>> {
    let files = case.electronic_result(catalogue).map_err(Failure::Refused)?;
    let fits = files.iter().map(|file| file.size).sum::<u64>() <= RESULT_BYTES_MAX;
    if fits && catalogue.sends_codes() {
        Ok(files)
    } else {
        Err(Failure::Refused(refuse(RESULT_NOT_ELECTRONIC)))
    }
}

/// Returns the receipt's case, if it offers its result to this number.
async fn admit(
    call: &Call,
    limiters: &ReceiptLimiters,
    receipt: Option<&v1::Receipt>,
    phone: &str,
) -> Result<Case> {
    expect_len("phone", phone, TYPED_MAX).map_err(Failure::Refused)?;
    call.read_barrier(None).await?;
    let (case, _) = verify_receipt(call, limiters, receipt).await?;
    call.require_level(level::RULES).await?;
    files(&case, call.dated(&call.query.world()))?;
    case.party_by_phone(phone).map_err(Failure::Refused)?;
    Ok(case)
}

pub(super) async fn send_code(
    call: NodeWrite,
    limiters: ReceiptLimiters,
    message: v1::SendResultCodeRequest,
) -> Result<v1::SendResultCodeResponse> {
    let case = admit(&call, &limiters, message.receipt.as_ref(), &message.phone).await?;
    let command = GuestCommand::SendCode { phone: message.phone, address: address_key(&call.context) };
    let office = case.applicant_office(&call.query.world().directory).to_owned();
    let (_, meta) = call.guest_command(&office, command).await?;
    Ok(v1::SendResultCodeResponse { meta })
}

async fn archive(backend: &Arc<NodeBackend>, files: &[&FileRef]) -> Result<Vec<u8>> {
    let internal = |error: &dyn std::fmt::Display| Failure::Internal { detail: error.to_string() };
    let options = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    let (mut zip, mut names) = (zip::ZipWriter::new(Cursor::new(Vec::new())), BTreeSet::new());
    for (number, file) in (1..).zip(files) {
        let info = backend.file_info(&file.id.0).map_err(|error| backend.storage_failure(error))?;
        let info = info.ok_or_else(|| Failure::Refused(refuse(RESULT_NOT_ELECTRONIC)))?;
        let bytes = RangeReader::new(backend.shared(), "applicants", info, 0, 0)?.read_all().await?;
        let mut name = file.name.clone();
        while name.trim_matches('.').is_empty() || !names.insert(name.to_lowercase()) {
            name = format!("{number}-{name}");
        }
        zip.start_file(name, options).map_err(|error| internal(&error))?;
        zip.write_all(&bytes).map_err(|error| internal(&error))?;
    }
    Ok(zip.finish().map_err(|error| internal(&error))?.into_inner())
}

pub(super) async fn download(
    call: NodeWrite,
    limiters: ReceiptLimiters,
    message: v1::DownloadResultRequest,
) -> Result<v1::DownloadResultResponse> {
    let v1::DownloadResultRequest { receipt, phone, code, .. } = message;
    expect_len("code", &code, TYPED_MAX).map_err(Failure::Refused)?;
    let case = admit(&call, &limiters, receipt.as_ref(), &phone).await?;
    let proof = GuestCommand::UseCode { phone: phone.clone(), code };
    let office = case.applicant_office(&call.query.world().directory).to_owned();
    if let (Reply::CodeWrong { guesses_left }, _) = call.guest_command(&office, proof).await? {
        return Err(Failure::Refused(
            refuse(PHONE_CODE_WRONG).with("guesses_left", guesses_left.to_string()),
        ));
    }
    // Nothing counts as handed out before it has been read.
    let files = files(&case, call.dated(&call.query.world()))?;
    let archive = archive(&call.node, &files).await?;
    let files =
        files.iter().map(|file| file.id).filter(|_| call.platform.level() >= level::LEDGERS).collect();
    call.record_read(case.id())?;
    // The code has taken the request's id, and this command can be repeated.
    let request = WriteRequest { request_id: uuid::Uuid::now_v7(), ..call.request.clone() };
    let (_, meta) = call
        .with_request(as_portal(request))
        .command_to::<Case>(case_ref(case.id())?, Command::Collect { phone, files })
        .await?;
    Ok(v1::DownloadResultResponse { meta, archive: archive.into() })
}
