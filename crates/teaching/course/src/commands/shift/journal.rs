//! The record of a shift: a header, followed by one line of JSON for each action.
//!
//! A line only counts once its newline is written, so a killed process leaves a valid journal. The
//! file may come from someone else, so its size and every value in it are limited.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use splitbrain_core::quantity;
use splitbrain_term::text::shown;

use super::code::Code;
use super::diagnosis::{CAUSES_MAX, Diagnosis, EVIDENCE_MAX};
use super::history::Assistance;
use super::weakness::Edition;
use crate::shop::Language;

/// The machines that the learner may restart.
pub(super) const MACHINES: [&str; 7] =
    ["app", "app-1", "app-2", "worker", "db", "standby", "redis"];
pub(super) const WAIT_SECONDS_MAX: u64 = 90;
pub(super) const TEXT_BYTES_MAX: usize = 64 << 10;

const FORMAT: &str = "splitbrain-shift";
const VERSION: u64 = 3;
const BYTES_MAX: usize = 16 << 20;
const ENTRIES_MAX: usize = 10_000;
/// Enough for an entry's time, and for the entry that ends the shift.
const RESERVED_BYTES: usize = 1 << 10;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Journal {
    /// The complete lines of the file.
    pub(super) text: String,
    pub(super) language: Language,
    pub(super) edition: Edition,
    pub(super) entries: Vec<Entry>,
}

#[derive(Serialize, Deserialize)]
struct Header {
    format: String,
    version: u64,
    seed: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    language: Option<Language>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    /// The simulated time at which the action began.
    pub(super) at_ms: u64,
    #[serde(flatten)]
    pub(super) action: Action,
    /// The number of time slices after which the learner pressed Ctrl-C.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) interrupted_after: Option<u32>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub(super) enum Action {
    Status,
    Logs {
        words: Vec<String>,
        count: usize,
    },
    Traces {
        words: Vec<String>,
        count: usize,
    },
    Hint {
        number: usize,
    },
    Note {
        text: String,
    },
    Wait {
        ms: u64,
    },
    /// The learner's files, which later shell commands and deploys use.
    Files {
        files: Code,
    },
    Shell {
        command: String,
    },
    /// A line of standard input for the running shell command.
    Input {
        text: String,
    },
    CloseInput,
    Interrupt,
    Restart {
        machine: String,
    },
    Deploy,
    Rollback,
    Failover,
    End {
        assistance: Assistance,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        diagnosis: Option<Diagnosis>,
    },
}

impl Journal {
    pub(super) fn new(seed: u64, language: Language) -> Result<Self> {
        let header =
            Header { format: FORMAT.into(), version: VERSION, seed, language: Some(language) };
        Self::with_header(&header)
    }

    /// A result has a hash of the journal's text, so an old journal keeps its header.
    fn with_header(header: &Header) -> Result<Self> {
        // Version 1 names no language, because there was only the JavaScript shop.
        let language = header.language.unwrap_or(Language::JavaScript);
        // Before version 3, all seeds had the same weaknesses.
        let edition = if header.version < 3 { Edition::Shared } else { Edition::Own };

        let text = serde_json::to_string(header)? + "\n";
        Ok(Self { text, language, edition, entries: Vec::new() })
    }

    /// The same shift with nobody on call.
    pub(super) fn without_actions(&self) -> Self {
        let text = self.text.split_inclusive('\n').take(1).collect();
        Self { text, entries: Vec::new(), ..*self }
    }

    pub(super) fn parse(bytes: &[u8], seed: u64) -> Result<Self> {
        Self::check_size(bytes.len() as u64)?;
        let end = bytes.iter().rposition(|it| *it == b'\n').unwrap_or(0);
        let mut lines = str::from_utf8(&bytes[..end]).context("it is not UTF-8")?.lines();
        let header = lines.next().and_then(|it| serde_json::from_str::<Header>(it).ok());
        let header =
            header.filter(|it| it.format == FORMAT).context("it is not a shift journal")?;
        ensure!(
            (1..=VERSION).contains(&header.version),
            "it has version {}, but this splitbrain reads up to {VERSION}; upgrade splitbrain",
            header.version
        );
        ensure!(header.seed == seed, "it belongs to seed {}", header.seed);
        let mut journal = Self::with_header(&header)?;
        for (number, line) in (2..).zip(lines) {
            // The error may quote the file, which must not control the terminal.
            serde_json::from_str(line)
                .map_err(|why| anyhow::Error::msg(shown(&why.to_string(), 200)))
                .and_then(|entry| journal.push(entry))
                .with_context(|| format!("line {number}"))?;
        }
        Ok(journal)
    }

    pub(super) fn check_size(bytes: u64) -> Result<()> {
        ensure!(bytes <= BYTES_MAX as u64, "it is larger than {} MB", BYTES_MAX >> 20);
        Ok(())
    }

