//! Reads logs for ShiViz, so that runs of other systems can be looked at.
//!
//! PROBLEM     Such a log has no messages: each line has a host, a vector clock and a text.
//! IDEA        The clock of an event contains a number for each host. If the number for another
//!             host is larger than in the event before, a message has arrived: from the event with
//!             this number on the other host. ShiViz finds messages in the same way.
//! CAVEATS     The events are found with a regular expression of JavaScript. The first line of the
//!             log may contain this expression; otherwise, the usual ones are tried.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use regex_lite::{Captures, Regex};
use splitbrain_core::{
    Event, EventId, EventKind, Lane, LaneKind, MessageId, MessageText, Time, Trace,
};
use splitbrain_lab::trace_file::{About, Timing, TraceFile};

/// The expression with which ShiViz reads the logs that splitbrain writes. It takes it from the
/// first line.
pub(crate) const PARSER: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

/// The expressions for logs that contain none.
const USUAL: [&str; 3] = [
    PARSER,
    r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})$",
    r"(?<host>\S*) (?<clock>{.*}) (?<event>.*)",
];

/// The time between two events of a log without times.
const STEP: Duration = Duration::from_millis(1);

/// An event of the log.
struct Entry {
    lane: u16,
    /// How many events of each host it knows of.
    clock: BTreeMap<u16, u64>,
    text: String,
    /// Nanoseconds, if the log has them.
    at: Option<u64>,
}

/// Reads a log.
pub(crate) fn read(text: &str) -> Result<TraceFile> {
    let text = text.replace("\r\n", "\n");
    let (parser, log) = parser(text.trim())?;
    let (lanes, entries) = entries(&parser, log)?;
    let order = Order::new(&entries)?;
    let mut writer = Writer { trace: Trace { lanes, ..Trace::default() }, sent: BTreeMap::new() };
    let begin = entries.iter().filter_map(|entry| entry.at).min();
    let mut now = Time::ZERO;
    for (step, number) in (1..).zip(&order.order) {
        let entry = &entries[*number];
        let at = entry.at.zip(begin).map(|(at, begin)| Time::from_nanos(at - begin));
        now = at.unwrap_or(Time::ZERO + STEP * step).max(now);
        writer.write(*number, now, &entries, &order);
    }
    let time = if begin.is_some() { Timing::Real } else { Timing::None };
    let about = About { time, ..About::default() }.of(&writer.trace);
    Ok(TraceFile { about, trace: writer.trace, missing: None })
}

/// The expression that finds the events, and the log without it. Of several executions in one file,
/// only the first is read.
fn parser(text: &str) -> Result<(Regex, &str)> {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    if ["(?<host>", "(?<clock>", "(?<event>"].iter().all(|group| first.contains(group)) {
        let parser = expression(first).map_err(|why| anyhow!("line 1: {why}"))?;
        let (delimiter, rest) = rest.split_once('\n').unwrap_or((rest, ""));
        if delimiter.trim().is_empty() {
            return Ok((parser, rest.trim()));
        }
        let delimiter = expression(delimiter).map_err(|why| anyhow!("line 2: {why}"))?;
        let log = delimiter.split(rest).map(str::trim).find(|log| !log.is_empty());
        return Ok((parser, log.unwrap_or_default()));
    }
    for usual in USUAL {
        let parser = expression(usual)?;
        let found =
            parser.captures(text).filter(|found| found.get(0).is_some_and(|it| it.start() == 0));
        if found.is_some_and(|found| clock(&found).is_ok()) {
            return Ok((parser, text));
        }
    }
    bail!("no event with a host and a vector clock, as ShiViz needs them")
}

/// Translates an expression of JavaScript, where a brace without a number is an ordinary character.
fn expression(text: &str) -> Result<Regex, regex_lite::Error> {
    let (mut out, mut letters, mut in_class) =
        (String::from("(?m)"), text.chars().peekable(), false);
    while let Some(letter) = letters.next() {
        match letter {
            '\\' if letters.peek() == Some(&' ') => (),
            '\\' => {
                out.push('\\');
                out.extend(letters.next());
            }
            '{' if !in_class && !letters.peek().is_some_and(char::is_ascii_digit) => out += r"\{",
            _ => {
                in_class = (in_class || letter == '[') && letter != ']';
                out.push(letter);
            }
        }
    }
    Regex::new(&out)
}

/// The clock of an event: for each host, how many of its events it knows of.
fn clock(found: &Captures<'_>) -> Result<BTreeMap<String, u64>> {
    let text = found.name("clock").map_or("", |clock| clock.as_str());
    let clock = serde_json::from_str(text).with_context(|| format!("the clock {text:.60}"))?;
    Ok(clock)
}

