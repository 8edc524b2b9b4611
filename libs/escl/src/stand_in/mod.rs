//! A scanner without hardware: an eSCL server on loopback with a glass and a two-sided feeder.
//!
//! Tests load paper and cause faults through [`StandIn`]. A person does the same on the page at `/`.
//! `device` is the scanner's state and protocol, `paper` draws the pages, and `server` is the HTTP side.

mod device;
mod paper;
mod server;

use device::Device;
use parking_lot::Mutex;
use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
};
use tokio::{net::TcpListener, task::JoinHandle};

/// A sheet of paper.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sheet {
    /// The sheet is printed on its front only.
    OneSided,
    TwoSided,
    Blank,
}

/// A fault of the feeder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    Jam,
    CoverOpen,
    DoubleFeed,
}

/// The ways in which real scanners and bridges differ. By default, the stand-in has none of them.
#[derive(Debug, Clone, Default)]
pub struct Habits {
    /// The scheme and host that a job's `Location` names. Without it, the header holds only a path.
    pub location_host: String,
    /// The number of 503 responses before each page.
    pub busy_before_page: u32,
    /// The number of 404 responses before each page.
    pub not_found_before_page: u32,
    /// Sends files in chunks, without a length.
    pub chunked: bool,
    /// Offers only PDF, and sends the whole stack as one file.
    pub only_pdf: bool,
    /// Lacks a glass.
    pub no_glass: bool,
    /// Reports paper in the feeder until a job finds none, and then answers 409, as AirSane does.
    pub blind_feeder: bool,
    /// Shows no fault in its status, and answers 500 with `ErrorDetails`, as NAPS2 does.
    pub error_details: bool,
    /// Breaks the connection in the middle of the page that has a fault.
    pub breaks_off: bool,
}

/// A running stand-in scanner. Dropping it closes its port.
pub struct StandIn {
    address: SocketAddr,
    device: Arc<Mutex<Device>>,
    server: JoinHandle<io::Result<()>>,
}

impl StandIn {
    /// Starts a scanner with an empty feeder on a loopback port. Port 0 selects a free one.
    pub async fn start(port: u16, habits: Habits) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
        let (address, device) = (listener.local_addr()?, Arc::new(Mutex::new(Device::new(habits))));
        let server = tokio::spawn(axum::serve(listener, server::router(device.clone())).into_future());
        Ok(Self { address, device, server })
    }

    pub fn socket(&self) -> SocketAddr {
        self.address
    }

    /// Returns the address under which an administrator lists the scanner.
    pub fn address(&self) -> String {
        format!("http://{}/eSCL", self.address)
    }

    /// Clears any fault, and replaces the paper in the feeder.
    pub fn load(&self, sheets: &[Sheet]) {
        self.device.lock().load(sheets);
    }

    /// Makes the feeder fail after this many more pages. With 0, the fault shows at once.
    pub fn fail_after(&self, pages: u32, fault: Fault) {
        self.device.lock().fail_after(pages, fault);
    }

    /// Makes the scanner refuse new jobs, as if somebody else were using it.
    pub fn set_busy(&self, busy: bool) {
        self.device.lock().busy = busy;
    }

    /// Cancels the running job, as the button on a scanner does.
    pub fn press_stop(&self) {
        self.device.lock().abort();
    }

    /// Returns true if a job has begun and has neither ended nor been deleted.
    pub fn has_job(&self) -> bool {
        self.device.lock().is_scanning()
    }

    /// Returns the number of requests that the scanner has received.
    pub fn requests(&self) -> u64 {
        self.device.lock().requests
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        self.server.abort();
    }
}
