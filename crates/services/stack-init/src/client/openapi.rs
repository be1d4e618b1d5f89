//! Drafts a request list from an OpenAPI description.
//!
//! `description` loads the file, `swagger` converts version 2, and `operation` and `schema` read
//! it. `login` and `plan` choose the requests, and `rows` remembers what those create. `request`
//! builds each one, with values from `values`, `scalars` and `pattern`.

mod description;
mod login;
mod names;
mod operation;
mod order;
mod pattern;
mod plan;
mod request;
mod rows;
mod scalars;
mod schema;
mod security;
mod swagger;
#[cfg(test)]
mod tests;
mod values;

use anyhow::{Result, ensure};
use splitbrain_core::SharedSort;
use splitbrain_stack_lists::client_draft::ClientDraft;

use crate::project::{Project, regex};
use description::Description;

pub(crate) const BYTES_MAX: u64 = 16 << 20;

/// Every request goes to `machine`, whichever hosts the description names.
pub(crate) fn draft_client(text: &str, machine: &str) -> Result<ClientDraft> {
    ensure!(text.len() as u64 <= BYTES_MAX, "the description is larger than the limit of 16 MiB");
    let description = Description::load(text)?;
    let draft = plan::draft(&description, machine);
    ensure!(
        description.spend(0),
        "the description is too large once its references are expanded; remove the paths that you don't need"
    );
    draft
}

/// The method and the path of each operation that writes.
pub(crate) fn writes(text: &str) -> Result<Vec<(String, String)>> {
    let description = Description::load(text)?;
    let (operations, _) = operation::read_all(&description)?;

    let writes = operations.into_iter().filter(|operation| operation.method != "get");
    Ok(writes.map(|it| (it.method.to_uppercase(), it.path.into())).collect())
}

/// The path and text of the shallowest description, other than those of test data and other APIs.
pub(crate) fn find(project: &Project) -> Option<(String, String)> {
    let named = regex!(r"(?i)openapi|swagger|(^|/)(api|api-docs|schema|spec)\.\w+$");
    let foreign =
        regex!(r"(?i)(^|/)(\.|(tests?|testdata|fixtures|examples?|mocks?|external|third.?party)/)");
    let is_data = |path: &&str| [".json", ".yaml", ".yml"].iter().any(|it| path.ends_with(it));
    let paths = project.under("").filter(is_data);
    let mut paths = Vec::from_iter(paths.filter(|it| named.is_match(it) && !foreign.is_match(it)));
    paths.shared_sort_by_key(|it| it.matches('/').count());
    let version = regex!(r#"(?m)(^|")(openapi|swagger)"?\s*:\s*["']?[23]\."#);
    paths.into_iter().find_map(|path| {
        let text = project.read(path).ok()?;
        (text.contains("paths") && version.is_match(text)).then(|| (path.into(), text.into()))
    })
}
