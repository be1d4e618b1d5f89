//! The log of each program, and how to find the line that explains a failure.

mod elections;

use std::collections::{BTreeMap, VecDeque};
use std::sync::LazyLock;

pub use elections::ElectionEvent;
use regex_lite::Regex;
use splitbrain_stack_model::time::SECOND;
use splitbrain_term::text::plural;

/// How much is kept from each end of a log, and from each end of a line.
const END_BYTES: usize = 1 << 20;
const LINE_END_BYTES: usize = 16 << 10;
const ELECTION_LINES_MAX: usize = 4_000;

/// The contents of log files, by the name of their program.
pub type LogFiles = BTreeMap<String, String>;

#[derive(Clone, Default)]
pub struct Log {
    head: String,
    omitted: u64,
    tail: VecDeque<String>,
    tail_bytes: usize,
    /// These are kept separately, because the timeline omits startup and most of a long log.
    elections: VecDeque<ElectionLine>,
    /// When the last of them was last repeated.
    repeated: u64,
}

#[derive(Clone)]
pub struct ElectionLine {
    pub at: u64,
    /// The number of entries that the run's record had before it.
    pub entry: usize,
    pub event: ElectionEvent,
    pub message: String,
}

impl Log {
    /// Keeps a line if it is about an election, unless the server keeps saying the same thing.
    pub(crate) fn note_election(&mut self, line: &str, at: u64, entry: usize) {
        let Some((event, message)) = elections::parse(line) else { return };
        let is_recent = at <= std::mem::replace(&mut self.repeated, at) + SECOND;
        if !is_recent || self.elections.back().is_none_or(|it| it.message != message) {
            self.elections.push_back(ElectionLine { at, entry, event, message });
            self.elections.drain(..self.elections.len().saturating_sub(ELECTION_LINES_MAX));
        }
    }

    pub fn elections(&self) -> impl Iterator<Item = &ElectionLine> {
        self.elections.iter()
    }

    pub fn push(&mut self, line: &str) {
        let mut line = format!("{line}\n");
        if line.len() > 2 * LINE_END_BYTES {
            let [from, to] = [LINE_END_BYTES, line.len() - LINE_END_BYTES]
                .map(|it| line.floor_char_boundary(it));
            line.replace_range(from..to, &format!("[splitbrain: {} bytes omitted]", to - from));
            line.shrink_to_fit();
        }
        if self.head.len() < END_BYTES {
            return self.head.push_str(&line);
        }
        self.tail_bytes += line.len();
        self.tail.push_back(line);
        while let Some(oldest) = self.tail.pop_front_if(|_| self.tail_bytes > END_BYTES) {
            self.tail_bytes -= oldest.len();
            self.omitted += 1;
        }
    }

    pub fn text(&self) -> String {
        let mut text = self.head.clone();
        if self.omitted > 0 {
            let lines = plural(self.omitted, "line");
            text += &format!("[splitbrain: {lines} omitted; a log keeps its first and last MiB]\n");
        }
        text.extend(self.tail.iter().map(String::as_str));
        text
    }
}

/// How likely a line is to explain a failure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Severity {
    MentionsError,
    ErrorLevel,
    Exception,
}

pub(crate) fn severity(line: &str) -> Option<Severity> {
    static PATTERNS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
        [
            r"\w(Error|Exception)( \[\w+\])?[:)] |^[Ee]rror(:| \[)|^[\w.]*(Error|Exception)(:|$)|^[\w.]*\.(errors|exceptions)\.\w+: |^panic: |panicked at",
            r#"\b(ERROR|FATAL|PANIC|CRITICAL)\b|"s":"[EF]"|level"?[=:] ?"?(error|fatal|[56]0)"#,
        ]
        .map(|it| Regex::new(it).expect("the patterns are valid"))
    });
    const HINTS: [&str; 8] = [
        "error",
        "panic",
        "fatal",
        "exception",
        "critical",
        r#""s":"e""#,
        r#""s":"f""#,
        r#""level":5"#,
    ];
    let lower = line.to_ascii_lowercase();
    // Indented lines are stack frames and source code.
    if line.starts_with(' ') || !HINTS.iter().any(|it| lower.contains(it)) {
        return None;
    }
    Some(match PATTERNS.iter().position(|it| it.is_match(line)) {
        Some(0) => Severity::Exception,
        Some(_) => Severity::ErrorLevel,
        None => Severity::MentionsError,
    })
}

/// Whether Python, Java or Rust is reporting that an unhandled error ended a thread or a task.
pub(crate) fn is_thread_death(line: &str) -> bool {
    line.starts_with("Exception in thread ")
        || line.ends_with("Task exception was never retrieved")
        || line.starts_with("thread '") && line.contains(" panicked at ")
}

