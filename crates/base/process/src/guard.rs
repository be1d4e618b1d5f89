//! Kills the groups of this process if it dies before it can do so.
//!
//! IDEA        A shell waits for the end of a pipe from this process. Each line that it gets is the
//!             complete list of the groups that run. So it never kills one that has ended.

use std::collections::BTreeSet;
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};

const SCRIPT: &str = "trap '' HUP INT TERM
while read -r line; do groups=$line; done
for group in $groups; do kill -9 -$group; done";

/// The groups that run, and their guard from the first one on.
static GUARDED: Mutex<(BTreeSet<u32>, Option<Guard>)> = Mutex::new((BTreeSet::new(), None));

pub(crate) struct Guard {
    pub(crate) shell: Child,
}

pub(crate) fn watch(group: u32) -> io::Result<()> {
    let (groups, guard) = &mut *GUARDED.lock().unwrap_or_else(PoisonError::into_inner);
    groups.insert(group);
    if guard.as_mut().is_none_or(|guard| guard.tell(groups).is_err()) {
        guard.insert(Guard::start()?).tell(groups)?;
    }
    Ok(())
}

pub(crate) fn release(group: u32) {
    let (groups, guard) = &mut *GUARDED.lock().unwrap_or_else(PoisonError::into_inner);
    groups.remove(&group);
    // If this fails, the guard has ended, and cannot kill anything.
    _ = guard.as_mut().map(|guard| guard.tell(groups));
}

impl Guard {
    pub(crate) fn start() -> io::Result<Self> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SCRIPT]).process_group(0).current_dir("/").stdin(Stdio::piped());
        Ok(Self { shell: shell.stdout(Stdio::null()).stderr(Stdio::null()).spawn()? })
    }

    pub(crate) fn tell(&mut self, groups: &BTreeSet<u32>) -> io::Result<()> {
        let line: String = groups.iter().map(|group| format!("{group} ")).collect();
        self.shell
            .stdin
            .iter_mut()
            .try_for_each(|pipe| pipe.write_all(format!("{line}\n").as_bytes()))
    }
}
