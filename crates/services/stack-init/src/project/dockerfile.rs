//! Works out what a Dockerfile's image would run, and where the project's files would be in it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, anyhow, ensure};
use parse_dockerfile::{Command, Instruction, Source};
use splitbrain_stack_model::config::dotenv::{Variables, interpolate};
use splitbrain_stack_model::text::secrets::is_secret_name;

use super::compose::Build;
use super::sensitive::{DUMMY, is_secret};
use super::shell;
use super::{Project, file_name, join, regex};

const INSTRUCTIONS_MAX: usize = 1_000;
/// Longer values are left unexpanded, so that repeated `ENV` lines cannot grow exponentially.
const VALUE_MAX: usize = 4_096;
const DIRECTORIES_MAX: usize = 100;
const VARIABLE_BYTES_MAX: usize = 64 << 10;

#[derive(Clone, Default)]
pub(crate) struct Image {
    pub(crate) base: String,
    pub(crate) command: Option<String>,
    pub(crate) entrypoint: Option<String>,
    pub(crate) workdir: String,
    pub(crate) env: Variables,
    pub(crate) ports: Vec<u16>,
    /// Whether PHP-FPM is installed.
    pub(crate) has_fpm: bool,
    /// The project path for each container path.
    pub(crate) paths: BTreeMap<String, String>,
    /// The commands in `RUN` that generate files from the project's code.
    pub(crate) build_steps: BTreeSet<String>,
    /// The directories that `mkdir` creates, each with a trailing slash.
    directories: BTreeSet<String>,
    args: Variables,
}

/// Reads the build's target stage, or the last stage. `file` names the `text` in errors.
pub(crate) fn read(project: &Project, file: &str, text: &str, build: &Build) -> Result<Image> {
    let target = build.target.as_deref();
    let parsed = parse_dockerfile::parse(text).map_err(|why| anyhow!("{file}: {why}"))?;
    ensure!(
        parsed.instructions.len() <= INSTRUCTIONS_MAX,
        "{file} has more than {INSTRUCTIONS_MAX} instructions"
    );
    let mut empty = Image { workdir: "/".into(), ..Image::default() };
    for arg in parsed.global_args() {
        empty.declare(&arg.arguments.value, build).context(file.to_owned())?;
    }
    let mut stages = Vec::<(String, Image)>::new();
    for stage in parsed.stages() {
        let base = empty.expand(&stage.from.image.value);
        let earlier = stages.iter().find(|it| it.0.eq_ignore_ascii_case(&base));
        let mut image = earlier.map_or_else(|| Image { base, ..empty.clone() }, |it| it.1.clone());
        image.has_fpm |= image.base.contains("fpm");
        if stage.instructions.iter().any(|it| matches!(it, Instruction::Entrypoint(_))) {
            image.command = None;
        }
        image.run_stage(stage.instructions, project, build, &stages).context(file.to_owned())?;
        stages.push((stage.from.as_.iter().map(|it| &*it.1.value).collect(), image));
    }
    let stage =
        stages.into_iter().rfind(|it| target.is_none_or(|name| it.0.eq_ignore_ascii_case(name)));
    Ok(stage
        .with_context(|| format!("{file} has no stage named {:?}", target.unwrap_or_default()))?
        .1)
}

impl Image {
    /// The project path that corresponds to a path in the container.
    pub(crate) fn host_path(&self, path: &str) -> Option<String> {
        let path = join(&self.workdir, path) + "/";
        self.paths.iter().rev().find_map(|(inside, host)| {
            Some(join(host, path.strip_prefix(inside.trim_end_matches('/'))?.strip_prefix('/')?))
        })
    }

