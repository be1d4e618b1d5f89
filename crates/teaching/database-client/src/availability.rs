//! Checks that the database keeps accepting writes. Linearizability alone would allow it to stop.

use std::collections::BTreeSet;

use crate::Result;
use crate::history::Completed;
use crate::visitor::LOAD_WRITES;

/// The briefs allow five seconds. The last write may have ended a little before the fault began.
const OUTAGE_MAX_MS: u64 = 5_500;
/// The time that the clients of a load test get for their writes.
const LOAD_MAX_MS: u64 = 12_000;
/// A cluster has faults during its load, but must store more than the disk limit.
const CLUSTER_WRITES_MIN: usize = 130;

/// Fails if every server was still failing long after the last successful write.
///
/// A client that has stopped early, or that never found the leader, cannot cause that.
pub(crate) fn check(history: &[Completed], servers: usize) -> Result {
    let begin = history.iter().map(|it| it.sent_ms).min().ok_or("the clients sent nothing")?;
    let end = history.iter().map(|it| it.ended_ms).max().unwrap_or(begin);

    let writes = history.iter().filter(|it| it.is_ok && it.is_write).map(|it| it.ended_ms);
    let times = Vec::from_iter(BTreeSet::from_iter(writes.chain([begin, end])));

    for (&last, &next) in times.iter().zip(&times[1..]) {
        let is_overdue = |it: &&Completed| (last + OUTAGE_MAX_MS..next).contains(&it.sent_ms);
        let failed = history.iter().filter(is_overdue).filter(|it| !it.is_ok);

        if BTreeSet::from_iter(failed.map(|it| it.server)).len() == servers {
            let (from, length) = (seconds(last - begin), seconds(next - last));
            let message = format!("no write succeeded for {length}, starting at {from}");
            return Err(format!("{message}; the limit is 5s").into());
        }
    }

    Ok(())
}

/// Fails if the load took too long, because the limits would then not have been tested.
pub(crate) fn check_throughput(history: &[Completed], servers: usize) -> Result {
    let begin = history.iter().map(|it| it.sent_ms).min().ok_or("the clients sent nothing")?;
    let end = history.iter().map(|it| it.ended_ms).max().unwrap_or(begin);

    let wanted = if servers == 1 { 3 * LOAD_WRITES } else { CLUSTER_WRITES_MIN };
    match history.iter().filter(|it| it.is_ok && it.is_load).count() {
        count if count < wanted && end - begin >= LOAD_MAX_MS => {
            let time = seconds(end - begin);
            Err(format!("only {count} of {wanted} large writes succeeded in {time}").into())
        }
        _ => Ok(()),
    }
}

fn seconds(ms: u64) -> String {
    format!("{}.{}s", ms / 1_000, ms % 1_000 / 100)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(server: usize, sent_ms: u64, is_ok: bool) -> Completed {
        Completed { is_ok, is_write: true, is_load: false, server, sent_ms, ended_ms: sent_ms + 1 }
    }

    #[test]
    fn an_outage_needs_a_late_failure_at_every_server() {
        let mut history = vec![write(0, 0, true), write(0, 6_000, false), write(1, 6_000, false)];
        history.extend([write(2, 5_000, false), write(2, 7_000, true)]);
        assert!(check(&history, 3).is_ok());

        history.push(write(2, 6_500, false));
        let error = check(&history, 3).unwrap_err().to_string();
        assert!(error.starts_with("no write succeeded for 7.0s"), "{error}");
    }

    #[test]
    fn small_writes_are_no_load() {
        let mut history = Vec::from_iter((0..200).map(|nth| write(0, nth * 100, true)));
        assert!(check_throughput(&history, 3).is_err());

        for write in &mut history {
            write.is_load = true;
        }
        assert!(check_throughput(&history, 3).is_ok());
    }

    #[test]
    fn reads_do_not_end_an_outage() {
        let read = Completed { is_write: false, ..write(0, 3_000, true) };
        assert!(check(&[write(0, 0, true), read, write(0, 6_000, false)], 1).is_err());
    }
}
