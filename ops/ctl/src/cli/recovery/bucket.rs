//! The options that let the backup and restore commands use a bucket where they take a directory.

use crate::cli::Failure;
use clap::Args;
use okno_bucket::{Bucket, BucketSection};
use okno_ops::backup::target::{Place, Target};
use std::{
    path::{Path, PathBuf},
    time::Duration,
};

#[derive(Debug, Clone, Args)]
pub struct BucketArgs {
    /// For a bucket: file with the access key, as one line KEY_ID:SECRET
    #[arg(long, value_name = "FILE")]
    bucket_credentials: Option<PathBuf>,
    /// For a bucket: region that requests are signed for
    #[arg(long, value_name = "REGION", default_value_t = BucketSection::default().region)]
    bucket_region: String,
    /// For a bucket: certificate authorities that its server is checked against
    #[arg(long, value_name = "FILE", default_value_os_t = BucketSection::default().ca)]
    bucket_ca: PathBuf,
    /// For a bucket: time limit of one request [default: 30s]
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
    bucket_timeout: Option<Duration>,
    /// For a bucket: outbound proxy, as http://host:port
    #[arg(long, value_name = "URL")]
    bucket_proxy: Option<String>,
    /// For a bucket: file with the proxy's credentials, as one line user:password
    #[arg(long, value_name = "FILE")]
    bucket_proxy_credentials: Option<PathBuf>,
}

impl BucketArgs {
    /// Returns the place that `target` names: a bucket if it is a URL, and otherwise a directory.
    pub fn place(&self, target: &Path) -> Result<Place, Failure> {
        let Some(url) = target.to_str().filter(|text| text.contains("://")) else { return Ok(target.into()) };
        let credentials_file = self.bucket_credentials.clone().ok_or_else(|| {
            Failure::Usage("a bucket needs --bucket-credentials FILE, with one line KEY_ID:SECRET".to_owned())
        })?;
        let section = BucketSection {
            url: url.to_owned(),
            credentials_file,
            region: self.bucket_region.clone(),
            ca: self.bucket_ca.clone(),
            timeout: self.bucket_timeout.unwrap_or(BucketSection::default().timeout),
            proxy: self.bucket_proxy.clone(),
            proxy_credentials_file: self.bucket_proxy_credentials.clone(),
        };
        let bucket = Bucket::new(&section).map_err(|error| error.to_string());
        let checked = bucket.and_then(|bucket| section.check_files().map(|()| bucket.into()));
        checked.map_err(|detail| Failure::Usage(format!("the bucket's {detail}")))
    }

    pub fn open(&self, target: &Path) -> Result<Target, Failure> {
        Ok(Target::open(self.place(target)?)?)
    }

    /// Returns the arguments that name `target` in a suggested command.
    pub fn suggest(&self, target: &Path) -> String {
        let credentials =
            self.bucket_credentials.iter().map(|file| format!(" --bucket-credentials {}", file.display()));
        format!("{}{}", target.display(), credentials.collect::<String>())
    }
}
