//! A session at the terminal: runs a search, shows its progress, reports the verdict and keeps
//! the run.
//!
//! This is the only module of the crate that talks to a terminal. Like campaign.rs, it reads a
//! clock. The program and a learner's own binary share it.

mod compared;
mod measured;

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use serde_json::json;
use splitbrain_core::account::Account;
use splitbrain_core::{Trace, Validity, Verdict, remark};
use splitbrain_report::{
    CAUSES, Colour, Counts, Evidence, Glyphs, Latency, Metrics, Page, Requests, Screen, Step,
    Style, all_shapes, evidence, same_as_text, transcript, with_lies_marked,
};
use splitbrain_sim::{Effort, Histogram, Recipe, Subject};
use splitbrain_term::text::{count, plural};
use splitbrain_term::{clear_status, show_status, write_err, write_out};

use crate::campaign::{CampaignOptions, Control, Failure, Plan, Progress, Report, campaign};
use crate::coverage::Coverage;
use crate::runs::{self, Keep};
use crate::session_error::SessionError;

/// The settings of a session.
#[derive(Clone, Debug)]
pub struct Session {
    /// The style of the verdict.
    pub style: Style,
    /// Whether the verdict is written as JSON; the screen then goes to standard error.
    pub json: bool,
    /// Whether progress is shown.
    pub progress: bool,
    /// Whether a search also reports the [`Coverage`] of its runs up to the first failure.
    pub coverage: bool,
    /// The folder in which runs are kept.
    pub runs: PathBuf,
    /// The command that replays a run; `{}` stands for the run's number.
    pub replay: String,
    /// The command that runs a harder search; `{}` stands for an option. Empty if there is no
    /// such command.
    pub harder: String,
    /// The command that explains a finding; `{}` stands for the finding's id.
    pub explain: String,
}

impl Session {
    /// A session on this terminal. It honours `NO_COLOR`, and uses colour and progress only on a
    /// terminal.
    #[expect(clippy::disallowed_methods, reason = "how a verdict looks may depend on the terminal")]
    pub fn here(json: bool) -> Self {
        let set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        let terminal = if json { io::stderr().is_terminal() } else { io::stdout().is_terminal() };
        let colour = terminal && !set("NO_COLOR");
        let dumb = std::env::var("TERM").is_ok_and(|term| term == "dumb");
        Self {
            style: Style {
                colour: if colour && !dumb { Colour::Ansi } else { Colour::Never },
                glyphs: Glyphs::Unicode,
            },
            json,
            progress: io::stderr().is_terminal() && !dumb,
            coverage: false,
            runs: runs::RUNS.into(),
            replay: "splitbrain replay {}".into(),
            harder: String::new(),
            explain: "splitbrain explain {}".into(),
        }
    }

    /// A session that prints nothing by itself.
    pub(crate) fn silent(style: Style) -> Self {
        Self {
            style,
            json: false,
            progress: false,
            coverage: false,
            runs: runs::RUNS.into(),
            replay: String::new(),
            harder: String::new(),
            explain: String::new(),
        }
    }

    /// Runs a search, shows its progress and prints its verdict. Keeps the run if it failed, or if
    /// it was under load, and returns its folder along with the report.
    ///
    /// # Errors
    /// When the program cannot run in these clusters, or the verdict cannot be written.
    pub fn run(
        &self,
        subject: &dyn Subject,
        plan: &Plan,
        options: CampaignOptions<'_>,
        stop: &AtomicBool,
    ) -> Result<(Report, Option<PathBuf>), SessionError> {
        let meter = Meter::new(self.progress);
        let control = Control { progress: &|progress| meter.show(progress), stop };
        let report = campaign(subject, plan, options, control)?;

        let seeds = plan.seeds.start..plan.seeds.start + report.worlds;
        let covered = || Coverage::measure(subject, &Plan { seeds, ..plan.clone() }, control);
        let coverage = self.coverage.then(covered).transpose()?;
        meter.clear();

        let folder = self.tell(&report, subject, coverage.as_ref())?;
        Ok((report, folder))
    }

    /// Prints the verdict of a search, and keeps the run that failed or that its chart shows.
    /// Returns the folder of that run. If the run cannot be kept, a line below the verdict says so.
    ///
    /// # Errors
    /// When the verdict cannot be written.
    pub fn tell(
        &self,
        report: &Report,
        subject: &dyn Subject,
        coverage: Option<&Coverage>,
    ) -> Result<Option<PathBuf>, SessionError> {
        let (folder, note) = match self.keep(report, subject) {
            Ok(folder) => (folder, String::new()),
            Err(why) => (None, runs::not_kept(&why)),
        };
        let mut screen = self.screen(report, folder.as_deref()) + &note;
        screen.extend(coverage.map(|coverage| coverage.table(self.style)));
        if self.json {
            let mut value = report.describe();
            if let Some(coverage) = coverage {
                value["coverage"] = coverage.describe();
            }
            value["run"] = json!(folder.as_ref().map(|folder| folder.display().to_string()));
            write_out(&format!("{value:#}\n"))?;
            write_err(&screen)?;
        } else {
            write_out(&screen)?;
        }
        Ok(folder)
    }

