//! The ladder: which models a history satisfies, and which operations break the next one.
//!
//! PROBLEM     "It is not linearizable" is a poor answer. What *can* a client rely on?
//! IDEA        Models imply one another. Find the strongest models that the history satisfies. For
//!             the next stronger ones, show the operations that break them.
//! RULES       If a model holds, all models that it implies hold. If a model is broken, all models
//!             that imply it are broken. So only a few models have to be judged.
//! CAVEATS     The models do not form a single line: causal memory and causal convergence do not
//!             imply one another, and causal consistency alone does not imply PRAM. Several models
//!             may be the strongest.

use std::fmt;

use splitbrain_core::{Validity, Verdict};

use super::access::Names;
use super::{Access, Model, judge};
use crate::budget::Budget;

/// A model, and the verdict about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rung {
    /// The model.
    pub model: Model,
    /// Whether the history satisfies the model, and why not.
    pub verdict: Verdict,
    /// The other model that this verdict was taken from, if any: a stronger model that holds, or a
    /// weaker one that is broken.
    pub follows_from: Option<Model>,
}

/// All models, the strongest first, each with its verdict about one history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ladder {
    /// In the order of [`Model::ALL`].
    pub rungs: Vec<Rung>,
}

/// Judges a history by every model; each may use the whole budget.
///
/// ```
/// use splitbrain_checkers::memory::{Access, Model, ladder};
/// use splitbrain_checkers::spec::RegisterCall::{Read, Write};
/// use splitbrain_checkers::Budget;
/// use splitbrain_core::{End, ProcessId};
///
/// // c1 writes x=1, and then c2 finds nothing.
/// let access = |process, call, invoked| Access {
///     process: ProcessId(process),
///     key: 0,
///     call,
///     invoked,
///     completed: Some(invoked + 1),
///     end: End::Ok,
///     last: false,
/// };
/// let history = [access(0, Write(1), 0), access(1, Read(None), 2)];
/// let ladder = ladder(&history, &splitbrain_checkers::memory::Plain, Budget::default());
/// assert_eq!(ladder.strongest(), [Model::Sequential]);
/// ```
pub fn ladder(accesses: &[Access], names: &dyn Names, budget: Budget) -> Ladder {
    let mut verdicts: Vec<Option<(Verdict, Option<Model>)>> = vec![None; Model::ALL.len()];
    let place = |model: Model| Model::ALL.iter().position(|other| *other == model).unwrap_or(0);
    // The strongest model comes first: if it holds, the others need no judgement. The others follow
    // from the weakest up.
    let upwards = Model::ALL.iter().rev().filter(|model| **model != Model::Linearizable);
    // Eventual consistency is judged before all others, so its verdict never follows from another
    // model: only the last phase of the history can show it.
    for &model in [Model::Eventual, Model::Linearizable].iter().chain(upwards) {
        if verdicts[place(model)].is_some() {
            continue;
        }
        let verdict = judge(accesses, names, model, budget);
        let validity = verdict.validity();
        for (other, of) in Model::ALL.iter().zip(&mut verdicts) {
            let follows = match validity {
                Validity::Valid => model.implies(*other),
                Validity::Invalid => other.implies(model),
                Validity::Unknown => false,
            };
            if *other == model {
                *of = Some((verdict.clone(), None));
            } else if follows && of.is_none() {
                *of = Some((verdict.clone(), Some(model)));
            }
        }
    }
    let rungs = Model::ALL.iter().zip(verdicts).filter_map(|(model, verdict)| {
        let (verdict, follows_from) = verdict?;
        Some(Rung { model: *model, verdict, follows_from })
    });
    Ladder { rungs: rungs.collect() }
}

impl Ladder {
    /// The models that hold and that no stronger valid model implies.
    pub fn strongest(&self) -> Vec<Model> {
        let holds = |model: Model| {
            self.rungs
                .iter()
                .any(|rung| rung.model == model && rung.verdict.validity() == Validity::Valid)
        };
        let stronger = |model: Model, other: &Model| *other != model && other.implies(model);
        Model::ALL
            .into_iter()
            .filter(|model| holds(*model))
            .filter(|model| {
                !Model::ALL.iter().any(|other| stronger(*model, other) && holds(*other))
            })
            .collect()
    }

    /// The broken models that imply no other model that is known to be broken.
    pub fn first_broken(&self) -> impl Iterator<Item = &Rung> {
        self.rungs.iter().filter(|rung| {
            rung.verdict.validity() == Validity::Invalid
                && rung.follows_from.is_none()
                && !self.rungs.iter().any(|weaker| {
                    weaker.model != rung.model
                        && rung.model.implies(weaker.model)
                        && weaker.verdict.validity() == Validity::Invalid
                })
        })
    }
}

impl fmt::Display for Ladder {
    /// Writes one line per model, the strongest first, with the reason next to the first broken
    /// ones.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = Model::ALL.iter().map(|model| model.title().chars().count()).max();
        let width = width.unwrap_or(0);
        let shown: Vec<Model> = self.first_broken().map(|rung| rung.model).collect();
        for rung in &self.rungs {
            let mark = match rung.verdict.validity() {
                Validity::Valid => '✓',
                Validity::Unknown => '?',
                Validity::Invalid => '✗',
            };
            let finding = rung.verdict.findings.first().filter(|_| shown.contains(&rung.model));
            let reason = match (rung.verdict.validity(), finding) {
                (Validity::Invalid, Some(finding)) => {
                    format!("{}: {}", finding.id, finding.sentence)
                }
                (Validity::Unknown, _) => rung.verdict.undecided.join("; "),
                _ => String::new(),
            };
            let title = rung.model.title();
            let line = format!("╟ {mark} ╢ {title:width$}  {reason}");
            writeln!(f, "{}", line.trim_end())?;
        }
        let names: Vec<&str> = self.strongest().iter().map(|model| model.title()).collect();
        match &names[..] {
            [] => writeln!(f, "no model is known to hold"),
            [one] => writeln!(f, "strongest model that holds: {one}"),
            several => writeln!(f, "strongest models that hold: {}", several.join(", ")),
        }
    }
}
