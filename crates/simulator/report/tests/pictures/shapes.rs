//! The shapes of nodes in verdicts and steps, and the mark of lies.

use serde_json::{Value, json};
use splitbrain_core::{EventId, EventKind, Finding, Rng, Verdict};
use splitbrain_report::{
    Evidence, Glyphs, Page, StepShapes, Style, all_shapes, differing_shapes, listing, steps, svg,
    with_lies_marked,
};

use super::golden::{check, screen};
use super::hostile::assert_fits;
use super::worlds::{self, HOSTILE, World};

const ASCII: Style = Style { glyphs: Glyphs::Ascii, ..Style::PLAIN };

pub(crate) fn show(world: &mut World, event: EventId, node: u16, name: &str, shape: &Value) {
    world.text(&format!("shape\t{}\t{node}\t{name}\t{shape}", event.0));
}

/// A log with twenty old entries, and these after them.
pub(crate) fn log(new: &[(u64, &str)], committed: u64) -> Value {
    let old = (1..=20).map(|value| json!([1, format!("y={value}")]));
    let entries: Vec<Value> = old.chain(new.iter().map(|entry| json!(entry))).collect();
    json!({"kind": "log", "first": 1, "entries": entries, "committed": committed})
}

/// Figure 8 of the Raft paper: n1 commits an entry of term 2 in term 4, and n5 replaces it.
fn figure_8() -> World {
    let mut world = World::new(5, 1);
    let mut millis = 0;
    let mut lead = |world: &mut World, leader: u16, to: &[u16], new: &[(u64, &str)], committed| {
        millis += 100;
        let fired = world.timer(millis * 1_000, leader, "Silence");
        world.role(millis * 1_000, leader, fired, "leader");
        show(world, fired, leader, "log", &log(new, committed));
        for to in to {
            let sent = world.send(millis * 1_000, (leader, *to), fired, "Append", None);
            let arrived = world.deliver(millis * 1_000, sent);
            world.role(millis * 1_000, *to, arrived, "follower");
            show(world, arrived, *to, "log", &log(new, 20));
        }
        fired
    };
    lead(&mut world, 0, &[1, 2, 3, 4], &[], 20);
    lead(&mut world, 0, &[1], &[(2, "x=1")], 20);
    lead(&mut world, 4, &[], &[(3, "x=2")], 20);
    lead(&mut world, 0, &[2], &[(2, "x=1")], 21);
    lead(&mut world, 4, &[3, 0, 1, 2], &[(3, "x=2")], 20);
    let fired = lead(&mut world, 4, &[], &[(3, "x=2")], 21);
    let text = world.text("one command in each place");
    let broken = world.event(600_000, 4, Some(fired), EventKind::Violated { text });
    world.findings.push(Finding::new("ALWAYS-VIOLATED", "n5 breaks a rule").events([broken]));
    world
}

/// A chain of twenty blocks, and after them `length` blocks of this branch.
fn chain(branch: u64, length: u64, settled: u64) -> Value {
    let id =
        |height: u64| format!("{:x}", if height > 20 { height + 100 * branch } else { height });
    let block = |height| json!([id(height), id(height - 1), format!("slot {}", height + branch)]);
    let blocks: Vec<Value> = (1..=20 + length).map(block).collect();
    json!({"kind": "tree", "blocks": blocks, "head": id(20 + length), "settled": id(settled)})
}

