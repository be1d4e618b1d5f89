//! Finds out when a container is ready, by watching its ports and scheduling its health check.
//!
//! Docker waits for a whole interval before each check. Here, the first check starts as soon as the
//! program listens, and the pauses grow from there. The checks end with the first success. Only
//! those that Docker would have run as well count towards `retries`.

use super::clock::{MILLISECOND, SECOND};
use super::effects::Effects;
use crate::container::{Listens, Progress, Readiness};
use crate::wire::MachineEvent;

/// How long a program that may be a worker gets to listen on a port.
const LISTEN_WAIT: u64 = SECOND;
const PAUSE_MIN: u64 = 20 * MILLISECOND;
const PAUSE_MAX: u64 = SECOND;
/// If the wait has a timeout, a pause lasts at least this fraction of the time so far.
const PAUSE_DIVISOR: u64 = 8;

/// A boot that is not ready yet.
pub(super) struct Startup {
    pub(super) readiness: Readiness,
    started: u64,
    has_listened: bool,
    /// When to run the next early check, or to be ready if there is no check.
    next_attempt: Option<u64>,
    pause: u64,
    /// When Docker would run its next check, until it would know the container's health.
    next_counted: Option<u64>,
    failures: u32,
    is_healthy: bool,
    /// When the check that is running has started.
    check_start: Option<u64>,
    is_check_killed: bool,
}

/// What the supervisor has to do.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Step {
    Wait,
    StartCheck,
    KillCheck,
    Finish,
}

impl Startup {
    pub(super) fn new(readiness: Readiness, now: u64) -> Self {
        let counted = readiness.health_check.as_ref().filter(|_| readiness.reports_health);

        Self {
            started: now,
            has_listened: false,
            next_attempt: (readiness.listens == Listens::Perhaps).then_some(now + LISTEN_WAIT),
            pause: PAUSE_MIN,
            next_counted: counted.map(|check| now + check.interval_at(0)),
            failures: 0,
            is_healthy: false,
            check_start: None,
            is_check_killed: false,
            readiness,
        }
    }

    pub(super) fn on_listen(&mut self, port: u16, now: u64) {
        let is_awaited = match self.readiness.listens {
            Listens::On(awaited) | Listens::ProbablyOn(awaited) => port == awaited,
            Listens::Perhaps => true,
        };

        if is_awaited && !self.has_listened {
            self.has_listened = true;
            self.next_attempt = Some(now + self.readiness.delay);
        }
    }

    pub(super) const fn is_checking(&self) -> bool {
        self.check_start.is_some()
    }

    pub(super) fn deadline(&self) -> Option<u64> {
        let own = match self.check_start.zip(self.readiness.health_check.as_ref()) {
            Some(_) if self.is_check_killed => return None,
            Some((start, check)) => [Some(start + check.timeout), None],
            None => [self.next_attempt, self.next_counted],
        };
        own.into_iter().chain([self.give_up_time()]).flatten().min()
    }

    pub(super) fn next_step(&mut self, now: u64, effects: &mut Effects) -> Step {
        if self.deadline().is_none_or(|deadline| now < deadline) {
            return Step::Wait;
        }
        if self.is_checking() {
            self.is_check_killed = true;
            return Step::KillCheck;
        }

        if self.give_up_time().is_some_and(|time| time <= now) {
            let never_listened = self.next_attempt.is_none();
            let never_passed = self.readiness.health_check.is_some() && !self.is_healthy;
            effects.push(MachineEvent::Progress(Progress::GaveUp { never_listened, never_passed }));
            return Step::Finish;
        }

        if self.readiness.health_check.is_none() {
            return Step::Finish;
        }
        (self.check_start, self.is_check_killed) = (Some(now), false);
        Step::StartCheck
    }

