//! Explains a missed goal by following one affected request to the machine at fault.

use serde::Serialize;
use serde_json::Value;
use splitbrain_core::NodeId;

use super::bottleneck::{self, Cause};
use super::lessons::{self, Lesson};
use super::{playback, verdict};
use crate::bad_day::{BadDay, RECOVERY, START};
use crate::checker::{Outcome, Period};
use crate::design::{
    Cells, Checkout, Invalidation, Placement, Reads, Retries, SecondRegion, State, Tier,
};
use crate::format::{duration, number, percent, period, rounded, tenths_of_percent};
use crate::goals::{self, Goal};
use crate::pricing;
use crate::request::{Error, Request};
use crate::scenario::{Kind, Product, TICKETS};
use crate::service_times::REPLICA_LAG_US;
use crate::setup::Setup;
use crate::simulation::Run;
use crate::topology::OCEAN_LATENCY;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Failure {
    headline: String,
    explanation: String,
    /// The part of the run that the headline and the explanation measure, if they do.
    period: Option<String>,
    pub(super) lessons: Vec<Lesson>,
    pub(super) machine: Option<u16>,
    /// The machines that share the blame.
    also_at_fault: Vec<u16>,
    request: Option<Value>,
}

/// Explains the first goal that the run has missed, or else the first that it couldn't test.
pub(super) fn explain(run: &Run<'_>) -> Option<Failure> {
    let results =
        goals::of(run.setup).into_iter().map(|(goal, _)| (goal, verdict::check(run, goal).0));
    let unmet = results.filter(|(_, met)| *met != Some(true));
    let (goal, _) = unmet.min_by_key(|(_, met)| met.is_none())?;
    Some(explain_goal(run, goal))
}

fn explain_goal(run: &Run<'_>, goal: Goal) -> Failure {
    let Run { setup, analysis, .. } = run;
    let noun = setup.scenario.product.noun();
    let (rule, headline) = match goal {
        Goal::Speed | Goal::Crashes | Goal::Service | Goal::Recovery => {
            return explain_outage(run, goal);
        }
        Goal::FewErrors => return unhidden_errors(run),
        Goal::SellOut => return slow_sale(run),
        Goal::Budget => return over_budget(setup),
        Goal::OwnWrites => (&analysis.own_writes, format!("Alice can't see her own {noun}")),
        Goal::Freshness => (&analysis.freshness, format!("A new {noun} doesn't show up in time")),
        Goal::UniqueTickets => (&analysis.sales, "Two people bought the same ticket".into()),
        Goal::Durability => (&analysis.durability, format!("A confirmed {noun} has disappeared")),
        Goal::SingleWrites if setup.scenario.product == Product::Tickets => {
            (&analysis.single_writes, "Alice is charged twice".into())
        }
        Goal::SingleWrites => (&analysis.single_writes, format!("Alice's {noun} appears twice")),
    };
    let Some(request) = &rule.example else {
        return without_request("Nothing could be checked", format!("No {noun} was saved."));
    };
    let is_late = request.kind == Kind::Delivery && request.version >= request.expected;
    let (cause, outcome) = match goal {
        Goal::UniqueTickets if setup.design.checkout == Checkout::Unlocked => {
            (unlocked_sale(request), Outcome::Wrong)
        }
        Goal::UniqueTickets | Goal::Durability => (lost_writes(run), Outcome::Wrong),
        Goal::SingleWrites => (repeated_write(run, request), Outcome::Wrong),
        _ if request.error.is_none() && !is_late => (stale_read(setup, request), Outcome::Wrong),
        _ => {
            let phase = analysis.phases.iter().rfind(|phase| phase.span.start <= request.sent);
            let outcome = if request.error.is_some() { Outcome::Failed } else { Outcome::Slow };
            (trace(run, request, phase.unwrap_or(&analysis.phases[0])), outcome)
        }
    };
    failure(&headline, cause, Some(playback::request(setup, request, outcome)))
}

fn failure(headline: &str, cause: Cause, request: Option<Value>) -> Failure {
    let Cause { machine, text, lesson } = cause;
    Failure {
        lessons: vec![lesson],
        machine: Some(machine),
        request,
        ..without_request(headline, text)
    }
}

fn without_request(headline: &str, explanation: String) -> Failure {
    Failure {
        headline: headline.into(),
        explanation,
        period: None,
        lessons: vec![lessons::SIZING],
        machine: None,
        also_at_fault: Vec::new(),
        request: None,
    }
}

