//! Shows what the power cuts of a failing run have discarded, starting with the likeliest cause.

mod bars;
mod preview;

use std::cmp::Reverse;
use std::ops::Range;

use serde_json::{Value, json};
use splitbrain_core::SharedSort;
use splitbrain_machine::damage::{Action, Change, DamagedFile, merged};
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::Rule;
use splitbrain_stack_model::text::bare;
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::record::{Frame, PowerCut};
use splitbrain_term::text::{count, listed, plural, shown, wrapped};

use super::code::citation;
use super::rows::Formatter;
use super::telemetry::micros;
use preview::Preview;

const JSON_LOSSES_MAX: usize = 32;
const PATH_COLUMNS: usize = 40;
/// The width of a row's indentation and label.
const LABEL: usize = 10;

pub(super) struct PowerCuts<'a> {
    formatter: &'a Formatter<'a>,
    /// The most relevant comes first.
    losses: Vec<Loss<'a>>,
}

struct Loss<'a> {
    cut: &'a PowerCut,
    subject: Subject<'a>,
}

enum Subject<'a> {
    File(&'a DamagedFile, Preview<'a>),
    Change(&'a Change),
}

impl<'a> PowerCuts<'a> {
    pub(super) fn new(formatter: &'a Formatter<'a>, failure: &Failure) -> Self {
        let (system, record) = (formatter.system, &formatter.result.record);
        let operations = failure.operations.iter().map(|id| &record.operations[*id]);
        let values = Vec::from_iter(operations.clone().map(|it| bare(&it.invocation.value)));

        // A model only checks responses, so a later power cut cannot be the cause.
        let is_model =
            failure.check.is_some_and(|id| matches!(system.checks[id].rule, Rule::Model(_)));
        let ends = operations.map(|operation| operation.completed.unwrap_or(u64::MAX));
        let end = ends.max().filter(|_| is_model).unwrap_or(u64::MAX);

        let mut losses = Vec::new();
        for cut in record.power_cuts.iter().filter(|cut| cut.at <= end) {
            let files = cut.damage.files.iter().map(|file| Subject::of(file, &values));
            let changes = cut.damage.undone.iter().map(Subject::Change);
            losses.extend(files.chain(changes).map(|subject| Loss { cut, subject }));
        }

        losses.shared_sort_by_key(|loss| Reverse(loss.relevance()));
        Self { formatter, losses }
    }

    /// The line that made the most relevant change.
    pub(super) fn frame(&self) -> Option<&'a Frame> {
        self.losses.first()?.stack().first()
    }

    /// Draws the first loss, and as many others as fit in `height` lines. Only the sentence that
    /// starts a loss is not indented.
    pub(super) fn lines(&self, height: usize, columns: usize) -> Vec<String> {
        let (mut all, mut rest) = (Vec::new(), Vec::from_iter(&self.losses));

        while let Some(&loss) = rest.first() {
            // The members of a cluster often lose the same bytes.
            let details = self.details(loss, columns);
            let is_same = |other: &Loss<'_>| {
                other.cut.at == loss.cut.at
                    && other.claim() == loss.claim()
                    && self.details(other, columns) == details
            };
            let (same, others): (Vec<_>, Vec<_>) = rest.iter().copied().partition(|it| is_same(it));

            let sentence = wrapped(&self.sentence(loss, &same), columns, 3);
            if !all.is_empty() && all.len() + sentence.len() + details.len() > height {
                let (machines, count) = (self.machines(&rest), rest.len() as u64);
                let changes = plural(count, "more change");
                all.push(shown(&format!("{machines} lost {changes}, which --json lists"), columns));
                break;
            }

            all.extend(sentence.into_iter().chain(details));
            rest = others;
        }
        all
    }

    /// The fields are documented in docs/reference/run-files.md.
    pub(super) fn json(&self) -> Value {
        let losses = self.losses.iter().take(JSON_LOSSES_MAX).map(|loss| {
            let mut json = match &loss.subject {
                Subject::File(file, preview) => file_json(loss.cut, file, preview),
                Subject::Change(change) => change_json(loss.cut, change),
            };
            json["machine"] = self.formatter.system.name(loss.cut.host).into();
            json["at_us"] = micros(&self.formatter.result.record, loss.cut.at).into();
            json["message"] = self.sentence(loss, &[loss]).into();
            json["stack"] = json!(loss.stack());
            json
        });
        losses.collect()
    }

    /// The indented lines below a loss's sentence.
    fn details(&self, loss: &Loss<'_>, columns: usize) -> Vec<String> {
        let mut all = Vec::new();

        let verb = match &loss.subject {
            Subject::File(file, preview) => {
                let rows = file_rows(loss.cut, file, preview, columns.saturating_sub(LABEL));
                all.extend(rows.iter().map(|(label, text)| format!("  {label:<8}{text}")));
                "written"
            }
            Subject::Change(change) => match change.action {
                Action::Create => "created",
                Action::Remove => "removed",
                Action::RenameTo(_) => "renamed",
                Action::TruncateTo(_) => "truncated",
            },
        };

        let code = citation(&self.formatter.sources, verb, loss.stack(), columns - 2);
        all.extend(code.iter().map(|line| format!("  {line}")));
        all
    }

    /// `same` are the losses that the sentence stands for, including this one.
    fn sentence(&self, loss: &Loss<'_>, same: &[&Loss<'_>]) -> String {
        let has_other_times = self.losses.iter().any(|other| other.cut.at != loss.cut.at);
        let ms = (loss.cut.at - self.formatter.result.record.begin) / MS;
        let time = if has_other_times { format!(" at {ms}ms") } else { String::new() };

        format!("on {}{time}, {}", self.machines(same), loss.claim())
    }

    fn machines(&self, losses: &[&Loss<'_>]) -> String {
        let hosts = set_of(losses.iter().map(|loss| loss.cut.host));
        listed(&Vec::from_iter(hosts.into_iter().map(|host| self.formatter.system.name(host))))
    }
}

