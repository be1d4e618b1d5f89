//! Finds out from a program's stderr why it ended.
//!
//! PROBLEM     A program that dies writes a stack trace, and the last line of the trace is a frame
//!             of the runtime. The error is before or after the frames, and may be hundreds of
//!             lines back.
//! IDEA        The lines are analysed as they are written. Each language has a typical line that
//!             identifies its stack traces, and the error has a fixed place relative to this line.
//! RULES       If other lines follow a stack trace, the trace was only logged, and the program went
//!             on.

/// Finds the error that ended a program.
#[derive(Default, Debug)]
pub(crate) struct LastError {
    error: Option<String>,
    /// The last line that was not indented. JavaScript, Java, Ruby and Lua write their frames below
    /// it.
    before: String,
    /// Whether a blank line has followed it.
    is_apart: bool,
    place: Place,
}

/// The position in the output.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
enum Place {
    #[default]
    Log,
    /// Python: the error is the next line that is not indented.
    BeforeError,
    /// Rust: the error is the next line.
    AtError,
    /// Stack frames, and lines that may be between them.
    Trace,
    /// The last message of Go and similar runtimes. Nothing else is relevant after it.
    Dump,
}

/// The beginnings of the last messages of Go, PHP and OCaml.
const DUMPS: [&str; 4] = ["panic: ", "fatal error: ", "Fatal error: ", "PHP Fatal error: "];
/// The beginnings of lines before or after the frames: in Lua, Haskell, Rust and others.
const BESIDE: [&str; 10] = [
    "stack traceback:",
    "CallStack (from",
    "Stack backtrace:",
    "stack backtrace:",
    "Stack trace:",
    "Caused by:",
    "Node.js v",
    "note: ",
    "exit status ",
    "During handling of the above exception",
];

impl LastError {
    /// Handles the next line.
    pub(crate) fn hear(&mut self, line: &str) {
        let line = line.trim_end();
        let is_indented = line.starts_with([' ', '\t']);
        let text = line.trim_start();
        if self.place == Place::Dump {
            return;
        }
        if text.is_empty() {
            self.is_apart = true;
        } else if self.place == Place::AtError {
            // The line before was `thread 'main' panicked at src/main.rs:3:5:`.
            let place = self.error.take().unwrap_or_default();
            self.found(&format!("{place} {text}"), Place::Trace);
        } else if is_indented {
            if self.place == Place::Log && is_frame(text) && !self.before.is_empty() {
                self.found(&self.before.clone(), Place::Trace);
            }
        } else {
            self.hear_flush(text);
        }
    }

    fn hear_flush(&mut self, text: &str) {
        if DUMPS.iter().any(|start| text.starts_with(start)) {
            self.found(text, Place::Dump);
        } else if text.starts_with("Traceback (most recent call last)") {
            self.place = Place::BeforeError;
        } else if self.place == Place::BeforeError || text.starts_with("** (") {
            self.found(text, Place::Trace);
        } else if text.starts_with("thread '") && text.contains(" panicked at ") {
            let is_whole = !text.ends_with(':');
            self.found(text, if is_whole { Place::Trace } else { Place::AtError });
        } else if BESIDE.iter().any(|start| text.starts_with(start)) {
            if self.place == Place::Log && text.to_lowercase().contains("stack") {
                self.found(&self.before.clone(), Place::Trace);
            }
        } else if text.contains(char::is_alphabetic) {
            self.place = Place::Log;
            self.error = None;
            // A message may have several lines. The first one has the name of the error.
            if self.is_apart || !names_error(&self.before) || names_error(text) {
                self.before = text.into();
            }
            self.is_apart = false;
        }
    }

    fn found(&mut self, error: &str, place: Place) {
        self.error = Some(error.into()).filter(|error: &String| !error.is_empty());
        self.place = place;
    }

    /// The error, if the output ends with a stack trace.
    pub(crate) fn get(&self) -> Option<&str> {
        self.error.as_deref()
    }
}

fn is_frame(text: &str) -> bool {
    (text.starts_with("at ") || text.starts_with("from ")) && text.contains(['(', ':'])
}

/// Whether the line contains the name of an error: `TypeError: ...`.
pub(crate) fn names_error(line: &str) -> bool {
    line.contains("Error") || line.contains("Exception")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(text: &str) -> Option<String> {
        let mut last = LastError::default();
        text.lines().for_each(|line| last.hear(line));
        last.get().map(str::to_owned)
    }

    #[test]
    fn finds_the_error_in_the_traces_of_each_language() {
        let javascript = "ready\n/srv/node.js:4\n  throw new RangeError('no room')\n  ^\n\n\
                          RangeError: no room\nfor anyone\n    at take (/srv/node.js:4:9)\n    \
                          at node:internal/main:23:47 {\n  code: 'E'\n}\n\nNode.js v18.19.1";
        let python = "hello\nTraceback (most recent call last):\n  File \"a.py\", line 3, in <module>\
                      \n    take()\n    ~~~~^^\nKeyError: 'x'";
        let chained = format!(
            "{python}\n\nDuring handling of the above exception, another exception occurred:\n\n\
             Traceback (most recent call last):\n  File \"a.py\", line 5, in take\nValueError: worse"
        );
        let go = "listening\npanic: assignment to entry in nil map\n\ngoroutine 1 [running]:\n\
                  main.main()\n\t/a/main.go:8 +0x2e\ncreated by main.start in goroutine 7\n\
                  \t/a/main.go:3\nexit status 2";
        let rust = "thread 'main' panicked at src/main.rs:3:5:\nno such key\nstack backtrace:\n   0: \
                    rust_begin_unwind\n             at /rustc/8/library/std/src/panicking.rs:5\n\
                    note: Some details are omitted";
        let old_rust = "thread 'main' panicked at 'no such key', src/main.rs:3:5\nnote: run with x";
        let ruby = "a.rb:3:in `[]': index 4 too large (IndexError)\n\n  take[4]\n      ^\n\
                    \tfrom a.rb:9:in `each'\n\tfrom a.rb:12:in `<main>'";
        let java = "Exception in thread \"main\" java.lang.IllegalStateException: closed\n\tat \
                    a.Main.take(Main.java:3)\nCaused by: java.io.IOException: pipe\n\tat \
                    a.Main.main(Main.java:9)\n\t... 3 more";
        let lua = "lua: a.lua:3: attempt to index a nil value\nstack traceback:\n\t[C]: in ?";
        for (text, expected) in [
            (javascript, "RangeError: no room"),
            (python, "KeyError: 'x'"),
            (&chained, "ValueError: worse"),
            (go, "panic: assignment to entry in nil map"),
            (rust, "thread 'main' panicked at src/main.rs:3:5: no such key"),
            (old_rust, "thread 'main' panicked at 'no such key', src/main.rs:3:5"),
            (ruby, "a.rb:3:in `[]': index 4 too large (IndexError)"),
            (java, "Exception in thread \"main\" java.lang.IllegalStateException: closed"),
            (lua, "lua: a.lua:3: attempt to index a nil value"),
        ] {
            assert_eq!(error(text).as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn a_trace_that_was_logged_is_no_reason() {
        let caught = "Traceback (most recent call last):\n  File \"a.py\", line 3\nKeyError: 'x'";
        assert_eq!(error(&format!("{caught}\nno such file, giving up")), None);
        assert_eq!(error("one\ntwo"), None);
        assert_eq!(error("waiting\n  at noon"), None);
    }
}
