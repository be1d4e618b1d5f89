//! The `init`, `sim`, `chaos`, `replay` and `campaign` commands for a `system.toml`.

use std::ffi::OsString;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use splitbrain_builder::Program;
use splitbrain_core::Validity;
use splitbrain_course::commands::{Code, Consent, Database, build_service};
use splitbrain_runner::replay::Replay;
use splitbrain_stack::campaign::{self, Request};
use splitbrain_stack::{
    Budget, Fault, FaultKind, Options, RacePart, Races, ReplayAction, ReplayOptions,
    parse_injection, parse_scenarios,
};
use splitbrain_stack_init::{ClientOptions, ClientSource, Programs, SuiteOptions};
use splitbrain_stack_model::config;
use splitbrain_term::{Interrupt, write_out};

use crate::nodes::QUEUE;
use crate::options::init::NewClient;
use crate::options::replay::SystemReplay;
use crate::options::stack::{Campaign, Common, Stack, is_compose_file};
use crate::own_container::{Job, OwnContainer};
use crate::{compiled, received};

/// The most seeds that `sim` uses without an option.
const SEEDS: std::ops::Range<u64> = 0..40;
/// With `--inject`, the runs differ only in their timing and in what the programs choose at random.
const INJECT_RUNS: u64 = 4;

pub(crate) fn init(file: &Path, asked: NewClient) -> Result<u8> {
    if asked.inspect {
        return inspect(file, asked.redact.as_deref());
    }
    if asked.rules {
        return invite_rules(file);
    }
    if let Some(skills) = &asked.skill {
        return splitbrain_stack_init::add_skill(file, skills.as_deref());
    }

    let NewClient { record, tests, har, openapi, secret, client, machine, port, origin, .. } =
        asked;
    let programs = if asked.host { Programs::Host } else { Programs::Auto };
    let source = match (har, openapi) {
        (_, openapi) if !tests.is_empty() => ClientSource::Suite(SuiteOptions {
            command: tests,
            port,
            openapi,
            only_checks: asked.check,
        }),
        (Some(file), _) => ClientSource::Har { file, origin },
        (_, Some(path)) => {
            let is_alone = !record && port.is_none() && secret.is_empty();
            ensure!(
                is_alone,
                "--openapi only takes --record, --port or --secret along with a test command"
            );
            ClientSource::OpenApi(path)
        }
        _ if record => ClientSource::Record { port },
        _ if secret.is_empty() => return draft(file, &programs),
        _ => return move_secrets(file, client.as_deref(), &secret),
    };

    let options =
        ClientOptions { source, client, machine, is_real: asked.real_time, secrets: secret };
    add_client(file, &programs, options)
}

/// For `sim compose.yaml`: tests the `system.toml` next to it, or else drafts one.
fn test_compose(mut options: Options) -> Result<u8> {
    let name = options.file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    ensure!(options.file.is_file(), "{} does not exist", options.file.display());
    options.file.set_file_name("system.toml");
    let file = options.file.display();
    if !options.file.exists() {
        // Nothing has been tested yet, so this must not look like a pass.
        return draft(&options.file, &Programs::Compose(name))
            .map(|_| Validity::Unknown.exit_status());
    }
    let text = splitbrain_runner::read_text(&options.file)?;
    let code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let mut strings = code.flat_map(|line| line.split(['"', '\'']));
    let is_listed = strings.any(|string| string.trim_start_matches("./") == name);
    ensure!(
        is_listed,
        "{file} does not use {name}; run 'splitbrain sim {file}', or set `compose` in it"
    );
    Code::system(&options.file).remember();
    test_system(&options, None)
}

fn draft(file: &Path, programs: &Programs) -> Result<u8> {
    splitbrain_stack_init::init(file, programs, |options| add_client(file, programs, options))
}

fn add_client(file: &Path, programs: &Programs, mut options: ClientOptions) -> Result<u8> {
    splitbrain_stack_init::draft_for_client(file, programs, &mut options)?;

    if !options.is_real
        && let Some(container) = OwnContainer::if_needed(file)?
    {
        let mut job = Job { arguments: init_arguments(file, &options), ..Job::default() };
        match options.source {
            ClientSource::Record { .. } => {}
            ClientSource::Suite(suite) => {
                splitbrain_stack_init::Tests::find(&suite.command)?;
                (job.input, job.tests) = (suite.openapi.map(Into::into), suite.command);
            }
            ClientSource::Har { file, .. } => job.input = Some(file),
            ClientSource::OpenApi(path) => job.input = Some(path.into()),
        }
        return container.run(&job);
    }

    let interrupt = Interrupt::on_signals()?;
    let added = splitbrain_stack_init::add_client(file, &options, interrupt.flag())?;
    if added.status != 0 || !added.is_new {
        return Ok(added.status);
    }

    // The client has been saved and replayed, whatever becomes of the summary.
    if !options.is_real
        && let Err(why) = splitbrain_stack::invite_rules(file, false, interrupt.flag())
    {
        splitbrain_term::write_err(&format!("warning: failed to summarize the writes: {why}\n"))?;
    }
    if matches!(options.source, ClientSource::Suite(_)) {
        splitbrain_stack_init::offer_skill(file)?;
    }
    Ok(0)
}

