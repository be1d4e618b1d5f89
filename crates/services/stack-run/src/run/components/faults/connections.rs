//! The faults that tamper with one call or connection.

use splitbrain_stack_model::ids::{CallId, ConnectionId, FaultId, Side};
use splitbrain_stack_model::protocol::Flow;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind};
use splitbrain_stack_model::time::{MS, duration};

use super::{Hit, Undo};
use crate::backend::Packet;
use crate::record::{FaultEffect, MessageKind};
use crate::run::result::Warning;
use crate::run::world::{Endpoint, Impairment, World};

/// The time that a program gets to read the start of a response before the reset discards it.
const READ_TIME: u64 = 10 * MS;

/// Hits the request or response that an endpoint has just sent.
pub(super) fn hit_call(
    world: &mut World<'_>,
    id: FaultId,
    fault: &Fault,
    ((connection, side), call): (Endpoint, CallId),
) -> Option<Hit> {
    let (to, time, call) = ((connection, side.peer()), fault.duration(), &world.record.calls[call]);
    let hosts @ [caller, callee] = world.network.hosts(connection);
    let message = match (call.flow, side) {
        (Flow::RoundTrip, _) => [MessageKind::Request, MessageKind::Response][side],
        (Flow::OneWay, Side::Callee) => return None,
        _ => MessageKind::OneWay,
    };
    let effect = match fault.kind {
        FaultKind::LostResponse | FaultKind::Reset => {
            world.drop_last(to);
            world.network.sever(world.now(), &world.hosts, connection, time);
            FaultEffect::Lost { message, silence: time }
        }
        FaultKind::TruncatedResponse => truncate(world, to),
        FaultKind::Http429 | FaultKind::Http503 if !call.is_http1() => return None,
        FaultKind::Http429 => reject(world, connection, "429 Too Many Requests")?,
        FaultKind::Http503 => {
            let status = match fault.status {
                None | Some(503) => "503 Service Unavailable",
                Some(502) => "502 Bad Gateway",
                Some(504) => "504 Gateway Timeout",
                Some(_) => "500 Internal Server Error",
            };
            reject(world, connection, status)?
        }
        FaultKind::Blackhole => {
            world.drop_last(to);
            world.network.silence(connection);
            return Some((hosts[side], FaultEffect::Blackholed, Undo::Blackhole(connection)));
        }
        FaultKind::Delay => {
            world.network.delay_last(to, time);
            FaultEffect::Delayed { message, time }
        }
        FaultKind::Partition => {
            world.network.impair(id, [hosts, [callee, caller]].into(), Impairment::Partition);
            FaultEffect::Held { message, time, hosts }
        }
        _ => return None,
    };
    Some((hosts[side], effect, Undo::HealNetwork))
}

/// Closes the connection between two programs that has been idle the longest.
pub(super) fn close_idle(world: &mut World<'_>, names: [&str; 2]) -> Option<Hit> {
    let on_link = world.network.quiet().filter(|id| {
        let hosts = world.network.hosts(*id);
        hosts.map(|it| &*world.system.program(it).name) == names
            && world.hosts[hosts[Side::Callee]].is_healthy()
    });
    let (_, id) = on_link.filter_map(|id| Some((world.calls.idle_since(id)?, id))).min()?;
    let [caller, server] = world.network.hosts(id);
    world.network.admit((id, Side::Callee), &Packet::Reset);
    world.backend.deliver(id, Side::Callee, server, Packet::Reset);
    world.send((id, Side::Caller), Packet::Fin);
    Some((server, FaultEffect::IdleClosed { caller }, Undo::Nothing))
}

/// The server gives up on a blackholed connection, which releases its locks.
pub(super) fn end_blackhole(world: &mut World<'_>, fault: &Fault, id: ConnectionId) {
    world.send((id, Side::Callee), Packet::Reset);
    if fault.forever || !world.network.is_open((id, Side::Caller)) {
        return;
    }
    world.send((id, Side::Caller), Packet::Reset);
    let [from, to] = world.network.hosts(id).map(|it| world.system.hosts[it].program);
    let [caller, callee] = [from, to].map(|it| &world.system.programs[it].name);
    let time = duration(fault.duration());
    world.warn(Warning::NoTimeout(from, to), format!("{caller} kept a silent connection to {callee} open for {time}. To test one that stays silent forever, use --faults blackhole"));
}

fn truncate(world: &mut World<'_>, to @ (id, side): Endpoint) -> FaultEffect {
    let (mut bytes, calls) = world.network.take_message(to);
    world.record.log_dropped(world.network.hosts(id)[side.peer()], calls);
    if let Some(head) = framed_head(&bytes) {
        bytes.truncate(usize::midpoint(head, bytes.len()));
        world.send(to, Packet::Data(bytes));
        hang_up(world, id);
        return FaultEffect::BodyTruncated;
    }
    let (length, kept) = (bytes.len(), bytes.len() / 2);
    bytes.truncate(kept);
    if kept > 0 {
        world.send(to, Packet::Data(bytes));
    }
    world.network.sever(world.now(), &world.hosts, id, READ_TIME);
    FaultEffect::Truncated { kept, length }
}

/// Responds in the server's place, as an overloaded gateway would.
fn reject(world: &mut World<'_>, id: ConnectionId, status: &'static str) -> Option<FaultEffect> {
    const HEADERS: &str = "Retry-After: 1\r\nContent-Length: 0\r\nConnection: close\r\n";
    if world.calls.pending_count(id) != 1 {
        return None;
    }
    world.network.take_message((id, Side::Callee));
    world.respond(id, format!("HTTP/1.1 {status}\r\n{HEADERS}\r\n").into());
    hang_up(world, id);
    Some(FaultEffect::Rejected(status))
}

/// Closes a connection as a proxy in the middle would.
fn hang_up(world: &mut World<'_>, id: ConnectionId) {
    world.send((id, Side::Caller), Packet::Fin);
    world.send((id, Side::Callee), Packet::Reset);
    world.network.silence(id);
}

/// The length of an HTTP response's head, if the caller can tell when its body is incomplete.
fn framed_head(bytes: &[u8]) -> Option<usize> {
    let mut headers = [httparse::EMPTY_HEADER; 100];
    let mut response = httparse::Response::new(&mut headers);
    let Ok(httparse::Status::Complete(length)) = response.parse(bytes) else { return None };
    let frames_body = |it: &httparse::Header<'_>| {
        it.name.eq_ignore_ascii_case("transfer-encoding")
            || it.name.eq_ignore_ascii_case("content-length") && it.value != b"0"
    };
    response.headers.iter().any(frames_body).then_some(length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_body_with_a_known_end_is_cut_off_cleanly() {
        assert_eq!(framed_head(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab"), Some(38));
        assert_eq!(framed_head(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"), None);
        assert_eq!(framed_head(b"HTTP/1.0 200 OK\r\n\r\nab"), None);
        assert_eq!(framed_head(b"+OK\r\n"), None);
    }
}
