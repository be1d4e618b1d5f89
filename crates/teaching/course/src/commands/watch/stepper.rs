//! The failing run, one event after the other, with a choice at each of them.
//!
//! PROBLEM     A diagram shows what happened. It does not show which of the events were necessary.
//! IDEA        The learner goes through the run, and changes one thing: this message is lost, or
//!             arrives first, or this node crashes here. Everything before it stays as it was, and
//!             the rest of the run happens again.
//! RULES       The new verdict is shown below the old one. `u` takes the last change back.

use std::borrow::Cow;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use splitbrain_core::{EventId, EventKind, NodeId};
use splitbrain_report::{Evidence, RunStep, StepShapes, Style, signs, steps, with_lies_marked};
use splitbrain_run_files::open::Kept;
use splitbrain_sim::{Choice, Recorded};
use splitbrain_term::text::{shown, source, width, wrapped};

use super::lines::{cut, keys_of, strong};
use crate::commands::keys::{Key, Size};
use crate::commands::wrap::{first_words, fold};

/// The maximum number of events to step through.
const STEPS: usize = 500;
/// The number of rows of the diagram that never give way to the shapes of the nodes.
const DIAGRAM_ROWS: usize = 3;

/// A run, and the place in it where the learner is.
pub(super) struct Steps {
    name: String,
    run: Kept,
    /// The names of the lanes.
    head: String,
    steps: Vec<RunStep>,
    shapes: StepShapes,
    at: usize,
    /// What the wall clocks showed; `None` for a run of the explorer.
    clocks: Option<Recorded>,
    /// The last change, if there is one.
    change: Option<Change>,
    /// The reason why the last choice was not possible. May be empty.
    note: String,
    /// Whether the meanings of the signs are shown.
    has_signs: bool,
}

/// A change of a run.
struct Change {
    /// What was changed, in words.
    what: String,
    before: Box<Steps>,
}

impl Steps {
    pub(super) fn new(name: &str, run: Kept, style: Style) -> Self {
        let (head, steps) = marked_steps(&run.evidence(), style);
        let shapes = StepShapes::new(&run.evidence(), &steps);
        let clocks = run.recipe.as_ref().map(|recipe| Recorded::new(recipe, &run.trace));
        let (name, note) = (name.into(), String::new());
        Self { name, run, head, steps, shapes, at: 0, clocks, change: None, note, has_signs: false }
    }

    /// Does the action of a key. Returns the choice that it stands for.
    pub(super) fn on_key(&mut self, key: Key) -> Option<Choice> {
        self.note.clear();
        self.has_signs = key == Key::Char('?') && !self.has_signs;
        let last = self.steps.len().saturating_sub(1);
        self.at = match key {
            Key::Char('n' | 'j' | 's') | Key::Down | Key::Enter | Key::PageDown => self.at + 1,
            Key::Char('p' | 'k') | Key::Up | Key::PageUp => self.at.saturating_sub(1),
            Key::Char('g') | Key::Home => 0,
            Key::End => last,
            // To the next decisive event.
            Key::Char('d') => {
                let mut rest = self.steps.iter().enumerate().skip(self.at + 1);
                rest.find(|(_, step)| step.frame.is_decisive).map_or(last, |(at, _)| at)
            }
            Key::Char('x') => return Some(Choice::Lose),
            Key::Char('f') => return Some(Choice::ArriveFirst),
            Key::Char('c') => return Some(Choice::Crash),
            Key::Char('u') => {
                if let Some(Change { before, .. }) = self.change.take() {
                    *self = *before;
                }
                return None;
            }
            _ => self.at,
        }
        .min(last);
        None
    }

    /// The run, and the current event in it.
    pub(super) fn now(&self) -> Option<(&Kept, EventId)> {
        self.steps.get(self.at).map(|step| (&self.run, step.event))
    }

    pub(super) fn note(&mut self, note: String) {
        self.note = note;
    }

    /// Goes on with a run that differs from this one after the current event.
    pub(super) fn go_on_with(self, run: Kept, choice: Choice, style: Style) -> Self {
        let Some(step) = self.steps.get(self.at) else { return self };
        let what = choice.told(&step.frame.sentence);
        let event = step.event;
        let mut next = Self::new(&self.name, run, style);
        let same = next.steps.iter().take_while(|step| step.event <= event).count();
        next.at = same.saturating_sub(1);
        next.change = Some(Change { what, before: Box::new(self) });
        next
    }

