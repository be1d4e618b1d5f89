//! Computes a run's digest.
//!
//! Saved runs and reports store digests, so this encoding is frozen, including the tags, phrases
//! and duration format. Nobody sees the phrases. A new kind of entry needs only an unused tag and
//! its fields.

use std::hash::{Hash, Hasher};

use splitbrain_core::Fingerprint;
use splitbrain_histories::show::visible::listed;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::time::duration;

use super::entry::{
    DeployEvent, Ending, Entry, EntryKind, ExitCause, FailoverCause, FaultEffect, Links,
    MessageKind,
};
use super::{NO_RESPONSE, Record};

pub(super) fn of(record: &Record, system: &System) -> u64 {
    let hasher = &mut Fingerprint::default();
    record.calls.len().hash(hasher);
    for call in &record.calls {
        let response = call.response.as_ref();
        let response = response
            .map(|it| (if it.text == NO_RESPONSE { "no answer" } else { &it.text }, it.outcome));
        (call.from, call.to, call.kind.name(system), &call.text, call.class).hash(hasher);
        (call.sent, response, call.ended, call.is_delivered, call.parent).hash(hasher);
    }
    record.entries.len().hash(hasher);
    record.entries.iter().for_each(|entry| hash_entry(entry, system, hasher));
    hasher.finish()
}

fn hash_entry(Entry { at, host, kind }: &Entry, system: &System, hasher: &mut Fingerprint) {
    let name = system.name(*host);
    (at, host).hash(hasher);
    match kind {
        EntryKind::RequestSent(call) => (0_isize, call).hash(hasher),
        EntryKind::RequestReceived(call) => (1_isize, call).hash(hasher),
        EntryKind::ResponseSent(call) => (2_isize, call).hash(hasher),
        EntryKind::ResponseReceived(call) => (3_isize, call).hash(hasher),
        EntryKind::Dropped(call) => (4_isize, call).hash(hasher),
        EntryKind::Invoked(operation) => (5_isize, operation).hash(hasher),
        EntryKind::Completed(operation) => (6_isize, operation).hash(hasher),
        EntryKind::Log(line, request) => (7_isize, line, request).hash(hasher),
        EntryKind::Fault { fault, effect, call } => {
            // The released encoding alters the name of a machine that is called `resumes`.
            let phrase = effect_phrase(effect, system, name).replace(" resumes", " goes on");
            (8_isize, fault, phrase, call).hash(hasher);
        }
        EntryKind::FaultEnded { fault, ending } => {
            let phrase = ending.map(|ending| match ending {
                Ending::PartitionHealed => "the partition ends".into(),
                Ending::Resumed => format!("{name} goes on"),
            });
            (9_isize, fault, phrase.unwrap_or_default()).hash(hasher);
        }
        EntryKind::Restarted => 10_isize.hash(hasher),
        EntryKind::Exited(cause) => (11_isize, exit_fields(cause)).hash(hasher),
        EntryKind::WritesLost(count) => (12_isize, count).hash(hasher),
        EntryKind::Paused => 13_isize.hash(hasher),
        EntryKind::Resumed => 14_isize.hash(hasher),
        EntryKind::Deploy(event) => {
            let phrase = match *event {
                DeployEvent::MigrationStarted => format!("{name} starts"),
                DeployEvent::MigrationFinished => format!("{name} finishes"),
                DeployEvent::Replaced { version, is_rollback } => {
                    let verb = if is_rollback { "is rolled back to" } else { "now runs" };
                    match system.program(*host).versions[..version].last() {
                        Some(version) => format!("{name} {verb} version {}", version.name),
                        None => format!("{name} {verb} the original version"),
                    }
                }
            };
            (15_isize, phrase).hash(hasher);
        }
        EntryKind::Trial(event) => (17_isize, event).hash(hasher),
        EntryKind::Promoted(old) => {
            let old = system.name(*old);
            let phrase = format!("{name} is promoted; new connections to {old} now reach it");
            (16_isize, phrase).hash(hasher);
        }
    }
}

fn exit_fields(cause: &ExitCause) -> (String, bool) {
    match cause {
        ExitCause::Stopped(status) => (format!("ends with {status}"), false),
        ExitCause::Crashed(status) => (format!("ends by itself with {status}"), true),
        ExitCause::IgnoredSigterm => ("is killed, because it ignores SIGTERM".into(), true),
        ExitCause::Killed => ("is killed".into(), false),
        ExitCause::PowerLost => ("loses power".into(), false),
        ExitCause::Retired => ("is killed and stays down".into(), true),
    }
}

fn effect_phrase(effect: &FaultEffect, system: &System, name: &str) -> String {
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
            "the answer is cut off in its body; the connection is closed".into()
        }
        FaultEffect::Truncated { kept, length } => {
            format!("the answer is cut off after {kept} of {length} bytes")
        }
        FaultEffect::Rejected(status) => format!("the request is rejected with {status}"),
        FaultEffect::Blackholed => "the connection goes silent".into(),
        FaultEffect::IdleClosed { caller } => {
            format!("{name} closes an idle connection from {}", system.name(caller))
        }
        FaultEffect::Partitioned { ref links, time } => on_links("nothing passes", links, time),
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
        FaultEffect::Together { ref hosts, ref effect } => {
            hosts.iter().map(|it| effect_phrase(effect, system, system.name(*it))).collect()
        }
        FaultEffect::Restart { ref machine, is_rolling } => {
            let how = if is_rolling { "one copy after another" } else { "with SIGTERM" };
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

const fn noun(message: MessageKind) -> &'static str {
    match message {
        MessageKind::Request => "request",
        MessageKind::Response => "answer",
        MessageKind::OneWay => "message",
    }
}

fn on_links(what: &str, Links { groups, both_ways }: &Links, time: u64) -> String {
    let [one, other] =
        groups.each_ref().map(|it| if it.is_empty() { "all others".into() } else { listed(it) });
    let [from, to] = if *both_ways { ["between", "and"] } else { ["from", "to"] };
    format!("for {}, {what} {from} {one} {to} {other}", duration(time))
}
