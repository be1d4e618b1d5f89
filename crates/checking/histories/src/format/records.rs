//! Turns the contents of a file into its operations, one by one.
//!
//! RULES       Only the current operation and the open operations are in memory, unless times give
//!             the order: then all operations are read first.
//! READ NEXT   options.rs → clocks.rs → caveats.rs

use std::io::Read;

use super::caveats::Caveats;
use super::clocks::{Clocks, Timed, by_times};
use super::layout::Layout;
use super::options::{EventOrder, ReadOptions};
use super::portions::{Portion, Portions, Said};
use super::usage::Usage;
use super::{extras, proposal};
use crate::record::{Event, Paired, Pairing, Record, Who};
use crate::spec::Text;
use crate::{FileError, Limits, Value};

/// The operations of a file, in the order in which they end. Operations that never end come last.
/// If times give the order, the operations come in the order in which they begin.
///
/// ```
/// use splitbrain_histories::{Format, Limits, Records, Value};
///
/// let file = "{:process 0, :type :invoke, :f :read, :value nil}
///             {:process 0, :type :ok, :f :read, :value 7}";
/// let mut records = Records::open(file.as_bytes(), Limits::default()).expect("a history");
/// let read = records.next().expect("an operation").expect("without an error");
/// assert_eq!(read.answered, Value::Int(7));
/// assert!(records.next().is_none());
/// ```
#[derive(Debug)]
pub struct Records<P> {
    portions: P,
    portion: Portion,
    options: ReadOptions,
    /// An operation that the file contains as a whole, not as two events. Its beginning was already
    /// returned, its end was not.
    begun: Option<Box<Record>>,
    pairing: Pairing,
    layout: Layout,
    /// The fields of events.
    usage: Usage,
    clocks: Clocks,
    /// The number of the current run; 0 before the first event.
    run: u32,
    /// Whether the log has announced a run since the last event of a client.
    is_announced: bool,
    /// The operations that wait to be sorted by their times, and then those that are sorted.
    timed: Vec<Timed>,
    sorted: Option<std::vec::IntoIter<Record>>,
    caveats: Caveats,
    nemesis: Vec<Nemesis>,
    /// Whether there are no more steps, because of the end of the file or an error.
    done: bool,
    kept_bytes: u64,
}

/// An event of the nemesis, which injects the faults in Jepsen.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Nemesis {
    /// The function, such as `start-partition`.
    pub function: String,
    /// The value, in at most 100 characters; empty for nil.
    pub value: String,
    /// The time in nanoseconds, if it is known.
    pub at_ns: Option<u64>,
    /// The line of the file, from 1.
    pub line: u64,
}

/// The maximum number of events of the nemesis that are kept.
const NEMESIS_MAX: usize = 20_000;

/// The next step of a history.
#[derive(Debug)]
pub enum Step<'a> {
    /// An operation begins. Its response is not known yet.
    Begin(&'a Record),
    /// An operation ends. Its beginning was returned before. At most one operation of a process is
    /// open.
    End(Box<Record>),
}

impl<R: Read> Records<Portions<R>> {
    /// Detects the format from the first bytes.
    ///
    /// # Errors
    /// If the format is unknown.
    pub fn open(from: R, limits: Limits) -> Result<Self, FileError> {
        Portions::open(from, limits).map(Self::of)
    }
}

impl<P: Iterator<Item = Portion>> Records<P> {
    /// Returns the operations in these portions. They must be the portions of one file, in order.
    pub fn of(portions: P) -> Self {
        Self {
            portions,
            portion: Portion::default(),
            options: ReadOptions::default(),
            begun: None,
            pairing: Pairing::default(),
            layout: Layout::default(),
            usage: Usage::default(),
            clocks: Clocks::default(),
            run: 0,
            is_announced: false,
            timed: Vec::new(),
            sorted: None,
            caveats: Caveats::default(),
            nemesis: Vec::new(),
            done: false,
            kept_bytes: 0,
        }
    }

    /// Sets the options. Call this before the first step.
    #[must_use]
    pub fn with(self, options: ReadOptions) -> Self {
        Self { options, ..self }
    }

    /// The number of bytes that were read.
    pub const fn position(&self) -> u64 {
        self.portion.position
    }

    /// Whether the events name no process. Then each operation has its own process.
    pub fn is_unnamed(&self) -> bool {
        self.pairing.is_unnamed()
    }

    /// The approximate size in bytes of all operations that were read.
    pub const fn kept_bytes(&self) -> u64 {
        self.kept_bytes
    }

    /// What had to be assumed so far.
    pub const fn caveats(&self) -> &Caveats {
        &self.caveats
    }

    /// The events of the nemesis so far, at most 20,000. No judge depends on them.
    pub fn nemesis(&self) -> &[Nemesis] {
        &self.nemesis
    }

