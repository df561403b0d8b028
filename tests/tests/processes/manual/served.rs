//! The manual that the servers include, read from the web UI's link as a browser would.

use std::{collections::BTreeMap, path::Path};

use campana_tests::drivers::Launcher;

campana_tests::on_both! {
    documentation_leads_to_every_page_and_anchor,
}

/// Returns the absolute path and the anchor of a link on the page at `from`.
fn resolve(from: &str, link: &str) -> (String, String) {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let mut path = Vec::from_iter(from.split('/'));
    if !file.is_empty() {
        path.pop();
        for step in file.split('/') {
            path.truncate(path.len() - usize::from(step == ".."));
            path.extend((step != "..").then_some(step));
        }
    }
    (path.join("/"), anchor.to_owned())
}

fn documentation_leads_to_every_page_and_anchor(executable: &Path) {
    let directory = campana_tests::tempdir();
    // A proxy strips the prefix, but the links have it.
    let flags = ["--web.external-url=http://alerts.test/am", "--web.route-prefix=/"];
    let server = Launcher::new(executable, &directory).flags(flags).start();
    let get = |path: &str| {
        let response = server.request("GET", path, b"").expect("a response");
        assert_eq!(response.status, 200, "{path}");
        response.text()
    };
    let start = "/am/manual/README.html";
    assert!(get("/").contains(&format!("<a href=\"{start}#manual\">Documentation</a>")));

    let (mut links, mut pages) = (vec![(start.to_owned(), "manual".to_owned())], BTreeMap::new());
    while let Some((path, anchor)) = links.pop() {
        let page = pages.entry(path.clone()).or_insert_with(|| {
            let page = get(&path);
            let found = page.split(" href=\"").skip(1).filter_map(|it| it.split('"').next());
            let inner = found.filter(|it| path.ends_with(".html") && !it.contains(':'));
            links.extend(inner.map(|it| resolve(&path, it)));
            page
        });
        assert!(
            anchor.is_empty() || page.contains(&format!(" id=\"{anchor}\"")),
            "{path}#{anchor}"
        );
    }
    for page in super::pages() {
        let name = format!("/{}", page.name.replace(".md", ".html"));
        assert!(pages.keys().any(|it| it.ends_with(&name)), "no link leads to {name}");
    }
}
