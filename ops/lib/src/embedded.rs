//! The built-in catalogue, embedded from `ops/catalogue`: services with their time limits, and the production
//! calendars. The modules of `ops/modules` are embedded too.

use okno_proto::v1::CatalogueFile;
use std::{fs, io, path::Path};

include!(concat!(env!("OUT_DIR"), "/catalogue.rs"));
include!(concat!(env!("OUT_DIR"), "/modules.rs"));

/// The feature level that the built-in services need.
pub const CATALOGUE_LEVEL: u32 = 11;
/// The feature level that services need for rules.
pub const RULES_LEVEL: u32 = 10;
/// The feature level that services need for forms, fees and routes.
pub const FORMS_LEVEL: u32 = 9;

fn file((path, text): &(&str, &str)) -> CatalogueFile {
    CatalogueFile { path: (*path).to_owned(), text: (*text).to_owned() }
}

/// Returns the built-in catalogue as the files of a `LoadCatalogue` request.
pub fn catalogue_files() -> Vec<CatalogueFile> {
    FILES.iter().map(file).collect()
}

/// Returns the built-in catalogue for a cluster at this feature level. Below [`CATALOGUE_LEVEL`], it has the
/// services in the format that nodes of earlier releases read too.
pub fn catalogue_files_at(level: u32) -> Vec<CatalogueFile> {
    if level >= CATALOGUE_LEVEL {
        return catalogue_files();
    }
    if level >= RULES_LEVEL {
        let flat = |text: &str| {
            text.split_inclusive('\n').filter(|line| !line.starts_with("assessed_above =")).collect()
        };
        return FILES.iter().map(|own| CatalogueFile { text: flat(own.1), ..file(own) }).collect();
    }
    if level >= FORMS_LEVEL {
        let unchanged = FILES.iter().filter(|(path, _)| RULELESS.iter().all(|(own, _)| own != path));
        return unchanged.chain(RULELESS).map(file).collect();
    }
    FILES.iter().filter(|(path, _)| !path.starts_with("services/")).chain(PLAIN).map(file).collect()
}

/// Writes the built-in modules into a folder. Other files in it stay.
pub fn write_modules(folder: &Path) -> io::Result<()> {
    for (name, content) in MODULES {
        let file = folder.join(name);
        fs::create_dir_all(file.parent().unwrap_or(folder))?;
        fs::write(file, content)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_modules_are_written_as_the_repository_has_them() {
        let folder = tempfile::tempdir().expect("a folder");
        write_modules(folder.path()).expect("written");
        let mut diff = std::process::Command::new("diff");
        diff.arg("-r").arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../modules")).arg(folder.path());
        let diff = diff.output().expect("diff starts");
        assert!(diff.status.success(), "{diff:?}");
    }

    #[test]
    fn services_and_calendars_are_embedded() {
        for (folder, least) in [("services/", 12), ("calendars/", 3)] {
            let found =
                FILES.iter().filter(|(path, text)| path.starts_with(folder) && !text.is_empty()).count();
            assert!(found >= least, "{folder}: {found} files");
        }
        let bytes: usize = FILES.iter().map(|(_, text)| text.len()).sum();
        assert!(bytes < okno_client::MAX_MESSAGE, "{bytes} bytes do not go into one message");
    }

    #[test]
    fn a_cluster_below_level_nine_gets_the_released_services() {
        let files = catalogue_files_at(FORMS_LEVEL - 1);
        let records: Vec<_> = files
            .iter()
            .flat_map(|file| okno_client::catalogue::records(&file.text).expect("TOML"))
            .collect();
        let count = |wanted| records.iter().filter(|(kind, _)| *kind == wanted).count();
        assert_eq!((count("service"), count("authority")), (17, 5));
        assert!(count("calendar") >= 3 && records.iter().all(|(_, record)| !record.contains_key("form")));
        assert_eq!(catalogue_files_at(CATALOGUE_LEVEL), catalogue_files());
        let ruleless = catalogue_files_at(FORMS_LEVEL);
        assert!(
            ruleless.len() == FILES.len() && ruleless.iter().all(|file| !file.text.contains("rules = ["))
        );
    }

    /// The records of earlier releases must stay parsable, because they distinguish a region's own records
    /// from those that a release shipped.
    #[test]
    fn former_records_can_be_read() {
        assert!(!FORMER.is_empty());
        for text in FORMER {
            let records = okno_client::catalogue::records(text).expect("a catalogue file");
            assert!(!records.is_empty(), "{text}");
        }
    }
}
