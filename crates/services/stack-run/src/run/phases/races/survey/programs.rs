//! Records a client program, and reduces its requests to sessions that the trials can repeat.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::AtomicBool;

use splitbrain_core::DiskLoss;
use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_lists::suite::{Coverage, Kinds, Progress, Selection, Suite};
use splitbrain_stack_lists::translate::Hints;
use splitbrain_stack_model::collect::map_of;
use splitbrain_stack_model::config::dotenv::Variables;
use splitbrain_stack_model::config::{Program, Request};
use splitbrain_stack_model::ids::{CallId, HostId, ProgramId, Side};
use splitbrain_stack_model::messages::http::{Message, Reader, Route};
use splitbrain_stack_model::time::SECOND;

use crate::record::Call;
use crate::run::coordinator::Run;
use crate::run::phases::interactive::{LiveSystem, note_effects};
use crate::run::phases::races::driver::Driver;
use crate::run::phases::replay::recorded_values;
use crate::run::result::Halt;

/// A program that hasn't exited is taken for a loop once it has sent this many requests without a
/// new kind among them. A repeated one is meant to exit, so it gets many more.
const LOOP_REQUESTS: usize = 300;
const SUITE_REQUESTS: usize = 10_000;
/// Any further kinds are probably made by IDs that look like words, and would never end.
const KINDS_MAX: usize = 500;
/// A program that is silent for this long has hung.
const SILENCE_MAX: u64 = 120 * SECOND;
const POLL_INTERVAL: u64 = SECOND / 10;

/// Leaves the data as it was.
pub(super) fn record_sessions(
    driver: &mut Driver<'_, '_>,
    client: ProgramId,
) -> Result<Vec<Vec<Request>>, Halt> {
    let system = driver.run.system;
    let (host, name) = (system.programs[client].hosts[0], &system.programs[client].name);

    driver.run.world.transcript = Some(Vec::new());
    run_to_end(driver, host)?;
    let exchanges = exchanges(driver.run, host);
    restore(driver)?;

    // The replays notice a cancellation soon enough.
    let (load, stop) = (&|position: usize| exchanges[position].clone(), &AtomicBool::new(false));
    let suite = Suite::new(exchanges.len(), load, stop).map_err(|_| Halt::Cancelled)?;
    let mut selection = Selection::new(
        &suite,
        system,
        Kinds::WritesAndReads,
        Coverage::default(),
        Hints::default(),
    );

    let mut passes = 0;
    loop {
        let mut live = LiveSystem { run: driver.run, passes };
        let progress = selection.try_next(&mut |draft, it| live.replay(host, draft, it))?;
        passes = live.passes;

        match progress {
            Progress::Continue => {}
            Progress::NeedsFreshData => restore(driver)?,
            Progress::Done => break,
        }
    }
    restore(driver)?;

    let (mut sessions, mut variables) = (Vec::new(), Variables::new());
    for draft in selection.sessions.iter().map(|session| &session.translation.draft) {
        let mut list =
            draft.to_list(system, name).map_err(|why| Halt::error(format!("{why:#}")))?;

        // Nothing says that the program's real users retry.
        list.requests.iter_mut().for_each(|request| request.retries = 0);
        variables.extend(draft.credentials.clone());
        sessions.push(list.requests);
    }
    driver.recorded_values.insert(client, recorded_values(system, &variables));
    Ok(sessions)
}

