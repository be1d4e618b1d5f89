//! The account of a run: what was asked for and had no effect, and which errors the clients got.
//!
//! PROBLEM     A test passes most easily if its faults never happen, and its limits measure
//!             nothing. People then believe what was never tested.
//! IDEA        Each engine looks for the effect of all that it was asked for, and notes here what
//!             had none. One function turns these notes into the verdict.
//! RULES       1. What could not happen is *missing*, and makes a pass unknown.
//!             2. What has happened, but found nothing to act on, is *idle*: a partition of nodes
//!                that need no messages. The program passes, and its verdict names the gap.

use serde::Serialize;

use crate::{ErrorCode, Validity, Verdict, remark};

/// The number of gaps for which a screen has room.
const GAPS_SHOWN: usize = 3;
/// The number of different errors that are counted.
const ERRORS_MAX: usize = 32;

/// What a verdict must say beside its findings.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize)]
pub struct Account {
    /// Sentences on what could not happen (rule 1).
    pub missing: Vec<String>,
    /// Sentences on what found nothing to act on (rule 2).
    pub idle: Vec<String>,
    /// What else a pass should say: each with the key of a remark.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<(String, String)>,
    /// The errors that the clients got.
    #[serde(rename = "most_frequent_error")]
    pub errors: Errors,
}

/// How often each error was answered. Errors that differ only in their digits are the same.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Errors(Vec<(String, u64)>);

impl Account {
    /// Notes that something could not happen.
    pub fn miss(&mut self, what: &str, why: &str) {
        note(&mut self.missing, format!("{what}: {why}"));
    }

    /// Notes that something found nothing to act on.
    pub fn pass_over(&mut self, what: &str, why: &str) {
        note(&mut self.idle, format!("{what}: {why}"));
    }

    /// Adds another account.
    pub fn add(&mut self, other: &Self) {
        other.missing.iter().for_each(|gap| note(&mut self.missing, gap.clone()));
        other.idle.iter().for_each(|gap| note(&mut self.idle, gap.clone()));
        self.errors.add(&other.errors);
    }

    /// Adds the gaps to a verdict. One with findings stays as it is: an error needs no more proof.
    pub fn settle(&self, verdict: &mut Verdict) {
        if verdict.validity() == Validity::Invalid {
            return;
        }
        let is_unknown = !self.missing.is_empty() || verdict.validity() == Validity::Unknown;
        let mut gaps = [&self.missing[..], &self.idle].concat();
        if gaps.len() > GAPS_SHOWN + 1 {
            let more = gaps.split_off(GAPS_SHOWN).len();
            gaps.push(format!("{more} more; see --json"));
        }
        if is_unknown {
            let sentences = gaps.iter().map(|gap| format!("{}: {gap}", remark::NOT_TESTED));
            verdict.undecided.extend(sentences);
        } else {
            let remarks = gaps.into_iter().map(|gap| (remark::NOT_TESTED.to_owned(), gap));
            verdict.remarks.splice(..0, remarks.chain(self.notes.clone()));
        }
    }
}

fn note(gaps: &mut Vec<String>, gap: String) {
    if !gaps.contains(&gap) {
        gaps.push(gap);
    }
}

impl Errors {
    /// Counts the answer with this code and this text, which may be empty.
    pub fn count(&mut self, code: ErrorCode, text: &str) {
        match code.name().filter(|_| text.is_empty()) {
            Some(name) => self.count_text(name, 1),
            None if text.is_empty() => self.count_text(&code.to_string(), 1),
            None => self.count_text(text, 1),
        }
    }

    /// Counts so many answers with this text.
    pub fn count_text(&mut self, text: &str, times: u64) {
        fn words(text: &str) -> impl Iterator<Item = u8> {
            text.bytes().filter(|byte| !byte.is_ascii_digit())
        }
        let is_it = |(known, _): &(String, u64)| known == text || words(known).eq(words(text));
        match self.0.iter().position(is_it) {
            Some(at) => self.0[at].1 += times,
            None if self.0.len() < ERRORS_MAX => self.0.push((text.into(), times)),
            // The rarest one makes room, so that a late flood is still seen.
            None => {
                let rarest = self.0.iter_mut().min_by_key(|(_, count)| *count);
                rarest.into_iter().for_each(|place| *place = (text.into(), times));
            }
        }
    }

    /// Adds the errors of another run.
    pub fn add(&mut self, other: &Self) {
        other.0.iter().for_each(|(text, times)| self.count_text(text, *times));
    }

    /// The number of all errors, but for rare ones that have made room.
    pub fn total(&self) -> u64 {
        self.0.iter().map(|(_, count)| count).sum()
    }

    /// The text of the most frequent error, and its number.
    pub fn most_frequent(&self) -> Option<(&str, u64)> {
        self.0.iter().rev().max_by_key(|(_, count)| *count).map(|(text, count)| (&**text, *count))
    }
}

impl Serialize for Errors {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Frequent<'a> {
            text: &'a str,
            count: u64,
        }
        self.most_frequent().map(|(text, count)| Frequent { text, count }).serialize(to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Finding;

    fn settled(account: &Account, mut verdict: Verdict) -> Verdict {
        account.settle(&mut verdict);
        verdict
    }

    #[test]
    fn a_gap_is_named_unless_there_is_a_finding() {
        let mut account = Account::default();
        account.pass_over("partitions", "no messages");
        let passed = settled(&account, Verdict::NOTHING);
        assert_eq!(passed.validity(), Validity::Valid);
        assert_eq!(passed.remarks, [("not tested".into(), "partitions: no messages".into())]);
        account.miss("lies", "none");
        let undecided = settled(&account, Verdict::NOTHING).undecided;
        assert_eq!(undecided, ["not tested: lies: none", "not tested: partitions: no messages"]);
        let failed = Verdict { findings: vec![Finding::new("X", "")], ..Verdict::NOTHING };
        assert_eq!(settled(&account, failed.clone()), failed);
    }

    #[test]
    fn the_most_frequent_error_is_found_among_many_rare_ones() {
        let mut errors = Errors::default();
        ('a'..='z').chain('A'..='Z').for_each(|rare| errors.count_text(&rare.to_string(), 1));
        (0..5).for_each(|term| errors.count_text(&format!("no leader in term {term}"), 1));
        errors.count(ErrorCode::ABORT, "");
        assert_eq!(errors.most_frequent(), Some(("no leader in term 0", 5)));
    }
}