fn slow_sale(run: &Run<'_>) -> Failure {
    let [sold, all] = [verdict::tickets_sold(run), TICKETS].map(number);
    let text =
        format!("Too few buyers got into checkout, so you only sold {sold} of the {all} tickets.");
    let cause =
        Cause { machine: first(run.setup, Tier::Balancer), text, lesson: lessons::CHECKOUT };
    failure("The sale is too slow", cause, None)
}

fn unhidden_errors(run: &Run<'_>) -> Failure {
    let Run { setup, analysis, .. } = run;
    let total = analysis.sum(|interval| interval.total);
    let failed = analysis.sum(|interval| interval.failed);
    let share = tenths_of_percent((1_000 * failed).div_ceil(total.max(1)));
    let headline = format!("{share} of the day's requests end in an error");

    let failover = START..START + RECOVERY;
    let busiest = verdict::busiest(run, &failover);
    if setup.design.retries == Retries::Always && busiest.with_retries > 100 {
        return failure(&headline, bottleneck::explain(run, &busiest, &failover), None);
    }

    let retries = match setup.design.retries {
        Retries::Budget => "They needed another try, but the retry budget was used up at once.",
        Retries::Always => "Some of them ran out of tries before the failover was over.",
    };
    let text = format!(
        "Until the health checks noticed, requests went to the app servers and databases that had gone dark. {retries}"
    );
    let cause = Cause { machine: first(setup, Tier::App), text, lesson: lessons::BACKFIRE };
    let also_at_fault = run.crashes.iter().map(|(_, machine)| machine.0).collect();
    Failure { also_at_fault, ..failure(&headline, cause, None) }
}

fn over_budget(setup: &Setup) -> Failure {
    let excess = number(pricing::cost(setup) - setup.level.budget);
    let explanation = format!(
        "The design is ${excess} a month over budget. Look for machines that are mostly idle at the end of the run."
    );
    without_request("It works, but you can't afford it", explanation)
}

fn explain_outage(run: &Run<'_>, goal: Goal) -> Failure {
    let phases = &run.analysis.phases;
    let phase = match goal {
        Goal::Service => phases.first(),
        Goal::Recovery => phases.last(),
        _ => verdict::first_bad_phase(run, phases),
    };
    let phase = phase.expect("the goal was missed");
    let example = phase.example.as_ref().filter(|_| !phase.is_healthy());
    let cause = match example {
        Some((request, _)) => trace(run, request, phase),
        None => bottleneck::explain(run, &verdict::busiest(run, &phase.span), &phase.span),
    };
    let mut headline = symptom(run, goal, phase);
    let is_affected =
        example.is_none_or(|(request, _)| request.region == 0 || request.kind.is_write());
    if goal == Goal::Crashes && is_affected {
        headline.extend(related_crash(run, &cause).map(|name| format!(" after {name} crashes")));
    }
    let wait = |request: &Request| {
        request.path().iter().filter(|hop| hop.machine == cause.machine).map(|hop| hop.wait).max()
    };
    let example =
        example.or_else(|| run.analysis.sample.iter().max_by_key(|(request, _)| wait(request)));
    let request = example.map(|(request, outcome)| playback::request(run.setup, request, *outcome));
    Failure { period: Some(period(&phase.span)), ..failure(&headline, cause, request) }
}

fn symptom(run: &Run<'_>, goal: Goal, phase: &Period) -> String {
    let is_down = |period: &Period| 2 * period.on_time() < period.total;
    let stays_down = run.analysis.intervals.last().is_some_and(is_down);
    let mut symptom = match phase.failed {
        _ if goal == Goal::Recovery && stays_down => match run.setup.day {
            Some(BadDay::RetryStorm) => {
                "The network is fine again, but your site stays down".into()
            }
            _ => "The cause has gone, but your site stays down".into(),
        },
        _ if goal == Goal::Recovery => "Your site is slow to recover".into(),
        0 if phase.is_healthy() => "A queue keeps growing".into(),
        0 => format!("{} of requests are too slow", percent(phase.slow, phase.total)),
        failed if failed < phase.slow => {
            format!("{} of requests are slow or fail", percent(failed + phase.slow, phase.total))
        }
        failed => format!("{} of requests fail", percent(failed, phase.total)),
    };
    symptom[..1].make_ascii_uppercase();
    symptom
}

