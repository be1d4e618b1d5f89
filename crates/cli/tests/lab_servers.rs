//! The store project on real servers: the provided modules, exports and extensions.

#![expect(clippy::disallowed_methods, reason = "the tests wait for real processes")]

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::Duration;

use crate::lab::Lab;

/// A running `splitbrain serve store`, or the launcher of an exported store.
struct Launcher {
    process: Child,
    output: PathBuf,
    port: u16,
}

impl Launcher {
    fn start(lab: &Lab, command: &mut Command, first_port: u16) -> Self {
        let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
        let fits = |port: &u16| [0, 1, 2, 100, 101, 102].iter().all(|it| is_free(port + it));
        let port = (first_port..first_port + 90).find(fits).expect("some ports are free");
        let output = lab.0.join("launcher.log");
        let file = File::create(&output).expect("the lab is writable");
        command.stdout(file.try_clone().expect("files can be cloned")).stderr(file);
        let process = command.args(["--port", &port.to_string()]).spawn().expect("it starts");
        let mut launcher = Self { process, output, port };
        // Compiling can take any amount of time.
        while !launcher.output().contains("Ctrl-C") {
            assert!(matches!(launcher.process.try_wait(), Ok(None)), "{}", launcher.output());
            std::thread::sleep(Duration::from_millis(100));
        }
        launcher
    }

    fn output(&self) -> String {
        fs::read_to_string(&self.output).unwrap_or_default()
    }

    #[track_caller]
    fn wait_until(&self, condition: impl Fn() -> bool) {
        let is_met = (0..600).any(|_| {
            std::thread::sleep(Duration::from_millis(100));
            condition()
        });
        assert!(is_met, "{}", self.output());
    }

    fn send(&self, node: u16, command: &str) -> Option<String> {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port + node - 1)).ok()?;
        stream.write_all(format!("{command}\r\n").as_bytes()).ok()?;
        BufReader::new(stream).lines().next()?.ok()
    }

    /// Retries an idempotent command until it gets this response.
    #[track_caller]
    fn expect(&self, node: u16, command: &str, response: &str) {
        self.wait_until(|| self.send(node, command).as_deref() == Some(response));
    }

    fn kill(&self, node: u16) {
        let output = self.output();
        let line = output.lines().find(|line| line.starts_with(&format!("n{node}  ")));
        let id = line.and_then(|it| it.rsplit(' ').next()).expect("process IDs are printed");
        assert!(Command::new("kill").args(["-9", id]).status().is_ok_and(|it| it.success()));
    }

    /// Kills the launcher with `SIGKILL`, and checks that its servers stop too.
    fn stop(mut self) {
        self.process.kill().expect("the launcher is running");
        self.wait_until(|| (1..=3).all(|node| self.send(node, "PING").is_none()));
    }
}

