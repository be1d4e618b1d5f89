//! Uses the system as people do, without any fault or overlap, and describes what that writes.
//!
//! A single visit writes one of everything. Real users also add a second note, come back for
//! another order, and comment on each other's posts.

use std::collections::BTreeSet;

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::recipe::pair::{Pair, PairKind, Start};

use super::driver::Driver;
use super::survey;
use crate::races::objects::{creators, is_login};
use crate::races::outline::{Outline, RequestOutline};
use crate::races::trial::{A, B};
use crate::run::result::Halt;

pub(super) fn use_system(driver: &mut Driver<'_, '_>) -> Result<Outline, Halt> {
    survey::start(driver)?;
    survey::send_all(driver)?;

    for session in driver.sessions() {
        let mut user = driver.new_user(session, A);
        let steps = (0..driver.steps.len()).filter(|step| driver.steps[*step].session == session);
        let steps = Vec::from_iter(steps);

        for &step in &steps {
            let (request, mut again) = (driver.steps[step].request.clone(), user.clone());
            again.ids = driver.new_user(session, A).ids;

            driver.send(&mut user, step, &request)?;
            if driver.steps[step].writes && !is_login(&driver.steps, step) {
                driver.send(&mut again, step, &request)?;
            }
        }

        user.ids = driver.new_user(session, A).ids;
        user.webhooks.clear();
        let logins = BTreeSet::from_iter(steps.iter().filter(|it| is_login(&driver.steps, **it)));
        driver.send_steps(&mut user, |step, _| !logins.contains(&step))?;

        for &step in &steps {
            share_object(driver, step)?;
        }
    }

    driver.database.snapshot(driver.run, true)?;

    // The trials' database client has to make room for that of the snapshot.
    let world = &mut driver.run.world;
    if let Some(operator) = world.system.operator.filter(|host| world.hosts[*host].is_running) {
        world.kill(operator, DiskLoss::KeepAll);
    }
    Ok(outline(driver))
}

/// Lets two users send a write for an object that the first has created.
fn share_object(driver: &mut Driver<'_, '_>, step: usize) -> Result<(), Halt> {
    let creator = creators(&driver.steps, step).pop().filter(|_| driver.steps[step].writes);
    let Some(creator) = creator else { return Ok(()) };
    let pair =
        Pair { kind: PairKind::SharedObject(creator), steps: [step; 2], start: Start::Current };

    let mut owner = driver.arrive(step, A)?;
    let mut other = driver.another_user(&pair, &owner, B)?;
    other.ids = driver.new_user(driver.steps[step].session, B).ids;

    let request = driver.steps[step].request.clone();
    driver.send(&mut owner, step, &request)?;
    driver.send(&mut other, step, &request).map(drop)
}

fn outline(driver: &Driver<'_, '_>) -> Outline {
    let mut requests = Vec::<RequestOutline>::new();
    for step in driver.steps.iter().filter(|step| step.has_succeeded) {
        if requests.iter().all(|known| known.name != step.name) {
            requests.push(step.outline());
        }
    }

    let tables = driver.database.tables.iter().filter(|table| table.bookkeeping.is_none());
    let tables = tables.map(|table| (table.name.clone(), table.outline())).collect();
    Outline { tables, requests }
}
