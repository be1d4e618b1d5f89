//! Reports which thread runs in each microsecond, so that a timestamp identifies its author.
//!
//! A slice is one system call and the computation after it. Every clock reading in it falls in the
//! same microsecond, and it is reported after any data that the call has sent.

use anyhow::Result;
use nix::libc;

use super::clock::MICROSECOND;
use super::kernel::Kernel;
use super::tracee::Tid;
use crate::wire::MachineEvent;

pub(super) struct TimeSlice {
    thread: Tid,
    time_us: u64,
    sends: bool,
}

impl TimeSlice {
    /// Moves the clock to the middle of a microsecond, because the vDSO lags slightly behind it.
    pub(super) const fn align(kernel: &mut Kernel) {
        if kernel.reports_time_slices {
            let fraction = (kernel.clock.realtime() + MICROSECOND / 2) % MICROSECOND;
            kernel.clock.now += (MICROSECOND - fraction) % MICROSECOND;
        }
    }

    /// The clock has already advanced since the call was handled, but the thread must not see that.
    pub(super) fn begin(kernel: &Kernel, tid: Tid) -> Result<Option<Self>> {
        let thread = kernel.reports_time_slices.then(|| kernel.threads.all.get(&tid));
        let Some(thread) = thread.flatten() else { return Ok(None) };
        let mut clock = kernel.clock;
        clock.now -= MICROSECOND;
        thread.vdso.map(|it| it.set(tid, clock)).transpose()?;
        let sends = thread.syscall_number() == Some(libc::SYS_sendto.cast_unsigned());
        Ok(Some(Self { thread: tid, time_us: clock.realtime() / MICROSECOND, sends }))
    }

    pub(super) fn end(self, kernel: &mut Kernel) -> Result<()> {
        let Self { thread, time_us, sends } = self;
        if sends {
            kernel.flush()?;
        }
        let has_unsent_data = kernel.network.may_have_unsent_data();
        kernel.effects.push(MachineEvent::TimeSlice { thread, time_us, has_unsent_data });
        Ok(())
    }
}
