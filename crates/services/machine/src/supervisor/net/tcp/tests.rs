//! Two connection ends, wired directly to each other.

use super::*;
use crate::supervisor::clock::SECOND;
use crate::supervisor::net::timers::Keepalive;

const KEEPALIVE: Option<Keepalive> =
    Some(Keepalive { idle: 10 * SECOND, interval: 2 * SECOND, probes: 3 });

fn deliver(from: &mut Connection, to: &mut Connection) {
    from.take_outgoing().for_each(|segment| to.on_segment(segment));
}

fn sent(connection: &mut Connection) -> Vec<Kind> {
    connection.take_outgoing().collect()
}

/// A client and a server after the handshake.
fn pair() -> (Connection, Connection) {
    let (mut client, mut server) = (Connection::connect(40_000, 0), Connection::accept(0));
    assert_eq!(sent(&mut client), [Kind::Syn { client_port: 40_000 }]);
    assert_eq!((client.state(), client.send_capacity()), (State::SynSent, 0));
    deliver(&mut server, &mut client);
    assert_eq!(client.state(), State::Established);
    (client, server)
}

fn fill_window(connection: &mut Connection) {
    while let capacity @ 1.. = connection.send_capacity() {
        connection.send(&vec![0; capacity]);
    }
}

#[test]
fn reset_during_handshake_is_a_refusal() {
    let mut client = Connection::connect(40_000, 0);
    client.on_segment(Kind::Reset);
    assert_eq!(client.state(), State::Failed(Failure::Refused));
}

#[test]
fn sender_waits_until_half_the_window_is_read() {
    let (mut client, mut server) = pair();
    fill_window(&mut client);
    deliver(&mut client, &mut server);
    assert_eq!(server.received().len(), WINDOW);
    server.consume(WINDOW / 2 - 1);
    assert_eq!(sent(&mut server), []);
    server.consume(1);
    deliver(&mut server, &mut client);
    fill_window(&mut client);
    deliver(&mut client, &mut server);
    assert_eq!(server.received().len(), WINDOW);
}

#[test]
fn half_closed_connection_still_carries_the_response() {
    let (mut client, mut server) = pair();
    client.shutdown();
    deliver(&mut client, &mut server);
    assert!(server.is_at_eof());
    assert_eq!(client.send_capacity(), 0);
    server.send(b"bye");
    server.shutdown();
    deliver(&mut server, &mut client);
    assert_eq!((client.state(), server.state()), (State::Established, State::Closed));
    assert_eq!(client.received(), b"bye");
    client.consume(3);
    assert_eq!(client.state(), State::Closed);
}

#[test]
fn abort_resets_the_peer_without_a_reply() {
    let (mut client, mut server) = pair();
    server.abort();
    deliver(&mut server, &mut client);
    assert_eq!((client.state(), sent(&mut client)), (State::Failed(Failure::Reset), vec![]));
}

#[test]
fn killed_program_resets_only_unfinished_streams() {
    let (mut client, mut server) = pair();
    client.shutdown();
    client.abandon();
    server.abandon();
    assert_eq!([sent(&mut client), sent(&mut server)], [[Kind::Fin], [Kind::Reset]]);
}

#[test]
fn duplicate_syn_is_ignored_but_second_syn_ack_resets() {
    let (mut client, mut server) = pair();
    server.on_segment(Kind::Syn { client_port: 40_000 });
    assert_eq!((server.state(), sent(&mut server)), (State::Established, vec![]));
    client.on_segment(Kind::SynAck);
    assert_eq!(client.state(), State::Failed(Failure::Reset));
    assert_eq!(sent(&mut client), [Kind::Reset]);
}

/// Runs the timers while the peer is silent. Returns the timeout in seconds and the probe count.
fn time_out(connection: &mut Connection) -> (u64, usize) {
    let mut now = 0;
    while let Some(deadline) = connection.poll_timers() {
        now = deadline;
        connection.at(now);
    }
    assert_eq!(connection.state(), State::Failed(Failure::TimedOut));
    (now / SECOND, connection.take_outgoing().filter(|kind| *kind == Kind::Probe).count())
}

#[test]
fn keepalive_gives_up_after_its_probes_or_the_user_timeout() {
    for (user, expected) in [(None, (16, 3)), (Some(SECOND), (12, 1)), (Some(19 * SECOND), (20, 5))]
    {
        let mut client = pair().0;
        client.set_timeouts(Timeouts { keepalive: KEEPALIVE, user, ..Timeouts::default() });
        assert_eq!(time_out(&mut client), expected);
    }
}

#[test]
fn answered_probe_restarts_the_idle_time() {
    let (mut client, mut server) = pair();
    client.set_timeouts(Timeouts { keepalive: KEEPALIVE, ..Timeouts::default() });
    assert_eq!(client.at(10 * SECOND).poll_timers(), Some(12 * SECOND));
    deliver(&mut client, &mut server);
    deliver(&mut server, &mut client);
    assert_eq!(client.poll_timers(), Some(20 * SECOND));
}

#[test]
fn user_timeout_counts_from_the_oldest_unacknowledged_data() {
    let (mut client, mut server) = pair();
    client.set_timeouts(Timeouts { user: Some(5 * SECOND), ..Timeouts::default() });
    assert_eq!(client.poll_timers(), None);
    client.send(b"arrives");
    assert_eq!(client.poll_timers(), Some(5 * SECOND));
    deliver(&mut client, &mut server);
    client.at(SECOND).send(b"does not");
    deliver(&mut server, client.at(2 * SECOND));
    assert_eq!(time_out(&mut client), (6, 1));
}

#[test]
fn own_pause_does_not_cause_a_timeout() {
    let mut client = pair().0;
    client.set_timeouts(Timeouts { user: Some(SECOND), ..Timeouts::default() });
    client.send(b"request");
    client.poll_timers();
    assert_eq!(client.at(60 * SECOND).poll_timers(), Some(61 * SECOND));
}

#[test]
fn handshake_times_out_without_probes() {
    for (user, expected) in [(None, 127), (Some(3 * SECOND), 3)] {
        let mut client = Connection::connect(40_000, 0);
        client.set_timeouts(Timeouts {
            connect: Some(127 * SECOND),
            user,
            keepalive: KEEPALIVE,
            retransmission: None,
        });
        assert_eq!(time_out(&mut client), (expected, 0));
    }
}
