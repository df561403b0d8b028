//! Scopes and the audit trail, from the HTTP layer to the node.

use alloc::{borrow::ToOwned as _, string::ToString as _};
use core::assert_matches;

use campana_config::{
    access::{Peer, Rules},
    join_extensions,
    settings::ExternalUrl,
};
use campana_model::on_call::{AcknowledgementDraft, EscalationDraft};
use campana_snapshot::metrics::{Process, Traffic};
use campana_storage::history::audit::{AuditRecord, Facts, Outcome};
use campana_web::api::{Head, Next, QueryContext, Site};
use proptest::{collection::vec as list_of, prelude::*, sample::select};
use serde_json::{Value, json};

use super::*;
use crate::simulation::forecast::make_forecast;

const RULES: &str = "
access:
  grants:
    - {users: [ann], may: [silence, acknowledge], scope: {team: [db, storage], env: [prod]}}
    - {users: [ann], may: [silence, acknowledge], scope: {team: [ops]}}
    - {users: [ann, eve], may: [read]}
    - {users: [bob], may: [silence]}
    - {users: [bob], may: [acknowledge], scope: {team: [web]}}
    - {users: [sam], may: [admin]}
";

const TEAMS: [&str; 5] = ["db", "storage", "ops", "web", ""];
const ENVIRONMENTS: [&str; 3] = ["prod", "test", ""];

fn config() -> String {
    String::from_utf8(join_extensions(CONFIG.as_bytes(), "x.yml", RULES.as_bytes())).expect("text")
}

fn site() -> Site {
    let external = ExternalUrl { text: "http://am".into(), route_prefix: "/".into() };
    Site::with_settings(&Settings::default(), &external, 1)
}

fn set(matchers: &[(&str, Op, &str)]) -> Matchers {
    let matcher = |(name, op, value): &(&str, Op, &str)| Matcher::new(name, *op, value);
    Matchers::new(matchers.iter().map(|it| matcher(it).expect("valid")).collect())
}

fn draft(id: Option<Arc<str>>, matcher_sets: Vec<Matchers>) -> Draft {
    Draft {
        id,
        matcher_sets,
        starts_at: at(0).wall,
        ends_at: at(3_600_000).wall,
        created_by: "forged".into(),
        comment: "c".into(),
        annotations: Default::default(),
    }
}

fn acknowledge(sets: Vec<Matchers>) -> Request {
    let draft = AcknowledgementDraft::new(sets, "forged".into(), "".into(), None);
    Request::Acknowledge(Box::new(draft))
}

impl Rig {
    fn rules(&self) -> &Rules {
        self.engine.access_rules().expect("the configuration has rules")
    }

    fn call_as(&mut self, user: &str, call: Request) -> RequestResult {
        let actor = Arc::new(self.rules().identify(&Peer::default(), Some(user)));
        self.input(Input::Request(CallId(1), Some(actor), call));
        self.until(self.now_ms() + 10);
        self.world.replies.pop().expect("a reply")
    }

    /// Posts a silence through the HTTP layer.
    fn post_silence_as(&mut self, user: &str, body: &Value) -> campana_web::api::Response {
        let actor = Arc::new(self.rules().identify(&Peer::default(), Some(user)));
        let headers = [("Content-Type", "application/json")];
        let head = Head { method: "POST", target: "/api/v2/silences", headers: &headers };
        let handled = site().route(&head, body.to_string().as_bytes(), Some(&actor));
        let Next::Request(actor, call) = handled.action else { panic!("{handled:?}") };
        self.input(Input::Request(CallId(1), actor, call));
        self.until(self.now_ms() + 10);
        site().respond(&head, self.world.replies.pop().expect("a reply"))
    }

    fn respond(&mut self, action: Next) -> campana_web::api::Response {
        let Next::Query(query) = action else { panic!("{action:?} is not a query") };
        let context = QueryContext {
            traffic: &Traffic::new(1),
            process: Process::default(),
            packets_dropped: 0,
            give_way: || (),
            foresee: make_forecast,
        };
        query.response(&site(), &self.engine.view(), self.now.wall, &context)
    }

