//! A controller that keeps several writes in flight and tracks those that its view may not reflect.
//!
//! Instead of waiting for each write, it assumes the worst about the pending ones. A pod that is
//! being created or deleted counts towards the surge limit, but not as available, so the writes are
//! safe in any order. Pod names are derived from the fencing token and a counter.

use splitbrain::load::Both;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};
use splitbrain_systems::rollout::{ApiServer, Message, Request, Rollout, View, Write};

const API_SERVER: NodeId = NodeId(0);
const NAMES_PER_TERM: u64 = 1_000_000;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Controller {
    view: View,
    term: Option<Term>,
}

/// The leader's state, which is discarded when it loses its token.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Term {
    token: u64,
    writes: u64,
    pending: Vec<PendingWrite>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct PendingWrite {
    step: Step,
    write: Write,
    /// The revision in the acknowledgement, once it has arrived.
    done: Option<u64>,
    /// Whether a tick has passed since the write was first sent.
    is_overdue: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Step {
    Create(u64),
    Delete(u64),
}

impl Node for Controller {
    type Api = Rollout;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let mut controller = Self::default();
        controller.on_timer(cx, ());
        controller
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "ask the API server");
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Message) {
        let current_token = self.term.as_ref().map(|term| term.token);
        match message {
            Message::View(view) if view.revision > self.view.revision => self.view = view,
            Message::Granted { token } if Some(token) > current_token => {
                self.term = Some(Term { token, writes: 0, pending: Vec::new() });
            }
            Message::Deposed { token } if Some(token) == current_token => self.term = None,
            Message::Done { write, revision } => {
                let entries = self.term.iter_mut().flat_map(|term| &mut term.pending);
                for entry in entries.filter(|entry| entry.write == write) {
                    entry.done = Some(revision);
                }
            }
            _ => return,
        }
        if let Some(term) = &mut self.term
            && self.view.revision >= term.token
        {
            term.reconcile(cx, &self.view);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.set_timer((), ms(100));
        let Some(Term { token, pending, .. }) = &mut self.term else {
            return cx.send(API_SERVER, Message::Acquire);
        };
        cx.send(API_SERVER, Message::Renew { token: *token });
        for entry in pending.iter_mut().filter(|entry| entry.done.is_none()) {
            if std::mem::replace(&mut entry.is_overdue, true) {
                cx.send(API_SERVER, Message::Write { write: entry.write, token: Some(*token) });
            }
        }
    }

    fn show_shapes(&self, _disk: &(), shapes: &mut Shapes) {
        self.view.show_shapes(shapes);
    }
}

impl Term {
    fn reconcile(&mut self, cx: &mut Context<Controller>, view: &View) {
        self.pending.retain(|entry| entry.done.is_none_or(|revision| revision > view.revision));
        while let Some(step) = self.next_step(view) {
            let write = match step {
                Step::Create(name) => view.create(name),
                Step::Delete(name) => view.delete(name),
            };
            self.writes += 1;
            self.pending.push(PendingWrite { step, write, done: None, is_overdue: false });
            cx.send(API_SERVER, Message::Write { write, token: Some(self.token) });
        }
    }

    fn next_step(&self, view: &View) -> Option<Step> {
        let steps = || self.pending.iter().map(|entry| entry.step);
        let unseen = |name| view.pods.iter().all(|pod| pod.name != name);
        let creating =
            steps().filter(|step| matches!(*step, Step::Create(name) if unseen(name))).count();
        let mut remaining: Vec<_> = view.pods.iter().collect();
        remaining.retain(|pod| steps().all(|step| step != Step::Delete(pod.name)));
        let current = remaining.iter().filter(|pod| pod.version == view.version).count();
        if current + creating < view.replicas && view.pods.len() + creating <= view.replicas {
            return Some(Step::Create(self.token * NAMES_PER_TERM + self.writes));
        }
        let ready = remaining.iter().filter(|pod| pod.ready).count();
        remaining.retain(|pod| pod.version != view.version || current > view.replicas);
        let victim = remaining.iter().min_by_key(|pod| (pod.ready, pod.version == view.version))?;
        (!victim.ready || ready >= view.replicas).then_some(Step::Delete(victim.name))
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<ApiServer, Controller>>()
}
