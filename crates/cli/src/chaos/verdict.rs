//! The verdict of `splitbrain chaos`: on the screen, as JSON, and in the folder of the run.

use std::path::Path;

use anyhow::Result;
use splitbrain_checkers::Judge;
use splitbrain_checkers::consistency::Model;
use splitbrain_core::account::Account;
use splitbrain_core::evidence::Successes;
use splitbrain_core::symptom::Symptom;
use splitbrain_core::{Described, End, History, SharedSort, Validity, Verdict};
use splitbrain_report::{CAUSES, Counts, Evidence, Latency, Metrics, Page, Requests, Screen, Step};
use splitbrain_search::{Keep, Session, runs};
use splitbrain_serve::chaos::{Observed, Tested};
use splitbrain_term::{write_err, write_out};

use super::logs;
use super::subject::Subject;
use crate::options::chaos::Chaos;
use crate::processes;

/// A run of any workload, with its verdict.
pub(super) struct Judged {
    pub(super) run: Observed,
    verdict: Verdict,
    symptom: Option<Symptom>,
    account: Account,
    pub(super) workload: &'static str,
    pub(super) has_transactions: bool,
    /// Whether its last reads wait for the servers to settle.
    pub(super) may_lag: bool,
    /// The text of the history file.
    history: String,
    /// The number of writes that succeeded.
    writes: u64,
}

impl Judged {
    /// Adds the account to the verdict.
    pub(super) fn settle(&mut self, account: impl FnOnce(&Self) -> Account) {
        self.account = account(self);
        if self.run.interrupted || !self.verdict.findings.is_empty() {
            (self.account.missing, self.account.idle) = Default::default();
        }
        self.account.settle(&mut self.verdict);
    }
}

/// The verdict on a history. Without models, it must keep the promise of its workload.
pub(super) fn of_history<W: Judge>(history: &History<W>, models: &[Model]) -> Verdict {
    if models.is_empty() { W::judge(history) } else { W::judge_as(history, models) }
}

/// Judges a run.
pub(super) fn judge<W: Judge>(tested: Tested<W>, models: &[Model]) -> Result<Judged> {
    let Tested { history, observed: run, .. } = tested;
    let succeeded = || history.operations.iter().filter(|it| it.end() == End::Ok);
    let mut verdict = Verdict { findings: run.findings.clone(), ..Verdict::default() };
    verdict.merge(of_history(&history, models));
    if run.interrupted {
        verdict.undecided.push("the run was interrupted".into());
    } else if verdict.findings.is_empty() && succeeded().next().is_none() {
        verdict.undecided.push("no request succeeded, so nothing was tested".into());
    }
    if verdict.validity() == Validity::Valid {
        // The clients send requests for as long as the test runs.
        verdict.undecided.extend(Successes::of_history(&history).gap_in_plan(1, u64::MAX));
    }
    let writes = succeeded().filter(|it| !W::is_query(&it.request)).count() as u64;
    let mut text = Vec::new();
    splitbrain_checkers::write(&history, &mut text)?;
    Ok(Judged {
        symptom: verdict.findings.first().and_then(|it| Symptom::of(&history, &run.faults, it)),
        account: Account::default(),
        run,
        verdict,
        workload: W::NAME,
        has_transactions: W::HAS_TRANSACTIONS,
        may_lag: !W::HAS_TRANSACTIONS && !W::HAS_REGISTERS,
        history: String::from_utf8(text)?,
        writes,
    })
}

/// Keeps the run, prints its verdict, and returns the exit status.
pub(super) fn tell(
    options: &Chaos,
    subject: &Subject,
    session: &Session,
    folder: &Path,
    judged: &Judged,
) -> Result<u8> {
    let Judged { run, verdict, workload, history, writes, symptom, account, .. } = judged;
    let json = serde_json::json!({
        "symptom": symptom,
        "account": account,
        "tracebacks": run.tracebacks,
        "verdict": verdict.validity(),
        "program": subject.name,
        "workload": workload,
        "seed": options.seed,
        "operations": run.trace.operations.len(),
        "succeeded": ended(run, End::Ok).count(),
        "writes": writes,
        "findings": verdict.findings,
        "undecided": verdict.undecided,
        "remarks": verdict.remarks,
        "interrupted": run.interrupted,
        "faults": run.faults,
        "effects": run.effects,
        "orders": run.orders,
        "run": folder.display().to_string(),
    });
    let json = format!("{json:#}\n");
    let evidence = Evidence {
        trace: &run.trace,
        operations: &run.trace.operations,
        findings: &verdict.findings,
        faults: &run.faults,
    };
    let (history, evidence) = (Some(history.as_str()), Some(evidence));
    runs::write(folder, &Keep { verdict: &json, history, evidence, ..Keep::default() })?;
    if verdict.validity() == Validity::Valid {
        // Only a failure needs the servers' data and recordings as evidence.
        for name in ["data", "recordings"] {
            _ = std::fs::remove_dir_all(folder.join(name));
        }
    }
    let screen = screen(options, subject, session, folder, judged);
    let place = format!("  History and server logs: {}\n", folder.display());
    if options.json {
        write_out(&json)?;
        write_err(&(screen + &place))?;
    } else {
        write_out(&(screen + &place))?;
    }
    Ok(verdict.validity().exit_status())
}

