//! Malicious texts and senseless traces: every picture stays valid and safe to print.

use splitbrain_core::{Finding, OperationId, Verdict};
use splitbrain_report::{Colour, Glyphs, Page, Style, listing, svg, text, transcript};

use super::golden::screen;
use super::worlds::{self, World};

/// The width of a line on a terminal, for the few wide characters in the hostile texts.
fn columns(line: &str) -> usize {
    line.chars().map(|char| if ('\u{2e80}'..'\u{a000}').contains(&char) { 2 } else { 1 }).sum()
}

fn assert_is_safe(text: &str) {
    for char in text.chars().filter(|char| *char != '\n') {
        assert!(!char.is_control(), "{char:?} in {text:?}");
        let hidden = ['\u{202e}', '\u{2066}', '\u{2028}', '\u{feff}', '\u{301}', '\u{ffff}'];
        assert!(!hidden.contains(&char), "{char:?} in {text:?}");
    }
}

pub(crate) fn assert_fits(text: &str, lines: usize) {
    assert_is_safe(text);
    assert!(text.lines().count() <= lines, "more than {lines} lines:\n{text}");
    for line in text.lines() {
        assert!(columns(line) <= 80, "{} columns: {line}", columns(line));
    }
}

/// Reads the XML of a diagram, and accepts only the elements and attributes that a diagram may
/// have.
fn assert_is_picture(svg: &str) {
    const ELEMENTS: [&str; 8] = ["svg", "title", "style", "rect", "path", "circle", "g", "text"];
    const ATTRIBUTES: [&str; 22] = [
        "xmlns",
        "class",
        "width",
        "height",
        "viewBox",
        "role",
        "fill",
        "stroke",
        "stroke-width",
        "stroke-dasharray",
        "x",
        "y",
        "font-family",
        "font-size",
        "font-weight",
        "text-anchor",
        "cx",
        "cy",
        "r",
        "rx",
        "d",
        "",
    ];
    assert_is_safe(svg);
    let mut open: Vec<&str> = Vec::new();
    let mut rest = svg;
    while let Some(start) = rest.find('<') {
        assert_is_text(&rest[..start]);
        let end = rest[start..].find('>').expect("every tag ends") + start;
        let tag = &rest[start + 1..end];
        rest = &rest[end + 1..];
        if let Some(name) = tag.strip_prefix('/') {
            assert_eq!(open.pop(), Some(name));
            continue;
        }
        let (name, attributes) = tag.split_once(' ').unwrap_or((tag, ""));
        assert!(ELEMENTS.contains(&name), "<{tag}>");
        let is_empty = attributes.ends_with('/');
        let parts: Vec<&str> = attributes.trim_end_matches('/').split('"').collect();
        assert!(parts.len() % 2 == 1, "<{tag}>");
        for pair in parts.chunks(2) {
            let name = pair[0].trim().trim_end_matches('=');
            assert!(ATTRIBUTES.contains(&name), "{name:?} in <{tag}>");
            assert_is_text(pair.get(1).unwrap_or(&""));
        }
        if !is_empty {
            open.push(name);
        }
    }
    assert_eq!((open.len(), rest.trim()), (0, ""));
}

/// Checks a text or an attribute's value: every ampersand must begin an entity that XML knows.
fn assert_is_text(text: &str) {
    for part in text.split('&').skip(1) {
        let known = ["amp;", "lt;", "gt;", "quot;", "#39;"];
        assert!(known.iter().any(|entity| part.starts_with(entity)), "&{part}");
    }
}

fn assert_all(world: &World) {
    let verdict = Verdict { findings: world.findings.clone(), ..Verdict::default() };
    let evidence = world.evidence();
    assert_fits(&screen(world, &verdict).render(Style::PLAIN, Page::STANDARD), 24);
    assert_fits(&screen(world, &verdict).render(Style::PLAIN, Page::WHOLE), 400);
    assert_fits(&listing(&evidence, 40, Style::PLAIN), 42);
    assert_fits(&transcript(&evidence, 40, Style::PLAIN), 40 * 4 + 2);
    assert_fits(&text(&evidence, 40, Style::PLAIN), 42);
    let ascii = Style { colour: Colour::Never, glyphs: Glyphs::Ascii };
    let page = screen(world, &verdict).render(ascii, Page::STANDARD) + &text(&evidence, 40, ascii);
    assert_fits(&page, 24 + 42);
    assert!(page.is_ascii());
    let picture = svg(&evidence);
    assert_is_picture(&picture);
    assert_eq!(svg(&evidence), picture, "the same trace gives the same bytes");
    assert!(picture.len() < 1 << 20, "{} bytes", picture.len());
}

#[test]
fn senseless_traces_are_drawn() {
    for seed in 0..150 {
        assert_all(&worlds::wild(seed));
    }
}

#[test]
fn honest_traces_are_drawn() {
    for world in [
        worlds::stale_read(),
        worlds::lost_write(),
        worlds::lost_broadcast(),
        worlds::busy(),
        worlds::late_copy(),
        worlds::counted_twice(),
        World::new(1, 0),
        World::new(200, 30),
    ] {
        assert_all(&world);
    }
}

#[test]
fn a_megabyte_is_cut() {
    let mut world = worlds::stale_read();
    for filling in ["x", "日", "\u{202e}", "\x1b[31m", "<&\"'>"] {
        let long = filling.repeat((1 << 20) / filling.len());
        for message in &mut world.trace.messages {
            message.body.clone_from(&long);
            message.label.clone_from(&long);
        }
        world.trace.texts.iter_mut().for_each(|text| text.clone_from(&long));
        world.trace.lanes[1].name.clone_from(&long);
        world.trace.operations[1].request.clone_from(&long);
        world.trace.operations[2].answer.clone_from(&long);
        world.findings = vec![Finding::new("LIN-STALE-READ", &*long).operations([OperationId(2)])];
        assert_all(&world);
    }
}

#[test]
fn an_empty_run_is_drawn() {
    let mut world = World::new(1, 0);
    world.trace = splitbrain_core::Trace::default();
    world.findings.push(Finding::new("AVAILABILITY", "nothing was answered"));
    assert_all(&world);
}
