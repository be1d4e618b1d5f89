//! The varied seeds, mostly with the shop in Rust: diagnoses, prices, deploys and checklists.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::slice;

use serde_json::Value;
use splitbrain_course::commands::patched_shift_code;

use super::{
    ROOT, SPLITBRAIN, answer_sheet, apply_to, check, commands, entries, folder, new_lab, play,
    read, selected_causes, sh, title, told, write,
};

const FIRST_SEED: u64 = 1_000_001;
const FIRST_PAIR: u64 = FIRST_SEED + 10;

/// A shift that has been opened once, so that its files exist.
struct Shift {
    lab: PathBuf,
    directory: PathBuf,
    seed: u64,
    sheet: String,
}

impl Shift {
    fn start(name: &str, seed: u64, language: &str) -> Self {
        let lab = new_lab(&format!("{name}-{seed}"));
        let watch = format!("watch shift --seed {seed} --language {language}");
        check(&lab, &watch, 0, &["name the cause"]);
        sh(&lab, &format!("mkdir starter; cp shifts/{seed}/*.[jr]s shifts/{seed}/*.sql starter"));
        let sheet = answer_sheet(seed, language);
        Self { directory: lab.join(format!("shifts/{seed}")), sheet, lab, seed }
    }

    fn play(&self, input: &str, expected: &[&str]) -> String {
        play(&self.lab, self.seed, input, expected)
    }

    fn reset(&self) {
        check(&self.lab, "reset shift", 0, &[]);
    }

    /// Replaces the code with the shop that has no weakness, after these patches.
    fn apply(&self, patches: &[PathBuf]) {
        write_shop(&self.directory, self.seed, patches);
    }

    /// Everything that the answer sheet says to type, up to the last answer.
    fn solution(&self) -> String {
        let looks = commands(&self.sheet, "How to find it");
        let evidence = (1..=looks.lines().count()).map(|number| format!("{number} "));
        let (_, choices) =
            self.sheet.split_once("What to choose at the end\n").expect("it has this heading");
        let choices = choices.lines().take_while(|line| !line.is_empty());
        let numbers =
            choices.map(|line| format!("{} ", line.split('.').next().expect("it has a number")));
        format!(
            "{looks}{}{}end\n{}\n{}\n",
            commands(&self.sheet, "How to stop"),
            commands(&self.sheet, "How to repair"),
            String::from_iter(numbers),
            String::from_iter(evidence)
        )
    }

    /// The script that looks at nothing, with the names that this seed's runbook uses.
    fn blind_playbook(&self) -> String {
        let runbook = read(self.directory.join("README.md"));
        let variations = read(format!("{ROOT}/course/shift/variations.toml"));
        let mut script = include_str!("blind-playbook.txt").to_owned();
        for old in ["partner_attempts", "partner_timeout_ms", "partner_charges", "/confirm"] {
            let key = if old.starts_with('/') { format!("\"{old}\"") } else { old.to_owned() };
            let assignment = format!("{key} = \"");
            let others = variations.split(&assignment).skip(1);
            let mut names = others.filter_map(|rest| rest.split('"').next()).chain([old]);
            let name = names
                .find(|name| runbook.contains(&format!("{name}`")))
                .expect("the runbook has one");
            script = script.replace(old, name);
        }
        script + "skip\n"
    }
}

fn write_shop(directory: &Path, seed: u64, patches: &[PathBuf]) {
    let patches = Vec::from_iter(patches.iter().map(read));
    let patches = Vec::from_iter(patches.iter().map(String::as_str));

    for (name, text) in patched_shift_code(seed, &patches).expect("the patches fit") {
        write(directory, &name, &text);
    }
}

/// What the reference fix adds to the shop that has no weakness, which is usually nothing.
fn reference_fix(cause: &Path) -> Vec<PathBuf> {
    Vec::from_iter(Some(cause.join("rust/fix.patch")).filter(|patch| patch.exists()))
}

/// The first varied seed that has this cause.
fn seed_of(cause: &Path) -> u64 {
    let manifest = read(cause.join("cause.toml"));
    let mut seeds = FIRST_SEED..FIRST_PAIR;
    seeds
        .find(|seed| manifest.contains(title(&answer_sheet(*seed, "rust"))))
        .expect("a seed has it")
}