/// A queue takes time to fill, so the latest crash isn't necessarily the one to blame.
fn related_crash(run: &Run<'_>, cause: &Cause) -> Option<String> {
    let tier = |machine: u16| run.setup.machines[usize::from(machine)].tier;
    let blamed = tier(cause.machine);
    let crashed = |wanted| run.crashes.iter().find(|(_, machine)| tier(machine.0) == wanted);
    let is_rebuilding =
        blamed == Tier::Database && [lessons::CACHES, lessons::COLD_CACHE].contains(&cause.lesson);
    let (_, machine) =
        crashed(Tier::Cache).filter(|_| is_rebuilding).or_else(|| crashed(blamed))?;
    Some(run.setup.name(machine.0))
}

/// Finds out why a request failed or was slow.
fn trace(run: &Run<'_>, request: &Request, phase: &Period) -> Cause {
    if let Some(cause) = rejection(run.setup, request).or_else(|| distance(run.setup, request)) {
        return cause;
    }
    let shed_at = request.trouble.as_ref().filter(|trouble| trouble.error == Error::Shed);
    let slowest = request.path().iter().max_by_key(|hop| hop.wait + hop.work);
    let machine = shed_at.map(|trouble| trouble.source).or(slowest.map(|hop| hop.machine));
    let usage = match machine {
        Some(machine) => run.usage(NodeId(machine), &phase.span),
        None => verdict::busiest(run, &phase.span),
    };
    if let Some(hop) = slowest
        && run.setup.machines[usage.machine.index()].tier == Tier::Users
    {
        let delay = duration(hop.work);
        let text =
            format!("The message was saved, but Bob's app didn't ask for it until {delay} later.");
        return Cause { machine: hop.machine, text, lesson: lessons::DELIVERY };
    }
    bottleneck::explain(run, &usage, &phase.span)
}

/// The cause of a slow read that had to cross the ocean.
fn distance(setup: &Setup, request: &Request) -> Option<Cause> {
    let design = &setup.design;
    let region = |machine: u16| setup.machines[usize::from(machine)].region;
    let abroad = request.path().iter().find(|hop| region(hop.machine) != request.region)?;
    let has_waited = request.path().iter().any(|hop| hop.wait > OCEAN_LATENCY);
    let is_overloaded = has_waited && design.regions() > 1;
    if request.kind.target() > 2 * OCEAN_LATENCY || is_overloaded {
        return None;
    }
    let reason = match (design.region, design.reads) {
        (SecondRegion::None, _) => "All your servers are in America",
        (SecondRegion::Replicas, Reads::Primary) if design.replicas > 0 => {
            "Reads still go to the primary in America"
        }
        _ => "Asia has no database, so a cache miss goes to America",
    };
    // The controls for the second region belong to its users.
    let blamed = if design.region == SecondRegion::Replicas { abroad } else { &request.path()[0] };
    let text = format!("{reason}. The round trip alone takes {}.", duration(2 * OCEAN_LATENCY));
    Some(Cause { machine: blamed.machine, text, lesson: lessons::REGIONS })
}

fn rejection(setup: &Setup, request: &Request) -> Option<Cause> {
    let design = &setup.design;
    let (error, source) = match &request.trouble {
        Some(trouble) => (trouble.error, trouble.source),
        None => (request.error?, request.source),
    };
    let app = first(setup, Tier::App);
    let (machine, text, lesson) = match error {
        Error::QueueTimeout | Error::Shed | Error::NoResponse => return None,
        Error::NoServer if design.cells == Cells::On => {
            (app, "One of your cells has no app server left.".into(), lessons::CELLS)
        }
        Error::NoServer => (app, "That was your only app server.".into(), lessons::STATELESS),
        Error::NoWorker if design.workers == 0 => {
            let text = "There are no workers to hold the WebSocket connections.";
            (source, text.into(), lessons::DELIVERY)
        }
        Error::NoWorker => {
            let text = "Your only worker crashed, so nothing is delivered.";
            (first(setup, Tier::Worker), text.into(), lessons::HEADROOM)
        }
        Error::NoDatabase => return Some(no_database(setup)),
        Error::NoReplica => {
            let text = "Your only replica has become the primary, so nothing can confirm a write. Waiting for a replica takes a third machine.";
            (source, text.into(), lessons::SYNC_REPLICATION)
        }
        Error::MissingPhoto if design.state == State::Sticky => {
            let text = "The only copy of this photo was stored on App server 1.";
            (app, text.into(), lessons::STATELESS)
        }
        Error::MissingPhoto => {
            let text = format!(
                "This photo is stored on App server {}, but the request went to {}. Servers that keep their own files can't stand in for one another.",
                request.key % design.servers + 1,
                setup.name(source)
            );
            (source, text, lessons::STATELESS)
        }
        Error::TooManyConnections => {
            let cores = design.cores * design.servers * design.regions();
            let [cores, wanted, limit] =
                [cores, design.processes(), design.connection_limit()].map(number);
            let text = format!(
                "Your {cores} app cores run {wanted} processes, and each one wants its own connection. PostgreSQL only accepts {limit}."
            );
            (source, text, lessons::CONNECTIONS)
        }
    };
    Some(Cause { machine, text, lesson })
}

