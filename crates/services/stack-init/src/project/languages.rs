//! The conventions of each language: how a project is recognized, installed, built and started.

use anyhow::{Context, Result};
use serde_json::Value;
use splitbrain_core::SharedSort;

use super::shell::quote;
use super::{Project, code_lines, file_name, join, parent, regex, relative};

/// `package.json` is last, because projects in other languages use it for their front end.
const MANIFESTS: [(&str, Language); 12] = [
    ("go.mod", Language::Go),
    ("Cargo.toml", Language::Rust),
    ("requirements.txt", Language::Python),
    ("pyproject.toml", Language::Python),
    ("Pipfile", Language::Python),
    ("setup.py", Language::Python),
    ("manage.py", Language::Python),
    ("Gemfile", Language::Ruby),
    ("pom.xml", Language::Java),
    ("build.gradle", Language::Java),
    ("composer.json", Language::Php),
    ("package.json", Language::Node),
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Language {
    Go,
    Java,
    Node,
    Php,
    Python,
    Ruby,
    Rust,
}

/// A directory with a manifest such as `package.json`.
#[derive(Clone, Default)]
pub(crate) struct Package {
    pub(crate) directory: String,
    pub(crate) language: Option<Language>,
    pub(crate) manifest: String,
    json: Value,
    /// All of its manifests, in lowercase.
    dependencies: String,
}

pub(crate) fn is_manifest(path: &str) -> bool {
    MANIFESTS.iter().any(|it| it.0 == file_name(path))
}

/// A directory and its parents, up to the root of the project.
pub(crate) fn ancestors(directory: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(directory), |it| (!it.is_empty()).then(|| parent(it)))
}

impl Package {
    /// The package that contains a directory.
    pub(crate) fn of(project: &Project, directory: &str) -> Result<Self> {
        let candidates = ancestors(directory)
            .flat_map(|it| MANIFESTS.map(|(name, language)| (join(it, name), language)));
        let mut manifests = Vec::from_iter(candidates.filter(|it| project.has(&it.0)));
        manifests.shared_sort_by_key(|it| {
            it.1 == Language::Python
                && file_name(&it.0) == "manage.py"
                && project
                    .first(parent(parent(&it.0)), &["requirements.txt", "pyproject.toml"])
                    .is_some()
        });
        let Some((manifest, language)) = manifests.first().cloned() else {
            let language = project
                .code(directory)
                .iter()
                .any(|it| it.ends_with(".py"))
                .then_some(Language::Python);
            return Ok(Self { directory: directory.into(), language, ..Self::default() });
        };
        let json = match language {
            Language::Node => serde_json::from_str(project.read(&manifest)?)
                .with_context(|| format!("{manifest} is not valid JSON"))?,
            _ => Value::Null,
        };
        let directory = parent(&manifest).to_owned();
        let files = manifests
            .iter()
            .map(|it| &*it.0)
            .chain(project.under(&join(&directory, "requirements")));
        let lines = files
            .flat_map(|it| project.text(it).lines())
            .filter(|it| !it.trim().starts_with('#') && !it.ends_with("// indirect"));
        let dependencies = Vec::from_iter(lines).join("\n").to_lowercase();
        Ok(Self { directory, language: Some(language), manifest, json, dependencies })
    }

    /// Whether a manifest mentions one of these libraries.
    pub(crate) fn uses(&self, libraries: &[&str]) -> bool {
        self.dependencies
            .split(|it: char| !it.is_alphanumeric())
            .any(|word| libraries.contains(&word))
    }

