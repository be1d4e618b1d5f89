//! Keeps the result of a simulated setup between commands.
//!
//! Setup is deterministic, so its result is valid for as long as its inputs stay the same. These
//! are the `settings` that splitbrain passes to its programs, and the `files` that they were seen
//! to use. The setup steps and the warm-up have separate entries, so that editing a service or a
//! client does not repeat the migrations.

mod bytecode;
pub(super) mod files;
pub(super) mod settings;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use splitbrain_machine::inputs::FileInput;
use splitbrain_machine::{SYSCALL_LOG, folders, wire};
use splitbrain_stack_model::config::{Installed, System};
use splitbrain_term::text::shown;

use crate::backend::{DiskCache, Disks, Observations, own_version};
use crate::output::write_err;
use crate::run::SetupResult;
use settings::Settings;
pub(crate) use settings::Stage;

/// The file that holds an entry's [`Receipt`], next to the directories that the stage produced.
const RECEIPT: &str = "receipt";
/// A stage that is quicker than this is simply repeated.
const COSTLY: Duration = Duration::from_secs(4);
const MESSAGE_COLUMNS_MAX: usize = 300;

/// The cache entry for one stage of a system's setup.
pub(crate) struct SetupCache<'a> {
    system: &'a System,
    stage: Stage,
    storage: DiskCache,
    key: u64,
    settings: Settings,
    /// The files that splitbrain itself copies to the machines, as they were before the stage.
    copied: Vec<FileInput>,
    opened: Instant,
}

#[derive(Serialize, Deserialize)]
struct Receipt {
    settings: Settings,
    inputs: BTreeSet<FileInput>,
    /// The files of Python bytecode that have the modification time of their source.
    bytecode: Vec<PathBuf>,
    result: SetupResult,
    /// The real time that the stage took.
    cost: Duration,
}

/// What a stage's result depends on.
pub(crate) struct StageInputs {
    pub(crate) hash: u64,
    pub(crate) files: BTreeSet<FileInput>,
}

impl<'a> SetupCache<'a> {
    /// Returns `None` if caching is turned off.
    pub(crate) fn open(system: &'a System, installed: &Installed, stage: Stage) -> Option<Self> {
        // A user who asks for the system calls wants those of the setup too.
        let logs_calls = std::env::var_os(SYSCALL_LOG).is_some_and(|it| !it.is_empty());
        let storage = DiskCache::of_setups().filter(|_| !logs_calls)?;
        // `replay --debug` sets this variable, and must not evict the usual entry.
        let debugs =
            system.programs.iter().any(|it| it.context.variables.contains_key("PYTHONBREAKPOINT"));
        let project = (&system.directory, system.file.file_name(), debugs);
        let build = own_version()?;
        let key = Fingerprint::of(&(project, build, std::mem::discriminant(&stage))).0;
        let programs = stage.programs(system, installed);
        let settings = Settings::new(system, installed, stage, &programs);
        let copied = programs
            .iter()
            .flat_map(|id| files::copied_for(&system.programs[*id]))
            .chain(files::copied_to_stores(system))
            .collect();
        Some(Self { system, stage, storage, key, settings, copied, opened: Instant::now() })
    }

    /// Fills `disks` if the entry is still valid. Returns its result and its inputs.
    pub(crate) fn restore(&self, disks: &Disks) -> io::Result<Option<(SetupResult, StageInputs)>> {
        if !self.storage.contains(self.key) {
            return Ok(None);
        }
        let staging = private_directory(disks)?.join("entry");
        let mut receipt = match self.load(&staging) {
            Ok(receipt) => receipt,
            Err(reason) => {
                self.explain(&format!("Running the setup again because {reason}."));
                _ = fs::remove_dir_all(staging);
                return Ok(None);
            }
        };
        move_into(&staging, disks)?;
        bytecode::refresh(&disks.bytecode(), &receipt.bytecode)?;
        receipt.result.redact(&self.system.secrets);
        Ok(Some((std::mem::take(&mut receipt.result), receipt.into_inputs())))
    }

    /// The result of a costly stage, if only some of its files have changed since. Programs
    /// compile those again, because the bytecode is left as it was.
    pub(crate) fn restore_outdated(&self, disks: &Disks) -> Option<SetupResult> {
        let mut receipt = read_receipt(&self.storage.path(self.key))?;
        let has_same_settings =
            self.settings.used_with(&receipt.inputs).change_since(&receipt.settings).is_none();
        let is_worthwhile = receipt.cost >= COSTLY
            && has_same_settings
            && files::change(self.system, &receipt.inputs).is_some();

        (is_worthwhile && self.restore_unchecked(disks)).then(|| {
            receipt.result.redact(&self.system.secrets);
            receipt.result
        })
    }

