//! The reads that an office server answers itself even while its link is up.

/// Reads of one file. They are served with the line up, too, for a file that the cluster does not have yet.
const OF_A_FILE: [&str; 4] = [
    "/okno.v1.FileService/GetFile",
    "/okno.v1.FileService/GetFileContent",
    "/okno.v1.FormService/GetSheet",
    "/okno.v1.PictureService/GetPicture",
];

/// Reads of catalogue and directory. A whole copy answers them with the line up, too: they are most of a page's bytes (R-R9).
const OF_THE_WORLD: [&str; 5] = [
    "/okno.v1.CatalogueService/GetService",
    "/okno.v1.CatalogueService/ListServices",
    "/okno.v1.DirectoryService/GetOffice",
    "/okno.v1.DirectoryService/ListOffices",
    "/okno.v1.DirectoryService/ListWindows",
];

/// Is it a read of catalogue or directory? The copy has all of both and is a round trip behind at most; what was changed through
/// this office is in it already.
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
