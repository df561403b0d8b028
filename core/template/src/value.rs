//! The values that templates compute with, each of a Go type.

use alloc::{collections::BTreeMap, string::String, sync::Arc, vec::Vec};

use campana_labels::Labels;

use crate::clock::{Time, Zone};

/// A shared string.
pub type Text = Arc<str>;

/// A value of a template.
#[derive(Clone, Debug, Default)]
pub enum Value {
    /// No value: `nil`, or a missing value.
    #[default]
    Nil,
    /// A boolean.
    Bool(bool),
    /// An integer of one of Go's types.
    Int(i64, IntType),
    /// A float64.
    Float(f64),
    /// A complex128.
    Complex(f64, f64),
    /// A string.
    Str(Text),
    /// A string that HTML rendering trusts as a certain content type.
    Safe(Safe, Text),
    /// `[]interface {}`; see [`Value::list`].
    List(Arc<[Self]>, Depth),
    /// `[]string`, or the same with a method to join it.
    Strings(Arc<[Text]>, StringsType),
    /// `[]uint8`
    Bytes(Arc<[u8]>),
    /// `map[string]interface {}`; see [`Value::map`].
    Map(Arc<BTreeMap<Text, Self>>, Depth),
    /// A label or annotation set.
    Kv(Kv),
    /// The pairs of a set in order.
    Pairs(Arc<[Pair]>),
    /// A name and its value.
    Pair(Pair),
    /// The data of a notification.
    Data(Arc<Data>),
    /// The alerts of a notification; the flag is set for the typed list, which has methods.
    Alerts(Option<Arc<[Arc<Alert>]>>, bool),
    /// An alert.
    Alert(Arc<Alert>),
    /// A point in time.
    Time(Time),
    /// A time zone.
    Zone(Zone),
}

/// The nesting depth of a value. It is limited for values that templates build, because printing
/// and dropping them recurses.
pub type Depth = u16;

/// The type of an integer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntType {
    /// `int`
    Int,
    /// `int64`
    Int64,
    /// `uint8`
    Uint8,
    /// `uint64`; only values that fit an `int64` occur
    Uint64,
    /// `time.Duration`, nanoseconds
    Duration,
    /// `time.Month`, January being 1
    Month,
    /// `time.Weekday`, Sunday being 0
    Weekday,
}

/// The type of a list of strings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StringsType {
    /// `[]string`
    Plain,
    /// `template.Strings`
    Named,
}

/// The content type that a string is trusted as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Safe {
    /// HTML.
    Html,
    /// A URL or a part of one.
    Url,
}

/// A label or annotation set, sorted by name. The nil set differs from an empty one in JSON only.
#[derive(Clone, Debug, Default)]
pub struct Kv(Option<Arc<[Pair]>>);

/// How many pairs of a similar set are searched for a name.
const SHARING_LOOKAHEAD: usize = 8;

/// A name and its value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pair {
    /// The name.
    pub name: Text,
    /// The value.
    pub value: Text,
}

impl Kv {
    /// Creates a set; for a repeated name the last value wins.
    pub fn new<N: Into<Text>, V: Into<Text>>(pairs: impl IntoIterator<Item = (N, V)>) -> Self {
        let pair = |(name, value): (N, V)| Pair { name: name.into(), value: value.into() };
        let pairs: Vec<Pair> = pairs.into_iter().map(pair).collect();
        // Label sets are already in order.
        if pairs.is_sorted_by(|a, b| a.name < b.name) {
            return Self(Some(pairs.into()));
        }
        let map: BTreeMap<Text, Text> =
            pairs.into_iter().map(|pair| (pair.name, pair.value)).collect();
        Self(Some(map.into_iter().map(|(name, value)| Pair { name, value }).collect()))
    }

