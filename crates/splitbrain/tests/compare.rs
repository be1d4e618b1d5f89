//! Comparisons: nodes that pass, but are worse; and baselines as people keep them.

use std::fs;
use std::panic::catch_unwind;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use splitbrain::workload::echo::{Echo, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Test, ms};
use splitbrain_core::Key;
use splitbrain_report::Style;
use splitbrain_search::comparison::{Baseline, Comparison};
use splitbrain_search::{Control, Plan};

const GOOD: u8 = 0;
const SLOW_START: u8 = 1;
const CHATTY: u8 = 2;
const DAWDLES: u8 = 3;
const WRONG: u8 = 4;
const RARELY_CHATTY: u8 = 5;

/// It answers after a pause, once it has heard from a peer or waited for one.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Greeter<const FLAW: u8> {
    is_ready: bool,
    waiting: Vec<(RequestId, Response)>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Ready,
    Answer,
}

impl<const FLAW: u8> Node for Greeter<FLAW> {
    type Api = Echo;
    type Message = bool;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.broadcast(true);
        cx.set_timer(Timer::Ready, ms(300));
        Self { is_ready: false, waiting: Vec::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        if !self.is_ready {
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "starting");
        }
        let Request::Echo { echo } = request;
        self.waiting.push((id, Response::EchoOk { echo }));
        if self.waiting.len() == 1 {
            cx.set_timer(Timer::Answer, ms(1)..=ms(if FLAW == DAWDLES { 12 } else { 9 }));
        }
        if FLAW == RARELY_CHATTY && cx.now().as_nanos() % 3_001 == 7 {
            (0..5).for_each(|_| cx.broadcast(false));
        }
        if FLAW == CHATTY && cx.choose(50) == 0 {
            cx.broadcast(false);
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, wants_reply: bool) {
        let is_late = cx.now().as_millis() >= 4_000;
        cx.always(FLAW != WRONG || !is_late, "no greeting is late");
        self.is_ready = true;
        if wants_reply && FLAW != SLOW_START {
            cx.send(from, false);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, _: Timer) {
        self.is_ready = true;
        self.waiting.drain(..).for_each(|(id, response)| cx.reply(id, response));
    }
}

fn test<const FLAW: u8>() -> Test<Greeter<FLAW>> {
    Test::new().seeds(0..100)
}

fn words(text: &impl ToString) -> String {
    text.to_string().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_node_that_passes_may_be_worse() {
    fn check<const FLAW: u8>(measure: &str) {
        test::<FLAW>().run().assert_valid();
        let compared = test::<FLAW>().compare_with(&test::<GOOD>());
        assert!(compared.is_worse() && !compared.is_valid(), "{compared}");
        assert!(words(&compared).contains(&format!("baseline: {measure} +")), "{compared}");
        let screen = compared.to_string();
        assert!(screen.contains("largest difference, seed") && screen.lines().count() < 24);
    }
    check::<SLOW_START>("unsuccessful operations");
    check::<CHATTY>("messages");
    let dawdles = test::<DAWDLES>().compare_with(&test::<GOOD>()).to_string();
    assert!(dawdles.lines().any(|it| it.contains("median latency") && it.contains("✗ +")));
}

#[test]
fn a_comparison_continues_while_a_metric_leans_one_way() {
    let (new, old) = (Test::<Greeter<RARELY_CHATTY>>::new, Test::<Greeter<GOOD>>::new);
    let fixed = new().seeds(0..200).compare_with(&old());
    assert!(
        fixed.is_valid() && words(&fixed).contains("possible regression in messages"),
        "{fixed}"
    );
    let continued = new().compare_with(&old());
    assert!(continued.is_worse(), "{continued}");

    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("baseline.json");
    old().compare(&file);
    assert!(new().compare(&file).is_worse());
    assert!(words(&old().compare(&file)).contains("200 runs"));
    // Earlier releases saved only 200 runs.
    fs::remove_file(&file).unwrap();
    old().seeds(0..200).compare(&file);
    assert_eq!(new().compare(&file).to_string(), fixed.to_string());
}

#[test]
fn a_better_node_is_not_worse() {
    let compared = test::<GOOD>().compare_with(&test::<CHATTY>());
    compared.assert_valid();
    assert!(compared.to_string().contains("✓ -"), "{compared}");
}

#[test]
fn a_failure_or_too_few_clusters_are_not_valid() {
    let compared = test::<WRONG>().compare_with(&test::<GOOD>());
    assert!(!compared.is_valid() && words(&compared).contains("starting with ALWAYS-VIOLATED"));
    let few = test::<GOOD>().seeds(0..13).compare_with(&test::<GOOD>());
    assert!(!few.is_valid() && few.to_string().contains("inconclusive"), "{few}");
}

#[test]
fn a_baseline_is_written_once_and_then_holds() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("baseline.json");
    assert!(!test::<GOOD>().compare(&file).is_valid());
    let text = fs::read_to_string(&file).unwrap();
    assert!(words(&test::<CHATTY>().compare(&file)).contains("To accept this change, delete"));
    assert_eq!(fs::read_to_string(&file).unwrap(), text);
    let on_windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let utf16 = on_windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.into_bytes(), on_windows.into_bytes(), utf16] {
        fs::write(&file, bytes).unwrap();
        test::<GOOD>().compare(&file).assert_valid();
    }
    let panic = catch_unwind(|| test::<GOOD>().nodes(2).compare(&file)).unwrap_err();
    let said = panic.downcast_ref::<String>().unwrap();
    assert!(said.contains("not tested on the same runs"), "{said}");
}

