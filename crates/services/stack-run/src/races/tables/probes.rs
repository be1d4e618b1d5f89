//! Queries that sum up a table in one number, so that a script can tell how a request changes it.

use splitbrain_stack_model::config::Dialect;

use super::Table;

const NUMERIC_TYPES: [&str; 6] = ["int", "numeric", "decimal", "double", "real", "float"];

impl Table {
    pub(crate) fn count_query(&self) -> String {
        format!("select count(*) from {}", self.sql)
    }

    pub(crate) fn duplicates_query(&self, column: &str) -> Option<String> {
        let column = &self.columns.iter().find(|it| it.name == column)?.sql;
        Some(format!("select count({column}) - count(distinct {column}) from {}", self.sql))
    }

    /// The sum of a column's numbers, or of a checksum of its other values.
    pub(crate) fn sum_query(&self, column: &str) -> Option<String> {
        let column = self.columns.iter().find(|it| it.name == column)?;
        let is_numeric =
            column.kind != "interval" && NUMERIC_TYPES.iter().any(|it| column.kind.contains(it));

        let name = &column.sql;
        let value = match self.dialect {
            _ if is_numeric => name.clone(),
            Dialect::Postgres => format!("hashtext({name}::text)"),
            Dialect::Mysql => format!("crc32({name})"),
            Dialect::Sqlite => {
                format!("iif(typeof({name}) = 'text', length({name}) * unicode({name}), {name})")
            }
        };
        Some(format!("select coalesce(sum({value}), 0) from {}", self.sql))
    }
}
