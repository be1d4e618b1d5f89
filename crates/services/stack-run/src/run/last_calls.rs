//! Describes what a program was doing on the network when it hung or failed to start.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::ids::{HostId, Side};
use splitbrain_stack_model::protocol::Flow;
use splitbrain_term::text::{shown, width};

use super::world::World;

const LINES_MAX: usize = 5;
/// What is left of 80 columns after the indentation.
const COLUMNS: usize = 76;

#[derive(PartialEq, Eq)]
struct Exchange<'a> {
    server: HostId,
    request: &'a str,
    response: &'a str,
}

/// A host's last distinct calls, oldest first and with secrets redacted.
pub(super) fn last_calls(world: &World<'_>, host: HostId) -> Vec<String> {
    let mut secrets = world.record.secrets.clone();
    secrets.extend(&world.system.secrets);
    let texts = world.record.calls.iter().flat_map(|it| [&it.text, it.result_text()]);
    texts.for_each(|it| secrets.learn(it));
    // A retry loop repeats several calls in turn, so repeats need not be adjacent.
    let mut last = Vec::<(Exchange<'_>, u64)>::new();
    for exchange in exchanges(world, host).rev() {
        match last.iter().position(|it| it.0 == exchange) {
            Some(index) => last[index].1 += 1,
            None if last.len() == LINES_MAX => break,
            None => last.push((exchange, 1)),
        }
    }
    let line = |(Exchange { server, request, response }, count)| {
        let mut texts = [request, response].map(String::from);
        texts.iter_mut().for_each(|it| secrets.hide(it));
        let [request, response] = texts;
        let head = format!("→ {}  ", shown(world.system.name(server), 20));
        let times = if count > 1 { format!(" ({count} times)") } else { String::new() };
        let room = COLUMNS - width(&head) - width(" ⇒ ") - width(&times);
        let response = shown(&response, room - width(&request).min(room / 3));
        format!("{head}{} ⇒ {response}{times}", shown(&request, room - width(&response)))
    };
    last.into_iter().rev().map(line).collect()
}

/// A host's calls in order, along with its connections that never got as far as a call.
fn exchanges<'a>(
    world: &'a World<'_>,
    host: HostId,
) -> impl DoubleEndedIterator<Item = Exchange<'a>> {
    let (mut all, mut used) = (Vec::new(), BTreeSet::new());
    let calls = world.record.calls.iter().filter(|it| it.from == host && it.flow != Flow::Delivery);
    let calls = calls.filter(|call| !call.is_file_operation());
    for call in calls.filter(|it| !world.calls.was_denied_tls(it.connection)) {
        let (request, response) = (&call.text, call.result_text());
        all.push((call.sent, Exchange { server: call.to, request, response }));
        used.insert(call.connection);
    }
    for (id, opened) in world.calls.opened_by(host).filter(|it| !used.contains(&it.0)) {
        let (request, response) = match world.calls.was_denied_tls(id) {
            true => ("request TLS", "refused"),
            false => ("connect", "no request followed"),
        };
        let server = world.network.hosts(id)[Side::Callee];
        all.push((opened, Exchange { server, request, response }));
    }
    all.shared_sort_by_key(|it| it.0);
    all.into_iter().map(|it| it.1)
}
