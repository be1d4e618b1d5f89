//! Real programs on simulated machines.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

#[path = "../../../../xtask/shared/programs.rs"]
mod programs;

mod clusters;
mod kernel;
mod power_cuts;
mod sqlite;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use clusters::{Servers, crash, fault, program, python};
use splitbrain_core::workload::g_set::GSet;
use splitbrain_core::{ClockFault, DiskLoss, EventKind, Fault, Injection, NodeId, Target};
use splitbrain_machine::{PROGRAM, Simulated};
use splitbrain_search::{CampaignOptions, Control, Failure, Plan, campaign};
use splitbrain_sim::{Config, Detail, Processes, Run, Subject, Variety, run};

fn prepare() {
    PROGRAM.get_or_init(|| programs::example("supervisor"));
}

/// Runs one probe on each machine. An odd seed has stalls.
fn probed(probes: &[&str], seed: u64, faults: &[Injection]) -> Run {
    prepare();
    let machines = ["n1", "n2"].into_iter().zip(probes.iter().map(|it| python("probes.py", it)));
    let servers = clusters::servers(&machines.collect::<Vec<_>>(), None);
    let mut recipe = servers.recipe(6, 0, seed, faults);
    recipe.operations.clear();
    run(&servers.subject, &recipe, Detail::Full).expect("the recipe can be run")
}

/// The lines that the programs have printed.
fn said(run: &Run) -> Vec<&str> {
    let trace = run.trace.as_ref().expect("the run has a trace");
    let notes = trace.events.iter().filter_map(|event| match event.kind {
        EventKind::Note { text } => Some(trace.text(text)),
        _ => None,
    });
    notes.collect()
}

fn findings(run: &Run) -> Vec<String> {
    run.verdict.findings.iter().map(|it| format!("{}: {}", it.id, it.sentence)).collect()
}

fn search(
    subject: &dyn Subject,
    config: Config,
    clusters: u64,
    shrink_budget: u32,
) -> Option<Failure> {
    let plan = Plan {
        seeds: 0..clusters,
        config,
        variety: Variety::None,
        shrink_budget,
        ..Plan::standard(1)
    };
    let report = campaign(
        subject,
        &plan,
        CampaignOptions::default(),
        Control { progress: &|_| (), stop: &AtomicBool::new(false) },
    )
    .expect("the plan can be run");
    assert!(
        report.failure.is_some() || report.metrics.written * 4 > report.metrics.updates,
        "{:?}",
        report.metrics
    );
    report.failure
}

#[test]
fn what_a_program_can_see_comes_from_the_seed() {
    for probe in ["chance", "racing_threads"] {
        let [one, again, other] = [0, 0, 2].map(|seed| probed(&[probe], seed, &[]));
        assert_eq!(findings(&one), [""; 0]);
        assert_eq!(said(&one), said(&again));
        assert_ne!(said(&one), said(&other));
    }
}

#[test]
fn each_way_to_wait_takes_simulated_time() {
    assert_eq!(said(&probed(&["waits"], 0, &[])), ["alarm 1.5", "lock 2.0", "5000000"]);
    assert_eq!(said(&probed(&["children"], 0, &[]))[1..], ["1 -9 [1, 2]"]);
    assert_eq!(said(&probed(&["named_pipe"], 0, &[])), ["read 0.5 hi", "write 1.0", "alarm 1.5"]);
}

#[test]
fn a_drifting_clock_wakes_a_sleeper() {
    let drift = Fault::Clock { target: Target::Node(NodeId(0)), fault: ClockFault::Drift(777) };
    let run = probed(&["late_race"], 0, &[fault(0, 5_000, drift)]);
    assert_eq!((findings(&run), said(&run).len()), (Vec::new(), 1));
}

#[test]
fn what_cannot_be_simulated_is_named() {
    for (probe, id, words) in [
        ("spins", "MACHINE-SPIN", "(python3) used 5 s of CPU time"),
        ("unsupported", "MACHINE-CALL", "made the system call semget"),
    ] {
        let found = findings(&probed(&[probe], 0, &[]));
        assert!(found[0].starts_with(id) && found[0].contains(words), "{found:?}");
    }
}

#[test]
fn an_address_outside_the_cluster_is_refused_and_named() {
    let run = probed(&["outside"], 0, &[]);
    assert_eq!(said(&run), ["OSError", "gaierror"]);
    let remarks = format!("{:?}", run.verdict.remarks);
    assert!(
        remarks.contains("192.0.2.1:80 was refused") && remarks.contains("DNS lookup"),
        "{remarks}"
    );
}

#[test]
fn only_stalls_show_a_race_between_requests() {
    let outcomes = |first: u64| -> BTreeSet<String> {
        (first..)
            .step_by(2)
            .take(4)
            .map(|seed| said(&probed(&["late_race"], seed, &[])).concat())
            .collect()
    };
    assert_eq!(outcomes(0), ["none lost".to_owned()].into());
    assert!(outcomes(1).contains("lost"));
}

#[test]
fn a_connection_has_refusal_flow_control_half_close_and_reset() {
    let expected = [
        "10.0.0.2 ('10.0.0.1', 80)",
        "ConnectionRefusedError ConnectionRefusedError",
        "True b''",
        "waited 2",
        "ConnectionResetError",
    ];
    assert_eq!(said(&probed(&["server", "connections"], 0, &[])), expected);
}

#[test]
fn a_power_cut_loses_keeps_or_tears_what_is_not_synced() {
    for (loss, left) in [
        (DiskLoss::KeepAll, "renamed:10 synced:2110 unsynced:7"),
        (DiskLoss::LoseAll, "old:10 synced:10"),
        (DiskLoss::KeepPrefix(0), "renamed:10 synced:10 unsynced:0"),
        (DiskLoss::KeepPrefix(1), "renamed:10 synced:110 unsynced:7"),
        (DiskLoss::Torn(1), "renamed:10 synced:1024 unsynced:7"),
    ] {
        assert_eq!(said(&probed(&["writer"], 0, &[fault(1_000, 100, crash(loss))])), [left]);
    }
}

/// Tests a single node that stores a set, and returns the ID of its finding.
fn finding_of_set(script: &str, steps: &[&str]) -> Option<String> {
    prepare();
    let args = ["-S".into(), program(script)].into_iter();
    let args: Vec<_> = args.chain(steps.iter().map(ToString::to_string)).map(Into::into).collect();
    let judging = splitbrain_search::judging::<GSet>();
    let subject =
        Simulated::new(Path::new("/usr/bin/python3"), &args, judging, Processes::default());
    let one = Servers { subject: subject.expect("Python is installed"), nodes: 1 };
    search(&one.subject, one.config(3, 5), 8, 0).map(|failure| failure.finding.id.into())
}

#[test]
fn a_mapped_journal_needs_msync() {
    assert_eq!(finding_of_set("mapped_set.py", &["flush"]), None);
    assert_eq!(finding_of_set("mapped_set.py", &[]).as_deref(), Some("SET-LOST"));
}

#[test]
fn a_rename_needs_both_syncs() {
    let finding = |steps: &[&str]| finding_of_set("file_set.py", steps);
    assert_eq!(finding(&["file", "folder"]), None);
    assert_eq!(finding(&["file"]).as_deref(), Some("SET-LOST"));
    assert_eq!(finding(&["folder"]).as_deref(), Some("PROTO-EXIT"));
}
