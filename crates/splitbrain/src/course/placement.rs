//! The `placement` exercise: assign keys to owners so that few keys move when membership changes.
//!
//! Every client must independently find the same owner for a key. No member may get much more than
//! its share, and each key that moves has to be copied. The checker places the same keys before and
//! after a membership change, and compares the results.
//!
//! Costs are measured only with ten members and 100,000 keys, where a member's share varies
//! randomly by about 1%. All other inputs are small, to keep the test fast.

mod bars;
mod change;
mod rules;

use std::process::ExitCode;

use splitbrain_core::{Finding, Fingerprint, Key};
use splitbrain_search::task::{Draw, Task, Thousandths};

use change::Change;
use rules::Owners;

/// Decides which cluster member owns a key.
pub trait Placement {
    /// Creates a placement for these members. The list is non-empty and has no duplicates.
    fn new(members: &[String]) -> Self
    where
        Self: Sized;

    /// The name of the member that owns this key.
    fn owner(&self, key: &str) -> &str;
}

/// Hashes a string. The result is the same on every machine.
pub fn hash(text: &str) -> u64 {
    mix(Fingerprint::of(text).0, 0)
}

/// A hash of two numbers.
pub const fn mix(one: u64, other: u64) -> u64 {
    Key::new(one).derive(other).at(0)
}

/// The exercise's `main` function, which grades the placement `P`.
pub fn exercise<P: Placement + 'static>() -> ExitCode {
    Placing(|members| Box::new(P::new(members))).main()
}

/// The task. It has no type parameter, so it is not compiled again after each save.
struct Placing(fn(&[String]) -> Box<dyn Placement>);

impl Placing {
    fn main(&self) -> ExitCode {
        super::function::main(self)
    }
}

impl Task for Placing {
    type Input = Change;
    type Output = Owners;

    fn name(&self) -> &str {
        "placement"
    }

    fn draw(&self, draw: Draw) -> Change {
        Change::draw(draw)
    }

    fn call(&self, change: &Change) -> Owners {
        let (before, after) = (self.0(&change.before), self.0(&change.after));
        let mut owners = Owners::new(change);
        for key in change.keys() {
            owners.before.push(owners.names.number(before.owner(key)));
        }
        // Another client meets the keys in another order.
        for key in change.keys().iter().rev() {
            owners.after.push(owners.names.number(after.owner(key)));
        }
        owners.after.reverse();
        owners
    }

    fn check(&self, change: &Change, owners: &Owners) -> Option<Finding> {
        rules::check(change, owners)
    }

    fn smaller(&self, change: &Change) -> Vec<Change> {
        change.smaller()
    }

    fn describe(&self, change: &Change, owners: Option<&Owners>, columns: usize) -> Vec<String> {
        bars::lines(change, owners, columns)
    }

    fn costs(&self, change: &Change, owners: &Owners) -> Vec<(&'static str, Thousandths)> {
        rules::costs(change, owners)
    }
}
