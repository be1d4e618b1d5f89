//! Reads lines from a terminal, with the usual editing keys and a history.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rustyline::error::ReadlineError;
use rustyline::{Config, DefaultEditor};

use super::Line;

const HISTORY_MAX: usize = 10_000;
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct LineEditor {
    editor: DefaultEditor,
    /// The remaining lines of a paste, each of which is a command of its own.
    pasted: VecDeque<String>,
}

impl LineEditor {
    pub(super) fn new(history: &[String]) -> Result<Self> {
        let config = Config::builder().max_history_size(HISTORY_MAX)?.build();
        let mut editor = DefaultEditor::with_config(config)?;
        for line in history {
            editor.add_history_entry(line.as_str())?;
        }

        Ok(Self { editor, pasted: VecDeque::new() })
    }

    pub(super) fn read(&mut self, prompt: &str, stop: &AtomicBool) -> Line {
        if self.pasted.is_empty() {
            match self.read_until_stopped(prompt, stop) {
                _ if stop.load(Ordering::Relaxed) => return Line::Closed,
                Ok(text) => self.pasted.extend(text.lines().map(String::from)),
                Err(ReadlineError::Interrupted) => return Line::Cancelled,
                Err(_) => return Line::Closed,
            }
        }

        let text = self.pasted.pop_front().unwrap_or_default();
        _ = self.editor.add_history_entry(text.as_str());
        Line::Text(text)
    }

    /// `rustyline` only returns for SIGINT, so SIGTERM and SIGHUP are passed on as that signal.
    fn read_until_stopped(&mut self, prompt: &str, stop: &AtomicBool) -> rustyline::Result<String> {
        let (reading, has_read) = channel::<()>();

        thread::scope(|scope| {
            scope.spawn(move || {
                while has_read.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    if stop.load(Ordering::Relaxed) {
                        _ = kill(Pid::this(), Signal::SIGINT);
                    }
                }
            });

            let line = self.editor.readline(prompt);
            drop(reading);
            line
        })
    }
}
