//! The hooks' source files on a machine.

use std::path::Path;
use std::{fs, io};

use syscalls::Sysno;

use crate::hooks::{DIRECTORY, Hooks};
use crate::supervisor::abi::{int, size};
use crate::supervisor::arch::FSTATAT;
use crate::supervisor::tracee::Call;

pub(super) fn install(hooks: &Hooks) -> io::Result<()> {
    hooks.files.iter().try_for_each(|(name, text)| {
        let path = Path::new(DIRECTORY).join(name);
        path.parent().map(fs::create_dir_all).transpose()?;
        fs::write(path, text)
    })
}

/// Whether an interpreter makes this call to load a hook, which cannot freeze time until it runs.
pub(super) fn is_used_by(call: &Call) -> bool {
    let open_file = || fs::read_link(format!("/proc/{}/fd/{}", call.tid, int(call.args[0]))).ok();
    let argument =
        |at: usize| call.memory.path(call.args[at]).ok().filter(|it| it != Path::new(""));
    let path = match Sysno::new(size(call.number)) {
        Some(Sysno::read | Sysno::fstat | Sysno::getdents64) => open_file(),
        Some(FSTATAT) => argument(1).or_else(open_file),
        Some(other) if matches!(other.name(), "stat" | "lstat") => argument(0),
        _ => None,
    };
    path.is_some_and(|path| path.starts_with(DIRECTORY))
}
