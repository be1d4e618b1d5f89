//! Tests with histories whose records or values have a form of their own: Porcupine's operations,
//! etcd's requests, and values with versions.

use splitbrain_core::Rng;

use super::*;

fn validity(file: &str) -> Validity {
    let records = read(file).1;
    let object = guess(&records).expect("its functions show the object");
    judged(object.name, "nil", &records).expect("it means something").validity()
}

#[test]
fn the_examples_of_operations_are_valid() {
    let examples = blocks("json operations");
    assert!(!examples.is_empty());
    for example in examples {
        assert_eq!(validity(example), Validity::Valid, "{example}");
    }
}

#[test]
fn operations_have_many_spellings() {
    // A write from 10 to 20, and a read of `V` that begins at `T`.
    let files = [
        r#"{"ClientId":1,"Input":{"Op":0,"Key":"k","Value":""},"Call":T,"Output":{"Value":"V"},"Return":40}
           {"ClientId":0,"Input":{"Op":1,"Key":"k","Value":"a"},"Call":10,"Output":{"Value":""},"Return":20}"#,
        r#"[{"client":"ann","op":"SET","key":"k","value":"a","call_ns":"10","return_ns":"20","status":"ok"},
            {"client":"bo","op":"GET","key":"k","value":"V","call_ns":T,"return_ns":40,"error":""}]"#,
        r#"{"name":"run 1","ops":[{"kind":"put","key":1,"input":"a","start":1.10,"end":1.20},
            {"kind":"get","key":1,"output":"V","start":1.T,"end":2}],"passed":true}"#,
        r#"{"input":{"type":"put","value":"a"},"call":"2030-01-01T01:00:10+01:00","return":"2030-01-01T00:00:20Z"}
           {"input":{"type":"get"},"output":{"value":"V"},"call":"2030-01-01T00:00:TZ","return":"2030-01-01T00:01:00Z"}"#,
    ];
    for file in files {
        let with = |value: &str, time: &str| {
            let file = file.replace("\"V\"", &format!("{value:?}"));
            validity(
                &[":T", ".T"].iter().fold(file, |it, at| it.replace(at, &at.replace('T', time))),
            )
        };
        assert_eq!(with("a", "21"), Validity::Valid, "{file}");
        assert_eq!(with("", "21"), Validity::Invalid, "{file}");
        assert_eq!(with("", "20"), Validity::Valid, "operations that touch overlap: {file}");
    }
}

