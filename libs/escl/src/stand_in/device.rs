//! The stand-in scanner's state, and its answers to eSCL requests.

use super::{
    Fault, Habits, Sheet,
    paper::{Format, Side},
};
use crate::{capabilities::NAMESPACES, xml::Element};
use http::StatusCode;
use std::collections::VecDeque;

const RESOLUTIONS: [u32; 4] = [75, 150, 200, 300];
/// The largest region, in 1/300 of an inch.
const AREA_MAX: (u32, u32) = (2_550, 3_508);
const HEADER: &str = r#"<?xml version="1.0" encoding="UTF-8"?>"#;

struct Job {
    number: u64,
    format: Format,
    feeds: bool,
    duplex: bool,
    /// The sides of the sheet that has been drawn in, or the page on the glass.
    sides: VecDeque<Side>,
    state: &'static str,
    pages: u32,
    /// The number of 503 and 404 responses since the last page.
    delays: u32,
}

/// The answer to a request for a file.
pub enum Next {
    File(Format, Vec<Side>),
    /// The connection breaks within the file.
    Broken,
    Status(StatusCode),
}

#[derive(Default)]
pub struct Device {
    pub habits: Habits,
    pub busy: bool,
    pub requests: u64,
    feeder: VecDeque<Sheet>,
    /// The coming fault, and the number of pages before it.
    fault: Option<(u32, Fault)>,
    /// True if a job has found the feeder empty, and no status has reported that yet.
    found_empty: bool,
    job: Option<Job>,
    /// The number of sides scanned so far. It makes every picture differ, as real scans do.
    scanned: u32,
}

impl Device {
    pub fn new(habits: Habits) -> Self {
        Self { habits, ..Self::default() }
    }

    pub fn load(&mut self, sheets: &[Sheet]) {
        (self.feeder, self.fault) = (sheets.iter().copied().collect(), None);
    }

    pub fn fail_after(&mut self, pages: u32, fault: Fault) {
        self.fault = Some((pages, fault));
    }

    pub fn sheets(&self) -> usize {
        self.feeder.len()
    }

    pub fn fault(&self) -> Option<Fault> {
        self.fault.filter(|(pages, _)| *pages == 0).map(|(_, fault)| fault)
    }

    pub fn is_scanning(&self) -> bool {
        self.job.as_ref().is_some_and(|job| job.state == "Processing")
    }

    pub fn abort(&mut self) {
        if let Some(job) = self.job.as_mut().filter(|job| job.state == "Processing") {
            job.state = "Canceled";
        }
    }

