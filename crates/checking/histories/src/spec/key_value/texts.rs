//! Splits texts into the pieces that were put and appended.
//!
//! PROBLEM     A get returns `x 1 0 yx 2 0 y`. Which puts and appends made this text, and in which
//!             order?
//! IDEA        If no written text is the beginning of another, there is at most one way to split a
//!             text. The texts that were read form a tree of versions: the parent of a version is
//!             the same text without its last piece. If several operations wrote the same piece,
//!             each assignment of operations to versions is tried. Real time leaves only a few.
//! RULES       If the result is uncertain, there is no result.

use std::collections::BTreeMap;

use crate::linearizability::Entry;
use crate::linearizability::cut::{Cut, NEVER, Span};
use crate::linearizability::fast::versions::Act;
use crate::spec::{KeyValueCall, Text};
use crate::table::Table;

const NONE: u32 = u32::MAX;
/// The parent of a version with only one piece.
const START: u32 = u32::MAX;

/// The maximum number of assignments that are tried.
const WAYS: usize = 4096;

/// The versions in a history of one key.
pub(super) struct Texts {
    /// For each entry, its effect.
    deeds: Vec<Deed>,
    /// The tree of versions. Node 0 is the initial state.
    nodes: Vec<Node>,
    /// `first_writer`: for each piece, an entry that wrote it. `next_writer`: for each entry,
    /// another one that wrote the same piece.
    first_writer: Vec<u32>,
    next_writer: Vec<u32>,
    /// Whether the initial text is missing or empty.
    starts_empty: bool,
}

#[derive(Clone, Copy)]
enum Deed {
    /// It saw this version, or an impossible one.
    Saw(Option<u32>),
    /// It put its piece.
    Put,
    /// It appended its piece.
    Appended,
    /// It saw this version, or an impossible one, and replaced it by its piece.
    Replaced(Option<u32>),
}

/// A version.
#[derive(Clone, Copy)]
struct Node {
    /// The version before the last piece was added.
    parent: u32,
    piece: u32,
    /// The entry that made this version, if several entries may have written its piece.
    maker: u32,
}

/// One assignment of operations to the versions that end in the same piece.
type Way = Vec<(u32, u32)>;

impl Texts {
    /// Splits the texts of a history. Returns `None` if this is not possible in a unique way.
    pub(super) fn new(initial: Option<&Text>, entries: &[Entry<KeyValueCall>]) -> Option<Self> {
        let appends = entries.iter().any(|entry| matches!(entry.call, KeyValueCall::Append(_)));
        let mut reader = Reader::new(initial, !appends);
        let mut texts = Self {
            deeds: Vec::with_capacity(entries.len()),
            nodes: Vec::new(),
            first_writer: Vec::new(),
            next_writer: vec![NONE; entries.len()],
            starts_empty: initial.is_none_or(Text::is_empty),
        };
        if !texts.starts_empty {
            reader.add(initial?)?;
            texts.first_writer.push(NONE);
        }
        for number in 0..entries.len() {
            texts.add_writer(u32::try_from(number).ok()?, entries, &mut reader)?;
        }
        reader.no_piece_begins_another()?;
        let beginnings = Beginnings::new(entries);
        for entry in entries {
            let maker = |piece| beginnings.maker(&texts, piece, entry, entries);
            let deed = match &entry.call {
                KeyValueCall::Put(_) => Deed::Put,
                KeyValueCall::Append(_) => Deed::Appended,
                KeyValueCall::Cas { from, .. } => Deed::Replaced(reader.read(Some(from), maker)?),
                KeyValueCall::Get(text) => Deed::Saw(reader.read(text.as_ref(), maker)?),
                KeyValueCall::Differs(_) | KeyValueCall::Refused(_) | KeyValueCall::Delete => {
                    return None;
                }
            };
            texts.deeds.push(deed);
        }
        texts.nodes = reader.nodes;
        Some(texts)
    }

