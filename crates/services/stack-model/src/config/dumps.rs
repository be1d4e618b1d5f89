//! Turns a database's `dump` key into the first step of the setup.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use splitbrain_machine::container::{Mount, Source};

use super::fields::{Entry, Fields, Parsed};
use super::model::{Command, Program, Role, System};
use super::presets::{Dialect, words};
use super::programs::add;
use super::queries::{FIND_MYSQL, mysql_arguments};
use super::template::Template;

const IN_CONTAINER: &str = "/splitbrain-dump";
const GZIP: &[u8] = &[0x1f, 0x8b];
const PG_CUSTOM: &[u8] = b"PGDMP";
const UTF_16: [&[u8]; 2] = [&[0xff, 0xfe], &[0xfe, 0xff]];

/// Each of these reads the dump from its stdin. `$1` and the following describe the server.
const PSQL: &str = r#"psql "$1" -X -q -v ON_ERROR_STOP=1 -o /dev/null"#;
const PG_RESTORE: &str = r#"pg_restore -d "$1" --no-owner --no-privileges --exit-on-error"#;
const MYSQL: &str =
    r#"MYSQL_PWD=$4 "$client" --no-defaults $login -h "$1" -P "$2" -u "$3" -D "$5""#;

pub(super) fn add_steps(system: &mut System, machines: &Fields<'_>, root: &Path) -> Parsed<()> {
    for machine in machines.0.iter().filter(|entry| entry.value.is_table()) {
        let Some(entry) = machine.table()?.get("dump") else { continue };
        let server = system.programs.iter().find(|program| program.name == machine.key);
        let server = server.ok_or_else(|| entry.error("only a database can start from a dump"))?;
        let step = step(server, entry, root)?;
        add(
            system,
            step,
            Entry { key: &format!("{}-dump", machine.key), ..entry },
            &Fields::default(),
        )?;
    }
    Ok(())
}

fn step(server: &Program, entry: Entry<'_>, root: &Path) -> Parsed<Program> {
    let path = root.join(entry.text()?);
    let mut start = Vec::new();
    let read = File::open(&path).and_then(|file| file.take(8).read_to_end(&mut start));
    // A text that is only being validated has no directory.
    if let Some(why) = read.err().filter(|_| root.is_absolute()) {
        return Err(entry.error(format!("failed to read {}: {why}", entry.text()?)));
    }
    if UTF_16.iter().any(|mark| start.starts_with(mark)) {
        return Err(
            entry.error("the dump is in UTF-16, as PowerShell's > writes it; save it as UTF-8")
        );
    }
    let (prelude, client, arguments) = match server.dialect() {
        Some(Dialect::Postgres) => {
            let client = if start.starts_with(PG_CUSTOM) { PG_RESTORE } else { PSQL };
            ("", client, words(&format!("{{{}}}", server.name)))
        }
        Some(Dialect::Mysql) => (FIND_MYSQL, MYSQL, mysql_arguments(server)),
        _ => return Err(entry.error("only PostgreSQL, MySQL and MariaDB can start from a dump")),
    };
    // A pipeline only has the status of its last command.
    let script = match start.starts_with(GZIP) {
        true => format!(r#"{prelude}gzip -t < "$0" && gzip -dc < "$0" | {client}"#),
        false => format!(r#"{prelude}{client} < "$0""#),
    };
    let mut container = server.container.as_ref().map(|container| container.for_tools(root));
    let mut file = path.display().to_string();
    if let Some(container) = &mut container {
        let source = Source::File(path);
        container.mounts.push(Mount { target: IN_CONTAINER.into(), source, is_read_only: true });
        file = IN_CONTAINER.into();
    }
    let command =
        ["/bin/sh", "-c", &script, &file].map(Template::plain).into_iter().chain(arguments);
    Ok(Program {
        role: Role::Setup,
        command: Command::Words(command.collect()),
        container,
        ..Program::default()
    })
}
