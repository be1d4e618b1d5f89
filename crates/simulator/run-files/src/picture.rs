//! A run as HTML without scripts, for browsers without JavaScript: the finding, a
//! picture, the few decisive events, and then all events.

use std::fmt::Write as _;

use splitbrain_checkers::show::place::escaped;
use splitbrain_report::trace_file::Timing;
use splitbrain_report::{Caption, Style, transcript};
use splitbrain_term::text::{clock, plural, shown};

use crate::open::Kept;
use crate::page::meaning;

/// The maximum number of events on the page.
const LISTING_LINES: usize = 2_000;

/// The content of the page, as HTML.
pub fn body(kept: &Kept, name: &str) -> String {
    linked_body(kept, name, &|_| None)
}

/// The same with links. `address` has the address for the id of a finding or a line of code.
pub fn linked_body(kept: &Kept, name: &str, address: &dyn Fn(&str) -> Option<String>) -> String {
    let id = kept.findings.first().map_or("", |finding| &finding.id);
    let mut body = format!(
        "<h1>{} <span class=\"finding\">{}</span></h1>\n{}{}",
        escaped(&shown(name, 80)),
        link(id, 40, address),
        linked(kept, address),
        meaning(id).unwrap_or_default()
    );
    let all = escaped(&transcript(&kept.evidence(), LISTING_LINES, Style::PLAIN));
    _ = write!(body, "<h2>All events</h2>\n<pre>{all}</pre>\n");
    body
}

/// A text of at most `most` columns as HTML, and as a link if it has an address.
pub fn link(text: &str, most: usize, address: &dyn Fn(&str) -> Option<String>) -> String {
    let html = escaped(&shown(text, most));
    address(text)
        .map_or_else(|| html.clone(), |to| format!("<a href=\"{}\">{html}</a>", escaped(&to)))
}

fn linked(kept: &Kept, address: &dyn Fn(&str) -> Option<String>) -> String {
    let mut body = String::new();
    if let Some(finding) = kept.findings.first() {
        _ = writeln!(body, "<p>{}</p>", escaped(&shown(&finding.sentence, 1_000)));
    }
    _ = writeln!(body, "<figure>\n{}</figure>", kept.picture(Caption::Without));
    if let Some(recipe) = &kept.recipe {
        _ = writeln!(
            body,
            "<p class=\"quiet\">The smallest failing run, shrunk from seed {}: {}, {}.</p>",
            recipe.seed,
            plural(recipe.operations.len() as u64, "operation"),
            plural(recipe.faults.len() as u64, "fault")
        );
    }
    if !kept.about.story.is_empty() {
        body += "<h3>Why it could happen</h3>\n<table>\n";
        for (number, line) in (1..).zip(&kept.about.story) {
            let when = match kept.about.time {
                Timing::None => format!("step&nbsp;{}", line.at.as_millis()),
                Timing::Virtual | Timing::Real => clock(line.at),
            };
            let source = line.source.as_deref().unwrap_or("");
            _ = writeln!(
                body,
                "<tr><td><b>{number}</b><td>{when}<td>{}<td><span class=\"quiet\">{}</span>",
                escaped(&shown(&line.sentence, 300)),
                link(source, 200, address)
            );
        }
        body += "</table>\n";
    }
    body
}
