//! Splits a program's output into lines, and keeps the last ones.

use std::collections::VecDeque;

use splitbrain_stack_model::time::MS;

use crate::record::logs::{error_in, failed_test, severity};

const LINE_MAX: usize = 1 << 20;
const TAIL_LINES: usize = 1_000;
/// The number of a program's lines in the timeline, and of further lines with errors.
const TIMELINE_LINES: usize = 20_000;
const TIMELINE_ERRORS: usize = 2_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stream {
    Stdout,
    Stderr,
}

/// A program's output since it started.
#[derive(Default)]
pub(crate) struct Output {
    /// The unfinished line of each stream.
    partial: [Vec<u8>; 2],
    /// Its last lines, with their times.
    tail: VecDeque<(u64, String)>,
    in_timeline: usize,
    /// The whole stdout of a check.
    pub stdout: Vec<u8>,
    /// If this is set, it gets all output, and none is logged.
    pub(super) captured: Option<VecDeque<(Stream, Vec<u8>)>>,
}

impl Output {
    /// Returns the lines that these bytes complete.
    pub(super) fn split(&mut self, stream: Stream, bytes: &[u8]) -> Vec<Vec<u8>> {
        let partial = &mut self.partial[stream as usize];
        let lines = bytes.split_inclusive(|byte| *byte == b'\n').filter_map(|piece| {
            partial.extend_from_slice(piece);
            (piece.ends_with(b"\n") || partial.len() > LINE_MAX).then(|| std::mem::take(partial))
        });
        lines.collect()
    }

    pub(super) const fn is_mid_line(&self, stream: Stream) -> bool {
        !self.partial[stream as usize].is_empty()
    }

    pub(super) fn push(&mut self, now: u64, line: String) {
        self.tail.push_back((now, line));
        self.tail.drain(..self.tail.len().saturating_sub(TAIL_LINES));
    }

    /// Returns what the timeline gets for a line. Past a limit, it only gets errors.
    pub(super) fn for_timeline(&mut self, line: String) -> Option<String> {
        let line = match self.in_timeline {
            ..TIMELINE_LINES => line,
            TIMELINE_LINES => {
                format!("{line} [splitbrain: only errors are listed from here on; see logs/]")
            }
            count if count < TIMELINE_LINES + TIMELINE_ERRORS && severity(&line).is_some() => line,
            _ => return None,
        };
        self.in_timeline += 1;
        Some(line)
    }

    pub(crate) fn last_lines(&self, count: usize) -> Vec<&str> {
        self.tail.iter().skip(self.tail.len().saturating_sub(count)).map(|it| &*it.1).collect()
    }

    /// The line that best explains a failure. Errors from the program's last moment come first.
    fn error(&self) -> Option<String> {
        let (end, last) = self.tail.back()?;
        let recent = self.tail.iter().rev().take_while(|it| it.0 + 40 * MS >= *end).count();
        let error = error_in(&self.last_lines(recent)).or_else(|| error_in(&self.last_lines(12)));
        Some(error.unwrap_or_else(|| last.trim().into()))
    }

    /// A colon followed by that line, or nothing.
    pub(crate) fn reason(&self) -> String {
        let error = failed_test(&self.last_lines(usize::MAX)).or_else(|| self.error());
        error.map(|line| format!(": {line}")).unwrap_or_default()
    }
}

/// Removes ANSI escape sequences from a line.
pub(super) fn strip_ansi(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    let mut parts = text.split("\x1b[");
    let first = parts.next().unwrap_or("");
    let rest = parts
        .map(|part| part.split_once(|it: char| it.is_ascii_alphabetic()).map_or("", |it| it.1));
    String::from_iter([first].into_iter().chain(rest)).trim_end().replace('\t', " ")
}
