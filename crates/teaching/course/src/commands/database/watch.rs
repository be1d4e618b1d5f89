//! `splitbrain watch` in a database's repository: tests a milestone after each save.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use splitbrain_term::{Interrupt, write_out};

use super::check::Checker;
use super::sources::Sources;
use super::{Database, Milestone, Progress, failure};
use crate::commands::keys::{CLEAR, Key, Keyboard};
use crate::commands::say;
use crate::project::Files;

/// How often the files are read.
const PACE: Duration = Duration::from_millis(200);

struct Watch<'a> {
    database: &'a Database,
    interrupted: &'a AtomicBool,
    keyboard: Option<Keyboard>,
    keys: Receiver<Key>,
    /// The code when the last test started.
    seen: Files,
}

/// What ends a test, or the wait after it.
#[derive(PartialEq, Eq)]
enum Event {
    Saved,
    NextMilestone,
    Quit,
}

impl Database {
    /// Tests this milestone or the current one whenever the code changes.
    pub fn watch(&self, name: Option<&str>) -> Result<u8> {
        let mut milestone = name.map(Milestone::named).transpose()?;
        if milestone.is_none() {
            milestone = Progress::load(self)?.next();
        }

        let (interrupt, (sender, keys)) = (Interrupt::on_signals()?, channel());
        let keyboard = Keyboard::open(move |key| sender.send(key).is_ok());
        let interrupted = interrupt.flag();
        let mut watch = Watch { database: self, interrupted, keyboard, keys, seen: Files::new() };

        loop {
            match watch.test_and_wait(milestone)? {
                Event::Saved => {}
                Event::NextMilestone => milestone = Progress::load(self)?.next(),
                Event::Quit => return Ok(0),
            }
        }
    }
}

impl Watch<'_> {
    /// After the last milestone, it tests those that haven't passed with the current code.
    fn test_and_wait(&mut self, milestone: Option<&'static Milestone>) -> Result<Event> {
        self.seen = Sources::on_disk(self.database)?.handwritten();
        write_out(if self.keyboard.is_some() { CLEAR } else { "\n" })?;

        let chosen = match milestone {
            Some(milestone) => vec![milestone],
            None => self.database.current_milestones()?,
        };

        // A save stops the test, so the screen is always about the files on disk.
        let (database, stop) = (self.database, AtomicBool::new(false));
        let (event, result) = thread::scope(|scope| {
            let test = scope.spawn(|| Checker::new(database, &stop, false).run(&chosen));
            let event = self.wait(&|| test.is_finished(), false);

            stop.store(true, Relaxed);
            (event, test.join().expect("a panic has been reported"))
        });
        if let Some(event) = event? {
            return Ok(event);
        }

        let has_passed = matches!(result, Ok(0));
        if let Err(error) = result {
            say(&format!("error: {error:#}\n"))?;
        }
        self.prompt(has_passed)?;

        Ok(self.wait(&|| false, has_passed)?.unwrap_or(Event::Quit))
    }

    /// Returns `None` once `is_done` holds.
    fn wait(&self, is_done: &dyn Fn() -> bool, has_passed: bool) -> Result<Option<Event>> {
        while !is_done() {
            let key = self.next_key();

            match key {
                Some(Key::Quit | Key::Char('q')) => return Ok(Some(Event::Quit)),
                _ if self.interrupted.load(Relaxed) => return Ok(Some(Event::Quit)),
                Some(_) => self.keyboard.iter().for_each(Keyboard::go_on),
                None => {}
            }

            match key.and_then(Key::letter) {
                Some('n') if has_passed => return Ok(Some(Event::NextMilestone)),
                Some('h') if !has_passed => {
                    say(&format!("\n{}", failure::next_hint(self.database)?))?;
                }
                _ => {}
            }

            if Sources::on_disk(self.database)?.handwritten() != self.seen {
                return Ok(Some(Event::Saved));
            }
        }

        Ok(None)
    }

    #[expect(clippy::disallowed_methods, reason = "it waits for a person")]
    fn next_key(&self) -> Option<Key> {
        if self.keyboard.is_none() {
            thread::sleep(PACE);
        }
        self.keys.recv_timeout(PACE).ok()
    }

    fn prompt(&self, has_passed: bool) -> Result<()> {
        let keys = match (&self.keyboard, has_passed) {
            (None, _) => "",
            (Some(_), true) => "  n:next milestone  q:quit",
            (Some(_), false) => "  h:hint  q:quit",
        };
        Ok(write_out(&format!("Save to test again.{keys}\n"))?)
    }
}
