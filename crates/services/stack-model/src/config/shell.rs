//! Wraps a user's command so that `psql` and similar clients work without arguments.
//!
//! Each client connects to the first server of its kind that is not a replica. The defaults are
//! scripts on the `PATH`, so that they also apply within the user's own scripts.

use std::collections::BTreeMap;

use super::model::{Command, Program, System};
use super::presets::{Dialect, words};
use super::queries::FIND_MYSQL;
use super::template::Template;

/// Arguments: the command, the data directory, and then the name and the script of each client.
const SCRIPT: &str = r#"line=$1 bin=/dev/shm/splitbrain-clients
export SPLITBRAIN_DATA="$2" SPLITBRAIN_PATH="$PATH"
shift 2
mkdir -p $bin
while [ $# -gt 0 ]; do
    printf '#!/bin/sh\nPATH=$SPLITBRAIN_PATH\n%s "$@"\n' "$2" > "$bin/$1"
    shift 2
done
chmod -R +x $bin
PATH=$bin:$PATH exec /bin/sh -c "$line" sh"#;

pub fn shell_command(system: &System, line: &str, is_for_terminal: bool) -> Command {
    let mut command = Vec::from(["/bin/sh", "-c", SCRIPT, "sh", line].map(Template::plain));
    command.extend(words("{data}"));
    for (name, script) in client_scripts(system, is_for_terminal) {
        command.extend([name, &script].map(Template::plain));
    }
    // A server's image has the right client for it, and the host may have none.
    let first_word = line.split_whitespace().next().unwrap_or("");
    let server = system.programs.position(|server| {
        let is_replica = server.hosts.iter().any(|host| system.replication.is_replica(*host));
        !is_replica && client(server, false).is_some_and(|(name, _)| name == first_word)
    });
    server
        .into_iter()
        .fold(Command::Words(command), |command, server| command.using_tools_of(system, server))
}

/// The script of each client, by its name.
pub fn client_scripts(system: &System, is_for_terminal: bool) -> BTreeMap<&'static str, String> {
    let servers = system
        .programs
        .iter()
        .rev()
        .filter(|it| !it.hosts.iter().any(|it| system.replication.is_replica(*it)));
    servers.filter_map(|it| client(it, is_for_terminal)).collect()
}

fn client(server: &Program, is_for_terminal: bool) -> Option<(&'static str, String)> {
    let (host, port) = (&server.name, server.default_port());
    let layout = |option| if is_for_terminal { option } else { "" };
    let (name, script) = match server.dialect() {
        Some(Dialect::Sqlite) => {
            let file = shlex::try_quote(server.sqlite.as_ref()?).ok()?;
            let layout = layout("-header -column");
            return Some(("sqlite3", format!("exec sqlite3 {layout} \"$SPLITBRAIN_DATA\"/{file}")));
        }
        Some(Dialect::Postgres) => (
            "psql",
            format!(
                "unset PGHOSTADDR PGSERVICE PGSSLMODE\nPGPASSWORD='$PASSWORD' PGHOST={host} PGPORT={port} PGUSER='$USER' PGDATABASE='$DATABASE' exec psql -X"
            ),
        ),
        Some(Dialect::Mysql) => (
            "mysql",
            format!(
                "{FIND_MYSQL}MYSQL_PWD='$PASSWORD' exec \"$client\" --no-defaults $login --unbuffered --default-character-set=utf8mb4 -h {host} -P {port} -u '$USER' -D '$DATABASE' {}",
                layout("--table --force")
            ),
        ),
        None if server.preset?.protocol.as_deref() == Some("redis") => (
            "redis-cli",
            format!(
                "test -z '$PASSWORD' || export REDISCLI_AUTH='$PASSWORD'\nexec \"$(command -v valkey-cli || echo redis-cli)\" -h {host} -p {port} {}",
                layout("--no-raw")
            ),
        ),
        None => return None,
    };
    Some((name, server.login.fill_quoted(&script)))
}
