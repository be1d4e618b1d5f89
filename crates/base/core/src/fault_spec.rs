//! The grammar of `--inject`, such as `at=1 for=4 partition between db-1 and db-2,db-3`.
//!
//! The settings may come in any order, before or after the words. The engine checks that the
//! targets exist.

use std::time::Duration;

use crate::fault_names::{Engine, FaultName};
use crate::quantity;

const TIME_MAX: Duration = Duration::from_secs(100 * 3_600);

/// The faults that have a form in [`targets`].
const SCHEDULABLE: &[FaultName] = &[
    FaultName::Partition,
    FaultName::Delay,
    FaultName::Crash,
    FaultName::PowerCut,
    FaultName::Pause,
    FaultName::Restart,
    FaultName::Failover,
    FaultName::DiskFull,
    FaultName::ClockJump,
    FaultName::RegionOutage,
];

/// One scheduled fault. `K` is the engine's type for its kind.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FaultSpec<K> {
    /// What happens.
    pub kind: K,
    /// What it happens to.
    pub targets: Targets,
    /// When it starts.
    pub at: Duration,
    /// How long it lasts.
    pub lasts: Duration,
    /// How far a clock jumps, in milliseconds. For other faults, this is 0.
    pub jump_ms: i32,
}

/// The names that follow the name of a fault.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Targets {
    /// The only machine or region of a fault that cannot hit several.
    One(String),
    /// Machines that are hit at the same instant.
    Group(Vec<String>),
    /// The links between two groups.
    Links {
        /// The senders.
        from: Vec<String>,
        /// The receivers. An empty list stands for all others.
        to: Vec<String>,
        /// Whether the opposite direction is hit too.
        both_ways: bool,
    },
}

#[derive(Default)]
struct Settings<'a> {
    at: Option<&'a str>,
    lasts: Option<&'a str>,
    by: Option<&'a str>,
}

impl<K: Copy> FaultSpec<K> {
    /// Parses one value of `--inject`. Errors make up example names by numbering `prefix`.
    ///
    /// # Errors
    /// If the text is not a fault that the engine can schedule.
    pub fn parse(text: &str, engine: &Engine<K>, prefix: &str) -> Result<Self, String> {
        let example = format!("expected a fault such as 'at=1 for=2 crash {prefix}1'");

        // A list may have spaces around its commas.
        let text = Vec::from_iter(text.split(',').map(str::trim)).join(",");
        let (settings, words) = split(&text, &example)?;
        let [word, names @ ..] = &words[..] else { return Err(example) };

        let kind = engine.parse_offering(word, SCHEDULABLE)?;
        let name = (engine.name_of)(kind);
        let targets = targets(name, names, prefix)?;

        let at = time(settings.at.ok_or("add the start time in seconds, such as at=1")?)?;
        let lasts = match settings.lasts {
            Some(text) => time(text)?,
            None if name == FaultName::Restart => Duration::ZERO,
            None => return Err("add the duration in seconds, such as for=2".into()),
        };
        if at.max(lasts) > TIME_MAX {
            return Err("at= and for= are in seconds, and can be at most 100 hours".into());
        }

        Ok(Self { kind, targets, at, lasts, jump_ms: jump_ms(name, settings.by)? })
    }
}

fn split<'a>(text: &'a str, example: &str) -> Result<(Settings<'a>, Vec<&'a str>), String> {
    let mut settings = Settings::default();
    let mut words = Vec::new();

    for word in text.split_whitespace() {
        let (key, value) = word.split_once('=').unzip();
        let setting = match key {
            Some("at") => &mut settings.at,
            Some("for") => &mut settings.lasts,
            Some("by") => &mut settings.by,
            // Right after the fault's name, it may be a target whose name contains `=`.
            Some(key) if words.len() != 1 => {
                return Err(format!("unknown setting {key:?}; {example}"));
            }
            _ => {
                words.push(word);
                continue;
            }
        };

        if let (Some(key), Some(_)) = (key, *setting) {
            return Err(format!("{key}= appears twice; give each fault its own --inject"));
        }
        *setting = value;
    }

    Ok((settings, words))
}

fn time(text: &str) -> Result<Duration, String> {
    quantity::time(text, Duration::from_secs(1)).ok_or_else(|| {
        format!("invalid time {text:?}; expected seconds such as 1.5, or a unit as in 500ms")
    })
}

fn jump_ms(name: FaultName, by: Option<&str>) -> Result<i32, String> {
    if name != FaultName::ClockJump {
        return by.map_or(Ok(0), |_| Err("only clock-jump takes by=".into()));
    }

    let by = by.ok_or("add the size of the jump in seconds, such as by=90 or by=-90")?;
    let size = time(by.strip_prefix(['-', '+']).unwrap_or(by))?;
    let size = i32::try_from(size.as_millis()).ok().filter(|size| *size > 0);
    let size = size.ok_or("by= must be between 1 ms and 24 days")?;

    Ok(if by.starts_with('-') { -size } else { size })
}

fn targets(name: FaultName, words: &[&str], prefix: &str) -> Result<Targets, String> {
    use FaultName as Name;

    match name {
        Name::Partition | Name::Delay => links(name, words, prefix),
        Name::Crash | Name::PowerCut | Name::Pause => match words {
            [list] => group(list).map(Targets::Group),
            _ => Err(format!(
                "expected names separated by commas, as in '{name} {prefix}1,{prefix}2'"
            )),
        },
        Name::Restart | Name::Failover | Name::DiskFull | Name::ClockJump => match words {
            [machine] if !machine.contains(',') => Ok(Targets::One((*machine).into())),
            _ => Err(format!("expected one machine, as in '{name} db'; repeat --inject for more")),
        },
        Name::RegionOutage => match words {
            [region] => Ok(Targets::One((*region).into())),
            _ => Err(format!("expected one region, as in '{name} eu'")),
        },
        _ => Err(format!("{name} cannot be scheduled; use --faults {name}")),
    }
}

fn links(name: FaultName, words: &[&str], prefix: &str) -> Result<Targets, String> {
    let (from, to, both_ways) = match words {
        [from] => (from, Vec::new(), true),
        ["between", from, "and", to] => (from, group(to)?, true),
        ["from", from, "to", to] => (from, group(to)?, false),
        _ => {
            let (one, others) = (format!("{prefix}1"), format!("{prefix}2,{prefix}3"));
            let padding = " ".repeat(others.len());

            return Err(format!(
                "expected one of these forms:\n    \
                 {name} between {one} and {others}   both directions\n    \
                 {name} from {one} to {others}       one direction\n    \
                 {name} {one} {padding}               all of its links"
            ));
        }
    };

    Ok(Targets::Links { from: group(from)?, to, both_ways })
}

fn group(list: &str) -> Result<Vec<String>, String> {
    if list.split(',').any(str::is_empty) {
        return Err(format!("{list:?} has an extra comma"));
    }

    Ok(list.split(',').map(String::from).collect())
}
