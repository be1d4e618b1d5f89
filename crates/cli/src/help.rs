//! The help of the commands that have one form for a `system.toml` and one for nodes or servers.
//!
//! The parser knows each form as a command of its own: see `subjects.rs`. If the user has not named
//! a subject, the help shows both.

use clap::Command;

/// Each such command, and the heading for its second form.
pub(crate) const TWO_FORMS: [(&str, &str); 3] = [
    ("sim", "For a built-in node or a Maelstrom program"),
    ("chaos", "For the built-in server, an exercise or your own server"),
    ("campaign", "For a built-in node or a Maelstrom program"),
];

/// Returns the help for both forms, if these arguments ask for it.
pub(crate) fn of_both_forms(program: &Command, words: &[String]) -> Option<String> {
    let [name, option] = words else { return None };
    if option != "--help" && option != "-h" {
        return None;
    }

    let (_, heading) = TWO_FORMS.iter().find(|(command, _)| command == name)?;
    let mut program = program.clone();
    program.build();
    let services = program.find_subcommand(format!("{name} system.toml"))?;
    let nodes = program.find_subcommand(name)?;

    let style = program.get_styles().get_header();
    let render = |form: &Command, template: String| {
        form.clone().help_template(template).render_help().ansi().to_string()
    };
    let section = |form: &Command, heading: &str| {
        let rule = "=".repeat(heading.len());
        render(form, format!("{style}{heading}{style:#}\n{rule}\n\n{{all-args}}{{after-help}}"))
    };

    let parts = [
        render(nodes, "{about}\n\n{usage-heading} {usage}".into()),
        section(services, "For your services, in a system.toml"),
        section(nodes, heading),
    ];

    Some(parts.join("\n"))
}
