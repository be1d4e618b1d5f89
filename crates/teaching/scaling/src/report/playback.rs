//! The data that the page animates: requests, events, traffic and the load on each machine.

use serde_json::{Value, json};

use crate::bad_day::{BadDay, RECOVERY};
use crate::checker::{INTERVAL, Outcome, Period};
use crate::request::{Hop, Request};
use crate::scenario::{CELEBRITY_POSTS_AT, DURATION, Kind, Product, SECOND};
use crate::setup::Setup;
use crate::simulation::Run;
use crate::site::resource::Resource;
use crate::topology::Machine;

pub(super) fn request(setup: &Setup, request: &Request, outcome: Outcome) -> Value {
    let Request { start, end, .. } = *request;
    let mut hops = request.path().to_vec();
    if let Some(user) = hops.first().filter(|_| request.retries > 0) {
        let note = match (request.retries, request.error) {
            (1, None) => "gets a response on the second try",
            (_, None) => "gets a response on the third try",
            (_, Some(_)) => "retries in vain, and gives up",
        };
        let at = hops.last().map_or(end, |last| end.max(last.at));
        hops.push(Hop { machine: user.machine, at, wait: 0, work: 0, note: note.into() });
    }
    let kind = match request.kind {
        Kind::Post | Kind::Purchase => "write",
        Kind::Photo => "photo",
        Kind::Delivery => "delivery",
        _ => "read",
    };
    let title = title(setup.scenario.product, request);
    json!({
        "kind": kind, "title": title, "outcome": outcome, "start": start, "end": end, "hops": hops,
    })
}

pub(super) fn events(run: &Run<'_>) -> Value {
    let Run { setup, crashes, .. } = run;
    let event = |at, until, text| json!({"at": at, "until": until, "text": text, "machines": []});
    let mut events = Vec::new();
    if let Some(day) = setup.day {
        let cause = day.cause();
        let until = if day == BadDay::LostZone { cause.end + RECOVERY } else { cause.end };
        let mut event = event(cause.start, until, day.event().to_owned());
        event["machines"] = crashes.iter().map(|(_, machine)| machine.0).collect();
        return json!([event]);
    }
    if setup.scenario.celebrity_followers > 0 {
        events.push(event(CELEBRITY_POSTS_AT, CELEBRITY_POSTS_AT, "A celebrity posts".into()));
    }
    let recovered = run.analysis.phases.last().map_or(0, |phase| phase.span.start);
    for (position, &(at, machine)) in crashes.iter().enumerate() {
        let until = crashes.get(position + 1).map_or(recovered, |(next, _)| *next);
        let mut event = event(at, until, format!("{} crashes", setup.name(machine.0)));
        event["machines"] = json!([machine.0]);
        events.push(event);
    }
    events.into()
}

pub(super) fn traffic(run: &Run<'_>) -> Value {
    let interval = |&Period { total, slow, failed, wrong, retries, p99, .. }: &Period| {
        let counts = [total - slow - failed - wrong, slow, failed, wrong, retries];
        let [ok, slow, failed, wrong, retries] =
            counts.map(|count| count * run.setup.scale() * SECOND / INTERVAL);
        json!({
            "ok": ok, "slow": slow, "failed": failed, "wrong": wrong, "retries": retries, "p99": p99,
        })
    };
    run.analysis.intervals.iter().map(interval).collect()
}

pub(super) fn usage(run: &Run<'_>) -> Value {
    let (whole, spans) = (0..DURATION, || run.analysis.intervals.iter().map(|it| &it.span));
    let machine = |&Machine { id, .. }: &Machine| {
        // A machine gets only a few simulated requests per interval, so this averages a second.
        let ends = spans().map(|span| span.end.max(SECOND));
        let busiest = ends.map(|end| run.load(id, &(end - SECOND..end)));
        let describe = |(resource, percent): (Resource, u64)| {
            (percent, if percent == 0 { "" } else { resource.name() })
        };
        let (load, resource): (Vec<_>, Vec<_>) = busiest.map(describe).unzip();
        let queue = Value::from_iter(spans().map(|span| run.longest_queue(id, span)));
        let hits =
            (100 * run.count(id, "hits", &whole)).checked_div(run.count(id, "lookups", &whole));
        json!({"resource": resource, "load": load, "queue": queue, "hitPercent": hits})
    };
    run.setup.machines.iter().map(machine).collect()
}

const fn title(product: Product, request: &Request) -> &'static str {
    match (request.kind, product) {
        (Kind::Feed, _) => "Alice opens her feed",
        (Kind::Photo, _) => "Alice loads a photo",
        (Kind::Poll, _) => "Bob checks for new messages",
        (Kind::Purchase, _) => "Alice buys a ticket",
        (Kind::Popular, Product::Tickets) => "Alice opens the seat map",
        (Kind::Popular, _) => "Alice opens the Popular page",
        (Kind::Profile, Product::Chat) => "Bob opens a conversation",
        (Kind::Profile, _) => "Bob opens Alice's profile",
        (Kind::Post, Product::Chat) => "Alice sends a message",
        (Kind::Post, _) => "Alice posts a photo",
        (Kind::Reload, Product::Photos) => "Alice opens her profile just after posting",
        (Kind::Reload, Product::Tickets) => "Alice reloads her list of tickets after paying",
        (Kind::Reload, Product::Chat) => "Alice reloads just after sending a message",
        (Kind::Delivery, Product::Chat) => "Alice's message goes to Bob",
        (Kind::Delivery, _) if request.is_celebrity => "The celebrity's post goes to her followers",
        (Kind::Delivery, _) => "Alice's post goes to her followers",
    }
}
