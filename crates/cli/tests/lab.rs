//! A learner's lab folder with programs of several files, from the first failure to `verify`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use splitbrain_course::folder::exercises;

pub(crate) struct Lab(pub(crate) PathBuf);

impl Lab {
    pub(crate) fn new(name: &str) -> Self {
        let lab = Self(Path::new(env!("CARGO_TARGET_TMPDIR")).join(name));
        let _ = fs::remove_dir_all(&lab.0);
        fs::create_dir_all(&lab.0).expect("the target folder can be written");
        lab.says("init .", 0, "The path");
        lab
    }

    pub(crate) fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
        command.current_dir(&self.0).args(arguments.split(' '));
        command
    }

    #[track_caller]
    pub(crate) fn says(&self, command: &str, status: i32, part: &str) -> String {
        let output = self.command(command).output().expect("the program can be started");
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(said.contains(part), "{command} must say {part:?}, and says:\n{said}");
        assert_eq!(output.status.code(), Some(status), "{command}:\n{said}");
        said
    }

    #[track_caller]
    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap_or_else(|why| panic!("{file}: {why}"))
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        let file = self.0.join(file);
        fs::create_dir_all(file.with_file_name("")).expect("the lab folder can be written");
        fs::write(file, text).expect("the lab folder can be written");
    }

    #[track_caller]
    pub(crate) fn edit(&self, file: &str, old: &str, new: &str) {
        let text = self.read(file);
        assert!(text.contains(old), "{file} lacks {old:?}");
        self.write(file, &text.replace(old, new));
    }
}

#[test]
fn verify_accepts_an_honest_solution_with_several_files() {
    let lab = Lab::new("lab-of-several-files");
    let (main, module) = ("exercises/echo/echo.rs", "exercises/echo/answer/text.rs");
    lab.says("check", 1, "ECHO-WRONG");
    lab.write(main, &format!("{}mod answer;\n", exercises()[0].solution));
    lab.edit(main, "EchoOk { echo }", "EchoOk { echo: answer::text::of(echo) }");
    lab.write("exercises/echo/answer.rs", "pub mod text;\n");
    lab.write("exercises/echo/end.txt", "");
    lab.write(module, "pub fn of(echo: String) -> String {\n    echo + \"!\"\n}\n");
    lab.says("check", 1, "ECHO-WRONG");
    lab.says("replay latest", 1, "ECHO-WRONG");
    lab.edit(module, "\"!\"", "include_str!(\"../end.txt\")");
    lab.says("replay latest", 0, "");
    lab.says("note early", 3, "no bug fix to describe");
    assert!(lab.says("check", 0, "passed in 200 runs").contains("a different string came back"));
    lab.says("note --fix 2 Wrong.", 3, "there is no fix 2");
    lab.says("note Overexcited.", 0, "repairs/echo-1/NOTE.md");
    assert!(!lab.says("check", 0, "").contains("You fixed"));

    let repair: Value = serde_json::from_str(&lab.read("repairs/echo-1/repair.json")).unwrap();
    assert_eq!(repair["finding"], "ECHO-WRONG");
    assert!(repair["attempts"] == 2 && repair["changed_lines"] == 2, "{repair}");
    assert!(repair["skeleton"] == false && repair["first_attempt"] == false, "{repair}");
    assert!(lab.read("repairs/echo-1/change.diff").contains("\n-    echo + \"!\"\n"));
    assert!(lab.read("repairs/echo-1/diagram.svg").contains("<svg"));
    lab.says("replay repairs/echo-1/recipe.json", 0, "");

    publish(&lab);
    lab.write("exercises/echo/answer.rs~", "the copy of an editor");
    lab.says("verify .", 0, "confirmed");
    lab.write("exercises/echo/end.txt", "!");
    lab.says("list", 0, "ooo  echo");
    lab.says("verify .", 1, "its files were changed");
    // A report of an earlier version has no hash of all files, so the runs decide.
    lab.edit("report.html", "&quot;files&quot;", "&quot;unknown&quot;");
    lab.says("verify .", 1, "not earned: ECHO-WRONG");

    lab.says("reset", 0, "your 3 files now have the suffix .1");
    assert!(lab.read(&format!("{module}.1")).contains("end.txt"));
}