fn invite_rules(file: &Path) -> Result<u8> {
    match OwnContainer::if_needed(file)? {
        Some(container) => container.run(&Job::as_typed()),
        None => splitbrain_stack::invite_rules(file, true, Interrupt::on_signals()?.flag()),
    }
}

/// The command that adds a client to an existing file. The user's own may also have drafted it.
fn init_arguments(file: &Path, options: &ClientOptions) -> Vec<OsString> {
    let mut words = match &options.source {
        ClientSource::Record { port: None } => vec!["--record".into()],
        ClientSource::Record { port: Some(port) } => {
            vec!["--record".into(), format!("--port={port}")]
        }
        ClientSource::Suite(SuiteOptions { port, openapi, only_checks, .. }) => {
            let mut words = vec!["--record".to_owned()];
            words.extend(port.map(|port| format!("--port={port}")));
            words.extend(openapi.iter().map(|path| format!("--openapi={path}")));
            words.extend(only_checks.then(|| "--check".into()));
            words
        }
        ClientSource::Har { file, origin } => {
            let origin = origin.iter().map(|origin| format!("--origin={origin}"));
            origin.chain([format!("--har={}", file.display())]).collect()
        }
        ClientSource::OpenApi(path) => vec![format!("--openapi={path}")],
    };
    words.extend(options.client.iter().map(|name| format!("--client={name}")));
    words.extend(options.machine.iter().map(|name| format!("--machine={name}")));
    words.extend(options.secrets.iter().map(|name| format!("--secret={name}")));

    let mut arguments = vec!["init".into(), file.into()];
    arguments.extend(words.into_iter().map(OsString::from));
    if let ClientSource::Suite(suite) = &options.source {
        arguments.extend(["--".into()].into_iter().chain(suite.command.iter().cloned()));
    }
    arguments
}

fn move_secrets(file: &Path, client: Option<&str>, names: &[String]) -> Result<u8> {
    match OwnContainer::if_needed(file)? {
        Some(container) => container.run(&Job::as_typed()),
        None => splitbrain_stack_init::move_secrets(file, client, names),
    }
}

pub(crate) fn test(asked: &Stack) -> Result<u8> {
    let file = match asked {
        Stack::Sim { common, .. } | Stack::Chaos { common, .. } => &common.file,
        Stack::Campaign(campaign) => &campaign.file,
    };
    Code::system(file).remember();
    if !Database::is_milestone_test(file) {
        Database::build_for(file, Consent::default())?;
    }

    let scenario = match asked {
        Stack::Sim { common, .. } | Stack::Chaos { common, .. } => common.scenario.as_deref(),
        Stack::Campaign(campaign) => return run_campaign(campaign),
    };
    let options = options(asked)?;
    if scenario.is_none() && is_compose_file(&options.file.to_string_lossy()) {
        return test_compose(options);
    }
    test_system(&options, scenario)
}

fn test_system(options: &Options, scenario: Option<&Path>) -> Result<u8> {
    if !options.is_real
        && let Some(container) = OwnContainer::if_needed(&options.file)?
    {
        let job = Job {
            input: scenario.map(Into::into),
            output: options.junit.clone(),
            reads_stdin: scenario.is_some(),
            ..Job::as_typed()
        };
        return splitbrain_stack::with_junit(options, || container.run(&job));
    }

    let interrupt = Interrupt::on_signals()?;
    match scenario {
        Some(file) => splitbrain_stack::run_scenario(options, file, interrupt.flag()),
        None => splitbrain_stack::test(options, interrupt.flag()),
    }
}

