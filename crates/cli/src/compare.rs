//! `splitbrain compare`: two built-in nodes in the same clusters.
//!
//! IDEA        Each node is a program of its own. The old one writes a baseline, and the new one
//!             reads it.

use std::io::Write as _;
use std::process::{ExitStatus, Stdio};

use anyhow::{Context, Result, bail, ensure};
use splitbrain_runner::{COULD_NOT_RUN, Command};

use crate::nodes::{self, Job};
use crate::{catalog, compiled};

/// Compares the last of the `names` with the one before it, with its original, or with a baseline.
pub(crate) fn compare(names: &[String], words: &[String]) -> Result<u8> {
    let Command::Compare(options) = Command::parse(words)? else {
        unreachable!("missing node name")
    };
    let new = catalog::simulated(names.last().context("specify a node to compare")?)?;
    let has_file = options.baseline.is_some() || options.save.is_some();
    let old = match names {
        [_] if has_file => {
            return compiled::hand_over(nodes::command(&new.name, Job::Short)?.args(words));
        }
        [_] if new.patch.is_some() => &new.original,
        [_] => bail!("specify a second node, --save FILE or --baseline FILE"),
        _ if has_file => bail!("--save and --baseline only work with a single node"),
        [old, ..] if std::path::Path::new(old).is_file() && catalog::find(old).is_err() => {
            bail!("{old} is a file; try: splitbrain compare {} --baseline {old}", new.name)
        }
        _ => &names[0],
    };
    let old = catalog::simulated(old)?;
    let ((one, its), (other, workload)) = ((&old.name, &old.workload), (&new.name, &new.workload));
    ensure!(
        its == workload,
        "cannot compare different workloads: {one} implements {its}, but {other} implements \
         {workload}"
    );
    let (mut first, mut second) =
        (nodes::command(one, Job::Short)?, nodes::command(other, Job::Short)?);
    first
        .args(["compare", "--save=-", "--first-round"])
        .args(options.options)
        .args(options.threads);
    let baseline = first.stderr(Stdio::inherit()).output()?;
    if !baseline.status.success() {
        return Ok(code(baseline.status));
    }
    second.args(words).arg("--old-program").arg(first.get_program());
    let mut second = second.arg("--baseline=-").stdin(Stdio::piped()).spawn()?;
    // If the program ends before it has read all, it says why.
    let _ = second.stdin.take().map(|mut input| input.write_all(&baseline.stdout));
    Ok(code(second.wait()?))
}

fn code(status: ExitStatus) -> u8 {
    status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(COULD_NOT_RUN)
}
