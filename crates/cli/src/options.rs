//! The options of the commands. Every build of the program has them all, so it can show the help
//! and refuse a misspelled option at once, even if it lacks the command itself.

pub(crate) mod backup;
pub(crate) mod chaos;
pub(crate) mod check;
pub(crate) mod credentials;
pub(crate) mod init;
mod numbers;
pub(crate) mod replay;
pub(crate) mod serve;
pub(crate) mod stack;
pub(crate) mod table;
pub(crate) mod test;
mod values;
