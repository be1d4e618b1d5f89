//! What the pages of `splitbrain view` can do with a failing run: change one event, keep the new
//! run, and turn it into a Rust test.
#![expect(clippy::unwrap_used, reason = "tests may unwrap")]

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::AtomicBool;

use serde_json::{Value, json};
use splitbrain::ms;
use splitbrain_core::{EventKind, FaultKind, Trace};
use splitbrain_report::trace_file::TraceFile;
use splitbrain_search::{CampaignOptions, Control, Plan, campaign, runs};
use splitbrain_sim::Config;
use tempfile::TempDir;

const PROGRAM: &str = env!("CARGO_BIN_EXE_splitbrain");

/// `splitbrain view` in a folder with one failing run.
struct Site {
    folder: TempDir,
    program: Child,
    address: String,
    key: String,
}

impl Site {
    fn open(name: &str) -> Self {
        let folder = TempDir::with_prefix(name).unwrap();
        keep_split_brain(&folder.path().join(runs::RUNS).join("0001-primary-backup"));
        let mut command = Command::new(PROGRAM);
        command.args(["view", "--port", "0"]).current_dir(&folder).stdout(Stdio::piped());
        let mut program = command.env("BROWSER", "true").spawn().unwrap();
        let mut line = String::new();
        BufReader::new(program.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let address = line.split("http://").nth(1).unwrap().split('/').next().unwrap().into();
        let mut site = Self { folder, program, address, key: String::new() };
        let page = site.get("/");
        site.key = page.split("name=\"key\" content=\"").nth(1).unwrap()[..32].into();
        site
    }

    fn ask(&self, head: &str, content: &str) -> (String, Vec<u8>) {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        let request = format!("{head} HTTP/1.1\r\nHost: {}\r\n{content}", self.address);
        stream.write_all(request.as_bytes()).unwrap();
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).unwrap();
        let end = answer.windows(4).position(|it| it == b"\r\n\r\n").unwrap() + 4;
        let body = answer.split_off(end);
        (String::from_utf8(answer).unwrap(), body)
    }

    fn get(&self, path: &str) -> String {
        let (head, body) = self.ask(&format!("GET {path}"), "\r\n");
        assert!(head.starts_with("HTTP/1.1 200"), "{path}: {head}");
        String::from_utf8(body).unwrap()
    }

    fn data(&self, path: &str) -> Value {
        serde_json::from_str(&self.get(&format!("/api/v1/runs/{path}"))).unwrap()
    }

    fn trace(&self, run: &str) -> Trace {
        let (_, body) = self.ask(&format!("GET /api/v1/runs/{run}/trace"), "\r\n");
        TraceFile::read(&body).unwrap().trace
    }

    /// Lets the server make something. Returns its name, or the reason why there is none.
    fn make(&self, path: &str, content: &Value) -> Result<String, String> {
        let content = content.to_string();
        let headers = format!(
            "Content-Type: application/json\r\nX-Splitbrain-Key: {}\r\nContent-Length: {}\r\n\r\n",
            self.key,
            content.len()
        );
        let path = format!("POST /api/v1/runs{path}");
        let (_, body) = self.ask(&path, &(headers + &content));
        let made: Value = serde_json::from_slice(&body).unwrap();
        match made["name"].as_str() {
            Some(name) => Ok(name.into()),
            None => Err(made["error"].as_str().unwrap().into()),
        }
    }

    fn change(&self, run: &str, event: usize, change: &Value) -> Result<String, String> {
        self.make(&format!("/{run}/branches"), &json!({ "event": event, "change": change }))
    }

    fn verdict(&self, run: &str) -> String {
        self.data(run)["verdict"].as_str().unwrap().into()
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let _ = self.program.kill();
        let _ = self.program.wait();
    }
}

/// Keeps the run of the first demo.
fn keep_split_brain(folder: &Path) {
    let subject =
        splitbrain_demo::node("primary-backup", splitbrain_sim::Tolerance::default(), None)
            .unwrap();
    let config = Config {
        nodes: 3,
        clients: 3,
        faults: [FaultKind::Partition].into(),
        fault_interval: ms(3_000),
        ..Config::standard().calm()
    };
    let plan = Plan { seeds: 0..1_000, config, ..Plan::standard(1) };
    let control = Control { progress: &|_| (), stop: &AtomicBool::new(false) };
    let failure =
        campaign(&*subject, &plan, CampaignOptions::default(), control).unwrap().failure.unwrap();
    let (recipe, run) = failure.smallest();
    runs::write_run(folder, recipe, run).unwrap();
}

