//! A step from one state to the next, in numbers.

/// The inputs of a seat: the number of a message, or one of these codes.
pub(crate) mod input {
    /// A timer: this bit and the timer's number.
    pub(crate) const TIMER: u32 = 1 << 31;
    /// The node, which is down, starts.
    pub(crate) const START: u32 = u32::MAX - 1;
    /// The node crashes between handlers.
    pub(crate) const CRASH: u32 = u32::MAX - 2;
    /// The node's clock ticks.
    pub(crate) const TICK: u32 = u32::MAX - 3;
}

/// The parts of a state that a step can change or depend on besides a seat, as bits.
pub(crate) mod parts {
    /// The record of the clients' operations.
    pub(crate) const RECORD: u8 = 1;
    /// The remaining budgets, and the current partition.
    pub(crate) const BUDGETS: u8 = 2;
    /// The clocks.
    pub(crate) const CLOCKS: u8 = 4;
    /// The network as a whole.
    pub(crate) const NETWORK: u8 = 8;
    /// Not a part of the state, but a flag: the number of equal messages under way is limited.
    pub(crate) const ALIKE: u8 = 16;
}

/// No node. As `Step::node`: the step changes no seat. As `Step::sender`: it consumes no message.
pub(crate) const NOBODY: u16 = u16::MAX;

/// The kind of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum StepKind {
    /// A message arrives at a node.
    Deliver,
    /// A message arrives at a node, and will arrive again.
    Duplicate,
    /// An answer arrives at its client.
    Answer,
    /// A message is lost.
    Lose,
    /// A client sends a request, which arrives at once.
    Ask,
    /// A client gives up waiting.
    GiveUp,
    /// A timer expires.
    Expire,
    /// A clock ticks.
    Tick,
    /// A node crashes between handlers.
    Crash,
    /// A node starts.
    Start,
    /// A partition begins; the input says which.
    Partition,
    /// The partition ends.
    Heal,
}

/// One step: its kind, its node or client, its input, and its outcome.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Step {
    pub(crate) kind: StepKind,
    /// The node, or the client, counted from 0.
    pub(crate) actor: u16,
    /// The number of the message or of the timer.
    pub(crate) input: u32,
    /// The index of the outcome among the seat's possible outcomes.
    pub(crate) outcome: u32,
    /// The number of the error; 0 for none.
    pub(crate) error: u32,
    /// Whether the outcome contains no fault: the node neither crashes nor lies.
    pub(crate) is_free: bool,
    /// The node whose seat may change, or [`NOBODY`].
    pub(crate) node: u16,
    /// The sender of the message that the step consumes, or [`NOBODY`].
    pub(crate) sender: u16,
    /// The other [`parts`] of the state that the step changes or depends on.
    pub(crate) parts: u8,
}

impl Step {
    /// A step that changes no seat and consumes no message.
    pub(crate) const fn new(kind: StepKind, actor: u16, input: u32) -> Self {
        Self {
            kind,
            actor,
            input,
            outcome: 0,
            error: 0,
            is_free: true,
            node: NOBODY,
            sender: NOBODY,
            parts: 0,
        }
    }

    /// The input that the step gives to the node in its seat, as an [`input`] code. `None` if the
    /// node does not notice the step.
    pub(crate) const fn node_input(&self) -> Option<u32> {
        match self.kind {
            StepKind::Deliver | StepKind::Duplicate | StepKind::Ask => Some(self.input),
            StepKind::Expire => Some(input::TIMER | self.input),
            StepKind::Crash => Some(input::CRASH),
            StepKind::Start => Some(input::START),
            StepKind::Answer
            | StepKind::Lose
            | StepKind::GiveUp
            | StepKind::Tick
            | StepKind::Partition
            | StepKind::Heal => None,
        }
    }
}
