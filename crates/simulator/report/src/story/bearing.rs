//! How an event bears on an error. This alone decides which events a screen has room for.

/// The bearing of an event, the weakest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Bearing {
    /// It has happened in the same run.
    Remote,
    /// It has led to an answer, or is a fault.
    Background,
    /// It is unusual. These three are shown only if there are too few others.
    Hint,
    /// The reader needs it to understand the others: an answer, a role.
    Context,
    /// It has kept data from where it was needed: a loss, a crash, a node that ignores it.
    Obstacle,
    /// The data of the error has come through it.
    Flow,
    /// With it, the error is certain.
    Error,
    /// It is a mistake in most protocols.
    Suspect,
}