    /// The name in its manifest, without a scope or module path.
    pub(crate) fn name(&self) -> Option<&str> {
        let declared = regex!(r#"(?m)^(?:name ?= ?"|module |\s*"name": ?")([\w@./-]+)"#);
        let name = self.json["name"].as_str();
        name.or_else(|| Some(declared.captures(&self.dependencies)?.get(1)?.as_str()))
            .map(file_name)
    }

    pub(crate) fn script(&self, name: &str) -> Option<&str> {
        self.json["scripts"][name].as_str()
    }

    /// The name and the command of each script.
    pub(crate) fn scripts(&self) -> impl Iterator<Item = (&str, &str)> {
        let scripts = self.json["scripts"].as_object().into_iter().flatten();
        scripts.filter_map(|(name, command)| Some((name.as_str(), command.as_str()?)))
    }

    pub(crate) fn nodemon_command(&self, project: &Project) -> Option<String> {
        let file =
            serde_json::from_str::<Value>(project.text(&join(&self.directory, "nodemon.json")));
        let command = file.as_ref().unwrap_or(&self.json["nodemonConfig"])["exec"].as_str()?;
        Some(command.replace("ts-node ", "ts-node --transpile-only "))
    }

    /// Old versions of this driver mistake a new socket for a connected one, and wait forever.
    pub(crate) fn has_outdated_pg(&self) -> bool {
        self.json["dependencies"]["pg"]
            .as_str()
            .is_some_and(|it| regex!(r"^[~^]?[67]\.").is_match(it))
    }

    /// Whether it only runs in a browser, so that there is no server to test.
    pub(crate) fn is_front_end(&self) -> bool {
        let tool =
            regex!(r"\b(vite|react-\w+|craco|ng|vue-cli-service|webpack|parcel|serve|sirv|expo)\b");
        self.language == Some(Language::Node)
            && self.script("start").is_none_or(|it| tool.is_match(it))
            && self.uses(&["react", "vue", "angular", "svelte"])
            && !self.uses(&[
                "next", "nuxt", "remix", "express", "fastify", "koa", "nestjs", "hono", "pg",
                "prisma",
            ])
    }

    /// Whether a container's command names a binary that only exists in the image.
    pub(crate) fn is_compiled(&self) -> bool {
        matches!(self.language, Some(Language::Go | Language::Rust | Language::Java))
    }

    /// The directory with the executables of its dependencies.
    pub(crate) fn bin(&self, project: &Project) -> Option<String> {
        match self.language? {
            Language::Node => {
                let installed =
                    ancestors(&self.directory).find(|it| project.exists(&join(it, "node_modules")));
                Some(join(installed.unwrap_or(&self.directory), "node_modules/.bin"))
            }
            Language::Python => Some(join(
                &self.virtualenv(project).unwrap_or_else(|| join(&self.directory, ".venv")),
                "bin",
            )),
            _ => None,
        }
    }

    fn virtualenv(&self, project: &Project) -> Option<String> {
        ancestors(&self.directory).find_map(|directory| {
            let found = project
                .under(directory)
                .find(|it| file_name(it) == "pyvenv.cfg" && parent(parent(it)) == directory);
            let linked = || Some(join(directory, ".venv")).filter(|it| project.exists(it));
            found.map(|it| parent(it).into()).or_else(linked)
        })
    }

    /// The commands that the user has to run before the service `name` can start with `command`.
    pub(crate) fn preparation(&self, project: &Project, name: &str, command: &str) -> Vec<String> {
        let has = |path: &str| project.exists(&join(&self.directory, path));
        let choose = |choices: &[(&str, &str)]| {
            choices.iter().find(|it| has(it.0)).map(|it| it.1.to_owned())
        };
        let mut steps = Vec::from_iter(match self.language {
            Some(Language::Python) if self.virtualenv(project).is_none() => choose(&[
                ("uv.lock", "uv sync"),
                (
                    "requirements.txt",
                    "python3 -m venv .venv && .venv/bin/pip install -r requirements.txt",
                ),
                ("poetry.lock", "POETRY_VIRTUALENVS_IN_PROJECT=true poetry install"),
                ("Pipfile", "PIPENV_VENV_IN_PROJECT=1 pipenv install"),
                ("pyproject.toml", "python3 -m venv .venv && .venv/bin/pip install -e ."),
            ]),
            Some(Language::Node)
                if self.bin(project).is_some_and(|it| !project.exists(parent(&it))) =>
            {
                choose(&[
                    ("pnpm-lock.yaml", "pnpm install"),
                    ("yarn.lock", "yarn install"),
                    ("package.json", "npm install"),
                ])
            }
            Some(Language::Go) => {
                Some(format!("go build -o bin/{name} {}", quote(&self.go_main(project, name))))
            }
            Some(Language::Rust) => Some("cargo build".into()),
            Some(Language::Java) => choose(&[
                ("pom.xml", "mvn package -DskipTests"),
                ("build.gradle", "./gradlew bootJar"),
            ]),
            Some(Language::Ruby) => Some("bundle install".into()),
            Some(Language::Php) if !has("vendor") => Some("composer install".into()),
            _ => None,
        });
        if self.script("build").is_some()
            && regex!(r"\b(dist|build|lib|out)\b|next start").is_match(command)
        {
            steps.push("npm run build".into());
        }
        let in_directory = |step| format!("(cd {} && {step})", quote(&self.directory));
        if self.directory.is_empty() {
            steps
        } else {
            steps.into_iter().map(in_directory).collect()
        }
    }

    /// The usual command to start the service `name` from the package's directory.
    pub(crate) fn start_command(&self, project: &Project, name: &str) -> Option<String> {
        let first = |names: &[&str]| {
            Some(quote(&relative(&self.directory, &project.first(&self.directory, names)?)))
        };
        Some(match self.language? {
            Language::Node => match ["start:prod", "start", "serve", "server", "dev"]
                .into_iter()
                .find(|it| self.script(it).is_some_and(|it| !it.contains("pm2")))
            {
                Some(script) => format!("npm run {script}"),
                None => {
                    let main = self.json["main"].as_str().unwrap_or("index.js");
                    format!(
                        "node {}",
                        first(&["server.js", main, "app.js", "src/server.js", "src/index.js"])?
                    )
                }
            },
            Language::Python => self.python_command(project).or_else(|| {
                Some(format!("python3 {}", first(&["app.py", "main.py", "server.py"])?))
            })?,
            Language::Go => format!("bin/{name}"),
            Language::Rust => {
                let manifest = project.text(&self.manifest).parse::<toml::Table>().ok()?;
                let target =
                    manifest.get("bin").and_then(|it| it.get(0)).or(manifest.get("package"))?;
                quote(&format!("target/debug/{}", target.get("name")?.as_str()?))
            }
            Language::Java if self.manifest.ends_with(".xml") => "java -jar target/*.jar".into(),
            Language::Java => "java -jar build/libs/*.jar".into(),
            Language::Ruby if self.uses(&["rails"]) => "bundle exec rails server -p $PORT".into(),
            Language::Ruby => format!("bundle exec rackup -p $PORT {}", first(&["config.ru"])?),
            Language::Php => format!("php {} serve --no-reload --port $PORT", first(&["artisan"])?),
        })
    }

    fn python_command(&self, project: &Project) -> Option<String> {
        if let Some(manage) = self.django(project) {
            return Some(format!(
                "python3 {} runserver",
                quote(&relative(&self.directory, manage))
            ));
        }
        let pattern = regex!(
            r"^(\w+)(?:: \w+)? = (?:\w+\.)?(?:FastAPI|Starlette|Flask|(?:create|get)_app\w*)\(|^def create_app\("
        );
        project.sources(&self.directory).find_map(|(path, text)| {
            let module = relative(&self.directory, path)
                .strip_suffix(".py")?
                .trim_end_matches("/__init__")
                .replace('/', ".");

            let found = code_lines(text)
                .filter(|it| it.contains("ap"))
                .filter_map(|it| pattern.captures(it))
                .last()?;
            let app =
                quote(&format!("{module}:{}", found.get(1).map_or("create_app", |it| it.as_str())));
            Some(match found.get(1) {
                _ if self.uses(&["flask"]) || text.contains("Flask(") => {
                    format!("flask --app {app} run")
                }
                Some(_) => format!("uvicorn {app}"),
                None => format!("uvicorn --factory {app}"),
            })
        })
    }

    /// The path of Django's `manage.py`. Flask projects sometimes use that name too.
    pub(crate) fn django<'a>(&self, project: &'a Project) -> Option<&'a str> {
        project.find(&self.directory, "manage.py").filter(|it| project.text(it).contains("django"))
    }

    fn go_main(&self, project: &Project, name: &str) -> String {
        let mains = project
            .grep(&self.directory, &["func main()"])
            .into_iter()
            .map(|it| relative(&self.directory, parent(it.0)));
        let rank =
            |path: &String| [name, ".", "server", "api", "app"].map(|it| file_name(path) != it);
        mains.min_by_key(rank).filter(|it| it != ".").map_or(".".into(), |it| format!("./{it}"))
    }
}
