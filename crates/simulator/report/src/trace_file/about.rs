//! The facts about a run in a trace file, other than the events: the verdict, the story, the
//! faults, and the clocks of the nodes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use splitbrain_core::{
    Cut, EventId, EventKind, Fault, Finding, Injection, LaneKind, NodeId, Target, Time, Trace,
    Validity,
};
use splitbrain_sim::{ClockError, Recipe, Recorded, cut_links};

use crate::evidence::Evidence;
use crate::story::{Story, StoryLine};

/// The known facts about a run, other than its events.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct About {
    /// The program that wrote the file.
    pub made_by: Option<String>,
    /// The tested node.
    pub program: Option<String>,
    /// The workload.
    pub workload: Option<String>,
    /// The seed of the simulated cluster.
    pub seed: Option<u64>,
    /// The meaning of the times.
    pub time: Timing,
    /// The trace's digest, in hexadecimal.
    pub digest: String,
    /// The sizes of the trace.
    pub counts: Sizes,
    /// The verdict, if there is one.
    pub verdict: Option<Validity>,
    /// The findings, worst first.
    pub findings: Vec<Finding>,
    /// The reasons why there is no verdict.
    pub undecided: Vec<String>,
    /// The events that explain the first finding.
    pub story: Vec<StoryLine>,
    /// The faults, in the order of the recipe.
    pub faults: Vec<FaultSpan>,
    /// The wall clocks that are wrong.
    pub clocks: Vec<ClockError>,
}

/// The meaning of the times in a trace.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Timing {
    /// Simulated time.
    Virtual,
    /// The time of a clock.
    Real,
    /// None: the times only number the steps.
    #[default]
    None,
}

/// The sizes of a trace.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Sizes {
    /// The number of nodes.
    pub nodes: usize,
    /// The number of nodes, clients and services.
    pub lanes: usize,
    /// The number of events.
    pub events: usize,
    /// The number of messages.
    pub messages: usize,
    /// The number of operations.
    pub operations: usize,
}

/// A fault, as it happened in a run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct FaultSpan {
    /// The number to which events refer.
    pub injection: u32,
    /// The fault in words.
    pub text: String,
    /// The event of its beginning; `None` if the run ended first.
    pub begin: Option<EventId>,
    /// The event of its end.
    pub end: Option<EventId>,
    /// The time of its beginning.
    #[serde(rename = "at_ns")]
    pub at: Time,
    /// Its duration in nanoseconds.
    pub lasts_ns: u64,
    /// The affected node; `None` if it affects links.
    pub lane: Option<u16>,
    /// For a partition, the links that deliver nothing, as pairs of sender and receiver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cut: Option<Vec<(u16, u16)>>,
    /// The fault as data, if it is known.
    pub fault: Option<Fault>,
}

/// The number of events in a story.
const STORY_LINES: usize = 7;

/// The maximum size of a cluster for which the cut links are listed one by one.
const CUT_NODES_MAX: usize = 50;

impl About {
    /// Describes a run. `verdict` is the content of its `verdict.json`, and `recipe` the recipe
    /// that gave the run, if there is one.
    pub fn new(evidence: &Evidence<'_>, verdict: &Value, recipe: Option<&Recipe>) -> Self {
        let story = Story::tell(evidence, STORY_LINES).lines;
        Self { story, ..Self::without_story(evidence, verdict, recipe) }
    }

    /// The same without the story, which takes most of the time and of the code.
    pub fn without_story(
        evidence: &Evidence<'_>,
        verdict: &Value,
        recipe: Option<&Recipe>,
    ) -> Self {
        let text = |name: &str| verdict.get(name).and_then(Value::as_str).map(String::from);
        let seed = verdict.pointer("/failure/seed").and_then(Value::as_u64);
        let reasons = verdict.get("undecided").and_then(Value::as_array);
        let reason = |reason: &Value| reason.as_str().map(String::from);
        Self {
            made_by: Some(concat!("splitbrain ", env!("CARGO_PKG_VERSION")).into()),
            program: recipe.map(|recipe| recipe.program.clone()).or_else(|| text("program")),
            workload: recipe.map(|recipe| recipe.workload.clone()).or_else(|| text("workload")),
            seed: recipe.map(|recipe| recipe.seed).or(seed),
            time: match recipe {
                Some(_) => Timing::Virtual,
                // A run of the explorer has bounds or a scenario, and takes no time.
                None if ["bounds", "scenario"].iter().any(|it| verdict.get(it).is_some()) => {
                    Timing::None
                }
                None => Timing::Real,
            },
            verdict: verdict.get("verdict").and_then(|it| Validity::deserialize(it).ok()),
            findings: evidence.findings.to_vec(),
            undecided: reasons.into_iter().flatten().filter_map(reason).collect(),
            faults: faults(evidence),
            clocks: recipe
                .map(|recipe| Recorded::clock_errors(recipe, evidence.trace))
                .unwrap_or_default(),
            ..Self::default()
        }
    }

