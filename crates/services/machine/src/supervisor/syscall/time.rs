//! Clocks, sleeps and timers.

use std::ops::RangeInclusive;

use nix::libc;
use rustix::event::PollFlags;
use rustix::io::Errno;
use syscalls::Sysno;

use super::blocking::{busy_polls, has_timed_out, is_interrupted, timeout_arg};
use super::handler::{Outcome, Result, check, descriptor};
use crate::supervisor::abi::{Itimerspec, Itimerval, Timespec, Timeval, int, register};
use crate::supervisor::clock::{Clock, MICROSECOND, MILLISECOND, NEVER, SECOND};
use crate::supervisor::descriptor::readiness;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::timers::{Setting, TimerId};
use crate::supervisor::tracee::Call;

/// A thread that sleeps this briefly is polling, like the monitor thread of a Go program. Waking it
/// after every tick would take a quarter of such a program's system calls.
const BRIEF_SLEEPS: RangeInclusive<u64> = 10 * MICROSECOND..=50 * MICROSECOND;
const SLOW_TICK: u64 = 10 * MILLISECOND;

/// A thread that reads the clock this often in a row is waiting for time to pass. From then on,
/// every tenth reading takes a millisecond.
const READINGS_MAX: u32 = 200;
const SLOW_READING_INTERVAL: u32 = 10;

const fn reading(clock: Clock, id: u64) -> u64 {
    match int(id) {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => clock.realtime(),
        // Computing takes no simulated time, but CPU clocks must still advance.
        libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID | ..0 => clock.now / 1_000,
        _ => clock.monotonic(),
    }
}

/// Returns the clock, after advancing it if the thread is spinning on it.
fn observe_clock(kernel: &mut Kernel, call: &Call) -> Clock {
    let readings = busy_polls(kernel, call);
    if readings > READINGS_MAX && readings.is_multiple_of(SLOW_READING_INTERVAL) {
        kernel.clock.now += MILLISECOND;
    }
    kernel.clock
}

