//! Reads an entry of `[checks]`.

use splitbrain_histories::Value;
use splitbrain_histories::object::{OBJECTS, Object};

use super::builtin::Builtin;
use super::deploy::step_named;
use super::fields::{Entry, Fields, Parsed, choices};
use super::model::{Check, Command, Model, Program, Role, Rule, System, Times};
use super::programs::use_container;
use super::queries::{Layout, database, query_program};
use super::{clients, followed_by, stubs, vacuous};
use crate::messages::http::Route;
use crate::messages::mail::SEND;
use crate::time::SECOND;

const COMMAND_KEYS: [&str; 19] = [
    "run",
    "in",
    "sql",
    "on",
    "env",
    "exactly-once",
    "at-least-once",
    "at-most-once",
    "id",
    "received",
    "field",
    "subject",
    "followed-by",
    "with",
    "during",
    "within",
    "eventually",
    "before",
    "after",
];
const MODEL_KEYS: [&str; 4] = ["model", "functions", "initial", "consistency"];
const RESPONSE_KEYS: [&str; 2] = ["responds", "within"];
const ONCE_KEYS: [(&str, Times); 3] = [
    ("exactly-once", Times::ExactlyOnce),
    ("at-least-once", Times::AtLeastOnce),
    ("at-most-once", Times::AtMostOnce),
];

/// The check, and the program that it runs.
pub(super) fn read(system: &System, entry: Entry<'_>) -> Parsed<(Check, Option<Program>)> {
    let fields = entry
        .program()?
        .only("a check", &[&COMMAND_KEYS[..], &MODEL_KEYS, &["responds"]].concat())?;
    let mut check = Check {
        name: entry.key.into(),
        rule: Rule::Passes,
        observes: None,
        host: None,
        is_query: fields.get("sql").is_some(),
        database: None,
        during: fields.read("during", Entry::boolean)?.unwrap_or(false),
        within: fields.read("within", Entry::time)?,
        is_eventual: fields.read("eventually", Entry::boolean)?.unwrap_or(false),
        before: fields.read("before", |it| step_named(system, it))?,
        after: fields.read("after", |it| step_named(system, it))?,
        source: fields.get("sql").or(fields.get("run")).map_or(Ok(""), Entry::text)?.into(),
    };
    if let Some((after, before)) = check.after.zip(check.before)
        && (after + 1 >= before || !check.during)
    {
        return Err(entry.error(
            "this check would never run; with both `after` and `before`, it needs during = true and a step between the two",
        ));
    }
    if let Some(name) = fields.get("model") {
        check.rule = Rule::Model(model(name, &fields.only("a check with a model", &MODEL_KEYS)?)?);
        return Ok((check, None));
    }
    if let Some(route) = fields.get("responds") {
        check.rule = response_time(route, &fields.only("a check with responds", &RESPONSE_KEYS)?)?;
        return Ok((check, None));
    }
    let fields = fields.only("a check without a model", &COMMAND_KEYS)?;
    validate_combination(&fields)?;
    read_once(system, &fields, &mut check)?;
    if let Some(call) = fields.get("followed-by") {
        check.rule = Rule::FollowedBy(followed_by::read(system, call, &fields)?);
    }
    if let Some(received) = fields.get("received") {
        let builtin = Some(stubs::received(system, received, &fields)?);
        return Ok((check, Some(Program { role: Role::Check, builtin, ..Program::default() })));
    }
    read_program(system, entry, &fields, &mut check).map(|program| (check, Some(program)))
}

/// Makes the request lists wait long enough to see a response that comes too late.
pub(super) fn lengthen_timeouts(system: &mut System, check: &Check) {
    let Rule::Responds(route, limit) = &check.rule else { return };

    for program in &mut system.programs {
        let Some(Builtin::Client(list)) = &mut program.builtin else { continue };

        for request in &mut list.requests {
            let path = request.path.split('?').next().filter(|it| !it.is_empty()).unwrap_or("/");
            let own = Route::parse(&format!("{} {path}", request.method));
            if own.is_ok_and(|own| own.overlaps(route)) && !request.is_stream {
                request.timeout = request.timeout.max(limit + SECOND);
            }
        }
    }
}

fn response_time(entry: Entry<'_>, fields: &Fields<'_>) -> Parsed<Rule> {
    let route = Route::parse(entry.text()?).map_err(|why| entry.error(why))?;
    let limit = fields.read("within", Entry::time)?;
    let missing = || entry.error("`responds` needs a time limit, as in within = \"2s\"");
    Ok(Rule::Responds(route, limit.ok_or_else(missing)?))
}