    /// The events so far, with the newest one last, and below them the shapes of the nodes and
    /// everything about the newest event. The next events are not shown, because a learner who
    /// guesses them learns more.
    pub(super) fn draw(&self, root: &Path, size: Size, style: Style) -> String {
        let Some(step) = self.steps.get(self.at) else {
            return "there is nothing to step through\n".into();
        };
        let head = format!("{}: step {} of {}", self.name, self.at + 1, self.steps.len());
        let above = format!("{}\n{}", strong(&head, style), self.verdicts(size));
        let mut below = self.about(root, step, size, style);
        if !self.note.is_empty() {
            _ = writeln!(below, "  {}", first_words(&self.note, size.columns.saturating_sub(2)));
        }
        if self.has_signs {
            below += &fold(&signs(style), size.columns);
        }
        below += "\n";
        let keys = self.keys(step);
        let keys = if width(&keys) < size.columns { keys } else { keys.replace("  ", " ") };
        below += &fold(&keys_of(&keys, style), size.columns);
        let around = above.lines().count() + 1 + below.lines().count();
        let room = size.rows.saturating_sub(around + DIAGRAM_ROWS);
        let shapes = self.shapes.draw(self.at, room, size.columns, style);
        let around = around + shapes.lines().count();
        let first = (self.at + 1).saturating_sub(size.rows.saturating_sub(around).max(1));
        let mut text = format!("{above}{}\n", cut(&self.head, size.columns));
        for step in &self.steps[first..=self.at] {
            _ = writeln!(text, "{}", cut(&step.frame.row, size.columns));
        }
        text + &shapes + &below
    }

    /// The verdicts before and after the last change; empty if nothing was changed.
    fn verdicts(&self, size: Size) -> String {
        let Some(Change { what, before }) = &self.change else { return String::new() };
        let verdict = |run: &Kept| match run.findings.first() {
            Some(finding) => format!("{}  {}", finding.id, finding.sentence),
            None => "passes".into(),
        };
        let rows = [
            ("change", what.clone()),
            ("before", verdict(&before.run)),
            ("now", verdict(&self.run)),
        ];
        rows.iter().fold(String::new(), |text, (name, told)| {
            let line = format!("  {name:<8}{}", shown(told, 400));
            text + &first_words(&line, size.columns) + "\n"
        })
    }

    /// The keys that have an effect at this step.
    fn keys(&self, step: &RunStep) -> String {
        let mut keys = vec!["n:next", "p:back", "d:decisive"];
        let is_node = |lane: u16| self.clocks.is_some() && lane < self.nodes();
        if let Some(event) = self.run.trace.events.get(step.event.index()) {
            if let EventKind::Send { to, .. } = event.kind
                && is_node(to)
                && is_node(event.lane)
                && event.lane != to
            {
                keys.extend(["x:lose", "f:arrives-first"]);
            }
            keys.extend(self.clocks.is_some().then_some("c:crash"));
        }
        keys.push(if self.change.is_some() { "u:undo" } else { "h:hint" });
        keys.extend(["q:return", "?:help "]);
        keys.join("  ")
    }

    fn nodes(&self) -> u16 {
        self.run.recipe.as_ref().map_or(0, |recipe| recipe.config.nodes)
    }

    /// What happens in a step, the whole message, the changes of the state, the clocks, and the
    /// code that sends the message.
    fn about(&self, root: &Path, step: &RunStep, size: Size, style: Style) -> String {
        let mut text = String::new();
        let mark = if step.frame.is_decisive { "  (decisive)" } else { "" };
        let sentence = format!("{}{mark}", step.frame.sentence);
        for line in wrapped(&sentence, size.columns.saturating_sub(2), 3) {
            _ = writeln!(text, "  {}", strong(&line, style));
        }
        for says in step.says.lines() {
            // JSON has no blanks between its fields, so there would be no place to break a line.
            let is_dense = !says.contains(' ');
            let says = if is_dense { says.replace(',', ", ") } else { says.to_owned() };
            for line in wrapped(&says, size.columns.saturating_sub(4), (size.rows / 4).max(2)) {
                _ = writeln!(text, "    {line}");
            }
        }
        text += &fold(&self.clocks(step), size.columns);
        text + &code(root, step, size, style)
    }

    /// What the wall clocks of the nodes showed: for a message, when it left and when it arrived.
    fn clocks(&self, step: &RunStep) -> String {
        let Some(clocks) = &self.clocks else { return String::new() };
        let read = |(node, at): &(NodeId, _)| Some((*node, clocks.wall(*node, *at)?.as_millis()));
        let told: Vec<_> = step.nodes.iter().filter_map(read).collect();
        match &told[..] {
            [] => String::new(),
            [(node, wall)] => format!("  wall clock of {node}: {wall} ms\n"),
            [(from, sent), (to, arrived), ..] => format!(
                "  wall clocks: {from} {sent} ms when sent, {to} {arrived} ms when received\n"
            ),
        }
    }
}