fn screen(
    options: &Chaos,
    subject: &Subject,
    session: &Session,
    folder: &Path,
    judged: &Judged,
) -> String {
    let Judged { run, verdict, symptom, .. } = judged;
    let verdict = &processes::as_told(verdict, symptom.as_ref(), &run.trace.operations);
    let operations = run.trace.operations.len() as u64;
    let (faults, nodes) = (run.faults.len() as u64, u64::from(subject.servers));
    let mut next = Vec::new();
    if let Some(finding) = verdict.findings.first() {
        next = vec![
            Step {
                command: format!("splitbrain check --explain {}", runs::short(folder).display()),
                what: "show the proof".into(),
            },
            processes::explanation(finding, symptom.as_ref()),
        ];
    }
    let evidence = Evidence {
        trace: &run.trace,
        operations: &run.trace.operations,
        findings: &verdict.findings,
        faults: &run.faults,
    };
    let is_invalid = verdict.validity() == Validity::Invalid;
    let succeeded = ended(run, End::Ok).count() as u64;
    let requests = Requests { sent: operations, succeeded, unsent: 0 };
    Screen {
        program: &subject.name,
        verdict,
        evidence,
        counts: Counts {
            seed: is_invalid.then_some(options.seed),
            worlds: 1,
            worlds_planned: 1,
            operations: (operations, operations),
            faults: (faults, faults),
            nodes: (nodes, nodes),
        },
        metrics: Some(Metrics {
            operations: succeeded,
            writes: judged.writes,
            latency: latency(run),
            requests,
            refusals: unanswered(run),
            ..Metrics::default()
        }),
        elapsed: Some(run.took),
        causes: CAUSES,
        notes: &rows(run, verdict, subject.servers),
        next,
    }
    .render(session.style, Page::STANDARD)
}

/// The lines about faults, orders and logs.
fn rows(run: &Observed, verdict: &Verdict, servers: u16) -> Vec<String> {
    let mut rows = processes::effects(&run.effects, servers, verdict);
    if !run.orders.is_empty() && verdict.validity() != Validity::Invalid {
        let done = run.orders.iter().filter(|order| order.done.is_some()).count();
        rows.push(processes::row("orders", &format!("{done} of {} succeeded", run.orders.len())));
    }
    let logs = Path::new(logs::FOLDER);
    match (
        processes::traceback(&run.tracebacks, &verdict.findings, Some(logs)),
        verdict.findings.first(),
    ) {
        (lines, Some(finding)) if lines.is_empty() => {
            rows.extend(logs::of_the_moment(run, finding));
        }
        (lines, _) => rows.extend(lines),
    }
    rows
}

fn ended(run: &Observed, end: End) -> impl Iterator<Item = &Described> {
    run.trace.operations.iter().filter(move |operation| operation.end == end)
}

/// A sentence about the requests that got an error or no answer, if there are any.
fn unanswered(run: &Observed) -> Option<String> {
    let counts = [run.errors.total(), ended(run, End::Unknown).count() as u64];
    processes::refusals(run.trace.operations.len() as u64, counts, &run.errors)
}

/// The latency of the operations that succeeded.
fn latency(run: &Observed) -> Option<Latency> {
    let spans = ended(run, End::Ok).filter_map(|it| Some(it.completed?.since(it.invoked)));
    let mut spans: Vec<u64> =
        spans.map(|span| u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)).collect();
    spans.shared_sort();
    let at = |percent: usize| spans.get((spans.len() * percent).div_ceil(100).max(1) - 1).copied();
    Some(Latency { p50: at(50)?, p95: at(95)?, p99: at(99)?, max: at(100)? })
}
