//! Sample renders: runs an integration with sample alerts to find broken templates at load time.

use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use core::{cell::RefCell, mem};

pub use crate::render::{Role, TemplateFailure};

use campana_base::time::{Stamp, Timestamp};
use campana_client::{files::Files, redactor::Redactor, secret_cache::SecretCache};
use campana_labels::{Labels, alert::Alert, nflog::Reason};
use campana_template::{ExecError, Set, Value};
use campana_yaml::Out;

use crate::{
    Integration, Job, News, NewsKind, Notification, NotificationAlert,
    data::Data,
    render::{
        Diagnostics, FailedTemplate, Render, RenderedTemplate, samples::Samples, template_data,
    },
    service::AttemptContext,
    twilio::LACKS_CODE,
};

/// The start time of the sample alerts: 2024-01-01 00:00:00 UTC.
const START: i64 = 1_704_067_200;

/// A template of an integration that fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TemplateDefect {
    /// The template as written; empty if it is one of several in a structure.
    pub template: String,
    /// The role of the field in the notification.
    pub role: Role,
    /// The field, if known, and the error.
    pub broken: TemplateFailure,
    /// Whether it fails in every notification that reaches the faulty action, or is only known to
    /// fail for the sample alerts.
    pub is_certain: bool,
}

/// Runs sample renders of integrations with one set of templates.
#[derive(Debug)]
pub struct SampleRenderer<'a> {
    templates: &'a Set,
    /// The static errors by template and whether it is HTML. Cached, since receivers share many
    /// templates.
    known: BTreeMap<(String, bool), Vec<ExecError>>,
    samples: Samples,
    /// The sample jobs by the states of their alerts, for reuse with the next receiver.
    jobs: BTreeMap<[bool; 2], Job>,
    /// Whether each template suits a summary.
    summaries: BTreeMap<String, bool>,
}

/// Builds an integration's first request for sample alerts, and returns the first template that
/// fails.
pub fn run(
    receiver: &Arc<str>,
    integration: &Arc<Integration>,
    templates: &Set,
) -> Option<TemplateFailure> {
    let defects = SampleRenderer::new(templates).flaws(receiver, integration);
    defects.into_iter().next().map(|defect| defect.broken)
}

impl<'a> SampleRenderer<'a> {
    /// Creates a checker with an empty cache.
    pub const fn new(templates: &'a Set) -> Self {
        Self {
            templates,
            known: BTreeMap::new(),
            samples: Samples::new(),
            jobs: BTreeMap::new(),
            summaries: BTreeMap::new(),
        }
    }

    /// Builds an integration's first request for sample alerts, first firing and then resolved.
    /// Returns the templates that fail for them, and those with static errors.
    pub fn flaws(
        &mut self,
        receiver: &Arc<str>,
        integration: &Arc<Integration>,
    ) -> Vec<TemplateDefect> {
        let mut defects: Vec<TemplateDefect> = Vec::new();
        for resolved in [[false, false], [true, true]] {
            let first = || job(receiver, integration, self.templates, resolved);
            let job = self.jobs.entry(resolved).or_insert_with(first);
            Arc::make_mut(&mut job.notification).receiver = receiver.clone();
            job.integration = integration.clone();
            if job.sent_alerts().next().is_none() {
                // Without `send_resolved`, resolved alerts alone cause no notification.
                continue;
            }
            let diagnostics = Diagnostics {
                rendered: Some(RefCell::default()),
                samples: Some(mem::take(&mut self.samples)),
                ..Diagnostics::default()
            };
            build_first_request(job, &News::default(), &diagnostics);
            self.samples = diagnostics.samples.unwrap_or_default();
            for rendered in diagnostics.rendered.into_iter().flat_map(RefCell::into_inner) {
                let RenderedTemplate { role, template, is_html } = rendered;
                let mut known =
                    defects.iter_mut().filter(|defect| defect.template == template).peekable();
                if known.peek().is_some() {
                    // If fields share a template, the most severe role applies.
                    known.filter(|_| role == Role::Needed).for_each(|defect| defect.role = role);
                    continue;
                }
                let errors = self.static_errors(receiver, integration, &template, is_html);
                defects.extend(errors.iter().map(|error| {
                    let broken = TemplateFailure { field: String::new(), error: error.to_string() };
                    TemplateDefect { template: template.clone(), role, broken, is_certain: true }
                }));
            }
            for FailedTemplate { role, template, broken } in diagnostics.failed.into_inner() {
                let is_known = defects.iter().any(|defect| {
                    defect.template == template || defect.broken.error == broken.error
                });
                if !is_known {
                    defects.push(TemplateDefect { template, role, broken, is_certain: false });
                }
            }
        }
        for defect in &mut defects {
            if let Some(field) = field_of(&integration.kind.print(), "", &defect.template) {
                defect.broken.field = field;
            }
        }
        defects
    }

