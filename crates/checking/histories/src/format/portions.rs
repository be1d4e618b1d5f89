//! Reads the contents of a file in portions.
//!
//! PROBLEM     For a large file, parsing takes as long as everything that follows.
//! IDEA        A program can parse portions in a second thread, while its first thread turns the
//!             earlier ones into [`Records`]. This crate starts no threads; portions only make
//!             this possible.
//! RULES       The operations do not depend on how the file was split.
//! READ NEXT   format.rs; the program's check/read.rs, which uses two threads
//!
//! [`Records`]: super::Records

use std::io::Read;

use super::events::Around;
use super::ours::Ours;
use super::pairs::is_own_layout;
use super::source::Source;
use super::values::{Notation, Values};
use super::{Format, detect};
use crate::record::{Event, Record};
use crate::{FileError, Limits, Value};

/// The portions of a file.
#[derive(Debug)]
pub struct Portions<R> {
    values: Values<R>,
    inner: Inner,
    /// Whether there is nothing more to read, because of the end of the file or an error.
    done: bool,
}

#[derive(Debug)]
enum Inner {
    Ours(Ours),
    Events(Around),
    Operations(Around),
    /// A log. Its first event is read early, to check that the file is a log.
    Log(Option<Event>),
}

/// A part of a file's contents: a few hundred events.
#[derive(Default, Debug)]
pub struct Portion {
    pub(super) said: std::vec::IntoIter<Said>,
    /// The error after these events, if there is one.
    pub(super) error: Option<FileError>,
    /// The number of bytes of the file that were read.
    pub(super) position: u64,
    /// The approximate size of the values in bytes.
    pub(super) kept_bytes: u64,
}

/// One item of a file.
#[derive(Debug)]
pub(super) enum Said {
    /// The beginning or the end of an operation.
    Event(Event),
    /// A complete operation.
    Whole(Box<Record>),
    /// An item in a layout of its author's own, and its line.
    Operation(Value, u64),
}

impl Portion {
    /// The maximum size of a portion. It is large enough to be worth sending to another thread, and
    /// small enough for the cache.
    const EVENTS: usize = 256;
    const BYTES: u64 = 1 << 20;
}

impl<R: Read> Portions<R> {
    /// Detects the format from the first bytes.
    ///
    /// # Errors
    /// If the format is unknown.
    pub fn open(from: R, limits: Limits) -> Result<Self, FileError> {
        let mut source = Source::new(from, limits);
        let format = detect(&mut source)?;
        let notation = match format {
            Format::Jsonl | Format::Json => Notation::Json,
            Format::Edn | Format::Log => Notation::Edn,
        };
        let mut values = Values::new(source, notation);
        let inner = match format {
            Format::Jsonl => Inner::Ours(Ours::open(&mut values)?),
            Format::Edn | Format::Json => {
                let around = values.enter_list();
                if is_own_layout(&values.first_items(), format == Format::Json) {
                    Inner::Operations(around)
                } else {
                    Inner::Events(around)
                }
            }
            Format::Log => Inner::Log(Some(values.first_log_event()?)),
        };
        Ok(Self { values, inner, done: false })
    }

    /// The format of the file.
    pub const fn format(&self) -> Format {
        match (&self.inner, self.values.notation) {
            (Inner::Ours(_), _) => Format::Jsonl,
            (Inner::Log(_), _) => Format::Log,
            (_, Notation::Edn) => Format::Edn,
            (_, Notation::Json) => Format::Json,
        }
    }

    /// Whether the file has one record for each operation, and not two events.
    pub const fn has_whole_operations(&self) -> bool {
        matches!(self.inner, Inner::Ours(_) | Inner::Operations(_))
    }

    /// The name of the workload, if the file is in splitbrain's format.
    pub fn workload(&self) -> Option<&str> {
        if let Inner::Ours(ours) = &self.inner { Some(&ours.workload) } else { None }
    }

    fn one(&mut self) -> Result<Option<Said>, FileError> {
        Ok(match &mut self.inner {
            Inner::Ours(ours) => ours.next(&mut self.values)?.map(Said::Whole),
            Inner::Events(around) => self.values.event(around)?.map(Said::Event),
            Inner::Operations(around) => {
                if !self.values.has_item(around)? {
                    return Ok(None);
                }
                let line = self.values.source.line();
                Some(Said::Operation(self.values.value()?, line))
            }
            Inner::Log(first @ Some(_)) => first.take().map(Said::Event),
            Inner::Log(None) => self.values.log_event()?.map(Said::Event),
        })
    }
}

impl<R: Read> Iterator for Portions<R> {
    type Item = Portion;

    fn next(&mut self) -> Option<Portion> {
        if self.done {
            return None;
        }
        let mut said = Vec::with_capacity(Portion::EVENTS);
        let mut error = None;
        while said.len() < Portion::EVENTS && self.values.bytes < Portion::BYTES && !self.done {
            match self.one() {
                Ok(Some(one)) => said.push(one),
                Ok(None) => self.done = true,
                Err(why) => (self.done, error) = (true, Some(why)),
            }
        }
        Some(Portion {
            said: said.into_iter(),
            error,
            position: self.values.source.position(),
            kept_bytes: std::mem::take(&mut self.values.bytes),
        })
    }
}
