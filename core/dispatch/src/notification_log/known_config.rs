//! The configuration that the keys of the log refer to, which is stored for the next start.

use alloc::{collections::BTreeMap, format, string::String, sync::Arc, vec::Vec};

use campana_base::time::Timestamp;
use campana_config::outline::{IntegrationOutline, Outline};
use campana_model::nflog::{Entry, Key, Value, codec};

/// The format of the stored record. A record of another format is ignored.
const FORMAT: i64 = 1;

/// Maximum former places of one receiver. Beyond that the oldest are forgotten, and an entry that
/// names only those counts as delivered to the current destination.
const FORMER_PLACES_MAX: usize = 64;

/// A configuration, and the destinations that its receivers have had before.
#[derive(Debug, PartialEq, Eq)]
pub struct KnownConfig {
    /// The configuration's receivers and integrations, as names and hashes.
    pub outline: Arc<Outline>,
    /// The places that a receiver has lost, newest first. They go with the receiver.
    former: BTreeMap<Arc<str>, Vec<u64>>,
}

impl KnownConfig {
    /// Returns a configuration that has had no predecessor.
    pub const fn new(outline: Arc<Outline>) -> Self {
        Self { outline, former: BTreeMap::new() }
    }

    /// Returns the successor of this configuration.
    pub(super) fn followed_by(&self, outline: Arc<Outline>) -> Self {
        let mut former = BTreeMap::new();
        for name in outline.receivers.keys() {
            let old = places(self.outline.integrations(name));
            let mut lost = Vec::from_iter(old.chain(self.former_places(name).iter().copied()));
            lost.retain(|place| !places(outline.integrations(name)).any(|own| own == *place));
            lost.truncate(FORMER_PLACES_MAX);
            if !lost.is_empty() {
                former.insert(name.clone(), lost);
            }
        }
        Self { outline, former }
    }

    pub(super) fn former_places(&self, receiver: &str) -> &[u64] {
        self.former.get(receiver).map_or(&[], Vec::as_slice)
    }

    /// Returns whether a receiver has or has had a place.
    pub(super) fn knows(&self, receiver: &str, place: u64) -> bool {
        self.former_places(receiver).contains(&place)
            || places(self.outline.integrations(receiver)).any(|own| own == place)
    }

    /// Takes the record out of the stored entries of the log. An earlier version and Alertmanager
    /// leave none.
    pub fn extract(entries: &mut Vec<(Key, Entry)>) -> Option<Self> {
        let index = entries.iter().position(|(key, _)| codec::is_configuration(key))?;
        let (_, Entry { receiver_data: data, .. }) = entries.remove(index);
        if data.get("format") != Some(&Value::Int(FORMAT)) {
            return None;
        }
        let mut outline = Outline::default();
        let mut former = BTreeMap::new();
        for name in data.keys() {
            let numbers = codec::numbers(&data, name);
            match name.split_once('/') {
                Some(("groupings", receiver)) => {
                    outline.receivers.entry(receiver.into()).or_default().groupings = numbers;
                }
                Some(("former", receiver)) => _ = former.insert(receiver.into(), numbers),
                Some(("integration", rest)) => {
                    let (kind, rest) = rest.split_once('/')?;
                    let (index, receiver) = rest.split_once('/')?;
                    let (&fingerprint, places) = numbers.split_first()?;
                    let receiver = outline.receivers.entry(receiver.into()).or_default();
                    receiver.integrations.push(IntegrationOutline {
                        kind: String::from(kind).into(),
                        index: index.parse().ok()?,
                        fingerprint,
                        places: places.into(),
                    });
                }
                _ => {}
            }
        }
        outline.receivers.values_mut().for_each(|receiver| receiver.integrations.sort_unstable());
        Some(Self { outline: Arc::new(outline), former })
    }

    /// Returns the record for the disk. All have the timestamp of a record without an entry, so the
    /// last one in the journal applies, and an earlier version drops it.
    pub fn encode(&self) -> (Key, Entry) {
        let mut record = Entry::of_nothing(codec::NO_ENTRY, Timestamp::MAX);
        let data = &mut record.receiver_data;
        data.insert("format".into(), Value::Int(FORMAT));
        for (name, receiver) in &self.outline.receivers {
            let groupings = codec::print(receiver.groupings.iter().copied());
            data.insert(format!("groupings/{name}"), Value::Str(groupings));
            for IntegrationOutline { kind, index, fingerprint, places } in &receiver.integrations {
                let numbers = [*fingerprint].into_iter().chain(places.iter().copied());
                codec::put_numbers(data, &format!("integration/{kind}/{index}/{name}"), numbers);
            }
        }
        for (name, places) in &self.former {
            codec::put_numbers(data, &format!("former/{name}"), places.iter().copied());
        }
        (codec::configuration_key(), record)
    }
}

fn places(integrations: &[IntegrationOutline]) -> impl Iterator<Item = u64> {
    integrations.iter().flat_map(|integration| integration.places.iter().copied())
}

#[cfg(test)]
mod tests {
    use campana_config::{load_config, settings::Settings};

    use super::*;

    fn outline(url: &str) -> Arc<Outline> {
        let text = format!(
            "route: {{receiver: a/b, group_by: [job]}}\n\
             receivers: [{{name: a/b, webhook_configs: [{{url: '{url}'}}]}}, {{name: nobody}}]"
        );
        load_config(text.as_bytes(), &Settings::default()).expect("it is valid").outline
    }

    /// Other hashes would make every destination new at an upgrade.
    #[test]
    fn the_sample_of_format_1_is_read_and_written() {
        let mut sample = Entry::of_nothing(Timestamp::EPOCH, Timestamp::MAX);
        sample.receiver_data.insert("format".into(), Value::Int(1));
        for (name, text) in [
            ("former/a/b", "24d0546a52338aeb"),
            ("groupings/a/b", "09264311ea605345"),
            ("groupings/nobody", ""),
            ("integration/webhook/0/a/b", "56473dd27f97f657c15d6061e9802761"),
        ] {
            sample.receiver_data.insert(name.into(), Value::Str(text.into()));
        }
        let known = KnownConfig::new(outline("http://old/")).followed_by(outline("http://new/"));
        let (key, record) = known.encode();
        assert_eq!((&*key.group_key, &record), ("campana/configuration", &sample));
        assert_eq!(KnownConfig::extract(&mut Vec::from([(key.clone(), record)])), Some(known));

        sample.receiver_data.insert("format".into(), Value::Int(2));
        let mut entries = Vec::from([(key, sample)]);
        assert_eq!((KnownConfig::extract(&mut entries), entries.len()), (None, 0));
    }
}
