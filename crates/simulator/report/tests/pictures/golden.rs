//! Compares each picture with a version that a person has read and approved.

use std::path::Path;
use std::time::Duration;

use splitbrain_core::{EventId, EventKind, Finding, Verdict};
use splitbrain_report::{
    CAUSES, Colour, Counts, Frames, Glyphs, Latency, Metrics, Page, Requests, Screen, Step, Story,
    Style, frames, listing, svg, text, transcript,
};

use super::worlds::{self, World};

#[expect(clippy::disallowed_methods, reason = "UPDATE=1 is how golden files are rewritten")]
pub(crate) fn check(name: &str, picture: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(name);
    if std::env::var("UPDATE").is_ok() {
        std::fs::write(&file, picture).unwrap();
    }
    let golden = std::fs::read_to_string(&file).unwrap_or_default().replace("\r\n", "\n");
    assert!(golden == picture, "{name} has changed; UPDATE=1 rewrites it. It is now:\n{picture}");
}

pub(crate) fn screen<'a>(world: &'a World, verdict: &'a Verdict) -> Screen<'a> {
    let step = |command: &str, what: &str| Step { command: command.into(), what: what.into() };
    Screen {
        program: "primary-backup",
        verdict,
        evidence: world.evidence(),
        counts: Counts {
            seed: Some(17),
            worlds: 18,
            worlds_planned: 200,
            operations: (world.trace.operations.len() as u64, 300),
            faults: (world.faults.len() as u64, 9),
            nodes: (3, 3),
        },
        metrics: Some(Metrics {
            operations: 300,
            writes: 120,
            messages: Some(1_812),
            bytes: Some(99_123),
            syncs: Some(120),
            latency: Some(Latency {
                p50: 1_200_000,
                p95: 3_000_000,
                p99: 4_100_000,
                max: 77_000_000,
            }),
            stable: None,
            idle: Some((412, Duration::from_secs(20))),
            requests: Requests::default(),
            refusals: None,
        }),
        elapsed: Some(Duration::from_millis(310)),
        causes: CAUSES,
        notes: &[],
        next: vec![
            step("splitbrain replay latest", "the same run again, with its whole trace"),
            step("splitbrain explain LIN-STALE-READ", "what it means, and what usually fixes it"),
        ],
    }
}

fn pictures(name: &str, world: &World) {
    let verdict = Verdict { findings: world.findings.clone(), ..Verdict::default() };
    let evidence = world.evidence();
    let page = [
        screen(world, &verdict).render(Style::PLAIN, Page::STANDARD),
        listing(&evidence, 30, Style::PLAIN),
        text(&evidence, 30, Style::PLAIN),
    ];
    check(&format!("{name}.txt"), &page.join("\n"));
    check(&format!("{name}.svg"), &svg(&evidence));
}

#[test]
fn step_by_step_the_diagram_is_the_same() {
    let world = worlds::lost_write();
    let Frames { head, frames } = frames(&world.evidence(), 30, Style::PLAIN);
    let rows: Vec<String> =
        std::iter::once(head).chain(frames.iter().map(|frame| frame.row.clone())).collect();
    assert_eq!(rows.join("\n") + "\n", text(&world.evidence(), 30, Style::PLAIN));
    let told: Vec<&str> = frames
        .iter()
        .filter(|frame| frame.is_decisive && frame.source.is_some())
        .map(|frame| &*frame.sentence)
        .collect();
    assert_eq!(told, ["n1 tells c1 that write x=1 is done", "n1 answers c2: read x → no such key"]);
}

/// The rows of the terminal's diagram of a run in which n1 sends these messages to n2.
fn rows(messages: &[&str]) -> Vec<String> {
    let mut world = World::new(2, 0);
    for (at, says) in (1..).zip(messages) {
        let timer = world.timer(at * 1_000, 0, "Beat");
        let sent = world.send(at * 1_000, (0, 1), timer, says, None);
        world.deliver(at * 1_000 + 500, sent);
    }
    text(&world.evidence(), 30, Style::PLAIN).lines().skip(1).map(String::from).collect()
}

