//! An ordinary program, or a set of servers, as the simulator's program under test.

use std::ffi::OsString;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use splitbrain_core::workload::Workload;
use splitbrain_core::{Fault, FaultKind, Injection, NodeId, Target};
use splitbrain_maelstrom::router::{Router, Witness, find_program};
use splitbrain_sim::{Clients, Cluster, Judging, Processes, Recipe, RecipeError, Subject};

use crate::cluster::{self, Machines, Notes};
use crate::machine::Machine;
use crate::saved_by::SavedBy;
use crate::wire::Setup;

/// Programs that run on simulated machines.
pub struct Simulated<W: Workload> {
    /// The command of each node, unless `processes` has machines.
    command: Vec<OsString>,
    name: String,
    processes: Processes,
    judging: Judging<W>,
    witness: Arc<Witness>,
    notes: Arc<Mutex<Notes>>,
    difference: OnceLock<String>,
}

impl<W: Workload> Simulated<W> {
    /// Each node runs this program, unless `processes` says what runs on which machine.
    ///
    /// # Errors
    /// When a program does not exist, or with [`Unavailable`](crate::Unavailable).
    pub fn new(
        program: &Path,
        args: &[OsString],
        judging: Judging<W>,
        mut processes: Processes,
    ) -> anyhow::Result<Self> {
        processes.simulated = true;
        let mut command = Vec::new();
        if processes.machines.is_empty() {
            command.push(find_program(program)?.into());
            command.extend_from_slice(args);
        }
        for first in processes.machines.iter().filter_map(|it| it.command.first()) {
            find_program(Path::new(first))?;
        }
        Machine::try_one()?;
        let (witness, notes, difference) = Default::default();
        let name = program.display().to_string();
        Ok(Self { command, name, processes, judging, witness, notes, difference })
    }

    /// Collects the notes where the caller can read them after giving up the subject.
    pub fn with_notes(self, notes: Arc<Mutex<Notes>>) -> Self {
        Self { notes, ..self }
    }

    /// What has been observed about the programs in all runs so far.
    pub fn witness(&self) -> &Witness {
        &self.witness
    }

    /// The warnings of all runs so far.
    pub fn warnings(&self) -> Vec<String> {
        let notes = self.notes.lock().unwrap_or_else(PoisonError::into_inner);
        notes.warnings.iter().chain(notes.gaps.values()).cloned().collect()
    }

    /// Where two runs of one recipe have differed, if any have.
    pub fn difference(&self) -> Option<&str> {
        self.difference.get().map(String::as_str)
    }

    fn setup(&self, processes: &Processes, node: NodeId, count: u16) -> Setup {
        let installed = processes.machines.get(node.index());
        let command = installed.map(|it| it.command.iter().map(OsString::from).collect());
        Setup {
            names: NodeId::all(count).map(|node| processes.name(node, count)).collect(),
            me: node.0,
            command: command.unwrap_or_else(|| self.command.clone()),
            files: installed.and_then(|it| it.files.clone()),
            is_server: installed.is_some(),
            stalls: processes.stalls,
            ..Setup::default()
        }
    }
}

impl<W: Workload> Subject for Simulated<W> {
    fn name(&self) -> &str {
        &self.name
    }

    fn workload(&self) -> &'static str {
        W::NAME
    }

    fn cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        if recipe.faults.iter().any(|injection| injection.fault.kind() == FaultKind::Lie) {
            let why = "only Rust nodes support the 'lie' fault: remove it from the list of faults";
            return Err(RecipeError::Config(why.into()));
        }
        let adapted = recipe.processes.is_none().then(|| self.adapt(recipe.clone()));
        let recipe = adapted.as_ref().unwrap_or(recipe);
        let (processes, count) = (recipe.processes.as_deref(), recipe.config.nodes);
        let processes = processes.unwrap_or(&self.processes);
        let clients = Clients::new(recipe, self.judging, &[])?.learning();
        let router = Router::new(recipe, clients, cluster::TIMERS, Arc::clone(&self.witness));
        let nodes = NodeId::all(count).map(|node| {
            let takes_requests =
                processes.machines.get(node.index()).is_none_or(|it| it.takes_requests);
            (self.setup(processes, node, count), takes_requests)
        });
        Ok(Box::new(Machines::new(router, nodes, Arc::clone(&self.notes))))
    }

    fn adapt(&self, mut recipe: Recipe) -> Recipe {
        let mut processes = self.processes.clone();
        processes.stalls = !recipe.seed.is_multiple_of(2);
        processes.saved_by = SavedBy::this_program().0;
        // Client machines represent users, so they never crash or pause.
        let machines = (0..).map(NodeId).zip(&processes.machines);
        let users: Vec<NodeId> = machines.filter(|it| it.1.takes_requests).map(|it| it.0).collect();
        if !users.is_empty() && users.len() < processes.machines.len() {
            for planned in recipe.operations.iter_mut().chain(&mut recipe.health_check) {
                planned.node = users[usize::from(planned.client) % users.len()];
            }
            recipe.faults.retain(|Injection { fault, .. }| match fault {
                Fault::Crash { target, .. } | Fault::Pause { target } => {
                    !matches!(target, Target::Node(node) if users.contains(node))
                }
                _ => true,
            });
        }
        recipe.arguments = self.command.iter().skip(1).map(|it| it.display().to_string()).collect();
        recipe.learning = true;
        recipe.processes = Some(Box::new(processes));
        recipe
    }

    fn note_difference(&self, difference: &str) -> bool {
        self.difference.get_or_init(|| difference.into());
        true
    }

    fn is_slow_to_fail(&self, id: &str) -> bool {
        [cluster::SPIN, cluster::CALL].contains(&id)
    }
}
