//! Gets a service's OpenAPI description from a file, or from the running service.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_lists::suite::Route;
use splitbrain_stack_model::config::Request;
use splitbrain_stack_model::messages::http::{CookieJar, Message};
use splitbrain_stack_run::backend::RawRequest;
use splitbrain_stack_run::run::{Halt, LiveSystem};

use super::bench::{Bench, error};
use crate::client::openapi;
use crate::project::Project;

/// Where FastAPI, NestJS, Spring, ASP.NET and utoipa serve a description.
const USUAL_PATHS: [&str; 5] = [
    "/openapi.json",
    "/api-json",
    "/v3/api-docs",
    "/swagger/v1/swagger.json",
    "/api-docs/openapi.json",
];
/// How many segments of an API's paths may be its prefix, as in `/api/v1`.
const PREFIX_MAX: usize = 2;

/// The writes in a description.
pub(super) struct Described {
    pub(super) source: String,
    /// Each method with its path, such as `/orders/{id}`.
    writes: Vec<(String, String)>,
}

impl Described {
    /// The writes that none of these routes is. A description may leave out the paths' prefix.
    pub(super) fn without(&self, routes: &[&Route]) -> Vec<String> {
        let mut remaining = Vec::from_iter(&self.writes);

        for (method, path) in routes.iter().filter_map(|route| route.name.split_once(' ')) {
            let path = path.split('?').next().unwrap_or(path);
            let matches = self.writes.iter().filter(|(other, _)| other == method);
            let matches = matches.filter_map(|write| Some((likeness(&write.1, path)?, write)));

            // `/users/me` is not also `/users/{id}`.
            if let Some((_, best)) = matches.max() {
                remaining.retain(|write| *write != best);
            }
        }
        remaining.into_iter().map(|(method, path)| format!("{method} {path}")).collect()
    }
}

/// How many segments of a template match the end of a path, and how many of them exactly.
fn likeness(template: &str, path: &str) -> Option<(usize, usize)> {
    let [wanted, actual] = [template, path].map(|it| it.split('/').filter(|it| !it.is_empty()));
    let (wanted, actual) = (Vec::from_iter(wanted), Vec::from_iter(actual));
    let prefix = actual.len().checked_sub(wanted.len()).filter(|it| *it <= PREFIX_MAX)?;

    let pairs = wanted.iter().zip(&actual[prefix..]);
    let is_match = |(wanted, actual): (&&str, &&str)| wanted == actual || wanted.contains('{');
    let exact = pairs.clone().filter(|(wanted, actual)| wanted == actual).count();
    (pairs.clone().all(is_match) && exact > 0).then_some((wanted.len(), exact))
}

pub(super) fn is_file(path: &str) -> bool {
    !path.starts_with('/') || Path::new(path).is_file()
}

pub(super) fn read(path: &str) -> Result<String> {
    if path.contains("://") {
        bail!("pass a file, or only the path on your own service, such as /openapi.json");
    }
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(openapi::BYTES_MAX + 1).read_to_end(&mut bytes)?;
    decode(bytes)
}

pub(super) fn fetch(bench: &Bench<'_>, path: &str) -> Result<String> {
    let (system, machine) = (bench.runner.system, &bench.destination.machines[0]);
    let response = bench.runner.interact(0, |live| get(bench, live, path));
    let response = response.map_err(|halt| error(halt, system))?;

    ensure!(
        response.status == 200,
        "{path} is not a file, and {machine} responded to GET {path} with status {}",
        response.status
    );
    decode(response.body).with_context(|| format!("GET {path}"))
}

/// Reads the description that the user has named.
pub(super) fn named(bench: &Bench<'_>, path: &str) -> Result<Described> {
    let text =
        if is_file(path) { read(path).context(path.to_owned())? } else { fetch(bench, path)? };
    let writes = openapi::writes(&text).context(path.to_owned())?;
    Ok(Described { source: path.into(), writes })
}

/// Asks the running service, which is never out of date, and then looks in the project.
/// `paths` are some that the service has.
pub(super) fn find(
    bench: &Bench<'_>,
    live: &mut LiveSystem<'_, '_>,
    paths: &BTreeSet<&str>,
) -> Result<Option<Described>, Halt> {
    let prefixes = (1..=PREFIX_MAX).filter_map(|length| {
        let prefix = |path: &str| Some(path[..path.match_indices('/').nth(length)?.0].to_owned());
        let first = prefix(paths.first()?)?;
        paths.iter().all(|path| prefix(path).as_ref() == Some(&first)).then_some(first)
    });
    let prefixed = prefixes.map(|prefix| prefix + USUAL_PATHS[0]);

    for source in prefixed.chain(USUAL_PATHS.map(String::from)) {
        let text = decode(get(bench, live, &source)?.body);
        if let Ok(writes) = text.and_then(|text| openapi::writes(&text)) {
            return Ok(Some(Described { source, writes }));
        }
    }

    let project = Project::open(&bench.runner.system.directory).ok();
    let found = project.and_then(|project| openapi::find(&project));
    Ok(found.and_then(|(source, text)| {
        Some(Described { source, writes: openapi::writes(&text).ok()? })
    }))
}

fn get(bench: &Bench<'_>, live: &mut LiveSystem<'_, '_>, path: &str) -> Result<Message, Halt> {
    let system = bench.runner.system;
    let to = system.target(&bench.destination.machines[0]).expect("it is one of the machines");
    let port = system.programs[system.program_of(to)].default_port().to_string();

    let request = Request { method: "GET".into(), path: path.into(), ..Request::default() };
    let bytes = request.render(system.sender(&port, &CookieJar::default(), 0), &|_| "".into());
    let id = live.send(RawRequest { from: bench.client, to, method: request.method, bytes });
    live.wait(id, system.recovery)?;

    let mut exchange = Exchange::default();
    live.finish(id, &mut exchange);
    Ok(exchange.response)
}

fn decode(bytes: Vec<u8>) -> Result<String> {
    let limit = openapi::BYTES_MAX;
    ensure!(bytes.len() as u64 <= limit, "it is larger than the limit of {} MiB", limit >> 20);
    Ok(splitbrain_text_file::decode(bytes)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_route_accounts_for_its_closest_operation() {
        let writes =
            ["PATCH /users/me", "PATCH /users/{id}", "POST /users", "POST /teams/{id}/users"];
        let writes =
            writes.map(|it| it.split_once(' ').map(|(a, b)| (a.into(), b.into())).unwrap());
        let described = Described { source: String::new(), writes: writes.into() };

        let route = |name: &str| Route { name: name.into(), machine: String::new() };
        let routes = [&route("PATCH /v1/users/me"), &route("POST /v1/teams/*/users/")];
        assert_eq!(described.without(&routes), ["PATCH /users/{id}", "POST /users"]);
    }
}
