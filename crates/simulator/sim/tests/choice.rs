//! Tests that a chosen event changes nothing before it, and that a trace and its recipe tell what
//! the clocks showed.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use splitbrain_core::workload::g_set::{GSet, Request, Response};
use splitbrain_core::{
    Context, DropReason, EventId, EventKind, FaultKind, History, Node, NodeId, RequestId, Time,
    Trace, Verdict, ms,
};
use splitbrain_sim::{
    Choice, Config, Detail, Hosted, Judging, Recipe, Recorded, Subject, Variety, run,
};

/// Sends each element to all others, and notes what its wall clock shows.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Teller {
    known: Vec<u64>,
}

impl Node for Teller {
    type Api = GSet;
    type Message = u64;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.role(if cx.id() == NodeId(0) { "first" } else { "other" });
        Self { known: Vec::new() }
    }
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        note_clock(cx);
        match request {
            Request::Add { element } => {
                self.known.push(element);
                cx.broadcast(element);
                cx.reply(id, Response::AddOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { value: self.known.clone() }),
        }
    }
    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, element: u64) {
        note_clock(cx);
        self.known.push(element);
    }
}

fn note_clock(cx: &mut Context<Teller>) {
    let wall = cx.wall().as_nanos().to_string();
    cx.note(wall);
}

fn subject() -> impl Subject {
    let judge = |_: &History<GSet>, _: &[String]| Verdict::default();
    Hosted::<Teller>::new("teller", Judging { judge, write: |_| String::new() })
}

/// A run with faults of all kinds.
fn recorded(seed: u64) -> (Recipe, Trace) {
    let config =
        Config { faults: FaultKind::ALL.into(), fault_interval: ms(200), ..Config::standard() };
    let config = Variety::Temper.settings(config, seed);
    let recipe = Recipe::draw("teller", "g-set", config, seed);
    (recipe.clone(), traced(&recipe))
}

fn traced(recipe: &Recipe) -> Trace {
    run(&subject(), recipe, Detail::Full).unwrap().trace.unwrap()
}

/// Applies the choice to every seventh event of some runs. Returns how often it was possible.
fn check(choice: Choice, happens: impl Fn(&Trace, EventId) -> bool) -> usize {
    check_each(|_, _, _| choice, happens)
}

/// The same for choices that depend on the run.
fn check_each(
    choice: impl Fn(&Recipe, &Trace, EventId) -> Choice,
    happens: impl Fn(&Trace, EventId) -> bool,
) -> usize {
    let mut applied = 0;
    for seed in 0..6 {
        let (recipe, trace) = recorded(seed);
        for at in (0..trace.events.len()).step_by(7) {
            let event = EventId(u32::try_from(at).unwrap());
            let choice = choice(&recipe, &trace, event);
            let Ok(changed) = choice.apply(&recipe, &trace, event) else { continue };
            let changed = traced(&changed);
            assert_eq!(changed.events[..=at], trace.events[..=at], "seed {seed}, event {at}");
            assert!(happens(&changed, event), "seed {seed}, event {at}: {choice:?}");
            applied += 1;
        }
    }
    applied
}

#[test]
fn a_message_is_lost_and_nothing_before_it_changes() {
    let applied = check(Choice::Lose, |trace, event| {
        let EventKind::Send { message, .. } = trace.events[event.index()].kind else {
            return false;
        };
        trace.events.iter().any(|event| {
            matches!(event.kind, EventKind::Drop { message: lost, reason: DropReason::Loss, .. }
                if lost == message)
        })
    });
    assert!(applied > 50, "{applied}");
}

#[test]
fn a_message_arrives_at_once_and_nothing_before_it_changes() {
    let applied = check(Choice::ArriveFirst, |trace, event| {
        let sent = &trace.events[event.index()];
        let EventKind::Send { message, .. } = sent.kind else { return false };
        // The receiver may be busy, paused or down when the message arrives.
        trace.events[event.index()..].iter().any(|event| match event.kind {
            EventKind::Deliver { message: it, .. } => it == message,
            EventKind::Drop { message: it, reason, .. } => {
                it == message && reason == DropReason::Down && event.at == sent.at
            }
            _ => false,
        })
    });
    assert!(applied > 50, "{applied}");
}

#[test]
fn a_node_crashes_and_nothing_before_the_crash_changes() {
    let applied = check(Choice::Crash, |trace, event| {
        let after = trace.events[event.index()].at + std::time::Duration::from_nanos(1);
        trace
            .events
            .iter()
            .any(|event| event.at == after && matches!(event.kind, EventKind::FaultBegin { .. }))
    });
    assert!(applied > 50, "{applied}");
}

