//! The inputs: a message to encode, or a stream with the ways in which it is cut into pieces.

use std::ops::Range;

use splitbrain::task::{Draw, Rng};

use super::format::{self, Event, FIELD_HEAD, ID, KEY, Message, PREFIX, VALUE, written};

/// The limit and the longest piece of the streams on which memory is measured.
pub(super) const LONG_LIMIT: usize = 1_000;
pub(super) const PIECE_MAX: usize = 500;
const FIELD_MAX: usize = 65_535;
const IDS: [u32; 5] = [0, 7, 258, 0x0102_0304, u32::MAX];

pub(super) enum Case {
    Encode(Message),
    Decode(Stream),
}

#[derive(Clone)]
pub(super) struct Stream {
    pub(super) limit: usize,
    pub(super) bytes: Vec<u8>,
    /// For each run of a new decoder, the ascending positions at which the stream is cut.
    pub(super) splits: Vec<Vec<usize>>,
}

impl Case {
    pub(super) fn draw(draw: Draw) -> Self {
        let rng = &mut draw.key.rng();
        match draw.seed % 8 {
            0 => Self::Decode(Stream::short(rng, 1)),
            1 | 5 => {
                let sizes = if draw.is_varied { [255, 256, FIELD_MAX] } else { [0, 3, 300] };
                let (id, size) = (*rng.pick(&IDS), *rng.pick(&sizes));
                let key = if draw.seed % 32 == 5 { long_key(sizes[2]) } else { key(rng).into() };
                Self::Encode(Message { id, key, value: noise(rng, size) })
            }
            7 if draw.is_varied && draw.seed % 64 == 7 => Self::Decode(Stream::huge(rng)),
            7 if draw.seed % 64 == 15 => Self::Decode(Stream::crowded()),
            7 => Self::Decode(Stream::long(rng)),
            _ => Self::Decode(Stream::short(rng, if draw.is_varied { 14 } else { 11 })),
        }
    }

    pub(super) fn smaller(&self) -> Vec<Self> {
        match self {
            Self::Decode(stream) => stream.smaller().into_iter().map(Self::Decode).collect(),
            Self::Encode(message) => {
                let half = message.value[..message.value.len() / 2].into();
                let smaller = [
                    Message { key: String::new(), ..message.clone() },
                    Message { value: half, ..message.clone() },
                ];
                smaller.into_iter().filter(|it| it != message).map(Self::Encode).collect()
            }
        }
    }
}

impl Stream {
    pub(super) fn pieces(&self, cuts: &[usize]) -> Vec<&[u8]> {
        let borders = [&[0], cuts, &[self.bytes.len()]].concat();
        borders.windows(2).map(|pair| &self.bytes[pair[0]..pair[1]]).collect()
    }

    /// A few frames of the first `kinds` kinds: whole, cut at each position, and byte by byte.
    fn short(rng: &mut Rng, kinds: u64) -> Self {
        let limit = 40 + below(rng, 20);
        let mut bytes: Vec<u8> = (0..3).flat_map(|_| any_frame(rng, kinds, limit)).collect();
        if kinds > 1 && rng.below(3) == 0 {
            let more = any_frame(rng, 1, limit);
            bytes.extend(&more[..=below(rng, 8)]);
        }
        let mut splits = vec![Vec::new()];
        splits.extend((1..bytes.len()).map(|at| vec![at]));
        splits.extend([1, 7, 30].map(|most| cuts(rng, bytes.len(), most)));
        Self { limit, bytes, splits }
    }

    /// A busy connection. Every second one goes on after a length that is too long.
    fn long(rng: &mut Rng) -> Self {
        let mut bytes = Vec::new();
        for number in 0..16 {
            if number == 8 && rng.below(2) == 0 {
                bytes.extend(b"GET ");
            }
            let size = if number == 2 { LONG_LIMIT } else { 10 + below(rng, LONG_LIMIT - 10) };
            bytes.extend(frame(&filled(rng, size)));
        }
        Self { limit: LONG_LIMIT, splits: vec![cuts(rng, bytes.len(), PIECE_MAX)], bytes }
    }

    /// Many small frames in one piece, which is far longer than the limit.
    fn crowded() -> Self {
        let bytes = (1..=130).flat_map(|id| frame(&field(ID, &written(id, 4)))).collect();
        Self { limit: 40, bytes, splits: vec![Vec::new()] }
    }

    /// A frame whose length needs three bytes: key, value and an unknown field are the largest.
    fn huge(rng: &mut Rng) -> Self {
        let text = long_key(FIELD_MAX);
        let [key, unknown] = [KEY, 9].map(|tag| field(tag, text.as_bytes()));
        let bytes = frame(&[key, unknown, filled(rng, FIELD_MAX + 10)].concat());
        Self { limit: 1 << 20, splits: vec![cuts(rng, bytes.len(), 30_000)], bytes }
    }

