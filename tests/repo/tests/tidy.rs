//! Checks of the source tree: file headers and sizes, the layout of crates, their imports, and ARCHITECTURE.md.

use crate::root;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::PathBuf,
    process::Command,
};

/// A longer source file must be split.
const FILE_LINES_MAX: usize = 700;
/// ARCHITECTURE.md is an overview that a newcomer reads in one sitting.
const ARCHITECTURE_BYTES_MAX: usize = 12_000;

/// Crates that must stay free of I/O, clocks and the network: what they may not depend on, by name.
const PURE: &[(&str, &[&str])] = &[
    ("okno-toml-errors", IMPURE),
    ("okno-text", IMPURE),
    ("okno-application", IMPURE),
    ("okno-search", IMPURE),
    ("okno-domain", IMPURE),
];
const IMPURE: &[&str] =
    &["tokio", "tonic", "rocksdb", "raft", "actix", "rand", "reqwest", "hyper", "tracing", "prometheus"];

fn sources() -> Vec<PathBuf> {
    let skipped = ["target", ".git", "dev", "node_modules"];
    let mut files: Vec<PathBuf> = walkdir::WalkDir::new(root())
        .into_iter()
        .filter_entry(|entry| {
            entry.depth() != 1 || !skipped.contains(&entry.file_name().to_string_lossy().as_ref())
        })
        .map(|entry| entry.expect("the tree can be read"))
        .filter(|entry| entry.file_type().is_file())
        .map(|entry| entry.into_path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "rs"))
        .collect();
    files.sort();
    assert!(files.len() > 30, "the walk found only {} sources", files.len());
    files
}

fn manifests() -> BTreeMap<String, (PathBuf, toml::Table)> {
    let workspace: toml::Table =
        toml::from_str(&fs::read_to_string(root().join("Cargo.toml")).expect("Cargo.toml"))
            .expect("valid TOML");
    let members = workspace["workspace"]["members"].as_array().expect("members");
    members
        .iter()
        .map(|member| {
            let folder = root().join(member.as_str().expect("a path"));
            let manifest: toml::Table =
                toml::from_str(&fs::read_to_string(folder.join("Cargo.toml")).expect("manifest"))
                    .expect("valid TOML");
            let name = manifest["package"]["name"].as_str().expect("a name").to_owned();
            (name, (folder, manifest))
        })
        .collect()
}

fn dependencies(manifest: &toml::Table, section: &str) -> BTreeSet<String> {
    manifest
        .get(section)
        .and_then(toml::Value::as_table)
        .map(|table| table.keys().cloned().collect())
        .unwrap_or_default()
}

#[test]
fn every_source_file_starts_with_a_module_comment() {
    let silent: Vec<_> = sources()
        .into_iter()
        .filter(|path| !fs::read_to_string(path).expect("a source").trim_start().starts_with("//!"))
        .collect();
    assert!(silent.is_empty(), "these files do not open with `//!`: {silent:#?}");
}

/// An installed program has no source tree, so it embeds the files that it needs.
#[test]
fn programs_do_not_read_the_source_tree() {
    // The first is compiled only for tests. The second prefers the packaged modules.
    let allowed =
        ["node/server/src/published.rs", "chaos/drills/src/harness/rig.rs"].map(|path| root().join(path));
    for path in sources().into_iter().filter(|path| !allowed.contains(path)) {
        let name = format!("/{}", path.strip_prefix(root()).expect("in the tree").display());
        if name.contains("/src/") && !name.contains("/tests") {
            let text = fs::read_to_string(&path).expect("a source");
            let shipped = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
            assert!(!shipped.contains("CARGO_MANIFEST_DIR"), "{name} reads the source tree");
        }
    }
}

#[test]
fn no_source_file_exceeds_the_line_limit() {
    let long: Vec<_> = sources()
        .into_iter()
        .map(|path| (fs::read_to_string(&path).expect("a source").lines().count(), path))
        .filter(|(lines, _)| *lines > FILE_LINES_MAX)
        .collect();
    assert!(long.is_empty(), "over {FILE_LINES_MAX} lines: {long:#?}");
}

fn architecture() -> String {
    fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md")
}

