//! The host's view of one node: its process, the messages that wait to be written to it, and its
//! unfinished output.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Write};
use std::time::Duration;

use splitbrain_core::{NodeId, Time};

use super::last_words::{LastError, names_error};
use super::process::Process;
use super::traceback::{FirstTraceback, Traceback};
use crate::protocol::{Envelope, shown};

/// How many of the last lines of stderr are kept, to be quoted if the node dies.
const LAST_WORDS: usize = 12;
/// The maximum size of a node's log, in bytes, so that a node in an endless loop cannot fill the
/// disk.
const LOG_MAX: u64 = 64 << 20;
/// How long after a message its newline may come. Many programs write the two separately.
const NEWLINE_GRACE: Duration = Duration::from_secs(1);

/// The machine of a node, as the host sees it: the process, and its input and output.
#[derive(Debug)]
pub(crate) struct Machine {
    pub(crate) process: Option<Process>,
    /// The answer that the host waits for, if any. The node is not ready before it has come.
    pub(crate) awaiting: Option<Awaiting>,
    /// The number of faults that keep the node down, and the number of those that keep it paused.
    pub(crate) down: u32,
    pub(crate) paused: u32,
    /// The beginning of a line that is not complete yet.
    pub(crate) input: Vec<u8>,
    /// When the last part of `input` arrived, or when the last pause ended.
    pub(crate) heard: Time,
    pub(crate) outbox: Outbox,
    /// The size of its messages in flight, in bytes.
    pub(crate) in_flight: usize,
    /// When the host stopped reading from the node, because too many of its messages were in
    /// flight. `None` while the host reads from it.
    pub(crate) held_back: Option<Time>,
    /// When the node closed its stdout.
    pub(crate) silent_since: Option<Time>,
    pub(crate) words: Words,
    /// When the host read the node's first traceback.
    pub(crate) traceback_at: Option<Time>,
}

/// An answer that the host waits for.
#[derive(Clone, Debug)]
pub(crate) struct Awaiting {
    pub(crate) msg_id: u64,
    /// The type of our message: `init`, `topology`.
    pub(crate) to: String,
    pub(crate) deadline: Time,
}

impl Machine {
    pub(crate) fn new(log: Option<File>) -> Self {
        Self {
            process: None,
            awaiting: None,
            down: 0,
            paused: 0,
            input: Vec::new(),
            heard: Time::ZERO,
            outbox: Outbox::default(),
            in_flight: 0,
            held_back: None,
            silent_since: None,
            words: Words::new(log),
            traceback_at: None,
        }
    }

    /// Whether the unfinished line contains a complete message whose newline is missing. This is so
    /// if more output follows the message, or if no output has come for a while. Otherwise the
    /// newline may just be on its way.
    pub(crate) fn lacks_newline(&self, now: Time) -> bool {
        let Some(end) = Envelope::unended(&self.input) else { return false };
        // While the host does not read from the node, the newline may have been written.
        let is_over = self.held_back.is_none() && now - self.heard > NEWLINE_GRACE;
        is_over || !self.input[end..].trim_ascii().is_empty()
    }

    /// Reads the available stderr, and passes each complete line to `line`.
    pub(crate) fn read_stderr(&mut self, line: impl FnMut(&str)) {
        if let Some(process) = &mut self.process {
            self.words.read(&mut process.stderr, line);
        }
    }
}

/// The output of a node on stderr.
#[derive(Debug)]
pub struct Words {
    log: Option<File>,
    logged: u64,
    partial: Vec<u8>,
    last: VecDeque<String>,
    error: LastError,
    traceback: FirstTraceback,
}

impl Words {
    /// `log` gets a copy of everything.
    pub fn new(log: Option<File>) -> Self {
        Self {
            log,
            logged: 0,
            partial: Vec::new(),
            last: VecDeque::new(),
            error: LastError::default(),
            traceback: FirstTraceback::default(),
        }
    }

    /// Forgets the last error, because a new process runs on this node.
    pub fn restart(&mut self) {
        self.error = LastError::default();
        self.traceback.restart();
    }

