//! `splitbrain watch`: shows a verdict after each save.
//!
//! IDEA        One loop waits for keys, for a saved file and for the running job. If the learner
//!             saves while a job is running, the job is stopped and a new one starts. So the screen
//!             is always about the files on disk.
//! RULES       The files are read ten times a second, and compared. This also works with
//!             editors that save by renaming, with network drives and with containers. Without a
//!             terminal there are no keys, and each verdict is printed when it is ready. The last
//!             line shows what the learner can do next.
//! READ NEXT   keys.rs → watch/view.rs → watch/stepper.rs

mod background;
mod lines;
mod list;
mod next_stop;
mod prebuild;
mod stepper;
mod task;
mod view;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use splitbrain_report::Style;
use splitbrain_run_files::open::Kept;
use splitbrain_runner::columns::COLUMNS;
use splitbrain_search::grade::{Medal, Standing};
use splitbrain_sim::Choice;
use splitbrain_term::CLEAR_LINE;
use splitbrain_term::text::width;
use splitbrain_term::{Interrupt, write_out};

use super::grading::build::dependencies;
use super::grading::exam::{Exam, Examined};
use super::grading::outcome::{Outcome, Step};
use super::grading::rerun::Rerun;
use super::grading::scratch;
use super::keys::{CLEAR, Key, Keyboard, Size};
use super::lab::snapshot::{Snapshot, Version};
use super::lab::{Lab, Record, paths, solutions};
use super::progress::overview;
use super::progress::route::{self, Route};
use super::reset::{blank_page, reset_exercise};
use super::serve::store::milestone;
use super::store::upgrade;
use super::wrap::fold;
use super::{give_hints, note, page_columns, style, terminal_pages, text_and_status};
use crate::folder::Folder;
use crate::learning_path::Stop;
use crate::project::{Files, lessons};
use background::{Background, Status};
use list::List;
use stepper::Steps;
use view::{Next, Text, View};

/// An event for the loop.
enum Event {
    Key(Key),
    Step(u64, &'static str, Step),
    /// A solved exercise was graded again.
    Checked(u64, Box<Examined>),
    Done(u64, Result<Box<Examined>>),
    /// A background build has made progress, or has ended.
    Background(Option<Status>),
}

/// How often the files are read.
const PACE: Duration = Duration::from_millis(100);

/// Opens the page of a run, and returns its address.
pub type OpenPage = Box<dyn Fn(&Path) -> String>;

/// Watches the current exercise until the learner quits. `serve_pages` serves the pages about all
/// runs in the folder of one run.
pub fn watch(name: Option<&str>, serve_pages: fn(&Path) -> Result<OpenPage>) -> Result<u8> {
    let mut lab = Lab::here()?;
    lab.remember_as_own();
    upgrade::run(&mut lab)?;

    let folder = lab.named(name)?;
    lab.state.current = folder.name.into();
    let not_kept = lab.save().err().map(|why| terminal_pages::not_kept(&why));
    std::env::set_current_dir(&lab.root).context("failed to change to the lab directory")?;
    let (sender, receiver) = channel();
    let keys = sender.clone();
    let keyboard = Keyboard::open(move |key| keys.send(Event::Key(key)).is_ok());
    // In a checkout, Cargo may replace the executable later, after which its path is unknown.
    let executable = std::env::current_exe();
    let background = (keyboard.is_some() && Background::is_enabled()).then(|| {
        let sender = sender.clone();
        Background::new(move |status| _ = sender.send(Event::Background(status)))
    });
    let mut watch = Watch {
        folder,
        route: Route::for_argument(name),
        background,
        prebuilding: None,
        has_planned_builds: false,
        leaving_for: None,
        seen: lab.snapshot(folder),
        lab,
        style: style(),
        sender,
        size: keyboard.as_ref().map(Keyboard::size),
        keyboard,
        job: 0,
        doing: None,
        stop: Arc::new(AtomicBool::new(true)),
        judged: None,
        outcome: None,
        not_kept,
        hint: 0,
        below: String::new(),
        view: None,
        unconfirmed: None,
        serve_pages,
        open_page: None,
    };
    let interrupt = Interrupt::on_signals()?;
    watch.start(Asked::Usual)?;
    let ended = watch.follow(&receiver, interrupt.flag());
    // The job may be waiting for a background build, so that has to stop first.
    watch.background = None;
    watch.end(&receiver);
    scratch::clear();
    match watch.leaving_for {
        Some(Stop::Milestone(_)) => next_stop::start_milestone(&watch.lab, &executable?),
        Some(Stop::Shift(_)) => next_stop::start_shift(&executable?),
        Some(Stop::Analysis) => next_stop::start_analysis(),
        Some(Stop::Lesson(_)) | None => ended,
    }
}

const NO_HINT: &str = "there is no hint for this error; fix it and save to run the tests\n";

/// The question before a reset.
const RESET: &str = "Start over? Your version will be backed up.  y:yes  b:blank-page  n:no ";

/// The maximum time that a job may take to end its processes.
const ENDING_MAX: Duration = Duration::from_secs(2);

/// The question that a job must answer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Asked {
    /// Whether the program is correct and efficient.
    Usual,
    /// Whether it is proven, too.
    Proof,
    /// Whether all solved exercises still pass, and then the usual question.
    All,
}

