//! `splitbrain verify`: checks the claims of a report by running its clusters again.
//!
//! RULES       The programs are copied into a lab folder of our own. So the report has no influence
//!             on the library with which they are built, or on their requirements. There they are
//!             confined, because they are programs of another person: see grading/foreign.rs.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, fs};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use splitbrain_core::Validity;
use splitbrain_search::Session;
use splitbrain_search::grade::{Graded, Medal, Standing};
use splitbrain_term::text::{plural, shown};
use splitbrain_term::{Interrupt, write_err, write_out};

use super::authorship::Share;
use super::claims::{Claim, Claims, fingerprint};
use super::{PAGE, analyses, database, export_files, scaling, shifts, sources};
use crate::commands::grading::exam::Exam;
use crate::commands::grading::foreign::{self, Foreign, printable};
use crate::commands::grading::outcome::{NO_VERDICT, Outcome};
use crate::commands::grading::real_servers;
use crate::commands::grading::real_servers::extensions::Extension;
use crate::commands::lab::snapshot::{Links, Snapshot};
use crate::commands::lab::{self, Lab, paths};
use crate::commands::progress::overview;
use crate::commands::store::{extensions, provided};
use crate::commands::{Consent, Meter, text_and_status};
use crate::folder::Folder;
use crate::kind::Harness;
use crate::project::steps_and_exercises;

/// The options of `splitbrain verify`.
#[derive(Args, Debug)]
pub struct Verify {
    /// The path or git URL of a lab directory or a database with a report, or of an exported store
    #[arg(value_name = "DIR|GIT-URL")]
    from: String,
    /// Also test a database, the shop, shifts, library analyses and the store's real servers. They
    /// are not sandboxed, so they can access your files and the network
    #[arg(long)]
    real: bool,
    #[command(flatten)]
    consent: Consent,
}

/// The folder for the clone of a repository, relative to the current folder.
const PLACE: &str = ".splitbrain/verify";

/// The error for a claim that its test could neither confirm nor refute.
#[derive(Debug)]
struct Inconclusive;

impl fmt::Display for Inconclusive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not checked: its test was inconclusive")
    }
}

/// The numbers of claims that were not confirmed.
#[derive(Clone, Copy, Default)]
struct Tally {
    refuted: usize,
    /// These need `--real`.
    skipped: usize,
    inconclusive: usize,
    /// The wins in an earlier model of the scaling game, which no option can check.
    outdated: usize,
}

impl Tally {
    /// Counts a claim that was not confirmed, and returns its line.
    fn add(&mut self, name: &str, why: &anyhow::Error) -> String {
        let (sign, count) = if why.is::<Inconclusive>() {
            ('?', &mut self.inconclusive)
        } else {
            ('✗', &mut self.refuted)
        };
        *count += 1;
        format!("{sign} {name:<20} {why:#}\n")
    }
}

