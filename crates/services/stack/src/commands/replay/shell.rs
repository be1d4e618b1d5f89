//! Connects the user's terminal to commands on a paused system.
//!
//! A simulated machine has no terminal, so programs print no prompts and we print them instead.
//! Input is only read when a program asks for it, and no simulated time passes meanwhile.

use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, poll};
use splitbrain_stack_model::time::{SECOND, duration};
use splitbrain_stack_run::output::write_err;
use splitbrain_stack_run::run::{CommandEvent, Halt, PausedSystem};
use splitbrain_term::text::{listed, shown, wrapped};

use crate::commands::verdicts::terminal_width;
use crate::report::COLUMNS;

/// How long a command may run without asking for input, in simulated time.
const TIME_LIMIT: u64 = 10 * SECOND;
/// The exit statuses that `timeout` and shells use.
const TIMED_OUT: u8 = 124;
const INTERRUPTED: u8 = 130;
/// Longer lines are passed on in pieces.
const LINE_MAX: usize = 1 << 16;

/// Runs this command, or else those from stdin. Returns the exit status of the last one.
pub(super) fn open(
    paused: &mut PausedSystem<'_, '_>,
    command: &[String],
    stop: &AtomicBool,
) -> Result<u8, Halt> {
    paused.description().iter().for_each(|it| say(it));
    let mut shell = Shell { paused, stop, is_terminal: io::stdin().is_terminal() };
    match command {
        [] => shell.read_commands(),
        [line] => shell.run(line),
        words => shell.run(&shlex::try_join(words.iter().map(|it| &**it)).map_err(Halt::because)?),
    }
}

fn say(text: &str) {
    _ = write_err(&(wrapped(text, terminal_width().unwrap_or(COLUMNS), 4).join("\n") + "\n"));
}

struct Shell<'s, 'w, 'a> {
    paused: &'s mut PausedSystem<'w, 'a>,
    stop: &'s AtomicBool,
    is_terminal: bool,
}

impl Shell<'_, '_, '_> {
    fn read_commands(&mut self) -> Result<u8, Halt> {
        if self.is_terminal {
            let mut commands = self.paused.clients();
            commands.push(if commands.is_empty() { "any command" } else { "other commands" });
            say(&format!("You can run {}. Press Ctrl-D to leave.", listed(&commands)));
        }
        let (prompt, mut status) = (format!("step {}$ ", self.paused.step), 0);
        while let Some(line) = self.read_line(&prompt)? {
            match String::from_utf8_lossy(&line).trim() {
                "" => {}
                "exit" | "quit" => break,
                _ if line.len() == LINE_MAX => {
                    return Err(Halt::because("a command is limited to 64 KiB"));
                }
                line => status = self.run(line)?,
            }
            // In a terminal, Ctrl-C only ends the command.
            self.stop.fetch_and(!self.is_terminal, Relaxed);
        }
        Ok(if self.stop.load(Relaxed) { INTERRUPTED } else { status })
    }

    fn run(&mut self, line: &str) -> Result<u8, Halt> {
        let prompt = format!("{}> ", shown(line.split_whitespace().next().unwrap_or(""), 20));
        let (mut deadline, mut has_own_prompt) = (self.paused.now() + TIME_LIMIT, false);
        self.paused.start(line, self.is_terminal && io::stdout().is_terminal());
        while !self.stop.load(Relaxed) {
            match self.paused.next_event()? {
                Some(CommandEvent::Output { bytes, is_error }) => {
                    has_own_prompt = !bytes.ends_with(b"\n");
                    let to: &mut dyn Write =
                        if is_error { &mut io::stderr() } else { &mut io::stdout() };
                    match to.write_all(&bytes).and_then(|()| to.flush()) {
                        Err(why) if why.kind() == io::ErrorKind::BrokenPipe => return Ok(0),
                        result => result.map_err(Halt::because)?,
                    }
                }
                Some(CommandEvent::AwaitsInput) => {
                    let input = self.read_line(if has_own_prompt { "" } else { &prompt })?;
                    if self.stop.load(Relaxed) {
                        return Ok(INTERRUPTED);
                    }
                    self.paused.send_input(input);
                    (deadline, has_own_prompt) = (self.paused.now() + TIME_LIMIT, false);
                }
                Some(CommandEvent::Exited(status)) => return Ok(status),
                None if self.paused.now() >= deadline => {
                    say(&format!(
                        "The command was stopped after {} of simulated time. It may have been waiting for a paused service, or for a lock that an open transaction holds.",
                        duration(TIME_LIMIT)
                    ));
                    return Ok(TIMED_OUT);
                }
                None => {}
            }
        }
        _ = write_err("\n");
        Ok(INTERRUPTED)
    }

    /// Returns `None` at the end of the input, or after Ctrl-C.
    fn read_line(&self, prompt: &str) -> Result<Option<Vec<u8>>, Halt> {
        let show = |text| _ = self.is_terminal.then(|| write_err(text));
        let (stdin, mut line, mut byte) = (io::stdin(), Vec::new(), [0]);
        show(prompt);
        while !line.ends_with(b"\n") && line.len() < LINE_MAX && !self.stop.load(Relaxed) {
            // A blocking read would be restarted after Ctrl-C.
            let ready = poll(&mut [PollFd::new(stdin.as_fd(), PollFlags::POLLIN)], 100_u8);
            if matches!(ready, Ok(0) | Err(Errno::EINTR)) {
                continue;
            }
            match nix::unistd::read(&stdin, &mut byte) {
                Ok(0) => break,
                Ok(_) => line.extend(byte),
                Err(why) => return Err(Halt::because(format!("failed to read stdin: {why}"))),
            }
        }
        if line.is_empty() || self.stop.load(Relaxed) {
            show("\n");
            return Ok(None);
        }
        Ok(Some(line))
    }
}
