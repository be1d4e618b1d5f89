//! Finds or builds the image for splitbrain's own container.
//!
//! The program inside must be the same as this one. On Linux, this executable is mounted into an
//! image that only has some tools. Elsewhere, the image needs a Linux build of the same sources, so
//! its tag has their fingerprint. A release includes it, and otherwise it is compiled once.

use std::env;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use splitbrain_core::Fingerprint;
use splitbrain_images::Engine;
use splitbrain_images::compose::Build;
use splitbrain_sources::Part;
use splitbrain_term::write_err;

use super::shares::bind_option;

/// Names an image to use instead, such as one with further programs for clients.
const VARIABLE: &str = "SPLITBRAIN_CONTAINER_IMAGE";
const DOCKERFILE: &str = "tools/image/Dockerfile";
const LABEL: &str = r#"{{index .Config.Labels "splitbrain.sources"}}"#;
const INSTALLED_PROGRAM: &str = "/usr/local/bin/splitbrain";
const MOUNTED_PROGRAM: &str = "/splitbrain";

pub(super) struct OwnImage {
    pub(super) id: String,
    /// The executable to mount, unless the image has its own.
    executable: Option<PathBuf>,
}

impl OwnImage {
    pub(super) fn get(engine: Engine) -> Result<Self> {
        let executable = cfg!(target_os = "linux").then(env::current_exe).transpose()?;
        let fingerprint = splitbrain_sources::fingerprint();
        let complete = format!("splitbrain:{}-{fingerprint}", env!("CARGO_PKG_VERSION"));

        if let Some(name) = env::var(VARIABLE).ok().filter(|name| !name.is_empty()) {
            let id = engine.pull(&name)?;
            if inspect(engine, &id, LABEL).as_ref() == Some(&fingerprint) {
                return Ok(Self { id, executable: None });
            }

            ensure!(executable.is_some(), "{name} must be built from {complete}");
            return Ok(Self { id, executable });
        }

        if let Some(id) = inspect(engine, &complete, "{{.Id}}") {
            return Ok(Self { id, executable: None });
        }

        let id = if executable.is_some() { tools(engine)? } else { compile(engine, &complete)? };
        Ok(Self { id, executable })
    }

    /// The program's path in the container.
    pub(super) const fn program(&self) -> &'static str {
        if self.executable.is_some() { MOUNTED_PROGRAM } else { INSTALLED_PROGRAM }
    }

    pub(super) fn mount_option(&self) -> Option<String> {
        Some(bind_option(self.executable.as_ref()?, MOUNTED_PROGRAM.as_ref()) + ",readonly")
    }
}

/// The image without the program.
fn tools(engine: Engine) -> Result<String> {
    let dockerfile = splitbrain_sources::text(DOCKERFILE).context("its Dockerfile is missing")?;
    let tag = format!("splitbrain:tools-{:016x}", Fingerprint::of(&dockerfile).0);
    if let Some(id) = inspect(engine, &tag, "{{.Id}}") {
        return Ok(id);
    }

    let context = tempfile::tempdir()?;
    fs::write(context.path().join("Dockerfile"), dockerfile)?;
    let build = Build {
        context: context.path().display().to_string(),
        target: Some("tools".into()),
        ..Build::default()
    };
    engine.build(&build, &tag, &Default::default())
}

fn compile(engine: Engine, tag: &str) -> Result<String> {
    write_err("Compiling splitbrain for Linux (first use only; this takes several minutes).\n")?;

    let context = tempfile::tempdir()?;
    splitbrain_sources::write(Part::Program, context.path())?;

    // Unlike a project's build, this one needs its `system.toml` files, which are embedded again.
    let [dockerfile, context] =
        [&context.path().join(DOCKERFILE), context.path()].map(|path| path.display().to_string());
    let sources = format!("--build-arg=SOURCES={}", splitbrain_sources::fingerprint());
    engine.run(&["build", "--tag", tag, "--file", &dockerfile, &sources, &context])?;

    inspect(engine, tag, "{{.Id}}").context("the build has left no image")
}

/// Returns `None` if the engine does not have the image. It is never pulled.
fn inspect(engine: Engine, name: &str, format: &str) -> Option<String> {
    engine.run(&["image", "inspect", "--format", format, "--", name]).ok()
}
