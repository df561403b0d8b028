//! What-if reports a change of every key in the schemas of both configuration files.

use std::{collections::BTreeSet, fs};

use campana_client::schema::{DeclaredKey, Fallback, Section};
use campana_config::{Config, join_extensions, sections, settings::Settings};
use campana_core::{
    engine::load_config,
    simulation::what_if::{Candidate, Job, Period},
    time::Timestamp,
};
use serde_json::{Value, json};

use super::recording::Recording;

/// Valid sections and values, and the keys that are not simply listed as not evaluated.
const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/data/what-if-settings.json");

/// Returns the joined text of both files, with a value at some place.
type Embed<'a> = &'a dyn Fn(&Value) -> String;

struct Schema {
    sections: Vec<Section>,
    samples: Value,
}

#[test]
#[ignore = "needs much CPU time"]
fn a_change_of_any_key_is_reported() {
    let samples = serde_json::from_slice(&fs::read(SAMPLES).expect("a file")).expect("JSON");
    let schema = Schema { sections: sections(), samples };
    let join = |main: &Value, more: &Value| {
        // Receivers refer to schedules, and those to people.
        let mut more = more.clone();
        for (key, item) in schema.samples["referenced"].as_object().expect("a map") {
            let own = more[key].as_array().into_iter().flatten();
            more[key] = own.chain(item.as_array().expect("a list")).cloned().collect();
        }
        // A channel matters only if somebody has an address at it.
        if let Some(channel) = more["channels"][0]["name"].as_str().map(str::to_owned) {
            let last = more["people"].as_array_mut().and_then(|people| people.last_mut());
            last.expect("referenced")["addresses"] = json!({channel: "http://a.invalid/"});
        }
        let text = join_extensions(main.to_string().as_bytes(), "x", more.to_string().as_bytes());
        String::from_utf8(text).expect("UTF-8")
    };
    let (mut seen, main) = (BTreeSet::new(), &schema.samples["sections"]["configuration"]);
    let mut problems = schema.walk("configuration", &|it| join(it, &json!({})), &mut seen);
    problems.extend(schema.walk("extensions_file", &|it| join(main, it), &mut seen));
    assert!(seen.len() > 60, "only {seen:?}");
    assert!(problems.is_empty(), "see {SAMPLES}:\n{}", problems.join("\n"));
}

impl Schema {
    /// Mutates each key of the sections in a type, and returns the wrong results.
    fn walk(&self, type_name: &str, embed: Embed<'_>, seen: &mut BTreeSet<String>) -> Vec<String> {
        if let Some((container, inner)) = type_name.split_once(" of ") {
            return self.walk(inner, &|it| embed(&wrap(container, it)), seen);
        }
        let mut problems = Vec::new();
        let section = self.section(type_name).filter(|it| seen.insert(it.name.into()));
        let Some(section) = section else { return problems };
        let base = self.base(section);
        // The root route cannot have every key.
        let in_child = |it: &Value| embed(&json!({"receiver": "a", "routes": [it]}));
        let embed: Embed<'_> = if type_name == "route" { &in_child } else { embed };
        for key in &section.keys {
            let found = match self.mutation(section, key, embed) {
                Some(texts) => self.classify(key, &texts),
                None => "without a valid value",
            };
            let listed = self.samples[found][section.name].as_str().unwrap_or_default();
            if found != "not evaluated" && !listed.split(' ').any(|it| it == key.name) {
                problems.push(format!("{}.{}: {found}", section.name, key.name));
            }
            let embed = |value: &Value| embed(&with(&base, key, value));
            problems.extend(self.walk(&key.type_name, &embed, seen));
        }
        problems
    }

    /// Returns two valid texts that differ only in a key. It may exclude or need one other key.
    fn mutation(
        &self,
        section: &Section,
        key: &DeclaredKey,
        embed: Embed<'_>,
    ) -> Option<[String; 2]> {
        let base = &self.base(section);
        let others = section.keys.iter().filter(|it| it.name != key.name);
        let removed = others.clone().map(|it| with(base, it, &Value::Null));
        let added = others
            .flat_map(|it| self.values(it).into_iter().map(move |value| with(base, it, &value)));
        let mut contexts =
            [base.clone()].into_iter().chain(removed.filter(|it| it != base)).chain(added);
        contexts.find_map(|context| {
            let mut values = self.values(key);
            if values.len() == 1 {
                values.push(Value::Null);
            }
            let texts = values.iter().map(|value| embed(&with(&context, key, value)));
            let mut valid = texts.filter(|text| load(text).is_some());
            Some([valid.next()?, valid.next()?])
        })
    }

