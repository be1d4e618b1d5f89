//! The user's terminal, which the debuggers on all machines of a run share.

use std::io::{self, BufRead, IsTerminal, Write};

use splitbrain_machine::hooks::TerminalRequest;

#[derive(Default)]
pub(crate) struct Terminal {
    pub(crate) allows_breakpoints: bool,
    /// The machine that used it last.
    machine: String,
    is_closed: bool,
}

impl Terminal {
    pub(crate) fn respond(&mut self, machine: &str, request: TerminalRequest) -> String {
        match request {
            TerminalRequest::ReadLine if !self.allows_breakpoints => return "c\n".into(),
            _ if self.is_closed || !self.allows_breakpoints => {}
            TerminalRequest::Print(text) => {
                if self.machine != machine {
                    self.machine = machine.into();
                    print(&format!("{machine} stopped at a breakpoint; the clock is paused\n"));
                }
                print(&text);
            }
            TerminalRequest::ReadLine => return read_line(),
            TerminalRequest::Close => self.is_closed = true,
        }
        String::new()
    }
}

/// An error counts as the end of the input, at which a debugger lets its program continue.
fn read_line() -> String {
    let mut bytes = Vec::new();
    _ = io::stdin().lock().read_until(b'\n', &mut bytes);
    let text = String::from_utf8_lossy(&bytes);
    let line = format!("{}\n", text.trim_end_matches(['\r', '\n']));
    if bytes.is_empty() || !io::stdin().is_terminal() {
        print(&line);
    }
    if bytes.is_empty() { String::new() } else { line }
}

fn print(text: &str) {
    let text = text.replace(|it: char| it.is_control() && !matches!(it, '\n' | '\t'), "\u{fffd}");
    _ = io::stdout().write_all(text.as_bytes()).and_then(|()| io::stdout().flush());
}
