//! The run as a sequence diagram in the language of Mermaid, which many wikis and editors draw.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use splitbrain_term::text::plural;

use crate::evidence::{Evidence, Fate, Threads};
use crate::story::{ItemKind, items, lost};

/// The run as a sequence diagram with at most `lines` messages and notes. The least important ones
/// are left out first.
pub fn mermaid(evidence: &Evidence<'_>, lines: usize) -> String {
    let threads = Threads::new(evidence);
    let (items, left_out) = items(evidence, &threads, lines);
    let (mut lanes, mut body) = (BTreeSet::new(), String::new());
    for item in &items {
        match &item.kind {
            ItemKind::Flight { flight, says } => {
                let flight = &threads.flights[*flight];
                let (head, end) = match flight.fate {
                    Fate::Arrived(_) => (">>", String::new()),
                    Fate::Lost(_, reason) => ("x", format!(" ({})", lost(reason))),
                    Fate::Flying => (")", " (in flight)".into()),
                };
                let line = if threads.is_response(flight) { "--" } else { "-" };
                let text = escaped(&format!("{says}{end}"));
                lanes.extend([flight.from, flight.to]);
                _ = writeln!(body, "    l{}{line}{head}l{}: {text}", flight.from, flight.to);
            }
            ItemKind::Mark { what, why, .. } => {
                let lane = threads.lane(item.event);
                let why = if why.is_empty() { String::new() } else { format!(" ({why})") };
                lanes.insert(lane);
                _ = writeln!(body, "    Note over l{lane}: {}", escaped(&format!("{what}{why}")));
            }
        }
    }
    let mut text = String::from("sequenceDiagram\n");
    if left_out > 0 {
        _ = writeln!(text, "    %% {} left out", plural(left_out as u64, "event"));
    }
    for lane in lanes {
        _ = writeln!(text, "    participant l{lane} as {}", escaped(&threads.name(lane)));
    }
    text + &body
}

/// The text with a number in place of each letter that means something to Mermaid or to HTML.
fn escaped(text: &str) -> String {
    let mut out = String::new();
    for letter in text.chars() {
        match letter {
            '#' | ';' | '<' | '>' | '&' | '"' | '%' | '{' | '}' | '`' | '\\' => {
                _ = write!(out, "#{};", u32::from(letter));
            }
            _ => out.push(letter),
        }
    }
    out
}
