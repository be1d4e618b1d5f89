//! Compares the simulator with the results that Docker Engine gave for the cases in tools/docker.

use std::process::Command;

use super::{SPLITBRAIN, folder, told};

const TOOLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/docker");

#[test]
fn each_case_serves_the_same_page_as_under_docker() {
    let cases = std::fs::read_dir(format!("{TOOLS}/cases")).unwrap();
    let names = Vec::from_iter(cases.map(|case| case.unwrap().file_name().into_string().unwrap()));
    assert!(names.len() >= 20, "{names:?}");

    let differences = Vec::from_iter(names.iter().filter_map(|name| difference(name)));
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}

/// Returns the verdict of a case, unless it has passed.
fn difference(name: &str) -> Option<String> {
    let here = folder(&format!("compose-like-docker-{name}"));

    let mut python = Command::new("python3");
    let (status, text) = told(python.args([&format!("{TOOLS}/project.py"), name]).arg(&here));
    assert_eq!(status, 0, "{name}: {text}");

    let mut sim = Command::new(SPLITBRAIN);
    sim.args(["sim", "system.toml", "--threads", "1", "--calm", "--seed", "0", "--shrink", "0"]);
    let (status, text) = told(sim.current_dir(&here).env("SPLITBRAIN_ENGINE", "none"));

    (status != 0).then(|| format!("{name}: {text}"))
}
