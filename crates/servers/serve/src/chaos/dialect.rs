//! A dialect: the bytes of a workload's requests and answers.
//!
//! READ NEXT   dialect/json.rs → redis.rs → reply.rs → slots.rs

pub(super) mod json;
pub(super) mod redis;
pub(super) mod reply;
pub(super) mod slots;

use splitbrain_core::{Api, Outcome};

/// The length and the meaning of the first answer in some bytes; `None` if it is not complete. An
/// error says why the bytes are no answer.
pub(super) type Parsed<T> = Result<Option<(usize, T)>, String>;

/// The same for the answer to a request of a workload.
pub(super) type Answer<W> = Parsed<Outcome<<W as Api>::Response>>;

/// How requests are written, and answers read. The number identifies the request.
pub(super) struct Dialect<W: Api> {
    pub(super) write: fn(&W::Request, u64, &mut Vec<u8>),
    pub(super) read: fn(&[u8], &W::Request, u64) -> Answer<W>,
}
