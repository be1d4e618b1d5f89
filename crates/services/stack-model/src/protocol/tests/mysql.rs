//! MySQL's SQL dialect, and the connections that cannot be decoded.

use super::recordings::{listing, packets};
use super::*;

#[test]
fn mysql_statements_are_classified() {
    for (sql, expected) in [
        ("REPLACE LOW_PRIORITY `a` VALUES (?)", "Write REPLACE a"),
        ("delete o from orders o join b using (id)", "Write DELETE orders"),
        (r#"select "it's; delete from a", 'b\'; delete from b' from `c`"#, "Read SELECT c"),
        ("# delete from a;\nselect 1--1 from b; -- ; delete from c", "Read SELECT b"),
        ("/* a /* b */ update a set n = 1", "Write UPDATE a"),
        ("/*!50000 delete from a */", "Write DELETE a"),
        ("select */* b */ from a use index (i) limit ?, ?", "Read SELECT a"),
        ("select n from a lock in share mode", "Lock SELECT a"),
        ("select get_lock('a', 1)", "Write SELECT get_lock"),
        ("select @@version_comment limit 1", "Housekeeping SELECT"),
        ("xa commit 'a'", "Write XA commit"),
    ] {
        let statements = sql::Query::mysql(sql.as_bytes()).0.statements;
        let actual = statements.iter().map(|it| format!("{:?} {}", it.effect, it.signature));
        assert_eq!(Vec::from_iter(actual), [expected], "{sql}");
    }
}

#[test]
fn a_compressed_connection_is_shown_by_size() {
    let mut packets = packets("pymysql");
    packets[1].1[4] |= 1 << 5;
    assert!(listing(ConnectionDecoder::default(), &packets, usize::MAX).starts_with("0 → Opaque"));
}

#[test]
fn a_denied_login_is_a_failure() {
    let mut packets = packets("pymysql")[..2].to_vec();
    packets.push((Side::Callee, b"\x0f\0\0\x02\xff\x15\x04#28000denied".into()));
    assert!(listing(ConnectionDecoder::default(), &packets, 3).ends_with("Failed error: denied\n"));
}
