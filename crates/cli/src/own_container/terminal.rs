//! Connects the command in splitbrain's own container to the user's terminal and signals.

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

use super::requests::Server;

const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// A shell adds this to the number of the signal that has ended a command.
const SIGNALED: u8 = 128;

/// Completes the engine's `exec` command with `words`, runs it, and returns the exit status.
pub(super) fn run(
    mut exec: Command,
    words: &[OsString],
    reads_stdin: bool,
    server: &Server,
) -> Result<u8> {
    let received = Arc::new(AtomicUsize::new(0));
    for signal in [SIGINT, SIGTERM, SIGHUP] {
        signal_hook::flag::register_usize(signal, Arc::clone(&received), signal.try_into()?)?;
    }

    // Docker would advertise its other products after the command.
    exec.env("DOCKER_CLI_HINTS", "false");
    if let Some(columns) = splitbrain_term::terminal_columns() {
        exec.arg(format!("--env=COLUMNS={columns}"));
    }

    // A terminal in the container merges the two outputs, and never reports the end of a pipe.
    let has_terminal = io::stdout().is_terminal()
        && io::stderr().is_terminal()
        && (!reads_stdin || io::stdin().is_terminal());
    exec.args(has_terminal.then_some("--tty")).args(reads_stdin.then_some("--interactive"));

    // If the engine has the keyboard, it passes Ctrl-C on as a key.
    let has_keyboard = reads_stdin && has_terminal;
    if !has_keyboard {
        in_background(&mut exec).stdin(if reads_stdin { Stdio::piped() } else { Stdio::null() });
    }

    let mut client = exec.args(words).spawn()?;
    if let Some(mut pipe) = client.stdin.take() {
        thread::spawn(move || io::copy(&mut io::stdin(), &mut pipe));
    }
    wait(&mut client, &received, server)
}

/// Keeps Ctrl-C from ending the engine's client, which would leave the command without its output.
pub(super) fn in_background(command: &mut Command) -> &mut Command {
    command.process_group(0)
}

fn wait(client: &mut Child, received: &AtomicUsize, server: &Server) -> Result<u8> {
    loop {
        if let Some(status) = client.try_wait()? {
            let code = status.code().and_then(|code| u8::try_from(code).ok());
            let signaled = code.filter(|code| *code > SIGNALED);
            return server.status.get().copied().or(signaled).with_context(|| {
                format!("the command in splitbrain's container did not finish ({status})")
            });
        }

        let signal = u8::try_from(received.swap(0, Ordering::Relaxed))?;
        if signal != 0 && !server.pass_signal(signal.into()) {
            return Ok(SIGNALED + signal);
        }

        thread::sleep(POLL_INTERVAL);
    }
}
