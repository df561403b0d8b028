//! The local time zone, which the runtime passes to core as the variable `TZ`.

use super::options::Options;
use crate::{client::Secret, time::zone::LocalZone};

const VARIABLE: &str = "TZ";

impl Options {
    /// Returns the zone that `Local` stands for: UTC unless one was set.
    pub fn local_zone(&self) -> LocalZone {
        let text = self.environment.get(VARIABLE);
        text.and_then(|text| LocalZone::parse(text.expose())).unwrap_or_default()
    }

    /// Sets the zone that `Local` stands for. It is a part of [`environment`](Self::environment).
    pub fn set_local_zone(&mut self, zone: &LocalZone) {
        match zone.text() {
            Some(text) => self.environment.insert(VARIABLE.into(), Secret::new(text)),
            None => self.environment.remove(VARIABLE),
        };
    }
}