pub(crate) fn replay(
    run: &Path,
    options: &Replay,
    consent: Consent,
    asked: SystemReplay,
) -> Result<u8> {
    let action = match asked {
        SystemReplay { at: Some(step), command, .. } => ReplayAction::Pause { step, command },
        SystemReplay { keep: Some(name), .. } => ReplayAction::Keep { name },
        SystemReplay { accept: Some(reason), .. } => ReplayAction::Accept { reason },
        SystemReplay { debug: true, .. } => ReplayAction::Debug,
        SystemReplay { watch: true, .. } => ReplayAction::Watch,
        _ => ReplayAction::Test,
    };
    let reads_stdin = matches!(action, ReplayAction::Pause { .. } | ReplayAction::Debug);
    let job = Job { input: Some(run.into()), reads_stdin, ..Job::as_typed() };

    let options = ReplayOptions {
        action,
        rows: options.events,
        json: options.json,
        is_own: &received::is_own_system,
        is_committed: &received::is_committed,
        ask: &|file| received::ask_about_system(file, consent),
        build: &|file| {
            build_service(file, consent).and_then(|()| Database::build_for(file, consent))
        },
        delegate: &|file| OwnContainer::if_needed(file)?.map(|it| it.run(&job)).transpose(),
    };
    splitbrain_stack::replay(run, &options, Interrupt::on_signals()?.flag())
}

/// The course asks this before and after it runs an analysis outside the simulator.
fn inspect(file: &Path, redact: Option<&Path>) -> Result<u8> {
    let system = config::read(file)?;

    if let Some(output) = redact {
        let mut text = splitbrain_runner::read_text(output)?;
        system.secrets.hide(&mut text);
        write_out(&text)?;
    } else {
        config::ensure_no_outside_servers(&system)?;
    }
    Ok(0)
}

fn run_campaign(asked: &Campaign) -> Result<u8> {
    let request = Request {
        file: asked.file.clone(),
        seeds: asked.runs.as_ref().unwrap_or(&asked.seeds).clone(),
        kinds: fault_kinds(&asked.faults, false)?,
        short_runs: asked.short_runs,
        shrink: asked.shrink,
        threads: asked.threads.map_or_else(splitbrain_runner::cores, usize::from),
        revision: asked.revision.clone(),
        splitbrain: splitbrain_sources::fingerprint(),
        part: asked.part.clone(),
        queue: asked.queue.clone(),
        out: asked.out.clone(),
        json: asked.json,
    };
    if request.queue.is_none() || QUEUE.is_some() {
        return campaign::run(&request, QUEUE, Interrupt::on_signals()?.flag());
    }
    request.validate()?;
    let notice = "Compiling the queue worker (first use only; this takes several minutes).\n";
    let worker = compiled::build("the queue worker", notice, &Program::stack_worker())?;
    compiled::hand_over(compiled::command(&worker).arg(serde_json::to_string(&request)?))
}

fn options(asked: &Stack) -> Result<Options> {
    Ok(match asked {
        Stack::Campaign(_) => unreachable!("a campaign has its own options"),
        Stack::Sim {
            common,
            runs,
            seeds,
            seed,
            time,
            calm,
            only_races,
            no_races,
            changed,
            observe,
            threads,
            shrink,
        } => {
            let scenarios = scenarios(common, false)?;
            let (searches, runs_needed) = (scenarios.is_empty(), scenarios.len() as u64);
            let races = if *only_races { Races::Only } else { Races::Auto };
            let seed = only_races.then_some(0).or(*seed);
            let seeds =
                runs.as_ref().or(seeds.as_ref()).cloned().or(seed.map(|seed| seed..seed + 1));
            let seeds = seeds.or((time.is_none() && !searches).then(|| fixed_seeds(runs_needed)));
            let usual = usual(common, scenarios, sim_budget(seeds, *time), false)?;
            // Seed 0 is the fault-free run, so it cannot be expected to inject anything.
            let is_calm = *calm || seed == Some(0) && usual.kinds.is_none();
            Options {
                kinds: is_calm.then(Vec::new).or(usual.kinds),
                threads: threads.map_or_else(splitbrain_runner::cores, usize::from),
                shrink: *shrink,
                races: if *no_races { Races::Off } else { races },
                only_changes: *changed,
                observes: *observe,
                suggests: searches && !common.short_runs,
                ..usual
            }
        }
        Stack::Chaos {
            common,
            time_limit,
            seed,
            runs,
            seeds,
            rolling_restart,
            stretch,
            recovery,
        } => {
            let seeds = runs.as_ref().or(seeds.as_ref()).cloned();
            let time = seeds.is_none().then_some(*time_limit);
            let seeds = seeds.unwrap_or(*seed..u64::MAX);
            let budget = Budget { seeds, time, is_default: false };
            Options {
                restarts: rolling_restart.unwrap_or(0),
                stretch: *stretch,
                recovery: *recovery,
                ..usual(common, scenarios(common, true)?, budget, true)?
            }
        }
    })
}

