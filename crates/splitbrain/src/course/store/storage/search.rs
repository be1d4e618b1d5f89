//! The search for one or two crashes after which a log breaks its promise.
//!
//! IDEA        The first life makes the calls of the script. After each of its crashes, a second
//!             life recovers and writes again. After a crash of that one, a third only recovers.
//! RULES       A flipped bit may cost the records of the last sync, because it looks like a crash
//!             in that sync. Earlier records must be returned, or else an error.
//! CAVEATS     All pairs of crashes would take too long. After a few typical first crashes, the
//!             second comes at every moment. After all others, it comes at the end.

use std::collections::BTreeSet;
use std::rc::Rc;

use splitbrain_core::Fingerprint;

use super::crash::{self, Crash, Tears};
use super::disk::{Disk, Operation, Simulated};
use super::life::{Life, Moment, Open};
use super::promise::{Breach, Promise};
use super::script::{Call, Purpose, Script, Step};

/// A broken promise, and the lives that lead to it.
#[derive(Hash)]
pub(crate) struct Failure {
    pub(super) breach: Breach,
    pub(super) scenes: Vec<Scene>,
}

/// A life up to its crash, or up to the breach.
#[derive(Hash)]
pub(super) struct Scene {
    pub(super) recovered: Option<Vec<Vec<u8>>>,
    pub(super) calls: Vec<Call>,
    pub(super) operations: Vec<Operation>,
    pub(super) moment: Moment,
    pub(super) crash: Option<Crash>,
}

/// The calls of a life, and how it ends.
#[derive(Clone, Copy)]
struct Plan<'a> {
    calls: &'a [Call],
    end: End<'a>,
    /// The number of the file operation that fails.
    failing: Option<usize>,
}

#[derive(Clone, Copy)]
enum End<'a> {
    Nothing,
    /// The power fails after the last call.
    Power,
    /// Every crash at every moment.
    Anywhere(Tears),
    /// A bit flips after the last call. The last sync must be for one record.
    Flip(&'a Script),
}

struct Search {
    open: Open,
    /// The states that were tried, each with the number of lives that were left.
    seen: BTreeSet<u64>,
}

/// Tries the crashes of a script. If all is well, returns the life without a crash.
pub(super) fn search(open: Open, step: Step, script: &Script) -> Result<Life, Failure> {
    let run = |plans: &[Plan<'_>]| {
        Search { open, seen: BTreeSet::new() }.live(Disk::default(), &Rc::default(), plans)
    };
    let plan = |calls, end| Plan { calls, end, failing: None };
    let (first, last) = (|end| plan(&script.calls, end), plan(&[], End::Nothing));
    let (few, all): (Tears, Tears) = match step {
        Step::Log => (crash::few_cuts, crash::all_cuts),
        Step::Damage | Step::Compaction => (crash::little_damage, crash::all_damage),
    };
    let append = [Call::Append(b"yak".into()), Call::Sync];
    let batch = [&[Call::Append(b"wolf".into())], &append[..]].concat();
    let replace = [Call::Replace(vec![b"zebra".into()])];
    let sealed = [&script.calls[..], &[Call::Sync], &append].concat();
    let life = run(&[first(End::Power), last])?;
    match script.purpose {
        Purpose::Costs => return Ok(life),
        Purpose::Size => return run(&[first(End::Anywhere(crash::few_cuts)), last]),
        Purpose::OneCrash | Purpose::Crashes | Purpose::Errors => {}
    }
    run(&[first(End::Anywhere(all)), last])?;
    run(&[plan(&sealed, End::Power), last])?;
    if step != Step::Log {
        run(&[plan(&sealed, End::Flip(script)), last])?;
    }
    if script.purpose == Purpose::OneCrash {
        return Ok(life);
    }
    run(&[first(End::Anywhere(all)), plan(&append, End::Power), last])?;
    let seconds: &[&[Call]] =
        if step == Step::Compaction { &[&batch, &replace] } else { &[&batch] };
    for second in seconds {
        run(&[first(End::Anywhere(few)), plan(second, End::Anywhere(few)), last])?;
    }
    if step != Step::Log {
        // A recovery must not forget what was synced before it.
        run(&[first(End::Power), plan(&append, End::Flip(script)), last])?;
    }
    for second in seconds.iter().filter(|_| script.purpose == Purpose::Errors) {
        let folder = Simulated::new(Crash::worst(&life.end().disk).leaves(&life.end().disk), None);
        for at in 0..Life::new(open, &folder, &life.end().promise, second).operations.len() {
            run(&[
                first(End::Power),
                Plan { failing: Some(at), ..plan(second, End::Power) },
                last,
            ])?;
        }
    }
    Ok(life)
}

impl Search {
    /// Lives by the first plan, and after each of its crashes by the others.
    fn live(
        &mut self,
        disk: Disk,
        owed: &Rc<Promise>,
        plans: &[Plan<'_>],
    ) -> Result<Life, Failure> {
        let Plan { calls, end, failing } = plans[0];
        let life = Life::new(self.open, &Simulated::new(disk, failing), owed, calls);
        let scene = |moment: &Moment, crash| Scene {
            recovered: life.recovered.clone(),
            calls: calls[..moment.calls].to_vec(),
            operations: life.operations[..moment.operations].to_vec(),
            moment: moment.clone(),
            crash,
        };
        if let Some(breach) = life.breach.clone() {
            return Err(Failure { breach, scenes: vec![scene(life.end(), None)] });
        }
        let skipped = if matches!(end, End::Anywhere(_)) { 0 } else { life.moments.len() - 1 };
        for moment in &life.moments[skipped..] {
            let mut promise = Rc::clone(&moment.promise);
            let crashes = match end {
                End::Nothing => break,
                End::Power => vec![Crash::worst(&moment.disk)],
                End::Anywhere(tears) => Crash::all(&moment.disk, tears),
                End::Flip(script) => {
                    let weaker = Rc::make_mut(&mut promise);
                    (weaker.synced, weaker.is_damaged) = (weaker.synced - 1, true);
                    Crash::flips(&moment.disk, script.key)
                }
            };
            let promised = Fingerprint::of(&(plans.len(), &promise)).0;
            for crash in crashes {
                let left = crash.leaves(&moment.disk);
                if self.seen.insert(Fingerprint::of(&(promised, &left)).0)
                    && let Err(mut failure) = self.live(left, &promise, &plans[1..])
                {
                    failure.scenes.insert(0, scene(moment, Some(crash)));
                    return Err(failure);
                }
            }
        }
        Ok(life)
    }
}
