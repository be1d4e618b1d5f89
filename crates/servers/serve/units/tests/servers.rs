//! Chaos must find each planted bug, and nothing in the server without one.

#[path = "../../../../../xtask/shared/programs.rs"]
mod programs;

use std::path::{Path, PathBuf};

use splitbrain_checkers::Judge as _;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::{
    Cut, CutMode, DiskLoss, Fault, Finding, History, Injection, Moment, NodeId, Target, Time, ms,
};
use splitbrain_serve_units::chaos::{Action, Options, Program, Tested, draw_power_cuts, test};
use splitbrain_serve_units::{planted, simulated};
use splitbrain_term::Interrupt;

fn server() -> PathBuf {
    programs::example("planted-server")
}

fn at(millis: u64, lasts: u64, fault: Fault) -> Injection {
    Injection { at: Time::ZERO + ms(millis), lasts: ms(lasts), fault }
}

fn crash(target: Target, disk: DiskLoss) -> Fault {
    Fault::Crash { target, moment: Moment::Now, disk }
}

fn cut_off(node: u16) -> Fault {
    let cut = Cut::Isolate(Target::Node(NodeId(node)));
    Fault::Partition { cut, mode: CutMode::Drop }
}

/// All servers lose their power, or are killed.
fn crash_all(millis: u64, disk: DiskLoss) -> Vec<Injection> {
    let crash = |node| at(millis, 50, crash(Target::Node(node), disk));
    NodeId::all(3).map(crash).collect()
}

/// After two more elections, n1 is cut off. The others restart, and go on without it.
fn restart_of_a_majority(millis: u64) -> Vec<Injection> {
    let leader = || crash(Target::Role("leader".into()), DiskLoss::KeepAll);
    let mut plan = vec![at(millis, 50, leader()), at(millis + 1_500, 50, leader())];
    plan.push(at(millis + 3_000, 2_500, cut_off(0)));
    plan.extend(crash_all(millis + 3_700, DiskLoss::KeepAll).into_iter().skip(1));
    plan
}

/// While n2 is cut off, only n1 and n3 have the newest entries. Then n1 loses its folder, and n3 is
/// away for a while.
fn lost_folder(millis: u64) -> Vec<Injection> {
    vec![
        at(millis, 1_200, cut_off(1)),
        at(millis + 1_000, 50, crash(Target::Node(NodeId(0)), DiskLoss::Wipe)),
        at(millis + 1_000, 2_000, crash(Target::Node(NodeId(2)), DiskLoss::KeepAll)),
    ]
}

/// A run of servers with this bug, which ends a second after the last fault.
fn options(bug: &str, seed: u64, faults: Vec<Injection>) -> Options {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("chaos-{bug}-{seed}"));
    if folder.exists() {
        std::fs::remove_dir_all(&folder).expect("it is our folder");
    }
    let end = faults.iter().map(Injection::ends).max().unwrap_or(Time::ZERO) - Time::ZERO;
    Options {
        program: server(),
        arguments: vec![bug.into()],
        servers: 3,
        time_limit: end + ms(1_000),
        faults,
        seed,
        folder,
    }
}

/// What chaos finds in a server with this bug.
fn found(bug: &str, seed: u64, faults: Vec<Injection>) -> Vec<Finding> {
    let Tested { history, observed, .. } = run(&options(bug, seed, faults), &Program::built_in());
    [observed.findings, LinKv::judge(&history).findings].concat()
}

fn run(options: &Options, program: &Program) -> Tested<LinKv> {
    test(options, program, &Interrupt::default(), &mut |_| {}, has_error)
        .expect("the servers start")
}

fn has_error(history: &History<LinKv>) -> bool {
    !LinKv::judge(history).findings.is_empty()
}

/// The servers run in real time, and a busy machine may spoil the moment for a bug. So there are
/// some more attempts.
fn is_found(bug: &str, faults: &[Injection]) {
    assert!(planted::all().contains(&bug), "{:?}", planted::all());
    let is_found = (0..5).any(|seed| !found(bug, seed, faults.to_vec()).is_empty());
    assert!(is_found, "nobody notices {bug}");
}

#[test]
fn an_answer_before_the_sync_is_found() {
    is_found("ack-before-sync", &crash_all(1_000, DiskLoss::LoseAll));
}

#[test]
fn a_recovered_log_that_is_not_synced_is_found() {
    is_found("recovered-not-synced", &draw_power_cuts(40, 3, 0));
}

#[test]
fn a_torn_end_that_stays_in_the_log_is_found() {
    is_found("torn-tail-kept", &draw_power_cuts(200, 3, 0));
}

#[test]
fn a_forgotten_vote_is_found() {
    is_found("forgets-its-vote", &restart_of_a_majority(500));
}

#[test]
fn a_lost_last_record_is_found() {
    // The last record is often one that nobody has an answer for yet. So there are several chances.
    let crashes = (1..9).flat_map(|number| crash_all(number * 900, DiskLoss::KeepAll));
    is_found("loses-the-last-record", &crashes.collect::<Vec<_>>());
}

#[test]
fn a_read_of_an_old_state_is_found() {
    is_found("stale-read", &[]);
}

#[test]
fn a_run_ends_before_its_last_fault_if_an_answer_is_wrong() {
    let options = options("stale-read", 10, vec![at(300_000, 10, cut_off(0))]);
    let Tested { history, observed, .. } = run(&options, &Program::built_in());
    assert!(has_error(&history) && !observed.interrupted);
    assert_eq!(observed.faults, []);
}

#[test]
fn a_vote_without_data_is_found() {
    is_found("votes-without-data", &lost_folder(500));
}

#[test]
fn a_lost_end_of_the_log_that_is_missed_is_found_by_an_operator() {
    let options =
        Options { time_limit: ms(120_000), ..options("misses-a-lost-end", 0, Vec::new()) };
    let mut program = Program::built_in();
    program.operator = Some(vec![Action::CutLog]);
    assert!(has_error(&run(&options, &program).history));
}

/// This bug needs changes of the members, so the simulator finds it.
#[test]
fn a_saved_state_with_the_first_members_is_found() {
    assert!((0..10).all(|seed| simulated(seed).is_empty()), "there is no bug yet");
    assert!(planted::switch_on("saves-the-first-members"));
    assert!((0..100).any(|seed| !simulated(seed).is_empty()), "nobody notices it");
}

#[test]
fn the_server_without_a_bug_passes() {
    let mut faults = crash_all(500, DiskLoss::LoseAll);
    faults.extend(restart_of_a_majority(2_000));
    faults.extend(lost_folder(8_500));
    assert_eq!(found("none", 0, faults), []);
}