struct Watch {
    lab: Lab,
    folder: &'static Folder,
    route: Route,
    /// Only a terminal session builds in the background.
    background: Option<Background>,
    prebuilding: Option<Status>,
    /// Whether the builds that follow the current exercise have been queued.
    has_planned_builds: bool,
    /// The milestone, shift or analysis that starts when the loop ends.
    leaving_for: Option<Stop>,
    style: Style,
    sender: Sender<Event>,
    keyboard: Option<Keyboard>,
    /// The size of the terminal when the screen was last drawn.
    size: Option<Size>,
    /// The number of the running job. Messages from older jobs are ignored.
    job: u64,
    /// The exercise and the current step of the job; `None` if no job is running.
    doing: Option<(&'static str, Step)>,
    stop: Arc<AtomicBool>,
    /// The program when the last job was started.
    seen: Snapshot,
    /// The version that the outcome is about.
    judged: Option<Version>,
    outcome: Option<Outcome>,
    /// The line that says what cannot be kept, if the folder cannot be written to.
    not_kept: Option<String>,
    /// The number of the hint that was shown last; 0 if there is none.
    hint: usize,
    /// The text below the verdict, which the learner has requested with a key.
    below: String,
    /// The view that fills the screen in place of the verdict.
    view: Option<View>,
    serve_pages: fn(&Path) -> Result<OpenPage>,
    /// Set once the learner has asked for the page of a run.
    open_page: Option<OpenPage>,
    /// The key whose action waits for a `y`.
    unconfirmed: Option<Key>,
}

impl Watch {
    fn follow(&mut self, receiver: &Receiver<Event>, interrupted: &AtomicBool) -> Result<u8> {
        loop {
            match receiver.recv_timeout(PACE) {
                Ok(Event::Key(key)) => {
                    let goes_on = self.on_key(key)?;
                    if !goes_on {
                        return Ok(0);
                    }
                    if let Some(keyboard) = &self.keyboard {
                        keyboard.go_on();
                    }
                }
                Ok(Event::Step(job, name, step)) if job == self.job => {
                    self.on_step(name, step)?;
                }
                Ok(Event::Checked(job, examined)) if job == self.job => {
                    self.on_checked(&examined);
                }
                Ok(Event::Done(job, examined)) if job == self.job => {
                    self.on_done(*examined?)?;
                }
                Ok(Event::Background(status)) => self.on_background(status)?,
                Ok(Event::Step(..) | Event::Checked(..) | Event::Done(..))
                | Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(0),
            }
            if interrupted.load(Ordering::Relaxed) {
                return Ok(0);
            }
            if self.is_saved() {
                self.start(Asked::Usual)?;
            }
            self.show_awaited_build()?;
            let size = self.keyboard.as_ref().map(Keyboard::size);
            if size != self.size {
                self.size = size;
                self.draw()?;
            }
        }
    }

