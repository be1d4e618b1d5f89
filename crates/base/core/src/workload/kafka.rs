//! `kafka`: append-only logs with many producers and consumers.
//!
//! Each poll specifies its starting offsets, so servers need not track consumers. The result must
//! begin with the first message at or after the requested offset, and must not skip any. This
//! applies to each poll independently, regardless of which consumer sent it.
//!
//! A real consumer resumes where it left off, but a run's requests are planned before any response
//! is known. The generator therefore predicts where each log ends, assuming that all earlier sends
//! succeed. A poll starts there, slightly earlier or at 0, to mimic a consumer that is caught up,
//! lagging or new. The final polls start at 0 and repeat until they return no more messages.
//!
//! Programs written for Maelstrom expect consumers to read in order [maelstrom workload/kafka.clj].
//! For these, [`Workload::informed`] adjusts requests so that a client never skips unread messages,
//! and commits the last offset that it has read.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{Draw, Fact, Progress, Spelling, Workload, key_name};
use crate::Api;
use crate::shared_sort::map_of;

/// Clients append messages to logs, poll them, and commit the offsets that they have consumed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Kafka;

/// The name of a log, encoded in JSON as a string such as `"7"`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LogName(pub u64);

impl fmt::Display for LogName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&key_name(self.0))
    }
}

impl Serialize for LogName {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for LogName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = std::borrow::Cow::<str>::deserialize(deserializer)?;
        let number = text.parse().ok().filter(|number: &u64| number.to_string() == text);
        number.map(Self).ok_or_else(|| de::Error::custom(format!("invalid log name {text:?}")))
    }
}

/// A message and its offset, encoded in JSON as `[offset, message]`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Record(pub u64, pub u64);

impl Record {
    /// Returns the record's offset. Offsets are unique within a log, but may have gaps.
    pub const fn offset(self) -> u64 {
        self.0
    }

    /// Returns the message.
    pub const fn message(self) -> u64 {
        self.1
    }
}

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Append a message to a log.
    Send {
        /// The log.
        key: LogName,
        /// The message, which is unique within a run.
        msg: u64,
    },
    /// Read messages from logs. The response may be partial, but it must begin with the first
    /// message at or after the offset, and must not skip any.
    Poll {
        /// The offset to start from in each log.
        offsets: BTreeMap<LogName, u64>,
    },
    /// Record how far these logs have been consumed.
    CommitOffsets {
        /// The last offset that was read in each log.
        offsets: BTreeMap<LogName, u64>,
    },
    /// Fetch the committed offsets for these logs.
    ListCommittedOffsets {
        /// The logs.
        keys: Vec<LogName>,
    },
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The message was appended.
    SendOk {
        /// The offset of the message.
        offset: u64,
    },
    /// The result of a poll.
    PollOk {
        /// The messages from each requested log that has any.
        #[serde(deserialize_with = "records")]
        msgs: BTreeMap<LogName, Vec<Record>>,
    },
    /// The offsets were committed.
    CommitOffsetsOk,
    /// The committed offsets known to this node.
    ListCommittedOffsetsOk {
        /// The last committed offset of each log. Logs without a committed offset are left out.
        #[serde(deserialize_with = "committed")]
        offsets: BTreeMap<LogName, u64>,
    },
}

/// Reads the messages of a poll. Some languages write `null` for an empty list or an empty map.
fn records<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<LogName, Vec<Record>>, D::Error> {
    let msgs = Option::<BTreeMap<LogName, Option<Vec<Record>>>>::deserialize(deserializer)?;
    let msgs = msgs.unwrap_or_default().into_iter();
    Ok(msgs.map(|(log, records)| (log, records.unwrap_or_default())).collect())
}

/// Reads committed offsets. `null` and numbers below the first offset mean that nothing was
/// committed: some programs use -1 as the last offset of a log that was never read.
fn committed<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<LogName, u64>, D::Error> {
    let offsets = Option::<BTreeMap<LogName, Option<i64>>>::deserialize(deserializer)?;
    let offsets = offsets.unwrap_or_default().into_iter();
    Ok(offsets.filter_map(|(log, offset)| Some((log, u64::try_from(offset?).ok()?))).collect())
}

impl Api for Kafka {
    type Request = Request;
    type Response = Response;
}

