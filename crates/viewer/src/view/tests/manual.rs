//! The manual has its names and addresses, and each command that names a page opens one.

use super::*;

fn first_page(name: &str) -> String {
    chosen(Some(name)).map_or_else(|why| why.to_string(), |(_, page)| page)
}

#[test]
fn a_page_has_a_long_name_and_a_short_one() {
    let check = |name, page| assert_eq!(first_page(name), page);
    check("manual", "manual");
    check("reference/lockstep", "manual/reference/lockstep");
    check("lockstep", "manual/reference/lockstep");
    check("compatibility", "manual/compatibility");
    check("glossary", "guide/glossary");
    check("reference/glossary", "manual/reference/glossary");
}

#[test]
fn a_figure_keeps_the_address_of_its_picture() {
    let svg = include_str!("../../../../../guide/src/figures/raft-election.svg");
    assert!(get(served(), "/guide/figures/raft-election.svg").ends_with(svg));
}

#[test]
fn a_wrong_name_gets_the_nearest() {
    let check = |name: &str, near: &str| {
        assert_eq!(first_page(name), format!("no run or page {name:?}; did you mean {near:?}?"));
    };
    check("quorum", "quorums");
    check("lokstep", "lockstep");
    check("manuel", "manual");
    check("test/lockstep", "reference/lockstep");
    check("docs/reference/lockstep.md", "reference/lockstep");
    assert!(first_page("77").starts_with("no run \"77\""));
}

#[test]
fn every_file_of_the_manual_is_a_page() {
    let port = served();
    let files = splitbrain_sources::paths().filter_map(|path| path.strip_prefix("docs/"));
    for name in files.filter_map(|file| file.strip_suffix(".md")).filter(|it| *it != "README") {
        let page = get(port, &format!("/manual/{name}"));
        assert!(page.starts_with("HTTP/1.1 200"), "{name}");
        let is_in_sidebar = page.contains(&format!("\"/manual/{name}\" aria-current"));
        assert_eq!(is_in_sidebar, !name.starts_with("internals/"), "{name}");
    }
}

#[test]
fn only_files_to_which_the_manual_links_are_shown() {
    let port = served();
    assert!(get(port, "/source/course/NODE.md").starts_with("HTTP/1.1 200"));
    assert!(splitbrain_sources::text("course/echo/solution.rs").is_some());
    for path in ["/source/course/echo/solution.rs", "/source/", "/manual/../Cargo.toml"] {
        assert!(get(port, path).starts_with("HTTP/1.1 404"), "{path}");
    }
}

/// The words after `splitbrain view` in a text, except those that name a run or a file.
fn pages_named(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(concat!("splitbrain", " view ")).skip(1).filter_map(|rest| {
        rest.split(|c: char| !c.is_ascii_alphanumeric() && !"-_/.".contains(c)).next()
    });
    words.map(|word| word.trim_end_matches('.')).filter(|word| {
        word.starts_with(|c: char| c.is_ascii_lowercase())
            && !word.contains('.')
            && *word != runs::LATEST
    })
}

#[test]
fn every_command_that_names_a_page_opens_one() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
    let others = ["README.md", "demos/README.md", "demos/python/splitbrain.py"]
        .map(|path| (path, std::fs::read_to_string(root.join(path)).unwrap()));
    let mut texts: Vec<(&str, &str)> = splitbrain_sources::files_in("").collect();
    texts.extend(others.iter().map(|(path, text)| (*path, text.as_str())));
    let (mut count, mut wrong) = (0, Vec::new());
    for (path, text) in texts.into_iter().filter(|(path, _)| !path.ends_with("Cargo.toml")) {
        for name in pages_named(text) {
            count += 1;
            wrong.extend(pages::resolve(name).is_none().then(|| format!("{path}: {name}")));
        }
    }
    assert!(wrong.is_empty() && count > 40, "no such pages, among {count}: {wrong:#?}");
}
