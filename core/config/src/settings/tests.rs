use alloc::{
    borrow::ToOwned as _,
    string::{String, ToString as _},
    vec::Vec,
};
use core::time::Duration;

use campana_base::{
    event::{Event, Format, Level},
    time::Timestamp,
};
use proptest::prelude::*;

use super::*;

fn call(argv: &[&str]) -> Result<Parsed, String> {
    let argv: Vec<String> = argv.iter().map(|&word| word.to_owned()).collect();
    Settings::parse(&argv, &mut |path| match path {
        "flags" => Ok("# notes\n--log.silences\n\n  \n--data.retention\n5d\n".to_owned()),
        "loop" => Ok("@loop".to_owned()),
        _ => Err("no such file or directory".to_owned()),
    })
}

fn settings(argv: &[&str]) -> Settings {
    let mut words = alloc::vec!["/usr/bin/campana"];
    words.extend(argv);
    match call(&words).expect("valid") {
        Parsed::Run(settings) => *settings,
        Parsed::Print(text) => panic!("printed {text}"),
    }
}

fn error(argv: &[&str]) -> String {
    let mut words = alloc::vec!["./campana"];
    words.extend(argv);
    let text = call(&words).expect_err("refused");
    let text = text.strip_prefix("campana: error: ").expect("names the program");
    text.strip_suffix(", try --help").expect("points to the help").to_owned()
}

#[test]
fn defaults_are_alertmanagers() {
    let o = settings(&[]);
    assert_eq!(o, Settings::default());
    assert_eq!((o.config_file, o.storage_path.as_str()), (None, "data/"));
    assert_eq!(o.data_retention, Duration::from_secs(120 * 3600));
    assert_eq!(o.web_listen_addresses, [":9093"]);
    assert_eq!(o.cluster.reconnect_timeout, Duration::from_secs(6 * 3600));
    assert_eq!((o.web_timeout, o.web_get_concurrency), (None, None));
    assert!(
        o.cluster.listen_address.as_deref() == Some("0.0.0.0:9094") && o.cluster.peers.is_empty()
    );
    let Ok(Parsed::Run(o)) = call(&["/bin/alertmanager"]) else { panic!("runs") };
    assert_eq!(o.config_file.as_deref(), Some("alertmanager.yml"));
    assert_eq!((o.get_concurrency(2), o.get_concurrency(32)), (8, 32));
    let Ok(Parsed::Run(o)) = call(&["/usr/bin/prometheus-alertmanager"]) else { panic!("runs") };
    assert_eq!(o.config_file.as_deref(), Some("/etc/prometheus/alertmanager.yml"));
    assert_eq!(o.storage_path, "/var/lib/prometheus/alertmanager/");
}

#[test]
fn command_lines_of_the_newest_alertmanager_work() {
    let o = settings(&[
        "--auto-gomemlimit",
        "--auto-gomemlimit.ratio=0.5",
        "--auto-gomemlimit.refresh-interval=1m",
        "--api.connect.unary-concurrency=4",
        "--api.connect.stream-concurrency=4",
        "--api.connect.unary-timeout=-1s",
        "--api.connect.stream-idle-timeout=1m",
        "--api.connect.stream-lifetime=1h",
        "--api.connect.read-max-bytes=1",
        "--api.connect.send-max-bytes=1",
        "--api.connect.max-request-body-bytes=1",
        "--enable-feature=muted-alerts-in-nflog,auto-gomemlimit",
        "--web.ui-path=/usr/share/prometheus/alertmanager/ui",
    ]);
    assert!(o.features.auto_gomemlimit);
}

#[test]
fn zero_disables_optional_intervals_or_selects_a_fallback() {
    let o = settings(&[
        "--data.retention=0",
        "--data.maintenance-interval=0s",
        "--cluster.peer-timeout=0s",
        "--cluster.gossip-interval=0s",
        "--cluster.pushpull-interval=0",
        "--cluster.probe-interval=0s",
        "--cluster.reconnect-interval=0s",
        "--cluster.reconnect-timeout=0s",
        "--cluster.peers-resolve-timeout=0s",
    ]);
    assert_eq!(o.data_retention, Duration::from_secs(86_400));
    assert_eq!(o.maintenance_interval, Settings::default().maintenance_interval);
    assert_eq!(o.cluster.peer_timeout, Duration::from_millis(200));
    let cluster = &o.cluster;
    let off = [
        cluster.gossip_interval,
        cluster.pushpull_interval,
        cluster.probe_interval,
        cluster.reconnect_interval,
    ];
    assert_eq!(off, [Duration::ZERO; 4]);
}

