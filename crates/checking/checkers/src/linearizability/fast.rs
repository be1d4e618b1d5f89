//! Judges without a search, for histories in which all values are different.
//!
//! PROBLEM     A search takes long if many operations overlap. But most test generators write every
//!             value only once. Then each answer shows which operation it saw.
//! IDEA        For each kind of object, an algorithm decides such histories in the time that
//!             sorting takes.
//! RULES       The result is exactly that of a search, including the first failing return.
//!             Otherwise there is no result, and a search is made.
//! READ NEXT   fast/zones.rs → versions.rs; sets, queues and stacks are in `splitbrain-histories`

pub mod versions;
pub mod zones;