    /// Converts a label set, sharing the strings that `similar` has too. The alerts of a group
    /// differ in few labels.
    pub fn of_labels(labels: &Labels, similar: &Self) -> Self {
        let text = |bytes| Text::from(str::from_utf8(bytes).expect("labels are UTF-8"));
        let (mut packed, mut known) = (labels.iter_bytes(), similar.pairs());
        let pair = |_| {
            let (name, value) = packed.next().expect("the pairs were counted");
            // A few pairs ahead are enough, and keep the time linear.
            let ahead = &known[..known.len().min(SHARING_LOOKAHEAD)];
            let Some(at) = ahead.iter().position(|it| it.name.as_bytes() == name) else {
                return Pair { name: text(name), value: text(value) };
            };
            let same_name = &known[at];
            known = &known[at + 1..];
            if same_name.value.as_bytes() == value {
                return same_name.clone();
            }
            Pair { name: same_name.name.clone(), value: text(value) }
        };
        // With an exact length, the pairs are written straight into their allocation.
        Self(Some((0..labels.len()).map(pair).collect()))
    }

    /// Returns the pairs, sorted by name.
    pub fn pairs(&self) -> &[Pair] {
        self.0.as_deref().unwrap_or_default()
    }

    /// Returns whether this is the nil set.
    pub const fn is_nil(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the value of a name, if present.
    pub fn value_of(&self, name: &str) -> Option<&Text> {
        let pairs = self.pairs();
        let at = pairs.binary_search_by(|pair| (*pair.name).cmp(name)).ok()?;
        Some(&pairs[at].value)
    }

    /// Returns the pairs sorted by name, with `alertname` first.
    pub fn sorted_pairs(&self) -> Vec<Pair> {
        let is_name = |pair: &&Pair| &*pair.name == "alertname";
        let first = self.pairs().iter().filter(is_name);
        first.chain(self.pairs().iter().filter(|pair| !is_name(pair))).cloned().collect()
    }

    /// As [`Kv::sorted_pairs`], without a copy if `alertname` is absent or already first.
    pub(super) fn shared_sorted_pairs(&self) -> Arc<[Pair]> {
        match &self.0 {
            Some(pairs) if pairs.iter().skip(1).all(|pair| &*pair.name != "alertname") => {
                pairs.clone()
            }
            _ => self.sorted_pairs().into(),
        }
    }

    /// Returns the set without the given names.
    pub fn remove(&self, names: &[Text]) -> Self {
        let mut kept = Vec::with_capacity(self.pairs().len());
        kept.extend(self.pairs().iter().filter(|pair| !names.contains(&pair.name)).cloned());
        Self(Some(kept.into()))
    }
}

/// The data of a notification: the root value of its templates.
#[derive(Clone, Debug, Default)]
pub struct Data {
    /// The receiver's name, with regular expression metacharacters escaped.
    pub receiver: Text,
    /// `firing` or `resolved`.
    pub status: Text,
    /// The alerts in order; `None` is Go's nil list.
    pub alerts: Option<Arc<[Arc<Alert>]>>,
    /// Why the notification is sent.
    pub notification_reason: Text,
    /// The labels that the alerts are grouped by.
    pub group_labels: Kv,
    /// The labels that all alerts share.
    pub common_labels: Kv,
    /// The annotations that all alerts share.
    pub common_annotations: Kv,
    /// The route's labels, rendered.
    pub route_labels: Kv,
    /// The external URL of this server, without a trailing slash.
    pub external_url: Text,
    /// The group's key.
    pub group_key: Text,
    /// The ID of the matchers, the receiver and `group_by` of the group's route.
    pub aggregation: Text,
}

/// An alert as templates see it.
#[derive(Clone, Debug, Default)]
pub struct Alert {
    /// `firing` or `resolved`.
    pub status: Text,
    /// The alert's labels.
    pub labels: Kv,
    /// The alert's annotations.
    pub annotations: Kv,
    /// When the alert started firing.
    pub starts_at: Time,
    /// When the alert ended, or the zero time.
    pub ends_at: Time,
    /// The URL of the alert's source.
    pub generator_url: Text,
    /// The alert's fingerprint in hexadecimal.
    pub fingerprint: Text,
}

impl Value {
    /// Creates an `int`.
    pub const fn int(value: i64) -> Self {
        Self::Int(value, IntType::Int)
    }

