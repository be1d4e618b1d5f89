//! What operators do to servers and their folders: no acknowledged write may be lost.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use super::servers::{Servers, copy};
use super::{members, read_all, until, write};

type Written = BTreeMap<String, String>;

fn written(servers: &Servers, server: u16, round: &str) -> Written {
    let mut acknowledged = Written::new();
    write(&mut servers.client(server), round, &mut acknowledged);
    acknowledged
}

/// Changes the bytes of a server's log, up to its last one that is not zero.
fn damage(servers: &Servers, server: u16, harm: fn(&mut Vec<u8>)) {
    let file = servers.data(server).join("1.part");
    let mut bytes = fs::read(&file).expect("it is there");
    bytes.truncate(bytes.iter().rposition(|byte| *byte != 0).expect("it has data") + 1);
    harm(&mut bytes);
    fs::write(file, bytes).expect("it is our folder");
}

fn cut(bytes: &mut Vec<u8>) {
    bytes.truncate(bytes.len() / 2);
}

/// Only n1 and n2 have the last writes, and then the folder of n2 is harmed. It must not begin
/// again with n3 alone.
fn waits_for_the_last_copy(name: &str, harm: fn(&Servers), says: &str) {
    let mut servers = Servers::three(name);
    servers.stop(1);
    copy(&servers.data(1), &servers.folder.join("copy"));
    servers.start(1, &[]);
    servers.until_ready(1);
    servers.stop(2);
    let acknowledged = written(&servers, 0, "late");
    (0..2).for_each(|server| servers.stop(server));
    harm(&servers);
    (1..3).for_each(|server| servers.start(server, &[]));
    until(|| servers.said(1).contains("Waiting for n1") || servers.is_ready(2));
    assert!(servers.said(1).contains(says), "{}", servers.said(1));
    servers.start(0, &[]);
    (0..3).for_each(|server| servers.until_ready(server));
    servers.stop(0);
    read_all(&mut servers.client(2), &acknowledged);
}

#[test]
fn a_server_whose_log_is_cut_does_not_vote_as_if_it_had_it() {
    waits_for_the_last_copy(
        "cut-log",
        |servers| damage(servers, 1, cut),
        "lost the end of its log",
    );
}

#[test]
fn a_server_with_an_old_copy_of_its_folder_does_not_vote_as_if_it_was_new() {
    let put_back = |servers: &Servers| copy(&servers.folder.join("copy"), &servers.data(1));
    waits_for_the_last_copy("old-copy", put_back, "its data directory is a copy");
}

#[test]
fn a_majority_that_has_lost_data_waits_for_a_person() {
    let mut servers = Servers::three("two-cut-logs");
    servers.stop(2);
    written(&servers, 0, "late");
    for server in 0..2 {
        servers.stop(server);
        damage(&servers, server, cut);
    }
    (0..3).for_each(|server| servers.start(server, &[]));
    until(|| servers.said(0).contains("a majority has lost data (n1, n2)") || servers.is_ready(2));
    assert!((0..3).all(|server| !servers.is_ready(server)));
    (0..3).for_each(|server| servers.stop(server));
    servers.start(0, &["--force-new-cluster"]);
    assert_eq!(servers.client(0).ask("get late-0"), "value-0");
}

/// A snapshot of the file system takes the log and its mark back, and leaves no trace.
#[test]
fn a_follower_that_has_lost_entries_unknowingly_gets_them_again() {
    let mut servers = Servers::three("unknown-loss");
    let [leader, loser, other] = servers.roles();
    let acknowledged = written(&servers, loser, "all");
    until(|| servers.figure(loser, "keys") == 50);
    servers.stop(loser);
    damage(&servers, loser, cut);
    _ = fs::remove_file(servers.data(loser).join("end"));
    servers.start(loser, &[]);
    servers.until_ready(loser);
    assert_eq!(servers.figure(loser, "keys"), 50, "it is ready only with all of them");
    servers.stop(other);
    read_all(&mut servers.client(leader), &acknowledged);
    written(&servers, loser, "more");
}

#[test]
fn a_cluster_may_move_as_a_whole_or_with_a_word() {
    let mut servers = Servers::three("moved");
    let acknowledged = written(&servers, 0, "before");
    let (aside, mut before) = (servers.folder.join("aside"), 0..3);
    for (count, options) in [(3, &[][..]), (2, &["--moved"])] {
        for server in before {
            servers.stop(server);
            copy(&servers.data(server), &aside);
            copy(&aside, &servers.data(server));
        }
        (0..count).for_each(|server| servers.start(server, options));
        (0..count).for_each(|server| servers.until_ready(server));
        read_all(&mut servers.client(0), &acknowledged);
        before = 0..count;
    }
}

