//! The logs of earlier versions: one file `NUMBER.log`, with the state in its first frame.
//!
//! RULES       1. Such a file has its name only when its first frame is durable. So the file with
//!                the highest number is whole.
//!             2. As long as there is such a file, the segments of log.rs may be incomplete. So the
//!                segments are removed first, and the old files last.

use std::io;

use super::files::Files;
use super::frame::contents;
use super::log::{self, Log};

/// The contents of all frames in the old log, if there is one: the state, then the changes.
///
/// # Errors
/// When it cannot be read, or is damaged.
pub(crate) fn read_old(files: &impl Files) -> io::Result<Vec<Vec<u8>>> {
    let Some(file) = numbers(files)?.last().copied() else { return Ok(Vec::new()) };
    let bytes = files.read(&format!("{file}.log"))?;
    let damaged = |why: &dyn std::fmt::Display| io::Error::other(format!("{file}.log: {why}"));
    let frames = contents(file, &bytes).map_err(|rot| damaged(&rot))?;
    if frames.is_empty() {
        return Err(damaged(&"its beginning is damaged"));
    }
    Ok(frames.into_iter().map(<[u8]>::to_vec).collect())
}

/// Replaces the old log by a new one with these frames.
///
/// # Errors
/// When that fails. Then the old log is still there.
pub(crate) fn replace_old<F: Files>(mut files: F, frames: &[Vec<u8>]) -> io::Result<Log<F>> {
    for name in files.names()? {
        if log::number(&name).is_some() {
            files.remove(&name)?;
        }
    }
    files.sync_names()?; // rule 2
    let mut log = Log::open(files, &mut |_| Ok(()))?;
    for frame in frames {
        log.write(frame)?;
    }
    for file in numbers(log.files())? {
        log.files().remove(&format!("{file}.log"))?;
        log.files().sync_names()?; // the one with the highest number goes last
    }
    Ok(log)
}

fn numbers(files: &impl Files) -> io::Result<Vec<u64>> {
    let number = |name: &String| name.strip_suffix(".log")?.parse().ok();
    let mut numbers: Vec<u64> = files.names()?.iter().filter_map(number).collect();
    numbers.sort_unstable();
    Ok(numbers)
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::super::forgetful::Forgetful;
    use super::super::frame::frame;
    use super::*;

    /// An old log with these frames.
    fn old(disk: &mut Forgetful, frames: &[&[u8]]) {
        disk.create("7.log").unwrap();
        for (number, content) in (0..).zip(frames) {
            disk.append(&frame(7, number, content).unwrap()).unwrap();
        }
        disk.sync().unwrap();
        disk.sync_names().unwrap();
    }

    #[test]
    fn an_old_log_is_replaced_whenever_the_power_fails() {
        let frames = [&b"state"[..], b"one", b"two"];
        let mut cut_short = 0;
        for steps in 0..60 {
            let mut disk = Forgetful::default();
            disk.fail_after(u64::MAX);
            old(&mut disk, &frames);
            disk.fail_after(steps);
            let mut rng = Key::new(steps).rng();
            loop {
                let found = read_old(&disk).unwrap();
                let replaced = if found.is_empty() {
                    Ok(())
                } else {
                    replace_old(disk.clone(), &found).map(drop)
                };
                if replaced.is_ok() {
                    break;
                }
                cut_short += 1;
                disk.restart(&mut rng);
                disk.fail_after(u64::MAX);
            }
            disk.restart(&mut rng);
            disk.fail_after(u64::MAX);
            let mut found = Vec::new();
            assert!(read_old(&disk).unwrap().is_empty());
            Log::open(disk, &mut |frame| {
                found.push(frame.to_vec());
                Ok(())
            })
            .unwrap();
            assert_eq!(found, frames, "{steps} steps");
        }
        assert!(cut_short > 10, "{cut_short}");
    }
}
