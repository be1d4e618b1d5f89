//! Runs in the formats of other tools: `splitbrain convert RUN --to FORMAT`, and the downloads of
//! `splitbrain view`.

mod perfetto;
pub(crate) mod shiviz;

use std::io::{self, Read as _, Write as _};
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::json;
use splitbrain_core::{DropReason, EventId, EventKind, Trace};
use splitbrain_report::{Caption, mermaid, trace_file};
use splitbrain_search::runs;
use splitbrain_term::nearest;

use crate::open::Kept;

/// A format of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "see docs/internals/formats/traces.md")]
pub enum RunFormat {
    TraceFile,
    Events,
    Shiviz,
    Perfetto,
    Svg,
    Mermaid,
}

/// The format of a bug report, which only `system.toml` runs have.
pub const MARKDOWN: &str = "markdown";
/// The format of a script that shows one of their races.
pub const PYTHON: &str = "python";

/// The maximum number of messages and notes in a sequence diagram. Mermaid refuses long texts.
const MERMAID_LINES: usize = 200;

impl RunFormat {
    /// Every format.
    pub const ALL: [Self; 6] =
        [Self::TraceFile, Self::Events, Self::Shiviz, Self::Perfetto, Self::Svg, Self::Mermaid];

    /// Its name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::TraceFile => "sbt",
            Self::Events => "events",
            Self::Shiviz => "shiviz",
            Self::Perfetto => "perfetto",
            Self::Svg => "svg",
            Self::Mermaid => "mermaid",
        }
    }

    /// The usual end of a file's name, and the type of its content.
    pub const fn file(self) -> (&'static str, &'static str) {
        match self {
            Self::TraceFile => ("sbt", "application/octet-stream"),
            Self::Events => ("jsonl", "application/jsonl"),
            Self::Shiviz => ("log", "text/plain; charset=utf-8"),
            Self::Perfetto => ("json", "application/json"),
            Self::Svg => ("svg", "image/svg+xml"),
            Self::Mermaid => ("mmd", "text/plain; charset=utf-8"),
        }
    }

    /// The format with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.name() == name)
    }

    /// The run in this format.
    pub fn write(self, run: &Kept) -> Result<Vec<u8>> {
        let mut out = Vec::new();
        match self {
            Self::TraceFile => trace_file::write(&run.about, &run.trace, &mut out)?,
            Self::Events => run.trace.write(json!(run.about), &mut out)?,
            Self::Shiviz => shiviz::write(&run.trace, &mut out)?,
            Self::Perfetto => perfetto::write(&run.trace, &mut out)?,
            Self::Svg => out = run.picture(Caption::With).into(),
            Self::Mermaid => out = mermaid(&run.evidence(), MERMAID_LINES).into(),
        }
        Ok(out)
    }
}

/// The formats of histories, by their names. The crate `check` writes them.
pub const OF_HISTORIES: [&str; 4] = ["jsonl", "edn", "json", "log"];

/// The error for a name that no format has.
pub fn no_format(name: &str) -> String {
    let names = || {
        OF_HISTORIES
            .into_iter()
            .chain(RunFormat::ALL.map(RunFormat::name))
            .chain([MARKDOWN, PYTHON])
    };
    nearest(name, names()).map_or_else(
        || format!("expected one of {}", names().collect::<Vec<_>>().join(", ")),
        |near| format!("did you mean {near:?}?"),
    )
}

/// Writes a run in another format, to a file or to standard output.
pub fn convert(run: &Path, to: RunFormat, out: Option<&Path>) -> Result<u8> {
    let found = runs::find(runs::RUNS.as_ref(), &run.to_string_lossy())?;
    write_to(out, &to.write(&Kept::open(&found)?)?)
}

/// A file that is saved with a failed `system.toml` run, for someone who doesn't have splitbrain.
#[derive(Clone, Copy, Debug)]
pub enum Attachment {
    /// A description in Markdown.
    BugReport,
    /// A Python script that shows a race.
    Script,
}

impl Attachment {
    /// Its name in the run's directory.
    pub const fn file_name(self) -> &'static str {
        match self {
            Self::BugReport => "bug-report.md",
            Self::Script => "reproduce.py",
        }
    }

    const fn why_missing(self) -> &'static str {
        match self {
            Self::BugReport => "bug report; only failed system.toml runs have one",
            Self::Script => {
                "script; only a confirmed overlap of two requests has one, and only if it shows in \
                 a response or a table"
            }
        }
    }
}

