//! Recognizes the addresses of servers in URLs, connection strings and host variables.

use std::fmt;
use std::net::IpAddr;
use std::sync::LazyLock;

use regex_lite::Regex;

use crate::config::dotenv::Variables;
use crate::text::secrets::{Secrecy, secrecy};

/// Stand-ins for what the test only assigns when it starts.
pub(super) const OWN_PORT: u16 = 0;
pub(super) const OWN_DATA: &str = "/{data}";

const LOCALHOST: &str = "localhost";
/// The ports of PostgreSQL, MySQL, Redis and MongoDB. Their clients default to `localhost`.
const DATABASE_PORTS: [u16; 4] = [5432, 3306, 6379, 27017];
/// Without a host, a URL with one of these schemes means the local server.
const DATABASE_SCHEMES: [&str; 6] = ["postgres", "mysql", "mariadb", "redis", "mongodb", "amqp"];
const FILE_SCHEMES: [&str; 3] = ["file", "sqlite", "duckdb"];

static URL: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(?i)([a-z][a-z0-9+.-]*)://([^\s"'<>]*)"#));
/// As in `host=db port=5432`, `Server=tcp:db,1433;` and `{"host": "db"}`.
static HOST_SETTING: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r#"(?i)(?:^|[\s;?&:,{(.])"?(?:host|hostaddr|server|data source)(?:\s*=|":)\s*["']?(?:tcp:)?([^\s;&"')]+)"#,
    )
});
static PORT_SETTING: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(?i)\bport(?:\s*=|":)\s*["']?(\d+)"#));
/// As in Go's `user:password@tcp(db:3306)/shop` and Oracle's `thin:@db:1521:shop`.
static DRIVER_ADDRESS: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"(?:^|@)(?:tcp|unix)\(([^)]+)\)|^jdbc:\S*@/*([\w.-]+(?::\d+)?)[^@]*$")
});
/// The part of a variable's name that its port variable replaces.
static HOST_NAME: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?i)^(.*?)(?:(host(?:name|addr)?)|server|addr|address|endpoint)$"));

/// A name that suggests a server anywhere in it, as in `DB_HOST_REPLICA` or `MEMCACHE_SERVERS`.
static SERVER_NAME: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"(?i)(?:^|_)(?:host|servers?|brokers?|nodes|points|relay|dsn|ur[il]s?)(?:_|$)")
});

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Address {
    /// A name, an IP address, or the path of a Unix socket.
    host: String,
    port: Option<u16>,
}

impl Address {
    pub(super) fn local(port: u16) -> Self {
        Self { host: LOCALHOST.into(), port: Some(port) }
    }

    /// Parses a host with an optional port, or the path of a socket.
    pub(super) fn parse(text: &str) -> Option<Self> {
        if text.starts_with('/') {
            return Some(Self { host: text.into(), port: None });
        }

        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if !text.ends_with(']') && text.parse::<IpAddr>().is_err() => {
                (host, Some(port.parse().ok()?))
            }
            _ => (text, None),
        };
        let host = host.trim_matches(['[', ']']).to_lowercase();

        let is_name = host.contains(char::is_alphabetic)
            && host.chars().all(|it| it.is_alphanumeric() || "-_.".contains(it));
        match host.parse::<IpAddr>() {
            Ok(ip) if ip.is_loopback() => Some(Self { host: LOCALHOST.into(), port }),
            Ok(_) => Some(Self { host, port }),
            Err(_) => is_name.then_some(Self { host, port }),
        }
    }

    /// Whether allowing this address also allows the other.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let is_same_host = self.host == other.host || self.host == LOCALHOST && other.is_wildcard();
        other.host.starts_with(OWN_DATA)
            || is_same_host && self.port.is_none_or(|port| other.port == Some(port))
    }

    pub(super) fn lacks_port(&self) -> bool {
        self.host == LOCALHOST && self.port.is_none()
    }

    /// Servers listen on such an address.
    fn is_wildcard(&self) -> bool {
        self.host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified())
    }

    /// Whether the host is more than a plain word, which could mean anything.
    fn is_qualified(&self) -> bool {
        self.host == LOCALHOST || self.host.contains(['.', ':']) && !self.host.starts_with('/')
    }

    fn or_port(self, port: Option<u16>) -> Self {
        let port = self.port.or(port).filter(|_| !self.host.starts_with('/'));
        Self { port, ..self }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port.filter(|port| *port != OWN_PORT) {
            Some(port) if self.host.contains(':') => write!(f, "[{}]:{port}", self.host),
            Some(port) => write!(f, "{}:{port}", self.host),
            None => f.write_str(&self.host),
        }
    }
}

