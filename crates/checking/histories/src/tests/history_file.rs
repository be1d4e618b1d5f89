//! Tests of history files: a written file can be read again, and an error names the wrong line.

use splitbrain_core::workload::g_set::GSet;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::workload::unique_ids::UniqueIds;
use splitbrain_core::{History, Rng};

use crate::picture::history;
use crate::{Judge, Limits, Reader, read, read_header, write};

fn file() -> String {
    let history = history::<LinKv>(
        "c1 n1 |-w1-| |-c1:2!-| |-r1-?
         c2 n2   |-rnil-|        |!r1-| |-w5-->",
    );
    let mut file = Vec::new();
    write(&history, &mut file).unwrap();
    String::from_utf8(file).unwrap()
}

fn error(file: &[u8]) -> String {
    read::<LinKv>(file).unwrap_err().to_string()
}

#[test]
fn round_trips() {
    let file = file();
    let read_back = read::<LinKv>(file.as_bytes()).unwrap();
    assert_eq!(read_back.operations.len(), 6);
    let mut again = Vec::new();
    write(&read_back, &mut again).unwrap();
    assert_eq!(String::from_utf8(again).unwrap(), file);
    assert_eq!(read_header(file.as_bytes()).unwrap().workload, "lin-kv");
    assert!(read::<LinKv>(file.replace('\n', "\r\n\n").as_bytes()).is_ok());
}

/// The format never changes: files from older versions of the program must stay readable.
#[test]
fn golden_line() {
    let mut file = Vec::new();
    write(&history::<GSet>("c1 n1 |-a7-?"), &mut file).unwrap();
    let golden = concat!(
        r#"{"format":"splitbrain-history","version":1,"workload":"g-set"}"#,
        "\n",
        r#"{"process":0,"node":"n1","request":{"type":"add","element":7},"#,
        r#""invoked":{"order":6,"at_ns":60000000},"#,
        r#""completed":{"order":11,"at_ns":110000000},"outcome":"unknown","last":false}"#,
        "\n"
    );
    assert_eq!(String::from_utf8(file).unwrap(), golden);
}

#[test]
fn says_which_line_is_wrong() {
    let file = file();
    let lines: Vec<&str> = file.lines().collect();
    assert_eq!(error(b""), "line 1: the file is empty");
    assert!(error(b"{}").starts_with("line 1: expected the header of a splitbrain"));
    let newer = file.replace("\"version\":1", "\"version\":9");
    assert!(error(newer.as_bytes()).contains("splitbrain-history version 9, but only"));
    let other = error(lines[0].replace("lin-kv", "g-set").as_bytes());
    assert_eq!(other, "line 1: this history is for the workload g-set, not lin-kv");
    let cut = &file[..file.len() - 20];
    assert!(error(cut.as_bytes()).starts_with("line 7: the line is truncated at column"));
    let wrong = file.replace("\"code\":22", "\"code\":\"many\"");
    assert!(error(wrong.as_bytes()).contains("invalid type: string"), "{wrong}");
    let swapped = [lines[0], lines[2], lines[1]].join("\n");
    assert_eq!(
        error(swapped.as_bytes()),
        "line 3: operations are out of order: this one starts before the previous one"
    );
    let open = file.replace("\"process\":1", "\"process\":0");
    assert!(
        error(open.as_bytes())
            .ends_with("c1 starts an operation before its operation on line 2 has completed")
    );
}

#[test]
fn refuses_what_cannot_have_been_recorded() {
    let head = r#"{"format":"splitbrain-history","version":1,"workload":"unique-ids"}"#;
    let line = |process, begin, end: &str, outcome: &str| {
        format!(
            "\n{{\"process\":{process},\"node\":\"n1\",\"request\":{{\"type\":\"generate\"}},\
             \"invoked\":{{\"order\":{begin},\"at_ns\":0}},\"completed\":{end},\
             \"outcome\":{outcome},\"last\":false}}"
        )
    };
    let end = |order| format!("{{\"order\":{order},\"at_ns\":0}}");
    let ok = "{\"ok\":{\"type\":\"generate_ok\",\"id\":{\"a\":[1]}}}";
    let read = |lines: &str| {
        read::<UniqueIds>(format!("{head}{lines}").as_bytes()).map_err(|e| e.to_string())
    };
    assert_eq!(read(&line(0, 1, &end(2), ok)).map(|history| history.operations.len()), Ok(1));
    let wrong = [
        (line(0, 1, "null", ok), "line 2: the operation has an outcome but no completion time"),
        (line(0, 1, &end(1), ok), "line 2: the operation ends before it begins"),
        (
            line(0, 1, &end(3), ok) + &line(1, 3, &end(4), ok),
            "line 3: the \"order\" value 3 is already used on line 2",
        ),
    ];
    for (lines, why) in wrong {
        assert_eq!(read(&lines).map(|_| ()), Err(why.to_string()));
    }
}

#[test]
fn bounds_what_it_reads() {
    let limits = Limits { line_bytes: 300, file_bytes: 800 };
    let read = |file: &[u8]| {
        let mut history = History::<LinKv>::default();
        let result = Reader::open(file, limits).and_then(|r| r.read_into(&mut history));
        (history.operations.len(), result.map_err(|error| error.to_string()))
    };
    let (count, result) = read(file().as_bytes());
    assert!(count > 0, "what stands before the error is kept");
    assert_eq!(result, Err("line 5: the file is longer than 800 bytes".into()));
    let header = file().lines().next().unwrap().to_string();
    let long = format!("{header}\n{}", " ".repeat(400));
    assert_eq!(read(long.as_bytes()).1, Err("line 2: the line is longer than 300 bytes".into()));
    let deep = format!("{header}\n{}", "[".repeat(299));
    assert!(read(deep.as_bytes()).1.is_err());
}

#[test]
fn never_panics_on_damage() {
    let file = file().into_bytes();
    for length in 0..file.len() {
        let _ = read::<LinKv>(&file[..length]);
    }
    let mut rng = Rng::new(4);
    for _ in 0..4_000 {
        let mut damaged = file.clone();
        for _ in 0..rng.between(1, 4) {
            let at = usize::try_from(rng.below(file.len() as u64)).unwrap();
            damaged[at] = u8::try_from(rng.below(256)).unwrap();
        }
        if let Ok(history) = read::<LinKv>(&damaged[..]) {
            let _ = LinKv::judge(&history);
        }
    }
    let nested = format!("{}{}", "{\"a\":".repeat(1_000_000), "1");
    assert!(error(nested.as_bytes()).starts_with("line 1: "));
}
