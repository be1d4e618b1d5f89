//! Refutes reads of a sequence that grows at its end: a log, or a text with appends.
//!
//! PROBLEM     The state is the whole sequence, so each order of appends is another state, and a
//!             search for an error does not end.
//! IDEA        A read shows a list of pieces: one that was put, then those that were appended.
//!             Compare this list with the times of the writes.
//! RULES       A piece is shown at most as often as clients had begun to write it.
//!             If only one write of a piece has begun, the piece has the same neighbours in every
//!             read, and it does not follow a piece that was requested after this write had ended.
//!             A write that began after a shown piece was there, and ended before the read began,
//!             is shown.
//!             A write counts as ended as soon as a read has shown it.
//! READ NEXT   linearizability/refute.rs of `splitbrain-checkers`

use crate::linearizability::{Entry, Refutation, Words};

/// What is certain about the pieces of a sequence. Pieces have small numbers, and `name` returns a
/// function that puts one into words.
pub(super) struct Pieces<'a, Call, Name> {
    entries: &'a [Entry<Call>],
    name: Name,
    pieces: Vec<Piece>,
    /// The writes that have ended, in this order.
    done: Vec<Done>,
}

#[derive(Clone, Copy, Default)]
struct Piece {
    /// The number of writes that have begun, including the initial state.
    begun: usize,
    /// The number of those that may still take effect.
    running: usize,
    /// The write that began last.
    writer: Option<usize>,
    /// The write that ended last.
    ended: Option<Done>,
    /// The write that a read showed before its response.
    early: Option<usize>,
    /// The last read that showed the piece, and how often it did.
    shown: Option<(usize, usize)>,
    /// The pieces before and after it, each with an operation that shows this.
    neighbours: [Option<(usize, usize)>; 2],
}

/// A write that had taken effect when `witness` returned at the position `place`.
#[derive(Clone, Copy)]
struct Done {
    place: u32,
    piece: usize,
    writer: usize,
    witness: usize,
}

