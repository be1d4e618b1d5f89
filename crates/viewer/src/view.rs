//! The commands that serve pages, and the answer to each request.

use std::fmt::Write as _;
use std::io::{self, IsTerminal as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use splitbrain_checkers::show::place::escaped;
use splitbrain_run_files::open::{self, Kept};
use splitbrain_search::runs;
use splitbrain_term::text::shown;
use splitbrain_term::write_out;

use crate::lab::Lab;
use crate::lesson_figure::LessonFigure;
use crate::pages::{self, document};
use crate::pieces::SCENARIO;
use crate::server::{self, Answer, PATIENCE, Request, Rules};
use crate::site::{Site, calls, dashboard_file, has_run};
use crate::{api, guide, manual, references, tour, web};

/// The options of `splitbrain view`.
#[derive(Args, Debug)]
pub struct View {
    /// What to open: a run (by number, name or directory), a trace or history file, a lesson such
    /// as 'raft', or 'manual' or one of its pages [default: the latest run]
    run: Option<String>,
    /// Port to listen on; falls back to a free port if this one is in use [default: 4100]
    #[arg(long)]
    port: Option<u16>,
}

impl View {
    /// The file or folder and the port, if the user has named a history. It must be judged first.
    pub fn history(&self) -> Option<(PathBuf, u16)> {
        let found = runs::find(runs::RUNS.as_ref(), self.run.as_ref()?).ok()?;
        open::has_history(&found).then_some((found, self.port.unwrap_or(PORT)))
    }
}

/// Opens the page of a run, and returns its address.
pub type OpenPage = Box<dyn Fn(&Path) -> String>;

const PORT: u16 = 4100;
const HTML: &str = "text/html; charset=utf-8";

/// Serves the pages until Ctrl-C.
pub fn view(options: &View, lab: Lab) -> Result<u8> {
    if let Some(name) = &options.run
        && (lab.exercises)().contains(&(name, splitbrain_search::grade::FUNCTION))
    {
        anyhow::bail!("{name} is a function, so it has no run to view: splitbrain check {name}");
    }
    let (site, first) = chosen(options.run.as_deref())?;

    // A script or a coding agent wants the text, and would wait for the server without end.
    let wants_text = options.port.is_none() && !io::stdout().is_terminal();
    let page = first.strip_prefix("manual/").filter(|_| wants_text);
    if let Some(text) = page.and_then(manual::text) {
        write_out(text)?;
        return Ok(0);
    }
    announce(site, &first, options.port.unwrap_or(PORT), lab)
}

/// Shows the history in this file, which was made into a run, until Ctrl-C.
pub fn show_history(file: &Path, history: Kept, port: Option<u16>, lab: Lab) -> Result<u8> {
    let mut site = Site::new(runs::RUNS.into());
    (site.file, site.history) = (Some(std::path::absolute(file)?), Some(history.into()));
    let name = site.file_name().context("the path to the history must not end with ..")?;
    announce(site, &format!("runs/{name}"), port.unwrap_or(PORT), lab)
}

fn announce(site: Site, first: &str, port: u16, lab: Lab) -> Result<u8> {
    let (listener, page) = listen(port, first)?;
    write_out(&format!(
        "Guide, manual and this directory's runs: {page}\nPress Ctrl-C to stop.\n"
    ))?;

    open_in_browser(page);

    serve(&listener, &Site { lab, ..site })?;
    Ok(0)
}

/// Shows a kept run in the browser until Ctrl-C.
pub fn show(folder: &Path, lab: Lab) -> Result<u8> {
    view(&View { run: Some(folder.display().to_string()), port: None }, lab)
}

/// Shows a piece on the stage until Ctrl-C. Its id may go on as a link to a run does.
pub fn show_piece(id: &str, lab: Lab) -> Result<u8> {
    announce(Site::new(runs::RUNS.into()), &format!("stage.html#piece={id}"), PORT, lab)
}

/// Serves all runs of the folder that contains this run, while the program does something else. The
/// result opens the page of a run, and returns its address.
pub fn beside(run: &Path, lab: Lab) -> Result<OpenPage> {
    let (site, _) = chosen(Some(&run.display().to_string()))?;
    let (listener, address) = listen(PORT, "runs/")?;
    #[expect(clippy::disallowed_methods, reason = "the pages stay until the program ends")]
    std::thread::spawn(move || serve(&listener, &Site { lab, ..site }));
    Ok(Box::new(move |run| {
        let name = run.file_name().unwrap_or_default().to_string_lossy();
        let page = format!("{address}{name}");
        open_in_browser(page.clone());
        page
    }))
}

/// Returns at once, because a text browser runs in the foreground and waits for the server.
fn open_in_browser(page: String) {
    #[expect(clippy::disallowed_methods, reason = "the thread only starts the browser")]
    std::thread::spawn(move || webbrowser::open(&page));
}

fn serve(listener: &TcpListener, site: &Site) -> io::Result<()> {
    let rules = Rules { patience: PATIENCE, key: &site.key };
    server::serve(listener, rules, |request| answer(request, site))
}

/// A port on this machine, and the address of a page there.
fn listen(port: u16, page: &str) -> Result<(TcpListener, String)> {
    let on = |port| TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    let listener = on(port).or_else(|_| on(0)).context("failed to find a free port")?;
    let page = format!("http://{}/{page}", listener.local_addr()?);
    Ok((listener, page))
}

/// The runs that the server shows, and the page that the user wants first.
fn chosen(wanted: Option<&str>) -> Result<(Site, String)> {
    let mut site = Site::new(runs::RUNS.into());
    let Some(wanted) = wanted else {
        let newest = site.names().into_iter().next();
        return Ok((site, newest.map_or_else(String::new, |name| format!("runs/{name}"))));
    };
    if guide::is_chapter(wanted) && !Path::new(wanted).exists() {
        return Ok((site, format!("guide/{wanted}")));
    }
    let found = runs::find(&site.runs, wanted);
    // A run or a file comes before a page of its name. A folder without a run does not.
    let is_run = found.as_ref().is_ok_and(|it| it.is_file() || has_run(it));
    if let Some(address) = pages::resolve(wanted).filter(|_| !is_run) {
        return Ok((site, address.trim_start_matches('/').into()));
    }
    let found = found.map_err(|why| match pages::nearest_name(wanted) {
        Some(near) => anyhow!("no run or page {wanted:?}; did you mean {near:?}?"),
        None => why.into(),
    })?;
    if found.is_file() {
        // The user should learn now that a file cannot be read, and not in the browser.
        site.read(&found)?;
        site.file = Some(found);
        let name = site.file_name().context("the path has no file name")?;
        return Ok((site, format!("runs/{name}")));
    }
    open::refuse_history(&found)?;
    ensure!(has_run(&found), "{} has no run", found.display());
    // The run may be in another folder. Then the other runs of that folder are shown, too.
    let folder = found.canonicalize()?;
    let name =
        folder.file_name().context("the path has no file name")?.to_string_lossy().into_owned();
    let is_here = |all: &Path| site.runs.canonicalize().is_ok_and(|here| here == all);
    if let Some(all) = folder.parent().filter(|all| !is_here(all)) {
        site = Site::new(PathBuf::from(all));
    }
    // A demo keeps its narration on the stage.
    let page = if folder.join(SCENARIO).is_file() { "stage.html#piece=run/" } else { "runs/" };
    Ok((site, format!("{page}{name}")))
}

/// The answer to a request.
fn answer(request: &Request, site: &Site) -> Answer {
    let path = &*request.path;
    if path.starts_with(server::DATA) {
        return api::answer(site, request);
    }
    let part = |start: &str| path.strip_prefix(start);
    let found = match path {
        "/" => web::page("runs.html", site),
        "/text" => Some(Answer::page(&front(site))),
        "/icon.svg" => Some(Answer::svg(web::ICON)),
        "/stage.html" => web::page("stage/stage.html", site),
        "/guide/style.css" => Some(Answer::scripted("text/css; charset=utf-8", pages::style())),
        _ => None,
    };
    found
        .or_else(|| Some(Answer::svg(manual::picture(part("/manual/")?)?)))
        .or_else(|| Some(Answer::scripted(HTML, pages::at(path)?)))
        .or_else(|| tour::file(part("/guide/")?))
        .or_else(|| web::file(part("/web/")?, site.scripts.as_deref()))
        .or_else(|| tour::module(part("/stage/")?))
        .or_else(|| tour::download(part("/tour/")?))
        .or_else(|| references::page(part("/runs/")?, site))
        .or_else(|| run(part("/runs/")?, site))
        .unwrap_or_else(|| Answer::missing(&document("Not found", "<h1>Page not found</h1>")))
}

/// The start page without scripts: an introduction, and the list of kept runs.
fn front(site: &Site) -> String {
    let mut body = String::from(
        "<h1>splitbrain</h1>\n<p>A laboratory for distributed systems. The <a href=\"/guide/preface\">preface</a> explains what it is for, and <a href=\"/guide/how-to-use\">how to use this guide</a> walks you through your first run. Then read a chapter and do its exercise: <code>splitbrain init</code> creates a directory with all exercises. The <a href=\"/manual\">manual</a> describes the program.</p>\n",
    );
    let names = site.names();
    if !names.is_empty() {
        body += "<h2>Runs in this directory</h2>\n<p>Newest first. Each page has a diagram and the key events.</p>\n<ul>\n";
        for name in names.iter().take(RUNS_TOLD) {
            _ = write!(body, "<li><a href=\"/runs/{name}\">{name}</a>");
            let about = site.about(&site.path_of(name)).unwrap_or_default();
            if let Some(finding) = about.findings.first() {
                let id = references::finding(&finding.id);
                let sentence = escaped(&shown(&finding.sentence, 160));
                _ = write!(body, " <span class=\"finding\">{id}</span> {sentence}");
            }
            body += "</li>\n";
        }
        body += "</ul>\n";
    }
    document("splitbrain", &body)
}

/// The maximum number of runs in the list.
const RUNS_TOLD: usize = 50;

/// The page of a run: an incident's dashboard, an exercise's failure in its lesson's figure, the
/// requests of a `system.toml` run, or a diagram. `NAME/requests` and `NAME/diagram` skip the
/// earlier choices, and `NAME/text` needs no scripts.
fn run(name: &str, site: &Site) -> Option<Answer> {
    let (name, view) = name.split_once('/').map_or((name, None), |it| (it.0, Some(it.1)));
    let path = site.path(name)?;
    let page = match view {
        None if dashboard_file(&path).is_some() => web::page("incident/page.html", site),
        None if LessonFigure::of_run(site, name, &path).is_some() => {
            web::page("failure/page.html", site)
        }
        None | Some("requests") if calls(&path).is_some() => web::page("requests/page.html", site),
        None | Some("requests" | "diagram") => web::page("run.html", site),
        Some("text") => None,
        Some(_) => return None,
    };
    Some(page.unwrap_or_else(|| {
        Answer::page(&match site.read(&path) {
            Ok(kept) => document(name, &references::linked(&kept, name, site, &path)),
            Err(why) => {
                let why = escaped(&shown(&why.root_cause().to_string(), 1_000));
                let body = format!("<h1>{name}</h1>\n<p>Failed to read this run: {why}</p>\n");
                document(name, &body)
            }
        })
    }))
}

#[cfg(test)]
mod tests;
