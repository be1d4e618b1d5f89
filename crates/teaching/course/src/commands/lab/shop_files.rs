//! The folder `shop` of a lab folder: a package of cargo and of npm, with a folder for each
//! exercise.

use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use splitbrain_core::Fingerprint;

use super::{instructions, paths, postmortem, shop_package};
use crate::folder::Folder;
use crate::incident;
use crate::kind::Harness;
use crate::shop::{Language, SHOP, all, incidents};

pub(crate) const SYSTEM: &str = "system.toml";
/// The variant of `system.toml` for the scripted run.
pub(crate) const SCRIPTED: &str = "scripted.toml";
/// The `system.toml` for an incident's search, which is hidden like those for its scenarios.
pub(crate) const SEARCH: &str = ".scenario-search.toml";
/// The scripted run's triggers. A `.sql` file would count as part of the learner's solution.
const TRIGGERS: &str = "scripted.psql";
/// The folder of the compiled services.
pub(crate) const PROGRAMS: &str = "bin";
const MANIFEST: &str = "Cargo.toml";
const MARK: &str = "# Made by splitbrain, which rewrites it.";
/// In a `system.toml`, the placeholder for the command that starts the previous release.
const PREVIOUS: &str = "PREVIOUS";
const CUSTOMER: &str = "customer.py";

/// The files of `demos/shop` that the exercises use, too.
const OF_THE_DEMO: [&str; 8] = [
    "axum/src/db.rs",
    "axum/src/redis.rs",
    "express/.npmrc",
    "express/db.js",
    "express/package-lock.json",
    "express/package.json",
    "express/redis.js",
    "express/refusal.js",
];

/// Which version of a service to run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Code {
    /// The learner's files.
    Current,
    /// The code that caused an incident, which is kept in a hidden directory.
    Original,
}

impl Code {
    pub(crate) fn home(self, folder: &Folder) -> PathBuf {
        match self {
            Self::Current => paths::home(folder),
            Self::Original => Path::new(SHOP).join(format!(".{}", folder.short_name())),
        }
    }

    /// The name of its Cargo target.
    pub(crate) fn program(self, folder: &Folder) -> String {
        folder.short_name().to_owned() + if self == Self::Original { "-original" } else { "" }
    }
}

/// If an incident deploys the service, the name of the provided program that it replaces.
pub(crate) fn previous_release(folder: &Folder) -> Option<String> {
    folder.shop_test(SYSTEM).contains(PREVIOUS).then(|| format!("{}-previous", folder.short_name()))
}

fn of_the_demo(file: &str) -> &'static str {
    splitbrain_sources::text(&format!("demos/shop/{file}")).unwrap_or_default()
}

/// Whether the learner has a folder of their own with this name. Nothing in it is touched then.
pub(crate) fn is_taken(root: &Path) -> bool {
    let shop = root.join(SHOP);
    let is_ours = fs::read_to_string(shop.join(MANIFEST)).is_ok_and(|it| it.starts_with(MARK));
    // A clone has only the folders of exercises.
    let is_known = |name: OsString| {
        name.as_encoded_bytes().starts_with(b".") || all().iter().any(|it| name == it.short_name())
    };
    !is_ours
        && !fs::read_dir(shop).into_iter().flatten().flatten().all(|it| is_known(it.file_name()))
}

/// Writes all files, except those that the learner has.
pub(crate) fn write_all(root: &Path) -> Result<()> {
    if is_taken(root) {
        return Ok(());
    }
    let shop = root.join(SHOP);
    write_package(root)?;
    let shared = OF_THE_DEMO.map(|it| (it.rsplit('/').next().unwrap_or(it), of_the_demo(it)));
    shared.into_iter().try_for_each(|(file, text)| update(&shop.join(file), text))?;
    let page = splitbrain_sources::text("course/shop/README.md").unwrap_or_default();
    update(&shop.join("README.md"), page)?;
    for folder in all() {
        let home = root.join(paths::home(folder));
        for (file, text) in folder.shop_skeleton(paths::language(root, folder)) {
            if !home.join(&file).exists() {
                paths::write(&home.join(file), text)?;
            }
        }
        update(&home.join("README.md"), &super::shop_instructions::readme(folder))?;
        write_test(root, folder, Code::Current)?;
        instructions::write_bug_list(root, folder)?;
    }
    for folder in incidents() {
        write_test(root, folder, Code::Original)?;
        let file = root.join(postmortem::file(folder));
        if !file.exists() {
            paths::write(&file, postmortem::TEMPLATE)?;
        }
    }
    Ok(())
}

