//! What a log has promised, and the rules for the records that it recovers.

use splitbrain_term::text::plural;

/// The id of a finding, and its sentence.
pub(super) type Breach = (&'static str, String);

#[derive(Clone, Default, Hash)]
pub(super) struct Promise {
    pub(super) records: Vec<Vec<u8>>,
    /// So many of the records must be recovered.
    pub(super) synced: usize,
    /// The new records, while `replace` runs.
    pub(super) replacing: Option<Vec<Vec<u8>>>,
    /// The records before the last `replace`. They only choose the finding.
    pub(super) replaced: Vec<Vec<u8>>,
    /// Whether a bit has flipped, so that `open` may return an error.
    pub(super) is_damaged: bool,
}

impl Promise {
    pub(super) fn durable(records: Vec<Vec<u8>>) -> Self {
        Self { synced: records.len(), records, ..Self::default() }
    }

    pub(super) fn check(&self, found: &[Vec<u8>]) -> Result<(), Breach> {
        let is_prefix = self.records.starts_with(found);
        if (is_prefix && found.len() >= self.synced) || self.replacing.as_deref() == Some(found) {
            return Ok(());
        }
        let (all, synced) = (list(&self.records), list(&self.records[..self.synced]));
        let is_old = |record| self.replaced.contains(record) && !self.records.contains(record);
        let (id, why) = if let Some(new) = &self.replacing {
            (
                "WAL-MIXED",
                format!("That is neither the old log {all} nor the new log {}", list(new)),
            )
        } else if is_prefix && self.is_damaged {
            let why = "was synced before the last record was appended, so it is not a torn write";
            ("WAL-DAMAGE-IGNORED", format!("It must return an error: {synced} {why}"))
        } else if is_prefix {
            ("WAL-LOST", format!("But `sync` or an earlier `open` had already confirmed {synced}"))
        } else if found.iter().any(is_old) {
            ("WAL-MIXED", format!("`replace` had already returned, so the log should be {all}"))
        } else {
            let at =
                found.iter().zip(&self.records).take_while(|(one, other)| one == other).count();
            let wrong = quoted(&found[at]);
            (
                "WAL-PHANTOM",
                format!(
                    "The log should be {all}; record {} is {wrong}, which was never written there",
                    at + 1
                ),
            )
        };
        Err((id, format!("The last open returns {}. {why}.", list(found))))
    }
}

/// `["ant", "bee"]`
pub(super) fn list(records: &[Vec<u8>]) -> String {
    let mut shown: Vec<String> = records.iter().take(4).map(|record| quoted(record)).collect();
    if records.len() > shown.len() {
        shown.push(format!("{} more", records.len() - shown.len()));
    }
    format!("[{}]", shown.join(", "))
}

pub(super) fn quoted(record: &[u8]) -> String {
    match record.len() {
        ..=12 => format!("\"{}\"", record.escape_ascii()),
        length => format!("<{}>", plural(length as u64, "byte")),
    }
}
