//! Chooses the line of code to show for a call, and quotes it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex_lite::Regex;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::Resource;
use splitbrain_stack_model::text::secrets::Secrets;
use splitbrain_stack_run::record::{Call, CallKind, Frame, Record};
use splitbrain_term::text::shown;

/// Anything larger has been generated.
const FILE_BYTES_MAX: u64 = 4 << 20;
const LINE_BYTES_MAX: usize = 2_000;

pub(crate) struct Sources<'a> {
    system: &'a System,
    record: &'a Record,
    /// The lines that only pass on what their callers ask for.
    wrappers: BTreeSet<&'a Frame>,
    files: RefCell<BTreeMap<PathBuf, Vec<String>>>,
}

impl<'a> Sources<'a> {
    pub(crate) fn new(system: &'a System, record: &'a Record) -> Self {
        let mut wrappers = query_helpers(record);
        wrappers.extend(transaction_helpers(record, &wrappers));
        Self { system, record, wrappers, files: RefCell::default() }
    }

    /// The line that made a call, followed by its callers.
    pub(crate) fn stack_of(&self, call: CallId) -> &'a [Frame] {
        let call = &self.record.calls[call];
        let has_text = |it| self.lines(it, 0, 1).iter().any(|line| spells_out(&line.1, call));
        let author = call.frames.iter().position(has_text);
        author.map_or_else(|| without(&self.wrappers, call), |it| &call.frames[it..])
    }

    pub(crate) fn frame_of(&self, call: CallId) -> Option<&'a Frame> {
        self.stack_of(call).first()
    }

    /// The redacted lines around a frame, with their numbers. Empty if the file cannot be read.
    pub(crate) fn excerpt(&self, frame: &Frame, before: u32, after: u32) -> Vec<(u32, String)> {
        let mut secrets = self.record.secrets.clone();
        secrets.extend(&self.system.secrets);
        let first = frame.line.saturating_sub(before);
        let mut previous = String::new();
        let lines = self.lines(frame, before + 1, after).into_iter().map(|(number, line)| {
            let text = redacted(&secrets, &previous, &line);
            previous = line;
            (number, text)
        });
        lines.filter(|it| it.0 >= first).collect()
    }

    fn lines(&self, frame: &Frame, before: u32, after: u32) -> Vec<(u32, String)> {
        let mut files = self.files.borrow_mut();
        let all = files.entry(frame.path.clone()).or_insert_with(|| read_lines(&frame.path));
        let numbers = frame.line.saturating_sub(before).max(1)..=frame.line.saturating_add(after);
        let lines = numbers.map_while(|it| Some((it, all.get(it as usize - 1)?)));
        lines.filter(|it| it.1.len() <= LINE_BYTES_MAX).map(|it| (it.0, it.1.clone())).collect()
    }
}

fn read_lines(file: &Path) -> Vec<String> {
    let is_readable = file.metadata().is_ok_and(|it| it.is_file() && it.len() <= FILE_BYTES_MAX);
    let bytes = is_readable.then(|| std::fs::read(file).ok()).flatten().unwrap_or_default();
    splitbrain_text_file::decode_lossy(&bytes).lines().map(Into::into).collect()
}

/// Whether a line of code has the start of a call's SQL, or its URL path, in a string.
fn spells_out(line: &str, call: &Call) -> bool {
    const SQL_START: usize = 15;
    let literal = |quote| match &call.resource {
        Resource::Table(_) => Some(format!("{quote}{}", call.text.get(..SQL_START)?)),
        Resource::Path(path) if path.len() > 1 => Some(format!("{path}{quote}")),
        _ => None,
    };
    ['"', '\'', '`'].into_iter().filter_map(literal).any(|it| line.contains(&it))
}

fn without<'a>(wrappers: &BTreeSet<&Frame>, call: &'a Call) -> &'a [Frame] {
    &call.frames[call.frames.iter().position(|it| !wrappers.contains(it)).unwrap_or(0)..]
}

/// The lines that make entirely different calls depending on who calls them.
fn query_helpers(record: &Record) -> BTreeSet<&Frame> {
    let mut all = BTreeMap::<&Frame, BTreeMap<&Frame, BTreeSet<&CallKind>>>::new();
    for call in record.calls.iter().filter(|it| !is_control(it)) {
        for (frame, caller) in call.frames.iter().zip(call.frames.iter().skip(1)) {
            all.entry(frame).or_default().entry(caller).or_default().insert(&call.kind);
        }
    }
    let mut helpers = set_of(all.keys().copied().filter(|frame| {
        all[frame].values().any(|one| all[frame].values().any(|it| one.is_disjoint(it)))
    }));
    // So does a line that makes all the calls of such a helper.
    while let Some((frame, _)) = all.iter().find(|(frame, callers)| {
        let mut known = callers.iter().filter(|it| helpers.contains(it.0));
        !helpers.contains(*frame)
            && known.any(|(helper, kinds)| all[helper].values().all(|it| it.is_subset(kinds)))
    }) {
        helpers.insert(*frame);
    }
    helpers
}