impl<'a> Subject<'a> {
    /// If a file has lost its name, and its synced bytes with it, its last writes hardly matter.
    fn of(file: &'a DamagedFile, values: &[String]) -> Self {
        let preview = Preview::new(&file.excerpt, values);
        let has_synced_bytes = unsynced_bytes(file) < file.before.size;

        match &file.related {
            Some(change) if change.is_undone && has_synced_bytes && !preview.has_value => {
                Self::Change(change)
            }
            _ => Self::File(file, preview),
        }
    }
}

impl<'a> Loss<'a> {
    /// What was lost, and why.
    fn claim(&self) -> String {
        const UNFINISHED: &str = "the sync had not finished";

        match &self.subject {
            Subject::File(file, _) => {
                let bytes = plural(total(&file.lost_ranges()), "byte");
                let reason = if file.was_syncing { UNFINISHED } else { "they were never synced" };
                let path = shown(&file.before.path, PATH_COLUMNS);
                format!("the power cut took {bytes} from {path}, because {reason}")
            }
            Subject::Change(change) => {
                let reason = match change.action {
                    _ if change.was_syncing => UNFINISHED,
                    Action::TruncateTo(_) => "the file was never synced afterwards",
                    _ => "the directory was never synced afterwards",
                };
                format!("{} was undone, because {reason}", noun(change))
            }
        }
    }

    /// Even a correct server loses the end of its log, so that ranks lowest unless it has a value
    /// from the finding.
    fn relevance(&self) -> impl Ord + use<> {
        let (has_value, rank) = match &self.subject {
            Subject::File(file, preview) => {
                let is_emptied = file.after.as_ref().is_some_and(|state| state.size == 0);
                let is_malformed = file.torn.is_some() || is_emptied;
                (preview.has_value, if is_malformed { 3 } else { 1 })
            }
            Subject::Change(change) if change.action == Action::Create => (false, 0),
            Subject::Change(_) => (false, 2),
        };
        (has_value, rank > 1, self.cut.at, rank)
    }

    /// For a file, the code that wrote the bytes in its preview.
    fn stack(&self) -> &'a [Frame] {
        let stack = match &self.subject {
            Subject::File(file, preview) => {
                let write = file.lost.iter().rfind(|write| write.bytes.contains(&preview.focus));
                write.map(|write| write.stack)
            }
            Subject::Change(change) => Some(change.stack),
        };
        stack.map_or(&[], |id| self.cut.stack(id))
    }
}

