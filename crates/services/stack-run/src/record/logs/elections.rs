//! Recognizes the log lines in which a server reports an election, a promotion or a demotion.
//!
//! Servers describe the same few events in different words, so a line is reduced to a small
//! vocabulary before it is compared with a list of phrases. The result only decides which lines a
//! report quotes. It never affects a run or its verdict.

use std::sync::LazyLock;

use regex_lite::Regex;
use serde::Serialize;
use serde_json::Value;

const LINE_MAX: usize = 4 << 10;

/// What a line says about the server that printed it. The names are part of the JSON output.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ElectionEvent {
    Elected,
    SteppedDown,
    /// It is a follower now, and may have been one before.
    Following,
    DiscardedData,
    /// It names a new leader, which may be another server.
    Announced,
    LostLeader,
}

/// A line without any of these is not examined further.
const HINTS: &str = "lead|primary|master|coordinator|follow|secondary|replica|standby|slave|backup|\
    elect|promot|demot|step|quorum|candidate|looking|rollback|conflict|truncating|diverged";

/// The first phrase that occurs in a [`normalized`] line decides.
const PHRASES: [(Option<ElectionEvent>, &str); 8] = [
    // Sentinels elect one of themselves to run a failover, and MongoDB logs its peers' states.
    (None, "+elected leader|member is in new state|leader key|dry run|dry election|statement"),
    (
        Some(ElectionEvent::DiscardedData),
        "flushing old data|found conflict at index|truncating log|starting rollback|\
         newstate rollback|transition to rollback|servers diverged",
    ),
    (
        Some(ElectionEvent::SteppedDown),
        "step down|no longer leader|lost leadership|leadership lost|demoted|demoting|\
         before turning into follower|oldstate leader|leader to follower|follower from leader",
    ),
    (
        Some(ElectionEvent::LostLeader),
        "+odown leader|lost leader|no leader|no metadata leader|no quorum|lost quorum|\
         starting election|starting new election|became candidate|entering candidate|\
         state changed looking|leader is down|leader is unreachable|connection with leader lost",
    ),
    (
        Some(ElectionEvent::Announced),
        "+switch leader|raft node|metadata leader|changed leader|leader changed",
    ),
    (
        Some(ElectionEvent::Following),
        "became follower|i am follower|entering follower|newstate follower|role follower|\
         state follower|transition to follower|following leader|state changed following|replicaof",
    ),
    (
        Some(ElectionEvent::Elected),
        "became leader|became new leader|i am leader|i am new leader|i m leader|is leader|\
         is new leader|elected leader|won election|election won|election succeeded|promoted|\
         promoting self|promoting myself|taking over leader|acquired leadership|entering leader|\
         leader mode enabled|received promote request|new stream leader|newstate leader|\
         role leader|state leader|transition to leader|candidate to leader|follower to leader|\
         leading leader election|state changed leading",
    ),
    (Some(ElectionEvent::Announced), "new leader|leader is"),
];

/// With one of these words, a line is about a change that has not happened.
const NEGATIONS: &str = "not|cannot|t|failed|unable|trying|attempting|waiting|if|who";

/// The event that a line reports, and the line's message.
pub(super) fn parse(line: &str) -> Option<(ElectionEvent, String)> {
    let lower = (line.len() <= LINE_MAX).then(|| line.to_ascii_lowercase())?;
    HINTS.split('|').find(|it| lower.contains(it))?;
    // Extracting the message is the slow part.
    classify(line)?;
    let message = json_message(line).unwrap_or_else(|| text_message(line).into());
    Some((classify(&message)?, message))
}

fn classify(text: &str) -> Option<ElectionEvent> {
    let text = normalized(text);
    let find = |phrase: &str| {
        let mut starts = text.match_indices(phrase).map(|it| it.0);
        starts.find(|at| text[..*at].ends_with(' ') && text[at + phrase.len()..].starts_with(' '))
    };
    let (event, start) = PHRASES
        .iter()
        .find_map(|(event, phrases)| Some((*event, phrases.split('|').find_map(find)?)))?;
    let mut nearby = text[..start].split_whitespace().rev().take(3);
    let is_negated = nearby.any(|word| NEGATIONS.split('|').any(|it| it == word))
        || find("leader false").is_some();
    event.filter(|_| !is_negated)
}

/// The words in lowercase, each between spaces, with one spelling for each group of synonyms.
fn normalized(text: &str) -> String {
    let lower = text.to_ascii_lowercase().replace("<->", " and ").replace("->", " to ");
    let words = lower.split(|it: char| !it.is_alphanumeric() && it != '+');
    let words = words.filter_map(|word| match word {
        "" | "a" | "an" | "the" | "now" | "as" => None,
        "primary" | "master" | "coordinator" => Some("leader"),
        "secondary" | "replica" | "standby" | "slave" | "backup" => Some("follower"),
        "become" | "becomes" | "becoming" => Some("became"),
        "steps" | "stepped" | "stepping" => Some("step"),
        word => Some(word),
    });
    format!(" {} ", Vec::from_iter(words).join(" "))
}