/// Each address, with the name of its variable.
pub(super) fn in_variables(variables: &Variables) -> Vec<(String, Address)> {
    let mut found = Vec::new();
    for (name, value) in variables {
        let value = value.trim();
        let mut addresses = in_connection_string(value);
        if addresses.is_empty() && !value.contains("://") {
            addresses = in_plain_variable(name, value, variables);
        }
        found.extend(addresses.into_iter().map(|address| (name.clone(), address)));
    }
    found
}

/// Only whole words count, because an address inside a word is usually data, as in a request body.
pub(super) fn in_command(words: &[String]) -> Vec<Address> {
    let is_remote = |it: &Address| it.is_qualified() && it.host != LOCALHOST && !it.is_wildcard();
    let (mut found, mut assigned) = (Vec::new(), Variables::new());

    for (index, word) in words.iter().enumerate() {
        let word = word.trim_end_matches(';');
        let previous = index.checked_sub(1).map_or("", |it| &*words[it]);
        let (option, value) = match word.split_once('=') {
            Some((name, value)) if is_variable_name(name) => {
                assigned.insert(name.into(), value.into());
                continue;
            }
            Some((option, value)) if option.starts_with('-') => (option, value),
            _ => (previous, word),
        };

        if URL.find(value).is_some_and(|url| url.len() == value.len()) {
            found.extend(in_connection_string(value));
        } else if ["-h", "--host"].contains(&option) {
            found.extend(Address::parse(value).filter(is_remote));
        }
    }

    // The port may come from the environment.
    let assigned = in_variables(&assigned).into_iter().map(|(_, address)| address);
    found.extend(assigned.filter(|address| !address.lacks_port()));
    found
}

fn is_variable_name(word: &str) -> bool {
    word.chars().all(|it| it.is_ascii_uppercase() || it.is_ascii_digit() || it == '_')
}

fn in_connection_string(text: &str) -> Vec<Address> {
    let port = PORT_SETTING.captures(text).and_then(|it| it[1].parse().ok());
    let mut found = Vec::new();

    for setting in HOST_SETTING.captures_iter(text) {
        // SQL Server puts a comma before the port, and a backslash before an instance's name.
        let value = setting[1].split('\\').next().unwrap_or_default();
        let own_port = value.rsplit_once(',').and_then(|(_, port)| port.parse().ok());
        let is_file = [".db", ".sqlite", ".sqlite3"].iter().any(|end| value.ends_with(end));
        let hosts = value.split(',').filter_map(Address::parse).filter(|_| !is_file);
        found.extend(hosts.map(|address| address.or_port(own_port.or(port))));
    }
    for driver in DRIVER_ADDRESS.captures_iter(text) {
        found.extend(driver.get(1).or(driver.get(2)).and_then(|it| Address::parse(it.as_str())));
    }

    let has_host_setting = !found.is_empty();
    // A list of URLs has no white space, so each search starts just after the previous scheme.
    let mut position = 0;
    while let Some(url) = URL.captures_at(text, position) {
        position = url.get(2).map_or(text.len(), |rest| rest.start());
        let addresses = in_url(&url[1].to_lowercase(), &url[2], has_host_setting);
        found.extend(addresses.into_iter().map(|address| address.or_port(port)));
    }
    found
}

