//! Runs a command in splitbrain's own container, if this computer cannot simulate by itself.
//!
//! The same command runs inside, and sees the `shares` of the user's files at their usual paths, so
//! its results need no translation. The container's first process only relays `requests` to this
//! one, which has the engine, the network and the signals. The command is a second process, so that
//! it can have the `terminal` to itself. `image` says what the container starts from.

#![expect(clippy::disallowed_methods, reason = "a container needs threads and the environment")]

mod image;
mod job;
mod requests;
mod shares;
mod terminal;

use std::ffi::OsString;
use std::io::{BufRead, BufReader, Read, Seek};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::{env, thread};

use anyhow::{Result, anyhow, bail};
use nix::unistd::{getgid, getuid};
use splitbrain_images::host::{self, GREETING, Host, Request, SOCKET_VARIABLE};
use splitbrain_images::{Engine, Link};
use splitbrain_machine::{Machine, Unavailable};
use splitbrain_stack_model::config::{Outline, read_limited};
use splitbrain_term::text::shown;
use splitbrain_term::write_out;

use image::OwnImage;
pub(crate) use job::Job;
use requests::Server;
use shares::Shares;

const VARIABLE: &str = "SPLITBRAIN_CONTAINER";
/// Makes the program the container's first process. The socket's path follows.
const RELAY_FLAG: &str = "--container-relay";
/// Prints what `cargo xtask dist` needs to tag the image.
const FINGERPRINT_FLAG: &str = "--sources-fingerprint";
/// No share can cover this directory, and simulated machines have their own.
const SOCKET: &str = "/dev/shm/splitbrain.sock";
/// The volume that keeps unpacked images and setup results between commands.
const CACHE_MOUNT: &str = "--mount=type=volume,source=splitbrain,target=/cache";
/// A log would keep what the relay carries, which includes secrets.
const COMMON_OPTIONS: [&str; 7] = [
    "--rm",
    "--interactive",
    "--network=none",
    "--log-driver=none",
    "--cap-drop=ALL",
    "--security-opt=seccomp=unconfined",
    "--security-opt=apparmor=unconfined",
];
const DOCKER_OPTIONS: [&str; 2] = ["--security-opt=systempaths=unconfined", "--userns=host"];
const PODMAN_OPTIONS: [&str; 2] = ["--security-opt=unmask=ALL", "--pids-limit=-1"];
/// Root needs these to map itself into a user namespace, and to use other users' files.
const ROOT_OPTIONS: [&str; 2] = ["--cap-add=SETFCAP", "--cap-add=DAC_OVERRIDE"];
const ERROR_LINES_MAX: usize = 10;

pub(crate) struct OwnContainer {
    engine: Engine,
    /// The `system.toml`.
    file: PathBuf,
    outline: Outline,
    /// Why the command cannot run natively, unless the user has asked for the container.
    obstacle: Option<Unavailable>,
}

/// Dropping it stops and removes the container.
struct Running {
    name: String,
    /// The engine's `run` command.
    client: Child,
    link: Arc<Link>,
}

impl OwnContainer {
    /// Returns `None` if the command should run natively, even if only to report what is wrong.
    pub(crate) fn if_needed(file: &Path) -> Result<Option<Self>> {
        if let Some(host) = Host::find() {
            return ensure_simulation(&host).map(|()| None);
        }

        let is_forced = match env::var(VARIABLE).unwrap_or_default().to_lowercase().as_str() {
            "never" => return Ok(None),
            "always" => true,
            "" | "auto" => false,
            _ => bail!("{VARIABLE} must be always, never or auto"),
        };

        let Ok(text) = read_limited(file) else { return Ok(None) };
        let outline = Outline::of(&text);

        // The container has none of the host's interpreters and databases.
        let could_help = outline.uses_images && !is_forced;
        let obstacle = if could_help { Machine::try_one().err() } else { None };
        if !is_forced && obstacle.is_none() {
            return Ok(None);
        }

        match Engine::find()? {
            Some(engine) => Ok(Some(Self { engine, file: file.into(), outline, obstacle })),
            None if is_forced => {
                bail!("{VARIABLE}=always needs Docker or Podman, but neither is running")
            }
            None => Ok(None),
        }
    }

    /// Returns the command's exit status.
    pub(crate) fn run(&self, job: &Job) -> Result<u8> {
        let shares = Shares::of(&self.file, &self.outline, job)?;
        let image = OwnImage::get(self.engine).map_err(|why| self.not_started(&why))?;

        let server = Arc::new(Server::new(self.engine, shares, self.advice(), job.tests.clone()));
        let running = self.start(&image, &server).map_err(|why| self.not_started(&why))?;

        let mut exec = Command::new(self.engine.name());
        exec.arg("exec").arg("--workdir").arg(env::current_dir()?);
        exec.arg(format!("--env={SOCKET_VARIABLE}={SOCKET}"));
        exec.arg(format!("--env=XDG_CACHE_HOME=/cache/{}", getuid()));
        // The engine reads the values from its own environment, which keeps them off this line.
        exec.args(server.shares.variables.iter().map(|name| format!("--env={name}")));

        let program = [running.name.as_str(), image.program()].map(OsString::from);
        terminal::run(exec, &[&program[..], &job.arguments].concat(), job.reads_stdin, &server)
    }

