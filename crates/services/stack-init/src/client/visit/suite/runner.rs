//! Runs the user's test command natively, and tells it where the recorder listens.

use std::ffi::OsString;
use std::process::{Child, Command};
use std::thread::{self, JoinHandle};

use anyhow::{Context, Result, anyhow};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use splitbrain_images::host::{Host, Request};

/// Playwright, Cypress and pytest-base-url read their own variables, and many suites another.
const URL_VARIABLES: [&str; 6] = [
    "BASE_URL",
    "SPLITBRAIN_URL",
    "PLAYWRIGHT_BASE_URL",
    "PLAYWRIGHT_TEST_BASE_URL",
    "CYPRESS_BASE_URL",
    "PYTEST_BASE_URL",
];

/// Each machine with its local URL, starting with the main one.
pub type Urls = Vec<(String, String)>;

pub enum Tests {
    Here(Child),
    /// splitbrain's own container has none of the user's tools, so the host runs them.
    OnHost(Option<JoinHandle<Result<Option<i32>>>>),
}

impl Tests {
    /// Fails if the program doesn't exist, which is better known before a long setup.
    pub fn find(command: &[OsString]) -> Result<()> {
        let program = command.first().context("the command is empty")?;
        if Host::find().is_some() || which::which(program).is_ok() {
            return Ok(());
        }

        let name = program.to_string_lossy();
        let hint = match name.contains([' ', '=']) {
            true => "; to set variables or use a shell, start the command with 'env' or 'sh -c'",
            false => "",
        };
        Err(anyhow!("cannot find the program {name:?}{hint}"))
    }

    pub fn start(command: &[OsString], urls: &Urls) -> Result<Self> {
        if let Some(host) = Host::find() {
            let request = Request::RunTests { urls: urls.clone() };
            return Ok(Self::OnHost(Some(thread::spawn(move || host.ask(&request)))));
        }

        let (program, arguments) = command.split_first().context("the command is empty")?;
        let (_, main_url) = urls.first().context("no service listens")?;
        let mut tests = Command::new(program);
        tests.args(arguments.iter().map(|argument| with_urls(argument, urls)));
        tests.envs(URL_VARIABLES.map(|name| (name, main_url)));

        // After a failure, Playwright would serve its report until someone presses Ctrl-C.
        tests.env("PLAYWRIGHT_HTML_OPEN", "never");

        let failed = || format!("failed to run {}", program.to_string_lossy());
        Ok(Self::Here(tests.spawn().with_context(failed)?))
    }

    pub(super) fn has_exited(&mut self) -> bool {
        match self {
            Self::Here(child) => !matches!(child.try_wait(), Ok(None)),
            Self::OnHost(thread) => thread.as_ref().is_none_or(JoinHandle::is_finished),
        }
    }

    /// Returns the exit status, unless a signal has ended the command.
    pub fn wait(&mut self) -> Result<Option<i32>> {
        match self {
            Self::Here(child) => Ok(child.wait()?.code()),
            Self::OnHost(thread) => {
                let result = thread.take().and_then(|thread| thread.join().ok());
                result.context("the tests' exit status was lost")?
            }
        }
    }
}

impl Drop for Tests {
    /// Lets the runner stop its browsers and servers.
    fn drop(&mut self) {
        if !self.has_exited()
            && let Self::Here(child) = self
        {
            _ = kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGTERM);
            _ = child.wait();
        }
    }
}

/// Replaces placeholders such as `{app}`.
fn with_urls(argument: &OsString, urls: &Urls) -> OsString {
    let Some(text) = argument.to_str() else { return argument.clone() };
    let fill =
        |text: String, (name, url): &(String, String)| text.replace(&format!("{{{name}}}"), url);
    urls.iter().fold(text.to_owned(), fill).into()
}
