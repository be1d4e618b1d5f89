//! Finds out by experiment what a translation cannot know: which typed-in values have to be unique,
//! which pauses have to be as long as they were, and which requests only work once.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::set_of;

use crate::client_draft::ClientDraft;
use crate::replay::{Difference, Replay, Standard};
use crate::sources::Interrupted;
use crate::translate::{Guesses, Translation, Translations, Typed};

/// A replay may start the whole system again.
const REPLAYS_MAX: usize = 10;
/// How many values are changed one by one, before they are all changed together.
const SINGLE_CHANGES: usize = 3;

pub type Replayer<'a, E> = &'a mut dyn FnMut(&ClientDraft, Standard<'_>) -> Result<Replay, E>;

pub struct Tuned<E> {
    pub translation: Translation,
    pub replay: Result<Replay, E>,
    pub(crate) guesses: Guesses,
}

/// Starts from `guesses`, and keeps each change that lets the replay get further.
pub fn tune<E>(
    translations: &mut Translations<'_>,
    guesses: Guesses,
    standard: Standard<'_>,
    replay: Replayer<'_, E>,
) -> Result<Tuned<E>, Interrupted> {
    let translation = translations.translate(&guesses)?;
    let mut tried = set_of([guesses.clone()]);
    let mut best = Tuned { replay: replay(&translation.draft, standard), translation, guesses };

    while let Ok(current @ Replay { difference: Some(difference), .. }) = &best.replay
        && tried.len() < REPLAYS_MAX
    {
        let distrustful = Guesses { distrusts_renamed_ids: true, ..best.guesses.clone() };
        let distrustful = translations.has_renamed_ids().then_some(distrustful);
        let mut untried = distrustful.into_iter().chain(alternatives(&best, difference, standard));
        let Some(guesses) = untried.find(|it| tried.insert(it.clone())) else { break };
        let Ok(translation) = translations.translate(&guesses) else { break };

        if let Ok(other) = replay(&translation.draft, standard)
            && other.progress() > current.progress()
        {
            best = Tuned { translation, replay: Ok(other), guesses };
        }
    }
    Ok(best)
}

/// The guesses that might get past a difference, starting with the most likely.
fn alternatives<E>(
    best: &Tuned<E>,
    difference: &Difference,
    standard: Standard<'_>,
) -> Vec<Guesses> {
    let Tuned { translation, guesses, .. } = best;
    let reversing = |values| Guesses { reversed: &values ^ &guesses.reversed, ..guesses.clone() };
    let mut all = Vec::new();

    if translation.shortened_pauses.contains(&difference.request) {
        let mut patient = guesses.clone();
        patient.long_pauses.insert(difference.request);
        all.push(patient);
    }

    // In the first pass, a unique value may be invalid. In the second, a fixed one may be taken.
    let are_unique = difference.pass == 1;
    all.extend(suspects(&translation.typed, difference, are_unique).into_iter().map(reversing));

    let Standard::Session { recorded, target } = standard else { return all };

    // Sessions share their system, so a fixed value may be taken in the first pass too.
    all.extend(suspects(&translation.typed, difference, false).into_iter().map(reversing));

    // Tests often create the same account each time, and carry on if it is already there.
    let is_lead_up = difference.request < target && recorded[difference.request].is_write();
    if is_lead_up && (400..500).contains(&difference.status) {
        let mut tolerant = guesses.clone();
        tolerant.conflicts.insert(difference.request, difference.status);
        all.insert(all.len().min(SINGLE_CHANGES + 1), tolerant);
    }
    all
}

/// The sets of values whose uniqueness may be the cause of a difference.
fn suspects(typed: &[Typed], difference: &Difference, are_unique: bool) -> Vec<BTreeSet<String>> {
    let is_suspect = |it: &&Typed| it.is_unique == are_unique && it.request <= difference.request;
    let mut suspects = Vec::from_iter(typed.iter().filter(is_suspect));
    let everything = suspects.iter().map(|it| it.value.clone()).collect();

    let latest = suspects.last().map(|it| it.request);
    suspects.retain(|it| Some(it.request) == latest);
    let is_named =
        |it: &Typed| difference.error.as_ref().is_some_and(|text| text.contains(&it.name));
    suspects.shared_sort_by_key(|it| !is_named(it));

    let mut sets = Vec::from_iter(suspects.iter().map(|it| set_of([it.value.clone()])));
    let together = suspects.iter().map(|it| it.value.clone()).collect();
    sets.insert(sets.len().min(SINGLE_CHANGES), together);
    sets.extend(are_unique.then_some(everything));
    sets
}