    /// Ends the running job, and waits until its processes are gone. A compiler that is still
    /// running would block the folder.
    fn end(&self, receiver: &Receiver<Event>) {
        self.stop.store(true, Ordering::Relaxed);
        if self.keyboard.is_some() {
            let _ = write_out("\n"); // so that the shell's prompt gets a line of its own
        }
        if self.doing.is_none() {
            return;
        }
        while let Ok(event) = receiver.recv_timeout(ENDING_MAX) {
            if matches!(event, Event::Done(job, ..) if job == self.job) {
                return;
            }
        }
    }

    /// Whether the program has changed since the last job was started. While an editor saves the
    /// main file, it may be missing.
    fn is_saved(&self) -> bool {
        let root = &self.lab.root;
        !self.seen.is_current() && root.join(paths::main(root, self.folder)).exists()
    }

    /// Whether the verdict is about an earlier version of the program.
    fn is_old(&self) -> bool {
        self.outcome.is_some() && self.judged != Some(self.seen.version())
    }

    /// Ends the running job, if there is one, and starts another.
    fn start(&mut self, asked: Asked) -> Result<()> {
        self.stop.store(true, Ordering::Relaxed);
        self.stop = Arc::new(AtomicBool::new(false));
        self.job += 1;
        self.below.clear();
        (self.view, self.unconfirmed) = (None, None);
        self.seen = self.lab.snapshot(self.folder);
        let (number, stop, sender) = (self.job, self.stop.clone(), self.sender.clone());
        let (folder, style, lab) = (self.folder, self.style, self.lab.clone());
        #[expect(clippy::disallowed_methods, reason = "the loop must get keys while a job runs")]
        std::thread::spawn(move || {
            let tell = |name: &'static str, step| _ = sender.send(Event::Step(number, name, step));
            let mut exam = Exam::new(style, &stop, &tell);
            let mut all = || -> Result<Box<Examined>> {
                let done = lessons().filter(|it| lab.has(it, Medal::Correct));
                for folder in done.filter(|_| asked == Asked::All) {
                    let examined = exam.grade(&lab, folder, Medal::Proven)?;
                    let _ = sender.send(Event::Checked(number, examined.into()));
                }
                let last = if asked == Asked::Proof { Medal::Proven } else { Medal::Efficient };
                exam.grade(&lab, folder, last).map(Box::new)
            };
            let _ = sender.send(Event::Done(number, all()));
        });
        self.on_step(folder.name, Step::Building)
    }

    /// Shows the current step in the last line.
    fn on_step(&mut self, name: &'static str, step: Step) -> Result<()> {
        let was_preparing = self.is_preparing();
        self.doing = Some((name, step));
        let Some(size) = self.size.filter(|_| self.view.is_none()) else { return Ok(()) };
        let text = self.doing_text(name, step);
        // This text, or the keys that it replaces, may take several lines.
        let is_long = size.columns < COLUMNS || text.chars().count() >= size.columns;
        if is_long || self.is_preparing() && !was_preparing {
            return self.draw();
        }
        Ok(write_out(&format!("{CLEAR_LINE}{text}"))?)
    }

    /// Queues the builds for what comes next. They wait for a verdict, so as not to delay it.
    fn plan_builds(&mut self) {
        let Some(background) = &mut self.background else { return };
        if !std::mem::replace(&mut self.has_planned_builds, true) {
            let upcoming = self.route.upcoming(&self.lab, self.folder);
            background.extend(prebuild::plan(&self.lab, self.folder, &upcoming));
        }
    }

