//! Built-in nodes as users meet them: compiled when they are asked for, with every command.

#![expect(clippy::disallowed_methods, reason = "the tests wait for other processes")]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, SystemTime};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;
use splitbrain::Test;
use splitbrain::explore::{Bounds, Budget};
use splitbrain::settings::Tolerates;
use splitbrain_algorithms::abd::Abd;

const PROGRAM: &str = env!("CARGO_BIN_EXE_splitbrain");

/// An empty folder, in which commands run.
struct Desk(PathBuf);

impl Desk {
    fn new(name: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("nodes").join(name);
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).expect("the target folder can be written");
        Self(folder)
    }

    fn command(&self, program: impl AsRef<Path>, line: &str) -> Command {
        let mut command = Command::new(self.0.join(program));
        command.current_dir(&self.0).args(line.split_whitespace());
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs `splitbrain`, which must end with this status. Returns all that it has printed.
    #[track_caller]
    fn run(&self, line: &str, status: i32) -> String {
        said(self.command(PROGRAM, line).output().expect("it starts"), status)
    }
}

#[track_caller]
fn said(output: Output, status: i32) -> String {
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("it is text");
    assert_eq!(output.status.code(), Some(status), "{text}");
    text
}

#[track_caller]
fn has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in:\n{text}");
}

#[test]
fn a_bug_that_passes_is_compared_with_its_node() {
    let (desk, bug) = (Desk::new("compare"), "swim-broadcast/old-suspicion-kills");
    let screen = desk.run(&format!("sim {bug}"), 1);
    has(&screen, "runs passed");
    has(&screen, "worse than swim");
    has(&desk.run("replay latest", 0), "swim-broadcast/old-suspicion");
    has(&desk.run(&format!("compare swim-broadcast {bug} --json"), 1), "\"verdict\": \"worse\"");
    has(&desk.run("compare swim-broadcast --save old.json --seeds 5..45 --nodes 3", 0), "40 runs");
    // The node had this name when it was first released.
    let baseline = fs::read_to_string(desk.0.join("old.json")).unwrap();
    fs::write(desk.0.join("old.json"), baseline.replace("swim-broadcast", "swim")).unwrap();
    has(
        &desk.run("compare swim-broadcast --baseline old.json --luck 1", 0),
        "its baseline in 40 runs",
    );
    has(
        &desk.run("compare swim-broadcast --baseline old.json --seeds 0..9", 3),
        "only covers the seeds 5..45",
    );
    has(
        &desk.run("compare swim-broadcast --baseline old.json --nodes 4", 3),
        "not tested on the same runs",
    );
    has(&desk.run("compare swim-broadcast abd", 3), "but abd implements lin-kv");
    fs::write(desk.0.join("notes"), "mine").unwrap();
    has(
        &desk.run("compare swim-broadcast --save notes --seed 0", 3),
        "exists and is not a baseline",
    );
    has(&desk.run("compare swim-broadcast --baseline notes", 3), "notes: not a baseline");
}

