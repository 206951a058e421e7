//! The live page. Its files are part of the library.

use hyper::StatusCode;
use hyper::header::LOCATION;

use super::answer::{Failure, Outcome, whole};
use super::source::File;

const HTML: &str = "text/html; charset=utf-8";

macro_rules! files {
    ($($name:literal)*) => {
        /// Name and content of each file.
        const FILES: &[File] = &[$(($name, include_str!(concat!("page/", $name)))),*];
    };
}

files! {
    "index.html" "style.css" "icon.svg" "app.js" "connection.js" "details.js" "dialogs.js" "dom.js"
    "filter.js" "grouping.js" "health.js" "history.js" "members.js" "model.js" "reading.js" "source.js" "summary.js"
    "tabs.js" "tables.js" "theme.js" "tiles.js" "timeline.js" "versions.js" "why.js" "words.js" "work.js"
}

/// Returns the page itself. With `more` files, it is the page of a simulated cluster.
pub(super) fn index(more: &[File]) -> Outcome {
    let load = "<link rel=\"stylesheet\" href=\"page/play.css\" />\n    \
                <script type=\"module\" src=\"page/play.js\"></script>\n  </head>";
    if more.is_empty() {
        return file("index.html", more);
    }
    Ok(whole(HTML, content("index.html", more)?.replace("</head>", load)))
}

/// Redirects `/from/NAME` to `/from/NAME/`, because the requests of the page are relative to its address.
pub(super) fn check_slash(path: &str) -> Result<(), Failure> {
    if path.strip_prefix("/from/").is_none_or(|name| name.is_empty() || name.contains('/')) {
        return Ok(());
    }
    let text = format!("the page is at {path}/");
    let moved = Failure::new(StatusCode::TEMPORARY_REDIRECT, "not_found", text);
    Err(moved.with_header(LOCATION, &format!("{path}/")))
}

/// Returns a file that the page loads.
pub(super) fn file(name: &str, more: &[File]) -> Outcome {
    let kind = match name.rsplit_once('.') {
        Some((_, "js")) => "text/javascript; charset=utf-8",
        Some((_, "css")) => "text/css; charset=utf-8",
        Some((_, "svg")) => "image/svg+xml",
        _ => HTML,
    };
    Ok(whole(kind, content(name, more)?))
}

fn content(name: &str, more: &[File]) -> Result<&'static str, Failure> {
    let found = FILES.iter().chain(more).find(|(known, _)| *known == name);
    found.map(|(_, text)| *text).ok_or_else(|| {
        Failure::new(StatusCode::NOT_FOUND, "not_found", format!("the page has no file {name:?}"))
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::FILES;

    /// They are part of every program that uses the library.
    #[test]
    fn the_page_is_small() {
        let bytes: usize = FILES.iter().map(|(_, text)| text.len()).sum();
        assert!(bytes < 121 * 1024, "{bytes}");
    }

    #[test]
    fn every_file_that_the_page_loads_is_served() {
        let served: BTreeSet<_> = FILES.iter().map(|(name, _)| *name).collect();
        let loaded = FILES.iter().flat_map(|(_, text)| text.split(['"', '\'']));
        let loaded =
            loaded.filter_map(|text| text.strip_prefix("page/").or(text.strip_prefix("./")));
        let loaded: BTreeSet<_> = loaded.collect();
        assert!(loaded.len() > 10);
        assert!(loaded.is_subset(&served), "{:?}", loaded.difference(&served));
    }
}