#[test]
fn the_terminal_folds_equal_messages_and_no_others() {
    let folded = rows(&["Beat"; 20]);
    assert!(folded.len() == 2 && folded.iter().all(|row| row.contains(" ×20")), "{folded:?}");
    let mixed = rows(&["Put(1)", "Put(1)", "Put(2)", "Put(1)"]);
    let said: Vec<bool> = mixed[1..].iter().map(|row| row.contains("×2")).collect();
    assert_eq!(said, [true, false, false], "{mixed:?}");
}

#[test]
fn a_story_does_not_call_different_messages_repeats() {
    for (second, words) in
        [("Block { height: 1 }", "(2 times)"), ("Block { height: 2 }", "(2 messages)")]
    {
        let mut world = World::new(2, 1);
        let (write, asked) = world.ask(1_000, 0, 0, "write x=1");
        for says in ["Block { height: 1 }", second] {
            let sent = world.send(2_000, (0, 1), asked, says, None);
            world.lose(2_000, sent, splitbrain_core::DropReason::Partition);
        }
        world.answer(3_000, write, asked, "", "chain.rs:9");
        world.findings.push(Finding::new("LIN-LOST-WRITE", "lost").operations([write]));
        assert!(told(&world).iter().any(|line| line.contains(words)), "{:?}", told(&world));
    }
}

#[test]
fn the_terminal_marks_a_lie() {
    let has_lie = |note: &str| {
        let mut world = World::new(2, 0);
        let (timer, text) = (world.timer(1_000, 0, "Beat"), world.text(note));
        world.event(1_000, 0, Some(timer), EventKind::Note { text });
        let sent = world.send(1_000, (0, 1), timer, "Vote", None);
        world.deliver(2_000, sent);
        splitbrain_report::text(&world.evidence(), 30, Style::PLAIN).contains("~~Vote~~")
    };
    assert!(has_lie("lies to n2: yes, in truth no"));
    assert!(!has_lie("lies to n2: withholds Vote") && !has_lie("lies to n20: no"));
}

#[test]
fn a_stale_read() {
    pictures("stale-read", &worlds::stale_read());
}

#[test]
fn a_lost_write() {
    pictures("lost-write", &worlds::lost_write());
}

#[test]
fn a_lost_broadcast() {
    pictures("lost-broadcast", &worlds::lost_broadcast());
}

#[test]
fn a_busy_run() {
    pictures("busy", &worlds::busy());
}

#[test]
fn a_valid_and_an_unknown_verdict() {
    let world = World::new(3, 0);
    let mut verdict = Verdict::default();
    verdict.remarks.push(("values read".into(), "117 of 120".into()));
    let mut passed = screen(&world, &verdict);
    passed.program = "majority-register";
    passed.counts = Counts { worlds: 10_000, worlds_planned: 10_000, ..Counts::default() };
    passed.elapsed = Some(Duration::from_millis(12_340));
    let mut doubt = Verdict::default();
    doubt.undecided.push("no element was ever read, so none can be missed".into());
    let mut unknown = screen(&world, &doubt);
    unknown.counts = Counts { worlds: 1, worlds_planned: 200, ..Counts::default() };
    unknown.metrics = None;
    let page =
        [passed.render(Style::PLAIN, Page::STANDARD), unknown.render(Style::PLAIN, Page::STANDARD)];
    check("pass-and-doubt.txt", &page.join("\n"));
}

