//! A history as a run, for the viewer: a lane for each client, and the faults of the nemesis.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Result;
use splitbrain_core::{
    Described, End, Event, EventId, EventKind, Lane, LaneKind, NodeId, OperationId, SharedSort,
    Time, Trace, Verdict,
};
use splitbrain_histories::format::Nemesis;
use splitbrain_histories::object::{Object, in_words};
use splitbrain_histories::record::Moment;
use splitbrain_histories::{Record, Value};
use splitbrain_report::trace_file::{About, Timing};
use splitbrain_report::{Evidence, StoryLine};
use splitbrain_run_files::open::Kept;
use splitbrain_term::text::shown;
use splitbrain_term::write_out;

use super::judged;
use super::read::{Keep, history_in, read};
use crate::lab::LAB;
use crate::options::check::Check;

/// The maximum number of lanes. All further clients share the last one.
const LANES_MAX: u16 = 60_000;
/// The maximum number of events in the story.
const STORY_LINES: usize = 9;
/// A history that begins later than this, a day, has the times of a calendar.
const LATE_NS: u64 = 86_400_000_000_000;

/// Judges a history, and shows it until Ctrl-C. One that cannot be judged is shown with the reason.
pub(super) fn view(options: &Check, model: Option<&'static Object>, initial: &Value) -> Result<u8> {
    let file = history_in(&options.files[0])?;
    let run = match judged(&file, model, initial, options) {
        Ok(judged) => {
            write_out(&judged.text(None, false))?;
            let (records, object) = (judged.held.records(), Some(judged.object.name));
            as_run(records, &judged.nemesis, &judged.verdict, object)
        }
        Err(why) => {
            let again = Some(&file).filter(|file| *file != Path::new("-"));
            let whole = again.and_then(|file| read(file, Keep::Records, &options.reading).ok());
            let Some(whole) = whole.filter(|whole| whole.held.len() > 0) else { return Err(why) };
            let why = format!("{why:#}");
            let why = why.strip_prefix(&format!("{}: ", file.display())).unwrap_or(&why);
            let hint = "to pass parsing and checker options, use 'splitbrain check FILE --view'";
            write_out(&format!("no verdict: {why}\n{hint}\n"))?;
            let verdict = Verdict { undecided: vec![why.into(), hint.into()], ..Verdict::NOTHING };
            as_run(whole.held.records(), &whole.nemesis, &verdict, None)
        }
    };
    splitbrain_viewer::show_history(&file, run, options.port, LAB)
}

fn as_run(records: &[Record], nemesis: &[Nemesis], verdict: &Verdict, of: Option<&str>) -> Kept {
    let moments = || records.iter().flat_map(|it| [Some(it.invoked), it.completed]).flatten();
    let is_timed = moments().all(|moment| moment.at_ns.is_some());
    let first = moments().filter_map(|moment| moment.at_ns).min();
    let origin = first.filter(|first| *first > LATE_NS).unwrap_or(0);
    // Without times, each event is a step of one millisecond, as in a run of the explorer.
    let time = |moment: Moment| match moment.at_ns.filter(|_| is_timed) {
        Some(at) => Time::from_nanos(at.saturating_sub(origin)),
        None => Time::from_nanos(u64::from(moment.order) * 1_000_000),
    };
    let mut trace = Trace::default();
    add_operations(&mut trace, records, &time);
    let by_lines: BTreeMap<u64, Moment> =
        moments().filter(|_| !nemesis.is_empty()).map(|it| (it.line, it)).collect();
    add_faults(&mut trace, nemesis, &|event| match event.at_ns.filter(|_| is_timed) {
        Some(at) => Time::from_nanos(at.saturating_sub(origin)),
        None => by_lines.range(..event.line).next_back().map_or(Time::ZERO, |(_, it)| time(*it)),
    });
    trace.events.shared_sort_by_key(|event| event.at);
    let evidence = Evidence { trace: &trace, operations: &[], findings: &[], faults: &[] };
    let mut about = About {
        workload: of.map(String::from),
        time: if is_timed { Timing::Real } else { Timing::None },
        verdict: Some(verdict.validity()),
        findings: verdict.findings.clone(),
        undecided: verdict.undecided.clone(),
        story: story(&trace, verdict),
        ..About::new(&evidence, &serde_json::Value::Null, None)
    };
    // A fault that nothing ends lasts as long as the history.
    for fault in about.faults.iter_mut().filter(|fault| fault.end.is_none()) {
        fault.lasts_ns = u64::MAX - fault.at.as_nanos();
    }
    Kept::new(about, trace)
}

