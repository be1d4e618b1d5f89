//! A program that was written against release `a5dfad50`. It uses each item that has since moved
//! or been replaced, with its type: `cargo xtask semver` sees neither re-exports nor types.

#![expect(dead_code, clippy::type_complexity, reason = "most of this only has to compile")]

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use splitbrain_algorithms::echo::Echo;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::{Finding, History, Injection, Time, Trace, Validity};
use splitbrain_course::{Bug, Folder, Hint, Reference, Settings, exercises};
use splitbrain_maelstrom::effect::Effect;
use splitbrain_report::Style;
use splitbrain_search::Progress;
use splitbrain_search::exercise::{
    Assignment, Exercise, GradeError, Graded, Grader, Grades, Learner, Limit, Measure, Measured,
    Medal, Named, Proof, Runs, Stage, Standing, Terms, Thousandths, Worlds, grade, grade_for,
    grade_on,
};
use splitbrain_serve::chaos::{self, Action, Counted, HasError, News, Options, Ordeal, Run};
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::measures::{self, Amount};
use splitbrain_sim::{Config, Duty, Metrics, Variety};
use splitbrain_term::Interrupt;

#[expect(unused_imports, reason = "the paths only have to exist")]
mod moved {
    use splitbrain::encoded::exercise;
    use splitbrain::load::sessions;
    use splitbrain::task::{Draw, Failed, Passed, Task, error_budget, main, placement, test};
    use splitbrain_core::{Api, Data, Described};
    use splitbrain_report::{chart, trace_file};
    use splitbrain_search::exercise::{Ask, PROGRESS, Prover, SHRINK, Without, prover, what_if};
    use splitbrain_search::{comparison, runs, task};
    use splitbrain_sim::nemesis::FaultPlan;
    use splitbrain_sim::{Subject, Tolerance, deployment, draw_world, nemesis};
}

/// Lists all fields of a struct, with their types.
macro_rules! fields {
    ($name:ident { $($field:ident: $type:ty),* $(,)? }) => {
        let _ = |$($field: $type),*| $name { $($field),* };
    };
}

/// Lists the fields of a struct that can grow.
macro_rules! some_fields {
    ($name:ident { $($field:ident: $type:ty),* $(,)? }) => {
        let _ = |it: $name| -> ($($type),*) { ($(it.$field),*) };
    };
}

mod store {
    use std::collections::BTreeMap;
    use std::io;

    use splitbrain::store::host::{Action, Answer, Host, Place};
    use splitbrain::store::storage::{Folder, WriteAheadLog, checksum};
    use splitbrain::store::{Executed, Op, Request, Response, Store, Value, execute, host};
    use splitbrain::{ErrorCode, Node, NodeId, RequestId};

    fn operations(id: NodeId, op: &Op) -> Result<Executed, ErrorCode> {
        let _ = [Request::Txn(Vec::<Op>::new()), Request::Join(id), Request::Leave(id)];
        let _ = [Response::TxnOk(Vec::<Value>::new()), Response::JoinOk, Response::LeaveOk];
        let _: (&str, bool) = (op.key(), op.is_read());
        let _ = |it: Executed| -> (Vec<Value>, BTreeMap<String, Value>) { (it.results, it.writes) };
        execute(&[], |_: &str| None)
    }

    fn hosts<N: Node<Api = Store>>(_: &dyn Folder, _: &impl WriteAheadLog, _: &Host<N>) {
        let _: fn(NodeId, usize, &[NodeId]) -> io::Result<Place> = host::Place::new;
        let _: fn(&[u8]) -> u32 = checksum;
        let _: Option<(RequestId, Answer, Action<N::Timer>)> = None;
    }
}

type Tell<'a> = &'a (dyn Fn(Progress) + Sync);

fn exercises_and_their_terms() {
    fields!(Exercise {
        name: String,
        workload: String,
        worlds: Worlds,
        limits: Vec<Limit>,
        proofs: Vec<Proof>
    });
    fields!(Worlds { seeds: Range<u64>, config: Config, variety: Variety, limits: Vec<Limit> });
    fields!(Limit { measure: Measure, at_most: Thousandths });
    some_fields!(Assignment { exercise: Exercise, terms: Terms });
    some_fields!(Terms { given: Vec<String>, stages: Vec<Stage>, duties: Vec<Duty> });
    some_fields!(Stage {
        deployments: Vec<Deployment>,
        limits: Vec<measures::Limit>,
        ratios: BTreeMap<String, [String; 2]>
    });
    let _ = |proof: Proof| -> Result<Box<Worlds>, Runs> {
        match proof {
            Proof::Worlds(worlds) => Ok(worlds),
            Proof::Runs(runs) => Err(runs),
        }
    };
    let _: fn(&Exercise, Medal) -> &'static str = Exercise::name_of;
    let _: fn(&Worlds) -> String = Worlds::sizes;
    let _: fn(Exercise, Terms) -> Assignment = Assignment::new;
    let _: fn(&Terms, usize) -> &Stage = Terms::stage;
    let _: fn(&Terms, &str) -> String = Terms::cluster_of;
    let _: fn(&Terms, &str) -> Result<(), String> = Terms::check_given;
    let _ = |stage: &Stage| -> Vec<measures::Limit> { stage.all_limits().cloned().collect() };
}

