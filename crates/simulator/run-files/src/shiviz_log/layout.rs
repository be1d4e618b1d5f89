//! Finds the events of a log that has no regular expression.
//!
//! IDEA        A line is an event if it has a vector clock, and names one of the clock's hosts. All
//!             events of a log have one layout: that which fits most of them.
//! RULES       Blanks, empty lines and headings do not matter. If a host begins again after a line
//!             `=== ... ===`, that part is a later execution, and is left out.

use std::collections::BTreeSet;

use anyhow::{Result, bail};

use super::found::{Clock, Found, clock};

/// A line with a clock.
struct Marked<'a> {
    at: usize,
    host: String,
    place: Place,
    clock: Clock,
    /// The line before the clock without the host, and the line after the clock.
    before: &'a str,
    after: &'a str,
}

/// Where the host stands.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    /// Alone before the clock.
    Alone,
    /// At the beginning of the line, or directly before the clock.
    AmongWords,
    /// At the end of the line before.
    Above,
}

/// The events of the first execution.
pub(super) fn events(lines: &[&str]) -> Result<Vec<Found>> {
    let lines: Vec<&str> = lines.iter().map(|line| line.trim()).collect();
    let mut marked = Vec::new();
    for at in 0..lines.len() {
        marked.extend(mark(&lines, at)?);
    }
    // The text of an event may quote a clock. If events name their hosts alone, such texts do not.
    let count = |place| marked.iter().filter(|it| it.place == place).count();
    let place =
        [Place::Above, Place::AmongWords, Place::Alone].into_iter().max_by_key(|it| count(*it));
    marked.retain(|it| Some(it.place) == place || it.place == Place::Alone);
    if marked.is_empty() {
        bail!(
            "not a valid trace: could not find a line with a host name and a matching vector \
             clock"
        );
    }
    let texts = texts(&lines, &marked);
    let found = marked.into_iter().zip(texts).map(|(Marked { at, host, clock, .. }, text)| Found {
        host,
        clock,
        text: text.into(),
        at: None,
        line: at + 1,
    });
    Ok(first_execution(&lines, found.collect()))
}

/// The clock of a line and its host, if it has both.
fn mark<'a>(lines: &[&'a str], at: usize) -> Result<Option<Marked<'a>>> {
    /// No more braces of a line are tried.
    const TRIED: usize = 16;
    let line = lines[at];
    for (begin, _) in line.match_indices('{').take(TRIED) {
        let (before, rest) = (line[..begin].trim_end(), &line[begin..]);
        let (text, after) = rest.split_at(rest.find('}').map_or(rest.len(), |end| end + 1));
        let clock = match clock(text) {
            Ok(clock) => clock,
            Err(why)
                if !before.is_empty()
                    && text.contains(&format!("\"{before}\":"))
                    && !text.contains(":\"") =>
            {
                bail!("line {}: invalid vector clock {text:.60}: {why}", at + 1)
            }
            Err(_) => continue,
        };
        let above = at.checked_sub(1).map_or("", |above| lines[above]);
        let hosts = clock.keys().filter(|host| !host.is_empty());
        let placed = hosts.filter_map(|host| Some((place(host, before, above)?, host)));
        let best = placed.min_by_key(|((rank, ..), host)| (*rank, usize::MAX - host.len()));
        if let Some(((_, place, before), host)) = best {
            let (host, after) = (host.clone(), after.trim_start_matches('"').trim());
            return Ok(Some(Marked { at, host, place, clock, before, after }));
        }
    }
    Ok(None)
}

/// If the words before a clock name this host: how surely, where, and the rest of the words.
fn place<'a>(host: &str, before: &'a str, above: &str) -> Option<(u8, Place, &'a str)> {
    let is_word = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
    fn without<'a>(text: &'a str, host: &str) -> Option<&'a str> {
        let text = text.strip_suffix(host);
        text.filter(|rest| !rest.ends_with(|c: char| c.is_alphanumeric() || c == '-' || c == '_'))
    }
    let ends = |text: &'a str| {
        without(text, host).or_else(|| without(text.trim_end_matches(|c| !is_word(c)), host))
    };
    let begins = before.strip_prefix(host).filter(|rest| rest.starts_with([' ', '\t', ':']));
    match (begins, ends(before)) {
        (_, Some("")) => Some((0, Place::Alone, "")),
        (Some(rest), _) => Some((1, Place::AmongWords, rest.trim_matches([' ', '\t', ':', '"']))),
        (_, Some(rest)) => Some((2, Place::AmongWords, rest.trim())),
        _ => without(above, host).map(|_| (3, Place::Above, "")),
    }
}

/// The text of each event: after its clock, in the line after it, in the line before it, or before
/// its clock. The first of these places that fits the most events has all texts.
fn texts<'a>(lines: &[&'a str], marked: &[Marked<'a>]) -> Vec<&'a str> {
    let taken: BTreeSet<usize> = marked.iter().map(|it| it.at).collect();
    let free = |at: Option<usize>| {
        let line = at.filter(|at| !taken.contains(at)).and_then(|at| lines.get(at).copied());
        line.filter(|line| !is_heading(line)).unwrap_or_default()
    };
    let each = |text: &dyn Fn(&Marked<'a>) -> &'a str| marked.iter().map(text).collect::<Vec<_>>();
    if marked[0].place == Place::Above {
        return each(&|it| free(it.at.checked_sub(2)));
    }
    let places = [
        each(&|it| it.after),
        each(&|it| free(Some(it.at + 1))),
        each(&|it| free(it.at.checked_sub(1))),
        each(&|it| it.before),
    ];
    let fitting = |texts: &Vec<&str>| texts.iter().filter(|text| !text.is_empty()).count();
    // What stands before a host is often only a date, so it is the text if nothing else is.
    let [after, below, above, before] = places;
    let best = [above, below, after].into_iter().max_by_key(fitting);
    best.filter(|best| 2 * fitting(best) > fitting(&before)).unwrap_or(before)
}

fn is_heading(line: &str) -> bool {
    ["===", "---", "# ", "##"].iter().any(|mark| line.starts_with(mark))
}

/// Leaves out each part of the log in which a host of an earlier part begins again.
fn first_execution(lines: &[&str], all: Vec<Found>) -> Vec<Found> {
    let (mut first, mut seen): (Vec<Found>, BTreeSet<(String, u64)>) = Default::default();
    let name = |event: &Found| (event.host.clone(), event.clock[&event.host]);
    let mut all = all.into_iter().peekable();
    let ends = (1..).zip(lines).filter(|(_, line)| line.starts_with("==="));
    for end in ends.map(|(end, _)| end).chain([usize::MAX]) {
        let part: Vec<Found> = std::iter::from_fn(|| all.next_if(|it| it.line < end)).collect();
        if !part.iter().any(|event| seen.contains(&name(event))) {
            seen.extend(part.iter().map(name));
            first.extend(part);
        }
    }
    first
}
