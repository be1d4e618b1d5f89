//! Attaches the rows that a PostgreSQL transaction changed to the call that committed it.
//!
//! The log has the microsecond of each commit. A simulated machine gives every microsecond to one
//! thread, and a PostgreSQL process serves the calls of one connection in order. The time therefore
//! identifies the call, even if other calls overlap it or its response is lost.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::{Dialect, Role};
use splitbrain_stack_model::ids::{CallId, HostId, Side};

use super::World;
use super::hosts::key;
use super::launch::Launcher;
use crate::backend::{Launch, TimeSlice};
use crate::run::row_changes::{self, CHANGES_MAX, Commit, SETTINGS};

/// The call that each observed server worked on in each microsecond, if that is certain.
pub(super) type CallsByTime = BTreeMap<HostId, BTreeMap<u64, Option<CallId>>>;

impl World<'_> {
    /// Must be called before the servers start. One that cannot be prepared runs as usual.
    pub(crate) fn observe_commits(&mut self) {
        let system = self.system;
        for host in system.hosts_in(Role::Machine) {
            if system.program(host).dialect() == Some(Dialect::Postgres)
                && !system.replication.is_replica(host)
                && let script = self.row_script(host, "prepare")
                && self.backend.observe_server(host, script)
            {
                // In a container, the script has written them to the server's configuration.
                let settings =
                    SETTINGS.into_iter().filter(|_| system.program(host).container.is_none());
                self.hosts[host].extra_args.extend(settings.map(Into::into));
                self.calls_by_time.entry(host).or_default();
            }
        }
    }

    pub(super) fn on_time_slice(&mut self, slice: &TimeSlice) {
        let TimeSlice { host, connection, time_us, has_unsent_data } = *slice;
        // If a response is stuck or was discarded, the server may have moved on to the next call.
        let may_be_ahead = has_unsent_data || !self.network.is_open((connection, Side::Callee));
        let call = self.calls.oldest_pending(connection);
        let call = call.filter(|_| !may_be_ahead || self.calls.pending_count(connection) == 1);
        // A clock that jumps back repeats its times.
        let entry = self.calls_by_time.entry(host).or_default().entry(time_us);
        entry.and_modify(|it| *it = None).or_insert(call);
    }

    pub(crate) fn attach_row_changes(&mut self) {
        for (host, calls) in std::mem::take(&mut self.calls_by_time) {
            let script = self.row_script(host, "decode");
            let output = self.backend.inspect_disk(host, script).unwrap_or_default();
            for Commit { time_us, changes } in row_changes::commits(&output) {
                if let Some(&Some(call)) = calls.get(&time_us) {
                    let all = &mut self.record.calls[call].changes;
                    all.extend(changes);
                    all.truncate(CHANGES_MAX);
                }
            }
        }
    }

    /// It ignores the run's seed, because all runs share the prepared disk.
    fn row_script(&self, host: HostId, function: &str) -> Launch {
        let (system, installed, key) = (self.system, self.settings.installed, key(0, host));
        let launcher = Launcher { system, installed, backend: self.backend, host, key };
        let mut server = launcher.launch_version(0, 1);
        if let Some(container) = &system.program(host).container {
            row_changes::bypass_entrypoint(container, &mut server);
        }
        row_changes::script(function, server)
    }
}
