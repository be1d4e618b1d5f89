//! Reads an entry of `[clients]`, which is either a command or a list of HTTP requests.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use splitbrain_text_file::decode;
use toml::Spanned;
use toml::de::DeTable;

use super::builtin::{AS_NUMBER, Builtin, GENERATED_IDS, Request, RequestList};
use super::content::{self, unknown_placeholder};
use super::fields::{ConfigError, Entry, Fields, Parsed};
use super::model::{Command, Program, Role, System};
use super::template::{Template, is_in_names};
use crate::messages::http::{Body, Content, graphql_operation, placeholders};
use crate::recipe::fault::FaultKind;
use crate::time::{MS, SECOND};

const COMMAND_KEYS: [&str; 6] = ["run", "in", "env", "repeat", "copies", "region"];
const LIST_KEYS: [&str; 8] = [
    "copies",
    "region",
    "requests",
    "headers",
    "new-session",
    "env-file",
    "not-recorded",
    "not-repeated",
];
const RETRY_KEYS: [&str; 3] = ["retries", "timeout", "backoff"];
pub const METHODS: [&str; 6] = ["get", "post", "put", "patch", "delete", "head"];
const REQUEST_KEYS: [&str; 14] = [
    "session",
    "checksum",
    "pause",
    "name",
    "id",
    "once",
    "capture",
    "expect",
    "multipart",
    "file",
    "template",
    "cookies",
    "graphql",
    "stream",
];
const UPLOAD_MAX: u64 = 16 << 20;
const INSTANCE_PLACEHOLDERS: [&str; 3] = ["id", "index", "seed"];

pub(super) fn read(system: &System, entry: Entry<'_>) -> Parsed<Program> {
    let list_keys = [&LIST_KEYS[..], &RETRY_KEYS].concat();
    let fields = entry
        .program()?
        .only_with_context("a client", &[&COMMAND_KEYS, &list_keys[2..]].concat())?;
    let survives = FaultKind::ALL.into_iter().filter(|it| it.is_network()).collect();
    let client = Program { role: Role::Client, survives, ..Program::default() };
    if let Some(entry) = fields.get("requests") {
        let list =
            request_list(system, &fields.only("a client with requests", &list_keys)?, entry)?;
        let words = list.arguments.iter().map(|it| Template::read(&format!("{{{it}}}"), entry.at));
        let words = words.collect::<Result<_, _>>().map_err(|why| entry.error(why))?;
        let builtin = Some(Builtin::Client(list));
        return Ok(Program { command: Command::Words(words), builtin, ..client });
    }
    let command = fields.read("run", Entry::template)?.ok_or_else(|| {
        entry.error(format!("{} needs a command (run = \"...\") or a list of requests", entry.key))
    })?;
    let fields = fields.only_with_context("a client that runs a command", &COMMAND_KEYS)?;
    Ok(Program {
        command: Command::Shell(command),
        env: fields.read("env", Entry::variables)?.unwrap_or_default(),
        repeats: fields.read("repeat", Entry::boolean)?.unwrap_or(false),
        ..client
    })
}

/// Reads a client's request list from any text, for a system that may not have that client.
pub fn parse_list(system: &System, text: &str, client: &str) -> Result<RequestList> {
    let file = DeTable::parse(text).map_err(|why| anyhow!("{}", why.message()))?;
    let find = || {
        let entry = Fields::of(file.get_ref()).table("clients")?.get(client);
        entry.map(|entry| read(system, entry)).transpose()
    };

    match find().map_err(|ConfigError(_, why)| anyhow!(why))?.and_then(|it| it.builtin) {
        Some(Builtin::Client(list)) => Ok(list),
        _ => bail!("{client} is not a request list"),
    }
}

