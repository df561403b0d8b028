//! A message that is too large keeps its reply code and its acknowledge link.

use alloc::{format, string::String, vec::Vec};

use campana_client::{HttpConfig, Secret, SessionInput, schema::Url};
use campana_labels::Labels;

use super::*;
use crate::{
    Kind, Step,
    fixture::{attempt, job, make_alert, webhook},
    incidentio::IncidentioConfig,
    opsgenie::OpsgenieConfig,
    pagerduty::PagerdutyConfig,
};

const CHARS_MAX: usize = 300;
const LINK: &str = "http://am.example:9093/a/";

/// Renders a template for `count` alerts with a long label and a long annotation.
fn shortened(template: &str, markup: Markup, count: usize) -> String {
    let alerts = (0..count).map(|number| {
        let labels = [("alertname", format!("Down{number}")), ("query", "sum ".repeat(200))];
        let annotations = Labels::from_pairs([("trace", "at Größe.run()\n".repeat(200))]);
        make_alert(Labels::from_pairs(labels), annotations, "2024-01-01", "", "")
    });
    let job = job(Vec::from_iter(alerts), Kind::Webhook(webhook().into()), HttpConfig::default());
    let news = News { reply_code: Some("4821".into()), ..News::default() };
    let mut render = Render::new(Data::new(&job), &job.templates, Timestamp::EPOCH)
        .with_news(&news, job.notification.tick)
        .constrained(&[("message", &[Constraint::Chars(CHARS_MAX)])]);
    let text = render.message("message", template, &FieldFormat::lines(markup, CHARS_MAX));
    assert!((CHARS_MAX - 10..=CHARS_MAX).contains(&text.chars().count()), "{text}");
    text
}

#[test]
fn annotations_are_shortened_inside_the_markup() {
    for body in
        ["{{ range .Alerts }}{{ .Annotations.trace }}{{ end }}", "{{ .CommonAnnotations.trace }}"]
    {
        for count in [1, 6] {
            let template =
                format!("```{body}``` Code {{{{ .ReplyCode }}}} [Go]({{{{ .AcknowledgeURL }}}})");
            let text = shortened(&template, Markup::Markdown, count);
            assert!(text.contains(&format!("…``` Code 4821 [Go]({LINK}")), "{text}");
            assert_eq!(text.ends_with("and 5 more"), count > 1 && body.contains("range"), "{text}");
        }
    }
}

#[test]
fn the_answers_follow_a_text_that_has_to_be_cut() {
    let template = r#"<b>{{ range .Alerts }}{{ .Labels.query }}{{ end }}</b> {{ .ReplyCode }}
        <a href="{{ .AcknowledgeURL }}">Go</a>"#;
    for (markup, start) in [(Markup::Plain, "<b>sum"), (Markup::Html, "sum")] {
        for count in [1, 6] {
            let text = shortened(template, markup, count);
            let last = text.lines().last().expect("a line");
            assert!(text.starts_with(start), "{text}");
            assert!(last.starts_with(&format!("Reply 4821 or {LINK}")) && last.contains("?t="));
        }
    }
}

#[test]
fn a_text_without_answers_is_cut_at_its_end() {
    let text = shortened("{{ .CommonAnnotations.trace }} End", Markup::Plain, 1);
    assert!(text.ends_with('…'), "{text}");
}

#[test]
fn a_number_that_equals_the_code_does_not_replace_it() {
    let template = "Port 4821 {{ .CommonLabels.query }} Code {{ .ReplyCode }}";
    let text = shortened(template, Markup::Plain, 1);
    assert!(text.ends_with("\nReply 4821"), "{text}");
}

#[test]
fn details_that_exceed_a_total_limit_keep_the_link() {
    const TEMPLATE: &str = "{{ .CommonAnnotations.trace }} {{ .AcknowledgeURL }}";
    let (url, key) = (Url::new("http://service/"), Secret::new("key"));
    let opsgenie = OpsgenieConfig {
        api_url: url.clone(),
        api_key: key.clone(),
        details: [("trace".into(), TEMPLATE.into())].into(),
        ..Default::default()
    };
    let pagerduty = PagerdutyConfig {
        url: url.clone(),
        routing_key: key,
        details: [("trace".into(), Any::Text(TEMPLATE.into()))].into(),
        ..Default::default()
    };
    let incidentio = IncidentioConfig {
        url: Some(url),
        metadata: [("trace".into(), TEMPLATE.into())].into(),
        ..Default::default()
    };
    let kinds = [
        (Kind::Opsgenie(opsgenie.into()), "/details/trace", 8000),
        (Kind::Pagerduty(pagerduty.into()), "/payload/custom_details/acknowledge", 100),
        (Kind::Incidentio(incidentio.into()), "/metadata/trace", 4096),
    ];
    let lacking = kinds.into_iter().filter_map(|(kind, field, chars_max)| {
        let annotations = Labels::from_pairs([("trace", "x".repeat(600_000))]);
        let labels = Labels::from_pairs([("alertname", "Down")]);
        let alert = make_alert(labels, annotations, "2024-01-01", "", "");
        let job = job([alert].into(), kind, HttpConfig::default());
        let Step::Send(exchange) = attempt().step(&job, SessionInput::Start) else {
            panic!("the request with {field} is sent")
        };
        let body: Json = serde_json::from_slice(&exchange.body).expect("JSON");
        let text = body.pointer(field).and_then(Json::as_str).unwrap_or_default();
        assert!(text.chars().count() <= chars_max, "{field}");
        (!text.contains(LINK)).then_some(field)
    });
    assert_eq!(Vec::from_iter(lacking), [""; 0]);
}