fn file_rows(
    cut: &PowerCut,
    file: &DamagedFile,
    preview: &Preview<'_>,
    columns: usize,
) -> Vec<(&'static str, String)> {
    let [before, after] = bars::draw(file);
    let unsynced = unsynced_bytes(file);
    let synced = plural(file.before.size - unsynced, "byte");

    let legend =
        format!("{} {synced} synced, {} {} not", bars::SYNCED, bars::UNSYNCED, count(unsynced));
    let mut rows = vec![
        ("before", format!("{before}  {legend}")),
        ("after", format!("{after}  {}", remains(file))),
    ];

    if let Some((write, end)) = &file.torn {
        let (kept, length) = (count(end - write.start), count(write.end - write.start));
        let text = format!("only {kept} of a write's {length} bytes survived");
        let bytes = preview.quote(write.start..*end, columns.saturating_sub(text.len() + 2));
        let bytes = bytes.map(|bytes| format!(": {bytes}")).unwrap_or_default();
        rows.push(("torn", text + &bytes));
    }

    let Range { start, end } = file.excerpt.lost;
    let others = if file.lost_ranges().len() > 1 { " and others" } else { "" };
    let range = format!("bytes {start}–{}{others}: ", end - 1);
    rows.push(("lost", format!("{range}{}", preview.lost(columns.saturating_sub(range.len())))));

    if let Some(change) = &file.related {
        let place = cut.stack(change.stack).first().map(|frame| format!(" at {frame}"));
        let (label, fate) =
            if change.is_undone { ("also", "was undone") } else { ("but", "survived") };
        rows.push((label, format!("{}{} {fate}", noun(change), place.unwrap_or_default())));
    }

    rows.into_iter().map(|(label, text)| (label, shown(&text, columns))).collect()
}

fn unsynced_bytes(file: &DamagedFile) -> u64 {
    let ranges = merged(file.lost_ranges().into_iter().chain(file.kept.iter().cloned()));
    total(&ranges).min(file.before.size)
}

/// What is left of a file, in a few words.
fn remains(file: &DamagedFile) -> String {
    let Some(after) = &file.after else { return "the file is gone".into() };

    let size = if after.size == 0 { "empty".into() } else { plural(after.size, "byte") };
    if after.path == file.before.path { size } else { format!("{size}, as {}", after.path) }
}

fn noun(change: &Change) -> String {
    let path = shown(&change.path, PATH_COLUMNS);
    match &change.action {
        Action::Create => format!("the creation of {path}"),
        Action::Remove => format!("the removal of {path}"),
        Action::RenameTo(to) => format!("the rename of {path} to {}", shown(to, PATH_COLUMNS)),
        Action::TruncateTo(size) => {
            format!("the truncation of {path} to {}", plural(*size, "byte"))
        }
    }
}

fn total(ranges: &[Range<u64>]) -> u64 {
    ranges.iter().map(|range| range.end - range.start).sum()
}

fn file_json(cut: &PowerCut, file: &DamagedFile, preview: &Preview<'_>) -> Value {
    const WRITES_MAX: usize = 32;
    const PREVIEW_COLUMNS: usize = 200;

    let writes = file.lost.iter().take(WRITES_MAX).map(|write| {
        let Range { start, end } = write.bytes;
        json!({ "start": start, "end": end, "stack": cut.stack(write.stack) })
    });
    json!({
        "kind": "write",
        "path": file.before.path,
        "size_before": file.before.size,
        "size_after": file.after.as_ref().map(|state| state.size),
        "lost_bytes": total(&file.lost_ranges()),
        "writes": Vec::from_iter(writes),
        "preview": preview.lost(PREVIEW_COLUMNS),
        "torn_at": file.torn.as_ref().map(|(_, end)| end),
        "related": file.related.as_ref().map(|change| change_json(cut, change)),
    })
}

fn change_json(cut: &PowerCut, change: &Change) -> Value {
    let mut json = match &change.action {
        Action::Create => json!({ "kind": "create" }),
        Action::Remove => json!({ "kind": "remove" }),
        Action::RenameTo(path) => json!({ "kind": "rename", "to": path }),
        Action::TruncateTo(size) => json!({ "kind": "truncate", "size": size }),
    };
    json["path"] = change.path.as_str().into();
    json["is_undone"] = change.is_undone.into();
    json["stack"] = json!(cut.stack(change.stack));
    json
}
