//! The `main` function for exercises that limit message sizes.

use std::process::ExitCode;

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain_checkers::Judge;
use splitbrain_core::{Node, Request, Response};
use splitbrain_explore::Shareable;

use crate::course::exercise::exercise_of;
use crate::course::watchdog;
use crate::test::{Test, plain};

/// Like [`exercise`](crate::exercise()), but encodes the node's messages to count their bytes. See
/// [`Test::encoded`].
pub fn exercise<N>() -> ExitCode
where
    N: Shareable + Node<Api: Judge, Message: Serialize + DeserializeOwned>,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    exercise_of(Test::<N>::new().encoded(), |name| {
        Box::new(plain::<N>(name).encoded().with_pulse(watchdog::pulse))
    })
}
