//! An in-memory disk that produces the images a power cut could leave: all synced data, plus any subset of
//! the sectors written since.

use parking_lot::Mutex;
use redb::{BackendError, StorageBackend};
use std::{io, sync::Arc};

const SECTOR: usize = 512;

#[derive(Debug)]
enum Change {
    Length(usize),
    Sector(usize, Vec<u8>),
}

#[derive(Debug, Default)]
struct Disk {
    live: Vec<u8>,
    synced: Vec<u8>,
    since: Vec<Change>,
    rng: u64,
    /// The images that power cuts during each sync would have left, or `None` if they are not being recorded.
    cuts: Option<Vec<Vec<u8>>>,
}

impl Disk {
    /// Builds a crash image in which, on average, `kept` of every 16 unsynced changes reached the disk.
    fn crash_image(&mut self, kept: u64) -> Vec<u8> {
        let mut image = self.synced.clone();
        for change in &self.since {
            self.rng = self.rng.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            match change {
                _ if self.rng >> 60 >= kept => {}
                Change::Length(length) => image.resize(*length, 0),
                Change::Sector(at, bytes) => {
                    if let Some(sector) = image.get_mut(*at..at + bytes.len()) {
                        sector.copy_from_slice(bytes);
                    }
                }
            }
        }
        image
    }

    fn cut(&mut self) {
        if self.cuts.is_some() {
            let images = [0, 8, 15, 16].map(|kept| self.crash_image(kept));
            self.cuts.get_or_insert_default().extend(images);
        }
    }
}

#[derive(Debug, Clone, Default)]
pub struct Medium(Arc<Mutex<Disk>>);

impl Medium {
    pub fn holding(image: Vec<u8>) -> Self {
        Self(Arc::new(Mutex::new(Disk { live: image.clone(), synced: image, ..Disk::default() })))
    }

    pub fn watch(&self, seed: u64) {
        let mut disk = self.0.lock();
        (disk.rng, disk.cuts) = (seed, Some(Vec::new()));
    }

    /// Returns the crash images from the syncs since the last call, and those of a power cut now.
    pub fn cuts(&self) -> (Vec<Vec<u8>>, Vec<Vec<u8>>) {
        let mut disk = self.0.lock();
        let during = disk.cuts.replace(Vec::new()).unwrap_or_default();
        disk.cut();
        (during, disk.cuts.replace(Vec::new()).unwrap_or_default())
    }
}

fn beyond() -> BackendError {
    io::Error::from(io::ErrorKind::UnexpectedEof).into()
}

impl StorageBackend for Medium {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.0.lock().live.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let at = offset as usize;
        out.copy_from_slice(self.0.lock().live.get(at..at + out.len()).ok_or_else(beyond)?);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let mut disk = self.0.lock();
        disk.live.resize(len as usize, 0);
        disk.since.push(Change::Length(len as usize));
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        let mut disk = self.0.lock();
        disk.cut();
        disk.synced = disk.live.clone();
        disk.since.clear();
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let (mut disk, at) = (self.0.lock(), offset as usize);
        disk.live.get_mut(at..at + data.len()).ok_or_else(beyond)?.copy_from_slice(data);
        let sectors = (at..).step_by(SECTOR).zip(data.chunks(SECTOR));
        disk.since.extend(sectors.map(|(at, bytes)| Change::Sector(at, bytes.to_vec())));
        Ok(())
    }
}
