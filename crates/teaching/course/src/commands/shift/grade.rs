//! Grades a shift that has ended.
//!
//! All medals but the last depend only on the journal, so their audits are cached while the learner
//! works on the fix. The cache is outside the lab, whose files may come from someone else.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anyhow::{Result, ensure};
use splitbrain_core::{Fingerprint, Validity};
use splitbrain_term::text::plural;

use super::audit::{Audit, Comparison, Grade};
use super::cause::embedded_files;
use super::code::Code;
use super::directory::{
    self, DIAGNOSED, FIXED, MITIGATED, REPAIRED, RESULT, Shift, ShiftResult, StatedDiagnosis,
    TIMELINE,
};
use super::history::History;
use super::journal::{Entry, Journal};
use super::medal::Medal;
use super::outage::Outage;
use super::progress_line::Progress;
use super::workspace::Workspace;
use super::{consent, lasting_fix, screens};
use crate::commands::lab::{paths, postmortem};
use crate::commands::shop::Monitor;

const REPLAYING: &str = "Replaying the shift";
const BASELINE: &str = "Running the same outage with nobody on call";
/// Other versions of Node.js and PostgreSQL change the timing, and so who is harmed. A claim may be
/// off by this share of the harm without any action.
const TOLERANCE_PERCENT: u64 = 10;

impl Shift {
    /// Whether a result differs from the one that this computer gave the same files.
    pub(crate) fn is_edited(&self, result: &ShiftResult) -> bool {
        let copy = consent::cache(self).ok().and_then(|it| fs::read(it.join(RESULT)).ok());
        let copy = copy.and_then(|it| serde_json::from_slice::<ShiftResult>(&it).ok());
        copy.is_some_and(|it| it.files == result.files && it != *result)
    }

    /// Grades every medal, and saves the result.
    pub(crate) fn grade(&self, stop: &AtomicBool) -> Result<ShiftResult> {
        Ok(self.check(stop)?.0)
    }

    /// Repeats the shift in the empty directory `scratch`. This runs the journal's shell commands,
    /// so the caller must have the user's consent. Returns the verdict on the claim and its reason,
    /// or an error if the shift cannot run here.
    pub(crate) fn verify(
        &self,
        claim: &ShiftResult,
        is_same_version: bool,
        scratch: &Path,
        stop: &AtomicBool,
    ) -> Result<(Validity, String)> {
        let journal = self.journal()?;
        let workspace = &Workspace::open(scratch, self.scenario()?, stop)?;
        let comparison = Comparison {
            own: run(workspace, &journal.entries, REPLAYING)?.0,
            without_action: run(workspace, &[], BASELINE)?.0,
            harm_percent_max: workspace.scenario.harm_percent_max(),
        };
        let mut medals = Medal::live(&workspace.scenario, &journal, &comparison);
        medals.retain(|medal| claim.medals().contains(&medal.name));
        let mut grades = Vec::from_iter(medals.into_iter().map(|medal| medal.grade));
        if claim.fixed {
            let code = &Code::read(&self.directory)?;
            grades.push(lasting_fix::grade(&Self::at(scratch, self.seed), workspace, code, None)?);
        }
        for grade in &mut grades {
            let prefix = match grade.validity {
                Validity::Unknown => "not checked: ",
                Validity::Valid | Validity::Invalid => "a medal was not earned here: ",
            };
            grade.reason.insert_str(0, prefix);
        }
        if is_same_version {
            grades.extend(compare_harm(claim, &comparison));
        }
        let failures = grades.into_iter().filter(|it| !it.is_won());
        let worst = failures.min_by_key(|it| it.validity != Validity::Invalid);
        // A claim passes within a tolerance, so the reader also gets the measured number.
        let harm = comparison.own.harmed().map(|it| plural(it, "customer") + " harmed here");
        let harm = harm.unwrap_or_else(|| "harm not measured".into());
        Ok(worst.map_or((Validity::Valid, harm), |it| (it.validity, it.reason)))
    }

    pub(super) fn check(&self, stop: &AtomicBool) -> Result<(ShiftResult, Vec<Medal>)> {
        let (journal, workspace) = &self.open_ended(stop)?;
        let code = Code::read(&self.directory)?;
        let comparison = self.compare(workspace, journal)?;
        let fix = lasting_fix::grade(self, workspace, &code, None)?;
        let mut result = self.live_result(workspace, journal, &comparison)?;
        result.files = directory::hash(journal, &code);
        result.fixed = fix.is_won();
        result.assistance.saw_answers_before_fix |= History::update(&self.root, |history| {
            let record = history.record(self.seed);
            record.fixed_unaided |= fix.is_won() && !record.saw_answers;
            history.assistance(self.seed).saw_answers_before_fix
        })?;
        self.save_result(&result)?;
        let mut medals = Medal::live(&workspace.scenario, journal, &comparison);
        medals.push(Medal { name: FIXED, grade: fix });
        Ok((result, medals))
    }

    /// Tests the learner's code in a single drill, which earns no medal.
    pub(super) fn check_drill(&self, number: usize, stop: &AtomicBool) -> Result<Grade> {
        let (_, workspace) = &self.open_ended(stop)?;
        lasting_fix::grade(self, workspace, &Code::read(&self.directory)?, Some(number))
    }