    /// Creates a string.
    pub fn text(value: impl Into<Text>) -> Self {
        Self::Str(value.into())
    }

    /// Creates a list of any values.
    pub fn list(items: Vec<Self>) -> Self {
        let depth = items.iter().map(Self::depth).max().unwrap_or(0).saturating_add(1);
        Self::List(items.into(), depth)
    }

    /// Creates a map of any values.
    pub fn map(entries: BTreeMap<Text, Self>) -> Self {
        let depth = entries.values().map(Self::depth).max().unwrap_or(0).saturating_add(1);
        Self::Map(Arc::new(entries), depth)
    }

    /// Returns the nesting depth of lists and maps in the value.
    pub(super) const fn depth(&self) -> Depth {
        match self {
            Self::List(_, depth) | Self::Map(_, depth) => *depth,
            _ => 0,
        }
    }

    /// Converts JSON to a value; numbers without fraction and exponent become ints.
    pub fn from_json(json: &serde_json::Value) -> Self {
        match json {
            serde_json::Value::Null => Self::Nil,
            serde_json::Value::Bool(value) => Self::Bool(*value),
            serde_json::Value::Number(number) => match number.as_i64() {
                Some(int) => Self::int(int),
                None => Self::Float(number.as_f64().unwrap_or(f64::NAN)),
            },
            serde_json::Value::String(text) => Self::text(text.as_str()),
            serde_json::Value::Array(items) => {
                Self::list(items.iter().map(Self::from_json).collect())
            }
            serde_json::Value::Object(map) => Self::map(
                map.iter().map(|(k, v)| (k.as_str().into(), Self::from_json(v))).collect(),
            ),
        }
    }

    /// Returns the name of its Go type.
    pub(super) const fn type_name(&self) -> &'static str {
        match self {
            Self::Nil => "<nil>",
            Self::Bool(_) => "bool",
            Self::Int(_, kind) => kind.name(),
            Self::Float(_) => "float64",
            Self::Complex(..) => "complex128",
            Self::Str(_) => "string",
            Self::Safe(Safe::Html, _) => "template.HTML",
            Self::Safe(Safe::Url, _) => "template.URL",
            Self::List(..) => "[]interface {}",
            Self::Strings(_, StringsType::Plain) => "[]string",
            Self::Strings(_, StringsType::Named) => "template.Strings",
            Self::Bytes(_) => "[]uint8",
            Self::Map(..) => "map[string]interface {}",
            Self::Kv(_) => "template.KV",
            Self::Pairs(_) => "template.Pairs",
            Self::Pair(_) => "template.Pair",
            Self::Data(_) => "template.Data",
            Self::Alerts(_, true) => "template.Alerts",
            Self::Alerts(_, false) => "[]template.Alert",
            Self::Alert(_) => "template.Alert",
            Self::Time(_) => "time.Time",
            Self::Zone(_) => "*time.Location",
        }
    }

    /// Returns Go's truthiness: whether the value is not the zero of its kind. Structs are always
    /// true.
    pub(super) fn is_true(&self) -> bool {
        match self {
            Self::Nil => false,
            Self::Bool(value) => *value,
            Self::Int(value, _) => *value != 0,
            Self::Float(value) => *value != 0.0,
            Self::Complex(re, im) => *re != 0.0 || *im != 0.0,
            Self::Str(text) | Self::Safe(_, text) => !text.is_empty(),
            Self::Data(_) | Self::Alert(_) | Self::Pair(_) | Self::Time(_) | Self::Zone(_) => true,
            _ => self.len().is_some_and(|len| len > 0),
        }
    }

    /// Returns the length of a string, list or map.
    pub(super) fn len(&self) -> Option<usize> {
        Some(match self {
            Self::Str(text) | Self::Safe(_, text) => text.len(),
            Self::List(items, _) => items.len(),
            Self::Strings(items, _) => items.len(),
            Self::Bytes(bytes) => bytes.len(),
            Self::Map(map, _) => map.len(),
            Self::Kv(kv) => kv.pairs().len(),
            Self::Pairs(pairs) => pairs.len(),
            Self::Alerts(alerts, _) => alerts.as_ref().map_or(0, |alerts| alerts.len()),
            _ => return None,
        })
    }

