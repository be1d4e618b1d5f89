//! Migrates links to runs that were made on a page which the tour no longer has.
//!
//! The whole run is in the link's fragment, so the playground can open it.

const FORMER_PAGES: [&str; 2] = ["clocks.html", "coin.html"];

const TO_PLAYGROUND: &str = "<!doctype html>\n<title>Playground</title>\n\
    <script>location.replace('stage.html' + location.hash)</script>\n";

/// The name and the text of each file.
pub(super) fn pages() -> impl Iterator<Item = (String, String)> {
    FORMER_PAGES.into_iter().map(|file| (file.into(), TO_PLAYGROUND.into()))
}