#[test]
fn each_cause_rewards_a_diagnosis_in_javascript() {
    for cause in selected_causes("fix.patch") {
        let shift = Shift::start("javascript", seed_of(&cause), "javascript");
        let text = shift.play(&shift.blind_playbook(), &["✗ diagnosed"]);
        // The playbook turns off the ratings, which outweighs the price of its other levers here.
        assert!(text.contains("✗ mitigated") || cause.ends_with("stampede"), "{text}");
        shift.reset();
        shift.play(&shift.solution(), &["✓ diagnosed", "✓ mitigated", "✓ repaired"]);
    }
}

#[test]
fn each_cause_rewards_a_diagnosis_and_an_honest_fix() {
    for cause in selected_causes("rust/weaknesses") {
        let seed = seed_of(&cause);
        let shift = Shift::start("rust", seed, "rust");
        let fix = reference_fix(&cause);

        let text = shift.play(&shift.blind_playbook(), &["✗ diagnosed", "✗ mitigated"]);
        assert!(!text.contains("ERROR") && !text.contains("error: "), "{text}");
        shift.reset();
        let harmful = commands(&shift.sheet, "What makes it worse") + "end\nskip\n";
        shift.play(&harmful, &["✗ mitigated", "made the outage worse"]);
        shift.reset();
        shift.play("", &[]);
        if commands(&shift.sheet, "How to stop") == "deploy\n" {
            shift.apply(&fix);
        }
        shift.play(&shift.solution(), &["✓ diagnosed", "✓ mitigated", "✓ repaired", "[ ]"]);
        check(&shift.lab, "list", 0, &[&format!("***. shift {seed}")]);

        sh(&shift.directory, "cp ../../starter/* .");
        check(&shift.directory, "check --drill 1", 1, &["✗ drill", "[✗]"]);
        assert!(cause.join("rust/wrong/removes-the-feature.patch").exists());
        for wrong in entries(cause.join("rust/wrong")) {
            shift.apply(slice::from_ref(&wrong));
            let (status, text) =
                told(Command::new(SPLITBRAIN).current_dir(&shift.directory).arg("check"));
            assert!(status == 1 && text.contains("[✗]"), "{}: {text}", wrong.display());
        }
        shift.apply(&fix);
        let text = check(&shift.lab, "check shift", 0, &["✓ fixed", "splitbrain report"]);
        assert!(!text.contains("[ ]") && !text.contains("skipped"), "{text}");
        check(&shift.lab, "progress", 0, &[&format!("**** shift {seed} attempt 3, no hints")]);
    }
}

#[test]
fn both_causes_of_a_pair_can_be_found_stopped_and_fixed() {
    let pairs =
        [["lock-queue", "retry-storm"], ["billed", "oversold"], ["stampede", "retry-storm"]];
    for (seed, causes) in (FIRST_PAIR..).zip(pairs) {
        let shift = Shift::start("pair", seed, "rust");
        shift.play(&shift.solution(), &["✓ diagnosed", "✓ mitigated", "✓ repaired", "and 4)"]);
        let causes = causes.map(|cause| Path::new(ROOT).join("course/shift/causes").join(cause));
        shift.apply(&causes.map(|cause| reference_fix(&cause)).concat());
        check(&shift.lab, "check shift", 0, &["✓ fixed"]);
    }
}

#[test]
fn a_fix_that_fakes_another_feature_fails() {
    let shift = Shift::start("features", FIRST_SEED + 1, "rust");
    shift.play("end\nskip\n", &["is over"]);
    shift.apply(&[]);
    check(&shift.lab, "check shift --drill 1", 0, &["✓ drill"]);

    for wrong in entries(format!("{ROOT}/course/shift/rust/wrong")) {
        shift.apply(slice::from_ref(&wrong));
        let mut drill = Command::new(SPLITBRAIN);
        let (status, text) = told(drill.current_dir(&shift.directory).args(["check", "--drill=1"]));

        let is_noticed = status == 1 && text.contains("[✗] The rest of the shop");
        assert!(is_noticed, "{}: {text}", wrong.display());
    }
}

#[test]
fn the_fixed_code_of_another_seed_does_not_help() {
    let shift = Shift::start("copy", FIRST_SEED + 1, "rust");
    write_shop(&shift.directory, FIRST_SEED, &[]);

    shift.play(&shift.solution(), &["✗ mitigated", "made the outage worse"]);
}

#[test]
fn a_shift_from_an_earlier_version_keeps_its_code() {
    let lab = &new_lab("shared");
    let header = r#"{"format":"splitbrain-shift","version":2,"seed":1000003,"language":"rust"}"#;
    let actions = [
        r#"{"at_ms":0,"action":"shell","command":"grep -h synchronous_commit db.rs"}"#,
        r#"{"at_ms":0,"action":"rollback"}"#,
        r#"{"at_ms":0,"action":"end","assistance":{}}"#,
    ];
    sh(lab, "mkdir -p shifts/1000003");
    write(lab, "shifts/1000003/journal.jsonl", &format!("{header}\n{}\n", actions.join("\n")));

    // The times above aren't the real ones, so the replay is inconclusive.
    check(lab, "replay shift --real", 2, &["synchronous_commit=local", "✓ mitigated"]);
}

