//! Ids and lines of code lead to their pages, and the scripts have the looks of all other pictures.

use splitbrain_checkers::show::theme::{self, Look};
use splitbrain_report::trace_file::{self, About};

use super::*;

#[test]
fn every_finding_leads_to_its_section() {
    let (port, all) = (served(), crate::references::findings());
    let mut pages = std::collections::BTreeMap::new();
    for id in splitbrain_checkers::ids() {
        let (page, anchor) = all[id].split_once('#').expect("it has an anchor");
        let page = pages.entry(page).or_insert_with(|| get(port, page));
        assert!(values(page, "id").contains(&anchor), "{id}");
    }
}

/// The files of a run of this program, each with its page.
fn code(program: &str) -> Vec<(String, String)> {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let name = "run";
    let file = directory.path().join(name);
    let about = About { program: Some(program.into()), ..About::default() };
    let out = std::fs::File::create(&file).expect("a file can be made");
    trace_file::write(&about, &splitbrain_core::Trace::default(), out).expect("it is written");
    let port = serving(Site { file: Some(file), ..Site::new("none".into()) }, PATIENCE);
    let list = get(port, &format!("/api/v1/runs/{name}/code"));
    let list: serde_json::Map<_, _> = serde_json::from_str(body(&list)).expect("it is a map");
    for wrong in ["999", "abd.rs", "../../Cargo.toml", ""] {
        assert!(get(port, &format!("/runs/{name}/code/{wrong}")).starts_with("HTTP/1.1 404"));
    }
    let page = |(name, page): (String, Value)| (name, get(port, page.as_str().expect("a text")));
    list.into_iter().map(page).collect()
}

#[test]
fn a_run_shows_the_code_of_its_node_and_no_other_file() {
    let lines = |program, name: &str| {
        let (_, page) = code(program).into_iter().find(|(known, _)| known == name).expect(name);
        page.split_once("<pre>").expect("it has code").1.to_owned()
    };
    let reference = lines("abd", "crates/simulator/algorithms/src/abd.rs");
    assert!(reference.contains("<span id=\"L20\">"));
    assert_ne!(lines("abd/no-write-back", "abd.rs"), reference, "the planted bug is in the code");
    assert_eq!(code("Cargo.toml"), []);
}

#[test]
fn the_scripts_have_the_looks_of_the_theme() {
    let look = |Look { tone, dash }| format!("{{ tone: {tone:?}, dash: {dash:?} }}");
    let roles = theme::ROLES.iter().flat_map(|(fill, all)| all.iter().map(move |it| (it, fill)));
    let roles: String = roles.map(|(role, fill)| format!("    {role:?}: {fill:?},\n")).collect();
    let [request, answer, lost, lie] =
        [theme::REQUEST, theme::ANSWER, theme::LOST, theme::LIE].map(look);
    let looks = format!(
        "  roles: {{\n{roles}  }},\n  otherRoles: {:?},\n  tones: {:?},\n  dashes: {:?},\n  \
         request: {request},\n  answer: {answer},\n  lost: {lost},\n  lie: {lie},\n",
        theme::OTHER_ROLES,
        theme::TONES,
        theme::DASHES
    );
    let colour = |(name, light, dark)| format!("  --{name}: light-dark({light}, {dark});\n");
    let colours = theme::PALETTE.map(colour).concat() + &format!("  --sans: {};\n", theme::SANS);
    let parts = [
        ("looks.js", "LOOKS = {\n", looks, "};\n"),
        ("theme.css", "light dark;\n", colours, "  --mono"),
    ];
    for (name, before, wanted, after) in parts {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("web").join(name);
        let text = std::fs::read_to_string(&file).expect("the file is there");
        let (head, rest) = text.split_once(before).expect("the part begins");
        let (found, tail) = rest.split_once(after).expect("the part ends");
        if std::env::var_os("UPDATE").is_some() {
            std::fs::write(file, [head, before, &wanted, after, tail].concat())
                .expect("it is written");
        } else {
            assert_eq!(found, wanted, "UPDATE=1 writes {name} from theme.rs");
        }
    }
}