fn measures(measure: Measure, metrics: &Metrics) -> (Option<Thousandths>, [&'static str; 2]) {
    match measure {
        Measure::MessagesPerOperation
        | Measure::MessagesPerUpdate
        | Measure::BytesPerMessage
        | Measure::SyncsPerOperation
        | Measure::IdleMessagesPerSecond
        | Measure::UnansweredPercent
        | Measure::ReversedPercent
        | Measure::SpreadP50Ms
        | Measure::SpreadP99Ms
        | Measure::LatencyP50Ms
        | Measure::LatencyP99Ms => (measure.of(metrics), [measure.id(), measure.meaning()]),
    }
}

fn results(measured: &Measured, named: &Named, graded: Graded) {
    fields!(Measured { limit: Limit, measured: Option<Thousandths> });
    fields!(Graded {
        exercise: String,
        verdict: Validity,
        medals: BTreeMap<Medal, Standing>,
        finding: Option<String>,
        seed: Option<u64>,
        worlds: u64,
        digest: String,
        limits: Vec<Measured>,
        proofs: Vec<String>,
        exceeded_in_proof: Option<Measured>,
        story: Vec<String>,
        run: Option<String>,
        screen: String
    });
    some_fields!(Named { limit: measures::Limit, value: Option<Amount>, seed: Option<u64> });
    some_fields!(Grades { graded: Graded, named: Vec<Named>, missed_in_proof: Option<Named> });
    let _: fn(&Limit, &Metrics) -> Measured = Measured::new;
    let _: fn(&measures::Limit, Option<u64>) -> Named = Named::new;
    let _: fn(&[Named]) -> Vec<&Named> = Named::worst_of_each;
    let _: (bool, u64, String) = (measured.holds(), measured.share(), measured.to_string());
    let _: (bool, u64, String) = (named.holds(), named.share(), named.to_string());
    let grades = Grades::from(graded);
    let _: (Option<&Measured>, Option<&Named>) = (grades.exceeded(), grades.missed());
    let _: Option<String> = grades.problem();
    let _: fn(&Learner, &Grader<'_>, Tell<'_>, &AtomicBool) -> Result<Graded, GradeError> =
        grade_for;
    let _: fn(&Terms, &Learner, &Grader<'_>, Tell<'_>, &AtomicBool) -> Result<Grades, GradeError> =
        grade_on;
}

fn folders(folder: &'static Folder) {
    fields!(Folder {
        name: &'static str,
        settings: Settings,
        exercise: Exercise,
        readme: &'static str,
        skeleton: &'static str,
        solution: &'static str,
        measured: Option<Reference>,
        bugs: &'static [Bug]
    });
    fields!(Reference { digest: String, costs: BTreeMap<Measure, Thousandths> });
    let _: fn(&Folder, Measure) -> Option<Thousandths> = Folder::costs;
    let _: (Terms, Option<&Hint>, Vec<&str>) =
        (folder.terms(), folder.hints(""), folder.declared());
    let _: Option<(Measure, &str, &str)> = folder.settings.derivations().next();
}

fn entries_of_chaos() {
    type Told<'a> = &'a mut dyn FnMut(chaos::Progress);
    fields!(Run {
        history: History<LinKv>,
        trace: Trace,
        faults: Vec<Injection>,
        findings: Vec<Finding>,
        interrupted: bool,
        took: Duration
    });
    some_fields!(Counted { run: Run, effects: Vec<Effect>, undecided: Vec<String> });
    let _ = [Ordeal::Faults, Ordeal::RollingRestart(1), Ordeal::Operator(&[])];
    let _: HasError = |_: &History<LinKv>| false;
    let _: fn(&Options, &Interrupt, Told<'_>) -> io::Result<Run> = chaos::chaos;
    let _: fn(&Options, &Interrupt, Told<'_>, HasError) -> io::Result<Run> =
        chaos::chaos_until_error;
    let _: fn(&Options, u32, &Interrupt, Told<'_>) -> io::Result<Run> = chaos::rolling_restart;
    let _: fn(
        &Options,
        &[Action],
        &Interrupt,
        &mut dyn FnMut(Time, &str),
        HasError,
    ) -> io::Result<Run> = chaos::operate;
    let _: fn(
        &Options,
        Ordeal<'_>,
        &Interrupt,
        &mut dyn FnMut(News<'_>),
        HasError,
    ) -> io::Result<Counted> = chaos::counted;
}

fn entries_of_tests() {
    let _: fn() -> ExitCode = splitbrain::test::<Echo>;
    let _ = || splitbrain::replay::<Echo>("").assert_valid();
}

#[test]
fn the_released_simulation_runs() {
    splitbrain::simulate::<Echo>(Config::standard(), 0..3).assert_valid();
}

#[test]
fn each_released_exercise_survives_its_json() {
    for folder in exercises() {
        let assignment = folder.assignment(&folder.exercise);
        let read = Assignment::from_json(&assignment.to_json()).unwrap();
        assert_eq!(read, assignment, "{}", folder.name);
    }
}

#[test]
fn the_released_grader_repeats_the_reference() {
    let folder = exercises().iter().find(|folder| folder.name == "echo").unwrap();
    let grader = Grader {
        exercise: &folder.exercise,
        subject: &splitbrain::subject::<Echo>("echo"),
        prover: None,
        prove: false,
        threads: 1,
        shrink: 0,
        style: Style::PLAIN,
        runs: None,
    };
    let graded = grade(&grader, &|_| (), &AtomicBool::new(false)).unwrap();
    assert_eq!(graded.standing(Medal::Efficient), Standing::Won);
    assert_eq!(Reference::of(&graded).costs, folder.measured.as_ref().unwrap().costs);
    assert!(Reference::of(&graded).to_toml().contains(&graded.digest));
}
