//! A catalog of this library's nodes, for programs that link all of them.
//!
//! The build script generates the list from the descriptions in `nodes/`.

/// The description of a built-in node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Entry {
    /// The node's name, such as `broadcast`, or `broadcast/no-retry` for a patched version.
    pub name: &'static str,
    /// Whether the node is correct, and why it is in the catalog.
    pub kind: Kind,
    /// A one-line description of how the node works, or of its bug.
    pub summary: &'static str,
    /// The source of the algorithm or of the bug.
    pub source: &'static str,
    /// The IDs of the findings that reveal the bug, at least one of which must be reported. Empty
    /// for a correct node.
    pub breaks: &'static [&'static str],
}

/// Returns the consistency models that a node guarantees, if they differ from its workload's.
pub fn promises(name: &str) -> &'static [&'static str] {
    let node = name.split('/').next().unwrap_or(name);
    PROMISES.iter().find(|(known, _)| *known == node).map_or(&[], |(_, models)| models)
}

/// Why a node is in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// An algorithm as published. The tests must accept it.
    Reference,
    /// A common design that cannot be correct. The tests must reject it.
    Broken,
    /// A reference with one planted bug. The tests must reject it.
    Mutant,
    /// A reference with a different design that is also correct. The tests must accept it.
    Variant,
}

/// Generates [`CATALOG`] and [`for_each_node!`] from one list of the built-in nodes.
///
/// [`for_each_node!`]: crate::for_each_node
macro_rules! nodes {
    ($dollar:tt $(
        $name:literal $kind:ident $($module:ident)::+, $source:literal, $breaks:expr,
        $promises:expr, $summary:literal;
    )*) => {
        /// Every built-in node, in reading order.
        pub const CATALOG: &[Entry] = &[$(Entry {
            name: $name,
            kind: Kind::$kind,
            summary: $summary,
            source: $source,
            breaks: &$breaks,
        }),*];

        const PROMISES: &[(&str, &[&str])] = &[$(($name, &$promises)),*];

        /// Invokes the `visit` macro once, passing `"name" => Type;` for every built-in node in
        /// [`CATALOG`](crate::CATALOG) order. This lets a program use every node type without
        /// maintaining its own list.
        ///
        /// ```
        /// use splitbrain_core::{Node, workload::Workload};
        ///
        /// fn workload<N: Node<Api: Workload>>() -> &'static str {
        ///     N::Api::NAME
        /// }
        /// macro_rules! workloads {
        ///     ($($name:literal => $node:ty;)*) => { [$(($name, workload::<$node>())),*] };
        /// }
        /// let all = splitbrain_algorithms::for_each_node!(workloads);
        /// assert_eq!(all[0], ("echo", "echo"));
        /// ```
        #[macro_export]
        macro_rules! for_each_node {
            ($dollar visit:ident) => {
                $dollar visit! { $($name => $dollar crate::$($module)::+;)* }
            };
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/nodes.rs"));
