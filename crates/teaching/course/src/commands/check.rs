//! `splitbrain check`: grades exercises and steps for all medals, and records the results.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use anyhow::Result;
use splitbrain_search::Session;
use splitbrain_search::grade::Medal;
use splitbrain_term::{Interrupt, write_err, write_out};

use super::analysis::Analysis;
use super::grading::exam::Exam;
use super::grading::outcome::Outcome;
use super::grading::real_servers::extensions::Extension;
use super::grading::scratch;
use super::lab::{self, Lab, Record};
use super::progress::overview;
use super::serve::store::milestone;
use super::store::{extensions, upgrade};
use super::{Meter, note, say, terminal_pages, text_and_status};
use crate::folder::{Folder, exercises};
use crate::project::{STORE, project};
use crate::shop::{self, SHOP};

struct Check<'a> {
    lab: Lab,
    exam: Exam<'a>,
    meter: &'a Meter,
    json: bool,
    /// The worst exit status so far.
    status: u8,
    is_stopped: bool,
}

/// Grades exercises for all medals, and records the results.
pub fn check(names: &[PathBuf], all: bool, json: bool) -> Result<u8> {
    let checked = check_for_medals(names, all, json);
    scratch::clear();
    checked
}

fn check_for_medals(names: &[PathBuf], all: bool, json: bool) -> Result<u8> {
    let mut lab = Lab::here()?;
    lab.remember_as_own();
    upgrade::run(&mut lab)?;

    let names: Vec<&str> = match (all, names) {
        (true, _) => {
            let store = lab.has_begun_project().then_some(STORE);
            // Not everybody has what the shop needs.
            let shop = shop::all().iter().filter(|it| lab.state.exercise.contains_key(it.name));
            exercises().iter().chain(shop).map(|folder| folder.name).chain(store).collect()
        }
        (false, []) if Analysis::at(".".as_ref()).is_some() => vec!["."],
        (false, []) => vec![lab.current()?.name],
        (false, names) => names.iter().map(|name| name.to_str().unwrap_or_default()).collect(),
    };
    let each = |name| match name {
        SHOP => shop::exercises().iter().map(|it| it.name).collect(),
        _ => vec![name],
    };
    let (session, stop) = (Session::here(json), Interrupt::on_signals()?);
    let meter = &Meter { on: session.progress };
    let tell = |name: &'static str, step| meter.show(name, step);
    let exam = Exam::new(session.style, stop.flag(), &tell);
    let mut check = Check { lab, exam, meter, json, status: 0, is_stopped: false };
    for name in names.into_iter().flat_map(each) {
        if name == STORE {
            check.project()?;
        } else if let Some(extension) = Extension::named(name) {
            check.extension(extension, stop.flag())?;
        } else if let Some(analysis) = Analysis::at(name.as_ref()) {
            let passed = analysis.check(json, stop.flag(), &|text| check.print(text))?;
            check.status = check.status.max(u8::from(!passed));
        } else {
            let (_, verdict) = check.one(lab::find(name)?)?;
            check.print(&verdict)?;
        }
        if check.is_stopped {
            break;
        }
    }
    Ok(check.status)
}

impl Check<'_> {
    /// Grades the steps up to the first one that is not done. Each gets a line, and the last one
    /// that misses a medal its whole verdict.
    fn project(&mut self) -> Result<()> {
        let mut last =
            "The store earned every medal. Run 'splitbrain report' for your portfolio.\n"
                .to_owned();
        for step in project().steps() {
            // A later step may change what an optional one tests.
            let is_skipped = |stage| !self.lab.has_interface(stage) || self.lab.is_done(step);
            if step.is_optional() && step.stage().is_none_or(is_skipped) {
                continue;
            }
            let (outcome, verdict) = self.one(step)?;
            if !outcome.wins(Medal::Proven) {
                last = verdict;
            }
            if !outcome.wins(Medal::Efficient) {
                break;
            }
            self.print(&format!("  {}\n", overview::entry(&self.lab, step)))?;
        }
        self.print(&last)
    }

    /// Grades one exercise or step. Returns the outcome, and the text about it.
    fn one(&mut self, folder: &'static Folder) -> Result<(Outcome, String)> {
        let examined = self.exam.grade(&self.lab, folder, Medal::Proven)?;
        self.meter.clear();
        let (mut text, status) = text_and_status(&examined.outcome);
        let noted = examined.record(&mut self.lab, Record::Verify);
        if let Some(graded) = examined.outcome.grades() {
            if let Err(why) = &noted {
                text += &terminal_pages::not_kept(why);
            }
            if examined.outcome.wins(folder.kind.goal) {
                let how = "Run 'splitbrain note'";
                let news = note::reminder(&self.lab, folder, how) + &milestone(&self.lab, folder);
                text.extend((!news.is_empty()).then(|| format!("\n{news}")));
            }
            text += &terminal_pages::next(graded, &noted);
            if self.json {
                write_out(&format!("{}\n", serde_json::to_string(graded)?))?;
            }
        }
        self.status = self.status.max(status);
        self.is_stopped = matches!(examined.outcome, Outcome::Stopped);
        Ok((examined.outcome, text))
    }

    fn extension(&mut self, extension: &Extension, stop: &AtomicBool) -> Result<()> {
        let tested = extensions::test(&self.lab, extension, None, stop)?;
        self.print(&tested.report)?;
        if self.json {
            let result =
                serde_json::json!({ "extension": extension.name, "passed": tested.passed });
            write_out(&format!("{result}\n"))?;
        }
        if tested.passed {
            self.lab.state.extensions.insert(extension.name.into());
        } else {
            self.lab.state.extensions.remove(extension.name);
            self.status = self.status.max(1);
        }
        self.lab.save()
    }

    fn print(&self, text: &str) -> Result<()> {
        if self.json { Ok(write_err(text)?) } else { say(text) }
    }
}
