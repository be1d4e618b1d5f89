//! Reads an entry of `[stubs]`, and the checks that query a stub.

use rustls::pki_types::DnsName;

use super::builtin::{Builtin, CannedResponse, GENERATED_IDS, Received, Selector, Stub};
use super::clients;
use super::content::{self, unknown_placeholder};
use super::fields::{Entry, Fields, Parsed, choices};
use super::model::{Program, System};
use crate::messages::http::Route;
use crate::messages::mail::{Mail, SEND};
use crate::protocol::SMTP;
use crate::recipe::fault::FaultKind;

const KEYS: [&str; 4] = ["host", "idempotency-key", "headers", "survives"];
const MAIL_KEYS: [&str; 4] = ["protocol", "host", "starttls", "survives"];

pub(super) fn read(system: &System, entry: Entry<'_>) -> Parsed<Program> {
    if entry.value.is_str() {
        return mail(system, entry, &Fields::default());
    }
    if let Some(protocol) = entry.table()?.get("protocol") {
        return mail(system, protocol, &entry.table()?.only("a mail stub", &MAIL_KEYS)?);
    }
    let (routes, settings): (Vec<_>, _) =
        entry.table()?.0.into_iter().partition(|it| it.key.contains([' ', '/']));
    let fields = Fields(settings).only("a stub", &KEYS)?;
    if routes.is_empty() {
        return Err(entry.error(
            "a stub needs at least one response, such as \"POST /charges\" = { status = 201 }",
        ));
    }
    let key = fields.read("idempotency-key", |it| match it.value.as_bool() {
        Some(is_on) => Ok(is_on.then_some("header.Idempotency-Key")),
        None => it.text().map(Some),
    })?;
    let stub = Stub {
        hostnames: fields.read("host", |it| hostnames(system, it))?.unwrap_or_default(),
        idempotency_key: key.flatten().map(String::from),
        responses: routes
            .into_iter()
            .map(|it| response(system, &fields, it))
            .collect::<Parsed<_>>()?,
        ..Stub::default()
    };
    program(stub, &fields)
}

fn mail(system: &System, protocol: Entry<'_>, fields: &Fields<'_>) -> Parsed<Program> {
    if !protocol.text()?.eq_ignore_ascii_case(SMTP.name) {
        return Err(protocol.error("a stub is either \"smtp\" or a table of HTTP routes"));
    }
    let stub = Stub {
        is_mail: true,
        offers_starttls: fields.read("starttls", Entry::boolean)?.unwrap_or(true),
        hostnames: fields.read("host", |it| hostnames(system, it))?.unwrap_or_default(),
        ..Stub::default()
    };
    Ok(Program { protocol: Some(&SMTP), ..program(stub, fields)? })
}

fn program(stub: Stub, fields: &Fields<'_>) -> Parsed<Program> {
    let all = || FaultKind::ALL.into_iter().filter(|it| it.is_network()).collect();
    Ok(Program {
        builtin: Some(Builtin::Stub(stub)),
        lists_faults: fields.get("survives").is_some(),
        survives: fields.read("survives", network_faults)?.unwrap_or_else(all),
        ..Program::default()
    })
}

fn network_faults(entry: Entry<'_>) -> Parsed<Vec<FaultKind>> {
    let parse = |name: &String| match name.parse::<FaultKind>().map_err(|why| entry.error(why))? {
        kind if kind.is_network() => Ok(kind),
        _ => Err(entry.error(format!("a stub only gets network faults; remove {name:?}"))),
    };
    entry.texts()?.iter().map(parse).collect()
}

fn hostnames(system: &System, entry: Entry<'_>) -> Parsed<Vec<String>> {
    let names = Vec::from_iter(entry.texts()?.iter().map(|it| it.to_ascii_lowercase()));
    for name in &names {
        if DnsName::try_from(name.as_str()).is_err() || !name.contains('.') {
            return Err(entry.error(
                "host must be a domain name such as \"api.example.com\", without a scheme, port or wildcard",
            ));
        }
        if let Some((other, _)) = system.stubs().find(|it| it.1.hostnames.contains(name)) {
            let other = system.name(other);
            return Err(entry.error(format!("the stub {other} already serves {name}")));
        }
    }
    Ok(names)
}