    /// Whether any process of this node has written a traceback.
    pub(crate) const fn has_traceback(&self) -> bool {
        self.traceback.is_found()
    }

    /// The first traceback. `node` is the name of the node.
    pub(crate) fn traceback(&self, node: &str) -> Option<Traceback> {
        self.traceback.get(node)
    }

    /// Reads the available bytes from the pipe, and closes the pipe at its end.
    pub(crate) fn read(&mut self, stderr: &mut Option<impl Read>, mut line: impl FnMut(&str)) {
        let Some(pipe) = stderr else { return };
        let mut chunk = [0; 16 << 10];
        // Only a few chunks at a time, so that a node that floods its stderr does not hold up the
        // others.
        for _ in 0..8 {
            match pipe.read(&mut chunk) {
                Ok(length) if length > 0 => self.hear(&chunk[..length], &mut line),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
                Ok(_) | Err(_) => {
                    *stderr = None;
                    return;
                }
            }
        }
    }

    /// Takes a part of the output, and passes each complete line to `line`.
    pub fn hear(&mut self, chunk: &[u8], line: &mut impl FnMut(&str)) {
        if let Some(log) = &mut self.log
            && self.logged < LOG_MAX
        {
            self.logged += chunk.len() as u64;
            // A full disk must not end the test. The last lines are in memory, too.
            log.write_all(chunk).ok();
            if self.logged >= LOG_MAX {
                log.write_all(b"\n[splitbrain: the log is too long and was truncated]\n").ok();
            }
        }
        for piece in chunk.split_inclusive(|byte| *byte == b'\n') {
            self.partial.extend_from_slice(&piece[..piece.len().min(LINE_KEPT)]);
            if piece.ends_with(b"\n") || self.partial.len() > LINE_KEPT {
                let whole = String::from_utf8_lossy(&self.partial);
                self.error.hear(&whole);
                self.traceback.hear(&whole);
                let text = printed(self.partial.trim_ascii_end());
                self.partial.clear();
                line(&text);
                self.last.push_back(text);
                if self.last.len() > LAST_WORDS {
                    self.last.pop_front();
                }
            }
        }
    }

    /// The last lines, escaped. If they are the end of a long stack trace, its error comes before
    /// them.
    pub(crate) fn last(&self) -> Vec<String> {
        let partial = self.partial.trim_ascii_end();
        let partial = (!partial.is_empty()).then(|| printed(partial));
        let error = self.error.get().map(|error| printed(error.as_bytes()));
        let is_far = |error: &String| !self.last.iter().any(|line| error.ends_with(line.trim()));
        error.filter(is_far).into_iter().chain(self.last.iter().cloned()).chain(partial).collect()
    }

    /// The error that ended the program, as a part of a sentence. Without a stack trace, its last
    /// lines.
    pub fn in_brief(&self) -> String {
        if let Some(error) = self.error.get() {
            return format!("its error: {}", printed(error.as_bytes()));
        }
        let words = self.last();
        let says =
            |line: &&String| line.contains(char::is_alphabetic) && !line.starts_with("note: ");
        let mut last: Vec<&str> =
            words.iter().rev().filter(says).take(2).map(|line| line.trim()).collect();
        last.reverse();
        match &*last {
            [] => "it wrote nothing to stderr".into(),
            [.., error] if names_error(error) => format!("its error: {error}"),
            lines => format!("its last output on stderr: {}", lines.join(" / ")),
        }
    }
}

/// The maximum number of bytes that are kept of a line of stderr.
const LINE_KEPT: usize = 4_000;

/// A line of stderr as the screen shows it: a tab is two spaces, other control characters are
/// escaped.
fn printed(line: &[u8]) -> String {
    let spaced = |byte: &u8| if *byte == b'\t' { vec![b' '; 2] } else { vec![*byte] };
    shown(&line.iter().flat_map(spaced).collect::<Vec<u8>>())
}

