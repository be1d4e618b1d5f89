//! Setup is reused until something that it observed changes, and reusing it never changes a run.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::SystemTime;

use super::stack::write;
use super::{SPLITBRAIN, folder, told};

/// The client prints what the setup step wrote to the file `result`.
const CONFIG: &str = r#"
machines.app = "sleep 99"
clients.visitor = "sh client.sh"
setup.migrate = { run = "sh migrate.sh", env-file = ".env" }
"#;
const AGAIN: &str = "Running the setup again because";

struct Project {
    directory: PathBuf,
    cache: PathBuf,
}

impl Project {
    fn new(name: &str, setup: &str) -> Self {
        let root = folder(&format!("setup-cache-{name}"));
        let (directory, cache) = (root.join("project"), root.join("cache"));
        fs::create_dir_all(directory.join("run")).expect("the directory is writable");
        let recipe = serde_json::json!({
            "format": "splitbrain-system-recipe", "version": 5, "revision": 3, "seed": 0,
            "file": "system.toml", "stalls": false, "faults": [], "calls": {},
        });
        write(&directory, "run/system-recipe.json", &recipe.to_string());
        write(&directory, "run/verdict.json", r#"{"program": "system.toml"}"#);
        write(&directory, "system.toml", CONFIG);
        write(&directory, "client.sh", "echo result: $(cat result) end");
        write(&directory, "migrate.sh", setup);
        write(&directory, ".env", "");
        Self { directory, cache }
    }

    fn shell(&self, script: &str) {
        let (status, text) =
            told(Command::new("sh").args(["-ec", script]).current_dir(&self.directory));
        assert_eq!(status, 0, "{text}");
    }

    fn command(&self) -> Command {
        let mut command = Command::new(SPLITBRAIN);
        command.args(["replay", "./run", "--events", "100"]).current_dir(&self.directory);
        command.env("XDG_CACHE_HOME", &self.cache).env_remove("SPLITBRAIN_NO_SETUP_CACHE");
        command
    }

    fn run(&self) -> String {
        told(&mut self.command()).1
    }

    /// The cache's entries, each with the time at which it was stored.
    fn entries(&self) -> BTreeSet<(PathBuf, SystemTime)> {
        let stored = |entry: fs::DirEntry| {
            Some((entry.path(), entry.path().join("manifest").metadata().ok()?.modified().ok()?))
        };
        let entries = fs::read_dir(self.cache.join("splitbrain/setups"));
        entries.into_iter().flatten().flatten().filter_map(stored).collect()
    }

    #[track_caller]
    fn check_rerun(&self, edit: &str, reason: &str, expected: &str) {
        self.shell(edit);
        let text = self.run();
        assert!(text.contains(&format!("{AGAIN} {reason}.")), "{edit}: {text}");
        assert_eq!(result(&text), expected, "{edit}");
    }
}

#[track_caller]
fn result(text: &str) -> &str {
    text.split_once("result: ").and_then(|it| it.1.split_once(" end")).expect(text).0
}

#[test]
fn every_change_that_setup_could_see_runs_it_again() {
    let project = Project::new("edits", "(cat sql/* extra current/a; ./tool; echo $NAME) > result");
    project.shell(
        "mkdir sql v1 v2; echo a > sql/1; echo v1 > v1/a; echo v2 > v2/a; ln -s v1 current
         ln -s /bin/true shell; printf '#!./shell\\necho tool' > tool; chmod +x tool",
    );
    assert_eq!(result(&project.run()), "a v1");
    for (edit, reason, expected) in [
        ("touch -r sql/1 old; echo b > sql/1; touch -r old sql/1", "sql/1 changed", "b v1"),
        ("echo c > sql/2", "sql/2 was added", "b c v1"),
        ("rm sql/1", "sql/1 was removed", "c v1"),
        ("echo d > extra", "extra was added", "c d v1"),
        ("ln -sfn v2 current", "current changed", "c d v2"),
        ("echo e > v2/a", "v2/a changed", "c d e"),
        ("ln -sf /bin/sh shell", "shell changed", "c d e tool"),
        ("chmod -x tool", "tool changed", "c d e"),
        ("echo NAME=f > .env", "an env file of setup-migrate changed", "c d e f"),
        ("echo 'env.NAME = \"g\"' >> system.toml", "[env] changed", "c d e g"),
        ("echo 'test.date = 2030-01-01' >> system.toml", "the date changed", "c d e g"),
        (
            "sed -i 's/sh mig/NAME=h &/' system.toml",
            "the definition of setup-migrate changed",
            "c d e h",
        ),
    ] {
        project.check_rerun(edit, reason, expected);
    }
    let text = told(project.command().env("NODE_PATH", "elsewhere")).1;
    assert!(text.contains("because $NODE_PATH changed"), "{text}");
}

#[test]
fn copied_files_host_names_and_globs_are_inputs() {
    let project = Project::new("indirect", "(cat .env*; grep -c other /etc/hosts; :) >> result");
    let machine = r#"{ run = "sleep 99", files = "seed", setup = "cat {data}/a > result" }"#;
    write(&project.directory, "system.toml", &CONFIG.replace("\"sleep 99\"", machine));
    project.shell("mkdir seed; echo a > seed/a");
    assert_eq!(result(&project.run()), "a 0");
    project.check_rerun("echo b > seed/a", "seed/a changed", "b 0");
    let add_client = "echo 'clients.other = \"true\"' >> system.toml";
    project.check_rerun(add_client, "the list of host names changed", "b 2");
    project.check_rerun("echo c > .env.visitor", ".env.visitor was added", "b c 2");
}

#[test]
fn a_new_migration_is_noticed_when_python_globs_for_it() {
    let project = Project::new("pathlib", "/usr/bin/python3 -S migrate.py > result");
    let script = "import pathlib\nprint(*sorted(pathlib.Path('sql').glob('*.sql')))";
    write(&project.directory, "migrate.py", script);
    project.shell("mkdir sql; touch sql/1.sql");
    assert_eq!(result(&project.run()), "sql/1.sql");
    project.check_rerun("touch sql/2.sql", "sql/2.sql was added", "sql/1.sql sql/2.sql");
}

#[test]
fn unrelated_edits_keep_the_steps_and_give_the_uncached_run() {
    let project = Project::new("unrelated", "/usr/bin/python3 -S migrate.py > result");
    let print = "import os, time\nprint(os.urandom(4).hex(), time.time_ns())";
    write(&project.directory, "migrate.py", print);
    write(&project.directory, "library.py", print);
    let client = "#!/bin/sh\necho result: $(cat result; /usr/bin/python3 -Sc 'import library') end";
    write(&project.directory, "client.sh", client);
    let uncached = || told(project.command().env("SPLITBRAIN_NO_SETUP_CACHE", "1")).1;
    let expected = uncached();
    assert!(project.entries().is_empty());
    assert_eq!(result(&project.run()), result(&expected));
    let stored = project.entries();
    assert_eq!(stored.len(), 2);

    project.shell("mkdir -p .splitbrain; touch .gitignore .env.visitor");
    let config =
        format!("test.time = '3s'\nchecks.fine = 'test -d .'\n{}", CONFIG.replace("99", "98"));
    write(&project.directory, "system.toml", &config);
    assert_eq!(result(&project.run()), result(&uncached()));
    assert_eq!(project.entries(), stored);

    // Python itself would accept the old bytecode after this edit.
    project
        .shell("cp -p library.py ..; sed -i s/4/5/ library.py; touch -r ../library.py library.py");
    let text = project.run();
    assert!(!text.contains(AGAIN), "{text}");
    assert_eq!(result(&text), result(&uncached()));
    assert_eq!(project.entries().intersection(&stored).count(), 1);
}

#[test]
fn an_edit_during_setup_is_not_missed() {
    // Locking a file tells the test that the migration has been read, without writing anything. The
    // file is in a directory that the setup does not use, because a private one has its own locks.
    let path = format!("/var/tmp/splitbrain-lock-{}", std::process::id());
    let wait = "until grep -q new ../sql; do :; done";
    let project =
        Project::new("during", &format!("cat ../sql > result; exec < {path}; flock 0; {wait}"));
    project.shell("echo old > ../sql");
    let lock = fs::File::create(&path).unwrap();
    let run = || project.run();
    let text = std::thread::scope(|scope| {
        let first = scope.spawn(run);
        while !first.is_finished() && lock.try_lock().is_ok() {
            lock.unlock().unwrap();
            #[expect(clippy::disallowed_methods, reason = "the test waits for a real process")]
            std::thread::sleep(std::time::Duration::from_millis(10));
        }
        project.shell("echo new > ../sql");
        first.join().unwrap()
    });
    assert!(text.contains("sql changed while it ran"), "{text}");
    assert_eq!([result(&text), result(&run())], ["old", "new"]);
    fs::remove_file(path).unwrap();
}

#[test]
fn concurrent_commands_share_a_private_entry_and_damage_is_detected() {
    let project = Project::new("damage", "echo intact > result");
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| assert_eq!(result(&project.run()), "intact"));
        }
    });
    assert_eq!(result(&project.run()), "intact");
    let (entry, _) = project.entries().pop_first().unwrap();
    assert_eq!(entry.metadata().unwrap().mode() & 0o777, 0o700);
    let overwrite = "echo broken > $(grep -l intact shared-layer-0/* -d skip)";
    for damage in [overwrite, "truncate -s 20 receipt", "rm ../manifest"] {
        let edit = format!("cd ../cache/splitbrain/setups/*/files; {damage}");
        project.check_rerun(&edit, "its cache entry is damaged", "intact");
    }
    project.shell("rm -r ../cache; touch ../cache");
    assert_eq!(result(&project.run()), "intact");
}
