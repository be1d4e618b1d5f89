//! Checks that `splitbrain serve` starts real servers of the learner's current exercise.
//!
//! RULES       All servers listen on this machine only. Every wait has a limit.
//! CAVEATS     The learner's program would first compile itself with this command, for minutes. So
//!             this check uses the program that cargo builds for the tests.

use std::io::{BufRead, BufReader, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use splitbrain_process::Ports;

use super::in_lab;
use crate::plan::seconds;
use crate::running::Running;
use crate::tree::Tree;

/// The maximum time until the exercise is compiled and its servers listen.
const START: Duration = Duration::from_secs(600);
/// The maximum time for an answer.
const ANSWER: Duration = Duration::from_secs(60);

const SERVERS: u16 = 3;

/// Serves the current exercise of this lab, which must be a correct `echo`.
pub(super) fn check(tree: &Tree, lab: &Path) -> Result<()> {
    let program = tree.splitbrain()?;
    let begun = Instant::now();
    let ports = Ports::reserve(usize::from(SERVERS))?;
    let port = ports.addresses[0].port();
    let mut serve = in_lab(&program, lab);
    serve.args(["serve", "--port", &port.to_string()]);
    let mut servers = Running::start(&mut serve)?;
    servers.line_with("Ready", START).context("the servers do not start")?;
    ask_all(port)?;
    let status = servers.stop()?;
    ensure!(status.success(), "the servers should end with status 0, and end with {status}");
    let chaos = in_lab(&program, lab).args(["chaos", "echo", "--time-limit", "2"]).output()?;
    let said = String::from_utf8_lossy(&[chaos.stderr, chaos.stdout].concat()).into_owned();
    ensure!(chaos.status.success(), "the exercise should survive chaos: {said}");
    println!("serve: three servers of the exercise, {} s", seconds(begun.elapsed()));
    Ok(())
}

fn ask_all(port: u16) -> Result<()> {
    for port in port..port + SERVERS {
        let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
        server.set_read_timeout(Some(ANSWER))?;
        server.write_all(b"{\"type\":\"echo\",\"echo\":\"hello\"}\n")?;
        let mut answer = String::new();
        BufReader::new(server).read_line(&mut answer).context("a server does not answer")?;
        let is_echo = ["\"echo_ok\"", "\"hello\""].iter().all(|part| answer.contains(part));
        ensure!(is_echo, "the learner's node should answer, not this: {answer}");
    }
    Ok(())
}
