//! One row of the syscall table.

use rustix::io::Errno;
use syscalls::Sysno;

use super::handler::Handler;

pub(crate) struct Syscall {
    pub(super) numbers: &'static [Sysno],
    /// How the log prints each argument: `d` int, `l` long, `o` octal, `x` hex, `p` path, or
    /// `a` socket address.
    pub(super) format: &'static str,
    pub(super) action: Action,
    /// Limits the action to some arguments. With others, the call runs natively.
    pub(super) condition: Option<Condition>,
    /// Whether the call runs natively outside a container.
    pub(super) is_only_for_containers: bool,
    /// Whether it exchanges data or hands over to another thread, so that a stall could matter.
    pub(crate) may_stall: bool,
    /// Whether the thread learns the time from it, or has slept in it.
    pub(crate) reveals_time: bool,
    /// Whether it has no effect, so that repeating it is a busy loop.
    pub(super) only_polls: bool,
}

#[derive(Clone, Copy)]
pub(super) enum Action {
    /// Not intercepted. The call must never block.
    Native,
    /// Like `Native`, but the mapping watcher sees it first.
    Watch,
    Handle(Handler),
    /// Succeeds without doing anything.
    Ignore,
    /// Fails, and is reported as denied.
    Deny(Errno),
    /// Fails with `ENOSYS` and is not reported, because the C library has its own fallback.
    Hide,
}

/// A test of the `int` argument at an index.
#[derive(Clone, Copy)]
pub(super) enum Condition {
    HasAnyFlag(u8, i32),
    IsOneOf(u8, &'static [i32]),
}

pub(super) const fn row(
    numbers: &'static [Sysno],
    format: &'static str,
    action: Action,
) -> Syscall {
    Syscall {
        numbers,
        format,
        action,
        condition: None,
        is_only_for_containers: false,
        may_stall: false,
        reveals_time: false,
        only_polls: false,
    }
}

pub(super) const fn native(numbers: &'static [Sysno], format: &'static str) -> Syscall {
    row(numbers, format, Action::Native)
}

pub(super) const fn handle(
    numbers: &'static [Sysno],
    format: &'static str,
    handler: Handler,
) -> Syscall {
    row(numbers, format, Action::Handle(handler))
}

impl Syscall {
    pub(super) const fn when(self, condition: Condition) -> Self {
        Self { condition: Some(condition), ..self }
    }

    pub(super) const fn in_containers(self) -> Self {
        Self { is_only_for_containers: true, ..self }
    }

    pub(super) const fn may_stall(self) -> Self {
        Self { may_stall: true, ..self }
    }

    pub(super) const fn reveals_time(self) -> Self {
        Self { reveals_time: true, ..self }
    }

    pub(super) const fn only_polls(self) -> Self {
        Self { only_polls: true, ..self }
    }
}
