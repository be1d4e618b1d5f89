//! A process in lockstep: it gets one line, and answers with lines up to a yield.
//!
//! RULES       Between two lines, a process waits. Only then can it be used for another node.
//!             Each wait ends when the user ends the session, even if the program never answers.

use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use serde::Deserialize;
use splitbrain_term::Interrupt;

use crate::host::machine::Words;
use crate::host::process::Process;
use crate::protocol::{Envelope, Head, shown};

/// The maximum output in answer to one line, in bytes.
const ANSWER_MAX: usize = 16 << 20;
/// How often a waiting thread looks whether the user has ended the session.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// How long a run waits for its processes.
#[derive(Clone, Debug)]
pub(super) struct Patience {
    /// The maximum real time for one line.
    pub(super) line: Duration,
    /// The end of the session.
    pub(super) interrupt: Interrupt,
    /// For a run that begins after the end of the session: how long it may take.
    pub(super) until: Option<Instant>,
}

impl Patience {
    /// Whether the run must end now.
    pub(super) fn is_over(&self) -> bool {
        self.interrupt.is_set() && self.until.is_none_or(|until| Instant::now() >= until)
    }

    /// Fails if there is no time left for an answer that is due at `deadline`.
    fn check(&self, deadline: Instant) -> Result<(), Silence> {
        if self.is_over() {
            return Err(Silence::CutOff);
        }
        if Instant::now() >= deadline {
            return Err(Silence::TooLong(self.line));
        }
        Ok(())
    }
}

/// A running process that answers each line with output up to a yield.
#[derive(Debug)]
pub(super) struct Talker {
    pub(super) process: Process,
    /// Bytes that were read, but not parsed yet.
    heard: Vec<u8>,
    /// Whether the process has answered the last line, and waits for the next one.
    is_waiting: bool,
    /// The answer to the first `init`; `None` before it has come.
    agreed: Option<Agreement>,
    /// Whether the process has still to answer `reset`.
    is_resetting: bool,
}

/// The extensions of the protocol that a program supports, according to its `init_ok`.
#[derive(Clone, Copy, Debug, Deserialize)]
struct Agreement {
    #[serde(default)]
    lockstep: bool,
    /// Whether the program supports `reset`.
    #[serde(default)]
    reset: bool,
}

/// The output of a program in answer to one line.
pub(super) struct Yielded {
    pub(super) lines: Vec<String>,
    pub(super) wake_ms: Option<u64>,
}

/// Why an exchange with a program failed.
pub(super) enum Silence {
    Refused,
    Ended(String),
    TooLong(Duration),
    TooMuch,
    AfterYield(Vec<u8>),
    BadYield(Vec<u8>, String),
    /// The answer to `reset` is wrong, for this reason.
    BadReset(String),
    /// The user has ended the session.
    CutOff,
}

impl Silence {
    /// The id of the finding, and a sentence. `line` is the line that was not answered, and `words`
    /// are the last words of the process.
    pub(super) fn finding(&self, line: &str, words: &Words) -> (&'static str, String) {
        const YIELD: &str = "PROTO-YIELD";
        match self {
            Self::Ended(how) => {
                ("PROTO-EXIT", format!("it ended with {how}; {}", words.in_brief()))
            }
            Self::Refused => (
                YIELD,
                "it answered `init` without `\"lockstep\":true`, so it can only run in real time"
                    .into(),
            ),
            Self::TooLong(limit) => {
                let (seconds, line) = (limit.as_secs(), line.trim_end());
                (YIELD, format!("it did not yield within {seconds} s of receiving `{line}`"))
            }
            Self::TooMuch => (
                "PROTO-FLOOD",
                format!(
                    "it printed more than {} MiB in response to one input line",
                    ANSWER_MAX >> 20
                ),
            ),
            Self::AfterYield(line) => {
                (YIELD, format!("it kept printing after its yield message: `{}`", shown(line)))
            }
            Self::BadYield(line, why) => (
                YIELD,
                format!(
                    "its yield message `{}` is invalid: {why}; expected \
                     {{\"body\":{{\"type\":\"yield\",\"wake_ms\":180}}}}, or null",
                    shown(line)
                ),
            ),
            Self::BadReset(why) => (YIELD, why.clone()),
            Self::CutOff => (splitbrain_sim::CUT_OFF, "the session has ended".into()),
        }
    }
}

