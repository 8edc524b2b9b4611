//! The memory limits of this process's control group, in either version of the hierarchy.

use std::path::Path;

/// Returns the lowest number in the named files of the group and its ancestors. Returns `None` if none sets a limit.
pub fn limit(files: &[&str]) -> Option<u64> {
    limit_in(Path::new("/sys/fs/cgroup"), &std::fs::read_to_string("/proc/self/cgroup").ok()?, files)
}

fn limit_in(root: &Path, groups: &str, files: &[&str]) -> Option<u64> {
    let folder = |line: &str| match Vec::from_iter(line.splitn(3, ':'))[..] {
        [_, "", group] => Some(root.join(group.trim_start_matches('/'))),
        [_, controllers, group] if controllers.split(',').any(|one| one == "memory") => {
            Some(root.join("memory").join(group.trim_start_matches('/')))
        }
        _ => None,
    };
    // A container sees its own group at the root, under the host's name for it.
    let own = Vec::from_iter(groups.lines().filter_map(folder));
    let folders = own.iter().flat_map(|folder| folder.ancestors().take_while(|up| up.starts_with(root)));
    let texts = folders
        .flat_map(|folder| files.iter().filter_map(|file| std::fs::read_to_string(folder.join(file)).ok()));
    // Version 1 writes "no limit" as a number near 2^63.
    texts.filter_map(|text| text.trim().parse().ok()).filter(|bytes| *bytes < 1 << 62).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_of_a_group_and_its_ancestors_counts() {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in [
            ("a/b/memory.max", "max\n"),
            ("a/memory.max", "700\n"),
            ("memory/memory.limit_in_bytes", "900\n"),
            ("memory/c/memory.limit_in_bytes", "9223372036854771712\n"),
        ] {
            std::fs::create_dir_all(root.path().join(path).parent().unwrap()).unwrap();
            std::fs::write(root.path().join(path), text).unwrap();
        }
        let limit = |groups| limit_in(root.path(), groups, &["memory.max", "memory.limit_in_bytes"]);
        assert_eq!(
            ["0::/a/b", "5:cpu:/a\n4:memory:/c", "4:memory:/docker/x", "0::/"].map(limit),
            [Some(700), Some(900), Some(900), None]
        );
    }
}
