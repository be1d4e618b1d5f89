//! A failing run as a Markdown bug report, for a maintainer who doesn't have splitbrain.
//!
//! The report is written when the run is saved, because the installed versions may change later.
//! Text from the user's programs and files appears only in code blocks, code spans and escaped
//! diagram labels, so it cannot add links, images or mentions to an issue.

mod config;
mod diagram;
mod markdown;
mod versions;

use std::fmt::Write as _;
use std::path::Path;

use serde_json::Value;
use splitbrain_core::SharedSort;
use splitbrain_runner::read_text;
use splitbrain_stack_model::config::{Check, Rule, System, Times};
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::pair::PairKind;
use splitbrain_stack_model::text::secrets::Secrets;
use splitbrain_stack_model::time::duration;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::check::race::Script;
use splitbrain_stack_run::races::script::FILE as SCRIPT_FILE;
use splitbrain_stack_run::run::RunResult;
use splitbrain_term::text::wrapped;

use super::code::{Code, KEY_ROWS};
use super::contrast;
use super::layout::lines;
use super::operations;
use super::power_cuts::PowerCuts;
use super::rows::{Formatter, Item, Row, RowKind};
use super::timeline::timeline;
use super::verdict::Verdict;
use markdown::{block, details, span};
use versions::Versions;

pub(super) const FILE: &str = "bug-report.md";
/// Keeps a report well below the size limit of a GitHub issue.
pub(super) const LOG_ROWS: usize = 150;

const ROWS: usize = 24;
const CODE_LINES: u32 = 5;
const DIFFERENCES_MAX: usize = 2;
const LOSS_LINES: usize = 40;
const COLUMNS: usize = 120;
const RECIPE_LANGUAGE: &str = "json splitbrain-recipe";

struct Report<'a> {
    system: &'a System,
    result: &'a RunResult,
    failure: &'a Failure,
    rows: Vec<Row>,
    /// The text of `system.toml`.
    config: String,
}

/// Returns `None` unless the run failed. A run in real time has no `recipe`. `listing` holds
/// the first [`LOG_ROWS`] events.
pub(super) fn render(
    verdict: &Verdict<'_>,
    recipe: Option<&Recipe>,
    listing: &str,
) -> Option<String> {
    let (system, (result, failure)) = (verdict.system, verdict.failure()?);
    let formatter = Formatter::new(system, result);
    let config = read_text(&system.file).unwrap_or_default();
    let mut report = Report { system, result, failure, rows: Vec::new(), config };
    report.rows = report.redact_rows(key_events(&formatter, failure, ROWS));
    let brief = report.redact_rows(key_events(&formatter, failure, KEY_ROWS));

    let versions = system.versions.get_or_init(|| Versions::find(system).markdown());
    let script = report.script().map(|script| block("python", &script.text));
    let folded = [
        (SCRIPT_FILE, script.unwrap_or_default()),
        ("Test configuration", report.configuration()),
        ("More events, with a diagram", report.more_events(brief.len())),
        ("Event log", block("text", &report.redact(listing))),
    ];
    let folded = folded.iter().filter(|(_, body)| !body.is_empty());
    let folded = String::from_iter(folded.map(|(summary, body)| details(summary, body)));

    let sections = [
        ("Summary", report.summary()),
        ("Expected behaviour", report.expected()),
        ("Timeline", report.context() + &events(&brief)),
        ("Code", report.code()),
        ("How to reproduce", report.steps()),
        ("Details", origin(verdict) + &folded),
        ("Lost changes", report.losses()),
        ("Versions", versions.clone()),
        ("Replay", recipe.map_or_else(String::new, |it| report.replay(it))),
    ];
    let mut text = String::new();
    for (heading, body) in sections.iter().filter(|(_, body)| !body.is_empty()) {
        _ = write!(text, "## {heading}\n\n{body}");
    }
    text.pop();
    Some(text)
}

fn origin(verdict: &Verdict<'_>) -> String {
    let environment = match verdict.is_real {
        true => "in real time, connected through a proxy",
        false => "with a simulated clock, network and disk",
    };
    let repeat = if verdict.differs { " A second run behaved differently." } else { "" };

    format!(
        "The test tool, splitbrain {}, ran the unmodified programs {environment}.{repeat} It \
         generated this report, and replaced the secrets that it recognized with `***`. In a \
         timeline, `→` is a request, `←` or `⇒` is its response, and `✗` marks a fault, exit or \
         recovery.\n\n",
        env!("CARGO_PKG_VERSION"),
    )
}

