//! The command `silence import`: adds many silences with concurrent requests.

use std::{
    borrow::Cow,
    fmt,
    fs::File,
    io::{self, BufRead as _, BufReader, IsTerminal as _, Read, Write as _},
    mem,
    sync::{
        Mutex, PoisonError,
        mpsc::{Receiver, SyncSender, sync_channel},
    },
    thread,
    time::{Duration, Instant},
};

use campana_base::text;
use campana_config::settings::parse_integer;
use campana_web::api::SILENCES_BODY_MAX;
use serde::de::{Deserializer as _, Error, SeqAccess, Visitor};

use crate::{
    client::Client,
    model::{Imported, NewSilence, SILENCE_FIELDS, to_json},
    server::connect,
    session::{Failure, Session, print, report},
    silence::{import_many, import_one, supports_bulk_import},
    source,
};

/// The maximum number of concurrent requests, regardless of `--worker`.
const WORKERS_MAX: i64 = 256;

/// The maximum number of silences per request, if the server supports bulk import. Large enough
/// that the request overhead is negligible, and small enough that several requests are in flight.
const BATCH_MAX: usize = 1000;

/// The interval between progress updates.
const PROGRESS_PAUSE: Duration = Duration::from_millis(100);

/// Adds the silences of a file.
pub(crate) fn import(session: &Session) -> Result<(), Failure> {
    let workers = parse_integer(session.text("worker")).unwrap_or(1);
    if workers < 1 {
        return Err("--worker must be at least 1".to_owned());
    }
    let input: Box<dyn Read> = match session.values().first().map(String::as_str) {
        None | Some("-") => Box::new(io::stdin()),
        Some(path) => {
            source::check(path)?;
            Box::new(File::open(path).map_err(|e| format!("open {path}: {e}"))?)
        }
    };
    let client = connect(session)?;
    let many = supports_bulk_import(&client);
    let progress = Progress::new();
    let (sender, receiver) = sync_channel(usize::try_from(workers).unwrap_or(1));
    let receiver = Mutex::new(receiver);
    let read = thread::scope(|scope| {
        for _ in 0..workers.min(WORKERS_MAX) {
            scope.spawn(|| work(&client, &receiver, many, &progress));
        }
        let mut batches =
            Batches::new(session.switch("force"), if many { BATCH_MAX } else { 1 }, sender);
        let read = read(input, &mut batches);
        // The silences that precede a parse error are still imported.
        batches.send();
        read
    });
    let tally = progress.finish();
    let ignored = read.map_err(|e| format!("couldn't unmarshal input data, is it JSON?: {e}"))?;
    if let Some(e) = ignored {
        session.hint(format_args!("ignored the text after the silences: {e}"));
    }
    match tally {
        Tally { failed: 0, .. } => Ok(()),
        Tally { failed, done } => Err(format!("couldn't import {failed} out of {done} silences")),
    }
}

/// Collects silences into batches, one per request.
struct Batches {
    /// Whether all silences are added as new ones, ignoring their ids.
    force: bool,
    max: usize,
    next: Vec<Item>,
    /// The size of the current batch as JSON, in bytes.
    bytes: usize,
    sender: SyncSender<Vec<Item>>,
}

/// A silence, and its JSON.
struct Item {
    silence: NewSilence,
    text: String,
}

impl Batches {
    fn new(force: bool, max: usize, sender: SyncSender<Vec<Item>>) -> Self {
        Self { force, max, next: Vec::new(), bytes: 0, sender }
    }

    fn add(&mut self, mut silence: NewSilence) {
        if self.force {
            silence.id.clear();
        }
        let text = to_json(&silence);
        // With a comma, and the brackets of the list.
        if self.bytes + text.len() + 3 > SILENCES_BODY_MAX {
            self.send();
        }
        self.bytes += text.len() + 1;
        self.next.push(Item { silence, text });
        if self.next.len() == self.max {
            self.send();
        }
    }

    fn send(&mut self) {
        self.bytes = 0;
        let batch = mem::take(&mut self.next);
        if !batch.is_empty() {
            self.sender.send(batch).expect("workers take batches for as long as there are some");
        }
    }
}

