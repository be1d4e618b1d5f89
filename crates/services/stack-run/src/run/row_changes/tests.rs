//! Output that is cut off or damaged. The CLI's tests cover what a real server prints.

use super::{commits, decode_row_changes};

const OUTPUT: &str = r#""database"
{"table": {"name": "t", "key": ["id"], "has_old_rows": false, "altered_by": 5}}
{"change": "table t: INSERT: id[integer]:1 v[text]:'é'"}
{"commit": {"xid": 6, "time_us": 1}}
{"change": "table u: INSERT: id[integer]:2"}
{"commit": {"xid": 7, "time_us": 2}}
{"change": "table t: UPDATE: id[integer]:1 v[text]:'b'"}
{"commit": {"xid": 8, "time_us": 3}}"#;

#[test]
fn an_earlier_value_is_only_used_if_no_change_can_be_missing() {
    let old = |text: &str| commits(text.as_bytes())[2].changes[0].columns[1].old.clone();
    assert_eq!(old(OUTPUT).as_deref(), Some("é"));
    assert_eq!(old(&OUTPUT.replace("]:2", "")), None);
    assert_eq!(old(&OUTPUT.replace(": 5", ": 7")), None);
}

#[test]
fn a_transaction_that_is_cut_off_is_left_out() {
    assert_eq!(commits(&OUTPUT.as_bytes()[..OUTPUT.len() - 1]).len(), 2);
    let line = r#"table t: UPDATE: old-key: id[bytea]:'\xé0' new-tuple: "é"["]:"[]]:'é''s'"#;
    line.char_indices().for_each(|(at, _)| decode_row_changes(&line[..at]));
}
