//! What another configuration would have made of the past, worked out in parts.

use alloc::{boxed::Box, format, string::String};

use super::{
    compare::{compare, note_peers},
    past::{Replay, read_config},
};
use crate::{
    config::Config,
    history::{Course, Past, course},
    limits::REPLAY_STOPS,
    node::{Part, Parted, WhatIf},
    time::Timestamp,
};

/// The two replays, one after the other.
#[derive(Debug)]
struct Comparing {
    course: Course,
    new: Config,
    since: Timestamp,
    replay: Replay,
    /// What was told by the configurations of then, when that is done.
    before: Option<Past>,
    asked: WhatIf,
}

/// Begins: reads the past and both configurations.
pub fn begin(mut asked: WhatIf) -> Parted {
    let files = core::mem::take(&mut asked.files);
    match Comparing::new(asked, files) {
        Ok(comparing) => Parted::GoesOn(0.0, Box::new(comparing)),
        Err(error) => Parted::Ended(Err(error)),
    }
}

impl Comparing {
    fn new(
        asked: WhatIf,
        files: alloc::vec::Vec<(String, alloc::vec::Vec<u8>)>,
    ) -> Result<Self, String> {
        let new = read_config(asked.config.as_bytes(), &asked.options)?;
        let past = Past::read(files);
        let course = course(&past, asked.since, asked.until)
            .ok_or_else(|| String::from("there is no history of this time yet"))?;
        let new = new.in_zone(&course.local_zone());
        let since = asked.since.max(course.begins);
        let replay = Replay::begin(course.clone(), None, &asked.options)
            .map_err(|error| format!("a configuration of then cannot be read: {error}"))?;
        Ok(Self { course, new, since, replay, before: None, asked })
    }

    fn step(mut self: Box<Self>) -> Result<Parted, String> {
        let is_over = self.replay.go_on(REPLAY_STOPS)?;
        let half = if self.before.is_some() { 0.5 } else { 0.0 };
        if !is_over {
            let done = half + self.replay.done() / 2.0;
            return Ok(Parted::GoesOn(done, self));
        }
        let Self { course, new, since, replay, before, asked } = *self;
        let past = replay.end();
        let Some(before) = before else {
            let replay = Replay::begin(course.clone(), Some(new.clone()), &asked.options)?;
            let before = Some(past);
            let next = Self { course, new, since, replay, before, asked };
            return Ok(Parted::GoesOn(0.5, Box::new(next)));
        };
        let mut comparison = compare(&before, &past, &new, since);
        note_peers(&mut comparison, &course);
        Ok(Parted::Ended(Ok(comparison)))
    }
}

impl Part for Comparing {
    fn go_on(self: Box<Self>) -> Parted {
        self.step().unwrap_or_else(|error| Parted::Ended(Err(error)))
    }
}