/// The last of the most severe lines.
pub(crate) fn error_in(lines: &[&str]) -> Option<String> {
    let ranked = lines.iter().enumerate().filter_map(|(at, line)| {
        // A Python traceback ends with the exception, whatever its class is called.
        let mut frame = lines[..at].iter().rev().take(3).take_while(|it| it.starts_with(' '));
        let ends_traceback = !line.starts_with(' ') && frame.any(|it| it.starts_with("  File \""));
        Some((if ends_traceback { Severity::Exception } else { severity(line)? }, at))
    });
    let (_, at) = ranked.max()?;
    // A Rust panic has its message on the next line.
    let message = lines.get(at + 1).filter(|_| lines[at].ends_with(':'));
    Some(format!("{} {}", lines[at], message.unwrap_or(&"").trim()).trim().into())
}

/// The first failed test in the TAP or spec output of `node --test`, with its error message.
pub(crate) fn failed_test(lines: &[&str]) -> Option<String> {
    let mut lines = lines.iter().map(|it| it.trim());
    let name = lines.find_map(|line| match line.strip_prefix("not ok ") {
        Some(rest) if !rest.contains("# TODO") => Some(rest.split_once(" - ")?.1),
        _ => Some(line.strip_prefix("✖ ")?.strip_suffix("ms)")?.rsplit_once(" (")?.0),
    })?;
    let error = lines.find(|it| severity(it) == Some(Severity::Exception));
    Some(match error.map(|it| it.trim_start_matches("error: ")) {
        Some("|-") => {
            let message = lines.take(2).take_while(|it| !it.starts_with("code: "));
            format!("{name}: {}", Vec::from_iter(message).join(" "))
        }
        Some(error) => format!("{name}: {}", error.trim_matches('\'')),
        None => name.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_test_is_named_with_its_error() {
        for (log, expected) in [
            ("ok 1 - a;not ok 2 - b;  ---;  error: 'gone';# fail 1", Some("b: gone")),
            (
                "not ok 1 - a;  error: |-;    Expected:;    1 !== 2;  code: 'X'",
                Some("a: Expected: 1 !== 2"),
            ),
            ("✖ a (1.5ms);  TypeError: fetch failed", Some("a: TypeError: fetch failed")),
            ("not ok 1 - a # TODO;Error: other", None),
        ] {
            assert_eq!(failed_test(&Vec::from_iter(log.split(';'))).as_deref(), expected);
        }
    }

    #[test]
    fn a_long_log_keeps_both_ends_and_says_so() {
        let mut log = Log::default();
        (0..3_000).for_each(|it| log.push(&format!("{it:.<1023}")));
        let text = log.text();
        assert!(text.starts_with("0.") && text.contains("\n2999.") && !text.contains("\n1500."));
        assert!(text.contains("952 lines omitted"));
    }

    #[test]
    fn the_exception_is_found_among_other_lines() {
        let check = |log: &str, expected: &str| {
            assert_eq!(error_in(&Vec::from_iter(log.split('|'))).unwrap_or_default(), expected);
        };
        check(
            "  throw new Error()|Error: deadlock|    at x|}|Node.js v20|npm error code 1",
            "Error: deadlock",
        );
        check(
            "ERROR in app|Traceback:|  File \"a.py\"|    f()|app.SoldOut: tea|bye",
            "app.SoldOut: tea",
        );
        check(
            "thread 'main' panicked at a.rs:1:2:|no pool|note: run",
            "thread 'main' panicked at a.rs:1:2: no pool",
        );
        check(r#"{"s":"E","msg":"x"}|{"s":"I","error":"stop"}"#, r#"{"s":"E","msg":"x"}"#);
        check("listening|done", "");
    }

    #[test]
    fn lines_are_ranked_by_severity() {
        use Severity::{ErrorLevel, Exception, MentionsError};
        for (line, expected) in [
            ("TypeError: x", Some(Exception)),
            ("  TypeError: x", None),
            ("psycopg.errors.UniqueViolation: x", Some(Exception)),
            ("panic: nil map", Some(Exception)),
            ("12:00 ERROR no pool", Some(ErrorLevel)),
            ("12:00 WARN no pool", None),
            ("level=error", Some(ErrorLevel)),
            ("level=info errors=0", Some(MentionsError)),
            (r#"{"level":50}"#, Some(ErrorLevel)),
            (r#"{"level":40}"#, None),
        ] {
            assert_eq!(severity(line), expected, "{line}");
        }
    }

    #[test]
    fn only_unhandled_errors_end_a_thread() {
        for (line, expected) in [
            ("Exception in thread Thread-1:", true),
            ("Exception in callback f()", false),
            ("ERROR:asyncio:Task exception was never retrieved", true),
            ("thread 'worker' panicked at a.rs:1:2:", true),
            ("thread 'worker' started", false),
        ] {
            assert_eq!(is_thread_death(line), expected, "{line}");
        }
    }
}
