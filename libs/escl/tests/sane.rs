//! Drives the stand-in scanner with Debian's `scanimage` and `sane-airscan`, which were written for real scanners.

use okno_escl::stand_in::{Fault, Habits, Sheet, StandIn};
use tokio::process::Command;

/// Scans with discovery off. Returns the headers of the pictures, such as `P6 620 877`, and the program's messages.
async fn scanimage(device: &StandIn, arguments: &[&str]) -> (Vec<String>, String) {
    let folder = tempfile::tempdir().expect("a folder");
    let settings = format!(
        "[devices]\nstand-in = {}, escl\n[options]\ndiscovery = disable\nws-discovery = off\n",
        device.address()
    );
    std::fs::write(folder.path().join("airscan.conf"), settings).expect("written");
    std::fs::write(folder.path().join("dll.conf"), "airscan\n").expect("written");
    let output = Command::new("scanimage")
        .args([
            "--device-name=airscan:e0:stand-in",
            "--format=pnm",
            "--resolution=75",
            "-x",
            "210",
            "-y",
            "297",
        ])
        .arg("--batch=%d.pnm")
        .args(arguments)
        .current_dir(folder.path())
        .env("SANE_CONFIG_DIR", folder.path())
        // The backend must not reach the host's Avahi.
        .env("DBUS_SYSTEM_BUS_ADDRESS", format!("unix:path={}/none", folder.path().display()))
        .env("LC_ALL", "C")
        .kill_on_drop(true)
        .output()
        .await
        .expect("scanimage is installed (make setup-test installs sane-utils and sane-airscan)");
    let header = |number: u32| {
        let picture = std::fs::read(folder.path().join(format!("{number}.pnm"))).ok()?;
        let lines = picture.split(|byte| *byte == b'\n').filter(|line| !line.starts_with(b"#"));
        Some(lines.take(2).map(String::from_utf8_lossy).collect::<Vec<_>>().join(" "))
    };
    ((1..).map_while(header).collect(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[tokio::test]
async fn sane_airscan_scans_the_glass_and_the_feeder_and_recognises_the_faults() {
    let device = StandIn::start(0, Habits { chunked: true, ..Habits::default() }).await.unwrap();
    let (pictures, said) = scanimage(&device, &["--source=Flatbed", "--mode=Gray", "--batch-count=1"]).await;
    assert_eq!(pictures, ["P5 620 877"], "{said}");

    device.load(&[Sheet::TwoSided, Sheet::OneSided]);
    let (pictures, said) = scanimage(&device, &["--source=ADF Duplex", "--mode=Color"]).await;
    assert_eq!(pictures, ["P6 620 877"; 4], "{said}");

    for (fault, pages, message) in [
        (None, 0, "out of documents"),
        (Some(Fault::Jam), 2, "feeder jammed"),
        (Some(Fault::CoverOpen), 0, "cover is open"),
    ] {
        if let Some(fault) = fault {
            device.load(&[Sheet::OneSided; 3]);
            device.fail_after(pages, fault);
        }
        let (pictures, said) = scanimage(&device, &["--source=ADF"]).await;
        assert!(pictures.len() == pages as usize && said.contains(message), "{pictures:?}: {said}");
        assert!(!device.has_job());
    }
}
