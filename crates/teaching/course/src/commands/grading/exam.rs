//! Grades exercises and steps, one after the other. Every command gets its verdicts here.
//!
//! RULES       1. A version of the store is built once, for all steps.
//!             2. A required step wins its last medal only if the same version is correct and
//!                efficient in all earlier ones. What this version has passed is not run again.
//! READ NEXT   build.rs → job.rs → ../lab/repairs.rs

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anyhow::Result;
use splitbrain_core::Fingerprint;
use splitbrain_report::Style;
use splitbrain_search::grade::{Exercise, Graded, Medal, Standing};

use super::build::{Build, Built};
use super::foreign::Foreign;
use super::job::Job;
use super::outcome::{Outcome, Step};
use crate::commands::lab::snapshot::{Links, Snapshot, Version};
use crate::commands::lab::{self, Lab, Record, Tried, paths, repairs};
use crate::commands::text_and_status;
use crate::folder::Folder;
use crate::kind::{Harness, Package};

/// Gets the name of the exercise or step that is being graded, and its progress.
pub(crate) type Tell<'a> = &'a (dyn Fn(&'static str, Step) + Sync);

/// The gradings of one command.
pub(crate) struct Exam<'a> {
    /// The place in which programs are built and run, if another person wrote them.
    pub(crate) foreign: Option<&'a Foreign>,
    /// The word that selects other seeds.
    pub(crate) salt: Option<&'a str>,
    style: Style,
    pub(crate) stop: &'a AtomicBool,
    tell: Tell<'a>,
    /// The program that was built last, with its name and its version.
    built: Option<(&'static str, Version, Built)>,
    /// The outcomes of that program.
    known: BTreeMap<&'static str, Outcome>,
}

/// The result for one exercise or step.
pub(crate) struct Examined {
    pub(crate) outcome: Outcome,
    /// The program, as it was when the grading began.
    pub(crate) snapshot: Snapshot,
    /// The earlier step that has cost the last medal. The outcome then has its finding and its run.
    pub(crate) broken: Option<&'static Folder>,
    /// The grades of the earlier steps that had to be run.
    earlier: Vec<Graded>,
}

impl<'a> Exam<'a> {
    pub(crate) fn new(style: Style, stop: &'a AtomicBool, tell: Tell<'a>) -> Self {
        Self { foreign: None, salt: None, style, stop, tell, built: None, known: BTreeMap::new() }
    }

    /// Builds and grades a program, for the medals up to `last`.
    pub(crate) fn grade(
        &mut self,
        lab: &Lab,
        folder: &'static Folder,
        last: Medal,
    ) -> Result<Examined> {
        let links = if self.foreign.is_some() { Links::Skip } else { Links::Follow };
        let snapshot = Snapshot::of(&lab.root, folder, links);
        let built = self.build(lab, folder, &snapshot)?;
        let outcome = self.run(lab, folder, &built, last)?;
        let mut examined = Examined { outcome, snapshot, broken: None, earlier: Vec::new() };
        if folder.is_optional() || !examined.outcome.wins(Medal::Proven) {
            return Ok(examined);
        }
        let version = examined.snapshot.version();
        for step in folder.earlier_steps().filter(|step| !step.is_optional()) {
            let outcome = match self.known.get(step.name) {
                Some(known) => known.clone(),
                None if lab.held_by(step, &version).contains(&Medal::Efficient) => continue,
                None => {
                    let outcome = self.run(lab, step, &built, Medal::Efficient)?;
                    examined.earlier.extend(outcome.grades().cloned());
                    outcome
                }
            };
            if !outcome.wins(Medal::Efficient) {
                examined.blame(step, &outcome);
                return Ok(examined);
            }
        }
        let is_first = folder.earlier_steps().next().is_none();
        if let (Outcome::Graded(graded), false) = (&mut examined.outcome, is_first) {
            graded.screen += "                all earlier steps still pass\n";
        }
        Ok(examined)
    }

    fn build(&mut self, lab: &Lab, folder: &'static Folder, snapshot: &Snapshot) -> Result<Built> {
        let (name, version) = (paths::program(folder), snapshot.version());
        if let Some((.., built)) = self.built.as_ref().filter(|it| it.0 == name && it.1 == version)
        {
            return Ok(built.clone());
        }
        let Self { foreign, stop, tell, style: Style { colour, .. }, .. } = *self;
        let (root, tell) = (&*lab.root, &|step| tell(name, step));
        let build = Build { root, folder, snapshot, colour, foreign, stop, tell };
        let built = match folder.kind.package {
            Package::Exercises | Package::Store => build.program()?,
            Package::Shop => build.service()?,
        };
        self.built = Some((name, version, built.clone()));
        self.known.clear();
        Ok(built)
    }

    /// Tests a built program in one exercise or step. Nothing else here knows how it is tested.
    fn run(
        &mut self,
        lab: &Lab,
        folder: &'static Folder,
        built: &Built,
        last: Medal,
    ) -> Result<Outcome> {
        let program = match built {
            Ok(program) => program,
            Err(outcome) => return Ok(outcome.clone()),
        };
        let Self { foreign, salt, style, stop, tell, .. } = *self;
        let exercise =
            salt.map_or_else(|| folder.exercise.clone(), |it| salted(&folder.exercise, it));
        let job = Job { lab, folder, exercise, prove: last == Medal::Proven, style, foreign };
        let tell = &|step| tell(folder.name, step);
        let outcome = match folder.kind.harness {
            Harness::Simulator | Harness::Function => job.run(program, stop, tell)?,
            Harness::Servers => job.run_servers(program, stop, tell)?,
            Harness::System => job.run_shop(program, stop, tell),
            Harness::Incident => job.run_incident(stop, tell),
        };
        self.known.insert(folder.name, outcome.clone());
        Ok(outcome)
    }
}

impl Examined {
    /// Records the result in the learner's progress, and in the journal of repairs.
    pub(crate) fn record(&self, lab: &mut Lab, record: Record) -> Result<()> {
        lab.show_work_to_git(); // also work that does not compile
        let earlier = self.earlier.iter().map(|graded| (graded, Record::Experiment, None));
        let own = self.outcome.grades().map(|graded| (graded, record, self.broken));
        let mut kept = Ok(());
        for (graded, record, broken) in earlier.chain(own) {
            let folder = lab::find(&graded.exercise)?;
            let tried = lab.state.exercise.entry(folder.name.into()).or_default();
            let is_first = *tried == Tried::default();
            tried.broken = broken.map(|step| step.name.into());
            kept = kept.and(lab.note(graded, &self.snapshot.version(), record));
            // After a save in between, nobody knows which version the compiler has read.
            if self.snapshot.is_current() {
                let attempt =
                    repairs::Attempt { folder, graded, snapshot: &self.snapshot, is_first };
                kept = kept.and(attempt.note_repairs(&lab.root));
                if folder.kind.package != Package::Shop {
                    kept = kept.and(super::cache::save(&lab.root, &self.snapshot, graded));
                }
                if broken.is_none() {
                    kept = kept.and(attempt.note_failure(&lab.root));
                }
            }
        }
        kept
    }

    /// Takes the last medal away, because an earlier step has this outcome.
    fn blame(&mut self, step: &'static Folder, outcome: &Outcome) {
        if matches!(outcome, Outcome::Stopped) {
            self.outcome = Outcome::Stopped;
        }
        let Outcome::Graded(own) = &mut self.outcome else { return };
        self.broken = Some(step);
        own.medals.insert(Medal::Proven, Standing::Missed);
        own.proofs.push(format!("the earlier step {} does not pass", step.name));
        own.screen = format!(
            "{} passes, but its last medal also requires passing {}:\n{}",
            own.exercise,
            step.name,
            text_and_status(outcome).0
        );
        if let Some(earlier) = outcome.grades() {
            own.verdict = earlier.verdict;
            own.seed = earlier.seed;
            own.finding.clone_from(&earlier.finding);
            own.story.clone_from(&earlier.story);
            own.run.clone_from(&earlier.run);
            own.missed_in_proof = earlier.missed().cloned();
        }
    }
}

/// The same exercise with other seeds.
fn salted(exercise: &Exercise, salt: &str) -> Exercise {
    // Far from the seeds that learners try, and far enough from the largest number.
    exercise.clone().with_seeds_from((Fingerprint::of(&salt).0 >> 16).max(1 << 32))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_salt_chooses_worlds_and_nothing_else() {
        let exercise = &crate::folder::exercises()[0].exercise;
        let (one, other) = (salted(exercise, "autumn"), salted(exercise, "spring"));
        assert_eq!(one, salted(exercise, "autumn"));
        assert_ne!(one.clusters.seeds, other.clusters.seeds);
        assert_eq!(one.with_seeds_from(0), *exercise);
    }
}
