//! The engine of the stage: it turns an order into a film, in a node's program or in a browser.
//!
//! PROBLEM     A reader wants to crash a node with a click, go back in time, and send a link.
//! IDEA        The engine keeps no state. An order has a source, such as a figure's script, and
//!             the reader's moves and settings. Its film is the whole run, which the page then
//!             shows up to any moment.
//! RULES       At the reader's first move, a script or a scenario ends. A film is four bytes with
//!             the length of its header, the header as JSON, and a trace file.
//! READ NEXT   stage/script.rs → deployed.rs → measured.rs
//!             ../../sim/src/run/world/stage.rs, ../../explore/src/play/stage.rs

mod deployed;
pub mod erased;
mod measured;
mod script;
mod words;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use splitbrain_core::moves::{Move, Moves};
use splitbrain_core::{Fault, FaultKind, Injection, LinkFault, Ratio, Time, ms};
use splitbrain_explore::{Case, NODES_MAX, Opening, Played, Scenario};
use splitbrain_report::trace_file::{self, About};
use splitbrain_report::{Evidence, evidence};
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::{
    Config, Latency, Links, Recipe, Staged, Staging, Subject, Variety, draw_deployed, staged,
};

use crate::error::{Context, Result, bail};
use crate::explore::Schedule;
use crate::program::Program;
pub use script::Script;
use words::MILLIS_MAX;

/// The maximum number of moves of a reader.
const MOVES_MAX: usize = 200;
/// The maximum number of events in a run that has no end of its own.
const EVENTS_MAX: u64 = 100_000;
/// The duration of such a run: it is stopped long before.
const ENDLESS: Duration = Duration::from_secs(86_400);

/// What the page asks for.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Order {
    /// The name of the node. The program that gets the order is already this node.
    node: String,
    source: Source,
    play: Play,
}

/// The texts of the files with which a run begins.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Source {
    script: Option<String>,
    scenario: Option<String>,
    recipe: Option<String>,
    schedule: Option<String>,
}

/// What the reader has done.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Play {
    moves: Vec<(Time, String)>,
    /// The run goes on at least until this time.
    until: Time,
    loss: Option<u32>,
    latency: Option<u64>,
    quorum: Option<u16>,
    /// The values of the script's own sliders.
    set: BTreeMap<String, u64>,
    fields: bool,
    /// Whether the page wants a first look at a script's run, without the judges.
    unjudged: bool,
}

/// The film of an order, which is JSON.
///
/// # Errors
/// When the order is malformed, or the node cannot play it.
pub fn film(program: &Program, order: &str) -> Result<Vec<u8>> {
    let Order { node, source, play } = serde_json::from_str(order).context("the order")?;
    let script = source.script.as_deref().map(Script::parse).transpose()?.unwrap_or_default();
    let (mut header, trace) = if let Some(text) = &source.scenario {
        let scenario = Scenario::parse(text)?;
        let moves = play.moves(scenario.nodes)?;
        let (mut header, trace) =
            stepped(program.case()?, Opening::Scenario(&scenario), &moves, &play)?;
        header["has_clocks"] = json!(scenario.tick.is_some());
        header["finds"] = json!(scenario.finds);
        header["hidden"] = json!(scenario.at_once);
        (header, trace)
    } else if let Some(text) = &source.schedule {
        let schedule = Schedule::parse(text)?;
        let moves = play.moves(NODES_MAX)?;
        schedule.with_case(program, |case| stepped(case, schedule.opening(), &moves, &play))?
    } else if let Some(text) = &source.recipe {
        let recipe = Recipe::from_json(text)?;
        let moves = play.moves(recipe.config.nodes)?;
        let staging = Staging {
            moves: &moves,
            until: None,
            majority: None,
            last: &[],
            has_fields: play.fields,
            has_shapes: false,
            is_judged: true,
            is_recorded: true,
        };
        timed(program.subject()?, recipe, staging, &[])?
    } else {
        scripted(program.subject()?, &script, &play)?
    };
    header["node"] = json!(node);
    header["can_lie"] = json!(program.subject()?.usual().faults.contains(&FaultKind::Lie));
    header["requests"] = match header.get("load") {
        Some(_) => json!([]),
        None => requests(program.subject()?, &script)?,
    };
    if script.finds.is_some() {
        header["finds"] = json!(script.finds);
    }
    header["script"] = json!(script);
    let header = header.to_string();
    let length = u32::try_from(header.len()).unwrap_or(u32::MAX);
    Ok([&length.to_le_bytes()[..], header.as_bytes(), &trace].concat())
}

/// Runs a script without recording it. The guide attacks a reader's rule with hundreds of these.
///
/// # Errors
/// When the script is malformed, or the node cannot play it.
pub fn trial(program: &Program, script: &str) -> Result<Value> {
    let subject = program.subject()?;
    let plan = Plan::new(subject, &Script::parse(script)?, &Play::default())?;
    let Staged { run, .. } = staged(subject, plan.recipe.clone(), plan.staging())?;

    let findings: Vec<&str> = run.verdict.findings.iter().map(|finding| &*finding.id).collect();
    Ok(json!({
        "findings": findings,
        "successes": run.metrics.ok,
        "messages": run.metrics.messages,
    }))
}

