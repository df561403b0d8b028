//! What a reply acknowledges, and why it does not (docs/REPLIES.md).

use campana_base::event::Event;
use campana_sim::{
    generate::empty,
    play::play,
    schedule::{
        Alert, Answer, Fault, Form, Medium, Post, Response, Role, Rota, Sender, Span, Timestamps,
        Webhook,
    },
};
use campana_sim_world::Behaviour;
use serde_json::Value;

use super::{DAY, Test, config};

const PHONE: &str = "+15555550101";

/// Returns a configuration whose receiver `team` takes replies to messages that get this receipt.
fn texting(receipt: &str, rest: &str) -> String {
    let sms = format!(
        "acknowledge_by_reply: true\n  twilio_configs: [{{api_url: 'http://carrier/', account_sid: a, \
         auth_token: t, from: '+15555550100', to: ['{PHONE}'], send_resolved: false, \
         message: '{{{{ .GroupLabels.alertname }}}} {receipt} {{{{ .ReplyCode }}}}'}}]"
    );
    config("group_interval: 60s", rest).replace("webhook_configs: [{url: 'http://pager/'}]", &sms)
}

impl Test {
    /// Returns the words of each SMS.
    pub(super) fn sms(&self) -> Vec<Vec<String>> {
        self.fleet.world.receivers().carrier.sent.iter().map(|it| it.2.clone()).collect()
    }

    /// Waits until a second, and sends an SMS in which `CODE` stands for the code of a message.
    fn reply_at(&mut self, second: f64, message: usize, from: &str, text: &str) {
        self.until(second);
        let text = text.replace("CODE", &self.sms()[message][2]);
        let now = self.fleet.world.age().as_secs_f64();
        self.fleet.world.receivers_mut().carrier.receive(now, from, &text);
    }

    /// Waits until a second, and returns how many alerts each active acknowledgement covers.
    pub(super) fn acknowledged_at(&mut self, second: f64, member: usize) -> Vec<usize> {
        self.until(second);
        let (_, all) = self.send(member, "GET", "/api/v2/acknowledgements?expired=false", "");
        let count = |it: &Value| it["alerts"].as_array().expect("alerts").len();
        all.as_array().expect("a list").iter().map(count).collect()
    }

    /// Returns the reasons for ignored replies in the logs of all members.
    fn ignored(&self) -> Vec<String> {
        let all = self.fleet.hosts().iter().flat_map(|it| self.fleet.world.log(*it));
        let reasons = all.filter_map(|(_, event)| match event {
            Event::ReplyIgnored { reason, .. } => Some(reason.to_string()),
            _ => None,
        });
        reasons.collect()
    }
}