    /// Redraws only when a build starts or ends, because that clears the learner's selection.
    fn on_background(&mut self, status: Option<Status>) -> Result<()> {
        let subject = |status: Option<Status>| status.map(|status| status.subject);
        let has_changed = subject(status) != subject(self.prebuilding);
        self.prebuilding = status;
        if has_changed && self.view.is_none() { self.draw() } else { Ok(()) }
    }

    /// Shows the background build's progress as the job's own, if the job is waiting for it.
    fn show_awaited_build(&mut self) -> Result<()> {
        let Some((name, shown @ (Step::Building | Step::Preparing(..)))) = self.doing else {
            return Ok(());
        };
        let awaited = self.prebuilding.filter(|build| build.subject == dependencies(self.folder));
        match awaited.map(|build| build.step()) {
            Some(step) if step != shown => self.on_step(name, step),
            _ => Ok(()),
        }
    }

    /// Whether the library is compiling, which leaves time to read the task.
    fn is_preparing(&self) -> bool {
        matches!(self.doing, Some((_, Step::Preparing(..))))
    }

    /// The current step, and whether the verdict above is about an earlier version of the file.
    fn doing_text(&self, name: &str, step: Step) -> String {
        terminal_pages::step(name, step)
            + if self.is_old() { "  (above: previous version)" } else { "" }
    }

    /// Records the result of an exercise that was graded again. Lost medals are removed.
    fn on_checked(&mut self, examined: &Examined) {
        let Some(graded) = examined.outcome.grades() else { return };
        self.keep(|lab| examined.record(lab, Record::Verify));
        let passes = super::lab::find(&graded.exercise).is_ok_and(|it| self.lab.is_done(it));
        let sign = if passes { "passes" } else { "FAILS " };
        self.below += &format!("  {sign} {}\n", graded.exercise);
    }

    fn on_done(&mut self, examined: Examined) -> Result<()> {
        self.doing = None;
        match &examined.outcome {
            Outcome::Stopped => return Ok(()),
            Outcome::Graded(_) => self.keep(|lab| examined.record(lab, Record::Experiment)),
            Outcome::Refused(_) | Outcome::Failed(_) => {}
        }
        self.judged = Some(examined.snapshot.version());
        self.outcome = Some(examined.outcome);
        self.draw()?;
        self.plan_builds();
        Ok(())
    }

    /// Changes the learner's progress. If it cannot be saved, a line on the screen says so.
    fn keep(&mut self, change: impl FnOnce(&mut Lab) -> Result<()>) {
        // Another command, such as `adopt`, may have changed it in the meantime.
        if let (None, Ok(mut saved)) = (&self.not_kept, Lab::open(&self.lab.root)) {
            saved.state.current = self.folder.name.into();
            self.lab = saved;
        }
        self.not_kept = change(&mut self.lab).err().map(|why| terminal_pages::not_kept(&why));
    }

    /// Draws the whole screen.
    fn draw(&self) -> Result<()> {
        let Some(size) = self.size else { return Ok(write_out(&self.verdict(None, ""))?) };
        let text = match (&self.view, self.unconfirmed) {
            (Some(view), _) => view.draw(&self.lab, size, self.style),
            (None, Some(_)) => self.verdict(Some(size), &self.reset_question()),
            (None, None) => {
                let doing = self.doing.map(|(name, step)| self.doing_text(name, step));
                self.verdict(Some(size), &doing.unwrap_or_else(|| self.prompt(size)))
            }
        };
        Ok(write_out(&format!("{CLEAR}{text}"))?)
    }

    fn reset_question(&self) -> String {
        let Some(stage) = self.folder.stage() else { return lines::keys_of(RESET, self.style) };
        let modules = stage.modules.join(", ");
        let question = format!(
            "Reset the entire {modules} module? Your code will be backed up.  y:yes  n:no "
        );
        lines::keys_of(&question, self.style)
    }