impl Play {
    /// The moves, each later than the one before.
    fn moves(&self, nodes: u16) -> Result<Vec<(Time, Move)>> {
        if self.moves.len() > MOVES_MAX {
            bail!("a run is limited to {MOVES_MAX} steps");
        }
        let (mut moves, mut last) = (Vec::new(), Time::ZERO);
        for (at, text) in &self.moves {
            last = (*at).min(Time::ZERO + ENDLESS).max(last + Duration::from_nanos(1));
            moves.push((last, Move::parse(text, nodes)?));
        }
        Ok(moves)
    }
}

/// Plays the script of a figure in the simulator.
fn scripted(subject: &dyn Subject, script: &Script, play: &Play) -> Result<(Value, Vec<u8>)> {
    let plan = Plan::new(subject, script, play)?;
    let staging = Staging {
        has_fields: play.fields,
        has_shapes: !script.show.is_empty(),
        is_judged: !play.unjudged,
        is_recorded: true,
        ..plan.staging()
    };
    let (mut header, trace) = timed(subject, plan.recipe.clone(), staging, &script.meters)?;

    let told = script.paragraphs.iter().filter(|(at, _)| plan.follows_script_at(*at));
    let is_finished = plan.until.is_none();
    header["paragraphs"] = json!(told.collect::<Vec<_>>());
    header["told"] = json!(if is_finished { header["end"].clone() } else { json!(script.end) });
    header["sliders"] = json!(plan.sliders);
    Ok((header, trace))
}

/// The run that a script and the reader's moves describe.
struct Plan {
    recipe: Recipe,
    moves: Vec<(Time, Move)>,
    /// The time of the reader's first move.
    first_own_move: Option<Time>,
    until: Option<Time>,
    majority: Option<u16>,
    last_requests: Vec<Value>,
    sliders: Vec<deployed::Slider>,
}

impl Plan {
    fn new(subject: &dyn Subject, script: &Script, play: &Play) -> Result<Self> {
        let mut deployment = deployed::made(subject.deployments(), &script.changes)?;
        let sliders = deployment.as_mut().map(|it| deployed::slide(it, &script.sliders, &play.set));
        let sliders = sliders.transpose()?.unwrap_or_default();
        let recipe = cluster(subject, script, deployment.as_ref(), play)?;
        let nodes = recipe.config.nodes;
        let has_load = deployment.is_some_and(|it| it.load.is_some());

        let own = play.moves(script.nodes_max())?;
        let first_own_move = own.first().map(|(at, _)| *at);
        let is_before = |at: Time| first_own_move.is_none_or(|first| at < first);
        let given = script.moves.iter().filter(|(at, _)| is_before(*at));
        let own_texts = own.iter().zip(&play.moves).map(|((at, _), (_, text))| (at, text));
        let texts = given.map(|(at, text)| (at, text)).chain(own_texts);
        // A slider may have taken the node of a move away.
        let moves = texts.filter_map(|(at, text)| Some((*at, Move::parse(text, nodes).ok()?)));
        let moves: Vec<(Time, Move)> = moves.collect();

        let is_finished = has_load || moves.iter().any(|(_, made)| *made == Move::Finish);
        let until = own.last().map_or(script.end, |(at, _)| *at).max(play.until);
        let until = (!is_finished).then_some(until.min(Time::ZERO + ms(MILLIS_MAX)));

        let majority = play.quorum.or(script.quorum).map(|it| it.clamp(1, nodes));
        let reads = script.requests.iter().filter(|text| text.starts_with("read"));
        let last_requests = reads.map(|text| subject.read_request(text));
        let last_requests = last_requests.collect::<Result<_, _>>()?;

        Ok(Self { recipe, moves, first_own_move, until, majority, last_requests, sliders })
    }

    /// The script ends at the reader's first move.
    fn follows_script_at(&self, time: Time) -> bool {
        self.first_own_move.is_none_or(|first| time < first)
    }

    /// The cheapest way to get the run's verdict.
    fn staging(&self) -> Staging<'_> {
        Staging {
            moves: &self.moves,
            until: self.until,
            majority: self.majority,
            last: &self.last_requests,
            has_fields: false,
            has_shapes: false,
            is_judged: true,
            is_recorded: false,
        }
    }
}