/// A stale read among nodes that have a shape of each kind.
fn every_kind() -> World {
    let mut world = worlds::stale_read();
    for node in 0..3_u16 {
        let ahead = u64::from(node == 0);
        let (me, target) = (20_000 * node, (node == 1).then_some(65_535));
        let shapes = [
            ("term", json!({"kind": "value", "text": (2 - ahead).to_string()})),
            ("epoch", json!({"kind": "value", "text": "7"})),
            ("log", log(&[(1, "x=3"), (1, "x=7")][..1 + usize::from(node == 0)], 20 + ahead)),
            ("chain", chain(ahead, 2 + u64::from(node), 18)),
            (
                "store",
                json!({"kind": "table", "rows": [["x", (3 + 4 * ahead).to_string()], ["y", "20"]]}),
            ),
            ("clock", json!({"kind": "clock", "counters": [3 + ahead, node, 0]})),
            (
                "votes",
                json!({"kind": "votes", "voters": &["n2", "n3"][..node.into()], "needed": 2}),
            ),
            ("ids", json!({"kind": "ring", "me": me, "known": [50_000, 62_000], "target": target})),
        ];
        for (name, shape) in shapes {
            show(&mut world, EventId(node.into()), node, name, &shape);
        }
    }
    world
}

fn verdict_of(world: &World) -> Verdict {
    Verdict { findings: world.findings.clone(), ..Verdict::default() }
}

#[test]
fn a_verdict_shows_the_logs_before_a_committed_entry_is_replaced() {
    let world = figure_8();
    let verdict = verdict_of(&world);
    let screen = screen(&world, &verdict);
    let (_, steps) = steps(&world.evidence(), 99, Style::PLAIN);
    let shapes = StepShapes::new(&world.evidence(), &steps);
    let mut page = vec![
        screen.render(Style::PLAIN, Page::STANDARD),
        screen.render(ASCII, Page { columns: 50, ..Page::STANDARD }),
    ];
    let drawn = (0..steps.len()).map(|step| shapes.draw(step, 5, 80, Style::PLAIN));
    page.extend(drawn.filter(|text| text.contains('*')).skip(4));
    check("figure-8.txt", &page.join("\n"));
}

#[test]
fn every_kind_is_drawn() {
    let world = every_kind();
    let verdict = verdict_of(&world);
    let screen = screen(&world, &verdict).render(Style::PLAIN, Page::STANDARD);
    assert_fits(&screen, 23);
    let all = [Style::PLAIN, ASCII].map(|style| all_shapes(&world.evidence(), style));
    check("shapes.txt", &(screen + &all.concat()));
}

#[test]
fn a_final_block_is_shown_before_it_is_given_up() {
    let mut world = worlds::stale_read();
    show(&mut world, EventId(0), 0, "chain", &chain(1, 2, 21));
    show(&mut world, EventId(1), 1, "chain", &chain(0, 3, 20));
    show(&mut world, EventId(9), 0, "chain", &chain(0, 3, 20));
    let text = differing_shapes(&world.evidence(), 9, Style::PLAIN);
    assert!(text.contains("next, n1 drops a block that it considered final"), "{text}");
    assert!(text.contains("[slot 22] ─ slot 23 ◀ n1"), "{text}");
}

#[test]
fn one_command_in_two_ballots_is_no_loss() {
    let mut world = worlds::stale_read();
    show(&mut world, EventId(0), 0, "log", &log(&[(2, "x=1")], 21));
    show(&mut world, EventId(1), 1, "log", &log(&[(3, "x=1")], 21));
    let text = all_shapes(&world.evidence(), Style::PLAIN);
    assert!(text.contains("[t3 x=1]") && !text.contains("has committed"), "{text}");
}

#[test]
fn stories_and_listings_do_not_show_the_parts_of_states() {
    let (plain, mut world) = (worlds::stale_read(), every_kind());
    for text in ["field\t0\t0\tterm\t1", "timer\t0\t0\tBeat\tset", "states end\t1"] {
        world.text(text);
    }
    let page = |world: &World| {
        screen(world, &verdict_of(world)).render(Style::PLAIN, Page::WHOLE)
            + &listing(&world.evidence(), 99, Style::PLAIN)
            + &svg(&world.evidence())
    };
    assert_eq!(page(&world), page(&plain), "the states end before the error");
}

