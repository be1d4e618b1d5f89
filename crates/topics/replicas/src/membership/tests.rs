//! Histories of five nodes that the judge must accept, and those that it must reject.

use splitbrain_checkers::Judge;
use splitbrain_core::workload::Workload;
use splitbrain_core::{
    Cut, CutMode, DiskLoss, Fault, History, Injection, Moment, NodeId, Operation, Outcome,
    ProcessId, Stamp, Target, Time, Validity, Verdict, ms,
};

use super::{Membership, Request, Response};

const ALL: &[u16] = &[0, 1, 2, 3, 4];
const WITHOUT_1: &[u16] = &[0, 2, 3, 4];

fn during(from: u64, to: u64, fault: Fault) -> Injection {
    Injection { at: Time::ZERO + ms(from), lasts: ms(to - from), fault }
}

fn crash(node: u16, from: u64, to: u64) -> Injection {
    let target = Target::Node(NodeId(node));
    during(from, to, Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::LoseAll })
}

fn pause(node: u16, from: u64, to: u64) -> Injection {
    during(from, to, Fault::Pause { target: Target::Node(NodeId(node)) })
}

fn cut(cut: Cut) -> Injection {
    during(0, 3_000, Fault::Partition { cut, mode: CutMode::Drop })
}

fn link(from: u16, to: u16) -> Injection {
    cut(Cut::OneWay { from: vec![NodeId(from)], to: vec![NodeId(to)] })
}

fn response(members: &[u16]) -> Response {
    Response::MembersOk { members: members.iter().copied().map(NodeId).collect() }
}

/// The verdict on these lists of node 0, each after its time. An empty one is no answer.
fn verdict(faults: &[Injection], lists: &[(u64, &[u16])]) -> Verdict {
    let operation = |(order, (at, members)): (u32, &(u64, &[u16]))| Operation {
        process: ProcessId(order),
        node: NodeId(0),
        request: Request::Members,
        invoked: Stamp { order: 2 * order, at: Time::ZERO + ms(*at) },
        completed: Some(Stamp { order: 2 * order + 1, at: Time::ZERO + ms(*at) }),
        outcome: if members.is_empty() { Outcome::Unknown } else { Outcome::Ok(response(members)) },
        last: false,
    };
    let history = History { operations: (0..).zip(lists).map(operation).collect() };
    let mut verdict = Membership::judge(&history);
    verdict.merge(Membership::judge_faults(&history, faults));
    verdict
}

#[track_caller]
fn check(faults: &[Injection], at: u64, members: &[u16], expected: &str) {
    let findings = verdict(faults, &[(at, members)]).findings;
    assert_eq!(findings.first().map_or("", |finding| &finding.id), expected);
}

#[test]
fn a_crash_and_a_return_must_be_known_at_the_deadline() {
    let faults = [crash(1, 1_000, 9_000)];
    for (at, with, without) in [
        (999, "", "MEMBER-REMOVED"),
        (6_999, "", ""),
        (7_000, "MEMBER-UNDETECTED", ""),
        (9_001, "", ""),
        (14_999, "", ""),
        (15_000, "", "MEMBER-NOT-BACK"),
    ] {
        check(&faults, at, ALL, with);
        check(&faults, at, WITHOUT_1, without);
    }
}

#[test]
fn one_short_pause_or_one_bad_link_is_no_excuse() {
    check(&[pause(1, 0, 600)], 2_000, WITHOUT_1, "MEMBER-REMOVED");
    check(&[pause(4, 0, 600)], 2_000, &ALL[..4], "MEMBER-REMOVED");
    check(&[pause(1, 0, 601)], 2_000, WITHOUT_1, "");
    check(&[pause(1, 0, 600), pause(1, 610, 1_200)], 2_000, WITHOUT_1, "");
    check(&[crash(2, 0, 3_000)], 2_000, WITHOUT_1, "MEMBER-REMOVED");
    check(&[link(0, 1), link(1, 0)], 2_000, WITHOUT_1, "MEMBER-REMOVED");
    check(&[link(0, 1), link(0, 2)], 2_000, WITHOUT_1, "");
    check(&[link(0, 1), crash(2, 0, 3_000)], 2_000, WITHOUT_1, "");
}

#[test]
fn a_node_that_has_missed_news_gets_time_to_catch_up() {
    let partition = [cut(Cut::Isolate(Target::Node(NodeId(3))))];
    check(&partition, 10_000, WITHOUT_1, "");
    check(&partition, 10_001, WITHOUT_1, "MEMBER-NOT-BACK");
    let restart = [crash(1, 0, 20_000), crash(0, 2_000, 3_000)];
    check(&restart, 10_000, ALL, "");
    check(&restart, 10_001, ALL, "MEMBER-UNDETECTED");
    let many = [1, 2, 3, 4].map(|node| crash(node, 0, 20_000));
    check(&many[..3], 7_000, ALL, "MEMBER-UNDETECTED");
    check(&many, 7_000, ALL, "");
    check(&many, 7_001, ALL, "MEMBER-UNDETECTED");
}

#[test]
fn a_node_that_works_answers_and_lists_itself() {
    check(&[link(0, 1), link(0, 2)], 500, &[], "MEMBER-UNANSWERED");
    check(&[crash(0, 0, 900)], 500, &[], "");
    check(&[crash(0, 0, 100)], 500, &[1, 2], "MEMBER-REMOVED");
    check(&[link(0, 1)], 20_000_000, &[0, u16::MAX], "MEMBER-NOT-BACK");
}

#[test]
fn a_run_without_a_list_to_judge_proves_nothing() {
    assert_eq!(verdict(&[], &[]).validity(), Validity::Unknown);
    assert_eq!(verdict(&[crash(0, 0, 100)], &[(500, ALL)]).validity(), Validity::Unknown);
    assert_eq!(verdict(&[], &[(500, ALL)]).validity(), Validity::Valid);
}

#[test]
fn detection_ends_with_the_last_list_that_has_the_node() {
    let faults = [crash(1, 1_000, 9_000), crash(2, 1_000, 9_000), crash(3, 1_000, 2_500)];
    let lists = [(2_000, ALL), (4_000, WITHOUT_1), (5_000, &[0, 3, 4])];
    assert_eq!(verdict(&faults, &lists).count("detection-ms"), 2_000);
}

#[test]
fn a_list_is_described_by_its_ranges() {
    assert_eq!(Membership::describe_response(&response(&[5, 0, 1, 2, 4])), "{n1-n3 n5 n6}");
}