/// The number of operations in an era. In the next era, new logs replace the old ones, so that a
/// log stays short enough to be read from its beginning.
const OPERATIONS_PER_ERA: u32 = 120;
/// The default number of logs in use at any moment.
const LOGS_AT_ONCE: u16 = 3;
/// The maximum distance from the expected end of a log back to the start of a poll that does not
/// start at 0.
const BEHIND_MAX: u64 = 6;

/// The kind of the drawn operation. If it concerns a single log, the number is the log's place: its
/// index among the logs in use.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Send(usize),
    Poll,
    Commit(usize),
    List,
}

impl Kafka {
    const fn era(draw: Draw) -> u32 {
        draw.index / OPERATIONS_PER_ERA
    }

    /// The places of the logs in use. A new log gets the place of the log that it replaces.
    fn places(draw: Draw) -> std::ops::Range<usize> {
        0..usize::from(draw.sizes.keys.unwrap_or(LOGS_AT_ONCE))
    }

    /// Of ten operations, five are sends, three are polls, one is a commit and one is a list, on
    /// average.
    fn kind(draw: Draw) -> Kind {
        let key = draw.key.derive(u64::from(draw.index));
        let place = usize::try_from(key.at(0) % Self::places(draw).len() as u64).unwrap_or(0);
        match key.at(1) % 10 {
            0..5 => Kind::Send(place),
            5..8 => Kind::Poll,
            8 => Kind::Commit(place),
            _ => Kind::List,
        }
    }

    /// The number of messages that were sent to each place in this era before this operation, if
    /// every send succeeds.
    fn sent(draw: Draw) -> Vec<u64> {
        let mut sent = vec![0; Self::places(draw).len()];
        for index in Self::era(draw) * OPERATIONS_PER_ERA..draw.index {
            if let Kind::Send(place) = Self::kind(Draw { index, ..draw }) {
                sent[place] += 1;
            }
        }
        sent
    }

    /// Returns the log at `place`, if `sent` messages have been sent to this place, and the number
    /// of messages in this log. If the size of logs is limited, a new log replaces a full one.
    fn log(draw: Draw, place: usize, sent: u64) -> (LogName, u64) {
        let logs = Self::places(draw).len() as u64;
        let (round, rounds, has) = match draw.sizes.writes.map(u64::from) {
            None => (0, 1, sent),
            Some(each) => (sent / each, u64::from(OPERATIONS_PER_ERA) + 1, sent % each),
        };
        let first = (u64::from(Self::era(draw)) * rounds + round) * logs;
        (LogName(first + place as u64), has)
    }

    /// The logs in use at this operation, and the number of messages in each.
    fn logs(draw: Draw) -> impl Iterator<Item = (LogName, u64)> {
        Self::sent(draw).into_iter().enumerate().map(move |(at, sent)| Self::log(draw, at, sent))
    }
}

