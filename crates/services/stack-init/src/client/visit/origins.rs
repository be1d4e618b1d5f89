//! Chooses the requests in a HAR file that went to the user's app.

use std::collections::BTreeMap;
use std::net::IpAddr;

use anyhow::{Context, Result, ensure};
use splitbrain_stack_lists::exchange::{Exchange, REQUESTS_MAX, Visit};
use splitbrain_stack_model::messages::http::split_origin;
use splitbrain_term::text::{listed, shown};

/// The site of every address on this computer or its network.
const LOCAL: &str = "";

/// Keeps the requests to one origin, and sends them to the first of the machines.
pub(super) fn visit_from_har(
    exchanges: Vec<Exchange>,
    chosen: Option<&str>,
    machines: &[String],
) -> Result<Visit> {
    let first = exchanges.first().context("the HAR file has no HTTP requests")?;
    let mut writes = BTreeMap::<String, usize>::new();
    for exchange in &exchanges {
        let is_successful = (200..400).contains(&exchange.response.status);
        let count = writes.entry(server(&exchange.origin)).or_default();
        *count += usize::from(exchange.is_write() && is_successful);
    }
    let wanted = match chosen {
        Some(origin) => server(split_origin(&origin.to_lowercase()).0),
        None => busiest(&writes, &server(&first.origin)),
    };
    let known: Vec<String> = writes.keys().take(8).map(|origin| shown(origin, 60)).collect();
    ensure!(writes.contains_key(&wanted), "--origin must be one of {}", listed(&known));

    let mut visit = Visit::default();
    for mut exchange in exchanges {
        // Only the recorder's own journal says which machine a request went to.
        if machines.contains(&exchange.machine) && chosen.is_none() {
            visit.add(exchange);
        } else if server(&exchange.origin) == wanted {
            exchange.machine.clone_from(&machines[0]);
            visit.add(exchange);
        } else {
            let is_same_app = chosen.is_none() && site(&exchange.origin) == site(&wanted);
            visit.add_other_host(&exchange, is_same_app);
        }
        ensure!(
            visit.exchanges.len() <= REQUESTS_MAX,
            "the visit has more than {REQUESTS_MAX} requests besides assets; record a shorter one"
        );
    }
    Ok(visit)
}

/// The part of the app that got the most writes, because an API often has its own port or
/// subdomain. The app is the local site if that got any, and otherwise the first request's site.
fn busiest(writes: &BTreeMap<String, usize>, first: &str) -> String {
    let is_local = writes.iter().any(|(origin, count)| *count > 0 && site(origin) == LOCAL);
    let app = if is_local { LOCAL } else { site(first) };
    let related = writes.iter().filter(|(origin, _)| site(origin) == app);
    let busiest = related.max_by_key(|(origin, count)| (*count, *origin == first));
    busiest.map_or(first, |(origin, _)| origin).into()
}

/// The origin, with a single name for this computer.
fn server(origin: &str) -> String {
    match host(origin) {
        alias @ ("127.0.0.1" | "0.0.0.0" | "[::1]") => origin.replacen(alias, "localhost", 1),
        _ => origin.into(),
    }
}

/// The last two labels of an origin's host.
fn site(origin: &str) -> &str {
    let host = host(origin);
    match host.trim_matches(['[', ']']).parse() {
        Ok(IpAddr::V4(ip)) if ip.is_loopback() || ip.is_private() || ip.is_unspecified() => LOCAL,
        Ok(IpAddr::V6(ip)) if ip.is_loopback() => LOCAL,
        Ok(_) => host,
        Err(_) if host == "localhost" || host.ends_with(".localhost") => LOCAL,
        Err(_) => host.rmatch_indices('.').nth(1).map_or(host, |(dot, _)| &host[dot + 1..]),
    }
}

fn host(origin: &str) -> &str {
    let authority = origin.split_once("://").map_or(origin, |(_, rest)| rest);
    let without_port = authority.rsplit_once(':').filter(|(_, port)| !port.ends_with(']'));
    without_port.map_or(authority, |(host, _)| host)
}