fn no_database(setup: &Setup) -> Cause {
    let (tier, text, lesson) = match setup.design.database {
        Placement::Colocated => (
            Tier::App,
            "PostgreSQL ran on App server 1, and went down with it.",
            lessons::STATELESS,
        ),
        Placement::Separate => {
            (Tier::Database, "The database has no replica to take over.", lessons::FAILOVER)
        }
    };
    Cause { machine: first(setup, tier), text: text.into(), lesson }
}

fn unlocked_sale(purchase: &Request) -> Cause {
    let text = "Both buyers read the same free ticket before either had saved their order. Nothing locked it while their cards were being authorized.";
    Cause { machine: purchase.source, text: text.into(), lesson: lessons::LOST_UPDATE }
}

fn lost_writes(run: &Run<'_>) -> Cause {
    let Run { setup, analysis, .. } = run;
    if setup.design.replicas == 0 {
        return no_database(setup);
    }
    let lost = rounded(analysis.durability.broken * setup.scale());
    let consequence = match setup.scenario.product {
        Product::Tickets => "sales, and sold those tickets again".into(),
        product => format!(
            "{}s, although their authors had been told that they were saved",
            product.noun()
        ),
    };
    let text = format!(
        "The replica that took over was {} behind. It had never heard of about {lost} {consequence}.",
        duration(REPLICA_LAG_US)
    );
    Cause { machine: first(setup, Tier::Database), text, lesson: lessons::SYNC_REPLICATION }
}

fn repeated_write(run: &Run<'_>, write: &Request) -> Cause {
    let repeated = rounded(run.analysis.single_writes.broken * run.setup.scale());
    let text = format!(
        "Her first attempt was saved, but its response never arrived. The app took her retry for a new request. The same happened about {repeated} times."
    );
    let is_app = |machine: &u16| run.setup.machines[usize::from(*machine)].tier == Tier::App;
    let app = write.path().iter().map(|hop| hop.machine).find(is_app);
    let machine = app.unwrap_or_else(|| first(run.setup, Tier::App));
    Cause { machine, text, lesson: lessons::IDEMPOTENCY }
}

fn stale_read(setup: &Setup, request: &Request) -> Cause {
    let Setup { design, machines, .. } = setup;
    let name = setup.name(request.source);
    let source = machines[usize::from(request.source)];
    if source.tier != Tier::Cache {
        let text = format!(
            "The write went to the primary, but this read went to {name}, a replica that hadn't replayed it yet."
        );
        return Cause { machine: request.source, text, lesson: lessons::REPLICA_LAG };
    }
    let has_local_database = source.region == 0
        || machines
            .iter()
            .any(|other| (other.tier, other.region) == (Tier::Database, source.region));
    let reason = match design.invalidation {
        Invalidation::Expiry => "Nothing deletes it before it expires.",
        Invalidation::Write if design.regions() > 1 => {
            "The app only deletes it in the author's region, and doesn't wait for any replicas."
        }
        _ if !has_local_database => {
            "Asia has no replicas, so nothing tells its cache about writes made in America."
        }
        _ if design.reads == Reads::Primary => {
            "The app deleted it, but a reader who had queried the database just before the write put it back."
        }
        _ => {
            "The app deleted it, but another reader then fetched it from a lagging replica and put it back."
        }
    };
    let text = format!("{name} returned the old value. {reason}");
    let has_replica_reads = design.reads != Reads::Primary || design.regions() > 1;
    let is_due_to_replicas = has_replica_reads && design.invalidation != Invalidation::Expiry;
    let lesson =
        if is_due_to_replicas { lessons::CACHE_BEHIND_REPLICA } else { lessons::STALE_CACHE };
    Cause { machine: request.source, text, lesson }
}

/// The first machine of a tier, or else the users.
fn first(setup: &Setup, tier: Tier) -> u16 {
    let machine = setup.machines.iter().find(|machine| machine.tier == tier);
    machine.map_or(0, |machine| machine.id.0)
}
