//! Picks the few log lines that show how a cluster's leader changed during an incident.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_machine::wire;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_run::record::logs::{ElectionEvent, ElectionLine};
use splitbrain_stack_run::record::{EntryKind, Record};

use super::incident::Incident;

const QUOTES_MAX: usize = 7;

pub(in crate::report) struct Leaders {
    /// The most important line comes first.
    pub(in crate::report) quotes: Vec<Quote>,
    /// The leader when the outage began, and another that was elected before it ended.
    pub(super) old: Option<HostId>,
    pub(super) new: Option<HostId>,
}

#[derive(Clone)]
pub(in crate::report) struct Quote {
    pub(in crate::report) host: HostId,
    pub(in crate::report) line: ElectionLine,
}

impl Leaders {
    pub(super) fn new(
        system: &System,
        record: &Record,
        members: &BTreeSet<HostId>,
        incident: &Incident,
    ) -> Self {
        let mut all = all_quotes(system, record, members);
        all.retain(|it| it.line.at < incident.period.end);
        let first = last_elected(record, &all, incident.period.start);
        let during = all.iter().filter(|it| incident.period.contains(&it.line.at));
        let mut quotes = decisive(system, first, during, incident.aftermath);
        quotes.iter_mut().for_each(|it| record.secrets.hide(&mut it.line.message));

        let outage = incident.outage.as_ref().map_or(0..0, |it| it.period.clone());
        let since = |event| {
            all.iter().filter(move |it| it.line.at >= outage.start && it.line.event == event)
        };
        // A server that was configured as the leader only says so when it steps down.
        let configured = since(ElectionEvent::SteppedDown).find(|down| {
            since(ElectionEvent::Elected)
                .all(|it| it.host != down.host || it.line.at > down.line.at)
        });
        let old = last_elected(record, &all, outage.start).or(configured).map(|it| it.host);
        let new = since(ElectionEvent::Elected)
            .find(|it| it.line.at < outage.end && Some(it.host) != old);
        Self { quotes, old, new: new.map(|it| it.host) }
    }
}

/// The members' lines about elections, in order.
fn all_quotes(system: &System, record: &Record, members: &BTreeSet<HostId>) -> Vec<Quote> {
    let mut all = Vec::new();
    for (&host, log) in record.logs.iter().filter(|it| members.contains(it.0)) {
        for mut line in log.elections().cloned() {
            // Any member can print "db-2 became leader" or "10.0.0.2:80 became leader".
            let clause = line.message.rsplit([',', ';']).next().unwrap_or_default();
            let words = clause.split(|it: char| !it.is_alphanumeric() && !"-_.".contains(it));
            let mut named = words
                .take_while(|it| !["from", "by", "for", "with"].contains(it))
                .filter_map(|word| members.iter().find(|it| refers_to(system, word, **it)));
            if line.event == ElectionEvent::Elected && named.any(|it| *it != host) {
                line.event = ElectionEvent::Announced;
            }
            all.push(Quote { host, line });
        }
    }
    all.shared_sort_by_key(|it| (it.line.at, it.line.entry));
    all
}

/// Whether a word has a host's name in it, or is its simulated IP address.
fn refers_to(system: &System, word: &str, host: HostId) -> bool {
    let is_address = |index| word.trim_end_matches('.').parse() == Ok(wire::address(index));
    word.split('.').any(|it| it == system.name(host)) || u16::try_from(host.0).is_ok_and(is_address)
}

/// The last election before a time, unless its winner had stepped down or exited by then.
fn last_elected<'a>(record: &Record, all: &'a [Quote], at: u64) -> Option<&'a Quote> {
    let before = &all[..all.partition_point(|it| it.line.at < at)];
    let position = before.iter().rposition(|it| it.line.event == ElectionEvent::Elected)?;
    let Quote { host, line } = &before[position];
    let has_left = before[position..].iter().any(|it| {
        it.host == *host
            && matches!(it.line.event, ElectionEvent::SteppedDown | ElectionEvent::Following)
    });
    let mut entries = record.entries.iter().skip(line.entry).take_while(|it| it.at < at);
    let has_exited = entries.any(|it| it.host == *host && matches!(it.kind, EntryKind::Exited(_)));
    (!has_left && !has_exited).then(|| &before[position])
}

/// Keeps each change of leader, and one example of the events that all members report. In the
/// aftermath, all that matters is what becomes of a leader that was replaced.
fn decisive<'a>(
    system: &System,
    first: Option<&'a Quote>,
    during: impl Iterator<Item = &'a Quote>,
    aftermath: u64,
) -> Vec<Quote> {
    let mut leaders = set_of(first.map(|it| it.host));
    let (mut former, mut chosen) = (BTreeSet::new(), Vec::<Quote>::new());
    for quote in during {
        let Quote { host, mut line } = quote.clone();
        if line.event == ElectionEvent::Following && leaders.contains(&host) {
            line.event = ElectionEvent::SteppedDown;
        }
        let is_first = chosen.iter().all(|it| it.line.event != line.event);
        let is_replaced = leaders.iter().any(|it| *it != host);
        let is_news = match line.event {
            ElectionEvent::DiscardedData => is_first && former.contains(&host),
            event
                if line.at >= aftermath
                    && !(event == ElectionEvent::SteppedDown && is_replaced) =>
            {
                false
            }
            ElectionEvent::Elected => leaders.insert(host),
            ElectionEvent::SteppedDown => leaders.remove(&host) | former.insert(host),
            ElectionEvent::Following => false,
            ElectionEvent::Announced | ElectionEvent::LostLeader => is_first,
        };
        chosen.extend(is_news.then_some(Quote { host, line }));
    }
    // The winner's own line says more than its peers' do. A monitor's announcement is still news.
    let program = |it: &Quote| system.hosts[it.host].program;
    let winners = chosen.iter().filter(|it| it.line.event == ElectionEvent::Elected);
    let winners = set_of(winners.map(program));
    chosen
        .retain(|it| it.line.event != ElectionEvent::Announced || !winners.contains(&program(it)));
    // Repeated elections must not crowd out the other events.
    let mut ranked = Vec::from_iter(chosen.iter().enumerate().map(|(at, quote)| {
        let repeats = chosen[..at].iter().filter(|it| it.line.event == quote.line.event).count();
        ((repeats / 2, quote.line.event), quote)
    }));
    ranked.extend(first.map(|it| ((0, ElectionEvent::DiscardedData), it)));
    ranked.shared_sort_by_key(|it| it.0);
    ranked.into_iter().take(QUOTES_MAX).map(|it| it.1.clone()).collect()
}