    fn add_writer(
        &mut self,
        entry: u32,
        entries: &[Entry<KeyValueCall>],
        reader: &mut Reader,
    ) -> Option<()> {
        let call = &entries[entry as usize].call;
        let text = match call {
            KeyValueCall::Put(text) | KeyValueCall::Append(text) => text,
            KeyValueCall::Cas { to, .. } => to,
            KeyValueCall::Get(_) => return Some(()),
            KeyValueCall::Differs(_) | KeyValueCall::Refused(_) | KeyValueCall::Delete => {
                return None;
            }
        };
        let piece = reader.add(text)? as usize;
        if piece == self.first_writer.len() {
            self.first_writer.push(entry);
            return Some(());
        }
        // No other operation may write the text of a compare-and-set or the initial text.
        let first = self.first_writer[piece];
        let is_cas = |call: &KeyValueCall| matches!(call, KeyValueCall::Cas { .. });
        if first == NONE || is_cas(call) || is_cas(&entries[first as usize].call) {
            return None;
        }
        self.next_writer[entry as usize] = first;
        self.first_writer[piece] = entry;
        Some(())
    }

    /// Returns all operations that wrote the same piece, from this one on.
    fn writers(&self, first: u32) -> impl Iterator<Item = u32> {
        let next = |entry: &u32| Some(self.next_writer[*entry as usize]).filter(|e| *e != NONE);
        std::iter::successors(Some(first), next)
    }

    /// Tries the possible assignments of operations to versions, in a prefix of the history, until
    /// `fits` accepts one. Returns the effect of each entry on the versions. Returns `Some(None)`
    /// if no assignment fits, and `None` if there are too many to try.
    pub(super) fn acts(
        &self,
        entries: &[Entry<KeyValueCall>],
        cut: Cut,
        fits: impl Fn(&[Act]) -> bool,
    ) -> Option<Option<Vec<Act>>> {
        let Some(seen) = self.seen(entries, cut) else { return Some(None) };
        let mut version = vec![NONE; entries.len()];
        let mut several: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for node in (1..).zip(&seen[1..]).filter_map(|(node, seen)| seen.then_some(node)) {
            let piece = self.nodes[node as usize].piece;
            let writer = self.first_writer[piece as usize] as usize;
            if self.next_writer[writer] != NONE {
                several.entry(piece).or_default().push(node);
            } else if version[writer] != NONE || !self.may_make(writer, node) {
                return Some(None); // One operation cannot make two versions.
            } else {
                version[writer] = node;
            }
        }
        let bounds = if several.is_empty() { Vec::new() } else { self.bounds(entries, cut) };
        let mut choices = Vec::new();
        let mut ways = 1_usize;
        for (piece, nodes) in several {
            let choice =
                self.ways(piece, &nodes, &bounds, |entry| cut.span(entry, &entries[entry]));
            ways = ways.saturating_mul(choice.len());
            choices.push(choice);
        }
        if ways > WAYS {
            return None;
        }
        let tried = (0..ways).map(|way| self.acts_of(way, &choices, version.clone()));
        Some(tried.into_iter().find(|acts| fits(acts)))
    }

    /// Returns the effect of each entry for one combination of `choices`. The digits of `way`
    /// select an item from each choice.
    fn acts_of(&self, mut way: usize, choices: &[Vec<Way>], mut version: Vec<u32>) -> Vec<Act> {
        for choice in choices {
            for (entry, node) in &choice[way % choice.len()] {
                version[*entry as usize] = *node;
            }
            way /= choice.len();
        }
        self.deeds.iter().zip(0..).map(|(deed, entry)| self.act(*deed, entry, &version)).collect()
    }

    fn act(&self, deed: Deed, entry: u32, version: &[u32]) -> Act {
        let nodes = u32::try_from(self.nodes.len()).unwrap_or(NONE);
        let node = version[entry as usize];
        // A version that no operation saw gets a new number.
        let makes = if node == NONE { Some(nodes + entry) } else { Some(node) };
        match deed {
            Deed::Saw(sees) => Act { sees, makes: None },
            Deed::Put => Act { sees: None, makes },
            Deed::Appended if node == NONE => Act { sees: None, makes },
            Deed::Appended => match self.nodes[node as usize].parent {
                START => Act { sees: Some(0), makes },
                parent => Act { sees: Some(parent), makes },
            },
            Deed::Replaced(sees) => Act { sees, makes },
        }
    }