/// The pipes of a process from which something can be read.
struct Ready {
    stdout: bool,
    stderr: bool,
}

impl Talker {
    pub(super) const fn new(process: Process) -> Self {
        Self { process, heard: Vec::new(), is_waiting: true, agreed: None, is_resetting: false }
    }

    /// Whether the process has run a node before.
    pub(super) const fn is_used(&self) -> bool {
        self.agreed.is_some()
    }

    /// Whether the program supports `reset`.
    pub(super) fn can_reset(&self) -> bool {
        self.agreed.is_some_and(|agreed| agreed.reset)
    }

    /// Sends `reset`, if the process can forget its node now. Returns whether it can. The process
    /// does so while the run goes on, and [`finish_reset`](Self::finish_reset) reads its answer.
    pub(super) fn begin_reset(&mut self, line: &str) -> bool {
        if self.is_resetting {
            return true;
        }
        let can = self.can_reset() && self.is_waiting && self.heard.is_empty();
        // The pipe is empty, so it has room for the whole line.
        self.is_resetting = can && self.say(line.as_bytes()).is_empty();
        self.is_resetting
    }

    /// Waits until the process has forgotten its last node, if it had one. `words` get the rest of
    /// its stderr, which does not belong to the next node.
    pub(super) fn finish_reset(
        &mut self,
        words: &mut Words,
        patience: &Patience,
    ) -> Result<(), Silence> {
        if !std::mem::take(&mut self.is_resetting) {
            return Ok(());
        }
        let answer = self.exchange(b"", words, patience)?;
        words.read(&mut self.process.stderr, |_| {});
        answer.check_reset()
    }

    /// Sends one line to the process, and reads its output up to the yield.
    pub(super) fn exchange(
        &mut self,
        line: &[u8],
        words: &mut Words,
        patience: &Patience,
    ) -> Result<Yielded, Silence> {
        if !self.heard.is_empty() {
            return Err(Silence::AfterYield(std::mem::take(&mut self.heard)));
        }
        self.is_waiting = false;
        let deadline = Instant::now() + patience.line;
        // A program that does not read has ended, or is too slow. Both cases are detected below.
        let mut unsaid = self.say(line);
        let (mut lines, mut length, mut searched) = (Vec::new(), 0, 0);
        loop {
            let ready = self.wait(!unsaid.is_empty());
            if ready.stderr {
                words.read(&mut self.process.stderr, |_| {});
            }
            unsaid = self.say(unsaid);
            let open = !ready.stdout || self.read();
            while let Some(end) = self.heard[searched..].iter().position(|byte| *byte == b'\n') {
                let rest = self.heard.split_off(searched + end + 1);
                let mut line = std::mem::replace(&mut self.heard, rest);
                line.pop();
                searched = 0;
                if let Some(wake_ms) = read_yield(&line)? {
                    self.is_waiting = true;
                    return Ok(Yielded { lines, wake_ms });
                }
                self.look_for_agreement(&line)?;
                length += line.len();
                lines.push(String::from_utf8_lossy(&line).into_owned());
            }
            searched = self.heard.len();
            if searched + length > ANSWER_MAX {
                return Err(Silence::TooMuch);
            }
            if !open {
                return Err(self.ended(words, deadline, patience));
            }
            patience.check(deadline)?;
        }
    }

