//! `splitbrain init system.toml` with `--record`, `--har` or `--openapi`.

use std::cell::Cell;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde_json::json;
use splitbrain_core::SharedSort;
use splitbrain_search::Session;
use splitbrain_stack::commands::progress::Heartbeat;
use splitbrain_stack::commands::test::halted;
use splitbrain_stack_model::config::{
    self, Builtin, Loader, Program, Request, Role, System, variable_values,
};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::messages::http::CookieJar;
use splitbrain_stack_model::time::SECOND;
use splitbrain_stack_run::backend::RawRequest;
use splitbrain_stack_run::output::{conceal, redacted, write_out};
use splitbrain_stack_run::run::Halt;
use splitbrain_stack_run::runner::{NoSimulation, Runner};

use super::journal::Journal;
use super::origins::visit_from_har;
use super::proxy::Proxy;
use super::recording::{Recording, import_command};
use super::replay::{Replay, Replayer};
use super::sources::Sources;
use super::translate::{Translation, Translations};
use super::tune::tune;
use super::{edit, summary};
use crate::client::body_draft::upload_path;
use crate::client::client_draft::{ClientDraft, ensure_env_file_is_untracked};
use crate::client::exchange::{Exchange, REQUESTS_MAX, Visit};
use crate::client::har;
use crate::client::openapi;
use crate::files::Changes;
use crate::project::regex;

const DEFAULT_CLIENT: &str = "visitor";
/// From this many bytes, `init` says what it is working on.
const LARGE_VISIT: usize = 2_000_000;

pub struct ClientOptions {
    pub source: ClientSource,
    /// The client to add or replace.
    pub client: Option<String>,
    pub machine: Option<String>,
    pub is_real: bool,
    /// The names of further fields to keep out of the list.
    pub secrets: Vec<String>,
}

pub enum ClientSource {
    Record {
        port: Option<u16>,
    },
    Har {
        file: PathBuf,
        origin: Option<String>,
    },
    /// A file, or else a path on the running service.
    OpenApi(String),
}

/// Where the new client goes.
struct Destination {
    client: String,
    machines: Vec<String>,
    /// The user's file without that client.
    text: String,
    loader: Loader,
}

/// A system that has been set up, with an idle client in the place of the new one.
struct Bench<'a> {
    runner: Runner<'a>,
    destination: &'a Destination,
    client: HostId,
    /// Whether the list is in the user's file.
    is_saved: Cell<bool>,
}

pub fn add_client(file: &Path, options: &ClientOptions, stop: &AtomicBool) -> Result<u8> {
    let destination = Destination::choose(file, options)?;
    let Destination { client, machines, text, loader } = &destination;
    // Bad input is rejected before the setup, which can take minutes.
    let (mut visit, mut description) = (Visit::default(), None);
    match &options.source {
        ClientSource::Har { file, origin } => {
            visit = visit_from_har(read_har(file, stop)?, origin.as_deref(), machines)?;
        }
        ClientSource::OpenApi(path) if !path.starts_with('/') || Path::new(path).is_file() => {
            description = Some(read_description(path, &machines[0]).context(path.clone())?);
        }
        _ => {}
    }
    let requests = machines.iter().map(|it| json!({ "get": format!("{{{it}}}") })).collect();
    let idle = ClientDraft { requests, ..ClientDraft::default() }.to_toml(client);
    let system = loader.load(&format!("{text}{idle}"))?;
    ensure_env_file_is_untracked(&system.directory, client)?;
    let bench = Bench::set_up(&system, &destination, options.is_real, stop)?;
    match &options.source {
        ClientSource::Record { port } => bench.add_recording(*port, options, stop),
        ClientSource::Har { file, .. } => {
            let status = bench.add_visit(&visit, options, stop);
            if bench.is_saved.get() {
                Journal::delete_imported(file, &journal_directory());
            }
            status
        }
        ClientSource::OpenApi(path) => {
            let mut draft = description.map_or_else(|| bench.fetch_description(path), Ok)?;
            draft.keep_saved_credentials(&system.directory, client);
            let replay = bench.replay(&draft, &visit);
            let translation = Translation { draft, ..Translation::default() };
            bench.finish(translation, replay, &visit, &options.source)
        }
    }
}

