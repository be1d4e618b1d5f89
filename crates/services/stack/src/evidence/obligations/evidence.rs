//! Collects the evidence in a test's runs, and settles the obligations with it.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::End;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::{CheckId, ProgramId};
use splitbrain_stack_model::recipe::fault::FaultKind;
use splitbrain_stack_run::check::checks_of;
use splitbrain_stack_run::check::requests::Requests;
use splitbrain_stack_run::check::series::{Series, Source};
use splitbrain_stack_run::record::{CallKind, Record, WebhookId};
use splitbrain_stack_run::run::{RunResult, Warning};

use super::{Obligations, Subject};

#[derive(Default)]
pub(crate) struct Evidence {
    met: BTreeSet<Subject>,
    /// The first doubt about each subject.
    doubts: BTreeMap<Subject, String>,
    /// The checks that find effects without a known ID even when there are no faults.
    has_other_effects: BTreeSet<CheckId>,
    /// The kinds of request behind each successful operation.
    operations: BTreeMap<(ProgramId, String), BTreeSet<CallKind>>,
    /// Whether each webhook that was sent has ever been accepted.
    webhooks: BTreeMap<WebhookId, bool>,
    /// The positions in each request list that have been sent.
    sent: BTreeSet<(ProgramId, usize)>,
    pub(crate) requests: Requests,
}

impl Evidence {
    pub(crate) fn add_stubs(&mut self, called: impl IntoIterator<Item = ProgramId>) {
        self.met.extend(called.into_iter().map(Subject::Program));
    }

    pub(crate) fn add_faults(&mut self, fired: impl IntoIterator<Item = FaultKind>) {
        self.met
            .extend(fired.into_iter().flat_map(|kind| [Subject::Fault(kind), Subject::AnyFault]));
    }

    /// An entry under "not tested" for each mail stub that got no message.
    pub(crate) fn unused_mail_stubs(&self, system: &System) -> impl Iterator<Item = String> {
        let stubs = system.stubs().filter(|it| it.1.is_mail).map(|it| &system.hosts[it.0]);
        let unused = stubs.filter(|it| !self.met.contains(&Subject::Program(it.program)));
        unused.map(|it| format!("sending mail: the stub {} got no messages", it.name))
    }

    /// An entry under "not tested" for each webhook that was never sent.
    pub(crate) fn unsent_webhooks(&self, system: &System) -> impl Iterator<Item = String> {
        let all = declared_webhooks(system).into_iter();
        let unsent = all.filter(|(id, _)| !self.webhooks.contains_key(id));
        unsent.map(|(_, name)| format!("{name}: nothing called that route"))
    }