impl Drop for Launcher {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

#[test]
fn the_first_two_stages_survive_kill_9_on_real_servers() {
    let lab = Lab::new("lab-of-provided-servers");
    lab.says("serve store", 3, "pass store-log first");
    lab.says("adopt storage", 0, "");
    lab.says("serve store --nodes 3", 3, "needs your Raft from stage 2");
    let single = Launcher::start(&lab, &mut lab.command("serve store"), 23_000);
    single.expect(1, "SET a 7", "+OK");
    single.kill(1);
    single.expect(1, "INCRBY a 0", ":7");
    single.stop();

    lab.says("adopt one-group", 0, "");
    let cluster = Launcher::start(&lab, &mut lab.command("serve store"), 23_000);
    cluster.expect(2, "SET a 8", "+OK");
    cluster.wait_until(|| cluster.output().contains("is the leader"));
    let elected_at = |node: &u16| cluster.output().rfind(&format!("n{node} is the leader"));
    let leader = (1..=3).max_by_key(elected_at).unwrap();
    cluster.kill(leader);
    cluster.expect(leader % 3 + 1, "INCRBY a 0", ":8");
    cluster.stop();
}

#[test]
fn an_export_of_the_first_stage_is_a_working_project() {
    const NO_FALLBACKS: &str = "SPLITBRAIN_NO_FALLBACKS";

    let lab = Lab::new("lab-of-exports");
    let export = Lab(lab.0.with_file_name("exported-store"));
    _ = fs::remove_dir_all(&export.0);
    lab.says("adopt storage", 0, "");
    let mut command = lab.command("report --export ../exported-store");
    let output = command.output();
    assert!(output.as_ref().unwrap().status.success(), "{output:?}");
    let page = export.read("splitbrain/report/index.html");
    assert!(page.contains("power fails during a write"));
    assert!(page.contains("\"module\":\"AGFzbQ"), "the demo has no WebAssembly: {output:?}");
    assert!(!export.read("README.md").contains("What I implemented"), "the log was adopted");
    let sources = fs::read_dir(export.0.join("src")).unwrap();
    assert_eq!(sources.count(), 3, "main.rs, log.rs and unit_tests.rs");
    export.says("verify .", 0, "This excludes provided/");

    export.write("src/mine.rs", "// Written in the export.");
    // If the WebAssembly build fails, the demo falls back to recorded runs, except in CI.
    command.env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUSTFLAGS", "--fail");
    assert!(command.env_remove(NO_FALLBACKS).output().unwrap().status.success());
    assert!(export.read("splitbrain/report/index.html").contains("\"films\":["));
    assert_eq!(export.read(".splitbrain/previous/1/src/mine.rs"), "// Written in the export.");
    assert!(!export.0.join("src/mine.rs").exists());

    let mut cargo = Command::new("cargo");
    cargo.current_dir(&export.0).env("CARGO_TARGET_DIR", lab.0.join("target/splitbrain/export"));
    cargo.args(["run", "--config", "profile.dev.package.splitbrain-core.opt-level=0", "--"]);
    let launcher = Launcher::start(&export, &mut cargo, 23_200);
    launcher.expect(1, "SET a 7", "+OK");
    launcher.stop();

    let strict = command.env(NO_FALLBACKS, "1").output().unwrap();
    assert!(String::from_utf8_lossy(&strict.stderr).contains("forbids a fallback"), "{strict:?}");
}

fn lab_with_real_servers() -> Lab {
    let lab = Lab::new("lab-of-extensions");
    lab.says("check store-watch", 3, "splitbrain adopt real-servers");
    lab.says("adopt storage", 0, "");
    lab.says("adopt one-group", 0, "");
    lab.says("adopt real-servers", 0, "continue with store-shards");
    lab
}

#[test]
fn extensions_pass_with_the_reference_solution_and_fail_with_its_bugs() {
    let lab = lab_with_real_servers();
    let (clients, file) = ("store/src/server/clients.rs", "store/src/server/clients/extended.rs");
    let reference = include_str!("../../../course/store/extensions/reference.rs");
    lab.edit(clients, "struct Session<", "mod extended;\nstruct Session<");
    lab.edit(clients, "let mut session", "let mut watched = Default::default(); let mut session");
    lab.edit(clients, "session.handle(&args)", "session.handle_extended(&args, &mut watched)");
    let check = |bugs: &[(&str, &str)], failures: &[&str]| {
        lab.write(file, reference);
        bugs.iter().for_each(|(old, new)| lab.edit(file, old, new));
        let status = i32::from(!bugs.is_empty());
        let output = lab.says("check store-expiry store-watch store-idempotency", status, "");
        assert!(failures.iter().all(|failure| output.contains(failure)), "{output}");
    };
    check(
        &[
            ("cell.deadline_ms = None;", ""),
            (
                "cell.version += 1;",
                "cell.version = json(&cell.value).bytes().map(u64::from).sum();",
            ),
            ("first != query.ops", "false"),
        ],
        &["GET persistent", "SET key 1 on n2", "balance 31"],
    );
    let uptime = "static START: std::sync::OnceLock<SystemTime> = std::sync::OnceLock::new();
        START.get_or_init(SystemTime::now)";
    check(
        &[
            ("SystemTime::UNIX_EPOCH", uptime),
            (
                "Op::Cas { to: json(&cells[&key]), key, from }",
                "Op::Write { value: json(&cells[&key]), key }",
            ),
            ("token:{token}\")", "token:{token}{}\", std::process::id())"),
        ],
        &["✗ store-expiry", "✗ exactly one", "✗ a repeated token"],
    );
    check(
        &[
            ("duration_ms @ 1..", "duration_ms"),
            ("&take(watched)", "watched"),
            // The command and its token are saved in separate transactions.
            (".chain([token", ".take(0).chain([token"),
            (
                "apply(&query.ops, cells)?",
                "self.update(query.ops.iter().map(Op::key), |it| apply(&query.ops, it))?",
            ),
        ],
        &["PX 0", "EXEC should have cleared", "✗ store-idempotency"],
    );
    check(
        &[("deadline <= now_ms()", "false"), ("== *seen", ">= *seen"), ("(\"ONCE\",", "(\"\",")],
        &["after the key's deadline", "then SET key 2 on n2", "ONCE open"],
    );
    check(&[], &[]);
    assert!(lab.read(".splitbrain/state.toml").contains("store-idempotency"));
}
