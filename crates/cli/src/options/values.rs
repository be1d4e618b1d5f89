//! The values of options whose types only the whole program has. A smaller program takes them as
//! texts, and the whole program checks them when it takes over.

#[cfg(not(feature = "whole"))]
pub(crate) use texts::*;
#[cfg(feature = "whole")]
pub(crate) use typed::*;

#[cfg(feature = "whole")]
mod typed {
    use splitbrain_core::FaultKind;
    pub(crate) use splitbrain_histories::format::Mapped;
    use splitbrain_histories::object::ASSUMPTIONS;
    pub(crate) use splitbrain_maelstrom::host::Victims;
    pub(crate) use splitbrain_maelstrom::{Concurrency, Distribution};
    pub(crate) use splitbrain_serve::chaos::{Action, Order};
    pub(crate) use splitbrain_serve::{Address, Role, peer};
    use splitbrain_term::nearest;

    pub(crate) type Peer = (splitbrain_core::NodeId, Address);

    /// An item in the `--faults` of `test`. `None` stands for `none`.
    pub(crate) type ProcessFault = Option<FaultKind>;

    pub(crate) fn process_fault(name: &str) -> Result<ProcessFault, String> {
        splitbrain_maelstrom::host::FAULT_KINDS.parse_or_none(name)
    }

    pub(crate) fn assumption(name: &str) -> Result<String, String> {
        match nearest(name, ASSUMPTIONS) {
            Some(known) if known == name => Ok(name.into()),
            Some(near) => Err(format!("did you mean {near:?}?")),
            None => Err(format!("expected one of {}", ASSUMPTIONS.join(", "))),
        }
    }
}

#[cfg(not(feature = "whole"))]
mod texts {
    pub(crate) use {String as Concurrency, String as Distribution, String as Peer};
    pub(crate) use {String as Action, String as Address, String as Mapped, String as Victims};
    pub(crate) use {String as Order, String as ProcessFault, text as process_fault};
    pub(crate) use {String as Role, text as assumption, text as peer};

    pub(crate) fn text(text: &str) -> Result<String, std::convert::Infallible> {
        text.parse()
    }
}
