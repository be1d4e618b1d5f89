//! Puts new sessions into the text of a `system.toml`, and touches no other line.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::Result;
use splitbrain_core::SharedSort;
use splitbrain_stack_lists::client_draft::{ClientDraft, Headers, shared_headers};
use splitbrain_stack_lists::document::Document;
use splitbrain_stack_lists::suite::Session;
use splitbrain_stack_model::config::secrets::env_file;
use splitbrain_stack_model::messages::http::placeholders;
use splitbrain_stack_run::output::redacted;

use super::saved::{Comment, SavedList, SavedRequest, SavedSession};

/// What the list lacks.
#[derive(Default)]
pub(super) struct Gaps {
    pub(super) live_connections: Vec<String>,
    pub(super) writes: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Saved(usize),
    Added(usize),
}

pub(super) struct ListText {
    /// The whole file.
    pub(super) text: String,
    /// Where each of the list's sessions comes from.
    pub(super) origins: Vec<Origin>,
}

pub(super) struct Editor<'a> {
    pub(super) client: &'a str,
    pub(super) saved: &'a SavedList<'a>,
    pub(super) added: &'a [Session],
    /// The saved sessions to remove, each with the new one that takes its place.
    pub(super) removed: &'a BTreeMap<usize, Option<usize>>,
}

type Edit = (Range<usize>, String);

impl Editor<'_> {
    pub(super) fn write(&self, gaps: &Gaps) -> Result<ListText> {
        let SavedList { text, sessions, .. } = self.saved;
        let (mut edits, mut origins) = (Vec::new(), Vec::new());
        let headers = self.headers();

        for (position, old) in sessions.iter().enumerate() {
            let Some(successor) = self.removed.get(&position) else {
                origins.push(Origin::Saved(position));
                continue;
            };

            let new = successor.map(|it| self.session_text(&self.added[it], &headers, Some(old)));
            let mut new = new.transpose()?;
            for request in &old.requests {
                edits.push((request.lines.clone(), new.take().unwrap_or_default()));
            }
            origins.extend(successor.map(Origin::Added));
        }

        let mut rest = String::new();
        for (position, session) in self.added.iter().enumerate() {
            if !origins.contains(&Origin::Added(position)) {
                rest += &self.session_text(session, &headers, None)?;
                origins.push(Origin::Added(position));
            }
        }

        let last = sessions.last().and_then(|session| session.requests.last());
        let end = last.map_or(text.len(), |request| request.lines.end);
        if last.is_none() {
            let draft = ClientDraft::default();
            edits.push((end..end, draft.settings_to_toml(self.client, &headers)));
        }
        edits.extend(self.settings(gaps, end));
        edits.push((end..end, rest));

        Ok(ListText { text: apply(text, edits), origins })
    }

    /// The headers that the client sends with every request. Once saved, they stay the same.
    fn headers(&self) -> Headers {
        if !self.saved.sessions.is_empty() {
            return self.saved.headers.clone();
        }

        let drafts = self.added.iter().map(|session| &session.translation.draft);
        let mut headers =
            shared_headers(&Vec::from_iter(drafts.flat_map(|it| it.requests.clone())));

        // A token belongs to one session.
        headers.retain(|_, value| placeholders(value.as_str().unwrap_or("")).is_empty());
        headers
    }

    /// The edits of the client's own keys. A new client's table ends at `end`.
    fn settings(&self, gaps: &Gaps, end: usize) -> Vec<Edit> {
        let SavedList { text, settings, sessions, settings_start, .. } = self.saved;
        let start = if sessions.is_empty() { end } else { *settings_start };

        let mut drafts = self.added.iter().map(|session| &session.translation.draft);
        let has_secrets = drafts.any(|draft| !draft.credentials.is_empty());
        let (mut env_files, own_file) = (self.saved.strings("env-file"), env_file(self.client));
        let needs_env_file = has_secrets && !env_files.contains(&own_file);
        env_files.push(own_file);

        let wanted = [("not-recorded", &gaps.live_connections[..]), ("not-repeated", &gaps.writes)];
        let wanted =
            needs_env_file.then_some(("env-file", &env_files[..])).into_iter().chain(wanted);

        let edits = wanted.filter_map(|(key, values)| {
            let mut line = Document::default();
            line.set_list(key, values);

            // A comment or another layout is no reason to rewrite a key.
            let lines = settings.get(key).cloned().unwrap_or(start..start);
            let parse = |text: &str| text.parse::<toml::Table>().ok();
            (parse(&text[lines.clone()]) != parse(&line.0)).then_some((lines, line.0))
        });
        edits.collect()
    }

    /// A new session, with what the owner has added to its predecessor.
    fn session_text(
        &self,
        session: &Session,
        headers: &Headers,
        old: Option<&SavedSession>,
    ) -> Result<String> {
        let text = session.translation.draft.requests_to_toml(self.client, headers);
        let new = read_alone(&text, self.client)?;

        let mut start = Document::default();
        start.set("session", redacted(&session.route.name));
        start.set("checksum", new.checksum.as_str());
        session.translation.draft.notes.iter().for_each(|note| start.todo(note));
        let first = new.requests[0].header.end;
        let mut edits = vec![(first..first, start.0)];

        let pairs = old.and_then(|old| successors(old, &new));
        for (old, new) in pairs.into_iter().flatten() {
            edits.extend(additions(old, new));
        }
        Ok(apply(&text, edits))
    }
}

