//! Reads the `region` of each machine and client, and the latencies under `[regions]`.

use litemap::LiteMap;

use super::fields::{Entry, Fields, Parsed, choices};
use super::model::System;
use super::template::is_in_names;
use super::topology::Regions;
use crate::ids::HostId;
use crate::time::MS;

const DEFAULT_LATENCY: u64 = 40 * MS;

/// Places a program's instances in its regions, in turn.
pub(super) fn place(system: &mut System, hosts: &[HostId], fields: &Fields<'_>) -> Parsed<()> {
    let Some(entry) = fields.get("region") else { return Ok(()) };
    let names = entry.texts()?;
    if names.is_empty() || names.iter().any(|it| it.is_empty() || !it.chars().all(is_in_names)) {
        return Err(
            entry.error("a region's name must consist of letters, digits, hyphens or underscores")
        );
    }
    if names.len() > hosts.len() {
        let count = names.len();
        return Err(entry.error(format!("to run in {count} regions, set copies = {count} or more")));
    }
    let names = names.iter().map(|it| it.to_ascii_lowercase()).cycle();
    system.regions.of_host.extend(hosts.iter().copied().zip(names));
    Ok(())
}

pub(super) fn read_latencies(regions: &mut Regions, table: Fields<'_>) -> Parsed<()> {
    let table = table.only("[regions]", &["latency", "between"])?;
    if let Some(entry) = table.0.first().filter(|_| regions.names().count() < 2) {
        return Err(
            entry.error("latency needs two regions; set region = \"NAME\" on your machines")
        );
    }
    let default = table.read("latency", Entry::time)?.unwrap_or(DEFAULT_LATENCY);
    let known = |entry: Entry<'_>| {
        regions.names().find(|it| it.eq_ignore_ascii_case(entry.key)).ok_or_else(|| {
            let choices = choices(entry.key, regions.names().map(String::as_str));
            entry.error(format!("no machine or client is in the region {:?}; {choices}", entry.key))
        })
    };
    let mut pairs = LiteMap::new_vec();
    for first in table.table("between")?.0 {
        for second in first.table()?.0 {
            let (one, other, time) = (known(first)?, known(second)?, second.time()?);
            if one == other {
                return Err(second.error("a latency must be between two different regions"));
            }
            pairs.extend([((one, other), time), ((other, one), time)]);
        }
    }
    let mut latencies = LiteMap::new_vec();
    for (from, one) in &regions.of_host {
        for (to, other) in regions.of_host.iter().filter(|it| it.1 != one) {
            latencies.insert([*from, *to], pairs.get(&(one, other)).copied().unwrap_or(default));
        }
    }
    regions.latencies = latencies;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::parse;

    const FILE: &str = "machines.a = { run = 'x', copies = 4, region = ['eu', 'US', 'asia'] }\n\
                        clients.c = 'x {a}'\n";

    #[test]
    fn only_links_between_regions_have_latency() {
        let text = format!("{FILE}regions = {{ latency = '90ms', between.us.eu = '30ms' }}");
        let regions = parse(&text).unwrap().regions;
        let from_first = [1, 2, 3, 4].map(|to| regions.latency([0, to].map(HostId)) / MS);
        assert_eq!(from_first, [30, 90, 0, 0]);
    }

    #[test]
    fn mistakes_are_explained() {
        for (line, expected) in [
            ("regions.between.eu.asai = '1ms'", "did you mean asia?"),
            ("regions.between.eu.eu = '1ms'", "two different regions"),
            ("clients.d = { run = 'x', region = ['eu', 'us'] }", "set copies = 2"),
            ("clients.d = { run = 'x', region = [] }", "a region's name"),
        ] {
            let error = parse(&format!("{FILE}{line}")).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
