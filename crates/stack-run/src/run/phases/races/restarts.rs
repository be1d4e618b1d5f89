//! Restarts the services between trials, after one has broken them or to put their files back.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Command, Program, sqlite_command};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::recipe::fault::FaultKind;

use super::driver::Driver;
use crate::run::phases::startup::bring_up;
use crate::run::result::Halt;

pub(super) fn survives_restart(service: &Program) -> bool {
    service.survives.contains(&FaultKind::Crash)
}

impl Driver<'_, '_> {
    pub(super) fn restart_services(&mut self) -> Result<(), Halt> {
        let programs = self.run.system.programs.iter_enumerated();
        let services = Vec::from_iter(programs.filter(|(_, it)| it.is_service()).map(|(id, _)| id));
        self.is_broken = false;
        self.restart(&services)
    }

    pub(super) fn restart(&mut self, programs: &[ProgramId]) -> Result<(), Halt> {
        self.stop(programs);
        self.start_again(programs)
    }

    /// Puts back the rows, keys and files from the setup.
    pub(super) fn restore(&mut self) -> Result<(), Halt> {
        self.database.restore(self.run)?;
        let programs = self.database.changed_disks();
        if programs.is_empty() {
            return Ok(());
        }
        for host in self.stop(&programs) {
            self.run.world.reset_disk(host);
        }
        self.start_again(&programs)?;
        self.database.forget_disks(self.run)
    }

    /// Runs a statement on a server or in a service's SQLite database. Returns whether it worked.
    pub(super) fn execute(&mut self, server: ProgramId, sql: &str) -> Result<bool, Halt> {
        let Some(command) = sqlite_command(&self.run.system.programs[server], Some(sql)) else {
            return Ok(self.database.query(self.run, server, sql)?.is_ok());
        };
        // Nothing else can run on a service's machine while the service does.
        if !survives_restart(&self.run.system.programs[server]) {
            return Ok(false);
        }
        let mut has_succeeded = true;
        for host in self.stop(&[server]) {
            has_succeeded &= self.complete(host, &command)?;
        }
        self.start_again(&[server])?;
        Ok(has_succeeded)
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
