//! What `init` says about the list for a test suite.

use std::collections::BTreeSet;

use splitbrain_stack_lists::document::wrap;
use splitbrain_stack_lists::replay::Difference;
use splitbrain_stack_lists::suite::{Failure, Route, Suite};
use splitbrain_stack_lists::translate::Translation;
use splitbrain_stack_model::config::secrets::env_file;
use splitbrain_stack_run::output::redacted;
use splitbrain_term::text::{listed, plural, shown};

use super::text::Gaps;
use super::traffic::Traffic;
use super::update::Update;
use crate::client::visit::bench::Bench;
use crate::client::visit::description::Described;
use crate::client::visit::summary::{kept_values, names, row};
use crate::project::shell::quote;

const REASONS_MAX: usize = 5;
const HOW_TO_CONNECT: &str = "They must use $BASE_URL. Otherwise, pass a machine's URL as in\n  '-- env API_URL={app} npm test', or choose their fixed port with --port";

pub(super) struct Outcome<'a> {
    client: &'a str,
    file: String,
    suite: &'a Suite<'a>,
    traffic: &'a Traffic,
    update: &'a Update<'a>,
    described: Option<&'a Described>,
    /// The suite's writes that the lists have, that the user ignores, and that nothing repeats.
    covered: Vec<&'a Route>,
    ignored: Vec<&'a Route>,
    missing: Vec<&'a Route>,
}

pub(super) fn no_writes(suite: &Suite<'_>, traffic: &Traffic) -> String {
    let url = &traffic.url;
    if let (0, status @ 1..) = (traffic.len(), traffic.exit_status) {
        return format!(
            "the tests exited with {status} before they sent a request to {url}\n  {HOW_TO_CONNECT}"
        );
    } else if traffic.len() == 0 {
        return format!(
            "the tests sent no request to {url}, so nothing was saved\n  {HOW_TO_CONNECT}"
        );
    }

    let rejected = names(suite.rejected().iter().map(|route| &route.name));
    match rejected.is_empty() {
        true => "the tests only read, so nothing was saved".into(),
        false => format!(
            "every write of the tests failed ({rejected}), so nothing was saved\n  Create the accounts and other data that they need under [setup]"
        ),
    }
}

impl<'a> Outcome<'a> {
    pub(super) fn new(
        bench: &'a Bench<'a>,
        suite: &'a Suite<'a>,
        traffic: &'a Traffic,
        update: &'a Update<'a>,
        described: Option<&'a Described>,
    ) -> Self {
        let (system, coverage) = (bench.runner.system, update.coverage());
        let routes = suite.write_routes().into_iter();
        let (ignored, others): (Vec<_>, Vec<_>) =
            routes.partition(|it| system.races.ignores(&it.name));
        let (covered, missing) = others.into_iter().partition(|it| !update.lacks(&coverage, it));

        let (client, file) = (&bench.destination.client, system.file.display().to_string());
        Self { client, file, suite, traffic, update, described, covered, ignored, missing }
    }

    /// The tests may only be a part of their suite, so an old gap stays until it has been closed.
    pub(super) fn gaps(&self) -> Gaps {
        let (saved, coverage) = (self.update.saved, self.update.coverage());
        let is_open = |name: &String| coverage.routes().all(|route| route.name != *name);

        let connections = self.traffic.visit.live_connections.iter().map(|name| redacted(name));
        let live_connections =
            BTreeSet::from_iter(connections.chain(saved.strings("not-recorded")));
        let missing = self.missing.iter().map(|route| redacted(&route.name));
        let writes = BTreeSet::from_iter(
            missing.chain(saved.strings("not-repeated").into_iter().filter(is_open)),
        );

        Gaps { live_connections: Vec::from_iter(live_connections), writes: Vec::from_iter(writes) }
    }

    /// Whether the updated lists have every write, and all of their sessions work.
    pub(super) fn is_complete(&self) -> bool {
        self.problems().is_empty()
    }

