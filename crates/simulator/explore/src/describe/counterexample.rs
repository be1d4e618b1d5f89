//! A counterexample: an error, and the run that leads to it.

use splitbrain_core::{Finding, Injection, Trace};

use super::recorder::{RecordedRun, Recorder};
use super::step_text::{first_state, is_step};
use crate::state::{Cluster, Layout, Run};

/// A run that leads to a violation. A breadth-first search always finds a shortest one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Counterexample {
    /// The violation.
    pub finding: Finding,
    /// A description of each step, in the form that [`replay`](crate::replay) reads.
    pub steps: Vec<String>,
    /// The events of the run.
    pub trace: Trace,
    /// The crashes and partitions of the run.
    pub faults: Vec<Injection>,
    /// The contents of the history file, if the model can write one.
    pub history: Option<String>,
    /// For a liveness violation, the number of steps before the infinite cycle. A marker line in
    /// `steps` shows the same position. If no step follows it, the run can stay in its last state
    /// forever.
    pub cycle: Option<usize>,
}

impl Counterexample {
    /// Describes a run that ends in an error. `first` are all states in which a run may begin.
    pub(crate) fn new(
        cluster: &mut dyn Cluster,
        layout: &Layout,
        first: &[Vec<u32>],
        run: &Run,
    ) -> Self {
        let cycle = run.cycle();
        let recorder = Recorder::record(cluster, layout, &run.first, &run.steps, cycle);
        let finding = recorder.finding(run.violation);
        let RecordedRun { mut steps, trace, faults, history, .. } = recorder.finish();
        let begin = first.iter().position(|state| *state == run.first);
        if let Some(at) = begin.filter(|_| first.len() > 1) {
            steps.insert(0, first_state(at));
        }
        Self { finding, steps, trace, faults, history, cycle }
    }

    /// Returns the number of steps, including one iteration of any cycle.
    pub fn length(&self) -> usize {
        self.steps.iter().filter(|line| is_step(line)).count()
    }

    /// Returns the source of a Rust regression test that replays these steps. The test expects a
    /// `model` function that builds the model.
    pub fn as_test(&self, name: &str) -> String {
        let plain = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' };
        let function: String = name.chars().map(plain).collect();
        let steps: String = self.steps.iter().map(|step| format!("        {step:?},\n")).collect();
        format!(
            "/// {}: {}\n#[test]\nfn explored_{function}() {{\n    let steps = [\n{steps}    ];\n    \
             let replayed = splitbrain_explore::replay(model(), &steps);\n    \
             let replayed = replayed.expect(\"the model is sound\");\n    \
             assert!(!matches!(replayed, splitbrain_explore::Replay::Fails(_)), \
             \"{{replayed:#?}}\");\n}}\n",
            self.finding.id, self.finding.sentence
        )
    }
}
