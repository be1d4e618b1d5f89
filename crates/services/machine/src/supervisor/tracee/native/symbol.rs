//! A function on the stack, and the package that it belongs to.

pub(super) struct Symbol {
    /// The demangled name, which includes the module unless the function was inlined.
    pub(super) path: String,
    /// The unqualified name. A closure has that of the enclosing function, if it is known.
    pub(super) name: String,
    /// The name of the library, or `None` for the user's own code.
    pub(super) library: Option<String>,
    pub(super) file: String,
    pub(super) line: Option<u32>,
}

impl Symbol {
    pub(super) fn new(mangled: &str, file: &str, line: Option<u32>) -> Self {
        let path = demangle(mangled);
        let library = if file.is_empty() { Some(crate_of(&path).into()) } else { library_of(file) };
        Self { name: unqualified(&path), path, library, file: file.into(), line }
    }

    pub(super) const fn is_own(&self) -> bool {
        self.library.is_none()
    }

    /// Whether it belongs to one of these libraries. A trailing `*` matches any suffix.
    pub(super) fn is_in(&self, libraries: &[&str]) -> bool {
        let Some(own) = &self.library else { return false };
        libraries.iter().any(|it| it.strip_suffix('*').map_or(own == it, |it| own.starts_with(it)))
    }
}

pub(super) fn demangle(name: &str) -> String {
    format!("{:#}", rustc_demangle::demangle(name))
}

fn unqualified(path: &str) -> String {
    let mut depth = 0;
    let mut plain = path.replace("->", "");
    plain.retain(|it| {
        depth += i32::from(it == '<') - i32::from(it == '>');
        depth == 0 && it != '>'
    });
    plain.rsplit("::").find(|it| !it.is_empty() && !it.starts_with('{')).unwrap_or("").into()
}

/// C functions count as part of the standard library.
fn crate_of(path: &str) -> &str {
    let start = path.split_once("::").map_or("std", |it| it.0);
    start.rsplit(|it: char| !it.is_alphanumeric() && it != '_').next().unwrap_or(start)
}

fn library_of(file: &str) -> Option<String> {
    let after = |marker, skipped| file.rsplit_once(marker)?.1.split('/').nth(skipped);
    // A distribution's compiler has its own prefix, such as `/usr/src/rustc-1.85.0`.
    let in_compiler = file.split_once("/rustc-").is_some_and(|it| it.1.contains("/library/"));
    if in_compiler
        || file.starts_with("/rustc/")
        || file.starts_with("/rust/deps/")
        || file.contains("/rustlib/")
    {
        return Some("std".into());
    }
    let directory = match after("/git/checkouts/", 0) {
        // The repository may be a workspace, with a directory for each package.
        Some(repository) => match after("/git/checkouts/", 2)? {
            "src" => repository.rsplit_once('-')?.0,
            member => member,
        },
        None => after("/registry/src/", 1).or_else(|| after("/vendor/", 0))?,
    };
    Some(Vec::from_iter(directory.split('-').take_while(|it| !it.contains('.'))).join("_"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_is_assigned_to_its_library() {
        let path = "<&mut tokio_postgres::A<fn() -> b::C> as core::D>::poll::<e::F>::{closure#0}";
        for file in [
            "",
            "/usr/local/cargo/registry/src/index-19/tokio-postgres-0.7.1-rc1/src/lib.rs",
            "/build/.cargo/git/checkouts/rust-postgres-ab12/cd34/tokio-postgres/src/lib.rs",
            "/build/.cargo/git/checkouts/tokio-postgres-ab12/cd34/src/lib.rs",
            "/app/vendor/tokio-postgres/src/lib.rs",
        ] {
            let symbol = Symbol::new(path, file, None);
            assert!(symbol.is_in(&["tokio_postgres"]) && !symbol.is_in(&["tokio"]), "{file}");
            assert_eq!(symbol.name, "poll");
        }
        for root in ["/rustc/ab12", "/usr/src/rustc-1.85.0", "/builddir/BUILD/rustc-1.85.0-src"] {
            let file = format!("{root}/library/std/src/net/tcp.rs");
            assert!(Symbol::new(path, &file, None).is_in(&["std"]), "{file}");
        }
        assert!(Symbol::new(path, "/app/library/core/src/main.rs", None).is_own());
    }
}
