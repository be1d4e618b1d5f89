//! Decides by experiment which sessions a list keeps, loses and gains.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use anyhow::{Result, anyhow};
use splitbrain_stack::commands::progress::Heartbeat;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::replay::{Difference, Standard};
use splitbrain_stack_lists::suite::{
    Coverage, Failure, Kinds, Progress, Route, Selection, Session, Suite, pair_effect, routes_in,
};
use splitbrain_stack_lists::translate::Hints;
use splitbrain_stack_model::config::{Builtin, RequestList, Role, parse_list};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_run::output::conceal;
use splitbrain_stack_run::run::{Halt, LiveSystem, Replayer};

use super::saved::{SavedList, SavedRequest};
use super::text::{Editor, Gaps, ListText, Origin, can_replace};
use crate::client::client_files::saved_credentials;
use crate::client::visit::bench::{Bench, error};

/// Each round looks for sessions in the place of those that the previous one has dropped.
const ROUNDS_MAX: usize = 3;
/// The statuses of a route that doesn't exist.
const GONE: [u16; 3] = [404, 405, 410];

pub(super) struct Update<'a> {
    bench: &'a Bench<'a>,
    pub(super) saved: &'a SavedList<'a>,
    /// What each saved session does today.
    pub(super) results: Vec<SessionResult>,
    /// What the user's other lists do.
    elsewhere: Coverage,
    pub(super) added: Vec<Session>,
    pub(super) failures: BTreeMap<Route, Failure>,
    /// The routes on which a request of the suite has succeeded, and those of its other writes.
    suite_routes: BTreeSet<String>,
    rejected_routes: BTreeSet<String>,
}

#[derive(Default)]
pub(super) struct SessionResult {
    coverage: Coverage,
    /// What the session of a pair expects to happen to its second write.
    rule: Option<String>,
    /// A difference in the second pass only means that the session works once.
    pub(super) difference: Option<Difference>,
}

impl<'a> Update<'a> {
    pub(super) fn find(
        bench: &'a Bench<'a>,
        suite: &Suite<'_>,
        saved: &'a SavedList<'a>,
        secret_fields: &[String],
        stop: &AtomicBool,
    ) -> Result<Self> {
        let _heartbeat = Heartbeat::start("replaying the sessions");
        let system = bench.runner.system;
        let suite_routes = suite.coverage().routes().map(|route| route.name.clone()).collect();
        let rejected_routes = suite.rejected().iter().map(|route| route.name.clone()).collect();
        let (results, elsewhere, added, failures) = Default::default();
        let mut update = Self {
            bench,
            saved,
            results,
            elsewhere,
            added,
            failures,
            suite_routes,
            rejected_routes,
        };

        update.replay_other_lists(stop)?;
        if !saved.sessions.is_empty() {
            update.results = update.replay_text(saved.text, stop)?;
        }

        // A session that has only worked thanks to another one's data gets a second chance, on a
        // system of its own. So do the writes that a dropped session has covered on its way.
        let (mut hopeless, mut is_isolated) = (BTreeSet::new(), false);
        for _ in 0..ROUNDS_MAX {
            let hints = update.hints(secret_fields);
            let mut selection =
                Selection::new(suite, system, Kinds::Writes, update.coverage(), hints);
            selection.skip(&hopeless);
            if selection.is_done() {
                break;
            }

            select(bench, &mut selection, is_isolated)?;
            hopeless.extend(selection.failures.keys().cloned());
            update.failures.extend(selection.failures);
            if selection.sessions.is_empty() {
                break;
            }

            // Whatever works only once comes last, where it can do the least harm.
            update.added.extend(selection.sessions);
            update.added.sort_by_key(|it| (!it.is_repeatable, it.translation.draft.requests.len()));

            let dropped = update.try_together(stop)?;
            if dropped.is_empty() {
                break;
            }
            let is_final = |session: &Session| is_isolated || !session.is_repeatable;
            hopeless.extend(dropped.into_iter().filter(is_final).map(|session| session.route));
            is_isolated = true;
        }
        Ok(update)
    }

    /// What the lists reach after the update.
    pub(super) fn coverage(&self) -> Coverage {
        let mut coverage = self.elsewhere.clone();
        for result in self.results.iter().filter(|result| result.works()) {
            coverage.extend(&result.coverage);
        }
        self.added.iter().for_each(|session| coverage.extend(&session.coverage));
        coverage
    }

    /// Whether the lists lack a route, or one of the ways in which it writes.
    pub(super) fn lacks(&self, coverage: &Coverage, route: &Route) -> bool {
        let effects = self.failures.get(route).map(|failure| failure.effects.clone());
        !coverage.covers(route, &effects.unwrap_or_default())
    }