/// A row of the import table in ARCHITECTURE.md.
#[derive(Debug, PartialEq)]
struct Row {
    folder: String,
    name: String,
    /// The workspace crates that `[dependencies]` may name. Dev-dependencies are not restricted.
    imports: Vec<String>,
}

/// Reads the rows that have a folder, a crate, a description and the imports without their prefix `okno-`.
fn import_table(page: &str) -> Vec<Row> {
    let row = |line: &str| {
        let cells: Vec<&str> = line.strip_prefix('|')?.strip_suffix('|')?.split('|').map(str::trim).collect();
        let [folder, name, _, imports] = cells[..] else { return None };
        let imports = imports.split(',').map(|import| import.trim().trim_matches('`'));
        Some(Row {
            folder: folder.strip_prefix('`')?.strip_suffix("/`")?.to_owned(),
            name: name.strip_prefix('`')?.strip_suffix('`')?.to_owned(),
            imports: imports.filter(|import| *import != "–").map(|import| format!("okno-{import}")).collect(),
        })
    };
    page.lines().map(str::trim).filter_map(row).collect()
}

#[test]
fn the_import_table_is_parsed() {
    let page = "| Folder | Crate | Purpose | Imports |\n|---|---|---|---|\n\
                | `libs/a/` | `okno-a` | first | – |\n| `b/` | `okno-b` | second, too | a, data-kinds |\n";
    let row = |folder: &str, name: &str, imports: &[&str]| Row {
        folder: folder.to_owned(),
        name: name.to_owned(),
        imports: imports.iter().map(ToString::to_string).collect(),
    };
    let expected = [row("libs/a", "okno-a", &[]), row("b", "okno-b", &["okno-a", "okno-data-kinds"])];
    assert_eq!(import_table(page), expected);
}

#[test]
fn the_import_table_lists_every_crate_with_its_folder() {
    let rows = import_table(&architecture());
    let mut listed: Vec<_> = rows.into_iter().map(|row| (row.name, root().join(row.folder))).collect();
    listed.sort();
    let members: Vec<_> = manifests().into_iter().map(|(name, (folder, _))| (name, folder)).collect();
    assert_eq!(listed, members, "the table in ARCHITECTURE.md and the workspace differ");
}

#[test]
fn crates_import_only_listed_crates_of_earlier_rows() {
    let (rows, mut faults) = (import_table(&architecture()), Vec::new());
    for (name, (_, manifest)) in manifests() {
        let position = rows.iter().position(|row| row.name == name);
        let position = position.unwrap_or_else(|| panic!("ARCHITECTURE.md has no row for {name}"));
        let allowed = &rows[position].imports;
        for import in allowed {
            if !rows[..position].iter().any(|earlier| earlier.name == *import) {
                faults.push(format!("the row of {name} lists {import}, which is not in an earlier row"));
            }
        }
        for section in ["dependencies", "build-dependencies"] {
            for import in dependencies(&manifest, section) {
                if import.starts_with("okno-") && !allowed.contains(&import) {
                    faults.push(format!("{name} imports {import}, which its row does not list"));
                }
            }
        }
    }
    assert!(faults.is_empty(), "ARCHITECTURE.md: {faults:#?}");
}

/// `proto/` is the exception, because outsiders refer to its paths.
#[test]
fn a_folder_is_a_crate_or_a_folder_of_crates() {
    let folders: Vec<PathBuf> = manifests().into_values().map(|(folder, _)| folder).collect();
    for outer in folders.iter().filter(|folder| **folder != root().join("proto")) {
        let inner = folders.iter().find(|inner| *inner != outer && inner.starts_with(outer));
        assert_eq!(inner, None, "{} is a crate and contains another one", outer.display());
    }
}

fn cargo_tree(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix", "none"])
        .args(arguments)
        .current_dir(root())
        .output()
        .expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).replace(" (*)", "")
}

