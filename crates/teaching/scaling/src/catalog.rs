//! Lists the levels and controls for the page.

use serde_json::{Value, json};

use crate::bad_day::BadDay;
use crate::controls::{self, CONTROLS, Control};
use crate::format::rounded;
use crate::levels::{LEVELS, Level};
use crate::scenario::Product;
use crate::setup::Setup;
use crate::{MODEL_VERSION, estimates, goals, growth, pricing};

pub(crate) fn catalog() -> Result<Value, String> {
    let levels = LEVELS.into_iter().map(describe).collect::<Result<Value, _>>()?;
    let controls = Value::from_iter(CONTROLS.iter().map(Control::to_json));
    Ok(json!({"model": MODEL_VERSION, "levels": levels, "controls": controls}))
}

/// The moving parts of the best known design.
pub(crate) fn par(level: &'static Level) -> Result<Vec<&'static str>, String> {
    let best = Setup::new(level, &controls::parse(level.solutions[0])?)?;
    Ok(pricing::moving_parts(&best))
}

fn describe(level: &'static Level) -> Result<Value, String> {
    let setup = |settings: &str| Setup::new(level, &controls::parse(settings)?);
    let won = controls::parse(level.previous.map_or("", |previous| previous.solutions[0]))?;
    let start = growth::carry_forward(level, &won)?;
    let solutions = level.solutions.iter().map(|it| setup(it).map(|it| it.choices()));
    let is_open = level.scenario.product != Product::Photos;
    let users = if is_open { "people online" } else { "daily users" };
    let controls = CONTROLS.iter().map(|control| control.id).filter(|id| level.offers(id));
    let bad_day = |day: &BadDay| {
        let goals = describe_goals(&start.on(*day)?);
        Ok(json!({"id": day, "title": day.title(), "brief": day.brief(), "goals": goals}))
    };
    let estimates = level.estimates.iter().map(|it| estimates::question(&start, *it));
    Ok(json!({
        "id": level.id,
        "title": level.title,
        "open": is_open,
        "audience": format!("{} {users}", rounded(level.scenario.users)),
        "brief": level.brief,
        "budget": level.budget,
        "par": {"parts": par(level)?.len()},
        "controls": Value::from_iter(controls),
        "start": start.choices(),
        "solutions": solutions.collect::<Result<Value, _>>()?,
        "goals": describe_goals(&start),
        "badDays": level.bad_days.iter().map(bad_day).collect::<Result<Value, String>>()?,
        "sizes": level.sizes.map(controls::parse).transpose()?,
        "estimates": Value::from_iter(estimates),
        "facts": estimates::facts(&start),
        "hints": level.hints,
        "lesson": level.lesson,
        "story": level.story,
    }))
}

fn describe_goals(setup: &Setup) -> Value {
    goals::of(setup).into_iter().map(|(id, text)| json!({"id": id, "text": text})).collect()
}