    /// Writes as much as the pipe accepts. Returns the rest.
    fn say<'a>(&mut self, line: &'a [u8]) -> &'a [u8] {
        match &mut self.process.stdin {
            Some(pipe) if !line.is_empty() => &line[pipe.write(line).unwrap_or(0)..],
            _ => line,
        }
    }

    /// Waits until a pipe is ready, for a moment at most.
    fn wait(&self, to_say: bool) -> Ready {
        let Process { stdin, stdout, stderr, .. } = &self.process;
        let mut fds = Vec::with_capacity(3);
        fds.extend(stdout.as_ref().map(|pipe| PollFd::new(pipe.as_fd(), PollFlags::POLLIN)));
        fds.extend(stderr.as_ref().map(|pipe| PollFd::new(pipe.as_fd(), PollFlags::POLLIN)));
        let readable = fds.len();
        let to_say = stdin.as_ref().filter(|_| to_say);
        fds.extend(to_say.map(|pipe| PollFd::new(pipe.as_fd(), PollFlags::POLLOUT)));
        let millis = u16::try_from(LOOK_EVERY.as_millis()).unwrap_or(u16::MAX);
        // If the wait is interrupted, it only ends early.
        poll(&mut fds, PollTimeout::from(millis)).ok();
        let is_ready = |fd: Option<&PollFd<'_>>| fd.is_some_and(|fd| fd.any() != Some(false));
        Ready {
            stdout: stdout.is_none() || is_ready(fds.first()),
            stderr: stderr.is_some() && is_ready(fds[..readable].last()),
        }
    }

    /// Reads the available output. Returns whether more can follow.
    fn read(&mut self) -> bool {
        let Some(pipe) = &mut self.process.stdout else { return false };
        let mut chunk = [0; 16 << 10];
        loop {
            match pipe.read(&mut chunk) {
                Ok(length) if length > 0 => {
                    self.heard.extend_from_slice(&chunk[..length]);
                    if length < chunk.len() {
                        return true;
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return true,
                Ok(_) | Err(_) => {
                    self.process.stdout = None;
                    return false;
                }
            }
        }
    }

    /// Finds out how the program ended, after its stdout was closed.
    fn ended(&mut self, words: &mut Words, deadline: Instant, patience: &Patience) -> Silence {
        loop {
            words.read(&mut self.process.stderr, |_| {});
            if let Some(how) = self.process.ended() {
                return Silence::Ended(how);
            }
            if let Err(silence) = patience.check(deadline) {
                return silence;
            }
            std::thread::sleep(Duration::from_millis(2));
        }
    }

    /// Reads the supported extensions, if this line is the first `init_ok` of the program. A
    /// program that does not support lockstep never yields.
    fn look_for_agreement(&mut self, line: &[u8]) -> Result<(), Silence> {
        if self.agreed.is_some() {
            return Ok(());
        }
        let Ok(envelope) = Envelope::parse(line) else { return Ok(()) };
        if !envelope.head().is_ok_and(|head| head.kind == "init_ok") {
            return Ok(());
        }
        let agreed = serde_json::from_str(envelope.body.get());
        let agreed = agreed.unwrap_or(Agreement { lockstep: true, reset: false });
        self.agreed = Some(agreed);
        if agreed.lockstep { Ok(()) } else { Err(Silence::Refused) }
    }
}

impl Yielded {
    /// Checks the answer to `reset`: `reset_ok`, and no timer.
    fn check_reset(&self) -> Result<(), Silence> {
        let bad = |why: String| Err(Silence::BadReset(why));
        match (&self.lines[..], self.wake_ms) {
            ([], _) => bad("it did not answer `reset` with `reset_ok`".into()),
            ([line], None) if is_reset_ok(line) => Ok(()),
            ([line], Some(wake_ms)) if is_reset_ok(line) => {
                bad(format!("it did not clear its {wake_ms} ms timer on `reset`"))
            }
            ([line, ..], _) => {
                let answer = shown(line.as_bytes());
                bad(format!("it answered `reset` with `{answer}`; expected only `reset_ok`"))
            }
        }
    }
}

fn is_reset_ok(line: &str) -> bool {
    #[derive(Deserialize)]
    struct Line<'a> {
        #[serde(borrow)]
        body: Head<'a>,
    }
    serde_json::from_str::<Line<'_>>(line).is_ok_and(|line| line.body.kind == "reset_ok")
}

/// The time of the next wake-up, if the line is a yield.
fn read_yield(line: &[u8]) -> Result<Option<Option<u64>>, Silence> {
    #[derive(Deserialize)]
    struct Kind<'a> {
        #[serde(rename = "type")]
        kind: &'a str,
    }
    #[derive(Deserialize)]
    struct Wake {
        wake_ms: Option<u64>,
    }
    #[derive(Deserialize)]
    struct Line<B> {
        body: B,
    }
    // Most lines are messages, and need not be parsed here.
    if !line.windows(5).any(|word| word == b"yield") {
        return Ok(None);
    }
    match serde_json::from_slice::<Line<Kind<'_>>>(line) {
        Ok(Line { body: Kind { kind: "yield" } }) => {}
        _ => return Ok(None),
    }
    match serde_json::from_slice::<Line<Wake>>(line) {
        Ok(Line { body: Wake { wake_ms } }) => Ok(Some(wake_ms)),
        Err(error) => Err(Silence::BadYield(line.into(), error.to_string())),
    }
}
