//! Builds splitbrain's container image, and saves it as an archive for `docker load`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};

use super::{BUILD, DIST, PROGRAM, VERSION, output};
use crate::tree::Tree;

const DOCKERFILE: &str = "tools/image/Dockerfile";

/// Returns the archive, or `None` if neither Docker nor Podman is running.
pub(super) fn build(tree: &Tree, program: &Path, base: Option<&str>) -> Result<Option<PathBuf>> {
    let is_running = |engine: &&str| output(Command::new(engine).arg("info")).is_ok();
    let Some(engine) = ["docker", "podman"].into_iter().find(is_running) else { return Ok(None) };
    // splitbrain looks for the tag of its own sources. Without the registry's name, Podman would
    // add `localhost/`, which Docker keeps when it loads the archive.
    let sources = output(Command::new(program).arg("--sources-fingerprint"))?;
    let latest = format!("docker.io/library/{PROGRAM}");
    let tag = format!("{latest}:{VERSION}-{}", sources.trim());
    let mut command = tree.program(engine, &["build", "--tag", &tag, "--tag", &latest]);
    command.args(["--file", DOCKERFILE]).arg(format!("--build-arg=SOURCES={}", sources.trim()));
    command.args(base.map(|image| format!("--build-arg=BASE={image}")));
    if cfg!(target_os = "linux") {
        let context = tree.root.join(BUILD).join("image");
        fs::create_dir_all(&context)?;
        fs::copy(program, context.join(PROGRAM))?;
        command.arg("--build-arg=PROGRAM=prebuilt").arg(context);
    } else {
        // This computer's program does not run on Linux, so the build compiles another one.
        command.arg(&tree.root);
    }
    ensure!(command.status()?.success(), "{engine} failed to build the image");

    let name = format!("{PROGRAM}-{VERSION}-image-{}.tar", std::env::consts::ARCH);
    let archive = tree.root.join(DIST).join(name);
    // Podman does not overwrite an archive.
    _ = fs::remove_file(&archive);
    output(tree.program(engine, &["save", &tag, &latest, "--output"]).arg(&archive))?;
    Ok(Some(archive))
}
