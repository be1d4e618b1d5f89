//! Finds the starts from which only one of a pair's two requests should succeed.

use splitbrain_stack_model::recipe::pair::{Limit, Pair, PairKind, Start};

use super::driver::Driver;
use super::trial::{REPEATS_MAX, TrialRun};
use crate::races::facts::{Fact, FactKind};
use crate::races::gaps::Gap;
use crate::races::limits::{self, Room};
use crate::races::plan;
use crate::races::trial::{A, B, Schedule, Trial};
use crate::record::footprint::Footprint;
use crate::run::result::Halt;

/// What a serial trial says about the limits that its request may check.
struct Clues {
    has_reads: bool,
    counts_rows: bool,
    /// Whether it adds a row to a table that it has read.
    checks_its_table: bool,
    has_rows: bool,
    uses_sqlite: bool,
}

impl Clues {
    fn of(driver: &Driver<'_, '_>, serial: &Trial) -> Self {
        let calls =
            Vec::from_iter(serial.calls.iter().map(|(id, _)| &driver.run.world.record.calls[*id]));
        let reads = Vec::from_iter(calls.iter().copied().filter(|call| !call.may_write()));
        let tables = Footprint::of(reads.iter().copied()).touched;
        // SQLite's reads cannot be seen.
        let uses_sqlite = calls.iter().any(|call| call.is_sqlite_commit());
        let mut inserts = serial.facts.iter().filter(|fact| fact.subject.0 == FactKind::Inserted);
        Self {
            has_reads: uses_sqlite || !reads.is_empty(),
            counts_rows: reads.iter().any(|call| call.text.to_lowercase().contains("count(")),
            checks_its_table: inserts.any(|fact| uses_sqlite || tables.contains(&fact.subject.1)),
            has_rows: serial.facts.iter().any(Fact::is_row),
            uses_sqlite,
        }
    }
}

/// `serial` is a trial of the pair in which both requests have succeeded.
pub(super) fn starts(
    driver: &mut Driver<'_, '_>,
    pair: &Pair,
    serial: &Trial,
) -> Result<Vec<Start>, Halt> {
    let step = &driver.steps[pair.steps[A]];
    let name = step.name.clone();
    let counters = plan::counters(&driver.database.tables, step, &serial.facts);
    let is_page_view = step.request.method == "GET" && step.webhook.is_none();
    let is_single = step.request.is_once || is_page_view;
    let clues = Clues::of(driver, serial);
    let has_counters = !counters.is_empty();
    let last_ones = Vec::from_iter(counters.into_iter().map(Start::LastOne));
    if has_counters && (!clues.uses_sqlite || has_effect(driver, pair, serial, &last_ones)?) {
        driver.totals.gaps.note(Gap::Limit, &name, true);
        return Ok(last_ones);
    }
    if is_single {
        return Ok(last_ones);
    }

    let may_count = clues.checks_its_table || !clues.has_rows;
    let mut places = limits::places(&driver.steps, &driver.database.tables, pair);
    places.retain(|_| may_count);
    let mut starts = last_ones;
    let mut is_reached = false;
    for place in &places {
        if let Some((value, room)) = limits::search(|value| {
            probe(driver, pair, serial, Start::Lowered(Limit { place: place.clone(), value }))
        })? {
            is_reached |= room == Room::One;
            starts.push(Start::Lowered(Limit { place: place.clone(), value }));
        }
    }

    let may_fill = match pair.kind {
        PairKind::SameObject | PairKind::SharedObject(_) => clues.checks_its_table,
        // If all users share a small limit, earlier trials have already reached it.
        PairKind::Users => pair.start == Start::Initial && clues.checks_its_table,
        _ => !pair.kind.has_two_users() && clues.has_reads,
    };
    if may_fill && !is_reached {
        let accepted = TrialRun::new(driver, pair)?.repeat(REPEATS_MAX)?.filter(|count| *count > 1);
        let repeated =
            if pair.start.restores() { Start::RepeatedFromSetup } else { Start::Repeated };
        is_reached = accepted.is_some();
        starts.extend(accepted.map(|count| repeated(count - 1)));
    }
    if is_reached
        || has_counters
        || clues.counts_rows && clues.checks_its_table
        || !places.is_empty()
    {
        driver.totals.gaps.note(Gap::Limit, &name, is_reached);
    }
    Ok(starts)
}

/// Changing a SQLite database takes a restart, at which a service may compute its counters anew.
fn has_effect(
    driver: &mut Driver<'_, '_>,
    pair: &Pair,
    serial: &Trial,
    starts: &[Start],
) -> Result<bool, Halt> {
    for start in starts {
        if probe(driver, pair, serial, start.clone())? != Room::More {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Sends both requests in a row, from this start.
fn probe(
    driver: &mut Driver<'_, '_>,
    pair: &Pair,
    serial: &Trial,
    start: Start,
) -> Result<Room, Halt> {
    let pair = Pair { start, ..pair.clone() };
    let trial = TrialRun::prepare(driver, &pair, false)?.run(&Schedule::Serial(A))?.trial;
    let is_accepted = |side: usize| {
        let shape = trial.replies[side].as_ref().map(|reply| &reply.shape);
        serial.replies.iter().flatten().any(|usual| Some(&usual.shape) == shape)
    };
    Ok(match (is_accepted(A), is_accepted(B)) {
        (false, _) => Room::None,
        (true, false) => Room::One,
        (true, true) => Room::More,
    })
}
