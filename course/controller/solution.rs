//! Controller: a reconciliation loop that moves the running pods towards the desired state.
//!
//| //! Read README.md in this directory first. There are four TODOs.
//<
//! The leader has at most one write in flight. It chooses the next one only when its view reflects
//! all earlier writes, including those of previous leaders.
//>

use splitbrain::load::Both;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};
use splitbrain_systems::rollout::{ApiServer, Message, Request, Rollout, View, Write};

const API_SERVER: NodeId = NodeId(0);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Controller {
    /// The newest view received from the API server.
    view: View,
    /// The fencing token, which is set while this controller believes that it is the leader.
    token: Option<u64>,
    //<
    /// The write that is waiting for an acknowledgement.
    open: Option<Write>,
    /// The minimum revision to act on. An older view may be missing a write.
    awaited: u64,
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Tick,
    Retry, //<
}

impl Node for Controller {
    type Api = Rollout;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let controller = Self::default();
        controller.tick(cx);
        controller
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "ask the API server");
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Message) {
        match message {
            Message::View(view) if view.revision > self.view.revision => self.view = view,
            Message::Granted { token } => {
                cx.role("leader");
                self.token = Some(token);
                //<
                self.open = None;
                self.awaited = token;
                //>
            }
            //<
            Message::Deposed { token } if self.token == Some(token) => {
                cx.role("standby");
                self.token = None;
            }
            Message::Done { write, revision } if self.open == Some(write) => {
                cx.cancel_timer(Timer::Retry);
                (self.open, self.awaited) = (None, revision);
            }
            //>
            _ => return,
        }
        self.reconcile(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Tick => self.tick(cx),
            Timer::Retry => self.send_pending_write(cx), //<
        }
    }

    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        self.view.show_shapes(shapes);
        if let Some(token) = self.token {
            shapes.value("token", token);
        }
    }
}

impl Controller {
    fn tick(&self, cx: &mut Context<Self>) {
        match self.token {
            Some(token) => cx.send(API_SERVER, Message::Renew { token }),
            None => cx.send(API_SERVER, Message::Acquire),
        }
        cx.set_timer(Timer::Tick, ms(150));
    }

    fn reconcile(&mut self, cx: &mut Context<Self>) {
        //| // TODO 2: the view may not reflect your last write yet.
        //| // TODO 3: a write or its response may be lost.
        //| // TODO 4: another controller may have been the leader before you, or may have taken over.
        //| if self.token.is_some()
        //|     && let Some(write) = next_step(&self.view)
        //| {
        //|     cx.send(API_SERVER, Message::Write { write, token: None });
        //| }
        //<
        let is_up_to_date = self.open.is_none() && self.view.revision >= self.awaited;
        if self.token.is_some() && is_up_to_date {
            self.open = next_step(&self.view);
            self.send_pending_write(cx);
        }
        //>
    }
    //<

    #[track_caller]
    fn send_pending_write(&self, cx: &mut Context<Self>) {
        if let (Some(write), Some(_)) = (self.open, self.token) {
            cx.send(API_SERVER, Message::Write { write, token: self.token });
            cx.set_timer(Timer::Retry, ms(100));
        }
    }
    //>
}

/// Returns a write that brings the pods closer to the spec, if one is currently allowed.
fn next_step(view: &View) -> Option<Write> {
    //| // TODO 1: this only adds missing pods. Scale down, and replace other versions.
    //| (view.pods.len() < view.replicas).then(|| view.create(view.revision))
    //<
    let new = view.pods.iter().filter(|pod| pod.version == view.version).count();
    if new < view.replicas && view.pods.len() <= view.replicas {
        // Each write is based on a newer view than the last, so the revision is a unique pod name.
        return Some(view.create(view.revision));
    }
    let ready = view.pods.iter().filter(|pod| pod.ready).count();
    let surplus = view.pods.iter().filter(|pod| pod.version != view.version || new > view.replicas);
    // Delete unready pods first. They serve no traffic and may never become ready.
    let pod = surplus.min_by_key(|pod| pod.ready)?;
    (!pod.ready || ready >= view.replicas).then(|| view.delete(pod.name))
    //>
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<ApiServer, Controller>>()
}
