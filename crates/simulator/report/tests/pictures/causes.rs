//! Causes that leave no event of their own, or only an ordinary one: the story must name them.

use splitbrain_core::{DropReason, EventId, EventKind, Finding, Verdict};
use splitbrain_report::{Page, Style, whole_story};
use splitbrain_sim::GONE;

use super::golden::screen;
use super::worlds::{World, at};

const SECOND: u64 = 1_000_000;

/// The whole story, with single blanks between its words.
pub(crate) fn told(world: &World) -> String {
    whole_story(&world.evidence(), Style::PLAIN).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Sets a timer in the handler of `cause`.
fn set(world: &mut World, cause: EventId, name: &str, expires: u64) -> EventId {
    let (event, timer) = (world.trace.events[cause.index()], world.text(name));
    let kind = EventKind::TimerSet { timer, expires_ns: at(expires) };
    world.event(event.at.as_nanos() / 1_000, event.lane, Some(cause), kind)
}

fn expire(world: &mut World, set: EventId) -> EventId {
    let event = world.trace.events[set.index()];
    let EventKind::TimerSet { timer, expires_ns } = event.kind else { panic!("{event:?}") };
    let kind = EventKind::TimerFire { timer };
    world.event(expires_ns.as_nanos() / 1_000, event.lane, Some(set), kind)
}

pub(crate) fn change(world: &mut World, event: EventId, field: &str, [before, after]: [&str; 2]) {
    world.text(&format!("state\t{}\t{field}\t{before}\t{after}", event.0));
}

pub(crate) fn crash(world: &mut World, micros: u64, lane: u16, why: &str, lost: u32) {
    let why = world.text(why);
    world.event(micros, lane, None, EventKind::Crash { why, lost });
}

/// Ends the run with a request to n1 that gets no answer.
fn stuck(mut world: World) -> World {
    let (read, _) = world.ask(10 * SECOND, 0, 0, "read");
    world.findings.push(Finding::new("LIVE-NO-PROGRESS", "no answer").operations([read]));
    world
}

#[test]
fn a_timer_that_is_never_set_again() {
    let story = |is_set_again: bool| {
        let mut world = World::new(2, 1);
        let timer = set(&mut world, EventId(0), "Retry(7)", 100_000);
        let expiry = expire(&mut world, timer);
        let sent = world.send(100_000, (0, 1), expiry, "Ask", None);
        world.lose(100_000, sent, DropReason::Loss);
        if is_set_again {
            set(&mut world, expiry, "Retry(7)", 20 * SECOND);
        }
        told(&stuck(world))
    };
    assert!(story(false).contains("timer Retry on n1 expires and is never set again"));
    assert!(!story(true).contains("never set"));
}

#[test]
fn a_timer_that_a_restart_forgets() {
    let story = |is_set_again: bool| {
        let mut world = World::new(1, 1);
        set(&mut world, EventId(0), "Doubt(1)", 100_000);
        crash(&mut world, 10_000, 0, "killed", 0);
        let restart = world.event(20_000, 0, None, EventKind::Start);
        if is_set_again {
            set(&mut world, restart, "Doubt(2)", 20 * SECOND);
        }
        told(&stuck(world))
    };
    assert!(story(false).contains("n1 restarts, and never sets timer Doubt again"));
    assert!(!story(true).contains("never sets"));
}

#[test]
fn messages_to_a_node_that_never_restarts() {
    let mut world = World::new(2, 1);
    crash(&mut world, 10_000, 1, GONE, 0);
    for micros in [9_500_000, 9_700_000] {
        let expiry = world.timer(micros, 0, "Again");
        let sent = world.send(micros, (0, 1), expiry, "Ask", None);
        world.lose(micros, sent, DropReason::Down);
    }
    let world = stuck(world);
    let story = told(&world);
    assert!(story.contains("n2 crashes for good"), "{story}");
    assert!(
        story.contains("n1 keeps sending Ask all were sent to n2, but none arrived"),
        "{story}"
    );
    let verdict = Verdict { findings: world.findings.clone(), ..Verdict::default() };
    let screen = screen(&world, &verdict).render(Style::PLAIN, Page::STANDARD);
    assert!(screen.contains("faults  crash n2, without a restart  10ms –"), "{screen}");
    assert!(!screen.contains("messages lost") && !screen.contains("no fault"), "{screen}");
}

#[test]
fn messages_that_do_not_prevent_an_election() {
    let mut world = World::new(2, 0);
    world.role(0, 0, EventId(0), "leader");
    let timer = set(&mut world, EventId(1), "Silence", 250_000);
    for micros in [100_000, 200_000] {
        let sent = world.send(micros, (0, 1), EventId(0), "Prepare", None);
        world.deliver(micros + 1_000, sent);
    }
    let expiry = expire(&mut world, timer);
    world.role(250_000, 1, expiry, "leader");
    world.findings.push(Finding::new("LIVE-NEEDLESS-ELECTION", "n2 in place of n1"));
    let story = told(&world);
    assert!(story.contains("since then, 2 messages from n1 arrived"), "{story}");
    assert!(story.contains("Prepare from n1 reaches n2, and does not set the timer"), "{story}");
}

#[test]
fn a_role_that_is_announced_after_a_batch() {
    let mut world = World::new(2, 1);
    let sent = world.send(1_000, (1, 0), EventId(1), "Vote", None);
    let vote = world.deliver(2_000, sent);
    change(&mut world, vote, "role", ["Candidate", "Leader { peers: {} }"]);
    let timer = set(&mut world, vote, "Write", 2_500);
    let expiry = expire(&mut world, timer);
    world.role(2_500, 0, expiry, "leader");
    world.findings.push(Finding::new("ALWAYS-VIOLATED", "two leaders"));
    assert!(told(&world).contains("n1 becomes leader: Vote from n2"), "{}", told(&world));
}

#[test]
fn an_outdated_message_and_a_lost_write() {
    let mut world = World::new(2, 1);
    let sent = world.send(1_000, (1, 0), EventId(1), "Lease", None);
    let late = world.deliver(900_000, sent);
    change(&mut world, late, "disk.lease", ["0ms", "1100ms"]);
    crash(&mut world, 901_000, 0, "killed", 1);
    let story = told(&stuck(world));
    assert!(story.contains("Lease from n2 reaches n1 sent at 1ms"), "{story}");
    assert!(story.contains("not synced: disk.lease 0ms → 1100ms"), "{story}");
}
