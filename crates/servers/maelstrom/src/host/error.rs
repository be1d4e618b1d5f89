//! Why a test could not run.

use std::fmt;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use crate::protocol::Malformed;

/// Why a test could not start, or stopped early. No process is left behind.
#[derive(Debug)]
pub enum HostError {
    /// The program does not exist.
    NoSuchProgram(PathBuf),
    /// The file exists, but cannot be executed.
    NotExecutable {
        /// The program.
        program: PathBuf,
        /// The reason, and how to fix it.
        why: String,
    },
    /// The system could not start or watch a process; the program is not the reason.
    Io {
        /// The action that failed.
        what: &'static str,
        /// The error of the system.
        error: io::Error,
    },
    /// These options are not supported.
    Unsupported(String),
    /// A node ended before it had answered its first messages.
    ExitedAtOnce {
        /// The name of the node.
        node: String,
        /// How it ended: `status 1`, `signal 9`.
        how: String,
        /// The last lines it wrote to stderr, escaped.
        last_words: Vec<String>,
    },
    /// A node printed a line that is not a message before it had answered its first messages.
    Rubbish {
        /// The name of the node.
        node: String,
        /// The line, and the error in it.
        malformed: Malformed,
    },
    /// A node did not answer `init`, or the workload's first request.
    NoAnswer {
        /// The name of the node.
        node: String,
        /// The type of the message that it did not answer.
        to: String,
        /// How long the host waited.
        waited: Duration,
        /// The node's last output, escaped, if it is a complete message without a newline at its
        /// end.
        unended: Option<String>,
        /// The last lines it wrote to stderr, escaped.
        last_words: Vec<String>,
    },
    /// A node answered `init`, or the workload's first request, with a message of the wrong type.
    WrongAnswer {
        /// The name of the node.
        node: String,
        /// The type of the message that it answered.
        to: String,
        /// The body of the answer, escaped.
        answer: String,
    },
    /// A node printed a line that is longer than the limit for messages.
    HugeLine {
        /// The name of the node.
        node: String,
        /// The limit, in bytes.
        limit: usize,
    },
    /// A node has sent far more than the other nodes can read.
    Flood {
        /// The name of the node.
        node: String,
        /// The size of its messages in flight when the test was stopped, in bytes.
        bytes: usize,
    },
    /// A node closed its stdout and went on running.
    ClosedOutput {
        /// The name of the node.
        node: String,
    },
}

impl HostError {
    /// The id of the finding for the same problem, for `splitbrain explain`.
    pub const fn id(&self) -> Option<&'static str> {
        match self {
            Self::Rubbish { .. } | Self::HugeLine { .. } => Some("PROTO-MALFORMED"),
            Self::ExitedAtOnce { .. } | Self::ClosedOutput { .. } => Some("PROTO-EXIT"),
            Self::NoAnswer { .. } => Some("PROTO-NO-INIT"),
            Self::WrongAnswer { .. } => Some("NODE-REPLY-WRONG"),
            Self::Flood { .. } => Some("PROTO-FLOOD"),
            Self::NoSuchProgram(_)
            | Self::NotExecutable { .. }
            | Self::Io { .. }
            | Self::Unsupported(_) => None,
        }
    }
}

impl fmt::Display for HostError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoSuchProgram(program) => write!(f, "program not found: {}", program.display()),
            Self::NotExecutable { program, why } => {
                write!(f, "{} cannot be executed: {why}", program.display())
            }
            Self::Io { what, error } => write!(f, "could not {what}: {error}"),
            Self::Unsupported(why) => f.write_str(why),
            Self::ExitedAtOnce { node, how, last_words } => {
                write!(f, "{node} exited with {how} before responding to its first message")?;
                words(f, last_words)
            }
            Self::Rubbish { node, malformed } => write!(f, "{node}: {malformed}"),
            Self::NoAnswer { node, waited, to, unended: Some(line), last_words } => {
                write!(
                    f,
                    "{node} did not answer `{to}` within {waited:?}: it printed `{line}` without \
                     a trailing newline (see Maelstrom's doc/protocol.md)"
                )?;
                words(f, last_words)
            }
            Self::NoAnswer { node, to, waited, unended: None, last_words } => {
                write!(
                    f,
                    "{node} did not answer `{to}` within {waited:?}: expected \
                     {{\"src\":\"{node}\",\"dest\":\"c0\",\"body\":{{\"type\":\"{to}_ok\",\
                     \"in_reply_to\":...}}}} (see Maelstrom's doc/protocol.md). Does it flush its \
                     stdout after each line?"
                )?;
                words(f, last_words)
            }
            Self::WrongAnswer { node, to, answer } => {
                write!(f, "{node} answered `{to}` with `{answer}`, not with `{to}_ok`")
            }
            Self::HugeLine { node, limit } => write!(
                f,
                "{node} printed a line of more than {} MiB; each message must end with a newline \
                 (see Maelstrom's doc/protocol.md)",
                limit >> 20
            ),
            Self::Flood { node, bytes } => write!(
                f,
                "{node} is flooding the network: {} MiB of its messages are waiting to be read",
                bytes >> 20
            ),
            Self::ClosedOutput { node } => {
                write!(f, "{node} closed its stdout but kept running, so it cannot send messages")
            }
        }
    }
}

fn words(f: &mut fmt::Formatter<'_>, last_words: &[String]) -> fmt::Result {
    if last_words.is_empty() {
        return f.write_str("\n    (nothing on stderr)");
    }
    f.write_str("\n    its last output on stderr:")?;
    last_words.iter().try_for_each(|line| write!(f, "\n    {line}"))
}

impl std::error::Error for HostError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Io { error, .. } => Some(error),
            Self::Rubbish { malformed, .. } => Some(malformed),
            _ => None,
        }
    }
}
