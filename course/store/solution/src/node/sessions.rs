//! Client sessions, which save replies so that a retried call is only executed once [thesis §6.3].
//!
//! Sessions are part of the replicated state, so they survive leader changes and are included in
//! snapshots. A reply is only deleted once its caller has stopped waiting for it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

use super::call::{Call, CallId, Reply};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Sessions(BTreeMap<NodeId, Session>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
struct Session {
    /// The boot number and call number of the oldest call that may still be pending.
    oldest: (u32, u64),
    replies: BTreeMap<(u32, u64), Reply>,
}

pub enum CallStatus {
    New,
    Completed(Reply),
    /// The caller has stopped waiting, and there is no record of whether the call was executed.
    Forgotten,
}

impl Sessions {
    /// Looks up a committed call, and deletes the replies that its caller no longer needs.
    pub fn look_up(&mut self, call: &Call) -> CallStatus {
        //|forget // TODO store-forget: advance `oldest`, and delete the replies to earlier calls.
        //|retries // TODO store-retries: find the saved reply by caller, boot number and call
        //|retries // number.
        //|retries CallStatus::New
        //<retries
        let CallId { caller, boot, number } = call.id;
        let session = self.0.entry(caller).or_default();
        //<forget
        session.oldest = session.oldest.max((boot, call.oldest));
        session.replies = session.replies.split_off(&session.oldest);
        //>
        match session.replies.get(&(boot, number)) {
            Some(reply) => CallStatus::Completed(reply.clone()),
            None if (boot, number) < session.oldest => CallStatus::Forgotten, //<forget
            None => CallStatus::New,
        }
        //>
    }

    pub fn remember(&mut self, id: CallId, reply: Reply) {
        //|retries // TODO store-retries: save the reply under the call's ID.
        //<retries
        self.0.entry(id.caller).or_default().replies.insert((id.boot, id.number), reply);
        //>
    }
}
