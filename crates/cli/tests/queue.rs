//! `splitbrain campaign --queue`: several workers get their work from a real NATS server. One of
//! them is killed, and the server loses its data.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

/// A NATS server, which ends with the test.
struct Server {
    process: Child,
    port: u16,
    /// It answers questions about its state at this port.
    monitor: u16,
}

impl Server {
    /// Starts a server that keeps its data in the folder; without a folder, it has no JetStream.
    fn start(port: u16, data: Option<&Path>) -> Option<Self> {
        let monitor = free_port();
        let mut server = Command::new("nats-server");
        server.args(["-a", "127.0.0.1", "-p", &port.to_string(), "-m", &monitor.to_string()]);
        if let Some(data) = data {
            server.arg("-js").arg("-sd").arg(data);
        }
        let Ok(process) = server.stdout(Stdio::null()).stderr(Stdio::null()).spawn() else {
            assert!(
                std::env::var_os("SPLITBRAIN_REQUIRE_TOOLS").is_none(),
                "nats-server is missing"
            );
            return None;
        };
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            std::thread::yield_now();
        }
        Some(Self { process, port, monitor })
    }

    /// Whether a worker has a task at the moment.
    fn is_at_work(&self) -> bool {
        let Ok(mut stream) = TcpStream::connect(("127.0.0.1", self.monitor)) else { return false };
        let ask = "GET /jsz?consumers=true HTTP/1.0\r\n\r\n";
        stream.write_all(ask.as_bytes()).expect("the server listens");
        let mut state = String::new();
        stream.read_to_string(&mut state).expect("the server answers");
        let pending = state.lines().filter(|line| line.contains("\"num_ack_pending\""));
        pending.into_iter().any(|line| !line.contains(": 0"))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn free_port() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    listener.local_addr().expect("it has an address").port()
}

fn splitbrain(line: &str) -> Command {
    let mut program = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    program.current_dir(env!("CARGO_TARGET_TMPDIR")).args(line.split_whitespace());
    program
}

/// Runs a command, which must end with this status. Returns its messages.
#[track_caller]
fn run(line: &str, expected: i32) -> String {
    let Output { status, stdout, stderr } = splitbrain(line).output().expect("it can be started");
    let [out, messages] = [stdout, stderr].map(|text| String::from_utf8(text).expect("it is text"));
    assert_eq!(status.code(), Some(expected), "{line}: {out}{messages}");
    messages
}

fn empty_folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = fs::remove_dir_all(&folder);
    folder
}

#[test]
fn workers_share_a_campaign_and_any_of_them_may_be_killed() {
    let [local, shared, data] = ["queue-local", "queue-shared", "queue-data"].map(empty_folder);
    let port = free_port();
    let Some(server) = Server::start(port, Some(&data)) else { return };
    let campaign = "campaign abd --seeds 0..3000";
    run(&format!("{campaign} --out queue-local"), 0);
    let verdict = fs::read_to_string(local.join("verdict.json")).expect("it is kept");

    let shares = format!("{campaign} --threads 1 --queue nats://127.0.0.1:{}", server.port);
    let mut killed = splitbrain(&shares).spawn().expect("it can be started");
    while !server.is_at_work() {
        std::thread::yield_now();
    }
    killed.kill().expect("it is our process");
    killed.wait().expect("it has ended");
    let helper = splitbrain(&shares).stderr(Stdio::piped()).spawn().expect("it can be started");
    run(&format!("{shares} --out queue-shared"), 0);
    let collected = || fs::read_to_string(shared.join("verdict.json")).expect("it is kept");
    assert_eq!(collected(), verdict);
    let Output { status, stderr, .. } = helper.wait_with_output().expect("it ends by itself");
    assert!(status.success() && String::from_utf8_lossy(&stderr).contains("of 3,000 clusters"));

    // The results in the folder are added to a server that has lost them.
    drop(server);
    fs::remove_dir_all(&data).expect("the server has ended");
    let Some(_server) = Server::start(port, Some(&data)) else { return };
    fs::remove_file(shared.join("verdict.json")).expect("it was there");
    run(&format!("{shares} --out queue-shared"), 0);
    assert_eq!(collected(), verdict);
    assert!(run(&shares, 0).contains("ran 0 of 3,000 clusters"));
}

#[test]
fn errors_name_their_cause() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("queue-address");
    let port = free_port();
    fs::write(&file, format!("nats://secret@127.0.0.1:{port}\n")).expect("a file can be written");
    let typed = "campaign abd --queue queue-address";
    let why = run(typed, 3);
    assert!(why.contains(&format!("127.0.0.1:{port}")) && !why.contains("secret"), "{why}");
    let Some(_server) = Server::start(port, None) else { return };
    let why = run(typed, 3);
    assert!(why.contains("nats-server -js"), "{why}");
    let why = run("campaign abd --queue no-such-file", 3);
    assert!(why.contains("neither a URL nor a file"), "{why}");
}