    /// Describes the silences and acknowledgements that cover an alert, with all their fields.
    fn covering(&self, labels: &Labels) -> Vec<String> {
        let silences = self.engine.state.silences().table();
        let silences = silences.iter().filter(|it| it.matches(labels)).map(|it| format!("{it:?}"));
        let all = self.engine.records.acknowledgements().iter();
        let covering = all.filter(|it| it.alerts.contains(&labels.nflog_hash()));
        let mut all: Vec<String> = silences.chain(covering.map(|it| format!("{it:?}"))).collect();
        all.sort();
        all
    }

    fn audited(&self) -> Vec<String> {
        let lines = self.world.events.iter().filter_map(|event| match event {
            Event::UserActionSucceeded { user, action, .. } => Some(format!("{user} {action}")),
            Event::AccessDenied { user, action, .. } => Some(format!("{user} {action} refused")),
            _ => None,
        });
        lines.collect()
    }
}

fn matcher_sets() -> impl Strategy<Value = Vec<Matchers>> {
    let op = || select(&[Op::Equal, Op::Equal, Op::Equal, Op::NotEqual, Op::Regex, Op::NotRegex]);
    let team = (Just("team"), op(), select(&["db", "ops", "ops", "web", "", "db|web", ".+"]));
    let environment = (Just("env"), op(), select(&["prod", "prod", "test", "ops", ".*"]));
    let matchers = list_of(prop_oneof![team, environment], 0..4).prop_map(|it| set(&it));
    prop_oneof![3 => list_of(matchers.clone(), 1), 1 => list_of(matchers, 0..4)]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn no_request_affects_an_alert_outside_the_scope(
        steps in list_of((any::<bool>(), 0..7, any::<usize>(), matcher_sets()), 40),
    ) {
        let mut rig = Rig::new(&config());
        let mut outside = Vec::new();
        for (team, env) in TEAMS.into_iter().flat_map(|team| ENVIRONMENTS.map(|env| (team, env))) {
            let mut pairs = vec![("alertname", "A"), ("team", team), ("env", env)];
            pairs.retain(|(_, value)| !value.is_empty());
            rig.post(&pairs, None);
            if !matches!((team, env), ("ops", _) | ("db" | "storage", "prod")) {
                outside.push(Labels::from_pairs(pairs));
            }
        }
        let covering = |rig: &Rig| outside.iter().map(|it| rig.covering(it)).collect::<Vec<_>>();
        for (is_admin, kind, choice, sets) in steps {
            let pick = |ids: Vec<Arc<str>>| ids.get(choice % ids.len().max(1)).cloned();
            let table = rig.engine.state.silences().table();
            let silence = pick(table.iter().map(|it| it.id.0.clone()).collect());
            let all = rig.engine.records.acknowledgements().iter();
            let acknowledgement = pick(all.map(|it| it.id.clone()).collect());
            let call = match kind {
                0 | 1 => Request::PutSilence(Box::new(draft(None, sets))),
                2 => Request::PutSilence(Box::new(draft(silence, sets))),
                3 => Request::PutSilences(
                    [None, silence].map(|id| Ok(draft(id, sets.clone()))).into(),
                ),
                4 => {
                    Request::ExpireSilence(campana_model::silence::Id(silence.unwrap_or_default()))
                }
                5 => acknowledge(sets),
                _ => Request::ExpireAcknowledgement(acknowledgement.unwrap_or_default()),
            };
            if is_admin {
                _ = rig.call_as("sam", call);
            } else {
                let before = covering(&rig);
                _ = rig.call_as("ann", call);
                prop_assert_eq!(before, covering(&rig));
            }
        }
    }
}