fn request_list(system: &System, client: &Fields<'_>, entry: Entry<'_>) -> Parsed<RequestList> {
    let items = entry.value.as_array().filter(|it| !it.is_empty()).ok_or_else(|| {
        entry.error("requests must be a list such as [{ get = \"{app}/orders\" }]")
    })?;
    let is_argument = |name: &str| {
        INSTANCE_PLACEHOLDERS.contains(&name)
            || name.split('.').next().is_some_and(|it| system.target(it).is_some())
    };
    let starts_new_sessions = client.read("new-session", Entry::boolean)?.unwrap_or(false);
    let not_recorded = client.read("not-recorded", Entry::texts)?.unwrap_or_default();
    let not_repeated = client.read("not-repeated", Entry::texts)?.unwrap_or_default();
    let mut list =
        RequestList { starts_new_sessions, not_recorded, not_repeated, ..RequestList::default() };

    let mut defined = Vec::from(GENERATED_IDS.map(String::from));
    let has_sessions = items.iter().any(|item| item.get_ref().get("session").is_some());
    let mut pending = Vec::new();
    for (position, item) in items.iter().enumerate() {
        // Each session has its own user, who knows nothing of what the others have captured.
        if position == 0 || item.get_ref().get("session").is_some() {
            defined.truncate(GENERATED_IDS.len());
            let captures = items[position..].iter().filter_map(|it| it.get_ref().get("capture"));
            let captures = captures.filter_map(|it| it.get_ref().as_table());
            pending = captures.flat_map(|it| Fields::of(it).0).map(|it| it.key).collect();
        }

        let entry = Entry { key: "a request", at: item.span().start, value: item.get_ref() };
        let request = request(system, client, entry, &pending)?;
        if request.is_once && has_sessions {
            return Err(entry.error(
                "a list with sessions cannot use once, because each session starts as a new user",
            ));
        }
        for name in request.uses.iter().filter(|it| !defined.contains(it)) {
            if is_argument(name) {
                list.arguments.push(name.clone());
            } else if !is_always_defined(name) {
                let known = defined.iter().map(String::as_str).chain(INSTANCE_PLACEHOLDERS);
                return Err(entry.error(unknown_placeholder(name, known)));
            }
        }
        for (name, _) in &request.captures {
            if is_argument(name) || GENERATED_IDS.contains(&&**name) {
                let why =
                    format!("{{{name}}} is already a placeholder; capture it under another name");
                return Err(entry.error(why));
            }
            defined.push(name.clone());
            pending.retain(|it| it != name);
        }
        list.arguments.push(format!("{}.port", request.machine));
        list.requests.push(request);
    }
    Ok(list)
}

/// `pending` lists the placeholders that only this or a later request captures.
fn request(
    system: &System,
    client: &Fields<'_>,
    entry: Entry<'_>,
    pending: &[&str],
) -> Parsed<Request> {
    let keys = [&METHODS[..], &content::KEYS, &REQUEST_KEYS, &RETRY_KEYS];
    let fields = entry.table()?.only("a request", &keys.concat())?;
    let [url] = Vec::from_iter(METHODS.iter().filter_map(|it| fields.get(it)))[..] else {
        return Err(
            entry.error("a request needs exactly one method, such as post = \"{app}/orders\"")
        );
    };
    let ((machine, path), mut content) = (split_url(system, url)?, content::read(client, &fields)?);
    // A client-wide Authorization header does not apply to the login that provides its token.
    let own = fields.table("headers")?;
    content.headers.retain(|(name, value)| {
        own.get(name).is_some() || !placeholders(value).iter().any(|it| pending.contains(&&**it))
    });
    let mut uses = [placeholders(&path), content.placeholders()].concat();
    let operation = operation(&fields, &uses)?;
    uses.extend(operation.iter().flat_map(|it| placeholders(&it.1)));
    let captures =
        fields.table("capture")?.0.into_iter().map(capture).collect::<Parsed<Vec<_>>>()?;
    let cookies = fields.table("cookies")?.0.into_iter().map(|it| Ok((it.key.into(), it.word()?)));
    let cookies = cookies.collect::<Parsed<Vec<_>>>()?;
    uses.extend(captures.iter().chain(&cookies).flat_map(|it| placeholders(&it.1)));
    let setting = |key| fields.get(key).or(client.get(key));
    let timeout =
        setting("timeout").map_or(Ok(2 * SECOND), |it| match it.time()? {
            time if time >= 100 * MS => Ok(time),
            _ => Err(it
                .error("timeout must be at least 100ms, because requests are delivered in bursts")),
        })?;
    let retries = setting("retries").map_or(Ok(2), |it| {
        let count = it.word()?.parse().ok().filter(|count| *count <= 100);
        count.ok_or_else(|| it.error("retries must be a number from 0 to 100"))
    })?;
    Ok(Request {
        method: url.key.to_ascii_uppercase(),
        machine,
        path,
        graphql: fields.read("graphql", |it| graphql(it, &content))?.flatten(),
        content,
        operation,
        session: fields.read("session", Entry::text)?.map(String::from),
        pause: fields.read("pause", Entry::time)?.unwrap_or(0),
        is_once: fields.read("once", Entry::boolean)?.unwrap_or(false),
        is_stream: fields.read("stream", Entry::boolean)?.unwrap_or(false),
        captures,
        cookies,
        uses,
        retries,
        timeout,
        backoff: setting("backoff").map_or(Ok(100 * MS), Entry::time)?,
        expected: fields.read("expect", statuses)?.unwrap_or_default(),
    })
}

