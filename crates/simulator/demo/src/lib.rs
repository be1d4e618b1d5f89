//! The first guided demo, which finds a split brain by injecting faults, and then shows a protocol
//! that prevents it.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use splitbrain_algorithms::abd::Abd;
use splitbrain_algorithms::primary_backup::PrimaryBackup;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::{FaultKind, Node, Validity, ms};
use splitbrain_report::{evidence, same_as_text};
use splitbrain_search::{CampaignOptions, Plan, Report, Session, SessionError, judging};
use splitbrain_sim::{Config, Declared, Hosted, Subject, Tolerance};
use splitbrain_term::write_out;

const INTRODUCTION: &str = "\
This key-value store has three nodes: n1 is the primary and serves all clients,
and the other two are backups. A backup that stops receiving heartbeats takes
over as primary. That works on a reliable network, but here is what happens
during a brief partition:

";

const MORAL: &str = "
Both sides of the partition had a primary: a split brain. No timeout prevents
this, because a node that receives nothing cannot distinguish a crashed peer
from a broken network.

A majority prevents it. In the next store, every read and every write waits for
more than half of the nodes, and two majorities always have a node in common
(Attiya, Bar-Noy and Dolev 1995). It is tested in a thousand simulated runs, with
crashes, pauses and wrong clocks, too:

";

const NEXT: &str = "
What next? (In a clone, type 'cargo splitbrain' instead of 'splitbrain'.)
  splitbrain replay latest       replay the failing run, event by event
  splitbrain demo list           show more demos
  splitbrain list                show all nodes, and their planted bugs
  splitbrain sim abd/no-write-back
                                 run the same store with a planted bug
";

/// The two nodes of the demo.
#[expect(missing_debug_implementations, reason = "`dyn Subject` has no `Debug`")]
pub struct Cast<'a> {
    /// A primary with heartbeats. It loses an acknowledged write.
    pub villain: &'a dyn Subject,
    /// A node that waits for majorities. It loses nothing.
    pub hero: &'a dyn Subject,
}

/// One of the two nodes of the demo, with these promises and usual clusters. They are compiled
/// here, so that the demo starts at once.
pub fn node(name: &str, tolerance: Tolerance, usual: Option<Config>) -> Option<Box<dyn Subject>> {
    fn hosted<N: Node<Api = LinKv>>(name: &str) -> Hosted<N> {
        let mut declared = Declared::default();
        (declared.keeps, declared.recovers) = (Some(Vec::new()), true);
        Hosted::new(name, judging()).declaring(declared)
    }
    match name {
        "abd" => Some(Box::new(hosted::<Abd>(name).tolerating(tolerance).living_in(usual))),
        "primary-backup" => {
            Some(Box::new(hosted::<PrimaryBackup>(name).tolerating(tolerance).living_in(usual)))
        }
        _ => None,
    }
}

/// Runs the demo. The exit status is 0 if the first node fails and the second one passes, as
/// expected.
///
/// # Errors
/// When the output or the saved run cannot be written.
pub fn split_brain(cast: &Cast<'_>, stop: &AtomicBool) -> Result<u8, SessionError> {
    let session = Session::here(false);
    let (report, _) = lose_a_write(&session, cast.villain, stop)?;
    let Some(failure) = &report.failure else {
        write_out("\nExpected a failure, found none: please report this.\n")?;
        return Ok(1);
    };
    let (recipe, run) = failure.smallest();
    if let Some(trace) = &run.trace {
        write_out(&same_as_text(&evidence(trace, &run.verdict, recipe), session.style))?;
    }
    write_out(MORAL)?;
    let plan = Plan { seeds: 0..1_000, ..Plan::standard(threads()) };
    let (report, _) = session.run(cast.hero, &plan, CampaignOptions::default(), stop)?;
    write_out(NEXT)?;
    Ok(if report.validity() == Validity::Valid { 0 } else { 1 })
}

/// Runs the first part of the demo: the network of a primary with heartbeats is partitioned.
/// Returns the folder of the failing run, too.
///
/// # Errors
/// When the output or the saved run cannot be written.
pub fn lose_a_write(
    session: &Session,
    villain: &dyn Subject,
    stop: &AtomicBool,
) -> Result<(Report, Option<PathBuf>), SessionError> {
    write_out(INTRODUCTION)?;
    partition(session, villain, stop)
}

/// Runs a node in clusters of three whose network is partitioned for a moment, until one of them
/// fails. Returns the folder of the failing run, too.
///
/// # Errors
/// When the output or the saved run cannot be written.
pub fn partition(
    session: &Session,
    subject: &dyn Subject,
    stop: &AtomicBool,
) -> Result<(Report, Option<PathBuf>), SessionError> {
    session.run(subject, &partitioned(), CampaignOptions::default(), stop)
}

/// The clusters of [`partition`].
pub fn partitioned() -> Plan {
    let config = Config {
        nodes: 3,
        clients: 3,
        faults: [FaultKind::Partition].into(),
        fault_interval: ms(3_000),
        ..Config::standard().calm()
    };
    Plan { seeds: 0..1_000, config, ..Plan::standard(threads()) }
}

fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}
