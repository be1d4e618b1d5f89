//! Handles Ctrl-C, so that an interrupted test can report its results so far.

use std::io::{self, Write as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::flag;

/// A request to end the run early. All clones share one flag.
#[derive(Clone, Debug, Default)]
pub struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// Returns an interrupt that Ctrl-C, SIGTERM and SIGHUP set from now on. A second signal ends
    /// the program immediately, with the usual exit status for that signal. The nodes end in this
    /// case, too.
    ///
    /// # Errors
    /// When the operating system refuses the signal handlers.
    pub fn on_signals() -> io::Result<Self> {
        let interrupt = Self::default();
        for signal in [SIGINT, SIGTERM, SIGHUP] {
            // The order matters: the first signal must find the flag unset, and only then set it.
            flag::register_conditional_shutdown(signal, 128 + signal, Arc::clone(&interrupt.0))?;
            flag::register(signal, Arc::clone(&interrupt.0))?;
        }
        Ok(interrupt)
    }

    /// The flag of [`on_signals`](Self::on_signals), for a program that only computes. If it has
    /// not ended soon after the signal, it is in one long step, and ends with the status of an
    /// unknown verdict.
    ///
    /// # Errors
    /// When the operating system refuses the signal handlers, or a thread.
    #[expect(clippy::disallowed_methods, reason = "the thread only ends the program")]
    pub fn for_this_command() -> io::Result<&'static AtomicBool> {
        const GRACE: Duration = Duration::from_millis(1_500);
        let flag = Box::leak(Box::new(Self::on_signals()?)).flag();
        // A campaign gets the time to save its results, and to hand back its seeds.
        if std::env::args_os().nth(1).is_some_and(|command| command == "campaign") {
            return Ok(flag);
        }
        thread::Builder::new().spawn(|| {
            while !flag.load(Ordering::Relaxed) {
                thread::sleep(GRACE / 30);
            }
            thread::sleep(GRACE);
            _ = io::stderr().write_all(b"\ninterrupted during a long run; no verdict\n");
            std::process::exit(2);
        })?;
        Ok(flag)
    }

    /// Requests the end of the run.
    pub fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// The flag itself, for code that checks it elsewhere.
    pub fn flag(&self) -> &AtomicBool {
        &self.0
    }

    /// Whether the end of the run was requested.
    pub fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}