/// The lines of the functions that only begin and end transactions for their callers.
fn transaction_helpers<'a>(record: &'a Record, inner: &BTreeSet<&Frame>) -> BTreeSet<&'a Frame> {
    let innermost = |wanted| {
        let calls = record.calls.iter().filter(move |it| is_control(it) == wanted);
        calls.filter_map(|it| without(inner, it).first())
    };
    let workers = set_of(innermost(false).map(|it| (&it.file, &it.function)));
    // A handler may also commit by itself, but then it is not called from where the work is.
    let is_called_for_work = |helper: &Frame, caller: &Frame| {
        let mut stacks = record.calls.iter().filter(|it| !is_control(it)).map(|it| &it.frames);
        helper.file != caller.file
            && stacks.any(|stack| {
                let mut inner = stack.iter().take_while(|it| it.function != helper.function);
                inner.any(|it| it.file == caller.file)
            })
    };
    let pairs = record.calls.iter().filter(|it| is_control(it)).map(|it| without(inner, it));
    let pairs = set_of(pairs.filter_map(|it| it.first().zip(it.get(1))));
    let helpers = pairs.into_iter().filter(|(helper, caller)| {
        !workers.contains(&(&helper.file, &helper.function)) && is_called_for_work(helper, caller)
    });
    helpers.map(|it| it.0).collect()
}

pub(crate) fn is_control(call: &Call) -> bool {
    !call.is_work() || call.kind.signature.commit.is_some()
}

/// Code can also contain secrets that the run never sent, as literals. A formatter may have left
/// the name of one on the `previous` line.
fn redacted(secrets: &Secrets, previous: &str, line: &str) -> String {
    static LITERAL: LazyLock<Regex> = LazyLock::new(|| {
        let name = r#"(\w+)["']?[\])]?\s*(?::\s*&?(?:'static )?\w+\s*)?"#;
        let default = r",\s*default\s*=|\|\||\?\?|\bor\b|\.unwrap_or\w*\((?:\|_?\|)?";
        let literal = r#"[br]?["'`]([^"'`]+)["'`]"#;
        let pattern = format!(r"\b{name}(?:[:,]|[!=]=*\s*\(?|{default})\s*{literal}");
        Regex::new(&pattern).expect("the pattern is valid")
    });
    let (mut text, mut literals) = (line.replace('\t', "    "), Secrets::default());
    let (code, mut position) = (format!("{previous} {line}"), 0);
    while let Some(found) = LITERAL.captures_at(&code, position) {
        let (_, [name, value]) = found.extract();
        // A plain `key` is far more often that of a cache entry, and so is a template.
        if name != "key" && !value.contains('{') {
            literals.add_variable(name, value);
        }
        // This literal may be the name of the next one.
        position = found.get(2).map_or(code.len(), |it| it.start());
    }
    // A line of a multi-line string, such as a private key, has no quotes.
    let pieces = line.split(['"', '\'', '`']).map(str::trim).enumerate();
    for (_, piece) in
        pieces.filter(|(at, it)| !it.contains([' ', '(', '{']) && (*at > 0 || !it.contains('.')))
    {
        literals.add_variable("", piece);
    }
    literals.hide(&mut text);
    secrets.hide(&mut text);
    let code = text.trim_start_matches(' ');
    " ".repeat(text.len() - code.len()) + &shown(code, LINE_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literal_secrets_are_redacted_and_other_code_is_kept() {
        for line in [
            "connect(password='hunter22')",
            "STRIPE_KEY = 'hunter22'",
            "const SIGNING_KEY: &str = \"hunter22\";",
            "os.environ.get('API_TOKEN', 'hunter22')",
            "const key = process.env.SECRET ?? 'hunter22';",
            "pay('sk_hunter22aaaaaaaaaaaaaaaaaaaa')",
            "connect('postgres://app:hunter22@db/shop')",
            "const apiKey =\n  'hunter22';",
            "SECRET_KEY = (\n    'hunter22'",
            "    'API_TOKEN',\n    'hunter22',",
            "pw = os.getenv('DB_PASSWORD', 'hunter22')",
            "os.environ.setdefault('API_TOKEN', 'hunter22')",
            "SIGNING_KEY = 'my hunter22 phrase'",
            "pay(os.getenv('STRIPE_KEY') or 'hunter22')",
            "pay(env('STRIPE_KEY', default='hunter22'))",
            "var(\"STRIPE_KEY\").unwrap_or_else(|_| \"hunter22\".into())",
            "MIIEvQIBADANBgkq+hunter22/BAQEFAASCBKcwggSjAgEAAoIBAQC7VJTUt9Us8",
        ] {
            let (previous, line) = line.split_once('\n').unwrap_or(("", line));
            assert!(!redacted(&Secrets::default(), previous, line).contains("hunter22"), "{line}");
        }
        for line in ["  key = 'prices:current'", "    db.query('select 1', [order.id]);"] {
            assert_eq!(redacted(&Secrets::default(), "", line), line);
        }
        assert!(!redacted(&Secrets::default(), "", "# \x1b[2J").contains('\x1b'));
    }
}