#[test]
fn a_user_acts_within_the_scope_under_the_own_name() {
    let mut rig = Rig::new(&config());
    rig.post(&[("alertname", "A"), ("team", "ops")], None);
    let ops = || set(&[("team", Op::Equal, "ops")]);
    let db = set(&[("env", Op::Equal, "prod"), ("team", Op::Equal, "db")]);
    let put = |id, sets| Request::PutSilence(Box::new(draft(id, sets)));
    let Ok(Response::SilenceStored(id)) = rig.call_as("ann", put(None, vec![ops(), db.clone()]))
    else {
        panic!("each set is within a scope")
    };
    _ = rig.call_as("ann", put(Some(id.0.clone()), vec![ops(), db]));
    _ = rig.call_as("ann", Request::ExpireSilence(id));
    _ = rig.call_as("bob", Request::PutSilences(vec![Ok(draft(None, vec![ops()]))]));
    _ = rig.call_as("sam", Request::PutSilences(vec![Ok(draft(None, vec![ops()]))]));
    let silences = rig.engine.state.silences().table();
    let mut authors: Vec<&str> = silences.iter().map(|it| &*it.created_by).collect();
    authors.sort_unstable();
    assert_eq!(authors, ["ann", "bob", "forged"]);

    // Bob's silences have no scope, but his acknowledgements do.
    assert!(matches!(
        rig.call_as("bob", acknowledge(vec![ops()])),
        Err(RequestError::Forbidden(_))
    ));
    let Ok(Response::Acknowledged(id)) = rig.call_as("ann", acknowledge(vec![ops()])) else {
        panic!("it is within a scope")
    };
    assert_eq!(&*rig.engine.records.acknowledgements().get(&id).expect("stored").created_by, "ann");
    for user in ["bob", "ann", "ann"] {
        _ = rig.call_as(user, Request::ExpireAcknowledgement(id.clone()));
    }
    let expected = [
        "ann silence.create",
        "ann silence.update",
        "ann silence.expire",
        "bob silence.create",
        "sam silence.create",
        "bob acknowledgement.create refused",
        "ann acknowledgement.create",
        "bob acknowledgement.expire refused",
        "ann acknowledgement.expire",
    ];
    assert_eq!(rig.audited(), expected);
}

#[test]
fn a_team_escalates_only_its_own_alerts_in_its_own_name() {
    let name = Rig::new(&config()).engine.state.config().tree.root().receiver.clone();
    let steps = format!("escalations: [{{receiver: {name}, repeat: 1h}}]\n");
    let mut rig = Rig::new(&(config() + &steps));
    let alerts = ["ops", "web"].map(|team| [("alertname", "A"), ("team", team)]);
    alerts.iter().for_each(|it| rig.post(it, None));
    let all = || vec![set(&[("alertname", Op::Equal, "A")])];
    rig.call_as("sam", acknowledge(all())).expect("an admin may");
    let escalate = |sets| {
        let selection = AcknowledgementDraft::new(sets, "forged".into(), "".into(), None);
        Request::Escalate(EscalationDraft { selection, receiver: None }.into())
    };
    assert!(matches!(rig.call_as("ann", escalate(all())), Err(RequestError::Forbidden(_))));
    rig.call_as("ann", escalate(vec![set(&[("team", Op::Equal, "ops")])])).expect("it is hers");
    let [ops, web] = alerts.map(|it| Labels::from_pairs(it).nflog_hash());
    let records = &rig.engine.records;
    assert_eq!(
        [ops, web].map(|it| records.acknowledgements().covers(it, rig.now.wall)),
        [false, true]
    );
    let authors = |it| {
        Vec::from_iter(
            records.manual_escalations().since(it, at(0).wall).map(|it| &*it.1.created_by),
        )
    };
    assert_eq!([ops, web].map(authors), [vec!["ann"], vec![]]);
    let expected = [
        "sam acknowledgement.create",
        "ann escalation.create refused",
        "ann escalation.create",
        "ann acknowledgement.expire",
    ];
    assert_eq!(rig.audited(), expected);
}

