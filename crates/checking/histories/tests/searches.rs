//! Long searches for errors in the judges.

mod budgets;
mod definitions;
mod plain_errors;
mod quotes;
mod store;
