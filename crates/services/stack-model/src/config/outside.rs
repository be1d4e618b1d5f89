//! Finds the variables and commands that point a program at a server outside the test.
//!
//! In real time, nothing stops a program from reaching such a server. The test's own servers get
//! their ports when it starts, so a written-out address is almost never one of them. Only the text
//! is examined: no name is resolved, and no connection is made.

mod address;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use splitbrain_term::text::shown;

use super::context::read_limited;
use super::dotenv::{self, Variables};
use super::fields::{Entry, Parsed};
use super::model::{Command, Program, System};
use super::template::{Field, Own, Placeholder, Template};
use address::{Address, OWN_DATA, OWN_PORT};

/// Rejects a system whose programs are told about a server that the file does not allow.
pub fn ensure_no_outside_servers(system: &System) -> Result<()> {
    let found = outside_servers(system);
    if found.is_empty() {
        return Ok(());
    }

    let rows = found.iter().map(|(source, address)| {
        format!("\n    {} points to {}", shown(source, 60), shown(address, 200))
    });
    let addresses = BTreeSet::from_iter(found.iter().map(|(_, address)| shown(address, 200)));
    bail!(
        "your programs could reach servers outside the test{}\n  \
         In real time, nothing blocks these connections. Set each variable under\n  \
         [env] to a placeholder such as \"{{db}}\", or to \"\". If an address is safe to\n  \
         use, allow it under [test]:\n    \
         allow-addresses = {:?}",
        String::from_iter(rows),
        Vec::from_iter(addresses)
    )
}

pub(super) fn read_allowed(entry: Entry<'_>) -> Parsed<Vec<String>> {
    let allowed = entry.texts()?;
    if allowed.iter().any(|text| Address::parse(text).is_none()) {
        return Err(entry.expected(r#"hosts with optional ports, such as "localhost:9200""#));
    }
    Ok(allowed)
}

/// Each variable or command, with the address in it. Nothing else of a value is kept, because the
/// rest may be a password.
fn outside_servers(system: &System) -> BTreeSet<(String, String)> {
    let allowed = system.allowed_addresses.iter().filter_map(|text| Address::parse(text));
    let fixed_ports = system.programs.iter().filter_map(|program| program.port);
    let own = fixed_ports.chain([OWN_PORT]).map(Address::local);
    let known = Vec::from_iter(allowed.chain(own));

    let has_process = |program: &&Program| program.preset.is_none() && program.builtin.is_none();
    let all = system.programs.iter().filter(has_process).flat_map(|it| addresses_of(system, it));
    all.filter(|(_, address)| !known.iter().any(|it| it.covers(address)))
        .map(|(source, address)| (source, address.to_string()))
        .collect()
}

fn addresses_of(system: &System, program: &Program) -> Vec<(String, Address)> {
    let mut found = Vec::new();
    for version in 0..=program.versions.len() {
        let variables = variables_of(system, program, version);
        found.extend(address::in_variables(&variables));
    }

    let own = [Some(&program.command), program.setup.as_ref()].into_iter().flatten();
    let commands = own.chain(program.versions.iter().filter_map(|it| it.command.as_ref()));
    let lists = commands.map(words_of).chain(program.ready_run.iter().map(shell_words));
    for words in lists {
        let source = || format!("the command of {}", program.name);
        found.extend(address::in_command(&words).into_iter().map(|it| (source(), it)));
    }

    // A program may get `{db.host}` from one place, and `{db.port}` from another.
    let gets_port = system.named_by(program).iter().any(|(_, field)| *field == Field::Port);
    let is_own_host = |name: &str| {
        let values = system.env_of(program).filter(|(other, _)| other == name);
        values.last().is_some_and(|(_, value)| value.placeholders().next().is_some())
    };
    found.retain(|(name, address)| !(gets_port && address.lacks_port() && is_own_host(name)));
    found
}

/// What a version of a program gets, with stand-ins for the placeholders.
fn variables_of(system: &System, program: &Program, version: usize) -> Variables {
    let changes = &program.versions[..version];
    let context = changes.last().map_or(&program.context, |it| &it.context);

    // A library that loads this file leaves the variables alone that are already set.
    let directory = context.directory.as_ref().unwrap_or(&system.directory);
    let own_file = read_limited(&directory.join(".env")).unwrap_or_default();
    let mut variables = dotenv::parse(&own_file, &Variables::new()).unwrap_or_default();

    variables.extend(context.variables.clone());
    if program.listens {
        variables.insert("PORT".into(), OWN_PORT.to_string());
    }

    let env = system.env_of(program).chain(changes.iter().flat_map(|it| &it.env));
    variables.extend(env.map(|(name, value)| (name.clone(), value.fill(&stand_in))));
    variables
}

fn words_of(command: &Command) -> Vec<String> {
    match command {
        Command::Shell(line) => shell_words(line),
        other => other.templates().iter().map(|word| word.fill(&stand_in)).collect(),
    }
}

fn shell_words(line: &Template) -> Vec<String> {
    shlex::split(&line.fill(&stand_in)).unwrap_or_default()
}

fn stand_in(placeholder: &Placeholder) -> String {
    match placeholder {
        Placeholder::Own(Own::Port | Own::PeerPort) | Placeholder::Other(_, Field::Port) => {
            OWN_PORT.to_string()
        }
        Placeholder::Own(Own::Peer)
        | Placeholder::Other(_, Field::Address | Field::Peer | Field::Location) => {
            format!("localhost:{OWN_PORT}")
        }
        Placeholder::Other(_, Field::Url) => format!("http://localhost:{OWN_PORT}"),
        Placeholder::Other(_, Field::Host) => "localhost".into(),
        Placeholder::Own(Own::Data) => OWN_DATA.into(),
        Placeholder::Own(Own::Id | Own::Index | Own::Seed)
        | Placeholder::Other(_, Field::User | Field::Password | Field::Database) => "x".into(),
    }
}
