//! The values of options whose types only the whole program has. A smaller program takes them as
//! texts, and the whole program checks them when it takes over.

#[cfg(not(feature = "whole"))]
pub(crate) use texts::*;
#[cfg(feature = "whole")]
pub(crate) use typed::*;

#[cfg(feature = "whole")]
mod typed {
    pub(crate) use splitbrain_core::Injection;
    pub(crate) use splitbrain_histories::format::Mapped;
    use splitbrain_histories::object::ASSUMPTIONS;
    pub(crate) use splitbrain_maelstrom::host::Victims;
    pub(crate) use splitbrain_maelstrom::{Concurrency, Distribution};
    pub(crate) use splitbrain_serve::chaos::{Action, Order, Trouble, read_fault};
    pub(crate) use splitbrain_serve::{Address, Role, peer};
    use splitbrain_term::nearest;

    pub(crate) type Peer = (splitbrain_core::NodeId, Address);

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
    pub(crate) use {String as Injection, String as Order, text as read_fault};
    pub(crate) use {String as Role, String as Trouble, text as assumption, text as peer};

    pub(crate) fn text(text: &str) -> Result<String, std::convert::Infallible> {
        text.parse()
    }
}
