//! Binary values, and the message flows in which `Sync` and `ReadyForQuery` do not pair up.

use super::{calls, check, from_client, from_server, frontend};

/// Encodes messages that are separated by `|`. The first letter is the tag, except that `X` stands
/// for `Parse`, `Bind` and `Execute`.
fn messages(script: &str) -> Vec<u8> {
    let message = |it: &str| match it.split_at(1) {
        ("X", sql) => from_server(&[
            (b'P', format!("\0{sql}\0\0\0").as_bytes()),
            (b'B', &[0; 8]),
            (b'E', &[0; 5]),
        ]),
        ("Q" | "C", text) => from_server(&[(it.as_bytes()[0], format!("{text}\0").as_bytes())]),
        ("E", code) => from_server(&[(b'E', format!("VERROR\0C{code}\0Mno\0\0").as_bytes())]),
        (_, body) => from_server(&[(it.as_bytes()[0], body.as_bytes())]),
    };
    script.split('|').flat_map(message).collect()
}

pub(super) fn session(turns: &[&str]) -> Vec<Vec<u8>> {
    let login = from_client(|it| frontend::startup_message([("user", "ann")], it).unwrap());
    [login, messages("ZI")].into_iter().chain(turns.iter().map(|it| messages(it))).collect()
}

/// Also checks that the next query gets its own response.
fn check_session(turns: &[&str], expected: &[&str]) {
    let login = ["Housekeeping log in: log in", "Success ok"];
    let last = ["Write DELETE z: delete from z", "Success 9 rows"];
    check(
        &session(&[turns, &["Qdelete from z", "CDELETE 9|ZI"]].concat()),
        &[&login, expected, &last].concat(),
    );
}

#[test]
fn a_cancel_request_is_not_a_call() {
    check(&[from_client(|it| frontend::cancel_request(1, 2, it))], &[]);
}

#[test]
fn copy_is_one_call() {
    let done = ["Write COPY t: copy t from stdin", "Success 2 rows"];
    check_session(&["Qcopy t from stdin", "G\0\0\0", "d1|S|c", "CCOPY 2|ZI"], &done);
    check_session(&["Xcopy t from stdin|S", "G\0\0\0", "d1|S|H|c|S", "CCOPY 2|ZI"], &done);
    check_session(&["Xcopy t from stdin|S|d1|c|S", "G\0\0\0|CCOPY 2|ZI"], &done);
    let failed = [done[0], "Rejected error: no"];
    check_session(&["Xcopy t from stdin|S", "G\0\0\0", "dx", "E22P02", "c|S", "ZI"], &failed);
    check_session(&["Xcopy t from stdin|S", "E42P01|ZI"], &failed);
}

#[test]
fn flush_gets_results_and_sync_commits_them() {
    let (write, sync) =
        ("UncommittedWrite DELETE t: delete from t", "Write SYNC of DELETE t: sync");
    check_session(
        &["Xdelete from t|H", "CDELETE 2", "S", "ZI"],
        &[write, "Success 2 rows", sync, "Success ok"],
    );
    let error = "Rejected error: no";
    check_session(
        &["Xdelete from t|H|Xdelete from t|H", "E23503", "S", "ZI"],
        &[write, write, error, error, sync, error],
    );
}

#[test]
fn a_commit_that_rolls_back_is_rejected() {
    let turns = ["Qbegin; select f()", "CBEGIN|E23505|ZE", "Qcommit", "CROLLBACK|ZI"];
    check_session(
        &turns,
        &[
            "UncommittedWrite SELECT f: …; select f()",
            "Rejected error: no",
            "Write COMMIT of SELECT f: commit",
            "Rejected rolled back",
        ],
    );
}

#[test]
fn calls_have_codes_and_row_counts() {
    let turns = ["Qbegin", "CBEGIN|ZT", "Qselect f()", "CSELECT 3|ZT", "Qcommit", "E40001|ZI"];
    let (_, responses) = calls(&session(&turns));
    assert_eq!((responses[2].rows, responses[3].code.as_deref()), (Some(3), Some("40001")));
}

/// Returns a binary value next to an integer in text format.
fn returned(column: &str, oid: u32, value: &[u8]) -> Vec<Vec<u8>> {
    let field =
        |name: &str, oid: u32| [name.as_bytes(), &[0; 7], &oid.to_be_bytes(), &[0; 8]].concat();
    let columns = [vec![0, 2], field("n", 23), field(column, oid)].concat();
    let row =
        [&b"\0\x02\0\0\0\x041234"[..], &u32::try_from(value.len()).unwrap().to_be_bytes(), value]
            .concat();
    let bind = messages("P\0table t\0\0\0|DS\0|B\0\0\0\0\0\0\0\x02\0\0\0\x01");
    let request = [bind, from_server(&[(b'E', &[0; 5]), (b'S', b"")])].concat();
    let response = [from_server(&[(b'T', &columns), (b'D', &row)]), messages("CSELECT 1|ZI")];
    [session(&[]), vec![request, response.concat()]].concat()
}

#[test]
fn binary_values_are_decoded_column_by_column() {
    for (oid, hex, expected) in [
        (1700, "0002000000000002001326ac", "19.99"),
        (1700, "0001fffe400000060064", "-0.000001"),
        (1700, "00010002000000000001", "100000000"),
        (700, "3fc00000", "1.5"),
        (1082, "0000003b", "2000-02-29"),
        (1184, "ffffffffffffffff", "'1999-12-31 23:59:59.999999+00'"),
        (1186, "00000000000f4240000000020000000d", "'1 year 1 mon 2 days 00:00:01'"),
        (1007, "00000001000000010000001700000002000000010000000400000007ffffffff", "'{7,NULL}'"),
        (3904, "1200000004000000ff", "'[255,)'"),
        (869, "021800040a000001", "'10.0.0.1/24'"),
        (17, "00ff", "'\\x00ff'"),
    ] {
        let bytes =
            (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap());
        let row = format!("Success 1234, {expected}");
        check(
            &returned("x", oid, &Vec::from_iter(bytes)),
            &["Housekeeping log in: log in", "Success ok", "Read TABLE t: table t", &row],
        );
    }
}

#[test]
fn a_password_column_is_redacted_and_learned() {
    let events = super::decoded(&returned("password", 25, b"plum"), 9);
    assert_eq!(events[3..], ["Secret(\"plum\")", "Success ***, ***"]);
}