#[test]
fn values_that_alertmanager_starts_with_are_accepted() {
    let o = settings(&[
        "--silences.max-silence-size-bytes=1e+06",
        "--silences.max-silences=1_000",
        "--web.get-concurrency=8.0",
        "--data.retention=-1h",
        "--cluster.tcp-timeout=0s",
        "--cluster.probe-timeout=0s",
        "--cluster.pushpull-interval=-1s",
        "--cluster.peer=a:9094 ",
        "--cluster.peer=b:",
    ]);
    assert_eq!((o.silence_size_max, o.silences_max), (1_000_000, 1000));
    assert_eq!(o.web_get_concurrency, Some(8));
    assert_eq!(o.data_retention, Duration::from_secs(86_400));
    let defaults = Settings::default().cluster;
    assert_eq!(o.cluster.tcp_timeout, defaults.tcp_timeout);
    assert_eq!(o.cluster.probe_timeout, defaults.probe_timeout);
    assert_eq!(o.cluster.pushpull_interval, Duration::ZERO);
    assert_eq!(o.cluster.peers, ["a:9094", "b:"]);
    assert!(matches!(
        &o.start_events()[2..],
        [Event::SettingIgnored { setting, .. }] if setting == "cluster.peer=b:"
    ));
}

#[test]
fn the_help_of_a_flag_without_effect_says_so() {
    let o = settings(&["--dispatch.maintenance-interval=1m", "--auto-gomemlimit"]);
    let ignored = o.start_events().into_iter().filter_map(|event| match event {
        Event::SettingIgnored { setting, .. } => flags::find(&setting),
        _ => None,
    });
    assert_eq!(ignored.filter(|row| row.flag.help.contains("without effect")).count(), 2);
}

#[test]
fn values_come_in_both_forms() {
    let o = settings(&[
        "--config.file=/etc/a=b.yml",
        "--storage.path",
        "/var/lib/x",
        "--data.retention",
        "1w2d",
        "--log.silences",
        "--web.listen-address=127.0.0.1:0",
        "--web.listen-address",
        "[::1]:9093",
        "--silences.max-silences=-3",
        "--web.get-concurrency=3",
        "--web.timeout=-1s",
        "--web.cors.origin=https://a",
        "--log.level=WARN",
        "--log.format=json",
        "--cluster.listen-address=",
        "--cluster.gossip-interval=0.2s",
        "--enable-feature=classic-mode,receiver-name-in-metrics",
        "--no-web.systemd-socket",
    ]);
    assert_eq!(o.config_file.as_deref(), Some("/etc/a=b.yml"));
    assert_eq!(o.storage_path, "/var/lib/x");
    assert_eq!(o.data_retention, Duration::from_secs(9 * 86_400));
    assert!(o.log_silences && o.cluster.listen_address.is_none() && !o.web_systemd_socket);
    assert_eq!(o.web_listen_addresses, ["127.0.0.1:0", "[::1]:9093"]);
    assert_eq!((o.silences_max, o.get_concurrency(64), o.web_timeout), (0, 3, None));
    assert_eq!(o.web_cors_origin.as_deref(), Some("https://a"));
    assert_eq!(settings(&["--web.cors.origin="]).web_cors_origin, None);
    assert_eq!((o.log_level, o.log_format), (Level::Warn, Format::Json));
    assert_eq!(o.features.names(), ["receiver-name-in-metrics", "classic-mode"]);
    let o = settings(&["@flags", "--no-cluster.allow-insecure-public-advertise-address-discovery"]);
    assert!(o.log_silences);
    assert_eq!(o.data_retention, Duration::from_secs(5 * 86_400));
}

