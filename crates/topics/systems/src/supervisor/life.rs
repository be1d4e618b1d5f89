//! An input: the life of a supervisor, with all that happens to its children.
//!
//! RULES       An exit of a child that does not run is skipped. So each part of a life is a life.

use std::fmt;

use splitbrain::task::{Draw, Rng};

use super::spec::{Reason, Restart, Spec, Strategy};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Life {
    pub(super) spec: Spec,
    pub(super) incidents: Vec<Incident>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Incident {
    pub(super) second: u64,
    /// These children all exit before the supervisor hears of the first.
    pub(super) exits: Vec<(usize, Reason)>,
    /// A child, once for each of its starts that fails. Empty if there are several exits.
    pub(super) failing: Vec<usize>,
}

/// What the children can see of their supervisor.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Action {
    Start(usize),
    FailedStart(usize),
    Stop(usize),
    GiveUp,
}

/// One life in so many is long, to show whether the supervisor's memory grows.
const LONG_IN: u64 = 40;

impl Life {
    pub(super) fn draw(draw: Draw) -> Self {
        use Restart::{Permanent, Temporary, Transient};
        let rng = &mut draw.key.rng();
        let (count, intensity, period) = match draw.is_varied {
            true => (below(rng, 13), below(rng, 13), *rng.pick(&[1, 2, 60, 3_600])),
            false => (2 + below(rng, 4), 1 + below(rng, 4), *rng.pick(&[1, 1, 2, 5])),
        };
        let child = |_| *rng.pick(&[Permanent, Permanent, Transient, Transient, Temporary]);
        let children = (0..count).map(child).collect();
        let spec = Spec { strategy: *rng.pick(&Strategy::ALL), children, intensity, period };
        if !draw.is_varied && draw.seed % LONG_IN == LONG_IN - 1 {
            return Self::long(spec);
        }
        let mut second = 0;
        let incident = |_| {
            second += rng.pick(&[0, 0, 0, 1, period / 2, period, period + 1]);
            Incident::draw(rng, second, &spec)
        };
        let incidents = (0..count * 4).map(incident).collect();
        Self { spec, incidents }
    }

    /// A thousand crashes, as close together as the intensity allows.
    fn long(mut spec: Spec) -> Self {
        spec.children[0] = Restart::Permanent;
        let crash = |number| Incident {
            second: number * (spec.period + 1) / spec.intensity as u64,
            exits: vec![(0, Reason::Crash)],
            failing: Vec::new(),
        };
        Self { incidents: (0..1_000).map(crash).collect(), spec }
    }

    pub(super) fn smaller(&self) -> Vec<Self> {
        /// Of a long life, only so many incidents are changed one by one.
        const SINGLY: usize = 48;
        let (count, mut all) = (self.incidents.len(), Vec::new());
        let mut add = |change: &dyn Fn(&mut Self)| {
            let mut life = self.clone();
            change(&mut life);
            all.extend((life != *self).then_some(life));
        };
        add(&|life| life.incidents.truncate(count / 2));
        for at in (0..count).rev().take(SINGLY) {
            add(&|life| drop(life.incidents.remove(at)));
            add(&|life| {
                life.incidents.remove(at);
                life.spec.intensity = life.spec.intensity.saturating_sub(1).max(1);
            });
        }
        for child in 0..self.spec.children.len() {
            add(&|life| life.remove(child));
            add(&|life| life.spec.children[child] = Restart::Permanent);
        }
        add(&|life| life.spec.strategy = Strategy::OneForOne);
        for (at, incident) in self.incidents.iter().enumerate().take(SINGLY) {
            add(&|life| _ = life.incidents[at].failing.pop());
            for exit in 0..incident.exits.len() {
                add(&|life| _ = life.incidents[at].exits.remove(exit));
                add(&|life| life.incidents[at].exits[exit].1 = Reason::Crash);
            }
        }
        all
    }

    fn remove(&mut self, gone: usize) {
        let renumber = |child: &mut usize| {
            let stays = *child != gone;
            *child -= usize::from(*child > gone);
            stays
        };
        self.spec.children.remove(gone);
        for incident in &mut self.incidents {
            incident.exits.retain_mut(|(child, _)| renumber(child));
            incident.failing.retain_mut(renumber);
        }
    }
}

impl Incident {
    fn draw(rng: &mut Rng, second: u64, spec: &Spec) -> Self {
        use Reason::{Crash, Normal, Shutdown};
        let mut children: Vec<usize> = (0..spec.children.len()).collect();
        rng.shuffle(&mut children);
        let (exits, failing) = match rng.below(16) {
            0..=2 => (2 + below(rng, 2), Vec::new()),
            3 | 4 => (1, vec![*rng.pick(&children), *rng.pick(&children)]),
            5 => (1, vec![children[0]; 1 + below(rng, spec.intensity + 1)]),
            _ => (1, Vec::new()),
        };
        let exit = |child| (child, *rng.pick(&[Crash, Crash, Normal, Shutdown]));
        Self { second, exits: children.into_iter().take(exits).map(exit).collect(), failing }
    }
}

fn below(rng: &mut Rng, bound: usize) -> usize {
    usize::try_from(rng.below(bound as u64)).expect("it is less than a usize")
}

/// Removes one copy of an item from a list. Returns whether there was one.
pub(super) fn take<T: PartialEq>(list: &mut Vec<T>, item: &T) -> bool {
    list.iter().position(|it| it == item).map(|at| list.remove(at)).is_some()
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Start(child) => write!(f, "start {child}"),
            Self::FailedStart(child) => write!(f, "start {child} (fails)"),
            Self::Stop(child) => write!(f, "stop {child}"),
            Self::GiveUp => f.write_str("give up"),
        }
    }
}
