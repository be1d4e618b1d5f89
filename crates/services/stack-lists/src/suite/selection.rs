//! Tries the candidates for each kind of write, and keeps the sessions that work.
//!
//! A session that works twice in a row is best. One that only works once, such as a seeded user's
//! only vote, is still worth keeping, because race trials can start from the setup's data.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;

use super::coverage::{Coverage, Route};
use super::links::Suite;
use super::pairs::{pair_effect, routes_in};
use super::sessions::{Candidate, Kind, Kinds};
use crate::credentials::last_key;
use crate::exchange::Exchange;
use crate::replay::{Difference, Replay, Standard};
use crate::translate::{Guesses, Hints, Translation, Translations};
use crate::tune::{Replayer, Tuned, tune};

const SESSIONS_MAX: usize = 200;
/// Beyond this many, a credential is only looked for in the sessions that have it as it is.
const CREDENTIALS_MAX: usize = 200;

pub struct Selection<'a> {
    suite: &'a Suite<'a>,
    system: &'a System,
    /// The secrets that any request of the suite sends.
    credentials: BTreeSet<&'a String>,
    hints: Hints,
    kinds: VecDeque<Kind>,
    covered: Coverage,
    /// The best session so far for the first of the kinds, and why a candidate has first failed.
    fallback: Option<Session>,
    first_failure: Option<Failure>,
    /// The status with which each of these requests says that its work has already been done.
    conflicts: BTreeMap<u64, u16>,
    pub sessions: Vec<Session>,
    /// For each route, the first kind of write at which no candidate has worked.
    pub failures: BTreeMap<Route, Failure>,
}

pub struct Failure {
    /// What the write has done in the recording.
    pub effects: BTreeSet<String>,
    /// What has gone wrong, such as the route of an earlier request.
    pub subject: String,
    pub difference: Difference,
}

pub struct Session {
    pub route: Route,
    pub translation: Translation,
    pub coverage: Coverage,
    pub is_repeatable: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    Continue,
    /// The last session has used up or broken something that the next one may need.
    NeedsFreshData,
    Done,
}

impl<'a> Selection<'a> {
    /// `covered` is what the user's lists already do.
    pub fn new(
        suite: &'a Suite<'a>,
        system: &'a System,
        wanted: Kinds,
        covered: Coverage,
        mut hints: Hints,
    ) -> Self {
        let mut kinds = VecDeque::from(suite.kinds(wanted));
        kinds.retain(|kind| !routes_in(&kind.route.name).any(|it| system.races.ignores(it)));
        hints.secret_fields.extend(suite.secret_fields.iter().cloned());

        // Such a value may also turn up in a session that doesn't have its field.
        let declared = hints.secret_fields.iter().filter_map(|it| suite.fields.get(&last_key(it)));
        let credentials = declared.flatten().chain(&suite.credentials).collect();

        let (fallback, first_failure, conflicts, sessions, failures) = Default::default();
        Self {
            suite,
            system,
            credentials,
            hints,
            kinds,
            covered,
            fallback,
            conflicts,
            sessions,
            first_failure,
            failures,
        }
    }

    /// Gives up on these routes, although a session for another may still include them.
    pub fn skip(&mut self, routes: &BTreeSet<Route>) {
        self.kinds.retain(|kind| !routes.contains(&kind.route));
    }

    pub fn is_done(&self) -> bool {
        self.kinds.iter().all(|kind| self.covered.covers(&kind.route, &kind.effects))
    }

    /// Tries one candidate. After an error from `replay`, the next call goes on with another.
    pub fn try_next<E>(&mut self, replay: Replayer<'_, E>) -> Result<Progress, E> {
        let Some(candidate) = self.next_candidate() else { return Ok(Progress::Done) };
        let recorded = Vec::from_iter(candidate.members.iter().map(|it| (self.suite.load)(*it)));
        let target = candidate.members.iter().take_while(|it| **it != candidate.target).count();

        let hints = self.hints_for(&candidate, &recorded);
        let mut translations = Translations::new(&recorded, self.system, &hints, self.suite.stop);
        let conflicts = recorded[..target]
            .iter()
            .enumerate()
            .filter_map(|(position, it)| Some((position, *self.conflicts.get(&it.fingerprint())?)));
        let guesses = Guesses { conflicts: conflicts.collect(), ..Guesses::default() };

        let standard = Standard::Session { recorded: &recorded, target };
        let Ok(tuned) = tune(&mut translations, guesses, standard, replay) else {
            return Ok(Progress::Done);
        };
        let Tuned { translation, replay, guesses } = tuned;
        let conflicts = guesses.conflicts.into_iter();
        self.conflicts.extend(conflicts.map(|(at, status)| (recorded[at].fingerprint(), status)));

        Ok(self.weigh(&candidate, translation, &replay?))
    }

