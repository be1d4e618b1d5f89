//! Presets: servers such as PostgreSQL that a `system.toml` can start by name.
//!
//! IDEA        Each preset is a TOML file with the fields of [`Preset`]. Its commands run in the
//!             machine's data directory. Variables such as `$PRIMARY` are substituted first, and
//!             then the usual placeholders.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;

use super::login::{Defaults, Login};
use super::template::Template;

/// Each preset's file and script.
const FILES: &[(&str, Option<&str>)] = &[
    (include_str!("presets/postgres.toml"), None),
    (include_str!("presets/redis.toml"), None),
    (include_str!("presets/etcd.toml"), None),
    (include_str!("presets/mysql.toml"), Some(include_str!("presets/mysql.sh"))),
    (include_str!("presets/mariadb.toml"), Some(include_str!("presets/mysql.sh"))),
    (include_str!("presets/rabbitmq.toml"), Some(include_str!("presets/rabbitmq.sh"))),
];

pub(super) static PRESETS: LazyLock<Vec<Preset>> = LazyLock::new(|| {
    let parse = |file| toml::from_str(file).expect("a test parses every preset");
    FILES.iter().map(|&(file, script)| Preset { script, ..parse(file) }).collect()
});

#[derive(PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Preset {
    /// Its name in `system.toml`, followed by any aliases.
    pub(super) names: Vec<String>,
    pub title: String,
    pub(super) port: u16,
    /// The value of `{db}`, with `$ADDRESS` for the host and port.
    pub(super) url: String,
    /// The decoder for its connections. Without one, the protocol is detected.
    pub(super) protocol: Option<String>,
    /// Shell functions that `setup` can call. One of them, `serve`, gets the arguments and starts
    /// the server, whose path is `$0`.
    #[serde(skip)]
    pub script: Option<&'static str>,
    /// A shell command that initializes the data directory.
    setup: Option<String>,
    /// The server's arguments, separated by whitespace.
    args: String,
    #[serde(default)]
    linux_args: String,
    /// The arguments for one of the user's `settings`, with `$NAME` and `$VALUE`.
    setting: Vec<String>,
    /// What the server logs when it is ready.
    pub ready: String,
    /// If its instances form a cluster, the entry for each `$HOST` in the list `$MEMBERS`.
    pub(super) member: Option<String>,
    /// The defaults for `$USER`, `$PASSWORD` and `$DATABASE`.
    #[serde(default)]
    pub(super) login: Defaults,
    pub(super) replica: Option<Replica>,
    pub(super) failover: Option<FailoverCommands>,
    /// Its kind of SQL, if it supports `sql` checks.
    pub(super) dialect: Option<Dialect>,
    pub(super) install: Install,
    pub(super) image: ImageConventions,
    /// Its timers may fire this much later, so that several share one wake-up.
    pub timer_slack_ms: Option<u64>,
    #[serde(default)]
    pub refuses_root: bool,
    /// Whether to stop it with SIGQUIT at the end of a real-time run.
    #[serde(default)]
    pub needs_sigquit: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Dialect {
    Postgres,
    Mysql,
    Sqlite,
}

/// A preset's shell commands for a failover from the machine `$OLD` to the machine `$NEW`.
#[derive(PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) struct FailoverCommands {
    /// Extra arguments for each replica and its primary.
    #[serde(default)]
    pub(super) args: String,
    /// Definitions that both commands use.
    pub(super) prelude: String,
    pub(super) promote: String,
    /// Makes the primary read-only without losing a write. `$PROMOTE` is the command above.
    pub(super) switch_over: String,
    /// Extra arguments for a promoted replica, so that it stays a primary when it restarts.
    #[serde(default)]
    pub(super) promoted_args: String,
    /// The arguments for a synchronous replica, and for a primary that has `$COUNT` `$REPLICAS`.
    pub(super) synchronous: Option<[String; 2]>,
}

/// How to follow the machine `$PRIMARY`.
#[derive(PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Replica {
    setup: Option<String>,
    args: String,
}

#[derive(PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) struct Install {
    /// The first of these that is installed is the server.
    pub(super) executables: Vec<String>,
    pub(super) apt: String,
    pub(super) brew: String,
    /// The lowest major version, as printed by `--version`.
    pub(super) min_version: Option<u32>,
    /// Where to look after `PATH`: in `PREFIX*/bin`.
    #[serde(default)]
    pub(super) prefixes: Vec<String>,
}