    pub(super) fn on_check_passed(&mut self, effects: &mut Effects) {
        self.check_start = None;
        self.is_healthy = true;
        if self.next_counted.take().is_some() {
            effects.push(MachineEvent::Progress(Progress::Healthy));
        }

        // A check that passes before the program listens must pass again afterwards.
        if self.next_attempt.is_some() {
            self.readiness.health_check = None;
            self.next_attempt = Some(self.started);
        }
    }

    pub(super) fn on_check_failed(&mut self, now: u64, effects: &mut Effects) {
        let Some((start, check)) =
            self.check_start.take().zip(self.readiness.health_check.as_ref())
        else {
            return;
        };
        let elapsed = now - self.started;

        if self.next_counted.is_some_and(|time| time <= start) {
            self.failures += u32::from(start - self.started >= check.start_period);
            self.next_counted = Some(now + check.interval_at(elapsed));

            if self.failures >= check.retries {
                self.next_counted = None;
                effects.push(MachineEvent::Progress(Progress::Unhealthy));
            }
        }

        // A check that never passes would otherwise run a hundred times.
        let least = if self.readiness.timeout.is_some() { elapsed / PAUSE_DIVISOR } else { 0 };
        self.next_attempt = self.next_attempt.map(|_| now + self.pause.max(least));
        self.pause = (2 * self.pause).min(check.interval).clamp(PAUSE_MIN, PAUSE_MAX);
    }

    /// There is no way around a port that it must listen on, or a result that others wait for.
    fn give_up_time(&self) -> Option<u64> {
        let lacks_port = matches!(self.readiness.listens, Listens::On(_)) && !self.has_listened;
        let may_give_up = !lacks_port && self.next_counted.is_none();
        self.readiness.timeout.filter(|_| may_give_up).map(|timeout| self.started + timeout)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::container::HealthCheck;

    fn readiness(listens: Listens, start_period: u64) -> Readiness {
        let check = HealthCheck {
            interval: 10 * SECOND,
            retries: 2,
            start_period,
            start_interval: 3 * SECOND,
            ..HealthCheck::new(Vec::new(), SECOND)
        };
        let (health_check, timeout) = (Some(check), Some(60 * SECOND));
        Readiness { listens, delay: 0, health_check, reports_health: true, timeout }
    }

    /// What a container that never listens reports in which second, if its check passes from then.
    fn reports(readiness: Readiness, passes_from: u64) -> Vec<(u64, Progress)> {
        let (mut startup, mut effects) = (Startup::new(readiness, 0), Effects::default());
        let mut reports = Vec::new();

        while let Some(now) = startup.deadline() {
            let step = startup.next_step(now, &mut effects);
            match step {
                Step::StartCheck if now >= passes_from => startup.on_check_passed(&mut effects),
                Step::StartCheck => startup.on_check_failed(now, &mut effects),
                _ => assert_eq!(step, Step::Finish),
            }

            for event in effects.take() {
                let MachineEvent::Progress(progress) = event else { continue };
                reports.push((now / SECOND, progress));
            }
            if step == Step::Finish {
                break;
            }
        }
        reports
    }

    #[test]
    fn only_the_checks_after_the_start_period_count_as_retries() {
        let gave_up = (60, Progress::GaveUp { never_listened: false, never_passed: true });

        let plain = reports(readiness(Listens::Perhaps, 0), u64::MAX);
        assert_eq!(plain, [(20, Progress::Unhealthy), gave_up.clone()]);

        let with_period = reports(readiness(Listens::Perhaps, 7 * SECOND), u64::MAX);
        assert_eq!(with_period, [(19, Progress::Unhealthy), gave_up]);
    }

    #[test]
    fn a_container_can_be_healthy_without_listening() {
        let gave_up = (60, Progress::GaveUp { never_listened: true, never_passed: false });

        let optional = reports(readiness(Listens::ProbablyOn(80), 0), 15 * SECOND);
        assert_eq!(optional, [(20, Progress::Healthy), gave_up]);

        let required = reports(readiness(Listens::On(80), 0), 0);
        assert_eq!(required, [(10, Progress::Healthy)]);
    }
}
