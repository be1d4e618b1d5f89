//! Rewrites an app's environment variables so that they point to the machines in the test.

use std::collections::BTreeMap;

use splitbrain_core::SharedSort;
use splitbrain_stack_lists::document::literal;
use splitbrain_stack_model::config::Login;
use splitbrain_stack_model::config::dotenv::Variables;

use super::apps::{App, relocate_sqlite};
use super::mail;
use super::servers::{Kind, MYSQL, POSTGRES, Server};
use crate::project::compose::{Origin, Value};
use crate::project::languages::Language;
use crate::project::sensitive::{self, DUMMY};
use crate::project::{Project, code_lines, regex, relative};

pub(crate) type Environment = BTreeMap<String, Setting>;

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Setting {
    pub(crate) value: String,
    pub(crate) guess: Option<&'static str>,
}

const FROM_CODE: &str = "your code reads the following, but no config file sets a value.";
const REPLACED: &str =
    "dummy values replace possible secrets. To use a real value, move the variable to an env-file.";

pub(crate) struct Rewriter<'a> {
    pub(crate) project: &'a Project,
    pub(crate) servers: &'a [Server],
    pub(crate) apps: &'a [App],
    /// The name of the SMTP stub.
    pub(crate) mail: Option<&'a str>,
    pub(crate) app: &'a App,
}

/// The variables that a line of code reads, each with its default if that is a string literal.
fn read_by(line: &str) -> Vec<(String, String)> {
    let pattern = regex!(
        r#"(?:(?:env|ENV)\.|(?i:env\w*|config\w*)(?:(?:\.|::)\w+)?(?:<\w+>)?!?[(\[]\s*["'])([A-Z][A-Z0-9_]+)\b["']?(?:[)\]]?\s*(?:,|\|\||\?\?|or)\s*(?:default=)?["']([^"']*))?"#
    );
    let found = pattern.captures_iter(line);
    found.map(|it| (it[1].into(), it.get(2).map_or("", |it| it.as_str()).into())).collect()
}