/// Reads the request that a stub sends after one of its responses.
pub(super) fn webhook(system: &System, entry: Entry<'_>) -> Parsed<Request> {
    entry.table()?.only("a webhook", &[&METHODS[..], &content::KEYS].concat())?;
    request(system, &Fields::default(), entry, &[])
}

/// Reads a request list's uploads, and checks that its env files define the variables that it uses.
pub(super) fn load(program: &mut Program, root: &Path) -> Result<()> {
    let Some(Builtin::Client(list)) = &mut program.builtin else { return Ok(()) };
    list.load_files(&|path| {
        let mut bytes = Vec::new();
        File::open(root.join(path))
            .and_then(|it| it.take(UPLOAD_MAX + 1).read_to_end(&mut bytes))
            .with_context(|| format!("failed to read the upload {path}"))?;
        ensure!(bytes.len() as u64 <= UPLOAD_MAX, "{path} is larger than the limit of 16 MiB");
        Ok(bytes)
    })?;
    let uses = list.requests.iter().flat_map(|request| &request.uses);
    for name in uses.filter(|name| !list.arguments.contains(name)) {
        let Some(name) = name.strip_prefix("env.") else { continue };
        ensure!(
            program.context.variables.contains_key(name)
                || program.context.variables.contains_key(name.trim_end_matches(AS_NUMBER)),
            "{} uses {{env.{name}}}, but no env-file defines {name}",
            program.name
        );
    }
    Ok(())
}

impl RequestList {
    /// Fills in the uploads and the templates, with a function that reads a file.
    pub fn load_files(&mut self, read: &dyn Fn(&str) -> Result<Vec<u8>>) -> Result<()> {
        let mut defined = Vec::from(GENERATED_IDS.map(String::from));
        defined.extend(self.arguments.iter().cloned());
        for request in &mut self.requests {
            let content = &mut request.content;
            for (path, bytes) in &mut content.files {
                *bytes = read(path)?.into();
            }
            if let Some(Body::Template(path)) = content.body.clone() {
                let text = decode(&content.files[&path]).map_err(|why| anyhow!("{path}: {why}"))?;
                let body = Body::from_template(&path, &text);
                content.body = Some(body.with_context(|| format!("{path} is not valid JSON"))?);
                for name in content.placeholders() {
                    if !defined.contains(&name) && !is_always_defined(&name) {
                        let known = defined.iter().map(String::as_str);
                        bail!("{path}: {}", unknown_placeholder(&name, known));
                    }
                    request.uses.push(name);
                }
            }
            defined.extend(request.captures.iter().map(|(name, _)| name.clone()));
        }
        Ok(())
    }
}

fn is_always_defined(placeholder: &str) -> bool {
    let is_uuid = placeholder.strip_prefix("uuid-").is_some_and(|it| it.parse::<u16>().is_ok());
    is_uuid || placeholder.starts_with("env.")
}