/// The edits that give a new request the settings and comments of an old one.
fn additions(old: &SavedRequest, new: &SavedRequest) -> Vec<Edit> {
    let mut settings = old.settings.clone();
    let mut edits = Vec::new();

    for Comment { text, key } in old.comments.iter().filter(|it| !new.comments.contains(it)) {
        let setting = key.as_ref().and_then(|key| settings.get_mut(key));
        let value_end = key.as_ref().and_then(|key| new.value_ends.get(key));

        match (setting, value_end) {
            (Some((_, line)), _) => *line = format!("{} {text}\n", line.trim_end()),
            (None, Some(&end)) => edits.push((end..end, format!(" {text}"))),
            (None, None) => edits.push((new.header.start..new.header.start, format!("{text}\n"))),
        }
    }

    for (key, (_, line)) in settings {
        let own = new.settings.get(&key).map(|(lines, _)| lines.clone());
        edits.push((own.unwrap_or(new.lines.end..new.lines.end), line));
    }
    edits
}

/// Whether a new session has a place for everything that the owner has added to an old one.
pub(super) fn can_replace(new: &Session, old: &SavedSession, client: &str) -> bool {
    let text = new.translation.draft.requests_to_toml(client, &Headers::new());
    read_alone(&text, client).is_ok_and(|new| successors(old, &new).is_some())
}

/// Reads the text of one session. Its positions refer to that text.
fn read_alone(text: &str, client: &str) -> Result<SavedSession> {
    // TOML allows a table to follow the tables inside it.
    let text = format!("{text}[clients.{client}]\n");
    Ok(SavedList::read(&text, client)?.sessions.swap_remove(0))
}

/// Pairs the old requests with the new ones of the same route, from the end. Returns `None` if an
/// owner's addition would be left over.
fn successors<'a>(
    old: &'a SavedSession,
    new: &'a SavedSession,
) -> Option<Vec<(&'a SavedRequest, &'a SavedRequest)>> {
    let (mut pairs, mut unpaired) = (Vec::new(), Vec::from_iter(&new.requests));

    for request in old.requests.iter().rev() {
        match unpaired.iter().rposition(|other| other.route == request.route) {
            Some(position) => pairs.push((request, unpaired.remove(position))),
            None if request.has_additions() => return None,
            None => {}
        }
    }
    Some(pairs)
}

/// Edits at the same position keep their order.
fn apply(text: &str, mut edits: Vec<Edit>) -> String {
    edits.shared_sort_by_key(|(range, _)| (range.start, range.end));

    let (mut result, mut end) = (String::new(), 0);
    for (range, replacement) in edits {
        result.extend([&text[end..range.start], &replacement]);
        end = range.end;
    }
    result + &text[end..]
}
