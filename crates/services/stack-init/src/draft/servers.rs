//! Recognizes databases and brokers by their image, URL scheme, variable names and drivers.

use std::collections::BTreeSet;

use anyhow::Result;
use splitbrain_stack_lists::document::{Document, Names};
use splitbrain_stack_model::config::Login;
use splitbrain_stack_model::config::dotenv::Variables;

use crate::project::compose::Service;
use crate::project::{Project, regex};

/// The project's own password is never copied.
const PASSWORD: &str = "test-password";

#[derive(PartialEq, Eq)]
pub(crate) struct Kind {
    pub(crate) title: &'static str,
    start: Start,
    pub(crate) port: u16,
    /// The machine's name if there is no Compose service for it.
    pub(crate) name: &'static str,
    images: &'static [&'static str],
    pub(crate) schemes: &'static [&'static str],
    /// How words in the names of its variables begin.
    pub(crate) prefixes: &'static [&'static str],
    pub(crate) drivers: &'static [&'static str],
    /// The variables from which its images take the user and the database.
    login: [&'static [&'static str]; 2],
}

#[derive(PartialEq, Eq)]
enum Start {
    Preset(&'static str),
    Command(&'static str),
}

pub(crate) const POSTGRES: Kind = Kind {
    title: "PostgreSQL",
    start: Start::Preset("postgres"),
    port: 5432,
    name: "db",
    images: &["postgres", "postgresql", "postgis", "pgvector", "timescaledb"],
    schemes: &["postgresql", "postgres", "postgis", "psql"],
    prefixes: &["POSTGRES", "PG", "PSQL"],
    drivers: &["pg", "pgx", "pq", "postgres", "postgresql", "psycopg", "psycopg2", "asyncpg"],
    login: [&["POSTGRES_USER", "POSTGRESQL_USERNAME"], &["POSTGRES_DB", "POSTGRESQL_DATABASE"]],
};

pub(crate) const MYSQL: Kind = Kind {
    title: "MySQL",
    start: Start::Preset("mysql"),
    port: 3306,
    name: "db",
    images: &["mysql", "mysql-server", "mariadb", "percona"],
    schemes: &["mysql", "mysql2", "mariadb", "trilogy"],
    prefixes: &["MYSQL", "MARIADB"],
    drivers: &["mysql", "mysql2", "mysqlclient", "pymysql", "aiomysql", "mariadb"],
    login: [&["MYSQL_USER", "MARIADB_USER"], &["MYSQL_DATABASE", "MARIADB_DATABASE"]],
};

pub(crate) static KINDS: [Kind; 6] = [
    POSTGRES,
    MYSQL,
    Kind {
        title: "MongoDB",
        start: Start::Command("mongod --dbpath {data} --port {port}"),
        port: 27017,
        name: "db",
        images: &["mongo", "mongodb", "mongodb-community-server"],
        schemes: &["mongodb"],
        prefixes: &["MONGO"],
        drivers: &["mongodb", "mongoose", "pymongo"],
        login: [&[], &[]],
    },
    Kind {
        title: "Redis",
        start: Start::Preset("redis"),
        port: 6379,
        name: "redis",
        images: &["redis", "valkey", "redis-stack", "redis-stack-server", "redismod"],
        schemes: &["redis", "rediss", "valkey"],
        prefixes: &["REDIS", "VALKEY"],
        drivers: &["redis", "ioredis", "bullmq", "sidekiq"],
        login: [&[], &[]],
    },
    Kind {
        title: "RabbitMQ",
        start: Start::Preset("rabbitmq"),
        port: 5672,
        name: "rabbitmq",
        images: &["rabbitmq"],
        schemes: &["amqp", "amqps", "pyamqp"],
        prefixes: &["RABBIT", "AMQP"],
        drivers: &["amqplib", "pika", "lapin", "amqp091"],
        login: [&["RABBITMQ_DEFAULT_USER"], &["RABBITMQ_DEFAULT_VHOST"]],
    },
    Kind {
        title: "etcd",
        start: Start::Preset("etcd"),
        port: 2379,
        name: "etcd",
        images: &["etcd"],
        schemes: &["etcd"],
        prefixes: &["ETCD"],
        drivers: &["etcd3"],
        login: [&[], &[]],
    },
];

pub(crate) struct Server {
    pub(crate) name: String,
    pub(crate) kind: &'static Kind,
    pub(crate) service: Service,
    /// The port at which an app expects it on `localhost`.
    pub(crate) publish: Option<u16>,
    pub(crate) user: Option<String>,
    pub(crate) database: Option<String>,
    /// The databases that apps use on it, apart from its default one.
    pub(crate) other_databases: BTreeSet<String>,
    /// The host that it replicates.
    pub(crate) primary: Option<String>,
    command: String,
    /// Why the project seems to need it, if there is no Compose service for it.
    reason: Option<String>,
}

impl Kind {
    pub(crate) fn of_service(service: &Service) -> Option<&'static Self> {
        KINDS.iter().find(|it| it.images.contains(&service.image_name()))
    }

    /// Also recognizes `jdbc:postgresql://` and `postgresql+asyncpg://`.
    pub(crate) fn of_url(url: &str) -> Option<&'static Self> {
        let scheme = url.split_once("://")?.0;
        KINDS.iter().find(|kind| scheme.split([':', '+']).any(|it| kind.schemes.contains(&it)))
    }

