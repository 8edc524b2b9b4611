//! Measures the cost of ten days offline for the sealed store. `ten_days DIRECTORY [COMMITS]` writes 75,000
//! synced commits of ten keys each, then times opening the store after a simulated crash.

use okno_sealed::{SealedEngine, StoreKey};
use okno_storage::engine::{Batch, Cf, Engine, Sync};
use std::{env, error::Error, fs, path::PathBuf, time::Instant};

fn main() -> Result<(), Box<dyn Error>> {
    let directory = PathBuf::from(env::args().nth(1).ok_or("usage: ten_days DIRECTORY [COMMITS]")?);
    let commits: u64 = env::args().nth(2).map_or(Ok(75_000), |text| text.parse())?;
    let directory = tempfile::tempdir_in(directory)?;
    let (path, crashed) = (directory.path().join("running"), directory.path().join("crashed"));
    let key = StoreKey::of([7; 32]);
    let engine = SealedEngine::open(&path, &key)?;
    let mut times = Vec::new();
    for commit in 0..commits {
        let mut batch = Batch::default();
        // Two journals are appended to. The other writes are scattered over the keys of 3,000 cases.
        for cf in [Cf::Log, Cf::Journal] {
            batch.put(cf, commit.to_be_bytes().into(), vec![1; 500]);
        }
        for part in 0..8 {
            let place = ((commit * 8 + part) % 60_000).wrapping_mul(0x9E37_79B9_7F4A_7C15);
            batch.put(Cf::Row, place.to_be_bytes().repeat(5), vec![2; 200]);
        }
        let began = Instant::now();
        engine.write(batch, Sync::Yes)?;
        times.push(began.elapsed());
    }
    times.sort();
    let share = |percent: usize| times.get(times.len() * percent / 100).copied().unwrap_or_default();
    println!("{commits} commits: median {:?}, 99 % {:?}", share(50), share(99));
    println!("file: {} MB", fs::copy(&path, &crashed)? / 1_000_000);
    drop(engine);
    for (name, path) in [("a crash", crashed), ("a stop", path)] {
        let began = Instant::now();
        let _engine = SealedEngine::open(&path, &key)?;
        println!("opened after {name} in {:?}", began.elapsed());
    }
    let status = fs::read_to_string("/proc/self/status")?;
    println!("{}", status.lines().find(|line| line.starts_with("VmHWM")).unwrap_or_default());
    Ok(())
}
