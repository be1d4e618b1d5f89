//! The course's exercises on the shop, as a learner works on them.
//!
//! `SPLITBRAIN_BUGS=shop-lock` chooses an exercise. `SLOW=1` grades both solutions and all wrong
//! programs, and `SALTS=10` the solutions with further seeds.

#![expect(clippy::disallowed_methods, reason = "the user of the tests chooses what is tested")]

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use splitbrain_builder::Patch;
use splitbrain_course::folder::Folder;
use splitbrain_course::project::Files;
use splitbrain_course::shop::{Language, all, exercises, incidents};

use super::shops::{is_full, sh};
use super::stack::{ROOT, check};
use super::{SPLITBRAIN, folder, told};

/// A new lab folder.
fn lab(name: &str) -> PathBuf {
    let here = folder(name);
    check(&here, "init lab", 0, &[]);
    here.join("lab")
}

fn chosen() -> impl Iterator<Item = &'static Folder> {
    let names = std::env::var("SPLITBRAIN_BUGS").ok();
    all().iter().filter(move |it| names.as_ref().is_none_or(|all| all.contains(it.name)))
}

/// Makes these files the learner's program.
fn put(lab: &Path, exercise: &Folder, files: &Files) {
    let home = lab.join("shop").join(exercise.short_name());
    Language::ALL.iter().for_each(|it| _ = fs::remove_file(home.join(it.main())));
    for (file, text) in files {
        fs::write(home.join(file), text).expect("it can be written");
    }
}

/// A wrong program, the medal that it misses, and whether the gate grades it.
fn wrong(exercise: &Folder, name: &str) -> (Files, String, bool) {
    let file = format!("{ROOT}/course/shop/{}/wrong/{name}.patch", exercise.short_name());
    let (files, patch) = patched(exercise, &file);
    let medal = patch.header("misses").expect(&file).split(' ').next().unwrap_or_default();
    (files, medal.into(), patch.header("gate").is_ok())
}

/// The starter code with a patch file applied, and the part of that file that has its headers.
fn patched(exercise: &Folder, file: &str) -> (Files, Patch) {
    let text = fs::read_to_string(file).expect("it is listed");
    let mut patches = Patch::parse_all(&text, usize::MAX).expect(file);
    let language = Language::ALL.into_iter().find(|it| it.main() == patches[0].file);
    let mut files = exercise.shop_skeleton(language.unwrap_or(Language::JavaScript));
    for patch in &patches {
        let text = files.get_mut(&patch.file).expect("the skeleton has this file");
        *text = patch.apply(text).expect(file);
    }
    (files, patches.swap_remove(0))
}

#[test]
fn skeletons_and_solutions_have_no_warnings() {
    let lab = lab("track-lints");
    let cargo = "env -u CARGO_TARGET_DIR cargo";
    // Without a file of its own, clippy would take splitbrain's.
    sh(&lab.join("shop"), &format!("cp {ROOT}/demos/shop/axum/clippy.toml ."));
    sh(&lab.join("shop"), "npm ci --no-audit --no-fund --ignore-scripts");
    for version in [Folder::shop_skeleton, Folder::shop_solution] {
        for exercise in all() {
            let both = Language::ALL.into_iter().flat_map(|it| version(exercise, it));
            put(&lab, exercise, &both.collect());
        }
        let lint = format!("{cargo} fmt --check; {cargo} clippy --locked -- -D warnings");
        sh(&lab.join("shop"), &format!("{lint}; npm run check -- */main.js"));
    }
    let mypy = format!("mypy --config-file='{ROOT}/.ci/mypy.ini'");
    sh(&lab.join("shop"), &format!("for it in */customer.py; do {mypy} client.py $it; done"));
    sh(&lab.join("shop"), &format!("for it in */.test; do {mypy} oncall.py $it/*.py; done"));
}

#[test]
fn the_tests_in_the_starters_pass() {
    let lab = lab("track-starter-tests");
    let bins = "--bin charge --bin stock --bin outbox --bin lock";
    let test = format!("env -u CARGO_TARGET_DIR cargo test --locked {bins} > tests.txt");
    sh(&lab.join("shop"), &test);
    let results = fs::read_to_string(lab.join("shop/tests.txt")).unwrap();
    assert_eq!(results.matches("ok. 1 passed").count(), 4, "{results}");
}