    /// The saved sessions that go, each with the new one that takes its place.
    pub(super) fn removed(&self) -> BTreeMap<usize, Option<usize>> {
        let (client, coverage) = (&self.bench.destination.client, self.coverage());
        let mut removed = BTreeMap::<usize, Option<usize>>::new();

        for (position, (old, result)) in self.saved.sessions.iter().zip(&self.results).enumerate() {
            let Some(name) = old.name.as_ref().filter(|_| !old.is_edited) else { continue };
            if result.works() && result.writes_at(name) {
                continue;
            }

            // If a pair has sessions for several rules, only the status tells them apart.
            let namesakes = self.saved.sessions.iter().filter(|other| other.name == old.name);
            let rule = result.rule.clone().filter(|_| namesakes.count() > 1);
            let effects = BTreeSet::from_iter(rule);

            let is_successor = |new: &usize| {
                let is_taken = removed.values().any(|other| *other == Some(*new));
                let new = &self.added[*new];
                let is_alike = new.route.name == *name && new.coverage.covers(&new.route, &effects);
                is_alike && !is_taken && can_replace(new, old, client)
            };
            if let Some(new) = (0..self.added.len()).find(is_successor) {
                removed.insert(position, Some(new));
                continue;
            }

            // A session may also fail because the service is broken today. Another one for the
            // same pair checks another rule.
            let is_pair = routes_in(name).count() > 1;
            let is_covered = !is_pair
                && coverage.routes().any(|it| it.name == *name && !self.lacks(&coverage, it));
            let is_sent = |route: &str| {
                self.suite_routes.contains(route) || is_pair && self.rejected_routes.contains(route)
            };
            let is_gone = !routes_in(name).all(is_sent)
                && result.difference.as_ref().is_some_and(|it| GONE.contains(&it.status));
            let has_additions = old.requests.iter().any(SavedRequest::has_additions);
            if !result.works() && !has_additions && (is_covered || is_gone) {
                removed.insert(position, None);
            }
        }
        removed
    }

    pub(super) fn text(&self, gaps: &Gaps) -> Result<ListText> {
        let (client, removed) = (&self.bench.destination.client, &self.removed());
        Editor { client, saved: self.saved, added: &self.added, removed }.write(gaps)
    }

    /// The credentials and uploads of the new sessions.
    pub(super) fn files(&self) -> ClientDraft {
        let mut files = ClientDraft::default();
        for draft in self.added.iter().map(|session| &session.translation.draft) {
            files.credentials.extend(draft.credentials.clone());
            files.uploads.extend(draft.uploads.clone());
            files.private_uploads.extend(draft.private_uploads.clone());
        }
        files
    }

    fn hints(&self, secret_fields: &[String]) -> Hints {
        let (system, client) = (self.bench.runner.system, &self.bench.destination.client);
        let mut variables = saved_credentials(&system.directory, client);
        variables.extend(self.files().credentials);
        let secret_fields =
            secret_fields.iter().chain(&self.saved.secret_fields).cloned().collect();

        // A new upload must not overwrite an old one.
        let directory = system.directory.join(format!("{client}-uploads"));
        let saved = directory.read_dir().into_iter().flatten().flatten();
        let names = saved.filter_map(|file| file.file_name().into_string().ok());
        let names = names.chain(self.files().uploads.into_keys());
        let uploads = names.filter_map(|name| name.split('-').next()?.parse().ok()).max();

        Hints { secret_fields, variables, uploads: uploads.unwrap_or(0), ..Hints::default() }
    }

    /// Sessions that work alone may still break each other, as one that changes a password does.
    /// Returns those that it has dropped.
    fn try_together(&mut self, stop: &AtomicBool) -> Result<Vec<Session>> {
        let mut dropped = Vec::new();

        while !self.added.is_empty() {
            let ListText { text, origins } = self.text(&Gaps::default())?;
            let results = self.replay_text(&text, stop)?;

            let mut culprits = BTreeMap::new();
            for (&origin, result) in origins.iter().zip(&results) {
                let Some(difference) = &result.difference else { continue };
                let (name, expected_passes) = match origin {
                    Origin::Added(new) => {
                        let Session { route, is_repeatable, .. } = &self.added[new];
                        (route.name.clone(), 1 + u64::from(*is_repeatable))
                    }
                    Origin::Saved(old) => {
                        let name = self.saved.sessions[old].name.clone().unwrap_or_default();
                        (name, self.results[old].difference.as_ref().map_or(2, |it| it.pass - 1))
                    }
                };

                if difference.pass <= expected_passes {
                    let blamed = self.culprits(origin, difference).into_iter();
                    culprits.extend(blamed.map(|new| (new, (name.clone(), difference.clone()))));
                }
            }

            if culprits.is_empty() {
                self.add_coverage(&origins, &results);
                break;
            }
            for (new, (victim, difference)) in culprits.into_iter().rev() {
                let session = self.added.remove(new);
                let subject = match victim == session.route.name {
                    true => "next to the other sessions, it".into(),
                    false => format!("after it, the session for {victim}"),
                };
                let failure = Failure { effects: session.effects(), subject, difference };
                self.failures.insert(session.route.clone(), failure);
                dropped.push(session);
            }
        }
        Ok(dropped)
    }

    /// On fresh data, a session may do what an earlier candidate had already done.
    fn add_coverage(&mut self, origins: &[Origin], results: &[SessionResult]) {
        for (origin, result) in origins.iter().zip(results).filter(|(_, it)| it.works()) {
            if let Origin::Added(new) = origin {
                self.added[*new].coverage.extend(&result.coverage);
            }
        }
    }

