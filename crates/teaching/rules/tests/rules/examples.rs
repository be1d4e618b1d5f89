//! What a reader may type, and what they get back.

use splitbrain_rules::ErrorKind::{self, Invalid, Unsupported};
use splitbrain_rules::{Input, Rule, Scope, Type, Value};

use crate::differential::compare;
use crate::function::{NodeId, compile, evaluate};
use crate::generate::Case;

/// A rule, its type, and its result for the first set of inputs.
const ACCEPTED: &[(&str, &str, &str)] = &[
    ("last >= (term, 0)", "bool", "false"),
    ("last.0 > term || (last.0 == 2 && last.1 >= 5)", "bool", "true"),
    ("self . voted_for.is_none_or(|node| node == from)", "bool", "true"),
    ("self.voted_for == None || self.voted_for == Some(from)", "bool", "true"),
    ("match self.voted_for { None => true, Some(node) => node != from }", "bool", "false"),
    ("matches!(self.voted_for, Some(node) if node == from)", "bool", "true"),
    ("if let Some(n) = seen && n > 2 { n } else { 0 }", "u64", "3"),
    ("term_at( cx,index ) == term // the leader's term\n && ready", "bool", "false"),
    ("term.max(last.1) /* Lamport’s rule */ + 1", "u64", "6"),
    ("std::cmp::max(term, 9).min(u64::MAX)", "u64", "9"),
    ("acks.iter().flatten().count() + 1 >= cx.majority()", "bool", "true"),
    ("mine.iter().zip(theirs).all(|(a, b)| a <= b) && mine != theirs", "bool", "true"),
    ("(0..mine.len()).any(|i| mine[i] < theirs[i])", "bool", "true"),
    ("mine.iter().filter(|x| theirs.contains(x)).sum()", "u64", "9"),
    ("{ let top = mine.iter().max().unwrap_or(&0); top + 1 }", "u64", "5"),
    ("mine.iter().enumerate().max_by_key(|(_, n)| *n).map(|(i, _)| i)", "Option<usize>", "Some(2)"),
    ("[last, (3, 1)].iter().max_by_key(|(n, _)| n).map_or(0, |(_, p)| *p)", "u64", "1"),
    ("[last, (3, 1)].iter().max_by(|a, b| a.0.cmp(&b.0)).map_or(0, |it| it.1)", "u64", "1"),
    ("mine.first().map(|n| n).copied().unwrap_or(term)", "u64", "1"),
    ("match seen { Some(term) => term + 1, None => term }", "u64", "4"),
    ("mine.iter().fold(0, |sum, n| sum + n)", "u64", "9"),
    ("{ let term = term * 2; let (a, _) = last; (term, a) }", "(u64, u64)", "(6, 2)"),
    ("last.cmp(&(2, 4)).then(from.cmp(&from)) == Ordering::Greater", "bool", "true"),
    ("match small { 0..100 => 1, n @ 100..=255 => n }", "u8", "200"),
    ("match index { 0 => false, 1.. => true }", "bool", "true"),
    ("100 * 2u64.pow(tries) << 1", "u64", "800"),
    ("-128 - step", "i8", "-127"),
    ("usize::MAX as u64", "u64", "18446744073709551615"),
    ("ready.then_some(from)", "Option<NodeId>", "Some(NodeId(1))"),
    ("(term,)", "(u64,)", "(3,)"),
    ("last.0 - term", "u64", "panic: attempt to subtract with overflow"),
    ("mine[3]", "u64", "panic: index out of bounds: the len is 3 but the index is 3"),
    ("acks[1].expect(\"it has replied\")", "u64", "panic: it has replied"),
];

