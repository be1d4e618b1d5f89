//! An strace-like log of one machine, for bug reports.
//!
//! RULES       1. It shows numbers, paths and socket addresses, but never the contents of buffers,
//!                command lines or the environment.
//!             2. Logging does not change the run.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Seek, SeekFrom, Write};
use std::path::Path;

use anyhow::{Context, Result};
use nix::errno::Errno;
use nix::sys::signal::Signal;

use super::table;
use crate::supervisor::abi::{SockaddrIn, SockaddrIn6, Timeval, int};
use crate::supervisor::tracee::{Call, Memory, Observer, Tid};
use crate::wire::MachineEvent;

/// At this size, the second half of the log is discarded to make room.
const SIZE_MAX: u64 = 64 << 20;

pub(crate) struct Log {
    file: BufWriter<File>,
    /// The first failure since the last flush.
    error: Option<io::Error>,
    now: u64,
    /// The calls that have not returned yet.
    unfinished: BTreeMap<Tid, String>,
}

impl Log {
    pub(crate) fn create(path: &Path) -> Result<Self> {
        let directory = path.parent().map_or(Ok(()), fs::create_dir_all);
        let file = directory.and_then(|()| File::create(path));
        let file =
            file.with_context(|| format!("failed to create the syscall log {}", path.display()))?;
        Ok(Self { file: BufWriter::new(file), error: None, now: 0, unfinished: BTreeMap::new() })
    }

    /// Sets the simulated time of the next lines.
    pub(crate) const fn at(&mut self, now: u64) -> &mut Self {
        self.now = now;
        self
    }

    pub(crate) fn boot(&mut self, seed: u64) {
        self.unfinished.clear();
        let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        let (version, release) = (env!("CARGO_PKG_VERSION"), release.trim());
        self.line(1, &format!("+++ boot {seed:016x}, splitbrain {version}, Linux {release} +++"));
    }

    /// Notes a call whose entry may have been missed while the thread was single-stepped.
    pub(crate) fn intercepted(&mut self, call: &Call) {
        if !self.unfinished.contains_key(&call.tid) {
            self.enter(call.tid, call.number, call.args);
        }
    }

    pub(crate) fn blocked(&mut self, call: &Call) {
        if let Some(text) = self.unfinished.get(&call.tid).filter(|_| call.is_first_attempt) {
            self.line(call.tid, &format!("{text} <blocked>"));
        }
    }

    /// Writes a thread's call. It has no result if the thread has exited.
    pub(crate) fn finish(&mut self, tid: Tid, result: Option<i64>) {
        if let Some(text) = self.unfinished.remove(&tid) {
            self.line(tid, &format!("{text} = {}", format_result(result)));
        }
    }

    pub(crate) fn signal(&mut self, tid: Tid, number: i32) {
        let name = Signal::try_from(number).map_or(format!("signal {number}"), |it| it.to_string());
        self.line(tid, &format!("--- {name} ---"));
    }

    pub(crate) fn termination(&mut self, effect: &MachineEvent) {
        for (tid, text) in std::mem::take(&mut self.unfinished) {
            self.line(tid, &format!("{text} <unfinished>"));
        }
        if let MachineEvent::Ended(_, reason)
        | MachineEvent::Spins(reason)
        | MachineEvent::Unsupported(reason) = effect
        {
            self.line(1, &format!("+++ ended: {reason} +++"));
        }
    }

    pub(crate) fn flush(&mut self) -> Result<()> {
        let result = self.error.take().map_or_else(|| self.flush_and_trim(), Err);
        result.context("failed to write the syscall log")
    }

    fn flush_and_trim(&mut self) -> io::Result<()> {
        self.file.flush()?;
        let file = self.file.get_mut();
        if file.stream_position()? > SIZE_MAX {
            file.set_len(SIZE_MAX / 2)?;
            file.seek(SeekFrom::End(0))?;
            writeln!(
                file,
                "\n+++ lines omitted: the log is limited to {} MiB +++",
                SIZE_MAX >> 20
            )?;
        }
        Ok(())
    }

    fn line(&mut self, tid: Tid, text: &str) {
        let Timeval { tv_sec, tv_usec } = Timeval::from_nanos(self.now);
        if let Err(error) = writeln!(self.file, "{tv_sec}.{tv_usec:06} [{tid}] {text}") {
            self.error.get_or_insert(error);
        }
    }
}

impl Observer for Log {
    fn enter(&mut self, tid: Tid, number: u64, args: [u64; 6]) {
        let format = table::lookup(number).map_or("", |row| row.format);
        let args =
            format.chars().zip(args).map(|(kind, value)| format_arg(Memory(tid), kind, value));
        let args = args.collect::<Vec<_>>().join(", ");
        self.unfinished.insert(tid, format!("{}({args})", table::name(number)));
    }

    fn exit(&mut self, tid: Tid, result: i64) {
        self.finish(tid, Some(result));
    }
}

fn format_arg(memory: Memory, kind: char, value: u64) -> String {
    let decoded = match kind {
        'd' => Some(int(value).to_string()),
        'l' => Some(value.cast_signed().to_string()),
        'o' => Some(format!("0{:o}", int(value))),
        'p' => memory.path(value).ok().map(|path| format!("{path:?}")),
        'a' => {
            let ipv6 = memory.load(value).ok().and_then(SockaddrIn6::address);
            let ipv4 = memory.load(value).ok().and_then(SockaddrIn::address);
            ipv6.or(ipv4.map(Into::into)).map(|to| to.to_string())
        }
        _ => None,
    };
    decoded.unwrap_or_else(|| format!("{value:#x}"))
}

fn format_result(result: Option<i64>) -> String {
    match result {
        None => "?".into(),
        Some(-516..=-512) => "? (interrupted by a signal)".into(), // ERESTARTSYS and its variants
        Some(error @ -4095..0) => format!("-1 {:?}", Errno::from_raw(int(error.unsigned_abs()))),
        Some(address @ 0x1_0000_0000..) => format!("{address:#x}"),
        Some(value) => value.to_string(),
    }
}