    /// Runs a what-if, and returns how it reports a key.
    fn classify(&self, key: &DeclaredKey, [old, new]: &[String; 2]) -> &'static str {
        let mut recording = Recording::begin(old, 60);
        recording.at(1);
        let candidate = Candidate { config: load(new).expect("valid"), lacks_templates: false };
        let period = Period { since: Timestamp::EPOCH, until: Timestamp::MAX };
        let mut job = Job::new(&recording.history(), candidate, period).expect(old);
        let report = (0..100).find_map(|_| job.step().expect(old)).expect("the job ends");
        let name = self.samples["shown as"][key.name].as_str().unwrap_or(key.name);
        let has = |title: &str| {
            let notes = report.comparison.notes.iter().filter_map(|it| it.split_once(": "));
            let mut paths = notes.filter(|it| it.0.contains(title)).map(|it| it.1);
            // A renamed item of a list is reported under both names.
            let is_renamed = |it: &str| name == "name" && it.contains("[c]") && it.contains("[d]");
            paths
                .any(|it| is_renamed(it) || it.split(['.', '[', ',', ' ']).any(|word| word == name))
        };
        let is_access = old.contains("\"access\"")
            && report.comparison.notes.iter().any(|it| it.contains("access"));
        let is_secret = key.type_name.contains("secret") && has("secrets");
        if has("NOT EVALUATED") || is_secret || is_access {
            "not evaluated"
        } else if has("were evaluated") {
            "evaluated"
        } else {
            "not reported"
        }
    }

    fn section(&self, name: &str) -> Option<&Section> {
        self.sections.iter().find(|it| it.name == name)
    }

    /// Returns a valid value of a section: its sample, and its other required keys.
    fn base(&self, section: &Section) -> Value {
        let mut base = self.samples["sections"].get(section.name).cloned().unwrap_or(json!({}));
        for key in section.keys.iter().filter(|it| it.fallback == Fallback::Required) {
            if base.get(key.name).is_none() {
                base[key.name] = self.values(key).remove(0);
            }
        }
        base
    }

    /// Returns the values to try for a key. A single one is compared with the key's absence.
    fn values(&self, key: &DeclaredKey) -> Vec<Value> {
        let mut values = self.samples["keys"][key.name].as_array().cloned().unwrap_or_default();
        values.extend(key.choices.iter().map(|it| json!(it)));
        [values, self.values_of_type(&key.type_name)].concat()
    }

    fn values_of_type(&self, name: &str) -> Vec<Value> {
        if let Some((container, inner)) = name.split_once(" of ") {
            return self.values_of_type(inner).iter().map(|it| wrap(container, it)).collect();
        }
        let scalars = self.samples["types"][name].as_array().cloned();
        let section = self.section(name).map(|it| vec![self.base(it)]);
        section.or(scalars).unwrap_or_else(|| vec![json!("a"), json!("b")])
    }
}

fn wrap(container: &str, value: &Value) -> Value {
    if container == "list" { json!([value]) } else { json!({"x": value}) }
}

/// Sets a key, or removes it for null. The lists of receivers and time intervals keep their items,
/// since other settings refer to them.
fn with(section: &Value, key: &DeclaredKey, value: &Value) -> Value {
    let mut map = section.as_object().expect("a map").clone();
    match map.get_mut(key.name) {
        Some(Value::Array(items)) if section.get("route").is_some() => {
            items.extend(value.as_array().into_iter().flatten().cloned());
        }
        _ if value.is_null() => drop(map.remove(key.name)),
        _ => drop(map.insert(key.name.into(), value.clone())),
    }
    map.into()
}

fn load(text: &str) -> Option<Config> {
    let config = load_config(text.as_bytes(), &Settings::default()).ok()?;
    if config.templates.is_some() { Some(config) } else { config.complete(&[]).ok() }
}