#[test]
fn a_build_of_one_crate_has_the_features_of_the_workspace() {
    let [all, one] =
        ["--workspace", "--package=okno-features"].map(|of| cargo_tree(&[of, "--format", "{p} {f}"]));
    let is_leaf = |line: &str| line.is_empty() || (line.starts_with("okno-") && line.ends_with(") "));
    let lacking: BTreeSet<_> =
        all.lines().filter(|line| !is_leaf(line) && one.lines().all(|own| own != *line)).collect();
    assert!(lacking.is_empty(), "add these to tests/features/Cargo.toml: {lacking:#?}");
}

/// `make test` runs rustdoc only on the crates that `DOCTESTS` names.
#[test]
fn every_doctest_is_run() {
    let makefile = fs::read_to_string(root().join("scripts/make/stages.mk")).expect("stages.mk");
    let listed = makefile.lines().find(|line| line.starts_with("DOCTESTS")).expect("the list");
    let sources = sources();
    for (name, (folder, _)) in
        manifests().into_iter().filter(|(name, _)| listed.split(' ').all(|one| one != name))
    {
        for path in sources.iter().filter(|path| path.starts_with(folder.join("src"))) {
            let text = fs::read_to_string(path).expect("a source");
            let comments = text.lines().filter(|line| line.trim_start().starts_with("//"));
            let mut languages = comments.filter_map(|line| Some(line.split_once("```")?.1)).step_by(2);
            assert!(
                languages.all(|one| ["text", "toml"].contains(&one)),
                "add {name} to DOCTESTS for {}",
                path.display()
            );
        }
    }
}

#[test]
fn the_office_server_links_neither_rocksdb_nor_the_cli() {
    let tree = cargo_tree(&["--package", "okno-office", "--edges", "normal"]);
    let reached: BTreeSet<&str> = tree.lines().filter_map(|line| line.split(' ').next()).collect();
    assert!(reached.contains("okno-storage"), "{tree}");
    for banned in ["rocksdb", "librocksdb-sys", "okno-ctl"] {
        assert!(!reached.contains(banned), "see `cargo tree -p okno-office -e normal -i {banned}`");
    }
}

#[test]
fn pure_crates_have_no_impure_dependencies() {
    let manifests = manifests();
    for (name, banned) in PURE {
        let manifest = &manifests[*name].1;
        for section in ["dependencies", "dev-dependencies", "build-dependencies"] {
            for dependency in dependencies(manifest, section) {
                let is_pure = PURE.iter().any(|(pure, _)| *pure == dependency);
                let impure =
                    banned.contains(&dependency.as_str()) || (dependency.starts_with("okno-") && !is_pure);
                assert!(!impure, "{name} must stay pure, but its {section} name {dependency}");
            }
        }
    }
}

#[test]
fn every_crate_obeys_the_workspace_lints() {
    for (name, (_, manifest)) in manifests() {
        let obeys =
            manifest.get("lints").and_then(|lints| lints.get("workspace")).and_then(toml::Value::as_bool);
        assert_eq!(obeys, Some(true), "{name} does not say `[lints] workspace = true`");
    }
}

#[test]
fn the_architecture_page_is_short() {
    let bytes = architecture().len();
    assert!(bytes <= ARCHITECTURE_BYTES_MAX, "ARCHITECTURE.md has {bytes} bytes");
}

#[test]
fn every_path_on_the_architecture_page_exists() {
    let page = architecture();
    for (number, line) in page.lines().enumerate() {
        for path in line.split('`').skip(1).step_by(2) {
            let names_a_file = path.contains('/')
                && !path.contains([' ', '<', '*', '{', ':', '‖', '(', '…'])
                && !path.starts_with('/')
                && (path.ends_with(".rs")
                    || path.ends_with(".proto")
                    || path.ends_with(".md")
                    || path.ends_with('/'));
            assert!(
                !names_a_file || root().join(path).exists(),
                "ARCHITECTURE.md:{}: `{path}` does not exist",
                number + 1
            );
        }
    }
}

#[test]
fn no_test_is_ignored() {
    // The attribute is spelled in two pieces so that this file does not find itself.
    let ignored = concat!("#[ign", "ore");
    for path in sources() {
        let text = fs::read_to_string(&path).expect("a source");
        assert!(!text.contains(ignored), "{} has an ignored test", path.display());
    }
}

