//! A property of all judges, on random histories: every value that a finding ascribes to an
//! operation is that operation's.
//!
//! PROBLEM     A verdict can be right while its proof quotes a list that the reader never saw.
//! IDEA        Read sentences as a user does. `T3` names an operation, and `c2` one of the rows of
//!             this client. A value belongs to the operation that was named last, unless one of
//!             `PHRASES` says otherwise. Then look the operation up in the history.
//! CAVEATS     A new sentence that ascribes values in another way needs a phrase.

use std::collections::BTreeMap;

use splitbrain_core::{End, Finding, OperationId, Proof};
use splitbrain_histories::object::{OBJECTS, Object, shown};
use splitbrain_histories::{Budget, Record, Value};

use crate::store::{Flaw, Plan, judge, records};

/// The operation to which a phrase ascribes a value.
#[derive(Clone, Copy, Debug)]
enum Who {
    /// The one that is named last before the value.
    Last,
    /// The one that is named before that.
    Earlier,
    /// The one that is named next.
    Next,
    /// One of the finding's rows.
    Row,
}

/// What a phrase says about an operation and a value.
#[derive(Clone, Copy, Debug)]
enum Claim {
    /// The value is in its request or its answer.
    Has,
    Read,
    Wrote,
    /// One of its reads lacks the value.
    Lacks,
    /// The value is the sum of its answer.
    Total,
    /// The value is the sum of the coins in its answer.
    Coins,
    /// It tried to write the value, and failed.
    Refused,
    /// It wrote each value of the list.
    Appended,
    /// The list is a part of its answer.
    Part,
}

use Claim::{Appended, Coins, Has, Lacks, Part, Read, Refused, Total, Wrote};
use Who::{Earlier, Last, Next, Row};

/// `*` is the value, `_` another value, and `@` an operation. All phrases that fit count.
const PHRASES: &[(&str, Who, Claim)] = &[
    (" as *", Last, Read),
    (" shows *", Last, Read),
    (" showed *", Last, Read),
    (" wrote *", Last, Wrote),
    ("@ appended *", Last, Wrote),
    ("'s write of *", Last, Wrote),
    ("append of *", Last, Wrote),
    ("*, which @ wrote", Next, Wrote),
    ("*, which @ appended", Next, Wrote),
    ("the * that @ appended", Next, Wrote),
    ("shows _ but not *", Last, Lacks),
    ("a total of *", Last, Total),
    ("found *: transfers", Last, Total),
    ("* by @", Next, Has),
    ("* according to @", Next, Has),
    ("had returned, but is missing *", Earlier, Lacks),
    ("yet found *", Earlier, Has),
    ("without *", Last, Lacks),
    ("without the * that @", Last, Lacks),
    (" and appended *", Last, Appended),
    ("had already appended *", Last, Appended),
    ("end in *", Last, Part),
    ("which contains *", Last, Part),
    ("continues with *", Last, Part),
    ("diverge after *", Next, Part),
    ("*, though that write failed", Row, Refused),
    ("*, whose enqueue had failed", Row, Refused),
    ("*, whose send to", Row, Refused),
    ("so * from @", Next, Wrote),
    ("* was sent to", Next, Has),
    (" writes of * had ended", Row, Wrote),
    ("* was seen by @", Next, Read),
    ("tried to remove *", Row, Wrote),
    ("the other accounts hold *", Last, Total),
    ("* was acknowledged to @", Next, Wrote),
    ("* was accepted", Row, Wrote),
    ("coin * was shown", Row, Read),
    ("shows * coins", Last, Coins),
];

/// Behind these words, a sentence has only states and limits.
const STATES: &[&str] = &[
    ", but here ",
    ": before that, ",
    "but the increments sent",
    "but the acknowledged increments",
    "the increments total",
    "a multiple of",
    "but the total must be",
    "but there were",
];