    pub(crate) fn keep_failure(&self, report: &Report, failure: &Failure) -> io::Result<PathBuf> {
        let (recipe, run) = failure.smallest();
        let (text, found) = (recipe.to_json(), failure.recipe.to_json());
        let keep = Keep {
            recipe: Some(&text),
            recipe_found: failure.shrunk.is_some().then_some(found.as_str()),
            verdict: &format!("{:#}\n", report.describe()),
            history: run.history.as_deref(),
            evidence: run.trace.as_ref().map(|trace| evidence(trace, &run.verdict, recipe)),
        };
        runs::keep(&self.runs, &report.program, &keep)
    }

    /// Runs one recipe again, and prints at most `events` of its events and the verdict. The run is
    /// not saved again; `kept` is the folder that it comes from. If `json` is set, only the verdict
    /// is printed. A `doubt` is a reason to call a pass inconclusive.
    ///
    /// # Errors
    /// When the recipe cannot be run, or the output cannot be written.
    pub fn retell(
        &self,
        subject: &dyn Subject,
        recipe: &Recipe,
        effort: Effort,
        events: usize,
        kept: Option<&Path>,
        doubt: Option<String>,
    ) -> Result<Report, SessionError> {
        let mut report = Report::replay(subject, recipe.clone(), effort)?;
        if doubt.is_some() && report.validity() == Validity::Valid {
            report.undecided = (report.worlds, doubt);
        }

        if self.json {
            write_out(&format!("{:#}\n", report.describe()))?;
            return Ok(report);
        }
        if report.is_charted() {
            self.retell_charted(&report, subject, events, kept)?;
            return Ok(report);
        }
        let run = match &report.failure {
            Some(failure) => failure.smallest().1.clone(),
            None => splitbrain_sim::run_with_states(subject, recipe)?,
        };
        if let Some(trace) = &run.trace {
            let trace = with_lies_marked(trace);
            let evidence = evidence(&trace, &run.verdict, recipe);
            write_out(&transcript(&evidence, events, self.style))?;
            // The verdict of a failed run has the shapes.
            write_out(&match report.failure {
                Some(_) => same_as_text(&evidence, self.style),
                None => all_shapes(&evidence, self.style),
            })?;
        }
        write_out("\n")?;
        write_out(&self.whole_screen(&report, kept))?;
        Ok(report)
    }

    /// The verdict with the whole story, which may be longer than a screen.
    pub fn whole_screen(&self, report: &Report, folder: Option<&Path>) -> String {
        self.render(report, folder, Page::WHOLE)
    }

    fn render(&self, report: &Report, folder: Option<&Path>, page: Page) -> String {
        let nothing = Trace::default();
        let Report { worlds, wanted, ref account, .. } = *report;
        let stopped = (worlds < wanted)
            .then(|| format!("stopped after {} of {}", count(worlds), plural(wanted, "run")));
        let mut undecided = Verdict {
            undecided: stopped.into_iter().chain(report.why_inconclusive()).collect(),
            ..Verdict::default()
        };
        let mut passed = Verdict { remarks: weakness(report), ..Verdict::NOTHING };
        account.settle(&mut undecided);
        account.settle(&mut passed);
        let mut next = Vec::new();
        let (verdict, evidence) = match &report.failure {
            Some(failure) => {
                let (recipe, run) = failure.smallest();
                let id = run.verdict.findings.first().map_or("", |finding| &finding.id);
                next = self.steps(id, folder);
                let trace = run.trace.as_ref().unwrap_or(&nothing);
                (&run.verdict, evidence(trace, &run.verdict, recipe))
            }
            None if report.validity() == Validity::Unknown => (
                &undecided,
                Evidence { trace: &nothing, operations: &[], findings: &[], faults: &[] },
            ),
            None => {
                let harder = |option: &str, what: &str| Step {
                    command: self.harder.replace("{}", option),
                    what: what.into(),
                };
                if !self.harder.is_empty() {
                    next.push(harder("--for 10m", "continue with more runs"));
                    next.push(harder("--swarm", "also vary the network and the number of nodes"));
                    next.push(harder("--adversary", "isolate, crash or pause each new leader"));
                }
                (&passed, Evidence { trace: &nothing, operations: &[], findings: &[], faults: &[] })
            }
        };
        let screen = Screen {
            program: &report.program,
            verdict,
            evidence,
            counts: counts_of(report),
            metrics: Some(measured(&report.metrics, report.failure.is_none().then_some(account))),
            elapsed: Some(report.elapsed),
            causes: CAUSES,
            notes: &[],
            next,
        };
        screen.render(self.style, page)
    }

    fn steps(&self, id: &str, folder: Option<&Path>) -> Vec<Step> {
        let step = |command: String, what: &str| Step { command, what: what.into() };
        let mut steps = Vec::new();
        if let Some(folder) = folder {
            let name = folder.file_name().and_then(|name| name.to_str()).unwrap_or(runs::LATEST);
            let number = name.split('-').next().unwrap_or(name).trim_start_matches('0');
            steps.push(step(self.replay.replace("{}", number), "show all events and their causes"));
            let picture = runs::short(folder).join("diagram.svg").display().to_string();
            steps.push(step(picture, "a diagram of this run"));
        }
        steps.push(step(self.explain.replace("{}", id), "meaning, causes and fix"));
        steps
    }
}