/// The fault-free run, and enough others for every scenario.
fn fixed_seeds(scenarios: u64) -> Range<u64> {
    0..1 + INJECT_RUNS.max(scenarios)
}

fn sim_budget(seeds: Option<Range<u64>>, time: Option<Duration>) -> Budget {
    let is_default = seeds.is_none() && time.is_none();
    let seeds = seeds.unwrap_or(if time.is_some() { 0..u64::MAX } else { SEEDS });
    Budget { seeds, time, is_default }
}

/// The faults of `--inject`, which form one scenario, or those of `--inject-from`.
fn scenarios(common: &Common, is_real: bool) -> Result<Vec<Vec<Fault>>> {
    if let Some(file) = &common.inject_from {
        let text = splitbrain_runner::read_text(file)?;
        return parse_scenarios(&text, is_real).map_err(|why| anyhow!("{}: {why}", file.display()));
    }

    let faults = common.inject.iter().map(|text| parse_injection(text, is_real));
    let faults = faults.collect::<Result<Vec<_>>>()?;
    Ok(if faults.is_empty() { Vec::new() } else { vec![faults] })
}

fn usual(
    common: &Common,
    injected: Vec<Vec<Fault>>,
    budget: Budget,
    is_real: bool,
) -> Result<Options> {
    let Common { file, faults, json, junit, progress, keep_going, short_runs, .. } = common;
    Ok(Options {
        observes: false,
        file: file.clone(),
        is_real,
        budget,
        kinds: fault_kinds(faults, is_real)?,
        injected,
        restarts: 0,
        stretch: 1,
        recovery: None,
        threads: 1,
        shrink: 0,
        json: *json,
        keep_going: *keep_going,
        races: Races::Auto,
        race_part: RacePart::default(),
        only_changes: false,
        is_verbose: common.verbose,
        suggests: false,
        short_runs: *short_runs,
        progress: *progress,
        junit: junit.clone(),
    })
}

/// Parses `--faults`. Returns `None` if the option was not given.
fn fault_kinds(names: &[String], is_real: bool) -> Result<Option<Vec<FaultKind>>> {
    let kinds = FaultKind::engine(is_real).parse_list(names).map_err(|why| anyhow!(why))?;
    Ok(Some(kinds).filter(|_| !names.is_empty()))
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::args::{Cli, Command};

    fn parse(line: &str) -> Result<Options> {
        let arguments = crate::subjects::qualified(line.split(' ').map(Into::into).collect());
        let cli = Cli::try_parse_from(std::iter::once("x".into()).chain(arguments))?;
        let Some(Command::System(asked)) = cli.command else { panic!("{line}") };
        options(&asked)
    }

    #[test]
    fn an_injection_needs_no_quotes() {
        let (a, b) = ("at=1 for=2 crash db", "at=3 for=1 cut between a and b,c");
        for line in [
            format!("sim system.toml --inject {a} --inject {b} --json"),
            format!("chaos --inject={a} --runs 2 --inject {b} system.toml"),
        ] {
            assert_eq!(
                parse(&line).unwrap().injected,
                [[a, b].map(|it| parse_injection(it, false).unwrap())]
            );
        }
    }

    #[test]
    fn an_injection_replaces_the_search() {
        let sim = |flags| parse(&format!("sim system.toml --inject at=1 for=2 crash db {flags}"));
        for (flags, seeds) in [("--json", 0..5), ("--seed 7", 7..8), ("--for 1m", 0..u64::MAX)] {
            let options = sim(flags).unwrap();
            assert_eq!((options.budget.seeds, options.suggests), (seeds, false), "{flags}");
        }
        for flags in ["--calm", "--faults crash", "--only-races"] {
            assert!(sim(flags).is_err(), "{flags}");
        }
    }

    #[test]
    fn runs_selects_the_first_seeds() {
        for command in ["sim", "chaos"] {
            let parse = |flags: &str| parse(&format!("{command} system.toml {flags}"));
            for flags in ["--runs 200", "--seeds 0..200"] {
                let budget = parse(flags).unwrap().budget;
                assert_eq!((budget.seeds, budget.time), (0..200, None), "{command} {flags}");
            }
            for rest in ["0", "2 --seeds 0..2", "2 --seed 1", "2 --for 5s"] {
                assert!(parse(&format!("--runs {rest}")).is_err(), "{command} --runs {rest}");
            }
        }
    }
}