#[test]
fn a_failing_run_is_changed_kept_and_tested() {
    let site = Site::open("change");
    let first = "0001-primary-backup";
    assert_eq!(site.data(first)["can_change"], true);
    assert_eq!(site.verdict(first), "invalid");
    let trace = site.trace(first);
    let find = |is_it: &dyn Fn(EventKind) -> bool| {
        trace.events.iter().position(|event| is_it(event.kind)).unwrap()
    };

    // Without its fault, the run passes.
    let partition = find(&|kind| matches!(kind, EventKind::FaultBegin { .. }));
    let calm = site.change(first, partition, &json!({ "do": "spare" })).unwrap();
    assert_eq!(site.verdict(&calm), "valid");
    assert_eq!(site.trace(&calm).events[..partition], trace.events[..partition]);

    // A changed run can be changed, too.
    let send = find(&|kind| matches!(kind, EventKind::Send { to: 1, .. }));
    let later = site.change(&calm, send, &json!({ "do": "lose" })).unwrap();
    assert_eq!(site.trace(&later).events[..=send], trace.events[..=send]);
    let why = site.change(&later, send, &json!({ "do": "lose" })).unwrap_err();
    assert!(why.contains("already lost"), "{why}");
    let why = site.change(first, 99_999, &json!({ "do": "crash" })).unwrap_err();
    assert!(why.contains("no such event"), "{why}");
    let tree = site.data(&format!("{later}/branches"));
    let parents = tree["runs"].as_array().unwrap().iter().map(|run| run["parent"].as_str());
    assert_eq!(parents.collect::<Vec<_>>(), [None, Some(first), Some(&*calm)]);

    // Another failing run is kept, and replays.
    let still = site.change(first, 0, &json!({ "do": "crash", "node": 1 })).unwrap();
    let kept = site.make(&format!("/{still}/keep"), &json!({})).unwrap();
    assert_eq!(kept, "0002-primary-backup");
    let replay = |run: &str| {
        let mut command = Command::new(PROGRAM);
        command.args(["replay", run]).current_dir(&site.folder).stdout(Stdio::null());
        command.status().unwrap().code()
    };
    let status = |verdict: &str| Some(i32::from(verdict == "invalid"));
    assert_eq!(replay("2"), status(&site.verdict(&kept)));
    assert_eq!(site.trace(&kept), site.trace(&still));

    // The test runs as it is, and fails as the run does.
    let test = site.get(&format!("/api/v1/runs/{first}/test"));
    assert!(test.contains("/// LIN-LOST-WRITE: "), "{test}");
    fs::write(site.folder.path().join("test.rs"), &test).unwrap();
    let compiler = Command::new("rustc")
        .args(["--test", "--edition", "2024", "test.rs"])
        .current_dir(&site.folder)
        .output()
        .unwrap();
    assert!(compiler.status.success(), "{}", String::from_utf8_lossy(&compiler.stderr));
    let mut path = Path::new(PROGRAM).parent().unwrap().as_os_str().to_owned();
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap());
    let tested = Command::new(site.folder.path().join("test")).env("PATH", path).output().unwrap();
    let said = String::from_utf8_lossy(&tested.stdout);
    assert!(!tested.status.success() && said.contains("LIN-LOST-WRITE"), "{said}");
}

#[test]
fn a_node_is_started_and_asked() {
    let site = Site::open("start");
    let start = json!({ "program": "abd", "nodes": 3, "seed": 7, "operations": 5 });
    let run = site.make("", &start).unwrap();
    assert_eq!(site.verdict(&run), "valid");
    let requests = site.data(&format!("{run}/requests"));
    let (number, request) = (&requests[0][0], requests[0][1].as_str().unwrap());
    let before = site.trace(&run);
    let asked = json!({ "do": "ask", "node": 2, "request": number });
    let after = site.trace(&site.change(&run, 10, &asked).unwrap());
    assert_eq!(after.operations.len(), before.operations.len() + 1);
    let new = after.operations.iter().find(|operation| operation.request == request).unwrap();
    assert_eq!(new.node.0, 2);
    assert!(site.make("", &json!({ "program": "abd" })).unwrap_err().contains("missing field"));
}