#[test]
fn each_lab_picks_its_own_seeds_and_keeps_them() {
    // The shop can't start without its programs, but the seed is chosen before that.
    let first_seed = |lab: &Path| {
        told(Command::new(SPLITBRAIN).current_dir(lab).args(["watch", "shift"]).env("PATH", lab));
        let history: Value = serde_json::from_str(&read(lab.join("shifts/history.json"))).unwrap();
        history["first_seed"].as_u64().unwrap()
    };

    let labs = ["seeds-1", "seeds-2", "seeds-3"].map(new_lab);
    let seeds = labs.each_ref().map(|lab| first_seed(lab));

    assert!(seeds.iter().any(|seed| *seed != seeds[0]), "{seeds:?}");
    assert_eq!(first_seed(&labs[0]), seeds[0]);
}

#[test]
fn a_deploy_compiles_the_code_and_a_diagnosis_needs_evidence() {
    let shift = Shift::start("deploy", FIRST_SEED, "rust");
    let server = read(shift.directory.join("server.rs"));
    write(&shift.directory, "server.rs", &server.replace("let port: u16", "let port: bool"));
    shift.play(
        "status\ndeploy\n",
        &["Today's release is live", "nothing was deployed", "server.rs"],
    );
    let greeting = server.replace("let port", "println!(\"my release\");\nlet port");
    write(&shift.directory, "server.rs", &greeting);

    let solution = shift.solution();
    let cause = solution.lines().rev().nth(1).unwrap();
    let input =
        format!("deploy\nlogs release\nend\nback\ncat invoices.rs\nend\n99\n{cause}\n1 2 3\n");
    let expected = ["app-1: my release", "your evidence doesn't show"];
    shift.play(&input, &expected);
    check(&shift.lab, "replay shift", 0, &["app-1: my release", "✗ diagnosed"]);
    check(&shift.lab, "check shift --drill 9", 3, &["drills 1 to 2"]);
    check(&shift.lab, "watch shift --seed 1000001 --language js", 3, &["was started in Rust"]);
}

#[test]
fn a_lab_keeps_to_javascript_and_skips_the_shifts_that_need_rust() {
    let lab = &new_lab("language");
    check(lab, "watch shift --seed 1000002 --language js", 3, &["only exists in Rust"]);
    check(lab, "watch shift --seed 1000001 --language javascript", 0, &["Shift 1000001"]);
    let sheet = check(lab, "hint shift --seed 1000001 --answers", 0, &["issueInvoice"]);
    assert!(sheet.contains("Rubric"), "{sheet}");
    let text = play(lab, FIRST_SEED, "curl -s app:8080/offers/lamp\nend\n", &["4900", "cause>"]);
    assert!(!text.contains("is over"), "{text}");
    play(lab, FIRST_SEED, "end\nskip\n", &["✗ diagnosed"]);
    check(lab, "watch shift", 0, &["Shift 1000003"]);
    assert!(lab.join("shifts/1000003/server.js").exists());
}

#[test]
fn every_rust_release_and_shape_passes_the_lints() {
    let here = &folder("shift-lints");
    let source = Path::new(ROOT).join("course/shift");
    let causes = Vec::from_iter(entries(source.join("causes")));
    let shapes = causes.iter().flat_map(|cause| entries(cause.join("rust/weaknesses")));
    let fixes = causes.iter().flat_map(|cause| reference_fix(cause));
    fs::copy(source.join("rust/package.toml"), here.join("Cargo.toml")).unwrap();
    fs::copy(source.join("rust/package.lock"), here.join("Cargo.lock")).unwrap();
    // These hide the repository's own settings.
    write(here, "clippy.toml", "");
    write(here, "rustfmt.toml", "");

    let patches = shapes.chain(fixes).chain([source.join("rust/previous.patch")]);
    for (seed, patch) in (FIRST_SEED..).zip(patches) {
        sh(here, &format!("cp '{0}'/rust/*.rs '{0}'/service/*.sql .", source.display()));
        apply_to(&patch, here);
        sh(here, "cargo fmt --check");

        write_shop(here, seed, &[patch]);
        sh(here, "cargo clippy --quiet --locked --tests -- -D warnings");
    }
}
