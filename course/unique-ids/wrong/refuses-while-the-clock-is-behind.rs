//! Snowflake IDs, built from a timestamp, a machine ID and a per-millisecond counter.
//!
//! sentence: "It stops issuing IDs if the clock goes backwards."
//! reading: this makes the clock safe, so time, machine and counter are enough, without a disk
//! misses: correct by ID-DUPLICATE

use splitbrain::workload::unique_ids::{self, Id, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Snowflake {
    /// The timestamp of the last ID, in milliseconds.
    last: u64,
    /// The number of IDs issued in that millisecond.
    issued: u64,
}

impl Node for Snowflake {
    type Api = unique_ids::UniqueIds;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        Self { last: cx.wall().as_millis(), issued: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Request::Generate: Request) {
        let now = cx.wall().as_millis();
        if now < self.last {
            let why = "the clock runs backwards";
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, why);
        }
        if now > self.last {
            (self.last, self.issued) = (now, 0);
        }
        self.issued += 1;
        let unique_id = format!("{now}-{}-{}", cx.id(), self.issued);
        cx.reply(id, Response::GenerateOk { id: Id::from(unique_id.as_str()) });
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Snowflake>()
}