#[test]
fn every_value_that_a_finding_ascribes_to_an_operation_is_that_operations() {
    let mut wrong: BTreeMap<String, String> = BTreeMap::new();
    // The store of these tests has no versions.
    for object in OBJECTS.iter().filter(|object| object.name != "versioned-kv") {
        let mut quotes = 0;
        for seed in 0..if object.models().is_empty() { 300 } else { 1_500 } {
            let (plan, model) = plan(object, seed);
            let text = plan.text();
            let records = records(&text);
            // Without a budget, the sentences of refutations are used.
            let states = if seed % 5 == 0 { 0 } else { 20_000 };
            let budget = Budget { states, ..Budget::default() };
            for finding in judge(object.name, model, &records, budget).findings {
                match check(&finding, &records) {
                    Ok(count) => quotes += count,
                    Err((phrase, why)) => {
                        _ = wrong.entry(phrase).or_insert(format!("{why}\n  {model} {plan:?}"));
                    }
                }
            }
        }
        if quotes == 0 && object.name != "mutex" {
            wrong.insert(object.name.into(), format!("{}: no finding has a value", object.name));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.into_values().collect::<Vec<_>>().join("\n"));
}

#[test]
fn reads_in_incompatible_orders_are_quoted_as_they_were_and_not_as_the_lists_went_on() {
    let steps = [
        "[:append 7 10]",
        "[:append 7 20]",
        "[:r 7 [10]]",
        "[:r 7 [20]]",
        "[:append 7 30]",
        "[:append 7 40]",
        "[:r 7 [20 40]]",
        "[:r 7 [10 30]]",
    ];
    let event = |kind, step| format!("{{:process 0, :type :{kind}, :f :txn, :value [{step}]}}\n");
    let text: String =
        steps.iter().flat_map(|step| ["invoke", "ok"].map(|kind| event(kind, step))).collect();
    let verdict = judge("list-append", "", &records(&text), Budget::default());
    let finding = verdict.findings.iter().find(|it| it.id == "incompatible-order").unwrap();
    let quoted = |reader, list| {
        [" read key 7", ""]
            .iter()
            .any(|verb| finding.sentence.contains(&format!("{reader}{verb} as {list}")))
    };
    assert!(quoted("T2", "[10]") && quoted("T3", "[20]"), "{}", finding.sentence);
}

#[test]
fn weak_models_quote_keys_and_values_that_are_not_numbers() {
    let event = |kind, f, value| {
        format!("{{:process 0, :type :{kind}, :f :{f}, :key :door, :value {value}}}\n")
    };
    let steps = [("write", ":open"), ("write", ":shut"), ("read", ":open")];
    let text: String = steps
        .iter()
        .flat_map(|(f, value)| ["invoke", "ok"].map(|kind| event(kind, f, value)))
        .collect();
    let verdict = judge("register", "read-your-writes", &records(&text), Budget::default());
    let sentence = &verdict.findings[0].sentence;
    assert!(
        sentence.starts_with("c1's read :door = :open misses c1's write :door=:shut"),
        "{sentence}"
    );
}

fn plan(object: &Object, seed: u64) -> (Plan, &'static str) {
    let mut rng = splitbrain_core::Rng::new(seed);
    let models = [vec![""; 1 + object.models().len() / 2], object.models()].concat();
    let plan = Plan {
        clients: *rng.pick(&[2, 3, 6]),
        timeouts: *rng.pick(&[0, 15]),
        values: *rng.pick(&[None, None, None, Some(12)]),
        is_simple: rng.below(3) == 0,
        flaw: *rng.pick(&[Flaw::Many, Flaw::Many, Flaw::Many, Flaw::Phantom, Flaw::Stale]),
        seed,
        ..Plan::new(object.name, *rng.pick(&[6, 12, 24]))
    };
    (plan, *rng.pick(&models))
}

/// Returns the number of values in a finding, or a misquote: its kind and its description.
fn check(finding: &Finding, records: &[Record]) -> Result<usize, (String, String)> {
    // The rows of a session guarantee are a cycle, without the reads that made a write known.
    let rows = match finding.id.starts_with("SESSION") {
        true => (0..).map(OperationId).take(records.len()).collect(),
        false => finding.operations.clone(),
    };
    let mut texts = vec![(&finding.sentence, rows)];
    match &finding.proof {
        None => (),
        Some(Proof::Cycle(edges)) => {
            let rows = texts[0].1.clone();
            let rows = || rows.iter().copied();
            texts
                .extend(edges.iter().map(|it| (&it.why, rows().chain([it.from, it.to]).collect())));
        }
        Some(Proof::Stuck { next, .. }) => {
            texts.extend(next.iter().map(|it| (&it.why, vec![it.operation])));
        }
    }
    for id in &finding.operations {
        let (row, record) = (shown(records, *id).text, &records[id.index()]);
        let quotes = Sentence::new(&row).quotes;
        if let Some((_, quote)) = quotes.iter().find(|(_, quote)| !holds(record, Has, quote)) {
            return Err(("row".into(), format!("the row {row:?} has {quote:?}: {record:?}")));
        }
    }
    let mut count = 0;
    for (text, rows) in texts {
        let sentence = Sentence::new(text);
        for (at, quote) in &sentence.quotes {
            for (who, claim) in sentence.claims(*at) {
                let named = sentence.operations(*at, who, &rows, records);
                if !named.iter().any(|it| holds(it, claim, quote)) {
                    let phrase = format!("{} {who:?} {claim:?}", finding.id);
                    let named: Vec<_> =
                        named.iter().map(|it| format!("{} → {}", it.asked, it.answered)).collect();
                    return Err((
                        phrase,
                        format!(
                            "{}: {text}\n  not {who:?} {claim:?} {quote:?}: {named:?}",
                            finding.id
                        ),
                    ));
                }
            }
            count += 1;
        }
    }
    Ok(count)
}

/// A value or a list in a sentence. In a list, `None` stands for elements that are left out.
#[derive(Clone, PartialEq, Debug)]
enum Quote {
    Value(i64),
    List(Vec<Option<i64>>),
}

/// A sentence with `_` for each quote and `@` for each name of an operation, and their places.
#[derive(Default)]
struct Sentence {
    form: Vec<char>,
    quotes: Vec<(usize, Quote)>,
    /// `T` or `c`, and the number.
    names: Vec<(usize, char, usize)>,
}

impl Sentence {
    fn new(text: &str) -> Self {
        let (mut sentence, mut rest) = (Self::default(), text);
        while let Some(first) = rest.chars().next() {
            let (at, after) = (sentence.form.len(), &rest[first.len_utf8()..]);
            let is_word = sentence.form.last().is_some_and(|it| it.is_alphanumeric() || *it == '#');
            let (sign, tail) =
                if let ('T' | 'c', false, Some((number, tail))) = (first, is_word, number(after)) {
                    sentence.names.push((at, first, usize::try_from(number).expect("it is small")));
                    ('@', tail)
                } else if let Some((quote, tail)) = sentence.quote(rest).filter(|_| !is_word) {
                    sentence.quotes.push((at, quote));
                    ('_', tail)
                } else {
                    (first, after)
                };
            sentence.form.push(sign);
            rest = tail;
        }
        sentence
    }

    /// Reads a quote at the beginning of `text`. A short number counts only behind an equals sign.
    fn quote<'a>(&self, text: &'a str) -> Option<(Quote, &'a str)> {
        if let Some((value, tail)) = number(text) {
            let is_value =
                value >= 1_000 || self.form.ends_with(&['=']) || self.form.ends_with(&['=', ' ']);
            return is_value.then_some((Quote::Value(value), tail));
        }
        let (items, tail) = match text.chars().next()? {
            '[' => text[1..].split_once(']')?,
            '"' => text[1..].split_once('"')?,
            _ => return None,
        };
        let item = |word: &str| match word {
            "..." => Some(None),
            word => word.parse().ok().filter(|value| *value >= 1_000).map(Some),
        };
        let items: Vec<_> = items.split_terminator([' ', ';']).map(item).collect::<Option<_>>()?;
        let is_piece = text.starts_with('"') && items.len() == 1;
        Some((if is_piece { Quote::Value(items[0]?) } else { Quote::List(items) }, tail))
    }

    /// What the sentence says about the quote at this place.
    fn claims(&self, at: usize) -> Vec<(Who, Claim)> {
        let [before, after] = [&self.form[..at], &self.form[at + 1..]].map(String::from_iter);
        if STATES.iter().any(|words| before.contains(words)) {
            return Vec::new();
        }
        let fits = |(phrase, ..): &&(&str, Who, Claim)| {
            let (left, right) = phrase.split_once('*').expect("a phrase has a value");
            before.ends_with(left) && after.starts_with(right)
        };
        let mut claims: Vec<_> = PHRASES.iter().filter(fits).map(|it| (it.1, it.2)).collect();
        if after.starts_with(" coins") {
            claims.retain(|(_, claim)| matches!(claim, Coins));
        }
        if claims.is_empty() {
            vec![(if before.contains('@') { Last } else { Next }, Has)]
        } else {
            claims
        }
    }

    /// The operations that `who` can be, for the quote at this place.
    fn operations<'a>(
        &self,
        at: usize,
        who: Who,
        rows: &[OperationId],
        records: &'a [Record],
    ) -> Vec<&'a Record> {
        let rows = rows.iter().map(|id| &records[id.index()]);
        let (before, after) = self.names.split_at(self.names.partition_point(|it| it.0 < at));
        let name = match who {
            Last => before.last(),
            Earlier => before.iter().rev().nth(1),
            Next => after.first(),
            Row => None,
        };
        match name {
            Some((_, 'T', number)) => records.get(*number).into_iter().collect(),
            Some((_, _, client)) => {
                rows.filter(|it| it.process.0 as usize + 1 == *client).collect()
            }
            None => rows.collect(),
        }
    }
}

