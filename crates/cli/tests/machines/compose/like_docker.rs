//! Compares the simulator with the results that Docker Engine gave for the cases in tools/docker.

use std::process::Command;

use super::{SPLITBRAIN, folder, told};

const TOOLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/docker");
/// The cases that cannot pass, each with a part of its verdict and its exit code.
const EXCEPTIONS: [(&str, &str, i32); 3] = [
    // The key is not simulated, so the page differs.
    ("fixed-address", "store.networks.default.ipv4_address", 1),
    // The page is the same, but a key is not simulated, so the test is inconclusive.
    ("volume-driver-options", "volumes.memory.driver_opts", 2),
    // Compose drops the `:ro` that its specification allows, and we don't.
    ("volumes-from-read-only", "touch /data/new -> fails", 1),
];

#[test]
fn each_case_serves_the_same_page_as_under_docker() {
    let cases = std::fs::read_dir(format!("{TOOLS}/cases")).unwrap();
    let names = Vec::from_iter(cases.map(|case| case.unwrap().file_name().into_string().unwrap()));
    assert!(names.len() >= 20, "{names:?}");

    let differences = Vec::from_iter(names.iter().filter_map(|name| difference(name)));
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}

/// Returns the verdict of a case, unless it is the expected one.
fn difference(name: &str) -> Option<String> {
    let here = folder(&format!("compose-like-docker-{name}"));

    let mut python = Command::new("python3");
    let (status, text) = told(python.args([&format!("{TOOLS}/project.py"), name]).arg(&here));
    assert_eq!(status, 0, "{name}: {text}");

    let mut sim = Command::new(SPLITBRAIN);
    sim.args(["sim", "system.toml", "--threads", "1", "--calm", "--seed", "0", "--shrink", "0"]);
    let (status, text) = told(sim.current_dir(&here).env("SPLITBRAIN_ENGINE", "none"));

    let is_expected = match EXCEPTIONS.into_iter().find(|(case, ..)| *case == name) {
        Some((_, part, expected)) => status == expected && text.contains(part),
        None => status == 0,
    };
    (!is_expected).then(|| format!("{name}: {text}"))
}
