//! A run of the explorer on the stage: a scenario or a counterexample, and a reader's moves.
//!
//! IDEA        At the reader's first move, the given steps end. From then on, messages arrive in
//!             the order in which they were sent. A timer expires only by a move.
//! RULES       A step takes one millisecond, as in the trace: the time of a move says how many
//!             steps come before it.
//! CAVEATS     The explorer has no pauses, no last phase, no clock that goes back, and only one
//!             partition at a time. Such moves do nothing.

use std::ops::Range;

use splitbrain_core::moves::{Move, Moves};
use splitbrain_core::{NodeId, Time};

use super::{Played, Player};
use crate::bounds::{Bounds, Budget, Cuts, Timers};
use crate::describe::{CYCLE, first_state, step_text};
use crate::scenario::{Action, Line, Scenario, ScenarioError, ScenarioStep};
use crate::search::System;
use crate::state::{Link, Step, StepKind};

/// The maximum number of steps after the last move. Some messages cause each other for ever.
const FREE_STEPS_MAX: usize = 400;

/// The steps with which a run on the stage begins.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub enum Opening<'a> {
    /// A scenario.
    Scenario(&'a Scenario),
    /// The steps of a counterexample, and the bounds of its search.
    Steps(&'a Bounds, &'a [String]),
}

impl Opening<'_> {
    /// Whether these steps count crashes within a handler among its outcomes.
    pub(crate) fn crashes_in_handlers(self) -> bool {
        match self {
            Self::Scenario(scenario) => scenario.has_step(ScenarioStep::crashes_in_handler),
            Self::Steps(bounds, _) => bounds.crashes.is_left(),
        }
    }
}

/// A run on the stage. Times are numbers of steps.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Staged {
    /// The run.
    pub played: Played,
    /// The paragraphs, each with the time at which its steps begin.
    pub paragraphs: Vec<(usize, String)>,
    /// The steps that a reader need not see.
    pub quiet: Vec<Range<usize>>,
    /// The time after the last move.
    pub moved: usize,
    /// The number of steps.
    pub end: usize,
}

/// The same bounds, with room for these moves.
pub(crate) fn widened(mut bounds: Bounds, moves: &Moves) -> Bounds {
    let widen = |budget: &mut Budget, is_needed: fn(&Move) -> bool| {
        if budget.is_left() || moves.iter().any(|(_, made)| is_needed(made)) {
            *budget = Budget::UNLIMITED;
        }
    };
    widen(&mut bounds.crashes, |it| matches!(it, Move::Crash(_)));
    widen(&mut bounds.losses, |it| matches!(it, Move::Lose(..)));
    widen(&mut bounds.partitions, |it| matches!(it, Move::Cut(..) | Move::CutOneWay(..)));
    Bounds { expiries: Budget::UNLIMITED, timers: Timers::Any, cuts: Cuts::OneWay, ..bounds }
}

impl System {
    /// Plays the opening and the moves. The clients from `first_client` on are those of the moves.
    pub(crate) fn stage(
        mut self,
        opening: Opening<'_>,
        moves: &Moves,
        first_client: usize,
    ) -> Result<Staged, ScenarioError> {
        self.layout.has_idle_steps = true;
        let (at_once, begin) = match opening {
            Opening::Scenario(scenario) => (&scenario.at_once[..], None),
            Opening::Steps(_, steps) => {
                (&[][..], (0..self.first.len()).find(|at| steps.contains(&first_state(*at))))
            }
        };
        let mut player = Player::new(&self, at_once, begin.unwrap_or(0))?;
        let (mut paragraphs, mut quiet) = (Vec::new(), Vec::new());
        player.limit = moves.first().map_or(usize::MAX, |(at, _)| steps_before(*at));
        match opening {
            Opening::Scenario(it) => player.tell(&it.lines, &mut paragraphs, &mut quiet)?,
            Opening::Steps(_, steps) => player.repeat(steps)?,
        }
        let (mut client, mut moved) = (first_client, 0);
        for (nth, (_, made)) in moves.iter().enumerate() {
            player.limit = usize::MAX;
            player.make(made, client)?;
            client += usize::from(matches!(made, Move::Ask(..)));
            moved = player.steps.len();
            let next = moves.get(nth + 1).map(|(at, _)| steps_before(*at));
            player.limit = next.unwrap_or(usize::MAX).min(moved + FREE_STEPS_MAX);
            player.settle(0, &[])?;
        }
        let end = player.steps.len();
        Ok(Staged { played: player.finish(Vec::new()), paragraphs, quiet, moved, end })
    }
}