    fn is_up_to_date(&self) -> bool {
        self.is_complete() && self.update.added.is_empty() && self.update.removed().is_empty()
    }

    /// The exit status and the text for `--check`.
    pub(super) fn check(&self) -> (u8, String) {
        let Self { file, update, .. } = self;
        if self.is_up_to_date() && self.traffic.exit_status != 0 {
            let why = "Your tests failed, so they may have writes that they did not get to.";
            return (2, format!("\n? The lists in {file} may be out of date.\n  {why}\n"));
        } else if self.is_up_to_date() {
            let headline = format!("The lists in {file} have every kind of write in your tests.");
            return (0, format!("\n✓ {headline}\n{}", self.coverage()));
        }

        let lacking = all(update.added.iter().map(|session| &session.route.name));
        let outdated = all(update.removed().into_keys().map(|old| self.saved_name(old)));
        let text = format!(
            "\n✗ The lists in {file} are out of date.\n{}{}{}\nTo update them, run this command without --check.\n",
            row("lacking", &lacking),
            row("outdated", &outdated),
            self.problems()
        );
        (1, text)
    }

    pub(super) fn summary(&self, is_saved: bool) -> String {
        let Self { client, file, update, .. } = self;
        let sessions = plural(update.added.len() as u64, "session");
        let requests = update.added.iter().map(|it| it.translation.draft.requests.len() as u64);
        let requests = plural(requests.sum(), "request");

        let is_unchanged = update.added.is_empty() && update.removed().is_empty();
        let headline = match (is_saved, update.saved.sessions.is_empty()) {
            (false, _) if self.is_complete() => {
                format!("The lists in {file} already have every write.")
            }
            (false, _) => "Nothing was saved.".into(),
            (true, true) => {
                format!("Saved {sessions} with {requests} as [clients.{client}] in {file}.")
            }
            (true, false) if is_unchanged => {
                format!("The sessions of [clients.{client}] in {file} are unchanged.")
            }
            (true, false) => format!("Updated [clients.{client}] in {file}."),
        };

        let verdict = match self.problems() {
            problems if problems.is_empty() => {
                "✓ Replayed a session for every kind of write in your tests.\n".into()
            }
            problems => format!("? The lists don't repeat every write of your tests.\n{problems}"),
        };

        let mut kept = Translation::default();
        for field in update.added.iter().flat_map(|session| &session.translation.kept) {
            kept.kept.extend((!kept.kept.contains(field)).then(|| field.clone()));
        }
        let (rows, kept) = (self.changes() + &self.coverage(), kept_values(&kept, file));
        let next = format!("\nNext, look for bugs:\n  splitbrain sim {}\n", quote(file));
        let next = if self.covered.is_empty() { "" } else { &next };
        format!("\n{}{rows}\n{verdict}{kept}{next}", wrap("", &headline))
    }

    fn changes(&self) -> String {
        let Self { client, update, .. } = self;
        let removed = update.removed();
        let saved_names = |has_successor: bool| {
            let sessions = removed.iter().filter(|(_, new)| new.is_some() == has_successor);
            all(sessions.map(|(old, _)| self.saved_name(*old)))
        };

        let is_addition = |new: &usize| {
            !update.saved.sessions.is_empty() && !removed.values().any(|it| *it == Some(*new))
        };
        let added = (0..update.added.len()).filter(is_addition);
        let added = all(added.map(|new| &update.added[new].route.name));

        let files = update.files();
        let explained =
            |names: String, rest: String| if names.is_empty() { names } else { names + &rest };
        let ignored = format!(" in {}, which Git ignores", env_file(client));
        let uploaded = format!(" in {client}-uploads. Check them for secrets");
        let rows = [
            ("added", added),
            ("replaced", saved_names(true)),
            ("removed", saved_names(false)),
            ("secrets", explained(names(files.credentials.keys()), ignored)),
            ("uploads", explained(names(files.uploads.keys()), uploaded)),
        ];
        rows.iter().map(|(label, text)| row(label, text)).collect()
    }