    /// Checks that the action can be recorded. There is always room to end the shift.
    pub(super) fn admit(&self, action: &Action) -> Result<()> {
        ensure!(self.assistance().is_none(), "the shift has already ended");
        action.validate()?;
        let bytes = self.text.len() + serde_json::to_string(action)?.len() + RESERVED_BYTES;
        ensure!(
            matches!(action, Action::End { .. })
                || self.entries.len() < ENTRIES_MAX && bytes <= BYTES_MAX,
            "the journal is full, so only 'end' can follow"
        );
        Ok(())
    }

    /// Returns the line to append to the file.
    pub(super) fn push(&mut self, entry: Entry) -> Result<String> {
        self.admit(&entry.action)?;
        let line = serde_json::to_string(&entry)? + "\n";
        self.text += &line;
        self.entries.push(entry);
        Ok(line)
    }

    /// Returns `None` until the shift has ended.
    pub(super) fn assistance(&self) -> Option<Assistance> {
        match self.entries.last()?.action {
            Action::End { assistance, .. } => Some(assistance),
            _ => None,
        }
    }

    pub(super) fn diagnosis(&self) -> Option<&Diagnosis> {
        match &self.entries.last()?.action {
            Action::End { diagnosis, .. } => diagnosis.as_ref(),
            _ => None,
        }
    }

    /// What the learner typed, as printable lines with their times in milliseconds.
    pub(super) fn timeline(&self) -> Vec<(u64, String)> {
        self.entries.iter().filter_map(|it| Some((it.at_ms, it.label()?))).collect()
    }
}

impl Entry {
    pub(super) fn label(&self) -> Option<String> {
        let suffix = if self.interrupted_after.is_some() { " (interrupted)" } else { "" };
        Some(self.action.label()? + suffix)
    }
}

impl Action {
    /// Whether it involves the running shop, rather than only what was recorded about it.
    pub(super) const fn takes_time(&self) -> bool {
        self.is_intervention() || matches!(self, Self::Wait { .. } | Self::Input { .. })
    }

    /// Whether it prints something that could be evidence.
    pub(super) const fn has_output(&self) -> bool {
        matches!(
            self,
            Self::Status
                | Self::Logs { .. }
                | Self::Traces { .. }
                | Self::Shell { .. }
                | Self::Input { .. }
        )
    }

    pub(super) const fn is_intervention(&self) -> bool {
        matches!(
            self,
            Self::Shell { .. }
                | Self::Restart { .. }
                | Self::Deploy
                | Self::Rollback
                | Self::Failover
        )
    }

    pub(super) fn label(&self) -> Option<String> {
        let text = match self {
            Self::Status => "status".into(),
            Self::Logs { words, .. } => format!("logs {}", words.join(" ")),
            Self::Traces { words, .. } => format!("traces {}", words.join(" ")),
            Self::Hint { .. } => "hint".into(),
            Self::Note { text } => format!("note {text}"),
            Self::Wait { ms } => format!("wait {}", quantity::shown(Duration::from_millis(*ms))),
            Self::Shell { command } => command.clone(),
            Self::Input { text } => format!("  {text}"),
            Self::Restart { machine } => format!("restart {machine}"),
            Self::Deploy => "deploy".into(),
            Self::Rollback => "rollback".into(),
            Self::Failover => "failover".into(),
            Self::End { .. } => "end".into(),
            Self::Files { .. } | Self::CloseInput | Self::Interrupt => return None,
        };
        Some(shown(text.trim_end(), usize::MAX))
    }

