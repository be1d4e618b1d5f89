//! One machine in the store. Put its submodules in the `node` directory.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::store::{Request, Response, Store, execute};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Wal, story};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Machine {
    values: BTreeMap<String, String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Message {}

impl Node for Machine {
    type Api = Store;
    type Message = Message;
    type Timer = ();
    // TODO: choose the register and record types. Real servers serialize both with serde.
    type Disk = Wal<(), ()>;

    fn start(_: &mut Context<Self>) -> Self {
        // TODO: recover the values from the disk.
        Self { values: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Txn(ops) = request else {
            return cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "not supported until stage 4");
        };
        let done = match execute(&ops, |key| self.values.get(key).cloned()) {
            Ok(done) => done,
            Err(code) => return cx.reply_error(id, code, ""),
        };
        story::decided(|| format!("executes {ops:?}"));
        // TODO: make the writes survive a crash.
        for (key, value) in done.writes {
            match value {
                Some(value) => self.values.insert(key, value),
                None => self.values.remove(&key),
            };
        }
        cx.reply(id, Response::TxnOk(done.results));
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, _: Message) {}
}
