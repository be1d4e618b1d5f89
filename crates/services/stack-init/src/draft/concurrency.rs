//! Points out servers that handle one request at a time, and so cannot show a race.

use super::apps::App;
use crate::project::{Project, join, regex};

pub(crate) fn todo(project: &Project, app: &App) -> Option<String> {
    let variables = app.variables.iter().map(|(name, it)| format!("\n{name}={}", it.text));
    let command = &app.startup.server;
    let settings = command.clone() + &String::from_iter(variables);
    let (server, pattern, advice) = if command.contains("gunicorn ") {
        let pattern = regex!(
            r#"(?m)(?:[ =]-[wk] ?|--(?:workers|threads|worker-class)[ =]|WEB_CONCURRENCY=|^ *(?:workers|threads|worker_class) *= *)["']?([^\s"']+)"#
        );
        ("one synchronous gunicorn worker", pattern, "use --workers 2")
    } else if regex!(r"\bphp[\d.]* (.* )?(-S|artisan serve)").is_match(command) {
        let pattern = regex!(r#"PHP_CLI_SERVER_WORKERS=["']?([^\s"']+)"#);
        ("PHP's built-in server", pattern, "set PHP_CLI_SERVER_WORKERS to 4")
    } else {
        return None;
    };
    let config = match regex!(r"(?i)gunicorn.*[ =](?:-c |--config[ =])(\S+)").captures(&settings) {
        Some(found) => project.read(&join(&app.directory, &found[1])).ok()?,
        None => project.text(&join(&app.directory, "gunicorn.conf.py")),
    };
    let mut values = pattern.captures_iter(&settings).chain(pattern.captures_iter(config));
    let is_serial = values.all(|found| {
        let name = found[1].strip_prefix('$').map(|it| it.trim_matches(['{', '}']));
        let value = name.and_then(|it| app.variables.get(it)).map_or(&found[1], |it| &it.text);
        ["1", "sync"].contains(&value)
    });
    (is_serial && app.service.replicas <= Some(1)).then(|| {
        format!("{server} handles one request at a time, which hides races. If requests can overlap in production, {advice}.")
    })
}
