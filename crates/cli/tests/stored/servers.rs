//! The data directories and backups that each release's Raft servers wrote.

#![expect(clippy::disallowed_methods, reason = "real servers need real time")]

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::{SPLITBRAIN, check, for_each_release};

/// A data directory remembers its address, so these are the ports in record.sh.
const PEERS: &str = "n1=127.0.0.1:29301,n2=127.0.0.1:29302,n3=127.0.0.1:29303";
const PORTS: [&str; 3] = ["29301", "29302", "29303"];
const RESTORED_PORT: &str = "29304";

/// Only a broken cluster takes this long to elect a leader.
const TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn data_directories_serve_their_data() {
    for_each_release("servers", "servers", |directory| {
        let start = |name| Server::start(directory, &format!("--id {name} --peers {PEERS}"));
        let _servers = ["n1", "n2", "n3"].map(start);

        PORTS.into_iter().for_each(assert_has_data);
        assert_eq!(ask(PORTS[0], "incr count"), "3");
    });
}

#[test]
fn backups_restore() {
    for_each_release("backup", "servers/backup", |directory| {
        check(directory, "backup backup --check", 0, "2 keys");

        let options = format!("--id n4 --listen 127.0.0.1:{RESTORED_PORT} --restore backup");
        let _server = Server::start(directory, &options);
        assert_has_data(RESTORED_PORT);
    });
}

/// A server that runs until it is dropped.
struct Server(Child);

impl Server {
    fn start(directory: &Path, options: &str) -> Self {
        let mut command = Command::new(SPLITBRAIN);
        command.args(["serve", "raft", "--data", ".", "--until-input-ends"]);
        command.args(options.split(' ')).current_dir(directory).stdin(Stdio::piped());

        Self(command.spawn().expect("splitbrain starts"))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Waiting closes its input.
        _ = self.0.wait();
    }
}

fn assert_has_data(port: &str) {
    let start = Instant::now();
    while ask(port, "get name") != "Annette" {
        assert!(start.elapsed() < TIMEOUT, "port {port} responds {:?}", ask(port, "get name"));
        sleep(Duration::from_millis(50));
    }

    assert_eq!(ask(port, "get count"), "2");
    assert_eq!(ask(port, "dbsize"), "2", "the deleted key is back");
}

fn ask(port: &str, request: &str) -> String {
    let mut client = Command::new("redis-cli");
    let output = client.args(["-p", port]).args(request.split(' ')).output();

    String::from_utf8_lossy(&output.expect("redis-cli is installed").stdout).trim().into()
}