/// Writes the portfolio of that solution, and verifies a clone of what git has.
fn publish(lab: &Lab) {
    let git = |words: &str| {
        let output = Command::new("git").current_dir(&lab.0).args(words.split(' ')).output();
        let output = output.expect("git can be started");
        assert!(output.status.success(), "git {words}: {output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    lab.write("README.md", "My own words.");
    lab.says("report --splitbrain-url https://example.org/$(x)", 3, "only letters");
    lab.says("report --author <b>Me --splitbrain-url https://example.org/s.git", 0, "1 exercise");
    let readme = lab.read("README.md");
    lab.says("report", 0, "splitbrain verify .");
    assert_eq!(lab.read("README.md"), readme, "the options are remembered");
    assert!(readme.contains("My own words.") && readme.contains("An echo server"), "{readme}");
    assert!(!readme.contains("Overexcited."), "a bug in the warm-up is not worth showing");
    assert!(lab.read("report.html").contains("&lt;b&gt;Me"));
    assert!(lab.read(".github/workflows/verify.yml").contains("URL: https://example.org/s.git"));
    git("init -q");
    git("add -A");
    let files = git("ls-files");
    assert!(files.lines().count() < 20 && !files.contains("solutions"), "{files}");
    git("checkout-index -a --prefix=target/clone/");
    Lab(lab.0.join("target/clone")).says("verify .", 0, "confirmed");
}

#[test]
fn the_last_medal_of_a_step_needs_the_earlier_steps() {
    let lab = Lab::new("lab-of-steps");
    lab.says("check store", 1, "splitbrain hint store-log");
    // This finding cites events of its run, which the journal must read.
    lab.says("check store-machine", 1, "splitbrain replay latest");
    lab.says("adopt storage", 0, "with our version");
    // Only the first step gets the skeleton's log.
    lab.write("store/src/old.rs", &lab.read("kept/1-before-storage/src/log.rs"));
    let (main, begin) = (lab.read("store/src/main.rs"), "fn main() -> ExitCode {");
    let choice = "if std::env::args().any(|word| word.contains(\"store-log.\")) {
        return splitbrain::store::main::<old::Log, node::Machine>();
    }";
    lab.edit("store/src/main.rs", begin, &format!("mod old;\n{begin}{choice}"));
    lab.says("check store-damage", 1, "its last medal also requires passing store-log");
    lab.says("hint store-damage", 0, "Hint 1 of 3 for WAL-LOST");
    lab.says("progress", 0, "1 of 3 steps, our version");
    lab.write("store/src/main.rs", &main);
    lab.says("check store-damage", 0, "store-damage");
    lab.says("progress", 0, "2 of 3 steps, our version");
    assert!(lab.read("repairs/store-log-1/change.diff").contains("-mod old;"));
    lab.says("report", 0, "has no text under the heading Architecture");
    let readme = lab.read("README.md");
    assert!(
        readme.contains("| 0 | 0% |") && readme.contains("adopted from the course"),
        "{readme}"
    );
    lab.says("verify .", 0, "adopted from the course");
}

#[test]
fn no_file_of_the_learner_is_lost_by_an_adoption_or_an_update() {
    let lab = Lab::new("lab-of-adoptions");
    let own = ["Cargo.toml", "README.md", "DESIGN.md", "src/node.rs", "src/node/mine.rs"];
    let own = own.map(|file| format!("store/{file}"));
    own.iter().for_each(|file| lab.write(file, "# mine"));
    lab.says("adopt nothing", 3, "the stages are storage, one-group");
    lab.says("adopt 2", 0, "kept/1-before-one-group");
    assert!(!lab.0.join("store/src/node/mine.rs").exists());
    assert_eq!(lab.read("store/src/node.rs"), lab.read("solutions/store/one-group/src/node.rs"));
    lab.says("adopt moving-shards", 0, "also includes: one-group, many-groups");
    // The second stage is listed both on the path and under "More".
    assert_eq!(lab.says("progress", 0, "").matches("our version").count(), 4);
    lab.says("adopt one-group --undo", 3, "first: splitbrain adopt moving-shards --undo");
    lab.write("store/src/node.rs", "// changed since");
    lab.says("adopt moving-shards --undo", 0, "kept/3-before-undo");
    assert_eq!(lab.read("kept/3-before-undo/src/node.rs"), "// changed since");
    lab.says("adopt one-group --undo", 0, "Restored the module");
    lab.write(".splitbrain/library/fingerprint", "another version");
    assert!(!lab.says("progress", 0, "Updated this lab's library").contains("our version"));
    assert!(own.iter().all(|file| lab.read(file) == "# mine"));
    lab.says("reset store", 0, "kept/5-before-reset");
    assert_eq!(lab.read("kept/5-before-reset/src/node/mine.rs"), "# mine");
}

#[test]
fn the_interface_of_a_later_stage_keeps_what_the_learner_has_written() {
    let lab = Lab::new("lab-of-interfaces");
    let (raft, todo) = ("store/src/node/raft/election.rs", "// TODO store-replicas");
    lab.says("adopt one-group --interface", 0, "TODO store-machine");
    lab.edit(raft, todo, "// my own rule");
    lab.says("adopt many-groups --interface", 0, "TODO store-shards");
    assert!(lab.read(raft).contains("// my own rule") && !lab.read(raft).contains(todo));
    assert!(lab.read("store/src/node/plan.rs").contains("TODO store-shards"));
    assert!(lab.read("store/stages/many-groups.svg").starts_with("<svg"));
    lab.says("reset store-replicas --carry", 3, "you have not solved replication");
    lab.says("report --export inside", 3, "outside the lab");
    lab.says("report --export ../2fast", 3, "only letters, digits and hyphens");
    lab.says(
        "report --export ../no-store-yet",
        3,
        "at least one exercise with the 'correct' medal",
    );
}

#[test]
fn real_servers_of_another_person_run_only_on_request() {
    let lab = Lab::new("lab-of-real-servers");
    let said = lab.says("grade store-redis", 2, "not repeated: real servers need --real");
    assert!(!said.contains("NOT sandboxed"), "{said}");
    let said = lab.says("grade store-redis --real", 1, "NOT sandboxed");
    assert!(said.contains("SERVER-DOWN") && said.contains("not implemented yet"), "{said}");
}