/// A rule for a `bool`, the text that the error points at, and a part of its message.
const INVALID: &[(&str, &str, &str)] = &[
    (" ", " ", "type an expression"),
    ("let ok = ready", "let ok =", "type only the part after `=`"),
    ("has_enough = index > 2", "has_enough =", "type only the part after `=`"),
    ("term = 3", "=", "use `==` to compare"),
    ("last.0 = 3", "=", "use `==` to compare"),
    ("seen.is_some_and(|n| n = term)", "=", "use `==` to compare"),
    ("term === 3", "===", "use `==`"),
    ("term !== 3", "!==", "use `!=`"),
    ("term => 3", "=>", "write `>=`"),
    ("seen.is_some_and(n => n > 1)", "=>", "`|x| …` for a closure"),
    ("ready and ready", "and", "use `&&`"),
    ("ready or ready", "or", "use `||`"),
    ("not ready", "not", "use `!`"),
    ("seen is None", "is", "`.is_none()`"),
    ("term in mine", "in", "contains"),
    ("ready ? true : false", "?", "`if condition { a } else { b }`"),
    ("(seen ?? 0) > 1", "??", "unwrap_or"),
    ("seen == null", "null", "write `None`"),
    ("True", "True", "write `true`"),
    ("!seen", "!seen", "use `.is_none()`"),
    ("mine.length > 1", "length", "write `.len()`"),
    ("mine.len > 1", "len", "call it as `.len()`"),
    ("mine.includes(term)", "includes", ".contains("),
    ("mine.all(|n| n > 1)", "all", "call `.iter()` first"),
    ("last[0] > 1", "last[0]", "`.0`, `.1`"),
    ("last.2 > 1", "2", "fields count from 0"),
    ("max(term, 1) > 1", "max", "`a.max(b)`"),
    ("Math.floor(index / 2) + 1 > 2", "Math.floor", "`/` already rounds down"),
    ("Math.ceil(index / 2) > 2", "Math.ceil", "`a.div_ceil(b)`"),
    ("Math.abs(term - 1) > 2", "Math.abs", "`a.abs_diff(b)`"),
    ("Math.min(term, 1) > 2", "Math.min", "`a.min(b)`"),
    ("floor(index / 2) > 2", "floor", "`/` already rounds down"),
    ("(index / 2).floor() > 2", "floor", "`/` already rounds down"),
    ("index.length > 2", "length", "already a number"),
    ("mine.min() > 2", "mine.min()", "`.iter().min()`"),
    ("mine.contains()", "mine.contains()", "takes 1 argument"),
    ("term.max(&last.0) > 2", "&last.0", "remove the `&`"),
    ("mine.first().map(|n| n).unwrap_or(term) > 2", "term", "add `.copied()`"),
    ("mine.contains(term)", "term", "borrow it with `&`"),
    ("(if seen.is_some() { seen } else { term + 1 }) > 2", "seen", "it may be `None`"),
    ("(match seen { Some(_) => seen, None => 1 }) > term", "seen", "it may be `None`"),
    ("(seen || term + 1) > 2", "||", "`.unwrap_or(…)`"),
    ("seen || ready", "seen", "`.is_some()`"),
    ("self.voted_for == Some(_)", "_", "`.is_some()`"),
    ("seen.is_none(), seen.unwrap_or(term)", ",", "in parentheses"),
    ("seen.map_or(|n| n > 1, true)", "|n| n > 1, true", "the default comes first"),
    ("[last].iter().max().1 > 2", "1", "it may be `None`"),
    ("(0..mine.len()).iter().any(|i| i > 1)", "iter", "leave out `.iter()`"),
    ("matches!(seen, None | Some(n))", "Some(n)", "give each a `match` arm"),
    ("2 ** tries > 1", "**", "pow"),
    ("2.pow(tries) > 1", "2", "`2u64`"),
    ("1 < term < 5", "<", "cannot be chained"),
    ("index as u64 < term", "as", "parentheses"),
    ("drift<-1", "<-", "put a space"),
    ("term ≥ 3", "≥", "type `>=`"),
    ("seen.expect(“set”) > 1", "“", "type `\"`"),
    ("term >\u{a0}3", "\u{a0}", "plain space"),
    ("(term > 3", "(", "needs a `)`"),
    ("term >", ">", "not complete"),
    ("term 3", "3", "is an operator missing"),
    ("trem > 3", "trem", "did you mean `term`?"),
    ("term", "term", "expected `bool`, found `u64`"),
    ("term > index", "index", "convert it with `as u64`"),
    ("self.voted_for == from", "from", "wrap it in `Some(…)`"),
    ("term > seen", "seen", "it may be `None`"),
    ("mine.iter().any(|n| term == n)", "n", "dereference it with `*`"),
    ("if ready { true }", "if ready { true }", "needs an `else`"),
    ("match seen { Some(0) | None => true }", "seen", "`Some(1)` is not covered"),
    ("match index { 0..=usize::MAX => true }", "index", "is not covered"),
    ("{ let Some(n) = seen; n > 1 }", "Some(n)", "`None` is not covered"),
    ("small < 256", "256", "doesn't fit into `u8`"),
    ("term > -1", "-1", "cannot be negative"),
    ("small == 255 + 1", "255 + 1", "attempt to add with overflow"),
    ("term / 0 > 1", "term / 0", "attempt to divide by zero"),
];