#[test]
fn a_team_ends_a_wider_acknowledgement_only_for_its_own_alerts() {
    let mut rig = Rig::new(&config());
    let alerts = ["ops", "web"].map(|team| [("alertname", "A"), ("team", team)]);
    alerts.iter().for_each(|it| rig.post(it, None));
    let covered = |rig: &Rig| {
        let hashes = alerts.map(|it| Labels::from_pairs(it).nflog_hash());
        hashes.map(|it| rig.engine.records.acknowledgements().covers(it, rig.now.wall))
    };
    let all = acknowledge(vec![set(&[("alertname", Op::Equal, "A")])]);
    let Ok(Response::Acknowledged(id)) = rig.call_as("sam", all) else { panic!("it is refused") };
    assert!(rig.call_as("eve", Request::ExpireAcknowledgement(id.clone())).is_err());
    for (user, expected) in [("ann", [false, true]), ("ann", [false, true]), ("bob", [false; 2])] {
        assert!(rig.call_as(user, Request::ExpireAcknowledgement(id.clone())).is_ok());
        // A renewal does not bring it back.
        alerts.iter().for_each(|it| rig.post(it, None));
        assert_eq!(covered(&rig), expected, "{user}");
    }
}

fn body(team: &str) -> Value {
    json!({
        "matchers": [{"name": "team", "value": team, "isRegex": false}],
        "startsAt": "2000-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z",
        "createdBy": "forged", "comment": "c",
    })
}

#[test]
fn a_refusal_names_the_missing_matchers_and_is_rate_limited() {
    let mut rig = Rig::new(&config());
    let response = rig.post_silence_as("ann", &body("db"));
    let text: String = serde_json::from_slice(&response.body).expect("a string");
    let expected = "the silence is outside the scope of user \"ann\": it needs the matcher \
                    env=\"prod\", or team=\"ops\"";
    assert_eq!((response.status, &*text), (403, expected));
    for _ in 0..30 {
        assert_eq!(rig.post_silence_as("ann", &body("web")).status, 403);
    }
    assert_eq!(
        rig.audited().len(),
        campana_config::access::refusal_limit::AUDIT_REFUSALS_PER_USER_MAX
    );
}

#[test]
fn only_an_admin_sets_the_raw_fields_that_peers_decode() {
    let mut rig = Rig::new(&config());
    let mut body = body("ops");
    body["annotations"] = json!({campana_model::silence::wire::OTHERS: "62020a00"});
    assert_eq!(rig.post_silence_as("ann", &body).status, 403);
    assert_eq!(rig.post_silence_as("sam", &body).status, 200);
}

#[test]
fn the_acknowledge_form_offers_only_the_alerts_within_a_scope() {
    let mut rig = Rig::new(&config());
    for (team, env) in [("db", "prod"), ("db", "test"), ("ops", ""), ("web", "prod")] {
        rig.post(&[("alertname", "A"), ("team", team), ("env", env)], None);
    }
    let page = |rig: &mut Rig, user, target| {
        let actor = Arc::new(rig.rules().identify(&Peer::default(), Some(user)));
        let head = Head { method: "GET", target, headers: &[] };
        let response = rig.respond(site().route(&head, b"", Some(&actor)).action);
        String::from_utf8(response.body).expect("text")
    };
    let foreign = page(&mut rig, "ann", "/acknowledge?filter=team%3Dweb");
    let mixed = page(&mut rig, "ann", "/acknowledge");
    assert!(!foreign.contains("name=\"author\""), "{foreign}");
    assert!(foreign.contains("1 alert is outside your scope"), "{foreign}");
    assert!(mixed.contains("Acknowledge 2 alerts"), "{mixed}");
    assert!(mixed.contains("2 alerts are outside your scope"), "{mixed}");
    let texts: Vec<String> = (mixed.split("name=\"matchers\" value=\"").skip(1))
        .map(|it| it.split('"').next().expect("a value").replace("&quot;", "\""))
        .collect();
    let sets = campana_web::ui::parse_matcher_sets(
        campana_labels::Mode::Utf8,
        texts.iter().map(|it| &**it),
    );
    let reply = rig.call_as("ann", acknowledge(sets.expect("valid")));
    assert_matches!(reply, Ok(Response::Acknowledged(_)));
    assert!(rig.engine.records.acknowledgements().iter().map(|it| it.alerts.len()).eq([2]));
    for (user, expected) in [("ann", [false, true]), ("sam", [true, true]), ("eve", [false, false])]
    {
        let page = page(&mut rig, user, "/acknowledge");
        let has = ["author", "expire"].map(|name| page.contains(&format!("name=\"{name}\"")));
        assert!(has == expected && page.contains("4 firing alerts"), "{user}: {page}");
    }
}

