//! Splits a text into a start that was put and additions that were appended, even if one of these
//! pieces is the beginning of another.
//!
//! IDEA        Count the ways to reach each position of a text. The counts up to a position depend
//!             only on the text before it, so they are kept for the next text that begins alike.

/// The pieces, numbered: first the starts, then the additions.
pub(super) struct Splitter<'a> {
    starts: Dictionary<'a>,
    additions: Dictionary<'a>,
    /// The last text, and for each of its positions the ways to reach it.
    text: &'a str,
    reached: Vec<Ways>,
}

/// The ways to reach a position.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ways {
    None,
    /// There is one, and it ends in this piece.
    One(usize),
    Several,
}

impl<'a> Splitter<'a> {
    /// Creates a splitter. The empty text is always a start, and must not be an addition.
    pub(super) fn new(
        starts: impl Iterator<Item = &'a str>,
        additions: impl Iterator<Item = &'a str>,
    ) -> Self {
        let (starts, additions) = (Dictionary::new(starts.chain([""])), Dictionary::new(additions));
        Self { starts, additions, text: "", reached: vec![Ways::One(0)] }
    }

    /// The number of a start.
    pub(super) fn start(&self, text: &str) -> Option<usize> {
        self.starts.texts.binary_search(&text).ok()
    }

    /// The number of an addition.
    pub(super) fn addition(&self, text: &str) -> Option<usize> {
        Some(self.starts.texts.len() + self.additions.texts.binary_search(&text).ok()?)
    }

    /// The texts of all pieces, by their numbers.
    pub(super) fn texts(&self) -> Vec<&'a str> {
        [&self.starts.texts[..], &self.additions.texts[..]].concat()
    }

    /// Returns the pieces of a text, or `None` if it cannot be split. If there are several ways,
    /// returns the last pieces, on which they agree.
    pub(super) fn split(&mut self, text: &'a str) -> Option<Vec<usize>> {
        self.reach(text);
        let (mut pieces, mut end) = (Vec::new(), text.len());
        loop {
            let piece = match self.reached[end] {
                Ways::None => return None,
                Ways::One(piece) => piece,
                Ways::Several => break,
            };
            pieces.push(piece);
            let Some(addition) = piece.checked_sub(self.starts.texts.len()) else { break };
            end -= self.additions.texts[addition].len();
        }
        pieces.reverse();
        Some(pieces)
    }

    fn reach(&mut self, text: &'a str) {
        let kept = self.text.bytes().zip(text.bytes()).take_while(|(a, b)| a == b).count();
        self.text = text;
        self.reached.truncate(kept + 1);
        self.reached.resize(text.len() + 1, Ways::None);
        let add = |reached: &mut [Ways], end: usize, piece: usize| {
            if end > kept {
                let is_first = reached[end] == Ways::None;
                reached[end] = if is_first { Ways::One(piece) } else { Ways::Several };
            }
        };
        for (piece, length) in self.starts.beginnings(text.as_bytes()) {
            add(&mut self.reached, length, piece);
        }
        for from in kept.saturating_sub(self.additions.longest)..text.len() {
            if self.reached[from] != Ways::None {
                for (piece, length) in self.additions.beginnings(&text.as_bytes()[from..]) {
                    add(&mut self.reached, from + length, self.starts.texts.len() + piece);
                }
            }
        }
    }
}

/// Different texts in alphabetical order.
struct Dictionary<'a> {
    texts: Vec<&'a str>,
    /// For each text, the longest other one with which it begins.
    shorter: Vec<Option<usize>>,
    longest: usize,
}

impl<'a> Dictionary<'a> {
    fn new(texts: impl Iterator<Item = &'a str>) -> Self {
        let mut texts: Vec<&str> = texts.collect();
        texts.sort_unstable();
        texts.dedup();
        let mut shorter: Vec<Option<usize>> = Vec::with_capacity(texts.len());
        for (at, text) in texts.iter().enumerate() {
            let mut chain = std::iter::successors(at.checked_sub(1), |other| shorter[*other]);
            let found = chain.find(|other| text.starts_with(texts[*other]));
            shorter.push(found);
        }
        let longest = texts.iter().map(|text| text.len()).max().unwrap_or(0);
        Self { texts, shorter, longest }
    }

    /// Returns the number and the length of each text with which `rest` begins. The last text that
    /// is not after `rest` begins with all of them, too.
    fn beginnings(&self, rest: &[u8]) -> impl Iterator<Item = (usize, usize)> {
        let last = self.texts.partition_point(|text| text.as_bytes() <= rest).checked_sub(1);
        let chain = std::iter::successors(last, |at| self.shorter[*at]);
        let found = chain.filter(move |at| rest.starts_with(self.texts[*at].as_bytes()));
        found.map(|at| (at, self.texts[at].len()))
    }
}
