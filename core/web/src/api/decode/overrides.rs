//! `POST /api/v2/overrides`.

use alloc::format;

use campana_base::time::{Timestamp, duration::parse_prometheus};
use campana_model::on_call::OverrideDraft;

use super::{
    ParseError, Parser, Refusal, expect_end, malformed, required, silence::TEXT, skip_field,
    text_or_empty,
};
use crate::api::json::lossy;

const FIELDS: &str = "createdBy, duration, endsAt, person, schedule, startsAt";

/// Reads a posted override. The engine checks its names and its period.
pub(in crate::api) fn schedule_override(body: &[u8]) -> Result<OverrideDraft, Refusal> {
    let text = lossy(body);
    let draft = read(&mut Parser::new(&text)).map_err(|error| malformed("override", &error))?;
    match (&*draft.schedule, &*draft.person) {
        ("", _) => Err(required("schedule")),
        (_, "") => Err(required("person")),
        _ => Ok(draft),
    }
}

fn read(parser: &mut Parser<'_>) -> Result<OverrideDraft, ParseError> {
    let mut draft = OverrideDraft::default();
    parser.object("value of type models.PostableOverride", |parser, key| {
        match &*key {
            "schedule" => draft.schedule = text_or_empty(parser)?,
            "person" => draft.person = text_or_empty(parser)?,
            "createdBy" => draft.created_by = text_or_empty(parser)?,
            "startsAt" => draft.starts_at = time(parser)?,
            "endsAt" => draft.ends_at = time(parser)?,
            "duration" => {
                let text = parser.text(TEXT)?;
                // Days follow the clock of the schedule's time zone, so across a daylight saving
                // change `1d` is not `24h`. The parsed duration cannot tell the two apart.
                draft.days = text.as_deref().and_then(calendar_days).unwrap_or_default();
                let duration = text.map(|it| parse_prometheus(&it)).transpose();
                draft.duration = duration
                    .map_err(|error| ParseError(format!("{error}; use a duration such as 2h")))?;
            }
            "id" => return Err(ParseError("an override cannot be edited; remove id".into())),
            _ => skip_field(parser, &key, FIELDS)?,
        }
        Ok(())
    })?;
    expect_end(parser)?;
    Ok(draft)
}

/// Returns the years, weeks and days of a duration, in days: 9 for `1w2d36h`.
fn calendar_days(text: &str) -> Option<u32> {
    let whole = parse_prometheus(&text[..=text.rfind(['y', 'w', 'd'])?]).ok()?;
    u32::try_from(whole.as_secs() / 86_400).ok()
}

fn time(parser: &mut Parser<'_>) -> Result<Option<Timestamp>, ParseError> {
    let fix = "write a time with an offset, such as 2027-01-04T09:00:00+01:00";
    let stamp = super::time(parser).map_err(|error| ParseError(format!("{}; {fix}", error.0)))?;
    Ok(stamp.map(|it| it.at))
}
