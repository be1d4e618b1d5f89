//! Collects the clients' steps, and sends them for two users in turn to see what each one does.

mod blind_spots;
mod describe;
mod offers;
mod programs;

use std::time::{Duration, Instant};

pub(super) use blind_spots::note_unshared_files;
use blind_spots::{note_gaps, widen_comparison};
use describe::{describe, describe_resources};
use offers::Offer;
use splitbrain_stack_model::config::{Builtin, Request, Role};
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::recipe::pair::Suspect;

use super::activity::{BRIEF, service_calls};
use super::driver::{Driver, User};
use crate::races::bookkeeping;
use crate::races::step::{Session, Step};
use crate::races::trial::A;
use crate::run::monitor::{SlowRequest, TrialNews};
use crate::run::phases::final_checks;
use crate::run::phases::startup::bring_up_all;
use crate::run::result::Halt;

/// A webhook may cause further ones without end.
const WEBHOOKS_MAX: usize = 8;
/// A request that takes less real time is not worth a warning, even if the others are faster.
const SLOW_MIN: Duration = Duration::from_millis(250);

/// Starts the system, and collects the steps.
pub(super) fn start(driver: &mut Driver<'_, '_>) -> Result<(), Halt> {
    bring_up_all(driver.run)?;
    driver.switch_hooks(false);
    let (system, record) = (driver.run.system, &mut driver.run.world.record);
    (record.begin, record.has_begun) = (record.now, true);
    driver.run.advance(system.settle)?;
    // The trials send their requests from the clients' hosts.
    system.hosts_in(Role::Client).for_each(|it| driver.run.world.hosts[it].is_running = true);
    final_checks::read_initial_rows(driver.run)?;
    driver.open_database()?;
    let initial = driver.database.snapshot(driver.run, false)?;
    driver.run.world.report_file_operations();
    driver.activity.learn(driver.run)?;
    driver.database.snapshot(driver.run, false)?;
    driver.database.find_ticking_columns(&initial);

    let clients = system.programs.iter_enumerated().filter(|it| it.1.role == Role::Client);
    for (client, program) in clients {
        match &program.builtin {
            Some(Builtin::Client(list)) => add_steps(driver, client, list.sessions()),
            _ => {
                let sessions = programs::record_sessions(driver, client)?;
                add_steps(driver, client, sessions.iter().map(Vec::as_slice));
            }
        }
    }
    driver.run.webhooks.kept = Some(Vec::new());
    Ok(())
}

fn add_steps<'a>(
    driver: &mut Driver<'_, '_>,
    client: ProgramId,
    sessions: impl Iterator<Item = &'a [Request]>,
) {
    for (number, requests) in sessions.enumerate() {
        let session = Session { client, number };
        let steps =
            requests.iter().cloned().map(|request| Step { session, request, ..Step::default() });
        driver.steps.extend(steps);
    }
}

pub(super) fn send_all(driver: &mut Driver<'_, '_>) -> Result<(), Halt> {
    let mut times = Vec::new();
    for pass in 0..2 {
        times = send_lists(driver, pass, usize::MAX)?;
    }
    widen_comparison(driver)?;
    note_gaps(driver);
    note_slow_request(driver, &times);
    Ok(())
}

/// Sends only the steps that a suspect needs, and only once. Returns `false`, and forgets what it
/// has learned, if those are not known or have changed.
pub(super) fn send_needed(driver: &mut Driver<'_, '_>, suspect: &Suspect) -> Result<bool, Halt> {
    let Some(count) = suspect.steps_needed else { return Ok(false) };
    send_lists(driver, 0, count)?;
    let names = suspect.pair.steps.map(|position| Some(&driver.steps.get(position)?.name));
    if names == suspect.requests.each_ref().map(Some) {
        return widen_comparison(driver).map(|()| true);
    }
    let requests = driver.steps.drain(..).filter(|step| step.webhook.is_none());
    let steps =
        requests.map(|Step { session, request, .. }| Step { session, request, ..Step::default() });
    driver.steps = steps.collect();
    Ok(false)
}