    /// The new sessions to give up because a session has failed in the company of the others.
    fn culprits(&self, victim: Origin, difference: &Difference) -> Vec<usize> {
        let is_suspect = |new: &usize| {
            let Session { is_repeatable, coverage, .. } = &self.added[*new];
            victim != Origin::Added(*new)
                && !is_repeatable
                && coverage.changes_any(&difference.read_tables)
        };
        let suspects = Vec::from_iter((0..self.added.len()).filter(is_suspect));

        // One that uses up a limit along with the others still works after each fresh start.
        match victim {
            Origin::Added(new) if suspects.is_empty() && difference.pass == 1 => vec![new],
            _ => suspects,
        }
    }

    fn replay_other_lists(&mut self, stop: &AtomicBool) -> Result<()> {
        let system = self.bench.runner.system;
        let others = system.programs.iter().filter(|it| it.role == Role::Client);

        for program in others.filter(|it| it.name != self.bench.destination.client) {
            let Some(Builtin::Client(list)) = &program.builtin else { continue };
            for result in self.replay_list(program.hosts[0], list, stop)? {
                if result.works() {
                    self.elsewhere.extend(&result.coverage);
                }
            }
        }
        Ok(())
    }

    /// Replays the client's list as a text has it.
    fn replay_text(&self, text: &str, stop: &AtomicBool) -> Result<Vec<SessionResult>> {
        let (system, client) = (self.bench.runner.system, &self.bench.destination.client);
        let mut list = parse_list(system, text, client)?;

        let files = self.files();
        list.load_files(&|path| match files.upload(client, path) {
            Some(bytes) => Ok(bytes.clone()),
            None => Ok(std::fs::read(system.directory.join(path))?),
        })?;

        self.replay_list(self.bench.client, &list, stop)
    }

    /// Sends all sessions on a fresh system, and then all of them again.
    fn replay_list(
        &self,
        client: HostId,
        list: &RequestList,
        stop: &AtomicBool,
    ) -> Result<Vec<SessionResult>> {
        let variables = &self.files().credentials;
        let sessions = Vec::from_iter(list.sessions().map(|requests| Replayer {
            client,
            requests,
            starts_new_sessions: true,
            variables,
            standard: Standard::NoError,
        }));

        let replays = self.bench.runner.interact(0, |live| {
            let replays = sessions.iter().map(|session| session.run(live, 1..=1));
            let mut replays = replays.collect::<Result<Vec<_>, _>>()?;

            for (session, replay) in sessions.iter().zip(&mut replays) {
                if replay.difference.is_none() {
                    replay.difference = session.run(live, 2..=2)?.difference;
                }
            }
            Ok(replays)
        });

        let replays = replays.map_err(|halt| error(halt, self.bench.runner.system))?;
        let results = replays.into_iter().zip(list.sessions()).map(|(replay, requests)| {
            let load = &|position: usize| replay.first_pass[position].clone();
            let sent = Suite::new(replay.first_pass.len(), load, stop);
            let mut coverage = sent.map_err(|_| anyhow!("interrupted"))?.coverage();

            // No single request shows the pair of routes that a session may be named for.
            let pair = requests[0].session.clone().filter(|name| routes_in(name).count() > 1);
            let mut rule = None;
            if let Some((name, last)) = pair.zip(requests.last()) {
                rule = Some(pair_effect(last.expected.first().copied().unwrap_or_default()));
                let status = replay.first_pass.last().map(|exchange| exchange.response.status);
                let route = Route { name, machine: last.machine.clone() };
                coverage.add(&route, status.map(pair_effect));
            }
            Ok(SessionResult { coverage, rule, difference: replay.difference })
        });
        results.collect()
    }
}

impl SessionResult {
    pub(super) fn works(&self) -> bool {
        self.difference.as_ref().is_none_or(|difference| difference.pass > 1)
    }

    /// A rejected form often gets a 200, and only shows in the data.
    fn writes_at(&self, name: &str) -> bool {
        let mut routes = self.coverage.routes().filter(|route| route.name == name);
        routes.any(|route| self.coverage.effects(route).is_some_and(|effects| !effects.is_empty()))
    }
}

/// Tries the candidates, and starts the system again whenever one has spoiled it, or
/// after each one if `is_isolated`.
fn select(bench: &Bench<'_>, selection: &mut Selection<'_>, is_isolated: bool) -> Result<()> {
    let system = bench.runner.system;
    let mut try_next = |live: &mut LiveSystem<'_, '_>| {
        selection.try_next(&mut |draft, standard| {
            conceal(&draft.secrets(), &system.file);
            live.replay(bench.client, draft, standard)
        })
    };

    loop {
        let progress = bench.runner.interact(0, |live| {
            loop {
                match try_next(live) {
                    Ok(Progress::Continue) if !is_isolated => {}
                    // The session has crashed the service, so the next one needs a new start.
                    Err(Halt::Failed(_)) => return Ok(Progress::NeedsFreshData),
                    other => return other,
                }
            }
        });

        if progress.map_err(|halt| error(halt, system))? == Progress::Done {
            return Ok(());
        }
    }
}
