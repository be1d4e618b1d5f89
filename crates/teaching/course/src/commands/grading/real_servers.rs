//! Grades the store as real servers: processes, sockets and files, in real time.
//!
//! PROBLEM     Such runs cannot be repeated exactly, and a busy machine must not cost a medal.
//! IDEA        No trial measures a speed, and each wait is long. What a slow machine can cause,
//!             such as refused requests, counts only if it happens three times in a row.
//! RULES       A wrong answer counts at once. A trial without a verdict wins nothing.
//! READ NEXT   real_servers/cluster.rs → client.rs → protocol.rs → faults.rs → backpressure.rs →
//!             chaos.rs

mod backpressure;
mod chaos;
mod client;
mod cluster;
pub(crate) mod extensions;
mod failure;
mod faults;
pub(crate) mod process;
mod protocol;
mod resource_usage;
mod site;

use std::sync::atomic::Ordering;

use anyhow::{Error, Result, ensure};
use splitbrain_core::Validity;
use splitbrain_search::grade::servers::{Row, screen};
use splitbrain_search::grade::{Attempts, Exercise, Graded, Grader, Medal, Standing};
use splitbrain_sim::measures::{Amount, Reading};
use splitbrain_term::write_err;

use crate::folder::Folder;
use crate::trials::{Run, Trial};
use cluster::Cluster;
use failure::{Failure, Undecided};
pub use site::Site;

pub(crate) const UNCONFINED: &str = "\
warning: with --real, the shop and the store's servers are NOT sandboxed. They
run as your user and can access your files, your environment variables and the
network. This is a fresh test: only the medals are compared.
";
const ATTEMPTS: u32 = 3;

/// The grading of one step.
struct Grading<'a> {
    site: &'a Site<'a>,
    step: &'a Folder,
    exercise: &'a Exercise,
    rows: Vec<Row>,
    details: Vec<String>,
}

/// Grades a step of real servers, with the seeds of the grader's exercise.
///
/// # Errors
/// When the trials cannot be run, have no verdict, or are stopped.
pub fn grade_servers(site: &Site<'_>, step: &Folder, grader: &Grader<'_>) -> Result<Graded> {
    let (exercise, (rows, details)) = (grader.exercise, Default::default());
    let mut grading = Grading { site, step, exercise, rows, details };
    let mut graded = grader.award(&mut grading)?;
    graded.screen = screen(grader, &graded, &grading.rows, &grading.details);
    Ok(graded)
}

/// For the code of another person: warns if real servers will run, or else returns their steps.
pub(crate) fn announce(folders: &[&Folder], are_allowed: bool) -> Result<Vec<&'static str>> {
    let real = folders.iter().filter(|folder| !folder.kind.is_sandboxed);
    let real = Vec::from_iter(real.map(|folder| folder.name));
    if are_allowed && !real.is_empty() {
        write_err(UNCONFINED)?;
        return Ok(Vec::new());
    }
    Ok(real)
}

/// The line for a step that is left out.
pub(crate) fn not_repeated(step: &str) -> String {
    format!("- {step:<20} not repeated: real servers need --real\n")
}

impl Attempts for Grading<'_> {
    type Error = Error;

    fn first(&mut self, graded: &mut Graded) -> Result<Standing> {
        for number in 0.. {
            match self.trial(Medal::Correct, number, graded)? {
                Some((Standing::Won, _)) => {}
                Some((standing, _)) => return Ok(standing),
                None => break,
            }
        }
        Ok(Standing::Won)
    }

    fn proof(&mut self, number: usize, graded: &mut Graded) -> Result<Option<(Standing, String)>> {
        Ok(self.trial(Medal::Proven, number, graded)?.map(|(standing, says)| {
            let result = if standing == Standing::Won { "passed" } else { "failed" };
            (standing, format!("{result}: {says}"))
        }))
    }
}

