//! Draws the two sides of a partition, and whoever can still reach both.

use std::collections::BTreeSet;

use serde::Serialize;
use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::recipe::fault::FaultKind;
use splitbrain_stack_run::record::{EntryKind, FaultEffect, Record};
use splitbrain_term::text::{shown, width};

use super::incident::{Incident, Outage};
use super::leaders::Leaders;

/// The field names are part of the JSON output.
#[derive(Serialize)]
pub(super) struct Partition {
    start_us: u64,
    end_us: u64,
    sides: [Vec<String>; 2],
    /// If not, only traffic from the first side to the second is blocked.
    both_ways: bool,
    /// The members that reach both sides.
    bridges: Vec<String>,
    clients_reach_both: bool,
    old_leader: Option<String>,
    new_leader: Option<String>,
}

impl Partition {
    pub(super) fn new(
        system: &System,
        record: &Record,
        members: &BTreeSet<HostId>,
        incident: &Incident,
        leaders: &Leaders,
    ) -> Option<Self> {
        let outage @ Outage { period, .. } = incident.outage.as_ref()?;
        let (sides, both_ways) = sides_of(system, record, outage)?;
        if sides.iter().any(|it| it.is_disjoint(members)) {
            return None;
        }
        // Another partition may cut off a host that this one spares.
        let overlaps = |it: &&Outage| it.period.start < period.end && period.start < it.period.end;
        let all = incident.outages.iter().filter(overlaps);
        let all = all.filter_map(|it| sides_of(system, record, it));
        let affected = set_of(all.flat_map(|it| it.0).flatten());
        let name = |host: &HostId| system.name(*host).to_owned();
        Some(Self {
            start_us: (period.start - record.begin) / 1_000,
            end_us: (period.end - record.begin) / 1_000,
            sides: sides.map(|it| it.iter().map(name).collect()),
            both_ways,
            bridges: members.difference(&affected).map(name).collect(),
            clients_reach_both: affected.is_subset(members),
            old_leader: leaders.old.as_ref().map(name),
            new_leader: leaders.new.as_ref().map(name),
        })
    }

    pub(super) fn drawing(&self, columns: usize) -> Vec<String> {
        const LINK_MIN: usize = 5;
        let room = columns.saturating_sub(LINK_MIN + "[]  []".len());
        let spare = room.saturating_sub(width(&self.list(&self.sides[1], room)));
        let left = self.list(&self.sides[0], spare.max(room / 2));
        let right = self.list(&self.sides[1], room.saturating_sub(width(&left)));
        let caption = self.caption(columns);
        // The lower line runs from the start of the left side to somewhere under the right one.
        let needed = caption.as_ref().map_or(0, |it| width(it) + 2);
        let link = needed.saturating_sub(width(&left) + width(&right)).max(LINK_MIN);
        let span = needed.max(width(&left) + link + 5);
        let head = if self.both_ways { '─' } else { '→' };
        let mut lines = vec![format!("[{left}] ─{:─^1$}{head} [{right}]", '✗', link - 2)];
        if !self.both_ways {
            let edge = if caption.is_some() { '│' } else { ' ' };
            let back = format!("{}{:─<link$}", " ".repeat(width(&left)), '←');
            lines.push(format!("  {edge}{back:<span$}{edge}").trim_end().into());
        }
        lines.extend(caption.map(|it| format!("  └{it:─^span$}┘")));
        let period = format!("from {}ms to {}ms", self.start_us / 1_000, self.end_us / 1_000);
        match lines.last_mut().filter(|it| width(it) + 2 + period.len() <= columns) {
            Some(last) => last.extend(["  ", &period]),
            None => lines.push(format!("  {period}")),
        }
        lines.iter().map(|it| shown(it, columns)).collect()
    }

    fn caption(&self, columns: usize) -> Option<String> {
        let bridges = self.list(&self.bridges, columns.saturating_sub(42));
        Some(match (self.bridges.len(), self.clients_reach_both) {
            (0, false) => return None,
            (0, true) => " clients reach both sides ".into(),
            (_, true) => format!(" clients and {bridges} reach both sides "),
            (1, false) => format!(" {bridges} reaches both sides "),
            (_, false) => format!(" {bridges} reach both sides "),
        })
    }

    /// As many names as fit, starting with the leaders.
    fn list(&self, names: &[String], room: usize) -> String {
        let role = |name| match Some(name) {
            it if it == self.new_leader.as_ref() => " (new leader)",
            it if it != self.old_leader.as_ref() => "",
            _ if self.new_leader.is_some() => " (old leader)",
            _ => " (leader)",
        };
        let mut names = Vec::from_iter(names.iter().map(|it| (it, role(it))));
        names.shared_sort_by_key(|it| it.1.is_empty());
        let names = Vec::from_iter(names.iter().map(|(name, role)| format!("{name}{role}")));
        let first = |count: usize| match names.len() - count {
            0 => merged(&names),
            more => format!("{}, {more} more", merged(&names[..count])),
        };
        let mut lists = [names.join(", ")].into_iter().chain((1..=names.len()).rev().map(first));
        lists.find(|it| width(it) <= room).unwrap_or_else(|| shown(&names.join(", "), room))
    }
}

/// Lists the instances of a machine as `db-1/2/3`.
fn merged(names: &[String]) -> String {
    fn instance(name: &str) -> Option<(&str, u32)> {
        let (machine, number) = name.rsplit_once('-')?;
        Some((machine, number.parse().ok()?))
    }
    let (mut text, mut previous) = (String::new(), None);
    for name in names {
        match instance(name).filter(|it| Some(it.0) == previous) {
            Some((_, number)) => text.extend(["/", &number.to_string()]),
            None => text.extend([if text.is_empty() { "" } else { ", " }, name]),
        }
        previous = instance(name).map(|it| it.0);
    }
    text
}

/// The machines and clients on each side, and whether both directions are blocked.
fn sides_of(
    system: &System,
    record: &Record,
    outage: &Outage,
) -> Option<([BTreeSet<HostId>; 2], bool)> {
    let EntryKind::Fault { effect, .. } = &record.entries[outage.start].kind else { return None };
    let FaultEffect::Partitioned { links, .. } = &**effect else { return None };
    let [from, mut to] = links.groups.each_ref().map(|names| {
        let targets = names.iter().filter_map(|name| system.target(name));
        set_of(targets.flat_map(|it| system.hosts_of(it)))
    });
    if links.groups[1].is_empty() {
        let hosts = system.hosts_in(Role::Machine).chain(system.hosts_in(Role::Client));
        to.extend(hosts.filter(|it| {
            !from.contains(it) && system.program(*it).survives.contains(&FaultKind::Partition)
        }));
    }
    Some(([from, to], links.both_ways))
}