/// The hosts and the events of a log, in the order of the file.
fn entries(parser: &Regex, log: &str) -> Result<(Vec<Lane>, Vec<Entry>)> {
    let (mut hosts, mut lanes, mut entries) = (BTreeMap::new(), Vec::new(), Vec::new());
    let mut lane = |host: &str| -> Result<u16> {
        if let Some(lane) = hosts.get(host) {
            return Ok(*lane);
        }
        let lane = u16::try_from(lanes.len()).context("there are too many hosts")?;
        lanes.push(Lane { name: host.into(), kind: LaneKind::Node });
        hosts.insert(String::from(host), lane);
        Ok(lane)
    };
    for found in parser.captures_iter(log) {
        let group = |name| found.name(name).map_or("", |group| group.as_str());
        let start = found.get(0).map_or(0, |all| all.start());
        let line =
            || format!("event on line {} of the log", 1 + log[..start].matches('\n').count());
        let (host, known) = (lane(group("host"))?, clock(&found).with_context(line)?);
        let clock = known.iter().map(|(host, count)| Ok((lane(host)?, *count)));
        let clock: BTreeMap<u16, u64> = clock.collect::<Result<_>>()?;
        ensure!(clock.contains_key(&host), "{}: its clock does not name its own host", line());
        let at = group("timestamp").parse().ok();
        entries.push(Entry { lane: host, clock, text: group("event").trim().into(), at });
    }
    ensure!(!entries.is_empty(), "the expression finds no event in the log");
    Ok((lanes, entries))
}

/// An order of all events in which causes come first, and the messages between them.
struct Order {
    order: Vec<usize>,
    /// For each event, the events on other hosts from which it has heard.
    heard: Vec<Vec<usize>>,
    /// For each event, the events on other hosts that have heard from it.
    told: Vec<Vec<usize>>,
}

impl Order {
    fn new(entries: &[Entry]) -> Result<Self> {
        let mut places: BTreeMap<(u16, u64), usize> = BTreeMap::new();
        for (number, entry) in entries.iter().enumerate() {
            places.insert((entry.lane, entry.clock[&entry.lane]), number);
        }
        let mut heard = vec![Vec::new(); entries.len()];
        // For each event, the next one on its host, and how many events must come before it.
        let mut next = vec![None; entries.len()];
        let mut waits = vec![0_usize; entries.len()];
        let mut last: Option<(u16, usize)> = None;
        for ((lane, _), number) in &places {
            let before = last.filter(|(host, _)| host == lane).map(|(_, number)| number);
            last = Some((*lane, *number));
            heard[*number] = senders(*number, before, entries, &places);
            waits[*number] = heard[*number].len() + usize::from(before.is_some());
            if let Some(before) = before {
                next[before] = Some(*number);
            }
        }
        let mut told = vec![Vec::new(); entries.len()];
        for (number, from) in heard.iter().enumerate() {
            from.iter().for_each(|from| told[*from].push(number));
        }
        // Of the possible next events, the earliest comes first; without times, that with the
        // smallest clock.
        let key = |number: usize| {
            let entry = &entries[number];
            let known = entry.clock.values().fold(0_u64, |sum, count| sum.saturating_add(*count));
            Reverse((entry.at.unwrap_or(known), number))
        };
        let mut ready: BinaryHeap<_> =
            places.values().filter(|number| waits[**number] == 0).map(|it| key(*it)).collect();
        let mut order = Vec::new();
        while let Some(Reverse((_, number))) = ready.pop() {
            order.push(number);
            for after in told[number].iter().chain(&next[number]) {
                waits[*after] -= 1;
                if waits[*after] == 0 {
                    ready.push(key(*after));
                }
            }
        }
        ensure!(order.len() == places.len(), "the clocks contradict each other: no event is first");
        Ok(Self { order, heard, told })
    }
}

/// The events on other hosts from which an event has received a message: the latest ones that
/// happened before it, but not before the previous event on its host. If one of them happened
/// before another, it is left out.
fn senders(
    number: usize,
    before: Option<usize>,
    entries: &[Entry],
    places: &BTreeMap<(u16, u64), usize>,
) -> Vec<usize> {
    let entry = &entries[number];
    let was_known = |lane: &u16| before.and_then(|it| entries[it].clock.get(lane)).copied();
    let new = entry
        .clock
        .iter()
        .filter(|(lane, count)| **lane != entry.lane && **count > was_known(lane).unwrap_or(0));
    // Some events of the other host may be missing in the log.
    let latest = |(lane, count): (&u16, &u64)| {
        places.range((*lane, 0)..=(*lane, *count)).next_back().map(|(_, number)| *number)
    };
    let new: Vec<usize> = new.filter_map(latest).collect();
    let is_told = |number: &usize| {
        let Entry { lane, clock, .. } = &entries[*number];
        let knows = |other: &usize| entries[*other].clock.get(lane) >= Some(&clock[lane]);
        new.iter().any(|other| other != number && knows(other))
    };
    new.iter().filter(|number| !is_told(number)).copied().collect()
}