    /// Returns the versions that certainly existed. Returns `None` if one of them is impossible.
    fn seen(&self, entries: &[Entry<KeyValueCall>], cut: Cut) -> Option<Vec<bool>> {
        let mut seen = vec![false; self.nodes.len()];
        seen[0] = true;
        for (number, entry) in entries.iter().enumerate() {
            let (Deed::Saw(node) | Deed::Replaced(node)) = self.deeds[number] else { continue };
            if !cut.span(number, entry).is_some_and(Span::has_returned) {
                continue;
            }
            let mut node = node?;
            while !std::mem::replace(&mut seen[node as usize], true) {
                let Node { parent, piece, .. } = self.nodes[node as usize];
                // Nobody writes the initial text, so it cannot follow another piece.
                let writer = Some(self.first_writer[piece as usize]).filter(|it| *it != NONE)?;
                node = match (parent, self.deeds[writer as usize]) {
                    (START, Deed::Replaced(from)) => from?,
                    (START, _) => 0,
                    (parent, _) => parent,
                };
            }
        }
        Some(seen)
    }

    /// Whether this operation can have made this version.
    fn may_make(&self, entry: usize, node: u32) -> bool {
        let Node { parent, maker, .. } = self.nodes[node as usize];
        if maker != NONE && maker as usize != entry {
            return false;
        }
        let starts = parent == START;
        match self.deeds[entry] {
            Deed::Saw(_) => false,
            Deed::Put | Deed::Replaced(..) => starts,
            Deed::Appended => !starts || self.starts_empty,
        }
    }

    /// For each version, returns the latest request and the earliest return of the write that made
    /// it. The write must begin before a read of the version returns. It must end after the last
    /// request of a read that still saw the previous version.
    fn bounds(&self, entries: &[Entry<KeyValueCall>], cut: Cut) -> Vec<(i64, i64)> {
        let mut bounds = vec![(NEVER, -1_i64); self.nodes.len()];
        let mut last_read = vec![-1_i64; self.nodes.len()];
        for (number, entry) in entries.iter().enumerate() {
            let Deed::Saw(Some(node)) = self.deeds[number] else { continue };
            if let Some(span) = cut.span(number, entry).filter(|span| span.has_returned()) {
                let node = node as usize;
                bounds[node].0 = bounds[node].0.min(span.returned);
                last_read[node] = last_read[node].max(span.invoked);
            }
        }
        // A version has a higher number than its parent.
        for node in (1..self.nodes.len()).rev() {
            if self.nodes[node].parent != START {
                let parent = self.nodes[node].parent as usize;
                bounds[parent].0 = bounds[parent].0.min(bounds[node].0);
            }
        }
        for node in 1..self.nodes.len() {
            if self.nodes[node].parent != START {
                let parent = self.nodes[node].parent as usize;
                bounds[node].1 = bounds[parent].1.max(last_read[parent]);
            }
        }
        bounds
    }

    /// Returns every assignment of operations to the versions that end in the same piece.
    fn ways(
        &self,
        piece: u32,
        nodes: &[u32],
        bounds: &[(i64, i64)],
        span: impl Fn(usize) -> Option<Span>,
    ) -> Vec<Way> {
        let writers: Vec<u32> = self.writers(self.first_writer[piece as usize]).collect();
        let may = |entry: u32, node: u32| {
            let (before, after) = bounds[node as usize];
            let in_time = |span: Span| span.invoked <= before && span.returned >= after;
            self.may_make(entry as usize, node) && span(entry as usize).is_some_and(in_time)
        };
        let mut ways: Vec<Way> = vec![Vec::new()];
        for node in nodes {
            let longer = |way: &Way| {
                let free = |entry: &u32| !way.iter().any(|(taken, _)| taken == entry);
                let possible = writers.iter().filter(|e| free(e) && may(**e, *node));
                let with = |entry: &u32| way.iter().copied().chain([(*entry, *node)]).collect();
                possible.map(with).collect::<Vec<Way>>()
            };
            ways = ways.iter().flat_map(longer).take(WAYS + 1).collect();
        }
        ways
    }
}

