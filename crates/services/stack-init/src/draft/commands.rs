//! Turns a container's start command into one that runs the server directly on the host.
//!
//! Wrappers such as `npm start` and entrypoint scripts are unwrapped, because they would repeat
//! migrations and builds at every restart, and often don't forward signals. File watchers are
//! removed, because they would hide crashes and poll the disk throughout a simulation. A script
//! with conditions is never taken apart.

use crate::project::dockerfile::Image;
use crate::project::languages::Package;
use crate::project::shell::{self, quote, unquote};
use crate::project::{Project, file_name, join, regex, relative};

/// The limit for wrappers in one command, which also stops scripts that call themselves.
const WRAPPERS_MAX: usize = 32;
const SCRIPT_MAX: usize = 16 << 10;

type Words = Vec<String>;

#[derive(Default)]
pub(crate) struct Startup {
    /// Empty if the command starts no server.
    pub(crate) server: String,
    /// The commands that run before the server, such as migrations.
    pub(crate) setup: Vec<String>,
    pub(crate) todos: Vec<String>,
}

pub(crate) struct Translator<'a> {
    pub(crate) project: &'a Project,
    pub(crate) package: &'a Package,
    pub(crate) image: &'a Image,
    pub(crate) directory: &'a str,
}

impl Translator<'_> {
    /// The last command is the server, unless it is a migration.
    pub(crate) fn translate(&self, line: &str) -> Startup {
        self.split(line, |last| !is_migration(last))
    }

    /// Translates a task that runs once, and so has no server.
    pub(crate) fn task(&self, line: &str) -> Startup {
        self.split(line, |_| false)
    }

    fn split(&self, line: &str, is_server: fn(&str) -> bool) -> Startup {
        let (mut startup, mut prefix) = (Startup::default(), String::new());
        // The setup commands share one shell, which must not repeat a `cd`.
        let mut applied = 0;
        let flat = self.flatten(line, &mut { WRAPPERS_MAX }, &mut startup.todos);
        let mut commands =
            flat.unwrap_or_else(|| vec![vec!["sh".into(), "-c".into(), quote(line)]]);
        commands.retain(|it| {
            !regex!(r"^(>&2 )?(set|echo|printf|sleep)( ([^>|]|>&)*)?$").is_match(&it.join(" "))
        });
        for (at, words) in commands.iter().enumerate() {
            let command = words.join(" ");
            let is_inline = regex!(r"\b(ba)?sh -\w*c ").is_match(&command);
            if ["cd", "export", "unset"].contains(&&*words[0])
                || words.iter().all(|it| is_assignment(it))
            {
                prefix.extend((command != "cd .").then(|| command + " && "));
            } else if at + 1 == commands.len() && is_server(if is_inline { "" } else { &command }) {
                let server = if is_inline {
                    command
                } else {
                    use_port(&without_watcher(words.clone()).join(" "))
                };
                startup.server = format!("{prefix}{server}");
            } else if !is_inline && prepares_container(words) {
                startup.todos.push(format!("`{command}` was left out, because it builds the project or changes the container's files. If it is needed, run it before the test."));
            } else {
                startup.setup.push(format!("{}{command}", &prefix[applied..]));
                applied = prefix.len();
            }
        }
        startup
    }

    /// The commands without their wrappers, or `None` if the script has to stay whole.
    fn flatten(
        &self,
        script: &str,
        wrappers: &mut usize,
        todos: &mut Vec<String>,
    ) -> Option<Vec<Words>> {
        // A machine only starts once its servers are ready.
        let wait_loop = regex!(
            r"\b(until |while ! ?)(nc|pg_isready|mysqladmin|< ?/dev/tcp)\b[^;\n]*[;\s]+do\s+((>&2 )?(sleep|echo) [^;\n]*[;\s]+)+done"
        );
        let mut commands = Vec::new();
        for words in shell::commands(&wait_loop.replace_all(script, ""))? {
            let (assignments, command) =
                words.split_at(words.iter().take_while(|it| is_assignment(it)).count());
            let inner = self.unwrap(command).filter(|it| *wrappers > 0 && it.len() <= SCRIPT_MAX);
            *wrappers -= usize::from(inner.is_some());
            let flat = inner.and_then(|it| self.flatten(&it, wrappers, todos));
            let flat = flat.unwrap_or_else(|| self.keep_whole(command, wrappers, todos));
            commands.extend(flat.iter().map(|it| [assignments, it].concat()));
        }
        Some(commands)
    }

    fn keep_whole(
        &self,
        command: &[String],
        wrappers: &mut usize,
        todos: &mut Vec<String>,
    ) -> Vec<Words> {
        let mut words =
            Vec::from_iter(command.iter().enumerate().map(|(at, it)| self.host_word(it, at == 0)));
        let at = usize::from(
            command.first().is_some_and(|it| ["sh", "bash", "ash"].contains(&file_name(it))),
        );
        let Some((file, text)) = command.get(at).and_then(|it| self.find_script(it)) else {
            return vec![words];
        };
        let arguments = command[at + 1..].join(" ");
        let needs_root =
            regex!(r"\b(gosu|su-exec|setpriv|adduser|useradd|usermod)\b").is_match(text);
        if needs_root && text.contains("$@") && !arguments.is_empty() && *wrappers > 0 {
            *wrappers -= 1;
            if let Some(commands) = self.flatten(&arguments, wrappers, todos) {
                todos.push(format!("{file} was left out, because it needs root. If it does anything that the service needs, add that under [setup]."));
                return commands;
            }
        }
        todos.push(format!("{file} runs unchanged, because it is more than a list of commands. Check that it is safe to run outside a container, and that its paths and addresses work."));
        let is_bash = words[0] == "bash" || regex!("^#!.*bash").is_match(text);
        let flags =
            regex!(r"^#!.*sh( -\w+)").captures(text).map_or(String::new(), |it| it[1].into());
        let shell = format!("{}{flags}", if is_bash { "bash" } else { "sh" });
        words.splice(..=at, [shell, quote(&relative(self.directory, &file))]);
        vec![words]
    }

    /// The script that a wrapper would run.
    fn unwrap(&self, command: &[String]) -> Option<String> {
        let words = Vec::from_iter(command.iter().map(String::as_str));
        let (program, arguments) = words.split_first()?;
        let join = |rest: &[&str]| rest.strip_prefix(&["--"]).unwrap_or(rest).join(" ");
        match (file_name(program), arguments) {
            ("sh" | "bash" | "ash", [flags, script, ..])
                if flags.starts_with('-') && flags.contains('c') =>
            {
                Some(unquote(script))
            }
            ("sh" | "bash" | "ash", [file, rest @ ..]) => self.shell_script(file, rest),
            ("gosu" | "su-exec", [_, rest @ ..]) => Some(join(rest)),
            ("exec" | "npx" | "cross-env" | "env" | "tini" | "dumb-init", rest)
            | ("poetry" | "pipenv" | "uv" | "pdm", ["run", rest @ ..]) => {
                // Any other option might take a value, or change what the command does.
                let plain = ["--", "-g", "-s", "-y", "--yes", "--frozen", "--locked", "--no-sync"];
                let start = rest.iter().take_while(|it| plain.contains(it)).count();
                Some(join(&rest[start..])).filter(|it| !it.starts_with(['-', '>']))
            }
            ("nodemon", []) => self.package.nodemon_command(self.project),
            ("npm", ["start"]) if self.package.script("start").is_none() => {
                Some("node server.js".into())
            }
            ("npm" | "yarn" | "pnpm", ["run", name, rest @ ..] | [name, rest @ ..]) => {
                let before = self.package.script(&format!("pre{name}")).unwrap_or_default();
                Some(format!("{before} && {} {}", self.package.script(name)?, join(rest)))
            }
            _ => self.shell_script(program, arguments),
        }
    }

    fn shell_script(&self, file: &str, arguments: &[&str]) -> Option<String> {
        if regex!(r"^wait([-_.]|for|$)").is_match(file_name(file)) {
            let start = arguments.iter().position(|it| *it == "--").map_or(1, |at| at + 1);
            return Some(arguments.get(start..).unwrap_or_default().join(" "));
        }
        let (text, arguments) = (self.find_script(file)?.1, arguments.join(" "));
        Some(regex!(r#""?\$\{?@\}?"?"#).replacen(text, 4, regex_lite::NoExpand(&arguments)).into())
    }

    /// The path and text of the project's shell script that a command refers to.
    fn find_script(&self, file: &str) -> Option<(String, &str)> {
        let on_path =
            self.image.paths.iter().find(|it| file_name(it.0) == file).map(|it| it.1.clone());
        let paths = [self.image.host_path(file), Some(join(self.directory, file)), on_path];
        let path = paths.into_iter().flatten().find(|it| self.project.has(it))?;
        let text = self.project.text(&path);
        (file.ends_with(".sh") || regex!(r"^#!.*sh\b").is_match(text)).then_some((path, text))
    }

    fn host_word(&self, word: &str, is_program: bool) -> String {
        let host = self
            .image
            .host_path(word)
            .filter(|it| word.starts_with('/') && self.project.exists(it));
        let built = word
            .strip_prefix(&format!("{}/", self.image.workdir))
            .filter(|_| !self.image.workdir.is_empty());
        match host.map(|it| quote(&relative(self.directory, &it))) {
            Some(path) if is_program => format!("./{path}"),
            Some(path) => path,
            None if is_program && file_name(word) == "python" => "python3".into(),
            None if is_program && word.starts_with('/') && word.contains("/bin/") => {
                file_name(word).into()
            }
            None => built.unwrap_or(word).into(),
        }
    }
}

fn is_assignment(word: &str) -> bool {
    word.contains('=') && regex!(r"^\w+=").is_match(word)
}

fn prepares_container(words: &[String]) -> bool {
    let command = &words[words.iter().take_while(|it| is_assignment(it)).count()..];
    let tool = regex!(
        r"^(apk|apt|apt-get|chmod|chown|cp|find|ln|mkdir|mv|rm|rimraf|sed|service|sudo|touch|tsc|cron|crond|nginx)( |$)|^(npm|yarn|pnpm|pip3?|bundle|composer|poetry|uv|go|cargo|nest|next|vite) (run )?(install|i|ci|sync|build)( |$)"
    );
    tool.is_match(&command.join(" "))
        || command.iter().any(|it| it == ">" || regex!(r"^>[^&]").is_match(it))
}

pub(crate) fn is_migration(command: &str) -> bool {
    // `server --migrate` and `node seed/server.js` are still servers.
    let command = &regex!(r" -\S+|\S*/").replace_all(command, " ");
    regex!(r"(^|[ :])(migrate|makemigrations|migration:run|loaddata|seed(_db)?|(create|init)[-_]?db|initial_data)([ :]|(\.(py|js|ts|sh))?$)|(alembic|aerich|db) .*upgrade|db[ :](push|prepare|setup)").is_match(command)
}

fn without_watcher(words: Words) -> Words {
    const WITH_VALUE: [&str; 8] =
        ["--watch", "-w", "--ext", "-e", "--ignore", "--delay", "--config", "--signal"];
    let runtime = if words.iter().any(|it| it.ends_with(".ts")) {
        "ts-node --transpile-only"
    } else {
        "node"
    };
    let (mut result, mut words, mut nodemon) = (Words::new(), words.into_iter(), None);
    while let Some(word) = words.next() {
        match (file_name(&word), nodemon) {
            ("nodemon" | "ts-node-dev" | "tsnd" | "node-dev", _) => {
                nodemon = Some(result.len());
                result.push(runtime.into());
            }
            ("--exec" | "-x", Some(at)) => result[at] = unquote(&words.next().unwrap_or_default()),
            (flag, Some(_)) if WITH_VALUE.contains(&flag) => _ = words.next(),
            ("--reload-dir", _) => _ = words.next(),
            ("-L" | "--legacy-watch" | "--respawn" | "--poll", Some(_))
            | ("--reload" | "--watch" | "--noreload" | "--no-reload", _) => {}
            ("watch", _) if result.last().is_some_and(|it| it == "tsx") => {}
            (flag, _) if flag.starts_with("--inspect") => {}
            _ => result.push(word),
        }
    }
    match Vec::from_iter(result.iter().map(|it| file_name(it)))[..] {
        [.., "node"] => result.push(".".into()),
        ["nest", "start", ..] => result = vec!["node dist/main".into()],
        ref names if names.windows(2).any(|it| it == ["manage.py", "runserver"]) => {
            result.push("--noreload".into());
        }
        ["flask", ..]
        | [_, "-m", "flask", ..]
        | ["fastapi", "dev", ..]
        | [_, "artisan", "serve", ..] => result.push("--no-reload".into()),
        _ => {}
    }
    result
}

/// Makes a server listen on `$PORT`, if its command line can say so.
fn use_port(command: &str) -> String {
    let port = regex!(
        r#"((?:--port[ =]|\s-p |runserver |0\.0\.0\.0:|\[::\]:|(?:runserver |-b |--bind[ =])[\w.]*:)"?)(?:\d{2,5}|\$\w+|\$\{[^}]*\})("?(?:\s|$))"#
    );
    if port.is_match(command) {
        port.replace(command, "${1}$$PORT${2}").into()
    } else if command.contains("runserver") {
        format!("{command} $PORT")
    } else if regex!(r"\buvicorn |\b(flask|fastapi) (.* )?(run|dev)\b").is_match(command) {
        format!("{command} --port $PORT")
    } else if command.contains("gunicorn ") && !regex!(" -b|--bind").is_match(command) {
        format!("{command} --bind 127.0.0.1:$PORT")
    } else {
        command.into()
    }
}
