//! Generates and uploads test files, and inspects their replicas on the nodes' disks.

use crate::harness::cluster::{CATCH_UP_WITHIN, Cluster};
use crate::harness::desk::Desk;
use crate::harness::{eventually, people};
use okno_client::CallError;
use rand::{RngCore, SeedableRng};
use rand_chacha::ChaCha8Rng;
use sha2::{Digest, Sha256};
use std::path::PathBuf;

/// The prefix of every test file, which lets tests search for plaintext where none should be stored.
pub const PREFIX: &[u8] = b"a made-up paper ";

/// A test file whose bytes are derived from a seed number. It is not in any paginated format.
#[derive(Debug, Clone)]
pub struct TestFile {
    /// The file's SHA-256 in hexadecimal.
    pub id: String,
    pub bytes: Vec<u8>,
}

impl TestFile {
    /// Generates a file of `size` bytes, which must be at least 32.
    pub fn new(number: u64, size: usize) -> Self {
        let mut bytes = vec![0; size];
        ChaCha8Rng::seed_from_u64(number).fill_bytes(&mut bytes);
        bytes[..PREFIX.len()].copy_from_slice(PREFIX);
        Self { id: hex::encode(Sha256::digest(&bytes)), bytes }
    }

    /// Uploads the file for the quiet office.
    pub async fn upload(&self, officer: &Desk) -> Result<(), CallError> {
        let file = officer.client.upload_file(people::QUIET_OFFICE, "paper.bin", &self.bytes).await?;
        assert_eq!(file.id, self.id, "a file is named by its SHA-256");
        Ok(())
    }
}

impl Cluster {
    /// Generates a file and uploads it through any node.
    pub async fn test_file(&self, number: u64, size: usize) -> TestFile {
        let test_file = TestFile::new(number, size);
        test_file.upload(&self.officer()).await.expect("a file is taken");
        test_file
    }

    /// Returns the path of a node's replica of a file, whether or not it exists.
    pub fn replica_path(&self, node: u64, test_file: &TestFile) -> PathBuf {
        self.entry(node).data.join("blobs").join(&test_file.id[..2]).join(&test_file.id)
    }

    /// Returns true if the node has a replica of sufficient length. Replicas are sealed, so only the node can
    /// verify the content.
    pub fn has_replica(&self, node: u64, test_file: &TestFile) -> bool {
        self.replica_path(node, test_file)
            .metadata()
            .is_ok_and(|found| found.len() > test_file.bytes.len() as u64)
    }

    /// Downloads a file from one node and verifies it. The error describes what was returned instead.
    pub async fn check_download(&self, node: u64, test_file: &TestFile) -> Result<(), String> {
        match self.desk_at(node, "operator", people::OFFICER).client.download_file(&test_file.id).await {
            Ok((_, bytes)) if bytes == test_file.bytes => Ok(()),
            Ok((_, bytes)) => {
                Err(format!("node {node} gives {} other bytes for {}", bytes.len(), test_file.id))
            }
            Err(error) => Err(format!("node {node}, {}: {}: {error}", test_file.id, error.reason())),
        }
    }

    /// Waits until every running node has fetched these files by itself, then downloads and verifies each
    /// file from each node.
    pub async fn assert_files(&self, files: &[TestFile]) {
        for node in self.running() {
            eventually(&format!("node {node} has every file"), CATCH_UP_WITHIN, async || {
                files
                    .iter()
                    .find(|test_file| !self.has_replica(node, test_file))
                    .map_or(Ok(()), |test_file| Err(test_file.id.clone()))
            })
            .await;
            for test_file in files {
                self.check_download(node, test_file).await.unwrap_or_else(|error| panic!("{error}"));
            }
        }
    }
}
