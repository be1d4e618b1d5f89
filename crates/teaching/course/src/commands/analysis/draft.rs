//! The draft of an issue for a library's maintainers, which the learner completes and sends.
//!
//! `bug-report.md` has every detail of the run, but knows nothing about the library, its promise or
//! the control experiments. The draft adds those, and quotes only what a maintainer reads first.

use std::fmt::Write as _;

use pulldown_cmark::{Event, HeadingLevel, Parser, Tag};

use super::reproduction::{Reproduction, SCRIPT};
use super::settings::{Registry, Settings};
use super::sources::{BUG_REPORT, FOR_MAINTAINERS};

pub(super) struct Draft<'a> {
    pub(super) settings: &'a Settings,
    /// The text of `bug-report.md`, from which secrets have already been removed.
    pub(super) bug_report: &'a str,
    pub(super) needs_faults: bool,
    pub(super) reproduction: &'a Reproduction,
}

impl Draft<'_> {
    pub(super) fn markdown(&self) -> String {
        let Settings { library, version, promise, promise_url, .. } = self.settings;
        let quote = |heading| {
            block("text", &first_code_block(self.bug_report, heading).unwrap_or_default())
        };

        let sections = [
            ("Expected behavior", format!("{}\n\nSource: <{promise_url}>\n", promise.trim())),
            (
                "What happened",
                format!(
                    "TODO: Say what goes wrong for a user of {library}, and where you think the cause is.\n\n\
                     I found this with splitbrain, which runs a test on a simulated network and injects faults. \
                     The test failed with:\n\n{}",
                    quote("Summary")
                ),
            ),
            (
                "Timeline",
                format!(
                    "`→` is a request, `←` or `⇒` is its response, and `✗` marks a fault.\n\n{}",
                    quote("Timeline")
                ),
            ),
            ("How to reproduce", self.steps()),
            ("What I ruled out", self.controls()),
            ("Versions", quote("Versions")),
        ];

        let mut text = self.checklist();
        _ = writeln!(text, "\n---\n\n# {library} {version}: TODO: the symptom and its trigger");
        for (heading, body) in sections {
            _ = write!(text, "\n## {heading}\n\n{body}");
        }
        text
    }

    fn checklist(&self) -> String {
        let reproduce = match self.reproduction {
            Reproduction::Confirmed(_) => {
                "The script's output below shows the same failure as the timeline."
            }
            Reproduction::Inconclusive(_) => {
                "The script's output below shows the same failure as the timeline. **One of its control experiments was not tested**, so you have ruled out other causes yourself."
            }
            Reproduction::Unconfirmed(_) | Reproduction::NotRun | Reproduction::Unsupported(_) => {
                "You have reproduced it without splitbrain, or the report says that you couldn't. **So far, it has only failed in simulation.**"
            }
        };
        let latest = match &self.settings.fixed {
            Some(fixed) => format!(
                "The latest release fails too. **{fixed} passes**, so if that one is newer, there is nothing to report."
            ),
            None => "The latest release fails too.".into(),
        };
        let items = [
            "The documentation makes this promise, and doesn't exclude these faults or settings.",
            "You have found the cause in the library's source, and can explain it.",
            reproduce,
            &latest,
            "No open or closed issue reports it already.",
            "You have read the project's rules for reports. If the bug could expose data, report it privately.",
            "You have attached the test's files or linked to them, and they contain no secrets.",
            "You have replaced each TODO, and removed this list.",
        ];

        let mut text = String::from(
            "# Before you send this\n\nsplitbrain generated this draft, and has not sent it anywhere. \
             Maintainers are often volunteers, so check each point first:\n\n",
        );
        for item in items {
            _ = writeln!(text, "- [ ] {item}");
        }
        text + "\nAfterwards, set `upstream-url` in `analysis.toml` to show the issue in your portfolio.\n"
    }

    fn steps(&self) -> String {
        let replay = format!(
            "`{BUG_REPORT}` has the full log and the manual steps. With splitbrain, `splitbrain replay {BUG_REPORT}` repeats the simulated run.\n"
        );
        let result = match self.reproduction {
            Reproduction::Confirmed(output) => {
                format!("It reproduced the failure on my computer:\n\n{}", block("text", output))
            }
            Reproduction::Inconclusive(output) => format!(
                "It showed a failure on my computer, but a control experiment was **not** tested:\n\n{}",
                block("text", output)
            ),
            Reproduction::Unconfirmed(output) => format!(
                "It did **not** reproduce the failure on my computer:\n\n{}",
                block("text", output)
            ),
            Reproduction::NotRun => "TODO: Run the script, and paste its output here.\n".into(),
            Reproduction::Unsupported(_) => {
                return format!("I have only seen this failure in simulation. {replay}");
            }
        };

        let Settings { library, version, registry, packages, .. } = self.settings;
        let packages = packages.join(" ");
        let install = match registry {
            Registry::Cargo => "cargo build --target-dir target".into(),
            Registry::Pip => {
                format!("python3 -m pip install --target .packages {library}=={version} {packages}")
            }
            Registry::Npm => format!("npm install --no-save {library}@{version} {packages}"),
        };
        let commands = format!("{}\npython3 {FOR_MAINTAINERS}/{SCRIPT}", install.trim_end());

        format!(
            "This script doesn't need splitbrain. It starts its own servers on 127.0.0.1, and repeats any \
             faults with signals and a small proxy:\n\n{}\n{result}\n{replay}",
            block("sh", &commands)
        )
    }

    fn controls(&self) -> String {
        let Settings { library, fixed, runs, .. } = self.settings;
        let baseline = match self.needs_faults {
            true => "The test passes without faults.",
            false => "The test fails even without faults.",
        };
        let control = match fixed {
            Some(fixed) => format!(
                "With {library} {fixed}, the failing run no longer fails, and a new search of {runs} runs passes."
            ),
            None => format!(
                "With `WORKAROUND=1`, the failing run no longer fails, and a new search of {runs} runs passes. TODO: Say what the workaround changes."
            ),
        };

        format!(
            "These experiments ran in the simulator:\n\n- {baseline}\n- It stops working when {library} is removed.\n- {control}\n"
        )
    }
}