    pub(crate) fn is_database(&self) -> bool {
        self.name == POSTGRES.name
    }

    pub(crate) fn is_sql(&self) -> bool {
        [POSTGRES, MYSQL].contains(self)
    }

    pub(crate) fn has_login(&self) -> bool {
        !self.login[0].is_empty()
    }
}

impl Server {
    pub(crate) fn guessed(kind: &'static Kind, reason: String, names: &mut Names) -> Self {
        Self {
            name: names.add(kind.name),
            kind,
            service: Service::default(),
            publish: None,
            user: None,
            database: None,
            other_databases: BTreeSet::new(),
            primary: None,
            command: String::new(),
            reason: Some(reason),
        }
    }

    pub(crate) fn of_service(
        project: &Project,
        command: String,
        mut service: Service,
        kind: &'static Kind,
        names: &mut Names,
    ) -> Result<Self> {
        let files = Vec::from_iter(service.env_files.iter().filter_map(|it| project.env_file(it)));
        let outer = project.variables(&service.variable_files, &Variables::new())?;
        let mut variables = project.variables(&files, &outer)?;
        variables.extend(service.environment.iter().map(|it| (it.0.clone(), it.1.text.clone())));
        let [user, database] = kind.login.map(|names| {
            names
                .iter()
                .find_map(|it| variables.get(*it))
                .filter(|it| !["", "/"].contains(&it.as_str()))
                .cloned()
        });
        let option = regex!(
            r#"(?:--(?:replicaof|slaveof)|pg_basebackup\b.* (?:-h|--host))[ ='"]+([\w.-]+)"#
        );
        let variable = variables.iter().find(|it| {
            service.environment.contains_key(it.0)
                && regex!("_(MASTER|PRIMARY)_HOST$").is_match(it.0)
        });
        let primary =
            option.captures(&command).map(|it| it[1].into()).or(variable.map(|it| it.1.clone()));
        // A preset has its own readiness check, data directory and password.
        service.unused.retain(|it| !["healthcheck", "secrets", "tmpfs"].contains(&it.as_str()));
        Ok(Self {
            name: names.add(&service.name),
            kind,
            service,
            user,
            database,
            publish: None,
            other_databases: BTreeSet::new(),
            primary,
            command,
            reason: None,
        })
    }

    pub(crate) fn default_database(&self) -> Option<&str> {
        let implied = (*self.kind == POSTGRES).then(|| self.user.as_deref().unwrap_or("postgres"));
        self.database.as_deref().or(implied)
    }