const UNSUPPORTED: &[(&str, &str, &str)] = &[
    ("ready;", ";", "remove the `;`"),
    ("{ ready; }", ";", "discards"),
    ("return ready", "return", "leave out `return`"),
    ("{ for n in mine {} true }", "for", "cannot loop"),
    ("seen? > 1", "seen?", "cannot use `?`"),
    ("self.role == 1", "self.role", "you can use `term`, `index`,"),
    ("voted_for.is_none()", "voted_for.is_none()", "did you mean `self.voted_for`?"),
    ("term_at(cx, index - 1) > 1", "term_at(cx, index - 1)", "not on offer"),
    ("{ let index = 0; term_at(cx, index) > 1 }", "term_at(cx, index)", "not on offer"),
    ("from.0 > 1", "0", "cannot look inside"),
    ("seen.isSome()", "isSome", "did you mean `is_some`?"),
    ("term.isqrt() > 1", "isqrt", "cannot call `isqrt` on `u64`"),
    ("term * 1.5 > 1", "1.5", "only use integers"),
    ("index > mine.len() // 2 + 1", "//", "starts a comment"),
    ("index > mine.len() //2*1", "//", "starts a comment"),
    ("index > mine.len() // 2.0", "//", "starts a comment"),
    ("index > mine.len() // (2)", "//", "starts a comment"),
    ("term_at(index) > 1", "term_at(index)", "did you mean `term_at(cx, index)`?"),
    ("match self.voted_for { None => true, Some(from) => true, _ => false }", "from", "new `from`"),
    ("index == 0 || matches!(seen, Some(term))", "term", "`Some(x) if x == term`"),
    ("matches!(self.voted_for, None | Some(from))", "from", "`Some(x) if x == from`"),
    ("if let Some(term) = seen { true } else { term > 1 }", "term", "new `term`"),
    ("match seen { null => true, _ => false }", "null", "write `None`"),
    ("matches!(seen, none)", "none", "write `None`"),
    ("!matches!(index, ..=1)", "..=1", "give this range a start"),
    ("mine.iter().sum() > 1", "mine.iter().sum()", "`.sum::<u64>()`"),
    ("(0..term).any(|n| n > 1)", "0..term", "`(0..list.len())`"),
    ("seen.map(|n| &n).is_some()", "&n", "may outlive"),
    ("mine.iter().max_by_key(|n| n).is_some()", "n", "may outlive"),
    ("{ let n = 255u8; n + 1 > small }", "n + 1", "would always panic"),
    ("match term { LIMIT => true }", "LIMIT", "not on offer"),
];

#[test]
fn rules_give_their_values() {
    for (text, gives, result) in ACCEPTED {
        let rule = compile(text, gives).unwrap_or_else(|error| panic!("{text}: {error}"));

        assert_eq!(evaluate(&rule, 0), *result, "{text}");
    }
}

