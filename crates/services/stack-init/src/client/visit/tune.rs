//! Finds out by experiment which typed-in values have to be unique, and which must not be.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_run::run::Halt;

use super::replay::{Difference, Replay};
use super::translate::{Translation, Typed};
use crate::client::client_draft::ClientDraft;

/// Each replay starts the whole system again.
const REPLAYS_MAX: usize = 10;

/// Keeps each change that lets the replay get further. `translate` takes the values whose
/// uniqueness is the opposite of its own guess.
pub(super) fn tune(
    translate: &mut dyn FnMut(&BTreeSet<String>) -> Result<Translation, Halt>,
    replay: &dyn Fn(&ClientDraft) -> Result<Replay, Halt>,
) -> Result<(Translation, Result<Replay, Halt>), Halt> {
    let mut reversed = BTreeSet::new();
    let (mut best, mut tried) = (translate(&reversed)?, set_of([reversed.clone()]));
    let mut result = replay(&best.draft);
    while let Ok(current @ Replay { difference: Some(difference), .. }) = &result
        && tried.len() < REPLAYS_MAX
    {
        let mut untried = changes(&best.typed, difference).into_iter().map(|it| &it ^ &reversed);
        let Some(next) = untried.find(|it| tried.insert(it.clone())) else { break };
        let Ok(translation) = translate(&next) else { break };
        match replay(&translation.draft) {
            Ok(other) if other.progress() > current.progress() => {
                (reversed, best, result) = (next, translation, Ok(other));
            }
            Err(Halt::Cancelled) => break,
            _ => {}
        }
    }
    Ok((best, result))
}

/// In the first pass, a unique value may be invalid. In the second, a fixed one may be taken.
fn changes(typed: &[Typed], difference: &Difference) -> Vec<BTreeSet<String>> {
    let suspects = typed.iter().filter(|it| it.is_unique == (difference.pass == 1));
    let mut suspects = Vec::from_iter(suspects.filter(|it| it.request <= difference.request));
    let everything = suspects.iter().map(|it| it.value.clone()).collect();
    let latest = suspects.last().map(|it| it.request);
    suspects.retain(|it| Some(it.request) == latest);
    let is_named =
        |it: &Typed| difference.error.as_ref().is_some_and(|text| text.contains(&it.name));
    suspects.shared_sort_by_key(|it| !is_named(it));
    let mut changes = Vec::from_iter(suspects.iter().map(|it| set_of([it.value.clone()])));
    changes.insert(changes.len().min(3), suspects.iter().map(|it| it.value.clone()).collect());
    changes.extend((difference.pass == 1).then_some(everything));
    changes
}
