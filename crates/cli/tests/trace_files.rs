//! The example files of docs/internals/formats/traces.md. Other programs are tested with them, so
//! they must change only together with the format or the simulator. `UPDATE=1` writes them anew.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use serde_json::json;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Wal, ms, us};
use splitbrain_core::{EventKind, FaultKind, Trace};
use splitbrain_report::evidence;
use splitbrain_report::trace_file::{About, TraceFile, write};
use splitbrain_search::{CampaignOptions, Control, Plan, campaign};
use splitbrain_sim::{Config, Detail, Recipe, Run, Subject, run};

/// Compares a run with its two files.
fn check(name: &str, recipe: &Recipe, run: &Run) -> Trace {
    let trace = run.trace.as_ref().expect("it is recorded");
    let verdict = json!({ "verdict": run.verdict.validity() });
    let evidence = evidence(trace, &run.verdict, recipe);
    // The version of the program would change the files with every release.
    let made_by = Some("splitbrain".into());
    let about = About { made_by, ..About::new(&evidence, &verdict, Some(recipe)) };
    let mut short = Vec::new();
    write(&about, trace, &mut short).expect("a vector can be written");
    let read = TraceFile::read(&short).expect("it is a trace file");
    assert_eq!((read.missing, &read.trace), (None, trace));
    let mut text = Vec::new();
    trace.write(json!(read.about), &mut text).expect("a vector can be written");
    for (end, made) in [("sbt", short), ("jsonl", text)] {
        let file = Path::new("../viewer/tests/traces").join(format!("{name}.{end}"));
        if std::env::var_os("UPDATE").is_some() {
            fs::write(&file, &made).expect("the folder exists");
        }
        let is_same = fs::read(&file).is_ok_and(|kept| kept == made);
        assert!(is_same, "UPDATE=1 writes {}", file.display());
    }
    read.trace
}

/// Finds the first cluster in which a node fails, and shrinks its run.
fn smallest(subject: &dyn Subject, config: Config) -> (Recipe, Run) {
    let plan = Plan { seeds: 0..1_000, config, ..Plan::standard(2) };
    let control = Control { progress: &|_| (), stop: &AtomicBool::new(false) };
    let report = campaign(subject, &plan, CampaignOptions::default(), control)
        .expect("it runs in these worlds");
    let failure = report.failure.expect("it fails in one of them");
    let (recipe, run) = failure.smallest();
    (recipe.clone(), run.clone())
}

#[test]
fn a_split_brain() {
    let subject = splitbrain_demo::node("primary-backup", <_>::default(), None).expect("known");
    let config = Config {
        nodes: 3,
        clients: 3,
        faults: [FaultKind::Partition].into(),
        fault_interval: ms(3_000),
        ..Config::standard().calm()
    };
    let (recipe, run) = smallest(&*subject, config);
    assert_eq!(run.verdict.findings[0].id, "LIN-LOST-WRITE");
    let trace = check("split-brain", &recipe, &run);
    assert!(trace.events.iter().any(|event| matches!(event.kind, EventKind::Drop { .. })));
}

/// A store on one node that answers before its write is on the disk.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Hasty;

impl Node for Hasty {
    type Api = LinKv;
    type Message = ();
    type Timer = ();
    type Disk = Wal<(), (u64, u64)>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer((), ms(200));
        Self
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let value = cx.disk.log().iter().rfind(|(key, _)| *key == request.key()).map(|it| it.1);
        match (request, value) {
            (Request::Write { key, value }, _) => {
                cx.disk.append((key, value));
                cx.reply(id, Response::WriteOk);
            }
            (_, None) => cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "no such key"),
            (Request::Read { .. }, Some(value)) => cx.reply(id, Response::ReadOk { value }),
            (Request::Cas { key, from, to }, Some(value)) if from == value => {
                cx.disk.append((key, to));
                cx.reply(id, Response::CasOk);
            }
            (Request::Cas { .. }, Some(_)) => {
                cx.reply_error(id, ErrorCode::PRECONDITION_FAILED, "another value");
            }
        }
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.sync();
        cx.set_timer((), ms(200));
    }
}

#[test]
fn a_lost_write() {
    let config = Config {
        nodes: 1,
        clients: 3,
        faults: [FaultKind::Crash].into(),
        ..Config::standard().calm()
    };
    let (recipe, run) = smallest(&splitbrain::subject::<Hasty>("hasty"), config);
    let trace = check("lost-write", &recipe, &run);
    let lost = |kind| matches!(kind, EventKind::Crash { lost, .. } if lost > 0);
    assert!(trace.events.iter().any(|event| lost(event.kind)));
}

/// Text that would be a script, a tag, an escape code or another direction in the wrong place.
const HOSTILE: &str = "</script>\"><img src=x onerror=alert(1)> \u{202e}abc\u{0}\u{1b}[31m\u{2028}";

/// A node that does everything that a node can do.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Busy;

impl Node for Busy {
    type Api = LinKv;
    type Message = String;
    type Timer = u8;
    type Disk = Wal<u64, u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.role("follower");
        cx.set_timer(7, ms(50)..ms(90));
        Self
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        cx.disk.append(request.key());
        cx.sync();
        cx.broadcast(format!("<b>{}</b>", request.key()));
        match request {
            Request::Read { key } => cx.reply(id, Response::ReadOk { value: key }),
            Request::Write { .. } => cx.reply(id, Response::WriteOk),
            Request::Cas { .. } => cx.reply_error(id, ErrorCode::ABORT, HOSTILE),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: String) {
        if message.starts_with('<') {
            cx.send(from, format!("heard {message}"));
        }
        cx.always(cx.disk.log().len() < 12, "</script> at most twelve entries");
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, _: u8) {
        let term = cx.disk.get() + 1;
        cx.disk.set(term);
        cx.role("<i>leader</i>");
        cx.agree("one leader per term", term, u64::from(cx.id().0));
        cx.note(HOSTILE);
        cx.sometimes("leads");
        cx.send(NodeId(99), "to nobody".into());
        cx.set_timer(7, ms(400)..ms(900));
    }
}

#[test]
fn every_kind_of_event() {
    let config = Config {
        nodes: 3,
        clients: 3,
        operations: 40,
        duration: ms(2_000),
        settle: ms(200),
        grace: ms(500),
        faults: FaultKind::ALL.into(),
        fault_interval: us(90_000),
        ..Config::standard()
    };
    let subject = splitbrain::subject::<Busy>("<b>busy</b>");
    let recipe = Recipe::draw(subject.name(), subject.workload(), config, 3);
    let run = run(&subject, &recipe, Detail::Full).expect("it runs in this world");
    let trace = check("every-kind", &recipe, &run);
    let name = |event| json!(event)["event"].as_str().map(String::from);
    let kinds: BTreeSet<_> = trace.events.iter().filter_map(name).collect();
    assert_eq!(kinds.len(), 21, "{kinds:?}");
}

/// The file is that of a release, and is never written anew.
#[test]
fn a_file_without_facts_and_cited_lines_opens() {
    let read = TraceFile::read(&fs::read("tests/without-citations.sbt").unwrap()).unwrap();
    assert!(read.missing.is_none() && read.trace.state_changes().next().is_some());
}