struct Writer {
    trace: Trace,
    /// The messages between two events of the log: the sending, and the message.
    sent: BTreeMap<(usize, usize), (EventId, MessageId)>,
}

impl Writer {
    fn push(&mut self, at: Time, lane: u16, cause: Option<EventId>, kind: EventKind) -> EventId {
        self.trace.events.push(Event { at, lane, cause, kind });
        EventId(u32::try_from(self.trace.events.len() - 1).unwrap_or(u32::MAX))
    }

    /// Writes an event of the log: the messages that it has received, its text, and the messages
    /// that it has sent.
    fn write(&mut self, number: usize, at: Time, entries: &[Entry], order: &Order) {
        let Entry { lane, text, .. } = &entries[number];
        let mut cause = None;
        for from in &order.heard[number] {
            let Some((send, message)) = self.sent.remove(&(*from, number)) else { continue };
            let kind = EventKind::Deliver { from: entries[*from].lane, message };
            cause = Some(self.push(at, *lane, Some(send), kind));
        }
        let note = u32::try_from(self.trace.texts.len()).unwrap_or(u32::MAX);
        self.trace.texts.push(text.clone());
        let told = self.push(at, *lane, cause, EventKind::Note { text: note });
        for to in &order.told[number] {
            let message = MessageId(u32::try_from(self.trace.messages.len()).unwrap_or(u32::MAX));
            let label = text.split_whitespace().next().unwrap_or("message").into();
            self.trace.messages.push(MessageText { label, body: text.clone() });
            let kind = EventKind::Send { to: entries[*to].lane, message, source: None };
            let send = self.push(at, *lane, Some(told), kind);
            self.sent.insert((number, *to), (send, message));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The events of a log in words.
    fn told(log: &str) -> Vec<String> {
        let trace = read(log).unwrap().trace;
        let events = (0..).map(EventId).zip(&trace.events);
        events
            .map(|(id, event)| {
                format!("{}: {}", trace.lane(event.lane), crate::run_formats::words(&trace, id))
            })
            .collect()
    }

    const HELLO: &str = r#"(?<host>\w+) "(?<event>.*)" (?<clock>{.*})

b "got it" {"a":1, "b":1}
a "hello there" {"a":1}
b "done" {"a":1, "b":2}"#;

    #[test]
    fn messages_are_found_in_the_clocks() {
        let told = told(HELLO);
        let wanted =
            ["a: hello there", "a: send hello to b", "b: receive hello from a", "b: got it"];
        assert_eq!(told[..4], wanted);
        assert_eq!(told[4..], ["b: done"]);
    }

    #[test]
    fn usual_logs_need_no_expression() {
        let logs = [
            "a {\"a\":1}\nhello there\nb {\"a\":1,\"b\":1}\ngot it\nb {\"a\":1,\"b\":2}\ndone",
            "hello there\na {\"a\":1}\ngot it\nb {\"a\":1,\"b\":1}\ndone\nb {\"a\":1,\"b\":2}",
            "a {\"a\":1} hello there\nb {\"a\":1,\"b\":1} got it\nb {\"a\":1,\"b\":2} done",
        ];
        for log in logs {
            assert_eq!(told(log), told(HELLO), "{log}");
        }
    }

    #[test]
    fn what_is_written_for_shiviz_is_read_again() {
        let trace = read(HELLO).unwrap().trace;
        let mut log = Vec::new();
        crate::run_formats::shiviz::write(&trace, &mut log).unwrap();
        let again = read(str::from_utf8(&log).unwrap()).unwrap().trace;
        assert_eq!(again.lanes.len(), trace.lanes.len());
        let notes = |trace: &Trace| {
            trace.events.iter().filter(|it| matches!(it.kind, EventKind::Note { .. })).count()
        };
        assert_eq!(notes(&again), trace.events.len());
        assert_eq!(again.messages.len(), trace.messages.len());
    }

    #[test]
    fn a_log_that_makes_no_sense_says_why() {
        let error = |log: &str| format!("{:#}", read(log).err().unwrap());
        assert!(error("hello").contains("no event with a host"));
        assert!(error("(?<host>(?<clock>(?<event>\n\nx").starts_with("line 1: "));
        assert!(
            error("(?<host>.) (?<clock>.*) (?<event>.)\n\na x y").contains("line 1 of the log")
        );
        assert!(error("a {\"b\":1} x").contains("does not name its own host"));
        assert!(error("a {\"a\":1,\"b\":1} x\nb {\"a\":1,\"b\":1} y").contains("contradict"));
    }
}
