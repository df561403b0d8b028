//! Silences and roles in the timeline of an alert: on its pages, in their copy, and in campanactl.

use serde_json::json;

use super::{
    Request, ctl,
    predictions::{DISK, EXTENSIONS, MAIN, assert_has, assert_lacks, silence},
    recording::Recording,
};

/// Returns the lines of `campanactl history` with each list of arguments, without IDs.
fn printed<const N: usize>(recording: Recording, arguments: [&[&str]; N]) -> [String; N] {
    let directory = recording.stop();
    let history = format!("--history={}", directory.path().display());
    let period = ["--since=2026-01-05T06:00:00Z", "--date.format=15:04"];
    arguments.map(|words| {
        let out =
            ctl(directory.path(), &[&["history", &history], &period[..], words].concat()).success();
        let lines = out.lines().filter_map(|line| line.split(" (silence ").next());
        lines.map(|line| Vec::from_iter(line.split_whitespace()).join(" ") + "\n").collect()
    })
}

#[test]
fn a_silence_is_in_an_alerts_timeline_only_while_it_mutes() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    recording.fire(&DISK).at(60).post_json("/api/v2/silences", &silence("cem", "06:30", "06:40"));
    recording.post_json("/api/v2/silences", &silence("lea", "20:00", "22:00")).at(600);
    let pages = [Recording::page_of(&DISK), recording.firing_of(&DISK)];
    for path in &pages {
        assert_lacks(&recording.read(path), "Silenced by");
    }
    assert_lacks(&recording.get("/api/v2/history/problems", ""), "lea");

    recording.at(3000);
    for path in &pages {
        let text = recording.read(path);
        assert_has(&text, "06:30Silenced by cem until 06:40");
        assert_has(&text, "06:40The silence ran out");
        assert_lacks(&text, "by lea");
    }
    assert_has(&recording.read(&pages[1]), "- 2026-01-05 06:30:00 UTC: **Silenced by cem**");
    let [own, all] = printed(recording, [&["Disk"], &[]]);
    assert_has(&own, "06:30 silenced Disk until 06:40 by cem: upgrade\n06:40 silence ran out: ");
    assert_lacks(&own, "lea");
    assert_has(&all, "06:01 silence created: alertname=\"Disk\" from 20:00 until 22:00 by lea");
}

#[test]
fn an_extension_and_an_expiry_are_not_further_silences_of_its_creator() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    let mut body = silence("ann", "06:01", "06:30");
    recording.fire(&DISK).at(60).post_json("/api/v2/silences", &body);
    let id = recording.view().silences.iter().next().expect("one").id.clone();
    (body["id"], body["endsAt"]) = (json!(*id.0), json!("2026-01-05T07:30:00Z"));
    recording.at(600).post_json("/api/v2/silences", &body);
    recording.at(1200).request(Request::ExpireSilence(id)).at(1500);
    for (path, copies) in [(Recording::page_of(&DISK), 1), (recording.firing_of(&DISK), 2)] {
        let text = recording.read(&path);
        assert_has(&text, "06:01Silenced by ann until 06:30");
        assert_has(&text, "06:10The silence was extended until 07:30: ");
        assert_has(&text, "06:20The silence was expired: ");
        assert_eq!(text.matches("by ann").count(), copies, "{text}");
    }
    for text in printed(recording, [&["Disk"], &[]]) {
        assert_has(&text, "06:01 silenced Disk until 06:30 by ann: upgrade\n");
        assert_has(&text, "06:10 silence extended: alertname=\"Disk\" until 07:30\n");
        assert_has(&text, "06:20 silence expired: alertname=\"Disk\"\n");
    }
}

#[test]
fn a_lane_of_history_names_who_has_silenced_and_not_a_later_editor() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    recording.fire(&DISK).at(60).post_json("/api/v2/silences", &silence("ann", "06:01", "06:30"));
    let mut edit = silence("lea", "06:01", "07:30");
    edit["id"] = json!(*recording.view().silences.iter().next().expect("one").id.0);
    recording.at(600).post_json("/api/v2/silences", &edit).at(1200);
    assert_has(&recording.read(&Recording::page_of(&DISK)), "06:01Silenced by ann until 06:30");
    assert_has(&recording.read("/history?range=day"), "silenced by ann from 06:01");
}

#[test]
fn people_keep_the_role_in_which_they_were_paged() {
    let mut recording = Recording::on_monday(MAIN, EXTENSIONS);
    // At 07:00 cem takes over, and ann becomes the backup.
    recording.fire(&DISK).at(3700);
    assert_has(&recording.read(&Recording::page_of(&DISK)), "ann (on call)notified at 06:00");
    let path = recording.firing_of(&DISK);
    let text = recording.resolve(&DISK).at(4500).read(&path);
    assert_has(&text, "ann (on call) was notified of the resolution");
    assert_has(&text, "cem (on call) was notified of the resolution");
    assert_lacks(&text, "(backup)");
    let [own] = printed(recording, [&["Disk"]]);
    assert_has(&own, "resolved Disk, for ann, selected by db-duty");
}