    /// Returns a warning if an integration's replies need a code that its sample message lacks.
    pub fn missing_code(
        &self,
        receiver: &Arc<str>,
        integration: &Arc<Integration>,
    ) -> Option<String> {
        integration.kind.follower().filter(|it| it.abilities().inbox)?;
        let job = job(receiver, integration, self.templates, [false, false]);
        let news = News { reply_code: Some("4821".into()), ..News::default() };
        let diagnostics = Diagnostics::default();
        build_first_request(&job, &news, &diagnostics);
        diagnostics.warnings.into_inner().into_iter().find(|it| it == LACKS_CODE)
    }

    /// Returns whether an integration has templates for people, of which none names an alert of a
    /// summary or handles `.IsSummary`.
    pub fn has_blank_summary(
        &mut self,
        receiver: &Arc<str>,
        integration: &Arc<Integration>,
    ) -> bool {
        let mut job = job(receiver, integration, self.templates, [false, false]);
        let diagnostics = Diagnostics {
            rendered: Some(RefCell::default()),
            samples: Some(mem::take(&mut self.samples)),
            ..Diagnostics::default()
        };
        build_first_request(&job, &News::default(), &diagnostics);
        self.samples = diagnostics.samples.unwrap_or_default();
        let mut texts = diagnostics.rendered.unwrap_or_default().into_inner();
        // A chat does not show the first of these, and the second is only a link.
        let asides = [".default.fallback", ".default.pretext"];
        texts.retain(|it| {
            it.role == Role::Told && !asides.iter().any(|name| it.template.contains(name))
        });

        separate_groups(Arc::make_mut(&mut job.notification));
        let news = News { kind: NewsKind::StormSummary, ..News::default() };
        let now = job.notification.tick;
        let render = Render::new(Data::new(&job), self.templates, now).with_news(&news, now);
        !texts.is_empty()
            && !texts.into_iter().any(|it| {
                *self.summaries.entry(it.template).or_insert_with_key(|it| render.suits_summary(it))
            })
    }

    /// Returns whether a defect is a call of a template that is not defined.
    pub fn lacks_template(&self, defect: &TemplateDefect) -> bool {
        let errors = [false, true].map(|html| self.known.get(&(defect.template.clone(), html)));
        let mut errors = errors.into_iter().flatten().flatten();
        errors.any(|it| it.is_undefined_template() && it.to_string() == defect.broken.error)
    }

    fn static_errors(
        &mut self,
        receiver: &Arc<str>,
        integration: &Arc<Integration>,
        template: &str,
        is_html: bool,
    ) -> &[ExecError] {
        let templates = self.templates;
        self.known.entry((template.into(), is_html)).or_insert_with(|| {
            // One alert of each state, so that no list is empty.
            let job = job(receiver, integration, templates, [false, true]);
            let data = Value::Data(Arc::new(template_data(&Data::new(&job))));
            templates.static_errors(template, is_html, &data)
        })
    }
}

/// Returns the path of the setting whose value is `template`.
fn field_of(out: &Out, path: &str, template: &str) -> Option<String> {
    match out {
        Out::Text(text) => (text == template && !text.is_empty()).then(|| path.into()),
        Out::TextBeforeFlow(_) | Out::Bare(_) => None,
        Out::List(items) | Out::Flow(items) => items
            .iter()
            .enumerate()
            .find_map(|(i, item)| field_of(item, &format!("{path}[{i}]"), template)),
        Out::Map(entries) => entries.iter().find_map(|(key, value)| match path {
            "" => field_of(value, key.as_str(), template),
            path => field_of(value, &format!("{path}.{}", key.as_str()), template),
        }),
    }
}

/// Builds the first request only to collect its templates in `diagnostics`, and discards it.
fn build_first_request(job: &Job, news: &News, diagnostics: &Diagnostics) {
    let integration = &job.integration;
    let context = AttemptContext {
        news,
        job,
        now: Timestamp::from_parts(START + 120, 0),
        nonce: 0,
        answers: &[],
        token: None,
        memory: &SecretCache::default(),
        files: &Files::made_up(integration.kind.files(), &integration.http),
        redactor: &Redactor::default(),
        diagnostics,
    };
    drop(integration.kind.turn(&context));
}

/// Makes the sample alerts those of two groups that share nothing. The second is more severe, and
/// each field that can identify an alert has its name.
fn separate_groups(notification: &mut Notification) {
    let mut alerts = notification.alerts.to_vec();
    for (it, (name, severity)) in
        alerts.iter_mut().zip([("TrialA", "info"), ("TrialB", "critical")])
    {
        it.alert.labels =
            Labels::from_pairs([("alertname", name), ("instance", name), ("severity", severity)]);
        it.alert.annotations =
            Labels::from_pairs(["description", "message", "summary"].map(|key| (key, name)));
    }
    (notification.alerts, notification.group_labels) = (alerts.into(), Labels::empty());
}

