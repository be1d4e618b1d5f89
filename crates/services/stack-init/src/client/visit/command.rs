//! `splitbrain init system.toml` with `--record`, `--har` or `--openapi`.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_search::Session;
use splitbrain_stack::commands::progress::Heartbeat;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::exchange::{Exchange, REQUESTS_MAX, Visit};
use splitbrain_stack_lists::replay::{Replay, Standard};
use splitbrain_stack_lists::translate::{Guesses, Hints, Translation, Translations};
use splitbrain_stack_lists::tune::{Tuned, tune};
use splitbrain_stack_run::output::{conceal, redacted, write_out};
use splitbrain_stack_run::run::Halt;

use super::bench::{Bench, error, log_directory};
use super::destination::{Destination, Wishes};
use super::journal::Journal;
use super::origins::visit_from_har;
use super::proxy::Proxy;
use super::recording::{Recording, import_command};
use super::suite::{SavedList, SuiteOptions, Tests};
use super::{description, edit, summary};
use crate::client::client_files::{
    ensure_env_file_is_untracked, keep_saved_credentials, save_files,
};
use crate::client::{har, openapi};
use crate::files::Changes;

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
    Suite(SuiteOptions),
    Har {
        file: PathBuf,
        origin: Option<String>,
    },
    /// A file, or else a path on the running service.
    OpenApi(String),
}

pub struct Added {
    pub status: u8,
    /// Whether the file has a list that it didn't have before.
    pub is_new: bool,
}

pub fn add_client(file: &Path, options: &ClientOptions, stop: &AtomicBool) -> Result<Added> {
    let is_suite = matches!(options.source, ClientSource::Suite(_));
    let (client, machine) = (options.client.as_deref(), options.machine.as_deref());
    let destination = Destination::choose(file, &Wishes { client, machine, is_suite })?;
    let Destination { client, machines, .. } = &destination;

    // Bad input is rejected before the setup, which can take minutes.
    let (mut visit, mut described) = (Visit::default(), None);
    match &options.source {
        ClientSource::Har { file, origin } => {
            visit = visit_from_har(read_har(file, stop)?, origin.as_deref(), machines)?;
        }
        ClientSource::OpenApi(path) if description::is_file(path) => {
            let draft =
                description::read(path).and_then(|it| openapi::draft_client(&it, &machines[0]));
            described = Some(draft.context(path.clone())?);
        }
        ClientSource::Suite(suite) => {
            Tests::find(&suite.command)?;
            SavedList::read(
                &destination.without_replaced_clients(&edit::read_config(file)?),
                client,
            )?;
        }
        _ => {}
    }

    let system = destination.load()?;
    ensure_env_file_is_untracked(&system.directory, client)?;
    let bench = Bench::set_up(&system, &destination, options.is_real, stop)?;

    let status = match &options.source {
        ClientSource::Record { port } => bench.add_recording(*port, options, stop),
        ClientSource::Suite(suite) => bench.add_suite(suite, &options.secrets, stop),
        ClientSource::Har { file, .. } => {
            let status = bench.add_visit(&visit, options, stop);
            if bench.is_saved.get() {
                Journal::delete_imported(file, &journal_directory());
            }
            status
        }
        ClientSource::OpenApi(path) => {
            let mut draft = described.map_or_else(|| bench.fetch_draft(path), Ok)?;
            keep_saved_credentials(&mut draft, &system.directory, client);
            let replay = bench.replay(&draft, Standard::Success);
            let translation = Translation { draft, ..Translation::default() };
            bench.finish(translation, replay, &visit, &options.source)
        }
    };
    Ok(Added { status: status?, is_new: bench.is_saved.get() && !destination.has_sessions })
}

impl Bench<'_> {
    /// Records a visit and saves its list. If that fails, the journal stays.
    fn add_recording(
        &self,
        port: Option<u16>,
        options: &ClientOptions,
        stop: &AtomicBool,
    ) -> Result<u8> {
        let file = &self.runner.system.file;
        let proxy = self.proxy(port)?;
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
        let mut logs = None;
        let result = self.serve(|live| {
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

        let hints = Hints { secret_fields: options.secrets.clone(), ..Hints::default() };
        let mut translations = Translations::new(&visit.exchanges, system, &hints, stop);
        let standard = Standard::Visit(&visit.exchanges);
        let replay =
            &mut |draft: &ClientDraft, standard: Standard<'_>| self.replay(draft, standard);
        let Ok(tuned) = tune(&mut translations, Guesses::default(), standard, replay) else {
            bail!("interrupted")
        };

        let Tuned { mut translation, replay, .. } = tuned;
        translation.draft.not_recorded =
            visit.live_connections.iter().map(|it| redacted(it)).collect();
        self.finish(translation, replay, visit, &options.source)
    }

    fn fetch_draft(&self, path: &str) -> Result<ClientDraft> {
        let text = description::fetch(self, path)?;
        let draft = openapi::draft_client(&text, &self.destination.machines[0]);
        draft.with_context(|| format!("GET {path}"))
    }

    fn replay(&self, draft: &ClientDraft, standard: Standard<'_>) -> Result<Replay, Halt> {
        conceal(&draft.secrets(), &self.runner.system.file);
        _ = write_out("Replaying the list on a fresh system...\n");

        let _heartbeat = Heartbeat::start("replaying the list");
        let replay = self.runner.interact(0, |live| {
            let replay = live.replay(self.client, draft, standard)?;
            let logs = replay.difference.as_ref().map(|_| live.logs()).unwrap_or_default();
            Ok(Replay { logs, ..replay })
        })?;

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
            ClientSource::Record { .. } | ClientSource::Suite(_) => {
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
        draft.adapt_to(replay);

        // The user may have edited the file during the recording.
        let text = self.destination.without_replaced_clients(&edit::read_config(&system.file)?);
        let text = self.destination.as_saved(&system.file, &(text + &draft.to_toml(client)))?;

        let mut changes = Changes::default();
        save_files(draft, &mut changes, &system.directory, client)?;
        changes.write(&system.file, text.as_bytes())?;
        changes.commit()?;
        self.is_saved.set(true);
        Ok(())
    }
}

fn journal_directory() -> PathBuf {
    Session::here(false).runs.with_file_name("visits")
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
