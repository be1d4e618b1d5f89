//! The answers that a shard has given, so that it executes no call twice [thesis §6.3].
//!
//! RULES       They are part of the replicated state: a new leader and a snapshot have them, too.
//!             An answer is forgotten only when its caller waits for it no more.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

use super::call::{Answer, Call, CallId};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Sessions(BTreeMap<NodeId, Session>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
struct Session {
    /// The boot and the number of the oldest call that may still be open.
    oldest: (u32, u64),
    answers: BTreeMap<(u32, u64), Answer>,
}

pub enum Seen {
    Never,
    Answered(Answer),
    /// Nobody waits for the call, and nobody knows whether it was executed.
    Forgotten,
}

impl Sessions {
    /// What is known of a committed call. Also forgets the answers that its caller needs no more.
    pub fn look_up(&mut self, call: &Call) -> Seen {
        //|forget // TODO store-forget: raise `oldest`, and drop what is below it.
        //|retries // TODO store-retries: find the answer by the caller, its boot and the number.
        //|retries Seen::Never
        //<retries
        let CallId { caller, boot, number } = call.id;
        let session = self.0.entry(caller).or_default();
        //<forget
        session.oldest = session.oldest.max((boot, call.oldest));
        session.answers = session.answers.split_off(&session.oldest);
        //>
        match session.answers.get(&(boot, number)) {
            Some(answer) => Seen::Answered(answer.clone()),
            None if (boot, number) < session.oldest => Seen::Forgotten, //<forget
            None => Seen::Never,
        }
        //>
    }

    pub fn remember(&mut self, id: CallId, answer: Answer) {
        //|retries // TODO store-retries: keep the answer under the name of the call.
        //<retries
        self.0.entry(id.caller).or_default().answers.insert((id.boot, id.number), answer);
        //>
    }
}