#[test]
fn in_ascii_and_in_colour() {
    let world = worlds::stale_read();
    let verdict = Verdict { findings: world.findings.clone(), ..Verdict::default() };
    let ascii = Style { colour: Colour::Never, glyphs: Glyphs::Ascii };
    let page = [
        screen(&world, &verdict).render(ascii, Page::STANDARD),
        text(&world.evidence(), 30, ascii),
    ]
    .join("\n");
    assert!(page.is_ascii(), "{page}");
    check("stale-read-ascii.txt", &page);
    let ansi = Style { colour: Colour::Ansi, glyphs: Glyphs::Unicode };
    let colourful = screen(&world, &verdict).render(ansi, Page::STANDARD);
    check("stale-read-ansi.txt", &colourful.replace('\x1b', "␛"));
}

#[test]
fn a_screen_fits_a_terminal_of_any_width() {
    let worlds = [
        worlds::stale_read(),
        worlds::lost_write(),
        worlds::lost_broadcast(),
        worlds::busy(),
        World::new(3, 0),
    ];
    for world in &worlds {
        let verdict = Verdict { findings: world.findings.clone(), ..Verdict::default() };
        let screen = screen(world, &verdict);
        for columns in 40..=200 {
            let text = screen.render(Style::PLAIN, Page { columns, ..Page::STANDARD });
            let is_wide = |line: &&str| line.chars().count() > columns;
            assert_eq!(text.lines().find(is_wide), None, "{columns}:\n{text}");
            let words = |text: &str| text.split_whitespace().map(String::from).collect::<Vec<_>>();
            for command in &screen.next {
                let (all, words) = (words(&text), words(&command.command));
                let is_whole = all.windows(words.len()).any(|window| window == words);
                assert!(is_whole, "{columns}: {} is broken:\n{text}", command.command);
            }
        }
        assert_eq!(
            screen.render(Style::PLAIN, Page { columns: 200, ..Page::STANDARD }),
            screen.render(Style::PLAIN, Page::STANDARD)
        );
    }
}

/// The sentences of a cluster's story.
fn told(world: &World) -> Vec<String> {
    Story::tell(&world.evidence(), 5).lines.into_iter().map(|line| line.sentence).collect()
}

/// A node that works for several clients at once may answer all of them when one message arrives.
#[test]
fn an_answer_is_that_of_its_own_client() {
    let mut world = World::new(1, 2);
    let (first, _) = world.ask(1_000, 0, 0, "add 1");
    let (second, asked) = world.ask(2_000, 1, 0, "add 2");
    world.answer(2_200, first, asked, "one", "batch.rs:9");
    world.answer(2_200, second, asked, "two", "batch.rs:9");
    let told = listing(&world.evidence(), 20, Style::PLAIN);
    assert!(told.contains("n1 → c1  one") && told.contains("n1 → c2  two"), "{told}");
}

#[test]
fn a_story_shows_a_late_message() {
    assert_eq!(
        told(&worlds::late_copy()),
        [
            "Copy(x, 2) from n1 reaches n2 too late, at 9ms",
            "n1 tells c1 that write x=2 is done",
            "n2 cannot know of write x=2 yet",
            "n2 answers c2: read x → 1",
        ]
    );
}

#[test]
fn a_story_shows_a_duplicated_message() {
    assert_eq!(
        told(&worlds::counted_twice()),
        [
            "n1 tells c1 that add 1 is done",
            "Add(1) from n1 reaches n2 a second time",
            "n2 answers c2: read → 2",
        ]
    );
}

/// A receiver that does not recognise a retry processes the request twice, as if the network had
/// duplicated the message.
#[test]
fn a_story_shows_a_retry() {
    let mut world = World::new(2, 2);
    let (add, asked) = world.ask(1_000, 0, 0, "add 1");
    for at in [2_000, 4_000] {
        let sent = world.send(at, (0, 1), asked, "Add(1)", Some("retry.rs:4"));
        world.deliver(at + 1_000, sent);
    }
    world.answer(6_000, add, asked, "", "retry.rs:9");
    let (read, asked) = world.ask(7_000, 1, 1, "read");
    world.answer(8_000, read, asked, "2", "retry.rs:12");
    world.findings.push(Finding::new("COUNTER-WRONG", "twice").operations([add, read]));
    let told = told(&world);
    assert!(told.iter().any(|line| line == "Add(1) from n1 reaches n2 again"), "{told:?}");
}