#[test]
fn an_operation_without_a_clear_answer_may_have_happened() {
    let file = |end: &str, found: &str| {
        let put = format!(r#"{{"op":"put","key":"k","value":"a","call":5,{end}}}"#);
        let get = r#""op":"get","key":"k","call":30,"return":40"#;
        format!("{put}\n{{{get},\"output\":{found}}}")
    };
    let (there, gone) = (r#"{"value":"a","found":true}"#, r#"{"value":"","found":false}"#);
    for end in [
        r#""return":null"#,
        r#""return":-1"#,
        r#""return":9223372036854775807"#,
        r#""return":9,"error":"deadline exceeded""#,
        r#""return":9,"output":{"Unknown":true}"#,
        r#""return":9,"ok":false"#,
    ] {
        assert_eq!([there, gone].map(|it| validity(&file(end, it))), [Validity::Valid; 2], "{end}");
    }
    assert_eq!(validity(&file(r#""return":9"#, gone)), Validity::Invalid);
    assert_eq!(validity(&file(r#""return":9,"status":"fail""#, there)), Validity::Invalid);
}

/// An operation in a report of etcd's robustness tests. It begins at `10 * at`, and takes 5.
fn of_etcd(at: usize, input: &str, output: &str) -> String {
    let (kind, input) = input.split_once(' ').expect("a type, and the fields");
    let nothing =
        ["Txn", "LeaseGrant"].into_iter().filter(|it| !input.starts_with(&format!("\"{it}")));
    let nothing: String = nothing.flat_map(|name| [",\"", name, "\":null"]).collect();
    format!(
        r#"{{"ClientId":{at},"Input":{{"Type":"{kind}",{input}{nothing}}},"Call":{at}0,"Output":{{{output}}},"Return":{at}5}}"#
    ) + "\n"
}

#[test]
fn each_wrong_number_or_value_of_etcd_is_found() {
    let put = |key: &str, lease| {
        format!(
            r#"{{"Type":"put-operation","Put":{{"Key":"{key}","Value":{{"Value":"v{key}"}},"LeaseID":{lease}}}}}"#
        )
    };
    let txn = |conditions: &str, then: &str| {
        let other = r#"{"Type":"range-operation","Range":{"Start":"a"}}"#;
        format!(
            r#"txn "Txn":{{"Conditions":[{conditions}],"OperationsOnSuccess":[{then}],"OperationsOnFailure":[{other}]}}"#
        )
    };
    let a = r#"{"Key":"a","Value":{"Value":"va"},"ModRevision":2,"Version":1}"#;
    let list = r#"range "Range":{"Start":"a","End":"z","Limit":1}"#;
    let delete = r#"{"Type":"delete-operation","Delete":{"Key":"a"}}"#;
    let run = [
        (txn(r#"{"Key":"a"}"#, &put("a", 0)), r#""Txn":{"Results":[{}]},"Revision":2"#.into()),
        (r#"leaseGrant "LeaseGrant":{"LeaseID":9}"#.into(), r#""Revision":2"#.into()),
        (txn("", &put("b", 9)), r#""Error":"timeout""#.into()),
        (list.into(), format!(r#""Range":{{"KVs":[{a}],"Count":2}},"Revision":3"#)),
        (
            txn(r#"{"Key":"a","ExpectedRevision":3}"#, delete),
            format!(
                r#""Txn":{{"Failure":true,"Results":[{{"KVs":[{a}],"Count":1}}]}},"Revision":3"#
            ),
        ),
        (r#"leaseRevoke "LeaseRevoke":{"LeaseID":9}"#.into(), r#""Revision":4"#.into()),
        (
            txn(r#"{"Key":"a","ExpectedVersion":1}"#, delete),
            r#""Txn":{"Results":[{"Deleted":1}]},"Revision":5"#.into(),
        ),
    ];
    let file = |run: &[(String, String)]| -> String {
        (1..).zip(run).map(|(at, (input, output))| of_etcd(at, input, output)).collect()
    };
    assert_eq!(validity(&file(&run)), Validity::Valid);
    let mut tried = 0;
    for (at, (_, output)) in run.iter().enumerate() {
        let numbers = (1..6).map(|number| (format!(":{number}"), format!(":{}", number % 5 + 1)));
        for (right, wrong) in
            numbers.chain([("va".into(), "vb".into()), ("true".into(), "false".into())])
        {
            for (place, _) in output.match_indices(&right) {
                let mut run = run.clone();
                run[at].1.replace_range(place..place + right.len(), &wrong);
                assert_eq!(validity(&file(&run)), Validity::Invalid, "{}", run[at].1);
                tried += 1;
            }
        }
    }
    assert_eq!(tried, 16);
    assert_eq!(validity(&file(&run[3..])), Validity::Unknown, "other clients are missing");
}

#[test]
fn versions_are_judged_with_their_values() {
    for key in ["V", "[4 V]"] {
        let event = |kind, f, value| format!("0 :{kind} :{f} {}\n", key.replace('V', value));
        let file = |last| {
            let all = [
                ("write", "[nil 8]", "[1 8]"),
                ("cas", "[nil [8 3]]", "[2 [8 3]]"),
                ("write", "[nil 8]", "[3 8]"),
                ("read", "[nil nil]", last),
            ];
            all.map(|(f, asked, said)| event("invoke", f, asked) + &event("ok", f, said)).concat()
        };
        assert_eq!(validity(&file("[3 8]")), Validity::Valid, "{key}");
        assert_eq!(validity(&file("[1 8]")), Validity::Invalid, "an old version, {key}");
        assert_eq!(validity(&file("[3 3]")), Validity::Invalid, "an old value, {key}");
    }
}

#[test]
fn reads_of_another_form_prove_nothing() {
    let file = |written: &str, asked: &str, found: &str| {
        format!(
            "0 :invoke :write {written}\n0 :ok :write {written}\n0 :invoke :read {asked}\n0 :ok :read {found}"
        )
    };
    assert_eq!(validity(&file("5", "nil", "{:value 5 :version 1}")), Validity::Unknown);
    assert_eq!(validity(&file("[\"k\" 5]", "\"k\"", "5")), Validity::Unknown);
    assert_eq!(validity(&file("{:k 1 :v 5}", "{:k 2}", "{:k 2 :v nil}")), Validity::Unknown);
    assert!(guess(&read(&file("5", "nil", "[1 5]")).1).is_err());
    assert_eq!(validity(&file("{:v 5}", "nil", "{:v 6}")), Validity::Invalid);
}

#[test]
fn damaged_operations_cause_no_panic() {
    let mut rng = Rng::new(7);
    let put = r#"txn "Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a"}}]}"#;
    let etcd = of_etcd(1, put, r#""Txn":{"Results":[{}]},"Revision":2"#).repeat(2);
    for sample in blocks("json operations").into_iter().chain([&*etcd]) {
        let words: Vec<&str> = sample.split_inclusive([':', ',']).collect();
        for _ in 0..2_000 {
            let mut below = || usize::try_from(rng.below(words.len() as u64)).expect("small");
            let mut damaged = words.clone();
            damaged[below()] = words[below()];
            let file = damaged.concat();
            let Ok(records) = Records::open(file.as_bytes(), Limits::default()) else { continue };
            let records: Vec<Record> = records.flatten().collect();
            assert!(
                records
                    .iter()
                    .all(|it| it.completed.is_none_or(|end| end.order > it.invoked.order))
            );
            let _ = guess(&records).map(|object| judged(object.name, "nil", &records));
        }
    }
}
