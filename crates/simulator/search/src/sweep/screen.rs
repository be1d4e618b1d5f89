//! A sweep as a chart, as a screen and as JSON.

use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use splitbrain_report::chart::{Chart, Panel, short};
use splitbrain_report::{COLUMNS, Ink, Line, Step, Style, next_lines, write};
use splitbrain_sim::measures::{Amount, Measure};
use splitbrain_term::text::{count, plural, shown, span, wrapped};

use super::{Point, Sweep};
use crate::campaign::{figures, share};

/// The table stands below the bars of the chart: the column of the first bar, and their width.
const TABLE: (usize, usize) = (20, 6);
/// The height of a screen.
const ROWS: usize = 23;

impl Sweep {
    /// Goodput and latency against the rate.
    pub fn chart(&self) -> Chart {
        let all = |measure: Measure| self.points.iter().map(move |it| it.value(measure.clone()));
        let load = Panel::new("").unit("/s").line("offered", all(Measure::Offered));
        let latency = Panel::new("latency").unit("ms").line("p99", all(Measure::P99Ms));
        Chart::by_rate(self.points[0].rate)
            .titled(&format!("{}: {}", self.program, self.headline()))
            .panel(load.bars("goodput", all(Measure::Goodput)))
            .panel(latency.bars("p50", all(Measure::P50Ms)))
    }

    /// The screen. `picture` is the file with the chart, if there is one.
    pub fn screen(&self, style: Style, elapsed: Duration, picture: Option<&Path>) -> String {
        let (ink, mark) = match (self.finding(), self.capacity()) {
            (Some(_), _) => (Ink::Bad, "✗ "),
            (None, None) => (Ink::Strong, "? "),
            (None, Some(_)) => (Ink::Plain, ""),
        };
        let head = Line::default().then(ink, mark).then(Ink::Strong, shown(&self.program, 26));
        let head = head.then(Ink::Plain, format!("  {}", self.headline()));
        let above = vec![head.flush_right(Ink::Dim, span(elapsed))];
        let above = [above, paragraph(Ink::Plain, &self.sentence())].concat();
        let picture = picture.map(|file| Step {
            command: file.display().to_string(),
            what: "this chart (raw data is in the .json file)".into(),
        });
        let next = next_lines(picture.as_slice());
        let below = [self.table(), paragraph(Ink::Dim, &self.conditions()), next].concat();
        let chart = self.chart().lines(ROWS - above.len() - below.len());
        write([above, chart, below].concat(), style)
    }

    /// The sweep as JSON, with stable names.
    pub fn describe(&self) -> Value {
        let point = |point: &Point| {
            let busiest =
                point.busiest().map(|(node, busy)| json!({"node": node, "percent": busy}));
            let (figures, finding) = (figures(&point.tally), &point.finding);
            json!({ "rate": point.rate, "figures": figures, "busiest": busiest, "finding": finding })
        };
        json!({
            "program": self.program,
            "seed": self.seed,
            "nodes": self.nodes,
            "deployment": self.deployment,
            "measured_ms": u64::try_from(self.lasts.as_millis()).unwrap_or(u64::MAX),
            "answers_judged": false,
            "capacity": self.capacity(),
            "rates": self.points.iter().map(point).collect::<Vec<_>>(),
        })
    }

    fn headline(&self) -> String {
        match self.capacity() {
            Some(capacity) => {
                format!("capacity: about {} users per second", count(rough(capacity)))
            }
            None if self.points.iter().all(|it| it.goodput() == 0) => "no user was served".into(),
            None => "capacity was not reached".into(),
        }
    }

    /// Up to which rate the cluster keeps up, and what happens at the highest one.
    fn sentence(&self) -> String {
        if let Some((rate, finding)) = self.finding() {
            return format!("At {}/s, {}: {}", count(rate.into()), finding.id, finding.sentence);
        }
        let (Some(first), Some(last)) = (self.points.first(), self.points.last()) else {
            return String::new();
        };
        let served =
            |it: &Point| it.value(Measure::ServedPercent).unwrap_or_default().thousandths();
        let p99 = |point: &Point| point.tally.latency.quantile(99, 100);
        let keeps_up = |point: &&Point| {
            served(point) * 100 >= served(first) * 80 && p99(point) <= p99(first).map(|it| it * 3)
        };
        let knee = self.points.iter().take_while(keeps_up).last().filter(|_| served(first) > 0);
        let Some(knee) = knee else { return "Try a longer --timeout, or faster handlers.".into() };
        let busiest = knee.busiest().map(|(node, busy)| format!(", and {node} is {busy} % busy"));
        let refused =
            first.value(Measure::RefusedPercent).unwrap_or_default().thousandths() / 1_000;
        let refused =
            (refused > 0).then(|| format!(" Even at light load, {refused} % are rejected."));
        format!(
            "p99 latency stays within 3x of its light-load value up to {}/s{}. At {}/s, {} of \
             the users are served.{}",
            count(knee.rate.into()),
            busiest.unwrap_or_default(),
            count(last.rate.into()),
            share(last.value(Measure::ServedPercent)),
            refused.unwrap_or_default()
        )
    }

    fn table(&self) -> Vec<Line> {
        let row = |name: &str, value: &dyn Fn(&Point) -> Option<Amount>| {
            let cell = |point| value(point).map_or("–".into(), |it| cell(it.thousandths()));
            let cells =
                self.points.iter().map(|point| format!("{:>1$} ", cell(point), TABLE.1 - 1));
            let name = Line::indented(2).then(Ink::Dim, name).up_to(TABLE.0);
            name.then(Ink::Plain, cells.collect::<String>())
        };
        vec![
            row("users per second", &|point| Some(Amount::whole(point.rate.into()))),
            row("goodput", &|point| point.value(Measure::Goodput)),
            row("served, %", &|point| point.value(Measure::ServedPercent)),
            row("their p50, ms", &|point| point.value(Measure::P50Ms)),
            row("their p99, ms", &|point| point.value(Measure::P99Ms)),
        ]
    }

    fn conditions(&self) -> String {
        let handlers = match self.deployment.machines.handler_us {
            0 => "handlers are instant unless the node simulates work".into(),
            micros => format!("each handler takes {}", span(Duration::from_micros(micros))),
        };
        let load = self.deployment.load.clone().unwrap_or_default();
        format!(
            "{}, no faults, {handlers}; {} at each rate, timeout {}. Responses were not \
             checked; use --rate to check.",
            plural(self.nodes.into(), "node"),
            span(self.lasts).replace(".00", "").replace(" s", "s"),
            span(Duration::from_millis(load.timeout_ms)).replace(".00", "").replace(" s", "s"),
        )
    }
}

fn paragraph(ink: Ink, text: &str) -> Vec<Line> {
    let lines = wrapped(text, COLUMNS - 2, 3).into_iter();
    lines.map(|text| Line::indented(2).then(ink, text)).collect()
}

/// Thousandths in at most five characters, without decimals from ten on.
fn cell(thousandths: u64) -> String {
    match thousandths {
        1_000..10_000 => short(thousandths / 100 * 100),
        10_000..10_000_000 => (thousandths / 1_000).to_string(),
        _ => short(thousandths),
    }
}

/// A number, rounded to two digits.
fn rough(number: u64) -> u64 {
    let unit = 10_u64.pow(number.max(10).ilog10() - 1);
    (number + unit / 2) / unit * unit
}
