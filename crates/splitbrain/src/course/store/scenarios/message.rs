//! The notation that scripts and reports use for messages: `Accepted to=n1 match_index=3`.

use std::fmt;

/// Fields that scripts can match, but that would clutter a report.
const HIDDEN: [&str; 6] = ["to", "snapshot", "definite", "size", "end", "group"];

/// A message, a response to a client, or the status of a replica. As a pattern, it may also have
/// bounds such as `commit<=3`, and captures such as `round=?name`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Message {
    pub(super) kind: String,
    pub(super) fields: Vec<(String, String)>,
}

impl Message {
    pub(super) fn parse(text: &str) -> Self {
        let mut words = text.split(' ');
        let kind = words.next().unwrap_or_default().into();
        let fields = words.filter_map(|word| word.split_once('='));
        Self { kind, fields: fields.map(|(name, value)| (name.into(), value.into())).collect() }
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.fields.iter().find(|field| field.0 == name).map(|field| &*field.1)
    }

    pub(super) fn number(&self, name: &str) -> Option<u64> {
        self.get(name)?.parse().ok()
    }

    /// The items of a list such as `[1,2*3]`, in which `2*3` stands for `2,2,2`.
    pub(super) fn list(&self, name: &str) -> Vec<&str> {
        let items = self.get(name).unwrap_or_default().trim_matches(['[', ']']);
        let items = items.split_terminator(',').flat_map(|item| {
            let (item, count) = item.split_once('*').unwrap_or((item, "1"));
            std::iter::repeat_n(item, count.parse().unwrap_or(1))
        });
        items.collect()
    }

    pub(super) fn matches(&self, pattern: &Self) -> bool {
        let holds = |(name, wanted): &(String, String)| {
            if let Some(name) = name.strip_suffix('<') {
                self.number(name).is_some_and(|value| Some(value) <= wanted.parse().ok())
            } else if let Some(name) = name.strip_suffix('>') {
                self.number(name) >= wanted.parse().ok()
            } else {
                self.get(name).is_some_and(|value| value == wanted || wanted.starts_with('?'))
            }
        };
        self.kind == pattern.kind && pattern.fields.iter().all(holds)
    }

    /// The kind and the selected fields, without captures.
    pub(super) fn describe(&self, is_shown: &dyn Fn(&str) -> bool) -> String {
        let fields = self.fields.iter().filter(|it| is_shown(&it.0) && !it.1.starts_with('?'));
        fields.fold(self.kind.clone(), |text, (name, value)| format!("{text} {name}={value}"))
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.kind)?;
        for (name, value) in self.fields.iter().filter(|it| !HIDDEN.contains(&&*it.0)) {
            if value.starts_with('[') {
                let items = Vec::from_iter(self.list(name).into_iter().map(String::from));
                write!(f, " {name}={}", list(&items))?;
            } else {
                write!(f, " {name}={value}")?;
            }
        }
        Ok(())
    }
}

/// Formats a list, and abbreviates long repetitions.
pub(super) fn list(items: &[String]) -> String {
    let runs = items.chunk_by(|a, b| a == b).map(|run| match run.len() {
        ..=5 => run.join(","),
        count => format!("{}*{count}", run[0]),
    });
    format!("[{}]", Vec::from_iter(runs).join(","))
}
