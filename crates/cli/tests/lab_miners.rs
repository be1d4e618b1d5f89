//! `splitbrain serve proof-of-work`, with the built-in node and with a learner's.

#![expect(clippy::disallowed_methods, reason = "the tests wait for real processes")]

use std::fs::{self, File};
use std::net::TcpListener;
use std::process::Child;
use std::time::Duration;

use splitbrain_course::commands::find;

use crate::lab::Lab;

struct Miners<'a> {
    lab: &'a Lab,
    process: Child,
    port: u16,
}

impl<'a> Miners<'a> {
    fn start(lab: &'a Lab, first_port: u16) -> Self {
        let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
        let fits = |port: &u16| (*port..port + 3).all(is_free);
        let port = (first_port..first_port + 90).find(fits).expect("some ports are free");
        let log = File::create(lab.0.join("miners.log")).expect("the lab is writable");
        let mut command = lab.command(&format!("serve proof-of-work --slowdown 1 --port {port}"));
        command.stdout(log.try_clone().expect("files can be cloned")).stderr(log);
        let mut miners = Self { lab, process: command.spawn().expect("splitbrain starts"), port };
        // Compiling can take any amount of time.
        while !miners.output().contains("Ctrl-C") {
            assert!(matches!(miners.process.try_wait(), Ok(None)), "{}", miners.output());
            std::thread::sleep(Duration::from_millis(100));
        }
        miners
    }

    fn output(&self) -> String {
        self.lab.read("miners.log")
    }

    fn ask(&self, node: u16, request: &str) {
        let port = self.port + node - 1;
        self.lab.says(&format!("serve --port {port} --ask {request}"), 0, "_ok");
    }

    #[track_caller]
    fn wait_for(&self, text: &str) {
        let appears = (0..1200).any(|_| {
            std::thread::sleep(Duration::from_millis(100));
            self.output().contains(text)
        });
        assert!(appears, "{text:?} is missing from:\n{}", self.output());
    }

    /// Follows the steps at the end of the exercise.
    fn double_spend(&self) {
        self.wait_for("\nblock ");
        self.ask(1, r#"{"type":"disconnect"}"#);
        self.ask(1, r#"{"type":"pay","coin":1,"to":7}"#);
        self.ask(2, r#"{"type":"pay","coin":1,"to":8}"#);
        self.wait_for("\nfork ");
        self.wait_for("confirmed  n1: coin 1 paid to 7");
        self.wait_for("confirmed  n2: coin 1 paid to 8");
        self.ask(1, r#"{"type":"reconnect"}"#);
        self.wait_for("\nreorg ");
        self.wait_for("\nREVERSED ");
        self.wait_for("Ready");
        for line in self.output().lines().skip_while(|line| !line.starts_with("Ready")) {
            assert!(line.chars().count() <= 80, "{line}");
        }
    }
}

impl Drop for Miners<'_> {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

#[test]
fn a_partition_reverses_a_payment_on_the_built_in_node() {
    let directory = Lab(concat!(env!("CARGO_TARGET_TMPDIR"), "/built-in-miners").into());
    _ = fs::remove_dir_all(&directory.0);
    fs::create_dir_all(&directory.0).unwrap();
    Miners::start(&directory, 24_600).double_spend();
}

#[test]
fn a_partition_reverses_a_payment_on_the_learners_node() {
    let lab = Lab::new("lab-of-miners");
    let source = find("proof-of-work").unwrap().solution.replace("\"by {}\"", "\"my miner {}\"");
    lab.write("exercises/proof-of-work/proof_of_work.rs", &source);
    let miners = Miners::start(&lab, 24_700);
    miners.wait_for("my miner n");
    miners.double_spend();
}
