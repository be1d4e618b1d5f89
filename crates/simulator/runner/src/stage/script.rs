//! The script of a figure: its cluster, what it offers to the reader, its narration and its moves.
//! docs/internals/figures.md describes the format.

use std::time::Duration;

use serde::Serialize;
use splitbrain_core::moves::Move;
use splitbrain_core::{Time, ms};

use super::deployed::{self, Change, Slider};
use super::words::{NODES_MAX, millis, number};
use crate::error::{Context, Result, bail};

/// The headers that only the page reads: they do not change the run.
const LESSON: [&str; 9] =
    ["view", "names", "say", "predict", "reveal", "task", "goal", "clicks", "then"];

/// A script that was read from a text. Its fields have the names of its headers.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize)]
#[expect(missing_docs, reason = "docs/internals/figures.md describes each header")]
#[non_exhaustive]
pub struct Script {
    pub title: String,
    pub node: Option<String>,
    pub demo: Option<String>,
    pub nodes: u16,
    pub seed: u64,
    pub latency: u64,
    pub loss: u32,
    pub timeout: u64,
    pub quorum: Option<u16>,
    pub bugs: Vec<String>,
    pub plant: Option<String>,
    pub finds: Option<String>,
    pub requests: Vec<String>,
    pub show: Vec<String>,
    pub hide: Vec<String>,
    pub still: Option<usize>,
    pub meters: Vec<String>,
    /// The headers that say how the run is drawn, and what the reader is asked.
    lesson: Vec<(String, String)>,
    /// Whether the script names a latency.
    #[serde(skip)]
    pub(super) has_latency: bool,
    /// The headers that make its deployment, in their order.
    #[serde(skip)]
    pub(super) changes: Vec<Change>,
    #[serde(skip)]
    pub(super) sliders: Vec<Slider>,
    /// The paragraphs, each with the time at which its steps begin.
    #[serde(skip)]
    pub(super) paragraphs: Vec<(Time, String)>,
    #[serde(skip)]
    pub(super) moves: Vec<(Time, String)>,
    /// The time after the last step.
    #[serde(skip)]
    pub(super) end: Time,
}

impl Script {
    /// Reads a script.
    ///
    /// # Errors
    /// Names the line that cannot be read, and describes correct text for it.
    pub fn parse(text: &str) -> Result<Self> {
        let mut lines = (1..).zip(text.lines()).peekable();
        let is_empty = |(_, line): &(u32, &str)| line.trim().is_empty();
        let title = lines.next().map_or("", |(_, line)| line.trim()).into();
        let mut script = Self { title, latency: 20, timeout: 2_000, ..Self::default() };
        while lines.next_if(is_empty).is_some() {}
        while let Some((number, line)) = lines.next_if(|line| !is_empty(line)) {
            script.header(line).context(format_args!("line {number}"))?;
        }
        let has_cluster = script.nodes > 0 || !script.changes.is_empty();
        if script.demo.is_none() && (script.node.is_none() || !has_cluster) {
            bail!(
                "expected 'demo: NAME' after the title, or 'node: NAME' followed by 'nodes: \
                 NUMBER' or 'deployment: NUMBER'"
            );
        }
        let mut is_open = false;
        for (number, line) in lines {
            let is_text = !line.trim().is_empty() && !line.starts_with([' ', '\t']);
            match script.paragraphs.last_mut() {
                Some((_, text)) if is_text && is_open => *text += &format!(" {}", line.trim()),
                _ if is_text => script.paragraphs.push((script.end, line.trim().into())),
                _ => script.steps(line).context(format_args!("line {number}"))?,
            }
            is_open = is_text;
        }
        Ok(script)
    }

    /// The number of nodes that a move may name. A slider can change the size of a deployment.
    pub(super) const fn nodes_max(&self) -> u16 {
        if self.changes.is_empty() { self.nodes } else { NODES_MAX }
    }

