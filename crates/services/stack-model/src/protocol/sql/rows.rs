//! Summarizes the rows of a SQL result, and finds the passwords in them.

use crate::protocol::decoder::{ProtocolEvent, report_secret};
use crate::text::secrets::{HIDDEN, Secrecy, field_secrecy, secrecy};

const COLUMNS_SHOWN: usize = 20;

pub(crate) struct Column<T> {
    /// What the protocol needs to know to decode the column's values.
    pub kind: T,
    /// What its name means for the whole row.
    secrecy: Secrecy,
    is_password: bool,
}

#[derive(Default)]
pub(crate) struct Rows {
    pub count: u64,
    first: String,
}

impl<T> Column<T> {
    /// `names` holds the column's name and any alias.
    pub(crate) fn new(kind: T, names: &[&str]) -> Self {
        let secrecy = names.iter().map(|name| secrecy(name)).max().unwrap_or_default();
        let is_password = names.iter().any(|name| field_secrecy(name) == Secrecy::All);
        Self { kind, secrecy, is_password }
    }
}

impl Rows {
    /// Counts a row, and returns whether it must be decoded and passed to [`Rows::inspect`].
    pub(crate) fn add<T>(&mut self, columns: &[Column<T>]) -> bool {
        self.count += 1;
        self.count == 1 || columns.iter().any(|column| column.is_password)
    }

    /// Reports a row's passwords, and keeps its text if it is the first row.
    pub(crate) fn inspect<T>(
        &mut self,
        columns: &[Column<T>],
        width: usize,
        value: impl Fn(usize) -> Option<String>,
        secrecy: Secrecy,
        events: &mut Vec<ProtocolEvent>,
    ) {
        for password in (0..columns.len()).filter(|it| columns[*it].is_password).filter_map(&value)
        {
            report_secret(&password, events);
        }
        if self.count == 1 {
            let secrecy = columns.iter().map(|column| column.secrecy).fold(secrecy, Ord::max);
            let shown = (0..width.min(COLUMNS_SHOWN)).map(value);
            self.first = Vec::from_iter(shown.map(|it| literal(it.as_deref(), secrecy))).join(", ");
        }
    }

    /// Shows the first row. Without one, shows the server's row count unless it is the usual 1.
    pub(crate) fn summary(self, reported: Option<u64>) -> String {
        match (self.count, reported) {
            (0, None | Some(1)) => "ok".into(),
            (0, Some(count)) => format!("{count} rows"),
            (1, _) => self.first,
            (count, _) => format!("{count} rows: {} …", self.first),
        }
    }
}

/// Formats a value as a SQL literal, or redacts it.
pub(super) fn literal(value: Option<&str>, secrecy: Secrecy) -> String {
    let is_number = |text: &str| text.replacen(['.', '-'], "", 2).parse::<u128>().is_ok();
    match (value, secrecy) {
        (None, _) => "NULL".into(),
        (Some(number), Secrecy::None | Secrecy::Texts) if is_number(number) => number.into(),
        (Some(text), Secrecy::None) => format!("'{text}'"),
        (Some(_), _) => HIDDEN.into(),
    }
}
