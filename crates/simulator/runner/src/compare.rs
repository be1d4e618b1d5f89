//! `compare`: whether a node is worse than its baseline, in the same clusters.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use splitbrain_core::{Trace, Validity};
use splitbrain_report::Step;
use splitbrain_report::trace_file::TraceFile;
use splitbrain_search::comparison::{Baseline, Comparison, RUNS_MAX, TOLERANCE_PERCENT};
use splitbrain_search::{Plan, runs};
use splitbrain_sim::{Deployed, Recipe, Subject};
use splitbrain_term::text::{plural, shown};
use splitbrain_term::{write_err, write_out};

use crate::clusters::{self, Clusters};
use crate::deploying::{self, Deploying};
use crate::error::{Context, Result, bail};
use crate::input_files::read_baseline;
use crate::options::{Given, JSON, Opt, Usage};
use crate::outputs::{self, Kind};
use crate::program::Program;
use crate::settings::SEEDS_UNDER_LOAD;
use crate::setup;

/// The options that choose no clusters, so a baseline does not remember them.
const OWN: &[Opt] = &[
    Opt::value("baseline", "FILE", "Compare against this baseline, using the same runs"),
    Opt::value("save", "FILE", "Save the node's measurements to this file as a baseline")
        .excluding(&["baseline"]),
    Opt::value("tolerance", "PERCENT", "Ignore differences smaller than this [default: 2]"),
    Opt::value("luck", "N", "Give the new node different random delays, to estimate the noise"),
    JSON,
    // The program that has written the baseline, so that it can repeat a run.
    Opt::value("old-program", "PROGRAM", ""),
    // Saves no spare runs, because the reader can ask the old program for more.
    Opt::flag("first-round", ""),
];

/// The command and its options.
pub const USAGE: Usage = Usage {
    name: "compare",
    about: "Check the node's success rate, latency and cost against a baseline",
    operand: None,
    groups: &[OWN, clusters::OPTIONS, deploying::OPTIONS],
};

/// What the user has asked for.
#[derive(Debug)]
pub struct Compare {
    /// The file with the baseline.
    pub baseline: Option<PathBuf>,
    /// The file for a new baseline.
    pub save: Option<PathBuf>,
    /// The options that choose the clusters.
    pub options: Vec<String>,
    /// The option for the number of threads.
    pub threads: Option<String>,
    old_program: Option<PathBuf>,
    tolerance: u32,
    luck: u64,
    is_first_round: bool,
    json: bool,
}

