//! The last lines of the gate: how each part has ended, and what was only sampled.

use std::time::Duration;

use crate::plan::seconds;

/// How a part has ended.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    Passed,
    Failed,
    /// It was skipped, because it has passed with the same inputs.
    Unchanged,
    /// It could not run, for the reasons in these lines.
    Lacks(String),
}

/// The result of a part.
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) outcome: Outcome,
    /// `None` if it did not run, or ran beside other parts.
    pub(super) wall: Option<Duration>,
    pub(super) cpu: Option<Duration>,
    /// What it has tested only in part.
    pub(super) samples: Vec<String>,
}

impl Row {
    pub(super) fn untimed(name: &'static str, outcome: Outcome) -> Self {
        Self { name, outcome, wall: None, cpu: None, samples: Vec::new() }
    }

    pub(super) fn is_well(&self) -> bool {
        matches!(self.outcome, Outcome::Passed | Outcome::Unchanged)
    }
}

/// The table of all parts, which have together taken the time `wall`.
pub(super) fn table(rows: &[Row], wall: Duration) -> String {
    let line = |name: &str, result: &str, times: [String; 2]| {
        let [wall, cpu] = times;
        format!("{name:<12}{result:<10}{wall:>9}{cpu:>11}").trim_end().to_owned() + "\n"
    };
    let mut text = line("part", "result", ["seconds", "processor"].map(String::from));
    for Row { name, outcome, wall, cpu, .. } in rows {
        let result = match outcome {
            Outcome::Passed => "passed",
            Outcome::Unchanged => "unchanged",
            Outcome::Failed | Outcome::Lacks(_) => "FAILED",
        };
        let wall = wall.map(seconds).or_else(|| cpu.map(|_| "beside".into()));
        text += &line(name, result, [wall, cpu.map(seconds)].map(Option::unwrap_or_default));
        if let Outcome::Lacks(reasons) = outcome {
            text.extend(reasons.lines().map(|reason| format!("  {reason}\n")));
        }
    }
    text += &line("in all", "", [wall, rows.iter().filter_map(|row| row.cpu).sum()].map(seconds));
    let samples = rows.iter().flat_map(|row| row.samples.iter().map(|sample| (row.name, sample)));
    let samples: String = samples.map(|(name, it)| wrapped(name, it)).collect();
    if !samples.is_empty() {
        text += &format!(
            "\nOnly samples were tested here; --wide tests more, and --full all:\n{samples}"
        );
    }
    let failed: Vec<&str> = rows.iter().filter(|row| !row.is_well()).map(|row| row.name).collect();
    let again: Vec<&str> = failed.iter().copied().filter(|name| *name != "build").collect();
    if failed.is_empty() {
        return text + "\nci: passed\n";
    }
    text + &format!("\nci: failed. To repeat what has failed: cargo xtask ci {}\n", again.join(" "))
}

/// A sample after the name of its part, in lines that fit a terminal.
fn wrapped(part: &str, sample: &str) -> String {
    let (mut text, mut line) = (String::new(), format!("  {part:<9}"));
    for word in sample.split(' ') {
        if line.len() + word.len() >= 80 {
            text += &(std::mem::replace(&mut line, " ".repeat(13)) + "\n");
        }
        line += &format!(" {word}");
    }
    text + &line + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_names_failures_missing_tools_and_samples() {
        let time = Some(Duration::from_secs(2));
        let rows = [
            Row { wall: time, cpu: time, ..Row::untimed("lint", Outcome::Failed) },
            Row::untimed("unit", Outcome::Unchanged),
            Row::untimed("web", Outcome::Lacks("node is missing: install nodejs".into())),
            Row {
                cpu: time,
                samples: vec!["1 of 9".into()],
                ..Row::untimed("bugs", Outcome::Passed)
            },
        ];
        let expected = "\
part        result      seconds  processor
lint        FAILED          2.0        2.0
unit        unchanged
web         FAILED
  node is missing: install nodejs
bugs        passed       beside        2.0
in all                      3.0        4.0

Only samples were tested here; --wide tests more, and --full all:
  bugs      1 of 9

ci: failed. To repeat what has failed: cargo xtask ci lint web
";
        assert_eq!(table(&rows, Duration::from_secs(3)), expected);
        assert!(table(&rows[1..2], Duration::ZERO).ends_with("0.0\n\nci: passed\n"));
    }
}