/// The first code block under a second-level heading.
fn first_code_block(markdown: &str, heading: &str) -> Option<String> {
    let (mut events, mut is_inside) = (Parser::new(markdown), false);

    while let Some(event) = events.next() {
        match event {
            Event::Start(Tag::Heading { level: HeadingLevel::H2, .. }) => {
                is_inside = events.next() == Some(Event::Text(heading.into()));
            }
            Event::Start(Tag::CodeBlock(_)) if is_inside => {
                let chunks = events.map_while(|event| match event {
                    Event::Text(chunk) => Some(chunk.into_string()),
                    _ => None,
                });
                return Some(chunks.collect());
            }
            _ => {}
        }
    }
    None
}

/// A code block that its contents cannot close.
fn block(language: &str, text: &str) -> String {
    let longest_run = text.split(|letter| letter != '`').map(str::len).max().unwrap_or_default();
    let fence = "`".repeat(longest_run.max(2) + 1);
    format!("{fence}{language}\n{}\n{fence}\n", text.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPORT: &str = "## Summary\n\n```text\nONCE-LOST: job-3\n```\n\n## Timeline\n\n\
                          ````text\n1 ✗ db crashes\n```\n2 @someone\n````\n\n```text\nThe log\n```\n\n\
                          ## Versions\n\n```text\nredis-server 7.0.15\n```\n";

    fn draft(extra_settings: &str, reproduction: &Reproduction) -> String {
        let settings = &Settings::parse(&format!(
            "library = 'jobs'\nregistry = 'cargo'\nversion = '1.2.3'\nruns = 5\n\
             promise = 'No job is lost.'\npromise-url = 'https://example.org/#jobs'\n{extra_settings}"
        ))
        .unwrap();
        Draft { settings, bug_report: REPORT, needs_faults: true, reproduction }.markdown()
    }

    #[test]
    fn a_draft_has_the_promise_the_evidence_and_the_control() {
        let text = draft("", &Reproduction::Confirmed("Attempt 1: job-9 is missing".into()));
        for expected in [
            "# jobs 1.2.3",
            "No job is lost.\n\nSource: <https://example.org/#jobs>",
            "ONCE-LOST: job-3",
            "redis-server 7.0.15",
            "It reproduced the failure on my computer:\n\n```text\nAttempt 1: job-9 is missing",
            "With `WORKAROUND=1`",
        ] {
            assert!(text.contains(expected), "{expected} is not in {text}");
        }

        let timeline = first_code_block(&text, "Timeline");
        assert_eq!(timeline.as_deref(), Some("1 ✗ db crashes\n```\n2 @someone\n"));
        assert!(!text.contains("The log") && !text.contains("only failed in simulation"), "{text}");
    }

    #[test]
    fn a_draft_claims_no_more_than_was_shown() {
        let unconfirmed = draft("fixed = '1.3.0'", &Reproduction::Unconfirmed("passed".into()));
        assert!(unconfirmed.contains("did **not** reproduce"), "{unconfirmed}");
        assert!(unconfirmed.contains("**1.3.0 passes**") && !unconfirmed.contains("WORKAROUND"));

        let inconclusive = draft("", &Reproduction::Inconclusive("not tested".into()));
        assert!(inconclusive.contains("**not** tested") && !inconclusive.contains("It reproduced"));

        let unsupported = draft("", &Reproduction::Unsupported("it needs a stub".into()));
        assert!(!unsupported.contains(SCRIPT), "{unsupported}");

        for text in [unconfirmed, unsupported, draft("", &Reproduction::NotRun)] {
            assert!(text.contains("only failed in simulation") && !text.contains("It reproduced"));
        }
    }
}
