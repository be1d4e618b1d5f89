//! Turns a SQL query into a command that runs it with the database's own command-line client.

use super::fields::{Entry, Fields, Parsed, choices};
use super::model::{Command, Program, Role, System};
use super::presets::{Dialect, words};
use super::template::Template;
use crate::ids::ProgramId;

pub(super) const FIND_MYSQL: &str = r#"client=$(command -v mariadb || command -v mysql) || {
    echo 'an `sql` check needs the mysql or mariadb client, but neither is installed' >&2; exit 127
}
case $("$client" --no-defaults --version) in
    *MariaDB*) login=--skip-ssl ;;
    *) login=--loose-get-server-public-key ;;
esac
"#;

/// Arguments: the host, port, user, password and database.
const MYSQL_SESSION: &str = r#"MYSQL_PWD=$4 exec "$client" --no-defaults $login --batch --raw -N \
    --default-character-set=utf8mb4 --unbuffered --force -h "$1" -P "$2" -u "$3" -D "$5""#;

/// The same arguments, followed by the query and the layout option.
const MYSQL: &str = r#"rows=$(MYSQL_PWD=$4 "$client" --no-defaults $login --batch --raw \
    --default-character-set=utf8mb4 -h "$1" -P "$2" -u "$3" -D "$5" -e "$6" "$7") || exit"#;

/// Arguments: the data directory, the file in it, the query, and the layout option.
///
/// By default, SQLite reads a misspelled `"column"` as a string, and the check would never fail.
const SQLITE: &str = r#"command -v sqlite3 >/dev/null || {
    echo 'an `sql` check needs the sqlite3 command, which is not installed' >&2; exit 127
}
[ -f "$1/$2" ] || {
    echo "there is no SQLite database at {data}/$2; make your program store it there" >&2; exit 1
}
rows=$(sqlite3 -batch -bail -init /dev/null -cmd '.timeout 5000' -cmd 'pragma query_only = 1' \
    -cmd '.output /dev/null' -cmd '.dbconfig dqs_dml off' -cmd '.output' \
    "$4" "$1/$2" " $3") || exit"#;

/// How a query's result is printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// As `column=value` lines, with an empty line between rows.
    Rows,
    /// One line per row, with `|` between the columns.
    Values,
}

/// The check program that runs a query on a machine, if that machine has a SQL database.
pub fn query_program(
    system: &System,
    database: ProgramId,
    sql: &str,
    layout: Layout,
) -> Option<Program> {
    let (machine, sql) = (&system.programs[database], Template::plain(sql));
    let name = &machine.name;
    let script = |client: &str, filter: &str| {
        let script = format!("{client}\nprintf '%s\\n' \"$rows\" | LC_ALL=C {filter}");
        Vec::from(["/bin/sh", "-c", &script, "sql"].map(Template::plain))
    };
    let mut command;
    match machine.dialect()? {
        Dialect::Postgres => {
            let options = if layout == Layout::Rows { "-x -F = -P footer=off" } else { "-t" };
            command = words(&format!("psql {{{name}}} -X -q -A {options} -c"));
            command.push(sql);
        }
        Dialect::Mysql => {
            let (option, filter) = match layout {
                Layout::Rows => ("-E", r"sed -E 's/^\*+ [0-9]+\. row \*+$//; s/^ *//; s/: /=/'"),
                Layout::Values => ("-N", r"tr '\t' '|'"),
            };
            command = script(&[FIND_MYSQL, MYSQL].concat(), filter);
            command.extend(mysql_arguments(machine));
            command.extend([sql, Template::plain(option)]);
        }
        Dialect::Sqlite => {
            let (option, filter) = match layout {
                Layout::Rows => ("-line", "sed -E 's/^ *//; s/ = |: /=/'"),
                Layout::Values => ("-list", "cat"),
            };
            command = script(SQLITE, filter);
            command.extend(words("{data}"));
            command.extend([
                Template::plain(machine.sqlite.as_ref()?),
                sql,
                Template::plain(option),
            ]);
        }
    }
    let disk_of = machine.sqlite.as_ref().map(|_| machine.hosts[0]);
    Some(Program {
        role: Role::Check,
        command: Command::Words(command).using_tools_of(system, database),
        disk_of,
        ..Program::default()
    })
}

/// The command that runs the queries from its stdin on a database server, and prints their values.
pub fn session_command(system: &System, server: ProgramId) -> Command {
    let machine = &system.programs[server];
    let script = ["/bin/sh", "-c", &[FIND_MYSQL, MYSQL_SESSION].concat(), "sql"];
    let command = match machine.dialect() {
        Some(Dialect::Postgres) => words(&format!("psql {{{}}} -X -q -A -t", machine.name)),
        _ => script.map(Template::plain).into_iter().chain(mysql_arguments(machine)).collect(),
    };
    Command::Words(command).using_tools_of(system, server)
}

/// The command that runs a statement on the SQLite database with this absolute path.
pub fn sqlite_command(path: &str, sql: &str) -> Command {
    let words = ["sqlite3", "-batch", "-bail", "-init", "/dev/null", path, sql];
    let shell = ["/bin/sh", "-c", r#"exec "$@""#, "sql"];
    Command::Words(shell.into_iter().chain(words).map(Template::plain).collect())
}

pub(super) fn mysql_arguments(Program { name, login, .. }: &Program) -> Vec<Template> {
    let mut arguments = words(&format!("{{{name}.host}} {{{name}.port}}"));
    arguments.extend([&*login.user, &login.password, &login.database].map(Template::plain));
    arguments
}

/// The machine that an `sql` check queries.
pub(super) fn database(
    system: &System,
    sql: Entry<'_>,
    on: Option<Entry<'_>>,
) -> Parsed<ProgramId> {
    let mut all = system.programs.iter_enumerated().filter(|it| it.1.dialect().is_some());
    let Some(on) = on.filter(|_| all.clone().next().is_some()) else {
        let why = "an `sql` check needs a database; add db = \"postgres\" or db = \"mysql\" under [machines], or set `sqlite` on one of your services";
        return all.next().map(|it| it.0).ok_or_else(|| sql.error(why));
    };
    let wanted = on.text()?;
    let choices = choices(wanted, all.clone().map(|it| &*it.1.name));
    let found = all.find(|it| it.1.name == wanted).map(|it| it.0);
    found.ok_or_else(|| on.error(format!("there is no SQL database named {wanted}; {choices}")))
}

/// Reads a machine's `sqlite` key as a path inside its data directory.
pub(super) fn sqlite_file(fields: &Fields<'_>) -> Parsed<Option<String>> {
    let Some(entry) = fields.get("sqlite") else { return Ok(None) };
    if fields.read("copies", |it| it.number(u16::MAX))?.is_some_and(|it| it > 1) {
        return Err(
            entry.error("each instance would have its own SQLite database; remove `copies`")
        );
    }
    let is_inside = |path: &&str| !path.split('/').any(|it| ["", ".."].contains(&it));
    match entry.text()?.strip_prefix("{data}/").filter(is_inside) {
        Some(path) => Ok(Some(path.into())),
        None => Err(entry.error(
            "`sqlite` must be a path such as \"{data}/app.db\", because only the data directory is reset between runs",
        )),
    }
}

impl Program {
    /// The kind of SQL database that it has, if any.
    pub fn dialect(&self) -> Option<Dialect> {
        self.sqlite.as_ref().map(|_| Dialect::Sqlite).or_else(|| self.preset?.dialect)
    }
}