impl Workload for Kafka {
    const NAME: &'static str = "kafka";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("send", |words| match *words {
            [log, msg] => Some(Request::Send { key: LogName(log), msg }),
            _ => None,
        }),
        ("poll", |words| match *words {
            [log, offset] => Some(Request::Poll { offsets: [(LogName(log), offset)].into() }),
            _ => None,
        }),
    ];

    /// Each message is its operation index. A poll reads all active logs, and one poll in four
    /// starts from the beginning.
    fn generate(draw: Draw) -> Request {
        let mut rng = draw.key.derive(u64::from(draw.index)).derive(0).rng();
        let log = |place: usize| Self::log(draw, place, Self::sent(draw)[place]);
        match Self::kind(draw) {
            Kind::Send(place) => Request::Send { key: log(place).0, msg: u64::from(draw.index) },
            Kind::Poll => {
                let whole = rng.below(4) == 0;
                let mut from = |sent: u64| sent.saturating_sub(rng.between(0, BEHIND_MAX));
                let starts =
                    Self::logs(draw).map(|(log, sent)| (log, if whole { 0 } else { from(sent) }));
                Request::Poll { offsets: map_of(starts) }
            }
            Kind::Commit(place) => {
                let (log, sent) = log(place);
                let read = sent.saturating_sub(rng.between(1, BEHIND_MAX));
                Request::CommitOffsets { offsets: map_of([(log, read)]) }
            }
            Kind::List => {
                Request::ListCommittedOffsets { keys: Self::logs(draw).map(|it| it.0).collect() }
            }
        }
    }

    /// Polls every log from the beginning.
    fn last(draw: Draw) -> Option<Request> {
        let mut offsets = BTreeMap::new();
        for era in 0..=Self::era(draw) {
            let end = (era + 1) * OPERATIONS_PER_ERA - 1;
            let draw = Draw { index: end.min(draw.index), ..draw };
            let Some(each) = draw.sizes.writes else {
                offsets.extend(Self::places(draw).map(|place| (Self::log(draw, place, 0).0, 0)));
                continue;
            };
            for (place, sent) in Self::sent(draw).into_iter().enumerate() {
                let rounds = (0..=sent + 1).step_by(each as usize);
                offsets.extend(rounds.map(|sent| (Self::log(draw, place, sent).0, 0)));
            }
        }
        Some(Request::Poll { offsets })
    }

    /// If a poll returned new messages, the client polls again from the offset after them.
    fn follow_up(request: &Request, response: &Response) -> Option<Request> {
        let (Request::Poll { offsets }, Response::PollOk { msgs }) = (request, response) else {
            return None;
        };
        let mut on = offsets.clone();
        for (log, records) in msgs {
            if let (Some(from), Some(end)) = (on.get_mut(log), records.iter().max()) {
                *from = (*from).max(end.offset().saturating_add(1));
            }
        }
        (on != *offsets).then_some(Request::Poll { offsets: on })
    }

    fn learn(progress: &mut Progress, response: &Response) {
        match response {
            Response::PollOk { msgs } => {
                for (log, records) in msgs {
                    let Some(end) = records.iter().map(|record| record.offset()).max() else {
                        continue;
                    };
                    let (next, shown) = (&mut progress.next, &mut progress.shown);
                    let next = next.entry(log.0).or_default();
                    *next = (*next).max(end.saturating_add(1));
                    let shown = shown.entry(log.0).or_default();
                    *shown = (*shown).max(end);
                }
            }
            // A client that has not read a log yet starts at the committed offset.
            Response::ListCommittedOffsetsOk { offsets } => {
                for (log, offset) in offsets {
                    progress.next.entry(log.0).or_insert(*offset);
                }
            }
            Response::SendOk { .. } | Response::CommitOffsetsOk => {}
        }
    }

    /// A poll starts at its planned offset, or earlier if it would otherwise skip messages that the
    /// client has not read. A commit contains the last offset that the client has read. If the
    /// client has not read anything, it polls instead.
    fn informed(planned: Request, progress: &Progress) -> Request {
        match planned {
            Request::Poll { mut offsets } => {
                for (log, from) in &mut offsets {
                    *from = (*from).min(progress.next.get(&log.0).copied().unwrap_or(0));
                }
                Request::Poll { offsets }
            }
            Request::CommitOffsets { offsets } => {
                let shown = |log: &LogName| Some((*log, *progress.shown.get(&log.0)?));
                let read = map_of(offsets.keys().filter_map(shown));
                if read.is_empty() {
                    Request::Poll { offsets: map_of(offsets.into_keys().map(|log| (log, 0))) }
                } else {
                    Request::CommitOffsets { offsets: read }
                }
            }
            other => other,
        }
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Poll { .. } | Request::ListCommittedOffsets { .. })
    }

    fn describe_request(request: &Request) -> String {
        let each = |offsets: &BTreeMap<LogName, u64>, word: &str| {
            let parts: Vec<_> =
                offsets.iter().map(|(log, at)| format!("{log} {word} {at}")).collect();
            few(&parts)
        };
        match request {
            Request::Send { key, msg } => format!("send {msg} to {key}"),
            Request::Poll { offsets } if offsets.values().all(|from| *from == 0) => {
                let logs: Vec<_> = offsets.keys().map(LogName::to_string).collect();
                format!("poll {}", few(&logs))
            }
            Request::Poll { offsets } => format!("poll {}", each(offsets, "from")),
            Request::CommitOffsets { offsets } => format!("commit {}", each(offsets, "at")),
            Request::ListCommittedOffsets { keys } => {
                let logs: Vec<_> = keys.iter().map(LogName::to_string).collect();
                format!("list commits of {}", few(&logs))
            }
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::SendOk { offset } => format!("at {offset}"),
            Response::PollOk { msgs } => {
                let any = msgs.iter().filter(|(_, records)| !records.is_empty());
                let parts: Vec<_> = any.map(|(log, records)| describe(*log, records)).collect();
                if parts.is_empty() { "nothing".into() } else { few(&parts) }
            }
            Response::CommitOffsetsOk => String::new(),
            Response::ListCommittedOffsetsOk { offsets } if offsets.is_empty() => "none".into(),
            Response::ListCommittedOffsetsOk { offsets } => {
                let parts: Vec<_> =
                    offsets.iter().map(|(log, offset)| format!("{log} at {offset}")).collect();
                few(&parts)
            }
        }
    }

    fn facts(request: &Request, _: Option<&Response>) -> Vec<Fact> {
        match request {
            Request::Send { msg, .. } => vec![Fact::Adds(*msg)],
            _ => Vec::new(),
        }
    }
}

