//! Reads the items of a file in a layout of its author's own. Its first items show what the layout
//! is, so they wait until there are enough.
//!
//! READ NEXT   pairs.rs → operations.rs → proposal.rs

use super::caveats::Caveats;
use super::clocks::Timed;
use super::fields::Raw;
use super::operations::Operations;
use super::options::ReadOptions;
use super::pairs::Pairs;
use super::proposal::{self, Proposal};
use crate::{FileError, Value};

/// The most items and bytes of a sample.
const ITEMS: usize = 1_000;
const BYTES: u64 = 4 << 20;

#[derive(Debug, Default)]
pub(super) struct Layout {
    waiting: Vec<(Value, u64)>,
    bytes: u64,
    /// The first operations, and later ones that had something new.
    sample: Vec<Raw>,
    pairs: Pairs,
    reader: Option<Operations>,
}

impl Layout {
    /// Returns the operations that can be read with this item, or, without one, at the file's end.
    pub(super) fn add(
        &mut self,
        item: Option<(Value, u64)>,
        options: &ReadOptions,
    ) -> Result<Vec<Timed>, FileError> {
        let is_end = item.is_none();
        self.bytes += item.as_ref().map_or(0, |(item, _)| item.heap_bytes());
        self.waiting.extend(item);
        if self.reader.is_none() {
            if self.waiting.is_empty()
                || !is_end && self.waiting.len() < ITEMS && self.bytes < BYTES
            {
                return Ok(Vec::new());
            }
            self.pairs = Pairs::of(&self.waiting);
        }
        let mut all = Vec::new();
        for (item, line) in self.waiting.drain(..) {
            all.extend(self.pairs.add(item, line).map_err(|why| FileError {
                line,
                column: None,
                why,
            })?);
        }
        if is_end {
            all.extend(self.pairs.rest());
        }
        if self.reader.is_none() {
            self.sample.clone_from(&all);
        }
        all.into_iter().map(|raw| self.read(raw, options)).collect()
    }

    fn read(&mut self, raw: Raw, options: &ReadOptions) -> Result<Timed, FileError> {
        let phase = self.pairs.phase();
        let reader =
            self.reader.get_or_insert_with(|| Operations::of(&self.sample, options, phase));
        let news = |it: &Operations| it.usage.unread.len() + it.usage.words.len();
        let (before, line) = (news(reader), raw.lines[0]);
        let read = reader.read(&raw, options);
        let is_late = self.sample.iter().rev().take(1).all(|last| last.lines[0] < line);
        if is_late && (read.is_err() || news(reader) > before) {
            self.sample.push(raw);
        }
        read.map_err(|why| {
            let options = self.proposal(options).options();
            let why = if options.is_empty() { why } else { format!("{why}. Try: {options}") };
            FileError { line, column: None, why }
        })
    }

    fn proposal(&self, options: &ReadOptions) -> Proposal {
        proposal::of(&self.sample, options, self.pairs.phase())
    }

    /// Says how the file was read, if it has such a layout.
    pub(super) fn account(&self, options: &ReadOptions, caveats: &mut Caveats) {
        let Some(reader) = &self.reader else { return };
        if let Some(line) = reader.numbered {
            caveats.assume(
                "function codes are read as 0 = get, 1 = put and 2 = append (override with \
                     --rename)",
                line,
            );
        }
        for (word, (_, line)) in reader.usage.words.iter().filter(|(_, (is_guess, _))| !is_guess) {
            caveats.assume(
                &format!("an operation with the outcome {word:.40} may have taken effect"),
                *line,
            );
        }
        caveats.without_effect = options.without_effect(&reader.usage);
        caveats.has_own_layout = true;
        caveats.account(&reader.usage, self.proposal(options));
    }
}
