//! Wrong steps among ordinary ones: a story must find them without a correct node to compare with.

use splitbrain_core::workload::Fact;
use splitbrain_core::{EventId, EventKind, Finding, Verdict};
use splitbrain_report::{Page, Story, Style};

use super::causes::{change, crash, told};
use super::golden::screen;
use super::shapes::{log, show};
use super::worlds::World;

/// Sends a message from the handler of `cause`, and returns its arrival.
fn pass(world: &mut World, cause: EventId, to: u16, body: &str) -> EventId {
    let (now, from) = (now(world), world.trace.events[cause.index()].lane);
    let sent = world.send(now, (from, to), cause, body.split(' ').next().unwrap(), None);
    world.trace.messages[sent.1.index()].body = body.into();
    world.deliver(now, sent)
}

fn now(world: &World) -> u64 {
    world.trace.events.len() as u64 * 1_000
}

/// The screen of a run in which this handler breaks a rule, with single blanks between its words.
fn broken(world: World, handler: EventId) -> String {
    failed(world, handler, "ALWAYS-VIOLATED")
}

fn failed(mut world: World, handler: EventId, id: &'static str) -> String {
    let (text, lane) = (world.text("rule"), world.trace.events[handler.index()].lane);
    let event = world.event(now(&world), lane, Some(handler), EventKind::Violated { text });
    world.findings.push(Finding::new(id, "a rule is broken").events([event]));
    let verdict = Verdict { findings: world.findings.clone(), ..Verdict::default() };
    Vec::from_iter(screen(&world, &verdict).render(Style::PLAIN, Page::STANDARD).split_whitespace())
        .join(" ")
}

/// n2 has followed n1 up to term 5.
fn in_term_5() -> World {
    let mut world = World::new(2, 0);
    for term in 1..=5 {
        let arrival = pass(&mut world, EventId(0), 1, &format!("Beat {{ term: {term} }}"));
        change(&mut world, arrival, "my_term", [&(term - 1).to_string(), &term.to_string()]);
    }
    world
}

#[test]
fn a_message_of_an_earlier_term_that_has_an_effect() {
    let story = |vote| {
        let mut world = in_term_5();
        let arrival = pass(&mut world, EventId(0), 1, vote);
        change(&mut world, arrival, "votes", ["", "n1"]);
        broken(world, arrival)
    };
    assert!(
        story("Vote { term: 4 }")
            .contains("n2 acts on a message with term 4, although its own my_term is 5")
    );
    assert!(!story("Vote { term: 5 }").contains("acts on a message"));
}

#[test]
fn a_number_that_falls_although_it_usually_grows() {
    let story = |field| {
        let mut world = in_term_5();
        let arrival = pass(&mut world, EventId(0), 1, "Reset");
        change(&mut world, arrival, field, ["5", "2"]);
        broken(world, arrival)
    };
    assert!(story("my_term").contains("n2: my_term 5 → 2, although it usually grows"));
    assert!(!story("credit").contains("usually grows"));
}

#[test]
fn a_number_that_a_restart_forgets() {
    let story = |message| {
        let mut world = in_term_5();
        crash(&mut world, 12_000, 1, "killed", 0);
        let restart = world.event(13_000, 1, None, EventKind::Start);
        change(&mut world, restart, "my_term", ["5", "0"]);
        let arrival = pass(&mut world, restart, 0, message);
        broken(world, arrival)
    };
    assert!(story("Hello { my_term: 0 }").contains("n2 restarts: my_term 5 → 0"));
    assert!(!story("Hello { size: 0 }").contains("restarts:"));
}

#[test]
fn an_answer_before_the_sync() {
    let story = |lost| {
        let mut world = World::new(2, 0);
        let arrival = pass(&mut world, EventId(0), 1, "Store");
        change(&mut world, arrival, "disk.log", ["", "7"]);
        let answer = pass(&mut world, arrival, 0, "Stored");
        crash(&mut world, 6_000, 1, "killed", lost);
        broken(world, answer)
    };
    assert!(story(1).contains("n2 sends Stored before a sync not synced: disk.log gains 7"));
    assert!(!story(0).contains("before a sync"));
}