fn events(rows: &[Row]) -> String {
    let lines = Vec::from_iter(lines(rows, COLUMNS).into_iter().map(|(_, line)| line));
    if lines.is_empty() { String::new() } else { block("text", &lines.join("\n")) }
}

/// The usual timeline, plus the first request that failed. In a library, the cause is often the
/// cleanup after that request, even if the finding is about a later one.
fn key_events(formatter: &Formatter<'_>, failure: &Failure, most: usize) -> Vec<Row> {
    const FAILED_CALLS_MAX: usize = 4;
    let (mut rows, calls) = (timeline(formatter, failure, most), &formatter.result.record.calls);
    // Requests are expected to fail while a cluster has an outage.
    if formatter.cluster.as_ref().is_some_and(|it| it.incident.outage.is_some()) {
        return rows;
    }
    let listed = formatter.entries.keys().copied();
    let mut requests = listed.clone().filter(|it| calls[*it].is_client_request(formatter.system));
    let Some(failed) = requests.find(|it| calls[*it].ended.is_some() && !calls[*it].is_served())
    else {
        return rows;
    };
    let is_shown =
        |call: &CallId| rows.iter().any(|row| formatter.entries[call].contains(&Some(row.entry)));
    let related =
        listed.filter(|it| (*it == failed || calls[*it].parent == Some(failed)) && !is_shown(it));
    let extra = formatter.rows(related.take(FAILED_CALLS_MAX).map(Item::Call));
    rows.extend(extra);
    rows.shared_sort_by_key(|row| row.entry);
    rows
}

/// A recipe's JSON, without secrets or the path to the project.
pub(crate) fn portable_recipe(recipe: &Recipe, secrets: &Secrets) -> Value {
    let file = recipe.file.file_name().unwrap_or_default().into();
    let mut json = serde_json::to_value(Recipe { file, ..recipe.clone() }).unwrap_or_default();
    redact_strings(secrets, &mut json);
    json
}

fn redact_strings(secrets: &Secrets, json: &mut Value) {
    match json {
        Value::String(text) if text != Recipe::FORMAT => secrets.hide(text),
        Value::Array(items) => items.iter_mut().for_each(|it| redact_strings(secrets, it)),
        Value::Object(fields) => {
            for (mut key, mut value) in std::mem::take(fields) {
                // Keys with spaces are the names of calls. The others are our field names.
                if key.contains(' ') {
                    secrets.hide(&mut key);
                }
                redact_strings(secrets, &mut value);
                fields.insert(key, value);
            }
        }
        _ => {}
    }
}

/// The JSON of the recipe in a report.
pub(crate) fn embedded_recipe(report: &str) -> Option<&str> {
    let (_, rest) = report.rsplit_once(&format!("```{RECIPE_LANGUAGE}"))?;
    rest.lines().nth(1)
}

