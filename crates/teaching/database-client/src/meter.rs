//! Runs a server, and measures its memory and its data directory.
//!
//! Each meter leaves a file, which is empty unless its server has exceeded a limit. A check sees
//! the files that the services have written, and the simulator discards them after the run.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{self, Command};
use std::thread::sleep;
use std::time::Duration;

use crate::{Result, memory};

const RESULTS: &str = ".splitbrain/meters";
const MB: u64 = 1_000_000;
const DISK_MAX: u64 = 12 * MB;
const MEMORY_MAX: u64 = 24 * MB;
const INTERVAL: Duration = Duration::from_millis(100);

pub(crate) fn run(name: &str, data: &Path, command: &[&str]) -> Result {
    let [program, arguments @ ..] = command else { return Err("the command is missing".into()) };

    // After a restart, the file may already report something.
    let result = Path::new(RESULTS).join(name);
    fs::create_dir_all(RESULTS)?;
    fs::File::options().create(true).append(true).open(&result)?;

    let mut server = Command::new(program).args(arguments).spawn()?;
    loop {
        if let Some(status) = server.try_wait()? {
            process::exit(status.code().unwrap_or(1));
        }

        if let Some(excess) = excess(server.id(), data) {
            eprintln!("{name} {excess}");
            fs::write(&result, format!("{name} {excess}"))?;
            process::exit(server.wait()?.code().unwrap_or(1));
        }
        sleep(INTERVAL);
    }
}

/// Fails if any of this many servers has exceeded a limit.
pub(crate) fn check(servers: usize) -> Result {
    let results = fs::read_dir(RESULTS)?.map(|entry| fs::read_to_string(entry?.path()));
    let mut results = results.collect::<Result<Vec<_>, _>>()?;
    if results.len() != servers {
        return Err(format!("only {} of {servers} servers were measured", results.len()).into());
    }

    results.sort();
    results.into_iter().find(|text| !text.is_empty()).map_or(Ok(()), |text| Err(text.into()))
}

fn excess(process: u32, data: &Path) -> Option<String> {
    let mut files = Vec::new();
    list_files(data, &mut files);

    let disk: u64 = files.iter().map(|(size, _)| size).sum();
    if disk > DISK_MAX {
        let (size, name) = files.iter().max()?;
        let limit = format!("more than {} MB of disk space", DISK_MAX / MB);
        return Some(format!("used {limit}; its largest file, {name}, had {} MB", size / MB));
    }

    match memory::exceeds(process, MEMORY_MAX) {
        Ok(true) => Some(format!("used more than {} MB of memory", MEMORY_MAX / MB)),
        Ok(false) => None,
        // A limit that nobody measures must not pass.
        Err(error) => Some(format!("could not have its memory measured: {error}")),
    }
}

/// Adds the size and name of each file. The server may remove some of them meanwhile.
fn list_files(directory: &Path, files: &mut Vec<(u64, String)>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let Ok(metadata) = entry.metadata() else { continue };

        if metadata.is_dir() {
            list_files(&entry.path(), files);
        } else {
            files.push((metadata.blocks() * 512, entry.file_name().to_string_lossy().into_owned()));
        }
    }
}