pub(super) fn clock_gettime(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [id, result, ..] = call.args;
    call.memory.store(result, &Timespec::from_nanos(reading(observe_clock(kernel, call), id)))?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn clock_getres(_: &mut Kernel, call: &mut Call) -> Result {
    call.memory.store_optional(call.args[1], &Timespec::from_nanos(1))?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn gettimeofday(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [result, time_zone, ..] = call.args;
    let now = Timeval::from_nanos(observe_clock(kernel, call).realtime());
    call.memory.store_optional(result, &now)?;
    call.memory.store_optional(time_zone, &[0_i32; 2])?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn time(kernel: &mut Kernel, call: &mut Call) -> Result {
    let seconds = observe_clock(kernel, call).realtime() / SECOND;
    call.memory.store_optional(call.args[0], &seconds)?;
    Ok(Outcome::count(seconds))
}

pub(super) fn nanosleep(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [request, remainder, ..] = call.args;
    sleep(kernel, call, timeout_arg(call, request)?, remainder)
}

pub(super) fn clock_nanosleep(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [id, flags, request, remainder, ..] = call.args;
    let (request, now) = (timeout_arg(call, request)?, reading(kernel.clock, id));
    match int(flags) & libc::TIMER_ABSTIME {
        0 => sleep(kernel, call, request, remainder),
        _ => sleep(kernel, call, request.map(|end| end.saturating_sub(now)), 0),
    }
}

fn sleep(kernel: &mut Kernel, call: &mut Call, duration: Option<u64>, remainder: u64) -> Result {
    let is_brief = |duration: &u64| BRIEF_SLEEPS.contains(duration);
    let to_slow_tick = SLOW_TICK - kernel.clock.now % SLOW_TICK;
    let duration = duration.map(|it| if is_brief(&it) { it.max(to_slow_tick) } else { it });
    // Even a zero-length sleep lets other threads run.
    if has_timed_out(kernel, call, duration.map(|duration| duration.max(1))) {
        return Ok(Outcome::SUCCESS);
    }
    if !is_interrupted(kernel, call)? {
        return Ok(Outcome::Block);
    }
    let left = call.progress.deadline.unwrap_or(NEVER) - kernel.clock.now;
    call.memory.store_optional(remainder, &Timespec::from_nanos(left))?;
    Err(Errno::INTR.into())
}

#[expect(clippy::unnecessary_wraps, reason = "all handlers have the same signature")]
pub(super) fn alarm(kernel: &mut Kernel, call: &mut Call) -> Result {
    let setting = Setting { remaining: register(int(call.args[0])) * SECOND, interval: 0 };
    let previous = kernel.timers.set(alarm_id(call), setting, kernel.clock);
    Ok(Outcome::count(previous.remaining.div_ceil(SECOND)))
}

pub(super) fn setitimer(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [which, new, old, ..] = call.args;
    let is_real = is_real_timer(which)?;
    let Itimerval { it_interval, it_value } = call.memory.load_optional(new)?.unwrap_or_default();
    if [it_interval, it_value].iter().any(|time| time.tv_sec.cast_signed() < 0) {
        return Err(Errno::INVAL.into());
    }
    let setting = Setting { remaining: it_value.nanos(), interval: it_interval.nanos() };
    if !is_real && setting.remaining > 0 {
        kernel
            .effects
            .warn("CPU timers never fire, because computation takes no simulated time".into());
    }
    let previous = is_real.then(|| kernel.timers.set(alarm_id(call), setting, kernel.clock));
    call.memory.store_optional(old, &itimerval(previous.unwrap_or_default()))?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn getitimer(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [which, result, ..] = call.args;
    let setting = is_real_timer(which)?.then(|| kernel.timers.get(alarm_id(call), kernel.clock));
    call.memory.store(result, &itimerval(setting.unwrap_or_default()))?;
    Ok(Outcome::SUCCESS)
}

fn is_real_timer(which: u64) -> Result<bool> {
    match int(which) {
        libc::ITIMER_REAL => Ok(true),
        libc::ITIMER_VIRTUAL | libc::ITIMER_PROF => Ok(false),
        _ => Err(Errno::INVAL.into()),
    }
}

/// A timerfd is really an eventfd, which the supervisor increments.
pub(super) fn timerfd_create(kernel: &mut Kernel, call: &mut Call) -> Result {
    let args = [0, call.args[1], 0, 0, 0, 0];
    let fd = check(kernel.threads.execute_instead(call, Sysno::eventfd2 as u64, args)?)?;
    kernel.timers.cancel(timerfd_id(call, fd));
    Ok(Outcome::Continue)
}

pub(super) fn timerfd_settime(kernel: &mut Kernel, call: &mut Call) -> Result {
    let ([fd, flags, new, old, ..], clock) = (call.args, kernel.clock);
    let counter = descriptor(kernel, call, fd)?.fd;
    let Itimerspec { it_interval, it_value } = call.memory.load(new)?;
    if !readiness(&counter, PollFlags::IN)?.is_empty() {
        rustix::io::read(&counter, &mut [0; 8])?;
    }
    let mut remaining = it_value.nanos();
    if int(flags) & libc::TFD_TIMER_ABSTIME != 0 && remaining > 0 {
        // The two clocks are decades apart, so the value shows which one is meant.
        let now =
            if remaining > clock.realtime() / 2 { clock.realtime() } else { clock.monotonic() };
        remaining = remaining.saturating_sub(now).max(1);
    }
    let setting = Setting { remaining, interval: it_interval.nanos() };
    let previous = kernel.timers.set(timerfd_id(call, fd), setting, clock);
    call.memory.store_optional(old, &itimerspec(previous))?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn timerfd_gettime(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, result, ..] = call.args;
    descriptor(kernel, call, fd)?;
    call.memory
        .store(result, &itimerspec(kernel.timers.get(timerfd_id(call, fd), kernel.clock)))?;
    Ok(Outcome::SUCCESS)
}

const fn alarm_id(call: &Call) -> TimerId {
    TimerId { pid: call.pid, fd: None }
}

const fn timerfd_id(call: &Call, fd: u64) -> TimerId {
    TimerId { pid: call.pid, fd: Some(int(fd)) }
}

fn itimerval(Setting { remaining, interval }: Setting) -> Itimerval {
    let [it_value, it_interval] = [remaining, interval].map(Timeval::from_nanos);
    Itimerval { it_interval, it_value }
}

fn itimerspec(Setting { remaining, interval }: Setting) -> Itimerspec {
    let [it_value, it_interval] = [remaining, interval].map(Timespec::from_nanos);
    Itimerspec { it_interval, it_value }
}
