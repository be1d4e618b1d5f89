//! Turns a test into a `system.toml`, and into the scenarios for `--inject-from`.

use std::fmt::Write as _;

use super::build::{CLIENT, SERVER};
use crate::milestones::Test;

/// How the name of a test's file begins. Reports name source files from that file's directory,
/// so it has to be at the top of the repository.
pub(super) const TEST_PREFIX: &str = ".milestone-";

/// The servers that A, B and C stand for. In the first three orders, each has each letter once.
pub(super) const ORDERS: [[usize; 3]; 6] =
    [[1, 2, 3], [2, 3, 1], [3, 1, 2], [1, 3, 2], [2, 1, 3], [3, 2, 1]];

const PEER_OPTIONS: &str = "--id $(({index} + 1)) --peer-listen 0.0.0.0:{peer-port} \\\n  \
                            --peers {db-1.peer},{db-2.peer},{db-3.peer}";

const OWN_HEADER: &str = "\
# 'splitbrain sim system.toml' builds your database, and searches it for bugs with faults that the
# milestones don't have. Add '--for 10m' to search for longer. This file is yours to change.
";

/// The file in the learner's repository, which leaves the choice of faults to the search.
pub(super) fn own(servers: usize) -> String {
    let test = Test { servers, workload: Some("short".into()), ..Test::default() };
    format!("{OWN_HEADER}\n{}\n[test]\ndirectory-syncs = true\n", programs(&test))
}

impl Test {
    pub(super) fn system_file(&self) -> String {
        // A cluster first has to elect a leader.
        let usual_ms = if self.servers == 1 { 500 } else { 1_500 };
        let time_ms = self.seconds.map_or(usual_ms, |seconds| seconds * 1_000);

        format!(
            "# The test '{}': {}. 'splitbrain check' replaces this file.\n\n{}\n\
             [test]\n\
             time = \"{time_ms}ms\"\n\
             settle = \"1ms\"\n\
             recovery = \"10s\"\n\
             long-polls = [\"GET large\"]\n\
             directory-syncs = {}\n",
            self.name,
            self.about,
            programs(self),
            // This also rules out files outside the data directory, where the meter has its own.
            !self.is_metered()
        )
    }

    fn is_metered(&self) -> bool {
        self.checks.iter().any(|check| check == "limits")
    }

    /// Each scenario in each of its orders.
    pub(super) fn all_scenarios(&self) -> Vec<String> {
        let scenarios = self.scenarios.trim().split("\n\n").filter(|text| !text.is_empty());
        let orders = &ORDERS[..self.orders.unwrap_or(1)];

        scenarios.flat_map(|text| orders.iter().map(|order| with_servers(text, *order))).collect()
    }
}

fn programs(test: &Test) -> String {
    let mut server = format!("{SERVER} --listen 0.0.0.0:{{port}} --data {{data}}");
    let mut addresses = "{db.address}";
    if test.servers > 1 {
        _ = write!(server, " \\\n  {PEER_OPTIONS}");
        addresses = "{db-1.address} {db-2.address} {db-3.address}";
    }
    if test.is_metered() {
        server = format!("{CLIENT} meter {{id}} {{data}} {server}");
    }

    let mut text =
        format!("[machines.db]\ncopies = {}\nrun = \"\"\"exec {server}\"\"\"\n", test.servers);
    if let Some(arguments) = &test.machine {
        _ = writeln!(text, "\n[machines.script]\nrun = \"exec {CLIENT} {arguments}\"");
    }

    if let Some(workload) = &test.workload {
        let arguments = format!("visit {workload} {{index}} {{seed}} {addresses}");
        _ = writeln!(text, "\n[clients.client]\ncopies = 3\nrun = \"exec {CLIENT} {arguments}\"");
    }
    if let Some(arguments) = &test.script {
        _ = writeln!(text, "\n[clients.script]\nrun = \"exec {CLIENT} {arguments}\"");
    }

    text += "\n[checks]\n";
    if test.workload.is_some() {
        text += "linearizable = { model = \"key-value\" }\n";
    }
    for check in &test.checks {
        // Waiting cannot change what the clients have seen.
        let command = format!("{CLIENT} check-{check} {}", test.servers);
        _ = writeln!(text, "{check} = {{ run = \"{command}\", within = \"1ms\" }}");
    }

    text
}

/// Replaces each word that is just A, B or C.
pub(super) fn with_servers(scenario: &str, order: [usize; 3]) -> String {
    let is_separator = |letter: char| !letter.is_alphanumeric();

    let pieces = scenario.split_inclusive(is_separator).map(|piece| {
        let word = piece.trim_end_matches(is_separator);
        match ["A", "B", "C"].iter().position(|letter| *letter == word) {
            Some(position) => format!("db-{}{}", order[position], &piece[word.len()..]),
            None => piece.into(),
        }
    });
    pieces.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::milestones::milestones;

    #[test]
    fn each_server_takes_each_place_in_a_scenario() {
        let scenarios = "at=1 for=1 partition between A and B,C\n\nat=2 for=1 crash C".into();
        let all = Test { scenarios, orders: Some(3), ..Test::default() }.all_scenarios();

        assert_eq!(all[1], "at=1 for=1 partition between db-2 and db-3,db-1");
        assert_eq!(all[3..], ["db-3", "db-1", "db-2"].map(|it| format!("at=2 for=1 crash {it}")));
    }

    #[test]
    fn every_file_is_valid_toml_with_a_check() {
        let tests = milestones().iter().flat_map(|milestone| &milestone.tests);

        for text in tests.map(Test::system_file).chain([own(1), own(3)]) {
            let file: toml::Table = text.parse().unwrap();
            assert!(!file["checks"].as_table().unwrap().is_empty(), "{text}");
        }
    }
}
