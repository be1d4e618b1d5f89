//<
//! Echo: the answer depends only on the request, so the node has no state.
//>
//| //! Echo: return the text that the client sent.
//| //!
//| //! Read README.md in this folder first. There is one TODO. Save, and look at the verdict.

use splitbrain::workload::echo::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId};

//<
/// Returns each text to its client. A node without state loses nothing in a crash.
//>
//| /// The state of a node: empty, because an echo has no memory.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Echo;

impl Node for Echo {
    //| /// The requests of clients, and the responses.
    type Api = echo::Echo;
    //| /// The messages between nodes: none yet.
    type Message = ();
    //| /// The timers of a node: none yet.
    type Timer = ();
    //| /// The data that survives a crash: none yet.
    type Disk = ();

    //<
    fn start(_: &mut Context<Self>) -> Self {
        Self
    }

    //>
    //| /// Runs at the first start, and at every start after a crash.
    //| fn start(_cx: &mut Context<Self>) -> Self {
    //|     Self
    //| }
    //|
    //| /// A client has sent a request. `id` is the number of this request.
    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        //<
        let Request::Echo { echo } = request;
        cx.reply(id, Response::EchoOk { echo });
        //>
        //| let Request::Echo { echo: _ } = request;
        //| // TODO: answer with the text of the request.
        //| cx.reply(id, Response::EchoOk { echo: "?".into() });
    }

    //<
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
    //>
    //| /// Another node has sent a message.
    //| fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, _message: ()) {}
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Echo>()
}
