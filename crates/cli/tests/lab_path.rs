//! The exercises on the default path, as a learner first meets them.

use std::process::Command;
use std::sync::atomic::AtomicBool;

use splitbrain_builder::{Library, Speed, workspace};
use splitbrain_course::folder::exercises;

use super::lab::Lab;

const LAMPORT: &str = "exercises/lamport/lamport.rs";

#[test]
fn the_failures_of_lamport_follow_its_todos() {
    let lab = Lab::new("lab-lamport");
    let skew = lab.says("check lamport", 1, "CHAT-EFFECT-FIRST");
    assert!(skew.contains("no fault was needed") && skew.contains("Gossip from"), "{skew}");

    lab.edit(LAMPORT, "struct Chat {", "struct Chat {\n    clock: u64,");
    lab.edit(LAMPORT, "Self { posts, unacked }", "Self { clock: 0, posts, unacked }");
    lab.edit(LAMPORT, "cx.wall().as_millis()", "{ self.clock += 1; self.clock }");
    let receipt = lab.says("check lamport", 1, "no fault was needed");
    assert!(receipt.contains("Gossip from") && !receipt.contains("Ack from"), "{receipt}");

    lab.edit(LAMPORT, "// TODO 2:", "self.clock = self.clock.max(post.time); //");
    let crash = lab.says("check lamport", 1, "after the restart: clock");
    assert!(crash.contains("a cluster of 2"), "{crash}");

    lab.edit(LAMPORT, "clock: 0,", "clock: posts.last().map_or(0, |post| post.time),");
    lab.says("check lamport", 1, "CHAT-FALSE-RELATION");
}

#[test]
fn the_test_in_each_starter_fails_until_the_exercise_is_solved() {
    workspace::use_in_test();
    let library = Library::find(Speed::Any, &[], &AtomicBool::new(false), &|_, _| ());
    let library = library.unwrap().unwrap();
    let lab = Lab::new("lab-starter-tests");
    let passes = |code: &str| {
        lab.write("starter.rs", code);
        let mut rustc = library.rustc();
        rustc.current_dir(&lab.0).args(["--edition=2024", "--test", "-Dwarnings", "starter.rs"]);
        library.pass_to(&mut rustc, &["serde", "splitbrain"]);
        assert!(rustc.status().unwrap().success(), "{code}");
        Command::new(lab.0.join("starter")).output().unwrap().status.success()
    };
    let path = lab.says("list", 0, "The path");
    let is_on_path = |name| path.contains(&format!("...  {name} "));
    let on_path = Vec::from_iter(exercises().iter().filter(|exercise| is_on_path(exercise.name)));
    assert!(!on_path.is_empty(), "{path}");
    for exercise in on_path {
        let tests = exercise.skeleton.find("#[cfg(test)]").expect(exercise.name);
        let solved = format!("{}{}", exercise.solution, &exercise.skeleton[tests..]);
        assert!(!passes(exercise.skeleton), "{}", exercise.name);
        assert!(passes(&solved), "{}", exercise.name);
    }
}