impl Destination {
    fn choose(file: &Path, options: &ClientOptions) -> Result<Self> {
        let text = read_config(file)?;
        // The file may not have a client yet.
        let loader = Loader::new(file)?;
        let system = loader
            .parse(&text)
            .or_else(|_| loader.parse(&format!("{text}\n[clients.new_client]\nrun = 'true'")));
        let system = system.map_err(|why| anyhow!("{}:{why}", file.display()))?;
        let services = Vec::from_iter(system.programs.iter().filter(|it| it.is_service()));
        let is_chosen = |it: &Program| match &options.machine {
            Some(name) => it.name == *name,
            None => it.listens || services.len() == 1,
        };
        let mut machines =
            Vec::from_iter(services.iter().filter(|it| is_chosen(it)).map(|it| it.name.clone()));
        machines.shared_sort_by_key(|name| {
            !system.programs.iter().flat_map(requests).any(|it| it.machine == *name)
        });
        let names = Vec::from_iter(services.iter().map(|it| &*it.name)).join(", ");
        ensure!(
            !machines.is_empty(),
            "pass --machine with the service that handles HTTP requests (one of: {names})"
        );
        let is_placeholder =
            |it| matches!(requests(it), [only] if only.method == "GET" && only.path == "/");
        let is_free =
            |name: &String| system.programs.iter().all(|it| it.name != *name || is_placeholder(it));
        let mut names = [DEFAULT_CLIENT.into()]
            .into_iter()
            .chain((2..).map(|it| format!("{DEFAULT_CLIENT}{it}")));
        let client = options.client.clone().or_else(|| names.find(is_free)).unwrap_or_default();
        ensure!(
            regex!(r"^[A-Za-z][\w-]*$").is_match(&client),
            "--client must start with a letter, and contain only letters, digits, hyphens or underscores"
        );
        Ok(Self { text: edit::without_client(&text, &client), client, machines, loader })
    }
}

impl<'a> Bench<'a> {
    fn set_up(
        system: &'a System,
        destination: &'a Destination,
        is_real: bool,
        stop: &'a AtomicBool,
    ) -> Result<Self> {
        let mut runner = Runner::new(system, is_real, stop).map_err(|why| {
            match why.is::<NoSimulation>() && !system.has_containers() {
                true => anyhow!("{why}\n  To do the same here, add --real-time"),
                false => why,
            }
        })?;
        write_out("Running the setup and starting your system...\n")?;
        let _heartbeat = Heartbeat::start("running the setup");
        runner.set_up().map_err(|halt| error(halt, system))?;
        let client =
            system.hosts_in(Role::Client).find(|it| system.name(*it) == destination.client);
        let client = client.expect("the client was added");
        Ok(Self { runner, destination, client, is_saved: Cell::new(false) })
    }

    /// Records a visit and saves its list. If that fails, the journal stays.
    fn add_recording(
        &self,
        port: Option<u16>,
        options: &ClientOptions,
        stop: &AtomicBool,
    ) -> Result<u8> {
        let file = &self.runner.system.file;
        // In real time, the service needs its own port for itself.
        let port = port.or(options.is_real.then_some(0));
        let proxy = Proxy::bind(self.runner.system, &self.destination.machines, port)?;
        let mut recording = Recording::start(&journal_directory(), file);
        let recorded = self.record(proxy, &mut recording, stop);
        let status = recorded.and_then(|()| self.add_visit(&recording.visit, options, stop));
        let Some(journal) = recording.journal else { return status };
        match status {
            Err(why) if !self.is_saved.get() && !recording.visit.exchanges.is_empty() => {
                let command = import_command(file, &journal.path);
                bail!("{why:#}\n  Your visit has been kept. To try again, run:\n  {command}")
            }
            _ => {
                journal.delete();
                status
            }
        }
    }

