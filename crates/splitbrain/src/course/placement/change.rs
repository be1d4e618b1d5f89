//! The input of a placement: keys, and a list of members before and after a change.

use std::ops::Range;
use std::rc::Rc;

use splitbrain_core::Rng;
use splitbrain_search::task::Draw;

/// The number of keys with which costs are counted.
pub(super) const MANY_KEYS: usize = 100_000;
/// The number of members with which costs are counted, before one more joins.
pub(super) const MEMBERS: usize = 10;
const FEW_KEYS: usize = 1_000;

/// The beginnings of surnames. As in a phone book, some letters are much more frequent than others.
const FIRST: [&str; 32] = [
    "S", "S", "S", "St", "Sch", "Sh", "M", "M", "M", "M", "B", "B", "Br", "K", "K", "Kr", "H", "H",
    "C", "Ch", "W", "R", "L", "P", "G", "D", "T", "F", "N", "J", "V", "Z",
];
const VOWELS: [&str; 8] = ["a", "e", "i", "o", "u", "a", "e", "ei"];
const MIDDLE: [&str; 16] =
    ["l", "r", "n", "m", "s", "t", "d", "v", "k", "b", "ll", "nd", "rt", "st", "g", "ch"];
const LAST: [&str; 16] = [
    "r", "n", "s", "z", "v", "va", "nko", "ski", "son", "sen", "rt", "tti", "ra", "ld", "ng", "ll",
];
/// Keys that a placement may not expect.
const ODD_KEYS: [&str; 6] = ["", " ", "Åberg", "李", "o'Neill", "7"];

#[derive(Clone)]
pub(super) struct Change {
    pub(super) before: Vec<String>,
    /// The same members, with one more, with one less, or in another order.
    pub(super) after: Vec<String>,
    drawn: Rc<[String]>,
    /// The keys that are left of the drawn ones.
    keys: Range<usize>,
}

impl Change {
    pub(super) fn draw(draw: Draw) -> Self {
        let mut rng = draw.key.rng();
        let is_large = draw.seed % 8 == 7;
        let size = if is_large { MEMBERS + 1 } else { *rng.pick(&[2, 3, 4, 5, 6, 8, 11]) };
        let all = members(&mut rng, size, draw.is_varied);
        let one = rng.pick(&all);
        let others: Vec<String> = all.iter().filter(|member| *member != one).cloned().collect();
        let (before, after) = match draw.seed % 8 {
            0 | 3 | 7 => (others, all),
            1 | 4 | 6 => (all, others),
            _ => (all.clone(), all.into_iter().rev().collect()),
        };
        // In varied inputs, all keys may begin with the same long text.
        let prefix = if draw.is_varied { *rng.pick(&["", "customers/by-name/"]) } else { "" };
        let count = if is_large { MANY_KEYS } else { FEW_KEYS };
        let mut keys: Vec<String> = (0..count).map(|_| surname(&mut rng, prefix)).collect();
        if draw.is_varied {
            keys.splice(..ODD_KEYS.len(), ODD_KEYS.map(String::from));
        }
        Self { before, after, drawn: keys.into(), keys: 0..count }
    }

    pub(super) fn keys(&self) -> &[String] {
        &self.drawn[self.keys.clone()]
    }

    /// The members of both sides.
    pub(super) fn members(&self) -> &[String] {
        if self.after.len() > self.before.len() { &self.after } else { &self.before }
    }

    /// Half of the keys, or one member less on both sides.
    pub(super) fn smaller(&self) -> Vec<Self> {
        let Range { start, end } = self.keys;
        let middle = start.midpoint(end);
        let halves = [start..middle, middle..end].into_iter().filter(|_| middle > start);
        let halves = halves.map(|keys| Self { keys, ..self.clone() });
        let staying = self.before.iter().filter(|member| self.after.contains(member));
        let fewer = staying.map(|gone| {
            let mut change = self.clone();
            change.before.retain(|member| member != gone);
            change.after.retain(|member| member != gone);
            change
        });
        // With many keys, each try would take long.
        let fewer = fewer.filter(|it| it.keys.len() <= FEW_KEYS);
        halves.chain(fewer.filter(|it| !it.before.is_empty() && !it.after.is_empty())).collect()
    }

    /// `db-c joins`
    pub(super) fn told(&self) -> String {
        let only = |here: &[String], there: &[String]| {
            here.iter().find(|member| !there.contains(member)).cloned()
        };
        match (only(&self.after, &self.before), only(&self.before, &self.after)) {
            (Some(new), _) => format!("{new} joins"),
            (_, Some(old)) => format!("{old} leaves"),
            (None, None) => "the list is reversed".into(),
        }
    }
}

/// Different names, in any order. Varied ones may begin with one another: `db1` and `db11`.
fn members(rng: &mut Rng, size: usize, is_varied: bool) -> Vec<String> {
    let mut names: Vec<String> = match if is_varied { rng.below(3) } else { 2 } {
        0 => (1..=13).map(|number| format!("db{number}")).collect(),
        1 => (1..=13).map(|number| format!("10.0.0.{number}")).collect(),
        _ => (10..100).map(|number| format!("db-{number}")).collect(),
    };
    rng.shuffle(&mut names);
    names.truncate(size);
    names
}

/// One of millions of surnames, such as `Kremandosen`. Some are drawn twice.
#[expect(clippy::cast_possible_truncation, reason = "only the low bits choose the syllables")]
fn surname(rng: &mut Rng, prefix: &str) -> String {
    let bits = rng.next_u64() as usize;
    let mut name = String::with_capacity(prefix.len() + 16);
    name.push_str(prefix);
    name.push_str(FIRST[bits % 32]);
    name.push_str(VOWELS[(bits >> 5) % 8]);
    name.push_str(MIDDLE[(bits >> 8) % 16]);
    name.push_str(VOWELS[(bits >> 12) % 8]);
    name.push_str(MIDDLE[(bits >> 15) % 16]);
    name.push_str(VOWELS[(bits >> 19) % 8]);
    name.push_str(LAST[(bits >> 22) % 16]);
    name
}
