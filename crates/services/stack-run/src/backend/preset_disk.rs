//! Creates a preset's first disk, such as the result of `initdb`, or restores it from the cache.
//!
//! The command runs on a machine of its own, outside the setup's clock. Only its files reach the
//! setup, so a cache hit changes nothing that a program can see.

use std::fs;
use std::path::Path;

use splitbrain_core::Fingerprint;
use splitbrain_machine::VARIABLES;
use splitbrain_machine::wire::{DEFAULT_DATE, Setup};
use splitbrain_stack_model::config::System;

use super::disk_cache::{DiskCache, file_version, own_version};
use super::interface::Launch;
use super::standalone;

/// Fills the new directory `target`. Returns false if the command fails.
pub(super) fn create(system: &System, server: &Path, launch: Launch, target: &Path) -> bool {
    let values = launch.variables.iter().map(|(_, value)| value.into());
    let setup = Setup {
        names: vec!["setup".into()],
        paths: values.chain([target.into()]).collect(),
        // The disk may be older than the run. Otherwise `date = "now"` would never hit the cache.
        date: system.date.map(|date| DEFAULT_DATE.min(date.into())),
        ..Setup::default()
    };
    let (cache, key) = (DiskCache::of_presets(), key(&setup, server, &launch));
    if cache.as_ref().is_some_and(|cache| cache.restore(key, target)) {
        return true;
    }
    let is_saved = standalone::run(&setup, launch, 0).is_some_and(|it| it.save(target));
    if !is_saved {
        _ = fs::remove_dir_all(target);
    } else if let Some(cache) = cache {
        _ = cache.store(key, target);
    }
    is_saved
}

/// Hashes the command's inputs. `initdb` copies the system's time zone into the configuration.
fn key(setup: &Setup, server: &Path, launch: &Launch) -> u64 {
    let files = (file_version(server), own_version(), file_version("/etc/localtime".as_ref()));
    let environment = (&launch.variables, VARIABLES.map(std::env::var_os));
    let simulation = (setup.date(), launch.seed);
    Fingerprint::of(&(files, &launch.command, environment, simulation)).0
}