impl Report<'_> {
    fn summary(&self) -> String {
        let Failure { finding, notes, .. } = self.failure;
        let message = format!("{}: {}", finding.id, finding.sentence);
        let paragraphs = [message].into_iter().chain(notes.iter().map(|it| format!("note: {it}")));
        let lines = Vec::from_iter(paragraphs.flat_map(|it| wrapped(&self.redact(&it), 100, 12)));
        block("text", &lines.join("\n"))
    }

    fn script(&self) -> Option<&Script> {
        self.failure.race.as_ref()?.script.as_ref()
    }

    fn redact_rows(&self, mut rows: Vec<Row>) -> Vec<Row> {
        for row in &mut rows {
            (row.text, row.response) = (self.redact(&row.text), self.redact(&row.response));
        }
        rows
    }

    fn context(&self) -> String {
        let formatter = Formatter::new(self.system, self.result);
        let drawing = formatter.cluster.as_ref().map(|it| it.drawing(COLUMNS)).unwrap_or_default();
        let parts = [
            (
                "These are the transactions",
                operations::legend(&formatter, self.failure, 4 * COLUMNS),
            ),
            ("The network was partitioned, with traffic blocked at `✗`", drawing),
        ];
        let mut text = String::new();
        for (lead, lines) in parts.iter().filter(|it| !it.1.is_empty()) {
            _ = write!(text, "{lead}:\n\n{}", block("text", &self.redact(&lines.join("\n"))));
        }
        text
    }

    fn trial_kind(&self) -> Option<&PairKind> {
        self.result.recipe.races.suspect().map(|suspect| &suspect.pair.kind)
    }

    fn expected(&self) -> String {
        if let Some(race) = self.failure.race.as_ref().filter(|_| self.failure.check.is_none()) {
            let shown = race.differences.iter().take(DIFFERENCES_MAX);
            let sides = shown.flat_map(|it| contrast::lines(it, COLUMNS - 12));
            let lines =
                Vec::from_iter(sides.map(|(label, it)| format!("{label:<12}{}", it.join(" "))));
            return format!(
                "The result should be the same as {}. The likely pattern is {}. To fix it, {}.\n\n{}",
                match self.trial_kind() {
                    Some(PairKind::Retry) => "without the failure",
                    Some(PairKind::Reload) => "without the reload",
                    Some(PairKind::StalePage(_)) => "when B loads the page after A has finished",
                    Some(PairKind::Days(_)) => "on any other day, with one instance",
                    _ => "when the requests run one after the other",
                },
                race.pattern.name,
                race.pattern.fix,
                if lines.is_empty() {
                    String::new()
                } else {
                    block("text", &self.redact(&lines.join("\n")))
                },
            );
        }
        let Some(check) = self.failure.check else {
            return match self.failure.is_about_deploy() {
                true => "The deploy should finish without failing or blocking requests.\n\n",
                false => "The programs should keep running, and work again once the faults have ended.\n\n",
            }
            .into();
        };
        self.expected_by(&self.system.checks[check])
    }

    fn expected_by(&self, Check { name, rule, source, is_query, .. }: &Check) -> String {
        let (kind, name) = (if *is_query { "query" } else { "command" }, span(name));
        let source = block(if *is_query { "sql" } else { "sh" }, &self.redact(source));
        match rule {
            Rule::Passes => {
                let result = if *is_query { "return no rows" } else { "succeed" };
                format!("The check {name} expects this {kind} to {result}:\n\n{source}")
            }
            Rule::Responds(route, limit) => format!(
                "The check {name} expects {} to respond within {}.\n\n",
                span(&route.to_string()),
                duration(*limit),
            ),
            Rule::Once { function, .. } if function.is_empty() => {
                format!("The check {name} expects no effect to happen twice.\n\n{source}")
            }
            Rule::Once { function, times } => format!(
                "The check {name} expects every acknowledged {} to take effect {} once. This {kind} \
                 lists the ones that took effect:\n\n{source}",
                span(function),
                match times {
                    Times::ExactlyOnce => "exactly",
                    Times::AtLeastOnce => "at least",
                    Times::AtMostOnce => "at most",
                },
            ),
            Rule::FollowedBy(expected) => format!(
                "The check {name} expects {} to get a {} for every new value from this {kind}:\n\n{source}",
                span(&self.system.programs[expected.server].name),
                span(&self.redact(&expected.call)),
            ),
            Rule::Model(model) => {
                let levels = Vec::from_iter(model.consistency.iter().map(|it| span(it))).join(", ");
                let levels = if levels.is_empty() { levels } else { format!(" ({levels})") };
                format!(
                    "The check {name} expects clients to get only responses that a correct {} could \
                     have given{levels}.\n\n",
                    span(model.object.name),
                )
            }
        }
    }

    fn more_events(&self, already_shown: usize) -> String {
        if self.rows.is_empty() {
            return String::new();
        }

        let diagram = diagram::mermaid(self.system, &self.result.record, &self.rows);
        let more = if self.rows.len() > already_shown { events(&self.rows) } else { String::new() };
        more + &block("mermaid", &diagram)
    }

    fn losses(&self) -> String {
        let formatter = Formatter::new(self.system, self.result);
        let lines = PowerCuts::new(&formatter, self.failure).lines(LOSS_LINES, COLUMNS);
        if lines.is_empty() {
            return String::new();
        }

        format!(
            "A simulated power cut discards changes that have not been synced to the disk.\n\n{}",
            block("text", &self.redact(&lines.join("\n"))),
        )
    }

    fn code(&self) -> String {
        let formatter = Formatter::new(self.system, self.result);
        let lines = Code::new(&formatter, self.failure).lines(CODE_LINES, COLUMNS);
        if lines.is_empty() {
            String::new()
        } else {
            block("text", &self.redact(&lines.join("\n")))
        }
    }

    fn configuration(&self) -> String {
        let config = config::redacted(&self.config, &self.result.record.secrets);
        format!(
            "A server's name in braces stands for its address.\n\n{}",
            block("toml", &self.without_paths(config)),
        )
    }

    fn steps(&self) -> String {
        if let Some(script) = self.script() {
            return format!(
                "Start the application with test data, save the script below, and run {}. It \
                 sends the two requests at once, and says how often that shows the race.\n\n",
                span(&script.usage)
            );
        }

        let mut text = "Start the servers and clients in the test configuration below. ".to_owned();
        if self.failure.race.is_some() {
            text += match self.trial_kind() {
                Some(PairKind::Retry) => {
                    "Then cause the fault in the timeline once, and retry the request if it gets an error."
                }
                Some(PairKind::Reload | PairKind::StalePage(_)) => {
                    "Then send the requests in the order of the timeline. They don't have to overlap."
                }
                Some(PairKind::Burst) => {
                    "Then send that many requests at once, from different users."
                }
                Some(PairKind::Days(_)) => {
                    "Then set the clock to the day before that date, and let the job run twice."
                }
                _ => {
                    "Then make A and B run in the order of the timeline, for example with a breakpoint or a short sleep."
                }
            };
        } else if self.result.fired.is_empty() {
            text += "No network fault or crash is needed.";
        } else {
            text += "Then cause these events at the points shown in the timeline:\n\n";
            let is_step = |it: &&Row| matches!(it.kind, RowKind::Fault | RowKind::Deploy);
            for row in self.rows.iter().filter(is_step) {
                _ = writeln!(text, "1. {}", span(&row.words(&[], 2 * COLUMNS)));
            }
            text +=
                "\nA TCP proxy can delay or drop traffic, and `kill` can stop or pause a process.";
        }
        if self.result.recipe.stalls {
            text +=
                " The test also paused threads briefly at random, which makes races more likely.";
        }
        text + "\n\n"
    }

    fn replay(&self, recipe: &Recipe) -> String {
        let file = recipe.file.file_name().unwrap_or_default();
        let json = portable_recipe(recipe, &self.result.record.secrets);
        format!(
            "To replay the run with splitbrain, save this report next to {} and the test's \
             programs, and run `splitbrain replay {FILE}` there.\n\n{}",
            span(&file.to_string_lossy()),
            details("Replay data", &block(RECIPE_LANGUAGE, &json.to_string())),
        )
    }

    /// Removes secrets, and paths that would reveal the user's name.
    fn redact(&self, text: &str) -> String {
        let mut text = text.to_owned();
        self.result.record.secrets.hide(&mut text);
        self.without_paths(text)
    }

    fn without_paths(&self, mut text: String) -> String {
        let home = std::env::home_dir().unwrap_or_default();
        for (path, short) in [(&self.system.directory, "./"), (&home, "~/")] {
            // A short path such as /app could just as well be part of a URL.
            if path.parent().and_then(Path::parent).is_some() {
                text = text.replace(&format!("{}/", path.display()), short);
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{WALLET, execute, recipe, wallet};
    use splitbrain_stack_model::config::parse;
    use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};
    use splitbrain_stack_run::backend::scripted::{Input, Script};

    use super::*;

    #[test]
    fn the_steps_to_reproduce_include_the_deploy() {
        let system = &parse(&format!("{WALLET}deploy.v2.migrate = 'x'")).unwrap();
        let mut wallet = wallet(true);
        let script: Script = Box::new(move |io, name, input| match (name, input) {
            ("migrate-v2", Input::Start) => io.exit(3),
            (_, input) => wallet(io, name, input),
        });
        let deploy = Fault::new(FaultKind::Deploy, Trigger::AtMs(300), FaultTarget::Deploy);
        let result = &execute(system, script, &recipe(vec![deploy])).ok().unwrap();
        let failure = result.failure.as_ref().unwrap();
        let rows = key_events(&Formatter::new(system, result), failure, ROWS);
        let migration = rows.iter().find(|it| it.kind == RowKind::Deploy).unwrap().text.clone();
        let config = String::new();
        let steps = Report { system, result, failure, rows, config }.steps();
        assert!(steps.contains(&format!("1. `{migration}`")), "{steps}");
    }
}
