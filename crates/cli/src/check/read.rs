//! Reads the operations of a file within the memory limit, and shows the progress on a terminal.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use splitbrain_core::{OperationId, Verdict};
use splitbrain_histories::format::{
    Caveats, EventOrder, Nemesis, Portion, Portions, ReadOptions, Step,
};
use splitbrain_histories::object::{Fact, Object, Question, Stream, shown};
use splitbrain_histories::show::Shown;
use splitbrain_histories::{FileError, Format, Limits, Record, Records};
use splitbrain_term::text::count;
use splitbrain_term::{clear_status, show_status};

use crate::options::check::Reading;

/// The content of a file.
pub(super) struct Whole {
    pub(super) format: Format,
    pub(super) workload: Option<String>,
    pub(super) held: Held,
    /// Whether its events do not name their processes.
    pub(super) is_unnamed: bool,
    pub(super) caveats: Caveats,
    pub(super) nemesis: Vec<Nemesis>,
    /// Why the file was not read to its end, if it was not.
    pub(super) stopped: Option<Stopped>,
}

/// The operations of a file, in the order in which they began.
pub(super) enum Held {
    Records(Vec<Record>),
    /// Transactions in a compact form, without their records, and the object that they belong to.
    Stream(Box<Stream>, &'static Object),
}

impl Held {
    pub(super) fn len(&self) -> usize {
        match self {
            Self::Records(records) => records.len(),
            Self::Stream(stream, _) => stream.len(),
        }
    }

    pub(super) fn records(&self) -> &[Record] {
        if let Self::Records(records) = self { records } else { &[] }
    }

    pub(super) fn judge(
        &self,
        object: &Object,
        question: &Question<'_>,
    ) -> Result<Verdict, FileError> {
        match self {
            Self::Records(_) => object.judge(question),
            Self::Stream(stream, _) => Ok(stream.judge(question)),
        }
    }

    pub(super) fn evidence_gap(&self) -> Option<String> {
        match self {
            Self::Records(records) => splitbrain_histories::object::evidence_gap(records),
            Self::Stream(stream, _) => stream.evidence_gap(),
        }
    }

    pub(super) fn shown(&self, operation: OperationId) -> Shown {
        match self {
            Self::Records(records) => shown(records, operation),
            Self::Stream(stream, _) => stream.shown(operation),
        }
    }