#[test]
fn only_false_messages_are_marked_as_lies() {
    let mut world = World::new(2, 0);
    for (note, body) in [("withholds Vote(1)", "Vote(2)"), ("Vote(4), in truth Vote(3)", "Vote(4)")]
    {
        let text = world.text(&format!("lies to n2: {note}"));
        world.event(0, 0, Some(EventId(0)), EventKind::Note { text });
        world.send(0, (0, 1), EventId(0), body, None);
    }
    let marked = Evidence { trace: &with_lies_marked(&world.trace), ..world.evidence() };
    let text = listing(&marked, 9, Style::PLAIN);
    assert!(text.contains("n2  Vote(2)") && text.contains("n2  LIE Vote(4)"), "{text}");
}

/// A shape with malicious texts, extreme numbers, and blocks that may form cycles.
fn wild_shape(rng: &mut Rng, kind: u64) -> Value {
    let text = |rng: &mut Rng| rng.pick(&HOSTILE).repeat(*rng.pick(&[0, 1, 1, 30]));
    let number = |rng: &mut Rng| *rng.pick(&[0, 1, 2, 3, 70, u64::MAX - 1, u64::MAX]);
    let id = |rng: &mut Rng| if rng.below(9) == 0 { text(rng) } else { rng.below(12).to_string() };
    let list = |rng: &mut Rng, item: &dyn Fn(&mut Rng) -> Value| -> Vec<Value> {
        (0..*rng.pick(&[0, 1, 3, 9, 64, 65])).map(|_| item(rng)).collect()
    };
    match kind {
        0 => json!({"kind": "value", "text": text(rng)}),
        1 => {
            let entries = list(rng, &|rng| json!([number(rng), text(rng)]));
            json!({"kind": "log", "first": number(rng), "entries": entries, "committed": number(rng)})
        }
        2 => {
            let blocks = list(rng, &|rng| json!([id(rng), id(rng), text(rng)]));
            json!({"kind": "tree", "blocks": blocks, "head": id(rng), "settled": id(rng)})
        }
        3 => {
            let known = list(rng, &|rng| json!(number(rng) & 0xffff));
            json!({"kind": "ring", "me": 65_535, "known": known, "target": number(rng) & 0xffff})
        }
        4 => json!({"kind": "table", "rows": list(rng, &|rng| json!([id(rng), text(rng)]))}),
        5 => json!({"kind": "clock", "counters": list(rng, &|rng| json!(number(rng)))}),
        6 => json!({"kind": "votes", "voters": list(rng, &|_| json!("n9")), "needed": 0}),
        _ => json!(text(rng)),
    }
}

#[test]
fn hostile_shapes_fit_and_are_safe_to_print() {
    let mut drawn = 0;
    for seed in 0..60 {
        let (mut world, rng) = (worlds::wild(seed), &mut Rng::new(seed));
        for event in 0..20 {
            let (name, kind) = (rng.below(3), rng.below(40));
            let shape = wild_shape(rng, if kind < 8 { kind } else { (seed + name) % 7 });
            let name = HOSTILE[usize::try_from(name + seed % 2).unwrap()];
            show(&mut world, EventId(event), u16::try_from(rng.below(9)).unwrap(), name, &shape);
        }
        let (evidence, verdict) = (world.evidence(), verdict_of(&world));
        assert_fits(&screen(&world, &verdict).render(Style::PLAIN, Page::STANDARD), 24);
        assert_fits(&differing_shapes(&evidence, 9, Style::PLAIN), 9);
        let all = all_shapes(&evidence, ASCII);
        assert!(all.is_ascii());
        assert_fits(&all, 99);
        drawn += usize::from(!all.is_empty());
        let (_, steps) = steps(&evidence, 12, Style::PLAIN);
        let shapes = StepShapes::new(&evidence, &steps);
        for (step, columns) in (0..=steps.len()).zip([80, 30, 55].into_iter().cycle()) {
            assert_fits(&shapes.draw(step, step, columns, Style::PLAIN), step);
        }
    }
    assert!(drawn > 30, "{drawn}");
}