/// Runs one instance until it exits, or turns out to be a loop.
fn run_to_end(driver: &mut Driver<'_, '_>, host: HostId) -> Result<(), Halt> {
    let run = &mut *driver.run;
    let program = run.system.program(host);
    run.clients.observe_only(host);
    run.world.start(host);

    let begin = run.world.now();
    let (mut kinds, mut seen) = (BTreeSet::new(), 0);
    let (mut last_call, mut last_news) = (begin, (0, begin));
    while !run.until(POLL_INTERVAL, |run| !run.world.hosts[host].is_running)? {
        let now = run.world.now();
        for call in &run.world.calls.made_by(host)[seen..] {
            (seen, last_call) = (seen + 1, now);
            if kinds.len() < KINDS_MAX && kinds.insert(run.world.record.calls[*call].kind.clone()) {
                last_news = (seen, now);
            }
        }

        // A client that prints its operations is written to loop, and an ordinary run shows it all.
        let (requests, time) = (seen - last_news.0, now - last_news.1);
        if !program.repeats && seen > 0 && time >= run.system.time && prints_operations(run, host) {
            break;
        }

        let is_loop = match program.repeats {
            true => requests >= SUITE_REQUESTS,
            false => requests >= LOOP_REQUESTS || time >= SILENCE_MAX,
        };
        if is_loop || now - last_call >= SILENCE_MAX {
            driver.totals.not_tested.extend((seen > 0).then(|| describe_loop(program, seen)));
            break;
        }
    }

    if run.world.hosts[host].is_running {
        run.world.kill(host, DiskLoss::KeepAll);
    }
    run.world.hosts[host].is_running = true;
    Ok(())
}

/// The operations that a check takes from requests are named after their routes.
fn prints_operations(run: &Run<'_>, host: HostId) -> bool {
    let mut operations = run.world.record.operations.iter().filter(|it| it.host == host);
    operations.any(|operation| Route::parse(&operation.invocation.f).is_err())
}

fn describe_loop(program: &Program, requests: usize) -> String {
    let advice = if program.repeats { "" } else { ". If it is a test suite, set repeat = true" };
    format!(
        "races of any new request that {} sends after its first {requests}: it did not exit{advice}",
        program.name
    )
}

/// Takes the transcript, and returns the client's requests to the services.
fn exchanges(run: &mut Run<'_>, host: HostId) -> Vec<Exchange> {
    let mut streams = BTreeMap::<_, Vec<u8>>::new();
    for (endpoint, bytes) in run.world.transcript.take().unwrap_or_default() {
        streams.entry(endpoint).or_default().extend(bytes);
    }
    let mut messages = map_of(streams.into_iter().map(|(it, bytes)| (it, messages(it.1, &bytes))));

    let (system, record) = (run.system, &run.world.record);
    let mut caused = BTreeMap::<CallId, Vec<&Call>>::new();
    for (id, call) in record.calls.iter_enumerated().filter(|(_, call)| call.parent.is_some()) {
        caused.entry(record.root(id)).or_default().push(call);
    }

    let is_request =
        |call: &Call| call.from == host && call.is_http1() && system.program(call.to).is_service();
    let requests = record.calls.iter_enumerated().filter(|(_, call)| is_request(call));
    let exchanges = requests.filter_map(|(id, call)| {
        let [request, response] =
            Side::BOTH.map(|side| messages.get_mut(&(call.connection, side))?.pop_front());
        let (request, response) = (request?, response?);

        let machine = system.program(call.to).name.clone();
        let origin = format!("http://{}", request.header("host").unwrap_or(&machine));
        let mut exchange =
            Exchange { machine, origin, request, response, sent: call.sent, ..Exchange::default() };
        note_effects(&run.world, caused.remove(&id).into_iter().flatten(), &mut exchange);
        Some(exchange)
    });
    exchanges.filter(|exchange| !exchange.is_asset()).collect()
}

fn messages(side: Side, bytes: &[u8]) -> VecDeque<Message> {
    let mut reader =
        if side == Side::Caller { Reader::default() } else { Reader::for_response("GET") };

    // One connection may carry more than the limit for a single message.
    let mut messages = VecDeque::new();
    for chunk in bytes.chunks(64 << 10) {
        reader.push(chunk);
        messages.extend(std::iter::from_fn(|| reader.next().ok()?));
    }

    reader.close();
    messages.extend(reader.next().ok().flatten());
    messages
}

fn restore(driver: &mut Driver<'_, '_>) -> Result<(), Halt> {
    let quiet = driver.run.system.settle.max(driver.activity.longest_period());
    driver.activity.settle(driver.run, quiet)?;
    driver.database.snapshot(driver.run, true)?;
    driver.restore()
}