/// Reads one or more arrays and streams their elements to `batches`. Trailing text without a
/// silence is ignored, as amtool ignores it; the result then has the reason why it is not an array.
fn read<R: Read>(input: R, batches: &mut Batches) -> serde_json::Result<Option<serde_json::Error>> {
    /// Holds the batches, and whether the array had a silence.
    struct Elements<'a>(&'a mut Batches, &'a mut bool);
    impl<'de> Visitor<'de> for Elements<'_> {
        type Value = ();

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an array of silences, as `silence query -o json` prints it")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<(), A::Error> {
            while let Some(value) = seq.next_element()? {
                self.0.add(SILENCE_FIELDS.decode(value).map_err(Error::custom)?);
                *self.1 = true;
            }
            Ok(())
        }

        /// `null`, which is how Go and jq print a missing list.
        fn visit_unit<E: Error>(self) -> Result<(), E> {
            Ok(())
        }
    }
    let mut input = BufReader::new(input);
    let head = input.fill_buf().map_err(serde_json::Error::io)?;
    if head.starts_with(b"\xef\xbb\xbf") {
        input.consume(3);
    } else if head.starts_with(b"\xff\xfe") || head.starts_with(b"\xfe\xff") {
        // PowerShell writes UTF-16, which cannot be parsed as a stream.
        let mut bytes = Vec::new();
        input.read_to_end(&mut bytes).map_err(serde_json::Error::io)?;
        let text = text::decode(&bytes).map(Cow::into_owned).unwrap_or_default();
        return read(text.as_bytes(), batches);
    }
    let mut deserializer = serde_json::Deserializer::from_reader(input);
    let mut is_first = true;
    loop {
        let mut has_silence = false;
        match deserializer.deserialize_any(Elements(batches, &mut has_silence)) {
            Err(error) if !is_first && !has_silence && !error.is_io() => return Ok(Some(error)),
            result => result?,
        }
        is_first = false;
        match deserializer.end() {
            // More input follows, as in concatenated exports.
            Err(error) if error.is_syntax() => {}
            result => return result.map(|()| None),
        }
    }
}

fn work(client: &Client, batches: &Mutex<Receiver<Vec<Item>>>, many: bool, progress: &Progress) {
    loop {
        let next = batches.lock().unwrap_or_else(PoisonError::into_inner).recv();
        let Ok(batch) = next else { return };
        let results = if many {
            let texts: Vec<&str> = batch.iter().map(|item| &*item.text).collect();
            results(import_many(client, &format!("[{}]", texts.join(","))), batch.len())
        } else {
            batch.iter().map(|item| import_one(client, &item.silence, &item.text)).collect()
        };
        progress.add(batch.iter().map(|item| &*item.silence.id).zip(results));
    }
}

/// Returns the result for each of `count` silences.
fn results(response: Result<Imported, Failure>, count: usize) -> Vec<Result<String, Failure>> {
    let Imported { silence_ids, errors } = match response {
        Ok(imported) => imported,
        Err(e) => return vec![Err(e); count],
    };
    let mut results: Vec<_> = silence_ids.into_iter().map(Ok).collect();
    for refused in errors {
        if let Some(result) = results.get_mut(refused.index) {
            *result = Err(refused.message);
        }
    }
    results.resize(count, Err("the server's response has no result for this silence".to_owned()));
    results
}

/// The progress of the import, shown on a terminal.
struct Progress {
    tally: Mutex<(Tally, Instant)>,
    shown: bool,
}

#[derive(Clone, Copy, Default)]
struct Tally {
    done: u64,
    failed: u64,
}

impl Progress {
    fn new() -> Self {
        // Ids that go to the same terminal show the progress well enough.
        let shown = io::stderr().is_terminal() && !io::stdout().is_terminal();
        Self { tally: Mutex::new((Tally::default(), Instant::now())), shown }
    }

