//! A verdict as JSON, for `--json` and a saved run's `verdict.json`.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};

use super::cluster::ClusterReport;
use super::code::Code;
use super::power_cuts::PowerCuts;
use super::rows::Formatter;
use super::screen::{run_number, timeline_lines};
use super::timeline::timeline;
use super::verdict::{Size, Verdict};
use super::{next, operations};
use crate::evidence::acceptance::Acceptance;

const EXCERPT_LINES: u32 = 7;
const EXCERPT_COLUMNS: usize = 200;

impl Verdict<'_> {
    /// Where the failure is in the user's code, and the calls of its timeline.
    fn source_json(&self) -> Option<Value> {
        const ROWS: usize = 24;
        let result = self.result.as_ref()?;
        let formatter = Formatter::new(self.system, result);
        let Some(failure) = &result.failure else {
            return (!result.record.waiting.is_empty()).then(|| Code::of_hang(&formatter).json());
        };
        let mut seen = BTreeSet::new();
        let calls = timeline(&formatter, failure, ROWS).into_iter().filter_map(|row| {
            let id = row.call.filter(|it| seen.insert(*it))?;
            let (call, stack) = (&result.record.calls[id], formatter.sources.stack_of(id));
            Some(json!({ "step": row.step, "request": call.text, "stack": stack, "changes": call.changes }))
        });
        let mut json = Code::new(&formatter, failure).json();
        json["calls"] = calls.collect();
        json["excerpt"] =
            Code::new(&formatter, failure).lines(EXCERPT_LINES, EXCERPT_COLUMNS).into();
        Some(json)
    }

    /// The commands that the text suggests. `run` is the directory of the saved run.
    pub(crate) fn next_json(&self, run: Option<&Path>) -> Value {
        let run = run.and_then(run_number);
        let Some((_, failure)) = self.failure() else {
            return json!(Vec::from_iter(run.map(next::listing)));
        };

        let mut steps = next::steps(self, failure, run);
        steps.extend(run.iter().flat_map(|run| next::further_steps(self, failure, run)));
        json!(steps)
    }

    /// With `--keep-going`, the reports that follow the first.
    fn others_json(&self) -> Vec<Value> {
        let others = self.others.iter().flatten().zip(self.findings.unaccepted().skip(1));
        let others = others.map(|(verdict, group)| {
            let mut json = verdict.json();
            json["story"] = timeline_lines(verdict).into();
            json["run"] = group.run.as_ref().map(|path| path.display().to_string()).into();
            json["next"] = verdict.next_json(group.run.as_deref());
            json
        });
        others.collect()
    }

    fn races_json(&self) -> Vec<Value> {
        let runs = self.findings.unaccepted().map(|it| &it.run).chain([&None]);
        let examples = [self].into_iter().chain(self.others.iter().flatten()).zip(runs);
        let all = examples.chain(self.races.iter().map(|it| (&it.0, &it.1)));
        let races = all.filter_map(|(verdict, run)| {
            let (result, failure) = verdict.failure()?;
            let race = failure.race.as_ref()?;
            Some(json!({
                "finding": failure.id(),
                "at": race.at,
                "message": failure.finding.sentence,
                "data": Acceptance::new(self.system, result, failure).data,
                "pattern": race.pattern.name,
                "fix": race.pattern.fix,
                "notes": failure.notes,
                "story": timeline_lines(verdict),
                "next": verdict.next_json(run.as_deref()),
                "differences": race.differences,
                "source": verdict.source_json(),
                "confirmed": !verdict.is_unconfirmed,
                "fails": failure.fails_test(self.system),
                "run": run.as_ref().map(|it| it.display().to_string()),
            }))
        });
        races.collect()
    }

    pub(crate) fn json(&self) -> Value {
        let failure = self.failure();
        let check = failure.and_then(|it| it.1.check).map(|it| &self.system.checks[it].name);
        let groups = self.findings.groups.iter().map(|group| {
            json!({
                "finding": group.kind.id,
                "check": group.kind.check,
                "at": group.location(),
                "faults": group.faults(),
                "failures": group.causes.len(),
                "seed": group.seed,
                "message": group.message,
                "accepted": group.accepted.map(|it| &it.name),
                "run": group.run.as_ref().map(|it| it.display().to_string()),
            })
        });
        let formatter = failure.map(|it| Formatter::new(self.system, it.0));
        let operations =
            formatter.as_ref().zip(failure).map(|(it, (_, failure))| operations::json(it, failure));
        let power_cuts =
            formatter.as_ref().zip(failure).map(|(it, (_, failure))| PowerCuts::new(it, failure));
        json!({
            "power_cuts": power_cuts.map_or_else(|| json!([]), |cuts| cuts.json()),
            "cluster": formatter.as_ref().and_then(|it| it.cluster.as_ref()).map(ClusterReport::json),
            "operations": operations.unwrap_or_else(|| json!([])),
            "groups": Vec::from_iter(groups),
            "deploy": self.deploy,
            "fault_points": self.coverage,
            "verdict": self.validity(),
            "program": self.system.file.display().to_string(),
            "clusters": self.runs,
            "findings": Vec::from_iter(self.failures().map(|it| &it.finding)),
            "check": check,
            "accept": failure.map(|(run, failure)| Acceptance::new(self.system, run, failure)),
            "source": self.source_json(),
            "seed": failure.map(|it| it.0.recipe.seed),
            "undecided": self.obligations.reasons(),
            "races": self.races_json(),
            "regressions": self.regressions,
            "requests": self.requests,
            "reused": self.reused,
            "remarks": ([&self.rows[..], &self.warnings].concat()),
            "notes": failure.map_or(&[][..], |it| &it.1.notes),
            "others": self.others_json(),
            "size": failure.map(|(result, _)| Size::of(self.system, result)),
            "size_before_shrinking": self.original_size,
            "needs_stalls": failure.map(|(result, _)| result.recipe.stalls),
            "second_run_differed": self.differs,
            "runs": self.runs,
            "suggestions": self.suggestions,
            "not_tested": self.not_tested,
        })
    }
}
