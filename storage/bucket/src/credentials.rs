//! The only source of credentials: one file, which is read for every request so that a key can be replaced at any time.

use crate::BucketError;
use object_store::{CredentialProvider, aws::AwsCredential};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

const BYTES_MAX: u64 = 4 * 1024;

#[derive(Debug)]
pub(crate) struct CredentialsFile(pub PathBuf);

#[async_trait::async_trait]
impl CredentialProvider for CredentialsFile {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        read(&self.0).map(Arc::new).map_err(|detail| object_store::Error::Generic {
            store: "S3",
            source: Box::new(BucketError::Settings(detail)),
        })
    }
}

/// Reads the access key. An error never quotes the file's contents.
pub(crate) fn read(path: &Path) -> Result<AwsCredential, String> {
    let fail = |detail: &dyn std::fmt::Display| format!("credentials_file: {}: {detail}", path.display());
    let text = okno_settings::read_text(path, BYTES_MAX).map_err(|error| fail(&error))?;
    let (key_id, secret_key) = parse(&text).ok_or_else(|| {
        fail(&"expected one line KEY_ID:SECRET, or one aws_access_key_id and one aws_secret_access_key")
    })?;
    Ok(AwsCredential { key_id: key_id.to_owned(), secret_key: secret_key.to_owned(), token: None })
}

fn parse(text: &str) -> Option<(&str, &str)> {
    let lines: Vec<&str> = text
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with(['#', '[']))
        .collect();
    let named = |name: &str| {
        let pairs = lines.iter().filter_map(|line| line.split_once('='));
        let mut values = pairs.filter(|(key, _)| key.trim().eq_ignore_ascii_case(name));
        values.next().filter(|_| values.next().is_none()).map(|(_, value)| value)
    };
    let (id, secret) = match lines[..] {
        // An id may itself contain a colon, as in `tenant:user`.
        [line] => line.rsplit_once(':')?,
        _ => (named("aws_access_key_id")?, named("aws_secret_access_key")?),
    };
    let [id, secret] = [id, secret].map(|value| value.trim().trim_matches(['"', '\'']));
    let is_valid = |value: &str| !value.is_empty() && value.bytes().all(|b| b.is_ascii_graphic());
    (is_valid(id) && is_valid(secret)).then_some((id, secret))
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn both_forms_are_read_and_ambiguous_files_are_refused() {
        let profile =
            "[default]\r\naws_access_key_id = id\r\nAWS_SECRET_ACCESS_KEY=\"se/cret=\"\r\nregion = x\r\n";
        for text in ["id:se/cret=", "# the scans\n id : se/cret= \r\n\r\n", profile] {
            assert_eq!(parse(text), Some(("id", "se/cret=")), "{text}");
        }
        for text in ["", "id", "id:", ":secret", "id:секрет", "a:b\nc:d", &profile.repeat(2)] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