/// The `[image]` table of a preset.
#[derive(PartialEq, Eq, Default, Debug, Deserialize)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub(super) struct ImageConventions {
    /// The names of the server's executable.
    pub(super) commands: Vec<String>,
    /// The variables for the user, the password and the database. The first of each is preferred.
    pub(super) user: Vec<String>,
    pub(super) password: Vec<String>,
    pub(super) database: Vec<String>,
    /// The option that sets the password instead.
    pub(super) password_option: Option<String>,
    /// The database that exists without any variable, if it is not the preset's.
    pub(super) default_database: Option<String>,
    /// The variables to add if there is no password, because the image would not start.
    pub(super) without_password: BTreeMap<String, String>,
    pub(super) password_hash: Option<PasswordHash>,
    /// The variables to remove, because they would keep splitbrain from logging in.
    pub(super) removed: Vec<String>,
    /// Words to put in front of the value of these variables.
    pub(super) prefixes: BTreeMap<String, String>,
    /// Variables and options that make runs cheaper. The user's own take precedence.
    pub(super) default_variables: BTreeMap<String, String>,
    pub(super) default_options: Vec<String>,
    /// The variable with the server's version, and the first major version that accepts them.
    pub(super) prefixes_since: BTreeMap<String, u32>,
    /// The variable or option that moves the data directory.
    pub(super) data_variable: Option<String>,
    pub(super) data_option: Option<String>,
}

/// How splitbrain logs in if the image is only given the hash of the password.
#[derive(Deserialize, PartialEq, Eq, Debug)]
#[serde(deny_unknown_fields)]
pub(super) struct PasswordHash {
    pub(super) variable: String,
    /// An account without a password, and the init script that creates it.
    pub(super) user: String,
    pub(super) path: String,
    pub(super) script: String,
}

fn template(text: &str) -> Template {
    Template::read(text, 0).expect("presets use only known placeholders")
}

pub(super) fn words(line: &str) -> Vec<Template> {
    line.split_whitespace().map(template).collect()
}

impl Preset {
    pub(super) fn named(name: &str) -> Option<&'static Self> {
        PRESETS.iter().find(|it| it.names.iter().any(|it| it.eq_ignore_ascii_case(name.trim())))
    }

    /// The server's arguments. `hosts` are the names of its instances.
    pub(super) fn args(
        &self,
        hosts: &[&str],
        primary: Option<&str>,
        settings: &[(&str, String)],
        login: &Login,
    ) -> Vec<Template> {
        let words = |line: &str| words(&login.fill(line));
        let members =
            hosts.iter().filter_map(|host| Some(self.member.as_ref()?.replace("$HOST", host)));
        let mut args = words(&self.args.replace("$MEMBERS", &Vec::from_iter(members).join(",")));
        if cfg!(target_os = "linux") {
            args.extend(words(&self.linux_args));
        }
        if let Some((replica, primary)) = self.replica.as_ref().zip(primary) {
            args.extend(words(&replica.args.replace("$PRIMARY", primary)));
        }
        args.extend(self.login.args.iter().filter(|_| login.is_custom).flat_map(|it| words(it)));
        args.extend(self.settings(settings).iter().map(|word| Template::plain(word)));
        args
    }

    /// The arguments for the user's `settings`.
    pub(super) fn settings(&self, settings: &[(&str, String)]) -> Vec<String> {
        let words = settings.iter().flat_map(|(name, value)| {
            self.setting
                .iter()
                .map(move |word| word.replace("$NAME", name).replace("$VALUE", value))
        });
        words.collect()
    }

    pub(super) fn setup(&self, primary: Option<&str>, login: &Login) -> Option<Template> {
        let line = match self.replica.as_ref().zip(primary) {
            Some((replica, primary)) => replica.setup.as_ref()?.replace("$PRIMARY", primary),
            None => {
                let extra = self.login.setup.iter().filter(|_| login.is_custom);
                self.setup.iter().chain(extra).cloned().reduce(|all, it| all + " && " + &it)?
            }
        };
        Some(template(&login.fill(&line)))
    }
}