    fn record(&self, proxy: Proxy, recording: &mut Recording, stop: &AtomicBool) -> Result<()> {
        let system = self.runner.system;
        // On the simulated date, a browser would find that cookies and tokens have expired.
        let today = SystemTime::UNIX_EPOCH.elapsed()?.as_secs();
        let shift =
            system.date.map_or(today.saturating_sub(splitbrain_machine::wire::DEFAULT_DATE), |_| 0);
        let heartbeat = Heartbeat::start("starting your system");
        let mut logs = None;
        let result = self.runner.interact(shift.cast_signed() * 1_000, |live| {
            drop(heartbeat);
            let urls = String::from_iter(proxy.urls.iter().map(|(name, url)| format!("  {url}  ({name})\n")));
            _ = write_out(&format!("\nOpen this in a private window, or point curl or Playwright at it:\n{urls}\nUse your app as a new visitor would. Press Ctrl-C when you are done.\n\n"));
            let result = proxy.record(live, self.client, &mut |event| recording.on_event(event));
            logs = recording.has_server_error.then(|| live.logs());
            result
        });
        recording.finish();
        match result {
            _ if stop.swap(false, Relaxed) => write_out("\n")?,
            Ok(()) => write_out(&format!("Stopped at the limit of {REQUESTS_MAX} requests.\n"))?,
            Err(halt) if recording.visit.exchanges.is_empty() => return Err(error(halt, system)),
            Err(halt) => write_out(&format!("The recording ended: {:#}\n", error(halt, system)))?,
        }
        if let Some(logs) = logs {
            let directory = log_directory();
            splitbrain_stack::report::save_logs(&directory, &logs)?;
            write_out(&format!("A request got a 5xx. The logs are in {}.\n", directory.display()))?;
        }
        if let Some(journal) = recording.journal.as_ref().filter(|journal| !journal.is_empty()) {
            write_out(&format!(
                "Until the list is saved, your visit is in {}.\n",
                journal.path.display()
            ))?;
        }
        Ok(())
    }

    fn add_visit(&self, visit: &Visit, options: &ClientOptions, stop: &AtomicBool) -> Result<u8> {
        let system = self.runner.system;
        if visit.exchanges.is_empty() {
            let gaps = visit.gaps();
            ensure!(
                !gaps.is_empty(),
                "the visit has no successful requests besides assets, so nothing was saved"
            );
            write_out(&format!("Nothing was saved.\n\n{}", summary::incomplete(&gaps)))?;
            return Ok(2);
        }
        let size: usize =
            visit.exchanges.iter().map(|it| it.request.body.len() + it.response.body.len()).sum();
        if size >= LARGE_VISIT {
            write_out("Linking the requests to earlier responses...\n")?;
        }
        let machines: Vec<&str> = system.programs.iter().map(|it| it.name.as_str()).collect();
        let sources = Sources::new(&visit.exchanges, stop);
        let mut translations =
            Translations::new(sources, &machines, &options.secrets, &system.secrets);
        let tuned = tune(&mut |it| translations.translate(it), &|it| self.replay(it, visit));
        let (mut translation, replay) = tuned.map_err(|halt| error(halt, system))?;
        translation.draft.not_recorded =
            visit.live_connections.iter().map(|it| redacted(it)).collect();
        self.finish(translation, replay, visit, &options.source)
    }