#[test]
fn no_test_is_retried() {
    let included = fs::read_dir(root().join("scripts/make")).expect("the Makefile's parts");
    let mut files = Vec::from_iter(included.map(|entry| entry.expect("readable").path()));
    files.extend([".config/nextest.toml", "Makefile", ".ci/run"].map(|file| root().join(file)));
    for file in files {
        let text = fs::read_to_string(&file).expect("readable").to_lowercase();
        let mut lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        assert_eq!(lines.find(|line| line.contains("retries")), None, "{} retries tests", file.display());
    }
}

/// Every test binary is linked separately, which is slow. The Makefile selects the binaries by these names.
#[test]
fn a_crate_has_one_integration_binary() {
    for (name, (folder, manifest)) in manifests() {
        let targets = manifest.get("test").and_then(toml::Value::as_array).cloned().unwrap_or_default();
        let mut roots = Vec::new();
        for target in &targets {
            let binary = target["name"].as_str().expect("a name");
            // The panic hook belongs to a whole process, so its test has a `main` of its own.
            assert!(["integration", "e2e", "panic_hook"].contains(&binary), "{name} has the test {binary}");
            let path = target.get("path").and_then(toml::Value::as_str);
            roots.push(folder.join(path.map_or_else(|| format!("tests/{binary}.rs"), str::to_owned)));
        }
        // A file that no module declares would never be compiled, and its tests would silently not run.
        let is_source = |path: &&PathBuf| path.starts_with(folder.join("tests")) && !roots.contains(path);
        for path in sources().iter().filter(is_source) {
            let module =
                if path.ends_with("mod.rs") { path.with_file_name("") } else { path.with_extension("") };
            let parent = module.parent().expect("a folder");
            let declaration = format!("mod {};", module.file_name().expect("a name").display());
            let declared = [parent.join("main.rs"), parent.join("mod.rs"), parent.with_extension("rs")]
                .iter()
                .any(|file| fs::read_to_string(file).is_ok_and(|text| text.contains(&declaration)));
            assert!(declared, "{} is not part of the test binary of {name}", path.display());
        }
    }
}

/// The Makefile builds no test harness for programs, so their tests belong in the crate's library.
#[test]
fn programs_have_no_tests_of_their_own() {
    let sources = sources();
    for (folder, _) in manifests().into_values() {
        let (source, has_library) = (folder.join("src"), folder.join("src/lib.rs").exists());
        for path in sources.iter().filter(|path| path.starts_with(&source)) {
            let in_program =
                !has_library || *path == source.join("main.rs") || path.starts_with(source.join("bin"));
            let text = fs::read_to_string(path).expect("a source");
            let has_tests = text.contains("#[test]") || text.contains("#[tokio::test");
            assert!(!(in_program && has_tests), "the tests in {} would not run", path.display());
        }
    }
}

/// A check that has failed must not pass as "no". Each place in a case that drops an error says why that is right.
#[test]
fn a_case_drops_no_error_without_a_reason() {
    const DROPS: [&str; 5] = [".ok()", ".is_ok", ".is_err", "let Ok(", "Err(_)"];
    // These errors carry no refusal.
    const CONVERSIONS: [&str; 3] = ["try_from(", ".parse()", "binary_search"];
    /// A reason covers this many lines after it.
    const REACH: usize = 3;
    let mut unexplained = Vec::new();
    for path in
        sources().into_iter().filter(|path| path.starts_with(root().join("actors/domain/src/work/case")))
    {
        let text = fs::read_to_string(&path).expect("a source");
        let lines = Vec::from_iter(text.lines().take_while(|line| *line != "#[cfg(test)]"));
        for (at, line) in lines.iter().enumerate() {
            let has = |words: &[&str]| words.iter().any(|word| line.contains(word));
            let is_explained =
                lines[at.saturating_sub(REACH)..at].iter().any(|line| line.contains("// Ignored: "));
            if has(&DROPS) && !has(&CONVERSIONS) && !is_explained {
                unexplained.push(format!("{}:{}", path.display(), at + 1));
            }
        }
    }
    assert!(
        unexplained.is_empty(),
        "pass the error on, return `Checked`, or write `// Ignored: why`: {unexplained:#?}"
    );
}
