//! What a server uses of this machine: from `/proc`, or from `ps` where there is none.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use walkdir::WalkDir;

/// The resident memory of a process, in kB.
pub(super) fn memory_kb(process: u32) -> Result<u64> {
    let text = match fs::read_to_string(format!("/proc/{process}/status")) {
        Ok(status) => status.split_once("VmRSS:").unwrap_or_default().1.into(),
        Err(_) => ps("rss=", process)?,
    };
    let number = text.split_whitespace().next().and_then(|it| it.parse().ok());
    number.context("failed to measure the server's memory usage")
}

/// Its processor time so far, in hundredths of a second.
pub(super) fn processor_cs(process: u32) -> Result<u64> {
    let number = |text: &str| text.parse::<u64>().ok();
    let time: Option<u64> = if let Ok(stat) = fs::read_to_string(format!("/proc/{process}/stat")) {
        let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
        fields.skip(11).take(2).map(number).sum()
    } else {
        // Minutes, seconds and hundredths: `1:02.35`.
        let text = ps("time=", process)?;
        let parts = text.trim().split([':', '.']).zip([6_000, 100, 1]);
        parts.map(|(part, unit)| Some(number(part)? * unit)).sum()
    };
    time.context("failed to measure the server's CPU time")
}

/// The bytes of all files below a folder. A file may vanish meanwhile.
pub(super) fn bytes(folder: &Path) -> u64 {
    let entries = WalkDir::new(folder).sort_by_file_name().into_iter().flatten();
    let files = entries.filter(|entry| !entry.file_type().is_dir());

    files.filter_map(|file| file.metadata().ok()).map(|metadata| metadata.len()).sum()
}

/// The bytes that a process or a thread has had written to disks, from its file `io` in `/proc`.
pub(super) fn written(file: &str) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    text.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.parse().ok())
}

/// What so many small appends to a new file add to that number.
pub(super) fn written_by_appends(file: &Path, count: u64, syncs: bool) -> Option<u64> {
    const OWN: &str = "/proc/thread-self/io";
    let (mut file, before) = (fs::File::create(file).ok()?, written(OWN)?);
    for _ in 0..count {
        file.write_all(&[0; 100])
            .and_then(|()| if syncs { file.sync_data() } else { Ok(()) })
            .ok()?;
    }
    Some(written(OWN)? - before)
}

fn ps(column: &str, process: u32) -> Result<String> {
    let output = Command::new("ps").args(["-o", column, "-p", &process.to_string()]).output();
    Ok(String::from_utf8_lossy(&output.context("failed to start ps")?.stdout).into())
}