/// `x 3:17 4:20` means that log x has message 17 at offset 3. If there are many, the middle ones
/// are left out.
fn describe(log: LogName, records: &[Record]) -> String {
    const SHOWN: usize = 5;
    let mut text = log.to_string();
    for (at, Record(offset, message)) in records.iter().enumerate() {
        if at + 1 == records.len() || at + 1 < SHOWN {
            text += &format!(" {offset}:{message}");
        } else if at + 1 == SHOWN {
            text += " …";
        }
    }
    text
}

/// All parts, or the first ones and the total number.
fn few(parts: &[String]) -> String {
    const SHOWN: usize = 4;
    match parts.len() {
        0..=SHOWN => parts.join(", "),
        all => format!("{}, … ({all} in all)", parts[..SHOWN].join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Key;

    #[test]
    fn json_is_maelstroms() {
        let json = |request: &Request| serde_json::to_string(request).unwrap();
        let at = |offset| BTreeMap::from([(LogName(7), offset)]);
        assert_eq!(
            json(&Request::Send { key: LogName(7), msg: 3 }),
            r#"{"type":"send","key":"7","msg":3}"#
        );
        assert_eq!(json(&Request::Poll { offsets: at(2) }), r#"{"type":"poll","offsets":{"7":2}}"#);
        assert_eq!(
            json(&Request::CommitOffsets { offsets: at(2) }),
            r#"{"type":"commit_offsets","offsets":{"7":2}}"#
        );
        assert_eq!(
            json(&Request::ListCommittedOffsets { keys: vec![LogName(7)] }),
            r#"{"type":"list_committed_offsets","keys":["7"]}"#
        );
        let read = |json: &str| serde_json::from_str::<Response>(json);
        let poll = r#"{"type":"poll_ok","msgs":{"7":[[2,9],[3,5]],"8":null},"in_reply_to":1}"#;
        let msgs = [(LogName(7), vec![Record(2, 9), Record(3, 5)]), (LogName(8), vec![])];
        assert_eq!(read(poll).unwrap(), Response::PollOk { msgs: msgs.into() });
        let list = r#"{"type":"list_committed_offsets_ok","offsets":{"7":2}}"#;
        assert_eq!(read(list).unwrap(), Response::ListCommittedOffsetsOk { offsets: at(2) });
        let error = read(r#"{"type":"poll_ok","msgs":{"07":[]}}"#).unwrap_err().to_string();
        assert!(error.contains(r#"invalid log name "07""#), "{error}");
    }

    #[test]
    fn an_operation_does_not_depend_on_the_others() {
        let draw = |index| Draw::new(Key::new(5), index);
        let whole: Vec<_> = (0..500).map(|index| Kafka::generate(draw(index))).collect();
        assert_eq!(Kafka::generate(draw(321)), whole[321]);
        let count = |kind: fn(&Request) -> bool| whole.iter().filter(|it| kind(it)).count();
        assert!((200..300).contains(&count(|it| matches!(it, Request::Send { .. }))));
        assert!((100..200).contains(&count(|it| matches!(it, Request::Poll { .. }))));
        assert!(count(|it| matches!(it, Request::CommitOffsets { .. })) > 25);
        let Some(Request::Poll { offsets }) = Kafka::last(draw(500)) else { panic!("polls") };
        assert_eq!(offsets.len(), 15, "all logs are read at the end");
    }

    #[test]
    fn last_polls_go_on_until_nothing_comes() {
        let from = |offset| Request::Poll { offsets: BTreeMap::from([(LogName(0), offset)]) };
        let shown = |records: &[Record]| Response::PollOk {
            msgs: BTreeMap::from([(LogName(0), records.to_vec())]),
        };
        let next = Kafka::follow_up(&from(0), &shown(&[Record(0, 5), Record(4, 6)]));
        assert_eq!(next, Some(from(5)));
        assert_eq!(Kafka::follow_up(&from(5), &shown(&[])), None);
        assert_eq!(Kafka::follow_up(&from(5), &shown(&[Record(4, 6)])), None, "no way back");
    }

    #[test]
    fn nothing_committed_has_many_forms() {
        let read = |offsets: &str| {
            let json = format!(r#"{{"type":"list_committed_offsets_ok","offsets":{offsets}}}"#);
            serde_json::from_str::<Response>(&json)
        };
        let some = Response::ListCommittedOffsetsOk { offsets: [(LogName(2), 0)].into() };
        assert_eq!(read(r#"{"0":-1,"1":null,"2":0}"#).unwrap(), some);
        let none = Response::ListCommittedOffsetsOk { offsets: BTreeMap::new() };
        assert_eq!(read("null").unwrap(), none);
        assert!(read(r#"{"0":"a"}"#).is_err());
        let nothing = serde_json::from_str::<Response>(r#"{"type":"poll_ok","msgs":null}"#);
        assert_eq!(nothing.unwrap(), Response::PollOk { msgs: BTreeMap::new() });
    }

    #[test]
    fn a_consumer_reads_on_and_commits_what_it_has_read() {
        let poll = |from| Request::Poll { offsets: [(LogName(0), from)].into() };
        let commit = |at| Request::CommitOffsets { offsets: [(LogName(0), at)].into() };
        let mut progress = Progress::default();
        assert_eq!(Kafka::informed(poll(7), &progress), poll(0));
        assert_eq!(Kafka::informed(commit(7), &progress), poll(0), "it was shown nothing yet");
        let committed =
            |at| Response::ListCommittedOffsetsOk { offsets: [(LogName(0), at)].into() };
        Kafka::learn(&mut progress, &committed(1));
        assert_eq!(Kafka::informed(poll(7), &progress), poll(1), "where another has stopped");
        assert_eq!(Kafka::informed(commit(7), &progress), poll(0));
        let shown = vec![Record(1, 5), Record(4, 6)];
        Kafka::learn(&mut progress, &Response::PollOk { msgs: [(LogName(0), shown)].into() });
        Kafka::learn(&mut progress, &committed(9));
        assert_eq!(Kafka::informed(poll(7), &progress), poll(5));
        assert_eq!(Kafka::informed(poll(2), &progress), poll(2), "a late one");
        assert_eq!(Kafka::informed(commit(7), &progress), commit(4));
    }

    #[test]
    fn sizes_are_kept() {
        let sizes = crate::workload::Sizes { keys: Some(2), writes: Some(5), transaction: None };
        let draw = |index| Draw { sizes, ..Draw::new(Key::new(5), index) };
        let mut sent = BTreeMap::<LogName, u32>::new();
        for index in 0..400 {
            match Kafka::generate(draw(index)) {
                Request::Send { key, .. } => *sent.entry(key).or_default() += 1,
                Request::Poll { offsets } => assert_eq!(offsets.len(), 2),
                _ => {}
            }
        }
        assert_eq!(sent.values().max(), Some(&5));
        let Some(Request::Poll { offsets }) = Kafka::last(draw(400)) else { panic!("polls") };
        assert!(sent.keys().all(|log| offsets.contains_key(log)), "all logs are read at the end");
    }

    #[test]
    fn long_descriptions_are_shortened() {
        let poll = Request::Poll { offsets: [(LogName(0), 3), (LogName(1), 0)].into() };
        assert_eq!(Kafka::describe_request(&poll), "poll x from 3, y from 0");
        let records = (0..9).map(|offset| Record(offset, offset + 10)).collect();
        let shown = Response::PollOk { msgs: [(LogName(0), records)].into() };
        assert_eq!(Kafka::describe_response(&shown), "x 0:10 1:11 2:12 3:13 … 8:18");
        let last = Kafka::last(Draw::new(Key::new(1), 500)).unwrap();
        assert_eq!(Kafka::describe_request(&last), "poll x, y, z, k3, … (15 in all)");
    }
}