fn paged(members: u32, rest: &str) -> Test {
    let mut test = Test::new(members, &texting("delivered", rest), &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test
}

#[test]
fn a_reply_covers_an_alert_that_has_flapped_between_flushes() {
    // In the last case it is read while the alert is resolved, because `B` is polled for.
    for (members, replied) in [(1, 40.0), (3, 40.0), (1, 11.0)] {
        let mut test = paged(members, "");
        test.post_at(0.0, "B/a", 0.0, DAY);
        test.post_at(10.0, "A/a", 0.0, 10.0);
        if replied < 25.0 {
            test.reply_at(replied, 0, PHONE, "CODE");
        }
        test.post_at(25.0, "A/a", 25.0, DAY);
        if replied > 25.0 {
            test.post_at(30.0, "A/a", 25.0, 30.0);
            test.post_at(35.0, "A/a", 35.0, DAY);
            test.reply_at(replied, 0, PHONE, "CODE");
        }
        assert_eq!(test.acknowledged_at(55.0, 0), [1], "{members} {replied}");
        assert_eq!((test.sms().len(), test.ignored().len()), (2, 0));
    }
}

#[test]
fn a_reply_that_acknowledges_nothing_is_reported_once_with_its_reason() {
    for members in [1, 3] {
        let mut test = paged(members, "");
        test.post_at(50.0, "A/a", 0.0, 50.0);
        test.post_at(70.0, "A/a", 70.0, DAY);
        for (second, message, from, text) in [
            (100.0, 0, PHONE, "CODE"),
            (120.0, 1, PHONE, "on it"),
            (140.0, 1, PHONE, "999999"),
            (160.0, 1, PHONE, "Disliked “A delivered CODE”"),
            (170.0, 1, "+15555550199", "999999"),
            (180.0, 1, "+15555550199", "CODE"),
        ] {
            test.reply_at(second, message, from, text);
        }
        test.stop_at(200.0, 0);
        test.start(0);
        assert_eq!(test.acknowledged_at(300.0, 0), [0; 0]);
        let mut reasons = test.ignored();
        reasons.sort();
        let expected = [
            "it has no reply code",
            "it only quotes the message; send the code",
            "no message to this number has its code",
            "no message to this number has its code",
            "the firing that its message showed has ended",
        ];
        assert_eq!(reasons, expected);
        if members == 1 {
            let fingerprint = test.fingerprint("A");
            let page = test.get(&format!("/alerts/{fingerprint}"));
            assert!(expected.iter().all(|it| page.contains(it)), "{page}");
            let (_, events) = test.send(0, "GET", "/api/v2/history?kind=ignored-reply", "");
            assert!(events.to_string().contains(r#""reason":"quotation""#), "{events}");
        }
        test.reply_at(300.0, 1, PHONE, "Liked “A delivered CODE”");
        assert_eq!(test.acknowledged_at(315.0, 0), [1]);
    }
}

#[test]
fn a_reply_counts_from_any_spelling_of_the_number_and_is_logged_from_other_numbers() {
    for (from, counts) in [
        ("+159555550101", true),
        ("+1555550101", true),
        ("+16555550101", false),
        ("+15565550101", false),
    ] {
        let mut test = paged(1, "");
        test.reply_at(10.0, 0, from, "CODE");
        assert_eq!(test.acknowledged_at(60.0, 0).len(), usize::from(counts), "{from}");
        let log = test.fleet.world.log(test.fleet.host(0)).iter();
        let logged = log.filter(
            |(_, event)| matches!(event, Event::ReplyIgnored { author, .. } if &**author == from),
        );
        assert_eq!(logged.count(), usize::from(!counts), "{from}");
    }
}

#[test]
fn a_reply_counts_once() {
    let mut test = paged(1, "");
    test.post_at(0.0, "B/a", 0.0, DAY);
    test.reply_at(10.0, 0, PHONE, "CODE");
    assert_eq!(test.acknowledged_at(25.0, 0), [1]);
    let (_, all) = test.send(0, "GET", "/api/v2/acknowledgements", "");
    let path = format!("/api/v2/acknowledgements/{}", all[0]["id"].as_str().expect("an ID"));
    assert_eq!(test.send(0, "DELETE", &path, "").0, 200);
    assert_eq!((test.acknowledged_at(60.0, 0), test.ignored()), (vec![], vec![]));
    test.reply_at(60.0, 0, PHONE, "CODE");
    assert_eq!(test.acknowledged_at(75.0, 0), [0; 0]);
    assert_eq!(test.ignored(), ["its message can no longer be answered; answer a later one"]);
}

#[test]
fn a_late_reply_is_reported_for_the_alerts_of_its_own_message() {
    let mut test = paged(1, "");
    test.until(10.0);
    test.acknowledge(0, "8h");
    test.reply_at(30.0, 0, PHONE, "CODE");
    test.post_at(40.0, "B/a", 40.0, DAY);
    test.until(60.0);
    let events = test.get("/api/v2/history?kind=ignored-reply");
    assert!(events.contains(r#""alertname":"A""#) && !events.contains(r#""B""#), "{events}");
    assert_eq!(test.ignored(), ["its alerts are already acknowledged"]);
}

#[test]
fn a_member_that_lacks_an_alert_leaves_the_reply_to_its_peer_for_a_while() {
    for (shift, is_alone) in [(0.0, false), (6.0, false), (0.0, true)] {
        let mut test = paged(2, "");
        test.post(0, "A/b", 0.0, DAY);
        test.reply_at(10.0 + shift, 0, PHONE, "CODE");
        if is_alone {
            test.kill(0);
            assert_eq!(test.acknowledged_at(90.0, 1), [0; 0]);
            assert_eq!(test.acknowledged_at(130.0, 1), [1]);
        } else {
            assert_eq!(test.acknowledged_at(30.0, 0), [2]);
        }
    }
}

#[test]
fn a_reply_is_read_after_its_sender_is_lost() {
    let mut test = paged(3, "  notify_acknowledged: true");
    test.until(20.0);
    assert_eq!(test.fleet.world.receivers().carrier.sent[0].1, 0);
    test.kill(0);
    test.reply_at(60.0, 0, PHONE, "CODE");
    assert_eq!(test.acknowledged_at(75.0, 2), [1]);
    test.until(300.0);
    assert_eq!(Vec::from_iter(test.sms().iter().map(|it| &*it[1])), ["delivered", "acknowledged"]);
}

#[test]
fn only_a_lost_sms_is_repeated_at_each_flush_and_falls_back_until_its_alert_ends() {
    let rest = "  on_failure: {receiver: spare, after: 100s}\n\
                - {name: spare, webhook_configs: [{url: 'http://spare/'}]}";
    for (receipt, count, fallbacks) in [("undelivered", 6, 2), ("sent", 1, 0), ("delivered", 1, 0)]
    {
        let mut test = Test::new(1, &texting(receipt, rest), &[]);
        test.post_at(0.0, "A/a", 0.0, 290.0);
        test.until(2000.0);
        assert_eq!(
            (test.sms().len(), test.delivered("spare").len()),
            (count, fallbacks),
            "{receipt}"
        );
    }
}

#[test]
fn the_retries_for_a_refused_number_do_not_repeat_the_lost_sms_of_another() {
    for (more, lost) in [("", 1), ("', '+15555550103", 2)] {
        let to = format!("{PHONE}', '+15555550102{more}");
        let mut test = Test::new(1, &texting("undelivered", "").replace(PHONE, &to), &[]);
        let receivers = test.fleet.world.receivers_mut();
        receivers.set_behaviour_for_body("carrier", &PHONE[1..], Behaviour::responds(503));
        test.post_at(0.0, "A/a", 0.0, DAY);
        for flush in 1..=4_u8 {
            test.until(f64::from(flush) * 60.0 - 5.0);
            assert_eq!(test.sms().len(), usize::from(flush) * lost, "{to}: flush {flush}");
        }
    }
}

#[test]
fn only_a_reload_with_other_settings_repeats_the_lost_sms_of_one_number() {
    for is_other_refused in [false, true] {
        let mut schedule = empty(1, 1);
        let number = Webhook { medium: Medium::Sms, ..Webhook::default() };
        let refusal = Fault::new(Span::new(0.0, 300.0), Response::status(503));
        schedule.webhooks = vec![
            Webhook { losses: vec![Span::new(0.0, 100.0)], ..number.clone() },
            Webhook { faults: Vec::from_iter(is_other_refused.then_some(refusal)), ..number },
        ];
        let firing = Span::new(10.0, DAY);
        schedule.alerts = vec![Alert::new(0, 0, vec![firing])];
        schedule.posts = vec![Post {
            at: 10.0,
            member: 0,
            alerts: vec![(0, firing)],
            timestamps: Timestamps::Both,
        }];
        let (same, mut edited) = (schedule.config.clone(), schedule.config.clone());
        edited.text =
            Some(schedule.main_file(&same, |_| String::new()).replace("token: t", "token: u"));
        (schedule.reloads, schedule.end) = (vec![(110.0, same), (150.0, edited)], 300.0);
        let run = play(&schedule).expect("it runs");
        let sent = run.attempts.iter().filter(|it| it.webhook == 0);
        // The numbers take turns, so a refused one can cost one backoff.
        let tens = Vec::from_iter(sent.map(|it| (it.at / 10.0) as u64 * 10));
        assert_eq!(tens, [40, 150], "{is_other_refused}");
    }
}

#[test]
fn a_message_without_the_code_causes_warnings() {
    let text = texting("delivered", "").replace(" {{ .ReplyCode }}", "");
    let mut test = Test::new(1, &text, &[]);
    let warnings = |test: &Test| {
        let all = test.fleet.world.log(test.fleet.host(0)).iter();
        all.filter(|it| format!("{:?}", it.1).contains("lacks the reply code")).count()
    };
    assert_eq!(warnings(&test), 1);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.until(5.0);
    assert_eq!(warnings(&test), 2);

    let default = text
        .replace(", send_resolved: false, message: '{{ .GroupLabels.alertname }} delivered'", "");
    let mut test = Test::new(1, &default, &[]);
    test.post_at(0.0, "A/a", 0.0, DAY);
    test.post_at(0.0, "A/b", 0.0, 30.0);
    test.until(100.0);
    assert_eq!((test.sms().len(), warnings(&test)), (2, 0));
}

#[test]
fn a_reaction_to_an_edited_message_acknowledges_the_alerts_that_it_shows_now() {
    let mut schedule = empty(1, 1);
    (schedule.settings.group_interval, schedule.end) = (60.0, 400.0);
    let answers = vec![Answer { message: 1, after: 30.0, form: Form::OnFirst }];
    schedule.rota = Some(Rota {
        rotations: vec![-100.0],
        has_twin: false,
        repeat: None,
        is_per_group: false,
        substitute: None,
        absences: Vec::new(),
    });
    let person = |number| Webhook { role: Role::Person(number), ..Webhook::default() };
    schedule.webhooks =
        vec![Webhook::default(), Webhook { medium: Medium::Chat, answers, ..person(0) }];
    schedule.webhooks.extend((1..=Rota::EVERYONE).map(person));
    for (instance, at) in [100.0, 150.0].into_iter().enumerate() {
        schedule.alerts.push(Alert::new(0, instance, vec![Span::new(at, DAY)]));
        Sender::prometheus(0..1).post(&mut schedule, instance..instance + 1, || 0.001);
    }
    let run = play(&schedule).expect("it can be played");
    assert_eq!(Vec::from_iter(run.replies.iter().map(|it| it.alerts.len())), [2]);
}