/// Writes one of a run's attachments to a file or to standard output.
pub fn export(run: &Path, attachment: Attachment, out: Option<&Path>) -> Result<u8> {
    let found = runs::find(runs::RUNS.as_ref(), &run.to_string_lossy())?;
    let file = if found.is_dir() { &found } else { found.parent().unwrap_or(&found) }
        .join(attachment.file_name());
    anyhow::ensure!(
        file.is_file(),
        "{} has no {}. If an older splitbrain saved this run, repeat the test",
        found.display(),
        attachment.why_missing()
    );
    write_to(
        out,
        &std::fs::read(&file).with_context(|| format!("failed to read {}", file.display()))?,
    )
}

fn write_to(out: Option<&Path>, bytes: &[u8]) -> Result<u8> {
    match out {
        Some(out) => std::fs::write(out, bytes)
            .with_context(|| format!("failed to write {}", out.display()))?,
        None => match io::stdout().lock().write_all(bytes) {
            Err(why) if why.kind() == io::ErrorKind::BrokenPipe => (),
            written => written?,
        },
    }
    Ok(0)
}

/// Whether this file begins as a trace does, in either form.
pub fn is_trace(file: &Path) -> bool {
    let mut start = Vec::new();
    let opened = std::fs::File::open(file).map(|file| file.take(40));
    let is_read = opened.and_then(|mut file| file.read_to_end(&mut start)).is_ok();
    let text = b"{\"format\":\"splitbrain-trace\"";
    is_read && (start.starts_with(trace_file::MAGIC) || start.starts_with(text))
}

/// An event in a few words, as seen from its lane.
pub(crate) fn words(trace: &Trace, id: EventId) -> String {
    let Some(event) = trace.events.get(id.index()) else { return String::new() };
    let text = |text| trace.text(text);
    let said = |message| trace.message(message).0;
    let operation = |id: splitbrain_core::OperationId| trace.operations.get(id.index());
    match event.kind {
        EventKind::Send { to, message, .. } => {
            format!("send {} to {}", said(message), trace.lane(to))
        }
        EventKind::Deliver { from, message } => {
            format!("receive {} from {}", said(message), trace.lane(from))
        }
        EventKind::Drop { to, message, reason } => {
            let why = match reason {
                DropReason::Loss => "lost",
                DropReason::Partition => "cut off",
                DropReason::Down => "receiver down",
                DropReason::NoSuchNode => "no such node",
            };
            format!("{} to {} never arrives: {why}", said(message), trace.lane(to))
        }
        EventKind::Duplicate { to, message } => {
            format!("{} to {} is duplicated", said(message), trace.lane(to))
        }
        EventKind::TimerSet { timer, .. } => format!("set timer {}", text(timer)),
        EventKind::TimerFire { timer } => format!("timer {}", text(timer)),
        EventKind::Invoke { operation: id } => {
            operation(id).map_or_else(|| "request".into(), |it| it.request.clone())
        }
        EventKind::Complete { operation: id } => operation(id)
            .map_or_else(|| "answer".into(), |it| format!("{} → {}", it.request, it.answer)),
        EventKind::Sync { writes } => format!("sync {writes}"),
        EventKind::Synced { writes } => format!("synced {writes}"),
        EventKind::Start => "start".into(),
        EventKind::Crash { why, lost } => format!("crash: {}, {lost} writes lost", text(why)),
        EventKind::Pause => "pause".into(),
        EventKind::Resume => "resume".into(),
        EventKind::FaultBegin { text: fault, .. } => format!("fault: {}", text(fault)),
        EventKind::FaultEnd { .. } => "fault ends".into(),
        EventKind::Note { text: note } => text(note).into(),
        EventKind::Role { text: role } => format!("role: {}", text(role)),
        EventKind::Violated { text: rule } => format!("broken rule: {}", text(rule)),
        EventKind::Reached { text: goal } => format!("reached: {}", text(goal)),
        EventKind::Agree { rule, fact } => format!("{}: {}", text(rule), text(fact)),
    }
}