fn response(system: &System, stub: &Fields<'_>, entry: Entry<'_>) -> Parsed<CannedResponse> {
    let route = Route::parse(entry.key).map_err(|why| entry.error(why))?;
    let fields = entry
        .table()?
        .only("a response", &[&["status", "webhook"], &content::KEYS[..]].concat())?;
    let status = fields.read("status", |it| {
        let status = it.number(599).ok().filter(|status| *status >= 200);
        status.ok_or_else(|| it.error("status must be a number from 200 to 599"))
    })?;
    let content = content::read(stub, &fields)?;
    let is_known = |name: &str| GENERATED_IDS.contains(&name) || name.starts_with("request.");
    if let Some(name) = content.placeholders().iter().find(|it| !is_known(it)) {
        let known = GENERATED_IDS.into_iter().chain(["request.FIELD"]);
        return Err(entry.error(unknown_placeholder(name, known)));
    }
    let webhook = fields.read("webhook", |it| clients::webhook(system, it))?;
    let mut uses = webhook.iter().flat_map(|it| &it.uses);
    if let Some(name) = uses.find(|it| !is_known(it) && !it.starts_with("response.")) {
        let known = GENERATED_IDS.into_iter().chain(["request.FIELD", "response.FIELD"]);
        return Err(entry.error(unknown_placeholder(name, known)));
    }
    Ok(CannedResponse { route, status: status.unwrap_or(200), content, webhook })
}

/// Reads the `received`, `field`, `subject` and `on` keys of a check.
pub(super) fn received(system: &System, entry: Entry<'_>, check: &Fields<'_>) -> Parsed<Builtin> {
    let (wanted, on) = (entry.text()?, check.read("on", Entry::text)?);
    let stubs = system.stubs().filter(|it| on.is_none_or(|name| system.name(it.0) == name));
    let routes = stubs.flat_map(|(host, stub)| {
        let http =
            stub.responses.iter().map(move |it| (it.route.to_string(), host, Some(&it.route)));
        http.chain(stub.is_mail.then(|| (SEND.into(), host, None)))
    });
    let routes = Vec::from_iter(routes);
    let (stub, route) = match Vec::from_iter(routes.iter().filter(|it| it.0 == wanted))[..] {
        [&(_, stub, route)] => (stub, route.cloned()),
        [] => {
            let choices = choices(wanted, routes.iter().map(|it| &*it.0));
            let named = on.map(|it| format!(" named {it}")).unwrap_or_default();
            return Err(entry.error(format!("no stub{named} has the route {wanted:?}; {choices}")));
        }
        _ => {
            return Err(entry.error("several stubs have this route; choose one with on = \"NAME\""));
        }
    };
    if ["exactly-once", "at-least-once", "at-most-once"].iter().all(|key| check.get(key).is_none())
    {
        return Err(
            entry.error("`received` only works with exactly-once, at-least-once or at-most-once")
        );
    }
    let Some(route) = route else {
        let field = check.read("field", mail_field)?.unwrap_or("to").into();
        let selector = Selector::Subject(check.read("subject", Entry::text)?.unwrap_or("").into());
        return Ok(Builtin::Received(Received { stub, selector, field }));
    };
    let field = check.read("field", Entry::text)?.ok_or_else(|| {
        entry.error(
            "name the request field that holds the operation's ID, as in field = \"order_id\"",
        )
    })?;
    Ok(Builtin::Received(Received { stub, selector: Selector::Route(route), field: field.into() }))
}

fn mail_field(entry: Entry<'_>) -> Parsed<&str> {
    match entry.text()? {
        name if Mail::FIELDS.contains(&name) || name.starts_with("header.") => Ok(name),
        name => Err(entry.unknown("field", name, Mail::FIELDS.into_iter().chain(["header.NAME"]))),
    }
}