/// Runs the exercises of a report again, and says whether its claims are true.
pub fn verify(options: &Verify) -> Result<u8> {
    let place = Path::new(PLACE);
    let mut folder = fetched(&options.from, place)?;
    if folder.join(database::FILE).is_file() {
        return verify_database(options, &folder);
    }
    if !folder.join(PAGE).exists() && export_files::is_one(&folder) {
        folder = export_files::as_lab(&folder, &place.join("lab"))?;
    }
    let claims = read_claims(&folder, &options.from)?;
    let ours = Some(sources());
    let same = claims.version == env!("CARGO_PKG_VERSION") && claims.splitbrain_commit == ours;
    let claimed = claims.exercises.iter().map(|claim| claimed(&folder, claim));
    let claimed = claimed.collect::<Result<Vec<_>>>()?;
    let (stop, session) = (Interrupt::on_signals()?, Session::here(false));
    let (refuted, skipped) =
        shifts::verify(&folder, &claims.shifts, same, options.real.then_some(place), stop.flag())?;
    let mut tally = Tally { refuted, skipped, ..Tally::default() };
    let (refuted, outdated) = scaling::verify(&folder, &claims.designs, same)?;
    (tally.refuted, tally.outdated) = (tally.refuted + refuted, outdated);
    // Neither designs nor shifts use the sandbox, so there is no need to build it for them.
    if claims.count() == claims.designs.len() + claims.shifts.len() {
        return conclude(options, &claims, same, tally);
    }
    let foreign = Foreign::copy_of(&folder, &claimed, None)?;
    if !claimed.is_empty() {
        let what = format!("{} in {}", overview::counted(&claimed), options.from);
        foreign.announce(&what, options.real, options.consent)?;
    }
    let left_out = real_servers::announce(&claimed, options.real)?;
    let meter = Meter { on: session.progress };
    let tell = |name: &'static str, step| meter.show(name, step);
    let mut exam = Exam::new(session.style, stop.flag(), &tell);
    exam.foreign = Some(&foreign);
    for claim in &claims.exercises {
        let unchanged = unchanged(&folder, claim);
        if left_out.contains(&&*claim.exercise) && unchanged.is_ok() {
            write_out(&real_servers::not_repeated(&claim.exercise))?;
            continue;
        }
        let checked = unchanged.and_then(|()| checked(&mut exam, &foreign.lab, claim, same));
        meter.clear();
        let said = match checked {
            Ok(said) => format!("✓ {:<20} {said}\n", claim.exercise),
            Err(_) if stop.flag().load(Ordering::Relaxed) => {
                return Ok(splitbrain_runner::COULD_NOT_RUN);
            }
            Err(why) => tally.add(&claim.exercise, &why),
        };
        write_out(&said)?;
    }
    if options.real {
        tally.refuted += refuted_extensions(&claims, &claimed, &foreign, stop.flag())?;
    }
    let scratch = options.real.then_some(&*foreign.lab.root);
    tally.refuted += analyses::verify(&folder, &claims.analyses, scratch, stop.flag())?;
    tally.skipped += left_out.len()
        + if options.real { 0 } else { skip_extensions(&claims)? + claims.analyses.len() };
    write_out(&authorship(&folder, &claimed))?;
    conclude(options, &claims, same, tally)
}

fn verify_database(options: &Verify, root: &Path) -> Result<u8> {
    let may_run = options.real || options.consent.trust;
    let results = database::verify(root, may_run, Interrupt::on_signals()?.flag())?;

    let count = |validity| results.iter().filter(|result| **result == validity).count();
    let (refuted, inconclusive) = (count(Validity::Invalid), count(Validity::Unknown));
    let tally = Tally { refuted, inconclusive, ..Tally::default() };

    let (status, verdict) = summary(&options.from, results.len(), tally);
    write_out(&format!("\n{verdict}"))?;
    Ok(status)
}

fn conclude(options: &Verify, claims: &Claims, same: bool, tally: Tally) -> Result<u8> {
    let Tally { skipped, inconclusive, .. } = tally;
    // With --real, nothing is skipped on purpose.
    let tally = if options.real {
        Tally { skipped: 0, inconclusive: inconclusive + skipped, ..tally }
    } else {
        tally
    };
    let (status, verdict) = summary(&options.from, claims.count(), tally);
    write_out(&format!("\n{verdict}"))?;
    if let Some(claim) = &claims.database {
        write_out(&database::not_checked(claim))?;
    }
    if !same {
        write_out(&other_version(claims))?;
    }
    Ok(status)
}

fn read_claims(folder: &Path, from: &str) -> Result<Claims> {
    let page = folder.join(PAGE);
    ensure!(page.exists(), "{from} has no {PAGE}; run 'splitbrain report' there to create it");
    Claims::read(&foreign::text(folder, PAGE.as_ref())?).with_context(|| page.display().to_string())
}

/// Retests the claimed extensions, and returns how many of them fail.
fn refuted_extensions(
    claims: &Claims,
    claimed: &[&Folder],
    foreign: &Foreign,
    stop: &AtomicBool,
) -> Result<usize> {
    if !claims.extensions.is_empty() && claimed.iter().all(|folder| folder.kind.is_sandboxed) {
        write_err(real_servers::UNCONFINED)?;
    }
    let mut refuted = 0;
    for name in &claims.extensions {
        let extension = Extension::named(name)
            .with_context(|| format!("the report lists an unknown extension {name:?}"))?;
        let tested = extensions::test(&foreign.lab, extension, Some(foreign), stop)?;
        refuted += usize::from(!tested.passed);
        write_out(&tested.report)?;
    }
    Ok(refuted)
}

