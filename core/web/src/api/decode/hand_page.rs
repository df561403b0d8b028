//! `POST /api/v2/pages`.

use alloc::sync::Arc;

use campana_model::on_call::PageDraft;

use super::{
    ParseError, Parser, Refusal, expect_end, malformed, required, skip_field, text_or_empty,
};
use crate::api::json::lossy;

const FIELDS: &str = "createdBy, receiver, summary";

/// Reads a posted page by hand. The engine checks its receiver and its texts.
pub(in crate::api) fn hand_page(body: &[u8]) -> Result<PageDraft, Refusal> {
    let text = lossy(body);
    let mut parser = Parser::new(&text);
    if parser.is_blank() {
        return Err(required("page"));
    }
    let draft = read(&mut parser).map_err(|error| malformed("page", &error))?;
    if draft.receiver.is_empty() { Err(required("receiver")) } else { Ok(draft) }
}

fn read(parser: &mut Parser<'_>) -> Result<PageDraft, ParseError> {
    let mut draft = PageDraft::new(Arc::default(), Arc::default(), Arc::default());
    parser.object("value of type models.PostablePage", |parser, key| {
        match &*key {
            "receiver" => draft.receiver = text_or_empty(parser)?,
            "summary" => draft.summary = text_or_empty(parser)?,
            "createdBy" => draft.created_by = text_or_empty(parser)?,
            _ => skip_field(parser, &key, FIELDS)?,
        }
        Ok(())
    })?;
    expect_end(parser)?;
    Ok(draft)
}