    pub(crate) fn write(&self, document: &mut Document, earlier: &[Self]) {
        document.table(&format!("machines.{}", self.name));
        if let Some(reason) = &self.reason {
            document.guess(&format!("the project needs {}, because {reason}.", self.kind.title));
        }
        if let Some(host) = &self.primary {
            let is_supported = matches!(self.kind.start, Start::Preset("postgres" | "redis"));
            let primary =
                earlier.iter().find(|it| it.kind == self.kind && it.service.has_host(host));
            if let Some(primary) = primary.filter(|_| is_supported) {
                document.set("replica-of", &*primary.name);
                return self.write_settings(document);
            }
            document.todo(&format!("this is a replica of {host}, but runs as a separate, empty server. Point its clients to the primary instead."));
        }
        match self.kind.start {
            Start::Preset(_) if self.service.image_name() == "mariadb" => {
                document.set("preset", "mariadb");
            }
            Start::Preset(preset) => document.set("preset", preset),
            Start::Command(command) => {
                document.guess(&format!(
                    "{} has no preset, so this runs your own installation.",
                    self.kind.title
                ));
                document.set("run", command);
                document.set("port", self.kind.port);
            }
        }
        write_name(document, "user", self.user.as_deref());
        if self.kind.is_sql() || self.user.is_some() {
            document.set("password", PASSWORD);
        }
        write_name(document, "database", self.database.as_deref());
        if let Some(port) = self.publish {
            document.todo("no variable holds this server's address, so it is published on localhost. Make the port and any user, password and database match your service's configuration.");
            document.set("publish", port);
        }
        if matches!(self.kind.start, Start::Preset(_)) {
            self.write_settings(document);
        }
    }

    /// Copies the options that change what a fault can do. Others often refer to the container.
    fn write_settings(&self, document: &mut Document) {
        const KEPT: [&str; 14] = [
            "save",
            "character-set-server",
            "collation-server",
            "appendonly",
            "appendfsync",
            "maxmemory",
            "maxmemory-policy",
            "fsync",
            "synchronous_commit",
            "max_connections",
            "wal_level",
            "statement_timeout",
            "default_transaction_isolation",
            "transaction-isolation",
        ];
        let (mut settings, mut unused) = (serde_json::Map::new(), Vec::new());
        let option = regex!(r#"(?:--([\w-]+)|-c ['"]?([\w.]+)=)=?((?: ?[^-\s;&|][^\s;&|]*)*)"#);
        let is_replaced =
            regex!("(?i)pass|auth|user|data|host|port|bind|log|replica|slave|_DB$|^TZ$");
        for found in option.captures_iter(&self.command) {
            let name = found.get(1).or(found.get(2)).map_or("", |it| it.as_str());
            let value = found[3].trim_matches([' ', '\'', '"']);
            if KEPT.contains(&name) && !value.contains(['$', '\0', '\\', '{']) {
                settings.insert(name.into(), value.into());
            } else if !is_replaced.is_match(name) || name.starts_with("min-") {
                unused.push(name);
            }
        }
        if !settings.is_empty() {
            document.set("settings", settings);
        }
        let variables = self.service.environment.keys().map(String::as_str);
        unused
            .extend(variables.filter(|it| !is_replaced.is_match(it) || it.ends_with("DATABASES")));
        let files = self.service.mounts.values().map(String::as_str).chain(self.command.split(' '));
        unused.extend(files.filter(|it| regex!(r"\.co?nf$|conf\.d$").is_match(it)));
        if !unused.is_empty() {
            document.todo(&format!("these options of the container were not used: {}. Add any that matter to `settings`.", unused.join(", ")));
        }
        let image = self.service.image_name();
        if regex!("postgis|vector|timescale|stack|mod$").is_match(image) {
            document.todo(&format!("install the extensions that the {image} image provides."));
        }
    }
}

fn write_name(document: &mut Document, key: &str, name: Option<&str>) {
    match name {
        Some(name) if Login::is_name(name) => document.set(key, name),
        Some(name) => document.guess(&format!(
            "the default {key} replaces {name:?}, because presets only accept short ASCII names."
        )),
        None => {}
    }
}
