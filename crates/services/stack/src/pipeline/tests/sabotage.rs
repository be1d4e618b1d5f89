//! Combines the features of `system.toml` at random, and sabotages each part in turn.
//!
//! To add a feature, list it in `FEATURES`, and give its program a behavior in `Programs`.

mod after_faults;
mod request_lists;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::Rng;
use splitbrain_stack_model::ids::{ConnectionId, HostId};

use super::*;

const BASE: &str = "
    machines.db = { run = 'x', survives = [] }
    machines.app = { run = 'x {db}', copies = 2 }
    clients.list.requests = [{ name = 'order', post = '{app}/orders/{number}' }]
    test = { time = '600ms', recovery = '4s', settle = '100ms', longest-fault = '200ms' }
";
/// The part that can be sabotaged, and the lines that declare it.
const FEATURES: [(&str, &str); 10] = [
    ("script", "clients.script = 'x {app}'"),
    ("suite", "clients.suite = { run = 'x {app}', repeat = true }"),
    ("refund", "clients.b.requests = [{ get = '{app}/' }, { name = 'r', post = '{app}/refund' }]"),
    ("mail", "stubs.mail = { survives = [], 'POST /mail'.webhook.post = '{app}/sent' }"),
    (
        "hook",
        "stubs.bank = { survives = [], 'POST /a'.webhook.post = '{app}/hook?a', 'POST /b'.webhook.post = '{app}/hook?b' }",
    ),
    ("check-rows", "checks.rows = { run = 'x {db}', during = true }"),
    ("check-once", "checks.once = { at-least-once = 'order', run = 'x' }"),
    ("migrate-v2", "deploy.v2.migrate = 'x'"),
    ("new app", "deploy.v2.rollout.app.env.NEW = '1'"),
    ("new worker", "machines.worker = 'x {db}'\ndeploy.v2.rollout.worker.env.NEW = '1'"),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Sabotage {
    NeverStarts,
    Hangs,
    AlwaysFails,
    IsNeverCalled,
    DiesLate,
}
use Sabotage::{AlwaysFails, DiesLate, Hangs, IsNeverCalled, NeverStarts};

/// A request or a stub has no process, and splitbrain itself calls the checks and migrations.
fn sabotages(part: &str) -> &'static [Sabotage] {
    match part {
        "mail" | "hook" => &[Hangs, AlwaysFails, IsNeverCalled],
        "refund" => &[Hangs, AlwaysFails, IsNeverCalled, DiesLate],
        // These two may take minutes, so their hangs are tested below, with less traffic.
        "suite" => &[NeverStarts, AlwaysFails, IsNeverCalled, DiesLate],
        "migrate-v2" => &[NeverStarts, AlwaysFails, DiesLate],
        "check-rows" | "check-once" => &[NeverStarts, Hangs, AlwaysFails, DiesLate],
        _ => &[NeverStarts, Hangs, AlwaysFails, IsNeverCalled, DiesLate],
    }
}

#[derive(Default)]
struct Programs {
    victim: Option<(&'static str, Sabotage)>,
    stubs: BTreeSet<String>,
    new: BTreeSet<HostId>,
    started: BTreeMap<HostId, u64>,
    orders: Vec<String>,
}

impl Programs {
    fn sabotage(&self, part: &str) -> Option<Sabotage> {
        self.victim.filter(|it| it.0 == part).map(|it| it.1)
    }

    fn handle(&mut self, io: &mut Io<'_>, name: &str, input: Input) {
        if matches!(input, Input::Start) {
            self.new.extend(io.variables.contains_key("NEW").then_some(io.host));
            self.started.insert(io.host, io.now);
        }
        let is_new = self.new.contains(&io.host);
        let part = if is_new { format!("new {name}") } else { name.into() };
        let (sabotage, is_looping) = (self.sabotage(&part), matches!(name, "script" | "worker"));
        let lifetime = if is_new { 3 * SECOND } else { 500 * MS };
        match (sabotage, name, input) {
            (Some(NeverStarts), _, Input::Start) => io.exit(1),
            (Some(Hangs), ..) => {}
            (Some(DiesLate), _, Input::Timer) if io.now >= self.started[&io.host] + lifetime => {
                io.exit(1);
            }
            (Some(DiesLate), _, Input::Start) if !is_looping => io.set_timer(lifetime),
            (Some(IsNeverCalled), "script" | "suite" | "worker", _) => io.exit(0),
            (Some(AlwaysFails), "script" | "suite", Input::Start | Input::Timer) => {
                io.request("app", "POST /typo");
            }
            (Some(AlwaysFails), "worker", Input::Start | Input::Timer) => {
                io.request("db", "POST /typo");
            }
            (_, "script" | "suite", Input::Start | Input::Timer) => {
                io.request("app", "POST /visit");
            }
            (_, "worker", Input::Start | Input::Timer) => io.request("db", "POST /jobs"),
            (_, "script" | "worker", Input::Response(_)) => io.set_timer(100 * MS),
            (_, "suite" | "check-rows", Input::Response(status)) => {
                io.exit((status != Some(200)).into());
            }
            (_, _, Input::Request(connection, request)) if request.ends_with("typo") => {
                io.respond(connection, 404);
            }
            (_, "db", Input::Request(connection, _)) => io.respond(connection, 200),
            (_, "app", Input::Request(connection, request)) => {
                self.serve(io, connection, &request, sabotage);
            }
            (_, "db" | "app", _) => {}
            (Some(AlwaysFails), ..) => io.exit(1),
            (_, "check-rows", _) => io.request("db", "GET /rows"),
            _ => {
                self.orders.iter().for_each(|id| io.print(id));
                io.exit(0);
            }
        }
    }

