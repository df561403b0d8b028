use alloc::{string::String, sync::Arc, vec, vec::Vec};
use core::time::Duration;

use campana_base::{
    id::CallId,
    rng::Seed,
    time::{Instant, Now, Stamp},
};
use campana_config::{build::Build, settings::Settings};
use campana_core::{
    engine::{Input, Request, Start, load_config},
    simulation::{RecordingReceivers, run::Run, simulation_settings, with_logging_integrations},
};
use campana_labels::{Labels, Matcher, Matchers, Mode, Op};
use campana_model::{alert::AlertBatch, silence::Silence};
use campana_storage::persist::Saved;

use super::{context::link, filter::Filters, *};

const NOW: Timestamp = Timestamp::from_parts(1_800_000_000, 0);

/// Routes that group differently: `pager` groups by service, and `web` does not group.
const CONFIG: &str = "
route:
  receiver: pager
  group_by: [alertname, service]
  routes:
  - {matchers: [team=web], receiver: web, group_by: ['...'], continue: true}
  - {matchers: [team=web], receiver: pager}
receivers: [{name: pager, log_configs: [{}]}, {name: web, log_configs: [{}]}]
";

/// Returns the view of a node with alerts, each with labels and a summary, and silences.
fn view(alerts: &[(&[(&str, &str)], &str)], silences: Vec<Silence>) -> Arc<View> {
    let settings = Settings::default();
    let config = load_config(CONFIG.as_bytes(), &settings).expect("valid");
    let config = Arc::new(with_logging_integrations(config));
    let start = Start::new(Arc::new(simulation_settings(&settings)), config, Seed::from_number(0))
        .with_saved(Saved { silences, ..Saved::default() });
    let first = Now { instant: Instant::from_nanos(0), wall: NOW };
    let mut run = Run::begin(first, start, RecordingReceivers::default());
    let mut batch = AlertBatch::new();
    for (labels, summary) in alerts {
        let annotations = Labels::from_pairs([("summary", *summary)]);
        let times = (Some(Stamp::utc(NOW)), Some(Stamp::utc(NOW + Duration::from_secs(9000))));
        batch.push_labels(&Labels::from_pairs(labels.iter().copied()), &annotations, "", times);
    }
    run.input(Input::Request(CallId(1), None, Request::PostAlerts(batch)));
    run.play_until(Instant::from_nanos(120_000_000_000));
    run.engine.view()
}

fn render(view: &View, path: &str, query: &str) -> String {
    let pairs: Vec<(String, String)> = query
        .split('&')
        .filter_map(|pair| pair.split_once('='))
        .map(|(name, value)| (String::from(name), String::from(value)))
        .collect();
    render_at(view, view.at.wall, path, &pairs).body
}

fn render_at(view: &View, now: Timestamp, path: &str, pairs: &[(String, String)]) -> Rendered {
    let build = Build::this();
    let about = About { prefix: "", mode: Mode::Fallback, build: &build };
    let page = Page::find(path, pairs).expect("there is such a page");
    let history = StoredHistory::new(Vec::new(), false);
    page.render_for(HttpInputs::default(), about, view, now, RenderInputs::default(), &history)
}

fn silence(id: &str, matchers: &[(&str, Op, &str)]) -> Silence {
    let matchers = matchers.iter().map(|(name, op, value)| Matcher::new(name, *op, value));
    Silence {
        id: id.into(),
        matcher_sets: vec![Matchers::new(matchers.map(|it| it.expect("valid")).collect())],
        starts_at: NOW + Duration::from_secs(1),
        ends_at: NOW + Duration::from_secs(7200),
        updated_at: NOW,
        created_by: "me".into(),
        comment: "why".into(),
        annotations: Default::default(),
    }
}

#[test]
fn old_and_new_urls_resolve_to_their_pages() {
    let pair = |name: &str, value: &str| vec![(String::from(name), String::from(value))];
    assert!(matches!(Page::find("/", &[]), Some(Page::Alerts(_))));
    assert!(matches!(Page::find("/silences/a-b", &[]), Some(Page::Silence(id)) if id == "a-b"));
    assert!(matches!(
        Page::find("/silences/a-b/edit", &[]),
        Some(Page::Form(Prefill { edits: Some(id), .. })) if id == "a-b"
    ));
    assert!(matches!(Page::find("/alerts/a", &pair("days", "7")), Some(Page::Days(_, 7))));
    assert!(matches!(Page::find("/status", &pair("labels", " ")), Some(Page::Status(None))));
    assert!(Page::find("/nothing", &[]).is_none());
    assert!(asset("app.js").is_some() && asset("../ui.rs").is_none());
}

