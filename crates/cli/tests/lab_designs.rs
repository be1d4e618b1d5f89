//! Designs from the scaling game, from the saved note to `verify`.

use crate::lab::Lab;

const WINNER: &str = "v1/launch/cores=4";
const LOSER: &str = "v1/launch/";

fn note(code: &str, reasoning: &str) -> String {
    format!(
        "# Mine\n\nDesign code: `{code}`\n\nGame model: 2\n\n## Measurements\n\n\
         | Result | Flawless |\n|---|---|\n\n## Reasoning\n\n{reasoning}\n"
    )
}

#[test]
fn a_design_is_simulated_again_and_links_to_the_game() {
    let lab = Lab::new("lab-with-a-design");
    lab.write("designs/Launch (1).MD", &note(WINNER, "One <b>big</b> server.\n\n```\nunclosed"));
    lab.write("designs/README.md", "My designs.");
    lab.says("report", 0, "has 1 system design (1 complete)");
    let page = lab.read("report.html");
    for part in [
        "I designed a system that meets every goal",
        "<td>Cores per server</td><td>4",
        "One &lt;b&gt;big",
        "alt=\"The forecast was wrong: ",
        &format!("href=\"portfolio/scaling.html#design={WINNER}\""),
        "Reproduce the results</h2>",
    ] {
        assert!(page.contains(part), "{part} is missing from {page}");
    }
    assert!(!page.contains("Flawless"));
    let model = include_str!("../../../tour/assets/scaling.js");
    assert!(lab.read("portfolio/scaling.html").contains(model));
    lab.says("verify .", 0, "meets every goal");
    lab.edit("report.html", "cost&quot;: ", "cost&quot;: 1");
    lab.says("verify .", 1, "results differ");
    lab.edit("report.html", WINNER, LOSER);
    lab.says("verify .", 1, "its file has changed");
    lab.edit("designs/Launch (1).MD", WINNER, LOSER);
    lab.says("verify .", 1, "a win is claimed, but the design loses");
}

#[test]
fn a_win_from_an_earlier_model_is_marked_and_never_refuted() {
    let lab = Lab::new("lab-with-an-old-design");
    let old_note = note(LOSER, "It won once.").replace("Game model: 2", "");
    lab.write("designs/a.md", &old_note);
    lab.write("designs/b.md", &note(WINNER, "It still wins."));
    lab.says("report", 0, "a.md was saved with an earlier model");
    let readme = lab.read("README.md");
    assert!(
        readme.contains("with an earlier model") && !readme.contains("design loses"),
        "{readme}"
    );

    lab.edit("report.html", "stars&quot;: 0", "stars&quot;: 3");
    lab.says("verify .", 1, "a win is claimed");
    lab.edit("report.html", "model&quot;: 2", "unknown&quot;: 2");
    lab.says("verify .", 1, "a win is claimed");
    lab.edit("report.html", "&quot;version&quot;: &quot;", "&quot;version&quot;: &quot;0.");
    lab.says("verify .", 2, "its win is from an earlier model of the game; not checked");
}

#[test]
fn losing_and_unexplained_designs_are_not_complete() {
    let lab = Lab::new("lab-with-incomplete-designs");
    lab.write("designs/a.md", &note(LOSER, "One core is plenty."));
    lab.write(
        "designs/b.md",
        &note(WINNER, "### Why\n<!-- Later. -->\nI will write this part later."),
    );
    let output = lab.says("report", 0, "2 system designs (0 complete)");
    assert!(output.contains("a.md loses") && output.contains("b.md has no text"), "{output}");
    let readme = lab.read("README.md");
    assert!(readme.contains("This design loses") && readme.contains("Incomplete:"), "{readme}");
    assert!(!readme.contains("this part later"), "{readme}");
    lab.says("verify .", 0, "loses its level");
    lab.write("designs/c.md", &note(WINNER, "Downloaded twice."));
    lab.says("report", 3, "have the same design");
}

#[test]
fn a_portfolio_leads_with_own_work_and_invites_an_interview() {
    let lab = Lab::new("lab-for-an-interview");
    lab.write("designs/a.md", &note(WINNER, "The CPU was [the bottleneck](javascript:alert(1))."));
    lab.says("report", 0, "add --assistants");
    assert!(lab.read("README.md").contains("AI assistants:** Not stated."));
    lab.says(&format!("report --assistants {}", "x".repeat(501)), 3, "up to 500 characters");
    lab.says("report --assistants <b>Proofreading", 0, "");
    assert!(!lab.says("report", 0, "").contains("--assistants"));
    assert!(lab.read("report.html").contains("&lt;b&gt;Proofreading"));
    let readme = lab.read("README.md");
    let (work, interview) = readme.split_once("## Interview me").unwrap();
    assert!(work.contains("The CPU was the bottleneck.") && !readme.contains("javascript:"));
    let command = interview.split('`').find(|it| it.ends_with("--answers")).unwrap();
    lab.says(&command.replace("splitbrain ", "").replace('N', "1481516"), 0, "1481516");
}

#[test]
fn an_unreadable_design_is_an_error() {
    let lab = Lab::new("lab-with-bad-designs");
    for (text, cause) in [
        (note("v2/launch/", ""), "newer splitbrain"),
        (note("v1/lunch/", ""), "lunch"),
        (note(WINNER, &"x".repeat(256 << 10)), "larger than 256 kB"),
    ] {
        lab.write("designs/a.md", &text);
        assert!(lab.says("report", 3, cause).contains("designs/a.md"));
    }
    assert!(!lab.0.join("report.html").exists());
}
