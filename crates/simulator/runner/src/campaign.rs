//! `campaign` and `merge`: a node in so many clusters that several machines share the work.
//!
//! PROBLEM     A billion clusters take months on one machine. On many machines, workers are killed,
//!             parts run twice, and results arrive in any order.
//! IDEA        The seeds are divided into units. The result of a unit is a small file, which
//!             depends only on the node, the settings and the seeds. The verdict is the sum of
//!             these files.
//! RULES       The verdict is the same, byte for byte, however the units were distributed.
//! READ NEXT   units.rs → tally.rs → result_file.rs → checksummed.rs → work.rs → seeds.rs →
//!             union.rs → job.rs → worker.rs → patience.rs

mod checksummed;
mod job;
mod patience;
mod result_file;
mod screen;
pub mod seeds;
mod tally;
mod union;
mod units;
mod work;
mod worker;

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Instant;

use splitbrain_core::Validity;
use splitbrain_core::account::Account;
use splitbrain_search::{Asked, Plan, Session};
use splitbrain_term::text::count;
use splitbrain_term::{write_err, write_out};

use crate::clusters::{self, Clusters};
use crate::error::{Context, Result, bail};
use crate::options::{Given, JSON, Opt, Usage, WORKLOAD};
use crate::program::{Program, expect_workload};
use crate::setup;
use job::NodeJob;
use result_file::{Named, list};
use union::Union;
use units::{SEEDS_MAX, units};
use work::Work;

pub use checksummed::{Checksummed, Format};
pub use job::{Finish, Job, Show, run_here};
pub use result_file::{VERDICT, other_results, result_paths, write};
pub use units::Share;
pub use worker::{Queue, Taken, Tasks, Worker};

/// The start of a result file's name if the campaign tests a `system.toml`.
pub const SYSTEM_PREFIX: &str = "system-";

/// The command `campaign` and its options.
pub const USAGE: Usage = Usage {
    name: "campaign",
    about: "Run a large number of simulations, on one machine or many",
    operand: None,
    groups: &[
        &[WORKLOAD],
        clusters::OPTIONS,
        &[
            Opt::value(
                "part",
                "I/N",
                "Run only part I of N, such as 17/1000; other workers run the other parts",
            ),
            Opt::value(
                "queue",
                "URL",
                "Distribute the work through a NATS server to all workers that run this command. \
                 Takes a URL such as nats://10.0.0.1:4222, or a file containing the URL",
            )
            .excluding(&["part"]),
            Opt::value(
                "out",
                "DIR",
                "The results directory (required without --queue). Seeds that already have a \
                 result there are skipped",
            ),
            JSON.requiring("out"),
        ],
    ],
};

/// The command `merge` and its options.
pub const MERGE: Usage = Usage {
    name: "merge",
    about: "Combine the results of a campaign from several workers or machines",
    operand: Some(("DIR...", "The results directories")),
    groups: &[&[JSON]],
};

/// What the user has asked of `campaign`.
#[derive(Debug)]
pub struct Campaign {
    clusters: Clusters,
    workload: Option<String>,
    asked: Asked,
    part: Option<Share>,
    /// The address of the queue, or the name of a file that contains it.
    pub queue: Option<String>,
    out: Option<PathBuf>,
    json: bool,
}

/// What the user has asked of `merge`.
#[derive(Debug)]
pub struct Merge {
    /// The results directories.
    pub folders: Vec<PathBuf>,
    /// Whether to print the verdict as JSON.
    pub json: bool,
}