    /// Returns an element of a list; `None` if the value is not a list or the index is out of
    /// range.
    pub(super) fn item(&self, at: usize) -> Option<Val> {
        Some(match self {
            Self::List(items, _) => Val::dynamic(items.get(at)?.clone()),
            Self::Strings(items, _) => Self::Str(items.get(at)?.clone()).into(),
            Self::Bytes(bytes) => Self::Int(i64::from(*bytes.get(at)?), IntType::Uint8).into(),
            Self::Pairs(pairs) => Self::Pair(pairs.get(at)?.clone()).into(),
            Self::Alerts(alerts, _) => Self::Alert(alerts.as_ref()?.get(at)?.clone()).into(),
            _ => return None,
        })
    }

    /// Returns whether the value is a list.
    pub(super) const fn is_list(&self) -> bool {
        matches!(
            self,
            Self::List(..) | Self::Strings(..) | Self::Bytes(_) | Self::Pairs(_) | Self::Alerts(..)
        )
    }

    /// Returns the text of a string of any type.
    pub(super) const fn as_text(&self) -> Option<&Text> {
        match self {
            Self::Str(text) | Self::Safe(_, text) => Some(text),
            _ => None,
        }
    }

    /// Returns the contents of a byte slice; empty for any other value.
    pub(super) fn bytes(&self) -> Arc<[u8]> {
        match self {
            Self::Bytes(bytes) => bytes.clone(),
            _ => [].into(),
        }
    }

    /// Returns the fields of a struct in order.
    pub(super) fn fields(&self) -> Option<Vec<(&'static str, Self)>> {
        let names: &[&str] = match self {
            Self::Pair(_) => &PAIR_FIELDS,
            Self::Alert(_) => &ALERT_FIELDS,
            Self::Data(_) => &DATA_FIELDS,
            _ => return None,
        };
        names.iter().map(|name| Some((*name, self.field(name)?))).collect()
    }

    /// Returns one field of a struct.
    pub(super) fn field(&self, name: &str) -> Option<Self> {
        Some(match self.borrow_field(name)? {
            Field::Text(text) => Self::Str(text.clone()),
            Field::Kv(kv) => Self::Kv(kv.clone()),
            Field::Time(time) => Self::Time(time.clone()),
            Field::Alerts(alerts) => Self::Alerts(alerts.cloned(), true),
        })
    }

    /// As [`Value::field`], without a copy.
    pub(super) fn borrow_field(&self, name: &str) -> Option<Field<'_>> {
        Some(match (self, name) {
            (Self::Pair(pair), "Name") => Field::Text(&pair.name),
            (Self::Pair(pair), "Value") => Field::Text(&pair.value),
            (Self::Alert(alert), "Status") => Field::Text(&alert.status),
            (Self::Alert(alert), "Labels") => Field::Kv(&alert.labels),
            (Self::Alert(alert), "Annotations") => Field::Kv(&alert.annotations),
            (Self::Alert(alert), "StartsAt") => Field::Time(&alert.starts_at),
            (Self::Alert(alert), "EndsAt") => Field::Time(&alert.ends_at),
            (Self::Alert(alert), "GeneratorURL") => Field::Text(&alert.generator_url),
            (Self::Alert(alert), "Fingerprint") => Field::Text(&alert.fingerprint),
            (Self::Data(data), "Receiver") => Field::Text(&data.receiver),
            (Self::Data(data), "Status") => Field::Text(&data.status),
            (Self::Data(data), "Alerts") => Field::Alerts(data.alerts.as_ref()),
            (Self::Data(data), "NotificationReason") => Field::Text(&data.notification_reason),
            (Self::Data(data), "GroupLabels") => Field::Kv(&data.group_labels),
            (Self::Data(data), "CommonLabels") => Field::Kv(&data.common_labels),
            (Self::Data(data), "CommonAnnotations") => Field::Kv(&data.common_annotations),
            (Self::Data(data), "RouteLabels") => Field::Kv(&data.route_labels),
            (Self::Data(data), "ExternalURL") => Field::Text(&data.external_url),
            (Self::Data(data), "GroupKey") => Field::Text(&data.group_key),
            (Self::Data(data), "Aggregation") => Field::Text(&data.aggregation),
            _ => return None,
        })
    }

    /// Returns the result of the value's `String` method, if its type is a `fmt.Stringer`.
    pub(super) fn stringer(&self) -> Option<String> {
        match self {
            Self::Kv(kv) => Some(pairs_text(&kv.sorted_pairs())),
            Self::Pairs(pairs) => Some(pairs_text(pairs)),
            Self::Time(time) => Some(time.to_text()),
            Self::Zone(zone) => Some(zone.name().into()),
            Self::Int(value, kind) => kind.text(*value),
            _ => None,
        }
    }
}