    /// Returns whether there was an entry.
    pub(crate) fn restore_unchecked(&self, disks: &Disks) -> bool {
        let Ok(staging) = private_directory(disks).map(|it| it.join("entry")) else { return false };
        self.storage.restore(self.key, &staging) && move_into(&staging, disks).is_ok()
    }

    /// Keeps the result of a stage that has just run. Returns its inputs, unless
    /// restoring the result would not be the same as running the stage.
    pub(crate) fn store(
        mut self,
        disks: &Disks,
        observations: Observations,
        result: &SetupResult,
    ) -> Option<StageInputs> {
        let mut inputs = observations.host_files(disks)?;
        inputs.extend(self.copied.drain(..));
        if let Some(reason) = files::obstacle(self.system, &inputs) {
            self.explain(&format!("The setup was not cached because {reason}."));
            self.storage.remove(self.key);
            return None;
        }
        let settings = self.settings.used_with(&inputs);
        let bytecode = bytecode::current_files(&disks.bytecode());
        let (result, cost) = (result.clone(), self.opened.elapsed());
        let receipt = Receipt { settings, inputs, bytecode, result, cost };
        // The cache only saves time, so a failure to write it must not fail the test.
        if receipt.inputs.is_empty() {
            self.storage.remove(self.key);
        } else if let Err(why) = self.save(disks, &receipt) {
            self.explain(&format!("The setup was not cached: {why}."));
        }
        Some(receipt.into_inputs())
    }

    /// Copies the entry to a new directory. The error says why it cannot be used.
    fn load(&self, target: &Path) -> Result<Receipt, String> {
        let read = || wire::read::<Receipt>(&mut File::open(target.join(RECEIPT))?);
        let receipt = self.storage.restore(self.key, target).then(read).and_then(Result::ok);
        let receipt = receipt.ok_or("its cache entry is damaged")?;
        let change = self.settings.used_with(&receipt.inputs).change_since(&receipt.settings);
        change.or_else(|| files::change(self.system, &receipt.inputs)).map_or(Ok(receipt), Err)
    }

    fn save(&self, disks: &Disks, receipt: &Receipt) -> io::Result<()> {
        let staging = private_directory(disks)?;
        let results = match self.stage {
            Stage::Steps => disks.results(self.system),
            Stage::WarmUp { .. } => vec![disks.bytecode()],
        };
        for directory in results.iter().filter(|it| it.exists()) {
            folders::link(directory, &staging.join(directory.file_name().unwrap_or_default()))?;
        }
        wire::write(&mut File::create(staging.join(RECEIPT))?, receipt)?;
        self.storage.store(self.key, &staging)
    }

    /// The warm-up is short, and repeats after most edits, so it is not worth a message.
    fn explain(&self, message: &str) {
        if !matches!(self.stage, Stage::WarmUp { .. }) {
            _ = write_err(&format!("{}\n", shown(message, MESSAGE_COLUMNS_MAX)));
        }
    }
}

impl Receipt {
    fn into_inputs(self) -> StageInputs {
        let hash = Fingerprint::of(&(&self.settings, &self.inputs)).0;
        StageInputs { hash, files: self.inputs }
    }
}

fn read_receipt(entry: &Path) -> Option<Receipt> {
    wire::read(&mut io::BufReader::new(File::open(entry.join(RECEIPT)).ok()?)).ok()
}

fn move_into(staging: &Path, disks: &Disks) -> io::Result<()> {
    for name in subdirectories(staging)? {
        _ = fs::remove_dir_all(disks.directory.join(&name));
        fs::rename(staging.join(&name), disks.directory.join(name))?;
    }
    Ok(())
}

fn private_directory(disks: &Disks) -> io::Result<PathBuf> {
    let directory = disks.snapshot();
    fs::DirBuilder::new().mode(0o700).create(&directory).map(|()| directory)
}

fn subdirectories(entry: &Path) -> io::Result<Vec<PathBuf>> {
    let children = fs::read_dir(entry)?.collect::<io::Result<Vec<_>>>()?;
    Ok(children.iter().filter(|it| it.path().is_dir()).map(|it| it.file_name().into()).collect())
}