    /// The last verdict as text.
    fn verdict_text(&self) -> String {
        let text = match &self.outcome {
            None if self.is_preparing() => task::details(self.folder, &self.seen) + "\n",
            None => format!("{}: not tested yet\n", self.folder.name),
            // The hint is left out, because `h` shows it.
            Some(Outcome::Refused(refused)) if self.keyboard.is_some() => {
                terminal_pages::refused(refused)
            }
            Some(outcome) => text_and_status(outcome).0,
        };
        text + self.not_kept.as_deref().unwrap_or_default()
    }

    /// The verdict, the requested text, the learner's progress, and the last line of the screen.
    fn verdict(&self, size: Option<Size>, last: &str) -> String {
        let below = if self.below.is_empty() {
            self.achievements() + &self.next_exercise_text()
        } else {
            self.below.clone()
        };
        let below = match below.is_empty() {
            true => task::summary(self.folder, &self.seen),
            false if self.below.is_empty() && !self.lab.is_done(self.folder) => {
                below + &task::summary(self.folder, &self.seen)
            }
            false => format!("\n{below}\n"),
        };
        let has_run =
            self.outcome.as_ref().and_then(Outcome::grades).is_some_and(|it| it.run.is_some());
        let replay = if has_run {
            super::lab::shop_instructions::replay(self.folder, self.lab.tried(self.folder).seed)
        } else {
            String::new()
        };
        let prebuilding = self.prebuilding.map(|build| build.line()).unwrap_or_default();
        let bar = overview::bar(&self.lab, self.route);
        let below = format!("{replay}{below}{prebuilding}{bar}{last}");
        let Some(size) = size else { return self.verdict_text() + &below };
        let (text, below) = (fold(&self.verdict_text(), size.columns), fold(&below, size.columns));
        // If there is no room for everything, the end of the verdict is cut off, and its beginning
        // with the finding stays.
        let left = size.rows.saturating_sub(below.lines().count()).max(2);
        if text.lines().count() <= left {
            return text + &below;
        }
        let lines: Vec<&str> = text.lines().take(left - 1).collect();
        format!("{}\n  ... (press space for the full report)\n{below}", lines.join("\n"))
    }

    /// Asks about a bug that was just fixed, and announces a finished stage.
    fn achievements(&self) -> String {
        if !self.passes() {
            return String::new();
        }
        note::reminder(&self.lab, self.folder, "Press f") + &milestone(&self.lab, self.folder)
    }

    /// The next steps for a learner who has solved the exercise.
    fn next_exercise_text(&self) -> String {
        let held = self.lab.held(self.folder);
        if !held.contains(&Medal::Correct) || !self.passes() {
            return String::new();
        }
        let next = if self.lab.is_done(self.folder) {
            next_stop::invitation(&self.lab, self.folder, self.next())
        } else {
            "You need that medal to unlock the next step.".into()
        };
        if !held.contains(&Medal::Efficient) {
            return format!("  To earn 'efficient', keep every cost within its limit.\n  {next}\n");
        }
        let may_prove = self.can_prove() && !held.contains(&Medal::Proven);
        let now = if may_prove { "Press m for the last medal" } else { "Feel free to experiment" };
        if !self.lab.sees_solution(self.folder) {
            return format!("  {now}. {next}\n");
        }
        let ours = paths::solution(self.folder);
        format!("  Our solution: {} (press d to compare)\n  {now}. {next}\n", ours.display())
    }

    /// Whether the last verdict has no finding.
    fn passes(&self) -> bool {
        matches!(&self.outcome, Some(Outcome::Graded(graded)) if graded.finding.is_none())
            && self.lab.tried(self.folder).broken.is_none()
    }