    fn header(&mut self, line: &str) -> Result<()> {
        let Some((name, value)) = line.split_once(':') else {
            bail!("expected 'name: value' headers and an empty line before the narration");
        };
        let value = value.trim();
        let list = |by| value.split(by).map(|it| it.trim().to_owned()).collect();
        match name.trim() {
            "node" => self.node = Some(value.into()),
            "demo" => self.demo = Some(value.into()),
            "nodes" => self.nodes = number(value, 1, NODES_MAX)?,
            "seed" => self.seed = number(value, 0, u32::MAX.into())?,
            "latency" => (self.latency, self.has_latency) = (millis(value)?, true),
            "loss" => self.loss = number(value, 0, 100)?,
            "timeout" => self.timeout = millis(value)?,
            "quorum" => self.quorum = Some(number(value, 1, NODES_MAX)?),
            "bugs" => self.bugs = list(','),
            "plant" => self.plant = Some(value.into()),
            "finds" => self.finds = Some(value.into()),
            "requests" => self.requests = list(';'),
            "show" => self.show = list(','),
            "hide" => self.hide = list(','),
            "still" => self.still = Some(number(value, 1, 99)?),
            "meters" => self.meters = list(','),
            name if LESSON.contains(&name) => self.lesson.push((name.into(), value.into())),
            name if deployed::HEADERS.contains(&name) => {
                if self.changes.is_empty() != (name == "deployment") {
                    bail!("'deployment' must appear once, before the headers that change it");
                }
                match name {
                    "slider" => self.sliders.push(Slider::parse(value)?),
                    _ => self.changes.push(Change::parse(name, value)?),
                }
            }
            other => {
                bail!("unknown figure header {other:?}: see 'splitbrain view internals/figures'")
            }
        }
        Ok(())
    }

    fn steps(&mut self, line: &str) -> Result<()> {
        for step in line.split(';').map(str::trim).filter(|step| !step.is_empty()) {
            match step.strip_prefix("wait ") {
                Some(span) => self.end += ms(millis(span.trim())?),
                None => {
                    // Moves have different times, so that their order is certain.
                    self.end += Duration::from_nanos(1);
                    Move::parse(step, self.nodes_max())?;
                    self.moves.push((self.end, step.into()));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::*;

    const TEXT: &str = "A title\n\nnode: abd\nnodes: 3\nrequests: write x=1; read x\n\nIt\nbegins.\n\n  \
                        wait 5ms; crash n1\n\nIt ends.\n  wait 1ms\n";

    #[test]
    fn paragraphs_and_moves_get_their_times() {
        let script = Script::parse(TEXT).unwrap();
        let crash = Time::from_nanos(5_000_001);
        assert_eq!(script.moves, [(crash, "crash n1".into())]);
        let said = [(Time::ZERO, "It begins.".into()), (crash, "It ends.".into())];
        assert_eq!((&script.paragraphs[..], script.end), (&said[..], crash + ms(1)));
        let saved_on_windows = TEXT.replace('\n', "\r\n");
        assert_eq!(Script::parse(&saved_on_windows).unwrap(), script);
    }

    #[test]
    fn errors_name_the_line() {
        let error = |old, new| Script::parse(&TEXT.replace(old, new)).unwrap_err().to_string();
        assert_eq!(error("1ms", "1s"), "line 13: expected a time such as '20ms'");
        assert_eq!(error("nodes: 3", "nodes: 17"), "line 4: \"17\" is not a number from 1 to 16");
    }

    #[test]
    fn no_damaged_script_panics() {
        let parts =
            ["", " ", "\n", ":", ";", "|", "é", "99999999999999999999", "asks", "cut ", "n"];
        let mut rng = Key::new(0).rng();
        let mut damaged = || {
            let at = usize::try_from(rng.below(TEXT.len() as u64 - 2)).unwrap();
            format!("{}{}{}", &TEXT[..at], rng.pick(&parts), &TEXT[at + 2..])
        };
        let read = (0..3_000).filter(|_| Script::parse(&damaged()).is_ok()).count();
        assert!((300..2_700).contains(&read), "{read}");
    }
}