    fn validate(&self) -> Result<()> {
        let check_text = |text: &str| {
            ensure!(
                text.len() <= TEXT_BYTES_MAX,
                "a command is limited to {} KB",
                TEXT_BYTES_MAX >> 10
            );
            ensure!(!text.contains('\0'), "a command cannot contain a NUL byte");
            Ok(())
        };
        match self {
            Self::Files { files } => files.validate()?,
            Self::Logs { words, .. } | Self::Traces { words, .. } => check_text(&words.join(" "))?,
            Self::Note { text } | Self::Input { text } | Self::Shell { command: text } => {
                check_text(text)?;
            }
            Self::Wait { ms } => ensure!(*ms <= 1_000 * WAIT_SECONDS_MAX, "the wait is too long"),
            Self::Restart { machine } => ensure!(
                MACHINES.contains(&machine.as_str()),
                "restart needs one of these: {}",
                MACHINES.join(", ")
            ),
            Self::End { diagnosis: Some(Diagnosis { causes, evidence }), .. } => {
                ensure!(
                    causes.len() <= CAUSES_MAX && evidence.len() <= EVIDENCE_MAX,
                    "the diagnosis is too long"
                );
                let is_printable = |cause: &String| shown(cause, 100) == *cause;
                ensure!(causes.iter().all(is_printable), "the diagnosis names an unknown cause");
            }
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Rng;

    use super::*;

    const HEADER: &str = "{\"format\":\"splitbrain-shift\",\"version\":1,\"seed\":7}\n";

    fn random_journal(rng: &mut Rng) -> Journal {
        let mut journal = Journal::parse(HEADER.as_bytes(), 7).unwrap();
        assert_eq!((&*journal.text, journal.language), (HEADER, Language::JavaScript));

        for at_ms in 0..rng.below(12) {
            let pieces = ["psql", " ", "\n", "\r\n", "\"", "\\", "é", "💥", "\x1b[2J", "}"];
            let text: String = (0..rng.below(9)).map(|_| *rng.pick(&pieces)).collect();
            let action = match rng.below(7) {
                0 => Action::Shell { command: text },
                1 => Action::Input { text },
                2 => Action::Files { files: Code([("a.js".into(), text)].into()) },
                3 => Action::Logs { words: vec![text], count: 5 },
                4 => Action::Wait { ms: rng.below(90_001) },
                5 => Action::Restart { machine: (*rng.pick(&MACHINES)).into() },
                _ => Action::Deploy,
            };
            let interrupted_after = *rng.pick(&[None, Some(3)]);
            journal.push(Entry { at_ms, action, interrupted_after }).unwrap();
        }
        journal
    }

    #[test]
    fn a_journal_survives_truncation_and_corruption_never_panics() {
        for seed in 0..500 {
            let rng = &mut Rng::new(seed);
            let journal = random_journal(rng);
            let mut bytes = journal.text.clone().into_bytes();
            let windows = journal.text.replace('\n', "\r\n");
            assert_eq!(Journal::parse(windows.as_bytes(), 7).unwrap(), journal, "seed {seed}");

            let cut = &bytes[..*rng.pick(&Vec::from_iter(HEADER.len()..=bytes.len()))];
            let complete = &journal.entries[..cut.split(|it| *it == b'\n').count() - 2];
            assert_eq!(Journal::parse(cut, 7).unwrap().entries, complete, "seed {seed}");

            let index = *rng.pick(&Vec::from_iter(0..bytes.len()));
            bytes[index] = rng.next_u64().to_le_bytes()[0];
            let printed: String = match Journal::parse(&bytes, 7) {
                Ok(parsed) => parsed.timeline().into_iter().map(|it| it.1).collect(),
                Err(why) => format!("{why:#}"),
            };
            assert!(!printed.contains(char::is_control), "seed {seed}: {printed:?}");
        }
    }

    #[test]
    fn a_shift_keeps_its_edition() {
        let old = HEADER.replace('1', "2") + "{\"at_ms\":0,\"action\":\"status\"}\n";
        let baseline = Journal::parse(old.as_bytes(), 7).unwrap().without_actions();
        assert_eq!((baseline.edition, baseline.text), (Edition::Shared, HEADER.replace('1', "2")));

        let new = Journal::new(7, Language::Rust).unwrap();
        assert_eq!(Journal::parse(new.text.as_bytes(), 7).unwrap().edition, Edition::Own);
    }

    #[test]
    fn invalid_journals_are_rejected() {
        let line = |rest: &str| format!("{{\"at_ms\":0,\"action\":{rest}}}\n");
        let journal = |rest: &str, times| HEADER.to_owned() + &line(rest).repeat(times);
        let long = format!(r#""shell","command":"{}""#, "x".repeat(TEXT_BYTES_MAX + 1));
        for (text, expected) in [
            (String::new(), "not a shift journal"),
            (HEADER.replace('1', "4"), "upgrade splitbrain"),
            (HEADER.replace('7', "8"), "belongs to seed 8"),
            (" ".repeat(BYTES_MAX + 1), "larger than 16 MB"),
            (journal(r#""files","files":{"a/../../b.js":""}"#, 1), "line 2: invalid file name"),
            (journal(r#""restart","machine":"partner""#, 1), "one of these"),
            (journal(r#""wait","ms":90001"#, 1), "too long"),
            (journal(&long, 1), "64 KB"),
            (journal(r#""end","assistance":{}"#, 2), "line 3: the shift has already ended"),
            (journal(r#""status""#, ENTRIES_MAX + 1), "full"),
        ] {
            let error = format!("{:#}", Journal::parse(text.as_bytes(), 7).unwrap_err());
            assert!(error.contains(expected), "{error}");
        }
        let full = journal(r#""status""#, ENTRIES_MAX) + &line(r#""end","assistance":{}"#);
        assert!(Journal::parse(full.as_bytes(), 7).unwrap().assistance().is_some());
    }
}
