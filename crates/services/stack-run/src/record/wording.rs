//! Describes log entries for reports.

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::duration;
use splitbrain_term::text::{listed, plural};

use super::entry::{
    DeployEvent, Ending, Entry, EntryKind, ExitCause, FailoverCause, FaultEffect, Links,
    MessageKind, TrialEvent,
};

impl Entry {
    /// A sentence about a fault, or a change to a host. Other entries have none.
    pub fn describe(&self, system: &System) -> Option<String> {
        let name = system.name(self.host);
        let predicate = match &self.kind {
            EntryKind::Fault { effect, .. } => return Some(describe_effect(effect, system, name)),
            EntryKind::FaultEnded { ending, .. } => match (*ending)? {
                Ending::PartitionHealed => return Some("the partition ends".into()),
                Ending::Resumed => "resumes".into(),
            },
            EntryKind::Exited(cause) => cause.describe(),
            EntryKind::Restarted => "restarts".into(),
            EntryKind::WritesLost(count) => {
                format!("loses {}", plural((*count).into(), "unsynced write"))
            }
            EntryKind::Deploy(DeployEvent::MigrationStarted) => "starts".into(),
            EntryKind::Deploy(DeployEvent::MigrationFinished) => "finishes".into(),
            EntryKind::Deploy(DeployEvent::Replaced { version, is_rollback }) => {
                let verb = if *is_rollback { "is rolled back to" } else { "now runs" };
                format!("{verb} {}", system.program(self.host).version_label(*version))
            }
            EntryKind::Promoted(old) => {
                format!("is promoted; new connections to {} now reach it", system.name(*old))
            }
            EntryKind::Trial(TrialEvent::Cut) => "loses its connection before that arrives".into(),
            EntryKind::Trial(TrialEvent::LostResponse) => {
                "loses its connection before the response arrives".into()
            }
            EntryKind::Trial(TrialEvent::Crash) => {
                "crashes before that arrives, and restarts".into()
            }
            EntryKind::Trial(TrialEvent::Lag) => "falls behind its primary".into(),
            _ => return None,
        };
        Some(format!("{name} {predicate}"))
    }
}

impl ExitCause {
    /// The words that follow the program's name.
    pub fn describe(&self) -> String {
        match self {
            Self::Stopped(status) => format!("exits with {status}"),
            Self::Crashed(status) => format!("exits unexpectedly with {status}"),
            Self::IgnoredSigterm => "is killed, because it ignores SIGTERM".into(),
            Self::Killed => "is killed".into(),
            Self::PowerLost => "loses power".into(),
            Self::Retired => "is killed and stays down".into(),
        }
    }
}

fn describe_effect(effect: &FaultEffect, system: &System, name: &str) -> String {
    match *effect {
        FaultEffect::Lost { message, silence } => match silence {
            0 => format!("the {} is lost; the connection is reset", noun(message)),
            _ => format!("the {} is lost; silence for {}", noun(message), duration(silence)),
        },
        FaultEffect::Delayed { message, time } => {
            format!("the {} is delayed by {}", noun(message), duration(time))
        }
        FaultEffect::Held { message, time, hosts } => {
            let sides = hosts.map(|host| system.name(host)).join(" | ");
            format!("a partition holds the {} for {}: {sides}", noun(message), duration(time))
        }
        FaultEffect::BodyTruncated => {
            "the response is cut off in its body; the connection is closed".into()
        }
        FaultEffect::Truncated { kept, length } => {
            format!("the response is cut off after {kept} of {length} bytes")
        }
        FaultEffect::Rejected(status) => format!("the request is rejected with {status}"),
        FaultEffect::Blackholed => "the connection goes silent".into(),
        FaultEffect::IdleClosed { caller } => {
            format!("{name} closes an idle connection from {}", system.name(caller))
        }
        FaultEffect::Partitioned { ref links, time } => describe_partition(links, time),
        FaultEffect::Slowed { ref links, time } => on_links("the network is slow", links, time),
        FaultEffect::RegionCutOff { ref region, time } => {
            format!("the region {region} is cut off for {}", duration(time))
        }
        FaultEffect::Paused { time } => format!("{name} pauses for {}", duration(time)),
        FaultEffect::DiskFull { time } => format!("{name}'s disk is full for {}", duration(time)),
        FaultEffect::ClockJumped { by, is_back, time } => {
            let direction = if is_back { "back" } else { "ahead" };
            format!("{name}'s clock jumps {direction} by {}, for {}", duration(by), duration(time))
        }
        FaultEffect::Killed => format!("{name} is killed"),
        FaultEffect::PowerLost => format!("{name} loses power"),
        FaultEffect::Together { ref hosts, ref effect } => describe_together(effect, system, hosts),
        FaultEffect::Restart { ref machine, is_rolling } => {
            let how = if is_rolling { "one instance at a time" } else { "with SIGTERM" };
            format!("{machine} is restarted, {how}")
        }
        FaultEffect::DeployStarted => "the deploy starts".into(),
        FaultEffect::Failover { ref primary, ref cause } => match cause {
            FailoverCause::ReplicationStalled => {
                format!("failover: replication from {primary} stalls")
            }
            FailoverCause::ReadOnly => format!("failover: {primary} becomes read-only"),
            FailoverCause::ReplicaUnreachable(replica) => {
                format!("failover: {primary} loses contact with {}", system.name(*replica))
            }
            FailoverCause::RegionCutOff(region) => {
                format!("failover: {primary}'s region {region} is cut off")
            }
        },
    }
}

fn describe_partition(links: &Links, time: u64) -> String {
    let [one, other] = &links.groups;
    if !links.both_ways || other.is_empty() || one.len() + other.len() <= 2 {
        return on_links("traffic is blocked", links, time);
    }
    // "Between a and b and c" would not say which side b is on.
    let verb = if one.len() == 1 { "is" } else { "are" };
    format!("for {}, {} {verb} cut off from {}", duration(time), listed(one), listed(other))
}

fn describe_together(effect: &FaultEffect, system: &System, hosts: &[HostId]) -> String {
    let names = Vec::from_iter(hosts.iter().map(|it| system.name(*it)));
    let all = listed(&names);
    match *effect {
        FaultEffect::Killed => format!("{all} are killed"),
        FaultEffect::PowerLost => format!("{all} lose power"),
        FaultEffect::Paused { time } => format!("{all} pause for {}", duration(time)),
        _ => Vec::from_iter(names.iter().map(|it| describe_effect(effect, system, it))).join("; "),
    }
}

const fn noun(message: MessageKind) -> &'static str {
    match message {
        MessageKind::Request => "request",
        MessageKind::Response => "response",
        MessageKind::OneWay => "message",
    }
}

fn on_links(what: &str, Links { groups, both_ways }: &Links, time: u64) -> String {
    let [one, other] =
        groups.each_ref().map(|it| if it.is_empty() { "all others".into() } else { listed(it) });
    let [from, to] = if *both_ways { ["between", "and"] } else { ["from", "to"] };
    format!("for {}, {what} {from} {one} {to} {other}", duration(time))
}