#[test]
fn a_runtime_that_does_not_apply_the_rules_fails_closed() {
    let mut rig = Rig::new(&config());
    // As it is after `Engine::new`.
    rig.engine.auditor = Default::default();
    rig.post(&[("alertname", "A")], None);
    rig.input(Input::request(CallId(2), Request::PutSilence(Box::new(draft(None, Vec::new())))));
    assert!(matches!(
        rig.world.replies[..],
        [Err(RequestError::Unchecked), Err(RequestError::Unchecked)]
    ));
    assert_eq!(rig.engine.state.alerts().iter().count(), 0);
    let head = Head { method: "GET", target: "/api/v2/silences", headers: &[] };
    assert_eq!(rig.respond(site().route(&head, b"", None).action).status, 503);
}

#[test]
fn the_audit_trail_has_pages_and_alone_names_who_resolved_one() {
    let mut rig = Rig::with(&config(), Saved { history: Some(Vec::new()), ..Saved::default() }, 0);
    let draft = campana_model::on_call::PageDraft::new("hook".into(), "help".into(), "x".into());
    let paged = rig.call_as("sam", Request::CreatePage(Box::new(draft)));
    let Ok(Response::Paged(paged)) = paged else { panic!("{paged:?}") };
    assert_matches!(rig.call_as("bob", Request::ResolvePage(paged.id.clone())), Ok(_));
    rig.until(5000);
    let files = rig.world.records.clone().into_iter().collect();
    let (history, all) =
        (campana_storage::history::RecordedHistory::read(files), Default::default());
    let trail = history.audit_trail(&all).into_iter();
    let trail = trail.map(|(_, record)| {
        format!(
            "{} {} {}",
            record.user.as_deref().unwrap_or_default(),
            record.action,
            record.object
        )
    });
    let expected = ["sam page.create", "bob page.resolve"];
    assert_eq!(
        Vec::from_iter(trail),
        expected.map(|own| format!("{own} {} to \"hook\"", paged.id))
    );
    let events = history.page_events(&all);
    assert!(events.len() == 2 && !format!("{events:?}").contains("bob"), "{events:?}");
}

#[test]
fn a_stored_audit_record_stays_readable() {
    const SAMPLE: &[u8] = b"\x0e\x01\x03ann\x03::1\x06reload\x01x\x01\x02no\x07";
    let read = |bytes: &[u8]| match postcard::from_bytes(bytes) {
        Ok(Detail::Audit(record)) => record,
        other => panic!("{other:?}"),
    };
    let mut record =
        AuditRecord::new(Some("ann"), "::1".to_owned(), "reload", "x").ended(Outcome::Failed, "no");
    record.suppressed = 7;
    record.set_author("bob");
    let with_facts = [SAMPLE, b"\x01\x01\x01\x00\x01\x03bob"].concat();
    assert_eq!(postcard::to_vec(&Detail::Audit(record.clone())).expect("plain data"), with_facts);
    assert_eq!(read(&with_facts), record);
    assert_eq!(read(SAMPLE), AuditRecord { facts: Facts::default(), ..record });
}
