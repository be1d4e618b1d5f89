//! `sim --sweep`: the capacity of a node.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use splitbrain_core::Validity;
use splitbrain_search::{Control, Plan, Session, Sweep, runs};
use splitbrain_sim::Subject;
use splitbrain_term::{write_err, write_out};

use crate::error::Result;
use crate::program::Program;

/// Sweeps the deployment of the plan's first seed, and returns the exit status.
#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
pub(crate) fn run(
    program: &Program,
    subject: &dyn Subject,
    plan: &Plan,
    lasts: Option<Duration>,
    session: &Session,
) -> Result<u8> {
    let (begun, all) = (Instant::now(), subject.deployments());
    let deployment = &all[usize::try_from(plan.seeds.start % all.len() as u64).unwrap_or(0)];
    let plan = Plan { config: plan.config.clone().calm(), ..plan.clone() };
    let control = Control { progress: &|_| (), stop: (program.stop)()? };
    let Some(sweep) = Sweep::run(subject, &plan, deployment, lasts, control)? else {
        write_err("stopped before the last rate\n")?;
        return Ok(Validity::Unknown.exit_status());
    };
    let kept = keep(&sweep, subject.name(), session);
    let mut screen = sweep.screen(session.style, begun.elapsed(), kept.as_deref().ok());
    screen.extend(kept.err().map(|why| runs::not_kept(&why)));
    if session.json {
        write_out(&format!("{:#}\n", sweep.describe()))?;
        write_err(&screen)?;
    } else {
        write_out(&screen)?;
    }
    let validity = match (sweep.finding(), sweep.capacity()) {
        (Some(_), _) => Validity::Invalid,
        (None, None) => Validity::Unknown,
        (None, Some(_)) => Validity::Valid,
    };
    Ok(validity.exit_status())
}

/// Writes the chart and the figures beside the folder of runs. Returns the file of the chart.
fn keep(sweep: &Sweep, node: &str, session: &Session) -> io::Result<PathBuf> {
    let folder = session.runs.with_file_name("sweeps");
    let name: String = node.chars().take(40).collect();
    let file = folder.join(name.replace(|char: char| !char.is_ascii_alphanumeric(), "-") + ".svg");
    fs::create_dir_all(&folder)?;
    fs::write(file.with_extension("json"), format!("{:#}\n", sweep.describe()))?;
    fs::write(&file, sweep.chart().svg())?;
    Ok(file)
}
