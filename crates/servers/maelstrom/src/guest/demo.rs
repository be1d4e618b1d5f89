//! Demo mode, in which a person can follow a served node and interfere with it.
//!
//! The node's timers run slowly, and the guest handles three extra requests itself: `shapes`,
//! `disconnect` and `reconnect`. The node needs no changes, so this also works for a learner's.

use serde_json::{Value, json};
use splitbrain_core::{EventId, NodeId, Printed, Shape, StateLog, Trace};

/// The environment variable that enables demo mode. Timers take this many times longer.
pub const SLOWDOWN: &str = "SPLITBRAIN_SLOWDOWN";

pub(super) struct Demo {
    pub(super) slowdown: u32,
    /// While this is false, messages from other nodes and to them are dropped.
    pub(super) is_connected: bool,
}

impl Demo {
    pub(super) fn from_environment() -> Option<Self> {
        let slowdown = std::env::var(SLOWDOWN).ok()?.parse().ok()?;
        Some(Self { slowdown, is_connected: true })
    }

    /// Returns the response to a request, or `None` if the request is meant for the node.
    pub(super) fn respond(&mut self, kind: &str, state: &dyn Fn() -> Printed) -> Option<Value> {
        let mut response = json!({"type": format!("{kind}_ok")});
        match kind {
            "disconnect" => self.is_connected = false,
            "reconnect" => self.is_connected = true,
            "shapes" => {
                response["shapes"] = json!(shapes(state()));
                response["connected"] = self.is_connected.into();
            }
            _ => return None,
        }
        Some(response)
    }
}

/// Shapes can only be read from a trace, so this records a trace of one state.
fn shapes(state: Printed) -> Vec<Shape> {
    let (mut log, mut trace) = (StateLog::default(), Trace::default());
    log.observe(NodeId(0), Some(EventId(0)), state);
    log.write_to(&mut trace);
    trace.shape_changes().filter_map(|(.., shape)| shape).collect()
}
