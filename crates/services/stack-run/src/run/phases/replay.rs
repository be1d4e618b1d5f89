//! Sends a request list to a live system, until a request doesn't do what it should.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde_json::Value;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::exchange::{Exchange, data_tables};
use splitbrain_stack_lists::replay::{Difference, Replay, Standard};
use splitbrain_stack_model::config::dotenv::Variables;
use splitbrain_stack_model::config::{Request, System, variable_values};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::messages::http::{CookieJar, Reader, expand};

use super::interactive::LiveSystem;
use crate::backend::RawRequest;
use crate::builtin::generated_id;
use crate::run::result::Halt;
use crate::run::world::TICK;

pub struct Replayer<'a> {
    pub client: HostId,
    pub requests: &'a [Request],
    pub starts_new_sessions: bool,
    /// The variables that are not in the client's env file yet.
    pub variables: &'a Variables,
    pub standard: Standard<'a>,
}

struct User {
    values: BTreeMap<String, Value>,
    cookies: CookieJar,
    /// The number behind the IDs of the requests with `once = true`.
    first_pass: u64,
}

struct Sent {
    exchange: Exchange,
    /// The first placeholder that could not be captured.
    missing: Option<String>,
    has_ended: bool,
}

impl LiveSystem<'_, '_> {
    /// Sends a draft twice, as it will be read from the file.
    pub fn replay(
        &mut self,
        client: HostId,
        draft: &ClientDraft,
        standard: Standard<'_>,
    ) -> Result<Replay, Halt> {
        let system = self.run.system;
        let list = draft.to_list(system, &system.program(client).name);
        let list = list.map_err(|why| Halt::error(format!("{why:#}")))?;

        let (requests, starts_new_sessions) = (&list.requests, list.starts_new_sessions);
        let variables = &draft.credentials;
        Replayer { client, requests, starts_new_sessions, variables, standard }.run(self, 1..=2)
    }
}

/// The placeholders that a recorded list may use, apart from its IDs and captures.
pub(super) fn recorded_values(system: &System, variables: &Variables) -> BTreeMap<String, Value> {
    let ports = system.programs.iter().map(|program| {
        (format!("{}.port", program.name), program.default_port().to_string().into())
    });
    ports.chain(variable_values(variables)).collect()
}

impl Replayer<'_> {
    pub fn run(
        &self,
        live: &mut LiveSystem<'_, '_>,
        passes: RangeInclusive<u64>,
    ) -> Result<Replay, Halt> {
        let mut replay = Replay { latencies: vec![0; self.requests.len()], ..Replay::default() };
        let mut user = self.new_user(live);

        for pass in passes.clone() {
            live.passes += 1;
            if self.starts_new_sessions {
                user.cookies.clear();
            }

            let requests = self.requests.iter().enumerate();
            for (position, request) in
                requests.filter(|it| pass == *passes.start() || !it.1.is_once)
            {
                live.advance(request.pause + TICK - live.now() % TICK)?;
                let Sent { exchange, missing, has_ended } = self.send(live, &mut user, request)?;

                if has_ended {
                    let latency = live.now() - exchange.sent;
                    replay.latencies[position] = replay.latencies[position].max(latency);
                } else {
                    replay.streams.insert(position);
                }
                replay.tables.extend(data_tables(&exchange.tables).into_iter().cloned());

                let missing = missing.map(|it| (format!("a value for {{{it}}}"), "none".into()));
                let texts = self.standard.compare((position, request), &exchange, pass);
                if let Some(texts) = texts.or(missing) {
                    let difference = Some(Difference::new(pass, position, texts, exchange));
                    return Ok(Replay { difference, ..replay });
                }
                replay.first_pass.extend((pass == *passes.start()).then_some(exchange));
            }
        }
        Ok(replay)
    }

    fn new_user(&self, live: &mut LiveSystem<'_, '_>) -> User {
        let system = live.run.system;
        let mut values = recorded_values(system, &Variables::new());

        // In real time, only the client's own arguments have the right ports.
        let arguments = live.run.world.arguments(self.client);
        values.extend(system.program(self.client).list_values(&arguments));
        values.extend(variable_values(self.variables));
        values.entry("id".into()).or_insert_with(|| system.name(self.client).into());

        User { values, cookies: CookieJar::default(), first_pass: live.passes + 1 }
    }

    fn send(
        &self,
        live: &mut LiveSystem<'_, '_>,
        user: &mut User,
        request: &Request,
    ) -> Result<Sent, Halt> {
        let system = live.run.system;
        let nth = if request.is_once { user.first_pass } else { live.passes };
        let lookup = &|name: &str| {
            let id = || generated_id(system, self.client, nth, name);
            user.values.get(name).cloned().or_else(id).unwrap_or_default()
        };

        let port = expand(&format!("{{{}.port}}", request.machine), lookup);
        let bytes = request.render(system.sender(&port, &user.cookies, live.now()), lookup);
        let mut reader = Reader::default();
        reader.push(&bytes);
        let mut exchange = Exchange {
            machine: request.machine.clone(),
            request: reader.next().ok().flatten().unwrap_or_default(),
            sent: live.now(),
            ..Exchange::default()
        };

        let to = system.target(&request.machine).expect("the parser checks names");
        let id =
            live.send(RawRequest { from: self.client, to, method: request.method.clone(), bytes });
        let has_ended = live.wait(id, request.patience(system.recovery))?;
        live.end_stream(id);
        live.finish(id, &mut exchange);

        let date = system.unix_time(live.now());
        request.keep_cookies(&exchange.response, &mut user.cookies, date, lookup);
        for (name, value) in request.capture(&exchange.response, lookup) {
            let Some(value) = value else {
                return Ok(Sent { exchange, missing: Some(name.clone()), has_ended });
            };
            user.values.insert(name.clone(), value);
        }
        Ok(Sent { exchange, missing: None, has_ended })
    }
}