impl Campaign {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        let clusters = Clusters::read(given)?;
        if clusters.count() > SEEDS_MAX {
            bail!("a campaign is limited to {} seeds", count(SEEDS_MAX));
        }
        if !given.has("out") && !given.has("queue") {
            bail!("missing results directory: pass --out <DIR>");
        }
        Ok(Self {
            clusters,
            workload: given.text("workload"),
            asked: setup::asked(given, Account::default()),
            part: given.value("part", str::parse)?,
            queue: given.text("queue"),
            out: given.text("out").map(PathBuf::from),
            json: given.has("json"),
        })
    }

    /// Runs the campaign, or a part of it.
    #[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
    pub(crate) fn run(&self, program: &Program, queue: Option<Queue>) -> Result<u8> {
        let begun = Instant::now();
        let (subject, clusters) = (program.subject()?, self.clusters.or(&program.clusters));
        expect_workload(subject.name(), subject.workload(), self.workload.as_deref())?;
        let plan = Plan { shrink_budget: 0, ..clusters.plan(&subject.usual()) };
        let campaign = result_file::Campaign::of(subject, &clusters, program.sources.as_deref())?;
        if subject.deployments().iter().flat_map(|it| &it.limits).any(|limit| !limit.required) {
            write_err("note: campaigns skip optional performance limits; use sim to check them\n")?;
        }
        if let Some(out) = &self.out {
            fs::create_dir_all(out).context(format_args!("failed to write {}", out.display()))?;
            check_folder(out, &campaign)?;
        }
        let share = self.part.unwrap_or(Share::ALL);
        let mine = (0..).zip(units(&plan.seeds)).filter(|(number, _)| share.has(*number));
        let mine: Vec<Range<u64>> = mine.map(|(_, unit)| unit).collect();
        if mine.is_empty() {
            write_err(&format!(
                "part {share} has no seeds: the campaign is too small for that many parts\n"
            ))?;
            return Ok(0);
        }
        let session = Session::here(self.json);
        let work = Work { subject, plan: &plan, units: &mine, stop: (program.stop)()? };
        if !setup::is_worthwhile(subject, &plan, &self.asked, work.stop)? {
            return Ok(Validity::Unknown.exit_status());
        }
        let job = NodeJob { campaign: &campaign, work: &work };
        let mut is_complete = false;
        if let Some(address) = &self.queue {
            let worker = Worker::new(&job, self.out.as_deref());
            is_complete = worker.run(queue.ok_or(NO_QUEUE)?, address, session.progress)?;
        }
        let Some(out) = &self.out else {
            return Ok(if is_complete { 0 } else { Validity::Unknown.exit_status() });
        };
        if self.queue.is_none() {
            run_here(&job, out, session.progress)?;
        }
        let Some(union) = self.union(&campaign, out, &work)? else {
            let is_stopped = work.stop.load(Ordering::Relaxed);
            write_err(if is_stopped {
                "stopped before the first result\n"
            } else {
                "no seed has a result\n"
            })?;
            return Ok(Validity::Unknown.exit_status());
        };
        let mut text = screen::screen(&union, &session, begun.elapsed());
        if let Some(part) = self.part {
            let (merge, folder) = (program.typed.command("merge"), out.display());
            text += &format!("  This is part {part}. To combine all parts: {merge} {folder}\n");
        }
        tell(&union, &text, self.json)
    }

    /// Adds the results in the folder, and writes the verdict on a whole campaign there. Returns
    /// `None` if there are no results.
    fn union(
        &self,
        campaign: &result_file::Campaign,
        out: &Path,
        work: &Work<'_>,
    ) -> Result<Option<Union>> {
        let files = work.units.iter().map(|unit| Named::new(out, campaign, unit));
        let mut files: Vec<Named> = files.filter(|file| file.path.exists()).collect();
        let others = other_results(out);
        if self.queue.is_some() && others.exists() {
            files.extend(list(&others)?);
        }
        if files.is_empty() {
            return Ok(None);
        }
        let is_whole = self.part.is_none_or(|part| part == Share::ALL);
        let wanted = if is_whole {
            vec![work.plan.seeds.clone()]
        } else {
            seeds::joined(work.units.to_vec())
        };
        let union = Union::of(files, Some(wanted))?;
        if self.part.is_none() {
            result_file::write(&out.join(VERDICT), &union.to_json())?;
        }
        Ok(Some(union))
    }
}

const NO_QUEUE: &str = "this program was built without queue support: build it with 'splitbrain \
                        build --queue', or call Test::queue in main";

impl Merge {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        if given.operands.is_empty() {
            bail!("missing argument: the results directories to merge");
        }
        let folders = given.operands.iter().map(PathBuf::from).collect();
        Ok(Self { folders, json: given.has("json") })
    }

    /// Whether any of the directories contains results for a `system.toml`.
    pub fn is_for_system(&self) -> bool {
        let mut paths = self.folders.iter().flat_map(|it| result_paths(it).unwrap_or_default());
        paths.any(|it| {
            it.file_name().is_some_and(|it| it.to_string_lossy().starts_with(SYSTEM_PREFIX))
        })
    }

    /// Adds the results of several folders, and returns the exit status.
    ///
    /// # Errors
    /// When a result cannot be read, or belongs to another campaign.
    #[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
    pub fn run(&self) -> Result<u8> {
        let begun = Instant::now();
        let mut files = Vec::new();
        for folder in &self.folders {
            files.extend(list(folder)?);
        }
        let union = Union::of(files, None)?;
        let text = screen::screen(&union, &Session::here(self.json), begun.elapsed());
        tell(&union, &text, self.json)
    }
}

/// Prints the verdict, and returns the exit status.
fn tell(union: &Union, screen: &str, json: bool) -> Result<u8> {
    if json {
        write_out(&union.to_json())?;
        write_err(screen)?;
    } else {
        write_out(screen)?;
    }
    Ok(union.validity().exit_status())
}

/// Checks that the folder has no results of another campaign, because they could not be merged.
fn check_folder(folder: &Path, campaign: &result_file::Campaign) -> Result<()> {
    let files = list(folder)?;
    let other = files.iter().find(|file| **file != Named::new(folder, campaign, &file.seeds()));
    if let Some(other) = other {
        other.read(Some(campaign)).context("choose another directory for this campaign")?;
    }
    Ok(())
}
