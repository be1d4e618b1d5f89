//! The requests, responses and messages of the workload.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::{Draw, Spelling, Workload};
use splitbrain_core::{Api, RequestId, Time};

/// The size of every write. Each write fills one segment.
pub const SEGMENT_BYTES: u64 = 1_000;
/// The initial receive window: the highest segment that may be sent before the first `Ack`.
pub const FIRST_LIMIT: u64 = 10;

/// Clients write to a sender's stream, then ask for its measurements.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Stream;

/// A client's request to a sender.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Append a segment to the stream.
    Write,
    /// Wait until all segments are acknowledged, and send a `Report`.
    Finish,
}

/// A response to a client. Only the receiver can create one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Response(pub(super) Receipt);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum Receipt {
    WriteOk {
        segment: u64,
    },
    FinishOk {
        delivered: u64,
        repeated: Option<u64>,
        goodput: u64,
        round_trip: Duration,
        truth: Option<Truth>,
    },
}

/// The measurements that the sender could have made from the acknowledgments sent to it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(super) struct Truth {
    /// The highest `delivered` in an `Ack` that was not lost.
    pub(super) acknowledged: u64,
    /// The time from the first packet to the first such `Ack`.
    pub(super) took: Duration,
    pub(super) round_trip: Duration,
}

/// A message between a sender and the receiver.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
#[non_exhaustive]
pub enum Message {
    /// Carries `write` as segment number `segment`, starting at 1. The receiver echoes `packet` and
    /// `sent` without interpreting them.
    Data { segment: u64, packet: u64, write: RequestId, sent: Time },
    /// Acknowledges the `Data` with this `packet` and `sent`. All segments up to `delivered` have
    /// been delivered, and the receiver has room for segments up to `limit`.
    Ack { delivered: u64, packet: u64, limit: u64, sent: Time },
    /// Reports the goodput in bytes per second and the minimum round-trip time, for the `finish`
    /// request.
    Report { finish: RequestId, goodput: u64, round_trip: Duration },
}

impl Api for Stream {
    type Request = Request;
    type Response = Response;
}

impl Workload for Stream {
    const NAME: &'static str = "stream";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("write", |numbers| numbers.is_empty().then_some(Request::Write)),
        ("finish", |numbers| numbers.is_empty().then_some(Request::Finish)),
    ];

    fn generate(_: Draw) -> Request {
        Request::Write
    }

    /// In a load test with keys, requests for key 1 ask for a report.
    fn for_key(request: Request, key: u64) -> Request {
        if key == 1 { Request::Finish } else { request }
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Finish)
    }

    fn is_query(_: &Request) -> bool {
        // The checker must distinguish a rejected `Finish` from one that got no response.
        false
    }

    fn describe_request(request: &Request) -> String {
        if *request == Request::Write { "write" } else { "finish" }.into()
    }

    fn describe_response(Response(receipt): &Response) -> String {
        match receipt {
            Receipt::WriteOk { segment } => format!("segment {segment}"),
            Receipt::FinishOk { goodput, round_trip, .. } => {
                format!("{goodput} B/s, {round_trip:.1?}")
            }
        }
    }
}
