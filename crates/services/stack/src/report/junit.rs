//! The verdict as a JUnit XML report for CI systems, with one test case per check and
//! regression test.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context, Result};
use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};
use splitbrain_stack_run::output::write_file;
use splitbrain_term::text::shown;

use super::regressions::{Regression, RegressionStatus};
use super::screen::Screen;
use super::verdict::Verdict;
use crate::evidence::obligations::Subject;

/// The test case for everything that is not one of the user's checks.
const BUILT_IN: &str = "programs run and recover";

pub(crate) struct Junit {
    suite: String,
    time: Duration,
    output: String,
    /// Each case's name, and why it did not pass.
    cases: Vec<(String, Option<Problem>)>,
}

struct Problem {
    element: &'static str,
    finding: Option<String>,
    message: String,
}

/// Spells out the control characters, which XML cannot contain.
fn printable(text: &str) -> String {
    Vec::from_iter(text.lines().map(|line| shown(line, 1_000))).join("\n")
}

impl Problem {
    fn new(element: &'static str, message: &str) -> Self {
        Self { element, finding: None, message: printable(message) }
    }

    fn of_regression(test: &Regression) -> Option<Self> {
        let element = match test.status {
            RegressionStatus::Passed => return None,
            RegressionStatus::Failed => "failure",
            RegressionStatus::Accepted => "skipped",
            RegressionStatus::Stale | RegressionStatus::Inconclusive => "error",
        };
        let problem = Self::new(element, test.doubt().as_ref().unwrap_or(&test.message));
        Some(Self { finding: test.finding.clone(), ..problem })
    }
}

impl Junit {
    pub(crate) fn of_verdict(verdict: &Verdict<'_>, run: Option<&str>) -> Self {
        let mut reasons = verdict.obligations.reasons();
        reasons.retain(|why| verdict.regressions.iter().all(|it| it.doubt().as_ref() != Some(why)));
        let regressions = verdict
            .regressions
            .iter()
            .map(|it| (format!("regression: {}", it.name), Problem::of_regression(it)));
        let checks = verdict.system.checks.iter_enumerated().map(|(id, it)| (Some(id), &*it.name));
        let cases = [(None, BUILT_IN)].into_iter().chain(checks).map(|(check, name)| {
            let own = verdict.failures().find(|it| it.check == check);
            let is_met = verdict.obligations.is_met(&check.map_or(Subject::Test, Subject::Check));
            let problem = match (own, reasons.first()) {
                (Some(failure), _) => Some(Problem {
                    finding: Some(failure.id().into()),
                    ..Problem::new("failure", &failure.finding.sentence)
                }),
                (None, Some(reason)) if check.is_none() => Some(Problem::new("error", reason)),
                (None, None) if verdict.is_complete && is_met => None,
                (None, None) if verdict.is_complete => {
                    Some(Problem::new("skipped", "the check did not run"))
                }
                _ => Some(Problem::new("skipped", "the test stopped early")),
            };
            (printable(name), problem)
        });
        Self {
            suite: verdict.system.file.display().to_string(),
            time: verdict.time,
            output: Screen { run, ..Screen::plain(verdict) }.text(),
            cases: cases.chain(regressions).collect(),
        }
    }

    /// The report of a test that has no verdict.
    pub(crate) fn of_error(file: &Path, error: &str) -> Self {
        let problem = Problem::new("error", error.lines().next().unwrap_or(""));
        let (suite, cases) = (file.display().to_string(), vec![(BUILT_IN.into(), Some(problem))]);
        Self { suite, time: Duration::ZERO, output: error.into(), cases }
    }

    pub(crate) fn save(&self, path: &Path) -> Result<()> {
        let written = path
            .parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| write_file(path, &String::from_utf8_lossy(&self.xml()?)));
        written.with_context(|| format!("failed to write {}", path.display()))
    }

    fn xml(&self) -> io::Result<Vec<u8>> {
        let (suite, output) = (&*printable(&self.suite), &printable(&self.output));
        let problems = || self.cases.iter().flat_map(|it| &it.1);
        let count = |element| problems().filter(|it| it.element == element).count().to_string();
        let attributes = [
            ("name", suite.to_owned()),
            ("tests", self.cases.len().to_string()),
            ("failures", count("failure")),
            ("errors", count("error")),
            ("skipped", count("skipped")),
            ("time", format!("{}.{:03}", self.time.as_secs(), self.time.subsec_millis())),
        ];
        let mut writer = Writer::new(Vec::new());
        let newline = || Event::Text(BytesText::new("\n"));
        writer.write_event(Event::Decl(BytesDecl::new("1.0", Some("utf-8"), None)))?;
        writer.write_event(newline())?;
        let root = writer
            .create_element("testsuite")
            .with_attributes(attributes.iter().map(|it| (it.0, &*it.1)));
        root.write_inner_content(|writer| {
            for (name, problem) in &self.cases {
                writer.write_event(newline())?;
                let case = writer
                    .create_element("testcase")
                    .with_attributes([("classname", suite), ("name", name)]);
                case.write_inner_content(|writer| {
                    let Some(Problem { element, finding, message }) = problem else {
                        return Ok(());
                    };
                    let attributes =
                        finding.iter().map(|it| ("type", &**it)).chain([("message", &**message)]);
                    let text = BytesText::new(if *element == "skipped" { "" } else { output });
                    writer
                        .create_element(*element)
                        .with_attributes(attributes)
                        .write_text_content(text)
                        .map(drop)
                })?;
            }
            writer.write_event(newline())?;
            writer.create_element("system-out").write_text_content(BytesText::new(output)).map(drop)
        })?;
        writer.write_event(newline())?;
        Ok(writer.into_inner())
    }
}