impl<'a> Grading<'a> {
    /// Runs one trial of a medal with each seed of this medal; `None` if it has no more trials.
    fn trial(
        &mut self,
        medal: Medal,
        number: usize,
        graded: &mut Graded,
    ) -> Result<Option<(Standing, &'a str)>> {
        let is_last = medal == Medal::Proven;
        let trials = self.step.settings.trials_for(medal);
        let clusters = self.exercise.all_clusters().enumerate().filter(|it| (it.0 > 0) == is_last);
        let seeds = Vec::from_iter(clusters.flat_map(|(_, clusters)| clusters.seeds.clone()));
        let all = (trials.len() * seeds.len()) as u64;
        ensure!(all > 0, "this step has no test for the {medal} medal");
        let Some(Trial { says, run, .. }) = trials.get(number) else { return Ok(None) };
        let mut standing = Standing::Won;
        for (done, seed) in ((number * seeds.len()) as u64..).zip(seeds) {
            (self.site.running)(done, all);
            graded.clusters += u64::from(!is_last);
            let readings = if is_last { &mut [][..] } else { &mut graded.readings };
            if let Err(why) = self.patiently(run, seed, readings) {
                let Failure { id, sentence, details, run } = why.downcast()?;
                (graded.verdict, graded.finding) = (Validity::Invalid, Some(id));
                (graded.story, graded.run, self.details) = (vec![sentence], run, details);
                standing = Standing::Missed;
                break;
            }
        }
        self.rows.push((medal, standing, says.clone()));
        Ok(Some((standing, says)))
    }

    /// Runs a trial, again if the machine may be to blame. The worst cost of all trials counts.
    fn patiently(&self, run: &Run, seed: u64, readings: &mut [Reading]) -> Result<()> {
        for left in (0..ATTEMPTS).rev() {
            let result = attempt(self.site, run, seed);
            ensure!(!self.site.stop.load(Ordering::Relaxed), "stopped");
            let is_doubtful = |why: &Error| {
                why.is::<Undecided>()
                    || why.downcast_ref().is_some_and(|it: &Failure| it.id == "AVAILABILITY-LOW")
            };
            if left > 0 && result.as_ref().is_err_and(is_doubtful) {
                continue;
            }
            let Some((name, value)) = result? else { break };
            let Some(known) = readings.iter_mut().find(|it| it.limit.name == name) else { break };
            let measured = Reading::new(&known.limit, Some(Amount::whole(value)));
            if measured.holds() || left == 0 || name != chaos::SERVED {
                if known.value.is_none() || measured.share() > known.share() {
                    *known = measured;
                }
                break;
            }
        }
        Ok(())
    }
}

/// Runs a trial once. Returns what it has measured, with the name of the limit for it.
fn attempt(site: &Site<'_>, run: &Run, seed: u64) -> Result<Option<(&'static str, u64)>> {
    let measure = |name, servers, probe: fn(&mut Cluster<'_>) -> Result<u64>| {
        Cluster::with(site, servers, probe).map(|value| Some((name, value)))
    };
    let check = |servers, probe: fn(&mut Cluster<'_>, u64) -> Result<()>| {
        Cluster::with(site, servers, |cluster| probe(cluster, seed)).map(|()| None)
    };
    match run {
        Run::Chaos(options) => Ok(Some((chaos::SERVED, chaos::run(site, options, seed)?))),
        Run::Ping => check(1, |cluster, _| protocol::ping(cluster)),
        Run::SetAndGet => check(1, |cluster, _| protocol::set_and_get(cluster)),
        Run::Syncs => check(1, |cluster, _| faults::syncs(cluster)),
        Run::PlainCommands => check(1, |cluster, _| protocol::plain_commands(cluster)),
        Run::Commands => check(1, protocol::commands),
        Run::SplitCommands => check(1, protocol::split_commands),
        Run::Pipeline => check(1, protocol::pipeline),
        Run::Restart => measure("folder-kb", 1, faults::restart),
        Run::LateAndDeadPeers => measure("idle-cpu-percent", 3, faults::late_and_dead_peers),
        Run::NoMajority => check(3, |cluster, _| faults::no_majority(cluster)),
        Run::AbsurdInput => check(2, backpressure::absurd_input),
        Run::DeafClient => measure("memory-growth-mb", 1, backpressure::deaf_client),
        Run::DeafPeer => check(3, |cluster, _| backpressure::deaf_peer(cluster)),
    }
}
