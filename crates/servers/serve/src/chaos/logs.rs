//! The logs of the servers, with the time at which each part was written.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use splitbrain_core::{NodeId, Time};
use splitbrain_maelstrom::host::Traceback;
use splitbrain_maelstrom::protocol::shown;

use crate::clocks::OBEYS;

/// Tracebacks are looked for in so many first bytes.
const SEARCHED_BYTES: u64 = 64 << 20;

/// What a server has written to stdout and stderr.
#[derive(Clone, Debug)]
pub struct Log {
    /// The server.
    pub node: NodeId,
    /// The file.
    pub file: PathBuf,
    /// The length of the file at each time at which it had grown.
    pub(super) lengths: Vec<(Time, u64)>,
}

impl Log {
    /// The last lines that were written in this time, at most so many, each with its number. They
    /// are escaped.
    pub fn lines(&self, times: &RangeInclusive<Time>, most: usize) -> Vec<(u64, String)> {
        let length = |at: usize| self.lengths.get(at).map_or(u64::MAX, |(_, length)| *length);
        let first = self.lengths.partition_point(|(at, _)| at < times.start());
        // What was written at the end of this time was seen a moment later.
        let last = self.lengths.partition_point(|(at, _)| at.since(*times.end()) < super::LOOK * 2);
        let from = first.checked_sub(1).map_or(0, length);
        let is_open = *times.end() == Time::MAX;
        let to = if is_open { u64::MAX } else { last.checked_sub(1).map_or(0, length) };
        let (mut lines, mut at) = (Vec::new(), 0);
        let Ok(file) = File::open(&self.file) else { return lines };
        for (number, line) in
            (1..).zip(BufReader::new(file.take(to)).split(b'\n').map_while(Result::ok))
        {
            at += line.len() as u64 + 1;
            if at > from && !line.trim_ascii().is_empty() && !line.starts_with(OBEYS.as_bytes()) {
                lines.push((number, shown(line.trim_ascii_end())));
                lines.drain(..lines.len().saturating_sub(most));
            }
        }
        lines
    }

    /// Its first traceback, and when it was seen.
    pub(super) fn traceback(&self) -> Option<(Time, Traceback)> {
        let mut bytes = Vec::new();
        File::open(&self.file).ok()?.take(SEARCHED_BYTES).read_to_end(&mut bytes).ok()?;
        let found = Traceback::first_in(&self.node.to_string(), &String::from_utf8_lossy(&bytes))?;
        let before = bytes.split(|byte| *byte == b'\n').zip(1..found.line);
        let place: u64 = before.map(|(line, _)| line.len() as u64 + 1).sum();
        let seen = self.lengths.iter().find(|(_, length)| *length > place);
        Some((seen.map_or(Time::MAX, |(at, _)| *at), found))
    }
}