    fn media_type(&self) -> &'static str {
        if self.habits.only_pdf { "application/pdf" } else { "image/jpeg" }
    }

    pub fn capabilities(&self) -> String {
        let resolutions = RESOLUTIONS.map(|dpi| {
            format!(
                "<scan:DiscreteResolution><scan:XResolution>{dpi}</scan:XResolution>\
                 <scan:YResolution>{dpi}</scan:YResolution></scan:DiscreteResolution>"
            )
        });
        let (resolutions, format, (width, height)) = (resolutions.concat(), self.media_type(), AREA_MAX);
        let input = |name: &str| {
            format!(
                "<scan:{name}><scan:MinWidth>16</scan:MinWidth><scan:MaxWidth>{width}</scan:MaxWidth>\
                 <scan:MinHeight>16</scan:MinHeight><scan:MaxHeight>{height}</scan:MaxHeight>\
                 <scan:SettingProfiles><scan:SettingProfile><scan:ColorModes><scan:ColorMode>Grayscale8</scan:ColorMode>\
                 <scan:ColorMode>RGB24</scan:ColorMode></scan:ColorModes><scan:DocumentFormats>\
                 <pwg:DocumentFormat>{format}</pwg:DocumentFormat><scan:DocumentFormatExt>{format}</scan:DocumentFormatExt>\
                 </scan:DocumentFormats><scan:SupportedResolutions><scan:DiscreteResolutions>{resolutions}\
                 </scan:DiscreteResolutions></scan:SupportedResolutions></scan:SettingProfile></scan:SettingProfiles>\
                 <scan:SupportedIntents><scan:Intent>Document</scan:Intent></scan:SupportedIntents></scan:{name}>"
            )
        };
        let glass = format!("<scan:Platen>{}</scan:Platen>", input("PlatenInputCaps"));
        format!(
            "{HEADER}<scan:ScannerCapabilities {NAMESPACES}><pwg:Version>2.63</pwg:Version>\
             <pwg:MakeAndModel>Okno stand-in scanner</pwg:MakeAndModel>{}<scan:Adf>{}{}<scan:AdfOptions>\
             <scan:AdfOption>DetectPaperLoaded</scan:AdfOption><scan:AdfOption>Duplex</scan:AdfOption></scan:AdfOptions>\
             </scan:Adf></scan:ScannerCapabilities>",
            if self.habits.no_glass { "" } else { &glass },
            input("AdfSimplexInputCaps"),
            input("AdfDuplexInputCaps"),
        )
    }

    pub fn status(&mut self) -> String {
        let found_empty = std::mem::take(&mut self.found_empty);
        let empty = if self.habits.blind_feeder { found_empty } else { self.feeder.is_empty() };
        let feeder = match self.fault() {
            _ if self.habits.error_details => "ScannedAdfLoaded",
            Some(Fault::Jam) => "ScannerAdfJam",
            Some(Fault::CoverOpen) => "ScannerAdfDoorOpen",
            Some(Fault::DoubleFeed) => "ScannerAdfMultipickDetected",
            None if empty => "ScannerAdfEmpty",
            None => "ScannerAdfLoaded",
        };
        let state = if self.busy || self.is_scanning() { "Processing" } else { "Idle" };
        let job = self.job.as_ref().map(|Job { number, pages, state, .. }| {
            format!(
                "<scan:JobInfo><pwg:JobUri>/eSCL/ScanJobs/{number}</pwg:JobUri>\
                 <pwg:ImagesCompleted>{pages}</pwg:ImagesCompleted><pwg:JobState>{state}</pwg:JobState></scan:JobInfo>"
            )
        });
        format!(
            "{HEADER}<scan:ScannerStatus {NAMESPACES}><pwg:Version>2.63</pwg:Version><pwg:State>{state}</pwg:State>\
             <scan:AdfState>{feeder}</scan:AdfState><scan:Jobs>{}</scan:Jobs></scan:ScannerStatus>",
            job.unwrap_or_default()
        )
    }

    pub fn error_details(&self) -> &'static str {
        match self.fault() {
            Some(Fault::CoverOpen) => "<Error><Type>DeviceCoverOpenException</Type></Error>",
            Some(_) => "<Error><Type>DevicePaperJamException</Type></Error>",
            None => "<Error><Type>DeviceFeederEmptyException</Type></Error>",
        }
    }

    /// Creates a job and returns its `Location`. Like a real scanner, it refuses settings that it has not offered.
    pub fn create(&mut self, ticket: &[u8]) -> Result<String, StatusCode> {
        let ticket = Element::parse(ticket, "ScanSettings").ok_or(StatusCode::BAD_REQUEST)?;
        if self.busy || self.is_scanning() {
            return Err(StatusCode::SERVICE_UNAVAILABLE);
        }
        let feeds = ticket.text_of("InputSource") == "Feeder";
        let format = self.format(&ticket).ok_or(StatusCode::CONFLICT)?;
        let knows = !self.habits.blind_feeder && !self.habits.error_details;
        let blocked = if feeds {
            knows && (self.feeder.is_empty() || self.fault().is_some())
        } else {
            self.habits.no_glass
        };
        if blocked {
            return Err(StatusCode::CONFLICT);
        }
        let number = self.job.as_ref().map_or(1, |job| job.number + 1);
        let sides = if feeds { VecDeque::new() } else { [self.side(true)].into() };
        let duplex = ticket.text_of("Duplex") == "true";
        self.job =
            Some(Job { number, format, feeds, duplex, sides, state: "Processing", pages: 0, delays: 0 });
        Ok(format!("{}/eSCL/ScanJobs/{number}", self.habits.location_host))
    }

    fn format(&self, ticket: &Element) -> Option<Format> {
        let dpi = ticket.number("XResolution").filter(|dpi| RESOLUTIONS.contains(dpi))?;
        let pixels = |name: &str, most: u32| {
            ticket.number(name).filter(|length| (16..=most).contains(length)).map(|length| length * dpi / 300)
        };
        let grey = match ticket.text_of("ColorMode") {
            "Grayscale8" => true,
            "RGB24" => false,
            _ => return None,
        };
        let (width, height) = (pixels("Width", AREA_MAX.0)?, pixels("Height", AREA_MAX.1)?);
        let offered = ticket.text_of("DocumentFormat") == self.media_type();
        offered.then_some(Format { width, height, dpi, grey, pdf: self.habits.only_pdf })
    }

    fn side(&mut self, printed: bool) -> Side {
        self.scanned += 1;
        Side { serial: self.scanned, printed }
    }

    pub fn delete(&mut self, number: u64) -> StatusCode {
        if self.job.as_ref().is_none_or(|job| job.number != number) {
            return StatusCode::NOT_FOUND;
        }
        self.abort();
        StatusCode::OK
    }

    pub fn next(&mut self, number: u64) -> Next {
        let Some(mut job) = self.job.take_if(|job| job.number == number && job.state == "Processing") else {
            return Next::Status(StatusCode::NOT_FOUND);
        };
        let next = self.advance(&mut job);
        self.job = Some(job);
        next
    }

    fn advance(&mut self, job: &mut Job) -> Next {
        let has_paper = !job.sides.is_empty() || (job.feeds && !self.feeder.is_empty());
        if has_paper && job.delays < self.habits.busy_before_page + self.habits.not_found_before_page {
            job.delays += 1;
            let busy = job.delays <= self.habits.busy_before_page;
            return Next::Status(if busy { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::NOT_FOUND });
        }
        job.delays = 0;
        let most = if job.format.pdf { usize::MAX } else { 1 };
        let sides: Vec<Side> = std::iter::from_fn(|| self.scan_side(job)).take(most).collect();
        if !sides.is_empty() {
            return Next::File(job.format, sides);
        }
        let failed = job.feeds && self.fault().is_some();
        job.state = if failed || job.pages == 0 { "Aborted" } else { "Completed" };
        self.found_empty = job.feeds && !failed;
        match &self.habits {
            habits if habits.breaks_off && failed => Next::Broken,
            habits if habits.error_details && job.state == "Aborted" => {
                Next::Status(StatusCode::INTERNAL_SERVER_ERROR)
            }
            habits if habits.blind_feeder && job.feeds => Next::Status(StatusCode::CONFLICT),
            _ => Next::Status(StatusCode::NOT_FOUND),
        }
    }

    /// Scans the next side. Returns `None` at the end of the paper and at a fault.
    fn scan_side(&mut self, job: &mut Job) -> Option<Side> {
        if job.feeds && self.fault().is_some() {
            return None;
        }
        if job.feeds && job.sides.is_empty() {
            let sheet = self.feeder.pop_front()?;
            job.sides.push_back(self.side(sheet != Sheet::Blank));
            job.sides.extend(job.duplex.then(|| self.side(sheet == Sheet::TwoSided)));
        }
        let side = job.sides.pop_front()?;
        if let Some((pages, _)) = self.fault.as_mut().filter(|_| job.feeds) {
            *pages -= 1;
        }
        job.pages += 1;
        Some(side)
    }
}