fn graphql(entry: Entry<'_>, content: &Content) -> Parsed<Option<String>> {
    let name = match &content.body {
        Some(Body::Json(body)) => graphql_operation(&body.value()),
        _ => None,
    };
    let why = "a GraphQL request needs its query or mutation in json.query";
    entry.boolean()?.then(|| name.ok_or_else(|| entry.error(why))).transpose()
}

fn statuses(entry: Entry<'_>) -> Parsed<Vec<u16>> {
    let list = entry.value.as_array().filter(|it| !it.is_empty());
    let values = list.map_or(vec![entry.value], |all| all.iter().map(Spanned::get_ref).collect());
    let status = |value| Entry { value, ..entry }.integer().filter(|it| (200..500).contains(it));
    let statuses = values.into_iter().map(status).collect::<Option<_>>();
    statuses.ok_or_else(|| entry.expected("a status from 200 to 499, or a list such as [201, 409]"))
}

/// Splits `{app}/orders` into the machine's name and the path.
fn split_url(system: &System, url: Entry<'_>) -> Parsed<(String, String)> {
    let parts = url.text()?.strip_prefix('{').and_then(|it| it.split_once('}'));
    let is_valid = |(name, path): &(&str, &str)| {
        system.target(name).is_some() && (path.is_empty() || path.starts_with(['/', '?']))
    };
    let (name, path) = parts.filter(is_valid).ok_or_else(|| {
        let example =
            system.programs.iter().find(|it| it.is_service()).map_or("app", |it| &it.name);
        url.error(format!(
            "the URL must start with one of your machines, as in \"{{{example}}}/orders\""
        ))
    })?;
    Ok((name.into(), format!("/{}", path.strip_prefix('/').unwrap_or(path))))
}

/// The operation's name and ID. By default, the ID is the generated one that the request contains.
fn operation(fields: &Fields<'_>, uses: &[String]) -> Parsed<Option<(String, String)>> {
    let Some(name) = fields.get("name") else {
        let why = "a request with an id also needs a name, which checks use to refer to it";
        return fields.get("id").map_or(Ok(None), |it| Err(it.error(why)));
    };
    let generated = GENERATED_IDS.into_iter().filter(|id| uses.iter().any(|it| it == id));
    let id = match (fields.read("id", Entry::text)?, &Vec::from_iter(generated)[..]) {
        (Some(id), _) => id.into(),
        (None, []) => String::new(),
        (None, [id]) => format!("{{{id}}}"),
        (None, [first, second, ..]) => {
            return Err(name.error(format!(
                "the request contains both {{{first}}} and {{{second}}}; choose the one that checks should look for, as in id = \"{{{first}}}\""
            )));
        }
    };
    Ok(Some((name.text()?.into(), id)))
}

fn capture(entry: Entry<'_>) -> Parsed<(String, String)> {
    if !entry.key.starts_with(char::is_alphabetic) || !entry.key.chars().all(is_in_names) {
        return Err(entry.error(
            "a capture's name must start with a letter and contain only letters, digits, hyphens or underscores",
        ));
    }
    Ok((entry.key.into(), entry.text()?.into()))
}

/// Rejects a check of an operation that can never have an ID.
pub(super) fn validate_operation(system: &System, entry: Entry<'_>) -> Parsed<()> {
    let (name, mut operations) = (entry.text()?, Vec::new());
    for client in system.programs.iter().filter(|it| it.role == Role::Client) {
        // A command may print any operation.
        let Some(Builtin::Client(list)) = &client.builtin else { return Ok(()) };
        operations.extend(list.requests.iter().map(|it| it.operation.as_ref()));
    }
    match operations.iter().flatten().find(|it| it.0 == name) {
        None if !operations.is_empty() => Err(entry.error(format!(
            "no request is named {name:?}; add name = {name:?} to the request that you want to check"
        ))),
        Some((_, id)) if id.is_empty() => Err(entry.error(format!(
            "the request {name:?} has no ID; put {{unique}}, {{uuid}} or {{number}} in its body, URL or headers"
        ))),
        _ => Ok(()),
    }
}