    fn serve(
        &mut self,
        io: &mut Io<'_>,
        connection: ConnectionId,
        request: &str,
        own: Option<Sabotage>,
    ) {
        let refund = self.sabotage("refund").filter(|_| request == "POST /refund");
        let webhook = self.sabotage("mail").filter(|_| request == "POST /sent");
        // The other webhook to the same URL keeps working.
        let second_webhook = self.sabotage("hook").filter(|_| request == "POST /hook?b");
        match refund.or(webhook).or(second_webhook).or(own) {
            Some(Hangs) => return,
            Some(AlwaysFails) => return io.respond(connection, 503),
            Some(IsNeverCalled) => return io.respond(connection, 308),
            Some(DiesLate) if refund.is_some() && io.now > 500 * MS => {
                return io.respond(connection, 500);
            }
            _ => io.respond(connection, 200),
        }
        let Some(id) = request.strip_prefix("POST /orders/") else { return };
        self.orders.push(id.into());
        io.request("db", "POST /rows");
        if self.stubs.contains("bank") {
            io.request("bank", "POST /a");
            io.request("bank", "POST /b");
        }
        match self.sabotage("mail") {
            None | Some(Hangs) if self.stubs.contains("mail") => io.request("mail", "POST /mail"),
            Some(AlwaysFails) => io.request("mail", "POST /typo"),
            _ => {}
        }
    }
}

/// Returns whether the test passes, and its report.
fn passes(system: &System, victim: Option<(&'static str, Sabotage)>) -> (bool, String) {
    let script = || -> Script {
        let stubs = system.stubs().map(|(host, _)| system.name(host).into()).collect();
        let mut programs = Programs { victim, stubs, ..Programs::default() };
        Box::new(move |io, name, input| programs.handle(io, name, input))
    };
    let pipeline = Pipeline {
        system,
        options: &Options { shrink: 0, short_runs: true, ..options(0..3) },
        execute: &|recipe, mode, _| execute_in(mode, system, script(), recipe),
        clock: &|| Clock::Running,
        progress: &|_| {},
    };
    match pipeline.test(Vec::new(), &SetupResult::default()) {
        Ok(verdict) => (verdict.validity() == Validity::Valid, Screen::plain(&verdict).text()),
        Err(_) => (false, "the test stopped with an error".into()),
    }
}

#[test]
fn only_a_system_without_sabotage_passes() {
    let seeds = if std::env::var_os("SLOW").is_some() { 6 } else { 1 };
    for seed in 0..seeds {
        // The two halves contain every feature between them.
        let rng = &mut Rng::new(seed);
        let halves: (Vec<_>, Vec<_>) = FEATURES.into_iter().partition(|_| rng.below(2) == 0);
        for features in <[_; 2]>::from(halves) {
            let file = BASE.to_owned() + &Vec::from_iter(features.iter().map(|it| it.1)).join("\n");
            let system = parse(&file).unwrap();
            let (has_passed, report) = passes(&system, None);
            assert!(has_passed, "seed {seed}: {file}\n{report}");
            for part in features.iter().map(|it| it.0).chain(["app"]) {
                for &sabotage in sabotages(part) {
                    let (has_passed, report) = passes(&system, Some((part, sabotage)));
                    assert!(!has_passed, "seed {seed}, {part} {sabotage:?}: {file}\n{report}");
                }
            }
        }
    }
}

#[test]
fn a_migration_or_suite_that_hangs_does_not_pass() {
    for (part, expected) in [("migrate-v2", "did not finish within"), ("suite", "never exited")] {
        let file = BASE.replace("name = 'order'", "once = true") + BTreeMap::from(FEATURES)[part];
        let (has_passed, report) = passes(&parse(&file).unwrap(), Some((part, Hangs)));
        assert!(!has_passed && report.contains(expected), "{report}");
    }
}
