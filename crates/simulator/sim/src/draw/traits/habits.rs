//! What one run shows of a program: its long timers, the role of its leader, and the cost of
//! waiting.

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain_core::{CutMode, EventKind, NodeId, Time, Trace, ms};

use super::schedule::{add, cut_off};
use super::with_own_size;
use crate::recipe::declared::Habits;
use crate::recipe::deployment::Deployment;
use crate::{Declared, Detail, LEADS, Recipe, Subject, Variety};

/// The usual faults already outlast shorter timers.
const PERIOD_MIN: Duration = ms(1_000);
/// The run may end early: most timers are set long before.
const EVENTS_MAX: u64 = 30_000;

/// The habits of a program. They come from its usual settings, so all its clusters get the same.
pub(super) fn of<'a>(subject: &dyn Subject, declared: &'a Declared) -> &'a Habits {
    declared.habits.get_or_init(|| {
        let mut config = Variety::None.settings(with_own_size(subject, &subject.usual()).calm(), 0);
        let deployment = subject.deployments().first();
        config.nodes = deployment.and_then(Deployment::nodes).unwrap_or(config.nodes);
        (config.operations, config.events_max) = (config.operations.min(30), EVENTS_MAX);
        let mut recipe = Recipe::draw(subject.name(), subject.workload(), config, 0);
        recipe.deployment = deployment.filter(|it| it.load.is_none()).cloned().map(Box::new);
        // Some timers are set only for a node that is missed.
        let (duration, last) = (recipe.config.duration, NodeId(recipe.config.nodes - 1));
        let fault = cut_off(&recipe.config, vec![last], CutMode::Drop);
        add(&mut recipe, Time::ZERO + duration / 4, duration, fault);
        let run = crate::run(subject, &subject.adapt(recipe.clone()), Detail::Events);
        run.ok().and_then(|run| run.trace).map(|it| read(&it, &recipe)).unwrap_or_default()
    })
}

fn read(trace: &Trace, recipe: &Recipe) -> Habits {
    let (mut periods, mut leader) = (BTreeMap::new(), None);
    let end = trace.events.last().map_or(Time::ZERO, |it| it.at).min(recipe.last_at());
    let since = Time::from_nanos(end.as_nanos() / 4 * 3);
    let mut handlers = 0;
    for event in &trace.events {
        match event.kind {
            EventKind::TimerSet { expires_ns, .. } => {
                let period = expires_ns.since(event.at);
                if (PERIOD_MIN..=Declared::PERIOD_MAX).contains(&period) {
                    // Of similar timers, the longest stands for all.
                    let longest = periods.entry(period.as_millis().ilog2()).or_insert(period);
                    *longest = period.max(*longest);
                }
            }
            EventKind::Role { text } => {
                leader = leader.or(LEADS.into_iter().find(|it| *it == trace.text(text)));
            }
            EventKind::Deliver { .. } | EventKind::TimerFire { .. } => {
                handlers += u64::from((since..end).contains(&event.at));
            }
            _ => {}
        }
    }
    let millis = u64::try_from(end.since(since).as_millis()).unwrap_or(u64::MAX).max(1);
    let (idle_handlers, nodes) = (handlers * 1_000 / millis, recipe.config.nodes);
    Habits { periods: periods.into_values().collect(), leader, idle_handlers, nodes }
}