#[test]
fn invalid_rust_is_explained_at_its_place() {
    check_errors(INVALID, Invalid);
}

#[test]
fn what_may_be_valid_rust_is_only_unsupported() {
    check_errors(UNSUPPORTED, Unsupported);
}

#[test]
fn rustc_agrees_with_the_examples() {
    let accepted = ACCEPTED.iter().map(|(text, gives, _)| (*text, *gives));
    let invalid = INVALID.iter().map(|(text, ..)| (*text, "bool"));

    // A batch has one case on each line, and rustc gives up at an error in a token or bracket.
    let fits_batch = |text: &str| text.is_ascii() && !text.contains('\n') && text != "(term > 3";
    let cases = accepted.chain(invalid).filter(|(text, _)| fits_batch(text));

    compare(&cases.map(|(text, gives)| Case { text: text.to_owned(), gives }).collect::<Vec<_>>());
}

#[test]
fn a_panic_points_at_its_expression() {
    let scope = Scope {
        inputs: vec![Input { text: "n".into(), ty: "u8".parse().unwrap() }],
        gives: Type::Bool,
        other_words: Vec::new(),
    };
    let rule = Rule::compile("1 < n * 2", &scope).unwrap();

    assert_eq!(rule.evaluate(&[Value::Int(127)]), Ok(Value::Bool(true)));
    assert_eq!(rule.evaluate(&[Value::Int(128)]).unwrap_err().place, 4..9);

    for wrong_inputs in [&[][..], &[Value::Int(i128::MAX)], &[Value::Bool(true)]] {
        assert!(rule.evaluate(wrong_inputs).unwrap_err().message.contains("types"));
    }
}

#[test]
fn the_start_of_an_input_suggests_all_of_it() {
    let input = Input { text: "self.answers.len()".into(), ty: "usize".parse().unwrap() };
    let scope = Scope { inputs: vec![input], gives: Type::Bool, other_words: Vec::new() };
    let error = Rule::compile("self.answers.length > 1", &scope).unwrap_err();

    assert!(error.message.contains("did you mean `self.answers.len()`?"), "{error}");
}

#[test]
fn a_constant_that_is_on_offer_can_only_be_compared() {
    let input = |text: &str| Input { text: text.into(), ty: Type::Opaque("State".into()) };
    let inputs = vec![input("state"), input("State::Dead")];
    let scope = Scope { inputs, gives: Type::Bool, other_words: vec!["State".into()] };

    let error = Rule::compile("matches!(state, State::Dead)", &scope).unwrap_err();

    assert_eq!(error.kind, Unsupported);
    assert!(error.message.ends_with("`== State::Dead`"), "{error}");
    assert!(Rule::compile("state == State::Dead", &scope).is_ok());
}

#[test]
fn types_print_as_they_are_written() {
    for text in ["bool", "&[(usize, Option<NodeId>)]", "(i8,)", "Option<&u64>"] {
        assert_eq!(text.parse::<Type>().unwrap().to_string(), text);
    }
    assert!("Vec<u8>".parse::<Type>().is_err());
}

#[test]
fn an_opaque_value_comes_back_only_as_its_own_type() {
    let value = Value::opaque(NodeId(2));

    assert_eq!(value.to_opaque(), Some(NodeId(2)));
    assert_eq!(value.to_opaque::<u16>(), None);
}

fn check_errors(examples: &[(&str, &str, &str)], kind: ErrorKind) {
    let differences = examples.iter().filter_map(|&(text, place, message)| {
        let Err(error) = compile(text, "bool") else { return Some(format!("{text}: accepted")) };
        let marked = &text[error.place.clone()];

        let is_expected = error.kind == kind && marked == place && error.message.contains(message);
        (!is_expected).then(|| format!("{text}: {:?} at `{marked}`: {error}", error.kind))
    });

    let differences: Vec<String> = differences.collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
