//! Async nodes: calls, timers, syncs in the background, and panics of tasks.

#![cfg(feature = "sources")]

use splitbrain::own::{Async, AsyncNode, Disconnected, Io};
use splitbrain::settings::{Asking, Delivery};
use splitbrain::workload::lin_kv::{LinKv, Request};
use splitbrain::{ErrorCode, NodeId, RequestId, Test, ms};
use splitbrain_libraries::store::{Answer, Command, Store};
use tokio::time::{Instant, sleep};

const CORRECT: u8 = 0;
const DOES_NOT_WAIT: u8 = 1;
const TASK_PANICS: u8 = 2;

/// n1 has the store, and the others call it.
struct Server<const BUG: u8>(Io<Self>);

impl<const BUG: u8> AsyncNode for Server<BUG> {
    type Api = LinKv;
    type Call = Command;
    type Reply = Answer;
    type Disk = Store;

    async fn start(io: Io<Self>) -> Self {
        let begun = Instant::now();
        sleep(ms(35)).await;
        assert!(begun.elapsed() >= ms(35));
        if BUG == TASK_PANICS {
            tokio::spawn(async {
                sleep(ms(500)).await;
                panic!("nobody awaits this task");
            });
        }
        Self(io)
    }

    async fn on_request(&self, id: RequestId, request: Request) -> Answer {
        let reply = self.0.call(NodeId(0), Command(id, request)).await;
        reply.map_err(|Disconnected| ErrorCode::TIMEOUT)?
    }

    async fn on_call(&self, _: NodeId, command: Command) -> Option<Answer> {
        let answer = self.0.disk().write(move |store| store.apply(&command));
        let synced = self.0.sync();
        if BUG != DOES_NOT_WAIT {
            synced.await;
        }
        answer
    }
}

fn test<const BUG: u8>() -> Test<Async<Server<BUG>>> {
    Test::new().links(Delivery::Connections).clients(Asking::FindLeader)
}

#[test]
fn a_server_that_awaits_its_sync_passes_and_repeats() {
    test::<CORRECT>().run().assert_valid();
    test::<CORRECT>().seeds(0..20).repeat().assert_valid();
}

#[test]
fn a_crash_interrupts_a_sync_in_the_background() {
    let simulated = test::<DOES_NOT_WAIT>().run();
    assert!(simulated.verdict().findings[0].id.starts_with("LIN-"), "{simulated}");
    assert!(simulated.to_string().contains("✗ Server "), "{simulated}");
}

#[test]
fn a_panic_in_a_task_is_a_finding() {
    let verdict = test::<TASK_PANICS>().run().verdict();
    let said = "panicked at 5";
    assert!(verdict.findings[0].sentence.contains(said), "{verdict:?}");
    assert!(verdict.findings[0].sentence.contains("this task at tests/tasks.rs:"), "{verdict:?}");
}

#[test]
fn only_a_connection_ends_a_call_whose_message_is_lost() {
    let unanswered = |links| {
        let verdict = Test::<Async<Server<CORRECT>>>::new().links(links).run().verdict();
        verdict.findings.first().map(|finding| finding.id.to_string())
    };
    assert_eq!(unanswered(Delivery::Ordered).as_deref(), Some("LIVE-UNANSWERED"));
    assert_eq!(unanswered(Delivery::Connections), None);
}
