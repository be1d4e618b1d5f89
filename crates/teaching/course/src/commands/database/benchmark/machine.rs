//! Describes the machine and the disk on which a benchmark runs.

use std::env::consts::{ARCH, OS};
use std::fs;
use std::num::NonZero;
use std::path::Path;
use std::thread::available_parallelism;

use anyhow::{Result, ensure};
use splitbrain_term::text::plural;

/// Fails if a sync in this directory would reach no disk.
pub(super) fn describe(directory: &Path) -> Result<String> {
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    let file_system = file_system(&mounts, directory);
    ensure!(
        !matches!(file_system, Some("tmpfs" | "ramfs")),
        "{} is in memory, where a sync costs nothing; move it to a disk to run the benchmark",
        directory.display()
    );

    let processors = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = processors.lines().find_map(|line| line.strip_prefix("model name"));
    let model = model.map_or(ARCH, |model| model.trim_start_matches(['\t', ' ', ':']));

    let count = plural(available_parallelism().map_or(1, NonZero::get) as u64, "CPU");
    Ok(format!("{count} ({model}), {OS}, {}", file_system.unwrap_or("an unknown file system")))
}

/// The type of the innermost mount around a directory. A later mount hides an earlier one.
fn file_system<'a>(mounts: &'a str, directory: &Path) -> Option<&'a str> {
    let around = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        let (place, kind) = (fields.next()?.replace("\\040", " "), fields.next()?);
        directory.starts_with(&place).then_some((place.len(), kind))
    });

    around.max_by_key(|(length, _)| *length).map(|(_, kind)| kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_innermost_mount_counts() {
        let mounts = "a /my\\040tmp tmpfs rw 0 0\nb / ext4 rw 0 0\nc /my\\040tmp/disk xfs rw 0 0";

        for (directory, kind) in
            [("/my tmp/db", "tmpfs"), ("/my tmp2", "ext4"), ("/my tmp/disk/db", "xfs")]
        {
            assert_eq!(file_system(mounts, directory.as_ref()), Some(kind));
        }
    }
}