fn baseline(luck: u64, seeds: u64) -> Baseline {
    let control = Control { progress: &|_| (), stop: &AtomicBool::new(false) };
    let mut plan = Plan { seeds: 0..seeds, ..Plan::standard(1) };
    plan.config.operations = 40;
    let subject = splitbrain::subject::<Greeter<GOOD>>("greeter");
    Baseline::measure(&subject, &plan, luck, control).expect("the clusters can run")
}

#[test]
fn other_random_delays_are_hardly_ever_worse() {
    let all: Vec<Baseline> = (0..46).map(|luck| baseline(luck, 40)).collect();
    assert_ne!(all[0], all[1]);
    let pairs = all.iter().flat_map(|old| all.iter().map(move |new| (old, new)));
    let worse = pairs.filter(|(old, new)| Comparison::of(old, new, 0).unwrap().is_worse());
    assert!(worse.count() <= 2);
}

#[test]
fn a_file_of_version_1_opens() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/baseline-1.json");
    let text = fs::read_to_string(file).unwrap();
    let migrated = text.replace("\"swim\"", "\"swim-broadcast\"");
    assert_eq!(Baseline::from_json(&text).unwrap().to_json(), migrated);
}

#[test]
fn a_baseline_with_other_later_clusters_is_compared_in_the_first_ones() {
    let new = baseline(0, 120);
    let mut old: serde_json::Value = serde_json::from_str(&new.to_json()).unwrap();
    (50..120).for_each(|seed| old["clusters"][seed]["plan"] = 0.into());
    let old = Baseline::from_json(&old.to_string()).unwrap();
    let screen = Comparison::of(&old, &new, 0).unwrap().screen(Style::PLAIN, &[], &[]);
    assert!(screen.starts_with('✓') && screen.contains("70 runs left out"), "{screen}");
}

#[test]
fn a_damaged_file_is_refused_or_compared() {
    let (whole, mut rng) = (baseline(0, 15), Key::new(0).rng());
    let pieces = ["0", "18446744073709551615", "-1", "\"", ",", "]", "", "null", "\n<<<<<<< a\n"];
    let (text, mut read) = (whole.to_json(), 0);
    for _ in 0..600 {
        let numbers: Vec<_> = text.match_indices(':').map(|(at, _)| at + 1).collect();
        let from = *rng.pick(&numbers);
        let to = from + text[from..].find([',', '}']).unwrap();
        let damaged = format!("{}{}{}", &text[..from], rng.pick(&pieces), &text[to..]);
        if let Ok(other) = Baseline::from_json(&damaged) {
            read += 1;
            let _ = Comparison::of(&whole, &other, 0).map(|it| it.screen(Style::PLAIN, &[], &[]));
        }
    }
    assert!((30..300).contains(&read), "{read}");
}
