//! The picture of a failure: for each life its calls, its crash, and a file before and after.

use splitbrain_term::text::shown;

use super::crash::{BLOCK, Crash, Tail};
use super::disk::{Change, Disk, File, Operation};
use super::promise::{list, quoted};
use super::script::Call;
use super::search::Scene;

/// The width of the labels on the left.
const LABEL: usize = 10;
const LEGEND: &str = "bytes: . zero  # other  _ lost  ? changed  | synced up to here";

pub(super) fn lines(scenes: &[Scene], columns: usize) -> Vec<String> {
    let room = columns.saturating_sub(LABEL);
    let mut rows = Vec::new();
    for (number, scene) in scenes.iter().enumerate() {
        rows.push((if number == 0 { "start" } else { "restart" }, latest(&calls(scene), room)));
        if scene.crash.is_some() || scenes.len() < 3 {
            rows.push(("  disk", latest(&operations(&scene.operations), room)));
        }
        if let Some(crash) = &scene.crash {
            let disk = &scene.moment.disk;
            rows.push(("  fault", told(crash, disk)));
            match bytes(crash, disk, room) {
                Some([before, after]) if before == after => rows.push(("  after", after)),
                Some([before, after]) => rows.extend([("  before", before), ("  after", after)]),
                None => {}
            }
        }
    }
    if rows.iter().any(|(label, _)| *label == "  after") {
        rows.push(("", LEGEND.into()));
    }
    rows.iter().map(|(label, text)| format!("{label:LABEL$}{text}")).collect()
}

fn calls(scene: &Scene) -> Vec<String> {
    let Scene { moment, recovered, .. } = scene;
    let recovered = recovered.as_ref().filter(|_| moment.calls > 0 || moment.has_returned);
    let mut all = vec![recovered.map_or("open".into(), |it| format!("open gives {}", list(it)))];
    all.extend(scene.calls.iter().map(|call| match call {
        Call::Append(record) => format!("append {}", quoted(record)),
        Call::AppendCopy => "append <a copy of the files>".into(),
        Call::Sync => "sync".into(),
        Call::Replace(records) => format!("replace {}", list(records)),
    }));
    if !moment.has_returned {
        all[moment.calls].push_str(" (unfinished)");
    }
    all
}

/// An operation that was made to fail is the last one shown, so that it stays in view.
fn operations(all: &[Operation]) -> Vec<String> {
    let mut told = Vec::new();
    for Operation { verb, name, is_failed, .. } in all {
        if *is_failed {
            told.push(format!("{verb}({name}) returns an I/O error, …"));
            break;
        }
        told.push(format!("{verb}({name})"));
    }
    told
}

/// As many of the last items as there is room for.
fn latest(items: &[String], room: usize) -> String {
    let from = |at: usize| format!("{}{}", if at > 0 { "… " } else { "" }, items[at..].join(", "));
    let fitting = (0..items.len()).map(from).find(|text| text.chars().count() <= room);
    fitting.or_else(|| items.last().cloned()).unwrap_or_else(|| "not used".into())
}

fn told(crash: &Crash, disk: &Disk) -> String {
    let (lost, torn, rest) = match crash {
        Crash::Kill => {
            return "the process is killed without syncing its pending writes".into();
        }
        Crash::Flip { at, bit, .. } => return format!("bit {bit} of byte {at} flips"),
        Crash::Power { lost, torn, rest } => (lost, torn, rest),
    };
    let mut parts = vec!["power fails".to_owned()];
    if disk.names.values().any(|file| !disk.files[*file].is_synced()) || torn.is_some() {
        parts.push(match torn.map_or(*rest, |(_, tail)| tail) {
            Tail::Lost => "unsynced writes are lost".into(),
            Tail::Kept => "unsynced writes survive".into(),
            Tail::Cut(at) => format!("the file is truncated at byte {at}"),
            Tail::Zeros(at) => format!("zeros from byte {at} on"),
            Tail::Garbage(at) => format!("garbage from byte {at} on"),
            Tail::Hole(at) => format!("a block of {BLOCK} zeros at byte {at}"),
            Tail::Stale => "truncated bytes are back".into(),
        });
    }
    parts.extend(lost.iter().rev().filter_map(|at| match &disk.changes[*at] {
        Change { from: Some(from), to: Some(_), .. } => Some(format!("rename({from}) is undone")),
        Change { from: Some(from), .. } => Some(format!("remove({from}) is undone")),
        Change { to, .. } => to.as_ref().map(|to| format!("the name {to:?} is lost")),
    }));
    parts.join("; ")
}

/// Two rows for the file that the crash changes most plainly, around the first change.
fn bytes(crash: &Crash, disk: &Disk, room: usize) -> Option<[String; 2]> {
    let left = crash.leaves(disk);
    let interest = |name: &&String| {
        let [old, new] = [disk, &left].map(|disk| disk.file(name).map(|file| &file.bytes));
        (old != new, old.is_some(), new.is_some(), old.map(|bytes| bytes.len()))
    };
    let name = disk.names.keys().chain(left.names.keys()).max_by_key(interest)?;
    let none = File::default();
    let [old, new] = [disk, &left].map(|disk| disk.file(name).unwrap_or(&none));
    let is_same_file = disk.names.get(name) == left.names.get(name);
    let label = shown(name, 16);
    let room = room.saturating_sub(label.chars().count() + 5);
    let length = old.bytes.len().max(new.bytes.len());
    let same = old.bytes.iter().zip(&*new.bytes).take_while(|(old, new)| old == new).count();
    let from = same.saturating_sub(room / 2).min(length.saturating_sub(room));
    let row = |file: Option<&File>| {
        let Some(file) = file else { return format!("{label}: no such file") };
        let end = file.bytes.len().max(if is_same_file { old.bytes.len() } else { 0 });
        let to = end.min(from + room);
        let sign = |at: usize| match (file.bytes.get(at), old.bytes.get(at)) {
            (None, _) => '_',
            (Some(0), _) if !matches!(crash, Crash::Flip { .. }) => '.',
            (Some(byte), Some(was)) if is_same_file && byte != was => '?',
            (Some(0), _) => '.',
            (Some(byte), _) if byte.is_ascii_lowercase() => char::from(*byte),
            (Some(_), _) => '#',
        };
        let mut signs: String = (from..to).map(sign).collect();
        let safe = if is_same_file { old.safe } else { file.safe };
        if (from..=to).contains(&safe) {
            signs.insert(safe - from, '|');
        }
        if end == 0 {
            signs = "empty".into();
        }
        let [head, tail] = [from > 0, to < end].map(|is_more| if is_more { "…" } else { "" });
        format!("{label}: {head}{signs}{tail}")
    };
    Some([row(disk.file(name)), row(left.file(name))])
}
