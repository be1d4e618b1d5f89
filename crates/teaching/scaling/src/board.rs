//! Describes a design for the page to draw. This needs no simulation, so it can follow every click.

use serde_json::{Value, json};

use crate::controls::CONTROLS;
use crate::design::{Cdn, Tier};
use crate::format::plural;
use crate::pricing;
use crate::setup::Setup;
use crate::topology::{Machine, REGIONS};

pub(crate) fn describe(setup: &Setup) -> Value {
    let item = |(tier, item, cost)| json!({"tier": tier, "item": item, "cost": cost});
    let offered = CONTROLS.iter().filter(|control| setup.level.offers(control.id));
    let disabled = offered.filter_map(|it| Some((it.id, it.unmet_need(&setup.selected)?)));
    json!({
        "level": setup.level.id,
        "design": setup.choices(),
        "code": setup.code(),
        "codeForSharing": setup.code_for_sharing(),
        "cost": pricing::cost(setup),
        "bill": Value::from_iter(pricing::bill(setup).into_iter().map(item)),
        "parts": pricing::moving_parts(setup),
        "disabled": Value::from_iter(disabled),
        "regions": REGIONS[..=usize::from(setup.scenario.has_distant_users)],
        "machines": Value::from_iter(setup.machines.iter().map(|it| machine(setup, it))),
    })
}

fn machine(Setup { design, .. }: &Setup, machine: &Machine) -> Value {
    let Machine { tier, region, shard, .. } = machine;
    let size = match tier {
        Tier::App | Tier::Database | Tier::Worker => plural(machine.cores(design), "core"),
        Tier::Balancer => format!("{} Gbit/s", design.uplink),
        Tier::Cdn if design.cdn == Cdn::Large => "large".into(),
        Tier::Cdn => "small".into(),
        _ => String::new(),
    };
    let name = machine.name(design);
    json!({"name": name, "tier": tier, "region": region, "size": size, "shard": shard})
}
