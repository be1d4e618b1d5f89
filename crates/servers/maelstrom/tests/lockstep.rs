//! Tests of lockstep: a run of real processes can be repeated, and shows the same bugs as the real
//! network.

#![expect(clippy::unwrap_used, reason = "a test that fails says where")]

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::common::{assert_gone, python, script};
use crate::programs::require;
use splitbrain_checkers::Judge;
use splitbrain_core::workload::Workload;
use splitbrain_core::workload::broadcast::Broadcast;
use splitbrain_core::workload::echo::Echo;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::workload::unique_ids::UniqueIds;
use splitbrain_core::{FaultKind, Validity, ms};
use splitbrain_maelstrom::Lockstep;
use splitbrain_sim::{Config, Detail, Judging, Processes, Recipe, Run, Subject, run, run_afresh};

fn judging<W: Judge>() -> Judging<W> {
    let write = |history: &_| serde_json::to_string(history).unwrap_or_default();
    Judging { judge: |history, _| W::judge(history), write }
}

fn lockstep<W: Judge>(program: &Path) -> Lockstep<W> {
    Lockstep::new(program, &[], judging(), Processes::default()).unwrap()
}

/// No crashes: these programs keep everything in memory.
fn config() -> Config {
    let faults = [FaultKind::Partition, FaultKind::Link, FaultKind::Pause, FaultKind::Slow].into();
    let duration = ms(4_000);
    Config { nodes: 3, clients: 3, operations: 40, duration, faults, ..Config::standard() }
}

fn world<W: Judge>(subject: &Lockstep<W>, config: Config, seed: u64) -> Run {
    let recipe = Recipe::draw("program", <W as Workload>::NAME, config, seed);
    run(subject, &recipe, Detail::Full).unwrap()
}

#[test]
fn a_run_of_processes_can_be_repeated() {
    require("python3");
    let subject = lockstep::<Broadcast>(&python("broadcast.py"));
    // This program keeps its values on disk, so it may crash.
    let config = || Config { faults: [FaultKind::Partition, FaultKind::Crash].into(), ..config() };
    let once = world(&subject, config(), 7);
    let again = world(&subject, config(), 7);
    assert_eq!(once.digest, again.digest);
    assert_eq!(once.trace, again.trace);
    assert_eq!(once.verdict.validity(), Validity::Valid, "{:?}", once.verdict);
    assert_ne!(once.digest, world(&subject, config(), 8).digest);
    assert_gone("broadcast.py-lockstep");
}

#[test]
fn the_planted_bug_is_found_in_virtual_time() {
    require("python3");
    let subject = lockstep::<Broadcast>(&python("broadcast_lossy.py"));
    let found = (0..10).any(|seed| {
        let config = Config { faults: [FaultKind::Partition].into(), ..config() };
        let run = world(&subject, config, seed);
        run.verdict.findings.iter().any(|finding| finding.id == "SET-LOST")
    });
    assert!(found);
}

#[test]
fn services_and_crashes_work_in_lockstep() {
    require("python3");
    let faults = [FaultKind::Crash, FaultKind::Pause, FaultKind::Clock];
    let config = Config { faults: faults.into(), ..config() };
    let run = world(&lockstep::<LinKv>(&python("lin_kv.py")), config.clone(), 1);
    assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
    let ids = lockstep::<UniqueIds>(&python("unique_ids.py"));
    for seed in 0..3 {
        let run = world(&ids, config.clone(), seed);
        assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
    }
}

#[test]
fn a_program_that_does_not_agree_is_refused_at_once() {
    let program = script("realtime", "init\ncat > /dev/null");
    let error = Lockstep::<Echo>::new(&program, &[], judging(), Processes::default())
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("only run in real time") && error.contains("view reference/lockstep"),
        "{error}"
    );
    let program = script("gone", "exit 4");
    let error = Lockstep::<Echo>::new(&program, &[], judging(), Processes::default())
        .unwrap_err()
        .to_string();
    assert!(error.contains("ended with status 4"), "{error}");
}

