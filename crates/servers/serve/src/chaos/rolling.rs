//! A rolling restart: one server after the other is stopped by SIGTERM and started again, as for an
//! update of the program.
//!
//! PROBLEM     An update must not cost a single request. So the server answers what is open before
//!             it ends, and the others take over if it was the leader.
//! IDEA        The clients do what a load balancer does: they send no new requests to a server that
//!             stops. All other requests must succeed, even those that are open at that moment.
//! RULES       The next server stops only when all servers answer again.
//! CAVEATS     Another program than ours gets the signal only when it has no open request. So it
//!             need not handle the signal. It may also refuse requests while it loads its data.

use std::io;
use std::net::TcpStream;
use std::ops::Range;
use std::time::Duration;

use splitbrain_core::workload::Workload;
use splitbrain_core::{
    DiskLoss, EventKind, Fault, Finding, History, Injection, Moment, NodeId, Target, Time,
};

use super::program::Program;
use super::traffic::Service;
use super::{Chaos, Progress, evidence};

/// The clients wait this long for an answer: longer than a server does before it gives up.
const PATIENCE: Duration = Duration::from_secs(10);
/// The time between two restarts of another program than ours, in which it gets data to lose.
const WORK: Duration = Duration::from_millis(500);

/// A server, and the time from its new start until all servers answered.
pub(super) type Restart = (NodeId, Range<Time>);

/// The finding, if requests got no answer or were refused. Before `began`, they may fail: the
/// servers start for the first time.
pub(super) fn failures<W: Workload>(
    history: &History<W>,
    began: Time,
    restarts: &[Restart],
    program: Option<&Program>,
) -> Option<Finding> {
    let is_starting = |node, at| restarts.iter().any(|it| it.0 == node && it.1.contains(&at));
    let may_refuse = |node, at| program.is_some_and(|it| it.leader_only || is_starting(node, at));
    let later = history.operations.iter().filter(|it| it.invoked.at > began);
    let failed = later.filter(|it| match Service::of(&it.outcome) {
        Service::Served | Service::Aborted => false,
        Service::Refused => !may_refuse(it.node, it.invoked.at),
        Service::Unknown => true,
    });
    let (failed, restarts) = (failed.count(), restarts.len());
    let sentence = format!(
        "{failed} of {} requests failed during {restarts} restarts, although only one server was \
         down at a time",
        history.operations.len()
    );
    (failed > 0).then(|| Finding::new("AVAILABILITY-LOW", sentence))
}

impl Chaos<'_> {
    pub(super) fn roll(&mut self, rounds: u32, tell: &mut dyn FnMut(Progress)) -> io::Result<()> {
        self.clients.patience = self.clients.patience.max(PATIENCE);
        for _ in 0..rounds {
            for node in NodeId::all(self.options.servers) {
                tell(Progress {
                    at: Time::ZERO + self.record.now().since(self.began),
                    operations: self.record.operations(),
                    faults: self.faults.len(),
                });
                self.wait(WORK, |chaos| chaos.program.is_none())?;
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
        if self.program.is_some() {
            self.wait(self.clients.patience * 2, |chaos| chaos.clients.are_idle(Some(node)))?;
        }
        self.servers[node.index()].stop();
        let has_ended = |chaos: &Self| !chaos.servers[node.index()].is_running();
        if !self.wait(self.recovery(), has_ended)? && !self.is_over() {
            let seconds = self.recovery().as_secs();
            let sentence = format!("{node} was still running {seconds} s after SIGTERM");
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
        self.wait(self.recovery(), listens)?;
        self.clients.avoided = None;
        let started = self.record.now();
        self.until_all_answer(started)?;
        self.restarts.push((node, started..self.record.now()));
        Ok(())
    }
}
