//! Statement classification, alone and in transactions.

use super::{Query, Transaction};

/// Classifies the last of several queries, which are separated by `|`.
fn classify(queries: &str) -> String {
    let (mut transaction, mut last) = (Transaction::default(), String::new());
    for sql in queries.split('|') {
        let (signature, class) = transaction.execute(&Query::new(sql.as_bytes()).statements);
        transaction.end_batch();
        last = format!("{class:?} {signature}");
    }
    last
}

/// Each line has queries, `=>`, and their classification.
fn check(table: &str) {
    let rows = table.lines().filter_map(|it| it.split_once(" => "));
    let wrong =
        rows.map(|(sql, expected)| (sql, expected, classify(sql))).filter(|it| it.1 != it.2);
    assert_eq!(Vec::from_iter(wrong), []);
}

#[test]
fn anything_uncertain_is_a_write() {
    check(
        r#"select charge($1) => Write SELECT charge
        select * from billing.charge(1) => Write SELECT billing.charge
        select 1 from t, lateral f(t.a) => Write SELECT f
        select 1 from pg_class where coalesce(f(oid), true) => Write SELECT f
        select * into copied from t => Write SELECT copied
        select ??? from t => Write SELECT t
        call pay(1) => Write CALL pay
        do $x$ begin perform 1; end $x$ => Write DO
        execute plan(1) => Write EXECUTE plan
        UPDATE ONLY public."Accounts" SET a = 1 => Write UPDATE accounts
        with a as (select from s), b as (delete from t returning *) select 1 => Write DELETE t
        with a as (select * from s) insert into t select * from a => Write INSERT t
        with a as (select * from s) update only t set x = 1 from a => Write UPDATE t
        explain analyze delete from t => Write DELETE t
        copy (delete from t returning *) to stdout => Write DELETE t
        set x = 1; select e'\''; /* ' /* */ */ select f() => Write SELECT f"#,
    );
}

#[test]
fn reads_stay_reads() {
    check(
        r#"select count(*), extract(day from now()) from t where a = any($1) => Read SELECT t
        select "update", $$; delete from u$$ from t -- f() => Read SELECT t
        select from t where a > now() - interval '1 day' for no key update => Read SELECT t
        select a::numeric(9, 2) from t limit 5 for update of t skip locked => Read SELECT t
        select max(n) filter (where a like 'x' escape '!') from t => Read SELECT t
        select pg_current_wal_lsn()::text => Read SELECT pg_current_wal_lsn
        declare c cursor for select * from t => Read SELECT t
        copy t to stdout => Read COPY t
        select 1 => Housekeeping SELECT
        select oid from pg_catalog.pg_type => Housekeeping SELECT"#,
    );
}

#[test]
fn a_commit_is_a_write_if_its_transaction_may_have_written() {
    check(
        "begin|select charge(1)|commit => Write COMMIT of SELECT charge
        begin|select from t|commit => Control COMMIT
        begin|select from t for update|commit => Write COMMIT of SELECT t
        begin|delete from t|select pg_notify('a', 'b')|end => Write COMMIT of DELETE t
        set a = 1; begin; delete from t => UncommittedWrite DELETE t
        delete from t; begin|commit => Write COMMIT of DELETE t
        begin; delete from t; commit => Write DELETE t
        begin|delete from t|savepoint a|rollback to a|commit => Write COMMIT of DELETE t
        begin|delete from t|prepare transaction 'a' => Write COMMIT of DELETE t
        begin|commit and chain|delete from t => UncommittedWrite DELETE t
        begin|rollback|delete from t => Write DELETE t",
    );
}

#[test]
fn size_and_depth_are_bounded() {
    assert_eq!(classify(&format!("select a{} from t", "+a".repeat(1_990))), "Read SELECT t");
    assert_eq!(classify(&format!("select a{} from t", "+a".repeat(9_000))), "Write SELECT t");
    for open in ["(", "(select ", "cast(", "case ", "not ", "array[", "position(", "* from ("] {
        for depth in [12, 28, 500] {
            assert!(classify(&format!("select {}?", open.repeat(depth))).starts_with("Write"));
        }
    }
}

#[test]
fn a_lock_token_or_a_comment_about_tokens_does_not_hide_a_job_id() {
    for (sql, is_shown) in [
        ("-- Checks the token.\nselect finish($1)", true),
        ("update job set lock_token = null where id = $1", true),
        ("-- Checks the password.\nselect log_in($1)", false),
        ("-- Unlocks.\nselect 1 from users where unlock_token = $1", false),
    ] {
        let query = Query::new(sql.as_bytes());
        let text = query.display(&[Some("job-7".into())], query.secrecy);
        assert_eq!(text.contains("job-7"), is_shown, "{text}");
    }
}

#[test]
fn every_kind_of_string_is_redacted() {
    let query = Query::new(b"update u -- ann's\n set password = $a$x$a$, b = E'\\'y', c = $1");
    let text = query.display(&[Some("z".into())], query.secrecy);
    assert_eq!(text, "update u set password = ***, b = ***, c = ***");
}
