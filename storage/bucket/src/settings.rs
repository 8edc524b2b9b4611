//! The settings of one bucket, and the parts of its URL.

use http::Uri;
use okno_settings::{InvalidSetting, between, section};
use std::{path::PathBuf, time::Duration};

section! {
    /// An S3-compatible bucket. It must exist, and must have neither versioning nor object lock.
    pub struct BucketSection {
        /// The server, the bucket and an optional prefix, such as `https://s3.example.ru/okno/backups`. If
        /// empty, no bucket is used.
        url: String = String::new();
        /// Required with `url`. The file with the access key, as one line `KEY_ID:SECRET` or as the lines
        /// `aws_access_key_id = …` and `aws_secret_access_key = …`. A changed file takes effect at once.
        credentials_file: PathBuf = PathBuf::new();
        /// The region that requests are signed for.
        region: String = "us-east-1".to_owned();
        /// The certificate authorities that an `https://` server is checked against.
        ca: PathBuf = okno_pki::files::system_authorities();
        /// The time limit of one request, which carries at most 8 MiB.
        timeout: Duration = Duration::from_secs(30), between(Duration::from_secs(1), Duration::from_secs(600));
        /// An outbound proxy, as `http://host:port`.
        proxy: Option<String> = None;
        /// The file with the proxy's credentials, as one line `user:password`.
        proxy_credentials_file: Option<PathBuf> = None;
    }
    check = BucketSection::validate;
}

/// A parsed bucket URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Location {
    /// The scheme, host and port.
    pub server: String,
    pub bucket: String,
    /// The prefix of all keys. It is empty or ends with a slash.
    pub prefix: String,
}

impl Location {
    /// An error never quotes the text, which might contain a secret.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        const EXPECTED: &str = "expected https://host[:port]/bucket[/prefix]";
        let text = text.trim();
        if text.contains('@') {
            return Err("the access key belongs in the credentials file");
        }
        let url: Uri = text.parse().map_err(|_| EXPECTED)?;
        let (Some(scheme @ ("http" | "https")), Some(authority)) = (url.scheme_str(), url.authority()) else {
            return Err(EXPECTED);
        };
        let has_bad_port =
            authority.as_str() != authority.host() && url.port_u16().is_none_or(|port| port == 0);
        if url.query().is_some() || text.contains('#') || authority.host().is_empty() || has_bad_port {
            return Err(EXPECTED);
        }
        let mut parts = url.path().split('/').filter(|part| !part.is_empty());
        let is_plain = |part: &str| {
            !part.starts_with('.') && part.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_.".contains(&b))
        };
        if !parts.clone().all(is_plain) {
            return Err("expected only Latin letters, digits, '-', '_' and '.' in the bucket and the prefix");
        }
        let bucket = parts.next().ok_or(EXPECTED)?.to_owned();
        // The signature covers the Host header, which omits a default port.
        let default_port = if scheme == "https" { ":443" } else { ":80" };
        let host = authority.as_str().trim_end_matches(default_port).to_ascii_lowercase();
        Ok(Self {
            server: format!("{scheme}://{host}"),
            bucket,
            prefix: parts.flat_map(|part| [part, "/"]).collect(),
        })
    }

    pub fn url(&self) -> String {
        format!("{}/{}/{}", self.server, self.bucket, self.prefix).trim_end_matches('/').to_owned()
    }
}

impl BucketSection {
    /// Returns true if the section names a bucket.
    pub fn is_set(&self) -> bool {
        !self.url.trim().is_empty()
    }

    /// Returns true if both sections name a bucket, and one's objects would lie among the other's.
    pub fn overlaps(&self, other: &Self) -> bool {
        let (Ok(one), Ok(other)) = (Location::parse(&self.url), Location::parse(&other.url)) else {
            return false;
        };
        (&one.server, &one.bucket) == (&other.server, &other.bucket)
            && (one.prefix.starts_with(&other.prefix) || other.prefix.starts_with(&one.prefix))
    }

    /// Reads the files that the section names, without contacting the server. The error begins with the name of the
    /// setting.
    pub fn check_files(&self) -> Result<(), String> {
        let Ok(location) = Location::parse(&self.url) else { return Ok(()) };
        crate::credentials::read(&self.credentials_file)?;
        crate::transport::client(self, &location).map(drop)
    }

    fn validate(&self) -> Result<(), InvalidSetting> {
        if !self.is_set() {
            return Ok(());
        }
        Location::parse(&self.url).map_err(|detail| InvalidSetting::new("url", detail))?;
        if self.credentials_file.as_os_str().is_empty() {
            return Err(InvalidSetting::new("credentials_file", "required: the file with the access key"));
        }
        if self.region.is_empty()
            || !self.region.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b))
        {
            return Err(InvalidSetting::new("region", "expected a name such as ru-central1"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_normalised_or_refused_with_the_expected_form() {
        let url = |text| Location::parse(text).map(|location| location.url());
        assert_eq!(url(" HTTPS://S3.Example:443/okno//a/b/ ").as_deref(), Ok("https://s3.example/okno/a/b"));
        assert_eq!(url("http://127.0.0.1:8333/okno").as_deref(), Ok("http://127.0.0.1:8333/okno"));
        for wrong in [
            "s3://okno/a",
            "https://s3.example",
            "s3.example/okno",
            "https://s3.example/a?b",
            "http://a:99999/b",
        ] {
            assert_eq!(url(wrong), Err("expected https://host[:port]/bucket[/prefix]"), "{wrong}");
        }
        assert!(url("https://s3.example/okno/../other").is_err());
        assert_eq!(
            url("https://id:secret@s3.example/okno"),
            Err("the access key belongs in the credentials file")
        );
    }

    #[test]
    fn nested_prefixes_overlap() {
        let at =
            |path: &str| BucketSection { url: format!("https://s3.example/{path}"), ..Default::default() };
        assert!(at("okno").overlaps(&at("okno/scans")) && at("okno/a/").overlaps(&at("okno/a")));
        assert!(!at("okno/a").overlaps(&at("okno/ab")) && !at("okno").overlaps(&at("other")));
        assert!(!BucketSection::default().overlaps(&BucketSection::default()));
    }
}
