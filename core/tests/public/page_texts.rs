//! The default texts of every kind of integration for a page by hand.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use campana_client::{HttpResponse, SessionInput};
use campana_core::label::Labels;
use campana_integrations::{Attempt, Job, News, NewsKind, NotificationAlert, Step};
use campana_model::{on_call::hand_page::PAGE_TEXT_CHARS_MAX, page_label::PAGE_LABEL};
use campana_template::PageRequest;

use crate::every_kind::{KINDS, config, job, read};

const ID: &str = "0123456789abcdef-fedcba9876543210";
const CALL: &str = "account_sid: AC1, auth_token: t, from: f, to: ['+10'], mode: call";

/// Returns in how many fields of a request the text is. A second one is shown in another place: a
/// list of incidents or emails, a push notification, or a client without HTML.
fn fields_with_text(kind: &str) -> usize {
    match kind {
        "email" | "incidentio" | "jira" | "matrix" | "mattermost" | "msteams" | "opsgenie"
        | "pagerduty" | "slack" | "sns" | "victorops" | "webhook" => 2,
        _ => 1,
    }
}

/// Returns the name of each kind and of calls, with a job for one ordinary alert.
fn jobs() -> impl Iterator<Item = (&'static str, Job)> {
    let kinds = KINDS.iter().map(|&(list, settings, _)| (list, settings));
    kinds.chain([("twilio_configs", CALL)]).map(|(list, settings)| {
        let config = read(&config(list, settings));
        (list.trim_end_matches("_configs"), job(&config, &config.receivers[0].integrations[0]))
    })
}

/// Adds the alert of a page to a job and its news.
fn add_page(job: &mut Job, news: &mut News, id: &str, page: PageRequest) {
    let (name, annotation) =
        if page.has_copies { ("Down", "comment") } else { ("Page", "summary") };
    let notification = Arc::make_mut(&mut job.notification);
    let mut alert = notification.alerts[0].alert.clone();
    let group_labels = [("alertname", name), (PAGE_LABEL, id)];
    alert.labels = Labels::from_pairs(group_labels.into_iter().chain([("severity", "critical")]));
    alert.annotations = Labels::from_pairs([(annotation, &*page.text)]);
    let (fingerprint, hash) = (alert.labels.fingerprint(), alert.labels.nflog_hash());
    let added = NotificationAlert { alert, fingerprint, hash, resolved: false };
    notification.alerts = notification.alerts.iter().cloned().chain([added]).collect();
    news.request = Some((notification.tick, page.author.clone(), page.text.clone()));
    news.pages.push((hash, page));
    news.pages.sort();
}

/// Replaces the alert of a job with that of a page by `annika`.
fn only_page(job: &mut Job, text: &str, has_copies: bool) -> News {
    let mut news = News::default();
    let page = PageRequest { author: "annika".into(), text: text.into(), has_copies };
    add_page(job, &mut news, ID, page);
    let notification = Arc::make_mut(&mut job.notification);
    notification.alerts = notification.alerts[1..].into();
    notification.group_labels =
        notification.alerts[0].alert.labels.filter(|name| name != "severity");
    news
}

/// Returns everything that an attempt sends, without the encodings of spaces and long lines.
fn sent(job: &Job, news: News) -> String {
    let mut attempt = Attempt::new(job.notification.tick, 7, Arc::default());
    attempt.set_news(news);
    let (mut sent, mut input) = (String::new(), SessionInput::Start);
    // Jira and WeChat send the text in their second request.
    for _ in 0..2 {
        match attempt.step(job, input) {
            Step::Send(exchange) => {
                sent += exchange.url.expose();
                sent += &String::from_utf8_lossy(&exchange.body);
            }
            Step::Mail(session) => {
                sent += &String::from_utf8_lossy(&session.mail().content);
                break;
            }
            Step::Print(event) => return format!("{event:?}"),
            Step::Read(_) | Step::Done(_) => break,
        }
        let body = br#"{"access_token":"t","issues":[]}"#.into();
        input = SessionInput::Sent(Ok(HttpResponse { status: 200, headers: Vec::new(), body }));
    }
    assert_eq!(attempt.take_replaced().map(|replaced| replaced.texts.len()), None, "{sent}");
    sent.replace("=\r\n", "").replace("\r\n ", " ").replace("%20", " ").replace('+', " ")
}

