//! Reads lines from a pipe, or from a terminal with editing and history.

use std::io::{self, BufRead, IsTerminal, Read};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use console::{Key, Term};
use splitbrain_term::text::{shown, width};
use splitbrain_term::write_out;

use super::journal::TEXT_BYTES_MAX;

const CTRL_D: char = '\x04';
const CTRL_K: char = '\x0b';
const CTRL_U: char = '\x15';
const CTRL_W: char = '\x17';

pub(super) enum Line {
    Text(String),
    /// Ctrl-C.
    Cancelled,
    /// Ctrl-D, or the end of the input.
    Closed,
}

pub(super) struct Input<'a> {
    terminal: Option<Term>,
    history: Vec<String>,
    stop: &'a AtomicBool,
}

/// The text on either side of the cursor.
#[derive(Default)]
struct Buffer {
    before: String,
    after: String,
}

/// Turns off echoing until it is dropped. `console` only does so while it waits for a key, so the
/// terminal would print parts of a pasted line twice.
struct NoEcho {
    saved_settings: String,
}

impl<'a> Input<'a> {
    pub(super) fn new(history: Vec<String>, stop: &'a AtomicBool) -> Self {
        let is_terminal = io::stdin().is_terminal()
            && io::stdout().is_terminal()
            && std::env::var_os("TERM").is_none_or(|it| it != "dumb");
        Self { terminal: is_terminal.then(Term::stdout), history, stop }
    }

    pub(super) const fn is_terminal(&self) -> bool {
        self.terminal.is_some()
    }

    pub(super) fn read(&mut self, prompt: &str) -> Result<Line> {
        let Some(terminal) = &self.terminal else { return self.read_pipe(prompt) };
        let _no_echo = NoEcho::new();
        let (mut buffer, mut lines) = (Buffer::default(), self.history.clone());
        let mut position = lines.len();
        lines.push(String::new());
        let line = loop {
            terminal.write_str(&buffer.draw(prompt, terminal.size().1.into()))?;
            match terminal.read_key_raw() {
                _ if self.stop.load(Ordering::Relaxed) => break Line::Closed,
                Err(_) => break Line::Closed,
                Ok(Key::Char(CTRL_D)) if buffer.text().is_empty() => break Line::Closed,
                Ok(Key::CtrlC) => break Line::Cancelled,
                Ok(Key::Enter) => break Line::Text(buffer.text()),
                Ok(key @ (Key::ArrowUp | Key::ArrowDown)) => {
                    lines[position] = buffer.text();
                    let step = if key == Key::ArrowUp { -1 } else { 1 };
                    position = position.saturating_add_signed(step).min(lines.len() - 1);
                    buffer = Buffer { before: lines[position].clone(), after: String::new() };
                }
                Ok(key) => buffer.edit(&key),
            }
        };
        let text = buffer.text();
        write_out(&format!("\r\x1b[2K{prompt}{text}\n"))?;
        if !text.is_empty() && self.history.last() != Some(&text) {
            self.history.push(text);
        }
        Ok(line)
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

impl NoEcho {
    fn new() -> Option<Self> {
        let saved_settings = Self::stty(&["-g"])?;
        Self::stty(&["-echo", "-icanon", "-isig"]).map(|_| Self { saved_settings })
    }

    fn stty(arguments: &[&str]) -> Option<String> {
        let output = Command::new("stty").args(arguments).stdin(Stdio::inherit()).output().ok()?;
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().into())
    }
}

impl Drop for NoEcho {
    fn drop(&mut self) {
        Self::stty(&[&self.saved_settings]);
    }
}

impl Buffer {
    fn text(&self) -> String {
        self.before.clone() + &self.after
    }

    fn edit(&mut self, key: &Key) {
        let Self { before, after } = self;
        match key {
            Key::Backspace => _ = before.pop(),
            Key::Del | Key::Char(CTRL_D) if !after.is_empty() => _ = after.remove(0),
            Key::ArrowLeft => after.insert_str(0, &String::from_iter(before.pop())),
            Key::ArrowRight if !after.is_empty() => before.push(after.remove(0)),
            Key::Home => after.insert_str(0, &std::mem::take(before)),
            Key::End => before.push_str(&std::mem::take(after)),
            Key::Char(CTRL_K) => after.clear(),
            Key::Char(CTRL_U) => before.clear(),
            Key::Char(CTRL_W) => {
                before.truncate(before.trim_end().rfind(' ').map_or(0, |it| it + 1));
            }
            Key::Tab => before.push(' '),
            Key::Char(char) if !char.is_control() => before.push(*char),
            _ => {}
        }
    }

    /// Redraws the row. A long line scrolls sideways to keep the cursor visible.
    fn draw(&self, prompt: &str, columns: usize) -> String {
        let room = columns.saturating_sub(width(prompt) + 2);
        let tails = self.before.char_indices().rev().map(|(at, _)| &self.before[at..]);
        let before = tails.take_while(|it| width(it) <= room).last().unwrap_or_default();
        let after = shown(&self.after, room + 1 - width(before));
        format!("\r{prompt}{before}{after}\x1b[K\x1b[{}G", width(prompt) + width(before) + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_edited_at_the_cursor_and_scrolls() {
        let mut buffer = Buffer { before: "ogs café wrong".into(), after: String::new() };
        let keys = [Key::Char(CTRL_W), Key::Backspace, Key::Home, Key::Char('l'), Key::End];
        keys.iter().chain([&Key::ArrowLeft]).for_each(|key| buffer.edit(key));
        assert_eq!(buffer.text(), "logs café");
        assert_eq!(buffer.draw("> ", 7), "\r> café\x1b[K\x1b[6G");
    }
}