/// A borrowed field of a struct.
pub(super) enum Field<'a> {
    Text(&'a Text),
    Kv(&'a Kv),
    Time(&'a Time),
    Alerts(Option<&'a Arc<[Arc<Alert>]>>),
}

// The fields of each struct, in the order in which they are printed. As in Alertmanager 0.35, the
// printed data has neither `GroupKey` nor `Aggregation`, since it can be the body of a webhook.
const PAIR_FIELDS: [&str; 2] = ["Name", "Value"];
const ALERT_FIELDS: [&str; 7] =
    ["Status", "Labels", "Annotations", "StartsAt", "EndsAt", "GeneratorURL", "Fingerprint"];
const DATA_FIELDS: [&str; 9] = [
    "Receiver",
    "Status",
    "Alerts",
    "NotificationReason",
    "GroupLabels",
    "CommonLabels",
    "CommonAnnotations",
    "RouteLabels",
    "ExternalURL",
];

fn pairs_text(pairs: &[Pair]) -> String {
    let mut out = String::new();
    for (i, pair) in pairs.iter().enumerate() {
        if i > 0 {
            out.push_str(", ");
        }
        out.push_str(&pair.name);
        out.push('=');
        out.push_str(&pair.value);
    }
    out
}

impl IntType {
    const fn name(self) -> &'static str {
        match self {
            Self::Int => "int",
            Self::Int64 => "int64",
            Self::Uint8 => "uint8",
            Self::Uint64 => "uint64",
            Self::Duration => "time.Duration",
            Self::Month => "time.Month",
            Self::Weekday => "time.Weekday",
        }
    }

    fn text(self, value: i64) -> Option<String> {
        match self {
            Self::Duration => Some(campana_base::time::duration::format_go(value)),
            Self::Month => Some(crate::layout::month_name(value)),
            Self::Weekday => Some(crate::layout::weekday_name(value)),
            _ => None,
        }
    }
}

/// The value of an expression, and whether its static type is `interface {}`, on which a few rules
/// and messages depend.
#[derive(Clone, Debug, Default)]
pub(super) struct Val {
    pub(super) value: Value,
    pub(super) dynamic: bool,
}

impl Val {
    pub(super) const fn dynamic(value: Value) -> Self {
        Self { value, dynamic: true }
    }

    pub(super) const fn type_name(&self) -> &'static str {
        if self.dynamic { "interface {}" } else { self.value.type_name() }
    }

    /// Returns whether the value is missing, as opposed to a typed nil.
    pub(super) const fn is_missing(&self) -> bool {
        !self.dynamic && matches!(self.value, Value::Nil)
    }
}

impl From<Value> for Val {
    fn from(value: Value) -> Self {
        Self { value, dynamic: false }
    }
}

/// Returns the entries of a map or set by key.
pub(super) fn entries(value: &Value) -> Vec<(Text, Val)> {
    match value {
        Value::Map(map, _) => {
            map.iter().map(|(key, item)| (key.clone(), Val::dynamic(item.clone()))).collect()
        }
        Value::Kv(kv) => {
            let pairs = kv.pairs().iter();
            pairs.map(|pair| (pair.name.clone(), Value::Str(pair.value.clone()).into())).collect()
        }
        _ => Vec::new(),
    }
}