fn read_program(
    system: &System,
    entry: Entry<'_>,
    fields: &Fields<'_>,
    check: &mut Check,
) -> Parsed<Program> {
    let program = match (fields.get("sql"), fields.read("run", Entry::template)?) {
        (Some(sql), _) => {
            let layout =
                if matches!(check.rule, Rule::Passes) { Layout::Rows } else { Layout::Values };
            let on = *check.database.insert(database(system, sql, fields.get("on"))?);
            query_program(system, on, sql.text()?, layout).expect("the machine has a database")
        }
        (None, Some(line)) => Program { command: Command::Shell(line), ..Program::default() },
        (None, None) => {
            return Err(entry.error(format!("{} needs run, sql, received or model", entry.key)));
        }
    };
    reject_vacuous(system, check, fields.get("sql").or(fields.get("run")).unwrap_or(entry))?;
    let env = fields.read("env", Entry::variables)?.unwrap_or_default();
    let mut program = Program { role: Role::Check, env, ..program };
    use_container(system, &mut program, fields)?;
    Ok(program)
}

fn reject_vacuous(system: &System, check: &Check, source: Entry<'_>) -> Parsed<()> {
    let dialect = check.database.and_then(|database| system.programs[database].dialect());
    match vacuous::reason(check, dialect) {
        Some(why) => Err(source.error(format!("the check {} cannot fail: {why}", check.name))),
        None => Ok(()),
    }
}

fn validate_combination(fields: &Fields<'_>) -> Parsed<()> {
    for [one, other] in [
        ["run", "sql"],
        ["run", "on"],
        ["sql", "in"],
        ["received", "in"],
        ["run", "received"],
        ["sql", "received"],
        ["exactly-once", "at-least-once"],
        ["exactly-once", "at-most-once"],
        ["at-least-once", "at-most-once"],
        ["at-most-once", "during"],
        ["at-most-once", "eventually"],
        ["at-most-once", "followed-by"],
        ["eventually", "during"],
        ["eventually", "within"],
        ["exactly-once", "during"],
        ["at-least-once", "during"],
        ["followed-by", "exactly-once"],
        ["followed-by", "at-least-once"],
        ["followed-by", "during"],
        ["followed-by", "after"],
    ] {
        if let Some((_, second)) = fields.get(one).zip(fields.get(other)) {
            return Err(second.error(format!("a check takes either {one} or {other}")));
        }
    }
    if let (Some(with), None) = (fields.get("with"), fields.get("followed-by")) {
        return Err(with.error("`with` only works with followed-by"));
    }
    match fields.get("subject") {
        Some(subject) if fields.read("received", Entry::text)? != Some(SEND) => {
            Err(subject.error(format!("`subject` only works with received = {SEND:?}")))
        }
        _ => Ok(()),
    }
}

fn model(entry: Entry<'_>, fields: &Fields<'_>) -> Parsed<Model> {
    let name = entry.text()?;
    let names = OBJECTS.iter().map(|it| it.name);
    let object = Object::named(name).ok_or_else(|| entry.unknown("model", name, names))?;
    let initial = |field: Entry<'_>| match field.value.as_str() {
        Some(text) => Ok(Value::text(text)),
        None => Value::parse(&field.word()?).map_err(|why| field.error(why.why)),
    };
    let consistency = |field: Entry<'_>| {
        let names = field.texts()?;
        let Some(wrong) = names.iter().find(|it| !object.takes(it)) else { return Ok(names) };
        let choices = choices(wrong, object.models());
        Err(field.error(format!("{name} has no consistency model {wrong:?}; {choices}")))
    };
    Ok(Model {
        object,
        functions: fields.read("functions", Entry::texts)?.unwrap_or_default(),
        initial: fields.read("initial", initial)?.unwrap_or_default(),
        consistency: fields.read("consistency", consistency)?.unwrap_or_default(),
    })
}

/// Reads which operations must take effect, and how often.
fn read_once(system: &System, fields: &Fields<'_>, check: &mut Check) -> Parsed<()> {
    if let (Some(field), None) = (fields.get("field"), fields.get("received")) {
        return Err(field.error("`field` only works with `received`; did you mean id?"));
    }
    let once = ONCE_KEYS.iter().find_map(|(key, times)| Some((fields.get(key)?, *times)));
    let Some((entry, times)) = once else {
        let why = "`id` only works with exactly-once, at-least-once or at-most-once";
        return fields.get("id").map_or(Ok(()), |it| Err(it.error(why)));
    };

    if times == Times::AtMostOnce && entry.value.as_bool() == Some(true) {
        check.rule = Rule::Once { function: String::new(), times };
        let why = "`id` needs a route, as in at-most-once = \"POST /charges\"";
        return fields.get("id").map_or(Ok(()), |it| Err(it.error(why)));
    }

    let is_flag = entry.value.as_bool().is_some() || entry.value.as_str() == Some("true");
    if times == Times::AtMostOnce && is_flag {
        return Err(entry.expected("the name of a request, or true without quotes"));
    }

    let function = entry.text()?;
    check.rule = Rule::Once { function: function.into(), times };
    let Some(field) = fields.read("id", Entry::text)? else {
        return clients::validate_operation(system, entry);
    };
    let route = Route::parse(function).map_err(|why| entry.error(why))?;
    let mut others = system.checks.iter().filter_map(|it| it.observes.as_ref());
    if let Some((_, other)) = others.find(|it| it.0 == route && it.1 != field) {
        return Err(entry.error(format!(
            "all checks of {route} must use the same id, but another uses {other:?}"
        )));
    }
    check.observes = Some((route, field.into()));
    Ok(())
}