fn number(text: &str) -> Option<(i64, &str)> {
    let (digits, tail) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    Some((digits.parse().ok()?, tail))
}

/// Whether a claim is true of an operation.
fn holds(record: &Record, claim: Claim, quote: &Quote) -> bool {
    let (mut read, mut wrote) = (Vec::new(), Vec::new());
    let is_read =
        |op: &&Value| matches!(op.list().and_then(|op| op.first()?.name()), Some("r" | "poll"));
    if &*record.function == "txn" {
        let ops = |value| Value::list(value).unwrap_or_default().iter();
        read.extend(ops(&record.answered).filter(is_read));
        wrote.extend(ops(&record.asked).filter(|op| !is_read(op)));
    } else {
        read.extend((record.end == End::Ok).then_some(&record.answered));
        wrote.push(&record.asked);
    }
    let has = |values: &[&Value]| values.iter().any(|value| contains(value, quote));
    match (claim, quote) {
        (Has, _) => has(&[&record.asked, &record.answered]) || has(&Vec::from_iter(&record.key)),
        (Read, _) => has(&read),
        (Wrote, _) => has(&wrote),
        (Lacks, _) => read.iter().any(|answer| !contains(answer, quote)),
        (Total, Quote::Value(total)) => numbers(&record.answered).iter().sum::<i64>() == *total,
        (Coins, Quote::Value(total)) => {
            numbers(&record.answered)
                .iter()
                .filter(|it| (10_000..30_000).contains(*it))
                .sum::<i64>()
                == *total
        }
        (Total | Coins, Quote::List(_)) => false,
        (Refused, _) => record.end == End::Failed && has(&wrote),
        (Appended, Quote::List(values)) => {
            values.iter().flatten().all(|value| holds(record, Wrote, &Quote::Value(*value)))
        }
        (Part, Quote::List(values)) => [&record.asked, &record.answered].iter().any(|text| {
            let whole: Vec<_> = numbers(text).into_iter().map(Some).collect();
            values.is_empty() || whole.windows(values.len()).any(|part| part == values)
        }),
        (Appended | Part, Quote::Value(_)) => holds(record, Has, quote),
    }
}