impl<'a, Call, Name, Text> Pieces<'a, Call, Name>
where
    Name: Fn(usize) -> Text,
    Text: Fn(&dyn Words) -> String + Send + Sync + 'static,
{
    /// Creates a sequence that consists of the piece `initial`.
    pub(super) fn new(entries: &'a [Entry<Call>], initial: usize, name: Name) -> Self {
        let mut new = Self { entries, name, pieces: Vec::new(), done: Vec::new() };
        new.piece(initial).begun = 1;
        new
    }

    /// Takes the request of a write.
    pub(super) fn request(&mut self, at: usize, piece: usize) {
        let piece = self.piece(piece);
        piece.begun += 1;
        piece.running += 1;
        piece.writer = Some(at);
    }

    /// Takes the response of a write.
    pub(super) fn response(&mut self, at: usize, piece: usize) {
        if self.pieces[piece].early != Some(at) {
            self.end(piece, at, at);
        }
    }

    /// Takes the response of an operation that found these pieces at the end of the sequence, and
    /// refutes it if possible.
    pub(super) fn find(&mut self, at: usize, shown: &[usize]) -> Option<Refutation> {
        let refutation = (shown.iter().find_map(|piece| self.count(at, *piece)))
            .or_else(|| self.out_of_order(at, shown))
            .or_else(|| self.lacks(at, shown))
            .or_else(|| {
                shown.windows(2).find_map(|pair| {
                    let refutation = self.follow(at, pair[0], pair[1]);
                    refutation.or_else(|| self.beside(at, pair[1], 0, pair[0]))
                })
            });
        for &piece in shown {
            if let Piece { begun: 1, running: 1, writer: Some(writer), .. } = *self.piece(piece) {
                self.pieces[piece].early = Some(writer);
                self.end(piece, writer, at);
            }
        }
        refutation
    }

    /// Notes that, according to `at`, the next write after that of `piece` was one of `next`.
    pub(super) fn follow(&mut self, at: usize, piece: usize, next: usize) -> Option<Refutation> {
        self.beside(at, piece, 1, next)
    }

    fn beside(&mut self, at: usize, piece: usize, side: usize, new: usize) -> Option<Refutation> {
        let it = &mut self.pieces[piece];
        let (old, other) = *it.neighbours[side].get_or_insert((new, at));
        if old == new || it.begun != 1 {
            return None;
        }
        let [piece, old, new] = [piece, old, new].map(&self.name);
        Some(Refutation::new(at, [other], move |words| {
            let [what, other] = [at, other].map(|entry| words.operation(entry).what);
            let (side, piece) = (["before", "after"][side], piece(words));
            format!(
                "{what} has {} right {side} {piece}, where {other} has {}",
                new(words),
                old(words)
            )
        }))
    }

    fn count(&mut self, at: usize, piece: usize) -> Option<Refutation> {
        let it = self.piece(piece);
        let times = it.shown.filter(|(read, _)| *read == at).map_or(1, |(_, times)| times + 1);
        it.shown = Some((at, times));
        if times <= it.begun {
            return None;
        }
        let (writer, name) = (it.writer, (self.name)(piece));
        Some(Refutation::new(at, writer, move |words| {
            let why = match times {
                1 => ", which no client had tried to write yet",
                _ => " more times than it was written",
            };
            format!("{} found {}{why}", words.operation(at).what, name(words))
        }))
    }

    fn out_of_order(&self, at: usize, shown: &[usize]) -> Option<Refutation> {
        // Of the pieces so far, the one that was requested last.
        let mut last: Option<(u32, usize, usize)> = None;
        shown.iter().find_map(|&piece| {
            let Piece { begun: 1, writer: Some(writer), ended, .. } = self.pieces[piece] else {
                return None;
            };
            let before = last;
            last = last.max(Some((self.entries[writer].invoked, writer, piece)));
            let ((invoked, later, other), done) = before.zip(ended)?;
            (done.place < invoked).then(|| {
                let [piece, other] = [piece, other].map(&self.name);
                Refutation::new(at, [writer, done.witness, later], move |words| {
                    let [what, later] = [at, later].map(|entry| words.operation(entry).what);
                    let (piece, other) = (piece(words), other(words));
                    format!(
                        "{what} found {other} ahead of {piece}, which had already been appended \
                         when {later} began"
                    )
                })
            })
        })
    }

    fn lacks(&self, at: usize, shown: &[usize]) -> Option<Refutation> {
        let certain = shown.iter().map(|piece| &self.pieces[*piece]).filter(|it| it.running == 0);
        // `None` stands for the initial state.
        let first = certain.map(|piece| piece.ended).min_by_key(|done| done.map(|it| it.place))?;
        let is_later = |place: u32| first.is_none_or(|first| first.place < place);
        let since = &self.done[self.done.partition_point(|done| !is_later(done.place))..];
        let mut before = since.iter().take_while(|done| done.place < self.entries[at].invoked);
        let Done { piece, writer, witness, .. } = *before.find(|done| {
            let is_shown = self.pieces[done.piece].shown.is_some_and(|(read, _)| read == at);
            !is_shown && is_later(self.entries[done.writer].invoked)
        })?;
        let first = first.into_iter().flat_map(|done| [done.writer, done.witness]);
        let name = (self.name)(piece);
        Some(Refutation::new(at, first.chain([writer, witness]), move |words| {
            let [what, wrote, saw] = [at, writer, witness].map(|entry| words.operation(entry).what);
            match witness == writer {
                true => format!("{what} began after {wrote} returned, yet missed its effect"),
                false => {
                    format!("{what} began after {saw} found {}, yet missed it", name(words))
                }
            }
        }))
    }

    fn end(&mut self, piece: usize, writer: usize, witness: usize) {
        let place = self.entries[witness].returned.unwrap_or(u32::MAX);
        let done = Done { place, piece, writer, witness };
        self.pieces[piece].running -= 1;
        self.pieces[piece].ended = Some(done);
        self.done.push(done);
    }

    fn piece(&mut self, piece: usize) -> &mut Piece {
        if self.pieces.len() <= piece {
            self.pieces.resize(piece + 1, Piece::default());
        }
        &mut self.pieces[piece]
    }
}