fn steps_before(at: Time) -> usize {
    usize::try_from(at.as_nanos() / 1_000_000).unwrap_or(usize::MAX)
}

impl Player<'_> {
    /// Takes the steps of a scenario, until the reader takes over or an assertion fails.
    fn tell(
        &mut self,
        lines: &[Line],
        paragraphs: &mut Vec<(usize, String)>,
        quiet: &mut Vec<Range<usize>>,
    ) -> Result<(), ScenarioError> {
        for line in lines {
            let begin = self.steps.len();
            match line {
                _ if self.has_stopped() => break,
                Line::Text(text) => paragraphs.push((begin, text.clone())),
                Line::Step(ScenarioStep { action: Action::Show(_), .. }) => {}
                Line::Step(step) => {
                    self.play(step)?;
                    quiet.extend(step.is_hidden.then_some(begin..self.steps.len()));
                }
            }
        }
        Ok(())
    }

    /// Takes the steps of a counterexample, as long as they are possible.
    fn repeat(&mut self, lines: &[String]) -> Result<(), ScenarioError> {
        let System { layout, first, .. } = self.system;
        let is_first = |line: &String| (0..first.len()).any(|at| *line == first_state(at));
        for line in lines.iter().filter(|line| *line != CYCLE && !is_first(line)) {
            let (wanted, way) = without_outcome(line);
            let mut successors = self.successors(0, &|_| true)?;
            successors.retain(|(step, _)| {
                let text =
                    step_text(&mut *self.system.shared().cluster, layout, &self.state, *step);
                without_outcome(&text).0 == wanted
            });
            match successors.into_iter().nth(way) {
                Some(successor) if !self.has_stopped() => self.step(successor),
                _ => break,
            }
        }
        Ok(())
    }

    /// Takes the steps of a move, if they are possible.
    fn make(&mut self, made: &Move, client: usize) -> Result<(), ScenarioError> {
        let cut = |side: &[NodeId], one_way| Action::Cut { side: side.into(), one_way };
        let tick = self.system.layout.bounds.clocks.map_or(0, |clock| clock.tick.as_millis());
        let actions = match made {
            Move::Ask(_, node, _) => vec![Action::Ask { client, node: *node, request: "".into() }],
            Move::Crash(node) => vec![Action::Crash(*node)],
            Move::Start(node) => vec![Action::Start(*node)],
            Move::Cut(side, _) => vec![Action::Heal, cut(side, false)],
            Move::CutOneWay(side, _) => vec![Action::Heal, cut(side, true)],
            Move::Heal => vec![Action::Heal],
            Move::Lose(from, to, older) => return self.lose(*from, *to, *older),
            Move::Expire(node, timer) => vec![Action::Expire { node: *node, timer: timer.clone() }],
            Move::Skew(node, by) => {
                let ticks = u128::try_from(*by).ok().and_then(|by| by.checked_div(tick));
                let ticks = ticks.map_or(0, |ticks| ticks.clamp(1, 100) as u16);
                vec![Action::Tick { node: *node, ticks }]
            }
            Move::Pause(_) | Move::Resume(_) | Move::Lie(..) | Move::Finish => Vec::new(),
        };
        for action in actions {
            let (is_optional, is_hidden) = (true, false);
            self.play(&ScenarioStep { line: 0, action, outcome: None, is_optional, is_hidden })?;
        }
        Ok(())
    }

    fn lose(&mut self, from: NodeId, to: NodeId, older: usize) -> Result<(), ScenarioError> {
        let link = Link { from: from.0, to: to.0 };
        let mut on_link = self.under_way.iter().filter(|it| self.expander.cache.link(**it) == link);
        let Some(&message) = on_link.nth(older) else { return Ok(()) };
        let loses = |step: &Step| step.kind == StepKind::Lose && step.input == message;
        match self.successors(0, &loses)?.into_iter().next() {
            Some(successor) if !self.is_over => self.take(0, successor),
            _ => Ok(()),
        }
    }
}

/// A step without the brackets that select its outcome, and the number of this outcome, from 0.
fn without_outcome(line: &str) -> (&str, usize) {
    let number =
        |outcome: &str| outcome.rsplit_once("way ")?.1.parse::<usize>().ok()?.checked_sub(1);
    let parted = line.strip_suffix(']').and_then(|line| line.rsplit_once(" ["));
    parted.and_then(|(step, outcome)| Some((step, number(outcome)?))).unwrap_or((line, 0))
}
