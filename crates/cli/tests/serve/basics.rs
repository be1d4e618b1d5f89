//! A cluster that one command starts: its commands, its faults, its members.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use nix::sys::signal::Signal;

use super::{
    Client, Cluster, empty_folder, free_ports, members, metrics, read_all, splitbrain, status,
    write,
};
use crate::programs::require;

#[test]
fn no_acknowledged_write_is_lost_when_servers_are_killed() {
    let (port, data) = (free_ports(), empty_folder("killed-servers"));
    let mut cluster = Cluster::start(port, &data);
    let mut acknowledged = BTreeMap::new();
    let mut restarted = Vec::new();
    for server in 0..3_u16 {
        write(&mut cluster.client(server), &format!("before-{server}"), &mut acknowledged);
        let again = cluster.kill(server.into());
        // One of the three was the leader.
        let mut other = cluster.client((server + 1) % 3);
        write(&mut other, &format!("without-{server}"), &mut acknowledged);
        read_all(&mut other, &acknowledged);
        let again: Vec<&str> = again.iter().map(String::as_str).collect();
        restarted.push(splitbrain(&[&again[..], &["--until-input-ends"]].concat()));
        while TcpStream::connect((Ipv4Addr::LOCALHOST, port + server)).is_err() {
            std::thread::yield_now();
        }
        read_all(&mut cluster.client(server), &acknowledged);
    }
    for mut server in restarted {
        drop(server.stdin.take());
        assert!(server.wait().expect("it ends").success());
    }
    assert!(cluster.process.wait().expect("all its servers have ended").success());

    let cluster = Cluster::start(port, &data);
    read_all(&mut cluster.client(2), &acknowledged);
    cluster.stop();
}

/// The clients of the other servers wait for less than an election timeout, which is half a second
/// at least, if the leader is stopped, and even if it is killed. A busy machine may need more
/// attempts.
#[test]
fn the_end_of_a_leader_delays_nobody() {
    let (port, probes) = (free_ports(), free_ports());
    let data = empty_folder("ended-leaders");
    let (folder, first) = (data.to_str().expect("a plain path"), probes.to_string());
    for signal in [Signal::SIGTERM, Signal::SIGKILL] {
        let is_fast = (0..5).any(|_| {
            let mut cluster = Cluster::of(port, &["raft", "--data", folder, "--probes", &first]);
            assert_eq!(cluster.client(0).ask("set a 1"), "+OK");
            let leads = |server: &u16| metrics(probes + server).contains("\nsplitbrain_leader 1\n");
            let leader = (0..3).find(leads).expect("somebody has answered");
            let mut others: Vec<Client> =
                (0..3).filter(|it| *it != leader).map(|other| cluster.client(other)).collect();
            let ended = std::time::Instant::now();
            cluster.end(leader.into(), signal);
            for other in &mut others {
                assert_eq!(other.ask("set a 2"), "+OK");
            }
            let took = ended.elapsed();
            cluster.stop();
            took < Duration::from_millis(350)
        });
        assert!(is_fast, "{signal}");
    }
}

#[test]
fn a_server_that_has_lost_its_folder_gets_everything_again() {
    let (port, data) = (free_ports(), empty_folder("lost-folder"));
    let probes = free_ports();
    let (folder, first) = (data.to_str().expect("a plain path"), probes.to_string());
    let mut cluster = Cluster::of(port, &["raft", "--data", folder, "--probes", &first]);
    let mut acknowledged = BTreeMap::new();
    write(&mut cluster.client(1), "before", &mut acknowledged);
    let again = cluster.kill(0);
    std::fs::remove_dir_all(data.join("raft/n1")).expect("it is there");
    let again: Vec<&str> = again.iter().map(String::as_str).collect();
    let mut restarted = splitbrain(&[&again[..], &["--until-input-ends"]].concat());
    while TcpStream::connect((Ipv4Addr::LOCALHOST, probes)).is_err() {
        std::thread::yield_now();
    }
    while status(probes, "/readyz") != "HTTP/1.1 200 OK" {
        std::thread::yield_now();
    }
    // Now it counts for a majority.
    cluster.kill(1);
    read_all(&mut cluster.client(0), &acknowledged);
    assert_eq!(status(probes, "/livez"), "HTTP/1.1 200 OK");
    drop(restarted.stdin.take());
    assert!(restarted.wait().expect("it ends").success());
    cluster.stop();
}

