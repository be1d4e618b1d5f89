//! A check's result, and the finding IDs.

use splitbrain_core::Finding;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::{CallId, CheckId, HostId, OperationId};
use splitbrain_stack_model::recipe::fault::FindingKind;

use super::race::{self, Harm, Race, is_about_data};
use crate::record::{Call, Record, values};

pub const CHECK: &str = "CHECK-FAILED";
pub(super) const DUPLICATE: &str = "ONCE-DUPLICATE";
pub const LOST: &str = "ONCE-LOST";
pub(super) const REFUSED: &str = "ONCE-REFUSED";
pub(super) const DEPLOY_BLOCKED: &str = "DEPLOY-BLOCKED";
pub(super) const DEPLOY_ERRORS: &str = "DEPLOY-ERRORS";
pub const DEPLOY_FAILED: &str = "DEPLOY-FAILED";
pub const EXIT: &str = "PROTO-EXIT";
pub const NO_PROGRESS: &str = "LIVE-NO-PROGRESS";

/// A finding, and what in the record it is about.
#[derive(Clone)]
pub struct Failure {
    pub finding: Finding,
    pub check: Option<CheckId>,
    pub host: Option<HostId>,
    pub operations: Vec<OperationId>,
    /// The operations that the message calls by a name such as `T7`.
    pub transactions: Vec<(OperationId, String)>,
    pub calls: Vec<CallId>,
    /// How many operations are affected, such as `7 of 7 lost`.
    pub count: Option<String>,
    /// Further facts that point to the cause.
    pub notes: Vec<String>,
    /// What its check printed. It is not redacted.
    pub output: String,
    pub unrecovered: Option<Unrecovered>,
    /// Whether a check failed after something did not recover.
    pub follows_outage: bool,
    pub race: Option<Box<Race>>,
}

/// The calls and operations that did not recover.
#[derive(Clone)]
pub struct Unrecovered {
    /// Their names. The finding describes the first.
    pub names: Vec<String>,
    /// Whether the first fails outright, which is a bug even if no fault caused it.
    pub is_error: bool,
    /// When the last fault ended, counted from the start of the clients.
    pub healed_ms: u64,
}

impl Failure {
    pub fn new(id: &'static str, sentence: String) -> Self {
        Self::of(Finding::new(id, sentence), Vec::new())
    }

    pub(super) const fn of(finding: Finding, operations: Vec<OperationId>) -> Self {
        Self {
            finding,
            check: None,
            host: None,
            operations,
            transactions: Vec::new(),
            calls: Vec::new(),
            count: None,
            notes: Vec::new(),
            output: String::new(),
            unrecovered: None,
            follows_outage: false,
            race: None,
        }
    }

    pub fn at(self, host: HostId) -> Self {
        Self { host: Some(host), ..self }
    }

    pub fn transaction_name(&self, operation: OperationId) -> Option<&str> {
        self.transactions.iter().find(|it| it.0 == operation).map(|it| &*it.1)
    }

    /// The calls that share a rare value, such as an ID, with the message, and their requests.
    pub fn mentioned(&self, system: &System, record: &Record) -> Vec<CallId> {
        const ROOTS_MAX: usize = 5;
        let mut all = Vec::new();
        // The count that a verdict appends contains no IDs.
        let count = self.count.as_ref().map(|it| format!(" ({it})")).unwrap_or_default();
        let sentence = self.finding.sentence.strip_suffix(&count).unwrap_or(&self.finding.sentence);
        for word in values(sentence).filter(|it| system.target(it).is_none()).take(20) {
            let has_it = |at: &CallId| {
                let Call { sent, text, .. } = &record.calls[*at];
                *sent >= record.begin
                    && values(text).any(|it| it == word)
                    && system.role(record.calls[record.root(*at)].from) != Role::Check
            };
            let calls = Vec::from_iter(record.calls.keys().filter(has_it));
            let roots = set_of(calls.iter().map(|it| record.root(*it)));
            if roots.len() <= ROOTS_MAX {
                all.extend(calls.into_iter().chain(roots));
            }
        }
        all
    }

    /// Whether the failed check names the table or key that a call uses.
    pub fn checks_target_of(&self, system: &System, call: &Call) -> bool {
        let source = self.check.map_or("", |it| &system.checks[it].source);
        let mut words = source.split(|it: char| !it.is_alphanumeric() && !"_:".contains(it));
        words.any(|it| !it.is_empty() && it.eq_ignore_ascii_case(call.resource.name()))
    }

    pub fn kind(&self, system: &System) -> FindingKind {
        FindingKind {
            id: self.id().into(),
            check: self.check.map(|it| system.checks[it].name.clone()),
        }
    }

    /// Whether it comes from one of the built-in checks on a deploy.
    pub fn is_about_deploy(&self) -> bool {
        [DEPLOY_BLOCKED, DEPLOY_ERRORS, DEPLOY_FAILED].contains(&self.id())
    }

    /// If it is a race, the name of request A.
    pub fn race_at(&self) -> Option<&str> {
        Some(&self.race.as_ref()?.at)
    }

    pub fn harm(&self) -> Option<Harm> {
        Some(self.race.as_ref()?.harm)
    }

    pub fn is_race_in_data(&self) -> bool {
        is_about_data(self.id())
    }

    pub fn fails_test(&self, system: &System) -> bool {
        race::fails_test(system, self.id(), self.harm())
    }

    pub fn id(&self) -> &str {
        &self.finding.id
    }
}

#[expect(clippy::large_enum_variant, reason = "a run has one for each check")]
pub enum CheckResult {
    Passed,
    Failed(Failure),
    Undecided(String),
}

impl CheckResult {
    /// Starts a failure's message with the name of its check.
    pub fn named(mut self, name: &str) -> Self {
        if let Self::Failed(Failure { finding, .. }) = &mut self {
            finding.sentence = format!("{name}: {}", finding.sentence);
        }
        self
    }
}

/// Explains why a check found no successful operation to examine.
pub(super) fn nothing(record: &Record, is_wanted: &dyn Fn(&str) -> bool) -> CheckResult {
    let functions = Vec::from_iter(set_of(record.operations.iter().map(|it| &*it.invocation.f)));
    CheckResult::Undecided(match functions.iter().find(|it| is_wanted(it)) {
        Some(function) => format!("no {function} operation succeeded"),
        None if functions.is_empty() => {
            "no client printed an operation; make sure that clients flush their output. To check their HTTP requests instead, name a route and its ID field, as in exactly-once = \"POST /orders\", id = \"order_id\"".into()
        }
        None => format!(
            "no client printed the operation that this check needs; the \"f\" values were: {}",
            functions.join(", ")
        ),
    })
}