    fn open_ended<'a>(&'a self, stop: &'a AtomicBool) -> Result<(Journal, Workspace<'a>)> {
        let journal = consent::trusted_journal(self)?;
        ensure!(
            journal.assistance().is_some(),
            "shift {} is still going on; resume it and type 'end':\n  {}",
            self.seed,
            self.command("watch")
        );
        Ok((journal, Workspace::open(&self.root, self.scenario()?, stop)?))
    }

    /// The result of a shift whose code has not been changed.
    fn live_result(
        &self,
        workspace: &Workspace<'_>,
        journal: &Journal,
        comparison: &Comparison,
    ) -> Result<ShiftResult> {
        let scenario = &workspace.scenario;
        let medals = Medal::live(scenario, journal, comparison);
        let is_won =
            |name| medals.iter().find(|medal| medal.name == name).map(|medal| medal.grade.is_won());
        let (paged_ms, page) = comparison.own.page.clone().unwrap_or_default();
        Ok(ShiftResult {
            seed: self.seed,
            files: directory::hash(journal, &scenario.starter()?),
            page,
            cause: scenario.title(),
            harmed: comparison.own.harmed(),
            harmed_without_action: comparison.without_action.harmed(),
            duration_ms: journal.entries.last().map_or(0, |it| it.at_ms.saturating_sub(paged_ms)),
            mitigated: is_won(MITIGATED) == Some(true),
            repaired: is_won(REPAIRED) == Some(true),
            fixed: false,
            assistance: journal.assistance().unwrap_or_default(),
            language: scenario.language,
            diagnosed: is_won(DIAGNOSED),
            diagnosis: StatedDiagnosis::of(journal),
            paged_ms,
            harm_by_second: comparison.own.harm_by_second(),
            harm_by_second_without_action: comparison.without_action.harm_by_second(),
        })
    }

    fn save_result(&self, result: &ShiftResult) -> Result<()> {
        let json = serde_json::to_string_pretty(result)? + "\n";
        paths::write(&consent::cache(self)?.join(RESULT), &json)?;
        paths::write(&self.directory.join(RESULT), json)
    }

    /// Runs the audits that are not cached, and writes the files for the post-mortem.
    pub(super) fn compare(
        &self,
        workspace: &Workspace<'_>,
        journal: &Journal,
    ) -> Result<Comparison> {
        let own = match self.cached_audit(journal) {
            Some(audit) if self.directory.join("evidence").exists() => audit,
            _ => {
                let (audit, monitor) = run(workspace, &journal.entries, REPLAYING)?;
                self.save_run(journal, &audit, &monitor).map(|()| audit)?
            }
        };
        self.compare_audit(workspace, journal, own)
    }

    pub(super) fn compare_audit(
        &self,
        workspace: &Workspace<'_>,
        journal: &Journal,
        own: Audit,
    ) -> Result<Comparison> {
        let empty = &journal.without_actions();
        let without_action = match self.cached_audit(empty) {
            Some(audit) => audit,
            None => run(workspace, &[], BASELINE)?.0,
        };
        self.cache_audit(empty, &without_action)?;
        let harm_percent_max = workspace.scenario.harm_percent_max();
        let comparison = Comparison { own, without_action, harm_percent_max };
        if self.last_result().is_none() {
            self.save_result(&self.live_result(workspace, journal, &comparison)?)?;
        }
        History::update(&self.root, |it| it.record(self.seed).ended = true)?;
        let timeline = screens::timeline_file(&workspace.scenario, journal, &comparison);
        paths::write(&self.directory.join(TIMELINE), timeline)?;
        self.write_new(postmortem::FILE, &postmortem::shift_template()).map(|()| comparison)
    }

    pub(super) fn save_run(
        &self,
        journal: &Journal,
        audit: &Audit,
        monitor: &Monitor,
    ) -> Result<()> {
        monitor.dashboard().save(&self.directory.join("evidence"))?;
        self.cache_audit(journal, audit)
    }

    pub(super) fn cached_audit(&self, journal: &Journal) -> Option<Audit> {
        serde_json::from_slice(&fs::read(self.audit_file(journal).ok()?).ok()?).ok()
    }

    /// An inconclusive run is not cached, so that the next check repeats it.
    fn cache_audit(&self, journal: &Journal, audit: &Audit) -> Result<()> {
        if audit.totals().is_err() {
            return Ok(());
        }
        paths::write(&self.audit_file(journal)?, serde_json::to_string(audit)?)
    }

    fn audit_file(&self, journal: &Journal) -> Result<PathBuf> {
        let shop = Vec::from_iter(embedded_files(""));
        let key = Fingerprint::of(&(env!("CARGO_PKG_VERSION"), shop, &journal.text)).0;
        Ok(consent::cache(self)?.join(format!("audit-{key:016x}.json")))
    }
}

/// Grades each number of harmed customers that is claimed.
fn compare_harm(
    claim: &ShiftResult,
    Comparison { own, without_action, .. }: &Comparison,
) -> Vec<Grade> {
    let tolerance = without_action.harmed().unwrap_or(0) * TOLERANCE_PERCENT / 100;
    let compare = |claimed: u64, audit: &Audit| match audit.totals().map(|it| it.harmed) {
        Ok(harmed) => audit.grade(
            harmed.abs_diff(claimed) <= tolerance,
            format!("the harm differs from the report: {harmed} instead of {claimed}"),
        ),
        Err(why) => Grade::inconclusive(&why),
    };
    let claims = [(claim.harmed, own), (claim.harmed_without_action, without_action)];
    claims.into_iter().filter_map(|(claimed, audit)| Some(compare(claimed?, audit))).collect()
}

fn run(workspace: &Workspace<'_>, entries: &[Entry], task: &str) -> Result<(Audit, Monitor)> {
    let progress = &Progress::new(task);
    let mut outage = Outage::start(workspace, progress)?;
    outage.replay_all(entries, progress)?;
    outage.hand_over(progress)
}