    fn run_stage(
        &mut self,
        instructions: &[Instruction<'_>],
        project: &Project,
        build: &Build,
        stages: &[(String, Self)],
    ) -> Result<()> {
        let context = build.context.as_deref().unwrap_or_default();
        let in_context = |path: &str| Some(join(context, path.trim_start_matches('/')));
        for instruction in instructions {
            match instruction {
                Instruction::Arg(it) => self.declare(&it.arguments.value, build)?,
                Instruction::Env(it) => self.env.extend(self.assignments(&it.arguments.value)?),
                Instruction::Copy(it) => match it.options.iter().find(|it| it.name.value == "from")
                {
                    Some(flag) => {
                        let name = flag.value.as_ref().map_or("", |it| &it.value);
                        if let Some((_, from)) =
                            stages.iter().find(|it| it.0.eq_ignore_ascii_case(name))
                        {
                            self.build_steps.extend(from.build_steps.clone());
                            self.copy(&it.src, &it.dest.value, project, &|path| {
                                from.host_path(&join("/", path))
                            });
                        }
                    }
                    None => self.copy(&it.src, &it.dest.value, project, &in_context),
                },
                Instruction::Add(it) => self.copy(&it.src, &it.dest.value, project, &in_context),
                other => self.apply(other),
            }
        }
        Ok(())
    }

    fn apply(&mut self, instruction: &Instruction<'_>) {
        match instruction {
            Instruction::Cmd(it) => self.command = command(&it.arguments),
            Instruction::Entrypoint(it) => self.entrypoint = command(&it.arguments),
            Instruction::Workdir(it) => {
                self.workdir =
                    join(&self.workdir, &self.expand(&shell::unquote(&it.arguments.value)));
            }
            Instruction::Expose(it) => {
                for port in &it.arguments {
                    self.ports
                        .extend(self.expand(&port.value).trim_end_matches("/tcp").parse::<u16>());
                }
            }
            Instruction::Run(it) => {
                let step = regex!(
                    r"\b(manage\.py \w+|(npm|yarn|pnpm|bun) (run )?build[\w:-]*|\w+ assets:precompile|prisma generate)"
                );
                let line = command(&it.arguments).unwrap_or_default();
                self.has_fpm |= line.contains("php") && line.contains("-fpm");
                let paths = regex!(r"\bmkdir [^&;|']+").find_iter(&line);
                for path in paths.flat_map(|it| it.as_str().split_whitespace().skip(1)) {
                    if self.directories.len() < DIRECTORIES_MAX {
                        let path = join(&self.workdir, &self.expand(path.trim_matches('"')));
                        self.directories.insert(path + "/");
                    }
                }
                self.build_steps
                    .extend(step.find_iter(&line).map(|it| format!("`{}`", it.as_str())));
            }
            _ => {}
        }
    }

    fn copy(
        &mut self,
        sources: &[Source<'_>],
        to: &str,
        project: &Project,
        locate: &dyn Fn(&str) -> Option<String>,
    ) {
        for source in sources {
            let Source::Path(source) = source else { continue };
            let Some(from) = locate(&self.expand(&source.value)) else { continue };
            let mut inside = join(&self.workdir, &self.expand(to));
            let prefix = format!("{inside}/");
            let was_created = self.directories.iter().any(|it| it.starts_with(&prefix));
            if project.has(&from)
                && (was_created
                    || to.ends_with(['/', '.'])
                    || to.ends_with(".d")
                    || inside == self.workdir)
            {
                inside = join(&inside, file_name(&from));
            }
            if project.exists(&from) {
                self.paths.insert(inside, from);
            }
        }
    }

    /// Applies an `ARG` instruction, whose defaults the build can override.
    fn declare(&mut self, text: &str, build: &Build) -> Result<()> {
        for (name, default) in self.assignments(text)? {
            let is_hidden = is_secret_name(&name) && is_secret(&name, &default);
            self.args.insert(name, if is_hidden { DUMMY.into() } else { default });
        }
        for name in text.split_whitespace().filter_map(|it| it.split('=').next()) {
            let Some(value) = build.args.get(name) else { continue };
            let text = if is_secret(name, &value.text) { DUMMY } else { &value.text };
            self.args.insert(name.into(), text.into());
        }
        Ok(())
    }

    /// Parses `A=1 B=2`, or the older form `A 1`.
    fn assignments(&self, text: &str) -> Result<Variables> {
        let mut words = shlex::split(text).unwrap_or_default();
        if words.len() > 1 && !words[0].contains('=') {
            words = vec![format!("{}={}", words[0], words[1..].join(" "))];
        }
        let mut bytes: usize =
            self.env.iter().chain(&self.args).map(|it| it.0.len() + it.1.len()).sum();
        let assign = |(name, value): (&str, &str)| {
            let value = self.expand(value);
            bytes += name.len() + value.len();
            ensure!(
                bytes <= VARIABLE_BYTES_MAX,
                "the variables expand to more than the limit of 64 KiB"
            );
            Ok((name.into(), value))
        };
        words.iter().filter_map(|it| it.split_once('=')).map(assign).collect()
    }

    fn expand(&self, text: &str) -> String {
        let expanded =
            interpolate(text, &|name| self.env.get(name).or(self.args.get(name)).cloned());
        expanded.ok().filter(|it| it.len() <= VALUE_MAX).unwrap_or_else(|| text.into())
    }
}

fn command(command: &Command<'_>) -> Option<String> {
    match command {
        Command::Exec(words) => {
            Some(shell::join(&Vec::from_iter(words.value.iter().map(|it| it.value.to_string()))))
        }
        Command::Shell(line) => Some(format!("sh -c {}", shell::quote(line.value))),
        _ => None,
    }
}
