//! The pages of past firings, and the summaries of the web UI (docs/WEB-UI.md).

use serde_json::json;

use super::{DAY, HOUR, INHIBIT, Test, config};

impl Test {
    pub(super) fn page(&mut self, member: usize, path: &str) -> String {
        let response = self.fleet.world.request(self.fleet.host(member), "GET", path, b"");
        String::from_utf8_lossy(&response.expect("it runs").body).into_owned()
    }

    fn text(&mut self, path: &str) -> String {
        visible(&self.get(path))
    }

    fn silence(&mut self, instance: &str, author: &str) {
        let body = json!({
            "matchers": [{"name": "instance", "value": instance, "isRegex": false}],
            "startsAt": self.fleet.stamp(self.began, 0.0), "endsAt": self.fleet.stamp(self.began, DAY),
            "createdBy": author, "comment": "work",
        });
        assert_eq!(self.send(0, "POST", "/api/v2/silences", &body.to_string()).0, 200);
    }
}

/// Returns the text of a page's main part.
pub(super) fn visible(page: &str) -> String {
    let main = page.split_once("<main").expect("a page").1;
    main.split('<').filter_map(|it| Some(it.split_once('>')?.1)).collect()
}

/// Returns the links of a page that begin with a path.
pub(super) fn links(page: &str, path: &str) -> Vec<String> {
    let all = page.split("href=\"").filter_map(|it| it.split('"').next());
    all.filter(|it| it.starts_with(path)).map(|it| it.replace("&amp;", "&")).collect()
}

#[track_caller]
pub(super) fn assert_in_order(text: &str, parts: &[&str]) {
    parts.iter().fold(text, |rest, part| {
        rest.split_once(part).unwrap_or_else(|| panic!("no {part:?} at its place in {text}")).1
    });
}

#[test]
fn the_link_to_a_firing_lasts_and_never_shows_another() {
    let mut test = Test::new(1, &config("", ""), &[]);
    test.post(0, "A/a", 0.0, DAY);
    test.until(100.0);
    let alert = format!("/alerts/{}", test.fingerprint("A"));
    let first = links(&test.get(&alert), &format!("{alert}/")).remove(0);
    test.acknowledge(0, "1h");
    test.post_at(600.0, "A/a", 0.0, 600.0);
    // The second firing has the same start.
    test.post_at(2.0 * HOUR, "A/a", 0.0, 3.0 * HOUR);
    test.stop_at(2.0 * DAY, 0);
    test.start_at(3.0 * DAY, 0);
    test.until(4.0 * DAY);
    let text = test.text(&first);
    assert_in_order(&text, &["after 10 minutes", "Acknowledged by on-call", "of the resolution"]);
    assert!(!text.contains("stopped refreshing"), "{text}");
    let last = test.text(&alert);
    assert!(last.contains("stopped refreshing") && !last.contains("Acknowledged"), "{last}");
    for other in ["1000", "99999999999999999999", "-1", "x"] {
        assert!(test.text(&format!("{alert}/{other}")).contains("Alert not found"), "{other}");
    }
}

#[test]
fn the_page_of_a_firing_says_why_nobody_was_notified() {
    let route = "routes: [{matchers: [alertname=Night], active_time_intervals: [office]}]";
    let rest = format!(
        "{INHIBIT}\ntime_intervals: [{{name: office, time_intervals: [{{years: ['1999']}}]}}]\n\
         --- # campana extensions file: more.yml\n\
         maintenance_windows: [{{name: move, matchers: [alertname=Moved]}}]\n"
    );
    let mut test = Test::new(1, &config(route, &rest), &[]);
    test.silence("quiet", "bob");
    test.until(10.0);
    let cases = [
        ("A/a", "Inhibited by Cause c"),
        ("Night/n", "team was not notified: muted outside office"),
        ("Moved/m", "Muted by the maintenance window move"),
        ("Quiet/quiet", "Silenced by bob"),
    ];
    test.post(0, "Cause/c", 10.0, 2.0 * HOUR);
    cases.iter().for_each(|it| test.post(0, it.0, 10.0, HOUR));
    let alerts = cases.map(|it| test.fingerprint(it.0.split('/').next().expect("a name")));
    test.until(DAY / 2.0);
    for (alert, (_, reason)) in alerts.iter().zip(cases) {
        let text = test.text(&format!("/alerts/{alert}"));
        let timeline = text.split("As Markdown").next().expect("a part");
        assert!(timeline.contains("No notification was delivered"), "{text}");
        assert_eq!(timeline.matches(reason).count(), 1, "{text}");
    }
}

#[test]
fn an_old_acknowledge_link_leads_to_its_firings() {
    for count in [1, 6] {
        let payload = "url: 'http://pager/', payload: '{{ .AcknowledgeURL }}'";
        let mut test = Test::new(1, &config("", "").replace("url: 'http://pager/'", payload), &[]);
        (0..count).for_each(|it| test.post(0, &format!("A/pod-{it}"), 0.0, 600.0));
        test.post(0, "Other/other", 0.0, 600.0);
        test.until(3.0 * DAY);
        let mut texts = Vec::new();
        for index in [0, 1] {
            let link = test.link("pager", index);
            let next = links(&test.get(&link), "/history?").remove(0);
            texts.push(test.text(&next));
        }
        let own = texts.iter().find(|it| it.contains("pod-0")).expect("one message has it");
        assert!(own.contains(&format!("pod-{}", count - 1)) && !own.contains("Other"), "{own}");
        assert_eq!(own.contains("Timeline"), count == 1, "{own}");
    }
}

#[test]
fn a_summary_says_for_how_many_alerts_it_holds() {
    let mut test = Test::new(1, &config("", ""), &[]);
    test.silence("a", "bob");
    ["A/a", "A/b"].iter().for_each(|it| test.post(0, it, 0.0, DAY));
    test.post(0, "A/gone", 0.0, 5.0);
    test.post_at(10.0, "A/gone", 0.0, 10.0);
    test.post_at(20.0, "A/late", 20.0, DAY);
    test.until(25.0);
    assert_in_order(&test.text("/?state=all"), &["1 of 3 by bob", "team 1 of 3"]);
    assert_in_order(&test.text("/history"), &["3 of 4 still firing", "1 of 4 silenced by bob"]);
    test.silence("b", "eve");
    let text = test.text("/?state=silenced");
    assert!(!text.contains("by bob") && !text.contains("by eve"), "{text}");
}
