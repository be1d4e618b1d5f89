//! Runs of three replicas that the judge must accept, and such that it must refuse.

use super::*;

/// What a replica reports: its term, its vote, whether it leads, its log and its commit.
type Told = (u64, Option<u16>, bool, &'static [u64], usize);

#[derive(Clone, Copy)]
enum Event {
    Synced(u16, Told),
    /// It crashes before this is on the disk.
    Lost(u16, Told),
    Crash(u16),
}
use Event::{Crash, Lost, Synced};

/// n1 leads in term 1 by the vote of n2, and both have its first entry, which is committed.
const BEGINNING: [Event; 8] = [
    Synced(1, (0, None, false, &[], 0)),
    Synced(2, (0, None, false, &[], 0)),
    Synced(3, (0, None, false, &[], 0)),
    Synced(1, (1, Some(1), false, &[], 0)),
    Synced(2, (1, Some(1), false, &[], 0)),
    Synced(1, (1, Some(1), true, &[1], 0)),
    Synced(2, (1, Some(1), false, &[1], 0)),
    Synced(1, (1, Some(1), true, &[1], 1)),
];

fn status((term, vote, leads, log, commit): Told) -> Status {
    let status = Status::new(0, term).vote(vote.map(|it| NodeId(it - 1))).leads(leads);
    status.members([0, 1, 2].map(NodeId)).log(log.iter().copied()).commit(commit)
}

fn after(events: &[Event]) -> Box<dyn Observer> {
    let mut judge = observer();
    for (millis, event) in (1..).zip(BEGINNING.iter().chain(events)) {
        let (Synced(node, _) | Lost(node, _) | Crash(node)) = *event;
        let (node, at) = (NodeId(node - 1), (Time::ZERO + ms(millis), None));
        if let Synced(_, told) | Lost(_, told) = event {
            judge.on_reports(node, at, vec![status(*told)]);
        }
        if let Synced(..) = event { judge.on_synced(node) } else { judge.on_crash(node, at) }
    }
    judge
}

fn first(judge: &dyn Observer) -> String {
    let first = judge.findings(Time::ZERO, false).into_iter().next();
    first.map(|it| format!("{} {}", it.id, it.sentence)).unwrap_or_default()
}

#[track_caller]
fn check(events: &[Event], expected: &str) {
    let said = first(&*after(events));
    assert!(said.starts_with(expected) && said.is_empty() == expected.is_empty(), "{said}");
}

#[test]
fn correct_replicas_are_accepted() {
    check(&[], "");
    // A vote and an entry that have not reached the disk may be gone.
    check(&[Lost(3, (1, Some(1), false, &[1], 0)), Synced(3, (0, None, false, &[], 0))], "");
    // A new leader replaces an entry that is not committed.
    let replaced = [
        Synced(1, (1, Some(1), true, &[1, 1], 1)),
        Synced(2, (2, Some(2), false, &[1], 0)),
        Synced(3, (2, Some(2), false, &[], 0)),
        Synced(2, (2, Some(2), true, &[1, 2], 0)),
        Synced(1, (2, None, false, &[1, 2], 1)),
        Synced(2, (2, Some(2), true, &[1, 2], 2)),
    ];
    check(&replaced, "");
    // The voter has gone on to a later term before it has reported its vote.
    let unseen = [
        Synced(2, (2, Some(2), false, &[1], 0)),
        Synced(3, (3, None, false, &[], 0)),
        Synced(2, (2, Some(2), true, &[1, 2], 0)),
    ];
    check(&unseen, "");
    // A candidate's first attempt is lost, and it stands in the same term with a longer log.
    let again = [
        Lost(3, (2, Some(3), false, &[], 0)),
        Synced(3, (1, None, false, &[1], 0)),
        Synced(3, (2, Some(3), false, &[1], 0)),
        Synced(2, (2, Some(3), false, &[1], 0)),
    ];
    check(&again, "");
}

#[test]
fn two_leaders_are_told_with_their_cause() {
    let events = [
        Synced(3, (1, Some(3), false, &[], 0)),
        Crash(2),
        Synced(2, (0, None, false, &[], 0)),
        Synced(2, (1, Some(3), false, &[], 0)),
        Synced(3, (1, Some(3), true, &[1], 0)),
    ];
    let harm = "RAFT-TWO-LEADERS two leaders in term 1: n2 voted twice, and restarted in between";
    check(&events, harm);
    check(
        &events[..3],
        "RAFT-FORGOT n2 restarted in term 0, although it had already reached term 1",
    );
}

#[test]
fn each_rule_is_checked() {
    let stands = Synced(3, (2, Some(3), false, &[], 0));
    let (votes, leads) =
        (Synced(2, (2, Some(3), false, &[1], 0)), Synced(3, (2, Some(3), true, &[2], 0)));
    check(
        &[stands, votes],
        "RAFT-VOTE n2 voted for n3 in term 2, although the candidate's last entry",
    );
    check(
        &[stands, votes, leads],
        "RAFT-LOST-ENTRY n3 is leader in term 2, but is missing committed",
    );
    check(
        &[Synced(2, (2, Some(2), true, &[1, 2], 0))],
        "RAFT-VOTE n2 is leader in term 2 without a majority of the 3",
    );
    check(&[Synced(2, (1, None, false, &[1], 0))], "RAFT-FORGOT n2 forgot its vote for n1");
    check(&[Synced(2, (1, Some(1), false, &[], 0))], "RAFT-FORGOT n2 dropped entry 1");
    check(&[Crash(2), Synced(2, (1, Some(1), false, &[], 0))], "RAFT-FORGOT n2 lost entry 1 when");
    check(
        &[Synced(1, (1, Some(1), true, &[1, 1], 2))],
        "RAFT-COMMIT the leader n1 committed entry 2",
    );
    check(
        &[Synced(2, (1, Some(1), false, &[1], 2))],
        "RAFT-COMMIT n2 committed entry 2, but its log",
    );
    check(&[Synced(2, (1, Some(1), false, &[1, 1], 0))], "RAFT-LOG n2 has entry 2 from term 1");
    let old_entry = [
        Synced(1, (1, Some(1), true, &[1, 1], 1)),
        Synced(1, (2, Some(1), false, &[1, 1], 1)),
        Synced(2, (2, Some(1), false, &[1], 0)),
        Synced(1, (2, Some(1), true, &[1, 1, 2], 1)),
        Synced(2, (2, Some(1), false, &[1, 1], 0)),
        Synced(1, (2, Some(1), true, &[1, 1, 2], 2)),
    ];
    check(
        &old_entry,
        "RAFT-COMMIT n1, the leader of term 2, committed entry 2 of the older term 1",
    );
    let misplaced = Synced(3, (2, None, false, &[1, 2], 0));
    check(&[&old_entry[..4], &[misplaced]].concat(), "RAFT-LOG the logs disagree on where term 2");
}

#[test]
fn states_and_members_are_compared() {
    let with = |all: [(u16, Status); 2]| {
        let mut judge = after(&[]);
        for (millis, (node, status)) in (100..).zip(all) {
            judge.on_reports(NodeId(node), (Time::ZERO + ms(millis), None), vec![status]);
            judge.on_synced(NodeId(node));
        }
        first(&*judge)
    };
    let [leader, follower] = [true, false].map(|it| status((1, Some(1), it, &[1], 1)));
    let states =
        |its: u8| [(0, leader.clone().state(1, &7_u8)), (1, follower.clone().state(1, &its))];
    assert_eq!(with(states(7)), "");
    assert!(with(states(8)).starts_with("RAFT-STATE n1 and n2 applied the same log up to index 1"));
    let members =
        |count, log: &[u64]| (0, leader.clone().members(NodeId::all(count)).log(log.to_vec()));
    assert_eq!(with([members(3, &[1]), members(4, &[1, 1])]), "");
    assert!(with([members(3, &[1]), members(5, &[1, 1])]).contains("more than one node at a time"));
    assert!(with([members(4, &[1, 1]), members(5, &[1, 1, 1])]).contains("was not committed"));
}

#[test]
fn a_leader_is_steady_when_all_have_followed_it_for_a_while() {
    let said = |events: &[Event], now| {
        let findings = after(events).findings(Time::ZERO + ms(now), true);
        findings.into_iter().map(|it| it.sentence).collect::<String>()
    };
    let follows = Synced(3, (1, None, false, &[1], 0));
    assert_eq!(said(&[follows], 2_000), "");
    assert!(said(&[follows], 500).contains("elections continue"));
    assert!(said(&[], 2_000).contains("n3 is stuck in term 0"));
    assert!(said(&[Crash(1)], 2_000).starts_with("no leader: n2 voted for n1 in term 1"));
    let mut judge = after(&[follows]);
    judge.on_reports(
        NodeId(2),
        (Time::ZERO + ms(3_000), None),
        vec![status((2, Some(3), false, &[1], 0))],
    );
    judge.on_synced(NodeId(2));
    let has_finding = |now| !judge.findings(Time::ZERO + ms(now), true).is_empty();
    assert!(!has_finding(3_100) && has_finding(5_100), "a new election may take a while");
}

#[test]
fn a_standstill_names_the_stuck_node_and_its_role() {
    let appended = Synced(1, (1, Some(1), true, &[1, 1], 1));
    let stuck = |event| after(&[appended, event]).standstill().unwrap();
    assert!(stuck(Crash(2)).starts_with("follower n3 is stuck at entry 0, so leader n1"));
    assert!(stuck(Synced(2, (1, Some(1), false, &[1, 1], 1))).starts_with("leader n1 is stuck"));
}
