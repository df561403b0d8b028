//! Matrix: the reactions to a message.

use alloc::{format, vec::Vec};
use core::time::Duration;

use campana_client::{Outcome, request::RETRY_AFTER_MAX, schema::Url};
use serde_json::Value as Json;

use super::{
    Abilities, Findings, Follow, NextRequest, Pages, Poll, Query, Reference, Reply, Status, get,
    name_right, parse, reference, segment,
};
use crate::{matrix::MatrixConfig, service::AttemptContext};

const CHECK_MARKS: [&str; 4] = ["✅", "✔", "☑", "✓"];

impl Follow for MatrixConfig {
    fn abilities(&self) -> Abilities {
        Abilities { replies: true, polls_per_minute: 200, ..Abilities::default() }
    }

    fn origin(&self) -> Vec<&str> {
        [&*self.api_url.0, &self.room_id].into()
    }

    fn account(&self) -> Vec<&str> {
        [&*self.api_url.0, self.access_token.expose(), &self.access_token_file].into()
    }

    fn references(&self, context: &AttemptContext<'_>) -> Vec<Reference> {
        let (room, all) = (context.render().text(&self.room_id), context.answers.iter());
        all.filter_map(|it| reference(it, &parse(it)["event_id"], room.trim())).collect()
    }

    fn poll(&self, context: &AttemptContext<'_>, poll: &Poll, found: &mut Findings) -> NextRequest {
        let Query::Replies(Reference { id, to }) = &poll.query else { return Ok(None) };
        let last = context.answers.last().map(parse).unwrap_or_default();
        if last["errcode"] == "M_NOT_FOUND" {
            found.status = Status::Gone;
            return Ok(None);
        }
        let request = |cursor: Option<&str>, size: &str| {
            let (room, event) = (segment(to), segment(id));
            let path = format!("/_matrix/client/v1/rooms/{room}/relations/{event}");
            let mut query = Vec::from([("limit", size)]);
            query.extend(cursor.map(|it| ("from", it)));
            let base = Url::new(self.api_url.0.trim_end_matches('/'));
            let url = base.extended(&(path + "/m.annotation/m.reaction"), &query);
            let token = context.inline_or_file(&self.access_token, &self.access_token_file);
            get(url).header("Authorization", format!("Bearer {token}"))
        };
        let pages = Pages { keys: ["chunk", "next_batch"], reply, request: &request };
        let advice = "let the token's user join the room and read its history";
        let mut next =
            pages.read(context, poll, found).map_err(|it| name_right(context, it, advice));
        if let Err(Outcome::Retry { retry_after: wait @ None, .. }) = &mut next {
            let millis = last["retry_after_ms"].as_u64();
            *wait = millis.map(|it| Duration::from_millis(it).min(RETRY_AFTER_MAX));
        }
        next
    }
}

fn reply(event: &Json) -> Option<Reply> {
    let key = event["content"]["m.relates_to"]["key"].as_str()?.trim_end_matches('\u{fe0f}');
    let from = event["sender"].as_str().filter(|_| CHECK_MARKS.contains(&key))?.into();
    Some(Reply { from, ..Reply::default() })
}
