//! Reads logs for ShiViz, so that runs of other systems can be looked at.
//!
//! PROBLEM     Such a log has no messages: each line has a host, a vector clock and a text.
//! IDEA        The clock of an event contains a number for each host. If the number for another
//!             host is larger than in the event before, a message has arrived: from the event with
//!             this number on the other host. ShiViz finds messages in the same way.
//! READ NEXT   shiviz_log/expression.rs for logs that begin with a regular expression;
//!             shiviz_log/layout.rs for the others

mod expression;
mod found;
mod layout;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_core::{
    Event, EventId, EventKind, Lane, LaneKind, MessageId, MessageText, Time, Trace,
};
use splitbrain_report::trace_file::{About, Timing, TraceFile};

use found::Found;

/// The expression with which ShiViz reads the logs that splitbrain writes. It takes it from the
/// first line.
pub(crate) const PARSER: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

/// The maximum length of a line.
const LINE_MAX: usize = 1 << 20;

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
    let lines: Vec<&str> =
        if text.contains('\n') { text.lines().collect() } else { text.split('\r').collect() };
    if let Some(at) = lines.iter().position(|line| line.len() > LINE_MAX) {
        bail!("line {} is longer than {} MiB: this is not a ShiViz log", at + 1, LINE_MAX >> 20);
    }
    let events = expression::events(&lines).unwrap_or_else(|| layout::events(&lines))?;
    let (lanes, entries) = entries(events)?;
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

/// The hosts and the events of a log, in the order of the file.
fn entries(events: Vec<Found>) -> Result<(Vec<Lane>, Vec<Entry>)> {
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
    let mut lines = BTreeMap::new();
    for Found { host, clock, text, at, line } in events {
        let own = *clock.get(&host).with_context(|| {
            format!("line {line}: the vector clock has no entry for the event's own host")
        })?;
        let own_lane = lane(&host)?;
        if let Some(before) = lines.insert((own_lane, own), line) {
            bail!(
                "line {line}: duplicate event number {own} for this host (first used on line \
                 {before}). If a second execution starts here, insert '=== 2 ===' above this \
                 line"
            );
        }
        let clock = clock.iter().map(|(host, count)| Ok((lane(host)?, *count)));
        entries.push(Entry { lane: own_lane, clock: clock.collect::<Result<_>>()?, text, at });
    }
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
        ensure!(
            order.len() == places.len(),
            "the vector clocks are inconsistent: the events form a cycle"
        );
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
        let others = [
            "a \"hello there\" {\"a\":1}\nb \"got it\" {\"a\":1,\"b\":1}\nb \"done\" {\"a\":1,\"b\":2}",
            "[9:00] [sys/a] { \"a\" : 1} hello there\n[9:01] [sys/b] {\"a\" : 1, \"b\" : 1} got it\n\
             [9:02] [sys/b] {\"a\" : 1, \"b\" : 2} done",
            "(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\
             a {\"a\":1}\nhello there\nb {\"a\":1,\"b\":1}\ngot it\nb {\"a\":1,\"b\":2}\ndone",
        ];
        for log in logs.into_iter().chain(others) {
            let saved = [
                log.into(),
                format!("{}  \n", log.replace('\n', " \t\n")),
                format!("\n{}\r\n\r\n", log.replace('\n', "\r\n")),
                log.replace('\n', "\r"),
                format!("=== Monday ===\n{log}"),
                format!("The run of Monday\n\n{log}\n"),
            ];
            for log in saved {
                assert_eq!(told(&log), told(HELLO), "{log}");
            }
        }
        let twice = format!("=== 1 ===\n{}\n=== 2 ===\n{}", logs[1], logs[1].replace("done", "x"));
        assert_eq!(told(&twice), told(HELLO));
        let by_host = logs[0].replace("there\n", "there\n=== b ===\n");
        assert_eq!(told(&format!("The run of Monday\n{by_host}")), told(HELLO));
    }

    #[test]
    fn a_text_may_quote_a_clock() {
        let log = "a {\"a\":1}\nhello\nb {\"a\":1,\"b\":1}\ngot from a {\"a\":1}";
        assert_eq!(told(log)[3], "b: got from a {\"a\":1}");
    }

    #[test]
    fn damaged_logs_cause_no_panic() {
        let mut rng = splitbrain_core::Rng::new(5);
        let pieces =
            ["a", " ", "\n", "{", "}", "\"a\":1", "\"é\":2", "é", ",", "===", "\\", PARSER];
        for _ in 0..3_000 {
            let mut piece = |_| pieces[usize::try_from(rng.below(pieces.len() as u64)).unwrap()];
            let noise: String = (0..12).map(&mut piece).collect();
            let log = format!("{noise}\nb {{\"b\":1}}\nhello");
            assert!(read(&log).map_or(true, |read| !read.trace.events.is_empty()), "{log}");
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
        assert!(error("hello").contains("a line with a host name"));
        assert!(error("(?<host>(?<clock>(?<event>\n\nx").starts_with("line 1: "));
        assert!(
            error("(?<host>.) (?<clock>.*) (?<event>.)\n\na x y").starts_with("line 3: invalid")
        );
        assert!(error("a {\"b\":1} x").contains("a matching vector clock"));
        assert!(error("a {\"a\":1} x\na {\"a\":2,} y").starts_with("line 2: invalid vector clock"));
        assert!(error("a {\"a\":1} x\na {\"a\":1} y").contains("second execution"));
        assert!(error(&"a {".repeat(LINE_MAX)).starts_with("line 1 is longer than 1 MiB"));
        assert!(error("a {\"a\":1,\"b\":1} x\nb {\"a\":1,\"b\":1} y").contains("inconsistent"));
    }
}
