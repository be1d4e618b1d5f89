//! Charts as text and as SVG.

use splitbrain_core::ms;
use splitbrain_term::text::width;

use super::*;
use crate::style::{Glyphs, Style};

fn whole(values: &[u64]) -> Vec<Option<Amount>> {
    values.iter().map(|value| Some(Amount::whole(*value))).collect()
}

fn at(seconds: u64) -> Time {
    Time::ZERO + ms(seconds * 1_000)
}

/// A retry storm that outlives a slow node.
fn storm(name: &str) -> Chart {
    let load =
        Panel::new("load").unit("/s").line("offered", whole(&[160, 160, 300, 480, 480, 480]));
    let load = load.bars("goodput", whole(&[160, 160, 100, 1, 0, 0]));
    let queue = Panel::new("").bars(name, whole(&[0, 1, 500, 1_000, 2_000, 3_000]));
    let chart = Chart::new(ms(5_000)).panel(load).panel(queue.bound(Amount::whole(1_000)));
    chart.band(at(10), at(20), &format!("slow {name}")).mark(at(10), "it goes wrong")
}

#[test]
fn a_storm_as_text() {
    let expected = "
  ⣿ offered   500/s┤                    ┊         ⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿
  █ goodput        │                    ⣶⣶⣶⣶⣶⣶⣶⣶⣶⣶⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿
    load           │████████████████████▅▅▅▅▅▅▅▅▅▅▁▁▁▁▁▁▁▁▁▁⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿⣿
  █ queue        3k┤                    ┊                             ██████████
                   │                    ┊                   ████████████████████
                 1k┤╌╌╌╌╌╌╌╌╌╌▁▁▁▁▁▁▁▁▁▁▄▄▄▄▄▄▄▄▄▄██████████████████████████████
                   └──────────┴5s───────┴10s──────┴15s──────┴20s──────┴25s──30s┴
  slow queue                            ░░░░░░░░░░░░░░░░░░░░
                                        ▲ it goes wrong
";
    assert_eq!(storm("queue").text(Style::PLAIN, 9), expected[1..]);
    let ascii = storm("queue").text(Style { glyphs: Glyphs::Ascii, ..Style::PLAIN }, 12);
    assert!(ascii.is_ascii() && !ascii.contains('?'), "{ascii}");
}

#[test]
fn names_stay_text_and_fit() {
    let long = "日本".repeat(99);
    for name in ["<script>&\"", "\u{1b}[2J\n", &long] {
        let chart = storm(name).titled(name).band(at(0), at(30), name).band(at(1), at(2), "x y");
        for lines in 6..=12 {
            let text = chart.text(Style::PLAIN, lines);
            assert!(text.lines().count() <= lines && !text.contains('\u{1b}'), "{text}");
            assert!(text.lines().all(|line| width(line) <= 80), "{text}");
        }
        assert!(!chart.svg().contains("<script") && !chart.svg().contains('\u{1b}'));
    }
}

#[test]
fn a_peak_among_many_values_is_seen() {
    let values = (0..43_200).map(|at| Some(Amount::whole(u64::from(at == 30_000))));
    let chart = Chart::new(ms(60_000)).panel(Panel::new("").bars("errors", values));
    let text = chart.text(Style::PLAIN, 12);
    assert!(text.matches('█').count() == 1 + 5 && text.contains("┴10d"), "{text}");
}

/// The viewer draws the data of any folder.
#[test]
fn extreme_data_does_no_harm() {
    let text = serde_json::to_string(&storm("queue")).unwrap();
    assert_eq!(serde_json::from_str::<Chart>(&text).unwrap(), storm("queue"));
    for number in ["5000", "10000", "20000", "160000", "1000000"] {
        for extreme in [0, u64::MAX] {
            let mut changed = text.clone();
            for before in [':', '['] {
                let [old, new] = [number, &extreme.to_string()].map(|it| format!("{before}{it},"));
                changed = changed.replacen(&old, &new, 1);
            }
            let chart: Chart = serde_json::from_str(&changed).unwrap();
            assert!(!chart.svg().contains("NaN") && chart.text(Style::PLAIN, 12).contains('└'));
        }
    }
    assert!(Chart::new(Duration::ZERO).text(Style::PLAIN, 12).contains('└'));
}