/// A cluster in which nothing happens by itself, except for the loss of messages and for what its
/// deployment plans.
fn cluster(
    subject: &dyn Subject,
    script: &Script,
    deployment: Option<&Deployment>,
    play: &Play,
) -> Result<Recipe> {
    let has_load = deployment.is_some_and(|it| it.load.is_some());
    let latency = play.latency.unwrap_or(script.latency).clamp(1, MILLIS_MAX) * 1_000_000;
    let mut latency = Latency::Uniform { low: latency / 5 * 4, high: latency / 5 * 6 };
    if has_load && !script.has_latency {
        latency = subject.usual().links.latency;
    }
    let config = Config {
        nodes: script.nodes,
        clients: 0,
        operations: 0,
        duration: ENDLESS,
        timeout: ms(script.timeout),
        links: Links::perfect(latency),
        sync: Latency::Constant(0),
        events_max: EVENTS_MAX,
        ..subject.usual().calm()
    };
    let mut recipe = match deployment {
        Some(deployment) => {
            draw_deployed(subject, deployment, Variety::None, &config, script.seed)?
        }
        None => Recipe::draw(subject.name(), subject.workload(), config, script.seed),
    };
    // Only the orders of an operator have their requests already.
    recipe.operations.retain(|planned| has_load || planned.request.is_some());
    if let loss @ 1.. = play.loss.unwrap_or(script.loss).min(100) {
        let fault = LinkFault::Loss(Ratio(loss, 100));
        let fault = Fault::Link { from: Vec::new(), to: Vec::new(), fault };
        recipe.faults.push(Injection { at: Time::ZERO, lasts: recipe.config.duration, fault });
    }
    Ok(recipe)
}

/// The header and the trace file of a run of the simulator.
fn timed(
    subject: &dyn Subject,
    recipe: Recipe,
    staging: Staging<'_>,
    meters: &[String],
) -> Result<(Value, Vec<u8>)> {
    let Staged { recipe, run, found_at } = staged(subject, recipe, staging)?;
    let trace = run.trace.as_ref().ok_or("the run has no trace")?;
    let last = trace.events.last().map_or(Time::ZERO, |event| event.at);
    let Config { links, duration, nodes, .. } = &recipe.config;
    let mut header = json!({
        "end": staging.until.unwrap_or(last),
        "goes_on": staging.until.is_some(),
        "moved": staging.moves.last().map(|(at, _)| at),
        "calm_from": Time::ZERO + *duration,
        "latency": links.latency.floor().midpoint(links.latency.bound()),
        "has_clocks": true,
        "parts": recipe.deployment.as_ref().map(|it| measured::parts(it, *nodes)),
    });
    if let Some(measures) = &run.measures {
        let limits = recipe.deployment.iter().flat_map(|deployment| &deployment.limits);
        header["end"] = json!(Time::ZERO + *duration);
        header["found_at"] = json!(found_at);
        header["load"] = measured::load(measures, limits, meters, *nodes);
    }
    let verdict = json!({ "verdict": run.verdict.validity(), "undecided": run.verdict.undecided });
    Ok((header, file(&evidence(trace, &run.verdict, &recipe), &verdict, Some(&recipe))?))
}

/// The header and the trace file of a run of the explorer.
fn stepped(
    case: &dyn Case,
    opening: Opening<'_>,
    moves: &Moves,
    play: &Play,
) -> Result<(Value, Vec<u8>)> {
    let staged = case.stage(opening, moves, play.fields)?;
    let time = |steps: usize| Time::ZERO + ms(steps as u64);
    let paragraphs = staged.paragraphs.iter().map(|(at, text)| (time(*at), text));
    let quiet = staged.quiet.iter().map(|steps| [time(steps.start), time(steps.end)]);
    let header = json!({
        "end": time(staged.end),
        "moved": time(staged.moved),
        "paragraphs": paragraphs.collect::<Vec<_>>(),
        "quiet": quiet.collect::<Vec<_>>(),
    });
    let Played { trace, findings, faults, .. } = &staged.played;
    let evidence = Evidence { trace, operations: &trace.operations, findings, faults };
    let verdict = if findings.is_empty() { "valid" } else { "invalid" };
    let verdict = json!({ "verdict": verdict, "program": case.name(), "scenario": "" });
    Ok((header, file(&evidence, &verdict, None)?))
}

fn file(evidence: &Evidence<'_>, verdict: &Value, recipe: Option<&Recipe>) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    trace_file::write(
        &About::without_story(evidence, verdict, recipe),
        evidence.trace,
        &mut bytes,
    )?;
    Ok(bytes)
}

/// The requests that the reader can send, each in words and as a move has it: those of the script,
/// or else some of the workload.
fn requests(subject: &dyn Subject, script: &Script) -> Result<Value> {
    /// The number of the workload's requests.
    const DRAWN: u32 = 6;
    if !script.requests.is_empty() {
        script.requests.iter().try_for_each(|text| subject.read_request(text).map(drop))?;
        return Ok(script.requests.iter().map(|text| json!([text, text])).collect());
    }
    let config = Config { nodes: 1, operations: DRAWN, ..Config::standard().calm() };
    let mut recipe = Recipe::draw(subject.name(), subject.workload(), config, 0);
    let spelled = recipe.spelled_out(subject)?.operations;
    recipe.operations.clear();
    let mut words = recipe.next_requests(subject, DRAWN)?;
    words.sort_by(|one, other| one.1.cmp(&other.1));
    words.dedup_by(|one, other| one.1 == other.1);
    let request = |(index, words): &(u32, String)| {
        let planned = spelled.iter().find(|planned| planned.index == *index)?;
        Some(json!([words, planned.request.as_ref()?.to_string()]))
    };
    Ok(words.iter().filter_map(request).collect())
}
