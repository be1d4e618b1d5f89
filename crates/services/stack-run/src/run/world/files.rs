//! Records the file operations of services as calls, so that race trials can hold or fail them.

use splitbrain_machine::wire::{DISK, FileOperation, FileVerb};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::protocol::{
    CallClass, Outcome, Request, Resource, Response, Signature,
};

use super::World;
use crate::backend::{FileAccess, Signal};
use crate::record::{EntryKind, LISTING, PLAIN_FILES, SQLITE_COMMIT};

impl World<'_> {
    /// From now on, a service waits for [`World::finish_file_operation`] before it uses a file.
    pub(crate) fn report_file_operations(&mut self) {
        for host in self.system.hosts.keys().filter(|it| self.system.program(*it).is_service()) {
            self.backend.signal(host, Signal::ReportFileOperations);
        }
    }

    pub(super) fn on_file_operation(&mut self, access: FileAccess) -> CallId {
        let FileAccess { host, thread, operation, frames } = access;
        let request = self.describe(&operation);
        let id = self.calls.on_file_operation(&mut self.record, host, thread, request);
        self.record.calls[id].frames = self.origins.own_frames(self.container(host), &frames);
        self.file_operations.insert(id, (thread, self.hosts[host].boots));
        id
    }

    /// Lets an operation happen, or fails it as a full disk would. Other calls are ignored.
    pub(crate) fn finish_file_operation(&mut self, id: CallId, fails: bool) {
        let Some((thread, boots)) = self.file_operations.remove(&id) else { return };
        let host = self.record.calls[id].from;
        if !self.hosts[host].is_running || self.hosts[host].boots != boots {
            return;
        }
        let response = match fails {
            true => Response::new("error: the disk is full".into(), Outcome::Failed),
            false => Response::new("ok".into(), Outcome::Success),
        };
        self.calls.on_file_result(&mut self.record, id, response);
        for step in
            [EntryKind::RequestReceived, EntryKind::ResponseSent, EntryKind::ResponseReceived]
        {
            self.record.log(host, step(id));
        }
        self.backend.signal(host, Signal::FinishFileOperation { thread, fails });
    }

    /// Gives a stopped host the disk that it had after the setup.
    pub(crate) fn reset_disk(&mut self, host: HostId) {
        self.backend.signal(host, Signal::ResetDisk);
    }

    /// Temporary files have random names, so all plain files are one resource.
    fn describe(&self, FileOperation { verb, path }: &FileOperation) -> Request {
        let name = match path.strip_prefix(DISK) {
            Ok(inside) => format!("{{data}}/{}", inside.display()),
            Err(_) => {
                path.strip_prefix(&self.system.directory).unwrap_or(path).display().to_string()
            }
        };
        let (word, class) = match verb {
            FileVerb::Read => ("read", CallClass::Read),
            FileVerb::List => (LISTING, CallClass::Read),
            FileVerb::Create => ("create", CallClass::UncommittedWrite),
            FileVerb::Truncate => ("truncate", CallClass::UncommittedWrite),
            FileVerb::Write => ("write", CallClass::Write),
            FileVerb::Replace => ("replace", CallClass::Write),
            FileVerb::Remove => ("remove", CallClass::Write),
            FileVerb::Commit => (SQLITE_COMMIT, CallClass::Write),
        };
        let resource = if *verb == FileVerb::Commit { &name } else { PLAIN_FILES };
        let signature = Signature::new(word, Resource::Key(resource.into()));
        Request {
            payload: vec![name.clone()],
            ..Request::new(signature, format!("{word} {name}"), class)
        }
    }
}
