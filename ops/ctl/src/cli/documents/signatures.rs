//! `oknoctl signature`: lists, makes, exports and verifies the signatures in a case.

use super::files;
use crate::cli::{
    Failure, Session,
    casework::cases,
    output::{self, table},
};
use clap::{Args, Subcommand};
use okno_client::{
    CallOptions,
    v1::{self, CaseSignature, SignatureCheck},
};
use std::{
    fs::{DirBuilder, OpenOptions},
    io::Write,
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
    time::Duration,
};

/// The deadline for verifying one signature. It allows for the largest file with the slowest signing
/// provider.
const CHECK_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Debug, Subcommand)]
pub enum SignatureCommand {
    /// List a case's decisions and signatures, and who made them
    List {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Verify every signature of a case again, as of the time it was submitted; exit code 1 if one is not
    /// valid
    Check { case: String },
    /// Save every signed file with its signature in a new directory, for independent verification
    Export {
        case: String,
        #[arg(long, value_name = "FOLDER")]
        out: PathBuf,
    },
    /// Save the text to sign for a decision or request to a new file
    Text {
        #[command(flatten)]
        about: SubjectArgs,
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Submit your detached signature of the text saved by `signature text`
    Sign {
        #[command(flatten)]
        about: SubjectArgs,
        /// Signature file: CMS as DER, PEM or bare base64
        #[arg(long, value_name = "FILE")]
        signature: PathBuf,
    },
    /// Show or set the СНИЛС that identifies a person's own certificates
    Owner {
        /// The person's id in the directory
        person: String,
        /// СНИЛС to set; an empty value removes it
        #[arg(long)]
        snils: Option<String>,
    },
}

#[derive(Debug, Args)]
pub struct SubjectArgs {
    /// Case id, or the case number on the receipt
    case: String,
    #[arg(value_parser = ["decision", "request"])]
    kind: String,
    /// Number of the decision or request, as shown by `signature list`
    number: u32,
}

pub async fn run(session: &Session, command: SignatureCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        SignatureCommand::List { case } => {
            output::print(format, &list(session, case).await?.1, signatures_table)
        }
        SignatureCommand::Check { case } => return check(session, case).await,
        SignatureCommand::Export { case, out } => {
            let (_, response) = list(session, case).await?;
            DirBuilder::new().mode(0o700).create(&out).map_err(files::path_error(&out))?;
            for (index, one) in (1..).zip(&response.signatures) {
                let (content, signature) =
                    (one.content.clone().unwrap_or_default(), one.signature.clone().unwrap_or_default());
                // A file name is limited to 255 bytes. Keep the end of the name, because the extension shows
                // the file's type.
                let chars: Vec<char> =
                    content.name.chars().map(|ch| if ch == '/' { '_' } else { ch }).collect();
                let name = format!("{index}-{}", String::from_iter(&chars[chars.len().saturating_sub(60)..]));
                for (id, name) in [(content.id, name.clone()), (signature.id, format!("{name}.sig"))] {
                    let request =
                        v1::GetFileContentRequest { id, read: session.read(), ..Default::default() };
                    let path = out.join(name);
                    files::save(session.client.file_content(request).await?, create(&path)?, &path).await?;
                }
            }
            output::print(format, &response, |r| {
                format!("{}: {} files, each beside its signature", out.display(), r.signatures.len())
            });
        }
        SignatureCommand::Text { about, out } => {
            let (_, _, response) = statement(session, about).await?;
            create(&out)?.write_all(response.text.as_bytes()).map_err(files::path_error(&out))?;
            output::print(format, &response, |r| format!("{}: {}", out.display(), r.title));
        }
        SignatureCommand::Sign { about, signature } => {
            let (case_id, subject, statement) = statement(session, about).await?;
            let case = session.call(v1::GetCaseRequest { case_id: case_id.clone(), read }).await?.case;
            let file = files::upload(session, &case.unwrap_or_default().office, &signature).await?;
            let signature = Some(v1::NamedFile { id: file.id, name: file.name });
            let request = v1::SignStatementRequest { meta, case_id, subject, signs: statement.id, signature };
            output::print(format, &session.call(request).await?, |r| {
                format!("signed; the signature is {}", check_label(r.check()))
            });
        }
        SignatureCommand::Owner { person: person_id, snils: Some(snils) } => {
            let response = session.call(v1::PutSignatoryRequest { meta, person_id, snils }).await?;
            output::print(format, &response, |_| "saved".to_owned());
        }
        SignatureCommand::Owner { person: person_id, snils: None } => {
            let response = session.call(v1::GetSignatoryRequest { read, person_id }).await?;
            output::print(format, &response, |r| {
                if r.snils.is_empty() { "no СНИЛС is entered".to_owned() } else { r.snils.clone() }
            });
        }
    }
    Ok(())
}

/// Creates a new file that only its owner can read, because it will contain personal data.
fn create(path: &Path) -> Result<std::fs::File, Failure> {
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).map_err(files::path_error(path))
}