/// Writes Cargo's files, and returns the name of the package.
pub(crate) fn write_package(root: &Path) -> Result<String> {
    let (shop, name) = (root.join(SHOP), package_name(root)?);
    let [(_, shared_manifest), (lock_file, lock)] = shop_package::files(&name)?;
    update(&shop.join(MANIFEST), &manifest(&name, &shared_manifest)?)?;
    update(&shop.join(lock_file), &lock)?;

    // A lab can be created without a cache, and a config that the learner wrote is left alone.
    if let Ok((file, config)) = shop_package::cargo_config() {
        let is_theirs = fs::read_to_string(shop.join(file)).is_ok_and(|it| !it.starts_with(MARK));
        if !is_theirs {
            update(&shop.join(file), &format!("{MARK}\n{config}"))?;
        }
    }
    Ok(name)
}

/// A name that no other lab has, not even one that is later unpacked at the same path. Cargo goes
/// by the times of files, and would take that lab's programs for this one's.
fn package_name(root: &Path) -> Result<String> {
    let root = root.canonicalize().with_context(|| format!("failed to find {}", root.display()))?;
    let created = root.metadata()?.created().ok();
    let identity = Fingerprint::of(&format!("{} {created:?}", root.display()));
    Ok(format!("{SHOP}-{:016x}", identity.0))
}

pub(crate) fn ensure_ours(root: &Path) -> Result<()> {
    ensure!(
        !is_taken(root),
        "the {SHOP} directory was not created by splitbrain; rename it and run 'splitbrain init .'"
    );
    Ok(())
}

/// Writes the test for the learner's language. Returns the system file in the lab folder.
pub(crate) fn write_test(root: &Path, folder: &Folder, code: Code) -> Result<PathBuf> {
    ensure_ours(root)?;
    for (file, text) in splitbrain_sources::files_in("course/shop/given/") {
        update(&root.join(SHOP).join(file), text)?;
    }
    let previous = previous_release(folder).unwrap_or_default();
    let [service, previous] = match paths::language(root, folder) {
        Language::Rust => [code.program(folder), previous].map(|it| format!("../{PROGRAMS}/{it}")),
        Language::JavaScript => ["node main.js".into(), format!("node ../{previous}.js")],
    };
    let system = folder.shop_test(SYSTEM).replace("SERVICE", &service).replace(PREVIOUS, &previous);
    let home = code.home(folder);
    if folder.kind.harness == Harness::Incident {
        write_incident(&root.join(&home), folder, code, &system)?;
        let search = folder.shop_test(incident::SEARCH).replace("SERVICE", &service);
        update(&root.join(&home).join(SEARCH), &search)?;
        return Ok(home.join(SYSTEM));
    }
    for (file, comment, text) in [
        (SYSTEM, "#", &*system),
        (SCRIPTED, "#", &scripted(&system)),
        (CUSTOMER, "#", folder.shop_test(CUSTOMER)),
        (TRIGGERS, "--", folder.shop_test(TRIGGERS)),
    ] {
        let text = format!("{comment} splitbrain regenerates this file before each test.\n{text}");
        update(&root.join(&home).join(file), &text)?;
    }
    Ok(home.join(SYSTEM))
}

/// An incident's scripts give away its cause, so they go in a hidden directory.
fn write_incident(home: &Path, folder: &Folder, code: Code, system: &str) -> Result<()> {
    let scripts = format!("course/shop/{}/test/", folder.short_name());
    for (file, text) in splitbrain_sources::files_in(&scripts) {
        update(&home.join(".test").join(file), text)?;
    }
    if code == Code::Original {
        let mut files = Language::ALL.into_iter().flat_map(|it| folder.shop_skeleton(it));
        files.try_for_each(|(file, text)| update(&home.join(file), &text))?;
    }
    update(
        &home.join(SYSTEM),
        &format!("# splitbrain regenerates this file before each test.\n{system}"),
    )
}