    fn fetch_description(&self, path: &str) -> Result<ClientDraft> {
        let (system, machine) = (self.runner.system, &self.destination.machines[0]);
        let to = system.target(machine).expect("it is one of the machines");
        let request = Request { method: "GET".into(), path: path.into(), ..Request::default() };
        let port = system.programs[system.program_of(to)].default_port().to_string();
        let bytes = request.render(system.sender(&port, &CookieJar::default(), 0), &|_| "".into());
        let reply = self.runner.interact(0, |live| {
            let id = live.send(RawRequest { from: self.client, to, method: request.method, bytes });
            live.wait(id, system.recovery).map(|_| live.finish(id))
        });
        let response = reply.map_err(|halt| error(halt, system))?.response;
        ensure!(
            response.status == 200,
            "{path} is not a file, and {machine} responded to GET {path} with status {}",
            response.status
        );
        describe(response.body, machine).with_context(|| format!("GET {path}"))
    }

    /// Replays the list as it will be read from the file.
    fn replay(&self, draft: &ClientDraft, visit: &Visit) -> Result<Replay, Halt> {
        let Destination { client, text, loader, .. } = self.destination;
        conceal(&draft.secrets(), &self.runner.system.file);
        _ = write_out("Replaying the list on a fresh system...\n");
        let parsed =
            loader.parse(&format!("{text}{}", draft.to_toml(client))).map_err(Halt::error)?;
        let program = parsed.programs.into_iter().find(|it| it.name == *client);
        let Some(Builtin::Client(mut list)) = program.and_then(|it| it.builtin) else {
            unreachable!("a draft is a request list")
        };
        let read = |path: &str| {
            let upload = draft.uploads.iter().find(|(name, _)| upload_path(client, name) == path);
            Ok(upload.map(|(_, bytes)| bytes.clone()).unwrap_or_default())
        };
        list.load_files(&read).map_err(|why| Halt::error(format!("{why:#}")))?;
        let mut values = variable_values(&draft.credentials);
        values.insert("id".into(), json!(client));
        let replayer = Replayer {
            system: self.runner.system,
            client: self.client,
            list: &list,
            recorded: &visit.exchanges,
            values,
            cookies: CookieJar::default(),
        };
        let _heartbeat = Heartbeat::start("replaying the list");
        let replay = self.runner.interact(0, |live| replayer.run(live))?;
        if let Some(difference) = &replay.difference {
            _ = write_out(&format!("  request {} differs\n", difference.request + 1));
        }
        Ok(replay)
    }

    /// Saves the list even if it doesn't work, because the user can usually fix it.
    fn finish(
        &self,
        mut translation: Translation,
        replay: Result<Replay, Halt>,
        visit: &Visit,
        source: &ClientSource,
    ) -> Result<u8> {
        let (system, client) = (self.runner.system, &self.destination.client);
        let file = system.file.display().to_string();
        self.save(&mut translation.draft, replay.as_ref().unwrap_or(&Replay::default()))?;
        write_out(&summary::list(&translation, visit, client, &file))?;
        let replay =
            replay.map_err(|halt| error(halt, system).context("failed to replay the list"))?;
        let kept = summary::kept_values(&translation, &file);
        let gaps = visit.gaps();
        if !gaps.is_empty() {
            write_out(&summary::incomplete(&gaps))?;
        }
        let Some(difference) = &replay.difference else {
            if !gaps.is_empty() {
                write_out(&kept)?;
                return Ok(2);
            }
            let success = summary::success(&replay, visit);
            write_out(&format!(
                "{success}{kept}\nNext, look for bugs:\n  splitbrain sim {file}\n"
            ))?;
            return Ok(0);
        };
        let logs = log_directory();
        splitbrain_stack::report::save_logs(&logs, &replay.logs)?;
        let cause = match source {
            _ if difference.pass == 2 => {
                "The list has to be repeatable, so move one-time steps to [setup], or put {number} into a value that must be unique."
            }
            ClientSource::Record { .. } => {
                "It may need a value that a script computed, or a cookie from before the recording. It may also depend on the date, or on the port in the Host header."
            }
            ClientSource::Har { .. } => {
                "The export must start before the login and include sensitive data, and [setup] must create the accounts and items that it uses."
            }
            ClientSource::OpenApi(_) => {
                "It may need an account from [setup], or a value that the description doesn't give."
            }
        };
        let advice = format!(
            "{cause} The logs are in {}. Edit the list and try it with 'splitbrain sim {file} --seed 0', or replace it by adding '--client {client}' to this command.",
            logs.display()
        );
        write_out(&summary::difference(difference, &translation.draft, &advice))?;
        write_out(&kept)?;
        Ok(2)
    }

