//! The obligations that a `system.toml` creates.
//!
//! The patterns here are exhaustive on purpose. A new section of the file, or a new kind of
//! program, does not compile until this module says what evidence it needs.

use splitbrain_stack_model::config::{Builtin, Differences, Program, Role, System};
use splitbrain_stack_model::ids::ProgramId;

use super::{Obligations, Subject};

impl Obligations {
    /// `deploys` says whether the selected runs include the deploy.
    #[expect(clippy::unneeded_field_pattern, reason = "a new field must not compile")]
    pub(crate) fn declared(system: &System, deploys: bool) -> Self {
        let System {
            programs,
            checks,
            deploy,
            differences,
            // These depend on the command line too: see `Summary::require_faults`.
            extra_faults: _,
            races: _,
            replication: _,
            cluster: _,
            regions: _,
            // An accepted finding need not occur.
            accepted: _,
            // The remaining fields only say how to run the test.
            file: _,
            directory: _,
            time: _,
            longest_fault: _,
            fault_limit: _,
            pool_size: _,
            suggests: _,
            ignored_suggestions: _,
            operator: _,
            at_once: _,
            settle: _,
            needs_directory_syncs: _,
            recovery: _,
            long_polls: _,
            allowed_addresses: _,
            date: _,
            hosts: _,
            context: _,
            env: _,
            secrets: _,
            source: _,
            versions: _,
            gaps: _,
            stores: _,
            checksum: _,
        } = system;
        let mut all = Self::default();
        all.require_same_meaning(differences);
        all.require(Subject::Baseline, "the fault-free run did not finish".into());
        programs.iter_enumerated().for_each(|(id, program)| all.require_program(id, program));
        for (id, check) in checks.iter_enumerated().filter(|it| deploys || it.1.after.is_none()) {
            all.require(Subject::Check(id), format!("the check {} never ran", check.name));
        }
        if deploys {
            all.require_deploy(system);
        } else if !deploy.is_empty() {
            // Perhaps only the new version calls it.
            system.stubs().for_each(|it| all.meet(&Subject::Program(system.hosts[it.0].program)));
        }
        all
    }

    /// No run can meet these, but the search goes on, because a finding is still worth having.
    pub(crate) fn require_same_meaning(&mut self, differences: &Differences) {
        for (index, reason) in differences.reasons().into_iter().enumerate() {
            self.require(Subject::ComposeKeys(index), reason);
        }
    }

    pub(crate) fn require_deploy(&mut self, system: &System) {
        for (index, step) in system.deploy.iter().enumerate() {
            let reason = format!(
                "no request completed during the deploy step {}; make the clients run in a loop",
                step.name
            );
            self.require(Subject::DeployStep(index), reason);
        }
    }

    fn require_program(&mut self, id: ProgramId, program: &Program) {
        let name = &program.name;
        let reason = match (&program.builtin, program.role) {
            // It has no routes to get wrong, and a service may need it just to start.
            (Some(Builtin::Stub(stub)), _) if stub.is_mail => return,
            (Some(Builtin::Stub(_)), _) => format!(
                "the stub {name} never got the calls that it defines. Check its `host` and \
                 routes, or add a client request that uses it"
            ),
            (Some(Builtin::Client(_)), _) | (None, Role::Client) => {
                format!("none of the requests from {name} succeeded")
            }
            (None, Role::Machine) => format!("{name} never became ready"),
            // These belong to a check or a deploy step. A setup step that fails stops the test.
            (Some(Builtin::Received(_)), _) | (None, Role::Check | Role::Deploy | Role::Setup) => {
                return;
            }
        };
        self.require(Subject::Program(id), reason);
        if let Some(Builtin::Stub(stub)) = &program.builtin
            && stub.webhooks().next().is_some()
        {
            let reason =
                format!("{name} never sent a webhook, because nothing called a route that has one");
            self.require(Subject::Webhook(id), reason);
        }
        for (request, _) in program.named_requests() {
            let reason = format!("the request {request:?} from {name} never succeeded");
            self.require(Subject::Request(id, request.clone()), reason);
        }
    }
}