#[test]
fn filters_are_parsed_leniently() {
    let parse = |text: &str| Filters::parse(Mode::Fallback, &[String::from(text)]);
    for text in [
        "{a=\"b\", c=~\"d|e\"}",
        "a=\"b\",c=~\"d|e\"",
        "{a=\"b\",c=~\"d|e\",}",
        " a=b , c=~\"d|e\", ",
    ] {
        let filters = parse(text);
        assert_eq!(filters.shown, ["a=\"b\"", "c=~\"d|e\""], "{text}");
        assert!(filters.errors.is_empty(), "{text}");
    }
    for text in ["@age>1h", "@age<30m", "@state=active", "@state!=silenced", "@receiver=~\"a.*\""] {
        assert!(parse(text).errors.is_empty(), "{text}: {:?}", parse(text).errors);
    }
    for text in ["@age=1h", "@age>soon", "@state=odd", "@owner=me", "a=~\"(\"", "{a="] {
        assert_eq!(parse(text).errors.len(), 1, "{text}");
    }
    assert!(parse("{}").errors.is_empty() && parse("{}").matchers.is_empty());
}

#[test]
fn a_search_is_split_into_words_and_filters() {
    let view = view(&[], Vec::new());
    let read = |text: &str| {
        let mut filters = Filters::default();
        let words = filters.search(Mode::Fallback, &view, text);
        assert_eq!(filters.errors, [], "{text}");
        (filters.shown, words)
    };
    for (text, shown, words) in [
        ("BGPSessionDown", &[][..], "BGPSessionDown"),
        ("post team=db disk", &["team=\"db\""], "post disk"),
        ("older than 1h x", &["@age>1h"], "x"),
        ("receiver=pager state=silenced", &["@receiver=pager", "@state=silenced"], ""),
        // These can only be labels.
        ("receiver=other state=NY", &["receiver=\"other\"", "state=\"NY\""], ""),
        ("{a=\"b c\", d!=e} 50 %", &["a=\"b c\"", "d!=\"e\""], "50 %"),
        ("http://x/?a \"two words\"", &[], "http://x/?a \"two words\""),
        ("=5", &[], "=5"),
        ("\"a = b\" help ! now", &[], "\"a = b\" help ! now"),
        ("a = b,c != d , e =~ f ,g= h", &["a=\"b\"", "c!=\"d\"", "e=~\"f\"", "g=\"h\""], ""),
        ("a= b = c d=e= word f =", &["a=\"\"", "b=\"c\"", "d=\"e=\"", "f=\"\""], "word"),
        ("state = muted @age > 1h x", &["@state = muted", "@age > 1h"], "x"),
    ] {
        let (found, rest) = read(text);
        assert_eq!(
            (&found[..], &*rest),
            (&shown.iter().map(|it| String::from(*it)).collect::<Vec<_>>()[..], words),
            "{text}"
        );
    }
}

#[test]
fn pasted_text_is_not_taken_for_a_filter() {
    let pasted = [
        "Disk almost full VALUE = 0.97",
        "up == 0 for 5m",
        "p99 >= 2s",
        r#"rate(errors{job="api"}[5m]) > 0"#,
        "Backup older than 24h",
        "Ask team=db or @oncall",
    ];
    let summary = pasted.join("\n");
    let view = view(&[(&[("team", "web")], &summary), (&[("team", "db")], "")], Vec::new());
    let read = |text: &str| {
        let mut filters = Filters::default();
        let words = filters.search(Mode::Fallback, &view, text);
        assert_eq!(filters.errors, [], "{text}");
        [filters.shown.concat(), words]
    };
    pasted.iter().for_each(|text| assert_eq!(read(text), ["", text]));
    assert_eq!(read("team=web VALUE = 0.97"), ["team=\"web\"", "VALUE = 0.97"]);
    assert_eq!(read("team=db"), ["team=\"db\"", ""]);
    assert_eq!(read("team=d"), ["team=\"d\"", ""]);
    assert_eq!(read("older than 24h"), ["@age>24h", ""]);
    assert_eq!(read("older than 24h backup"), ["@age>24h", "backup"]);
}

