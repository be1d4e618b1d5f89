//! Scales: round numbers, and their short names.

use super::{Axis, Chart, Panel};

impl Panel {
    /// The round value at the top of the panel.
    pub(super) fn top(&self) -> u64 {
        let most = self.peak().max(self.bound.unwrap_or(0)).max(self.least_top);
        if most == 0 { 1_000 } else { round_up(most, &[10, 12, 15, 20, 25, 30, 40, 50, 60, 80]) }
    }

    /// A value with its unit: `1.5k/s`, `800ms`, `2s`.
    pub(super) fn label(&self, value: u64) -> String {
        match self.unit.as_str() {
            "ms" if value >= 1_000_000 => short(value / 1_000) + "s",
            unit => short(value) + unit,
        }
    }
}

/// The same panels, with one scale.
pub fn same_scale(panels: [Panel; 2]) -> [Panel; 2] {
    let least_top = panels[0].peak().max(panels[1].peak());
    panels.map(|panel| Panel { least_top, ..panel })
}

impl Chart {
    /// Round places on the axis, with their names: the beginning, and at most `most` further ones.
    pub(super) fn ticks(&self, most: u64) -> Vec<(u64, String)> {
        const MINUTE: u64 = 60_000;
        const HOUR: u64 = 60 * MINUTE;
        let least = self.end().div_ceil(most);
        let (size, unit, round): (u64, &str, &[u64]) = match (self.axis, least) {
            (Axis::Rate, _) => (self.step.max(1), "/s", &[10, 20, 30, 40, 50]),
            (Axis::Seconds, ..=30_000) => (1, "s", &[10, 20, 30, 50]),
            (Axis::Seconds, _) if least <= HOUR / 2 => (MINUTE, "min", &[10, 20, 30, 50]),
            (Axis::Seconds, _) if least <= HOUR * 12 => (HOUR, "h", &[10, 20, 30, 60]),
            (Axis::Seconds, _) => (HOUR * 24, "d", &[10, 20, 50]),
        };
        let apart = round_up(least.div_ceil(size), round).saturating_mul(size);
        let name = |at: u64| match (at, unit) {
            (0, _) => "0".into(),
            (_, "s" | "/s") => short(at) + unit,
            _ => format!("{}{unit}", at / size),
        };
        let places = (0..=self.end() / apart).map(|tick| tick * apart);
        places.map(|at| (at, name(at))).collect()
    }
}

/// The smallest whole number that is not below `value`, and begins with one of these two digits.
pub fn round_up(value: u64, digits: &[u64]) -> u64 {
    let tenths = (0..20).flat_map(|power| {
        digits.iter().map(move |digits| u128::from(*digits) * 10_u128.pow(power))
    });
    let mut round = tenths.filter(|it| it % 10 == 0).filter_map(|it| u64::try_from(it / 10).ok());
    round.find(|round| *round >= value).unwrap_or(value)
}

/// Thousandths in about three digits: `0.25`, `160`, `1.5k`, `20M`.
pub fn short(thousandths: u64) -> String {
    let (mut value, mut prefixes) = (thousandths, ["k", "M", "G", "T", "P"].into_iter());
    let mut prefix = "";
    while value >= 1_000_000 {
        (value, prefix) = (value / 1_000, prefixes.next().unwrap_or_default());
    }
    let decimals = match value {
        0..1_000 => 3,
        1_000..10_000 => 2,
        10_000..100_000 => 1,
        _ => 0,
    };
    let part = format!("{:03}", value % 1_000);
    let text = format!("{}.{}", value / 1_000, part[..decimals].trim_end_matches('0'));
    format!("{}{prefix}", text.trim_end_matches('.'))
}
