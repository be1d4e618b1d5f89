//! Which run counts once a failure to recover has been compared with a control run.

use crate::testing::{WALLET, execute, recipe, wallet};
use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::check::{Failure, NO_PROGRESS, Unrecovered};

use super::control::with_control;

fn stuck(name: &str, is_error: bool) -> Failure {
    let unrecovered = Unrecovered { names: vec![name.into()], is_error, healed_ms: 100 };
    Failure { unrecovered: Some(unrecovered), ..Failure::new(NO_PROGRESS, String::new()) }
}

#[test]
fn a_call_is_excused_only_if_it_also_stops_without_faults_and_without_errors() {
    let (system, plain) = (parse(WALLET).unwrap(), recipe(Vec::new()));
    for (in_control, expected) in [
        (None, "original"),
        (Some(stuck("refund", false)), "original"),
        (Some(stuck("pay", false)), "excused"),
        (Some(stuck("pay", true)), "control"),
        (Some(Failure::new("CHECK-FAILED", String::new())), "control"),
    ] {
        let run = |recipe: &Recipe| {
            let mut result = execute(&system, wallet(true), &plain)?;
            result.recipe = recipe.clone();
            result.failure = match recipe.control_ms {
                Some(_) => in_control.clone(),
                None => Some(stuck("pay", false)),
            };
            Ok(result)
        };
        let actual = match with_control(&system, &plain, &run).ok().unwrap().recipe {
            Recipe { control_ms: Some(_), .. } => "control",
            recipe if recipe.short_lived.contains("pay") => "excused",
            _ => "original",
        };
        assert_eq!(actual, expected);
    }
}