/// The variables that an app's source code reads, with their defaults.
pub(crate) fn in_code(project: &Project, app: &App) -> Variables {
    let directory = &app.package.directory;
    let lines = project.grep(directory, &["env", "Env", "ENV", "config(", "onfigService"]);
    let mut found = Vec::from_iter(lines.iter().flat_map(|it| read_by(it.1)));
    for (_, text) in project.sources(directory) {
        if text.contains("BaseSettings)") {
            let fields = code_lines(text)
                .filter_map(|it| regex!(r#"^    (\w+): [^=]+(?:= ["']([^"']*))?"#).captures(it));
            found.extend(
                fields.map(|it| {
                    (it[1].to_uppercase(), it.get(2).map_or("", |it| it.as_str()).into())
                }),
            );
        }
        for (at, _) in text.match_indices("} = process.env") {
            let names = text[..at].rsplit(['{', '}']).next().unwrap_or_default().split(',');
            found.extend(
                names.filter_map(|it| {
                    Some((regex!(r"\w+").find(it)?.as_str().into(), String::new()))
                }),
            );
        }
        if text.contains("dj_database_url") || text.contains("env.db()") {
            found.push(("DATABASE_URL".into(), String::new()));
        }
    }
    found.shared_sort();
    // The last default wins. A key that only has one in the development settings is still needed.
    found.shared_sort_by_key(|(name, default)| default.is_empty() && is_signing_key(name));
    found.into_iter().collect()
}

/// The host in a URL or an address.
pub(crate) fn host_in(value: &str) -> &str {
    let parts = regex!(r"^(?:[\w+:]+://)?(?:.*@)?(?:tcp\()?([\w.-]*)").captures(value);
    parts.and_then(|it| it.get(1)).map_or("", |it| it.as_str())
}

/// The database in a URL or a connection string.
fn database_in(value: &str) -> Option<&str> {
    let parts = regex!(r"(?:://(?:.*@)?[^/]*/|\)/|dbname=)([\w.-]+)").captures(value)?;
    Some(parts.get(1)?.as_str())
}

/// A placeholder for the server's default database, or the name of another one.
fn database(server: &Server, name: Option<&str>) -> String {
    let other = name.and_then(|it| server.other_databases.get(it));
    other.cloned().unwrap_or_else(|| format!("{{{}.database}}", server.name))
}

/// Whether an app needs this secret to start. Setting any other could turn on an integration.
fn is_signing_key(name: &str) -> bool {
    regex!("(^|(^APP|DJANGO|FLASK|JWT|SESSION|COOKIE|NEXTAUTH|^AUTH|TOKEN)_)SECRET(_KEY(_BASE)?)?$")
        .is_match(name)
}

/// Splits a name such as `DB_HOST` or `PGHOST` into its prefix and a placeholder field.
fn split_name(name: &str) -> Option<(String, &'static str)> {
    const SUFFIXES: [(&str, &[&str]); 7] = [
        ("host", &["HOST", "HOSTNAME", "HOST_NAME", "SERVER"]),
        ("port", &["PORT"]),
        ("user", &["USER", "USERNAME", "USER_NAME"]),
        ("password", &["PASSWORD", "PASSWD", "PASS", "PWD", "PW"]),
        ("database", &["DATABASE", "NAME", "DBNAME", "DB"]),
        ("address", &["ADDR", "ADDRESS"]),
        ("url", &["URL", "URI", "DSN", "CONNECTION_STRING"]),
    ];
    let name = name.to_ascii_uppercase().replace('.', "_");
    SUFFIXES.iter().find_map(|(field, suffixes)| {
        let mut prefixes = suffixes.iter().filter_map(|it| name.strip_suffix(it));
        let prefix =
            prefixes.find(|it| it.ends_with('_') || ["", "PG", "DB", "MYSQL"].contains(it))?;
        Some((prefix.into(), *field))
    })
}

impl Rewriter<'_> {
    /// The variables that the draft has to set, in addition to the app's env files.
    pub(crate) fn environment(&self) -> Environment {
        let mut environment = Environment::new();
        let is_for_container = regex!(
            r"^(PATH|PORT|HOME|USER|LANG|LC_ALL|VIRTUAL_ENV|DEBIAN_FRONTEND|PYTHON(UNBUFFERED|DONTWRITEBYTECODE)|GO(PATH|CACHE|OS|ARCH|111MODULE)|(PIP|POETRY|UV|CGO|CARGO|NPM|COMPOSE|DOCKER|PGADMIN)_.*)?$|[=\x00]"
        );
        for (name, value) in self.app.variables.iter().filter(|it| !is_for_container.is_match(it.0))
        {
            environment.extend(self.setting(name, value).map(|it| (name.clone(), it)));
        }
        let declared = String::from_iter(environment.values().map(|it| &*it.value));
        for (name, default) in
            self.app.defaults.iter().filter(|it| !self.app.variables.contains_key(it.0))
        {
            let is_needed = default.is_empty() && is_signing_key(name);
            let Some(value) = self.connect(name, default).or(is_needed.then(|| DUMMY.into()))
            else {
                continue;
            };
            // A second way to reach a machine could override the declared one.
            let is_connected =
                regex!(r"\{[\w-]+\.").find(&value).is_some_and(|it| declared.contains(it.as_str()));
            let has_host =
                split_name(name).is_some_and(|it| it.1 != "url" && self.host_for(&it.0).is_some());
            if !is_connected || has_host {
                environment.insert(name.clone(), Setting { value, guess: Some(FROM_CODE) });
            }
        }
        environment
    }

    /// The start of a command that sets the variables which Compose derives from `.env`.
    pub(crate) fn exports(&self) -> String {
        let assignments =
            String::from_iter(self.app.variables.iter().filter_map(|(name, value)| {
                let Origin::Reference(word) = &value.origin else { return None };
                let is_set = self.app.loaded.get(name) == Some(&value.text)
                    || self.setting(name, value).is_some();
                (!is_set).then(|| format!(" {name}={}", literal(word)))
            }));
        if assignments.is_empty() { assignments } else { format!("export{assignments} && ") }
    }

    /// The databases that the app's variables name on a server.
    pub(crate) fn databases(&self, server: &Server) -> Vec<String> {
        let fields = ["database", "location"].map(|it| format!("{{{}.{it}}}", server.name));
        let names = self.app.variables.iter().filter_map(|(name, Value { text, .. })| {
            let value = self
                .connect(name, text)
                .filter(|value| fields.iter().any(|it| value.contains(it)))?;
            if value == fields[0] { Some(text.as_str()) } else { database_in(text) }
        });
        names.filter(|it| Login::is_name(it)).map(Into::into).collect()
    }

    fn setting(&self, name: &str, Value { text, origin }: &Value) -> Option<Setting> {
        let is_passed = match origin {
            Origin::Reference(word) => {
                let fixed = regex!(r"\$\{\w+\}").replace_all(word, "");
                regex!(r"^[A-Za-z_]\w*$").is_match(name) && self.scrub(&fixed) == fixed
            }
            _ => *origin == Origin::EnvFile,
        };
        let is_missing = text.is_empty() && is_signing_key(name);
        let (value, guess) = if let Some(value) = self.connect(name, text) {
            let guess = value.contains(DUMMY).then_some(REPLACED);
            (value, guess)
        } else if let Some((scheme, path)) = relocate_sqlite(text) {
            (format!("{scheme}{path}"), None)
        } else if (is_passed || self.app.loaded.get(name) == Some(text)) && !is_missing {
            return None;
        } else if matches!(origin, Origin::Reference(_))
            || is_missing
            || sensitive::is_secret(name, text)
            || self.scrub(text) != *text && !sensitive::is_harmless(name, text)
        {
            (DUMMY.into(), Some(REPLACED))
        } else {
            let path = self
                .app
                .image
                .host_path(text)
                .filter(|it| text.starts_with('/') && text != "/" && self.project.exists(it));
            (literal(&path.map_or(text.clone(), |it| relative(&self.app.directory, &it))), None)
        };
        Some(Setting { value, guess })
    }

    /// Replaces the secrets in a text with dummy values.
    pub(crate) fn scrub(&self, text: &str) -> String {
        let variables = self.apps.iter().flat_map(|app| &app.variables);
        let secrets = self.project.secrets(variables.map(|(name, value)| (name, &value.text)));
        sensitive::scrub_known(text, secrets)
    }

    /// Replaces the addresses and secrets in a command.
    pub(crate) fn command(&self, command: &str) -> String {
        let (mut result, mut end) = (String::new(), 0);
        let plain = |text: &str| literal(&self.scrub(text));
        for found in regex!(r#"[\w+]+://[^\s'"]+"#).find_iter(command) {
            if let Some(url) = self.url(found.as_str()) {
                result.extend([plain(&command[end..found.start()]), url]);
                end = found.end();
            }
        }
        result += &plain(&command[end..]);
        let connect = |found: &regex_lite::Captures<'_>| {
            let server = self.servers.iter().find(|it| it.service.has_host(&found[1]));
            let Some(Server { name, kind, .. }) = server else { return found[0].to_owned() };
            format!(
                " -h {{{name}.host}} -{} {{{name}.port}}",
                if **kind == MYSQL { 'P' } else { 'p' }
            )
        };
        let result = regex!(r" -h ([\w.-]+)(?: -[pP] \d+)?").replace_all(&result, connect);
        regex!(r"\$PORT\b").replace_all(&result, "{port}").into()
    }

    /// The value with placeholders, if the variable says how to reach another machine.
    fn connect(&self, name: &str, value: &str) -> Option<String> {
        if name.ends_with("ALLOWED_HOSTS") {
            return Some(if value.starts_with('[') { "[\"*\"]" } else { "*" }.into());
        } else if let Some(value) = self.mail.and_then(|it| mail::setting(it, name, value)) {
            return Some(value);
        } else if let Some(value) = self.connection_string(value).or_else(|| self.url(value)) {
            return Some(value);
        } else if let Some((host, port)) = value.split_once(':')
            && let (Some(machine), Ok(_)) = (self.machine(host), port.parse::<u16>())
        {
            return Some(format!("{{{machine}.address}}"));
        }
        let (prefix, field) = split_name(name)?;
        let Some(server) = self.server_for(&prefix) else {
            let machine = self.machine(self.host_for(&prefix).unwrap_or(value))?;
            return ["host", "port"].contains(&field).then(|| format!("{{{machine}.{field}}}"));
        };
        let is_driver_name =
            prefix.is_empty() && server.kind.schemes.contains(&value) && field == "database";
        match field {
            "url" | "address" if server.service.has_host(value) || value == "localhost" => {
                Some(format!("{{{}.host}}", server.name))
            }
            "url" => (!value.starts_with("http")).then(|| self.default_url(server)),
            "database" if !server.kind.is_sql() || is_driver_name => None,
            "database" => Some(database(server, Some(value))),
            _ => Some(format!("{{{}.{field}}}", server.name)),
        }
    }

    fn machine(&self, host: &str) -> Option<&str> {
        let servers = self.servers.iter().map(|it| (&it.service, &*it.name));
        let mut all = servers.chain(self.apps.iter().map(|it| (&it.service, &*it.name)));
        all.find(|it| it.0.has_host(host)).map(|it| it.1)
    }

    fn host_for(&self, prefix: &str) -> Option<&str> {
        let host = ["HOST", "HOSTNAME", "SERVER"]
            .iter()
            .find_map(|it| self.app.variables.get(&format!("{prefix}{it}")));
        host.map(|it| &*it.text)
    }

    /// The server that the variables with this prefix describe.
    fn server_for(&self, prefix: &str) -> Option<&Server> {
        const GENERIC: [&str; 7] =
            ["DB", "DATABASE", "SQL", "SQLALCHEMY", "TYPEORM", "DATASOURCE", "RDS"];
        let (host, words) =
            (self.host_for(prefix).unwrap_or_default(), Vec::from_iter(prefix.split('_')));
        let is_named = |kind: &Kind| {
            words.iter().any(|word| kind.prefixes.iter().any(|it| word.starts_with(it)))
        };
        let is_generic =
            words.iter().rfind(|it| !it.is_empty()).is_some_and(|it| GENERIC.contains(it));
        (self.servers.iter().find(|it| it.service.has_host(host)))
            .or_else(|| self.server(host, is_named))
            .or_else(|| self.server(host, |it| is_generic && it.is_database()))
    }

    /// Prefers the server with this host name, and then one that the app depends on.
    fn server(&self, host: &str, is_wanted: impl Fn(&Kind) -> bool) -> Option<&Server> {
        let servers = self.servers.iter().filter(|it| is_wanted(it.kind));
        servers.min_by_key(|it| {
            (!it.service.has_host(host), !self.app.service.depends_on.contains(&it.service.name))
        })
    }

    /// Keeps the driver and the options of a URL, and replaces its address and credentials.
    fn url(&self, url: &str) -> Option<String> {
        let parts = regex!(r"^([\w+:]+)://(?:.*@)?([^:/?]*)[^/?]*([^?]*)\??(.*)$").captures(url)?;
        let (scheme, host, path) = (&parts[1], &parts[2], literal(&self.scrub(&parts[3])));
        let Some(kind) = Kind::of_url(url) else {
            return Some(format!("{scheme}://{{{}.address}}{path}", self.machine(host)?));
        };
        let server = self.server(host, |it| it == kind)?;
        let (name, database) = (&server.name, database(server, database_in(url)));
        let scheme = if ["rediss", "amqps", "mongodb+srv"].contains(&scheme) {
            kind.schemes[0]
        } else {
            scheme
        };
        let location = match scheme {
            _ if scheme.contains(':') => format!("{{{name}.address}}/{database}"),
            _ if server.other_databases.contains(&database) => {
                format!("{{{name}.user}}:{{{name}.password}}@{{{name}.address}}/{database}")
            }
            _ if kind.has_login() => format!("{{{name}.location}}"),
            _ => format!("{{{name}.address}}{path}"),
        };
        Some(format!("{scheme}://{location}{}", self.scrub(&options(&parts[4]))))
    }

    /// Handles the formats of libpq and of Go's MySQL driver.
    fn connection_string(&self, value: &str) -> Option<String> {
        if let Some(parts) = regex!(r"^[^/]*@tcp\(([^:)]*)[^?]*\??(.*)").captures(value) {
            let server = self.server(&parts[1], |it| *it == MYSQL)?;
            let (db, database) = (&server.name, database(server, database_in(value)));
            return Some(format!(
                "{{{db}.user}}:{{{db}.password}}@tcp({{{db}.address}})/{database}{}",
                self.scrub(&options(&parts[2]))
            ));
        }
        let host =
            regex!(r"(?:^| )host=(\S+)").captures(value).filter(|_| value.contains("dbname="))?;
        let server = self.server(&host[1], |it| *it == POSTGRES)?;
        let (db, database) = (&server.name, database(server, database_in(value)));
        Some(format!(
            "host={{{db}.host}} port={{{db}.port}} user={{{db}.user}} dbname={database} sslmode=disable"
        ))
    }

    fn default_url(&self, Server { name, kind, .. }: &Server) -> String {
        let package = &self.app.package;
        let drivers: &[&str] =
            if **kind == POSTGRES { &["asyncpg", "psycopg"] } else { &["aiomysql", "pymysql"] };
        let driver = drivers.iter().find(|it| {
            kind.is_sql() && package.uses(&[it]) && package.uses(&["sqlalchemy", "sqlmodel"])
        });
        // Go's lib/pq requires TLS by default.
        let options = if **kind == POSTGRES && package.language == Some(Language::Go) {
            "?sslmode=disable"
        } else {
            ""
        };
        format!(
            "{}{}://{{{name}.location}}{options}",
            kind.schemes[0],
            driver.map_or(String::new(), |it| format!("+{it}"))
        )
    }
}

/// A URL's query without its secrets, addresses and TLS options.
fn options(query: &str) -> String {
    let kept = query.split('&').filter_map(|option| match option.split_once('=')? {
        ("sslmode", _) => Some("sslmode=disable".into()),
        (name, _) if regex!("^(ssl|tls|host|port|user|auth|channel_binding)").is_match(name) => {
            None
        }
        (name, value) => (!sensitive::is_secret(name, value)).then(|| literal(option)),
    });
    kept.enumerate().map(|(at, it)| format!("{}{it}", if at == 0 { '?' } else { '&' })).collect()
}
