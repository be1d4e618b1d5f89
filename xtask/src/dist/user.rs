//! The first steps of a user who has only the archive.
//!
//! RULES       All servers listen on this machine only. `HOME` stays, because rustup and cargo have
//!             their files there.

use std::fs;
use std::io::{BufRead, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use splitbrain_process::Ports;
use tempfile::TempDir;

use super::packages::Packages;
use super::{Archive, PROGRAM, VERSION, wallet};
use crate::plan::seconds;
use crate::running::Running;
use crate::tree::Tree;

/// The maximum time until a server listens, and for an answer.
const PATIENCE: Duration = Duration::from_secs(60);
/// The number of servers that `serve` starts.
const SERVERS: u16 = 3;
/// The address of the viewer, before its port.
const HERE: &str = "http://127.0.0.1:";

/// Two writes, and a read that returns `READ`.
const HISTORY: &str = "\
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :write, :value 2}
{:process 0, :type :ok, :f :write, :value 2}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value READ}
";

/// A user with a temporary folder for the program, its cache and its runs.
pub(super) struct User<'a> {
    tree: &'a Tree,
    folder: PathBuf,
    program: PathBuf,
    archive: PathBuf,
    packages: Option<&'a Packages>,
    _temporary: TempDir,
}

/// Something that the user does, and its name.
type Step<'a> = (&'static str, fn(&User<'a>) -> Result<()>);

impl<'a> User<'a> {
    /// Unpacks the archive.
    pub(super) fn new(
        tree: &'a Tree,
        archive: &Archive,
        packages: Option<&'a Packages>,
    ) -> Result<Self> {
        let temporary = tempfile::tempdir().context("make a temporary directory")?;
        let folder = temporary.path().canonicalize()?;
        let is_inside = folder.starts_with(tree.root.canonicalize()?);
        ensure!(!is_inside, "TMPDIR must be outside of the repository");

        let file = archive.folder.join(&archive.files()[0]);
        let program = archive.unpack(&folder)?;
        Ok(Self { tree, folder, program, archive: file, packages, _temporary: temporary })
    }

    /// Takes all steps, also after a failure. Returns whether all have worked.
    pub(super) fn tries(&self, has_exercise: bool) -> Result<bool> {
        let mut steps: Vec<Step<'a>> = vec![
            ("version", |user| user.types("--version", 0, VERSION)),
            ("demo", |user| user.types("demo", 0, "LIN-")),
            ("check", Self::checks),
            ("serve", Self::serves),
            ("view", |user| user.views(&user.program)),
        ];
        if self.packages.is_some() {
            steps.push(("wheel", |user| user.installs(wallet::WHEEL, "venv/bin", |it| &it.wheel)));
            steps.push(("npm", |user| {
                user.installs(wallet::NPM, "node_modules/.bin", |it| &it.npm)
            }));
            steps.push(("action", |user| {
                wallet::finds_bug(user.tree, &user.folder, wallet::ACTION, &user.archive)
            }));
        }
        if has_exercise {
            steps.push(("exercise", Self::solves));
        }
        // A folder without programs. An empty `PATH` would mean the current folder.
        fs::create_dir(self.folder.join("bin"))?;
        println!("dist: trying the archive in {}", self.folder.display());
        let mut has_passed = true;
        for (name, step) in steps {
            let begun = Instant::now();
            let result = step(self);
            let verdict = if result.is_ok() { "ok" } else { "FAILED" };
            println!("{name:<12}{verdict:<8}{:>8} s", seconds(begun.elapsed()));
            has_passed &= result.inspect_err(|why| println!("{why:#}")).is_ok();
        }
        if !has_exercise {
            println!("exercise    not tried");
        }
        Ok(has_passed)
    }

    /// Installs a package, which puts the program in the project's `bin` directory.
    fn installs(&self, script: &str, bin: &str, file: fn(&Packages) -> &Path) -> Result<()> {
        let packages = self.packages.context("packages are only built on Linux")?;
        wallet::finds_bug(self.tree, &self.folder, script, file(packages))?;
        self.views(&self.folder.join("wallet").join(bin).join(PROGRAM))
    }

    fn checks(&self) -> Result<()> {
        for (read, status, text) in [("2", 0, "valid"), ("1", 1, "LIN-")] {
            fs::write(self.folder.join("history.edn"), HISTORY.replace("READ", read))?;
            self.types("check history.edn", status, text)?;
        }
        Ok(())
    }

    /// Writes to the first server, and reads from the last.
    fn serves(&self) -> Result<()> {
        let ports = Ports::reserve(usize::from(SERVERS))?;
        let port = ports.addresses[0].port();
        let line = format!("serve raft --nodes {SERVERS} --port {port}");
        let mut servers = Running::start(&mut self.without_rust(&line))?;
        servers.line_with("Ready", PATIENCE)?;
        let requests = [(port, "SET a 7", "+OK\r\n"), (port + SERVERS - 1, "GET a", "$1\r\n7\r\n")];
        for (port, request, expected) in requests {
            let mut server = BufReader::new(send(port, &format!("{request}\r\n"))?);
            let mut answer = String::new();
            while answer != expected {
                let length = server.read_line(&mut answer).context("a server does not answer")?;
                ensure!(length > 0 && expected.starts_with(&answer), "{request} gets {answer:?}");
            }
        }
        let status = servers.stop()?;
        ensure!(status.success(), "the servers should end with status 0, and end with {status}");
        Ok(())
    }

    /// Fetches the page that `view` announces, and a figure's WebAssembly.
    fn views(&self, program: &Path) -> Result<()> {
        let mut view = self.command_for(program, "view --port 0");
        let viewer = Running::start(view.env("PATH", self.folder.join("bin")))?;
        let line = viewer.line_with(HERE, PATIENCE)?;
        let address = line.split_whitespace().find_map(|word| word.strip_prefix(HERE));
        let (port, path) = address.and_then(|it| it.split_once('/')).context(line.clone())?;
        let port = port.parse()?;
        ensure!(get(port, path)?.contains("</title>"), "/{path} is not a page");
        ensure!(get(port, "guide/counters")?.contains("data-figure"), "the guide has no figures");
        get(port, "guide/assets/nodes.js").map(drop)
    }

    /// Makes a lab folder, and solves its first exercise. The program compiles the library for it.
    fn solves(&self) -> Result<()> {
        self.types("init lab", 0, "")?;
        let lab = self.folder.join("lab");
        let check = |status, text| ends(self.command("check echo").current_dir(&lab), status, text);
        check(1, "ECHO-WRONG")?;
        let solution = self.tree.text("course/echo/solution.rs")?;
        fs::write(lab.join("exercises/echo/echo.rs"), solution)?;
        check(0, "correct")?;
        let is_cached = self.folder.join("cache/splitbrain").is_dir();
        ensure!(is_cached, "the program has not built the library in its own cache");
        Ok(())
    }

    /// Runs a command that needs no Rust.
    fn types(&self, line: &str, status: i32, text: &str) -> Result<()> {
        ends(&mut self.without_rust(line), status, text)
    }

    /// Without a `PATH`, `view` opens no browser either.
    fn without_rust(&self, line: &str) -> Command {
        let mut command = self.command(line);
        command.env("PATH", self.folder.join("bin"));
        command
    }

    fn command(&self, line: &str) -> Command {
        self.command_for(&self.program, line)
    }

    fn command_for(&self, program: &Path, line: &str) -> Command {
        let words: Vec<&str> = line.split(' ').collect();
        let mut command = self.tree.program(&program.to_string_lossy(), &words);
        command.current_dir(&self.folder).stdin(Stdio::null()).env_remove("CARGO_TARGET_DIR");
        command.env("XDG_CACHE_HOME", self.folder.join("cache")).env("NO_COLOR", "1");
        command
    }
}

/// Runs a command, which must end with this status, and print this text.
fn ends(command: &mut Command, status: i32, text: &str) -> Result<()> {
    let output = command.output().context("start the program")?;
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let ended = output.status;
    ensure!(ended.code() == Some(status), "it ends with {ended}, not with {status}:\n{said}");
    ensure!(said.contains(text), "it does not say {text:?}:\n{said}");
    Ok(())
}

/// Fetches a path from the viewer, and returns the response's body.
fn get(port: u16, path: &str) -> Result<String> {
    let request = format!("GET /{path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n\r\n");
    let mut response = Vec::new();
    send(port, &request)?.read_to_end(&mut response).with_context(|| format!("fetch /{path}"))?;
    let response = String::from_utf8_lossy(&response);
    let status = response.lines().next().unwrap_or_default();
    ensure!(status.ends_with("200 OK"), "/{path} returned {status:?}");
    Ok(response.split_once("\r\n\r\n").unwrap_or_default().1.into())
}

/// Sends a request to a port of this machine.
fn send(port: u16, request: &str) -> Result<TcpStream> {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    server.set_read_timeout(Some(PATIENCE))?;
    server.write_all(request.as_bytes())?;
    Ok(server)
}