    /// The keys that are useful now.
    fn prompt(&self, size: Size) -> String {
        let (passes, mut keys) = (self.passes(), Vec::new());
        if self.lab.is_done(self.folder) && self.next().is_some() {
            keys.push("n:next");
        } else if self.folder.is_optional() {
            keys.push("n:skip");
        }
        if self.can_prove() {
            keys.push("m:prove");
        }
        match &self.outcome {
            Some(Outcome::Refused(refused)) => {
                keys.extend(terminal_pages::compiler_hint(refused).map(|_| "h:hint"));
                keys.extend((refused.errors.len() > 1).then_some("e:errors"));
            }
            Some(Outcome::Graded(graded)) if graded.run.is_some() => {
                if self.lab.failing(self.folder).kind.texts.no_stepping.is_some() {
                    keys.extend(["h:hint", "v:view"]);
                } else {
                    keys.extend(["h:hint", "s:step", "w:what-if", "v:view"]);
                }
            }
            Some(Outcome::Graded(graded)) if graded.problem().is_some() => {
                keys.push("h:hint");
            }
            Some(Outcome::Failed(_)) => keys.push("r:again"),
            _ => {}
        }
        if passes && self.lab.sees_solution(self.folder) {
            keys.push("d:diff");
        }
        let end = if self.below.is_empty() { "q:quit" } else { "q:return" };
        keys.extend(["b:bugs", "l:list", "c:check", "x:reset", end, "?:keys"]);
        // `?` shows all keys, so some of them may be missing here.
        for rare in ["c:check", "x:reset", "b:bugs"] {
            if width(&keys.join(" ")) + 1 >= size.columns.max(COLUMNS) {
                keys.retain(|key| *key != rare);
            }
        }
        let wide = keys.join("  ") + " ";
        let line = if width(&wide) < size.columns { wide } else { keys.join(" ") + " " };
        lines::keys_of(&line, self.style)
    }

    /// Whether the current program can be tested for the medal *proven*, and was not tested yet.
    fn can_prove(&self) -> bool {
        let Some(Outcome::Graded(graded)) = &self.outcome else { return false };
        graded.standing(Medal::Efficient) == Standing::Won
            && graded.standing(Medal::Proven) == Standing::Open
    }

    /// Does the action of a key. Returns whether the loop goes on.
    fn on_key(&mut self, key: Key) -> Result<bool> {
        let size = self.size.unwrap_or(Size { rows: 24, columns: 80 });
        if key == Key::Quit {
            return Ok(false);
        }
        if let Some(view) = &mut self.view {
            match view.on_key(key, size) {
                Next::Stay => {}
                Next::Back => self.view = None,
                Next::GoTo(stop) => return self.go_to(stop),
                Next::Page(letter) => {
                    self.view = None;
                    self.show(letter, size);
                }
                Next::Choose(choice) => self.choose(choice)?,
            }
            return self.draw().map(|()| true);
        }
        if self.unconfirmed.take().is_some() {
            let done = match key {
                Key::Char('y') => reset_exercise(&mut self.lab, self.folder),
                Key::Char('b') => blank_page(&mut self.lab, self.folder),
                _ => Ok(String::new()),
            };
            self.below = done.unwrap_or_else(|why| format!("{why:#}\n"));
            return self.draw().map(|()| true);
        }
        match key {
            Key::Char('q') if self.below.is_empty() => return Ok(false),
            Key::Char('q') => self.below.clear(),
            Key::Char('r') => return self.start(Asked::Usual).map(|()| true),
            Key::Char('m') if self.can_prove() => {
                return self.start(Asked::Proof).map(|()| true);
            }
            Key::Char('m') => self.below = terminal_pages::no_proof(self.outcome.as_ref()),
            Key::Char('c') => return self.start(Asked::All).map(|()| true),
            Key::Char('x') => self.unconfirmed = Some(key),
            Key::Char('n') => match self.next() {
                Some(next) if self.lab.is_done(self.folder) || self.folder.is_optional() => {
                    return self.go_to(next);
                }
                Some(_) => self.below = self.not_done(),
                None => self.below = format!("this was the last {}\n", self.folder.kind.texts.noun),
            },
            Key::PageDown | Key::Down => {
                self.view = Some(View::Text(Text::new(self.folder.name, &self.verdict_text(), "")));
            }
            Key::Char(letter) => self.show(letter, size),
            _ => self.below.clear(),
        }
        self.draw()?;
        Ok(true)
    }