#[test]
fn an_entry_that_is_dropped_or_overlooked() {
    let story = |is_dropped: bool, shows_votes: bool| {
        let mut world = World::new(3, 0);
        show(&mut world, EventId(2), 2, "log", &log(&[], 20));
        let stored = pass(&mut world, EventId(0), 1, "Append");
        show(&mut world, stored, 1, "log", &log(&[(1, "x=1")], 20));
        let commit = pass(&mut world, stored, 0, "Stored");
        show(&mut world, commit, 0, "log", &log(&[(1, "x=1")], 21));
        let beat = pass(&mut world, EventId(0), 1, "Beat");
        if is_dropped {
            show(&mut world, beat, 1, "log", &log(&[], 20));
        }
        let vote = pass(&mut world, beat, 2, "Vote { yes: true }");
        if shows_votes {
            change(&mut world, vote, "votes", ["", "n2"]);
        }
        world.role(now(&world), 2, vote, "leader");
        let rival = pass(&mut world, beat, 2, "Stored");
        show(&mut world, rival, 2, "log", &log(&[(2, "x=2")], 21));
        broken(world, rival)
    };
    let (dropped, overlooked) = (story(true, true), story(false, true));
    assert!(dropped.contains("Beat from n1 reaches n2 n2 drops entry 21 of its log"), "{dropped}");
    assert!(overlooked.contains("n2 has entry 21 and sends {yes: true}"), "{overlooked}");
    assert!(!dropped.contains("n2 has entry") && !overlooked.contains("drops"));
    // A library keeps its votes to itself.
    let foreign = story(false, false);
    assert!(
        foreign.contains("after Vote from n2") && foreign.contains("n2 has entry"),
        "{foreign}"
    );
}

#[test]
fn a_panic_after_a_cut_of_the_log() {
    let story = |later: &[(u64, &str)]| {
        let mut world = World::new(2, 0);
        let stored = pass(&mut world, EventId(0), 1, "Append");
        show(&mut world, stored, 1, "log", &log(&[(1, "x=1"), (1, "x=2")], 20));
        let again = pass(&mut world, EventId(0), 1, "Append");
        show(&mut world, again, 1, "log", &log(later, 20));
        let last = pass(&mut world, EventId(0), 1, "Stored");
        failed(world, last, "NODE-PANIC")
    };
    assert!(story(&[(1, "x=1")]).contains("n2 truncates its log at entry 22"));
    assert!(story(&[(2, "x=3"), (2, "x=4")]).contains("n2 truncates its log at entry 21"));
    assert!(!story(&[(1, "x=1"), (1, "x=2"), (2, "x=3")]).contains("truncates"));
}

#[test]
fn a_wrong_value_is_followed_to_the_handler_that_stored_it() {
    let mut world = World::new(3, 1);
    let (write, asked) = world.ask(1_000, 0, 0, "write x=77");
    let ignored = pass(&mut world, asked, 1, "Commit { value: 77, stamp: 3 }");
    world.answer(now(&world), write, ignored, "", "node.rs:1");
    let (_, older) = world.ask(now(&world), 0, 2, "write x=55");
    let made = pass(&mut world, older, 1, "Commit { value: 55, stamp: 9 }");
    change(&mut world, made, "x", ["0", "55"]);
    for _ in 0..9 {
        let beat = pass(&mut world, EventId(0), 1, "Beat");
        change(&mut world, beat, "heard", ["no", "yes"]);
    }
    let (read, asked) = world.ask(now(&world), 0, 0, "read x");
    let question = pass(&mut world, asked, 1, "Read");
    let found = pass(&mut world, question, 0, "Found { value: 55 }");
    world.answer(now(&world), read, found, "55", "node.rs:2");
    let writes = |value| Fact::Writes { key: 0, value };
    let facts = [writes(77), writes(55), Fact::Reads { key: 0, value: 55 }];
    world.trace.add_facts(facts.map(|fact| vec![fact]));
    world.findings.push(Finding::new("LIN-STALE-READ", "it is old").operations([write, read]));
    let lines = Story::tell(&world.evidence(), 4).lines;
    let is_told = |event| lines.iter().any(|line| line.event == event);
    assert!(is_told(ignored) && is_told(made), "{lines:#?}");
}

#[test]
fn a_coin_is_not_the_length_of_a_chain() {
    let mut world = World::new(2, 1);
    let (pay, arrival) = world.ask(1_000, 0, 0, "spend it");
    change(&mut world, arrival, "waiting", ["", "Payment { coin: 32 }"]);
    for length in 30..=32 {
        let mined = world.timer(length * 1_000, 1, "Mine");
        change(&mut world, mined, "chains", ["", &format!("Chain {{ length: {length} }}")]);
    }
    let (read, asked) = world.ask(50_000, 0, 1, "read");
    world.answer(50_200, read, asked, "{}", "chain.rs:1");
    world.trace.add_facts([vec![Fact::Adds(32)]]);
    world.findings.push(Finding::new("LEDGER-LOST", "it is lost").operations([pay, read]));
    let story = told(&world);
    assert!(story.contains("32 is still at n1 in waiting") && !story.contains("chains"), "{story}");
}