/// The message of a JSON line, followed by its fields about roles and terms.
fn json_message(line: &str) -> Option<String> {
    let json = serde_json::from_str::<Value>(line).ok().filter(Value::is_object)?;
    let find = |name: &str| {
        let value = [&json, &json["attr"], &json["fields"]].iter().find_map(|it| it.get(name))?;
        Some(value.as_str().map_or_else(|| value.to_string(), String::from))
    };
    let message = ["msg", "message", "@message", "event"].into_iter().find_map(find);
    let fields = ["newState", "oldState", "role", "state", "leader", "term"].into_iter();
    let fields = fields.filter_map(|name| Some(format!("{name}={}", find(name)?)));
    Some(Vec::from_iter(message.into_iter().chain(fields)).join(" "))
}

/// A line without the timestamp, process ID and level at its start.
fn text_message(line: &str) -> &str {
    static PREFIX: LazyLock<Regex> = LazyLock::new(|| {
        let parts = [
            r"\d+:[MSXC] \d+ \w+ \d+",
            r"\[?(raft)?\d{4}[-/]\d\d[-/]\d\d\S*",
            r"\[?\d\d:\d\d:\d\d\S*( UTC)?",
            r"\[?\d+\.\d+s?[\]:]?|\d{10,}|\[\d+\]",
            r"\[?(?i:debug|info?|notice|warn|warning|wrn|err|error|log)\]?:?",
            r"[DINWEC] \||[-*#|]",
            r"(time|ts|level)=\S+",
            // The thread and class in a log4j line.
            r"\[.*\] -",
        ];
        Regex::new(&format!(r"^\s*(({})\s+)*", parts.join("|"))).expect("the pattern is valid")
    });
    line[PREFIX.find(line).map_or(0, |it| it.end())..].trim_end()
}

#[cfg(test)]
mod tests {
    use super::ElectionEvent::*;
    use super::*;

    #[test]
    fn a_line_is_classified_and_loses_only_its_prefix() {
        let (etcd, redis) = ("raft2025/01/01 00:00:02 INFO: ", "2:M 01 Jan 2025 00:00:18.301 * ");
        let nats = "[7] 2025/01/01 00:00:14.560576 [INF] ";
        let zookeeper = "2025-01-01 00:00:35,779 [myid:2] - INFO  [QuorumPeer[myid=2](secure=disabled):Leader@584] - ";
        for (prefix, message, event) in [
            (etcd, "8e9e became leader at term 3", Elected),
            (etcd, "8e9e stepped down to follower since quorum is not active", SteppedDown),
            (etcd, "8e9e became follower at term 3", Following),
            (etcd, "raft.node: 8e9e elected leader 91bc at term 3", Announced),
            (etcd, "raft.node: 8e9e lost leader 91bc at term 3", LostLeader),
            (redis, "MASTER MODE enabled (user request from 'id=7')", Elected),
            (redis, "MASTER <-> REPLICA sync: Flushing old data", DiscardedData),
            (redis, "+switch-master main 10.0.0.1 6379 10.0.0.2 6379", Announced),
            (redis, "+odown master main 10.0.0.1 6379 #quorum 2/2", LostLeader),
            ("2025-01-01 00:00:03.120 UTC [9] LOG:  ", "received promote request", Elected),
            (nats, "JetStream cluster new stream leader for '$G > ORDERS'", Elected),
            (nats, "JetStream cluster stream '$G > ORDERS' has NO quorum, stalled", LostLeader),
            (zookeeper, "LEADING - LEADER ELECTION TOOK - 231 MS", Elected),
            (zookeeper, "FOLLOWING - LEADER ELECTION TOOK - 15 MS", Following),
            ("[12.5] ", "I am now the primary", Elected),
            ("", "2 is no longer the leader", SteppedDown),
            ("ts=2025-01-01T00:00:01Z level=info ", "msg=\"candidate -> leader\"", Elected),
        ] {
            assert_eq!(parse(&format!("{prefix}{message}")), Some((event, message.into())));
        }
    }

    #[test]
    fn a_json_line_keeps_its_message_and_roles() {
        let mongo = r#"{"s":"I","msg":"Replica set state transition","attr":{"newState":"SECONDARY","oldState":"PRIMARY"}}"#;
        let message = "Replica set state transition newState=SECONDARY oldState=PRIMARY";
        assert_eq!(parse(mongo), Some((SteppedDown, message.into())));
        let own = r#"{"time":17,"event":"became_leader","term":4}"#;
        assert_eq!(parse(own), Some((Elected, "became_leader term=4".into())));
    }

    #[test]
    fn other_lines_about_leaders_are_ignored() {
        for line in [
            "heartbeat from leader n1",
            "failed to become leader",
            "is_leader=false",
            "MASTER <-> REPLICA sync started",
            "id is the primary key",
            "+elected-leader master main 10.0.0.1 6379",
            "+promoted-slave slave 10.0.0.2:6379",
            r#"{"msg":"Member is in new state","attr":{"newState":"PRIMARY"}}"#,
        ] {
            assert_eq!(parse(line), None, "{line}");
        }
    }
}
