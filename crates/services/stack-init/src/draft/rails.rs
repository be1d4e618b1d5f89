//! Translates Rails' `config/database.yml` into `DATABASE_URL`, which overrides the connection
//! settings in that file. Embedded Ruby is never run, so the values that it computes are unknown.

use splitbrain_stack_model::config::Login;

use super::apps::App;
use super::servers::Kind;
use crate::project::compose::{Origin, Value};
use crate::project::yaml::{self, Yaml};
use crate::project::{Project, join, regex};

pub(crate) const URL: &str = "DATABASE_URL";
/// Stands in for the result of embedded Ruby.
const COMPUTED: &str = "$erb";

pub(crate) fn configure(project: &Project, app: &mut App) {
    let file = join(&app.package.directory, "config/database.yml");
    if project.has(&file) {
        if let Err(why) = translate(project, app, &file) {
            app.todos.push(format!("{why}. Check that the service uses a database under [machines], for example through {URL}."));
        }
    } else if let Some(example) = project.env_file(&file) {
        app.todos.push(format!("copy {example} to {file}, and draft this file again."));
    }
}

fn translate(project: &Project, app: &mut App, file: &str) -> Result<(), String> {
    let text = project.read(file).map_err(|why| why.to_string())?;
    let documents = yaml::parse(&without_ruby(text)).map_err(|why| format!("{file}:{why}"))?;
    let root = documents.first().unwrap_or(&Yaml::Null);
    let environment = choose_environment(app, root);
    let mut settings = root.get(&environment);
    let entries = settings.entries();
    let first = entries.first().ok_or_else(|| format!("{file} has no {environment} section"))?;
    if entries.iter().all(|it| !it.1.entries().is_empty()) {
        let primary = entries.iter().find(|it| it.0 == "primary").unwrap_or(first);
        let others = entries.iter().filter(|it| it.0 != primary.0);
        let names = Vec::from_iter(others.map(|it| format!("{}_{URL}", it.0.to_uppercase())));
        if !names.is_empty() {
            app.todos.push(format!("{file} has more databases. Set {}.", names.join(", ")));
        }
        settings = &primary.1;
    }
    if settings.get("url").text().is_some() {
        return Err(format!("the `url` in {file} was not used, and takes precedence"));
    } else if app.variables.get(URL).is_some_and(|it| !it.text.is_empty()) {
        return Ok(());
    }
    let setting = |key| settings.get(key).text().filter(|it| !it.contains(COMPUTED));
    let adapter = setting("adapter").ok_or_else(|| format!("{file} has no fixed `adapter`"))?;
    let host = setting("host").filter(|it| !it.contains('/')).unwrap_or("localhost");
    let database = setting("database").filter(|it| Login::is_name(it)).unwrap_or("");
    let url = format!("{adapter}://{host}/{database}");
    Kind::of_url(&url).ok_or_else(|| format!("{file} selects {adapter}, which has no preset"))?;
    set(app, URL, url);
    app.database_file = Some(file.into());
    Ok(())
}

/// Keeps the line numbers for errors. A `url` that only reads `DATABASE_URL` changes nothing.
fn without_ruby(text: &str) -> String {
    let redundant = regex!(r#"(?m)^ +url: *"?<%= *ENV(\[|\.fetch\()["']DATABASE_URL["'].*"#);
    let replace = |found: &regex_lite::Captures<'_>| {
        let value = if found[0].starts_with("<%=") { COMPUTED } else { "" };
        String::from_iter([value].into_iter().chain(found[0].matches('\n')))
    };
    regex!("(?s)<%.*?%>").replace_all(&redundant.replace_all(text, ""), replace).into()
}

/// Also sets `RAILS_ENV` where needed, so that migrations use the same section as the server.
fn choose_environment(app: &mut App, root: &Yaml) -> String {
    let option =
        regex!(r"(?:RAILS_ENV=|\b(?:rails|puma|sidekiq)\b.* (?:-e |--environment[ =]))(\w+)");
    let variable = ["RAILS_ENV", "RACK_ENV"].iter().find_map(|it| app.variables.get(*it));
    let has = |name| !root.get(name).entries().is_empty();
    let name = match (option.captures(&app.startup.server), variable) {
        (Some(found), _) => found[1].to_owned(),
        (_, Some(value)) if !value.text.is_empty() => return value.text.clone(),
        _ if has("production") && !has("development") => "production".into(),
        _ => return "development".into(),
    };
    set(app, "RAILS_ENV", name.clone());
    let key = "SECRET_KEY_BASE";
    if name == "production" && !app.variables.contains_key(key) && !app.defaults.contains_key(key) {
        app.todos.push(format!("in production, Rails needs {key} unless the project stores one."));
    }
    name
}

fn set(app: &mut App, name: &str, text: String) {
    app.variables.insert(name.into(), Value { text, origin: Origin::Literal });
}