#[test]
fn a_message_arrives_at_a_chosen_time() {
    let late = |trace: &Trace, event: EventId| trace.events[event.index()].at + ms(77);
    let applied = check_each(
        |_, trace, event| Choice::Arrive(late(trace, event)),
        |trace, event| {
            let EventKind::Send { message, .. } = trace.events[event.index()].kind else {
                return false;
            };
            // A handler or a pause may delay the arrival further.
            trace.events.iter().any(|other| {
                other.at >= late(trace, event)
                    && matches!(other.kind, EventKind::Deliver { message: it, .. }
                        | EventKind::Drop { message: it, .. } if it == message)
            })
        },
    );
    assert!(applied > 50, "{applied}");
}

/// Whether something happens one nanosecond after this event.
fn follows(trace: &Trace, event: EventId, what: impl Fn(EventKind) -> bool) -> bool {
    let after = trace.events[event.index()].at + std::time::Duration::from_nanos(1);
    trace.events.iter().any(|event| event.at == after && what(event.kind))
}

#[test]
fn a_node_is_cut_off_or_crashes_while_another_one_acts() {
    let begins = |kind| matches!(kind, EventKind::FaultBegin { .. });
    for choice in [Choice::CutOff(NodeId(1)), Choice::CrashNode(NodeId(1))] {
        let applied = check(choice, |trace, event| follows(trace, event, begins));
        assert!(applied > 50, "{choice:?}: {applied}");
    }
    let nobody = Choice::CutOff(NodeId(99));
    assert_eq!(check(nobody, |_, _| true), 0);
}

#[test]
fn a_fault_ends_early_or_never_happens() {
    let active = |recipe: &Recipe, trace: &Trace, event: EventId| {
        let at = trace.events[event.index()].at;
        let is_active = |fault: &splitbrain_core::Injection| fault.at <= at && fault.ends() > at;
        u32::try_from(recipe.faults.iter().position(is_active).unwrap_or(999)).unwrap()
    };
    let ends = |kind| matches!(kind, EventKind::FaultEnd { .. });
    let applied = check_each(
        |recipe, trace, event| Choice::End(active(recipe, trace, event)),
        |trace, event| follows(trace, event, ends),
    );
    assert!(applied > 50, "{applied}");
    let (recipe, trace) = recorded(1);
    for (at, event) in (0..).zip(&trace.events) {
        let EventKind::FaultBegin { injection, .. } = event.kind else { continue };
        let calmer = Choice::Spare.apply(&recipe, &trace, EventId(at)).unwrap();
        assert_eq!(calmer.faults.len() + 1, recipe.faults.len());
        assert!(!calmer.faults.contains(&recipe.faults[injection as usize]));
        assert_eq!(traced(&calmer).events[..at as usize], trace.events[..at as usize]);
        return;
    }
    panic!("no fault has begun");
}

#[test]
fn a_client_asks_one_more_thing() {
    let (recipe, _) = recorded(0);
    let next = recipe.next_requests(&subject(), 5).unwrap();
    assert_eq!(next.len(), 5);
    assert!(next.iter().any(|(_, request)| request.starts_with("add")), "{next:?}");
    let applied = check_each(
        |recipe, _, _| {
            let next = recipe.next_requests(&subject(), 1).unwrap();
            Choice::Ask(NodeId(0), next[0].0)
        },
        |trace, event| follows(trace, event, |kind| matches!(kind, EventKind::Invoke { .. })),
    );
    assert!(applied > 50, "{applied}");
}

#[test]
fn a_trace_and_its_recipe_tell_what_the_wall_clocks_showed() {
    let mut read = 0;
    for seed in 0..20 {
        let (recipe, trace) = recorded(seed);
        let recorded = Recorded::new(&recipe, &trace);
        for event in &trace.events {
            // A note appears when the handler's effects happen, so only notes of the same moment as
            // their handler can be compared.
            let EventKind::Note { text } = event.kind else { continue };
            let handled = trace.events[event.cause.unwrap().index()].at;
            let wall = recorded.wall(NodeId(event.lane), handled).unwrap();
            assert_eq!(trace.text(text), wall.as_nanos().to_string(), "seed {seed}: {event:?}");
            read += 1;
        }
        assert_eq!(recorded.wall(NodeId(99), Time::ZERO), None);
    }
    assert!(read > 1_000, "{read}");
}
