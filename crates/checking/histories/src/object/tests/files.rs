//! Tests with histories from other tools: the object that is guessed for them, and the verdict.

use super::*;

/// Returns the guessed object for a file, and the verdict.
fn said(file: &str, initial: &str) -> Result<(&'static str, Verdict), String> {
    let records = read(file).1;
    let initial = Value::parse(initial).expect("a value");
    let object = guess(&records)?;
    let (models, assumptions, budget) = (&[], &[], Budget::default());
    let question = Question { records: &records, initial: &initial, models, assumptions, budget };
    let verdict = judge_guessed(object, &question).map_err(|why| why.to_string())?;
    Ok((object.name, verdict))
}

/// Parses events with one line each: `process type function value`, and further fields.
fn events(lines: &str) -> String {
    let line = |line: &str| {
        let mut words = line.trim().splitn(4, ' ');
        let mut word = || words.next().expect("process, type, function and value");
        let (process, kind, f, value) = (word(), word(), word(), word());
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    lines.lines().filter(|it| !it.trim().is_empty()).map(line).collect()
}

#[track_caller]
fn expect(lines: &str, object: &str, validity: Validity, words: &[&str]) {
    let (found, verdict) = said(&events(lines), "nil").expect("it is known what it is");
    assert_eq!((found, verdict.validity()), (object, validity), "{lines}\n{verdict:?}");
    let text = format!("{verdict:?}");
    for word in words {
        assert!(text.contains(word), "{word} is missing: {text}");
    }
}

#[test]
fn ids_and_elements_are_of_any_kind() {
    let ids = |one: &str, other: &str| {
        events(&format!(
            "3 invoke generate nil\n3 ok generate {one}\n4 invoke generate nil\n4 ok generate {other}"
        ))
    };
    let judged = |one: &str, other: &str| said(&ids(one, other), "nil").expect("ids").1;
    let long = "987654321098765432109876543210";
    assert_eq!(judged(long, "987654321098765432109876543211").validity(), Validity::Valid);
    let twice = judged(long, &format!("{long}N"));
    assert_eq!(twice.findings[0].id, "ID-DUPLICATE");
    assert_eq!(twice.findings[0].sentence, format!("{long} was issued twice: to c4 and to c5"));
    assert_eq!(judged("{:a 1 :b 2}", "{:b 2 :a 1}").validity(), Validity::Invalid);
    assert_eq!(judged("7", "\"7\"").validity(), Validity::Valid);

    for element in ["\"pear\"", "-4", ":k", "[1 2]", "{:a 1}", "99999999999999999999"] {
        let add = format!("0 invoke add {element}\n0 ok add {element}\n1 invoke read nil\n");
        expect(&format!("{add}1 ok read #{{{element}}}"), "set-full", Validity::Valid, &[]);
        let lost = format!("{add}1 ok read #{{}}");
        let (_, verdict) = said(&events(&lost), "nil").expect("a set");
        let sentence = &verdict.findings[0].sentence;
        let expected =
            format!("{element} was acknowledged to c1, yet the final read by c2 does not show it");
        assert_eq!(*sentence, expected);
    }
}

#[test]
fn a_missing_list_is_an_empty_one() {
    expect(
        "0 invoke read nil\n0 ok read nil\n0 invoke broadcast 8\n0 ok broadcast 8\n\
         1 invoke read nil\n1 ok read [8]",
        "broadcast",
        Validity::Valid,
        &[],
    );
    expect(
        "0 invoke add 8\n0 ok add 8\n0 invoke read nil\n0 ok read nil",
        "set-full",
        Validity::Invalid,
        &["SET-LOST"],
    );
    let polls = |second: &str| {
        format!(
            "0 invoke assign [\"a\" \"b\"]\n0 ok assign [\"a\" \"b\"]\n\
             0 invoke send [[:send \"a\" 5]]\n0 ok send [[:send \"a\" [0 5]]]\n\
             0 invoke poll [[:poll]]\n0 ok poll [[:poll {{\"a\" [[0 5]], \"b\" {second}}}]]"
        )
    };
    let judged = |second| said(&events(&polls(second)), "nil").expect("logs").1;
    assert_eq!(judged("nil"), judged("[]"));
    assert!(judged("nil").findings.is_empty());
}

#[test]
fn whole_numbers_are_the_same_however_they_are_written() {
    for zero in ["0N", "+0", "-0", "0.0", "0M", "0.00M"] {
        let lines = format!("0 invoke write 0\n0 ok write 0\n1 invoke read nil\n1 ok read {zero}");
        expect(&lines, "register", Validity::Valid, &[]);
    }
    let other = "0 invoke write 0\n0 ok write 0\n1 invoke read nil\n1 ok read 0.5";
    expect(other, "register", Validity::Invalid, &[]);
}

#[test]
fn counters_that_must_be_right_at_the_end_have_last_reads() {
    let behind = "0 invoke add 4\n0 ok add 4\n1 invoke read nil\n1 ok read 0\n1 invoke read nil\n";
    let last = |sum: i32, delta: &str| {
        let end = format!("{{:process 1, :type :ok, :f :read, :value {sum}, :final? true}}");
        said(&(events(&behind.replace("add 4", delta)) + &end), "nil").expect("a counter")
    };
    let validity = |(name, verdict): (&'static str, Verdict)| (name, verdict.validity());
    assert_eq!(validity(last(4, "add 4")), ("g-counter", Validity::Valid));
    assert_eq!(validity(last(-4, "add -4")), ("pn-counter", Validity::Valid));
    assert_eq!(validity(last(3, "add 4")), ("g-counter", Validity::Invalid));
    // Without marked reads, the object may be either counter. So the history is invalid only if it
    // is wrong as both.
    expect(
        &format!("{behind}1 ok read 4"),
        "counter",
        Validity::Unknown,
        &["-m counter or -m pn-counter"],
    );
    expect(&format!("{behind}1 ok read 5"), "counter", Validity::Invalid, &[]);
}

#[test]
fn tests_of_jepsen_are_recognised_by_their_values() {
    let rows =
        "0 invoke write 6\n0 ok write 6\n1 invoke write 9\n1 ok write 9\n2 invoke read nil\n";
    expect(&format!("{rows}2 ok read #{{6 9}}"), "comments", Validity::Valid, &[]);
    expect(&format!("{rows}2 ok read [9]"), "comments", Validity::Invalid, &["CAUSAL-REVERSE"]);
    // Each key is judged separately.
    let keyed = "0 invoke write [:a 6]\n0 ok write [:a 6]\n1 invoke write [:b 9]\n1 ok write [:b 9]\n\
                 2 invoke read [:b nil]\n2 ok read [:b #{9}]";
    expect(keyed, "comments", Validity::Valid, &[]);

    let fork = |second: &str| {
        format!(
            "0 invoke write [[:w 6 1]]\n0 ok write [[:w 6 1]]\n1 invoke write [[:w 7 1]]\n\
             1 ok write nil\n2 invoke read [[:r 6 nil] [:r 7 nil]]\n\
             2 ok read [[:r 6 1] [:r 7 nil]]\n3 invoke read [[:r 7 nil] [:r 6 nil]]\n3 ok read {second}"
        )
    };
    expect(&fork("[[:r 7 1] [:r 6 1]]"), "long-fork", Validity::Valid, &[]);
    expect(&fork("[[:r 7 1] [:r 6 nil]]"), "long-fork", Validity::Invalid, &["LONG-FORK"]);

    let echo = |text: &str| {
        format!(
            "0 invoke echo \"hi\"\n0 ok echo {{:type \"echo_ok\", :echo {text}, :in_reply_to 4}}"
        )
    };
    expect(&echo("\"hi\""), "echo", Validity::Valid, &[]);
    expect(&echo("\"ho\""), "echo", Validity::Invalid, &["ECHO-WRONG"]);

    let mixed = "0 invoke write 6\n0 ok write 6\n1 invoke read nil\n1 ok read 6\n1 invoke read nil\n1 ok read [6]";
    assert!(said(&events(mixed), "nil").expect_err("neither").contains("lists and single values"));
}

#[test]
fn queues_are_drained_in_the_end() {
    let filled = "0 invoke enqueue 6\n0 ok enqueue 6\n1 invoke enqueue 9\n1 ok enqueue 9\n\
                  0 invoke dequeue nil\n0 ok dequeue 9\n";
    let drain = |taken: &str| format!("{filled}1 invoke drain nil\n1 ok drain {taken}");
    expect(&drain("[6]"), "total-queue", Validity::Valid, &[]);
    expect(&drain("[6 9]"), "total-queue", Validity::Valid, &["redelivered"]);
    expect(&drain("nil"), "total-queue", Validity::Invalid, &["QUEUE-LOST"]);
    expect(&drain("[6 8]"), "total-queue", Validity::Invalid, &["QUEUE-PHANTOM"]);
    let crashed = format!("{}\n0 invoke drain nil\n0 info drain nil", drain("[]"));
    expect(&crashed, "total-queue", Validity::Unknown, &["requests that got no response"]);
    // The result as an ordered queue, and as an unordered one without repeated deliveries.
    let named =
        |object, taken| judged(object, "nil", &read(&events(&drain(taken))).1).expect("a queue");
    assert_eq!(named("unordered-queue", "[6]").validity(), Validity::Valid);
    assert_eq!(named("unordered-queue", "[]").validity(), Validity::Invalid);
    assert_eq!(named("queue", "[6]").validity(), Validity::Invalid);
    // Nothing in the history shows that the queue is ordered.
    expect(filled, "queue", Validity::Unknown, &["-m queue or -m unordered-queue"]);
}

/// Operations within a drain overlap it. A finding names the drain itself, not its parts.
#[test]
fn a_drain_is_a_series_of_dequeues() {
    let lines = "0 invoke enqueue 1\n0 ok enqueue 1\n0 invoke enqueue 2\n0 ok enqueue 2\n\
                 1 invoke drain nil\n2 invoke dequeue nil\n2 ok dequeue 1\n1 ok drain [2]";
    let judged = |lines: &str| judged("queue", "nil", &read(&events(lines)).1).expect("a queue");
    assert_eq!(judged(lines).validity(), Validity::Valid);
    let backwards = judged(
        &lines.replace("2 invoke dequeue nil\n2 ok dequeue 1\n", "").replace("[2]", "[2 1]"),
    );
    assert_eq!(backwards.validity(), Validity::Invalid);
    let named = &backwards.findings[0].operations;
    assert!(!named.is_empty() && named.iter().all(|operation| operation.index() < 3), "{named:?}");
}

#[test]
fn registers_that_begin_with_a_value() {
    let cas = "0 invoke read nil\n0 ok read 5\n1 invoke cas [5 3]\n1 ok cas [5 3]\n";
    expect(cas, "cas-register", Validity::Invalid, &["--initial '5'"]);
    // Another initial value does not help.
    let (_, verdict) =
        said(&events(&format!("{cas}0 invoke read nil\n0 ok read 4")), "nil").expect("known");
    assert!(!format!("{verdict:?}").contains("--initial"), "{verdict:?}");
    let both = "0 invoke txn [[:read :x nil] [:read :y nil]]\n0 ok txn [[:read :x 0] [:read :y 0]]";
    expect(both, "multi-register", Validity::Invalid, &["--initial '0'"]);
    let each = both.replace(":y 0", ":y 1");
    expect(&each, "multi-register", Validity::Invalid, &["--initial '{:x 0, :y 1}'"]);
    // A compare-and-set that replaces nil has found an empty register.
    let created = "0 invoke cas [nil 3]\n0 ok cas [nil 3]\n0 invoke read nil\n0 ok read 3";
    expect(created, "cas-register", Validity::Valid, &[]);
    expect(
        &format!("0 invoke write 1\n0 ok write 1\n{created}"),
        "cas-register",
        Validity::Invalid,
        &[],
    );
}

#[test]
fn events_without_a_process() {
    let events = |lines: &str| {
        let line = |line: &str| {
            let (kind, rest) = line.trim().split_once(' ').expect("a type");
            let (f, value) = rest.split_once(' ').expect("a function");
            format!("{{:type :{kind} :f :{f} :value {value}}}")
        };
        lines.lines().map(line).collect::<String>()
    };
    let rows = "invoke read nil\ninvoke write 4\nok write 4\ninvoke write 5\nok write 5\nok read ";
    let judged = |seen: &str| {
        judged("comments", "nil", &read(&events(&format!("{rows}{seen}"))).1).expect("rows")
    };
    assert_eq!(judged("#{4}").validity(), Validity::Valid);
    assert_eq!(judged("#{5}").validity(), Validity::Invalid);
    let open = |lines: &str| {
        let file = events(lines);
        let records = Records::open(file.as_bytes(), Limits::default()).expect("events");
        records.filter_map(Result::err).map(|error| error.to_string()).collect::<String>()
    };
    assert_eq!(open("invoke write 4\ninvoke write 5\nok write 5\nok write 4"), "");
    let either = open("invoke read nil\ninvoke read nil\nok read 4");
    assert!(either.contains("could complete any of 2 open operations"), "{either}");
    assert!(open("ok read 4").contains("this completion has no matching invocation"));
}

#[test]
fn details_that_the_file_lacks_are_omitted() {
    let log = "INFO jepsen.util - 0\t:invoke\t:broadcast\t3\nINFO jepsen.util - 0\t:ok\t:broadcast\t3\n\
               INFO jepsen.util - 1\t:invoke\t:read\tnil\nINFO jepsen.util - 1\t:ok\t:read\t[]\n";
    let counter = events(
        "0 invoke add 3\n0 ok add 3\n0 invoke read nil\n0 ok read 9\n0 invoke read nil\n0 ok read 3",
    );
    let logs = events(
        "0 invoke send [[:send 1 7]]\n0 ok send [[:send 1 [0 7]]]\n0 invoke poll [[:poll]]\n0 ok poll [[:poll {1 [[0 8]]}]]",
    );
    for (object, file) in [("broadcast", log), ("pn-counter", &counter), ("kafka", &logs)] {
        let verdict = judged(object, "nil", &read(file).1).expect("it means something");
        assert!(!verdict.findings.is_empty(), "{object}");
        for finding in &verdict.findings {
            let text = &finding.sentence;
            assert!(![" n1", "ms", "ns", "at 0"].iter().any(|it| text.contains(it)), "{text}");
        }
    }
    // Details that the file contains are reported.
    let told = "{:process 0 :type :invoke :f :generate :node \"db-7\" :time 2000000}
                {:process 0 :type :ok :f :generate :value 5 :time 3000000}";
    let records = read(&format!("{told}\n{told}")).1;
    let verdict = judged("unique-ids", "nil", &records).expect("ids");
    assert!(verdict.findings[0].sentence.contains("by db-7 to c1 at 3ms"), "{verdict:?}");
}