/// Adds the clients, their operations, and the events of these in the order of the history.
fn add_operations(trace: &mut Trace, records: &[Record], time: &dyn Fn(Moment) -> Time) {
    let processes: BTreeSet<_> = records.iter().map(|record| record.process).collect();
    let lanes: BTreeMap<_, _> = processes.into_iter().zip(0..LANES_MAX).collect();
    let names = lanes.keys().map(ToString::to_string);
    let more = records.iter().any(|it| !lanes.contains_key(&it.process)).then(|| "others".into());
    trace.lanes = names.chain(more).map(|name| Lane { name, kind: LaneKind::Client }).collect();
    let mut events = Vec::new();
    for (operation, record) in (0..).map(OperationId).zip(records) {
        let lane = lanes.get(&record.process).copied().unwrap_or(LANES_MAX);
        let (request, answer) = in_words(record);
        let on = record.node.as_ref().map_or(String::new(), |node| format!(" on {node}"));
        let invoked = time(record.invoked);
        let completed = record.completed.map(|moment| time(moment).max(invoked));
        let event = |at, kind| Event { at, lane, cause: None, kind };
        events.push((record.invoked.order, event(invoked, EventKind::Invoke { operation })));
        if let (Some(moment), Some(at)) = (record.completed, completed) {
            events.push((moment.order, event(at, EventKind::Complete { operation })));
        }
        trace.operations.push(Described {
            process: record.process,
            node: NodeId(u16::MAX - 1),
            request: shown(&request, 300) + &on,
            answer: shown(&answer, 300),
            invoked,
            completed,
            end: record.end,
        });
    }
    events.shared_sort_by_key(|(order, _)| *order);
    trace.events = events.into_iter().map(|(_, event)| event).collect();
}

/// Adds the faults. The nemesis logs each function twice, before and after its work; a fault lasts
/// from the first event of the function that begins it to the last of the one that ends it.
fn add_faults(trace: &mut Trace, nemesis: &[Nemesis], time: &dyn Fn(&Nemesis) -> Time) {
    let mut open: Vec<(u32, &str)> = Vec::new();
    let calls = nemesis.chunk_by(|one, other| one.function == other.function);
    for call in calls.flat_map(|same| same.chunks(2)) {
        let (first, last) = (&call[0], &call[call.len() - 1]);
        let mut add = |at, kind| trace.events.push(Event { at, lane: 0, cause: None, kind });
        let function = &*first.function;
        let ended: Vec<_> = open.extract_if(.., |(_, begun)| ends(function, begun)).collect();
        for (injection, _) in &ended {
            add(time(last), EventKind::FaultEnd { injection: *injection });
        }
        if !ended.is_empty() || undone(function).is_some() {
            continue;
        }
        let injection = u32::try_from(trace.texts.len()).unwrap_or(u32::MAX);
        add(time(first), EventKind::FaultBegin { injection, text: injection });
        let is_ended = |later: &Nemesis| later.line > last.line && ends(&later.function, function);
        if function.starts_with("start")
            || LASTING.contains(&function)
            || nemesis.iter().any(is_ended)
        {
            open.push((injection, function));
        } else {
            add(time(last), EventKind::FaultEnd { injection });
        }
        let value = if last.value.is_empty() { &first.value } else { &last.value };
        trace.texts.push(format!("{function}{}{value}", if value.is_empty() { "" } else { ": " }));
    }
}

/// Functions whose faults last even if nothing ends them.
const LASTING: [&str; 3] = ["kill", "pause", "partition"];

/// If a function only ends faults: what follows its verb, such as `-partition`.
fn undone(function: &str) -> Option<&str> {
    ["stop", "heal", "resume", "restart", "reset"].iter().find_map(|it| function.strip_prefix(it))
}