/// Finds the operation that made the first version of a text.
///
/// If a piece was put twice, or put and also appended to the empty text, two versions look the
/// same. Real time may show which of them a read saw.
struct Beginnings {
    /// The first return of a write. After it, no append can find the text empty.
    first_return: u32,
    /// The puts in the order of their requests, each with the earliest return among this one and
    /// all later ones.
    puts: Vec<(u32, u32)>,
}

/// The operation that made a version that a read saw.
enum Maker {
    /// Any operation that wrote the piece, because there is only one such version.
    Any,
    /// Only this operation.
    Only(u32),
    /// No operation.
    Nobody,
}

impl Beginnings {
    fn new(entries: &[Entry<KeyValueCall>]) -> Self {
        let returned = |entry: &Entry<KeyValueCall>| entry.returned.unwrap_or(u32::MAX);
        let writes = || entries.iter().filter(|it| !matches!(it.call, KeyValueCall::Get(_)));
        let first_return = writes().map(returned).min().unwrap_or(u32::MAX);
        let puts = writes().filter(|entry| !matches!(entry.call, KeyValueCall::Append(_)));
        let mut puts: Vec<_> = puts.map(|put| (put.invoked, returned(put))).collect();
        puts.sort_unstable();
        let mut first = u32::MAX;
        for (_, returned) in puts.iter_mut().rev() {
            first = first.min(*returned);
            *returned = first;
        }
        Self { first_return, puts }
    }

    /// Returns the operation that made the version that `reader` saw and that begins with this
    /// piece. Returns `None` if there are several candidates.
    fn maker(
        &self,
        texts: &Texts,
        piece: u32,
        reader: &Entry<KeyValueCall>,
        entries: &[Entry<KeyValueCall>],
    ) -> Option<Maker> {
        let first = texts.first_writer[piece as usize];
        if first == NONE || texts.next_writer[first as usize] == NONE {
            return Some(Maker::Any);
        }
        let is_put = |entry: u32| !matches!(entries[entry as usize].call, KeyValueCall::Append(_));
        let begins = |entry: &u32| {
            is_put(*entry)
                || texts.starts_empty && entries[*entry as usize].invoked <= self.first_return
        };
        let makers: Vec<u32> = texts.writers(first).filter(begins).collect();
        if makers.len() < 2 || !makers.iter().any(|entry| is_put(*entry)) {
            return Some(Maker::Any);
        }
        let may = |entry: &u32| {
            let Entry { invoked, returned, .. } = entries[*entry as usize];
            let returned = returned.unwrap_or(u32::MAX);
            let later = self.puts.partition_point(|(invoked, _)| *invoked <= returned);
            let gone = self.puts.get(later).map_or(u32::MAX, |(_, returned)| *returned);
            reader.returned.is_none_or(|end| invoked <= end) && reader.invoked <= gone
        };
        let mut possible = makers.into_iter().filter(may);
        match (possible.next(), possible.next()) {
            (None, _) => Some(Maker::Nobody),
            (Some(only), None) => Some(Maker::Only(only)),
            (Some(_), Some(_)) => None,
        }
    }
}

/// Splits texts into pieces.
struct Reader {
    /// The number of each piece, by its text.
    pieces: Table<Text, u32>,
    texts: Vec<Text>,
    /// The lengths of the pieces: in ascending order while pieces are added, later with the last
    /// used length first.
    lengths: Vec<usize>,
    nodes: Vec<Node>,
    /// The number of each version, by its parent, its piece and, if it matters, its maker.
    children: Table<(u32, u32, u32), u32>,
    initial: Option<Text>,
    /// Whether each text is a single piece, because there are no appends.
    whole: bool,
    /// The last text that was read with its maker, and its versions with their end positions in the
    /// text.
    last: (Text, u32),
    path: Vec<(usize, u32)>,
}

impl Reader {
    fn new(initial: Option<&Text>, whole: bool) -> Self {
        Self {
            pieces: Table::default(),
            texts: Vec::new(),
            lengths: Vec::new(),
            nodes: vec![Node { parent: START, piece: NONE, maker: NONE }],
            children: Table::default(),
            initial: initial.cloned(),
            whole,
            last: ("".into(), NONE),
            path: Vec::new(),
        }
    }