/// `rest` is what follows the scheme and its slashes.
fn in_url(scheme: &str, rest: &str, has_host_setting: bool) -> Vec<Address> {
    if FILE_SCHEMES.iter().any(|it| scheme.starts_with(it)) {
        return Vec::new();
    }
    if scheme.ends_with("unix") {
        let path = rest.rsplit('@').next().and_then(|it| it.split('?').next());
        return Vec::from_iter(path.and_then(Address::parse));
    }

    let hosts_in = |text: &str| {
        let authority = text.split(['/', '?', '#']).next().unwrap_or_default();
        let hosts = authority.rsplit('@').next().unwrap_or_default();
        let hosts = hosts.split(';').next().unwrap_or_default();
        // In a list of URLs, the next scheme follows the last comma.
        let hosts =
            hosts.rsplit_once(',').filter(|_| hosts.ends_with(':')).map_or(hosts, |it| it.0);

        let is_local = hosts.is_empty() || hosts.starts_with(':');
        if is_local
            && (has_host_setting || !DATABASE_SCHEMES.iter().any(|it| scheme.starts_with(it)))
        {
            return Some(Vec::new());
        }
        let hosts = if is_local { format!("{LOCALHOST}{hosts}") } else { hosts.into() };
        hosts.split(',').map(Address::parse).collect()
    };

    // A password may contain characters that should have been escaped.
    let after_password = || hosts_in(rest.rsplit_once('@')?.1);
    hosts_in(rest).or_else(after_password).unwrap_or_default()
}

/// The addresses in a value such as `db.example.com`, `a:9092,b:9092` or `5432`.
fn in_plain_variable(name: &str, value: &str, variables: &Variables) -> Vec<Address> {
    let sibling = |prefix: &str, ending: &str| {
        let wanted = format!("{prefix}{ending}");
        let found = variables.iter().find(|(other, _)| other.eq_ignore_ascii_case(&wanted));
        found.map(|(_, value)| value.trim()).filter(|value| !value.is_empty())
    };

    if let Some(prefix) = name.to_uppercase().strip_suffix("PORT") {
        let has_host =
            ["HOST", "HOSTNAME", "SERVER"].iter().any(|it| sibling(prefix, it).is_some());
        let port = value.parse().ok().filter(|port| DATABASE_PORTS.contains(port) && !has_host);
        return Vec::from_iter(port.map(Address::local));
    }

    // `HOSTNAME` is the name of the program's own computer.
    let host_name = HOST_NAME.captures(name).filter(|_| name != "HOSTNAME");
    let port = host_name.as_ref().and_then(|it| sibling(&it[1], "PORT")?.parse().ok());
    let is_file = [".db", ".sqlite", ".sqlite3"].iter().any(|end| value.ends_with(end));
    let suggests_server = SERVER_NAME.is_match(name) && !is_file && !value.starts_with(['.', '/']);

    let is_address = |address: &Address| match &host_name {
        _ if address.is_wildcard() => false,
        Some(parts) if parts.get(2).is_some() => !["true", "false"].contains(&&*address.host),
        Some(_) => address.is_qualified() || address.port.or(port).is_some(),
        None if suggests_server && address.is_qualified() => true,
        // Otherwise, `python:3` or the login `admin:1234` would count.
        None => {
            let has_usual_port = address.port.is_some_and(|port| port >= 80);
            has_usual_port && (address.is_qualified() || secrecy(name) == Secrecy::None)
        }
    };

    let parts = value.split([',', ';', ' ']).map(|part| part.trim_matches(['"', '\'']));
    // What precedes an @ is a login. Without a port after it, this is an email address.
    let parts = parts.filter_map(|part| match part.rsplit_once('@') {
        Some((_, rest)) => rest.split('/').next().filter(|host| host.contains(':')),
        None if suggests_server => part.split('/').next(),
        None => Some(part),
    });
    let addresses = parts.filter_map(Address::parse).filter(is_address);
    addresses.map(|address| address.or_port(port)).collect()
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is valid")
}
