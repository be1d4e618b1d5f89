//! Charts: offered load, goodput, latency and queues over time, as text and as SVG.
//!
//! PROBLEM     A story explains a wrong answer by a few events. No single event explains overload:
//!             it shows only in thousands of requests together.
//! IDEA        A [`Chart`] is a small value: panels of numbers above one axis, with the phases, the
//!             faults and the moment at which things went wrong. Both drawings are made from it.
//! RULES       Every scale is linear, and begins at zero. A value above zero is always visible.
//!             Nothing depends on colour alone. Names stay text.
//! READ NEXT   chart/measured.rs → scale.rs → text.rs → svg.rs

mod measured;
mod scale;
mod svg;
#[cfg(test)]
mod tests;
mod text;

use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Injection, Time};
use splitbrain_sim::measures::Amount;

pub use scale::{round_up, same_scale, short};

/// Panels of values above one axis. All its numbers are in thousandths of their units.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Chart {
    title: String,
    axis: Axis,
    /// The part of the axis that each value stands for.
    step: u64,
    /// The most important panel is the first.
    panels: Vec<Panel>,
    phases: Vec<Span>,
    bands: Vec<Span>,
    marks: Vec<Mark>,
}

/// Series of values that have the same unit, and share a scale.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Panel {
    title: String,
    unit: String,
    series: Vec<Series>,
    bound: Option<u64>,
    /// The scale reaches at least this value.
    #[serde(skip)]
    least_top: u64,
}

/// What the axis of a chart counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Axis {
    Seconds,
    /// Users per second. Each value stands for the end of its step.
    Rate,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Series {
    name: String,
    kind: Kind,
    /// One value for each step; `None` where there was nothing to measure.
    values: Vec<Option<u64>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    Bars,
    Line,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Span {
    from: u64,
    to: u64,
    name: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Mark {
    at: u64,
    name: String,
}

impl Chart {
    /// An empty chart over time, in which each value stands for this duration.
    pub fn new(step: Duration) -> Self {
        Self::along(Axis::Seconds, u64::try_from(step.as_millis()).unwrap_or(u64::MAX))
    }

    /// The same chart with a title, which only the SVG shows.
    #[must_use]
    pub fn titled(self, title: &str) -> Self {
        Self { title: title.into(), ..self }
    }

    /// The same chart with one more panel, below the others.
    #[must_use]
    pub fn panel(mut self, panel: Panel) -> Self {
        self.panels.push(panel);
        self
    }

    /// The same chart, shaded during a fault. Names with the same first word are one kind of fault.
    #[must_use]
    pub fn band(mut self, from: Time, to: Time, name: &str) -> Self {
        self.bands.push(Span { from: from.as_millis(), to: to.as_millis(), name: name.into() });
        self
    }

    /// The same chart, shaded during these faults.
    pub fn with_faults(self, faults: &[Injection]) -> Self {
        faults.iter().fold(self, |chart, fault| {
            let name = fault.fault.to_string();
            chart.band(fault.at, fault.ends(), name.split(',').next().unwrap_or(&name))
        })
    }

    /// The same chart with a mark at this moment.
    #[must_use]
    pub fn mark(mut self, at: Time, name: &str) -> Self {
        self.marks.push(Mark { at: at.as_millis(), name: name.into() });
        self
    }

    /// The moment of the first mark. In the chart of a run, things go wrong there.
    pub fn moment(&self) -> Option<Time> {
        self.marks.first().map(|mark| Time::from_nanos(mark.at.saturating_mul(1_000_000)))
    }

    /// An empty chart over the rate: the first value is that at `step` users per second.
    pub fn by_rate(step: u32) -> Self {
        Self::along(Axis::Rate, u64::from(step) * 1_000)
    }

    fn along(axis: Axis, step: u64) -> Self {
        let (panels, phases, bands, marks) = Default::default();
        Self { title: String::new(), axis, step, panels, phases, bands, marks }
    }

    /// The number of steps; at least one.
    fn steps(&self) -> usize {
        let all = self.panels.iter().flat_map(|panel| &panel.series);
        all.map(|series| series.values.len()).max().unwrap_or(0).max(1)
    }

    /// The length of the axis; at least one.
    fn end(&self) -> u64 {
        self.step.saturating_mul(self.steps() as u64).max(1)
    }
}

impl Panel {
    /// An empty panel.
    pub fn new(title: &str) -> Self {
        let (unit, series) = Default::default();
        Self { title: title.into(), unit, series, bound: None, least_top: 0 }
    }

    /// The same panel with a unit behind the numbers of its scale, such as `/s`, `ms` or `%`.
    #[must_use]
    pub fn unit(self, unit: &str) -> Self {
        Self { unit: unit.into(), ..self }
    }

    /// The same panel with solid bars, one for each step.
    #[must_use]
    pub fn bars(self, name: &str, values: impl IntoIterator<Item = Option<Amount>>) -> Self {
        self.with(name, Kind::Bars, values)
    }

    /// The same panel with a line above a light area, behind the bars.
    #[must_use]
    pub fn line(self, name: &str, values: impl IntoIterator<Item = Option<Amount>>) -> Self {
        self.with(name, Kind::Line, values)
    }

    /// The same panel with a dashed line at a limit.
    #[must_use]
    pub fn bound(self, value: Amount) -> Self {
        Self { bound: Some(value.thousandths()), ..self }
    }

    fn with(
        mut self,
        name: &str,
        kind: Kind,
        values: impl IntoIterator<Item = Option<Amount>>,
    ) -> Self {
        let values = values.into_iter().map(|value| value.map(Amount::thousandths)).collect();
        self.series.push(Series { name: name.into(), kind, values });
        self
    }

    /// The highest value.
    fn peak(&self) -> u64 {
        self.series.iter().flat_map(|series| &series.values).flatten().copied().max().unwrap_or(0)
    }
}

impl Series {
    /// The values of `steps` steps in this number of columns. A column has the peak of its steps.
    fn columns(&self, steps: usize, columns: usize) -> Vec<Option<u64>> {
        let peak = |column: usize| {
            let from = column * steps / columns;
            let count = ((column + 1) * steps / columns - from).max(1);
            self.values.iter().skip(from).take(count).flatten().copied().max()
        };
        (0..columns).map(peak).collect()
    }
}