async fn list(session: &Session, case: String) -> Result<(String, v1::ListSignaturesResponse), Failure> {
    let case_id = cases::resolve_case_id(session, case).await?;
    Ok((case_id.clone(), session.call(v1::ListSignaturesRequest { read: session.read(), case_id }).await?))
}

async fn statement(
    session: &Session,
    SubjectArgs { case, kind, number }: SubjectArgs,
) -> Result<(String, Option<v1::SignedSubject>, v1::GetStatementResponse), Failure> {
    let (case_id, subject) =
        (cases::resolve_case_id(session, case).await?, Some(v1::SignedSubject { kind, number }));
    let request = v1::GetStatementRequest {
        unsent: None,
        read: session.read(),
        case_id: case_id.clone(),
        subject: subject.clone(),
    };
    Ok((case_id, subject, session.call(request).await?))
}

async fn check(session: &Session, case: String) -> Result<(), Failure> {
    let (case_id, before) = list(session, case).await?;
    for one in &before.signatures {
        let id = |file: &Option<v1::FileRef>| file.as_ref().map(|file| file.id.clone()).unwrap_or_default();
        let request = v1::CheckSignatureRequest {
            read: None,
            case_id: case_id.clone(),
            subject: one.subject.clone(),
            content: id(&one.content),
            signature: id(&one.signature),
        };
        let options = CallOptions { deadline: Some(CHECK_TIMEOUT), ..CallOptions::default() };
        session.client.call_with(request, options).await?;
    }
    let response = session.call(v1::ListSignaturesRequest { read: None, case_id }).await?;
    output::print(session.format, &response, signatures_table);
    match response.signatures.iter().filter(|one| one.check() != SignatureCheck::Valid).count() {
        0 => Ok(()),
        bad => {
            Err(Failure::Broken(format!("{bad} of {} signatures are not good", response.signatures.len())))
        }
    }
}

pub fn check_label(check: SignatureCheck) -> &'static str {
    match check {
        SignatureCheck::Valid => "good",
        SignatureCheck::Invalid => "bad",
        SignatureCheck::Unchecked | SignatureCheck::Unspecified => "unchecked",
    }
}

fn check_details(one: &CaseSignature) -> String {
    let finding = one.finding.clone().unwrap_or_default();
    let mut lines = vec![check_label(one.check()).to_owned(), finding.why, finding.name, finding.serial];
    lines.extend(finding.revoked_later.map(|at| format!("revoked later, {}", output::timestamp(Some(&at)))));
    lines.extend(
        (one.check() == SignatureCheck::Valid && !finding.revocation_checked)
            .then(|| "revocation not checked".to_owned()),
    );
    lines.retain(|line| !line.is_empty());
    lines.join("\n")
}

fn signatures_table(response: &v1::ListSignaturesResponse) -> String {
    let named = |subject: &Option<v1::SignedSubject>| {
        subject.as_ref().map(|one| format!("{} {}", one.kind, one.number)).unwrap_or_default()
    };
    let decided = |subject| {
        response
            .signable
            .iter()
            .find(|one| one.subject == subject)
            .map(|one| one.by_name.clone())
            .unwrap_or_default()
    };
    let signed = response.signatures.iter().map(|one| {
        [
            named(&one.subject),
            one.title.clone(),
            decided(one.subject.clone()),
            one.by_name.clone(),
            output::timestamp(one.at.as_ref()),
            check_details(one),
        ]
    });
    let unsigned = response
        .signable
        .iter()
        .filter(|one| response.signatures.iter().all(|signature| signature.subject != one.subject));
    let unsigned = unsigned.map(|one| {
        [
            named(&one.subject),
            one.title.clone(),
            one.by_name.clone(),
            String::new(),
            String::new(),
            "none".to_owned(),
        ]
    });
    table(["WHAT", "TITLE", "DECIDED BY", "BROUGHT BY", "AT", "SIGNATURE"], signed.chain(unsigned))
}