/// Derives the scripted run from `system.toml`, so that both have the same machines and checks.
fn scripted(system: &str) -> String {
    // An exit would end a fault-free run before it shows what a missing `await` has lost.
    let env = "[env]\nSCRIPTED = \"1\"\nNODE_OPTIONS = \"--unhandled-rejections=warn\"";
    let install = format!("psql {{db}} -q -v ON_ERROR_STOP=1 -f ../triggers.psql -f {TRIGGERS}");
    let lines = system.lines().filter(|it| !it.starts_with("time = ")).map(|line| match line {
        "[env]" => format!("{env}\n"),
        // This table follows `[setup]`.
        "[clients]" => format!("triggers = \"{install}\"\n\n{line}\n"),
        // Every script has to finish within this time.
        "[test]" => format!("{line}\ntime = \"8s\"\n"),
        _ => format!("{line}\n"),
    });
    lines.collect()
}

/// The learner's files of an exercise, if all are still as splitbrain has written them.
pub(crate) fn untouched(root: &Path, folder: &Folder) -> Option<Vec<PathBuf>> {
    let skeleton = folder.shop_skeleton(paths::language(root, folder)).into_iter();
    let same = |(file, text): (String, String)| {
        let file = paths::home(folder).join(file);
        fs::read_to_string(root.join(&file)).is_ok_and(|own| own == text).then_some(file)
    };
    skeleton.map(same).collect()
}

/// A file that is written anew would be compiled anew.
fn update(file: &Path, text: &str) -> Result<()> {
    let is_same = fs::read_to_string(file).is_ok_and(|known| known == text);
    if is_same { Ok(()) } else { paths::write(file, text) }
}

/// The dependencies and profile of `shared`, with a library and a program for each exercise.
fn manifest(name: &str, shared: &str) -> Result<String> {
    let (_, rest) = shared.split_once("[workspace]").context("the shop has no [workspace]")?;
    let mut text = format!(
        "{MARK}\n[package]\nname = \"{name}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\
         publish = false\n\n[lib]\nname = \"{SHOP}\"\npath = \"lib.rs\"\n\n[workspace]{rest}"
    );
    let mut add = |name: &str, path: &str| {
        _ = write!(text, "\n[[bin]]\nname = \"{name}\"\npath = \"{path}.rs\"\n");
    };
    for name in all().iter().map(Folder::short_name) {
        add(name, &format!("{name}/main"));
    }
    for folder in incidents() {
        add(&Code::Original.program(folder), &format!(".{}/main", folder.short_name()));
        if let Some(name) = previous_release(folder) {
            add(&name, &name);
        }
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labs_have_the_libraries_of_the_shifts_under_names_of_their_own() {
        let labs = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let names = labs.each_ref().map(|lab| write_package(lab.path()).unwrap());
        assert_ne!(names[0], names[1]);
        assert_eq!(write_package(labs[0].path()).unwrap(), names[0]);

        let read = |file| fs::read_to_string(labs[0].path().join(SHOP).join(file)).unwrap();
        let [(_, manifest), (_, lock)] = shop_package::files(&names[0]).unwrap();
        let [ours, theirs] =
            [read(MANIFEST), manifest].map(|it| it.parse::<toml::Table>().unwrap());
        assert_eq!(ours["dependencies"], theirs["dependencies"]);
        assert_eq!(ours["profile"], theirs["profile"]);
        assert_eq!(read("Cargo.lock"), lock);
    }

    #[test]
    fn a_folder_of_the_learner_with_the_same_name_stays_as_it_is() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let (page, main) = (root.join("shop/README.md"), root.join("shop/lock/main.js"));
        paths::write(&page, "mine").unwrap();
        write_all(&root).unwrap();
        assert_eq!(fs::read_dir(root.join(SHOP)).unwrap().count(), 1);
        assert!(write_test(&root, &all()[0], Code::Current).is_err());
        // A clone of a lab folder is completed, in the learner's language.
        fs::remove_file(&page).unwrap();
        paths::write(&main, "mine").unwrap();
        write_all(&root).unwrap();
        assert!(page.exists() && !is_taken(&root) && !main.with_extension("rs").exists());
        assert_eq!(fs::read_to_string(main).unwrap(), "mine");
    }
}
