//! Reads lines from a pipe, or from a terminal with editing and history.

#![cfg_attr(
    not(feature = "line-editor"),
    expect(unused, reason = "the whole program takes over before a shift starts")
)]

use std::io::{self, BufRead, IsTerminal, Read};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use console::Term;
use splitbrain_term::text::shown;
use splitbrain_term::write_out;

use super::journal::TEXT_BYTES_MAX;

#[cfg(feature = "line-editor")]
mod line_editor;

pub(super) enum Line {
    Text(String),
    /// Ctrl-C.
    Cancelled,
    /// Ctrl-D, or the end of the input.
    Closed,
}

pub(super) struct Input<'a> {
    is_terminal: bool,
    #[cfg(feature = "line-editor")]
    editor: line_editor::LineEditor,
    stop: &'a AtomicBool,
}

impl<'a> Input<'a> {
    #[cfg_attr(
        not(feature = "line-editor"),
        expect(clippy::unnecessary_wraps, reason = "only the line editor can fail")
    )]
    pub(super) fn new(history: &[String], stop: &'a AtomicBool) -> Result<Self> {
        let is_terminal = io::stdin().is_terminal()
            && io::stdout().is_terminal()
            && std::env::var_os("TERM").is_none_or(|it| it != "dumb");

        Ok(Self {
            is_terminal,
            #[cfg(feature = "line-editor")]
            editor: line_editor::LineEditor::new(history)?,
            stop,
        })
    }

    pub(super) const fn is_terminal(&self) -> bool {
        self.is_terminal
    }

    pub(super) fn read(&mut self, prompt: &str) -> Result<Line> {
        #[cfg(feature = "line-editor")]
        if self.is_terminal {
            return Ok(self.editor.read(prompt, self.stop));
        }

        self.read_pipe(prompt)
    }

    /// Echoes the line, so that the output reads like a terminal session.
    fn read_pipe(&self, prompt: &str) -> Result<Line> {
        Term::stdout().write_str(prompt)?;
        // A signal does not interrupt the read, but it ends the process if the flag is already set.
        let was_set = self.stop.swap(true, Ordering::Relaxed);
        let (mut bytes, limit) = (Vec::new(), TEXT_BYTES_MAX as u64 + 1);
        let read = io::stdin().lock().take(limit).read_until(b'\n', &mut bytes);
        self.stop.store(was_set, Ordering::Relaxed);
        ensure!(read? <= TEXT_BYTES_MAX, "a line is limited to {} KB", TEXT_BYTES_MAX >> 10);
        let text = String::from_utf8_lossy(&bytes).trim_end_matches(['\n', '\r']).to_owned();
        write_out(&(shown(&text, usize::MAX) + "\n"))?;
        Ok(if bytes.is_empty() { Line::Closed } else { Line::Text(text) })
    }
}