/// Two nodes have a vote from the same node, because that node forgot its first vote in a crash.
#[test]
fn a_story_shows_the_crash_that_made_a_node_forget() {
    let mut world = World::new(3, 0);
    let text = world.text("candidate");
    for node in 0..3 {
        world.event(500, node, None, EventKind::Role { text });
    }
    let first = world.send(1_000, (0, 1), EventId(0), "Vote", Some("vote.rs:4"));
    let first = world.deliver(2_000, first);
    let why = world.text("killed");
    world.event(3_000, 0, None, EventKind::Crash { why, lost: 0 });
    let again = world.event(4_000, 0, None, EventKind::Start);
    let second = world.send(5_000, (0, 2), again, "Vote", Some("vote.rs:4"));
    let second = world.deliver(6_000, second);
    let text = world.text("one leader");
    let broken = world.event(6_000, 2, Some(second), EventKind::Violated { text });
    world.findings.push(Finding::new("ALWAYS-VIOLATED", "two").events([first, broken]));
    let told = told(&world);
    let votes = told.iter().position(|line| line == "Vote from n1 reaches n2");
    let crash = told.iter().position(|line| line == "n1 crashes");
    assert!(votes.is_some() && votes < crash, "it matters more than who was a candidate: {told:?}");
}

/// A learner may be looking for the very text that a listing cuts off.
#[test]
fn a_transcript_shows_what_a_listing_cuts() {
    let mut world = World::new(2, 0);
    let says = "Log { term: 3, start: 4, before: 2, log: [Entry { term: 3 }], committed: 17 }";
    let sent = world.send(1_000, (0, 1), EventId(0), says, None);
    world.deliver(2_000, sent);
    let (cut, whole) = (
        listing(&world.evidence(), 9, Style::PLAIN),
        transcript(&world.evidence(), 9, Style::PLAIN),
    );
    assert!(!cut.contains("committed: 17") && cut.contains('…'), "{cut}");
    assert!(whole.contains("committed: 17") && !whole.contains('…'), "{whole}");
}

/// The story of a flood shows which messages are sent, and not which node was the leader at what
/// time.
#[test]
fn a_story_of_a_flood_names_what_is_sent() {
    let mut world = World::new(2, 1);
    let (_, mut cause) = world.ask(1_000, 0, 0, "add 1");
    for at in 0..40 {
        let sent = world.send(2_000 + at * 10, (0, 1), cause, "Log { .. }", Some("flood.rs:4"));
        let heard = world.deliver(2_001 + at * 10, sent);
        let sent = world.send(2_002 + at * 10, (1, 0), heard, "Lack(3)", Some("flood.rs:7"));
        cause = world.deliver(2_003 + at * 10, sent);
    }
    let ping = world.send(3_000, (1, 0), cause, "Ping", Some("flood.rs:9"));
    world.deliver(3_001, ping);
    assert_eq!(told(&world), [""; 0], "nothing is wrong yet");
    world.findings.push(Finding::new("LIVE-RUNAWAY", "no end in sight"));
    assert_eq!(told(&world), ["n1 sends Log 40 times", "n2 sends Lack 40 times"]);
}

#[test]
fn a_story_keeps_to_its_length_and_names_its_sources() {
    let world = worlds::stale_read();
    for lines in 0..8 {
        assert!(Story::tell(&world.evidence(), lines).lines.len() <= lines);
    }
    let three = Story::tell(&world.evidence(), 3).lines;
    let sources: Vec<_> = three.iter().filter_map(|line| line.source.as_deref()).collect();
    assert_eq!(sources, ["primary.rs:71", "primary.rs:58"]);
}

#[test]
fn without_a_finding_there_is_no_story() {
    let mut world = worlds::stale_read();
    world.findings.clear();
    assert_eq!(Story::tell(&world.evidence(), 5), Story::default());
}
