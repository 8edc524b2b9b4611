//! The reads that an office server answers itself even while its link is up.

/// The methods that read one file. If the cluster does not have the file yet, they are served locally even
/// while the link is up.
const OF_A_FILE: [&str; 4] = [
    "/okno.v1.FileService/GetFile",
    "/okno.v1.FileService/GetFileContent",
    "/okno.v1.FormService/GetSheet",
    "/okno.v1.PictureService/GetPicture",
];

/// The methods that read the catalogue or directory. A complete replica serves them even while the link is
/// up, because they make up most of a page's bytes (R-R9).
const OF_THE_WORLD: [&str; 5] = [
    "/okno.v1.CatalogueService/GetService",
    "/okno.v1.CatalogueService/ListServices",
    "/okno.v1.DirectoryService/GetOffice",
    "/okno.v1.DirectoryService/ListOffices",
    "/okno.v1.DirectoryService/ListWindows",
];

/// Returns true if the method reads the catalogue or directory. The replica has both in full and lags by at
/// most a round trip. It already includes changes made through this office.
pub fn reads_the_world(path: &str) -> bool {
    OF_THE_WORLD.contains(&path)
}

pub(super) fn reads_a_file(path: &str) -> bool {
    OF_A_FILE.contains(&path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_methods_exist() {
        for path in OF_A_FILE.iter().chain(&OF_THE_WORLD) {
            assert!(okno_api::access::find(path).is_some(), "{path}");
        }
    }
}
