//! A run as HTML without scripts, for reports and for browsers without JavaScript: the finding, a
//! picture, the few decisive events, and then all events.

use std::fmt::Write as _;

use splitbrain_judges::show::meaning;
use splitbrain_judges::show::place::escaped;
use splitbrain_judges::show::visible::{clock, plural, shown};
use splitbrain_lab::{Story, Style, svg, transcript};

use crate::kept::Kept;

/// The maximum number of decisive events on the page, and of all events.
const STORY_LINES: usize = 7;
const LISTING_LINES: usize = 2_000;

/// The content of the page, as HTML.
pub fn body(kept: &Kept, name: &str) -> String {
    let id = kept.findings.first().map_or("", |finding| &finding.id);
    let mut body = format!(
        "<h1>{} <span class=\"finding\">{}</span></h1>\n{}{}",
        escaped(&shown(name, 80)),
        escaped(&shown(id, 40)),
        told(kept),
        meaning(id).unwrap_or_default()
    );
    let all = escaped(&transcript(&kept.evidence(), LISTING_LINES, Style::PLAIN));
    _ = write!(body, "<h2>All events</h2>\n<pre>{all}</pre>\n");
    body
}

/// The finding, the picture and the decisive events, as HTML.
pub fn told(kept: &Kept) -> String {
    let evidence = kept.evidence();
    let mut body = String::new();
    if let Some(finding) = kept.findings.first() {
        _ = writeln!(body, "<p>{}</p>", escaped(&shown(&finding.sentence, 1_000)));
    }
    _ = writeln!(body, "<figure>\n{}</figure>", svg(&evidence));
    if let Some(recipe) = &kept.recipe {
        _ = writeln!(
            body,
            "<p class=\"quiet\">The smallest run that fails, from the cluster of seed {}: {}, {}.</p>",
            recipe.seed,
            plural(recipe.operations.len() as u64, "operation"),
            plural(recipe.faults.len() as u64, "fault")
        );
    }
    let story = Story::tell(&evidence, STORY_LINES);
    if !story.lines.is_empty() {
        body += "<h3>Why it could happen</h3>\n<table>\n";
        for line in &story.lines {
            let source = line.source.as_deref().unwrap_or("");
            _ = writeln!(
                body,
                "<tr><td>{}<td>{}<td><span class=\"quiet\">{}</span>",
                clock(line.at),
                escaped(&line.sentence),
                escaped(source)
            );
        }
        body += "</table>\n";
    }
    body
}
