//! The input documents, and the map and reduce functions that count their words.

use splitbrain_core::{Fingerprint, Key};

use super::{Counts, Job};

/// The vocabulary, with the most frequent words first.
const WORDS: [&str; 40] = [
    "the", "a", "of", "and", "to", "node", "is", "message", "sends", "not", "leader", "waits",
    "for", "log", "client", "lost", "disk", "reads", "writes", "clock", "slow", "vote", "crash",
    "again", "late", "quorum", "term", "key", "value", "shard", "lease", "queue", "timer", "old",
    "new", "copy", "fault", "ring", "split", "brain",
];
/// The number of words that one map task reads.
const PIECE_WORDS: usize = 60;

/// Generates one input split.
pub(super) fn piece(job: Job, number: u16) -> String {
    let mut rng = Key::new(job.text).derive(number.into()).rng();
    let mut text = String::new();
    for _ in 0..PIECE_WORDS {
        let among = *rng.pick(&[1, 4, 12, WORDS.len(), WORDS.len()]);
        text.extend([*rng.pick(&WORDS[..among]), " "]);
    }
    text
}

/// Counts the words in one split, and returns a partition for each reduce task.
pub(super) fn map(job: Job, number: u16) -> Vec<Counts> {
    let mut parts = vec![Counts::new(); job.reduces().into()];
    for word in piece(job, number).split_ascii_whitespace() {
        *parts[usize::from(reducer(job, word))].entry(word.into()).or_default() += 1;
    }
    parts
}

/// Adds counts to a sum.
pub(super) fn reduce(sum: &mut Counts, more: &Counts) {
    for (word, count) in more {
        let total = sum.entry(word.clone()).or_default();
        *total = total.saturating_add(*count);
    }
}

/// [dean2004 §3.1] The hash of a word decides which reduce task gets it.
pub(super) fn reducer(job: Job, word: &str) -> u16 {
    let remainder = Fingerprint::of(word).0 % u64::from(job.reduces());
    u16::try_from(remainder).expect("it is less than the number of tasks")
}
