//! The supervisor's ends of the program's stdin, stdout and stderr.

use std::collections::VecDeque;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::process::Command;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{ioctl_fionbio, ioctl_fionread};

use super::abi::size;
use super::effects::Effects;
use super::tracee::{Threads, procfs};
use crate::wire::MachineEvent;

#[derive(Default)]
pub(super) struct Stdio {
    stdin: Option<PipeWriter>,
    outputs: Option<[PipeReader; 2]>,
    /// Input that does not fit into the pipe yet.
    backlog: VecDeque<u8>,
    /// Whether to close stdin once the backlog is written.
    pub(super) is_input_complete: bool,
}

impl Stdio {
    pub(super) fn connect(command: &mut Command) -> io::Result<Self> {
        let (stdin, stdout, stderr) = (io::pipe()?, io::pipe()?, io::pipe()?);
        ioctl_fionbio(&stdin.1, true)?;
        command.stdin(stdin.0).stdout(stdout.1).stderr(stderr.1);
        Ok(Self { stdin: Some(stdin.1), outputs: Some([stdout.0, stderr.0]), ..Self::default() })
    }

    pub(super) fn write(&mut self, bytes: &[u8]) {
        self.backlog.extend(bytes);
        // A write fails if the pipe is full, or the program has closed it.
        while !self.backlog.is_empty()
            && let Some(stdin) = &mut self.stdin
            && let Ok(written) = stdin.write(self.backlog.as_slices().0)
        {
            self.backlog.drain(..written);
        }
        self.stdin.take_if(|_| self.is_input_complete && self.backlog.is_empty());
    }

    /// Writes waiting input, and collects the program's output.
    pub(super) fn flush(&mut self, effects: &mut Effects) -> io::Result<()> {
        self.write(&[]);
        let Some(outputs) = &self.outputs else { return Ok(()) };
        let mut polled = outputs.each_ref().map(|pipe| PollFd::new(pipe, PollFlags::IN));
        poll(&mut polled, Some(&Timespec::default()))?;
        for (index, effect) in [MachineEvent::Stdout, MachineEvent::Stderr].into_iter().enumerate()
        {
            if polled[index].revents().contains(PollFlags::IN) {
                effects.push(effect(read_available(&outputs[index])?));
            }
        }
        Ok(())
    }

    /// Whether a thread is blocked in a read of stdin, which has no input left.
    pub(super) fn is_awaited(&self, threads: &Threads) -> bool {
        let Some(stdin) = self.stdin.as_ref().filter(|it| ioctl_fionread(it) == Ok(0)) else {
            return false;
        };
        let pipe = std::fs::read_link(procfs::fd_path(stdin)).ok();
        threads.all.values().any(|thread| {
            thread.blocked_read().is_some_and(|fd| {
                std::fs::read_link(format!("/proc/{}/fd/{fd}", thread.tid)).ok() == pipe
            })
        })
    }

    /// What a launcher printed before it exited.
    pub(super) fn error_output(&self) -> io::Result<String> {
        let Some([_, stderr]) = &self.outputs else { return Ok(String::new()) };
        Ok(String::from_utf8_lossy(&read_available(stderr)?).trim().into())
    }
}

fn read_available(mut pipe: &PipeReader) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; size(ioctl_fionread(pipe)?)];
    pipe.read_exact(&mut bytes)?;
    Ok(bytes)
}