    fn next_candidate(&mut self) -> Option<Candidate> {
        loop {
            let kind = self.kinds.front_mut()?;
            let is_wanted = !self.covered.covers(&kind.route, &kind.effects)
                && self.sessions.len() < SESSIONS_MAX;
            if let Some(candidate) = kind.candidates.pop_front().filter(|_| is_wanted) {
                return Some(candidate);
            }

            let route = self.kinds.pop_front()?.route;
            match (self.fallback.take(), self.first_failure.take()) {
                (Some(session), _) => self.keep(session),
                (None, Some(failure)) => _ = self.failures.entry(route).or_insert(failure),
                (None, None) => {}
            }
        }
    }

    /// A session's own requests may not show that one of its values is new, or a secret.
    fn hints_for(&self, candidate: &Candidate, recorded: &[Exchange]) -> Hints {
        let mut hints = self.hints.clone();
        let members = candidate.members.iter().map(|member| &self.suite.requests[*member]);
        hints.new_ids = members.flat_map(|member| member.new_ids.iter().cloned()).collect();

        let position = |member: &usize| candidate.members.iter().position(|it| it == member);
        for (request, member) in candidate.members.iter().enumerate() {
            for id in &self.suite.requests[*member].renamed_ids {
                let key = (request, id.field.clone(), id.value.clone());
                hints.renamed_ids.extend(position(&id.creator).map(|creator| (key, creator)));
            }
        }

        let texts =
            recorded.iter().map(|it| format!("{} {}", it.request.target, it.request.data()));
        let text = String::from_iter(texts);
        for (count, credential) in self.credentials.iter().enumerate() {
            if count < CREDENTIALS_MAX || text.contains(*credential) {
                hints.secrets.declare(credential);
            }
        }
        hints
    }

    fn weigh(
        &mut self,
        candidate: &Candidate,
        mut translation: Translation,
        replay: &Replay,
    ) -> Progress {
        let members = &candidate.members;
        let route_at = |position: usize| &self.suite.requests[members[position]].route;
        let kind = self.kinds.front_mut().expect("the candidate has a kind");
        let is_spent = replay.difference.as_ref().is_some_and(|it| it.pass > 1);
        let progress = if is_spent { Progress::NeedsFreshData } else { Progress::Continue };

        if let Some(difference) = &replay.difference {
            let failed = members[difference.request];
            if candidate.extras.contains(&failed) {
                let mut shorter = candidate.clone();
                shorter.members.remove(difference.request);
                kind.candidates.push_front(shorter);
                return Progress::NeedsFreshData;
            }
            if !is_spent {
                let (effects, subject) =
                    (kind.effects.clone(), route_at(difference.request).name.clone());
                self.first_failure.get_or_insert(Failure {
                    effects,
                    subject,
                    difference: difference.clone(),
                });
                return progress;
            }
        }

        let mut coverage = Coverage::default();
        for (position, exchange) in replay.first_pass.iter().enumerate() {
            if exchange.response.status < 400 {
                coverage.add(route_at(position), exchange.effects());
            }
        }
        translation.draft.adapt_to(replay);

        // A pair's name is not the route of any one request.
        let status = replay.first_pass.last().map(|exchange| exchange.response.status);
        let is_pair = routes_in(&kind.route.name).count() > 1;
        coverage.add(&kind.route, status.filter(|_| is_pair).map(pair_effect));
        let route = kind.route.clone();
        let session = Session { route, translation, coverage, is_repeatable: !is_spent };
        let rank =
            |it: &Session| (it.effects().intersection(&kind.effects).count(), it.is_repeatable);
        if rank(&session) == (kind.effects.len(), true) {
            kind.candidates.clear();
        } else if is_spent {
            // More lead-up cannot make the same request work twice.
            kind.candidates.retain(|other| other.target != candidate.target);
        }

        if self.fallback.as_ref().is_none_or(|old| rank(&session) > rank(old)) {
            self.fallback = Some(session);
        }
        progress
    }

    fn keep(&mut self, session: Session) {
        if self.covered.covers(&session.route, &session.effects()) {
            return;
        }

        let draft = &session.translation.draft;
        self.hints.variables.extend(draft.credentials.clone());
        self.hints.uploads += draft.uploads.len();
        self.covered.extend(&session.coverage);
        self.sessions.push(session);
    }
}

impl Session {
    /// What it does at its own route.
    pub fn effects(&self) -> BTreeSet<String> {
        set_of(self.coverage.effects(&self.route).into_iter().flatten().cloned())
    }
}