pub(crate) fn job(
    receiver: &Arc<str>,
    integration: &Arc<Integration>,
    templates: &Set,
    resolved: [bool; 2],
) -> Job {
    let group_labels = Labels::from_pairs([("alertname", "Trial")]);
    let entries = [("a", resolved[0]), ("b", resolved[1])].map(|(instance, resolved)| {
        let labels = Labels::from_pairs([
            ("alertname", "Trial"),
            ("instance", instance),
            ("job", "trial"),
            ("severity", "info"),
        ]);
        let stamp = |secs| Stamp::utc(Timestamp::from_parts(START + secs, 0));
        NotificationAlert {
            fingerprint: labels.fingerprint(),
            hash: labels.nflog_hash(),
            resolved,
            alert: Alert {
                labels,
                annotations: Labels::from_pairs([
                    ("description", "A trial."),
                    ("summary", "A trial."),
                ]),
                generator_url: "http://localhost:9090/graph".into(),
                starts_at: stamp(0),
                ends_at: if resolved { stamp(60) } else { Stamp::ZERO },
                updated_at: stamp(0).at,
                timeout: false,
            },
        }
    });
    Job {
        notification: Arc::new(Notification {
            receiver: receiver.clone(),
            group_key: "{}:{alertname=\"Trial\"}".into(),
            aggregation: Some(1),
            group_labels,
            route_labels: Labels::empty(),
            alerts: Vec::from(entries).into(),
            external_url: "http://localhost:9093".into(),
            tick: Timestamp::from_parts(START + 120, 0),
            flush: 1,
        }),
        integration: integration.clone(),
        reason: match resolved {
            [true, true] => Reason::AllAlertsResolved,
            _ => Reason::FirstNotification,
        },
        user_agent: "Alertmanager/trial".into(),
        environment: Arc::default(),
        hostname: "localhost".into(),
        templates: templates.clone(),
        stored: BTreeMap::new(),
    }
}

#[cfg(test)]
mod tests {
    use campana_client::HttpConfig;

    use super::*;
    use crate::{Kind, discord::DiscordConfig};

    fn first_failure(config: DiscordConfig) -> Option<TemplateFailure> {
        let send_resolved = config.send_resolved;
        let kind = Kind::Discord(config.into());
        let http = Arc::new(HttpConfig::default());
        let integration = Integration {
            name: kind.name(),
            kind,
            index: 0,
            send_resolved,
            http,
            destination: Default::default(),
        };
        run(&"x".into(), &Arc::new(integration), &Set::with_defaults())
    }

    #[test]
    fn the_field_of_a_broken_template_is_named() {
        assert_eq!(first_failure(DiscordConfig::default()), None);
        let title = "{{ (index .Alerts 0).Labels.alertname }}".into();
        assert_eq!(
            first_failure(DiscordConfig { title, send_resolved: false, ..Default::default() }),
            None
        );
        let message = "{{ if eq .Status \"resolved\" }}{{ .Nope }}{{ end }}".into();
        let broken =
            first_failure(DiscordConfig { message, ..DiscordConfig::default() }).expect("broken");
        assert_eq!(broken.field, "message");
        assert!(broken.error.contains("can't evaluate field Nope"), "{}", broken.error);
    }

    #[test]
    fn each_receiver_gets_the_failures_of_a_shared_template() {
        let title = "{{ index .Alerts 5 }}".into();
        let config = DiscordConfig {
            title,
            message: "{{ slice .Receiver 5 }}".into(),
            ..Default::default()
        };
        let (kind, http) = (Kind::Discord(config.into()), Arc::default());
        let integration = Integration { send_resolved: true, http, ..Integration::new(kind, 0) };
        let (set, integration) = (Set::with_defaults(), Arc::new(integration));
        let mut renderer = SampleRenderer::new(&set);
        for (receiver, fields) in
            [("database", "title"), ("db", "title message"), ("network", "title")]
        {
            let defects = renderer.flaws(&receiver.into(), &integration);
            assert_eq!(
                Vec::from_iter(defects.iter().map(|it| &*it.broken.field)).join(" "),
                fields
            );
        }
    }

    #[test]
    fn static_errors_are_distinguished_from_sample_render_errors() {
        let config = DiscordConfig {
            title: "{{ if .CommonLabels.x }}{{ template \"nowhere\" . }}{{ end }}".into(),
            message: "{{ slice .Receiver 5 9 }}".into(),
            // This field is sent literally; it is not a template.
            username: "{{ .Nope }}".into(),
            ..DiscordConfig::default()
        };
        let kind = Kind::Discord(config.into());
        let http = Arc::new(HttpConfig::default());
        let integration = Integration { send_resolved: true, http, ..Integration::new(kind, 0) };
        let set = Set::with_defaults();
        let defects = SampleRenderer::new(&set).flaws(&"x".into(), &Arc::new(integration));
        let found = defects.iter().map(|defect| (&*defect.broken.field, defect.is_certain));
        assert_eq!(found.collect::<Vec<_>>(), [("title", true), ("message", false)]);
        assert!(defects.iter().all(|defect| defect.role == Role::Told));
    }
}
