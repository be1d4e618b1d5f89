//! What a crash may leave of a folder.
//!
//! RULES       Only a flipped bit changes bytes that were synced. Changes of one name keep their
//!             order, and a rename is atomic.
//! CAVEATS     One file is torn at a time; the others have all of their unsynced bytes, or none.
//!             Of a long tail, both ends and some places between them are tried.

use std::ops::Range;
use std::sync::Arc;

use splitbrain_core::Key;

use super::disk::{Disk, File, Names};

/// The length of a missing block. Real ones are longer, and so are real records.
pub(super) const BLOCK: usize = 8;
/// Up to this length, every byte of a range is tried.
const SHORT: usize = 256;
/// So many of the latest changes of names are lost in every combination.
const REORDERED: usize = 4;

#[derive(Clone, Hash)]
pub(super) enum Crash {
    /// Only the process dies. What was not synced is still there, and still not durable.
    Kill,
    /// The power fails. `lost` are changes of names, and `rest` is for files that are not torn.
    Power { lost: Vec<usize>, torn: Option<(usize, Tail)>, rest: Tail },
    /// Everything reaches the disk, and later a bit flips.
    Flip { file: usize, at: usize, bit: u64 },
}

/// What becomes of the unsynced part of a file. The numbers are offsets.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Tail {
    Lost,
    Kept,
    Cut(usize),
    Zeros(usize),
    Garbage(usize),
    Hole(usize),
    /// The truncation is lost, and the later bytes lie on top of the old ones.
    Stale,
}

/// The ways in which a file is torn.
pub(super) type Tears = fn(&File) -> Vec<Tail>;

impl Crash {
    /// The power failure that only synced things survive.
    pub(super) fn worst(disk: &Disk) -> Self {
        Self::Power { lost: (0..disk.changes.len()).collect(), torn: None, rest: Tail::Lost }
    }

    /// The crashes of this folder, the simplest first.
    pub(super) fn all(disk: &Disk, tears: Tears) -> Vec<Self> {
        let mut all = Vec::new();
        for lost in losses(disk) {
            let mut files: Vec<usize> = names(disk, &lost).values().copied().collect();
            files.retain(|file| !disk.files[*file].is_synced());
            let power = |torn, rest| Self::Power { lost: lost.clone(), torn, rest };
            all.push(power(None, Tail::Lost));
            all.extend(files.first().map(|_| power(None, Tail::Kept)));
            for &file in &files {
                let tails = tears(&disk.files[file]);
                all.extend(tails.iter().map(|tail| power(Some((file, *tail)), Tail::Lost)));
                if files.len() > 1 {
                    let tails = tails.into_iter().chain([Tail::Lost]);
                    all.extend(tails.map(|tail| power(Some((file, tail)), Tail::Kept)));
                }
            }
        }
        if all.len() > 1 {
            all.push(Self::Kill);
        }
        all
    }

    /// One flipped bit for each byte.
    pub(super) fn flips(disk: &Disk, key: Key) -> Vec<Self> {
        let of_file = |&file: &usize| {
            let flip = move |at| Self::Flip { file, at, bit: key.at(at as u64) % 8 };
            places(0..disk.files[file].bytes.len()).into_iter().map(flip)
        };
        disk.names.values().flat_map(of_file).collect()
    }

    /// The folder that the next process finds.
    pub(super) fn leaves(&self, disk: &Disk) -> Disk {
        let names = match self {
            Self::Kill => return disk.clone(),
            Self::Power { lost, .. } => names(disk, lost),
            Self::Flip { .. } => Arc::clone(&disk.names),
        };
        let mut files = vec![File::default(); names.values().max().map_or(0, |last| last + 1)];
        for &number in names.values() {
            let old = &disk.files[number];
            files[number] = File::synced(match *self {
                Self::Power { torn: Some((file, tail)), .. } if file == number => tail.of(old),
                Self::Power { rest, .. } => rest.of(old),
                Self::Flip { file, at, bit } if file == number => {
                    let mut bytes = old.bytes.to_vec();
                    bytes[at] ^= 1 << bit;
                    bytes.into()
                }
                Self::Flip { .. } | Self::Kill => Tail::Kept.of(old),
            });
        }
        Disk { files, durable_names: Arc::clone(&names), names, changes: Vec::new() }
    }
}

impl Tail {
    fn of(self, file: &File) -> Arc<Vec<u8>> {
        let (mut bytes, length) = (file.bytes.to_vec(), file.bytes.len());
        match self {
            Self::Lost => return Arc::clone(&file.durable),
            Self::Kept => {}
            Self::Cut(at) => bytes.truncate(at),
            Self::Zeros(at) => bytes[at..].fill(0),
            Self::Garbage(at) => {
                let mut rng = Key::new(at as u64).rng();
                bytes[at..].fill_with(|| rng.next_u64().to_le_bytes()[0]);
            }
            Self::Hole(at) => bytes[at..length.min(at + BLOCK)].fill(0),
            Self::Stale => bytes.extend_from_slice(file.durable.get(length..).unwrap_or_default()),
        }
        bytes.into()
    }
}

pub(super) fn few_cuts(file: &File) -> Vec<Tail> {
    let mut tail = file.safe..file.bytes.len();
    [tail.next(), tail.next_back()].into_iter().flatten().map(Tail::Cut).collect()
}

pub(super) fn all_cuts(file: &File) -> Vec<Tail> {
    places(file.safe..file.bytes.len()).into_iter().map(Tail::Cut).collect()
}

pub(super) fn little_damage(file: &File) -> Vec<Tail> {
    let mut tails = few_cuts(file);
    tails.push(Tail::Hole(file.safe));
    tails.extend((file.durable.len() > file.bytes.len()).then_some(Tail::Stale));
    tails
}

pub(super) fn all_damage(file: &File) -> Vec<Tail> {
    let places = places(file.safe..file.bytes.len()).into_iter().step_by(BLOCK / 2);
    let damage = places.flat_map(|at| [Tail::Zeros(at), Tail::Garbage(at), Tail::Hole(at)]);
    all_cuts(file).into_iter().chain(damage).collect()
}

fn places(range: Range<usize>) -> Vec<usize> {
    if range.len() <= SHORT {
        return range.collect();
    }
    let (from, to) = (range.start + 32, range.end - 32);
    (range.start..from).chain((from..to).step_by(range.len() / 64)).chain(to..range.end).collect()
}

/// The sets of changes of names that may be lost together.
fn losses(disk: &Disk) -> Vec<Vec<usize>> {
    let count = disk.changes.len();
    let first = count.saturating_sub(REORDERED);
    let subset =
        |bits: usize| (first..count).filter(|at| (bits >> (at - first)) & 1 == 1).collect();
    let mut all: Vec<Vec<usize>> = (0..1 << (count - first)).map(subset).collect();
    all.extend((0..first).map(|from| (from..count).collect()));
    let names = |at: usize| disk.changes[at].from.iter().chain(&disk.changes[at].to);
    let are_related = |one, other| names(one).any(|name| names(other).any(|it| it == name));
    all.retain(|lost| {
        lost.iter().all(|&at| (at..count).all(|it| lost.contains(&it) || !are_related(at, it)))
    });
    all
}

fn names(disk: &Disk, lost: &[usize]) -> Arc<Names> {
    let mut names = Arc::clone(&disk.durable_names);
    for (_, change) in disk.changes.iter().enumerate().filter(|(at, _)| !lost.contains(at)) {
        change.apply(Arc::make_mut(&mut names));
    }
    names
}
