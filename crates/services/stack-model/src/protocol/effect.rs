//! What a call did to its server's data.
//!
//! Each decoder reads this from the response. The record then corrects it when a transaction ends.

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DataEffect {
    /// It did not ask for a change.
    Read,
    /// The server says that it made the change.
    Changed,
    /// It asked for a change, but was rejected or matched nothing.
    Unchanged,
    /// Its transaction has undone the change.
    RolledBack,
    /// The traffic does not say, as with a script or a lost response. This is never evidence,
    /// either that something changed or that nothing did.
    Unknown,
}