/// Runs an echo node in shell, in lockstep. After each answer it executes `wrong`, where a correct
/// node yields.
fn echo(name: &str, wrong: &str) -> Run {
    let body = format!(
        r#"
yield_() {{ echo '{{"body":{{"type":"yield","wake_ms":null}}}}'; }}
read -r line
me=n1
say c0 '{{"type":"init_ok","in_reply_to":1,"lockstep":true}}'
yield_
while read -r line; do
    client=${{line#*\"src\":\"}}; client=${{client%%\"*}}
    id=${{line#*\"msg_id\":}}; id=${{id%%\}}*}}
    echo=${{line#*\"echo\":\"}}; echo=${{echo%%\"*}}
    say "$client" "{{\"type\":\"echo_ok\",\"echo\":\"$echo\",\"in_reply_to\":$id}}"
    {wrong}
done"#
    );
    let subject = lockstep::<Echo>(&script(name, &body));
    let config = Config { nodes: 1, clients: 1, operations: 5, ..config().calm() };
    world(&subject, config, 0)
}

#[test]
fn what_a_program_does_wrong_is_named() {
    assert_eq!(echo("right", "yield_").verdict.validity(), Validity::Valid);
    let told = |name: &str, wrong: &str| {
        let run = echo(name, wrong);
        let told: Vec<_> =
            run.verdict.findings.iter().map(|it| format!("{} {}", it.id, it.sentence)).collect();
        told.join("\n")
    };
    let dies = told("dies", "echo bad luck >&2; exit 5");
    assert!(dies.contains("PROTO-EXIT") && dies.contains("bad luck"), "{dies}");
    let bad = told("bad-yield", r#"echo '{"body":{"type":"yield","wake_ms":"soon"}}'"#);
    assert!(bad.contains("PROTO-YIELD") && bad.contains("soon"), "{bad}");
    let rubbish = told("rubbish", "echo hello; yield_");
    assert!(rubbish.contains("PROTO-MALFORMED") && rubbish.contains("`hello`"), "{rubbish}");
    let stray = told("stray", r#"say c1 '{"type":"echo_ok","in_reply_to":77}'; yield_"#);
    assert!(stray.contains("PROTO-REPLY"), "{stray}");
}

/// An echo node in shell that counts its answers, tells itself the count, and is reset as
/// `on_reset` says. Each start of a process adds a line to the file that is returned, too.
fn counter(name: &str, agrees: &str, on_reset: &str) -> (PathBuf, PathBuf) {
    let starts = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.starts"));
    fs::write(&starts, "").unwrap();
    let body = format!(
        r#"
echo $$ >> {}
count=0
while read -r line; do
    case $line in
    *'"type":"init"'*) me=n1; say c0 '{{"type":"init_ok","in_reply_to":1,"lockstep":true{agrees}}}' ;;
    *'"type":"reset"'*) {on_reset} ;;
    *'"type":"echo"'*)
        count=$((count + 1))
        client=${{line#*\"src\":\"}}; client=${{client%%\"*}}
        id=${{line#*\"msg_id\":}}; id=${{id%%\}}*}}
        echo=${{line#*\"echo\":\"}}; echo=${{echo%%\"*}}
        say n1 "{{\"type\":\"count\",\"count\":$count}}"
        say "$client" "{{\"type\":\"echo_ok\",\"echo\":\"$echo\",\"in_reply_to\":$id}}" ;;
    esac
    echo '{{"body":{{"type":"yield","wake_ms":null}}}}'
done"#,
        starts.display()
    );
    (script(name, &body), starts)
}

/// What a right program does at a reset.
const FORGETS: &str = r#"count=0; say c0 '{"type":"reset_ok"}'"#;

fn echoes() -> Config {
    Config { nodes: 1, clients: 1, operations: 5, ..config().calm() }
}

fn count(starts: &Path) -> usize {
    fs::read_to_string(starts).unwrap().lines().count()
}

#[test]
fn a_process_that_can_be_reset_is_used_for_all_runs() {
    let (program, starts) = counter("reset", r#","reset":true"#, FORGETS);
    let subject = lockstep::<Echo>(&program);
    assert!(subject.reuses_processes());
    let config = Config { faults: [FaultKind::Crash].into(), ..echoes() };
    let runs: Vec<Run> = (0..4).map(|seed| world(&subject, config.clone(), seed)).collect();
    assert!(runs.iter().any(|run| run.metrics.faults.contains_key("crash")));
    assert_eq!((count(&starts), subject.reset_trouble()), (1, None));
    let recipe = Recipe::draw("program", "echo", config, 3);
    let fresh = run_afresh(&subject, &recipe, Detail::Full).unwrap();
    assert_eq!(fresh, runs[3], "a new process does the same");
    assert!(count(&starts) > 1);
    drop(subject);
    assert_gone(&program.display().to_string());
}

#[test]
fn a_process_that_cannot_be_reset_has_one_life() {
    let (program, starts) = counter("no-reset", "", "exit 9");
    let subject = lockstep::<Echo>(&program);
    assert!(!subject.reuses_processes());
    for seed in 0..4 {
        assert_eq!(world(&subject, echoes(), seed).verdict.validity(), Validity::Valid);
    }
    assert_eq!(count(&starts), 5, "one to ask whether it agrees, and one for each run");
}

#[test]
fn a_process_that_keeps_something_does_not_do_what_a_new_one_does() {
    let (program, _) = counter("keeps", r#","reset":true"#, r#"say c0 '{"type":"reset_ok"}'"#);
    let subject = lockstep::<Echo>(&program);
    let recipe = Recipe::draw("program", "echo", echoes(), 0);
    let fresh = run_afresh(&subject, &recipe, Detail::Full).unwrap();
    assert_eq!(run_afresh(&subject, &recipe, Detail::Full).unwrap(), fresh);
    assert_ne!(run(&subject, &recipe, Detail::Full).unwrap().digest, fresh.digest);
}

#[test]
fn what_goes_wrong_at_a_reset_changes_no_run() {
    let (right, _) = counter("forgets", "", "exit 9");
    let right = world(&lockstep::<Echo>(&right), echoes(), 0);
    for (name, on_reset, trouble) in [
        ("dies", "echo no memory >&2; exit 3", "it ended with status 3"),
        ("silent", "", "it did not answer `reset` with `reset_ok`"),
        ("talks", "say c0 '{\"type\":\"hello\"}'", "expected only `reset_ok`"),
        ("keeps-a-timer", TIMER, "it did not clear its 7 ms timer on `reset`"),
    ] {
        let (program, _) = counter(name, r#","reset":true"#, on_reset);
        let subject = lockstep::<Echo>(&program);
        for _ in 0..2 {
            assert_eq!(world(&subject, echoes(), 0).trace, right.trace, "{name}");
        }
        let told = subject.reset_trouble().unwrap();
        assert!(told.contains(trouble), "{name}: {told}");
        assert!(!subject.reuses_processes());
    }
}

/// Answers `reset` with a yield that has a timer.
const TIMER: &str = r#"say c0 '{"type":"reset_ok"}'
        echo '{"body":{"type":"yield","wake_ms":7}}'; continue"#;

#[test]
fn a_run_ends_when_a_program_hangs_and_the_same_run_costs_no_time_again() {
    let (program, starts) = counter("hangs", "", "");
    let text = fs::read_to_string(&program).unwrap();
    let hangs = format!("echo hang >> {}; sleep 1000", starts.display());
    fs::write(&program, text.replace("count=$((count + 1))", &hangs)).unwrap();
    let mut subject = lockstep::<Echo>(&program);
    subject.patience = Duration::from_secs(2);
    let runs = [(); 3].map(|()| world(&subject, echoes(), 0));
    let ids: Vec<_> = runs[0].verdict.findings.iter().map(|finding| &*finding.id).collect();
    assert_eq!(ids, ["PROTO-YIELD"]);
    assert!(runs.iter().all(|run| *run == runs[0]));
    assert!(subject.is_slow_to_fail("PROTO-YIELD"));
    let hung = fs::read_to_string(&starts).unwrap().matches("hang").count();
    assert!(hung <= 1, "it hung {hung} times");
    drop(subject);
    assert_gone(&program.display().to_string());
}

#[test]
fn the_user_can_end_a_run_in_which_a_program_hangs() {
    let (program, _) = counter("hangs-for-good", "", "");
    let pipe = program.with_extension("pipe");
    nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).unwrap();
    let text = fs::read_to_string(&program).unwrap();
    let hangs = format!("echo hang > {}; sleep 1000", pipe.display());
    fs::write(&program, text.replace("count=$((count + 1))", &hangs)).unwrap();
    let mut subject = lockstep::<Echo>(&program);
    subject.patience = Duration::from_secs(1_000);
    let interrupt = subject.interrupt.clone();
    let run = std::thread::scope(|scope| {
        scope.spawn(|| {
            // Opening the pipe waits until the program hangs.
            fs::read(&pipe).unwrap();
            interrupt.set();
        });
        world(&subject, echoes(), 0)
    });
    assert!(run.is_cut_off(), "{:?}", run.verdict);
    drop(subject);
    assert_gone(&program.display().to_string());
}
