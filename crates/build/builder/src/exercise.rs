//! The solution of an exercise as a built-in node.
//!
//! IDEA        A `node.toml` names the exercise. The node then has the exercise's workload, its
//!             clusters, its deployments and its planted bugs, and the solution is its module.

use anyhow::{Context, Result, anyhow};

use crate::marks::unmarked;

/// The name that the module gives to the type in the solution's main function.
const TYPE: &str = "WholeCluster";

/// The keys that an `exercise.toml` has in common with a `node.toml`.
const SHARED: [&str; 5] = ["workload", "transactions", "promises", "clusters", "deployment"];

/// The name of the module with the solution of an exercise.
pub(crate) fn module(exercise: &str) -> String {
    exercise.replace('-', "_")
}

/// The keys of a node's description that its exercise determines.
pub(crate) fn description(exercise: &str) -> Result<toml::Table> {
    let file = format!("course/{exercise}/exercise.toml");
    let text = splitbrain_sources::text(&file).with_context(|| format!("{file} does not exist"))?;
    let mut settings: toml::Table = text.parse().context(file)?;
    let mut taken = toml::Table::new();
    taken.insert("type".into(), format!("{}::{TYPE}", module(exercise)).into());
    taken.extend(SHARED.iter().filter_map(|key| settings.remove_entry(*key)));
    if let Some(clusters) = taken.get_mut("clusters").and_then(toml::Value::as_table_mut) {
        clusters.entry("variety").or_insert("temper".into());
    }
    Ok(taken)
}

/// The solution of an exercise, as a learner sees it.
pub(crate) fn solution(exercise: &str) -> Result<String> {
    let file = format!("course/{exercise}/solution.rs");
    let text = splitbrain_sources::text(&file).with_context(|| format!("{file} does not exist"))?;
    Ok(unmarked(text).map_err(|why| anyhow!("{file}: {why}"))?.solution)
}

/// Whether the solution of an exercise has its messages encoded, to count their bytes.
pub(crate) fn counts_bytes(exercise: &str) -> bool {
    solution(exercise).is_ok_and(|text| text.contains("encoded::exercise::<"))
}

/// A solution as a module whose types the program can name. Its lines keep their numbers.
pub(crate) fn as_module(solution: &str) -> Result<String> {
    let node = node_type(solution)
        .context("could not find the node type in the solution's main function")?;
    let text = solution.replace("\nstruct ", "\npub struct ").replace("\nenum ", "\npub enum ");
    Ok(format!("{text}\npub type {TYPE} = {node};\n"))
}

/// The type that the main function of an exercise names: `Both<Backend, Gateway>`.
pub fn node_type(program: &str) -> Option<&str> {
    let (_, rest) = program.rsplit_once("exercise::<")?;
    Some(rest.split_once(">()")?.0.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_names_the_type_of_its_main_function() {
        let main = "fn main() {\n    splitbrain::exercise::<Both<A<u8>, B>>()\n}\n";
        let module = as_module(&format!("//! B\nstruct B;\n{main}")).unwrap();
        assert_eq!(
            module,
            format!("//! B\npub struct B;\n{main}\npub type WholeCluster = Both<A<u8>, B>;\n")
        );
        assert!(as_module("fn main() {}\n").is_err());
    }
}