    fn coverage(&self) -> String {
        let routes = |routes: &[&Route]| all(routes.iter().map(|route| &route.name));
        let (count, total) = (self.covered.len(), self.covered.len() + self.missing.len());
        let covered = format!(
            "{count} of {}: {}",
            plural(total as u64, "write route"),
            routes(&self.covered)
        );

        let explained =
            |names: String, rest: &str| if names.is_empty() { names } else { names + rest };
        let resets = routes(&Vec::from_iter(self.suite.resets()));
        let rejected = routes(&Vec::from_iter(self.suite.rejected()));

        let untested = self.described.as_ref().map(|described| {
            let reached = self.suite.write_routes().into_iter().chain(self.suite.resets());
            let untested = described.without(&Vec::from_iter(reached));
            explained(all(untested), &format!(", which {} describes", described.source))
        });

        let rows = [
            ("covered", if count > 0 { covered } else { String::new() }),
            ("ignored", routes(&self.ignored)),
            ("left out", explained(resets, ", which empties the database")),
            ("rejected", explained(rejected, ", which never succeeded in your tests")),
            ("no test", untested.unwrap_or_default()),
            ("not saved", names(&self.traffic.visit.live_connections)),
        ];
        rows.iter().map(|(label, text)| row(label, text)).collect()
    }

    /// A paragraph for each write that no session repeats, and each saved session that fails.
    fn problems(&self) -> String {
        let Self { update, .. } = self;
        let mut sentences = Vec::from_iter(self.traffic.visit.omissions.iter().take(3).cloned());

        let (explained, others) = self.missing.split_at(self.missing.len().min(REASONS_MAX));
        let coverage = update.coverage();
        for route in explained {
            let name = &route.name;
            let Some(Failure { effects, subject, difference }) = update.failures.get(route) else {
                sentences.push(format!("No session repeats {name}."));
                continue;
            };

            let lacking = coverage.effects(route).map(|covered| {
                all(effects.difference(covered).filter_map(|it| it.rsplit(' ').next()))
            });
            let way =
                lacking.map(|it| format!(" in the case that changes {it}")).unwrap_or_default();
            let subject = if subject == name { "it" } else { subject };
            sentences.push(format!(
                "No session repeats {name}{way}: {subject} {}.",
                failure(difference)
            ));
        }
        let others = all(others.iter().map(|route| &route.name));
        sentences.extend((!others.is_empty()).then(|| format!("Nor does any repeat {others}.")));

        let removed = update.removed();
        for (position, result) in update.results.iter().enumerate() {
            let is_broken = !result.works() && !removed.contains_key(&position);
            let Some(difference) = result.difference.as_ref().filter(|_| is_broken) else {
                continue;
            };
            sentences.push(format!(
                "The saved session {} doesn't work: its request {} {}. Fix it, or delete it.",
                self.saved_name(position),
                difference.request + 1,
                failure(difference)
            ));
        }

        if !self.missing.is_empty() {
            sentences.push(
                "A session fails if it needs a link from an email, a value that a script computes, or an ID that splitbrain could not trace. Add a session for such a write yourself, or add its route to `ignore` under [races]."
                    .into(),
            );
        }
        sentences.iter().map(|sentence| wrap("  ", sentence)).collect()
    }

    fn saved_name(&self, position: usize) -> &str {
        self.update.saved.sessions[position].name.as_deref().unwrap_or("at the start")
    }
}

fn failure(Difference { expected, actual, error, .. }: &Difference) -> String {
    let error = error.as_ref().map(|error| format!(" ({})", shown(&redacted(error), 100)));
    format!("got {actual} instead of {expected}{}", error.unwrap_or_default())
}

fn all(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let names = BTreeSet::from_iter(names.into_iter().map(|it| shown(&redacted(it.as_ref()), 64)));
    listed(&Vec::from_iter(names))
}