/// The messages that wait to be written to a node.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    bytes: Vec<u8>,
    written: usize,
    /// For each message: the position of its end among all bytes ever queued; the node whose
    /// `in_flight` includes it; its length.
    ends: VecDeque<(u64, Option<NodeId>, usize)>,
    total_queued: u64,
    total_written: u64,
}

impl Outbox {
    pub(crate) fn push(&mut self, line: &[u8], owner: Option<NodeId>) {
        self.bytes.extend_from_slice(line);
        self.bytes.push(b'\n');
        self.total_queued += line.len() as u64 + 1;
        self.ends.push_back((self.total_queued, owner, line.len()));
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Writes as much as `pipe` accepts.
    pub(crate) fn write(&mut self, pipe: &mut impl Write) -> io::Result<()> {
        while self.written < self.bytes.len() {
            match pipe.write(&self.bytes[self.written..]) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(length) => {
                    self.written += length;
                    self.total_written += length as u64;
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        if self.written == self.bytes.len() {
            self.bytes.clear();
            self.written = 0;
        } else if self.written > 1 << 20 {
            self.bytes.drain(..self.written);
            self.written = 0;
        }
        Ok(())
    }

    /// Removes the next message that is written completely. Returns its owner and its length.
    pub(crate) fn pop_written(&mut self) -> Option<(Option<NodeId>, usize)> {
        let (end, owner, length) = *self.ends.front()?;
        if end > self.total_written {
            return None;
        }
        self.ends.pop_front();
        Some((owner, length))
    }

    /// Drops all unwritten messages. Returns their owners and lengths.
    pub(crate) fn clear(&mut self) -> Vec<(Option<NodeId>, usize)> {
        let dropped = self.ends.drain(..).map(|(_, owner, length)| (owner, length)).collect();
        *self = Self::default();
        dropped
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outbox_knows_what_has_been_read() {
        struct Slow(usize);
        impl Write for Slow {
            fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
                let taken = bytes.len().min(std::mem::take(&mut self.0));
                if taken == 0 { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(taken) }
            }
            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }
        let mut outbox = Outbox::default();
        outbox.push(b"12345", Some(NodeId(1)));
        outbox.push(b"67", None);
        outbox.write(&mut Slow(5)).unwrap();
        assert_eq!(outbox.pop_written(), None, "the line's end is missing");
        outbox.write(&mut Slow(1)).unwrap();
        assert_eq!(outbox.pop_written(), Some((Some(NodeId(1)), 5)));
        assert_eq!(outbox.clear(), [(None, 2)]);
        assert!(outbox.is_empty());
    }

    #[test]
    fn a_newline_may_come_a_little_after_its_message() {
        let mut machine = Machine::new(None);
        let message = br#"{"src":"n1","dest":"c1","body":{"type":"hello"}}"#;
        machine.input.extend(message);
        let late = Time::ZERO + 2 * NEWLINE_GRACE;
        assert!(machine.lacks_newline(late));
        machine.heard = late;
        assert!(!machine.lacks_newline(late), "it is just being written");
        machine.input.extend(&message[..9]);
        assert!(machine.lacks_newline(late), "another message has begun in the same line");
    }

    #[test]
    fn the_last_words_are_few_short_and_harmless() {
        let mut words = Words::new(None);
        let mut lines = 0;
        for number in 0..100 {
            words.hear(format!("line {number}\x07\nand ").as_bytes(), &mut |_| lines += 1);
        }
        words.hear(&[b'x'; 100_000], &mut |_| {});
        let last = words.last();
        assert_eq!(lines, 100);
        assert!(last.len() <= LAST_WORDS + 1);
        assert_eq!(last[0], "and line 89\\u{7}");
        assert!(last.iter().all(|line| line.len() < 500));
    }

    #[test]
    fn a_tab_is_shown_as_spaces_and_a_backslash_stays() {
        let mut words = Words::new(None);
        words.hear(b"\tat C:\\temp\n", &mut |_| {});
        assert_eq!(words.last(), ["  at C:\\temp"]);
    }
}