    fn smaller(&self) -> Vec<Self> {
        let cut_at =
            |cuts| Self { limit: self.limit, bytes: self.bytes.clone(), splits: vec![cuts] };
        let [cuts] = &self.splits[..] else {
            return self.splits.iter().cloned().map(cut_at).collect();
        };
        let frames = format::frames(&self.bytes, self.limit);
        let mut smaller: Vec<_> = frames.iter().map(|(place, _)| self.without(place)).collect();
        let ignored = frames.last().map_or(0, |(place, _)| place.end)..self.bytes.len();
        smaller.extend((!ignored.is_empty()).then(|| self.without(&ignored)));
        smaller.extend((0..cuts.len()).map(|at| cut_at([&cuts[..at], &cuts[at + 1..]].concat())));
        for (place, _) in frames.iter().filter(|(_, it)| matches!(it, Some(Event::Message(_)))) {
            let body = place.start + PREFIX;
            let fields = format::fields(&self.bytes[body..place.end]);
            for field in fields.iter().filter(|field| self.bytes[body + field.start] != ID) {
                let mut shorter = self.without(&(body + field.start..body + field.end));
                let length = written(place.end - body - field.len(), PREFIX);
                shorter.bytes[place.start..body].copy_from_slice(&length);
                smaller.push(shorter);
            }
        }
        smaller.retain(|stream| !stream.bytes.is_empty());
        smaller
    }

    /// The stream without these bytes. Each cut stays with its neighbours.
    fn without(&self, gone: &Range<usize>) -> Self {
        let mut stream = self.clone();
        stream.bytes.drain(gone.clone());
        for cuts in &mut stream.splits {
            for at in &mut *cuts {
                *at -= at.saturating_sub(gone.start).min(gone.len());
            }
            cuts.retain(|at| (1..stream.bytes.len()).contains(at));
            cuts.dedup();
        }
        stream
    }
}

/// A frame of one of the first `kinds` kinds. The later kinds are rarer in practice.
fn any_frame(rng: &mut Rng, kinds: u64, limit: usize) -> Vec<u8> {
    let (id, size) = (rng.pick(&IDS).to_be_bytes(), below(rng, 4));
    let value = noise(rng, size);
    let mut fields = vec![field(ID, &id), field(KEY, key(rng).as_bytes()), field(VALUE, &value)];
    let (place, unknown) = (below(rng, 3), *rng.pick(&[0, 4, 9, 255]));
    match rng.below(kinds) {
        0 => {}
        1 => rng.shuffle(&mut fields),
        2 => fields.insert(below(rng, 4), field(unknown, &value)),
        3 => _ = fields.remove(place),
        4 => fields.clear(),
        5 => fields = vec![filled(rng, limit)],
        6 => return written(*rng.pick(&[limit + 1, 0x1_0007, 0x4745_5420, 0xffff_ffff]), PREFIX),
        7 => fields.push(field(*rng.pick(&[VALUE, unknown]), b"cut")[..=below(rng, 5)].into()),
        8 => fields[0] = field(ID, &[1; 8][..*rng.pick(&[0, 3, 5, 8])]),
        9 => fields[1] = field(KEY, b"caf\xe9"),
        10 => {
            let again = if size == 1 { "" } else { "last" };
            fields.push(field(fields[place][0], again.as_bytes()));
        }
        11 => fields[2] = field(*rng.pick(&[VALUE, unknown]), &frame(&field(ID, b"fake"))),
        12 => fields[place][1..FIELD_HEAD].fill(0xff),
        _ => fields = vec![noise(rng, size + 1)],
    }
    frame(&fields.concat())
}

/// The body of a message with exactly this size.
fn filled(rng: &mut Rng, size: usize) -> Vec<u8> {
    let id = field(ID, &written(below(rng, 100), 4));
    let value = field(VALUE, &noise(rng, size - id.len() - FIELD_HEAD));
    [id, value].concat()
}

fn frame(body: &[u8]) -> Vec<u8> {
    [&written(body.len(), PREFIX), body].concat()
}

fn field(tag: u8, content: &[u8]) -> Vec<u8> {
    [&[tag][..], &written(content.len(), 2), content].concat()
}

fn key(rng: &mut Rng) -> &'static str {
    ["", "x", "cart", "café", "鍵", "a\n"][below(rng, 6)]
}

/// A key of exactly `size` bytes.
fn long_key(size: usize) -> String {
    "é".repeat(size / 2) + &"x".repeat(size % 2)
}

/// Cuts that leave pieces of at most `most` bytes.
fn cuts(rng: &mut Rng, length: usize, most: usize) -> Vec<usize> {
    let all = std::iter::successors(Some(0), |at| Some(at + 1 + below(rng, most)));
    all.skip(1).take_while(|at| *at < length).collect()
}

fn noise(rng: &mut Rng, size: usize) -> Vec<u8> {
    (0..size).map(|_| rng.next_u64().to_be_bytes()[0]).collect()
}

fn below(rng: &mut Rng, bound: usize) -> usize {
    usize::try_from(rng.below(bound as u64)).expect("it is below a usize")
}