    /// Reports the results of silences, each given with its id from the file.
    fn add<'a>(&self, results: impl Iterator<Item = (&'a str, Result<String, Failure>)>) {
        // Held while writing, so that lines stay whole.
        let mut guard = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        let (tally, last) = &mut *guard;
        let mut ids = String::new();
        for (id, result) in results {
            tally.done += 1;
            match result {
                Ok(id) => ids += &format!("{id}\n"),
                Err(e) => {
                    tally.failed += 1;
                    self.clear();
                    report(format_args!("Error adding silence id='{id}': {e}"));
                }
            }
        }
        print(&ids).ok();
        if self.shown && last.elapsed() >= PROGRESS_PAUSE {
            *last = Instant::now();
            write!(io::stderr(), "\rsilences processed: {}, failed: {}", tally.done, tally.failed)
                .ok();
        }
    }

    /// Clears the progress line.
    fn clear(&self) {
        if self.shown {
            write!(io::stderr(), "\r\x1b[K").ok();
        }
    }

    fn finish(&self) -> Tally {
        self.clear();
        self.tally.lock().unwrap_or_else(PoisonError::into_inner).0
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Parses input; returns the number of silences in each batch, and whether parsing succeeded.
    fn batches(text: &[u8], max: usize) -> (Vec<usize>, bool) {
        let (sender, receiver) = sync_channel(100);
        let mut batches = Batches::new(false, max, sender);
        let done = read(text, &mut batches);
        batches.send();
        drop(batches);
        (receiver.iter().map(|batch| batch.len()).collect(), done.is_ok())
    }

    fn count(text: &str) -> Option<usize> {
        let (batches, is_good) = batches(text.as_bytes(), 10);
        is_good.then(|| batches.iter().sum())
    }

    const ONE: &str = r#"{"id":"a","matchers":[{"name":"a","value":"b","isRegex":false}],
        "startsAt":"2026-01-01T00:00:00Z","endsAt":"2026-01-01T01:00:00Z","createdBy":"c",
        "comment":"d","status":{"state":"active"},"updatedAt":"2026-01-01T00:00:00Z"}"#;

    #[test]
    fn arrays_are_read_to_their_end() {
        assert_eq!(count("[]"), Some(0));
        assert_eq!(count("null"), Some(0));
        assert_eq!(count(&format!("[{ONE},{ONE}]")), Some(2));
        for bad in ["", "{}", "[", "garbage", "[{}]", "[null]"] {
            assert_eq!(count(bad), None, "{bad}");
        }
        for trailing in ["garbage", "[INFO] done", "{}", "\u{1a}"] {
            assert_eq!(count(&format!("[{ONE}]\n{trailing}")), Some(1), "{trailing}");
        }
        assert_eq!(count(&format!("[{ONE}][{ONE},")), None);
        assert_eq!(count(&format!("\u{feff}[{ONE}]")), Some(1));
        let text = format!("\u{feff}[{ONE}]");
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(batches(&bytes, 10), (vec![1], true));
    }

    #[test]
    fn silences_are_batched_up_to_the_request_limits() {
        let list = format!("[{}]", [ONE; 5].join(","));
        assert_eq!(batches(list.as_bytes(), 2), (vec![2, 2, 1], true));
        assert_eq!(batches(list.as_bytes(), 1), (vec![1; 5], true));
        assert_eq!(batches(format!("[{ONE},{ONE},5]").as_bytes(), 10), (vec![2], false));
        let large =
            ONE.replace("\"comment\":\"d\"", &format!("\"comment\":{:?}", "x".repeat(3 << 20)));
        let list = format!("[{large},{large},{large},{ONE}]");
        assert_eq!(batches(list.as_bytes(), 10), (vec![2, 2], true));
    }

    #[test]
    fn every_silence_has_a_result() {
        let response = |text: &str| serde_json::from_str(text).map_err(|e| e.to_string());
        let some = r#"{"silenceIDs":["x",""],"errors":[{"index":1,"message":"bad"}]}"#;
        let missing = "the server's response has no result for this silence".to_owned();
        let want = vec![Ok("x".to_owned()), Err("bad".to_owned()), Err(missing)];
        assert_eq!(results(response(some), 3), want);
        assert_eq!(results(Err("away".to_owned()), 2), vec![Err("away".to_owned()); 2]);
    }

    proptest! {
        #[test]
        fn arbitrary_input_does_not_panic(text in "\\PC{0,40}|[\\[\\]{}\",:a0]{0,40}") {
            count(&text);
        }
    }
}