    /// The lines of the file that contain an operation.
    pub(super) fn lines(&self, operation: OperationId) -> Vec<u64> {
        match self {
            Self::Records(records) => records.get(operation.index()).map_or(Vec::new(), |record| {
                let completed = record.completed.map(|moment| moment.line);
                std::iter::once(record.invoked.line).chain(completed).collect()
            }),
            Self::Stream(stream, _) => stream.lines(operation).collect(),
        }
    }
}

/// Why a file was not read to its end.
pub(super) enum Stopped {
    /// The rest of the file cannot be understood.
    Error(FileError),
    /// The operations take more than this number of megabytes.
    Memory(u64),
}

/// What to keep of the records.
#[derive(Clone, Copy)]
pub(super) enum Keep {
    /// All records.
    Records,
    /// Only what the judge of this object needs. `None` if the object must be recognised from the
    /// operations.
    ForJudge(Option<&'static Object>),
    /// The same operations, but with their records.
    ForPicture(Option<&'static Object>),
}

/// The history file in a folder of Jepsen or of a kept run. A file stays as it is, and so does
/// a report of etcd.
pub(super) fn history_in(path: &Path) -> Result<PathBuf> {
    const NAMES: [&str; 5] =
        ["history.edn", "history.jsonl", "history.json", "history.txt", "jepsen.log"];
    if !path.is_dir() || !clients_in(path).is_empty() {
        return Ok(path.into());
    }
    // Jepsen's folder of one test has a link to the latest run, and so has the folder of all tests.
    let folders = [path.into(), path.join("latest")];
    let files = folders.iter().flat_map(|folder| NAMES.map(|name| folder.join(name)));
    files.into_iter().find(|file| file.is_file()).ok_or_else(|| {
        let folder = path.display();
        anyhow!(
            "the directory {folder} does not contain a {}; pass the path to a history file",
            NAMES[0]
        )
    })
}

/// The files of the clients in a report of etcd's robustness tests, in the order of their names.
fn clients_in(folder: &Path) -> Vec<PathBuf> {
    let entries = folder.read_dir().into_iter().flatten().flatten();
    let clients = entries.filter(|it| it.file_name().to_string_lossy().starts_with("client-"));
    let files = clients.map(|it| it.path().join("operations.json")).filter(|it| it.is_file());
    files.collect::<BTreeSet<_>>().into_iter().collect()
}

/// The bytes of a file, of standard input or of a report, and their number if it is known.
fn open(file: &Path) -> Result<(Box<dyn Read + Send>, Option<u64>)> {
    if file == Path::new("-") {
        return Ok((Box::new(io::stdin()), None));
    }
    let (mut all, mut bytes): (Box<dyn Read + Send>, _) = (Box::new(io::empty()), 0);
    for file in if file.is_dir() { clients_in(file) } else { vec![file.into()] } {
        let opened =
            File::open(&file).with_context(|| format!("failed to read {}", file.display()))?;
        bytes += opened.metadata().map_or(0, |metadata| metadata.len());
        all = Box::new(all.chain(opened));
    }
    Ok((all, Some(bytes)))
}

fn options(reading: &Reading, keep: Keep) -> ReadOptions {
    let mut options = ReadOptions::default().memory(reading.memory.saturating_mul(1 << 20));
    options = reading.skip.iter().fold(options, |all, function| all.skip(function));
    options = reading.rename.iter().fold(options, |all, (old, new)| all.rename(old, new));
    options = reading.map.iter().cloned().fold(options, ReadOptions::map);
    options = reading.run.into_iter().fold(options, ReadOptions::run);
    if let Keep::ForJudge(Some(object)) | Keep::ForPicture(Some(object)) = keep
        && !object.is(Fact::Valueless)
    {
        options = options.skip_idle();
    }
    match reading.order.as_deref() {
        None => options,
        Some("times") => options.order(EventOrder::Times),
        Some(_) => options.order(EventOrder::Lines),
    }
}

/// Reads what the judge of this object needs, or of the object that the operations show.
pub(super) fn read_for_judge(
    file: &Path,
    object: Option<&'static Object>,
    reading: &Reading,
) -> Result<Whole> {
    let whole = read(file, Keep::ForJudge(object), reading)?;
    if !whole.caveats.is_filled || matches!(whole.held, Held::Records(_)) {
        return Ok(whole);
    }
    // A stream has taken each request before its answer had completed it.
    ensure!(
        file.is_file(),
        "cannot read this history from a pipe, because its written values appear only in \
         responses; save the history to a file first"
    );
    read(file, Keep::Records, reading)
}

/// Reads all operations of a file.
pub(super) fn read(file: &Path, keep: Keep, reading: &Reading) -> Result<Whole> {
    let (from, bytes) = open(file)?;
    let limits = Limits { file_bytes: u64::MAX, ..Limits::default() };
    let portions =
        Portions::open(from, limits).map_err(|error| anyhow!("{}: {error}", file.display()))?;
    let (format, workload) = (portions.format(), portions.workload().map(String::from));
    let is_whole = portions.has_whole_operations() || reading.order.as_deref() == Some("times");
    let mut from = Records::of(Ahead::new(portions)).with(options(reading, keep));
    // A stream needs the events in their order, and whole operations do not give that.
    let mut kept = Kept::new(if is_whole { Keep::Records } else { keep });
    let mut stopped = None;
    let mut progress = Progress::new(bytes);
    while stopped.is_none() {
        let step = match from.step() {
            Ok(None) => break,
            Ok(Some(Step::Begin(record))) => kept.begin(record),
            Ok(Some(Step::End(record))) => kept.end(record),
            Err(error) => Err(error),
        };
        stopped = step.err().map(Stopped::Error);
        if kept.bytes(from.kept_bytes()) > reading.memory.saturating_mul(1 << 20) {
            stopped = Some(Stopped::Memory(reading.memory));
        }
        progress.show(from.position(), kept.len());
    }
    progress.clear();
    // At the end, and after an error, `from` returns the operations that are still open.
    let is_unnamed = from.is_unnamed();
    let is_full = matches!(stopped, Some(Stopped::Memory(_)));
    let open = from.by_ref().filter_map(Result::ok).filter(|_| !is_full);
    let held = kept.into_held(open);
    let (caveats, nemesis) = (from.caveats().clone(), from.nemesis().into());
    Ok(Whole { format, workload, held, is_unnamed, caveats, nemesis, stopped })
}

/// Reads the portions of a file in a thread of its own, because parsing the bytes takes as long as
/// pairing and keeping the events.
struct Ahead {
    portions: Receiver<Portion>,
    thread: Option<JoinHandle<()>>,
}

impl Ahead {
    /// The number of portions that may wait. It is large enough that a pause of one thread does not
    /// stop the other.
    const WAITING: usize = 16;

    #[expect(clippy::disallowed_methods, reason = "portions come in the order of the file")]
    fn new(portions: Portions<impl Read + Send + 'static>) -> Self {
        let (sender, receiver) = sync_channel(Self::WAITING);
        // The thread ends when the receiver is gone.
        let send = move || drop(portions.into_iter().try_for_each(|portion| sender.send(portion)));
        Self { portions: receiver, thread: Some(thread::spawn(send)) }
    }
}

impl Iterator for Ahead {
    type Item = Portion;

    fn next(&mut self) -> Option<Portion> {
        let portion = self.portions.recv().ok();
        // A panic in that thread must not look like the end of the file.
        if portion.is_none()
            && let Some(thread) = self.thread.take()
            && let Err(panic) = thread.join()
        {
            resume_unwind(panic);
        }
        portion
    }
}

/// The operations that were read so far.
enum Kept {
    Records(InOrder),
    /// The object is not known yet. Each step is the beginning (true) or the end of an operation.
    Undecided(Vec<(bool, Record)>),
    Stream(Box<Stream>, &'static Object),
}

impl Kept {
    fn new(keep: Keep) -> Self {
        match keep {
            Keep::Records | Keep::ForPicture(_) => Self::Records(InOrder::default()),
            Keep::ForJudge(None) => Self::Undecided(Vec::new()),
            Keep::ForJudge(Some(object)) => match Stream::new(object) {
                Some(stream) => Self::Stream(Box::new(stream), object),
                None => Self::Records(InOrder::default()),
            },
        }
    }

    fn begin(&mut self, record: &Record) -> Result<(), FileError> {
        match self {
            Self::Records(records) => {
                records.begin(record);
                Ok(())
            }
            Self::Stream(stream, _) => stream.begin(record),
            Self::Undecided(steps) => {
                steps.push((true, record.clone()));
                self.decide()
            }
        }
    }

    fn end(&mut self, record: Box<Record>) -> Result<(), FileError> {
        match self {
            Self::Records(records) => {
                records.end(record);
                Ok(())
            }
            Self::Stream(stream, _) => stream.end(&record),
            Self::Undecided(steps) => {
                steps.push((false, *record));
                self.decide()
            }
        }
    }

    /// Tries to recognise the object from the last step. After that, or after too many steps, all
    /// steps are processed again.
    fn decide(&mut self) -> Result<(), FileError> {
        const MANY: usize = 1_000;
        let Self::Undecided(steps) = self else { return Ok(()) };
        let told = steps.last().and_then(|(_, record)| Stream::object_of(record));
        let object = match told {
            None if steps.len() < MANY => return Ok(()),
            told => told.flatten(),
        };
        let steps = std::mem::take(steps);
        *self = match object.and_then(|object| Some((Stream::new(object)?, object))) {
            Some((stream, object)) => Self::Stream(Box::new(stream), object),
            None => Self::Records(InOrder::default()),
        };
        for (begins, record) in steps {
            if begins { self.begin(&record)? } else { self.end(Box::new(record))? }
        }
        Ok(())
    }

    fn len(&self) -> usize {
        match self {
            Self::Records(records) => records.len(),
            Self::Undecided(steps) => steps.len() / 2,
            Self::Stream(stream, _) => stream.len(),
        }
    }

    /// The memory that the kept operations take. `read` is the memory for all records that were
    /// read.
    fn bytes(&self, read: u64) -> u64 {
        if let Self::Stream(stream, _) = self { stream.bytes() } else { read }
    }

    fn into_held(self, open: impl Iterator<Item = Record>) -> Held {
        let mut records = match self {
            Self::Stream(stream, object) => return Held::Stream(stream, object),
            Self::Records(records) => records,
            Self::Undecided(steps) => {
                let mut records = InOrder::default();
                let ended = steps.into_iter().filter(|(begins, _)| !begins);
                ended.for_each(|(_, record)| records.end(Box::new(record)));
                records
            }
        };
        open.for_each(|record| records.end(Box::new(record)));
        Held::Records(records.all())
    }
}

/// Puts operations into the order in which they began, although each of them arrives when it ends.
/// To sort a million large records afterwards would take longer.
#[derive(Default)]
struct InOrder {
    /// The operations in their final order: no other operation can come before them.
    records: Vec<Record>,
    /// Operations that have ended, while an earlier one is still open. The keys are their
    /// beginnings.
    early: BTreeMap<u32, Box<Record>>,
    /// The beginnings of the open operations.
    open: BTreeSet<u32>,
}

impl InOrder {
    fn begin(&mut self, record: &Record) {
        self.open.insert(record.invoked.order);
    }

    fn end(&mut self, record: Box<Record>) {
        self.open.remove(&record.invoked.order);
        self.early.insert(record.invoked.order, record);
        while let Some(first) = self.early.first_entry()
            && self.open.first().is_none_or(|open| first.key() < open)
        {
            self.records.push(*first.remove());
        }
    }

    fn len(&self) -> usize {
        self.records.len() + self.early.len()
    }

    fn all(self) -> Vec<Record> {
        let Self { mut records, early, .. } = self;
        records.extend(early.into_values().map(|record| *record));
        // Complete operations, as in our own format, may come in any order.
        if !records.is_sorted_by_key(|record| record.invoked.order) {
            records.sort_by_cached_key(|record| record.invoked.order);
        }
        records
    }
}

/// The progress of reading a large file. It is only shown on a terminal.
struct Progress {
    on: bool,
    bytes: Option<u64>,
    begun: Instant,
    last: Option<Instant>,
    /// The position at which the clock is read next, because reading it often would be slow.
    next: u64,
}

impl Progress {
    #[expect(clippy::disallowed_methods, reason = "the clock is only for the progress line")]
    fn new(bytes: Option<u64>) -> Self {
        let on = io::stderr().is_terminal();
        Self { on, bytes, begun: Instant::now(), last: None, next: 1 << 20 }
    }

    #[expect(clippy::disallowed_methods, reason = "the clock is only for the progress line")]
    fn show(&mut self, position: u64, operations: usize) {
        if !self.on || position < self.next {
            return;
        }
        self.next = position + (1 << 20);
        let elapsed = self.begun.elapsed();
        let lately = self.last.is_some_and(|last| last.elapsed() < Duration::from_millis(100));
        if elapsed < Duration::from_millis(300) || lately {
            return;
        }
        self.last = Some(Instant::now());
        let rate = u128::from(position) / elapsed.as_micros().max(1);
        let of = self.bytes.map_or(String::new(), |bytes| format!(" of {}", count(bytes >> 20)));
        show_status(&format!(
            "{}{of} MB · {rate} MB/s · {} operations",
            count(position >> 20),
            count(operations as u64)
        ));
    }

    fn clear(&self) {
        if self.last.is_some() {
            clear_status();
        }
    }
}