#[test]
fn a_saved_run_of_a_renamed_node_still_finds_its_bug() {
    let desk = Desk::new("renamed");
    let saved = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../nodes");

    for (old, new, bug) in [
        ("swim", "swim-broadcast", "ack-before-sync"),
        ("or-set", "or-set-g-set", "ack-before-sync"),
        ("dynamo", "dynamo-g-set", "no-sync"),
    ] {
        let recipe = fs::read_to_string(saved.join(format!("{new}/recipes/{bug}.json"))).unwrap();
        assert!(recipe.contains(&format!(r#""program":"{old}/{bug}""#)));

        fs::write(desk.0.join("old.json"), recipe).unwrap();
        has(&desk.run("replay old.json", 1), &format!("✗ {new}/{bug}"));
    }
}

/// Saves a run of the explorer as earlier releases did, with only the files that a replay reads.
fn save_schedule(desk: &Desk, node: &str, workload: &str, steps: &[&str]) {
    let mut bounds = json!(Bounds { expiries: Budget(2), ..Bounds::calm() });
    if node == "view-change" {
        // This node reads its clock, so its timers only expire after a tick.
        bounds["clocks"] = json!({ "tick_ns": 10_000_000_000_u64, "ticks": 2, "skew": 1 });
    }

    let schedule = json!({
        "format": "splitbrain-schedule",
        "version": 1,
        "program": node,
        "bounds": bounds,
        "steps": steps,
    });
    let run = desk.0.join("run");
    fs::create_dir_all(&run).expect("the desk can be written");
    for (name, value) in [("schedule", schedule), ("verdict", json!({ "workload": workload }))] {
        fs::write(run.join(format!("{name}.json")), value.to_string()).expect("it can be written");
    }
}

#[test]
fn a_schedule_with_old_names_still_replays() {
    let desk = Desk::new("old-schedules");
    let check = |node: &str, workload: &str, steps: &[&str]| {
        save_schedule(&desk, node, workload, steps);
        desk.run("replay run", 0)
    };

    let election = [
        "expire n1: Silence",
        "deliver n1 to n2: Elect { term: 1, log: Mark { term: 0, length: 0 } }",
        "deliver n2 to n1: Vote { term: 1 }",
        "deliver n1 to n2: Append { term: 1, round: 0, after: Mark { term: 0, length: 0 }, \
         entries: [Entry { place: 0, term: 1, command: None }], committed: 0 }",
        "deliver n2 to n1: Have { term: 1, round: 0, length: 1 }",
    ];
    check("raft-snapshots", "lin-kv", &election);

    let forwarding = [
        "ask c2 to n2: Store(Write { key: 4, value: 4 }) (1)",
        "deliver n2 to n1: Ask { id: RequestId { client: 1, sequence: 0 }, \
         request: Write { key: 4, value: 4 } }",
    ];
    check("resharding", "sharded-kv", &forwarding);

    let probes = [
        "expire n1: Period",
        "expire n1: Patience",
        "deliver n1 to n3: Ping { asker: n1, news: [] }",
        "deliver n1 to n2: Probe { target: n3, news: [] }",
    ];
    check("swim-piggyback", "membership", &probes);

    check("view-change", "lin-kv", &["tick n2", "expire n2: Silence"]);
    has(&check("or-set", "g-set", &[]), "✓ or-set-g-set");
}

/// The folder of a node's program in the cache, which is emptied.
fn forgotten(label: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("../programs/{label}.dev0"));
    let _ = fs::remove_dir_all(&folder);
    folder
}

fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

#[test]
fn a_users_node_gets_the_clusters_of_sim() {
    // The first line has the elapsed time, and the last ones suggest commands.
    let costs = |screen: &str| screen.lines().skip(1).take(6).collect::<Vec<_>>().join("\n");
    let built_in = costs(&Desk::new("same").run("sim abd --seeds 50..130", 0));
    let test = || Test::<Abd>::new().seeds(50..130);
    has(&built_in, "succeeded");
    assert_eq!(costs(&test().tolerates(Tolerates::MinorityGone).run().to_string()), built_in);
    assert_ne!(costs(&test().run().to_string()), built_in, "a tolerance adds clusters");
    has(&test().seeds(0..3).coverage().run().to_string(), "coverage of 3 runs");
}

/// The explorer runs the copy, and not the node that it was made from.
#[test]
fn a_planted_bug_is_simulated_replayed_and_explored() {
    let desk = Desk::new("bug");
    has(&desk.run("sim abd/no-write-back", 1), "splitbrain replay 1");
    has(&desk.run("replay 1", 1), "✗ abd/no-write-back  LIN-");
    has(&desk.run("explore --around 1 --states 1000", 1), "✗ abd/no-write-back  LIN-");
    has(&desk.run("replay 2", 1), "✗ abd/no-write-back  LIN-");
    has(&desk.run("explore abd --around 1", 3), "that run was recorded with abd/no-write-back");
    has(&desk.run("demo --node abd/no-write-back", 1), "seed 80 of 1,000");
}

#[test]
fn the_alternating_bit_needs_links_that_keep_the_order() {
    has(&Desk::new("order").run("explore alternating-bit --order any", 1), "ALWAYS-VIOLATED");
}

/// The error messages for impossible steps. They list the steps that are possible.
#[test]
fn a_step_that_cannot_be_taken_says_what_could() {
    let desk = Desk::new("steps");
    let under_way = "there are 'Prepare from n1 to n2', 'Prepare from n1 to n3'";
    for (step, error) in [
        ("deliver Vote", &*format!("no such message is in flight; {under_way}")),
        ("deliver Prepare", &format!("this step is ambiguous; {under_way}")),
        ("expire Doubt of n1", "n1 has no such timer; there is 'expire Retry of n1'"),
        (
            "c1 asks n2: read x",
            "c1 is still waiting for a response; add a 'gives up' step or use another client",
        ),
        ("crash n2; settle; crash n2", "n2 is down"),
        (
            "c2 asks n2: wrte x=1",
            "\"wrte x=1\" is not a valid lin-kv request: use read, write, cas",
        ),
    ] {
        let begin = "A title\n\nnode: paxos\nnodes: 3\n\n    c1 asks n1: write x=1";
        fs::write(desk.0.join("mine.txt"), format!("{begin}\n    {step}")).unwrap();
        assert_eq!(desk.run("demo mine.txt", 3), format!("error: mine.txt: line 7: {error}\n"));
    }
}

#[test]
fn a_built_program_needs_no_compiler_and_shares_a_campaign() {
    let desk = Desk::new("build");
    desk.run("build echo", 0);
    let alone = |line: &str| said(desk.command("echo", line).env_clear().output().unwrap(), 0);
    has(&alone("--seeds 0..3"), "echo sim --swarm");
    has(&alone("--help"), "campaign");
    alone("campaign --seeds 0..512 --part 1/2 --out results");
    desk.run("campaign echo --seeds 0..512 --part 2/2 --out results", 0);
    has(&alone("merge results"), "512 runs passed");
}

#[test]
fn two_commands_at_once_and_ctrl_c_leave_one_whole_program() {
    let (desk, folder) = (Desk::new("at-once"), forgotten("g-set"));
    let start = || desk.command(PROGRAM, "sim g-set --seeds 0..3").spawn().unwrap();
    for signal in [Signal::SIGINT, Signal::SIGKILL] {
        let mut stopped = start();
        while !names(&folder).iter().any(|name| name.starts_with("work")) {
            assert!(stopped.try_wait().unwrap().is_none(), "it ends before it compiles");
            std::thread::sleep(Duration::from_millis(5));
        }
        kill(Pid::from_raw(stopped.id().cast_signed()), signal).unwrap();
        let output = stopped.wait_with_output().unwrap();
        if signal == Signal::SIGINT {
            has(&said(output, 3), "build interrupted");
            assert_eq!(names(&folder), ["lock"]);
        }
    }
    for command in [start(), start()] {
        has(&said(command.wait_with_output().unwrap(), 0), "3 runs passed");
    }
    assert_eq!(names(&folder).len(), 2, "the lock and one program: {:?}", names(&folder));
    let without_a_compiler = desk.command(PROGRAM, "sim g-set --seed 0").env_clear().output();
    said(without_a_compiler.unwrap(), 0);
}

/// Outside the target folder, the program behaves as an installed one.
#[test]
fn an_installed_program_says_what_it_lacks_and_removes_old_caches() {
    let desk = Desk::new("installed");
    fs::hard_link(PROGRAM, desk.0.join("splitbrain")).unwrap();
    let failure = |cache: &str| {
        let mut sim = desk.command("splitbrain", "sim raft");
        said(sim.env_clear().env("XDG_CACHE_HOME", desk.0.join(cache)).output().unwrap(), 3)
    };
    fs::write(desk.0.join("file"), "").unwrap();
    has(&failure("file"), "set XDG_CACHE_HOME");
    let caches = desk.0.join("cache/splitbrain");
    for (name, age_days) in [("0.1.0-old", 2), ("0.1.0-recent", 0)] {
        fs::create_dir_all(caches.join(name)).unwrap();
        let used = SystemTime::now() - Duration::from_secs(age_days * 24 * 60 * 60);
        fs::File::open(caches.join(name)).unwrap().set_modified(used).unwrap();
    }
    let mut sim = desk.command("splitbrain", "sim raft");
    sim.env("XDG_CACHE_HOME", desk.0.join("cache")).env("RUSTC", desk.0.join("none"));
    has(&said(sim.output().unwrap(), 3), "failed to start rustc");
    assert!(!caches.join("0.1.0-old").exists() && caches.join("0.1.0-recent").exists());
}

#[test]
fn a_wrong_name_or_option_is_refused_before_anything_is_compiled() {
    let desk = Desk::new("refused");
    for (line, why) in [
        ("sim rafft", "did you mean \"raft\"?"),
        ("sim raft --nodes 0", "invalid value '0' for '--nodes <N>'"),
        ("sim raft --swarm --adversary", "--adversary cannot be used with --swarm"),
        ("sim paxos", "splitbrain explore paxos"),
        ("sim raft/commits-by-counting", "splitbrain demo figure-8 --node"),
        ("explore raft --crashes many", "a number up to 254, or any"),
        ("campaign raft", "--out"),
        ("build ../raft", "unknown node"),
    ] {
        let output = desk.command(PROGRAM, line).env("PATH", "").env("RUSTC", "none").output();
        has(&said(output.unwrap(), 3), why);
    }
}

#[test]
fn nothing_that_cannot_take_effect_gives_a_plain_pass() {
    let desk = Desk::new("account");
    let check = |line: &str, gap: &str| {
        let output = desk.command(PROGRAM, line).output().expect("it starts");
        let status = output.status.code().expect("it ends");
        let screen = said(output, status).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(status != 1 && (status == 3 || screen.contains("not tested")), "{line}: {screen}");
        has(&screen, gap);
    };
    for (options, gap) in [
        ("--faults lie", "lies"),
        ("--faults partition --nodes 1", "partitions"),
        ("--faults link --nodes 1", "links"),
        ("--faults crash --nodes 2", "crashes"),
        ("--faults churn --nodes 2", "churn"),
        ("--faults none --latency 5 --nodes 1", "--latency"),
        ("--consistency-models serializable", "--consistency-models"),
    ] {
        check(&format!("sim abd --seeds 0..5 {options}"), gap);
    }
    let load = r#""calm": true, "load": {"phase": [{"name": "day", "ms": 500, "rate": 50}]}"#;
    let incident =
        |fault| format!(r#""incident": [{{"fault": "{fault}", "at_ms": 9000, "lasts_ms": 10}}]"#);
    let limit = |kind| {
        format!(r#""limit": [{{"name": "few", "measure": {{"{kind}": "jobs"}}, "at_most": 1}}]"#)
    };
    let incidents = ["crash", "pause", "cut", "slow"].map(|it| (incident(it), "the run ends"));
    let limits = ["gauge", "count"].map(|it| (limit(it), "no node reported"));
    for (part, gap) in incidents.into_iter().chain(limits) {
        fs::write(desk.0.join("shop.json"), format!("{{{load}, {part}}}")).expect("it is written");
        check("sim abd --seed 0 --deployment shop.json", gap);
    }
    fs::write(desk.0.join("shop.json"), format!("{{{load}}}")).expect("it is written");
    for fault in ["pause", "slow", "disk", "clock"] {
        check(&format!("sim abd --seeds 0..5 --deployment shop.json --faults {fault}"), "calm");
    }
    check("explore single-copy --expiries 2", "--expiries");
    check("explore single-copy --torn", "--torn");
}

#[test]
fn an_overloaded_run_names_its_bottleneck() {
    let desk = Desk::new("overload");
    let screen = desk.run("sim abd --seed 0 --nodes 3 --keys 100k --time-limit 2s --rate 4,000", 0);
    has(&screen, "of 8,083 users");
    has(&screen, "waits for its disk");
    assert!(!screen.contains("no load is too high"), "{screen}");
}