    /// Why the learner cannot go on.
    fn not_done(&self) -> String {
        let (kind, goal) = (self.folder.kind.texts.noun, self.folder.kind.goal);
        let way_out = self.folder.stage().map(|stage| {
            format!(
                "if you are stuck, use our version of the stage: splitbrain adopt {}\n",
                stage.name
            )
        });
        format!("solve this {kind} first: it is not {goal} yet\n{}", way_out.unwrap_or_default())
    }

    /// Shows the page that belongs to the key `letter`. If there is no such page, shows the reason
    /// below the verdict.
    fn show(&mut self, letter: char, size: Size) {
        let page = self.page(letter, size);
        self.below = page.unwrap_or_else(|why| format!("{why:#}\n"));
    }

    /// The page that belongs to the key `letter`. A short page is returned, to be shown below the
    /// verdict. A long one replaces the verdict.
    fn page(&mut self, letter: char, size: Size) -> Result<String> {
        let failing = self.lab.failing(self.folder);
        if let Some(reason) = unavailable(failing, letter) {
            return Ok(reason.into());
        }
        let kept = || -> Result<Kept> {
            let run = self.lab.tried(self.folder).run.context("there is no failing run")?;
            Kept::read(Path::new(&run))
        };
        let (title, text) = match letter {
            'h' => ("hints", self.next_hint()),
            't' => ("task", task::details(self.folder, &self.seen)),
            'b' => (
                "planted bugs",
                terminal_pages::board(failing, &self.lab.tried(failing), page_columns()),
            ),
            'e' => match &self.outcome {
                Some(Outcome::Refused(refused)) => ("errors", refused.errors.join("\n")),
                Some(_) => ("errors", "there are no compiler errors\n".into()),
                None => ("errors", "your program has not been built yet\n".into()),
            },
            'f' => return note::prompt(&self.lab, self.folder),
            'l' => {
                self.view = Some(View::List(List::new(route::path(&self.lab), self.folder)));
                return Ok(String::new());
            }
            's' => {
                let mut steps = Steps::new(failing.name, kept()?, self.style);
                if self.is_old() {
                    steps.note("this run is from before your last save".into());
                }
                self.view = Some(View::Steps(Box::new(steps)));
                return Ok(String::new());
            }
            'v' => {
                let run = kept()?.folder;
                let open = match &mut self.open_page {
                    Some(open) => open,
                    none => none.insert((self.serve_pages)(&run)?),
                };
                ("view", format!("The report for this run: {}\n", open(&run)))
            }
            'w' => ("what if", self.what_if(&kept()?)?),
            '?' => ("keys", terminal_pages::keys(page_columns())),
            'd' => ("your solution (-) and ours (+)", self.difference()),
            _ => return Ok(String::new()),
        };
        // Two lines of the verdict, a blank one, progress and the keys stay on the screen.
        if fold(&text, size.columns).lines().count() + 6 > size.rows {
            let more = if letter == 'h' { "h:next-hint" } else { "" };
            self.view = Some(View::Text(Text::new(title, &text, more)));
            return Ok(String::new());
        }
        Ok(text)
    }

    /// The hint after the one that was shown last. After the last hint, the first one is shown
    /// again.
    fn next_hint(&mut self) -> String {
        match &self.outcome {
            Some(Outcome::Refused(refused)) => {
                return terminal_pages::compiler_hint(refused).unwrap_or_else(|| NO_HINT.into());
            }
            Some(Outcome::Failed(_)) => return NO_HINT.into(),
            _ => {}
        }
        self.keep(|lab| lab.save());
        let failing = self.lab.failing(self.folder);
        let given = self.lab.tried(failing).hints;
        let last = if self.hint == 0 { given } else { self.hint.min(given) };
        self.hint = last % terminal_pages::HINTS + 1;
        give_hints(&mut self.lab, failing, self.hint..=self.hint)
    }