#[test]
fn errors_use_kingpins_messages() {
    for (argv, text) in [
        (
            &["--data.retention=1h", "--data.retention=2h"][..],
            "flag 'data.retention' cannot be repeated",
        ),
        (&["--log.silences", "--no-log.silences"], "flag 'log.silences' cannot be repeated"),
        (&["--nope"], "unknown long flag '--nope'"),
        (&["--no-storage.path"], "unknown long flag '--no-storage.path'"),
        (&["-x"], "unknown short flag '-x'"),
        (&["--storage.path"], "expected argument for flag '--storage.path'"),
        (&["--storage.path", "--log.silences"], "expected argument for flag '--storage.path'"),
        (&["serve"], "unexpected serve"),
        (&["--log.silences=true"], "unexpected true"),
        (&["--", "x"], "unexpected x"),
        (&["@gone"], "open gone: no such file or directory"),
        (&["@loop"], "more than 10000 arguments"),
        (&["--config.file="], "--config.file must not be empty"),
        (&["--storage.path="], "--storage.path must not be empty"),
        (&["--alerts.gc-interval=0s"], "--alerts.gc-interval must be greater than 0"),
        (
            &["--log.level\u{a0}info"],
            "unknown long flag '--log.level\u{a0}info'; \
             it contains the invisible character U+00A0 (no-break space)",
        ),
        (
            &["--auto-gomemlimit.refresh-interval=-1s"],
            "--auto-gomemlimit.refresh-interval must not be negative.",
        ),
        (&["--enable-feature=classic-mode,"], "unknown option '' for --enable-feature"),
        (
            &["--enable-feature=classic-mode,utf8-strict-mode"],
            "cannot have both classic and UTF-8 modes enabled",
        ),
        (
            &["--auto-gomemlimit", "--auto-gomemlimit.ratio=0"],
            "--auto-gomemlimit.ratio must be greater than 0 and less than or equal to 1",
        ),
        (
            &["--log.level=loud"],
            "invalid value \"loud\" for flag '--log.level': \
             must be one of debug, info, warn, error",
        ),
        (
            &["--web.cors.origin=https://(a"],
            "invalid value \"https://(a\" for flag '--web.cors.origin': \
             error parsing regexp: missing closing ): `^(?:https://(a)$`",
        ),
    ] {
        assert_eq!(error(argv), text, "{argv:?}");
    }
    for argv in [
        "--data.retention=5",
        "--web.listen-address=9093",
        "--web.listen-address=::1:9093",
        "--web.listen-address=:70000",
        "--web.listen-address=vsock://:9093",
        "--web.external-url=ftp://x/",
        "--notify.deny-egress=10.0.0.0/40",
        "--notify.allow-egress=10.0.0.0/8",
        "--silences.max-silences=many",
        "--auto-gomemlimit.ratio=NaN",
    ] {
        error(&[argv]);
    }
}

#[test]
fn every_flag_is_parsed_once() {
    let mut parsed: Vec<&str> = flags::in_parse_order().map(|row| row.flag.name).collect();
    let mut listed: Vec<&str> = server_flags().iter().map(|flag| flag.name).collect();
    parsed.sort_unstable();
    listed.sort_unstable();
    assert_eq!(parsed, listed);
}

#[test]
fn setters_see_the_flags_that_they_depend_on() {
    assert!(settings(&["--web.listen-address=9093", "--web.systemd-socket"]).web_systemd_socket);
    assert_eq!(settings(&["--auto-gomemlimit.ratio=2"]).auto_gomemlimit_ratio, 2.0);
    let text = error(&["--auto-gomemlimit.ratio=2", "--enable-feature=auto-gomemlimit"]);
    assert!(text.starts_with("--auto-gomemlimit.ratio must be"), "{text}");
    let denied = settings(&["--notify.deny-egress=private"]).egress;
    let excepted = settings(&["--notify.allow-egress=10.0.0.1", "--notify.deny-egress=private"]);
    let address = [10, 0, 0, 1].into();
    assert!(denied.check(address).is_err() && excepted.egress.check(address).is_ok());
    assert!(excepted.egress.check([10, 0, 0, 2].into()).is_err());
}