/// Sends the first `count` steps, with a new user for each session. Returns the real time of each.
/// In the first pass, each webhook becomes a step after the one that caused it.
fn send_lists(
    driver: &mut Driver<'_, '_>,
    pass: usize,
    count: usize,
) -> Result<Vec<(usize, Duration)>, Halt> {
    let mut times = Vec::new();
    for session in driver.sessions() {
        let (mut user, mut position) = (driver.new_user(session, A), 0);
        let offers = &mut Vec::new();
        while position < driver.steps.len().min(count) {
            let known = user.webhooks.len();
            if driver.steps[position].session == session {
                times.push((position, send_step(driver, &mut user, offers, position, pass)?));
            }
            position += 1;
            let new = (known..user.webhooks.len().min(WEBHOOKS_MAX)).filter(|_| pass == 0);
            let steps = new.map(|it| Step { session, webhook: Some(it), ..Step::default() });
            driver.steps.splice(position..position, steps);
        }
    }

    let unused = driver.database.set_bookkeeping_aside(driver.run.system, &driver.steps);
    let files = &driver.database.files;
    bookkeeping::forget(&mut driver.steps, &unused, |fact| files.is_set_aside(fact));
    Ok(times)
}

/// Returns how much real time the request took. That must never affect a run.
fn send_step(
    driver: &mut Driver<'_, '_>,
    user: &mut User,
    offers: &mut Vec<Offer>,
    position: usize,
    pass: usize,
) -> Result<Duration, Halt> {
    let request = driver.steps[position].request.clone();
    driver.pause(request.pause)?;
    let before = driver.database.snapshot(driver.run, false)?;
    let Some(connection) = driver.start(user, position, &request) else {
        return Ok(Duration::ZERO);
    };
    let earlier = user.clone();
    let sent = Instant::now();
    let (reply, response) = driver.finish(user, position, connection)?;
    let time = sent.elapsed();
    let Some(id) = reply.call else { return Ok(time) };
    let may_write = driver.run.world.record.calls[id].may_write()
        || service_calls(driver.run, id.0).any(|it| it.1.may_write());
    let longest = driver.run.system.settle.max(driver.activity.longest_period());
    driver.activity.settle(driver.run, if may_write { longest } else { BRIEF })?;
    driver.collect_webhooks(user);
    let facts = driver.facts(&before, id.0, true)?;
    let step = &mut driver.steps[position];
    step.footprint.written.extend(driver.database.uncompared_changes(&before));
    let content = std::mem::replace(&mut step.content, reply.content.clone());
    step.has_varied = pass > 0 && content != step.content;
    step.has_cookie_header |= response.header("set-cookie").is_some();
    (step.facts[pass], step.has_succeeded) = (facts, step.has_succeeded || reply.is_success());
    step.is_optional = (pass == 0 || step.is_optional) && !may_write && user.knows_only(&earlier);
    step.sets_cookie |= user.has_new_cookie(&earlier);
    describe(driver, position, pass, id, &response);
    describe_resources(driver, position, id);
    driver.database.files.note_step(&before.files, &driver.steps[position], &driver.ids);
    if pass > 0 {
        offers::follow(driver, user, offers, (position, id), &response)?;
    }
    Ok(time)
}

fn note_slow_request(driver: &Driver<'_, '_>, times: &[(usize, Duration)]) {
    let Some(&(position, time)) = times.iter().max_by_key(|(_, time)| *time) else { return };
    let total: Duration = times.iter().map(|(_, time)| *time).sum();
    if time < SLOW_MIN || time * 2 < total {
        return;
    }
    let step = &driver.steps[position];
    let mut name = step.name.clone();
    driver.run.world.record.secrets.hide(&mut name);
    let request = SlowRequest { name, time, total };
    (driver.run.environment.on_trials)(TrialNews::Slow(request));
}