    /// Runs the rest of the current run again, with a choice at the current step.
    fn choose(&mut self, choice: Choice) -> Result<()> {
        let Some(View::Steps(mut steps)) = self.view.take() else { return Ok(()) };
        write_out(&format!("{CLEAR_LINE}rerunning from this step ..."))?;
        self.view = Some(View::Steps(match self.changed(&steps, choice) {
            Ok(run) => Box::new(steps.go_on_with(run, choice, self.style)),
            Err(why) => {
                steps.note(format!("{why:#}"));
                steps
            }
        }));
        Ok(())
    }

    /// The run with a choice at the current step.
    fn changed(&self, steps: &Steps, choice: Choice) -> Result<Kept> {
        let (kept, event) = steps.now().context("there is nothing to change")?;
        let recipe =
            kept.recipe.as_ref().context("runs found by the explorer cannot be changed")?;
        let changed = choice.apply(recipe, &kept.trace, event).map_err(anyhow::Error::msg)?;
        let run = Rerun::new(&self.lab, self.folder)?.once(&changed)?;
        let before = |run: &Kept| run.trace.events.get(..=event.index()).map(<[_]>::to_vec);
        ensure!(
            before(&run) == before(kept),
            "your program changed after this run: go back and press s again"
        );
        Ok(run)
    }

    fn what_if(&self, kept: &Kept) -> Result<String> {
        if kept.recipe.is_none() {
            return Ok("the explorer found this run, so it has no faults to remove\n".into());
        }
        write_out(&format!("{CLEAR_LINE}rerunning with one fault removed at a time ..."))?;
        let tried = Rerun::new(&self.lab, self.folder)?.what_if(kept)?;
        let finding = kept.findings.first().map_or("", |finding| &finding.id);
        Ok(terminal_pages::what_if(&tried, finding, kept.faults_found, page_columns()))
    }

    fn difference(&self) -> String {
        let (stage, home) = (self.folder.stage(), paths::home(self.folder));
        if !self.lab.sees_solution(self.folder) {
            let when = self.folder.kind.texts.solution_unlocks;
            return format!("you can see our solution once {when}\n");
        }
        let name = |file: &Path| {
            let file = file.strip_prefix(&home).ok().filter(|file| self.seen.is_code(file))?;
            let is_shown = stage.map_or(file != "skeleton.rs", |stage| stage.owns(file));
            is_shown.then(|| file.display().to_string())
        };
        let files = self.seen.files.keys();
        let yours: Files =
            files.filter_map(|it| Some((name(it)?, self.seen.text(it).into()))).collect();
        let language = paths::language(&self.lab.root, self.folder);
        let ours = solutions::reference(self.folder, language);
        terminal_pages::difference(&yours, &ours, self.style)
    }

    fn next(&self) -> Option<Stop> {
        self.route.next(&self.lab, self.folder)
    }

    /// Switches to another exercise, or leaves for another stop. Returns whether the loop goes on.
    fn go_to(&mut self, stop: Stop) -> Result<bool> {
        write_out(CLEAR)?;
        let Some(folder) = stop.lesson() else {
            self.leaving_for = Some(stop);
            return Ok(false);
        };
        self.keep(|lab| {
            lab.state.current = folder.name.into();
            lab.save()
        });
        (self.folder, self.outcome, self.hint) = (folder, None, 0);
        self.has_planned_builds = false;
        self.start(Asked::Usual).map(|()| true)
    }
}

/// Why the page for the key `letter` does not exist for this kind of exercise.
const fn unavailable(folder: &Folder, letter: char) -> Option<&'static str> {
    match letter {
        's' | 'w' => folder.kind.texts.no_stepping,
        'v' => folder.kind.texts.no_viewer,
        _ => None,
    }
}