    fn save(&self, draft: &mut ClientDraft, replay: &Replay) -> Result<()> {
        let (system, client) = (self.runner.system, &self.destination.client);
        for (request, latency) in draft.requests.iter_mut().zip(&replay.latencies) {
            if *latency > SECOND / 2 {
                request["timeout"] = format!("{}s", (4 * latency).div_ceil(SECOND)).into();
            }
        }
        for position in &replay.streams {
            draft.requests[*position]["stream"] = true.into();
        }
        // The user may have edited the file during the recording.
        let mut text = edit::without_client(&read_config(&system.file)?, client);
        text += &draft.to_toml(client);
        if config::read_limited(&system.file)?.contains("\r\n") {
            text = text.replace('\n', "\r\n");
        }
        ensure!(
            text.len() <= 1 << 20,
            "the list would make the file larger than its limit of 1 MiB; record a shorter visit"
        );
        if let Err(why) = self.destination.loader.parse(&text) {
            bail!("the list was not saved, because the file would be invalid: line {why}");
        }
        let mut changes = Changes::default();
        draft.save_files(&mut changes, &system.directory, client)?;
        changes.write(&system.file, text.as_bytes())?;
        changes.commit()?;
        self.is_saved.set(true);
        Ok(())
    }
}

fn log_directory() -> PathBuf {
    Session::here(false).runs.with_file_name("logs")
}

fn journal_directory() -> PathBuf {
    Session::here(false).runs.with_file_name("visits")
}

fn requests(program: &Program) -> &[Request] {
    match &program.builtin {
        Some(Builtin::Client(list)) => &list.requests,
        _ => &[],
    }
}

fn read_config(file: &Path) -> Result<String> {
    let text =
        config::read_limited(file).with_context(|| format!("failed to read {}", file.display()));
    Ok(text?.replace("\r\n", "\n"))
}

/// Reads on another thread, because the JSON parser cannot be interrupted.
fn read_har(file: &Path, stop: &AtomicBool) -> Result<Vec<Exchange>> {
    let size = file.metadata().map_or(0, |metadata| metadata.len());
    if size >= LARGE_VISIT as u64 && size <= har::BYTES_MAX {
        write_out(&format!("Reading {} ({} MB)...\n", file.display(), size / 1_000_000))?;
    }
    let (sender, receiver) = mpsc::channel();
    let file = file.to_owned();
    std::thread::spawn(move || sender.send(har::read(&file)));
    loop {
        ensure!(!stop.load(Relaxed), "interrupted");
        match receiver.recv_timeout(Duration::from_millis(50)) {
            Err(RecvTimeoutError::Timeout) => {}
            result => return result?,
        }
    }
}

fn read_description(path: &str, machine: &str) -> Result<ClientDraft> {
    if path.contains("://") {
        bail!("pass a file, or only the path on your own service, such as /openapi.json");
    }
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(openapi::BYTES_MAX + 1).read_to_end(&mut bytes)?;
    describe(bytes, machine)
}

fn describe(bytes: Vec<u8>, machine: &str) -> Result<ClientDraft> {
    let limit = openapi::BYTES_MAX;
    ensure!(bytes.len() as u64 <= limit, "it is larger than the limit of {} MiB", limit >> 20);
    openapi::draft_client(&splitbrain_text_file::decode(bytes)?, machine)
}

pub(super) fn error(halt: Halt, system: &System) -> anyhow::Error {
    halted(halt, system, &Session::here(false)).err().unwrap_or_else(|| anyhow!("interrupted"))
}