#[test]
fn a_folder_of_another_cluster_or_server_is_refused() {
    let mut servers = Servers::three("wrong-folder");
    assert_eq!(servers.client(0).ask("set a other"), "+OK");
    (0..3).for_each(|server| servers.stop(server));
    fs::rename(servers.folder.join("raft"), servers.folder.join("other")).expect("it is ours");
    servers.found();
    assert_eq!(servers.client(0).ask("set a ours"), "+OK");
    servers.stop(0);
    fs::remove_dir_all(servers.data(0)).expect("it is there");
    fs::rename(servers.folder.join("other/n1"), servers.data(0)).expect("it is ours");
    servers.start(0, &[]);
    servers.until_it_says(0, "n2's directory belongs to the cluster ");
    assert!(!servers.is_ready(0));
    assert_eq!(servers.client(1).ask("get a"), "ours");
    servers.stop(0);
    copy(&servers.data(1), &servers.data(0));
    assert!(servers.refusal(0, &[]).contains("this directory belongs to n2, not n1"));
}

#[test]
fn a_new_cluster_from_a_copy_and_the_old_one_leave_each_other_alone() {
    let mut servers = Servers::three("tried-backup");
    let acknowledged = written(&servers, 1, "before");
    until(|| servers.figure(1, "keys") == 50);
    servers.stop(1);
    let mut trial = Servers::new("tried-backup-copy");
    copy(&servers.data(1), &trial.data(1));
    // The old cluster even calls at its address.
    trial.port = servers.port;
    trial.start(1, &["--force-new-cluster"]);
    let mut client = trial.client(1);
    read_all(&mut client, &acknowledged);
    assert_eq!(client.ask("set before-0 other"), "+OK");
    assert_eq!(members(&mut client), [format!("n2 {} voter", trial.address(1))]);
    until(|| {
        servers.said(0).contains("belongs to the cluster")
            || servers.said(0).contains("Its data can be deleted")
    });
    read_all(&mut servers.client(0), &acknowledged);
    // The new cluster grows, at another address. The new server gets the old address first.
    for round in 0..200 {
        assert_eq!(client.ask(&format!("set long{} {}", round % 2, "x".repeat(60_000))), "+OK");
    }
    trial.stop(1);
    trial.start(1, &["--force-new-cluster", "--listen", &trial.address(4)]);
    trial.until_ready(1);
    trial.start(3, &["--join", &trial.address(4), "--listen", &trial.address(3)]);
    trial.until_ready(3);
    assert_eq!(trial.client(3).ask("get before-0"), "other");
    read_all(&mut servers.client(2), &acknowledged);
    for server in [0, 2] {
        servers.stop(server);
    }
}

#[test]
fn a_server_that_restarts_alone_keeps_the_addresses_of_new_members() {
    let mut servers = Servers::new("kept-addresses");
    servers.start(0, &["--peers", &format!("n1={}", servers.address(0))]);
    servers.until_ready(0);
    servers.start(1, &["--join", &servers.address(0), "--listen", &servers.address(1)]);
    servers.until_ready(1);
    let acknowledged = written(&servers, 1, "before");
    (0..2).for_each(|server| servers.stop(server));
    // Each begins with the first members, and syncs its disk at its first election timeout.
    for server in [0, 1, 0, 1] {
        servers.start(server, &[]);
        assert_eq!(servers.client(server).ask("ping"), "+PONG");
        std::thread::sleep(std::time::Duration::from_millis(250));
        servers.stop(server);
    }
    (0..2).for_each(|server| servers.start(server, &[]));
    servers.until_ready(0);
    read_all(&mut servers.client(0), &acknowledged);
}

#[test]
fn a_server_that_has_missed_the_change_of_all_others_finds_them() {
    let mut servers = Servers::three("missed-changes");
    servers.stop(0);
    for (new, gone, member) in [(3, "n2", 2), (4, "n3", 3)] {
        let (member, own) = (servers.address(member), servers.address(new));
        servers.start(new, &["--join", &member, "--listen", &own, "--replace", gone]);
        until(|| servers.is_ready(new) && members(&mut servers.client(new)).len() == 3);
    }
    let acknowledged = written(&servers, 4, "later");
    servers.start(0, &[]);
    servers.until_ready(0);
    read_all(&mut servers.client(0), &acknowledged);
}

