//! Log events: typed, and free of secrets.
//!
//! The table behind [`Event`] declares each event once: its fields, level, component and message.
//! A runtime writes the ones at or above its level with [`write_logfmt`] or [`write_json`].

mod kinds;
mod record;
mod table;
pub(crate) mod write;

pub use self::{
    kinds::{Level, Part, Signal, SilenceChange},
    record::{Record, Value},
    table::Event,
    write::{Format, write_json, write_logfmt},
};

#[cfg(test)]
mod tests {
    use alloc::{
        string::{String, ToString as _},
        vec,
    };
    use core::time::Duration;

    use super::*;
    use crate::time::Timestamp;

    const WALL: Timestamp = Timestamp::from_parts(1_795_308_882, 486_000_700);

    fn lines(event: &Event) -> (String, String) {
        let mut logfmt = String::new();
        let mut json = String::new();
        event.write_line(WALL, Format::Logfmt, &mut logfmt);
        event.write_line(WALL, Format::Json, &mut json);
        (logfmt, json)
    }

    #[test]
    fn lines_look_like_alertmanagers() {
        let (logfmt, json) = lines(&Event::Listening { address: "127.0.0.1:9093".to_string() });
        assert_eq!(
            logfmt,
            "time=2026-11-22T00:54:42.486Z level=INFO source=event.rs:Listening \
             msg=\"Listening on\" address=127.0.0.1:9093\n"
        );
        assert_eq!(
            json,
            "{\"time\":\"2026-11-22T00:54:42.4860007Z\",\"level\":\"INFO\",\
             \"source\":\"event.rs:Listening\",\"msg\":\"Listening on\",\
             \"address\":\"127.0.0.1:9093\"}\n"
        );
        let (logfmt, json) = lines(&Event::NotifySuccess {
            receiver: "team x".into(),
            integration: "webhook[0]".into(),
            group_key: "{}:{a=\"b\"}".into(),
            alerts: 2,
            attempts: 3,
            duration: Duration::from_millis(1500),
        });
        assert!(logfmt.ends_with(
            "level=INFO source=event.rs:NotifySuccess msg=\"Notify success\" component=dispatcher \
             receiver=\"team x\" integration=webhook[0] aggrGroup=\"{}:{a=\\\"b\\\"}\" alerts=2 \
             attempts=3 duration=1.5s\n"
        ));
        assert!(json.contains("\"aggrGroup\":\"{}:{a=\\\"b\\\"}\",\"alerts\":2,"));
    }

    #[test]
    fn silences_log_alertmanagers_keys() {
        let (logfmt, _) = lines(&Event::SilenceChanged {
            change: SilenceChange::Expire,
            id: "7c2b".into(),
            created_by: "me".into(),
            comment: "".into(),
            starts_at: Timestamp::EPOCH,
            ends_at: Timestamp::from_parts(1, 5),
            matchers: "a=b,c=~d".into(),
        });
        assert!(logfmt.ends_with(
            "msg=\"expire silence\" component=silences Id=7c2b CreatedBy=me Comment=\"\" \
             StartsAt=1970-01-01T00:00:00Z EndsAt=1970-01-01T00:00:01Z Matchers=\"a=b,c=~d\"\n"
        ));
    }

    #[test]
    fn lists_and_levels() {
        let event = Event::Notification {
            receiver: "log".into(),
            status: "firing".into(),
            group_key: "{}:{}".into(),
            reason: "first notification".into(),
            firing: 2,
            resolved: 0,
            alerts: vec!["A".into(), "B c".into()],
        };
        assert_eq!(event.level(), Level::Info);
        let (logfmt, json) = lines(&event);
        assert!(logfmt.ends_with("firing=2 resolved=0 alerts=\"[A B c]\"\n"), "{logfmt}");
        assert!(json.ends_with("\"alerts\":[\"A\",\"B c\"]}\n"), "{json}");
        assert!(Level::Debug < Level::Error);
    }

    #[test]
    fn values_are_quoted_if_necessary() {
        for (text, shown) in [
            ("", "\"\""),
            ("a\\b", "a\\b"),
            ("a\"b", "\"a\\\"b\""),
            ("a=b", "\"a=b\""),
            ("é", "é"),
            ("a\u{a0}b", "\"a\\u00a0b\""),
            ("x\u{1}\n", "\"x\\x01\\n\""),
            ("\u{e0001}", "\"\\U000e0001\""),
            ("\u{fffd}", "\"\u{fffd}\""),
            ("DEL\u{7f}", "DEL\u{7f}"),
        ] {
            let (logfmt, json) = lines(&Event::Listening { address: text.to_string() });
            let tail = logfmt.split_once("address=").expect("the field").1;
            assert_eq!(tail.trim_end_matches('\n'), shown, "{text:?}");
            let back: serde_json::Value = serde_json::from_str(&json).expect("valid JSON");
            assert_eq!(back["address"], text);
        }
    }
}
