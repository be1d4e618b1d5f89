//! Saves a visit as it happens, so that a crash or a failed import doesn't lose it.
//!
//! The journal is a HAR file that is complete after each request, so `--har` can import it. It has
//! the visit's passwords and cookies. Only its owner can read it, Git ignores it, and it is deleted
//! once the request list has been saved.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_model::messages::http::Message;
use splitbrain_stack_run::output::create_directory;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

const START: &str = "{\"log\":{\"version\":\"1.2\",\"entries\":[";
const END: &str = "\n]}}\n";

pub(super) struct Journal {
    pub(super) path: PathBuf,
    file: File,
    /// Where the next entry goes.
    end: u64,
}

impl Journal {
    /// Starts a journal without replacing that of an earlier visit.
    pub(super) fn create(directory: &Path) -> io::Result<Self> {
        create_directory(directory)?;
        let mut paths = (1..).map(|number| directory.join(format!("visit-{number}.har")));
        let path = paths.find(|path| !path.exists()).expect("the list has no end");
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        let journal = Self { path, file, end: START.len() as u64 };
        journal.file.write_all_at(format!("{START}{END}").as_bytes(), 0)?;
        Ok(journal)
    }

    /// The journals that earlier recordings have left behind.
    pub(super) fn unfinished(directory: &Path) -> Vec<PathBuf> {
        let has_entries = |entry: &fs::DirEntry| {
            entry.metadata().is_ok_and(|file| file.len() > (START.len() + END.len()) as u64)
        };
        let entries = directory.read_dir().into_iter().flatten().flatten();
        let mut paths: Vec<PathBuf> = entries.filter(has_entries).map(|it| it.path()).collect();
        paths.sort();
        paths
    }

    pub(super) fn append(&mut self, exchange: &Exchange) -> io::Result<()> {
        let separator = if self.is_empty() { "\n" } else { ",\n" };
        let text = format!("{separator}{}{END}", entry(exchange));
        if let Err(error) = self.file.write_all_at(text.as_bytes(), self.end) {
            // The disk may be full, so this reuses the space that the file already had.
            self.file.set_len(self.end + END.len() as u64)?;
            self.file.write_all_at(END.as_bytes(), self.end)?;
            return Err(error);
        }
        self.end += (text.len() - END.len()) as u64;
        Ok(())
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.end == START.len() as u64
    }

    /// Deletes a HAR file if it is one of the journals in `directory`.
    pub(super) fn delete_imported(file: &Path, directory: &Path) {
        let parent = file.parent().and_then(|parent| parent.canonicalize().ok());
        if parent.is_some() && parent == directory.canonicalize().ok() {
            _ = fs::remove_file(file);
        }
    }

    pub(super) fn delete(self) {
        _ = fs::remove_file(self.path);
    }
}

fn entry(exchange: &Exchange) -> Value {
    let Exchange { request, response, .. } = exchange;
    let sent = exchange.has_sent_messages.then(|| json!({ "type": "send" }));
    let time = exchange.answered.map(|it| OffsetDateTime::UNIX_EPOCH + Duration::from_nanos(it));
    json!({
        "startedDateTime": time.and_then(|time| time.format(&Rfc3339).ok()),
        "request": {
            "method": request.method,
            "url": format!("{}{}", exchange.origin, request.target),
            "headers": headers(request),
            "postData": body(request),
        },
        "response": {
            "status": response.status,
            "headers": headers(response),
            "content": body(response),
        },
        "_machine": exchange.machine,
        "_tables": exchange.tables,
        "_unreadable": exchange.read_error,
        "_webSocketMessages": Vec::from_iter(sent),
    })
}

fn headers(message: &Message) -> Value {
    message.headers.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect()
}

fn body(message: &Message) -> Value {
    match str::from_utf8(&message.body) {
        Ok(text) => json!({ "text": text }),
        Err(_) => json!({ "text": STANDARD.encode(&message.body), "encoding": "base64" }),
    }
}