#[test]
fn a_search_reads_a_matcher_as_the_api_does() {
    let view = view(&[], Vec::new());
    let quoted = [r#""""#, r#""a, b = }""#, r#""\" \\""#, r#""\u00e9\n""#];
    let values =
        [&quoted[..], &["db", "größe", "a,b", "5.{1,2}x", r"\d+", "it's", "h:80/a"]].concat();
    let spaced = |op| [("", ""), (" ", ""), ("", " "), ("  ", "\t")].map(|it| [it.0, op, it.1]);
    let operators = ["=", "!=", "=~", "!~"].map(spaced).concat();
    for mode in [Mode::Classic, Mode::Fallback, Mode::Utf8] {
        for name in ["team", "größe", "k8s.pod", r#""a b""#, r#""a=\",b""#] {
            let texts = operators.iter().flat_map(|op| {
                values.iter().map(move |value| alloc::format!("{name}{}{value}", op.concat()))
            });
            for text in texts {
                let Ok((matcher, _)) = campana_labels::parse::matcher(mode, &text) else {
                    continue;
                };
                let mut filters = Filters::default();
                let words = filters.search(mode, &view, &alloc::format!("disk {text} full"));
                assert_eq!((filters.matchers, &*words), (vec![matcher], "disk full"), "{text}");
            }
        }
    }
}

#[test]
fn the_last_term_of_a_search_is_completed() {
    let view = view(&[(&[("team", "db")], "")], Vec::new());
    for (text, word) in [
        ("x team = d", "x team=\"db\""),
        ("team != ", "team!=\"db\""),
        ("a=b ", "a=b team="),
        ("a=b,te", "a=b,team="),
        ("x\u{3000}te", "x\u{3000}team="),
        ("x @rec", "x @receiver="),
    ] {
        let json = complete::complete(Mode::Fallback, &view, "search", text);
        let json: serde_json::Value = serde_json::from_str(&json).expect("JSON");
        assert_eq!(json["words"], serde_json::json!([word]), "{text}");
    }
}

#[test]
fn words_are_found_in_names_values_and_annotations() {
    let alerts: [(&[(&str, &str)], &str); 2] = [
        (&[("alertname", "DiskFull"), ("host", "Größe-1"), ("service", "a")], "It HOLDS 94 %"),
        (&[("alertname", "Slow"), ("host", "b"), ("service", "b")], "nothing"),
    ];
    let view = view(&alerts, Vec::new());
    for (text, is_found) in [
        ("diskf", true),
        ("holds 94", true),
        ("GRÖSSE", false),
        ("größe", true),
        ("holds missing", false),
        // Label names are not searched.
        ("host", false),
    ] {
        let page = render(&view, "/", &alloc::format!("q={text}"));
        assert_eq!(page.contains(">DiskFull<"), is_found, "{text}");
    }
}

#[test]
fn alerts_notified_together_form_one_problem() {
    let rate = |service, host| {
        [("alertname", "HighErrorRate"), ("service", service), ("host", host), ("team", "web")]
    };
    let all = [rate("cart", "1"), rate("cart", "2"), rate("login", "3")];
    let alerts: Vec<(&[(&str, &str)], &str)> = all.iter().map(|it| (&it[..], "bad")).collect();
    let view = view(&alerts, Vec::new());
    let rows = |query: &str| render(&view, "/", query).matches("<li class=\"row\"").count();
    assert_eq!(rows(""), 2, "pager groups by service, and web does not group");
    assert_eq!(rows("rows=name"), 1);
    assert_eq!(rows("rows=alert"), 3);
    assert_eq!(rows("rows=group"), 5);
    assert_eq!(rows("rows=labels&group=host"), 3);
    assert_eq!(rows("customGrouping=true&group=team"), 1);
}

#[test]
fn the_overview_counts_each_alert_of_the_tab_once() {
    let hosts: Vec<String> = (0..50).map(|n| alloc::format!("h{n}")).collect();
    let zones = ["a", "b"].into_iter().cycle();
    let labels = |(host, zone)| [("host", host), ("team", "web"), ("zone", zone)];
    let all: Vec<_> = hosts.iter().map(String::as_str).zip(zones).map(labels).collect();
    let alerts: Vec<_> = all.iter().map(|pairs| (&pairs[..], "")).collect();
    let view = view(&alerts, vec![silence("a", &[("host", Op::Equal, "h0")])]);
    // Each alert is in two groups.
    for (query, count) in [("rows=group", 24), ("rows=alert&state=all", 25)] {
        let page = render(&view, "/", query);
        assert!(page.contains(&alloc::format!("zone=a</bdi> <b>{count}</b>")), "{page}");
        assert!(!page.contains("team=web</bdi> <b>"), "{page}");
    }
    assert!(!render(&view, "/", "rows=alert&filter=zone=a").contains("id=\"overview\""));
}

#[test]
fn the_overview_of_one_row_counts_exactly_among_many_uneven_labels() {
    let own = |n: usize| {
        // More constant labels than are counted, some of them missing, around the frequent value.
        let constant = (0..90).filter(move |i| !n.is_multiple_of(7) || i % 40 != n % 40);
        let mut pairs = Vec::from_iter(constant.map(|i| (alloc::format!("l{i:02}"), "x".into())));
        pairs.push(("host".into(), alloc::format!("h{n}")));
        pairs.extend((!n.is_multiple_of(3)).then(|| ("zone".into(), String::from("a"))));
        pairs
    };
    let all = Vec::from_iter((0..300).map(own));
    let all = all.iter().map(|own| Vec::from_iter(own.iter().map(|(k, v)| (&**k, &**v))));
    let all = Vec::from_iter(all);
    let view = view(&Vec::from_iter(all.iter().map(|pairs| (&pairs[..], ""))), Vec::new());
    let page = render(&view, "/", "");
    assert_eq!(page.matches("<li class=\"row\"").count(), 1);
    assert!(page.contains("zone=a</bdi> <b>200</b>"), "{page}");
}

#[test]
fn control_characters_in_a_matcher_survive_the_form() {
    let odd = "a\r\nb\u{1}\"\\";
    let query = [("set", "0"), ("name", "path"), ("way", "is"), ("value", odd)];
    let pairs: Vec<(String, String)> =
        query.iter().map(|(name, value)| (String::from(*name), String::from(*value))).collect();
    let view = view(&[(&[("alertname", "A"), ("path", odd)], "x")], Vec::new());
    let page = render_at(&view, NOW, "/silences/preview", &pairs);
    assert!(page.body.contains("Silences 1 alert now"), "{}", page.body);
    assert!(page.body.contains("a\\r\\nb\\u0001\\&quot;\\\\"), "{}", page.body);
    // A removed matcher disappears, and a label of the alert can be added as a matcher.
    let print = view.alerts.get(0).expect("there").fingerprint;
    let page = render(
        &view,
        "/silences/new",
        &alloc::format!("alert={print}&set=0&name=alertname&value=A&with=path&without=0.0"),
    );
    assert!(!page.contains("Value of alertname") && page.contains("name=\"name\" value=\"path\""));
}

#[test]
fn only_http_urls_become_links() {
    let shown =
        formatting::linked("see https://a.example/x?y=<z> or javascript:alert(1)\nHTTP://b");
    let text = shown.into_string();
    assert!(text.contains("href=\"https://a.example/x?y=&lt;z&gt;\""), "{text}");
    assert!(text.contains("<br>") && !text.contains("href=\"javascript"), "{text}");
    for text in ["javascript:alert(1)", "data:text/html,x", "https://", "//a", "", "https:/a"] {
        assert!(!formatting::is_link(text), "{text}");
    }
}

#[test]
fn links_are_encoded() {
    let build = Build::this();
    let about = About { prefix: "/am", mode: Mode::Fallback, build: &build };
    let text = link(about, "/", &[("filter", "a=\"b&c\"+ü"), ("page", "2")]);
    assert_eq!(text, "/am/?filter=a%3D%22b%26c%22%2B%C3%BC&page=2");
}

#[test]
fn every_matcher_set_of_a_silence_is_shown() {
    let set =
        |value| Matchers::new(vec![Matcher::new("job", Op::Equal, value).expect("it is valid")]);
    let both = Silence { matcher_sets: vec![set("one"), set("two")], ..silence("a", &[]) };
    let page = render(&view(&[], vec![both]), "/silences/a", "");
    for text in ["<bdi>one</bdi>", ">or<", "<bdi>two</bdi>"] {
        assert!(page.contains(text), "{page}");
    }
}

#[test]
fn long_strings_are_truncated_and_severities_are_classified() {
    let long = "y".repeat(5000);
    let view = view(&[(&[("alertname", &long)], &long)], Vec::new());
    let page = render(&view, "/", "");
    assert!(page.len() < 15_000 && page.contains('…'), "{} bytes", page.len());
    for (value, class) in [("CRITICAL", "critical"), ("warn", "warning"), ("x", "other")] {
        assert_eq!(formatting::severity(value), class);
    }
    assert!(layout::favicon("7").contains(">7<") && layout::favicon("1234").contains(">99<"));
    assert_eq!(layout::favicon("<b>"), layout::favicon("0"));
}

#[test]
fn durations_and_counts_are_human_readable() {
    let secs = Duration::from_secs;
    for (span, text) in
        [(10, "10s"), (720, "12m"), (4620, "1h 17m"), (93_600, "1d 2h"), (7200, "2h")]
    {
        assert_eq!(formatting::brief(secs(span)), text);
    }
    for (span, text) in
        [(1, "1 second"), (4920, "82 minutes"), (7200, "2 hours"), (864_000, "10 days")]
    {
        assert_eq!(formatting::long(secs(span)), text);
    }
    assert_eq!(formatting::plural(12_345, "alert"), "12,345 alerts");
}

#[test]
fn the_receiver_filter_uses_the_new_routes_during_a_regrouping() {
    let mut view = (*view(&[(&[("alertname", "Slow"), ("team", "web")], "")], Vec::new())).clone();
    let config = "route: {receiver: new}\nreceivers: [{name: new}]";
    view.config = Arc::new(load_config(config.as_bytes(), &Settings::default()).expect("valid"));
    view.routed = 0;
    view.groups = self::view(&[], Vec::new()).groups.clone();
    assert!(render(&view, "/", "q=@receiver=new").contains("Slow"));
}

/// Returns the matchers with which the rows of a list fill the silence form, sorted.
fn proposals(view: &View, query: &str) -> Vec<String> {
    let page = render(view, "/", query);
    let boxes = page.split("type=\"checkbox\"").skip(1);
    let values = boxes.filter_map(|it| it.split_once("value=\"")?.1.split('"').next());
    let mut all: Vec<_> = values.map(|it| it.replace("&quot;", "").replace(", ", ",")).collect();
    all.sort();
    all
}

#[test]
fn the_silence_of_a_row_keeps_later_alerts_outside_the_search_unmuted() {
    let all = ["pg1", "pg2"].map(|host| [("alertname", "A"), ("host", host), ("team", "web")]);
    let view = view(&all.each_ref().map(|it| (&it[..], "full")), Vec::new());
    for (query, expected) in [
        ("", "{alertname=A}"),
        ("q=a", "{alertname=A}"),
        ("q=team!=db", "{alertname=A,team!=db}"),
        ("receiver=web", "{alertname=A,team=web}"),
        ("receiver=pager&rows=group", "{alertname=A,team=web}"),
        ("q=full", "{alertname=A,host=~pg1|pg2,team=web}"),
        ("q=@age>1s", "{alertname=A,host=~pg1|pg2,team=web}"),
        ("rows=labels&group=team,zone", "{team=web,zone=}"),
        ("rows=labels", "{alertname=A,host=~pg1|pg2,team=web}"),
    ] {
        assert_eq!(proposals(&view, query), [expected], "{query}");
    }
}

#[test]
fn the_silence_of_a_row_leaves_out_other_rows_and_tabs() {
    let hosts: Vec<String> = (0..500).map(|n| alloc::format!("h{n}")).collect();
    let all: Vec<_> = hosts.iter().map(|it| [("alertname", "A"), ("host", it)]).collect();
    let mut alerts: Vec<_> = all.iter().map(|it| (&it[..], "")).collect();
    alerts.push((&[("alertname", "A"), ("host", "h1"), ("service", "s")], ""));
    let view = view(&alerts, vec![silence("a", &[("host", Op::Equal, "h7")])]);
    assert_eq!(
        proposals(&view, ""),
        ["{alertname=A,service=,host!=h7}", "{alertname=A,service=s}"]
    );
    assert_eq!(proposals(&view, "state=silenced"), ["{alertname=A,host=h7}"]);
}

#[test]
fn the_form_for_an_alert_stays_within_its_route() {
    let all = ["web", "db"].map(|team| [("alertname", "A"), ("team", team)]);
    let view = view(&all.each_ref().map(|it| (&it[..], "")), Vec::new());
    let query = alloc::format!("alert={}", view.alerts.get(0).expect("there").fingerprint);
    assert!(render(&view, "/silences/new", &query).contains("Silences 1 alert now"));
}

#[test]
fn a_form_with_too_many_matchers_is_refused_instead_of_truncated() {
    let query = String::from("set=0") + &"&name=a&way=is&value=b".repeat(400);
    assert!(!render(&view(&[], Vec::new()), "/silences/preview", &query).contains("data-sets"));
}