/// The names of the lanes and the steps, with the lies marked. The decisive events are those of the
/// verdict, which knows the messages by their own names.
fn marked_steps(evidence: &Evidence<'_>, style: Style) -> (String, Vec<RunStep>) {
    let (head, plain) = steps(evidence, STEPS, style);
    let Cow::Owned(trace) = with_lies_marked(evidence.trace) else { return (head, plain) };
    let (head, mut marked) = steps(&Evidence { trace: &trace, ..*evidence }, STEPS, style);
    for step in &mut marked {
        if let Some(plain) = plain.iter().find(|plain| plain.event == step.event)
            && (plain.frame.is_decisive || step.frame.is_decisive)
        {
            step.frame.is_decisive = plain.frame.is_decisive;
            step.frame.sentence.clone_from(&plain.frame.sentence);
        }
    }
    (head, marked)
}

/// The line of code that caused the event, with the lines around it.
fn code(root: &Path, step: &RunStep, size: Size, style: Style) -> String {
    let place = step.frame.source.as_deref();
    let Some((file, line)) = place.and_then(|place| place.rsplit_once(':')) else {
        return String::new();
    };
    let columns = size.columns.min(100);
    // If the store has a library of its own, cargo names its files by their paths in the package.
    let read = |folder: &Path| fs::read_to_string(folder.join(file));
    let text = read(root).or_else(|_| read(&root.join(crate::project::STORE)));
    let (Ok(line), Ok(text)) = (line.parse::<usize>(), text) else {
        return format!("  {}\n", source(place.unwrap_or(""), columns.saturating_sub(4)));
    };
    let mut code = format!("  {file}\n");
    let first = line.saturating_sub(2).max(1);
    for (number, text) in (1..).zip(text.lines()).skip(first - 1).take(line + 2 - first) {
        let sign = if number == line { '>' } else { ' ' };
        let text = format!("{sign} {number:>4}  {}", shown(text, columns.saturating_sub(9)));
        let text = if number == line { strong(&text, style) } else { text };
        _ = writeln!(code, "{text}");
    }
    code
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Finding;
    use splitbrain_report::Frame;

    use super::*;

    const SIZE: Size = Size { rows: 24, columns: 80 };

    fn run() -> Steps {
        let step = |number: u32| RunStep {
            frame: Frame {
                row: format!("row {number}"),
                sentence: format!("event {number}"),
                source: None,
                is_decisive: number == 7,
            },
            event: EventId(number),
            says: format!("Tell {{ number: {number}, text: \"a long text without an end\" }}"),
            nodes: Vec::new(),
        };
        let steps = Steps::new("echo", Kept::default(), Style::PLAIN);
        Steps { head: "c1 n1".into(), steps: (1..=9).map(step).collect(), ..steps }
    }

    fn seen(steps: &Steps, size: Size) -> String {
        steps.draw(Path::new("."), size, Style::PLAIN)
    }

    #[test]
    fn steps_show_the_story_so_far() {
        let mut steps = run();
        steps.on_key(Key::Char('n'));
        assert!(seen(&steps, SIZE).contains("step 2 of 9"));
        assert!(!seen(&steps, SIZE).contains("row 3"));
        steps.on_key(Key::Char('d'));
        assert!(seen(&steps, SIZE).contains("event 7  (decisive)"), "{}", seen(&steps, SIZE));
        steps.on_key(Key::End);
        steps.on_key(Key::Down);
        assert!(seen(&steps, SIZE).contains("step 9 of 9"));
    }

    #[test]
    fn a_step_shows_the_whole_message_at_every_width() {
        let steps = run();
        for columns in 40..=200 {
            let seen = seen(&steps, Size { rows: 24, columns });
            let words: Vec<&str> = seen.split_whitespace().collect();
            assert!(words.join(" ").contains(&steps.steps[0].says), "{columns}:\n{seen}");
            assert!(
                seen.lines().all(|line| width(line.trim_end()) <= columns),
                "{columns}:\n{seen}"
            );
            assert!(seen.lines().count() <= 24);
        }
    }

    #[test]
    fn a_change_shows_both_verdicts_until_it_is_undone() {
        let mut steps = run();
        steps.run.findings = vec![Finding::new("LIN-STALE-READ", "too old")];
        steps.on_key(Key::Char('n'));
        assert_eq!(steps.on_key(Key::Char('x')), Some(Choice::Lose));
        let mut steps = steps.go_on_with(Kept::default(), Choice::Lose, Style::PLAIN);
        steps.steps = run().steps;
        let told = seen(&steps, SIZE);
        assert!(told.contains("event 2, but the message is lost"), "{told}");
        assert!(told.contains("before  LIN-STALE-READ  too old"), "{told}");
        assert!(told.contains("now     passes"), "{told}");
        steps.on_key(Key::Char('u'));
        assert!(seen(&steps, SIZE).contains("step 2 of 9"));
        assert!(!seen(&steps, SIZE).contains("passes"));
    }
}
