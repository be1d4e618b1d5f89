//! What a learner changed during a shift, in the running shop and in its code.

use anyhow::Result;

use super::code::Code;
use super::directory::Shift;
use super::journal::Action;

/// A shell command counts as a change if it has one of these words.
const CHANGING_WORDS: &str = "alter call copy create delete drop grant insert merge \
    pg_cancel_backend pg_terminate_backend revoke truncate update \
    decr del eval expire flushall flushdb hdel hincrby hmset hset incr linsert lmove lpop lpush \
    lrem lset ltrim rename rpop rpoplpush rpush sadd set setex srem unlink zadd zrem \
    patch post put xpost xput sxpost bash lua node python python3 sh";
/// With these options, curl sends data.
const DATA_OPTIONS: [&str; 3] = ["-d", "--data", "--json"];

pub(crate) struct ChangedFile {
    pub(crate) name: String,
    pub(crate) before: String,
    pub(crate) after: String,
}

impl Shift {
    /// The files that are new or differ from the shop's original code.
    pub(crate) fn changed_files(&self) -> Result<Vec<ChangedFile>> {
        let Code(mut original) = self.scenario()?.starter()?;
        let Code(current) = Code::read(&self.directory)?;
        let files = current.into_iter().map(|(name, after)| {
            let before = original.remove(&name).unwrap_or_default();
            ChangedFile { name, before, after }
        });
        Ok(files.filter(|file| file.before != file.after).collect())
    }

    /// The actions that changed something, each with its time in milliseconds.
    pub(crate) fn interventions(&self) -> Result<Vec<(u64, String)>> {
        let entries = self.journal()?.entries.into_iter();
        let changes = entries.filter(|entry| changes_something(&entry.action));
        Ok(changes.filter_map(|entry| Some((entry.at_ms, entry.label()?))).collect())
    }
}

fn changes_something(action: &Action) -> bool {
    let (Action::Shell { command: text } | Action::Input { text }) = action else {
        return action.is_intervention();
    };
    let text = text.to_lowercase();
    let mut words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let has_changing_word = words.any(|word| CHANGING_WORDS.split(' ').any(|known| known == word));
    let runs_file = text.contains(".sql") && (text.contains("psql") || text.starts_with("\\i"));
    let has_data_option = text.split_whitespace().any(|word| DATA_OPTIONS.contains(&word));
    let sends_data = text.contains("curl") && has_data_option && !text.contains("cut ");
    has_changing_word || runs_file || sends_data
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_that_only_reads_is_no_intervention() {
        for (command, expected) in [
            ("psql -c 'select pid, pg_blocking_pids(pid) from pg_stat_activity'", false),
            ("redis-cli hgetall settings", false),
            ("curl -s partner:8080/usage", false),
            ("redis-cli HSET settings ratings off", true),
            ("psql -c 'select pg_terminate_backend(7)'", true),
            ("psql -Atc 'select url from orders' | xargs curl -sX POST", true),
            ("psql -f repair.sql", true),
            ("cat repair.sql | psql", true),
            ("redis-cli lset queue:express 0 order-7", true),
            ("curl -s app:8080/orders -d @order.json", true),
            ("psql -c \"select pid from pg_stat_activity where wait_event_type = 'Lock'\"", false),
            ("curl -s partner:8080/charges.csv | cut -d , -f 2", false),
            ("cat migration.sql", false),
        ] {
            let action = Action::Shell { command: command.into() };
            assert_eq!(changes_something(&action), expected, "{command}");
        }
        assert!(changes_something(&Action::Rollback) && !changes_something(&Action::Status));
    }
}
