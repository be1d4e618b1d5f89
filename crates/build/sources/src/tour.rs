//! The tour: the guide as web pages, which `cargo xtask tour` generates.

const STYLESHEET: &str = "<link rel=\"stylesheet\" href=\"assets/guide.css\">";
const SCRIPT: &str = "<script src=\"assets/guide.js\">";

/// A file of the tour, such as `raft.html` or `assets/guide.js`.
pub fn file(name: &str) -> Option<&'static str> {
    crate::text(&format!("tour/{name}"))
}

/// A page as one file that needs nothing else. `crates/viewer/web/site/save.js` does the same in
/// the browser.
pub fn standalone_page(name: &str) -> Option<String> {
    let page = file(name)?;
    let (_, rest) = page.split_once(" data-assets=\"")?;
    let (assets, _) = rest.split_once('"')?;
    let mut script = String::from("<script>");
    for asset in assets.split(' ').chain(["guide"]) {
        script += file(&format!("assets/{asset}.js"))?;
    }
    let style = format!("<style>{}</style>", file("assets/guide.css")?);
    let page = page.replacen("<html", "<html data-standalone", 1);
    Some(page.replacen(SCRIPT, &script, 1).replacen(STYLESHEET, &style, 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standalone_page_has_only_the_assets_that_it_uses() {
        let page = standalone_page("scaling.html").unwrap();
        let (head, _) = page.split_once("<main>").unwrap();
        assert!(head.contains("<style>") && !head.contains(STYLESHEET));
        assert!(page.contains(file("assets/scaling.js").unwrap()));
        assert!(page.contains(file("assets/guide.js").unwrap()));
        assert!(!page.contains(file("assets/nodes.js").unwrap()));
        assert_eq!(standalone_page("assets/guide.css"), None);
    }
}