impl Compare {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        Clusters::read(given).and(Deploying::read(given))?;
        let is_own = |name: &str| name == "threads" || OWN.iter().any(|it| it.name == name);
        Ok(Self {
            baseline: given.text("baseline").map(PathBuf::from),
            save: given.text("save").map(PathBuf::from),
            options: given.words(|name| !is_own(name)),
            threads: given.words(|name| name == "threads").pop(),
            old_program: given.text("old-program").map(PathBuf::from),
            tolerance: given.number("tolerance", 0..=10_000)?.unwrap_or(TOLERANCE_PERCENT),
            luck: given.number("luck", 0..=u64::MAX)?.unwrap_or(0),
            is_first_round: given.has("first-round"),
            json: given.has("json"),
        })
    }

    pub(crate) fn run(&self, program: &Program) -> Result<u8> {
        let (own, session) = (program.subject()?, program.session(self.json));
        let old = self.baseline.as_deref().map(read_baseline).transpose()?;
        if old.is_none() && self.save.is_none() {
            bail!("save a baseline with --save FILE, then compare with --baseline FILE");
        }
        old.iter().try_for_each(|old| old.check_workload(own.name(), own.workload()))?;
        let options = [old.as_ref().map_or(&[][..], Baseline::options), &self.options].concat();
        let given = USAGE.read(&[&options, self.threads.as_slice()].concat())?;
        let (deployments, account) = setup::deployments(&given, program)?;
        let subject = &Deployed::new(own, &deployments);
        let mut plan = setup::plan(&given, program, &deployments, SEEDS_UNDER_LOAD)?;
        let may_continue =
            setup::clusters(&given, program)?.seeds.is_none() && deployments.is_empty();
        plan.seeds = match old.as_ref().map(Baseline::seeds) {
            Some(saved) if may_continue && saved == (0..RUNS_MAX) => plan.seeds,
            Some(saved) => seeds_within(&saved, &given)?,
            None if may_continue && !self.is_first_round => 0..RUNS_MAX,
            None => plan.seeds,
        };
        let stop = (program.stop)()?;
        if !setup::is_worthwhile(subject, &plan, &setup::asked(&given, account), stop)? {
            return Ok(Validity::Unknown.exit_status());
        }
        let measure = |seeds: Range<u64>| -> Result<_> {
            let plan = Plan { seeds, ..plan.clone() };
            let runs = session.baseline(subject, &plan, self.luck, stop)?;
            Ok((runs.seeds() == plan.seeds).then_some(runs))
        };
        let Some(mut new) = measure(plan.seeds.clone())? else { return stopped() };
        let sim = |seed| {
            let is_kept = |name: &str| !name.starts_with("seed") && name != "threads";
            let words = [vec![program.typed.with_node("sim")], given.words(is_kept)].concat();
            format!("{} --seed {seed}", words.join(" "))
        };
        let Some(mut old) = old else { return self.save(&new.with_options(options), &sim) };
        let mut comparison = Comparison::of(&old, &new, self.tolerance)?;
        while let Some(seeds) = comparison.next_seeds(new.seeds().end).filter(|_| may_continue) {
            if old.seeds().end < seeds.end {
                let Some(program) = &self.old_program else { break };
                let Some(more) = self.measure_old(program, &seeds)? else { return stopped() };
                old.append(more);
            }
            let Some(more) = measure(seeds)? else { return stopped() };
            new.append(more);
            comparison = Comparison::of(&old, &new, self.tolerance)?;
        }
        let what = || "the smallest failing run".into();
        let next = new.failure().map(|(seed, _)| Step { command: sim(seed), what: what() });
        let worst =
            comparison.worst_seed().map(|it| Baseline::recipe(subject, &plan, self.luck, it));
        if let Some([old, new]) = worst.as_ref().and_then(|it| self.traces(subject, it)) {
            comparison = comparison.with_traces(&old, &new);
        }
        let worst = worst.as_ref().map(|recipe| (subject as _, recipe));
        session.tell_comparison(&comparison, worst, next.into_iter().collect())?;
        Ok(comparison.validity().exit_status())
    }

    /// Asks the old program for more runs. Returns `None` if it does not finish them.
    fn measure_old(&self, program: &Path, seeds: &Range<u64>) -> Result<Option<Baseline>> {
        let mut old = Command::new(program);
        old.args(["compare", "--save=-", &format!("--seeds={seeds:?}")]);
        old.args(&self.options).args(&self.threads).stderr(Stdio::inherit());
        let output = old.output().context(program.display())?;
        let read = || Baseline::from_json(&String::from_utf8_lossy(&output.stdout));
        Ok(output.status.success().then(read).transpose()?)
    }

    /// The runs of a recipe with the old program and with this one, if the old one is at hand.
    fn traces(&self, subject: &dyn Subject, recipe: &Recipe) -> Option<[Trace; 2]> {
        let program = self.old_program.as_ref()?;
        let folder = runs::new_folder(Path::new(runs::RUNS), "old").ok()?;
        let traces = || {
            let new = runs::rerun(subject, recipe, &folder).ok()?.trace?;
            fs::remove_file(folder.join(runs::TRACE)).ok()?;
            let input = folder.join("input.json");
            fs::rename(folder.join("recipe.json"), &input).ok()?;
            let mut old = Command::new(program);
            old.arg("replay").arg(input).arg("--out").arg(&folder);
            old.output().ok()?;
            Some([TraceFile::read(&fs::read(folder.join(runs::TRACE)).ok()?)?.trace, new])
        };
        let traces = traces();
        runs::discard(Path::new(runs::RUNS), &folder);
        traces
    }

    fn save(&self, baseline: &Baseline, sim: &dyn Fn(u64) -> String) -> Result<u8> {
        let file = self.save.as_deref().unwrap_or(Path::new(""));
        if file == Path::new("-") {
            return Ok(write_out(&baseline.to_json()).map(|()| 0)?);
        }
        outputs::check(file, &Vec::from_iter(self.baseline.as_deref()), Some(Kind::Baseline))?;
        fs::write(file, baseline.to_json()).context(file.display())?;
        let clusters = plural(baseline.seeds().count() as u64, "run");
        write_err(&format!("saved {} with measurements from {clusters}\n", file.display()))?;
        if let Some((seed, id)) = baseline.failure() {
            write_err(&format!("note: the node fails with {}: {}\n", shown(id, 40), sim(seed)))?;
        }
        Ok(0)
    }
}

/// The seeds that the user has chosen from those of a baseline, or else all of them.
fn seeds_within(saved: &Range<u64>, given: &Given) -> Result<Range<u64>> {
    let asked = Clusters::read(given)?.seeds.unwrap_or(saved.clone());
    if asked.start < saved.start || asked.end > saved.end {
        bail!("the baseline only covers the seeds {saved:?}");
    }
    Ok(asked)
}

fn stopped() -> Result<u8> {
    write_err("stopped before the last run\n")?;
    Ok(Validity::Unknown.exit_status())
}
