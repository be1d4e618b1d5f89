//! Prints results, and a status line that each update replaces.

use std::io::{self, Write};

/// Erases the cursor's line, and moves the cursor to its start.
pub const CLEAR_LINE: &str = "\r\x1b[2K";

/// Writes to standard output. A closed pipe is not an error.
///
/// # Errors
/// When the text cannot be written.
pub fn write_out(text: &str) -> io::Result<()> {
    write_to(io::stdout().lock(), text)
}

/// Writes to standard error. A closed pipe is not an error.
///
/// # Errors
/// When the text cannot be written.
pub fn write_err(text: &str) -> io::Result<()> {
    write_to(io::stderr().lock(), text)
}

/// Replaces the status line on standard error, which must be a terminal.
pub fn show_status(text: &str) {
    // A command can do its work without showing progress.
    _ = write_err(&format!("{CLEAR_LINE}{text}"));
}

/// Erases the line that [`show_status`] wrote.
pub fn clear_status() {
    show_status("");
}

fn write_to(mut stream: impl Write, text: &str) -> io::Result<()> {
    match stream.write_all(text.as_bytes()).and_then(|()| stream.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}