#[test]
fn a_new_server_replaces_another_one() {
    let (port, data) = (free_ports(), empty_folder("replaced-server"));
    let mut cluster = Cluster::start(port, &data);
    let mut acknowledged = BTreeMap::new();
    write(&mut cluster.client(0), "before", &mut acknowledged);
    let data = data.to_str().expect("a plain path");
    let new = ["serve", "raft", "--data", data, "--until-input-ends", "--id", "n4"];
    let member = format!("127.0.0.1:{port}");
    let mut server = splitbrain(&[&new[..], &["--join", &member, "--replace", "n1"]].concat());
    // Meanwhile, the clients of the other servers write without a pause.
    let (mut other, has_ended) = (cluster.client(1), AtomicBool::new(false));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for round in 0.. {
                write(&mut other, &format!("during-{round}"), &mut acknowledged);
                if has_ended.load(Ordering::Relaxed) {
                    break;
                }
            }
        });
        let ended = cluster.line();
        has_ended.store(true, Ordering::Relaxed);
        assert!(ended.starts_with("n1 exited") && ended.contains("status: 0"), "{ended}");
    });
    cluster.line(); // how to start it again
    let now = members(&mut other);
    assert!(now.len() == 3 && now.iter().all(|line| line.ends_with(" voter")), "{now:?}");
    let newcomer = now.iter().find_map(|line| line.strip_prefix("n4 127.0.0.1:"));
    let newcomer = newcomer.and_then(|rest| rest.split(' ').next()?.parse::<u16>().ok());
    assert_eq!(other.ask("members remove n1"), "-ERR n1 is not a member");

    // It knows its address and its peers from its own data, and counts for a majority.
    drop(server.stdin.take());
    assert!(server.wait().expect("it ends").success());
    let mut server = splitbrain(&new);
    cluster.kill(1);
    let newcomer = newcomer.expect("n4 is a member");
    while TcpStream::connect((Ipv4Addr::LOCALHOST, newcomer)).is_err() {
        std::thread::yield_now();
    }
    read_all(&mut Client::at(newcomer), &acknowledged);
    drop(server.stdin.take());
    assert!(server.wait().expect("it ends").success());
    cluster.stop();
}

/// Each server of a cluster, of which one was killed.
#[test]
fn a_recorded_server_does_the_same_again() {
    let (port, data) = (free_ports(), empty_folder("recorded"));
    let records = data.join("recordings");
    let [folder, record] = [&data, &records].map(|path| path.to_str().expect("a plain path"));
    let mut cluster = Cluster::of(port, &["raft", "--data", folder, "--record", record]);
    for server in 0..3 {
        write(&mut cluster.client(server), &format!("{server}"), &mut BTreeMap::new());
    }
    cluster.kill(1);
    write(&mut cluster.client(0), "after", &mut BTreeMap::new());
    cluster.stop();
    let replay = |name: &str| {
        let file = records.join(name);
        let output = splitbrain(&["replay", file.to_str().expect("a plain path")]);
        let output = output.wait_with_output().expect("it ends");
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    };
    for node in ["n1", "n2", "n3"] {
        let (status, text) = replay(&format!("{node}-1.recording"));
        assert_eq!(status, Some(0), "{text}");
        assert!(text.contains(&format!("{node} replayed identically")), "{text}");
        assert!(text.contains("AppendEntries { term: "), "{text}");
    }
    for file in [records.join("n1-1.recording"), data.join("raft/n1/1.part")] {
        let mode = std::os::unix::fs::MetadataExt::mode(&file.metadata().unwrap());
        assert_eq!(mode & 0o077, 0, "other users can read {}", file.display());
    }
    std::fs::write(records.join("damaged"), "splitbrain recording 1\n").expect("it is our folder");
    assert_eq!(replay("damaged").0, Some(3));
}

/// A right clock cannot show more time than has passed.
#[test]
fn chaos_can_make_the_clock_of_a_server_too_fast() {
    let (port, data) = (free_ports(), empty_folder("fast-clock"));
    let record = data.join("recordings");
    let [folder, record] = [&data, &record].map(|path| path.to_str().expect("a plain path"));
    let (peers, begun) = (format!("n1=127.0.0.1:{port}"), std::time::Instant::now());
    let server = ["serve", "raft", "--id", "n1", "--peers", &peers, "--until-input-ends"];
    let mut server = splitbrain(&[&server[..], &["--data", folder, "--record", record]].concat());
    let mut input = server.stdin.take().expect("it is a pipe");
    input.write_all(b"clock 900000 0\n").expect("the server reads");
    while TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_err() {
        std::thread::yield_now();
    }
    let (mut client, ready) = (Client::at(port), std::time::Instant::now());
    while ready.elapsed() < Duration::from_millis(700) {
        assert!(client.ask("incr a").starts_with(':'));
    }
    drop(input);
    assert!(server.wait().expect("it ends").success());
    let passed = begun.elapsed();
    let output = splitbrain(&["replay", "--json", &format!("{record}/n1-1.recording")]);
    let output = output.wait_with_output().expect("it ends");
    let text = String::from_utf8_lossy(&output.stdout);
    let shown = text.split_once("\"lasted_ms\": ").and_then(|(_, rest)| rest.split(',').next());
    let shown = shown.and_then(|number| number.parse().ok()).expect("it says how long it took");
    assert!(Duration::from_millis(shown) > passed, "{shown} ms, but {passed:?} have passed");
}

