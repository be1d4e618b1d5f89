//! A rolling restart: one server after the other is stopped by SIGTERM and started again, as for an
//! update of the program.
//!
//! PROBLEM     An update must not cost a single request. So the server answers what is open before
//!             it ends, and the others take over if it was the leader.
//! IDEA        The clients do what a load balancer does: they send no new requests to a server that
//!             stops. All other requests must succeed, even those that are open at that moment.
//! RULES       The next server stops only when all servers answer again.

use std::io;
use std::net::TcpStream;
use std::time::Duration;

use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::{
    DiskLoss, ErrorCode, EventKind, Fault, Finding, Injection, Moment, NodeId, Operation, Outcome,
    Target, Time,
};
use splitbrain_interrupt::Interrupt;

use super::{Chaos, Counted, Options, Progress, Run, SETTLE_MAX, Wiring, evidence};

/// The clients wait this long for an answer: longer than a server does before it gives up.
const PATIENCE: Duration = Duration::from_secs(10);

/// Restarts all servers `rounds` times, one after the other, while clients send requests. The run
/// has a finding if a request fails. The faults and the time limit of the options are not used.
///
/// # Errors
/// When the servers cannot be started.
pub fn rolling_restart(
    options: &Options,
    rounds: u32,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Progress),
) -> io::Result<Run> {
    run(options, rounds, interrupt, tell).map(|counted| counted.run)
}

pub(super) fn run(
    options: &Options,
    rounds: u32,
    interrupt: &Interrupt,
    tell: &mut dyn FnMut(Progress),
) -> io::Result<Counted> {
    let mut chaos = Chaos::started(options, Wiring::Cables, interrupt)?;
    chaos.clients.patience = PATIENCE;
    // Requests may fail while the servers start for the first time.
    let early = chaos.record.operations().len();
    chaos.roll(rounds, tell)?;
    chaos.read_all()?;
    let mut counted = chaos.finish();
    let run = &mut counted.run;
    let failed =
        run.history.operations[early..].iter().filter(|operation| has_failed(operation)).count();
    if failed > 0 && !run.interrupted && run.findings.is_empty() {
        let (all, restarts) = (run.history.operations.len(), run.faults.len());
        let sentence = format!(
            "{failed} of {all} requests failed during {restarts} restarts, although only one server \
             was down at a time"
        );
        run.findings.push(Finding::new("AVAILABILITY-LOW", sentence));
    }
    Ok(counted)
}

/// Whether a request got no answer, or was refused because there was no leader.
fn has_failed(operation: &Operation<LinKv>) -> bool {
    match &operation.outcome {
        Outcome::Unknown => true,
        Outcome::Failed { code, .. } => *code == ErrorCode::TEMPORARILY_UNAVAILABLE,
        Outcome::Ok(_) => false,
    }
}

impl Chaos<'_> {
    fn roll(&mut self, rounds: u32, tell: &mut dyn FnMut(Progress)) -> io::Result<()> {
        let began = self.record.now();
        for _ in 0..rounds {
            for node in NodeId::all(self.options.servers) {
                tell(Progress {
                    at: Time::ZERO + self.record.now().since(began),
                    operations: self.record.operations().len(),
                    faults: self.faults.len(),
                });
                self.restart(node)?;
                if self.is_over() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Restarts a server, and waits until all servers answer.
    fn restart(&mut self, node: NodeId) -> io::Result<()> {
        let at = self.record.now();
        let number = self.note_begin(evidence::RESTART, Some(node));
        self.clients.avoided = Some(node);
        self.servers[node.index()].stop();
        let has_ended = |chaos: &Self| !chaos.servers[node.index()].is_running();
        if !self.wait(SETTLE_MAX, has_ended)? && !self.is_over() {
            let seconds = SETTLE_MAX.as_secs();
            let sentence = format!("{node} has not ended {seconds} s after SIGTERM");
            self.findings.push(Finding::new("LIVE-NO-PROGRESS", sentence));
        }
        if self.is_over() {
            return Ok(());
        }
        self.servers[node.index()].await_death();
        if self.servers[node.index()].outlives {
            self.tally.miss(number, evidence::OUTLIVES);
        }
        self.tally.end(number, self.record.now());
        let why = self.record.text("stopped");
        self.record.event(node, EventKind::Crash { why, lost: 0 });
        let target = Target::Node(node);
        let fault = Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::KeepAll };
        self.faults.push(Injection { at, lasts: self.record.now().since(at), fault });
        self.start_all()?;
        // Wait until the server accepts connections: a refused one would count as a failed request.
        let listens = |chaos: &Self| TcpStream::connect(chaos.clients.address(node)).is_ok();
        self.wait(SETTLE_MAX, listens)?;
        self.clients.avoided = None;
        self.until_all_answer(self.record.now()).map(|_| ())
    }
}
