//! Writes anew each line of a file of public samples of payment codes from its own fields, and compares (`make vectors`).
//!
//! The samples are others' work and stay outside the repository: `[{"name": "…", "expected": "ST00012|Name=…|"}]`.

use okno_forms::payment::{Account, line};
use std::{error::Error, process::ExitCode};

fn again(expected: &str) -> Option<String> {
    let separator = expected.chars().nth("ST00012".len())?;
    let pairs: Vec<_> = expected.split(separator).filter_map(|pair| pair.split_once('=')).collect();
    let [(_, name), (_, number), (_, bank), (_, bik), (_, correspondent), further @ ..] = pairs.as_slice()
    else {
        return None;
    };
    Some(line(Account { name, number, bank, bik, correspondent }, further))
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let path = std::env::args().nth(1).ok_or("expected the path of payment-qr.json")?;
    let samples: Vec<serde_json::Value> = serde_json::from_slice(&std::fs::read(path)?)?;
    let mut passed = 0;
    for sample in &samples {
        let expected = sample["expected"].as_str().unwrap_or_default();
        match again(expected) {
            Some(own) if own == expected => passed += 1,
            own => println!("FAILED {}: {own:?}", sample["name"]),
        }
    }
    println!("payment codes: {passed} of {} passed", samples.len());
    Ok(if passed > 0 && passed == samples.len() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