    /// The fault-free run must come first. Returns whether this run raised the first doubt.
    pub(crate) fn add(&mut self, system: &System, result: &RunResult, all: &[Series<'_>]) -> bool {
        let (RunResult { recipe, record, .. }, had_doubts) = (result, !self.doubts.is_empty());
        // The faults hit the old version, so the new one cannot vouch for its requests.
        if recipe.deploy().is_none() {
            self.requests.add(system, record);
        }
        self.add_stubs(record.called_stubs(system));
        for (webhook, was_accepted) in &record.webhooks {
            self.met.insert(Subject::Webhook(system.hosts[webhook.stub].program));
            *self.webhooks.entry(*webhook).or_default() |= was_accepted;
        }
        self.add_clients(system, record, all);
        let machines = system.programs.iter_enumerated().filter(|(_, program)| {
            record.has_begun && program.role == Role::Machine && program.builtin.is_none()
        });
        self.met.extend(machines.map(|it| Subject::Program(it.0)));
        self.met.extend(result.passed_clients.iter().copied().map(Subject::Program));
        self.met.extend(result.decided_checks.iter().copied().map(Subject::Check));
        self.add_faults(result.fired.iter().map(|fault| recipe.fault(*fault).kind));
        let steps = record.deploy.iter().enumerate().filter(|it| it.1.requests > it.1.interrupted);
        self.met.extend(steps.map(|it| Subject::DeployStep(it.0)));
        for (warning, text) in &result.warnings {
            let subject = match *warning {
                Warning::Unattributed(check) if result.fired.is_empty() => {
                    self.has_other_effects.insert(check);
                    continue;
                }
                Warning::Unattributed(check) if !self.has_other_effects.contains(&check) => {
                    Subject::Check(check)
                }
                Warning::KeptFailing(client) | Warning::Hung(client) => Subject::Program(client),
                Warning::Unproven(step) => Subject::DeployStep(step),
                _ => continue,
            };
            self.doubts.entry(subject).or_insert_with(|| text.clone());
        }
        !had_doubts && !self.doubts.is_empty()
    }

    fn add_clients(&mut self, system: &System, record: &Record, all: &[Series<'_>]) {
        for series in all.iter().filter(|it| it.source == Source::ClientRequest && it.is_work()) {
            let Some(client) = series.example.map(|it| Subject::Program(it.kind.from)) else {
                continue;
            };
            let waits = || series.attempts.iter().all(|it| it.outcome.is_none());
            if !self.met.contains(&client)
                && (series.successes().next().is_some()
                    || waits() && series.is_long_poll(system, record))
            {
                self.met.insert(client);
            }
        }
        for (host, list) in record.lists.iter() {
            self.sent.extend(list.sent().map(|position| (system.hosts[*host].program, position)));
        }
        for operation in record.operations.iter().filter(|it| it.end() == End::Ok) {
            let key = (system.hosts[operation.host].program, operation.invocation.f.clone());
            let kind = operation.calls.last().map(|it| record.calls[*it].kind.clone());
            self.operations.entry(key).or_default().extend(kind);
        }
    }

    /// Applies the evidence so far.
    pub(crate) fn settle(&self, obligations: &mut Obligations) {
        self.met.iter().for_each(|subject| obligations.meet(subject));
        for (client, name) in self.operations.keys() {
            obligations.meet(&Subject::Request(*client, name.clone()));
        }
        for (subject, reason) in &self.doubts {
            obligations.doubt(subject.clone(), reason.clone());
        }
    }

    /// Like `settle`, for a single run. Its effects have no fault-free run to be compared with.
    pub(crate) fn settle_alone(mut self, obligations: &mut Obligations) {
        self.doubts.retain(|subject, _| !matches!(subject, Subject::Check(_)));
        self.settle(obligations);
    }

    /// After the last run, doubts the clients whose requests never reached the code under test.
    pub(crate) fn settle_requests(&self, system: &System, obligations: &mut Obligations) {
        for (id, name) in declared_webhooks(system) {
            if self.webhooks.get(&id) == Some(&false) {
                let reason = format!("{name} never got a 2xx response; check its URL and body");
                obligations.doubt(Subject::Webhook(system.hosts[id.stub].program), reason);
            }
        }
        let has_writes = self.requests.iter().any(|(_, request)| request.has_accepted_write());
        for (kind, request) in self.requests.iter() {
            let named = system.programs[kind.from].named_requests().find(|(name, _)| {
                self.operations.get(&(kind.from, name.clone())).is_some_and(|it| it.contains(kind))
            });
            let is_counted = self
                .operations
                .iter()
                .any(|((_, name), kinds)| kinds.contains(kind) && checks_of(system, name) > 0);
            let must_write = !has_writes || named.is_some_and(|(_, id)| !id.is_empty());
            // A test may ask for an error page on purpose.
            let client = &system.programs[kind.from];
            let may_expect_error = client.builtin.is_none()
                && !request.is_write
                && (client.repeats || !request.is_repeated);
            let problem = if request.always_fails() && !may_expect_error {
                "always failed, even without faults"
            } else if client.builtin.is_some() && request.is_write && request.is_always_rejected() {
                "was always rejected. If that is intended, set `expect` on it"
            } else if is_counted || !request.is_redirected() || !request.is_repeated {
                continue;
            } else if named.is_some() && request.is_sent_to_login() {
                "was always redirected to a login page. Make the client log in first"
            } else if named.is_some() && request.is_moved() {
                "was always redirected, and a request list does not follow redirects"
            } else if must_write && request.wrote_nothing() {
                "was always redirected, and never wrote anything"
            } else {
                continue;
            };
            let reason = format!("{} ({}) {problem}", kind.signature, request.results());
            obligations.doubt(Subject::Program(kind.from), reason);
        }
    }

    /// After the last run, doubts the request lists that have always skipped a request.
    pub(crate) fn settle_lists(&self, system: &System, obligations: &mut Obligations) {
        for (id, client) in system.programs.iter_enumerated() {
            let mut requests = client.requests().iter().enumerate();
            let unsent = requests.find(|(position, _)| !self.sent.contains(&(id, *position)));
            let Some((_, request)) = unsent else { continue };

            let mut reason = format!(
                "{} never sent {} {}, because it needs a value from a request that always failed",
                client.name, request.method, request.path
            );
            system.secrets.hide(&mut reason);
            obligations.doubt(Subject::Program(id), reason);
        }
    }
}

/// Each webhook and its description. Several routes may send their webhooks to the same URL.
fn declared_webhooks(system: &System) -> Vec<(WebhookId, String)> {
    let mut all = Vec::new();
    for (host, stub) in system.stubs() {
        for (route, response) in stub.responses.iter().enumerate() {
            if response.webhook.is_some() {
                let name = format!("the webhook of {}'s {}", system.name(host), response.route);
                all.push((WebhookId { stub: host, route }, name));
            }
        }
    }
    all
}
