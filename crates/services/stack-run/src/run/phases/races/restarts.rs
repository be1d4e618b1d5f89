//! Restarts the services between trials, after one has broken them or to put their files back.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Command, Program, sqlite_command};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::recipe::fault::FaultKind;
use splitbrain_stack_model::recipe::pair::Start;

use super::driver::Driver;
use crate::races::tables::Location;
use crate::run::phases::startup::bring_up;
use crate::run::result::Halt;

pub(super) fn survives_restart(service: &Program) -> bool {
    service.survives.contains(&FaultKind::Crash)
}

impl Driver<'_, '_> {
    pub(super) fn restart_services(&mut self) -> Result<(), Halt> {
        self.is_broken = false;
        let services = self.services();
        self.stop(&services);
        self.start_again(&services)
    }

    /// Kills one instance of a service, and starts it again.
    pub(super) fn crash(&mut self, host: HostId) -> Result<(), Halt> {
        self.run.world.kill(host, DiskLoss::KeepAll);

        // Only a service without any running instance is started along with what it needs.
        if self.run.system.program(host).hosts.len() > 1 {
            self.run.world.start(host);
        }
        self.start_again(&[self.run.system.hosts[host].program])
    }

    /// Puts back the rows, keys and files from the setup.
    pub(super) fn restore(&mut self) -> Result<(), Halt> {
        self.database.restore(self.run)?;
        self.operations.forget(&mut self.run.world.record);
        self.late_responses.clear();
        self.check_results = None;

        let programs = self.database.changed_disks(self.run.system);
        if programs.is_empty() {
            return Ok(());
        }
        for host in self.stop(&programs) {
            self.run.world.reset_disk(host);
        }
        if programs.iter().any(|id| self.run.system.programs[*id].shares_storage()) {
            self.run.world.backend.reset_storage().map_err(Halt::because)?;
        }
        self.start_again(&programs)?;
        self.database.forget_disks(self.run)
    }

    /// Reads the tables for the first time.
    pub(super) fn open_database(&mut self) -> Result<(), Halt> {
        self.database.open(self.run)?;

        // In MySQL, a service's open transaction keeps a table from getting a trigger.
        let has_failed = self.database.tables.iter().any(|table| table.journal_error.is_some());
        let mut services = self.services();
        services.retain(|service| survives_restart(&self.run.system.programs[*service]));
        if has_failed {
            self.stop(&services);
            self.database.install_journals(self.run)?;
            self.start_again(&services)?;
        }
        Ok(())
    }

    /// Brings the rows into the state that a pair starts from. Returns whether that worked.
    pub(super) fn edit_rows(&mut self, start: &Start) -> Result<bool, Halt> {
        self.database.snapshot(self.run, false)?;
        let mut has_succeeded = false;
        for (location, sql) in self.database.edits_for(start, &self.steps) {
            has_succeeded |= self.execute(&location, &sql)?;
        }
        Ok(has_succeeded)
    }

    /// Runs a statement on a server or in a service's SQLite database. Returns whether it worked.
    fn execute(&mut self, location: &Location, sql: &str) -> Result<bool, Halt> {
        let owner = self.run.system.hosts[location.host].program;
        let program = &self.run.system.programs[owner];
        let Some(path) = location.database.as_ref().filter(|_| program.is_service()) else {
            return Ok(self.database.query(self.run, location, sql)?.is_ok());
        };
        // Nothing else can run on a service's machine while the service does.
        if !survives_restart(program) {
            return Ok(false);
        }

        self.stop(&[owner]);
        let has_succeeded = self.complete(location.host, &sqlite_command(path, sql))?;
        self.start_again(&[owner])?;
        Ok(has_succeeded)
    }

    fn services(&self) -> Vec<ProgramId> {
        let programs = self.run.system.programs.iter_enumerated();
        programs.filter(|(_, program)| program.is_service()).map(|(id, _)| id).collect()
    }

    fn complete(&mut self, host: HostId, command: &Command) -> Result<bool, Halt> {
        self.run.world.boot(host, Some(command));
        if !self.run.wait_for_exit(host, self.run.system.recovery)? {
            self.run.world.kill(host, DiskLoss::KeepAll);
        }
        Ok(self.run.world.hosts[host].exit.as_ref().is_some_and(|exit| exit.is_success))
    }

    fn stop(&mut self, programs: &[ProgramId]) -> Vec<HostId> {
        let system = self.run.system;
        let hosts =
            Vec::from_iter(programs.iter().flat_map(|id| system.programs[*id].hosts.clone()));
        for &host in &hosts {
            if self.run.world.hosts[host].is_running {
                self.run.world.kill(host, DiskLoss::KeepAll);
            }
        }
        hosts
    }

    fn start_again(&mut self, programs: &[ProgramId]) -> Result<(), Halt> {
        bring_up(self.run, programs)?;
        self.switch_hooks(false);
        self.run.advance(self.run.system.settle)?;
        self.run.world.report_file_operations();
        // The saved users may have had sessions in a service's memory.
        self.rewinds.arrivals.clear();
        self.check_results = None;
        Ok(())
    }
}