/// Whether the quote is the value or a part of it. A list must be quoted from its beginning to its
/// end.
fn contains(value: &Value, quote: &Quote) -> bool {
    let is_it = match quote {
        Quote::Value(quoted) => numbers(value).contains(quoted),
        Quote::List(quoted) => value.int().is_none() && is_quoted(&numbers(value), quoted),
    };
    let has = |part| contains(part, quote);
    is_it
        || value.items().is_some_and(|items| items.iter().any(has))
        || matches!(value, Value::Map(pairs) if pairs.iter().any(|(_, part)| has(part)))
}

fn is_quoted(list: &[i64], quoted: &[Option<i64>]) -> bool {
    match quoted.split_first() {
        None => list.is_empty(),
        Some((None, rest)) => (1..=list.len()).any(|skipped| is_quoted(&list[skipped..], rest)),
        Some((first, rest)) => list.first() == first.as_ref() && is_quoted(&list[1..], rest),
    }
}

/// All numbers in a value, in order.
fn numbers(value: &Value) -> Vec<i64> {
    match value {
        Value::Int(number) => vec![*number],
        Value::Text(text) => text.split(';').filter_map(|piece| piece.parse().ok()).collect(),
        Value::Map(pairs) => pairs.iter().flat_map(|(_, value)| numbers(value)).collect(),
        value => value.items().unwrap_or_default().iter().flat_map(numbers).collect(),
    }
}