#[test]
fn the_only_server_is_replaced() {
    let mut servers = Servers::new("replaced-alone");
    servers.start(0, &["--peers", &format!("n1={}", servers.address(0))]);
    servers.until_ready(0);
    let acknowledged = written(&servers, 0, "before");
    let (member, own) = (servers.address(0), servers.address(1));
    servers.start(1, &["--join", &member, "--listen", &own, "--replace", "n1"]);
    servers.until_it_says(0, "n1 was removed");
    read_all(&mut servers.client(1), &acknowledged);
}

/// The program of commit 3ebab443 has written these folders.
#[test]
fn folders_of_version_1_open_whole() {
    let mut servers = Servers::new("version-1");
    let old = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/serve/version-1");
    (0..3).for_each(|server| copy(&old.join(format!("n{}", server + 1)), &servers.data(server)));
    assert_eq!(servers.run(&["backup", "--check", "raft/n2"], "").0, 0);
    servers.found();
    let pairs = [("count", "2"), ("key1", "value1+"), ("key4", "value4"), ("key5", "$-1")];
    read_all(&mut servers.client(0), &pairs.map(|(key, value)| (key.into(), value.into())).into());
    assert_eq!(servers.client(1).ask("dbsize"), ":5");
    until(|| {
        let identity = fs::read_to_string(servers.data(2).join("server.json")).unwrap();
        !identity.contains("\"old\"") && !identity.contains("\"open\"")
    });
    // Now the cluster has an id, and such a folder may be of any cluster.
    servers.stop(2);
    copy(&old.join("n3"), &servers.data(2));
    servers.start(2, &["--peers", &servers.peers()]);
    servers.until_it_says(2, "n3's belongs to a cluster without an id");
}

#[test]
fn a_backup_of_a_busy_cluster_is_one_moment_and_begins_a_new_cluster() {
    let servers = Servers::three("backup");
    let mut client = servers.client(0);
    for key in 0..40 {
        assert_eq!(client.ask(&format!("set key-{key} {}", "x".repeat(50_000))), "+OK");
    }
    let (acknowledged, has_ended) = (written(&servers, 0, "last"), AtomicBool::new(false));
    assert_eq!(client.ask("mset a 0 z 0"), "+OK");
    let (status, said) = std::thread::scope(|scope| {
        scope.spawn(|| {
            for round in (1..).take_while(|_| !has_ended.load(Ordering::Relaxed)) {
                assert_eq!(client.ask(&format!("mset a {round} z {round}")), "+OK");
            }
        });
        let done = servers.run(&["backup", "file", "--from", &servers.address(2)], "");
        has_ended.store(true, Ordering::Relaxed);
        done
    });
    assert!(status == 0 && said.contains("92 keys"), "{said}");
    assert_eq!(servers.run(&["backup", "--check", "file"], ""), (0, said));
    let (mut new, file) = (Servers::new("restored"), servers.folder.join("file"));
    let restore = ["--restore", file.to_str().expect("a plain path"), "--listen", &new.address(0)];
    new.start(0, &restore);
    new.until_ready(0);
    new.start(1, &["--join", &new.address(0), "--listen", &new.address(1)]);
    new.until_ready(1);
    assert_eq!(new.figure(1, "keys"), 92);
    let mut client = new.client(1);
    read_all(&mut client, &acknowledged);
    assert_eq!(client.ask("get a"), client.ask("get z"));
    new.stop(0);
    assert!(new.refusal(0, &restore).contains("needs an empty directory"));
    let bytes = fs::read(&file).expect("it is there");
    assert_eq!(servers.client(0).ask("del a z"), ":2");
    let (status, said) = servers.run(&["backup", "file", "--from", &servers.address(0)], "");
    assert!(status == 0 && said.contains("90 keys"), "{said}");
    assert!(fs::read(servers.folder.join("file.previous")).unwrap() == bytes);
    fs::write(&file, &bytes[..bytes.len() / 2]).expect("it is our folder");
    let (status, said) = servers.run(&["backup", "--check", "file"], "");
    assert!(status == 1 && said.contains("the file is truncated"), "{said}");
    assert_eq!(servers.run(&["backup", "n1.log", "--from", &servers.address(0)], "").0, 3);
}
