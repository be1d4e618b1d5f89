//! Records how the handlers of a failed run have changed the states of the nodes.
//!
//! IDEA        The run happens once more, and each node is printed after each of its handlers. So
//!             runs that pass never pay for this.
//! CAVEATS     Only short runs are repeated, and only those of typed nodes. If the states are
//!             large, the changes end early, except for those of restarts.

use splitbrain_core::{EventKind, NodeId, Printed, StateLog, Trace, story};

use super::{World, with_cluster};
use crate::Recipe;
use crate::run::cluster::{Act, Clocks, Cluster, Failure, Input};
use crate::run::recorder::Detail;
use crate::run::recorder::{Cause, NO_EVENT, event_id};
use crate::run::subject::Subject;

/// Traces with more events get no changes.
const EVENTS_MAX: usize = 100_000;
/// The number of bytes that may be printed after ordinary handlers.
const BYTES_MAX: usize = 16 << 20;

/// The changes so far.
pub(super) struct States {
    log: StateLog,
    bytes: usize,
    /// The last start of each node. A start counts when the node has handled its setup request.
    starts: Vec<Cause>,
    /// Whether the nodes are printed, or only their shapes recorded.
    has_fields: bool,
    /// Whether all nodes are looked at now and then, and not after their handlers.
    pub(super) is_sampled: bool,
}

impl States {
    pub(super) fn new(nodes: u16, has_fields: bool) -> Box<Self> {
        let starts = vec![NO_EVENT; usize::from(nodes)];
        Box::new(Self { log: StateLog::default(), bytes: 0, starts, has_fields, is_sampled: false })
    }

    pub(super) fn write_to(self, trace: &mut Trace) {
        self.log.write_to(trace);
    }
}

impl World<'_> {
    /// Runs the handler of this event, and records its lines of code, even if it panics.
    #[cold]
    pub(super) fn handle_and_cite(
        &mut self,
        node: NodeId,
        input: Input,
        event: Cause,
        clocks: Clocks,
        acts: &mut Vec<Act>,
    ) -> Result<(), Failure> {
        let mut handler = || self.cluster.handle(node, input, clocks, acts);
        let Some(states) = self.states.as_mut().filter(|it| it.has_fields && !it.is_sampled) else {
            return handler();
        };
        let (outcome, heard) = story::listening(handler);
        let event = if matches!(input, Input::Setup) { states.starts[node.index()] } else { event };
        if let Some(event) = event_id(event) {
            states.log.cite(event, heard);
        }
        outcome
    }

    /// Records the state of a node after the handler of this event.
    #[cold]
    pub(super) fn observe_state(&mut self, node: NodeId, input: Input, event: Cause) {
        let Some(states) = self.states.as_mut().filter(|states| !states.is_sampled) else { return };
        let event = match input {
            Input::Start if self.cluster.has_setup() => return states.starts[node.index()] = event,
            Input::Start => event,
            Input::Setup => states.starts[node.index()],
            _ if states.bytes > BYTES_MAX => {
                return event_id(event).into_iter().for_each(|event| states.log.end(event));
            }
            _ => event,
        };
        self.record_state(node, event);
    }

    /// Records the states of all nodes, with an event of its own.
    pub(super) fn sample_states(&mut self) {
        let kind = EventKind::Note { text: self.recorder.text("a look at all nodes") };
        let event = self.recorder.push(self.now, 0, NO_EVENT, kind);
        if let Some(states) = self.states.as_mut().filter(|states| states.bytes > BYTES_MAX) {
            return event_id(event).into_iter().for_each(|event| states.log.end(event));
        }
        NodeId::all(self.recipe.config.nodes).for_each(|node| self.record_state(node, event));
    }

    fn record_state(&mut self, node: NodeId, event: Cause) {
        let Some(states) = &mut self.states else { return };
        let state = match states.has_fields {
            true => self.cluster.state(node),
            false => self.cluster.shapes(node, Printed::default()),
        };
        if let Some(state) = state {
            states.bytes += state.bytes();
            states.log.observe(node, event_id(event), state);
        }
    }

    /// Records the state that a node is about to lose, if its last changes were left out.
    pub(super) fn observe_last_state(&mut self, node: NodeId) {
        if let Some(states) = self.states.as_mut().filter(|states| states.bytes > BYTES_MAX)
            && let Some(state) = self.cluster.state(node)
        {
            states.log.observe(node, None, state);
        }
    }
}

/// Adds the changes of the nodes' states to the trace of this recipe. [`run`](crate::run) does this
/// by itself if the run fails.
pub fn add_state_changes(subject: &dyn Subject, recipe: &Recipe, trace: &mut Trace) {
    if trace.events.len() > EVENTS_MAX {
        return;
    }
    _ = with_cluster(subject, recipe, |mut cluster| {
        if !can_print(&*cluster) {
            return;
        }
        cluster.trust_handlers();
        let mut world = World::new(recipe, cluster, Detail::Events);
        world.states = Some(States::new(recipe.config.nodes, true));
        world.run_to_end();
        // A node that is not deterministic has had another run.
        if let Some(states) = world.states.filter(|_| world.recorder.digest() == trace.digest) {
            states.write_to(trace);
        }
    });
}

/// Whether the states of these nodes can be observed.
pub(super) fn can_print(cluster: &dyn Cluster) -> bool {
    cluster.can_answer_now() || cluster.is_opaque()
}