    fn start(&self, image: &OwnImage, server: &Arc<Server>) -> Result<Running> {
        // Several computers may share an engine, so a process ID would not be unique.
        let unique = tempfile::Builder::new().prefix("splitbrain-").tempdir()?;
        let name = unique.path().file_name().unwrap_or_default().to_string_lossy().into_owned();
        unique.close()?;

        let mut errors = tempfile::tempfile()?;
        let mut command = Command::new(self.engine.name());
        command.args(["run", "--name", &name]).args(self.options()?).arg(CACHE_MOUNT);
        command.args(server.shares.mount_options()).args(image.mount_option());
        command.args(["--entrypoint", image.program(), &image.id, RELAY_FLAG, SOCKET]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors.try_clone()?);

        let mut client = terminal::in_background(&mut command).spawn()?;
        let link = Link::new(client.stdin.take().expect("it is piped"));
        let mut input = BufReader::new(client.stdout.take().expect("it is piped"));
        let running = Running { name, client, link: Arc::clone(&link) };

        let mut greeting = String::new();
        _ = input.read_line(&mut greeting);
        if greeting != GREETING {
            drop(running);
            let mut text = String::new();
            errors.rewind()?;
            errors.read_to_string(&mut text)?;

            let lines = greeting.lines().chain(text.lines()).filter(|line| !line.is_empty());
            let lines = Vec::from_iter(lines.take(ERROR_LINES_MAX));
            bail!("'{} run' failed:\n{}", self.engine.name(), lines.join("\n"));
        }

        let server = Arc::clone(server);
        thread::spawn(move || link.receive(input, |connection| server.serve(connection)));
        Ok(running)
    }

    /// The narrowest settings with which the simulator works, and files belong to the user.
    fn options(&self) -> Result<Vec<String>> {
        let (engine_options, format) = match self.engine.name() {
            "podman" => (PODMAN_OPTIONS, "{{if .Host.Security.Rootless}}rootless{{end}}"),
            _ => (DOCKER_OPTIONS, "{{.SecurityOptions}} {{.OperatingSystem}}"),
        };
        let mut options = [&COMMON_OPTIONS[..], &engine_options].concat();
        // SELinux would deny access to the user's files.
        options.push("--security-opt=label=disable");

        // These engines show the user's files as root's.
        let info = self.engine.run(&["info", "--format", format])?;
        let is_mapped = info.contains("rootless")
            || cfg!(target_os = "linux") && info.contains("Docker Desktop");
        let (uid, gid) = if is_mapped { (0, 0) } else { (getuid().as_raw(), getgid().as_raw()) };
        if uid == 0 {
            options.extend(ROOT_OPTIONS);
        }

        let user = format!("--user={uid}:{gid}");
        Ok(options.into_iter().map(String::from).chain([user]).collect())
    }

    fn not_started(&self, why: &anyhow::Error) -> anyhow::Error {
        let why = format!("{why:#}");
        let lines = String::from_iter(why.lines().map(|line| format!("\n  {}", shown(line, 400))));

        match self.advice() {
            Some(advice) => {
                anyhow!("{advice}\n  splitbrain's container did not start either:{lines}")
            }
            None => anyhow!("failed to start splitbrain's container:{lines}"),
        }
    }

    /// On other systems than Linux, the only advice is to use a container.
    fn advice(&self) -> Option<String> {
        self.obstacle.as_ref().filter(|_| cfg!(target_os = "linux")).map(ToString::to_string)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.link.close();
        _ = self.client.wait();
    }
}

/// A container shares the host's kernel, and so some of its restrictions.
fn ensure_simulation(host: &Host) -> Result<()> {
    let Err(obstacle) = Machine::try_one() else { return Ok(()) };

    match host.ask::<Option<String>>(&Request::Advice)? {
        Some(advice) => bail!("{advice}\n  splitbrain's container cannot simulate either"),
        None => bail!("in splitbrain's container, {obstacle}"),
    }
}

/// Handles the flags that only splitbrain and its release scripts pass.
pub(crate) fn serve_if_asked() -> Option<Result<u8>> {
    let mut arguments = env::args_os().skip(1);
    let result = match arguments.next()?.to_str()? {
        RELAY_FLAG => host::relay(arguments.next()?.as_ref()),
        FINGERPRINT_FLAG => write_out(&splitbrain_sources::fingerprint()).map_err(Into::into),
        _ => return None,
    };
    Some(result.map(|()| 0))
}

/// In the container, starts to receive the host's signals. Returns the fingerprint for saved runs,
/// which is the host's: a program that was compiled from its embedded sources has another one.
pub(crate) fn join_host() -> String {
    let Some(host) = Host::find() else { return splitbrain_sources::fingerprint() };
    let fingerprint = host.ask(&Request::Fingerprint);

    thread::spawn(move || {
        while let Ok(signal) = host.ask(&Request::Signal) {
            _ = signal_hook::low_level::raise(signal);
        }
    });
    fingerprint.unwrap_or_else(|_| splitbrain_sources::fingerprint())
}

pub(crate) fn report_exit(status: u8) {
    _ = Host::find().map(|host| host.ask::<()>(&Request::Exit { status }));
}