#[test]
fn help_and_version_print() {
    let Ok(Parsed::Print(text)) = call(&["/x/alertmanager", "--log.silences", "-h", "--nope"])
    else {
        panic!("help wins over what follows")
    };
    assert!(text.starts_with("usage: alertmanager [<flags>]\n"));
    assert!(text.contains("      --config.file=\"alertmanager.yml\"\n"));
    assert!(text.contains("      --data.retention=120h   "));
    assert!(text.contains("      --web.listen-address=\":9093\"\n"));
    assert!(text.lines().all(|line| line.len() <= 90 && line.trim_end() == line));
    for flag in flags::FLAGS {
        assert!(text.contains(flag.name) != flag.hidden, "{}", flag.name);
    }
    let Ok(Parsed::Print(text)) = call(&["alertmanager", "--version"]) else {
        panic!("prints the version")
    };
    assert!(text.starts_with("alertmanager, version 0.35.1 (branch: "));
    let heads: Vec<String> =
        text.lines().skip(1).map(|line| line.chars().take(19).collect::<String>()).collect();
    assert_eq!(
        heads,
        [
            "  build user:      ",
            "  build date:      ",
            "  go version:      ",
            "  platform:        ",
            "  tags:            "
        ]
    );
    let Ok(Parsed::Print(text)) = call(&["campana-std", "--version"]) else {
        panic!("prints the version")
    };
    assert!(text.starts_with(concat!(
        "campana-std, version ",
        env!("CARGO_PKG_VERSION"),
        " (branch: "
    )));
    assert!(
        text.lines().next().is_some_and(|l| l.ends_with("compatible with Alertmanager 0.35.1)"))
    );
}

#[test]
fn startup_events_are_logged() {
    let logged = |argv: &[&str]| -> Vec<&'static str> {
        settings(argv).start_events().iter().map(|e| e.record(Timestamp::EPOCH).msg).collect()
    };
    assert_eq!(logged(&["--cluster.listen-address="]), ["Starting campana", "Build context"]);
    assert_eq!(
        logged(&["--enable-feature=classic-mode,auto-gomemlimit"])[2..],
        ["Feature enabled", "Feature enabled", "Setting has no effect"]
    );
    assert!(settings(&["--enable-feature=group-key-in-metrics"]).features.detail().group_keys);
}

fn external(url: &str, prefix: &str) -> Result<(String, String), String> {
    let settings = Settings {
        web_external_url: Some(url.to_string()).filter(|url| !url.is_empty()),
        web_route_prefix: Some(prefix.to_string()).filter(|prefix| !prefix.is_empty()),
        ..Settings::default()
    };
    ExternalUrl::resolve(&settings, "host", 9093).map(|url| (url.text, url.route_prefix))
}

#[test]
fn external_urls_resolve() {
    for (url, prefix, text, route) in [
        ("", "", "http://host:9093", "/"),
        ("", "am/", "http://host:9093", "/am"),
        ("https://am.example/", "", "https://am.example", "/"),
        ("HTTP://am.example/a/b//", "", "http://am.example/a/b", "/a/b"),
        ("http://:9093", "", "http://host:9093", "/"),
        ("http:///am", "", "http://host/am", "/am"),
        ("http:/am", "", "http://host/am", "/am"),
        ("http://h/a b", "", "http://h/a%20b", "/a b"),
        ("http://h/a%20b/", "", "http://h/a%20b", "/a b"),
        ("http://u:p@[::1]:9/am?x=1", "/", "http://u:p@[::1]:9/am?x=1", "/"),
    ] {
        assert_eq!(
            external(url, prefix),
            Ok((text.to_owned(), route.to_owned())),
            "{url} {prefix}"
        );
    }
    for url in ["ftp://x", "x.example/am", "http://h/%zz", "http://a b"] {
        assert!(external(url, "").is_err(), "{url}");
    }
    let text = external("http://user:secret@h:port", "").expect_err("bad port");
    assert!(!text.contains("secret"), "{text}");
}

const WORD: &str = "(--)?(no-)?[a-z.@=\\-]{0,24}|\
    --(log.level|data.retention|web.external-url|web.listen-address)=.{0,12}";

proptest! {
    #[test]
    fn parsing_never_panics(words in prop::collection::vec(WORD, 0..6)) {
        let mut argv = alloc::vec!["campana".to_owned()];
        argv.extend(words);
        let _ = Settings::parse(&argv, &mut |_| Ok(String::new()));
    }
}