/// Lists the claimed extensions as not retested, and returns how many there are.
fn skip_extensions(claims: &Claims) -> Result<usize> {
    for name in &claims.extensions {
        write_out(&real_servers::not_repeated(&shown(name, 40)))?;
    }
    Ok(claims.extensions.len())
}

fn authorship(root: &Path, claimed: &[&Folder]) -> String {
    let (steps, _) = steps_and_exercises(claimed);
    let Some(step) = steps.first() else { return String::new() };
    let share = Share::of(root, step);
    let mut text = format!("\nIn the store, {share} differ from the course's code.\n");
    if root.join(provided::DIRECTORY).exists() {
        text += "This excludes provided/, which is credited entirely to the course.\n";
    }
    text
}

fn other_version(claims: &Claims) -> String {
    format!(
        "The report was generated by splitbrain {} ({}), but this is {} ({}), so only medals were \
         compared, not runs.\n\
         The tests may have become stricter, so a medal earned then can fail now.\n",
        shown(&claims.version, 40),
        shown(claims.splitbrain_commit.as_deref().unwrap_or("unknown"), 40),
        env!("CARGO_PKG_VERSION"),
        sources(),
    )
}

/// The exit status and the last line, for these numbers of claims.
fn summary(from: &str, all: usize, tally: Tally) -> (u8, String) {
    let (refuted, left_out) = (tally.refuted, tally.skipped + tally.inconclusive + tally.outdated);
    let from = if from == "." { "the current directory" } else { from };
    match (refuted, left_out) {
        _ if all == 0 => (2, format!("inconclusive: there is nothing to check in {from}\n")),
        (0, 0) => (0, format!("confirmed in {from}\n")),
        (0, _) => (2, format!("inconclusive: {left_out} of {all} claims were not checked\n")),
        _ => (1, format!("refuted: {refuted} of {all} claims\n")),
    }
}

/// The folder, or a fresh clone of the repository.
fn fetched(from: &str, place: &Path) -> Result<PathBuf> {
    let has_report = [PAGE, database::FILE].iter().any(|it| Path::new(from).join(it).is_file());
    if has_report || export_files::is_one(from.as_ref()) {
        return Ok(from.into());
    }
    let is_address = from.contains("://") || from.contains('@') || from.ends_with(".git");
    if !is_address {
        bail!("{from} has no {PAGE} or {}; run 'splitbrain report' there first", database::FILE);
    }
    let clone = place.join("clone");
    if clone.exists() {
        fs::remove_dir_all(&clone)?;
    }
    fs::create_dir_all(place)?;
    let mut git = Command::new("git");
    git.args(["clone", "--quiet", "--depth", "1", "--"]).arg(from).arg(&clone);
    let status = git.status().context("failed to start git")?;
    ensure!(status.success(), "failed to clone {from}");
    Ok(clone)
}

/// The exercise or step of a claim. The lab folder `from` must have its program.
fn claimed(from: &Path, claim: &Claim) -> Result<&'static Folder> {
    let folder = lab::find(&claim.exercise)?;
    let source = paths::main(from, folder);
    ensure!(
        from.join(&source).exists(),
        "{} is listed in the report but missing",
        source.display()
    );
    foreign::text(from, &source).map(|_| folder)
}

/// Checks that the program in the lab folder `from` is the one that the claim is about.
fn unchanged(from: &Path, claim: &Claim) -> Result<()> {
    let folder = lab::find(&claim.exercise)?;
    let source = fingerprint(&from.join(paths::main(from, folder)))?;
    ensure!(source == claim.source, "its file was changed after the report was made");
    let version = Snapshot::of(from, folder, Links::Skip).version();
    let is_same = claim.files.as_ref().is_none_or(|files| *files == version);
    ensure!(is_same, "its files were changed after the report was made");
    claim.postmortem.iter().try_for_each(|it| it.ensure_unchanged(from, folder))
}