/// Warnings about the runs that the checker has not decided, and about unsupported operations.
fn weakness(report: &Report) -> Vec<(String, String)> {
    let mut warnings = Vec::new();
    if let (undecided @ 1.., Some(why)) = &report.undecided {
        let verb = if *undecided == 1 { "is" } else { "are" };
        let text = format!("{} {verb} inconclusive ({why})", plural(*undecided, "run"));
        warnings.push((remark::WEAKER_BECAUSE.into(), text));
    }
    for kind in report.metrics.successes.unsupported() {
        warnings.push((remark::WEAKER_BECAUSE.into(), format!("the node does not support {kind}")));
    }
    warnings
}

/// How much a search tried, and how far its failure was shrunk.
pub(crate) fn counts_of(report: &Report) -> Counts {
    let mut counts =
        Counts { worlds: report.worlds, worlds_planned: report.wanted, ..Counts::default() };
    if let Some(failure) = &report.failure {
        let sizes = |recipe: &Recipe| {
            let operations = recipe.operations.len() as u64;
            (operations, recipe.faults.len() as u64, u64::from(recipe.config.nodes))
        };
        let (small, found) = (sizes(failure.smallest().0), sizes(&failure.recipe));
        counts.seed = Some(failure.seed);
        // The requests of a load are not in its recipe.
        let is_loaded = failure.recipe.deployment.as_ref().is_some_and(|it| it.load.is_some());
        let sent = if is_loaded { failure.run.metrics.operations } else { found.0 };
        counts.operations = (if failure.shrunk.is_some() { small.0 } else { sent }, sent);
        counts.faults = (small.1, found.1);
        counts.nodes = (small.2, found.2);
    }
    counts
}

fn measured(metrics: &splitbrain_sim::Metrics, account: Option<&Account>) -> Metrics {
    /// Faults cause some errors. One that more of the requests get is worth a line.
    const PERCENT_MIN: u64 = 20;
    let error = account.and_then(|account| account.errors.most_frequent());
    let error = error.filter(|(_, times)| times * 100 >= metrics.operations * PERCENT_MIN);
    // Its count includes retries and final reads, so it is no share of the operations.
    let error = error.map(|(text, _)| format!("most frequent error: {text}"));

    // The reason for weak evidence counts more successes than the table, which has only `ok`.
    let results = metrics.successes.total().succeeded.saturating_sub(metrics.ok);
    let is_weak = account.is_some() && metrics.evidence_gap(metrics.worlds).is_some();
    let results = (is_weak && results > 0).then(|| {
        format!("{} more got a result such as a missing key, which is a success", count(results))
    });
    let error = results.into_iter().chain(error).reduce(|first, next| format!("{first}; {next}"));

    let quantiles = |spans: &Histogram| {
        let quantile = |part| spans.quantile(part, 100);
        quantile(50).map(|p50| Latency {
            p50,
            p95: quantile(95).unwrap_or(p50),
            p99: quantile(99).unwrap_or(p50),
            max: spans.max(),
        })
    };
    let requests =
        Requests { sent: metrics.operations, succeeded: metrics.ok, unsent: metrics.unsent() };
    Metrics {
        operations: metrics.ok,
        writes: metrics.written,
        messages: Some(metrics.messages),
        bytes: Some(metrics.bytes),
        syncs: Some(metrics.syncs),
        latency: quantiles(&metrics.latency),
        stable: quantiles(&metrics.spread),
        idle: Some((metrics.idle_messages, Duration::from_nanos(metrics.idle_node_ns))),
        requests,
        refusals: requests.many_unsent().or(error),
    }
}

/// A line on the terminal that shows the progress.
struct Meter {
    shown: Mutex<Option<Instant>>,
    on: bool,
}

impl Meter {
    const fn new(on: bool) -> Self {
        Self { shown: Mutex::new(None), on }
    }

    #[expect(clippy::disallowed_methods, reason = "the refresh rate decides nothing")]
    fn show(&self, progress: Progress) {
        if !self.on || progress.elapsed < Duration::from_millis(300) {
            return;
        }
        let Ok(mut shown) = self.shown.lock() else { return };
        if shown.is_some_and(|last| last.elapsed() < Duration::from_millis(100)) {
            return;
        }
        *shown = Some(Instant::now());
        let millis = progress.elapsed.as_millis().max(1);
        let rate = u128::from(progress.done) * 1_000 / millis;
        let left = u128::from(progress.worlds - progress.done) / rate.max(1);
        let text = if progress.shrinking {
            format!("run {} failed; shrinking it ...", progress.done)
        } else {
            format!(
                "{} of {} runs · {rate} per second · about {left} s left",
                progress.done, progress.worlds
            )
        };
        show_status(&text);
    }

    fn clear(&self) {
        if self.shown.lock().is_ok_and(|shown| shown.is_some()) {
            clear_status();
        }
    }
}