#[test]
fn a_second_lab_compiles_only_its_own_code() {
    let build = "env -u CARGO_TARGET_DIR cargo build --color=never --bin charge 2> build.txt";
    let [first, second] = ["track-first-lab", "track-second-lab"].map(|it| lab(it).join("shop"));
    sh(&first, build);
    sh(&second, build);

    let log = fs::read_to_string(second.join("build.txt")).unwrap();
    assert!(log.matches("Compiling").count() == 1 && log.contains("Compiling shop-"), "{log}");
}

#[test]
fn a_served_exercise_responds_to_its_example() {
    let (lab, first) = (lab("track-serve"), &exercises()[0]);
    let receipts = || {
        let free = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let mut serve = Command::new(SPLITBRAIN);
        serve.current_dir(&lab).args(["serve", first.name, "--port", &free.port().to_string()]);
        let mut server = serve.stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(server.stdout.take().unwrap()).lines().map(Result::unwrap);
        let example = lines.by_ref().skip_while(|line| !line.contains("curl"));
        let example = Vec::from_iter(example.take_while(|line| !line.is_empty())).join("\n");
        let send = || Command::new("sh").args(["-c", &example]).output().unwrap().stdout;
        let responses = [send(), send()].map(|body| String::from_utf8(body).unwrap());
        sh(&lab, &format!("kill -INT {}", server.id()));
        assert!(server.wait().unwrap().success());
        responses
    };
    assert_eq!(receipts(), [r#"{"receipt":7001}"#, r#"{"receipt":7002}"#]);
    put(&lab, first, &first.shop_solution(Language::Rust));
    assert_eq!(receipts(), [r#"{"receipt":7001}"#; 2]);
}

#[test]
fn a_learner_goes_from_a_skeleton_to_a_verified_report() {
    let (lab, first) = (lab("track-learner"), &exercises()[0]);
    check(&lab, "reset shop --language javascript", 0, &["shop/charge/main.js"]);
    let story = ["ONCE-DUPLICATE", "POST /payments [pay-2]", "insert into charges", "main.js:13"];
    let report = check(&lab, "check shop-charge", 1, &story);
    assert!(report.contains("overlapped") && !report.contains("acknowledged"), "{report}");
    check(&lab, "hint shop-charge", 0, &["Hint 1 of 3"]);
    check(&lab, "explain same-receipt", 0, &["shop-charge: every response"]);
    let mut solution = first.shop_solution(Language::Rust);
    put(&lab, first, &solution);
    check(&lab, "replay", 0, &["passed"]);

    solution.entry("main.rs".into()).and_modify(|code| *code = code.replace("422", "409"));
    put(&lab, first, &solution);
    check(&lab, "check shop-charge", 1, &["other-amount", "main.rs:"]);
    put(&lab, first, &first.shop_solution(Language::Rust));
    check(&lab, "check shop-charge", 0, &["tested ✓", "You fixed 2 bugs"]);
    check(&lab, "note", 0, &["1 one request took effect twice", "2 an idempotency key"]);
    check(&lab, "note --fix 1 Raced.", 0, &["repairs/shop-charge-1/NOTE.md"]);
    check(&lab, "note Forgot.", 0, &["repairs/shop-charge-2/NOTE.md"]);

    check(&lab, "report", 0, &["verify --real"]);
    let page = fs::read_to_string(lab.join("README.md")).unwrap();
    assert!(page.contains("(shop/charge/main.rs) | correct, efficient, tested |"), "{page}");
    assert!(page.contains("**The failure:** an idempotency key reused for another"), "{page}");
    check(&lab, "verify .", 2, &["not repeated"]);
    if is_full() {
        check(&lab, "verify --real .", 0, &["correct, efficient, tested", "confirmed"]);
    }
    fs::write(lab.join("shop/charge/schema.sql"), "create tabel").unwrap();
    check(&lab, "verify .", 1, &["files were changed"]);
    check(&lab, "check shop-charge", 3, &["syntax error"]);
}

#[test]
fn an_incident_shows_symptoms_and_can_be_replayed_without_its_cause() {
    let lab = lab("track-incident");
    check(&lab, "reset shop --language javascript", 0, &["shop/vanished/main.js"]);
    let replay = check(&lab, "replay shop-vanished", 1, &["splitbrain hint shop-vanished"]);
    let hint = check(&lab, "hint shop-vanished", 0, &["Hint 1 of 3 for nothing-lost"]);
    assert!(!(replay + &hint).contains("cleanup"));
    let report =
        check(&lab, "check shop-vanished", 1, &["You confirmed order-", "Replication lag"]);
    let read = |file| fs::read_to_string(lab.join("shop/vanished/evidence/incident").join(file));
    let evidence = report + &read("logs.txt").unwrap() + &read("traces.txt").unwrap();
    assert!(evidence.contains("insert into orders") && evidence.contains("promote request"));
    assert!(!evidence.contains("traffic is blocked") && !evidence.contains("failover"));
    check(&lab, "hint shop-vanished", 0, &["Search the traces", "cleanup"]);
    check(&lab, "hint shop-vanished", 0, &["splitbrain view failover"]);
    check(&lab, "replay shop-vanished --without dns", 3, &["unknown suspect", "cleanup"]);
    fs::write(lab.join("shop/vanished/main.js"), "not JavaScript").unwrap();
    check(&lab, "replay shop-vanished", 3, &["SyntaxError"]);
    check(&lab, "replay shop-vanished --original --without database", 0, &["0 alerts"]);
    if is_full() {
        publish_a_postmortem(&lab);
    }
}

fn publish_a_postmortem(lab: &Path) {
    let incident = &incidents()[0];
    put(lab, incident, &incident.shop_solution(Language::JavaScript));
    check(lab, "check shop-errors", 0, &["shop/errors/POSTMORTEM.md"]);
    // A failed experiment must not keep the restored fix out of the report.
    put(lab, incident, &incident.shop_skeleton(Language::JavaScript));
    check(lab, "check shop-errors", 1, &[]);
    put(lab, incident, &incident.shop_solution(Language::JavaScript));
    fs::write(lab.join("shop/errors/POSTMORTEM.md"), "## Cause\n\nA <b>lock</b> queue.")
        .expect("the lab is accessible");
    check(lab, "report", 0, &[]);
    let page = fs::read_to_string(lab.join("report.html")).expect("the lab is accessible");
    for expected in ["A &lt;b&gt;lock", "portfolio/shop-errors/failing/traces.txt", "0 alerts"] {
        assert!(page.contains(expected), "{expected}");
    }
    check(lab, "verify --real .", 0, &["post-mortem were reproduced"]);
    fs::write(lab.join("portfolio/shop-errors/failing/alerts.txt"), "")
        .expect("the lab is accessible");
    check(lab, "verify .", 1, &["post-mortem or runs were changed"]);
}

/// Every run checks that the patches still apply, and `SLOW=1` grades them.
#[test]
fn incidents_accept_other_designs() {
    let lab = lab("track-designs");
    for incident in chosen().filter(|exercise| incidents().contains(exercise)) {
        let designs = format!("{ROOT}/course/shop/{}/second", incident.short_name());
        for entry in fs::read_dir(designs).unwrap() {
            put(&lab, incident, &patched(incident, entry.unwrap().path().to_str().unwrap()).0);
            if is_full() {
                check(&lab, &format!("check {}", incident.name), 0, &["tested ✓"]);
            }
        }
    }
}

#[test]
fn the_search_catches_a_fix_that_passes_every_drill() {
    let (lab, incident) = (lab("track-search"), &incidents()[0]);
    put(&lab, incident, &wrong(incident, "two-separate-writes").0);
    if is_full() {
        let text = check(&lab, "check shop-errors", 1, &["search · simulated", "tested ✗"]);
        assert!(!text.contains("replay shop-errors"), "{text}");
        check(&lab, "replay", 1, &["finance-export"]);
        check(&lab, "hint shop-errors", 0, &["Hint 1 of 3 for finance-export"]);
        check(&lab, "replay shop-errors", 0, &["the failure that the search found"]);
    }
}

#[test]
fn the_failure_report_shows_the_cause() {
    let lab = lab("track-causes");
    for (name, cause) in [
        ("aborted-transaction", ["current transaction is aborted", "note: app → db: insert"]),
        ("update-outside-transaction", ["db#2 update accounts", "commit for pay-7 failed"]),
        ("publish-not-awaited", ["UnhandledPromiseRejection", "note: Redis was out of memory"]),
    ] {
        for exercise in chosen().filter(|it| it.bugs.iter().any(|bug| bug.name == name)) {
            put(&lab, exercise, &wrong(exercise, name).0);
            let expected = [cause, ["scripted run", "splitbrain replay"]].concat();
            check(&lab, &format!("check {}", exercise.name), 1, &expected);
        }
    }
}

#[test]
fn what_is_missing_is_named_with_its_command() {
    let lab = lab("track-missing");
    let (status, text) =
        told(Command::new(SPLITBRAIN).current_dir(lab).args(["check", "shop"]).env("PATH", ""));
    assert!(status == 3 && text.contains("sudo apt install python3"), "{text}");
}

#[test]
fn without_the_simulation_the_medals_are_won_in_real_time() {
    let (lab, first) = (lab("track-real"), &exercises()[0]);
    // The one namespace that is allowed is used up here.
    let script = "echo 1 > /proc/sys/user/max_user_namespaces && \
                  exec unshare --map-user=1000 --map-group=1000 \"$@\"";
    let real = |words: &str| {
        let mut command = Command::new("unshare");
        command.current_dir(&lab).args(["-Ur", "sh", "-c", script, "sh", SPLITBRAIN]);
        told(command.args(words.split(' ')))
    };
    let (status, text) = real("check shop-charge");
    assert!(status == 1 && text.contains("ONCE-DUPLICATE") && text.contains("real time"), "{text}");
    if is_full() {
        put(&lab, first, &first.shop_solution(Language::Rust));
        let (status, text) = real("check shop-charge");
        assert!(status == 0 && text.contains("more runs passed, in real time"), "{text}");
        assert_eq!(real("report").0, 0);
        let page = fs::read_to_string(lab.join("README.md")).unwrap();
        assert!(page.contains("tested (in real time)"), "{page}");
    }
}

/// The gate takes Rust, whose clusters are cheaper.
#[test]
fn skeletons_fail_and_solutions_win() {
    let lab = lab("track-solutions");
    let salts = std::env::var("SALTS").map_or(0, |it| it.parse().expect("SALTS is a number"));
    let languages = &Language::ALL[..1 + usize::from(is_full() || salts > 0)];
    for (exercise, language) in chosen().flat_map(|it| languages.iter().map(move |of| (it, *of))) {
        let command = format!("check {}", exercise.name);
        put(&lab, exercise, &exercise.shop_skeleton(language));
        check(&lab, &command, 1, &[&exercise.settings.skeleton]);
        put(&lab, exercise, &exercise.shop_solution(language));
        check(&lab, &command, 0, &["tested ✓"]);
        for salt in 1..=salts {
            check(&lab, &format!("grade {} --real --salt {salt}", exercise.name), 0, &[]);
        }
    }
}

#[test]
fn wrong_programs_miss_their_medals() {
    let lab = lab("track-wrong");
    for (exercise, bug) in chosen().flat_map(|it| it.bugs.iter().map(move |bug| (it, bug))) {
        let (files, medal, is_in_gate) = wrong(exercise, bug.name);
        if is_in_gate || is_full() {
            put(&lab, exercise, &files);
            let missed = format!("\"{medal}\":\"missed\"");
            let text = check(&lab, &format!("check {} --json", exercise.name), 1, &[&missed]);
            let is_named = |id: &&str| text.contains(&format!("✗ {} {id} ", exercise.name));
            assert!(bug.breaks.iter().any(is_named), "{}: {text}", bug.name);
        }
    }
}
