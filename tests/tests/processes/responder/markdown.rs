//! The Markdown of a firing, as GitHub's parser reads it.

use campana_tests::drivers::Ctl;
use serde_json::json;

use super::team::{Team, between, text_of};

/// Texts, each with the target of its link if it has one.
const TEXTS: [(&str, &str); 19] = [
    ("https://a.example/d?orgId=1&var-x=_y_", "https://a.example/d?orgId=1&var-x=_y_"),
    ("See https://a.example/x<img src=x>", "https://a.example/x"),
    ("(see HTTP://a.example/~b/*c*#d).", "HTTP://a.example/~b/*c*#d"),
    ("https://a.example/Disk_(full), then", "https://a.example/Disk_(full)"),
    ("now!https://a.example/?a&copy;=1", "https://a.example/?a&copy;=1"),
    ("![image](https://a.example/i.png)", "https://a.example/i.png"),
    ("url=https://a.example/?to=https://b.example", "https://a.example/?to=https://b.example"),
    ("www.a.example/<b>x</b>", ""),
    ("ftp://a.example/<b>x</b>", ""),
    ("<javascript:x> [a](b) [^1]", ""),
    ("*a* _b_ ~~c~~ `d` &amp; \\ | ü", ""),
    ("1. first", ""),
    ("12) twelfth", ""),
    ("    indented", ""),
    ("- [ ] task", ""),
    ("---", ""),
    ("> quote", ""),
    ("# title #", ""),
    ("line\n\n# other", ""),
];

#[test]
#[ignore = "needs cmark-gfm"]
fn links_survive_and_text_stays_text() {
    let team = Team::start();
    let long = format!("https://a.example/?{}z", "a=b&".repeat(200));
    let texts = [&TEXTS[..], &[(&long, &long)]].concat();
    for (index, (text, _)) in texts.iter().enumerate() {
        let name = format!("A{index}");
        let labels = json!({"alertname": name, "pod": text});
        team.post("alerts", &json!([{"labels": labels, "annotations": {"summary": text}}]));
        let matchers = json!([{"name": "alertname", "value": name, "isRegex": false}]);
        team.post(
            "acknowledgements",
            &json!({"matchers": matchers, "createdBy": "*ann*", "comment": text}),
        );
    }
    let home = team.directory.path();
    for (index, (text, link)) in texts.into_iter().enumerate() {
        let alert = format!("/alerts/{}", team.fingerprint(&format!("A{index}")));
        let page = team.html("ann", &alert);
        let firing = format!("{alert}/{}", between(&page, &format!("{alert}/"), "\"")[0]);
        team.wait_for(&firing, "Acknowledged by");
        let page = team.html("ann", &firing);
        let markdown = text_of(between(&page, "aria-label=\"Markdown\">", "</pre>")[0]);
        std::fs::write(home.join("firing.md"), &markdown).expect("the directory is ours");
        let line =
            "--unsafe -e autolink -e table -e strikethrough -e tasklist -e footnotes firing.md";
        let html =
            Ctl::of("cmark-gfm".as_ref(), home).run(&Vec::from_iter(line.split(' '))).success();

        for tag in between(&html, "<", ">") {
            let is_own =
                ["h2", "h3", "p", "ul", "li", "strong", "a"].contains(&tag.trim_matches('/'));
            assert!(is_own || tag.starts_with("a href="), "{tag} in {html}");
        }
        // The text is the title, a comment, a label and an annotation.
        let links = Vec::from_iter(between(&html, "href=\"", "\"").into_iter().map(text_of));
        assert_eq!(links, vec![link; if link.is_empty() { 0 } else { 4 }], "{markdown}");
        let body = text_of(html.split_once("</h2>").expect("a heading").1);
        assert_eq!(body.matches(text.replace('\n', " ").trim()).count(), 4, "{html}");
    }
}
