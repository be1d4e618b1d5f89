//! What `splitbrain chaos` tests: the built-in server, any other program, or an exercise.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Result, anyhow, ensure};
use splitbrain_core::{FaultKind, Injection};
use splitbrain_course::commands as course;
use splitbrain_serve::Protocol;
use splitbrain_serve::chaos::{Program, Trouble, parse_injection};
use splitbrain_term::Interrupt;

use crate::options::chaos::{AnyServer, Chaos};
use crate::processes;

/// The requests per second for an exercise, which writes its whole disk at each sync.
const EXERCISE_RATE: u32 = 50;

/// The servers of a run.
pub(super) struct Subject {
    pub(super) name: String,
    pub(super) program: PathBuf,
    pub(super) arguments: Vec<String>,
    /// Their number, with the spare ones.
    pub(super) servers: u16,
    /// The kinds of random faults.
    pub(super) kinds: BTreeSet<Trouble>,
    /// The kinds in `--faults`, including any that these servers are too few for.
    pub(super) requested: BTreeSet<Trouble>,
    /// The faults in `--inject`.
    pub(super) injected: Vec<Injection>,
    /// The workload and the settings, unless the program takes the options of the built-in server.
    pub(super) foreign: Option<(String, Program)>,
}

impl Subject {
    /// Finds out what to test. An exercise is compiled first; `None` if the user stops that.
    pub(super) fn of(options: &Chaos, interrupt: &Interrupt) -> Result<Option<Self>> {
        let mut subject = Self {
            name: options.node.clone(),
            program: std::env::current_exe()?,
            arguments: vec!["serve".into(), options.node.clone()],
            servers: 3,
            kinds: Trouble::ALL.into(),
            requested: requested_kinds(options)?,
            injected: Vec::new(),
            foreign: None,
        };
        if let Some(bin) = &options.bin {
            ensure!(options.node == "raft", "specify either an exercise or --bin, not both");
            subject.name = processes::name(bin, &options.args);
            (subject.program, subject.arguments) = (bin.clone(), options.args.clone());
        }
        if let Some(workload) = &options.any.workload {
            subject.kinds = Trouble::ANY_SERVER.kinds.iter().copied().collect();
            subject.foreign = Some((workload.clone(), program(options)?));
        } else if options.node == "raft" {
            ensure!(
                options.any == AnyServer::default(),
                "options for a custom server require -w WORKLOAD or an exercise (see 'Any \
                 server' in --help)"
            );
        } else if course::is_store(Some(&options.node)) {
            let Some(store) = course::built_store(interrupt.flag())? else { return Ok(None) };
            subject.take_store(options, store)?;
        } else if !subject.compile_exercise(options, interrupt)? {
            return Ok(None);
        }
        let spare = subject.foreign.as_ref().map_or(0, |(_, program)| program.spare);
        subject.servers = options.cluster.unwrap_or(subject.servers) + spare;
        if !options.faults.is_empty() || !options.any.inject.is_empty() {
            subject.kinds.clone_from(&subject.requested);
        }

        for text in &options.any.inject {
            let faults = parse_injection(text, subject.servers)
                .map_err(|why| anyhow!("invalid --inject value {text:?}\n  {why}"))?;
            subject.injected.extend(faults);
        }

        // For a single server, all kinds are those that it can have.
        let are_all = options.faults.is_empty() || subject.kinds.len() == Trouble::ALL.len();
        if subject.servers == 1 && are_all {
            subject.kinds.remove(&Trouble::Cut);
        }
        Ok(Some(subject))
    }

    /// The learner's store gets transactions. Unless the user has other plans for its servers, one
    /// joins after a third of the time, and one leaves after two thirds.
    fn take_store(&mut self, options: &Chaos, store: PathBuf) -> Result<()> {
        let (any, mut program) = (&options.any, program(options)?);
        (program.protocol, program.rate) = (Protocol::Redis, any.rate.unwrap_or(EXERCISE_RATE));
        let has_plans = options.cluster.is_some() || options.rolling_restart.is_some();
        if !has_plans
            && any.spare.is_none()
            && any.order.is_empty()
            && course::store_can_change_members()?
        {
            let third = options.minutes.unwrap_or(options.time_limit).as_secs() / 3;
            program.spare = 1;
            for (at, order) in [(third, "adds=n4 JOIN n4"), (2 * third, "removes=n1 LEAVE n1")] {
                program
                    .orders
                    .push(format!("at={at} {order}").parse().map_err(anyhow::Error::msg)?);
            }
        }
        self.servers = self.servers.min(course::store_cluster_size()?);
        (self.program, self.arguments) = (store, vec!["serve".into()]);
        self.kinds = Trouble::ANY_SERVER.kinds.iter().copied().collect();
        self.foreign = Some(("txn-list-append".into(), program));
        Ok(())
    }

    /// Compiles the exercise, and takes its workload, size and faults. Returns `false` if the user
    /// stops that.
    fn compile_exercise(&mut self, options: &Chaos, interrupt: &Interrupt) -> Result<bool> {
        let name = &options.node;
        ensure!(
            course::in_lab(),
            "unknown server {name:?}; use raft, a lab exercise, or your own program with -w \
             WORKLOAD --bin PROGRAM"
        );
        let mut program = program(options)?;
        (program.leader_only, program.rate) = (true, options.any.rate.unwrap_or(EXERCISE_RATE));
        let Some((name, file)) = course::served(Some(name), interrupt.flag())? else {
            return Ok(false);
        };
        let exercise = &course::find(&name)?.exercise;
        let config = &exercise.clusters.config;
        let names = config.faults.iter().copied().map(FaultKind::fault_name);
        self.kinds = names.filter_map(|name| Trouble::ANY_SERVER.kind(name)).collect();
        if self.kinds.is_empty() {
            self.kinds.insert(Trouble::Pause);
        }
        self.servers = config.nodes.min(9);
        let place = "--id {id} --listen {listen} --peers {peers} --data {data} --bin";
        self.arguments.extend(place.split(' ').map(String::from));
        self.arguments.push(file.display().to_string().replace('{', "{{"));
        self.foreign = Some((exercise.workload.clone(), program));
        Ok(true)
    }
}

fn requested_kinds(options: &Chaos) -> Result<BTreeSet<Trouble>> {
    let is_built_in = options.node == "raft" && options.any.workload.is_none();
    let engine = if is_built_in { Trouble::BUILT_IN } else { Trouble::ANY_SERVER };

    let kinds = engine.parse_list(&options.faults).map_err(|why| anyhow!(why))?;
    Ok(kinds.into_iter().collect())
}

fn program(options: &Chaos) -> Result<Program> {
    ensure!(
        options.power_cuts.is_none() && options.operator.is_none(),
        "--power-cuts and --operator only work with the built-in server; try --faults or --order"
    );
    let any = &options.any;
    let is_redis = any.protocol.as_deref() == Some("redis");
    let mut program = Program::new(if is_redis { Protocol::Redis } else { Protocol::Json });
    program.spare = any.spare.unwrap_or(0);
    program.orders.clone_from(&any.order);
    program.rolling_restart = options.rolling_restart;
    program.leader_only = any.leader_only;
    program.rate = any.rate.unwrap_or(program.rate);
    program.timeout = any.timeout.unwrap_or(program.timeout);
    program.recovery = any.recovery.unwrap_or(program.recovery);
    program.settle = any.settle.unwrap_or(program.settle);
    Ok(program)
}