/// Whether a function of the nemesis ends the fault that another one has begun.
fn ends(function: &str, begun: &str) -> bool {
    let (verb, rest) = function.split_at(function.find(['-', '_']).unwrap_or(function.len()));
    let (fault, of) = begun.split_at(begun.find(['-', '_']).unwrap_or(begun.len()));
    let is_same = rest.is_empty() || rest == of || rest[1..] == *begun;
    match verb {
        "stop" | "heal" => is_same && !matches!(fault, "kill" | "pause" | "bump" | "strobe"),
        "start" | "restart" => is_same && fault == "kill",
        "resume" => is_same && fault == "pause",
        "reset" => is_same && matches!(fault, "bump" | "strobe"),
        _ => false,
    }
}

/// The ends of the operations that the worst finding names.
fn story(trace: &Trace, verdict: &Verdict) -> Vec<StoryLine> {
    let found = verdict.findings.iter().take(1).flat_map(|finding| &finding.operations);
    let named: BTreeSet<&OperationId> = found.take(STORY_LINES).collect();
    let line = |(event, it): (EventId, &Event)| {
        let (EventKind::Invoke { operation } | EventKind::Complete { operation }) = it.kind else {
            return None;
        };
        let Described { process, request, answer, completed, end, .. } =
            trace.operations.get(named.get(&operation)?.index())?;
        let (request, answer) = (shown(request, 80), shown(answer, 80));
        let sentence = match (it.kind, end) {
            (EventKind::Invoke { .. }, _) if completed.is_some() => return None,
            (_, End::Unknown) => format!("{process} never learns the outcome of {request}"),
            (_, End::Failed) => format!("{process} learns that {request} failed"),
            (_, End::Ok) if answer.is_empty() => format!("{process} completes {request}"),
            (_, End::Ok) => format!("{process} gets a response: {request} → {answer}"),
        };
        // The sentence of the finding may call a transaction by its position in the history.
        let name = format!("T{}", operation.0);
        let mut words = verdict.findings[0].sentence.split(|char: char| !char.is_alphanumeric());
        let sentence =
            if words.any(|it| it == name) { format!("{name}: {sentence}") } else { sentence };
        Some(StoryLine { at: it.at, sentence, source: None, event, says: String::new() })
    };
    (0..).map(EventId).zip(&trace.events).filter_map(line).collect()
}

#[cfg(test)]
mod tests {
    use splitbrain_histories::{Limits, Records};

    use super::*;

    /// Checks the faults of a history in which the nemesis calls a function in each second.
    #[track_caller]
    fn check(functions: &str, faults: &[(&str, u64, Option<u64>)]) {
        let mut file = String::from("{:process 0 :type :invoke :f :read :time 0}\n");
        for (second, f) in (1..).zip(functions.split(' ')) {
            file += &format!("{{:process :nemesis :type :info :f :{f} :time {second}000000000}}\n")
                .repeat(2);
        }
        file += "{:process 0 :type :ok :f :read :time 9000000000}";
        let mut from = Records::open(file.as_bytes(), Limits::default()).unwrap();
        let records: Vec<Record> = from.by_ref().map(Result::unwrap).collect();
        let run = as_run(&records, from.nemesis(), &Verdict::NOTHING, None);
        let end = |id: EventId| run.trace.events[id.index()].at.as_millis() / 1_000;
        let found = run.about.faults.iter();
        let found: Vec<_> =
            found.map(|it| (&*it.text, it.at.as_millis() / 1_000, it.end.map(end))).collect();
        assert_eq!(found, faults);
    }

    #[test]
    fn a_fault_lasts_until_the_function_that_ends_it() {
        check("start stop stop start", &[("start", 1, Some(2)), ("start", 4, None)]);
        check("start kill start", &[("start", 1, None), ("kill", 2, Some(3))]);
        check(
            "kill start-partition pause start stop-partition resume",
            &[("kill", 1, Some(4)), ("start-partition", 2, Some(5)), ("pause", 3, Some(6))],
        );
        check(
            "bump-clock compact reset-clock",
            &[("bump-clock", 1, Some(3)), ("compact", 2, Some(2))],
        );
    }
}