/// Returns how a kind names the author of a page.
fn attribution(kind: &str, verb: &str, author: &str) -> String {
    match kind {
        "incidentio" | "webhook" => format!(r#""paged_by":"{author}""#),
        _ => format!("{verb} by {author}"),
    }
}

#[test]
fn every_default_text_has_the_author_and_the_text_once() {
    for (has_copies, verb, other) in [(false, "Paged", "Escalated"), (true, "Escalated", "Paged")] {
        for step in [0, 2] {
            for (kind, mut job) in jobs() {
                let mut news = only_page(&mut job, "Checkout fails", has_copies);
                news.step = step;
                let sent = sent(&job, news);
                assert!(sent.contains(&attribution(kind, verb, "annika")), "{kind}: {sent}");
                assert!(!sent.contains(&format!("{other} by")), "{kind}: {sent}");
                let count = sent.matches("Checkout fails").count();
                assert_eq!(count, fields_with_text(kind), "{kind}: {sent}");
                // A title would have the ID after the name.
                let has_id =
                    ["Page", "Down"].iter().any(|name| sent.contains(&format!("{name} {ID}")));
                assert!(!has_id && (kind != "twilio" || !sent.contains(ID)), "{kind}: {sent}");
            }
        }
    }
}

#[test]
fn the_longest_summary_is_cut_only_by_the_limit_of_the_service() {
    let summary = "word ".repeat(198) + "the ending";
    assert_eq!(summary.len(), PAGE_TEXT_CHARS_MAX);
    for (kind, mut job) in jobs() {
        let news = only_page(&mut job, &summary, false);
        let sent = sent(&job, news);
        // Pushover's 1,024 characters also have the author and the acknowledge link.
        let kept = if kind == "pushover" { &summary[..900] } else { &summary };
        assert!(sent.contains(kept), "{kind}: {sent}");
        assert!(kind != "pushover" || sent.contains("%2Fa%2F"), "{sent}");
    }
}

#[test]
fn a_digest_and_a_summary_have_each_page() {
    for news_kind in [NewsKind::Ordinary, NewsKind::StormSummary] {
        for (kind, mut job) in jobs() {
            let mut news = News::default();
            news.kind = news_kind;
            let pages = [("annika", "Checkout fails"), ("boris", "Login hangs")];
            for (author, text) in pages {
                let page =
                    PageRequest { author: author.into(), text: text.into(), has_copies: false };
                add_page(&mut job, &mut news, author, page);
            }
            let sent = sent(&job, news);
            for (author, text) in pages {
                let has_author = sent.contains(&attribution(kind, "Paged", author));
                assert!(has_author && sent.contains(text), "{kind}: {sent}");
            }
        }
    }
}

#[test]
fn a_page_that_is_escalated_by_hand_names_both_people() {
    for (kind, mut job) in jobs().filter(|(kind, _)| ["slack", "twilio", "ntfy"].contains(kind)) {
        let mut news = only_page(&mut job, "Checkout fails", false);
        news.step = 1;
        news.request = Some((job.notification.tick, "boris".into(), "I am driving".into()));
        let sent = sent(&job, news).replace("%3A", ":");
        let both = "Paged by annika: Checkout fails. Escalated by boris: I am driving.";
        assert!(sent.contains(both), "{kind}: {sent}");
    }
}

#[test]
fn the_resolution_of_a_page_has_its_text_and_no_link() {
    // The others close an incident, and send no text.
    let closes = ["jira", "opsgenie"];
    for (kind, mut job) in jobs().filter(|(kind, _)| !closes.contains(kind)) {
        let mut news = only_page(&mut job, "Checkout fails", false);
        news.request = None;
        Arc::make_mut(&mut job.integration).send_resolved = true;
        Arc::make_mut(&mut Arc::make_mut(&mut job.notification).alerts)[0].resolved = true;
        let sent = sent(&job, news);
        let has_author = sent.contains(&attribution(kind, "Paged", "annika"));
        assert!(has_author && sent.contains("Checkout fails"), "{kind}: {sent}");
        assert!(!sent.contains("Acknowledge"), "{kind}: {sent}");
    }
}
