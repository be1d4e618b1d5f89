//! Reads the shell commands that start a server in a container, without running them.

use regex_lite::{Captures, Regex, escape};

use super::dotenv::{self, Variables};

/// What may come right before the name of a program that is run.
const BEFORE_PROGRAM: &str =
    r#"(^|[;&|\n]|-\w*c |exec |\.sh |gosu \S+ |su-exec \S+ |-- )[\s"']*(\w+=\S* +)*(\S*/)?"#;
/// One word of a shell command, which may have quotes and `$(...)` in it.
const WORD: &str = r#"(?:"(?:\$\([^)]*\)|[^"])*"|'[^']*'|\$\([^)]*\)|[^\s;&|"'])+"#;
/// `$(cat FILE)` or `$(< FILE)`.
const FILE_CONTENTS: &str = r"\$\(\s*(?:cat\s|<)\s*([^)]*?)\s*\)";

/// Whether a command runs one of these servers. An image's `entrypoint` script does so too, if it
/// is only given settings.
pub(super) fn starts(command: &str, servers: &[String], entrypoint: Option<&str>) -> bool {
    let mut programs = vec![format!(r#"({})([\s"']|$)"#, servers.join("|"))];
    programs.extend(entrypoint.map(|name| format!(r#"{} +["']?(-|\S*\.conf\b)"#, escape(name))));

    let pattern = format!("{BEFORE_PROGRAM}({})", programs.join("|"));
    Regex::new(&pattern).is_ok_and(|pattern| pattern.is_match(command))
}

/// The value that a script gives to an option. `read` returns the contents of a file.
pub(super) fn option(
    script: &str,
    name: &str,
    variables: &Variables,
    read: &dyn Fn(&str) -> Option<String>,
) -> Option<String> {
    let found = Regex::new(&format!(r"\s{}[ =]+({WORD})", escape(name))).ok()?.captures(script)?;

    let mut variables = variables.clone();
    let assignment = Regex::new(&format!(r"(?:^|[\s;])(\w+)=({WORD})")).ok()?;
    for assigned in assignment.captures_iter(&script[..found.get(0)?.start()]) {
        if let Some(value) = evaluate(&assigned[2], &variables, read) {
            variables.insert(assigned[1].into(), value);
        }
    }
    evaluate(&found[1], &variables, read)
}

fn evaluate(
    word: &str,
    variables: &Variables,
    read: &dyn Fn(&str) -> Option<String>,
) -> Option<String> {
    if let Some(literal) = word.strip_prefix('\'') {
        return Some(literal.replace('\'', ""));
    }

    let expand = |text: &str| dotenv::interpolate(text, &|name| variables.get(name).cloned()).ok();
    let contents = |found: &Captures<'_>| {
        let text = expand(&found[1]).and_then(|path| read(&path)).unwrap_or_default();
        text.trim_end_matches('\n').replace('$', "$$")
    };

    let unquoted = word.replace('"', "");
    expand(&Regex::new(FILE_CONTENTS).ok()?.replace_all(&unquoted, contents))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_found_behind_a_shell_but_its_client_is_not() {
        for (command, expected) in [
            ("sh -c redis-server --save 1 1", true),
            ("sh -euc /usr/local/bin/start.sh --requirepass \"$A\"", true),
            ("sh -c exec start.sh /etc/redis.conf", true),
            ("sh -c echo a > b && TZ=UTC redis-server b", true),
            ("tini -- redis-server", true),
            ("sh -c start.sh redis-cli -h cache", false),
            ("redis-cli -h redis-server ping", false),
            ("sh -c redis-server-exporter", false),
        ] {
            let servers = ["redis-server".into()];
            assert_eq!(starts(command, &servers, Some("start.sh")), expected, "{command}");
        }
    }

    #[test]
    fn an_option_may_come_from_a_variable_or_a_file() {
        let variables = [("WORD", "sesame"), ("FILE", "/run/word")];
        let variables = Variables::from(variables.map(|(name, value)| (name.into(), value.into())));
        let read = |path: &str| (path == "/run/word").then(|| "a$b\n".to_owned());

        for (script, expected) in [
            ("server --pass plain; echo", "plain"),
            ("server --pass '$WORD'", "$WORD"),
            ("server --pass=${WORD:?} --other", "sesame"),
            ("server --pass \"$(cat \"$FILE\")\"", "a$b"),
            ("server --pass $(cat /run/word)", "a$b"),
            ("OWN=\"$(< $FILE)\"\nserver --pass \"$OWN\"", "a$b"),
        ] {
            assert_eq!(option(script, "--pass", &variables, &read).unwrap(), expected, "{script}");
        }
    }
}
