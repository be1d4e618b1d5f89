//! Splits and joins shell commands without evaluating them.

use super::regex;

/// Splits a script at `&&`, `;` and line breaks. Each word keeps its quotes. Returns `None` if the
/// script has conditions, loops or anything else that only works if it stays whole.
pub(crate) fn commands(script: &str) -> Option<Vec<Vec<String>>> {
    let (mut has_and, mut list_has_ended) = (false, false);
    let script = script.replace("\\\n", " ") + "\n";
    let (mut commands, mut words, mut word) = (Vec::new(), Vec::new(), String::new());
    let (mut chars, mut closer) = (script.chars().peekable(), None);
    while let Some(next) = chars.next() {
        let ends_command = closer.is_none()
            && (matches!(next, ';' | '\n') || next == '&' && chars.next_if_eq(&'&').is_some());
        if ends_command || closer.is_none() && next.is_whitespace() {
            words.extend(Some(std::mem::take(&mut word)).filter(|it| !it.is_empty()));
            if ends_command && !words.is_empty() {
                // In `a && b; c`, `a` is a condition: `c` runs even if it fails.
                if list_has_ended || !is_simple(&words) {
                    return None;
                }
                has_and |= next == '&';
                list_has_ended = has_and && next != '&';
                commands.push(std::mem::take(&mut words));
            }
        } else if next == '#' && word.is_empty() {
            while chars.next_if(|it| *it != '\n').is_some() {}
        } else {
            word.push(next);
            match (closer, next) {
                (None | Some('"'), '\\') => word.extend(chars.next()),
                (None, '\'' | '"' | '`') => closer = Some(next),
                (None, '(') => closer = Some(')'),
                _ => closer = closer.filter(|it| *it != next),
            }
        }
    }
    closer.is_none().then_some(commands)
}

fn is_simple(words: &[String]) -> bool {
    let keyword = regex!(
        r"^(if|case|for|while|until|function|test|exit|shift|trap|eval|source|[.!{]|\[\[?)$|^\("
    );
    let operator = regex!(r#"^[^'"]*(\|\||<<|&$|\(\)\{?$)|\$\{?[0-9#*@?]|BASH_SOURCE"#);
    let sets_state =
        words[0] == "set" && words.iter().any(|it| regex!(r"^(--|-\w*a|allexport)").is_match(it));
    !(sets_state || keyword.is_match(&words[0]) || words.iter().any(|it| operator.is_match(it)))
}

pub(crate) fn unquote(word: &str) -> String {
    shlex::split(word).map_or(word.into(), |words| words.join(" "))
}

/// Unlike `shlex`, this leaves options such as `--port=80` readable.
pub(crate) fn quote(word: &str) -> String {
    if is_plain(word) { word.into() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

/// Turns arguments into a command. A simple `${NAME}` is left for the shell to expand.
pub(crate) fn join(words: &[String]) -> String {
    let quoted = words.iter().map(|word| match word.as_str() {
        "&&" => word.clone(),
        _ if word.contains("${") && !word.contains(['"', '`', '\\', '(']) => format!("\"{word}\""),
        _ => quote(word),
    });
    Vec::from_iter(quoted).join(" ")
}

fn is_plain(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|it| it.is_alphanumeric() || "_-+=:,./@%".contains(it))
}