    /// Returns the next step, or `None` at the end of the file. Operations that are open then never
    /// end.
    ///
    /// # Errors
    /// If a line is not understood. The error names the line and the reason. There are no steps
    /// after an error.
    pub fn step(&mut self) -> Result<Option<Step<'_>>, FileError> {
        if self.done {
            return Ok(None);
        }
        let step = self.paired();
        self.done = !matches!(step, Ok(Some(_)));
        Ok(match step? {
            None => None,
            Some(Paired::End(record)) => Some(Step::End(record)),
            Some(Paired::Begin(process)) => {
                self.kept_bytes += size_of::<Record>() as u64;
                self.begun.as_deref().or_else(|| self.pairing.open(process)).map(Step::Begin)
            }
        })
    }

    fn paired(&mut self) -> Result<Option<Paired>, FileError> {
        if let Some(record) = self.begun.take() {
            return Ok(Some(Paired::End(record)));
        }
        while self.sorted.is_none() {
            let paired = match self.said()? {
                Some(Said::Event(event)) => self.event(event)?,
                Some(Said::Whole(record)) => self.whole(record)?,
                Some(Said::Operation(value, line)) => {
                    self.item(Some((value, line))).map(|()| None)?
                }
                None => self.item(None).and_then(|()| self.sort()).map(|()| None)?,
            };
            if paired.is_some() {
                return Ok(paired);
            }
        }
        let next = self.sorted.as_mut().and_then(Iterator::next);
        Ok(next.map(|record| self.begin(Box::new(record))))
    }

    /// Reads an item in a layout of its author's own; `None` at the end of the file.
    fn item(&mut self, item: Option<(Value, u64)>) -> Result<(), FileError> {
        let bytes = item.as_ref().map_or(0, |(value, _)| value.heap_bytes());
        self.kept_bytes = self.kept_bytes.saturating_sub(bytes);
        for timed in self.layout.add(item, &self.options)? {
            self.kept_bytes += timed.record.asked.heap_bytes() + timed.record.answered.heap_bytes();
            self.keep(timed)?;
        }
        Ok(())
    }

    /// Says how the file was read.
    fn account(&mut self) {
        if !self.usage.unread.is_empty() || !self.options.mapping.is_empty() {
            self.caveats.account(&self.usage, proposal::of_events(&self.usage));
        }
        self.caveats.without_effect = self.options.without_effect(&self.usage);
        self.layout.account(&self.options, &mut self.caveats);
    }

    fn begin(&mut self, record: Box<Record>) -> Paired {
        Paired::Begin(self.begun.insert(record).process)
    }

    /// The next item of the file.
    fn said(&mut self) -> Result<Option<Said>, FileError> {
        loop {
            if let Some(said) = self.portion.said.next() {
                return Ok(Some(said));
            }
            if let Some(why) = self.portion.error.take() {
                return Err(why);
            }
            let Some(portion) = self.portions.next() else { return Ok(None) };
            self.kept_bytes += portion.kept_bytes;
            self.portion = portion;
        }
    }

    fn whole(&mut self, mut record: Box<Record>) -> Result<Option<Paired>, FileError> {
        self.rename(&mut record.function);
        if self.is_by_times() {
            return self.keep_events(*record).map(|()| None);
        }
        Ok((!self.options.skips(&record)).then(|| self.begin(record)))
    }

    fn event(&mut self, mut event: Event) -> Result<Option<Paired>, FileError> {
        self.is_announced |= event.is_announced;
        if event.process == Who::Nemesis {
            let run = self.run.max(1) + u32::from(self.is_announced && self.run > 0);
            if self.nemesis.len() < NEMESIS_MAX && self.options.run.is_none_or(|it| it == run) {
                let Event { function, value, at_ns, line, .. } = event;
                let function = function.as_deref().unwrap_or("fault").into();
                let value = if value.is_nil() { String::new() } else { value.to_string() };
                let value = value.chars().take(100).collect();
                self.nemesis.push(Nemesis { function, value, at_ns, line });
            }
            return Ok(None);
        }
        if !self.is_of_the_run(&event)? {
            return Ok(None);
        }
        if self.options.order.is_none() {
            self.clocks.compare(&event);
            self.caveats.disorder = self.clocks.disorder;
        }
        event.function.iter_mut().for_each(|function| self.rename(function));
        extras::take(&mut event, &self.options.mapping, &mut self.usage);
        let line = event.line;
        Ok(match self.pairing.event(event).map_err(|why| refusal(line, why))? {
            None => None,
            Some(Paired::Begin(process)) => {
                let is_left_out = |it| self.options.skips(it) || self.options.is_idle(it);
                let is_step =
                    !self.is_by_times() && !self.pairing.open(process).is_some_and(is_left_out);
                is_step.then_some(Paired::Begin(process))
            }
            Some(Paired::End(record)) if self.is_by_times() => {
                self.keep_events(*record).map(|()| None)?
            }
            Some(Paired::End(mut record)) => {
                let next = record.invoked.order + 1;
                self.caveats.overlaps |= record.completed.is_some_and(|end| end.order != next);
                self.takes(&mut record).then_some(Paired::End(record))
            }
        })
    }

    fn rename(&mut self, function: &mut Text) {
        if self.options.names(function) {
            self.usage.named.insert(function.clone());
            *function = self.options.new_name(function).unwrap_or(function).clone();
            self.usage.named.insert(function.clone());
        }
    }

    /// Whether an event belongs to the run that is read.
    fn is_of_the_run(&mut self, event: &Event) -> Result<bool, FileError> {
        let (is_announced, goes_back) =
            (std::mem::take(&mut self.is_announced), self.clocks.goes_back(event));
        let has_runs = self.options.order.is_none() || self.options.run.is_some();
        if self.run == 0 {
            self.run = 1;
        } else if has_runs && (is_announced || goes_back) {
            let Some(wanted) = self.options.run else {
                let choose = "choose one with --run 1 or --run 2";
                let why = if is_announced {
                    format!("a second run begins here: {choose}")
                } else {
                    format!(
                        "timestamps go backwards within a process. If the file contains two \
                         runs, {choose}. Otherwise, pass --order lines or --order times"
                    )
                };
                return Err(refusal(event.line, why));
            };
            self.run = self.run.saturating_add(1);
            self.clocks = Clocks::default();
            self.clocks.goes_back(event);
            if self.run > wanted {
                self.sort()?;
            }
        }
        Ok(self.run == self.options.run.unwrap_or(1))
    }

    fn is_by_times(&self) -> bool {
        self.options.order == Some(EventOrder::Times)
    }

    /// Completes an operation. Returns whether it belongs to the history.
    fn takes(&mut self, record: &mut Record) -> bool {
        if self.options.skips(record) {
            return false;
        }
        let is_idle = self.options.is_idle(record);
        if is_idle {
            self.caveats.idle.insert(record.function.clone());
        } else {
            self.caveats.complete(record);
        }
        !is_idle
    }

    fn keep_events(&mut self, record: Record) -> Result<(), FileError> {
        let line = record.invoked.line;
        self.keep(Timed::of(record).map_err(|why| refusal(line, why.into()))?)
    }

    /// Keeps an operation until all are read.
    fn keep(&mut self, mut timed: Timed) -> Result<(), FileError> {
        let line = timed.record.invoked.line;
        if timed.end.is_some_and(|end| end < timed.call) {
            return Err(refusal(line, "this operation's end time is before its start time".into()));
        }
        let bytes = self.kept_bytes + size_of_val(&self.timed[..]) as u64;
        let most = self.options.memory_bytes.unwrap_or(u64::MAX);
        if bytes > most || self.timed.len() >= i32::MAX as usize {
            let why = format!("the operations need more than {} MB: raise --memory", bytes >> 20);
            return Err(refusal(line, why));
        }
        if self.takes(&mut timed.record) {
            self.timed.push(timed);
        }
        Ok(())
    }

    /// Ends the reading, and sorts the operations that were kept.
    fn sort(&mut self) -> Result<(), FileError> {
        let runs = self.run.max(1);
        if let Some(wanted) = self.options.run.filter(|wanted| !(1..=runs).contains(wanted)) {
            return Err(refusal(
                1,
                format!("run {wanted} does not exist; the last run in the file is {runs}"),
            ));
        }
        while self.is_by_times()
            && let Some(record) = self.pairing.unfinished()
        {
            self.keep_events(record)?;
        }
        self.account();
        self.sorted = Some(by_times(std::mem::take(&mut self.timed)).into_iter());
        Ok(())
    }

    /// One of the operations that never ended.
    fn unfinished(&mut self) -> Option<Record> {
        loop {
            let mut record = self.pairing.unfinished().filter(|_| !self.is_by_times())?;
            if self.takes(&mut record) {
                return Some(record);
            }
        }
    }
}

impl<P: Iterator<Item = Portion>> Iterator for Records<P> {
    type Item = Result<Record, FileError>;

    /// The next operation. After an error, the operations that were open at that point follow.
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.step() {
                Ok(Some(Step::Begin(_))) => (),
                Ok(Some(Step::End(record))) => return Some(Ok(*record)),
                Ok(None) => return self.unfinished().map(Ok),
                Err(why) => return Some(Err(why)),
            }
        }
    }
}

const fn refusal(line: u64, why: String) -> FileError {
    FileError { line, column: None, why }
}