    /// The same description, with the digest and the sizes of this trace.
    #[must_use]
    pub fn of(mut self, trace: &Trace) -> Self {
        self.digest = format!("{:016x}", trace.digest);
        self.counts = Sizes {
            nodes: trace.lanes.iter().filter(|lane| lane.kind == LaneKind::Node).count(),
            lanes: trace.lanes.len(),
            events: trace.events.len(),
            messages: trace.messages.len(),
            operations: trace.operations.len(),
        };
        self
    }

    /// The faults as in a recipe. Empty if one of them is known only by its description.
    pub fn injections(&self) -> Vec<Injection> {
        let injection = |span: &FaultSpan| {
            let lasts = std::time::Duration::from_nanos(span.lasts_ns);
            Some(Injection { at: span.at, lasts, fault: span.fault.clone()? })
        };
        self.faults.iter().map(injection).collect::<Option<_>>().unwrap_or_default()
    }
}

/// The faults of a run: those that were planned, in their order, then those that appear only in
/// events.
fn faults(evidence: &Evidence<'_>) -> Vec<FaultSpan> {
    let planned = |(injection, planned): (u32, &Injection)| FaultSpan {
        injection,
        text: planned.fault.to_string(),
        begin: None,
        end: None,
        at: planned.at,
        lasts_ns: u64::try_from(planned.lasts.as_nanos()).unwrap_or(u64::MAX),
        lane: None,
        cut: None,
        fault: Some(planned.fault.clone()),
    };
    let mut follower = Follower {
        trace: evidence.trace,
        nodes: evidence.trace.lanes.iter().filter(|lane| lane.kind == LaneKind::Node).count(),
        roles: BTreeMap::new(),
        spans: (0..).zip((0..).zip(evidence.faults).map(planned)).collect(),
    };
    for (id, event) in (0..).map(EventId).zip(&evidence.trace.events) {
        follower.step(id, event.kind);
    }
    follower.spans.into_values().collect()
}

/// Follows a run, and notes when each fault begins and ends and what it affects.
struct Follower<'a> {
    trace: &'a Trace,
    nodes: usize,
    /// The role of each node: a fault may choose its node by role.
    roles: BTreeMap<u16, u32>,
    spans: BTreeMap<u32, FaultSpan>,
}

impl Follower<'_> {
    fn step(&mut self, id: EventId, kind: EventKind) {
        let event = &self.trace.events[id.index()];
        match kind {
            EventKind::Role { text } => _ = self.roles.insert(event.lane, text),
            EventKind::FaultBegin { injection, text } => self.begin(id, injection, text),
            EventKind::FaultEnd { injection } => {
                if let Some(span) = self.spans.get_mut(&injection) {
                    span.end = Some(id);
                    let lasted = event.at.since(span.at).as_nanos();
                    span.lasts_ns = u64::try_from(lasted).unwrap_or(u64::MAX);
                }
            }
            EventKind::Crash { .. } => {
                self.roles.remove(&event.lane);
                self.strike(event.cause, event.lane);
            }
            EventKind::Pause => self.strike(event.cause, event.lane),
            _ => (),
        }
    }

    fn begin(&mut self, id: EventId, injection: u32, text: u32) {
        let event = &self.trace.events[id.index()];
        let unplanned = || FaultSpan {
            injection,
            text: self.trace.text(text).into(),
            begin: None,
            end: None,
            at: event.at,
            lasts_ns: 0,
            lane: None,
            cut: None,
            fault: None,
        };
        let span = self.spans.entry(injection).or_insert_with(unplanned);
        (span.begin, span.at) = (Some(id), event.at);
        match &span.fault {
            Some(Fault::Partition { cut, .. }) if self.nodes <= CUT_NODES_MAX => {
                let resolve = |target: &Target| match target {
                    Target::Node(node) => Some(*node),
                    Target::Role(role) => {
                        let plays = |(_, text): &(&u16, &u32)| self.trace.text(**text) == role;
                        self.roles.iter().find(plays).map(|(lane, _)| NodeId(*lane))
                    }
                };
                let nodes = u16::try_from(self.nodes).unwrap_or(0);
                span.cut = Some(links(cut, nodes, resolve));
            }
            None | Some(Fault::Partition { .. } | Fault::Link { .. }) => (),
            Some(_) => span.lane = Some(event.lane),
        }
    }

    /// Notes the node that a fault has stopped, if the fault itself does not say it.
    fn strike(&mut self, cause: Option<EventId>, lane: u16) {
        let cause = cause.and_then(|cause| self.trace.events.get(cause.index()));
        if let Some(EventKind::FaultBegin { injection, .. }) = cause.map(|cause| cause.kind)
            && let Some(span) = self.spans.get_mut(&injection)
        {
            span.lane.get_or_insert(lane);
        }
    }
}

fn links(cut: &Cut, nodes: u16, resolve: impl Fn(&Target) -> Option<NodeId>) -> Vec<(u16, u16)> {
    cut_links(cut, nodes, resolve).into_iter().map(|(from, to)| (from.0, to.0)).collect()
}