/// Without limits for all clients together, these would take some gigabytes.
#[test]
fn greedy_clients_leave_room_for_the_others() {
    const VALUE: usize = 1 << 20;
    let cluster = Cluster::start(free_ports(), &empty_folder("greedy-clients"));
    let mut other = cluster.client(0);
    let set = format!("*3\r\n$3\r\nset\r\n$3\r\nbig\r\n${VALUE}\r\n{}\r\n", "x".repeat(VALUE));
    other.0.get_mut().write_all(set.as_bytes()).expect("the server reads");
    assert_eq!(other.line(), "+OK");

    let connect = || TcpStream::connect((Ipv4Addr::LOCALHOST, cluster.port)).expect("it listens");
    let idle: Vec<TcpStream> = (0..300).map(|_| connect()).collect();
    // Half a request, and the rest never comes. Or many requests, and nobody reads the answers.
    let half = format!("*8\r\n{}", set[set.len() - VALUE - 12..].repeat(7));
    let greedy: Vec<TcpStream> = (0..100)
        .map(|number| {
            let mut client = connect();
            let endless = "get big\r\n".repeat(1_000);
            let text = if number % 2 == 0 { &half } else { &endless };
            _ = client.write_all(text.as_bytes()); // the server may have closed it
            client
        })
        .collect();
    (0..100).for_each(|_| assert!(other.ask("incr a").starts_with(':')));
    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.servers[0]));
    let status = status.expect("the server runs");
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).expect("its peak");
    let kilobytes: u64 = peak.trim().trim_end_matches(" kB").parse().expect("a number");
    assert!(kilobytes < 600 << 10, "{kilobytes} kB");
    drop((idle, greedy));
    cluster.stop();
}

/// The last line names the folder with the history.
#[test]
fn chaos_keeps_a_history_that_can_be_judged_again() {
    let arguments = ["chaos", "--time-limit", "2", "--faults", "kill,disk", "--seed", "3"];
    let output = splitbrain(&arguments).wait_with_output().expect("it ends");
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{text}");
    let last = text.lines().last().expect("it prints a verdict");
    let (_, folder) = last.split_once("server logs: ").expect("it names the folder");
    let output = splitbrain(&["check", folder]).wait_with_output().expect("it ends");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.starts_with("valid: ") && text.contains("of lin-kv"), "{text}");
    let logs = Path::new(env!("CARGO_TARGET_TMPDIR")).join(folder).join("server-logs");
    assert_eq!(std::fs::read_dir(logs).expect("they are kept").count(), 3);
}

#[test]
fn a_rolling_restart_fails_no_request() {
    let arguments = ["chaos", "--rolling-restart", "2", "--json"];
    let output = splitbrain(&arguments).wait_with_output().expect("it ends");
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{text}");
    assert_eq!(text.matches("\"disk\": \"keep_all\"").count(), 6, "restarts: {text}");
}

/// A program in another language becomes three servers, which send one another messages.
#[test]
fn a_program_for_maelstrom_is_served_as_it_is() {
    require("python3");
    let program = concat!(env!("CARGO_MANIFEST_DIR"), "/../../demos/python/broadcast.py");
    let cluster = Cluster::of(free_ports(), &["broadcast", "--bin", program]);
    let answer = cluster.client(0).json(r#"{"type":"broadcast","message":7}"#);
    assert!(answer.contains(r#""broadcast_ok""#), "{answer}");
    // A web page can make a browser send this.
    let mut page = cluster.client(0);
    let text = "POST / HTTP/1.1\r\n\r\n{\"type\":\"broadcast\",\"message\":8}\n";
    page.0.get_mut().write_all(text.as_bytes()).expect("it is connected");
    assert_eq!(std::io::read_to_string(page.0).unwrap_or_default(), "");
    let mut other = cluster.client(2);
    while !other.json(r#"{"type":"read"}"#).contains("[7]") {}
    cluster.stop();
}

#[test]
fn every_server_answers_every_command() {
    let cluster = Cluster::start(free_ports(), &empty_folder("all-commands"));
    let mut clients: Vec<Client> = (0..3).map(|server| cluster.client(server)).collect();
    for (at, (line, answer)) in [
        ("set a 1", "+OK"),
        ("get a", "1"),
        ("incr a", ":2"),
        ("set a 5 ifeq 3", "$-1"),
        ("set a 5 ifeq 2", "+OK"),
        ("incrby a -10", ":-5"),
        ("append a x", ":3"),
        ("incr a", "-ERR value is not an integer or out of range"),
        ("setnx a 1", ":0"),
        ("mset b 1 c 2", "+OK"),
        ("exists a b c d", ":3"),
        ("strlen a", ":3"),
        ("type b", "+string"),
        ("del a b c d", ":3"),
        ("get a", "$-1"),
        ("dbsize", ":0"),
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(clients[at % 3].ask(line), answer, "{line}");
    }
    let client = &mut clients[1];
    for (line, answer) in
        [("multi", "+OK"), ("set a 1", "+QUEUED"), ("incr a", "+QUEUED"), ("exec", "*2")]
    {
        assert_eq!(client.ask(line), answer, "{line}");
    }
    assert_eq!([client.line(), client.line()], ["+OK", ":2"]);
    cluster.stop();
}
