//! The Compose example with a real Prometheus, which sees only the files that are mounted.

use std::{fs, thread, time::Duration};

use campana_tests::drivers::{Launcher, built_program, start_prometheus};
use campana_yaml::{Node, Value};

use super::{field, packaging};

#[test]
#[ignore = "needs Prometheus"]
fn prometheus_scrapes_campana_and_sends_it_alerts() {
    let directory = campana_tests::tempdir();
    let root = directory.path();
    let campana = Launcher::new(&built_program("campana"), root).start();
    let read =
        |name: &str| fs::read_to_string(packaging().join("examples").join(name)).expect(name);
    let compose = campana_yaml::load(&read("compose.yml")).expect("YAML").expect("a document");
    let volumes = field(field(field(&compose, "services"), "prometheus"), "volumes");
    let Value::List(volumes) = &volumes.value else { panic!("volumes are a list") };
    for volume in volumes.iter().filter_map(Node::text) {
        let (source, target) = volume.split_once(":/etc/prometheus/").expect("a mounted file");
        let text = read(source);
        assert!(!text.contains("localhost:"), "{source}: localhost is Prometheus' own container");
        // Compose resolves the name of the service.
        let mut text = text.replace("campana:9093", &campana.address().to_string());
        if source.ends_with(".rules.yml") {
            text +=
                "  - name: test\n    rules: [{alert: Scraped, expr: 'up{job=\"campana\"} == 1'}]\n";
        }
        let path = root.join(target.trim_end_matches(":ro"));
        fs::write(path, text.replace("_interval: 15s", "_interval: 1s")).expect("a file");
    }
    let prometheus = start_prometheus(root, "1s");
    let has_arrived = (0..300).any(|_| {
        thread::sleep(Duration::from_millis(200));
        campana
            .request("GET", "/api/v2/alerts", b"")
            .expect("a response")
            .text()
            .contains("Scraped")
    });
    assert!(has_arrived, "{:#?}", prometheus.log());
}