/// Checks a claim. Returns the result as text, or an error if it is false or [`Inconclusive`].
fn checked(exam: &mut Exam<'_>, lab: &Lab, claim: &Claim, same: bool) -> Result<String> {
    let folder = lab::find(&claim.exercise)?;
    let last = claim.medals.iter().copied().max().unwrap_or(Medal::Correct);
    let outcome = exam.grade(lab, folder, last)?.outcome;
    let graded = earned(&outcome, claim.medals.iter().copied())?;
    if same && folder.kind.is_sandboxed {
        ensure!(graded.digest == claim.digest, "its runs differ from those in the report");
        ensure!(graded.readings == claim.readings, "its costs differ from those in the report");
    }
    let mut suffix = claim.whose();
    if let Some((postmortem, foreign)) = claim.postmortem.as_ref().zip(exam.foreign) {
        postmortem.reproduce(foreign, folder, exam.stop)?;
        suffix = "\n  The failing and passing runs in its post-mortem were reproduced.";
    }
    let medals: Vec<&str> =
        claim.medals.iter().map(|medal| folder.exercise.name_of(*medal)).collect();
    let trials = plural(graded.clusters, folder.kind.texts.trial);
    let runs = match folder.kind.harness {
        Harness::Simulator | Harness::Function => graded.digest.as_str(),
        Harness::Servers => "a fresh test",
        Harness::System | Harness::Incident if graded.digest.is_empty() => "in real time",
        // Its runs depend on the installed programs.
        Harness::System | Harness::Incident => "simulated",
    };
    Ok(format!("{}; {trials}, {runs}{suffix}", medals.join(", ")))
}

/// Returns the grades if they include all of these medals.
fn earned(outcome: &Outcome, medals: impl IntoIterator<Item = Medal>) -> Result<&Graded> {
    let graded = match outcome {
        Outcome::Graded(graded) => graded,
        Outcome::Failed(why) if why.starts_with(NO_VERDICT) => bail!(Inconclusive),
        _ => bail!("{}", printable(&text_and_status(outcome).0)),
    };
    if let Some(medal) = medals.into_iter().find(|it| graded.standing(*it) != Standing::Won) {
        ensure!(graded.lost().is_some() || graded.finding.is_some(), Inconclusive);
        let why = shown(graded.problem().as_deref().unwrap_or("a limit is exceeded"), 40);
        bail!("{medal} is claimed but not earned: {why}");
    }
    Ok(graded)
}

#[cfg(test)]
mod tests {
    use splitbrain_search::grade::{Attempts, Grader, Learner};

    use super::*;

    /// Passes the drills, and ends its search with this result.
    struct Search(Standing);

    impl Attempts for Search {
        type Error = ();

        fn first(&mut self, graded: &mut Graded) -> Result<Standing, ()> {
            graded.readings.clear();
            Ok(Standing::Won)
        }

        fn proof(&mut self, at: usize, _: &mut Graded) -> Result<Option<(Standing, String)>, ()> {
            Ok((at == 0).then(|| (self.0, String::new())))
        }
    }

    #[test]
    fn a_report_is_only_confirmed_if_every_claim_was_checked() {
        let nothing = Tally::default();
        for tally in [Tally { skipped: 1, ..nothing }, Tally { outdated: 1, ..nothing }] {
            assert_eq!(summary(".", 5, tally).0, 2);
        }
        assert_eq!(summary(".", 5, nothing).0, 0);
    }

    #[test]
    fn an_inconclusive_test_neither_confirms_nor_refutes_a_claim() {
        let exercise = &lab::find("shop-billed").unwrap().exercise;
        let learner = &Learner { columns: 80, medals: [].into() };
        let style = Session::here(false).style;
        let grader = Grader { exercise, learner, prove: true, threads: 1, shrink: 0, style };
        let graded = |last| Outcome::Graded(grader.award(&mut Search(last)).unwrap().into());
        for (outcome, status, words) in [
            (graded(Standing::Open), 2, "not checked"),
            (Outcome::Failed(format!("{NO_VERDICT}: why")), 2, "not checked"),
            (graded(Standing::Missed), 1, "not earned"),
        ] {
            let mut tally = Tally::default();
            let line = tally.add("shop-billed", &earned(&outcome, Medal::ALL).unwrap_err());
            assert!(line.contains(words), "{line}");
            assert_eq!(summary(".", 2, tally).0, status, "{line}");
        }
    }
}