    /// Returns the number of a piece, or `None` if it is empty.
    fn add(&mut self, text: &Text) -> Option<u32> {
        if text.is_empty() {
            return None;
        }
        let new = u32::try_from(self.texts.len()).ok()?;
        let number = *self.pieces.or_insert_with(text.clone(), || new);
        if number == new {
            self.texts.push(text.clone());
            if let Err(at) = self.lengths.binary_search(&text.len()) {
                self.lengths.insert(at, text.len());
            }
        }
        Some(number)
    }

    fn no_piece_begins_another(&mut self) -> Option<()> {
        if self.whole {
            return Some(());
        }
        let mut texts = std::mem::take(&mut self.texts);
        texts.sort_unstable();
        let free = texts.windows(2).all(|pair| !pair[1].starts_with(&*pair[0]));
        free.then_some(())
    }

    fn piece(&self, text: &str) -> Option<u32> {
        self.pieces.get(text).copied()
    }

    /// Returns the version with this text, or `Some(None)` if the text is impossible. `maker`
    /// returns the operation that made the first version of the text. If `maker` returns `None`, so
    /// does this method.
    fn read(
        &mut self,
        text: Option<&Text>,
        maker: impl Fn(u32) -> Option<Maker>,
    ) -> Option<Option<u32>> {
        if self.initial.as_ref() == text {
            return Some(Some(0));
        }
        let Some(text) = text else { return Some(None) };
        let Some((first, _)) = self.next_piece(text, 0) else { return Some(None) };
        let maker = match maker(first)? {
            Maker::Any => NONE,
            Maker::Only(entry) => entry,
            Maker::Nobody => return Some(None),
        };
        Some(self.read_of(text, maker))
    }

    fn read_of(&mut self, text: &Text, maker: u32) -> Option<u32> {
        let same = if self.whole { 0 } else { common(self.last.0.as_bytes(), text.as_bytes()) };
        let kept = self.path.partition_point(|(end, _)| *end <= same);
        self.path.truncate(if self.last.1 == maker { kept } else { 0 });
        self.last = (text.clone(), maker);
        let (mut at, mut node) = self.path.last().copied().unwrap_or((0, START));
        while at < text.len() {
            let (piece, end) = self.next_piece(text, at)?;
            let is_initial = node == START && self.initial.as_deref() == Some(&text[..end]);
            node = match (is_initial, node) {
                (true, _) => 0,
                (false, START) => self.follow(START, piece, maker)?,
                (false, node) => self.follow(node, piece, NONE)?,
            };
            at = end;
            self.path.push((at, node));
        }
        Some(node).filter(|node| *node != START)
    }

    fn next_piece(&mut self, text: &str, at: usize) -> Option<(u32, usize)> {
        if self.whole {
            return Some((self.piece(text)?, text.len()));
        }
        let found = self.lengths.iter().enumerate().find_map(|(place, length)| {
            let end = at + length;
            Some((place, self.piece(text.get(at..end)?)?, end))
        });
        // Consecutive pieces usually have the same length.
        let (place, piece, end) = found?;
        self.lengths.swap(0, place);
        Some((piece, end))
    }

    /// Returns the version that results from adding a piece to another version.
    fn follow(&mut self, parent: u32, piece: u32, maker: u32) -> Option<u32> {
        let new = u32::try_from(self.nodes.len()).ok()?;
        let known = *self.children.or_insert_with((parent, piece, maker), || new);
        if known == new {
            self.nodes.push(Node { parent, piece, maker });
        }
        Some(known)
    }
}

/// The number of bytes at the beginning that are equal in both texts.
fn common(one: &[u8], other: &[u8]) -> usize {
    const AT_ONCE: usize = 32;
    let chunks = one.chunks_exact(AT_ONCE).zip(other.chunks_exact(AT_ONCE));
    let alike = AT_ONCE * chunks.take_while(|(a, b)| a == b).count();
    let rest = one[alike..].iter().zip(&other[alike..]);
    alike + rest.take_while(|(a, b)| a == b).count()
}
